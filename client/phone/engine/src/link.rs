//! One user's connection, from the first attempt to the last: login, resuming, heartbeats and reconnecting.

mod logouts;

use std::collections::{BTreeMap, VecDeque};

use campanile_core::backoff::jittered;
use campanile_core::liveness::{LOGIN_MS, Liveness, OPEN_MS};
use protocol::limits;
use protocol::wire::SUBPROTOCOL;
use serde_json::{Value, json};

use self::logouts::OpenLogout;
use crate::asks::{Asks, proof_for};
use crate::device::DeviceRecord;
use crate::error::{ChatError, logged_out};
use crate::input::{text, without_nulls};
use crate::login::{Login, TokenInquiry, Tokens, audience_of, is_jwt};
use crate::options::{EngineOptions, NodeUrl};
use crate::shell::{NEVER, Shell};

const FIRST_PAUSE_MS: u64 = 500;
const LONGEST_PAUSE_MS: u64 = 30_000;
/// After a connection that held for so long, the next pause is short again.
const STABLE_MS: u64 = 10_000;
const TOKEN_MS: u64 = 30_000;
const DESCRIBE_MS: u64 = 10_000;
const PROOF_MS: u64 = 55_000;
/// Frames that may arrive before the answer to `resume`.
const EARLY_FRAMES: usize = 10_000;
/// A longer device field is left out, so that all of them fit into the login's frame.
const FEATURE_BYTES: usize = 1_024;

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Idle,
    Pausing,
    GettingToken,
    Describing,
    Opening,
    LoggingIn { id: u64 },
    Resuming { id: u64 },
    Online { since_ms: u64 },
}

/// What the end of a login takes from the device.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Loss {
    Nothing,
    /// The user may no longer read, but may log in again. Unsent messages stay.
    Messages,
    /// The device is no longer the user's.
    Everything,
}

pub(crate) enum LinkNews {
    /// The engine answers with [`Link::resume`].
    LoggedIn {
        epoch: u64,
    },
    Up {
        resumed: Value,
    },
    Pushed(Value),
    Answer {
        re: u64,
        frame: Value,
    },
    Down,
    /// The user may no longer read.
    Barred,
    /// No attempt follows, until the app connects again.
    Ended(ChatError, Loss),
}

pub(crate) struct Link {
    pub(crate) options: EngineOptions,
    pub(crate) device: DeviceRecord,
    /// The view `connection`.
    pub(crate) state: Value,
    /// Of the last login.
    pub(crate) hello: Value,
    pub(crate) news: VecDeque<LinkNews>,
    pub(crate) socket: Option<u64>,
    phase: Phase,
    /// When the phase ends by itself.
    deadline_ms: u64,
    liveness: Liveness,
    login: Login,
    tokens: Tokens,
    /// The service has answered an inquiry since the last `connect` or login.
    has_inquired: bool,
    features: BTreeMap<String, String>,
    /// The place in `options.urls`.
    address: usize,
    failures: u32,
    /// When the last `hello` came.
    hello_ms: u64,
    /// The service's time of the last login that resumed.
    resumed_ms: Option<u64>,
    /// They come before the own login, the last one first.
    logouts: Vec<OpenLogout>,
    /// One of them was this user's.
    has_completed_logout: bool,
    attempt: Attempt,
}

/// What ends with a socket.
#[derive(Default)]
struct Attempt {
    /// An error that named no request. It explains the close code that follows.
    refusal: Value,
    early: Vec<Value>,
    refresh_id: Option<u64>,
    has_proved: bool,
    inquiry: Option<TokenInquiry>,
    /// The socket serves only this, and nothing that it brings is about the present user.
    logout: Option<OpenLogout>,
}

impl Link {
    pub(crate) fn new(options: EngineOptions, device: DeviceRecord, random: u64) -> Self {
        Self {
            address: random as usize % options.urls.len(),
            liveness: Liveness::new(options.urls.len()),
            options,
            login: if device.token.is_some() { Login::Token } else { Login::Stored },
            device,
            state: json!({"status": "closed", "reason": "not connected yet"}),
            hello: Value::Null,
            news: VecDeque::new(),
            socket: None,
            phase: Phase::Idle,
            deadline_ms: NEVER,
            has_inquired: false,
            tokens: Tokens::default(),
            features: BTreeMap::new(),
            failures: 0,
            hello_ms: 0,
            resumed_ms: None,
            logouts: Vec::new(),
            has_completed_logout: false,
            attempt: Attempt::default(),
        }
    }

