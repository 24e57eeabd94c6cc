//! The client's decisions, without a socket, a clock or random numbers. Every input comes with the time of the client's
//! clock in milliseconds, and the results are [`Effect`]s.
//!
//! The Rust client runs [`Core`]. The client for phones uses its parts: [`requests`], [`delivery`], [`liveness`] and
//! [`backoff`]. Programs use one of these clients: only what they export of this crate is a stable interface.

pub mod backoff;
pub mod delivery;
pub mod event;
pub mod liveness;
pub mod raw;
pub mod requests;
pub mod session;
pub mod standing;

use std::collections::VecDeque;

use protocol::limits;
use protocol::wire::{
    ClientFrame, Credentials, Device, FactorProof, Position, ReadMode, Request, ResyncReason, ServerFrame, WireError,
};

use self::delivery::{Delivery, Page};
use self::liveness::{LOGIN_MS, Liveness};
use self::requests::{Failure, Message, Pending, Requests, Settled};
use self::standing::{LastingEffect, LastingRequests};
use crate::event::ClientEvent;
use crate::session::{Session, Stats};

/// Requests that may wait for the connection or the window. Further callers are blocked.
const WAITING_REQUESTS: usize = 128;
/// A node that answers pings, but not a request for this long, is left.
const ANSWER_TIMEOUT_MS: u64 = limits::REQUEST_TIMEOUT_MS + 5_000;
/// Nodes send pings, so a healthy connection is never silent for this long. With one address, an idle client sends none.
const IDLE_MS: u64 = limits::HEARTBEAT_MS + 5_000;
/// Size limit for the positions in a `resume`. Conversations beyond it are read from the history.
const RESUME_BYTES: usize = limits::FRAME_BYTES - 1_024;

/// The receiver of a response: a caller with its ticket, or the core itself.
#[derive(Debug)]
pub enum Purpose<T> {
    /// If the request succeeds, its lasting effect is repeated on later connections.
    Caller(T, Option<LastingEffect>),
    Backfill(Page),
    /// Restores a lasting effect on a new connection.
    Restore,
}

