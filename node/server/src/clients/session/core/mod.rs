//! The decisions of a session, without a clock, a socket or a cluster. Every method is one input. The results are
//! collected as [`SessionEffect`]s, in order.

mod calls;
mod delivery;
mod ending;
pub(super) mod ephemeral;
mod guest;
mod login;
mod missing;
pub(super) mod pending;
mod phase;
mod previews;
mod recorded;
mod refused;
mod rooms;
mod screening;
mod tasks;

use std::collections::{BTreeMap, VecDeque};

use bytestring::ByteString;
use chat::command::{ConversationAction, UserCommand};
use chat::errors::{CloseCode, ErrorCode};
use chat::event::{Mentions, Receipt};
use chat::ids::{AppId, ClientMsgId, ConversationId, GroupId, NodeId, UserId};
use chat::limits;
use chat::parse::{edit_mentions, recipients};
use chat::render::{frame_message, parse_frame};
use chat::wire::{
    Appearance, CallSupport, ClientFrame, Credentials, Device, FactorProof, Limits, Position, RecentConversation,
    Request, ServerFrame, Token,
};
use node_base::net::frames::encode;
use security::{Counters, usage::SessionUsage};

use self::ephemeral::{EphemeralMessage, EphemeralState};
use self::pending::PendingRequests;
use self::phase::SessionPhase;
use self::previews::PreviewRequests;
pub(super) use self::refused::{SentError, TimedRefusal};
use self::tasks::QueuedTask;
use super::calls::CallStart;
use super::cursors::Cursors;
use super::requests::{self, Route};
use super::seats::HeldSeats;
use super::watching::RoomRequest;
use super::work::{PageRead, PageWork, RequestRefusal, TaskWork};
use crate::messaging::conversation::ActionFailure;
use crate::people::containment::Restraint;

/// Time between the close frame and the abort of the connection.
pub(super) const CLOSE_GRACE_MS: u64 = 2_000;

/// Actions for the shell.
#[derive(Debug, PartialEq)]
pub(super) enum SessionEffect {
    Write(ByteString),
    /// A WebSocket ping.
    Ping,
    /// A WebSocket close frame, after all queued frames.
    Close(CloseCode),
    /// The client does not read the close frame: abort the connection and stop.
    Abort,
    Stop,
    /// Finds out whether a limited account is in the group, and which of the users are hidden from it.
    CheckReach {
        group: Option<GroupId>,
        users: Vec<UserId>,
    },
    /// The same for a user whose presence has changed.
    CheckPresence(UserId),
    Login {
        re: u64,
        auth: Credentials,
        device: Device,
        proof: Option<String>,
        /// The client wants a secret for later logins.
        stay: bool,
        factor: Option<Box<FactorProof>>,
    },
    /// Register for the user's events, then read the status of the user's conversations: those of the list, and those
    /// that the client names.
    Resume {
        client_conversations: Vec<ConversationId>,
        /// Read the chat list items as well, from now on.
        with_items: bool,
        /// Conversations that began for the user after this time are new to the client. Unix milliseconds.
        since_ms: Option<u64>,
    },
    /// The answer arrives in `on_answer`, or never.
    Submit {
        ticket: u64,
        /// Ticket of the request before it. The conversation actor accepts this request only after that one.
        after: Option<u64>,
        conversation: ConversationId,
        action: ConversationAction,
    },
    /// The result arrives in `call_prepared`.
    PrepareCall {
        re: u64,
        start: CallStart,
    },
    /// Retried until the deadline. The result arrives in `retried`.
    RetryUntil {
        ticket: u64,
        conversation: ConversationId,
        action: ConversationAction,
        within_ms: u64,
        /// An earlier attempt may have succeeded.
        maybe_happened: bool,
    },
    /// The result arrives in `page_read`. Only one page or backfill is read at a time, which limits the session's
    /// memory.
    ReadPage {
        re: u64,
        work: PageWork,
    },
    /// The result arrives in `backfilled`.
    Backfill {
        conversation: ConversationId,
        after: u64,
    },
    /// Follow the conversation, then read its status. The result arrives in `added`.
    Add(ConversationId),
    /// The same, but only if the user is a member and the conversation has left the full list. Listed conversations are
    /// followed anyway.
    AddUnlisted(ConversationId),
    Unfollow(ConversationId),
    /// The result arrives in `refreshed`.
    Refresh {
        re: u64,
        token: Token,
    },
    /// The result arrives in `account_changed`.
    Account {
        re: u64,
        command: UserCommand,
    },
    /// The result arrives in `task_done`.
    RunTask {
        re: u64,
        work: TaskWork,
    },
    /// The result arrives in `task_done`, too.
    SendEphemeral(EphemeralMessage),
    /// The result arrives in `room_request_done`.
    Room {
        re: u64,
        request: RoomRequest,
    },
    /// The answer is `LiveDelivery::PresenceAnswer`.
    Subscribe {
        re: u64,
        users: Vec<UserId>,
    },
    Unsubscribe(Vec<UserId>),
    Appear(Appearance),
    /// Call `stream_timer_ended` after this time.
    StreamTimer {
        id: ClientMsgId,
        after_ms: u64,
    },
    /// The result arrives in `preview_fetched`.
    FetchPreview {
        re: u64,
        url: String,
    },
    /// Read how long a refusal lasts. The result arrives in `send_timed_refusal`.
    ReadWaitTime(TimedRefusal),
    /// Find the user because of whom a request was refused. The result arrives in `send_unknown_user`.
    FindUnknownUser {
        re: u64,
        users: Vec<UserId>,
    },
    /// Find the user who cannot be added to the group. The result arrives in `send_refusing_user`.
    FindRefusingUser {
        re: u64,
        group: ConversationId,
        users: Vec<UserId>,
    },
    LoggedOut,
}