    pub(crate) fn is_online(&self) -> bool {
        matches!(self.phase, Phase::Online { .. })
    }

    /// The first attempt after `connect` is under way.
    pub(crate) fn is_starting(&self) -> bool {
        self.state["status"] == "connecting"
    }

    pub(crate) fn url(&self) -> &NodeUrl {
        &self.options.urls[self.address]
    }

    /// Starts, or finds out whether the connection has survived a time in the background.
    pub(crate) fn connect(&mut self, login: Option<Login>, shell: &mut Shell) {
        self.has_inquired = false;
        if let Some(login) = login.filter(|login| *login != self.login && !self.is_online()) {
            self.leave(shell);
            self.login = login;
            self.tokens = Tokens::default();
        }
        if matches!(self.phase, Phase::Idle | Phase::Pausing) {
            self.load_logouts(shell);
        }
        match self.phase {
            Phase::Idle => {
                self.failures = 0;
                self.state = json!({"status": "connecting"});
                self.begin(shell);
            }
            Phase::Pausing => self.begin(shell),
            Phase::Online { .. } => self.ping(None, shell),
            // The attempt has its own deadline.
            _ => {}
        }
    }

    pub(crate) fn disconnect(&mut self, shell: &mut Shell) {
        if self.phase != Phase::Idle {
            self.leave(shell);
            self.state = json!({"status": "closed", "reason": "closed by the app"});
        }
    }

    fn begin(&mut self, shell: &mut Shell) {
        if let Some(state) = self.state.as_object_mut() {
            state.remove("retryAt");
        }
        match self.login {
            _ if self.logouts.last().is_some_and(|note| !self.lends_token(note)) => self.describe(shell),
            Login::Stored if self.device.secret.is_none() => {
                self.end(ChatError::new("password_needed", 0, "Please log in."), Loss::Nothing, shell);
            }
            Login::Token if !self.tokens.lasts_until(shell.now_ms + OPEN_MS) => {
                self.enter(Phase::GettingToken, shell.now_ms + TOKEN_MS);
                shell.effects.push(json!({"type": "get_token"}));
            }
            _ => self.describe(shell),
        }
    }

    pub(crate) fn on_token(&mut self, token: &str, shell: &mut Shell) {
        let token = token.trim();
        if !is_jwt(token) {
            self.on_token_failed("the app returned something that is no JWT", false, shell);
        } else if let Some(app) = audience_of(token).filter(|app| app != self.options.app()) {
            // It is never sent: a refusal such as `user_erased` would be about another person, and wipe this store.
            let message =
                format!("The login is for the app {app:?}, but the option `app` is {:?}.", self.options.app());
            match self.phase {
                Phase::GettingToken => self.end(ChatError::new("wrong_app", 0, message), Loss::Nothing, shell),
                _ => self.on_token_failed(&message, false, shell),
            }
        } else if self.phase == Phase::GettingToken && self.tokens.expired.as_deref() == Some(token) {
            // Repeated refusals would look like an attack.
            self.lost("token_expired", 0, shell);
        } else if self.phase == Phase::GettingToken {
            self.tokens.set(token);
            self.describe(shell);
        } else if self.is_online() && self.login == Login::Token {
            self.tokens.set(token);
            self.attempt.refresh_id = Some(self.ask(json!({"type": "refresh", "token": token}), shell));
        }
    }

    pub(crate) fn on_token_failed(&mut self, message: &str, is_final: bool, shell: &mut Shell) {
        match self.phase {
            Phase::GettingToken => self.inquire(TokenInquiry { cause: message.to_owned(), is_final }, shell),
            Phase::Online { .. } if self.login == Login::Token => self.tokens.renew_later(shell.now_ms),
            _ => {}
        }
    }

