//! A minimal version of a node's sessions: passes requests to the cluster, and committed events to connected clients.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use chat::command::{Command, ConversationCommand, Outcome};
use chat::errors::ErrorCode;
use chat::event::{BodyKind, Committed, SealedBody, SequencedEvent};
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query;
use chat::wire::{Body, ClientFrame, Credentials, Limits, ReadMode, Request, Resumption, ServerFrame, WireError};
use cluster::{AppliedEvents, ApplyListener, Cluster, ProposeError};
use parking_lot::Mutex;
use tokio::bug::{Bug, planted};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, oneshot};

use crate::reading::{ConversationPart, app, read, shown};
use crate::wire;

/// Maximum number of pending frames per session.
const FRAMES: usize = 1_024;
const EPOCH: u32 = 1;

/// The sessions of the node, with the events that each has received.
#[derive(Default)]
pub(crate) struct Hub(Mutex<DoorSessions>);

#[derive(Default)]
struct DoorSessions {
    next: u64,
    open: BTreeMap<u64, DoorSession>,
}

struct DoorSession {
    frames: mpsc::Sender<ServerFrame>,
    /// The last event of each conversation that was sent to the client.
    last_sent: BTreeMap<ConversationId, u64>,
    /// The connection closes when this is dropped.
    _open: oneshot::Sender<()>,
}

impl ApplyListener for Hub {
    fn applied(&self, _: ShardId, _: u64, applied: AppliedEvents) {
        for event in applied.events.iter() {
            let Committed::Sequenced(event) = event else { continue };
            self.0.lock().open.retain(|_, session| session.send_event(event));
        }
    }

    /// Closes all sessions. The clients connect again and read the events that they lack.
    fn jumped(&self, _: ShardId, _: u64) {
        self.0.lock().open.clear();
    }

    fn leadership(&self, _: ShardId, _: bool) {}
}

impl DoorSession {
    /// Returns false if the session's queue is full: the client has to connect again.
    fn send_event(&mut self, event: &SequencedEvent) -> bool {
        let Some(told) = self.last_sent.get_mut(&event.conversation).filter(|told| event.seq > **told) else {
            return true;
        };
        *told = event.seq;
        shown(event).is_some_and(|event| self.frames.try_send(ServerFrame::Event { event }).is_ok())
    }
}

/// Accepts clients as long as the process lives, and sends them away while the node drains.
pub(crate) async fn open(address: SocketAddr, cluster: Cluster, hub: Arc<Hub>) {
    let Ok(listener) = TcpListener::bind(address).await else { return };
    let mut drains = cluster.drain_changes();
    let sessions = hub.clone();
    tokio::spawn(async move {
        while drains.changed().await.is_ok() {
            sessions.0.lock().open.clear();
        }
    });
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if !cluster.drains() {
                tokio::spawn(serve(stream, cluster.clone(), hub.clone()));
            }
        }
    });
}

async fn serve(stream: TcpStream, cluster: Cluster, hub: Arc<Hub>) {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let (frames, mut waiting) = mpsc::channel(FRAMES);
    let (open, mut closed) = oneshot::channel();
    let number = {
        let mut sessions = hub.0.lock();
        sessions.next += 1;
        let number = sessions.next;
        sessions.open.insert(number, DoorSession { frames: frames.clone(), last_sent: BTreeMap::new(), _open: open });
        number
    };
    let sessions = hub.clone();
    let reading = tokio::spawn(async move {
        let mut user = None;
        while let Ok(ClientFrame { id, request }) = wire::read_request(&mut reader).await {
            let asked = DoorRequest { id, cluster: cluster.clone(), frames: frames.clone() };
            match request {
                Request::Login { auth: Credentials::Token(name), .. } => {
                    user = UserId::new(name).ok();
                    let Some(user) = user.clone() else { return };
                    asked.answer(hello(id, &cluster, user)).await;
                }
                Request::Resume { have, .. } => {
                    let conversations = have.into_iter().map(|position| position.conversation);
                    let resumed = sessions.resume(number, &cluster, conversations.collect());
                    let Some(conversations) = resumed else { return };
                    asked.answer(ServerFrame::Resumed { re: id, conversations }).await;
                }
                request => {
                    let Some(user) = user.clone() else { return };
                    tokio::spawn(asked.serve(user, request));
                }
            }
        }
    });
    loop {
        let frame = tokio::select! {
            _ = &mut closed => None,
            frame = waiting.recv() => frame,
        };
        match frame {
            Some(frame) if wire::write_frame(&mut writer, &frame).await.is_ok() => {}
            _ => break,
        }
    }
    reading.abort();
    hub.0.lock().open.remove(&number);
}