/// An action for the shell.
#[derive(Debug)]
pub enum Effect<T> {
    Transmit(String),
    Answer(T, Result<Box<ServerFrame>, Failure>),
    /// Login and resume have succeeded.
    Online(Box<Session>),
    /// The service has refused the login.
    LoginRefused(WireError),
    /// Close this connection and try the next node.
    Abandon(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Phase {
    Offline,
    LoggingIn { id: u64 },
    Resuming { id: u64 },
    Online,
}

pub struct Core<T> {
    phase: Phase,
    next_id: u64,
    requests: Requests<Purpose<T>>,
    delivery: Delivery,
    lasting_requests: LastingRequests,
    effects: VecDeque<Effect<T>>,
    session: Option<Session>,
    /// The time at which the login or the resume has taken too long.
    step_deadline_ms: u64,
    /// The time of the first request after the last input. Its caller may give up before the node is pinged.
    unheard_since_ms: Option<u64>,
    /// The time at which the client must leave the node.
    leave_ms: Option<u64>,
    connections: u64,
    /// Assumes several addresses, unless the shell replaces it.
    pub liveness: Liveness,
    /// Asks for a secret for later logins.
    pub stay: bool,
    /// Says at each login that the program shows threads.
    pub threads: bool,
    /// The second factor, until a login has used it.
    pub factor: Option<FactorProof>,
}

impl<T> Core<T> {
    pub fn new(have: Vec<Position>) -> Self {
        Self {
            phase: Phase::Offline,
            next_id: 1,
            requests: Requests::new(limits::SESSION_IN_FLIGHT),
            delivery: Delivery::new(have),
            lasting_requests: LastingRequests::default(),
            effects: VecDeque::new(),
            session: None,
            step_deadline_ms: 0,
            unheard_since_ms: None,
            liveness: Liveness::new(2),
            leave_ms: None,
            connections: 0,
            stay: false,
            threads: false,
            factor: None,
        }
    }

    pub fn poll_effect(&mut self) -> Option<Effect<T>> {
        self.effects.pop_front()
    }

    pub fn poll_event(&mut self, now_ms: u64) -> Option<ClientEvent> {
        let event = self.delivery.pop();
        if event.is_some() {
            self.send_ready(now_ms);
        }
        event
    }

    pub fn has_event(&self) -> bool {
        self.delivery.has_ready()
    }

    /// Returns whether [`Self::request`] accepts another request.
    pub fn accepts(&self) -> bool {
        self.requests.waiting() < WAITING_REQUESTS
    }

    /// Returns whether the connection must not be read at the moment.
    pub fn congested(&self) -> bool {
        self.delivery.congested()
    }

    pub fn request(
        &mut self,
        json: String,
        message: Option<Message>,
        purpose: Purpose<T>,
        deadline_ms: u64,
        repeatable: bool,
        now_ms: u64,
    ) {
        self.requests.push(Pending::new(json, purpose, deadline_ms, repeatable).with_message(message));
        self.send_ready(now_ms);
    }

    /// The connection is established: logs in.
    pub fn connected(&mut self, auth: Credentials, device: Device, now_ms: u64) {
        self.log_in(auth, device, None, now_ms);
    }

    /// Logs in, also a second time on the same connection with the requested proof of work.
    pub fn log_in(&mut self, auth: Credentials, device: Device, proof: Option<String>, now_ms: u64) {
        let id = self.take_id();
        let stay = self.stay
            && matches!(
                auth,
                Credentials::Password { .. } | Credentials::NewPassword { .. } | Credentials::Provider { .. }
            );
        // A password takes the node time to check, and some logins work only once.
        let is_repeatable = matches!(auth, Credentials::Token(_) | Credentials::Stay { .. })
            && self.factor.is_none()
            && proof.is_none();
        self.step_deadline_ms = now_ms + if is_repeatable { self.liveness.login_ms() } else { LOGIN_MS };
        self.leave_ms = None;
        self.phase = Phase::LoggingIn { id };
        let threads = self.threads;
        let factor = self.factor.clone().map(Box::new);
        let request = Request::Login {
            auth,
            device,
            proof,
            stay,
            threads,
            factor,
            to_log_out: false,
            skip_group_receipts: false,
            skip_repeats: false,
        };
        self.transmit(&ClientFrame { id, request });
    }

    /// The connection is lost.
    pub fn disconnected(&mut self, why: &str) {
        if self.phase == Phase::Online {
            self.delivery.add_notice(ClientEvent::Disconnected { why: why.to_owned() });
        }
        self.phase = Phase::Offline;
        self.delivery.disconnected();
        self.requests.retain(|purpose| matches!(purpose, Purpose::Caller(..)));
        for (purpose, failure) in self.requests.disconnected() {
            self.answer(purpose, Err(failure));
        }
    }

    /// The client has stopped and does not connect again.
    pub fn closed(&mut self, code: u16, why: &str) {
        self.disconnected(why);
        for (purpose, failure) in self.requests.abandon() {
            self.answer(purpose, Err(failure));
        }
        self.delivery.add_notice(ClientEvent::Closed { code, why: why.to_owned() });
    }

    /// The node has sent something, possibly only a ping or a part of a frame.
    pub fn on_input(&mut self, now_ms: u64) {
        self.unheard_since_ms = None;
        match self.phase {
            Phase::Online => self.liveness.heard(now_ms),
            _ => self.step_deadline_ms = self.step_deadline_ms.max(now_ms + self.liveness.login_ms()),
        }
    }

    /// Receives a frame from the node.
    pub fn on_frame(&mut self, frame: ServerFrame, now_ms: u64, random: u64) {
        match frame {
            ServerFrame::Event { event } => self.delivery.on_event(event),
            ServerFrame::ReadMoved { conversation, user, seq } => {
                self.delivery.add_notice(ClientEvent::ReadMoved { conversation, user, seq });
            }
            ServerFrame::ThreadMoved { conversation, thread, following, read } => {
                self.delivery.add_notice(ClientEvent::ThreadMoved { conversation, thread, following, read });
            }
            ServerFrame::DeliveredMoved { conversation, user, seq } => {
                self.delivery.add_notice(ClientEvent::DeliveredMoved { conversation, user, seq });
            }
            ServerFrame::Stream { conversation, from, client_msg_id, offset, text } => {
                self.delivery.add_notice(ClientEvent::Stream { conversation, from, client_msg_id, offset, text });
            }
            ServerFrame::DeletedForMe { conversation, first, last } => {
                self.delivery.add_notice(ClientEvent::DeletedForMe { conversation, first, last });
            }
            ServerFrame::ItemsChanged { items, version } => {
                self.delivery.add_notice(ClientEvent::ItemsChanged { items, version });
            }
            ServerFrame::LaterChanged => self.delivery.add_notice(ClientEvent::LaterChanged),
            ServerFrame::PollChanged { conversation, seq, counts, voters, version, mine } => {
                self.delivery.add_notice(ClientEvent::PollChanged { conversation, seq, counts, voters, version, mine });
            }
            ServerFrame::JoinAsked { group, user, text } => {
                self.delivery.add_notice(ClientEvent::JoinAsked { group, user, text });
            }
            ServerFrame::ConversationAdded { conversation, live_after, .. } => {
                self.delivery.added(conversation, live_after);
            }
            ServerFrame::ConversationRemoved { conversation } => self.delivery.removed(&conversation),
            ServerFrame::MustResync { conversation, reason: ResyncReason::Retention, oldest_seq } => {
                self.delivery.trimmed(conversation, oldest_seq);
            }
            ServerFrame::MustResync { conversation, reason: reason @ ResyncReason::Epoch, oldest_seq } => {
                self.delivery.must_resync(conversation, reason, oldest_seq);
            }
            ServerFrame::Goaway { reconnect_after_ms } => {
                self.leave_ms = Some(now_ms + reconnect_after_ms);
                self.delivery.add_notice(ClientEvent::Goaway { reconnect_after_ms });
            }
            ServerFrame::Presence { re: None, users } => self.delivery.add_notice(ClientEvent::Presence { users }),
            ServerFrame::Typing { conversation, user, .. } => {
                self.delivery.add_notice(ClientEvent::Typing { conversation, user });
            }
            ServerFrame::Signal { conversation, from, body } => {
                self.delivery.add_notice(ClientEvent::Signal { conversation, from, body });
            }
            ServerFrame::Hello { re, .. } if self.phase == (Phase::LoggingIn { id: re }) => {
                self.on_hello(frame, now_ms)
            }
            ServerFrame::Resumed { re, conversations } if self.phase == (Phase::Resuming { id: re }) => {
                conversations.into_iter().for_each(|resumption| self.delivery.resumed(resumption));
                self.on_resumed(now_ms);
            }
            ServerFrame::Error { re: Some(re), error } => self.on_error(re, error, now_ms, random),
            ServerFrame::Error { re: None, error } => self.effects.push_back(Effect::Abandon(describe(&error))),
            answer => {
                if let Some(re) = answer.re() {
                    let settled = self.requests.answered(re, answer);
                    self.settle(settled);
                }
            }
        }
        self.send_ready(now_ms);
    }

    /// Handles the passing of time.
    pub fn tick(&mut self, now_ms: u64) {
        for (purpose, failure) in self.requests.expire(now_ms) {
            self.answer(purpose, Err(failure));
        }
        if let Some(why) = self.check_node(now_ms) {
            self.leave_ms = None;
            self.effects.push_back(Effect::Abandon(why.to_owned()));
        }
        self.send_ready(now_ms);
    }

    /// The time at which [`Self::tick`] must be called next.
    pub fn next_wakeup_ms(&self) -> Option<u64> {
        let silence = (self.phase != Phase::Offline).then(|| self.silence_due_ms());
        let connection = silence.and(self.connection_deadline());
        let requests = self.requests.next_wakeup_ms(self.phase == Phase::Online);
        connection.map(|(at_ms, _)| at_ms).into_iter().chain(silence).chain(requests).min()
    }

    pub fn stats(&self) -> Stats {
        Stats {
            connections: self.connections,
            retries: self.requests.retries,
            duplicates: self.delivery.duplicates,
            gaps: self.delivery.gaps,
            backfills: self.delivery.backfills,
        }
    }

    /// Pings the node if that is due. Returns the reason if the node is to be left.
    fn check_node(&mut self, now_ms: u64) -> Option<&'static str> {
        if self.phase == Phase::Offline {
            return None;
        }
        if let Some((_, why)) = self.connection_deadline().filter(|(at_ms, _)| *at_ms <= now_ms) {
            return Some(why);
        }
        if now_ms < self.silence_due_ms() {
            return None;
        }
        if self.phase != Phase::Online {
            self.liveness.ran_out();
            return Some("no response to login or resume");
        }
        // A client that does not read cannot know whether the node is silent.
        if self.congested() {
            self.on_input(now_ms);
            return None;
        }
        let waiting_bytes = self.requests.flying().map(|pending| pending.json.len()).max();
        if self.liveness.ping(waiting_bytes.or(self.unheard_since_ms.map(|_| 0)), now_ms) {
            let id = self.take_id();
            self.transmit(&ClientFrame { id, request: Request::Ping });
        }
        self.liveness.gives_up(now_ms).then_some("no data from the node")
    }

    /// The time at which a silent node is pinged or left.
    fn silence_due_ms(&self) -> u64 {
        if self.phase != Phase::Online {
            return self.step_deadline_ms;
        }
        let asked_ms = self.requests.oldest_flight_ms().into_iter().chain(self.unheard_since_ms).min();
        self.liveness.due_ms(asked_ms, IDLE_MS)
    }

    /// The time at which this connection is given up although the node is alive, with the reason.
    fn connection_deadline(&self) -> Option<(u64, &'static str)> {
        let answer = self.requests.oldest_flight_ms().map(|at| (at + ANSWER_TIMEOUT_MS, "no response to a request"));
        let leave = self.leave_ms.map(|at| (at, "the node asked the client to leave"));
        answer.into_iter().chain(leave).min()
    }

    fn on_hello(&mut self, frame: ServerFrame, now_ms: u64) {
        let ServerFrame::Hello { user, app, session, cluster, node, epoch, limits, stay, .. } = frame else { return };
        self.requests.set_window(limits.in_flight);
        if self.session.as_ref().is_some_and(|old| old.epoch != epoch) {
            self.delivery.epoch_changed();
        }
        self.session = Some(Session { user, app, session, cluster, node, epoch, limits, stay });
        let id = self.take_id();
        self.phase = Phase::Resuming { id };
        self.step_deadline_ms = now_ms + self.liveness.resume_ms();
        let have = bounded_positions(self.delivery.positions());
        self.transmit(&ClientFrame { id, request: Request::Resume { have, items: false, since_ms: None } });
    }

    fn on_resumed(&mut self, now_ms: u64) {
        self.liveness.connected(now_ms);
        self.phase = Phase::Online;
        self.connections += 1;
        if self.connections > 1 {
            self.delivery.add_notice(ClientEvent::Reconnected);
        }
        // Sent before all waiting requests, in this order.
        for request in self.lasting_requests.requests().iter().rev() {
            self.requests.push_front(Pending::new(encode(request), Purpose::Restore, u64::MAX, true));
        }
        if let Some(session) = &self.session {
            self.effects.push_back(Effect::Online(Box::new(session.clone())));
        }
    }

    fn on_error(&mut self, re: u64, error: WireError, now_ms: u64, random: u64) {
        match self.phase {
            Phase::LoggingIn { id } if id == re => self.effects.push_back(Effect::LoginRefused(error)),
            Phase::Resuming { id } if id == re => self.effects.push_back(Effect::Abandon(describe(&error))),
            _ => {
                let settled = self.requests.refused(re, error, now_ms, random);
                self.settle(settled);
            }
        }
    }

    fn settle(&mut self, settled: Settled<Purpose<T>>) {
        match settled {
            Settled::Done(purpose, frame) => self.answer(purpose, Ok(frame)),
            Settled::Failed(purpose, failure) => self.answer(purpose, Err(failure)),
            Settled::Retrying | Settled::Unmatched => {}
        }
    }

    fn answer(&mut self, purpose: Purpose<T>, answer: Result<Box<ServerFrame>, Failure>) {
        match (purpose, answer) {
            (Purpose::Caller(ticket, lasting), answer) => {
                if let Some(lasting) = lasting.filter(|_| answer.is_ok()) {
                    self.lasting_requests.record(lasting);
                }
                self.effects.push_back(Effect::Answer(ticket, answer));
            }
            (Purpose::Restore, Ok(frame)) => {
                if let ServerFrame::Presence { users, .. } = *frame {
                    self.delivery.add_notice(ClientEvent::Presence { users });
                }
            }
            // The request was accepted once, and the next connection repeats it.
            (Purpose::Restore, Err(_)) => {}
            (Purpose::Backfill(page), Ok(frame)) => {
                if let ServerFrame::History { events, head, .. } = *frame {
                    self.delivery.on_page(&page, events, head);
                }
            }
            (Purpose::Backfill(page), Err(_)) => self.delivery.on_page_refused(&page),
        }
    }

    /// Sends the requests that may be sent now.
    fn send_ready(&mut self, now_ms: u64) {
        if self.phase != Phase::Online {
            return;
        }
        while let Some(page) = self.delivery.next_backfill() {
            let request = Request::History {
                conversation: page.conversation.clone(),
                after: page.after,
                before: None,
                limit: None,
                read: ReadMode::default(),
                preview: false,
            };
            self.requests.push_front(Pending::new(encode(&request), Purpose::Backfill(page), u64::MAX, true));
        }
        while let Some(text) = self.requests.transmit(self.next_id, now_ms) {
            self.next_id += 1;
            self.unheard_since_ms.get_or_insert(now_ms);
            self.effects.push_back(Effect::Transmit(text));
        }
    }

    fn take_id(&mut self) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        id
    }

    fn transmit<F: serde::Serialize>(&mut self, frame: &F) {
        self.effects.push_back(Effect::Transmit(encode(frame)));
    }
}

/// Encodes a frame or a request as JSON.
pub fn encode<F: serde::Serialize>(frame: &F) -> String {
    serde_json::to_string(frame).expect("frames have text keys and no fallible fields")
}

fn describe(error: &WireError) -> String {
    format!("C{} {}: {}", error.code, error.name, error.message)
}

/// Returns as many positions as fit into one frame.
fn bounded_positions(positions: impl Iterator<Item = Position>) -> Vec<Position> {
    let mut bytes = 0;
    positions
        .take_while(|position| {
            bytes += encode(position).len() + 1;
            bytes < RESUME_BYTES
        })
        .collect()
}

#[cfg(test)]
mod scripts;
#[cfg(test)]
mod tests;