    fn inquire(&mut self, inquiry: TokenInquiry, shell: &mut Shell) {
        if inquiry.is_final {
            self.news.push_back(LinkNews::Barred);
        }
        if self.device.token.is_none() || (self.has_inquired && !inquiry.is_final) {
            return self.lack_token(inquiry, 0, shell);
        }
        self.attempt.inquiry = Some(inquiry);
        self.describe(shell);
    }

    fn on_inquiry_answered(&mut self, answer: &Value, shell: &mut Shell) {
        self.has_inquired = true;
        let name = text(answer, "name");
        if loss_after(name, false) == Loss::Everything {
            return self.end(ChatError::of(answer), Loss::Everything, shell);
        }
        // An expired token says nothing about its user, and the backend may only be down.
        if answer["type"] == "error" && name != "token_expired" {
            self.news.push_back(LinkNews::Barred);
        }
        self.lost("no token", 0, shell);
    }

    fn lack_token(&mut self, inquiry: TokenInquiry, pause_ms: u64, shell: &mut Shell) {
        if inquiry.is_final {
            self.end(ChatError::new("token_failed", 0, inquiry.cause), Loss::Messages, shell);
        } else {
            self.lost(&format!("no token: {}", inquiry.cause), pause_ms, shell);
        }
    }

    /// Before the socket opens, because a node waits only five seconds for the login.
    fn describe(&mut self, shell: &mut Shell) {
        self.enter(Phase::Describing, shell.now_ms + DESCRIBE_MS);
        shell.effects.push(json!({"type": "describe_device", "fields": self.device.allowed_fields()}));
    }

    pub(crate) fn on_device(&mut self, mut features: BTreeMap<String, String>, shell: &mut Shell) {
        if self.phase != Phase::Describing {
            return;
        }
        let allowed = self.device.allowed_fields();
        features.retain(|name, value| allowed.contains(&name.as_str()) && value.len() <= FEATURE_BYTES);
        self.features = features;
        self.socket = Some(shell.take_id());
        self.enter(Phase::Opening, shell.now_ms + self.liveness.open_ms());
        let url = &self.url().socket;
        shell.effects.push(json!({"type": "open_socket", "socket": self.socket, "url": url, "protocol": SUBPROTOCOL}));
    }

    pub(crate) fn on_opened(&mut self, shell: &mut Shell) {
        if self.phase == Phase::Opening {
            if self.attempt.inquiry.is_none() {
                self.attempt.logout = self.logouts.pop();
            }
            self.log_in(None, shell);
        }
    }

    fn own_login(&self) -> Value {
        let EngineOptions { platform, device_name, threads, .. } = &self.options;
        let auth = match self.attempt.inquiry {
            Some(_) => json!({"token": self.device.token}),
            None => self.login.auth(&self.options, &self.tokens, self.device.secret.as_deref()),
        };
        json!({
            "type": "login",
            "auth": auth,
            "device": {"id": self.device.id, "platform": platform, "name": device_name, "features": self.features},
            "factor": self.login.factor(),
            "stay": self.login.is_entered(),
            "threads": threads,
            "skip_group_receipts": true,
            "skip_repeats": true,
        })
    }

    fn log_in(&mut self, proof: Option<String>, shell: &mut Shell) {
        let mut frame =
            self.attempt.logout.as_ref().map_or_else(|| self.own_login(), |note| self.login_to_log_out(note));
        frame["proof"] = json!(proof);
        let id = self.ask(frame, shell);
        self.attempt.has_proved = proof.is_some();
        let wait_ms = match proof {
            // The step's time is from before the work for the proof.
            Some(_) => PROOF_MS,
            // A password takes the node time to check, and some logins work only once.
            None if self.login.is_entered() => LOGIN_MS,
            None => self.liveness.login_ms(),
        };
        self.enter(Phase::LoggingIn { id }, shell.now_ms + wait_ms);
    }

    pub(crate) fn on_text(&mut self, json: &str, shell: &mut Shell) {
        let Ok(frame @ Value::Object(_)) = serde_json::from_str(json) else {
            return self.lost("the service sent something that is no frame", 0, shell);
        };
        if self.is_online() {
            self.liveness.heard(shell.now_ms);
        }
        if let Some(re) = frame["re"].as_u64() {
            return self.on_answer(re, frame, shell);
        }
        match text(&frame, "type") {
            "goaway" => {
                self.failures = 0;
                self.lost("the node is stopping", frame["reconnect_after_ms"].as_u64().unwrap_or(0), shell);
            }
            "error" => self.attempt.refusal = frame,
            _ if self.is_online() => self.news.push_back(LinkNews::Pushed(frame)),
            _ if self.attempt.early.len() < EARLY_FRAMES => self.attempt.early.push(frame),
            _ => self.lost("the service did not resume", 0, shell),
        }
    }

