//! The state that a session's actor, its tasks and the delivery of its thread share: the core and its environment. All
//! of it runs on one thread.

use std::cell::{Cell, OnceCell, RefCell};
use std::future::Future;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use actix::WeakAddr;
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::DeviceId;
use chat::state::query::ItemPages;
use node_auth::{Caller, Identity, SignedToken};
use node_base::clock::{now_ms, unix_ms};
use node_base::net::connection::{ClientConnection, Inbound};
use node_base::refusal_log;
use parking_lot::Mutex;
use security::detect::{Flags, Kind, Signal, SignalFacts};
use security::texts::NotableMessage;
use security::usage::{OperationRecord, UsageWindow};
use security::watch::signals;
use security::{Counters, EndReason, Visitor};
use uuid::Uuid;

use super::answers::Answers;
use super::core::{NodeInfo, SentError, SessionCore, SessionEffect};
use super::held_reads::HeldReads;
use super::proofs::LoginChallenge;
use super::reads::{SessionReader, within_deadline};
use super::watching::SessionRooms;
use super::work::TaskInput;
use super::{SessionActor, WorkerContext, calls, ephemeral, login, resume};
use crate::clients::services::Services;
use crate::clients::waits;
use crate::messaging::conversation::{
    ConversationKey, RequestOrder, as_bot_session, first_refusing_user, first_unknown_user,
};
use crate::messaging::delivery::live::LiveDelivery;
use crate::messaging::delivery::{Listener, LocalDelivery};
use crate::messaging::directory::{ConnectionSlot, UserSlot};
use crate::messaging::files::HolderToken;
use crate::messaging::presence::message::PresenceInput;
use crate::messaging::rates::{OneRate, RateExceeded};
use crate::messaging::router::ConversationRequest;
use crate::poll_eagerly::poll_eagerly;

mod arrival;
mod guest;
mod notable;
mod rooms;

/// Time that the client of a revoked session has to close its socket.
const REVOKED_GRACE: Duration = Duration::from_millis(500);
/// Differs from every version of the containments.
const UNKNOWN_VERSION: u64 = u64::MAX;

/// These packages restrict a reply themselves. They leave `only_to` out only if their caller lifts the restriction
/// (ADR 193).
fn is_bot_package(device: &chat::wire::Device) -> bool {
    device.platform == "mcp" || device.features.get("app_package").is_some_and(|name| name == "campanile-server")
}

struct LoggedInUser {
    identity: Caller,
    since_ms: u64,
    device: Arc<DeviceId>,
    platform: Arc<str>,
    /// What detection knows of the device's age.
    device_flags: Flags,
    /// Detection uses them: rules about spam ignore staff and bots.
    flags: Flags,
    /// Addresses of files end with this token.
    token: Cell<Option<HolderToken>>,
    slot: UserSlot,
    item_pages: Arc<Mutex<ItemPages>>,
}

pub(super) struct SessionContext {
    id: Uuid,
    /// The id as conversation actors get it.
    order_id: Cell<Uuid>,
    core: RefCell<SessionCore>,
    services: Arc<Services>,
    delivery: LocalDelivery,
    rooms: RefCell<SessionRooms>,
    answers: Answers,
    held_reads: HeldReads,
    connection: ClientConnection,
    slot: ConnectionSlot,
    visitor: RefCell<Visitor>,
    rate: OneRate,
    login_challenge: LoginChallenge,
    user: RefCell<Option<LoggedInUser>>,
    /// A session has a user or a guest, never both.
    guest: OnceCell<guest::LoggedInGuest>,
    /// Detection has been told of the connection.
    is_reported: Cell<bool>,
    end_reason: Cell<EndReason>,
    actor: OnceCell<WeakAddr<SessionActor>>,
    /// Version of the containments that the core knows.
    containment_version: Cell<u64>,
    /// Conversations are sent with their chat list items.
    with_items: Cell<bool>,
    /// A `Wake` message is in the actor's mailbox.
    wake_pending: Cell<bool>,
    /// The actor stops after its next message.
    is_stopping: Cell<bool>,
    /// Counters that the node's metrics already include.
    reported_counters: Cell<Counters>,
}

