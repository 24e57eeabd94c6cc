//! The client's only task: passes all input to the core and executes the core's effects.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use campanile_core::backoff::{Backoff, Random};
use campanile_core::event::ClientEvent;
use campanile_core::liveness::Liveness;
use campanile_core::requests::{Failure, Message};
use campanile_core::session::{Session, Stats};
use campanile_core::standing::LastingEffect;
use campanile_core::{Core, Effect, Purpose};
use protocol::errors::{CloseCode, ErrorCode};
use protocol::proof::Challenge;
use protocol::wire::{Credentials, ServerFrame, WireError};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, Sleep};

use crate::call_signals::{SeatSignal, SignalReaders};
use crate::error::ConnectError;
use crate::options::{Auth, ClientOptions};
use crate::socket::{DialError, Incoming, Rotation, Socket};

/// Limits of the pause between two connection attempts, in milliseconds.
const RECONNECT_BASE_MS: u64 = 100;
const RECONNECT_CAP_MS: u64 = 10_000;
/// A short `connect_timeout` does not shorten an attempt below this.
const FIRST_DIAL_TIMEOUT: Duration = Duration::from_secs(5);
/// After a connection that lasted this long, the next pause is short again.
const GOOD_CONNECTION_MS: u64 = 5_000;
/// Maximum number of refreshed tokens in a row that are refused as expired or revoked.
const EXPIRED_TOKENS: u32 = 3;
/// Wake-up interval of a client without deadlines.
const IDLE_WAKEUP_MS: u64 = 60_000;

pub(crate) type Answer = Result<Box<ServerFrame>, Failure>;
pub(crate) type Opened = oneshot::Sender<Result<(), ConnectError>>;

/// Commands from the client's handles to the task.
pub(crate) enum Command {
    Request {
        json: String,
        message: Option<Message>,
        lasting: Option<LastingEffect>,
        reply: oneshot::Sender<Answer>,
        deadline: Instant,
        repeatable: bool,
    },
    Stats(oneshot::Sender<Stats>),
    /// The user has a new password. Later logins need it.
    PasswordChanged(String),
}

type Dialing = Pin<Box<dyn Future<Output = Result<(Box<Socket>, Credentials), DialError>> + Send>>;

enum Link {
    Waiting(Pin<Box<Sleep>>),
    Dialing(Dialing),
    Open(Box<Socket>),
}

/// The reason for waking up.
enum Wake {
    Link(LinkEvent),
    Command(Option<Command>),
    ProofFound(Option<String>),
    EventCapacity { has_receiver: bool },
    Timer,
}

enum LinkEvent {
    WaitOver,
    Dialed(Result<(Box<Socket>, Credentials), DialError>),
    Incoming(Incoming),
}

impl Link {
    fn wait(wait_ms: u64) -> Self {
        Self::Waiting(Box::pin(tokio::time::sleep(Duration::from_millis(wait_ms))))
    }

    /// Cancel-safe: may be dropped and called again at any time.
    async fn next(&mut self, read: bool) -> LinkEvent {
        match self {
            Self::Waiting(sleep) => {
                sleep.as_mut().await;
                LinkEvent::WaitOver
            }
            Self::Dialing(dialing) => LinkEvent::Dialed(dialing.as_mut().await),
            Self::Open(socket) => LinkEvent::Incoming(socket.next(read).await),
        }
    }
}

/// The task's ends of the channels to the client's handles.
pub(crate) struct TaskChannels {
    pub(crate) commands: mpsc::Receiver<Command>,
    pub(crate) events: mpsc::Sender<ClientEvent>,
    pub(crate) session: watch::Sender<Option<Session>>,
    pub(crate) signal_readers: Arc<SignalReaders>,
    pub(crate) first_login: Opened,
}

pub(crate) struct Connection {
    options: ClientOptions,
    core: Core<oneshot::Sender<Answer>>,
    link: Link,
    rotation: Rotation,
    backoff: Backoff,
    random: Random,
    commands: mpsc::Receiver<Command>,
    events: mpsc::Sender<ClientEvent>,
    session: watch::Sender<Option<Session>>,
    signal_readers: Arc<SignalReaders>,
    /// The caller of `connect`, until the first login.
    first_login: Option<Opened>,
    started: Instant,
    online_since_ms: Option<u64>,
    expired_tokens: u32,
    /// The credentials of the current connection.
    credentials: Option<Credentials>,
    /// The calculation of a proof of work that the login needs.
    proof_task: Option<JoinHandle<Option<String>>>,
    last_failure: String,
    stopped: bool,
}

