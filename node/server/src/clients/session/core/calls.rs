//! The start of a call. The shell decides its mode, and then it goes the way of a message.

use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::ConversationId;

use super::{SessionCore, SessionEffect};
use crate::clients::session::calls::{CallStart, StartRefusal};

impl SessionCore {
    pub(super) fn start_call(&mut self, re: u64, start: CallStart) {
        self.starting_calls += 1;
        self.effects.push(SessionEffect::PrepareCall { re, start });
    }

    pub(in crate::clients::session) fn call_prepared(
        &mut self,
        now_ms: u64,
        re: u64,
        conversation: ConversationId,
        prepared: Result<ConversationAction, StartRefusal>,
    ) {
        self.starting_calls -= 1;
        let (code, message, retry_after_ms) = match prepared {
            // The login may have been revoked meanwhile.
            Ok(_) if self.is_closing() => return,
            Ok(action) => return self.submit(now_ms, re, conversation, action, None),
            Err(StartRefusal::TooOften { retry_after_ms }) => {
                (ErrorCode::RateLimited, "too many calls: wait a moment", Some(retry_after_ms))
            }
            Err(StartRefusal::Code(code @ ErrorCode::Forbidden)) => (code, "the operator has switched calls off", None),
            Err(StartRefusal::Code(code)) => (code, code.message(), None),
        };
        self.send_error(Some(re), code, message, retry_after_ms);
    }
}