impl SessionContext {
    pub(super) fn new(
        services: Arc<Services>,
        worker: &WorkerContext,
        connection: ClientConnection,
        slot: ConnectionSlot,
    ) -> Self {
        let id = Uuid::now_v7();
        let service = NodeInfo {
            cluster: services.cluster.cluster().to_owned(),
            node: services.cluster.node(),
            epoch: services.cluster.epoch(),
        };
        let client = &connection.client;
        let ip = client.ip;
        let port = client.port;
        let user_agent = client.user_agent.clone();
        let core = SessionCore::new(id.simple().to_string(), service, now_ms());
        Self {
            order_id: Cell::new(id),
            core: RefCell::new(core.with_login_due(now_ms() + services.login_timeout_ms)),
            id,
            rate: services.rate_limits.device(),
            services,
            delivery: worker.fan_out.clone(),
            rooms: RefCell::default(),
            answers: worker.answers.clone(),
            held_reads: worker.held_reads.clone(),
            visitor: RefCell::new(Visitor {
                ip,
                port,
                user_agent,
                tls: client.tls.clone(),
                page: client.origin.clone(),
                device: None,
                new_device: None,
                tag: None,
            }),
            connection,
            slot,
            login_challenge: LoginChallenge::default(),
            user: RefCell::new(None),
            guest: OnceCell::new(),
            is_reported: Cell::new(false),
            end_reason: Cell::new(EndReason::ClientClosed),
            actor: OnceCell::new(),
            containment_version: Cell::new(UNKNOWN_VERSION),
            with_items: Cell::new(false),
            wake_pending: Cell::new(false),
            is_stopping: Cell::new(false),
            reported_counters: Cell::default(),
        }
    }

    /// The session's id, as clients and the security log know it.
    fn session_name(&self) -> String {
        self.id.simple().to_string()
    }

    pub(super) fn set_actor(&self, actor: WeakAddr<SessionActor>) {
        // An actor starts only once.
        let _ = self.actor.set(actor);
    }

    pub(super) fn is_stopping(&self) -> bool {
        self.is_stopping.get()
    }

    pub(super) fn on_handled(&self, message: &Inbound) {
        self.connection.queue.on_handled(message);
    }

    /// Checks the rate limits of the connection and of the user.
    pub(super) fn check_rate(&self) -> Result<(), RateExceeded> {
        self.rate.check()?;
        match &*self.user.borrow() {
            Some(LoggedInUser { identity, device_flags, .. }) => {
                let is_new_device = device_flags.has(security::detect::Flag::NewDevice);
                self.services.rate_limits.request(
                    &identity.app,
                    &identity.user,
                    self.connection.client.ip,
                    is_new_device,
                )
            }
            None => Ok(()),
        }
    }

    /// Passes one input to the core and runs the resulting effects.
    pub(super) fn step(self: &Rc<Self>, input: impl FnOnce(&mut SessionCore, u64)) {
        self.wake_pending.set(false);
        let now = now_ms();
        let queue = &self.connection.queue;
        let (errors, effects) = {
            let mut core = self.core.borrow_mut();
            core.set_queued_bytes(queue.bytes());
            if let Some(user) = &*self.user.borrow() {
                if let Some(code) = user.slot.end_code() {
                    core.close(now, code);
                }
                let version = self.services.containments.version();
                if self.containment_version.replace(version) != version {
                    let device = &self.visitor.borrow().device;
                    if device.as_ref().is_some_and(|device| self.services.containments.denies(device)) {
                        core.close(now, CloseCode::Revoked);
                    }
                    // The core's clock starts with the process.
                    let behind_ms = unix_ms().saturating_sub(now);
                    core.set_restraint(self.services.containments.restraint(&user.identity, behind_ms));
                }
            } else if let Some(code) = self.guest_end_code() {
                core.close(now, code);
            }
            input(&mut core, now);
            core.check_end(now, queue.reached_end());
            let effects = core.effects();
            self.record_usage(core.usage(now, false));
            self.report_sent(core.sent(now));
            (core.take_errors(), effects)
        };
        for error in errors {
            self.services.metrics.refused(error.code);
            self.log_error(&error);
        }
        self.report_metrics();
        for effect in effects {
            self.run_effect(effect);
        }
        if self.core.borrow().waits_for_space() {
            queue.notify_when_taken();
        }
    }

    fn log_error(&self, SentError { code, message, trace_id, is_reported }: &SentError) {
        log_code(*code, trace_id);
        // A challenge is no refusal: the client solves it.
        if *is_reported && *code != ErrorCode::ChallengeRequired && refusal_log::is_enabled() {
            let user = self.user.borrow();
            let user = user.as_ref().map(|user| user.identity.user.as_str()).or(self.guest.get().map(|_| "a guest"));
            refusal_log::request(user, *code, message);
        }
    }

