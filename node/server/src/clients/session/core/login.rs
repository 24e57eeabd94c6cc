//! Login, and the session's expiry.

use chat::errors::{CloseCode, ErrorCode};
use chat::limits;
use chat::proof::Challenge;
use chat::wire::{ServerFrame, WireError};
use node_auth::factor::FactorRefusal;

use super::{LoginInfo, SessionCore, SessionEffect, SessionPhase};

impl SessionCore {
    /// Only one such request runs at a time.
    pub(super) fn request_login_change(&mut self, re: u64, effect: SessionEffect) {
        if std::mem::replace(&mut self.login_request_pending, true) {
            self.send_error(Some(re), ErrorCode::TooManyInFlight, "wait for the answer to the previous request", None);
        } else {
            self.effects.push(effect);
        }
    }

    /// `time_ms` is in Unix milliseconds.
    pub(in crate::clients::session) fn logged_in(&mut self, now_ms: u64, re: u64, login_info: LoginInfo, time_ms: u64) {
        if self.phase != SessionPhase::LoggingIn {
            return;
        }
        self.phase = SessionPhase::Ready;
        self.expires_at_ms =
            login_info.expires_ms.or(login_info.ends_ms).map(|at_ms| now_ms + at_ms.saturating_sub(time_ms));
        self.user = self.guest.is_none().then(|| login_info.user.clone());
        self.write(&ServerFrame::Hello {
            re,
            user: login_info.user,
            app: login_info.app,
            session: self.session.clone(),
            cluster: self.node_info.cluster.clone(),
            node: self.node_info.node,
            epoch: self.node_info.epoch,
            time_ms,
            expires_ms: login_info.expires_ms,
            limits: login_info.limits,
            push_key: login_info.push_key,
            stay: login_info.stay,
            calls: login_info.calls,
            guest: self.guest.is_some(),
        });
    }

    /// A rejected login closes the connection, but after an overload or an outage the client can log in again on it.
    /// `left_ms` is the time until the reason ends, if it is known.
    pub(in crate::clients::session) fn login_failed(
        &mut self,
        now_ms: u64,
        re: u64,
        (code, message): (ErrorCode, &str),
        left_ms: Option<u64>,
    ) {
        if self.phase != SessionPhase::LoggingIn {
            return;
        }
        self.phase = SessionPhase::Connected;
        self.refuse_login(re, code, message, left_ms);
        match code {
            // The client can log in again with a new token.
            ErrorCode::TokenExpired | ErrorCode::LoginRevoked | ErrorCode::TokenNotYetValid => {
                self.close(now_ms, CloseCode::TokenExpired);
            }
            code if code.retryable() => {}
            _ => self.close(now_ms, CloseCode::LoginFailed),
        }
    }

    /// The user needs more time for the second factor than a connection may wait for its login, so it is closed.
    pub(in crate::clients::session) fn login_needs_factor(&mut self, now_ms: u64, re: u64, refusal: FactorRefusal) {
        if self.phase == SessionPhase::LoggingIn {
            self.phase = SessionPhase::Connected;
            self.refuse_factor(re, refusal);
            self.close(now_ms, CloseCode::LoginFailed);
        }
    }

    /// The client can log in again on this connection with a proof of work. It gets more time, because its device or
    /// program may be slow.
    pub(in crate::clients::session) fn challenged(&mut self, now_ms: u64, re: u64, challenge: Challenge) {
        if self.phase == SessionPhase::LoggingIn {
            self.phase = SessionPhase::Connected;
            self.login_due_ms = now_ms + limits::PROOF_TIMEOUT_MS;
            let message = "log in again with a proof of work: challenge says which";
            let add_challenge = |error: &mut WireError| error.challenge = Some(Box::new(challenge));
            self.send_error_with(Some(re), ErrorCode::ChallengeRequired, message, add_challenge);
        }
    }

    /// The result is the token's new expiry in Unix milliseconds.
    pub(in crate::clients::session) fn refreshed(
        &mut self,
        now_ms: u64,
        re: u64,
        done: Result<u64, (ErrorCode, &str)>,
        time_ms: u64,
    ) {
        self.login_request_pending = false;
        match done {
            Ok(expires_ms) => {
                self.expires_at_ms = Some(now_ms + expires_ms.saturating_sub(time_ms));
                self.write(&ServerFrame::Refreshed { re, expires_ms });
            }
            Err((code, message)) => self.refuse_login(re, code, message, None),
        }
    }

    pub(in crate::clients::session) fn account_changed(&mut self, re: u64, done: Result<(), ErrorCode>) {
        self.login_request_pending = false;
        match done {
            Ok(()) => self.write(&ServerFrame::Done { re }),
            Err(code) => self.send_error(Some(re), code, "the request failed", None),
        }
    }
}
