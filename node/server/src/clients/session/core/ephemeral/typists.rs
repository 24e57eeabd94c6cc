//! Tells a client with `skip_repeats` once that a member is typing, instead of passing on each notice.
//!
//! The first notice gets a duration, and is renewed before that ends. The member's message ends it, which the client sees
//! by itself. If the notices stop without a message, the client gets one with the duration 0.

use bytestring::ByteString;
use chat::ids::{ConversationId, UserId};
use chat::wire::ServerFrame;

/// A member who sends no notice for this long has stopped typing.
const STOPPED_AFTER_MS: u64 = 5_000;
const RENEW_AFTER_MS: u64 = 9_000;
/// Lasts until the renewal or the end. Both can come [`STOPPED_AFTER_MS`] and one tick after the last notice that was left out.
const SHOWN_MS: u64 = RENEW_AFTER_MS + STOPPED_AFTER_MS + 1_000;
/// Notices of further members are passed on as they are.
const TYPISTS_MAX: usize = 32;

/// The members whom the client shows as typing.
#[derive(Default)]
pub(in crate::clients::session::core) struct Typists(Vec<Typist>);

struct Typist {
    /// All notices of a member in one conversation are equal.
    notice: ByteString,
    conversation: ConversationId,
    user: UserId,
    heard_ms: u64,
    told_ms: u64,
}

pub(super) enum TypingNotice {
    Repeated,
    Tell(Box<ServerFrame>),
    Untracked,
}

/// Nodes send each other frames that are already encoded.
pub(super) fn is_typing(frame: &str) -> bool {
    frame.starts_with(r#"{"type":"typing""#)
}

impl Typist {
    fn frame(&self, for_ms: u64) -> ServerFrame {
        ServerFrame::Typing { conversation: self.conversation.clone(), user: self.user.clone(), for_ms: Some(for_ms) }
    }
}

impl Typists {
    pub(super) fn on_notice(&mut self, now_ms: u64, notice: &ByteString) -> TypingNotice {
        if let Some(typist) = self.0.iter_mut().find(|typist| typist.notice == *notice) {
            typist.heard_ms = now_ms;
            if now_ms < typist.told_ms + RENEW_AFTER_MS {
                return TypingNotice::Repeated;
            }
            typist.told_ms = now_ms;
            return TypingNotice::Tell(typist.frame(SHOWN_MS).into());
        }
        match ServerFrame::from_json(notice) {
            Ok(ServerFrame::Typing { conversation, user, .. }) if self.0.len() < TYPISTS_MAX => {
                let typist = Typist { notice: notice.clone(), conversation, user, heard_ms: now_ms, told_ms: now_ms };
                let frame = typist.frame(SHOWN_MS);
                self.0.push(typist);
                TypingNotice::Tell(frame.into())
            }
            _ => TypingNotice::Untracked,
        }
    }

    pub(in crate::clients::session::core) fn on_message(&mut self, conversation: &ConversationId, author: &UserId) {
        self.0.retain(|typist| typist.user != *author || typist.conversation != *conversation);
    }

    /// Returns the frames for the members who have stopped.
    pub(super) fn expire(&mut self, now_ms: u64) -> Vec<ServerFrame> {
        let stopped = self.0.extract_if(.., |typist| now_ms >= typist.heard_ms + STOPPED_AFTER_MS);
        stopped.map(|typist| typist.frame(0)).collect()
    }
}