/// The state of a conversation for a user, read after the session followed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConversationStatus {
    pub(super) conversation: ConversationId,
    pub(super) head: u64,
    /// The seq of the event that made the user a member.
    pub(super) joined: u64,
    /// Events below it are deleted.
    pub(super) oldest: u64,
    /// The chat list item, if the client wants it.
    pub(super) item: Option<Box<RecentConversation>>,
    /// The conversation began for the user after the time that the client named.
    pub(super) is_new: bool,
}

/// The result of a login.
#[derive(Debug, Clone)]
pub(super) struct LoginInfo {
    pub(super) app: AppId,
    pub(super) user: UserId,
    /// Expiry of the session's token in Unix milliseconds.
    pub(super) expires_ms: Option<u64>,
    /// The end of a login without a token. The client is not told, because it would try to refresh a token.
    pub(super) ends_ms: Option<u64>,
    /// With the app's own values.
    pub(super) limits: Limits,
    pub(super) push_key: Option<String>,
    pub(super) calls: Option<CallSupport>,
    /// The secret for later logins of the device.
    pub(super) stay: Option<String>,
}

/// Data that all sessions of the node share.
#[derive(Debug, Clone)]
pub(super) struct NodeInfo {
    pub(super) cluster: String,
    pub(super) node: NodeId,
    pub(super) epoch: u32,
}

/// A conversation that is being added to the session.
#[derive(Debug, Default)]
struct AddingConversation {
    /// First event that the client gets, if the user may read it. `u64::MAX` stands for future events only.
    first: u64,
    /// The newest seq that arrived in the meantime.
    head: u64,
    /// The conversation was listed again in the meantime.
    again: bool,
    /// Reading failed. The next tick retries it.
    failed: bool,
}