impl Hub {
    /// From now on, the session receives the events after those that are applied now.
    fn resume(&self, number: u64, cluster: &Cluster, conversations: Vec<ConversationId>) -> Option<Vec<Resumption>> {
        let mut sessions = self.0.lock();
        let session = sessions.open.get_mut(&number)?;
        let mut resumed = Vec::new();
        for conversation in conversations {
            let view = cluster.view(cluster.conversation_shard(&app(), &conversation))?;
            let head = query::conversation(&view, &app(), &conversation).ok()?.map_or(0, |record| record.head);
            session.last_sent.insert(conversation.clone(), head);
            resumed.push(Resumption { conversation, live_after: head, head, gone: false, item: None });
        }
        Some(resumed)
    }
}

pub(crate) fn hello(re: u64, cluster: &Cluster, user: UserId) -> ServerFrame {
    ServerFrame::Hello {
        re,
        user,
        app: app(),
        session: String::new(),
        cluster: cluster.cluster().to_owned(),
        node: cluster.node(),
        epoch: EPOCH,
        time_ms: tokio::machine::wall_ms(),
        expires_ms: None,
        limits: Limits::default(),
        push_key: None,
        stay: None,
        calls: None,
        guest: false,
    }
}

/// A pending request.
pub(crate) struct DoorRequest {
    pub(crate) id: u64,
    pub(crate) cluster: Cluster,
    pub(crate) frames: mpsc::Sender<ServerFrame>,
}

impl DoorRequest {
    pub(crate) async fn answer(&self, frame: ServerFrame) {
        // The connection may be gone. The client then asks again.
        let _ = self.frames.send(frame).await;
    }

    async fn serve(self, user: UserId, request: Request) {
        let answer = match request {
            Request::Send { .. } => self.send(user, request).await,
            Request::History { conversation, after, limit, .. } => self.history(conversation, after, limit).await,
            Request::Ping => Ok(ServerFrame::Pong { re: self.id }),
            _ => Err(ErrorCode::InvalidField),
        };
        self.conclude(answer).await;
    }

    pub(crate) async fn conclude(&self, answer: Result<ServerFrame, ErrorCode>) {
        let refused = |code| ServerFrame::Error { re: Some(self.id), error: WireError::new(code, "", "") };
        self.answer(answer.unwrap_or_else(refused)).await;
    }

    /// Submits a text message to the log.
    pub(crate) async fn send(&self, user: UserId, request: Request) -> Result<ServerFrame, ErrorCode> {
        let Request::Send { to, mut client_msg_id, body: Body::Text { text }, .. } = request else {
            return Err(ErrorCode::InvalidField);
        };
        let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from(text) };
        if planted(Bug::RetryTakenAsNew) && tokio::chance::percent(50) {
            client_msg_id.0 = uuid::Uuid::from_u128(client_msg_id.0.as_u128() ^ (1 << 40));
        }
        let command = ConversationCommand::Send { client_msg_id, digest: [0; 16], body, relations: None };
        self.propose(user.clone(), to.conversation(&user), command).await
    }

    async fn propose(
        &self,
        actor: UserId,
        conversation: ConversationId,
        command: ConversationCommand,
    ) -> Result<ServerFrame, ErrorCode> {
        let shard = self.cluster.conversation_shard(&app(), &conversation);
        let command = Command::Conversation { app: app(), conversation: conversation.clone(), actor, command };
        let proposed = self.cluster.submit(shard, command).await.map_err(|error| match error {
            ProposeError::Unknown => ErrorCode::OutcomeUnknown,
            ProposeError::Overloaded => ErrorCode::Overloaded,
            ProposeError::NoSpace => ErrorCode::StorageFull,
            ProposeError::Storage => ErrorCode::Internal,
            ProposeError::NotLeader { .. } | ProposeError::Unavailable => ErrorCode::Unavailable,
            ProposeError::NotSwitchedOn { .. } => ErrorCode::NotSwitchedOn,
        })?;
        match proposed.outcome {
            Outcome::Applied { seq, duplicate } => {
                Ok(ServerFrame::Ack { re: self.id, conversation, seq, epoch: EPOCH, duplicate })
            }
            Outcome::Rejected(code) => Err(code),
        }
    }

    async fn history(
        &self,
        conversation: ConversationId,
        after: u64,
        limit: Option<usize>,
    ) -> Result<ServerFrame, ErrorCode> {
        let shard = self.cluster.conversation_shard(&app(), &conversation);
        if !planted(Bug::ReadWithoutBarrier) {
            self.cluster.read_barrier(shard).await.map_err(|_| ErrorCode::Unavailable)?;
        }
        let limit = limit.unwrap_or(limits::HISTORY_PAGE);
        let read = read(&self.cluster, &conversation, after + 1, limit);
        let ConversationPart { events, head, oldest_seq } = read.map_err(|_| ErrorCode::Internal)?;
        let more = events.last().is_some_and(|event| event.seq < head);
        let read = ReadMode::Linearizable;
        Ok(ServerFrame::History { re: self.id, conversation, events, head, more, oldest_seq, read, as_of_seq: head })
    }
}
