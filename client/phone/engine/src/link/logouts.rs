//! Logouts that the service has not heard of (ADR 163). Until it does, it notifies the device. So the next client of the
//! app logs in as that device, only to log out, before its own login.

use campanile_core::liveness::LOGIN_MS;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Link, Phase};
use crate::device::DeviceRecord;
use crate::input::text;
use crate::login::Login;
use crate::shell::Shell;

/// The stored form. Later versions must go on reading it.
#[derive(Serialize, Deserialize)]
pub(super) struct OpenLogout {
    version: u8,
    /// Its credentials go to no other service.
    service: String,
    user: String,
    pub(super) device: DeviceRecord,
}

impl OpenLogout {
    /// Without the note, the logout is only as incomplete as its command has said.
    fn save(&self, is_open: bool, shell: &Shell) {
        let note = is_open.then(|| json!(self).to_string());
        let _ = shell.disk.set_logout(&self.device.id, note.as_deref().map(str::as_bytes));
    }
}

impl Link {
    /// Keeps this device's logout for later, unless it is confirmed. Returns whether the user is logged out.
    pub(crate) fn note_logout(&self, is_confirmed: bool, shell: &Shell) -> bool {
        if self.device.secret.is_none() && self.device.token.is_none() {
            return is_confirmed || self.has_completed_logout;
        }
        let device = DeviceRecord { groups: Vec::new(), ..self.device.clone() };
        let note =
            OpenLogout { version: 1, service: self.options.service(), user: self.options.user.to_string(), device };
        // A new login would end the session of the other device.
        note.save(!is_confirmed && self.state["error"]["name"] != "logged_in_elsewhere", shell);
        is_confirmed
    }

    /// Each gets one attempt that reaches the service, so that none keeps the present user out.
    pub(super) fn load_logouts(&mut self, shell: &Shell) {
        let notes = shell.disk.logouts().into_iter().filter_map(|note| serde_json::from_slice(&note).ok());
        let is_possible = |note: &OpenLogout| {
            let DeviceRecord { id, secret, token, .. } = &note.device;
            let has_login = secret.is_some() || token.is_some() || self.lends_token(note);
            note.version == 1 && note.service == self.options.service() && *id != self.device.id && has_login
        };
        self.logouts = notes.filter(is_possible).collect();
    }

    /// The same user is back, and the app's new token is better than the note's.
    pub(super) fn lends_token(&self, note: &OpenLogout) -> bool {
        self.login == Login::Token && note.user == self.options.user.as_str() && note.device.secret.is_none()
    }

    pub(super) fn login_to_log_out(&self, note: &OpenLogout) -> Value {
        let auth = match &note.device.secret {
            Some(secret) => json!({"stay": {"app": self.options.app(), "user": note.user, "secret": secret}}),
            None if self.lends_token(note) => json!({"token": self.tokens.current}),
            None => json!({"token": note.device.token}),
        };
        // The present user's consent does not count for another one.
        let mut features = self.features.clone();
        features.retain(|name, _| note.device.allowed_fields().contains(&name.as_str()));
        let device = json!({"id": note.device.id, "platform": self.options.platform, "name": self.options.device_name, "features": features});
        json!({"type": "login", "auth": auth, "device": device, "to_log_out": true})
    }

    /// Takes the answer to that login, or to the logout that follows it.
    pub(super) fn on_logout_answer(&mut self, answer: &Value, shell: &mut Shell) {
        if answer["type"] == "hello" {
            let id = self.ask(json!({"type": "logout"}), shell);
            return self.enter(Phase::LoggingIn { id }, shell.now_ms + LOGIN_MS);
        }
        let Some(mut note) = self.attempt.logout.take() else { return };
        self.has_completed_logout |= answer["type"] != "error" && note.user == self.options.user.as_str();
        match text(answer, "name") {
            // The note waits for its user's next token.
            "token_expired" => {
                note.device.token = None;
                note.save(true, shell);
            }
            "too_many_sessions" | "challenge_required" => {}
            _ if answer["retryable"] == true => {}
            _ => note.save(false, shell),
        }
        self.leave(shell);
        self.begin(shell);
    }
}