pub(super) struct SessionCore {
    session: String,
    node_info: NodeInfo,
    phase: SessionPhase,
    /// Deadline for the login.
    login_due_ms: u64,
    next_ping_ms: u64,
    user: Option<UserId>,
    guest: Option<guest::GuestState>,
    /// The account is marked as a bot or as staff.
    pub(super) works_for_app: bool,
    pub(super) is_limited: bool,
    /// Requests of a limited account. The first one is being checked.
    screening: VecDeque<screening::ScreenedRequest>,
    /// Time when the session ends unless it is refreshed, on the clock of all inputs.
    expires_at_ms: Option<u64>,
    /// A login request is in flight. At most one.
    login_request_pending: bool,
    /// Actions that containment forbids.
    restraint: Restraint,
    /// The client said at its login that it shows threads.
    pub(super) knows_threads: bool,
    pub(super) only_logs_out: bool,
    /// The client shows no positions of other members of groups.
    skips_group_receipts: bool,
    skips_repeats: bool,
    /// The last read of a client that skips repeats. Its ack says all that `read_moved` would.
    own_read: Option<(ConversationId, u64)>,
    cursors: Cursors,
    adding: BTreeMap<ConversationId, AddingConversation>,
    /// The newest seqs of conversations whose events arrived before the answer to `resume`.
    early_heads: BTreeMap<ConversationId, u64>,
    /// Conversations that were listed before the answer to `resume`, with the seq of the event.
    early_listed: BTreeMap<ConversationId, u64>,
    /// The newest read positions that did not fit into the outgoing queue.
    pending_receipts: BTreeMap<(ConversationId, UserId, Receipt), u64>,
    /// The user's items have changed up to this version, and the client does not know it yet.
    pending_items_version: Option<u64>,
    /// The same for the user's scheduled messages and reminders.
    has_later_changed: bool,
    /// At most [`limits::SESSION_IN_FLIGHT`], together with the pages.
    pending: PendingRequests,
    /// The first one is running. Text of a stream that a timer sends has no id: its requests are answered.
    tasks: VecDeque<(Option<u64>, QueuedTask)>,
    ephemeral: EphemeralState,
    previews: PreviewRequests,
    seats: HeldSeats,
    /// Calls whose mode is being decided.
    starting_calls: usize,
    /// Refusals that are sent once their duration or their reason is known.
    pending_refusals: usize,
    bad_frames: u32,
    /// The client has asked to log out. Its earlier requests come first.
    is_logging_out: bool,
    /// No further request will come. The session ends at this time at the latest.
    end_due_ms: Option<u64>,
    /// Size of the outgoing queue. The shell sets it before every input, and each written frame adds to it.
    queued_bytes: usize,
    pending_pages: VecDeque<(u64, PageRead)>,
    read_in_flight: bool,
    /// The read that is in flight is for a page that the client requested.
    page_in_flight: bool,
    /// That page is of one of the user's own private chats, which does not exist before its first message.
    page_may_be_missing: bool,
    counters: Counters,
    usage: SessionUsage,
    /// Errors sent since the last step. Drained for the log.
    sent_errors: Vec<SentError>,
    /// Milliseconds from request to ack, for the acks written since the last step.
    ack_times_ms: Vec<u64>,
    effects: Vec<SessionEffect>,
}

impl SessionCore {
    /// The epoch that `hello` has announced.
    pub(super) fn epoch(&self) -> u32 {
        self.node_info.epoch
    }

    pub(super) fn with_login_due(self, login_due_ms: u64) -> Self {
        Self { login_due_ms, ..self }
    }

    pub(super) fn new(session: String, node_info: NodeInfo, now_ms: u64) -> Self {
        Self {
            session,
            node_info,
            phase: SessionPhase::Connected,
            login_due_ms: now_ms + limits::LOGIN_TIMEOUT_MS,
            next_ping_ms: now_ms + limits::HEARTBEAT_MS,
            user: None,
            guest: None,
            works_for_app: false,
            is_limited: false,
            screening: VecDeque::new(),
            expires_at_ms: None,
            login_request_pending: false,
            restraint: Restraint::default(),
            knows_threads: false,
            only_logs_out: false,
            skips_group_receipts: false,
            skips_repeats: false,
            own_read: None,
            cursors: Cursors::default(),
            adding: BTreeMap::new(),
            early_heads: BTreeMap::new(),
            early_listed: BTreeMap::new(),
            pending_receipts: BTreeMap::new(),
            pending_items_version: None,
            has_later_changed: false,
            pending: PendingRequests::default(),
            tasks: VecDeque::new(),
            ephemeral: EphemeralState::default(),
            previews: PreviewRequests::default(),
            seats: HeldSeats::default(),
            starting_calls: 0,
            pending_refusals: 0,
            bad_frames: 0,
            is_logging_out: false,
            end_due_ms: None,
            queued_bytes: 0,
            pending_pages: VecDeque::new(),
            read_in_flight: false,
            page_in_flight: false,
            page_may_be_missing: false,
            counters: Counters::default(),
            usage: SessionUsage::default(),
            sent_errors: Vec::new(),
            ack_times_ms: Vec::new(),
            effects: Vec::new(),
        }
    }

    /// Returns the effects to run now. The size of the outgoing queue decides whether more can be read for the client.
    pub(super) fn effects(&mut self) -> Vec<SessionEffect> {
        self.flush_receipts();
        self.flush_presence();
        self.start_next_read();
        self.start_next_previews();
        std::mem::take(&mut self.effects)
    }

