//! Simulated users who write to each other. Each one has the Rust client's core, a connection to some node, and a
//! record of the service's responses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use campanile_core::backoff::Backoff;
use campanile_core::event::ClientEvent;
use campanile_core::requests::{Failure, Message};
use campanile_core::{Core, Effect, Purpose, encode};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, DeviceId, NodeId, UserId};
use chat::wire::{
    Body, Credentials, Device, EventContent, Position, ReadMode, Request, ServerFrame, Target, WireEvent,
};
use parking_lot::Mutex;
use tokio::io::WriteHalf;
use tokio::machine::{Machine, Process};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use tokio::{chance, select, spawn};
use uuid::Uuid;

use crate::node::{NODES, client_address};
use crate::wire;
use history_check::{Broken, MemberOrder, OrderPosition as Place};

/// Number of users in a simulation of three nodes.
pub(crate) const PEOPLE: u64 = 3;
/// Maximum number of frames from the node that wait to be processed.
const FRAMES: usize = 1_024;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout of a request. The same message is then sent again.
const REQUEST_TIMEOUT_MS: u64 = 20_000;

pub(crate) fn name(person: u64) -> UserId {
    UserId::new(format!("person{person}")).expect("it is a valid id")
}

/// The number of users, and their behaviour.
#[derive(Clone)]
pub(crate) struct Crowd {
    pub(crate) people: u64,
    /// The nodes that the users know.
    pub(crate) nodes: Arc<Mutex<Vec<NodeId>>>,
    /// Maximum pause between two messages of a user.
    pub(crate) pause: Duration,
    /// Users also send local reads, which a node answers from its own state.
    pub(crate) read_locally: bool,
    /// Each user begins on another node, and tries them in turn.
    pub(crate) in_turn: bool,
}

impl Default for Crowd {
    fn default() -> Self {
        let nodes = Arc::new(Mutex::new(NODES.into()));
        Self { people: PEOPLE, nodes, pause: Duration::from_millis(60), read_locally: false, in_turn: false }
    }
}

impl Crowd {
    fn node(&self, turn: u64) -> NodeId {
        let nodes = self.nodes.lock();
        let count = nodes.len() as u64;
        nodes[if self.in_turn { turn % count } else { chance::within(0..count) } as usize]
    }

    fn partners(&self, number: u64) -> impl Iterator<Item = u64> + Clone {
        (0..self.people).filter(move |other| *other != number)
    }
}

/// State that all users share, and the problems that they found.
#[derive(Default)]
pub(crate) struct SharedState {
    /// Conversation and seq of each acked message.
    pub(crate) acked: BTreeMap<ClientMsgId, (ConversationId, u64)>,
    /// The time of each user's last ack.
    pub(crate) served: BTreeMap<u64, Instant>,
    /// The highest acked seq of each conversation.
    pub(crate) heads: BTreeMap<ConversationId, u64>,
    pub(crate) broken: Broken,
    pub(crate) problems: Vec<String>,
    /// Messages that still have to be acked.
    pub(crate) unacked: u64,
    /// Users do not begin new messages any more.
    pub(crate) is_ending: bool,
}

impl SharedState {
    pub(crate) fn wrong(&mut self, count: impl FnOnce(&mut Broken) -> &mut u64, what: String) {
        *count(&mut self.broken) += 1;
        self.problems.push(what);
    }
}

/// The purpose of a request.
#[derive(Debug, Clone)]
enum PersonTicket {
    Send(ClientMsgId, u64),
    /// A read that began when this seq was already acked.
    Read(ConversationId, u64),
    /// A local read that began when the node had already delivered this event, on the connection with that number.
    ReadLocally {
        conversation: ConversationId,
        shown: u64,
        connection: u64,
    },
}

struct Person {
    number: u64,
    crowd: Crowd,
    core: Core<PersonTicket>,
    backoff: Backoff,
    begun: Instant,
    shared: Arc<Mutex<SharedState>>,
    writer: Option<WriteHalf<TcpStream>>,
    /// Number of connections so far.
    connections: u64,
    /// The last event of each conversation that was received over the current connection.
    shown: BTreeMap<ConversationId, u64>,
    /// Number of messages so far.
    made: u64,
    /// Positions in the order in which this user received events.
    positions: BTreeMap<ConversationId, Place>,
    waiting: u64,
}

/// Starts all users, each on its own machine.
pub(crate) fn start_users(shared: &Arc<Mutex<SharedState>>, crowd: &Crowd) -> Vec<Process> {
    let one = |number| {
        let process = Process::on(Machine(100 + number));
        let state = shared.clone();
        let crowd = crowd.clone();
        process.run(|| drop(spawn(Person::new(number, state, crowd).live())));
        process
    };
    (0..crowd.people).map(one).collect()
}