    /// Adds the activity since the last call to the node's metrics.
    fn report_metrics(&self) {
        let (acked_ms, now) = {
            let mut core = self.core.borrow_mut();
            (core.take_ack_times_ms(), core.counters())
        };
        let metrics = &self.services.metrics;
        acked_ms.into_iter().for_each(|ms| metrics.acked(Duration::from_millis(ms)));
        let before = self.reported_counters.replace(now);
        metrics.add(now.requests - before.requests, now.events - before.events);
    }

    /// Returns false once the session has ended.
    pub(super) fn tick(self: &Rc<Self>) -> bool {
        let queue = self.connection.queue.clone();
        if self.user.borrow().as_ref().is_some_and(|user| user.slot.awake.tick(now_ms(), queue.last_received_ms())) {
            queue.ping();
        }
        // The drain of an unfit node reaches only sessions that have logged in, and a login may wait for its disk.
        let is_stranded = self.user.borrow().is_none() && self.services.cluster.drains();
        let epoch = self.services.cluster.epoch();
        self.step(|core, now| {
            // Only `hello` tells a client to drop its stored events.
            if is_stranded || core.epoch() != epoch {
                core.close(now, CloseCode::GoingAway);
            }
            core.tick(now, queue.last_received_ms(), queue.stalled_ms(now));
        });
        if self.is_stopping.get() {
            self.wake_actor();
        }
        !self.is_stopping.get()
    }

    /// Makes the actor run a step, or stop.
    fn wake_actor(&self) {
        if !self.wake_pending.replace(true)
            && let Some(actor) = self.actor.get().and_then(WeakAddr::upgrade)
        {
            // If the mailbox is full, the next message runs the step.
            let _ = actor.try_send(Inbound::Wake);
        }
    }

    fn run_effect(self: &Rc<Self>, effect: SessionEffect) {
        let queue = &self.connection.queue;
        let presence = &self.services.presence;
        let session = self.slot.number;
        match effect {
            SessionEffect::Write(frame) => queue.push(frame, now_ms()),
            SessionEffect::Ping => queue.ping(),
            SessionEffect::Close(code) => {
                self.end_reason.set(EndReason::from(code));
                self.services.metrics.closed(code);
                self.report_connection(false);
                self.report_suspicious_close(code);
                if code == CloseCode::Revoked {
                    self.spawn_then(tokio::time::sleep(REVOKED_GRACE), |core, _, ()| core.abort());
                }
                match (code == CloseCode::LoggedOut).then(|| self.reader()).flatten() {
                    Some(reader) => self.close_after_logout(reader),
                    None => queue.close(code),
                }
            }
            SessionEffect::Abort | SessionEffect::Stop => {
                self.is_stopping.set(true);
                self.wake_pending.set(false);
                self.wake_actor();
            }
            SessionEffect::Login { re, auth, device, proof, stay, factor } => {
                if is_bot_package(&device) {
                    self.order_id.set(as_bot_session(self.id));
                }
                self.login(re, auth, device, proof, stay, factor)
            }
            SessionEffect::Refresh { re, token } if self.guest.get().is_some() => self.refresh_guest(re, token),
            SessionEffect::Room { re, request } => self.run_room_request(re, request),
            SessionEffect::LoggedOut => self.logged_out(),
            SessionEffect::Unfollow(conversation) => self.delivery.unfollow(session, &conversation),
            SessionEffect::Subscribe { re, users } => presence.send(PresenceInput::Subscribe { session, re, users }),
            SessionEffect::Unsubscribe(users) => presence.send(PresenceInput::Unsubscribe { session, users }),
            SessionEffect::Appear(appearance) => {
                presence.send(PresenceInput::AppearanceChanged { session, appearance })
            }
            effect => self.run_user_effect(effect),
        }
    }