impl Connection {
    pub(crate) fn new(mut options: ClientOptions, rotation: Rotation, ends: TaskChannels) -> Self {
        let mut core = Core::new(std::mem::take(&mut options.have));
        core.stay = options.stay || options.factor.is_some();
        core.factor = options.factor.take();
        core.threads = options.threads;
        core.liveness = Liveness::new(options.urls.len());
        Self {
            core,
            link: Link::wait(0),
            rotation,
            backoff: Backoff::new(RECONNECT_BASE_MS, RECONNECT_CAP_MS),
            random: Random::new(getrandom::u64().unwrap_or(0)),
            commands: ends.commands,
            events: ends.events,
            session: ends.session,
            signal_readers: ends.signal_readers,
            first_login: Some(ends.first_login),
            started: Instant::now(),
            online_since_ms: None,
            expired_tokens: 0,
            credentials: None,
            proof_task: None,
            last_failure: String::new(),
            stopped: false,
            options,
        }
    }

    pub(crate) async fn run(mut self) {
        let mut timer = Box::pin(tokio::time::sleep(Duration::ZERO));
        let mut closed_by_service = true;
        while !self.stopped {
            self.run_effects();
            self.deliver_events();
            if self.stopped {
                break;
            }
            self.set_timer(&mut timer);
            let wake = tokio::select! {
                event = self.link.next(!self.core.congested()) => Wake::Link(event),
                command = self.commands.recv(), if self.core.accepts() => Wake::Command(command),
                proof = wait_for_proof(&mut self.proof_task), if self.proof_task.is_some() => Wake::ProofFound(proof),
                room = self.events.reserve(), if self.core.has_event() => Wake::EventCapacity { has_receiver: room.is_ok() },
                () = timer.as_mut() => Wake::Timer,
            };
            match wake {
                Wake::Link(event) => self.on_link(event),
                Wake::Command(Some(command)) => self.on_command(command),
                Wake::Command(None) => {
                    closed_by_service = false;
                    self.stopped = true;
                }
                Wake::ProofFound(proof) => self.on_proof(proof),
                Wake::EventCapacity { has_receiver: true } => self.deliver_events(),
                // The user has dropped the receiver, so the events are discarded.
                Wake::EventCapacity { has_receiver: false } => {
                    while self.core.poll_event(millis(self.started)).is_some() {}
                }
                Wake::Timer => self.on_timer(),
            }
        }
        self.finish(closed_by_service).await;
    }

    /// Executes the core's effects.
    fn run_effects(&mut self) {
        while let Some(effect) = self.core.poll_effect() {
            match effect {
                Effect::Transmit(text) => {
                    if let Link::Open(socket) = &mut self.link {
                        socket.push(text);
                    }
                }
                // The caller may have stopped waiting.
                Effect::Answer(reply, answer) => drop(reply.send(answer)),
                Effect::Online(session) => self.on_online(*session),
                Effect::LoginRefused(error) => self.on_login_refused(error),
                Effect::Abandon(why) => self.on_disconnected(None, why),
            }
        }
    }

    /// Passes on events while the user's queue has space.
    fn deliver_events(&mut self) {
        while self.core.has_event() {
            let Ok(permit) = self.events.try_reserve() else { break };
            if let Some(event) = self.core.poll_event(millis(self.started)) {
                permit.send(event);
            }
        }
        self.run_effects();
    }

    /// Sets the timer, unless it already fires early enough. An early wake-up does no harm, and setting the timer is
    /// expensive.
    fn set_timer(&self, timer: &mut Pin<Box<Sleep>>) {
        let core_ms = self.core.next_wakeup_ms();
        let connect_ms = self.first_login.is_some().then(|| millis_of(self.options.connect_timeout));
        let wakeup_ms = core_ms.into_iter().chain(connect_ms).min();
        let at = self.started + Duration::from_millis(wakeup_ms.unwrap_or(millis(self.started) + IDLE_WAKEUP_MS));
        if timer.is_elapsed() || at < timer.deadline() {
            timer.as_mut().reset(at);
        }
    }

