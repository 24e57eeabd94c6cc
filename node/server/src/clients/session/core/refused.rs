//! Errors that are sent to the client: invalid frames, exceeded rates, and actions that containment forbids.

use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::render::{frame_id, frame_message};
use chat::wire::{ServerFrame, WireError};
use node_auth::factor::FactorRefusal;

use super::{SessionCore, SessionEffect, SessionPhase};
use crate::clients::waits;
use crate::people::containment::Restraint;

/// A refusal that may end by itself. It is sent once its remaining time is known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::clients::session) struct TimedRefusal {
    re: u64,
    pub(in crate::clients::session) conversation: ConversationId,
    pub(in crate::clients::session) code: ErrorCode,
    message: &'static str,
}

/// An error that the client got, for the node's log.
#[derive(Debug)]
pub(in crate::clients::session) struct SentError {
    pub(in crate::clients::session) code: ErrorCode,
    pub(in crate::clients::session) message: String,
    pub(in crate::clients::session) trace_id: String,
    /// False if the check of the credentials has logged the refusal, or if the client did nothing wrong.
    pub(in crate::clients::session) is_reported: bool,
}

impl SessionCore {
    pub(in crate::clients::session) fn unsupported(&mut self, now_ms: u64) {
        if !self.is_closing() {
            self.bad_frame(now_ms, None, ErrorCode::UnsupportedFrame, ErrorCode::UnsupportedFrame.message());
        }
    }

    /// Rejects a request that exceeds the rate limit.
    pub(in crate::clients::session) fn rate_limited(&mut self, now_ms: u64, text: &str, retry_after_ms: u64) {
        if !self.is_closing() {
            let re = frame_id(text);
            self.pending.mark_missing(now_ms, frame_message(text));
            self.send_error(re, ErrorCode::RateLimited, "too many requests", Some(retry_after_ms));
        }
    }

    pub(in crate::clients::session) fn malformed(&mut self, now_ms: u64, reason: &str) {
        if !self.is_closing() {
            self.bad_frame(now_ms, None, ErrorCode::MalformedFrame, reason);
        }
    }

    pub(super) fn bad_frame(&mut self, now_ms: u64, re: Option<u64>, code: ErrorCode, message: &str) {
        self.send_error(re, code, message, None);
        self.bad_frames += 1;
        if self.bad_frames >= limits::BAD_FRAMES {
            self.close(now_ms, CloseCode::BadFrames);
        }
    }

    /// Replaces the actions that containment forbids.
    pub(in crate::clients::session) fn set_restraint(&mut self, restraint: Restraint) {
        self.restraint = restraint;
    }

    /// Sends a conversation's refusal. If it may end by itself, its remaining time is read first.
    pub(super) fn refuse_in_conversation(
        &mut self,
        re: u64,
        conversation: ConversationId,
        (code, message): (ErrorCode, &'static str),
        retry_after_ms: Option<u64>,
    ) {
        if waits::is_temporary(code) {
            self.pending_refusals += 1;
            self.effects.push(SessionEffect::ReadWaitTime(TimedRefusal { re, conversation, code, message }));
        } else {
            self.send_error(Some(re), code, message, retry_after_ms);
        }
    }

    pub(in crate::clients::session) fn send_timed_refusal(&mut self, refused: &TimedRefusal, left_ms: Option<u64>) {
        self.pending_refusals -= 1;
        self.send_error(Some(refused.re), refused.code, refused.message, left_ms);
    }

    /// Names one user only, so that a request does not sort a long list of guessed ids.
    pub(in crate::clients::session) fn send_unknown_user(&mut self, re: u64, user: Option<UserId>) {
        self.pending_refusals -= 1;
        let message = user.map_or_else(|| "no such user".to_owned(), |user| format!("there is no user {user}"));
        self.send_error(Some(re), ErrorCode::UserNotFound, &message, None);
    }

    /// Names one user only, and no reason: a block looks like a refusal of strangers.
    pub(in crate::clients::session) fn send_refusing_user(&mut self, re: u64, user: Option<UserId>) {
        self.pending_refusals -= 1;
        let who = user.map_or_else(|| "one of the users".to_owned(), |user| format!("user {user}"));
        self.send_error(Some(re), ErrorCode::NotAccepted, &format!("{who} does not accept being added by you"), None);
    }

    /// Rejects an action that containment forbids, with the remaining time if it is known.
    pub(super) fn refuse_contained(
        &mut self,
        now_ms: u64,
        re: u64,
        code: ErrorCode,
        conversation: Option<&ConversationId>,
    ) {
        let left_ms = self.restraint.until(code, conversation).map(|until_ms| until_ms.saturating_sub(now_ms).max(1));
        self.send_error(Some(re), code, code.message(), left_ms);
    }

    /// Rejects credentials.
    pub(super) fn refuse_login(&mut self, re: u64, code: ErrorCode, message: &str, retry_after_ms: Option<u64>) {
        self.send_error(Some(re), code, message, retry_after_ms);
        self.leave_unreported();
    }

    /// Keeps the error that was sent last out of the log of refusals.
    pub(super) fn leave_unreported(&mut self) {
        if let Some(sent) = self.sent_errors.last_mut() {
            sent.is_reported = false;
        }
    }

    /// Rejects a request that involves the second factor.
    pub(super) fn refuse_factor(&mut self, re: u64, refusal: FactorRefusal) {
        self.send_error_with(Some(re), refusal.code, refusal.message, |error| refusal.complete(error));
    }

    /// `retry_after_ms` replaces the default of the error code.
    pub(super) fn send_error(&mut self, re: Option<u64>, code: ErrorCode, message: &str, retry_after_ms: Option<u64>) {
        self.send_error_with(re, code, message, |error| error.retry_after_ms = retry_after_ms.or(error.retry_after_ms));
    }

    pub(super) fn send_error_with(
        &mut self,
        re: Option<u64>,
        code: ErrorCode,
        message: &str,
        extend: impl FnOnce(&mut WireError),
    ) {
        self.counters.errors += 1;
        let trace_id = re.map_or_else(|| self.session.clone(), |re| format!("{}-{re}", self.session));
        self.sent_errors.push(SentError {
            code,
            message: message.to_owned(),
            trace_id: trace_id.clone(),
            is_reported: true,
        });
        let mut error = WireError::new(code, message, trace_id);
        extend(&mut error);
        self.write(&ServerFrame::Error { re, error });
    }

    /// Called when the client has had enough time to close.
    pub(in crate::clients::session) fn abort(&mut self) {
        if self.is_closing() {
            self.effects.push(SessionEffect::Abort);
        }
    }

    pub(super) fn is_closing(&self) -> bool {
        matches!(self.phase, SessionPhase::Closing { .. })
    }
}
