//! The client handle, with one method for each request.

use std::sync::{Arc, Weak};
use std::time::Duration;

use campanile_core::encode;
use campanile_core::requests::Message;
use campanile_core::session::{Session, Stats};
use campanile_core::standing::LastingEffect;
use protocol::errors::ErrorCode;
use protocol::group::{GroupKind, Role};
use protocol::ids::{ClientMsgId, ConversationId, GroupId, UserId};
use protocol::limits;
use protocol::wire::{
    Body, ConversationItem, Life, Member, ReadMode, Relations, Request, ServerFrame, Target, WireEvent,
};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;
use uuid::Uuid;

use crate::call_signals::{CallSignals, SignalReaders};
use crate::connection::{Command, Connection, TaskChannels};
use crate::error::{ConnectError, RequestError, SendError};
use crate::event::Events;
use crate::options::ClientOptions;
use crate::socket::Rotation;

/// Queues between the handles and the client's task. Further items wait in the core, which is bounded too.
const COMMAND_QUEUE: usize = 16;
const EVENT_QUEUE: usize = 32;
/// Size of the fields that are added to a request: its id and the id of the previous message.
const MORE_FIELDS_BYTES: usize = 80;

/// A connection to the service that reconnects automatically. Clones share it, and it closes when the last one is
/// dropped.
#[derive(Clone)]
pub struct Client {
    commands: mpsc::Sender<Command>,
    session: watch::Receiver<Option<Session>>,
    request_timeout: Duration,
    signal_readers: Weak<SignalReaders>,
}

/// A message that is committed on a majority of the nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sent {
    pub conversation: ConversationId,
    pub seq: u64,
    /// Set if an earlier attempt was already committed. `seq` is then the number of that message.
    pub duplicate: bool,
}