    /// Runs an effect that needs a logged-in user.
    fn run_user_effect(self: &Rc<Self>, effect: SessionEffect) {
        let Some(reader) = self.reader() else { return };
        let number = self.slot.number;
        let delivery = self.delivery.clone();
        match effect {
            SessionEffect::Submit { ticket, after, conversation, action } => {
                let order = RequestOrder { session: self.order_id.get(), ticket, after };
                let request = ConversationRequest { caller: reader.caller, conversation, action, order };
                self.held_reads.submit(&self.services.router, request, self.answers.answer_sender(number, ticket));
            }
            SessionEffect::RetryUntil { ticket, conversation, action, within_ms, maybe_happened } => {
                let router = self.services.router.clone();
                let order = RequestOrder { session: self.order_id.get(), ticket, after: None };
                let request = ConversationRequest { caller: reader.caller, conversation, action, order };
                let deadline = tokio::time::Instant::now() + Duration::from_millis(within_ms);
                let answer = async move { router.retry_until(request, deadline, maybe_happened).await };
                self.spawn_then(answer, move |core, now, answer| core.retried(now, ticket, answer));
            }
            SessionEffect::PrepareCall { re, start } => {
                let prepared = calls::prepare(reader, start.clone());
                self.spawn_then(prepared, move |core, now, call| core.call_prepared(now, re, start.conversation, call));
            }
            SessionEffect::Resume { client_conversations, with_items, since_ms } => {
                self.services.metrics.resumed();
                self.with_items.set(with_items);
                let reader = SessionReader { with_items, ..reader };
                let Identity { app, user } = reader.caller.clone().into();
                delivery.register(number, app, user, self.clone());
                let resumed = within_deadline(resume::resume(reader, delivery, number, client_conversations, since_ms));
                self.spawn_then(resumed, |core, _, statuses| core.resumed(statuses));
            }
            SessionEffect::Add(conversation) => {
                let added = within_deadline(resume::add(reader, delivery, number, conversation.clone()));
                self.spawn_then(added, move |core, _, status| core.added(conversation, status));
            }
            SessionEffect::AddUnlisted(conversation) => {
                let added = within_deadline(resume::add_unlisted(reader, delivery, number, conversation.clone()));
                self.spawn_then(added, move |core, _, status| core.added(conversation, status));
            }
            SessionEffect::Refresh { re, token } => {
                let refresh = login::refresh(reader, self.visitor.borrow().clone(), token);
                let context = Rc::downgrade(self);
                let refreshed = async move {
                    let token = refresh.await?;
                    let ends_ms = token.expires_ms;
                    if let Some(context) = context.upgrade() {
                        context.set_token(token);
                    }
                    Ok(ends_ms)
                };
                self.spawn_then(refreshed, move |core, now, done| core.refreshed(now, re, done, unix_ms()));
            }
            SessionEffect::Account { re, command } => {
                let changed = login::change_account(self.services.clone(), reader.caller, reader.device, command);
                self.spawn_then(changed, move |core, _, done| core.account_changed(re, done));
            }
            SessionEffect::ReadPage { re, work } => {
                let read = within_deadline(work.start((reader, re)));
                self.spawn_then(read, move |core, _, page| core.page_read(re, page));
            }
            SessionEffect::Backfill { conversation, after } => {
                let read = within_deadline(reader.backfill(conversation.clone(), after));
                self.spawn_then(read, move |core, now, events| core.backfilled(now, &conversation, events));
            }
            SessionEffect::RunTask { re, work } => {
                let visitor = self.visitor.borrow().clone();
                let task = work.start(TaskInput { reader, re, visitor, session: Rc::downgrade(self) });
                let done = within_deadline(async { Ok(task.await) });
                self.spawn_then(done, |core, _, done| core.task_done(done.unwrap_or_else(|code| Err(code.into()))));
            }
            SessionEffect::SendEphemeral(message) => {
                let sent = within_deadline(ephemeral::send(reader, message));
                self.spawn_then(sent, |core, _, sent| core.task_done(sent.map(|()| None).map_err(Into::into)));
            }
            SessionEffect::StreamTimer { id, after_ms } => {
                let timer = tokio::time::sleep(Duration::from_millis(after_ms));
                self.spawn_then(timer, move |core, now, ()| core.stream_timer_ended(now, id));
            }
            SessionEffect::FetchPreview { re, url } => {
                let fetched = async move { reader.services.link_previews.get(&reader.caller, url).await };
                self.spawn_then(fetched, move |core, _, fetched| core.preview_fetched(re, fetched));
            }
            effect => self.run_refusal_effect(reader, effect),
        }
    }

