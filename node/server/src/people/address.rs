//! Mail addresses of users. The app's backend sets them. They are sealed with the user's key before they are proposed,
//! and opened only to send mail.

use chat::ids::{AppId, UserId};
use chat::sealed::SealedText;
use lettre::Address;
use storage::vault::Destroyed;
use storage::{TextKind, Texts};

pub(crate) fn seal(texts: &Texts, app: &AppId, user: &UserId, address: &Address) -> Result<SealedText, Destroyed> {
    texts.seal(app, user, TextKind::MailAddress, address.as_ref())
}

/// `None` if the user's key was destroyed.
pub(super) fn open(texts: &Texts, app: &AppId, user: &UserId, sealed: &SealedText) -> Option<Address> {
    node_base::mail_address::parse(&texts.open(app, user, TextKind::MailAddress, sealed))
}
