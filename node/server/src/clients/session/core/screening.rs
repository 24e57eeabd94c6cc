//! The requests of a limited account wait until their declarations are checked. They keep their order.

use chat::errors::ErrorCode;
use chat::event::Mentions;
use chat::ids::UserId;
use chat::limits;
use chat::wire::Request;

use super::{SessionCore, SessionEffect};
use crate::clients::session::limited::{LimitedAccess, declare, without_hidden};

pub(super) struct ScreenedRequest {
    re: u64,
    request: Request,
    edited_mentions: Option<Mentions>,
}

impl SessionCore {
    pub(super) fn admit(&mut self, now_ms: u64, re: u64, request: Request, edited_mentions: Option<Mentions>) {
        if !self.is_limited || matches!(request, Request::Ping | Request::Refresh { .. } | Request::SetVisible { .. }) {
            return self.dispatch(now_ms, re, request, edited_mentions);
        }
        if self.in_flight() >= limits::SESSION_IN_FLIGHT {
            return self.refuse_screened(now_ms, re, &request, ErrorCode::TooManyInFlight);
        }
        self.screening.push_back(ScreenedRequest { re, request, edited_mentions });
        if self.screening.len() == 1 {
            self.screen_next(now_ms);
        }
    }

    fn screen_next(&mut self, now_ms: u64) {
        while let (Some(next), Some(user)) = (self.screening.front(), &self.user) {
            match declare(user, &next.request) {
                LimitedAccess::Free => self.release(now_ms, Ok(Vec::new())),
                LimitedAccess::Refused => self.release(now_ms, Err(ErrorCode::Forbidden)),
                LimitedAccess::Within(group, users) => {
                    return self.effects.push(SessionEffect::CheckReach { group, users });
                }
            }
        }
    }

    pub(in crate::clients::session) fn reach_checked(&mut self, now_ms: u64, hidden: Result<Vec<UserId>, ErrorCode>) {
        self.release(now_ms, hidden);
        self.screen_next(now_ms);
    }

    fn release(&mut self, now_ms: u64, hidden: Result<Vec<UserId>, ErrorCode>) {
        let Some(ScreenedRequest { re, request, edited_mentions }) = self.screening.pop_front() else { return };
        match hidden.and_then(|hidden| without_hidden(request.clone(), &hidden)) {
            // The login may have been revoked meanwhile.
            _ if self.is_closing() => {}
            Ok(request) => self.dispatch(now_ms, re, request, edited_mentions),
            Err(code) => self.refuse_screened(now_ms, re, &request, code),
        }
    }

    fn refuse_screened(&mut self, now_ms: u64, re: u64, request: &Request, code: ErrorCode) {
        if let Request::Send { client_msg_id, .. } = request
            && code.retryable()
        {
            self.pending.mark_missing(now_ms, Some(*client_msg_id));
        }
        let message = if code == ErrorCode::Forbidden { "a limited account cannot do this" } else { code.message() };
        self.send_error(Some(re), code, message, None);
    }
}