    fn on_answer(&mut self, re: u64, frame: Value, shell: &mut Shell) {
        match (self.phase, text(&frame, "type")) {
            (Phase::LoggingIn { id }, _) if id == re => self.on_login_answer(frame, shell),
            (Phase::Resuming { id }, "resumed") if id == re => self.on_resumed(frame, shell),
            (Phase::Resuming { id }, _) if id == re => self.lost("the service did not resume", 0, shell),
            (_, "refreshed") => self.token_accepted(frame["expires_ms"].as_u64(), shell),
            _ if self.attempt.refresh_id == Some(re) => self.tokens.renew_later(shell.now_ms),
            _ => self.news.push_back(LinkNews::Answer { re, frame }),
        }
    }

    fn on_login_answer(&mut self, answer: Value, shell: &mut Shell) {
        if !self.attempt.has_proved
            && let Some(proof) = proof_for(&answer)
        {
            self.log_in(Some(proof), shell);
        } else if self.attempt.logout.is_some() {
            self.on_logout_answer(&answer, shell);
        } else if answer["type"] == "hello" {
            self.on_hello(answer, shell);
        } else {
            self.on_login_refused(&answer, shell);
        }
    }

    fn on_login_refused(&mut self, refusal: &Value, shell: &mut Shell) {
        let name = text(refusal, "name");
        // Connections that died without a word count as sessions for some seconds more.
        if refusal["retryable"] == true || matches!(name, "too_many_sessions" | "challenge_required") {
            if name == "token_not_yet_valid" {
                self.tokens.current = None;
            }
            return self.lost(text(refusal, "message"), refusal["retry_after_ms"].as_u64().unwrap_or(0), shell);
        }
        if self.attempt.inquiry.is_some() {
            return self.on_inquiry_answered(refusal, shell);
        }
        // The backend of an erased user has no new token, so that refusal must count at once.
        let loss = loss_after(name, self.login.is_entered());
        if self.login == Login::Token
            && loss != Loss::Everything
            && let Some(pause_ms) = self.tokens.refused(name)
        {
            return self.lost(text(refusal, "message"), pause_ms, shell);
        }
        if self.login == Login::Stored && name == "bad_credentials" {
            self.device.secret = None;
        }
        self.end(ChatError::of(refusal), loss, shell);
        if let Some(factor) = refusal.get("factor") {
            self.state["error"]["factor"] = factor.clone();
        }
    }

    fn on_hello(&mut self, mut hello: Value, shell: &mut Shell) {
        if self.attempt.inquiry.is_some() {
            return self.on_inquiry_answered(&hello, shell);
        }
        let account = [("user", self.options.user.as_str()), ("app", self.options.app())];
        if let Some((what, own)) = account.iter().find(|(what, own)| hello[what] != *own) {
            let message = format!("The login is for the {what} {}, but the option `{what}` is {own:?}.", hello[what]);
            self.end(ChatError::new(&format!("wrong_{what}"), 0, message), Loss::Nothing, shell);
            self.state["error"]["user"] = hello["user"].take();
            return;
        }
        // A second factor and a ticket work once, and the password may change.
        if let Value::String(secret) = hello["stay"].take() {
            self.device.secret = Some(secret);
            self.login = Login::Stored;
        }
        self.news.push_back(LinkNews::LoggedIn { epoch: hello["epoch"].as_u64().unwrap_or(0) });
        self.hello = hello;
        self.hello_ms = shell.now_ms;
        self.token_accepted(self.hello["expires_ms"].as_u64(), shell);
    }

    /// The phone's clock may be wrong by days.
    pub(crate) fn service_ms(&self, shell: &Shell) -> u64 {
        self.hello["time_ms"].as_u64().unwrap_or(0) + (shell.now_ms - self.hello_ms)
    }

