//! Mail to users who were away and missed messages. `push` decides who gets one.

use chat::ids::{AppId, UserId};
use chat::sealed::SealedText;
use futures_util::future::BoxFuture;

use super::{SendError, StopDelay};

/// The content of a mail to a user who was away.
pub(crate) struct MissedMessages<'a> {
    pub(crate) app: &'a AppId,
    /// The app's name.
    pub(crate) name: String,
    pub(crate) user: &'a UserId,
    pub(crate) conversations: usize,
    pub(crate) link: String,
    /// Returns whether this node still has to send it. A mail can wait long for its turn.
    pub(crate) is_due: &'a (dyn Fn() -> bool + Sync),
}

/// Sends mail.
pub(crate) trait AwayMailer: Send + Sync {
    /// Succeeds if the mail server has accepted the mail.
    fn send<'a>(
        &'a self,
        address: &'a SealedText,
        missed: MissedMessages<'a>,
    ) -> BoxFuture<'a, Result<StopDelay, SendError>>;
}