    /// Runs an effect that reads the details of a refusal.
    fn run_refusal_effect(self: &Rc<Self>, reader: SessionReader, effect: SessionEffect) {
        match effect {
            SessionEffect::FindUnknownUser { re, users } => {
                let found = first_unknown_user(reader.cluster, reader.caller.app.clone(), users);
                let found = within_deadline(async { Ok(found.await.ok().flatten()) });
                self.spawn_then(found, move |core, _, user| core.send_unknown_user(re, user.ok().flatten()));
            }
            SessionEffect::FindRefusingUser { re, group, users } => {
                let group = ConversationKey { app: reader.caller.app.clone(), conversation: group };
                let actor = reader.caller.user.clone();
                let found = first_refusing_user(reader.cluster, group, actor, users);
                let found = within_deadline(async { Ok(Box::pin(found).await) });
                self.spawn_then(found, move |core, _, user| core.send_refusing_user(re, user.ok().flatten()));
            }
            SessionEffect::ReadWaitTime(refused) => {
                let cluster = self.services.cluster.clone();
                let remaining =
                    waits::remaining_ms(cluster, reader.caller.into(), refused.conversation.clone(), refused.code);
                self.spawn_then(remaining, move |core, _, left_ms| core.send_timed_refusal(&refused, left_ms));
            }
            effect => self.run_limited_effect(reader, effect),
        }
    }

    fn run_limited_effect(self: &Rc<Self>, reader: SessionReader, effect: SessionEffect) {
        match effect {
            SessionEffect::CheckReach { group, users } => {
                let checked = within_deadline(reader.check_reach(group, users));
                self.spawn_then(checked, |core, now, hidden| core.reach_checked(now, hidden));
            }
            SessionEffect::CheckPresence(user) => {
                let checked = within_deadline(reader.check_reach(None, vec![user.clone()]));
                self.spawn_then(checked, move |core, _, hidden| core.presence_checked(&user, hidden == Ok(Vec::new())));
            }
            _ => {}
        }
    }