    fn token_accepted(&mut self, expires_ms: Option<u64>, shell: &Shell) {
        self.device.token = self.tokens.current.clone();
        self.has_inquired = false;
        if let Some(expires_ms) = expires_ms.filter(|_| self.login == Login::Token) {
            self.tokens.accepted(expires_ms.saturating_sub(self.service_ms(shell)), shell.now_ms);
        }
    }

    /// Resumes with as many of the first positions as fit into a frame.
    pub(crate) fn resume(&mut self, positions: Vec<(String, u64)>, shell: &mut Shell) {
        let mut bytes = 1_024;
        let have: Vec<Value> = positions
            .into_iter()
            .map(|(conversation, seq)| json!({"conversation": conversation, "seq": seq}))
            .take_while(|position| {
                bytes += position.to_string().len() + 1;
                bytes < limits::FRAME_BYTES
            })
            .collect();
        let id = self.ask(json!({"type": "resume", "have": have, "items": true, "since_ms": self.resumed_ms}), shell);
        self.enter(Phase::Resuming { id }, shell.now_ms + self.liveness.resume_ms());
    }

    fn on_resumed(&mut self, resumed: Value, shell: &Shell) {
        self.enter(Phase::Online { since_ms: shell.now_ms }, NEVER);
        self.liveness.connected(shell.now_ms);
        self.resumed_ms = self.hello["time_ms"].as_u64();
        let offset_ms = self.service_ms(shell).wrapping_sub(shell.wall_ms).cast_signed();
        self.state = json!({"status": "online", "clockOffset": offset_ms});
        for name in ["app", "node", "epoch", "limits"] {
            self.state[name] = self.hello[name].clone();
        }
        self.news.push_back(LinkNews::Up { resumed });
        self.news.extend(self.attempt.early.drain(..).map(LinkNews::Pushed));
    }

    /// docs/reference/close-codes.md has the codes.
    pub(crate) fn on_closed(&mut self, code: u64, reason: Option<String>, shell: &mut Shell) {
        if self.attempt.logout.is_some() {
            let answer = json!({"type": if code == 4507 { "done" } else { "error" }, "retryable": code != 4507});
            return self.on_logout_answer(&answer, shell);
        }
        let refusal = self.attempt.refusal.take();
        // A phone that was suspended misses the time for the login (4502), and succeeds at the next attempt.
        // Dart reports 1002 by itself for any error of the socket, such as a reset.
        if matches!(code, 1007 | 4004 | 4500..5000) && code != 4502 && refusal["retryable"] != true {
            let error = close_error(code, &refusal);
            let loss = if code < 4503 { Loss::Nothing } else { loss_after(&error.name, false) };
            return self.end(error, loss, shell);
        }
        if code == 4003 {
            self.tokens.current = None;
        }
        let reason = reason.filter(|reason| !reason.is_empty()).unwrap_or(format!("the connection was lost ({code})"));
        self.lost(
            refusal["message"].as_str().unwrap_or(&reason),
            refusal["retry_after_ms"].as_u64().unwrap_or(0),
            shell,
        );
    }

    pub(crate) fn wake_ms(&self, asks: &Asks) -> u64 {
        self.due_ms(asks).min(self.tokens.renew_ms.filter(|_| self.is_online()).unwrap_or(NEVER))
    }

    fn due_ms(&self, asks: &Asks) -> u64 {
        if self.is_online() { self.liveness.due_ms(asks.asked_ms(), self.heartbeat_ms()) } else { self.deadline_ms }
    }

    pub(crate) fn tick(&mut self, asks: &Asks, shell: &mut Shell) {
        if self.is_online() && self.tokens.renew_ms.take_if(|at_ms| *at_ms <= shell.now_ms).is_some() {
            shell.effects.push(json!({"type": "get_token"}));
        }
        match self.phase {
            _ if shell.now_ms < self.due_ms(asks) => {}
            Phase::Pausing => self.begin(shell),
            Phase::GettingToken => self.on_token_failed("the app does not answer", false, shell),
            // A login without the app's package could be refused for good.
            Phase::Describing => self.lost("the app does not describe the device", 0, shell),
            Phase::Online { .. } => {
                self.ping(asks.waiting_bytes(), shell);
                if self.liveness.gives_up(shell.now_ms) {
                    self.lost("the service does not answer", 0, shell);
                }
            }
            _ => {
                self.liveness.ran_out();
                self.lost("the service does not answer", 0, shell);
            }
        }
    }