    fn on_timer(&mut self) {
        let now_ms = millis(self.started);
        self.core.tick(now_ms);
        if self.first_login.is_some() && now_ms >= millis_of(self.options.connect_timeout) {
            let last = match (self.last_failure.as_str(), &self.link) {
                ("", Link::Open(_)) => "the node did not finish the login; it may not reach a majority of the nodes",
                ("", _) => "the node did not answer",
                (failure, _) => failure,
            };
            let last = last.to_owned();
            self.fail_first_login(ConnectError::Unreachable { last });
        }
    }

    fn on_command(&mut self, command: Command) {
        match command {
            Command::Request { json, message, lasting, reply, deadline, repeatable } => {
                let deadline_ms = millis_of(deadline.saturating_duration_since(self.started));
                let purpose = Purpose::Caller(reply, lasting);
                self.core.request(json, message, purpose, deadline_ms, repeatable, millis(self.started));
            }
            Command::Stats(reply) => drop(reply.send(self.core.stats())),
            Command::PasswordChanged(new) => {
                if let Auth::Fixed(Credentials::Password { password, .. }) = &mut self.options.auth {
                    *password = new;
                }
            }
        }
    }

    fn on_link(&mut self, event: LinkEvent) {
        match event {
            LinkEvent::WaitOver => self.link = Link::Dialing(self.dial()),
            LinkEvent::Dialed(Ok((socket, credentials))) => {
                self.link = Link::Open(socket);
                self.credentials = Some(credentials.clone());
                self.core.connected(credentials, self.options.device.clone(), millis(self.started));
            }
            LinkEvent::Dialed(Err(DialError::Failed(why))) => self.on_disconnected(None, why),
            LinkEvent::Dialed(Err(DialError::Silent(why))) => {
                self.core.liveness.ran_out();
                self.on_disconnected(None, why);
            }
            LinkEvent::Incoming(incoming) => self.on_incoming(incoming),
        }
    }

    fn on_incoming(&mut self, incoming: Incoming) {
        let now_ms = millis(self.started);
        match incoming {
            Incoming::Text(text) => {
                self.core.on_input(now_ms);
                match ServerFrame::from_json(&text) {
                    Ok(ServerFrame::CallSignal { conversation, seq, seat, body }) => {
                        self.signal_readers.pass_on(&SeatSignal { conversation, seq, seat, body });
                    }
                    Ok(frame) => self.core.on_frame(frame, now_ms, self.random.draw()),
                    Err(error) => match unreadable_response(&text, &error) {
                        Some(failure) => self.core.on_frame(failure, now_ms, self.random.draw()),
                        // Frames of a later version are ignored.
                        None => tracing::debug!(%error, "ignored an unknown frame"),
                    },
                }
            }
            Incoming::Alive => self.core.on_input(now_ms),
            Incoming::Closed { code, why } => self.on_disconnected(code, why),
        }
    }

    fn dial(&self) -> Dialing {
        let endpoint = self.rotation.current();
        let tls = self.options.tls.clone();
        let auth = self.options.auth.clone();
        let encoding = self.options.encoding;
        let mut timeout = Duration::from_millis(self.core.liveness.open_ms());
        if self.first_login.is_some() {
            // The attempt ends before `connect` does, so that the error names the address.
            timeout = timeout.min(FIRST_DIAL_TIMEOUT.max(self.options.connect_timeout / 2));
        }
        Box::pin(async move {
            let credentials = match auth {
                Auth::Fixed(credentials) => credentials,
                Auth::Refreshed(provider) => provider().await.map_err(DialError::Failed)?,
            };
            Ok((Box::new(Socket::open(&endpoint, &tls, encoding, timeout).await?), credentials))
        })
    }

    fn on_online(&mut self, session: Session) {
        self.online_since_ms = Some(millis(self.started));
        self.expired_tokens = 0;
        if let Auth::Fixed(Credentials::NewPassword { app, user, new, .. }) = self.options.auth.clone() {
            // The login has replaced the old password.
            self.options.auth = Credentials::Password { app, user, password: new }.into();
        }
        // A proof works once, and a ticket for some minutes.
        let has_ticket = matches!(self.options.auth, Auth::Fixed(Credentials::Provider { .. }));
        if (self.core.factor.take().is_some() || has_ticket)
            && let Some(secret) = session.stay.clone()
        {
            self.options.auth =
                Credentials::Stay { app: session.app.clone(), user: session.user.clone(), secret }.into();
        }
        self.session.send_replace(Some(session));
        if let Some(opened) = self.first_login.take() {
            // If the caller of `connect` has given up, its handles are gone as well, and the task ends.
            let _ = opened.send(Ok(()));
        }
    }