    /// Runs `work` and passes its result to the core, if the session still exists.
    fn spawn_then<T: 'static>(
        self: &Rc<Self>,
        work: impl Future<Output = T> + 'static,
        input: impl FnOnce(&mut SessionCore, u64, T) + 'static,
    ) {
        let context = Rc::downgrade(self);
        let work = poll_eagerly(work);
        actix::spawn(async move {
            let result = work.await;
            if let Some(context) = context.upgrade() {
                context.step(|core, now| input(core, now, result));
            }
        });
    }

    /// Reports sent messages to detection: their number, and the texts that matter by themselves.
    fn report_sent(self: &Rc<Self>, (count, texts): (Option<u64>, Vec<NotableMessage>)) {
        if count.is_none() && texts.is_empty() {
            return;
        }
        if let Some(LoggedInUser { identity, flags, .. }) = &*self.user.borrow() {
            let watch = &self.services.detector;
            let ip = self.connection.client.ip;
            let signal = |count| {
                let sent = signals::of_user(Kind::MessageSent, identity, ip);
                Signal { count, facts: SignalFacts { flags: *flags, ..sent.facts }, ..sent }
            };
            count.map(signal).into_iter().for_each(|signal| watch.observe(signal));
            texts.into_iter().for_each(|text| self.report_notable(identity, text, *flags));
        }
    }

    /// Reports the connection once, at its first login or its end. Only then can a crowd of guests be told from a
    /// flood: neither they nor the users among them count as too many connections without a login.
    fn report_connection(&self, is_guest: bool) {
        if !self.is_reported.replace(true) {
            let ip = self.connection.client.ip;
            let waiting = if is_guest { 0 } else { self.slot.unauthenticated_from_ip };
            let amount = waiting.saturating_sub(self.services.sessions.guests_from(ip));
            self.services.detector.observe(signals::of_address(Kind::ConnectionOpened, ip, amount as u64, None));
        }
    }

    /// Reports connections that end suspiciously before a login. The audit log does not record those.
    fn report_suspicious_close(&self, code: CloseCode) {
        let (kind, reason) = match code {
            CloseCode::LoginTimeout => (Kind::ConnectionClosed, "login_timeout"),
            CloseCode::BadFrames => (Kind::ProtocolViolation, "bad_utf8"),
            CloseCode::FrameTooLarge => (Kind::ProtocolViolation, "oversize"),
            _ => return,
        };
        if self.user.borrow().is_none() {
            let ip = self.connection.client.ip;
            self.services.detector.observe(signals::of_address(kind, ip, 0, Some(reason)));
        }
    }

    /// Replaces the token that the session depends on.
    fn set_token(&self, token: SignedToken) {
        if let Some(user) = &*self.user.borrow() {
            user.token.set(Some(HolderToken::of(&token)));
            user.slot.set_token(token);
        }
    }

    fn logged_out(&self) {
        if let Some(user) = &*self.user.borrow() {
            self.services.security.logout(&self.visitor.borrow(), &user.identity, &self.session_name());
            actix::spawn(login::remove_push_target(self.services.clone(), user.identity.clone(), user.device.clone()));
        }
    }

    /// The close code confirms the logout, so it waits until the device's secret has ended. If that fails, the connection
    /// ends without one.
    fn close_after_logout(self: &Rc<Self>, SessionReader { services, caller, device, .. }: SessionReader) {
        let queue = self.connection.queue.clone();
        self.spawn_then(login::end_kept_login(services, caller, device), move |core, _, has_ended| match has_ended {
            true => queue.close(CloseCode::LoggedOut),
            false => core.abort(),
        });
    }

    /// Writes the session's activity to the audit log.
    fn record_usage(&self, (operations, windows): (Vec<OperationRecord>, Vec<UsageWindow>)) {
        if operations.is_empty() && windows.is_empty() {
            return;
        }
        if let Some(LoggedInUser { identity, .. }) = &*self.user.borrow() {
            let security = &self.services.security;
            let visitor = self.visitor.borrow();
            let session_name = self.session_name();
            operations.into_iter().for_each(|operation| security.act(&visitor, identity, &session_name, operation));
            security.usage(&visitor, identity, &session_name, windows);
        }
    }

    fn reader(&self) -> Option<SessionReader> {
        let user = self.user.borrow();
        let LoggedInUser { identity, device_flags, device, platform, token, since_ms, item_pages, .. } =
            user.as_ref()?;
        let services = self.services.clone();
        Some(SessionReader {
            cluster: services.cluster.clone(),
            history: services.history.clone(),
            services,
            caller: identity.clone(),
            ip: self.connection.client.ip,
            device: device.clone(),
            platform: platform.clone(),
            token: token.get(),
            device_flags: *device_flags,
            since_ms: *since_ms,
            with_items: self.with_items.get(),
            knows_threads: self.core.borrow().knows_threads,
            item_pages: item_pages.clone(),
        })
    }

    /// Called after the actor has stopped.
    pub(super) fn close(&self) {
        self.is_stopping.set(true);
        self.delivery.unregister(self.slot.number);
        self.rooms.borrow_mut().unwatch(self.slot.number, |_| true);
        self.report_connection(false);
        if self.guest.get().is_none() {
            self.services.presence.send(PresenceInput::Ended { session: self.slot.number });
        }
        self.record_usage(self.core.borrow_mut().usage(now_ms(), true));
        if let Some(user) = self.user.borrow_mut().take() {
            let duration_ms = now_ms().saturating_sub(user.since_ms);
            let counters = self.core.borrow().counters();
            let security = &self.services.security;
            let visitor = self.visitor.borrow();
            security.session_ended(
                &visitor,
                &user.identity,
                &self.session_name(),
                self.end_reason.get(),
                duration_ms,
                counters,
            );
        }
        self.connection.queue.finish();
    }
}

impl Listener for SessionContext {
    /// Writes frames at once. All other effects wait for the actor's next step.
    fn on_delivery(&self, now_ms: u64, live: LiveDelivery<'_>) {
        let queue = &self.connection.queue;
        let mut core = self.core.borrow_mut();
        core.set_queued_bytes(queue.bytes());
        core.on_delivery(now_ms, live);
        let more = core.take_frames(|frame| queue.push(frame, now_ms));
        drop(core);
        if more {
            self.wake_actor();
        }
    }
}

/// Logs an error with the `trace_id` that the client received. Failures of the service are warnings, mistakes of
/// clients are not.
fn log_code(code: ErrorCode, trace_id: &str) {
    // Overload errors would be too many: the shard that rejects the requests logs once. So does a full disk.
    let is_logged_elsewhere = matches!(
        code,
        ErrorCode::LoginTimeout | ErrorCode::Overloaded | ErrorCode::TooManyInFlight | ErrorCode::StorageFull
    );
    // A crowd meets these limits thousands of times a second. The metrics count them.
    let is_limit = matches!(code, ErrorCode::RateLimited | ErrorCode::TooManySessions);
    if code.retryable() && !is_logged_elsewhere && !is_limit {
        tracing::warn!(event = "request_failed", code = code.number(), name = code.name(), trace_id, "request failed");
    } else {
        tracing::debug!(
            event = "request_refused",
            code = code.number(),
            name = code.name(),
            trace_id,
            "request refused"
        );
    }
}