    fn heartbeat_ms(&self) -> u64 {
        self.hello["limits"]["heartbeat_ms"].as_u64().unwrap_or(limits::HEARTBEAT_MS)
    }

    fn ping(&mut self, waiting_bytes: Option<usize>, shell: &mut Shell) {
        if self.liveness.ping(waiting_bytes, shell.now_ms) {
            self.ask(json!({"type": "ping"}), shell);
        }
    }

    /// Tries the next node. Pauses grow only when all nodes have failed.
    pub(crate) fn lost(&mut self, reason: &str, at_least_ms: u64, shell: &mut Shell) {
        if let Some(inquiry) = self.attempt.inquiry.take() {
            return self.lack_token(inquiry, at_least_ms, shell);
        }
        if matches!(self.phase, Phase::Online { since_ms } if shell.now_ms - since_ms >= STABLE_MS) {
            self.failures = 0;
        }
        let nodes = self.options.urls.len();
        let rounds = self.failures / nodes as u32;
        let pause_ms = at_least_ms + jittered(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, rounds, shell.random.draw());
        self.failures += 1;
        self.address = (self.address + 1) % nodes;
        self.leave(shell);
        self.enter(Phase::Pausing, shell.now_ms + pause_ms);
        // By this an app knows that its cache must not answer the next `get_token`.
        let reason = if self.tokens.expired.is_some() { "token_expired" } else { reason };
        self.state = json!({"status": "recovering", "reason": reason, "retryAt": shell.wall_ms + pause_ms});
    }

    pub(crate) fn end(&mut self, error: ChatError, loss: Loss, shell: &mut Shell) {
        self.leave(shell);
        self.tokens = Tokens::default();
        // Repeating a wrong password whenever the app comes back would lock the account.
        if self.login.is_entered() {
            self.login = Login::Stored;
        }
        self.state = json!({"status": "closed", "reason": error.message, "error": error});
        self.news.push_back(LinkNews::Ended(error, loss));
    }

    fn leave(&mut self, shell: &mut Shell) {
        if let Some(socket) = self.socket.take() {
            shell.effects.push(json!({"type": "close_socket", "socket": socket}));
        }
        if self.is_online() {
            self.news.push_back(LinkNews::Down);
        }
        self.attempt = Attempt::default();
        self.enter(Phase::Idle, NEVER);
    }

    fn enter(&mut self, phase: Phase, deadline_ms: u64) {
        self.phase = phase;
        self.deadline_ms = deadline_ms;
    }

    /// Sends one of the connection's own requests, and returns its id.
    fn ask(&self, mut frame: Value, shell: &mut Shell) -> u64 {
        let id = shell.take_id();
        frame["id"] = json!(id);
        self.transmit(&without_nulls(frame).to_string(), shell);
        id
    }

    pub(crate) fn transmit(&self, text: &str, shell: &mut Shell) {
        shell.effects.push(json!({"type": "send_text", "socket": self.socket, "text": text}));
    }
}

fn close_error(code: u64, refusal: &Value) -> ChatError {
    match code {
        4004 => ChatError::new("connected_again", code, "This device has connected again."),
        4505 => ChatError::new("logged_in_elsewhere", code, "You logged in on another device."),
        4507 => logged_out(),
        _ if !refusal.is_null() => ChatError::of(refusal),
        4504 => ChatError::new("session_ended", code, "This session was ended."),
        _ => ChatError::new("connection_refused", code, format!("The service refused the connection ({code}).")),
    }
}

fn loss_after(error: &str, was_entered: bool) -> Loss {
    match error {
        "logged_out" | "device_logged_out" | "account_erasing" | "user_erased" => Loss::Everything,
        // It says nothing about the user's access.
        "token_expired" => Loss::Nothing,
        // The user is still logging in.
        "bad_credentials" | "factor_required" | "wrong_factor" if was_entered => Loss::Nothing,
        _ => Loss::Messages,
    }
}