impl Person {
    fn new(number: u64, shared: Arc<Mutex<SharedState>>, crowd: Crowd) -> Self {
        let conversations = crowd.partners(number).map(|other| ConversationId::private(name(number), name(other)));
        let have = conversations.clone().map(|conversation| Position { conversation, seq: 0 });
        let place = |conversation| {
            let mut place = Place::default();
            place.joined(Some(0), &mut Broken::default());
            (conversation, place)
        };
        Self {
            number,
            core: Core::new(have.collect()),
            backoff: Backoff::new(50, 2_000),
            begun: Instant::now(),
            shared,
            writer: None,
            connections: 0,
            shown: BTreeMap::new(),
            made: 0,
            positions: conversations.map(place).collect(),
            waiting: 0,
            crowd,
        }
    }

    fn now_ms(&self) -> u64 {
        self.begun.elapsed().as_millis() as u64
    }

    async fn live(mut self) {
        for turn in self.number.. {
            let node = self.crowd.node(turn);
            if let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, TcpStream::connect(client_address(node))).await {
                self.connected(stream).await;
            }
            self.writer = None;
            self.core.disconnected("gone");
            self.execute_effects().await;
            sleep(Duration::from_millis(self.backoff.after_failure(chance::next()))).await;
        }
    }

    /// Runs until the connection ends.
    async fn connected(&mut self, stream: TcpStream) {
        let (mut reader, writer) = tokio::io::split(stream);
        self.writer = Some(writer);
        self.connections += 1;
        self.shown.clear();
        let (frames, mut waiting) = mpsc::channel::<ServerFrame>(FRAMES);
        let reading = spawn(async move {
            while let Ok(frame) = wire::read_frame(&mut reader).await {
                if frames.send(frame).await.is_err() {
                    return;
                }
            }
        });
        let id = DeviceId::new(format!("device{}", self.number)).expect("it is a valid id");
        let device = Device { id, platform: "test".to_owned(), name: String::new(), features: BTreeMap::new() };
        let token = Credentials::Token(name(self.number).as_str().to_owned());
        self.core.connected(token, device, self.now_ms());
        let mut next_message = Instant::now();
        while self.execute_effects().await {
            let now_ms = self.now_ms();
            let tick_ms =
                self.core.next_wakeup_ms().map_or(1_000, |at_ms| at_ms.saturating_sub(now_ms).clamp(1, 1_000));
            let pause = next_message.saturating_duration_since(Instant::now());
            select! {
                frame = waiting.recv() => match frame {
                    Some(frame) => {
                        self.core.on_input(now_ms);
                        self.core.on_frame(frame, now_ms, chance::next());
                    }
                    None => break,
                },
                () = sleep(pause), if self.wants_to_write() => {
                    // The end may have been announced meanwhile, and the final check relies on it.
                    if self.wants_to_write() {
                        self.write();
                    }
                    next_message = Instant::now() + chance::micros(1_000..self.crowd.pause.as_micros() as u64);
                }
                () = sleep(Duration::from_millis(tick_ms)) => self.core.tick(self.now_ms()),
            }
        }
        reading.abort();
    }

    fn wants_to_write(&self) -> bool {
        self.waiting < 4 && self.core.accepts() && !self.shared.lock().is_ending
    }

    /// Sends a message to another user, or reads a conversation.
    fn write(&mut self) {
        let other = chance::within(0..self.crowd.people - 1) as usize;
        let other = self.crowd.partners(self.number).nth(other).unwrap_or_default();
        if chance::percent(10) {
            return self.read_conversation(&ConversationId::private(name(self.number), name(other)));
        }
        self.made += 1;
        self.waiting += 1;
        self.shared.lock().unacked += 1;
        // Like UUIDv7: newer ids are greater, and ids of the same time are close together.
        let id = (u128::from(self.now_ms()) << 80) | (u128::from(self.number) << 64) | u128::from(self.made);
        self.send(ClientMsgId(Uuid::from_u128(id)), other);
    }

    fn send(&mut self, client_msg_id: ClientMsgId, other: u64) {
        let text = format!("message {} of {}", client_msg_id.0, self.number);
        let request = Request::Send {
            to: Target::User(name(other)),
            client_msg_id,
            body: Body::Text { text },
            reply_to: None,
            mentions: chat::event::Mentions::default(),
            forwarded: None,
            only_to: Vec::new(),
            expires_in_ms: None,
            burn: false,
            after: None,
            thread: None,
            metadata: None,
        };
        let purpose = Purpose::Caller(PersonTicket::Send(client_msg_id, other), None);
        self.ask(&request, purpose);
    }

    fn ask(&mut self, request: &Request, purpose: Purpose<PersonTicket>) {
        let now_ms = self.now_ms();
        self.core.request(encode(request), Message::of(request), purpose, now_ms + REQUEST_TIMEOUT_MS, true, now_ms);
    }

    /// Reads the end of a conversation. It must contain events that were acked, or that the same node delivered,
    /// before.
    fn read_conversation(&mut self, conversation: &ConversationId) {
        let conversation = conversation.clone();
        let is_local = self.crowd.read_locally && chance::percent(50);
        let (after, read, ticket) = if is_local {
            let shown = self.shown.get(&conversation).copied().unwrap_or_default();
            let connection = self.connections;
            let ticket = PersonTicket::ReadLocally { conversation: conversation.clone(), shown, connection };
            (shown, ReadMode::Local, ticket)
        } else {
            let acked = self.shared.lock().heads.get(&conversation).copied().unwrap_or_default();
            (acked, ReadMode::Linearizable, PersonTicket::Read(conversation.clone(), acked))
        };
        let after = after.saturating_sub(1);
        let request = Request::History { conversation, after, before: None, limit: Some(2), read, preview: false };
        self.ask(&request, Purpose::Caller(ticket, None));
    }

    /// Executes the core's effects. Returns false if the connection must be closed.
    async fn execute_effects(&mut self) -> bool {
        let mut stays = true;
        loop {
            while let Some(event) = self.core.poll_event(self.now_ms()) {
                self.on_event(event);
            }
            let Some(effect) = self.core.poll_effect() else { return stays };
            match effect {
                Effect::Transmit(text) => {
                    if let Some(writer) = &mut self.writer {
                        stays &= wire::write(writer, text.as_bytes()).await.is_ok();
                    }
                }
                Effect::Answer(ticket, answer) => self.answered(ticket, answer),
                Effect::Online(_) => self.backoff.reset(),
                Effect::LoginRefused(_) | Effect::Abandon(_) => stays = false,
            }
        }
    }

    fn answered(&mut self, ticket: PersonTicket, answer: Result<Box<ServerFrame>, Failure>) {
        let shared = self.shared.clone();
        let mut state = shared.lock();
        match (ticket, answer.map(|frame| *frame)) {
            (PersonTicket::Send(id, _), Ok(ServerFrame::Ack { conversation, seq, .. })) => {
                self.waiting -= 1;
                state.unacked -= 1;
                state.served.insert(self.number, Instant::now());
                let head = state.heads.entry(conversation.clone()).or_default();
                *head = seq.max(*head);
                let place = (conversation, seq);
                let known = state.acked.entry(id).or_insert_with(|| place.clone()).clone();
                if known != place {
                    state
                        .wrong(|broken| &mut broken.disagreed, format!("{id:?} is at {place:?}, and was at {known:?}"));
                }
            }
            (PersonTicket::Read(conversation, acked), Ok(ServerFrame::History { head, .. })) if head < acked => {
                let what =
                    format!("a read of {conversation} showed {head} events, {acked} were acknowledged before it");
                state.wrong(|broken| &mut broken.other, what);
            }
            (PersonTicket::ReadLocally { conversation, shown, connection }, Ok(ServerFrame::History { head, .. }))
                if connection == self.connections && head < shown =>
            {
                let what = format!("a node showed {head} events of {conversation}, and {shown} before that");
                state.wrong(|broken| &mut broken.other, what);
            }
            // Other reads follow, so failed ones are not repeated.
            (PersonTicket::Read(..) | PersonTicket::ReadLocally { .. }, _) => {}
            (PersonTicket::Send(id, other), Err(Failure::Unknown { .. } | Failure::NotSent { .. })) => {
                drop(state);
                self.send(id, other);
            }
            (PersonTicket::Send(id, _), answer) => {
                self.waiting -= 1;
                state.unacked -= 1;
                let limited = |code: u16| code == ErrorCode::LimitReached.number();
                if !matches!(&answer, Err(Failure::Rejected { error, .. }) if limited(error.code)) {
                    state.wrong(|broken| &mut broken.other, format!("{id:?} was answered {answer:?}"));
                }
            }
        }
    }

    fn on_event(&mut self, event: ClientEvent) {
        let mut state = self.shared.lock();
        match event {
            ClientEvent::Event(WireEvent { conversation, seq, content, .. }) => {
                self.shown.insert(conversation.clone(), seq);
                let place = self.positions.entry(conversation.clone()).or_default();
                let mut broken = Broken::default();
                place.pass(MemberOrder::Dense, Some(seq), &mut broken);
                if broken.total() > 0 {
                    state.broken.add(&broken);
                    state
                        .problems
                        .push(format!("person{} got event {seq} of {conversation} out of order", self.number));
                }
                if let EventContent::Message { client_msg_id, .. } = content
                    && state.acked.get(&client_msg_id).is_some_and(|known| *known != (conversation.clone(), seq))
                {
                    let what = format!("person{} got {client_msg_id:?} as event {seq} of {conversation}", self.number);
                    state.wrong(|broken| &mut broken.disagreed, what);
                }
            }
            // Retention deleted events that were not read yet.
            ClientEvent::MustResync { conversation, next_seq, .. } => {
                let mut place = Place::default();
                place.joined(Some(next_seq - 1), &mut Broken::default());
                self.positions.insert(conversation, place);
            }
            _ => {}
        }
    }
}