    /// Passes on the frames that come before any other effect. Returns true if there is more to do.
    pub(super) fn take_frames(&mut self, mut write: impl FnMut(ByteString)) -> bool {
        let frames = self.effects.iter().take_while(|effect| matches!(effect, SessionEffect::Write(_))).count();
        for effect in self.effects.drain(..frames) {
            if let SessionEffect::Write(frame) = effect {
                write(frame);
            }
        }
        let has_pending = !self.pending_receipts.is_empty() || self.pending_items_version.is_some();
        // An event may have answered the last request of a session that ends.
        let has_work = !self.effects.is_empty() || self.end_due_ms.is_some();
        has_work || has_pending || self.has_later_changed || self.cursors.lagging() > 0
    }

    pub(super) fn set_queued_bytes(&mut self, bytes: usize) {
        self.queued_bytes = bytes;
    }

    /// Returns true if something waits for space in the outgoing queue.
    pub(super) fn waits_for_space(&self) -> bool {
        let has_requests = !self.pending_pages.is_empty() || self.previews.has_waiting();
        let has_pending = self.cursors.lagging() > 0 || has_requests || !self.pending_receipts.is_empty();
        let has_news = self.pending_items_version.is_some() || self.has_later_changed;
        (has_pending || has_news || self.ephemeral.has_pending_presence())
            && !self.read_in_flight
            && !self.has_space()
            && !self.is_closing()
    }

    // --- the client's frames -------------------------------------------------------------------------------------

    pub(super) fn on_text(&mut self, now_ms: u64, text: &str) {
        if self.is_closing() || self.is_logging_out {
            return;
        }
        self.counters.requests += 1;
        match parse_frame(text) {
            Ok(ClientFrame { id, request }) => self.on_request(now_ms, id, request, text),
            Err(bad) if bad.is_broken() => {
                self.bad_frame(now_ms, bad.re, bad.code(), &bad.problem.to_string());
            }
            Err(bad) => self.send_error(bad.re, bad.code(), &bad.problem.to_string(), None),
        }
    }

    fn on_request(&mut self, now_ms: u64, re: u64, request: Request, text: &str) {
        if self.guest.is_some() {
            return self.on_guest_request(now_ms, re, request);
        }
        self.usage.count(now_ms, &request);
        match (&self.phase, request) {
            (
                SessionPhase::Connected,
                Request::Login {
                    auth,
                    device,
                    proof,
                    stay,
                    threads,
                    factor,
                    to_log_out,
                    skip_group_receipts,
                    skip_repeats,
                },
            ) => {
                self.skips_group_receipts = skip_group_receipts;
                self.skips_repeats = skip_repeats;
                self.only_logs_out = to_log_out;
                self.knows_threads = threads;
                self.phase = SessionPhase::LoggingIn;
                self.effects.push(SessionEffect::Login { re, auth, device, proof, stay, factor });
            }
            (SessionPhase::Connected, _) => {
                self.send_error(Some(re), ErrorCode::NotLoggedIn, "log in first", None);
                self.close(now_ms, CloseCode::LoginFailed);
            }
            (SessionPhase::LoggingIn, _) => {
                self.pending.mark_missing(now_ms, frame_message(text));
                self.out_of_order(re, "wait for the answer to the login");
            }
            (_, request) if self.only_logs_out && !matches!(request, Request::Logout) => {
                self.out_of_order(re, "this session only accepts `logout`");
            }
            (SessionPhase::Ready, Request::Resume { have, items, since_ms }) => self.resume(re, have, items, since_ms),
            (_, Request::Resume { .. }) => self.out_of_order(re, "resume once per connection"),
            (_, request @ Request::Edit { .. }) => match edit_mentions(text) {
                Ok(mentions) => self.admit(now_ms, re, request, mentions),
                Err(problem) => self.send_error(Some(re), ErrorCode::InvalidField, &problem.to_string(), None),
            },
            (_, request) if recipients::is_empty_list(&request, text) => {
                self.send_error(Some(re), ErrorCode::InvalidField, recipients::EMPTY_LIST, None);
            }
            (_, request) => self.admit(now_ms, re, request, None),
        }
    }

