//! The end of a session. Requests that arrived before a logout or before the end of the input are carried out first.

use chat::errors::{CloseCode, ErrorCode};
use chat::limits;
use node_base::net::connection::InputEnd;

use super::{SessionCore, SessionEffect, SessionPhase};

impl SessionCore {
    pub(super) fn log_out(&mut self, now_ms: u64) {
        self.is_logging_out = true;
        // The requests that still wait there came after the logout.
        self.screening.clear();
        self.check_end(now_ms, None);
    }

    /// Called after every input. `end` is present once the session has got all of the client's frames.
    pub(in crate::clients::session) fn check_end(&mut self, now_ms: u64, end: Option<InputEnd>) {
        let has_left = matches!(end, Some(InputEnd::Gone | InputEnd::Closed));
        if self.is_closing() {
            return self.effects.extend(has_left.then_some(SessionEffect::Stop));
        }
        if end.is_none() && !self.is_logging_out {
            return;
        }
        let due_ms = *self.end_due_ms.get_or_insert(now_ms + limits::REQUEST_TIMEOUT_MS);
        // Pages change nothing, and a client that leaves has no use for them.
        let pages = self.pending_pages.len() + usize::from(self.page_in_flight);
        let unwanted = if has_left || self.is_logging_out { pages } else { 0 };
        let is_busy = self.in_flight() > unwanted || self.login_request_pending;
        if is_busy && now_ms < due_ms {
            return;
        }
        // The client has long had an older refusal, and may have given that message up.
        let has_unread_refusal =
            self.pending.last_refused_ms().is_some_and(|at_ms| at_ms + 2 * limits::REQUEST_TIMEOUT_MS > due_ms);
        match end {
            _ if self.is_logging_out => self.close(now_ms, CloseCode::LoggedOut),
            // A confirmation would say that all was carried out.
            Some(InputEnd::Closed) if is_busy || has_unread_refusal => self.close(now_ms, CloseCode::Overloaded),
            Some(InputEnd::TooLarge) => {
                let message = format!("at most {} bytes in {} fragments", limits::FRAME_BYTES, limits::FRAME_FRAGMENTS);
                self.send_error(None, ErrorCode::FrameTooLarge, &message, None);
                self.close(now_ms, CloseCode::FrameTooLarge);
            }
            Some(InputEnd::NotWebSocket) => self.close(now_ms, CloseCode::NotWebSocket),
            Some(InputEnd::NotText) => self.close(now_ms, CloseCode::NotText),
            Some(InputEnd::Gone | InputEnd::Closed) | None => self.effects.push(SessionEffect::Stop),
        }
    }

    /// A logout that waits is carried out, whatever else ends the session.
    pub(in crate::clients::session) fn close(&mut self, now_ms: u64, code: CloseCode) {
        if self.is_closing() {
            return;
        }
        self.phase = SessionPhase::Closing { since_ms: now_ms };
        if self.is_logging_out {
            self.effects.extend([SessionEffect::LoggedOut, SessionEffect::Close(CloseCode::LoggedOut)]);
        } else {
            self.effects.push(SessionEffect::Close(code));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::session::core::tests::{ready, send_frame, take_effects};
    use crate::messaging::conversation::message::ActionDone;

    fn with_open_send() -> SessionCore {
        let mut core = ready();
        core.on_text(0, &send_frame(7));
        core.effects();
        core
    }

    #[test]
    fn every_end_waits_for_the_requests_before_it() {
        for (end, last) in [
            (Some(InputEnd::Gone), SessionEffect::Stop),
            (Some(InputEnd::Closed), SessionEffect::Stop),
            (Some(InputEnd::TooLarge), SessionEffect::Close(CloseCode::FrameTooLarge)),
            (Some(InputEnd::NotWebSocket), SessionEffect::Close(CloseCode::NotWebSocket)),
            (Some(InputEnd::NotText), SessionEffect::Close(CloseCode::NotText)),
            (None, SessionEffect::Close(CloseCode::LoggedOut)),
        ] {
            let mut core = with_open_send();
            if end.is_none() {
                core.on_text(0, r#"{"id":8,"type":"logout"}"#);
                core.on_text(0, &send_frame(9));
            }
            core.check_end(0, end);
            assert_eq!(core.effects(), [], "{end:?}");
            core.on_answer(1, 1, Ok(ActionDone { seq: 1, duplicate: false }));
            core.check_end(1, end);
            let (written, effects) = take_effects(&mut core);
            assert_eq!((written[0].as_str(), effects.last()), ("ack:1", Some(&last)), "{end:?}");
        }
    }

    #[test]
    fn a_close_is_not_confirmed_if_a_request_is_open_at_the_deadline() {
        let mut core = with_open_send();
        core.check_end(5, Some(InputEnd::Closed));
        core.check_end(4 + limits::REQUEST_TIMEOUT_MS, Some(InputEnd::Closed));
        assert_eq!(core.effects(), []);
        core.check_end(5 + limits::REQUEST_TIMEOUT_MS, Some(InputEnd::Closed));
        assert_eq!(core.effects(), [SessionEffect::Close(CloseCode::Overloaded)]);
    }

    #[test]
    fn a_close_is_not_confirmed_if_a_message_was_just_refused_for_now() {
        let unconfirmed = SessionEffect::Close(CloseCode::Overloaded);
        for (closed_ms, last) in [(1, unconfirmed), (limits::REQUEST_TIMEOUT_MS, SessionEffect::Stop)] {
            let mut core = ready();
            core.rate_limited(0, &send_frame(7), 100);
            core.check_end(closed_ms, Some(InputEnd::Closed));
            assert_eq!(take_effects(&mut core).1, [last]);
        }
    }

    #[test]
    fn a_message_that_is_refused_again_counts_from_its_last_refusal() {
        let mut core = ready();
        for now_ms in [0, limits::REQUEST_TIMEOUT_MS] {
            core.rate_limited(now_ms, &send_frame(7), 100);
            core.check_end(now_ms, None);
        }
        core.check_end(limits::REQUEST_TIMEOUT_MS + 1, Some(InputEnd::Closed));
        assert_eq!(take_effects(&mut core).1, [SessionEffect::Close(CloseCode::Overloaded)]);
    }

    #[test]
    fn a_session_that_is_ended_waits_for_nothing_and_keeps_its_logout() {
        let mut core = with_open_send();
        core.on_text(0, r#"{"id":8,"type":"logout"}"#);
        core.close(1, CloseCode::Revoked);
        core.check_end(1, Some(InputEnd::Gone));
        let logout = SessionEffect::Close(CloseCode::LoggedOut);
        assert_eq!(core.effects(), [SessionEffect::LoggedOut, logout, SessionEffect::Stop]);
    }
}