    /// Calculates some hundred thousand hashes, so it runs on the blocking pool.
    fn start_proof(&mut self, challenge: Challenge) {
        self.proof_task = Some(tokio::task::spawn_blocking(move || challenge.meet()));
    }

    fn on_proof(&mut self, proof: Option<String>) {
        self.proof_task = None;
        match (proof, self.credentials.clone()) {
            (Some(proof), Some(credentials)) => {
                self.core.log_in(credentials, self.options.device.clone(), Some(proof), millis(self.started));
            }
            _ => self.on_disconnected(None, "the node requires too much work for a login".to_owned()),
        }
    }

    fn on_login_refused(&mut self, mut error: WireError) {
        if let Some(challenge) = error.challenge.take() {
            return self.start_proof(*challenge);
        }
        let is_token_error =
            [ErrorCode::TokenExpired, ErrorCode::LoginRevoked].map(ErrorCode::number).contains(&error.code);
        // A fixed token would be refused again.
        let expired = is_token_error && matches!(self.options.auth, Auth::Refreshed(_));
        if expired {
            self.expired_tokens += 1;
        }
        if error.retryable || (expired && self.expired_tokens < EXPIRED_TOKENS) {
            return self.on_disconnected(None, format!("login refused: {}", error.message));
        }
        let why = error.message.clone();
        self.fail_first_login(ConnectError::Refused(error));
        self.stop(CloseCode::LoginFailed as u16, &why);
    }

    /// The connection is lost, or an attempt to connect has failed.
    fn on_disconnected(&mut self, code: Option<u16>, why: String) {
        if let Some(code) = code.filter(|code| !CloseCode::reconnect(*code)) {
            self.fail_first_login(ConnectError::Closed { code, why: why.clone() });
            return self.stop(code, &why);
        }
        self.proof_task = None;
        let now_ms = millis(self.started);
        if self.online_since_ms.take().is_some_and(|since_ms| now_ms - since_ms >= GOOD_CONNECTION_MS) {
            self.backoff.reset();
        }
        self.core.disconnected(&why);
        self.last_failure = why;
        self.rotation.advance();
        self.link = Link::wait(self.backoff.after_failure(self.random.draw()));
    }

    fn fail_first_login(&mut self, error: ConnectError) {
        if let Some(opened) = self.first_login.take() {
            let _ = opened.send(Err(error));
            self.stopped = true;
        }
    }

    fn stop(&mut self, code: u16, why: &str) {
        self.core.closed(code, why);
        self.stopped = true;
    }

    /// Answers all callers, closes the connection and passes on the remaining events.
    async fn finish(mut self, closed_by_service: bool) {
        self.run_effects();
        self.commands.close();
        if let Link::Open(socket) = self.link {
            socket.close().await;
        }
        if closed_by_service {
            while let Some(event) = self.core.poll_event(millis(self.started)) {
                if self.events.send(event).await.is_err() {
                    return;
                }
            }
        }
    }
}

/// Waits for the proof, if one is being calculated. Cancel-safe.
async fn wait_for_proof(proving: &mut Option<JoinHandle<Option<String>>>) -> Option<String> {
    match proving {
        Some(proving) => proving.await.ok().flatten(),
        None => std::future::pending().await,
    }
}

fn millis(since: Instant) -> u64 {
    millis_of(since.elapsed())
}

fn millis_of(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Turns a response that cannot be parsed into an error for its request, which would wait and retry otherwise.
fn unreadable_response(text: &str, error: &dyn std::error::Error) -> Option<ServerFrame> {
    let re = ServerFrame::re_in_json(text)?;
    let error = WireError::new(ErrorCode::MalformedFrame, format!("cannot read the node's response: {error}"), "");
    Some(ServerFrame::Error { re: Some(re), error })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_deep_response_fails_its_request_and_unknown_notice_is_ignored() {
        let failure = |text: &str| unreadable_response(text, &ServerFrame::from_json(text).unwrap_err());
        let deep = format!(r#"{{"type":"history","events":{}{},"re":7}}"#, "[".repeat(200), "]".repeat(200));
        assert!(matches!(failure(&deep), Some(ServerFrame::Error { re: Some(7), error }) if !error.retryable));
        assert!(failure(r#"{"type":"added_later"}"#).is_none());
    }
}