    fn resume(&mut self, re: u64, have: Vec<Position>, with_items: bool, since_ms: Option<u64>) {
        if have.len() > limits::USER_CONVERSATIONS {
            let message = format!("have: at most {} positions", limits::USER_CONVERSATIONS);
            return self.send_error(Some(re), ErrorCode::InvalidField, &message, None);
        }
        let client_conversations = have.iter().map(|at| at.conversation.clone()).collect();
        self.phase = SessionPhase::Resuming { re, have };
        self.effects.push(SessionEffect::Resume { client_conversations, with_items, since_ms });
    }

    fn dispatch(&mut self, now_ms: u64, re: u64, request: Request, edited_mentions: Option<Mentions>) {
        let Some(user) = &self.user else { return };
        let predecessor = if let Request::Send { after, .. } = &request { *after } else { None };
        let route = requests::route(user, request);
        if let Some(conversation) = route.as_ref().ok().and_then(Route::viewed_conversation) {
            self.follow_unlisted(conversation);
        }
        if let Some(seat) = route.as_ref().ok().and_then(Route::seat) {
            self.seats.hold(seat);
        }
        match route {
            Err(refusal) => self.refuse(re, refusal),
            Ok(Route::OutOfOrder) => self.out_of_order(re, "log in once per connection"),
            Ok(Route::Ping) => self.write(&ServerFrame::Pong { re }),
            Ok(Route::Visible(visible)) => self.set_visible(re, visible),
            Ok(Route::Logout) => self.log_out(now_ms),
            Ok(Route::Refresh(token)) => self.request_login_change(re, SessionEffect::Refresh { re, token }),
            Ok(Route::Account(command)) => self.request_login_change(re, SessionEffect::Account { re, command }),
            Ok(Route::Room(request)) => self.request_room(re, request),
            Ok(Route::LinkPreview(url)) => self.request_preview(re, url),
            Ok(route) if self.in_flight() >= limits::SESSION_IN_FLIGHT => {
                self.pending.mark_missing(now_ms, route.message());
                self.send_error(Some(re), ErrorCode::TooManyInFlight, ErrorCode::TooManyInFlight.message(), None);
            }
            Ok(Route::Conversation(conversation, mut action)) => {
                if edited_mentions.is_some() {
                    action = action.replacing_mentions(edited_mentions);
                }
                self.submit(now_ms, re, conversation, action, predecessor);
            }
            Ok(Route::Call(start)) => self.start_call(re, start),
            Ok(Route::Ephemeral(message)) => self.send_ephemeral(now_ms, re, message),
            Ok(Route::Subscribe(users)) => self.subscribe(re, users),
            Ok(Route::Unsubscribe(users)) => self.unsubscribe(re, users),
            Ok(Route::Appear(appearance)) => {
                self.effects.push(SessionEffect::Appear(appearance));
                self.write(&ServerFrame::Done { re });
            }
            Ok(Route::Task(task)) => self.request_task(now_ms, re, task),
            Ok(Route::Page(page)) => self.pending_pages.push_back((re, page)),
        }
    }

    fn submit(
        &mut self,
        now_ms: u64,
        re: u64,
        conversation: ConversationId,
        action: ConversationAction,
        predecessor: Option<ClientMsgId>,
    ) {
        if let Some(code) = self.restraint.forbids(&conversation, &action) {
            return self.refuse_contained(now_ms, re, code, Some(&conversation));
        }
        if self.pending.misses_predecessor(now_ms, &action, predecessor) {
            return self.send_failure(re, conversation, ActionFailure::Rejected(ErrorCode::PredecessorMissing));
        }
        if let ConversationAction::Send { client_msg_id, .. } = &action {
            self.counters.sends += 1;
            self.ephemeral.end_stream(*client_msg_id);
        }
        if let ConversationAction::MarkRead { seq } = action
            && self.skips_repeats
        {
            self.own_read = Some((conversation.clone(), seq));
        }
        self.effects.extend(self.pending.add(now_ms, re, conversation, action, predecessor));
    }

    /// Number of requests without an answer.
    fn in_flight(&self) -> usize {
        let pages = self.pending_pages.len() + usize::from(self.page_in_flight);
        let actions = self.pending.len() + self.starting_calls + self.screening.len();
        actions + self.tasks.len() + self.ephemeral.in_flight() + self.pending_refusals + pages
    }

    // --- answers to effects --------------------------------------------------------------------------------------