/// A committed change of a conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Changed {
    pub conversation: ConversationId,
    /// The number of the event. `None` if an earlier attempt made the change and its response was lost.
    pub seq: Option<u64>,
    pub duplicate: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HistoryPage {
    pub events: Vec<WireEvent>,
    /// The conversation's last event at the time of the read.
    pub head: u64,
    pub more: bool,
    /// Events below this number are deleted.
    pub oldest_seq: u64,
    pub read: ReadMode,
    /// The last event that the page takes into account.
    pub as_of_seq: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConversationPage {
    pub items: Vec<ConversationItem>,
    pub more: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberPage {
    pub members: Vec<Member>,
    pub more: bool,
}

/// The part of a conversation to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Range {
    /// Events with a higher seq, oldest first.
    After(u64),
    /// The last events before this seq.
    Before(u64),
}

impl Range {
    /// The fields `after` and `before` of a request.
    pub(crate) fn bounds(self) -> (u64, Option<u64>) {
        match self {
            Self::After(seq) => (seq, None),
            Self::Before(seq) => (0, Some(seq)),
        }
    }
}

impl Client {
    /// Connects, logs in and resumes. Tries the nodes in turn until `connect_timeout`, unless the login is refused.
    pub async fn connect(options: ClientOptions) -> Result<(Self, Events), ConnectError> {
        let rotation = Rotation::new(&options.urls)?;
        let (commands, command_queue) = mpsc::channel(COMMAND_QUEUE);
        let (event_queue, receiver) = mpsc::channel(EVENT_QUEUE);
        let (session, watched) = watch::channel(None);
        let (opened, opening) = oneshot::channel();
        let signal_readers = Arc::<SignalReaders>::default();
        let client = Self {
            commands,
            session: watched,
            request_timeout: options.request_timeout,
            signal_readers: Arc::downgrade(&signal_readers),
        };
        let ends =
            TaskChannels { commands: command_queue, events: event_queue, session, signal_readers, first_login: opened };
        tokio::spawn(Connection::new(options, rotation, ends).run());
        match opening.await {
            Ok(opened) => opened.map(|()| (client, Events { receiver })),
            Err(_) => Err(ConnectError::Unreachable { last: "the client's task has stopped".to_owned() }),
        }
    }

    /// The current session, or the last one while the client reconnects.
    pub fn session(&self) -> Option<Session> {
        self.session.borrow().clone()
    }

    /// Returns the signals that arrive for this client's seats from now on. Call it before starting or answering a call.
    pub fn call_signals(&self) -> CallSignals {
        SignalReaders::subscribe(&self.signal_readers)
    }

    /// Later logins of this client use the new password.
    pub(crate) async fn use_password(&self, new: String) {
        // A closed client does not log in again.
        let _ = self.commands.send(Command::PasswordChanged(new)).await;
    }

    /// Returns the client's counters, or `None` if the client is closed.
    pub async fn stats(&self) -> Option<Stats> {
        let (reply, stats) = oneshot::channel();
        self.commands.send(Command::Stats(reply)).await.ok()?;
        stats.await.ok()
    }

    /// Sends a message under a new id and returns once it is committed. The client repeats the message with the same id
    /// until the request timeout, also after reconnects. Dropping the future does not cancel the message. Messages to
    /// the same user or group keep their order, even if the caller does not wait for each one and some have to be
    /// repeated.
    pub async fn send(&self, to: Target, body: Body) -> Result<Sent, SendError> {
        self.send_with_id(to, ClientMsgId(Uuid::now_v7()), body).await
    }

    /// Like [`Self::send`], with an id from the caller. An unfinished send can then be continued after a restart of the
    /// program.
    pub async fn send_with_id(&self, to: Target, client_msg_id: ClientMsgId, body: Body) -> Result<Sent, SendError> {
        self.send_related(to, client_msg_id, body, Relations::default()).await
    }

    /// Like [`Self::send_with_id`], with relations to other messages and users (replies, threads, mentions, forwarding), a
    /// limited audience, and an expiry.
    pub async fn send_related(
        &self,
        to: Target,
        client_msg_id: ClientMsgId,
        body: Body,
        relations: Relations,
    ) -> Result<Sent, SendError> {
        self.sent(Self::send_request(to, client_msg_id, body, relations), client_msg_id).await
    }

    /// Like [`Self::send_related`], with the app's own data about the message.
    pub async fn send_with_metadata(
        &self,
        to: Target,
        client_msg_id: ClientMsgId,
        body: Body,
        relations: Relations,
        data: chat::metadata::Metadata,
    ) -> Result<Sent, SendError> {
        let mut request = Self::send_request(to, client_msg_id, body, relations);
        if let Request::Send { metadata, .. } = &mut request {
            *metadata = Some(data);
        }
        self.sent(request, client_msg_id).await
    }

    fn send_request(to: Target, client_msg_id: ClientMsgId, body: Body, relations: Relations) -> Request {
        let thread = relations.thread_seq();
        let Relations { reply_to, mentions, forwarded, only_to, life, thread: _ } = relations;
        let Life { expires_in_ms, burn } = life;
        Request::Send {
            to,
            client_msg_id,
            body,
            reply_to,
            mentions,
            forwarded,
            only_to,
            expires_in_ms,
            burn,
            // Set by the core, which knows the previous message.
            after: None,
            thread,
            metadata: None,
        }
    }

    pub(crate) async fn sent(&self, request: Request, client_msg_id: ClientMsgId) -> Result<Sent, SendError> {
        match self.ask(&request).await.map(|frame| *frame) {
            Ok(ServerFrame::Ack { conversation, seq, duplicate, .. }) => Ok(Sent { conversation, seq, duplicate }),
            Ok(_) => Err(SendError::from_request(RequestError::UnexpectedAnswer, client_msg_id)),
            Err(error) => Err(SendError::from_request(error, client_msg_id)),
        }
    }

    /// Sends a text to a user or a group.
    pub async fn send_text(&self, to: Target, text: impl Into<String>) -> Result<Sent, SendError> {
        self.send(to, Body::Text { text: text.into() }).await
    }

    /// Creates a group. The caller chooses `group`, a new UUIDv7. Repeating the call with the same values creates the
    /// group only once.
    pub async fn create_group(
        &self,
        group: GroupId,
        name: impl Into<String>,
        members: Vec<UserId>,
    ) -> Result<Changed, RequestError> {
        self.create_group_of(GroupKind::default(), group, name, members).await
    }

    /// Like [`Self::create_group`], for a group of the given kind.
    pub async fn create_group_of(
        &self,
        kind: GroupKind,
        group: GroupId,
        name: impl Into<String>,
        members: Vec<UserId>,
    ) -> Result<Changed, RequestError> {
        self.change(Request::CreateGroup { group, name: name.into(), members, kind }, group, None).await
    }

    /// Joins a group. If admins must approve, the result has no `seq`, and the user is not a member yet.
    pub async fn join(&self, group: GroupId) -> Result<Changed, RequestError> {
        let request = Request::Join { group, invite: None, text: String::new() };
        self.change(request, group, Some(ErrorCode::AlreadyMember)).await
    }

    pub async fn leave(&self, group: GroupId) -> Result<Changed, RequestError> {
        self.change(Request::Leave { group }, group, Some(ErrorCode::NotAMember)).await
    }

    /// Invites at most [`limits::INVITE_USERS`] users.
    pub async fn invite(&self, group: GroupId, users: Vec<UserId>) -> Result<Changed, RequestError> {
        self.change(Request::Invite { group, users }, group, Some(ErrorCode::AlreadyMember)).await
    }

    pub async fn kick(&self, group: GroupId, user: UserId) -> Result<Changed, RequestError> {
        self.change(Request::Kick { group, user }, group, Some(ErrorCode::UserNotFound)).await
    }

    pub async fn set_role(&self, group: GroupId, user: UserId, role: Role) -> Result<Changed, RequestError> {
        self.change(Request::SetRole { group, user, role }, group, None).await
    }

    pub async fn members(&self, group: GroupId, after: Option<UserId>) -> Result<MemberPage, RequestError> {
        match *self.ask(&Request::Members { group, after, limit: None, read: ReadMode::default() }).await? {
            ServerFrame::Members { members, more, .. } => Ok(MemberPage { members, more }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Marks everything up to `seq` as read.
    pub async fn read(&self, conversation: ConversationId, seq: u64) -> Result<(), RequestError> {
        match *self.ask(&Request::Read { conversation, seq }).await? {
            ServerFrame::Ack { .. } => Ok(()),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// One page of a conversation, read linearizably.
    pub async fn history(&self, conversation: ConversationId, range: Range) -> Result<HistoryPage, RequestError> {
        self.history_as(conversation, range, ReadMode::Linearizable).await
    }

    /// All events of a conversation after `seq`, read page by page.
    pub async fn events_after(&self, conversation: &ConversationId, seq: u64) -> Result<Vec<WireEvent>, RequestError> {
        let mut events: Vec<WireEvent> = Vec::new();
        loop {
            let after = events.last().map_or(seq, |event| event.seq);
            let page = self.history(conversation.clone(), Range::After(after)).await?;
            let has_ended = page.events.is_empty() || !page.more;
            events.extend(page.events);
            if has_ended {
                return Ok(events);
            }
        }
    }

    /// Reads one page of a conversation. With [`ReadMode::Local`] the node responds at once with the events that it
    /// has, up to `as_of_seq`.
    pub async fn history_as(
        &self,
        conversation: ConversationId,
        range: Range,
        read: ReadMode,
    ) -> Result<HistoryPage, RequestError> {
        let (after, before) = range.bounds();
        let request = Request::History { conversation, after, before, limit: None, read, preview: false };
        self.history_page(&request).await
    }

    pub(crate) async fn history_page(&self, request: &Request) -> Result<HistoryPage, RequestError> {
        match *self.ask(request).await? {
            ServerFrame::History { events, head, more, oldest_seq, read, as_of_seq, .. } => {
                Ok(HistoryPage { events, head, more, oldest_seq, read, as_of_seq })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Reads one page of the user's conversations, sorted by id.
    pub async fn conversations(&self, after: Option<ConversationId>) -> Result<ConversationPage, RequestError> {
        match *self.ask(&Request::Conversations { after, limit: None, read: ReadMode::default() }).await? {
            ServerFrame::Conversations { items, more, .. } => Ok(ConversationPage { items, more }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Replaces the body of one of the user's own messages by another one of the same kind. Repeated with the same id,
    /// like [`Self::send`].
    pub async fn edit(&self, conversation: ConversationId, seq: u64, body: Body) -> Result<Sent, SendError> {
        let client_msg_id = ClientMsgId(Uuid::now_v7());
        self.sent(Request::Edit { conversation, seq, client_msg_id, body }, client_msg_id).await
    }

    /// Recalls a message for all members.
    pub async fn recall(&self, conversation: ConversationId, seq: u64) -> Result<Changed, RequestError> {
        self.change(Request::Recall { conversation: conversation.clone(), seq }, conversation, None).await
    }

    /// Sets or removes the user's own reaction to a message.
    pub async fn react(
        &self,
        conversation: ConversationId,
        seq: u64,
        reaction: impl Into<String>,
        on: bool,
    ) -> Result<Changed, RequestError> {
        let reaction = reaction.into();
        self.change(Request::React { conversation: conversation.clone(), seq, reaction, on }, conversation, None).await
    }

    pub async fn pin(&self, conversation: ConversationId, seq: u64, on: bool) -> Result<Changed, RequestError> {
        self.change(Request::Pin { conversation: conversation.clone(), seq, on }, conversation, None).await
    }

    /// The pinned messages of a conversation, in the order in which they were pinned.
    pub async fn pins(&self, conversation: ConversationId) -> Result<Vec<WireEvent>, RequestError> {
        match *self.ask(&Request::Pins { conversation, read: ReadMode::default() }).await? {
            ServerFrame::Pins { events, .. } => Ok(events),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    pub async fn ping(&self) -> Result<(), RequestError> {
        self.ask(&Request::Ping).await.map(drop)
    }

    /// Ends the session. The service closes the connection, and the client does not reconnect.
    pub async fn logout(&self) -> Result<(), RequestError> {
        match self.request(&Request::Logout, false).await {
            // The connection closed before the response arrived, which is the expected effect.
            Ok(_) | Err(RequestError::Unknown { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Requests a change of a conversation. `done` is the error code that shows the success of an earlier attempt.
    pub(crate) async fn change(
        &self,
        request: Request,
        conversation: impl Into<ConversationId>,
        done: Option<ErrorCode>,
    ) -> Result<Changed, RequestError> {
        match self.ask(&request).await {
            Ok(frame) => match *frame {
                ServerFrame::Ack { conversation, seq, duplicate, .. } => {
                    Ok(Changed { conversation, seq: (seq > 0).then_some(seq), duplicate })
                }
                _ => Err(RequestError::UnexpectedAnswer),
            },
            Err(RequestError::Rejected { error, repeated: true })
                if done.is_some_and(|code| code.number() == error.code) =>
            {
                Ok(Changed { conversation: conversation.into(), seq: None, duplicate: true })
            }
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn ask(&self, request: &Request) -> Result<Box<ServerFrame>, RequestError> {
        self.request(request, true).await
    }

    pub(crate) async fn request(&self, request: &Request, repeatable: bool) -> Result<Box<ServerFrame>, RequestError> {
        let json = encode(request);
        let bytes = json.len() + MORE_FIELDS_BYTES;
        if bytes > limits::FRAME_BYTES {
            return Err(RequestError::TooLarge { bytes, max: limits::FRAME_BYTES });
        }
        let deadline = Instant::now() + self.request_timeout;
        let (reply, answer) = oneshot::channel();
        // A full queue blocks the caller, but not beyond the deadline.
        match tokio::time::timeout_at(deadline, self.commands.reserve()).await {
            Ok(Ok(permit)) => {
                let message = Message::of(request);
                let lasting = LastingEffect::of(request);
                permit.send(Command::Request { json, message, lasting, reply, deadline, repeatable })
            }
            Ok(Err(_)) | Err(_) => return Err(RequestError::NotSent { last: None }),
        }
        match answer.await {
            Ok(answer) => Ok(answer?),
            Err(_) => Err(RequestError::Unknown { last: None }),
        }
    }
}
