//! Lets users end mails about missed messages: by a link in each mail, and by the button that mail programs show (RFC
//! 8058).

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::command::{Command, UserCommand};
use chat::ids::{AppId, UserId};
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};

use super::{Notifier, NotifierInner};

/// The address of the page, below that of the service.
pub(crate) const UNSUBSCRIBE_PATH: &str = "/mail";
const PURPOSE: &str = "mail about missed messages";
/// Users get one mail for each absence. In this one, they have got it already.
const NEVER_AGAIN_MS: u64 = u64::MAX;

/// The recipient of a mail, sealed in its link.
#[derive(Serialize, Deserialize)]
struct MailRecipient {
    app: AppId,
    user: UserId,
}

/// The reason why a link has no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UnsubscribeError {
    UnknownLink,
    Unavailable,
}

impl NotifierInner {
    /// `None` if the service has no address that is known to mail programs.
    pub(super) fn unsubscribe_address(&self, app: &AppId, user: &UserId) -> Option<String> {
        let page = self.page.as_ref().filter(|page| page.starts_with("https://"))?;
        let recipient = MailRecipient { app: app.clone(), user: user.clone() };
        let recipient = serde_json::to_vec(&recipient).expect("plain fields serialize");
        let code = URL_SAFE_NO_PAD.encode(self.words.seal_same(PURPOSE, &recipient));
        Some(format!("{}{UNSUBSCRIBE_PATH}/{code}", page.trim_end_matches('/')))
    }

    fn mail_recipient(&self, code: &str) -> Option<MailRecipient> {
        let sealed = URL_SAFE_NO_PAD.decode(code).ok()?;
        serde_json::from_slice(&self.words.open(PURPOSE, &sealed).ok()?).ok()
    }
}

impl Notifier {
    /// True if the code is from a mail of this service.
    pub(crate) fn is_mail_link(&self, code: &str) -> bool {
        self.0.mail_recipient(code).is_some()
    }

    /// Ends mails about missed messages to the user who got this link, or lets them begin again.
    pub(crate) async fn switch_away_mail(&self, code: &str, on: bool) -> Result<(), UnsubscribeError> {
        let MailRecipient { app, user } = self.0.mail_recipient(code).ok_or(UnsubscribeError::UnknownLink)?;
        let cluster = &self.0.cluster;
        let shard = cluster.home_shard(&app, &user);
        let command = UserCommand::Mailed { at_ms: if on { unix_ms() } else { NEVER_AGAIN_MS } };
        let proposed = cluster.submit(shard, Command::User { app, user, command }).await;
        proposed.map(drop).map_err(|error| {
            tracing::info!(%error, "cannot change a user's email subscription");
            UnsubscribeError::Unavailable
        })
    }
}