    pub(super) fn page_read(&mut self, re: u64, page: Result<Vec<ByteString>, ErrorCode>) {
        self.read_in_flight = false;
        self.page_in_flight = false;
        match page {
            Ok(frames) => frames.into_iter().for_each(|frame| self.write_encoded(frame)),
            Err(code) => {
                let message = match code {
                    ErrorCode::RateLimited => "too many searches: try again in a moment",
                    _ => code.message(),
                };
                self.send_error(Some(re), code, message, None);
                if code == ErrorCode::NotAMember && self.page_may_be_missing {
                    self.leave_unreported();
                }
            }
        }
    }

    // --- time and the socket -------------------------------------------------------------------------------------

    pub(super) fn tick(&mut self, now_ms: u64, last_received_ms: u64, stalled_ms: u64) {
        match self.phase {
            SessionPhase::Closing { since_ms } if now_ms.saturating_sub(since_ms) >= CLOSE_GRACE_MS => {
                return self.effects.push(SessionEffect::Abort);
            }
            SessionPhase::Closing { .. } => return,
            SessionPhase::Connected if now_ms >= self.login_due_ms => {
                self.send_error(None, ErrorCode::LoginTimeout, "no login in time", None);
                return self.close(now_ms, CloseCode::LoginTimeout);
            }
            _ => {}
        }
        if self.expires_at_ms.is_some_and(|at_ms| now_ms >= at_ms) {
            return self.close(now_ms, CloseCode::TokenExpired);
        }
        if stalled_ms >= limits::SLOW_CONSUMER_MS {
            return self.close(now_ms, CloseCode::SlowConsumer);
        }
        if now_ms.saturating_sub(last_received_ms) >= limits::HEARTBEAT_TIMEOUT_MS {
            return self.close(now_ms, CloseCode::HeartbeatTimeout);
        }
        if now_ms >= self.next_ping_ms {
            self.next_ping_ms = now_ms + limits::HEARTBEAT_MS;
            self.effects.push(SessionEffect::Ping);
        }
        self.end_typing(now_ms);
        let overdue = self.pending.overdue(now_ms, &mut self.effects);
        self.settle(overdue);
        for (conversation, adding) in &mut self.adding {
            if std::mem::take(&mut adding.failed) {
                self.effects.push(SessionEffect::Add(conversation.clone()));
            }
        }
    }

    // --- helpers -------------------------------------------------------------------------------------------------

    fn has_space(&self) -> bool {
        self.queued_bytes < limits::SESSION_CREDIT_BYTES
    }

    /// Starts the next read if none is in flight. Pages that the client requested come before backfills.
    fn start_next_read(&mut self) {
        if self.read_in_flight || !self.has_space() || self.is_closing() {
            return;
        }
        if let Some((re, page)) = self.pending_pages.pop_front() {
            self.read_in_flight = true;
            self.page_in_flight = true;
            let peer = page.viewed.as_ref().zip(self.user.as_ref()).and_then(|(viewed, user)| viewed.peer_of(user));
            self.page_may_be_missing = page.may_be_missing && peer.is_some();
            self.effects.push(SessionEffect::ReadPage { re, work: page.work });
        } else if let Some((conversation, after)) = self.cursors.next_to_read() {
            self.read_in_flight = true;
            self.effects.push(SessionEffect::Backfill { conversation, after });
        }
    }

    fn write(&mut self, frame: &ServerFrame) {
        self.write_encoded(encode(frame));
    }

    fn write_encoded(&mut self, frame: ByteString) {
        if !self.is_closing() {
            self.queued_bytes += frame.len();
            self.effects.push(SessionEffect::Write(frame));
        }
    }

    fn out_of_order(&mut self, re: u64, message: &str) {
        self.send_error(Some(re), ErrorCode::OutOfOrder, message, None);
    }

    fn refuse(&mut self, re: u64, RequestRefusal(code, message): RequestRefusal) {
        self.send_error(Some(re), code, &message, None);
    }

    /// Drains the errors for the node's log.
    pub(super) fn take_errors(&mut self) -> Vec<SentError> {
        std::mem::take(&mut self.sent_errors)
    }

    /// Drains the milliseconds from request to ack.
    pub(super) fn take_ack_times_ms(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.ack_times_ms)
    }

    pub(super) fn counters(&self) -> Counters {
        self.counters
    }
}

#[cfg(test)]
mod tests;
