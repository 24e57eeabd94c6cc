//! Notices to a user about the ways into the account.

use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::AppId;
use lettre::Address;
use node_auth::Identity;
use node_base::apps;
use node_base::clock::{display_utc, unix_ms};
use security::incident::Draft;
use uuid::Uuid;

use super::tell::Reader;
use super::{Notifier, NotifierInner, SendError};

/// The pauses between attempts, in seconds. A mail server may be down for hours.
const PAUSES_S: [u64; 7] = [2, 10, 60, 300, 1_800, 7_200, 28_800];

pub(crate) enum NoticeTo {
    /// The account's mail address, if it has one.
    Mailbox,
    MailboxOrApp,
    App,
    Address(String),
}

enum AccountRoute {
    Mail(Address),
    App(Identity),
}

/// A notice whose recipient is fixed, so that a change of the address does not redirect it.
#[must_use]
pub(crate) struct AccountNotice {
    inner: Arc<NotifierInner>,
    /// `None` if the user cannot be reached.
    route: Option<AccountRoute>,
    draft: Draft,
}

impl Notifier {
    /// Templates get `app` and `time` besides `texts`.
    pub(crate) async fn prepare(
        &self,
        identity: &Identity,
        to: NoticeTo,
        template: &str,
        texts: Vec<(&str, String)>,
    ) -> Result<AccountNotice, ErrorCode> {
        let inner = self.0.clone();
        let Identity { app, user } = identity;
        let reader = inner.reader(app, user).await.map_err(|_| ErrorCode::Unavailable)?;
        // A name from an alert may have no account.
        let in_app = reader.as_ref().map(|_| AccountRoute::App(identity.clone()));
        let reader = reader.unwrap_or_default();
        let draft = self.draft(app, &reader, template, texts)?;
        let mail = |address: Option<Address>| address.filter(|_| inner.mail.is_some()).map(AccountRoute::Mail);
        let route = match to {
            NoticeTo::Mailbox => mail(reader.address),
            NoticeTo::MailboxOrApp => mail(reader.address).or(in_app),
            NoticeTo::App => in_app,
            NoticeTo::Address(address) => mail(address.parse().ok()),
        };
        Ok(AccountNotice { inner, route, draft })
    }

    /// Mails somebody who has no account yet, and waits for the mail server. The error says why that failed.
    pub(crate) async fn mail_newcomer(
        &self,
        app: &AppId,
        to: Address,
        template: &str,
        texts: Vec<(&str, String)>,
    ) -> Result<(), String> {
        let draft = self.draft(app, &Reader::default(), template, texts).map_err(|code| code.message().to_owned())?;
        self.0.send_mail(to, draft).await.map(drop).map_err(|error| error.reason)
    }

    fn draft(
        &self,
        app: &AppId,
        reader: &Reader,
        template: &str,
        mut texts: Vec<(&str, String)>,
    ) -> Result<Draft, ErrorCode> {
        // Users do not know the id that an app without a name goes by.
        let name = Some(apps::name(&self.0.cluster, app)).filter(|name| name != app.as_str());
        texts
            .extend([("app", name.unwrap_or_else(|| self.0.config.service.clone())), ("time", display_utc(unix_ms()))]);
        self.0.render_for(reader, template, texts).map_err(|error| {
            tracing::error!(error, template, "cannot render a notice about an account");
            ErrorCode::Internal
        })
    }
}

impl AccountNotice {
    pub(crate) fn has_recipient(&self) -> bool {
        self.route.is_some()
    }

    /// Does not wait. This node tries again as long as it runs.
    pub(crate) fn send(self) {
        let Self { inner, route: Some(route), draft } = self else { return };
        let key = Uuid::now_v7().into_bytes();
        tokio::spawn(async move {
            for pause_s in PAUSES_S {
                let sent = match &route {
                    AccountRoute::Mail(address) => inner.send_mail(address.clone(), draft.clone()).await,
                    AccountRoute::App(Identity { app, user }) => inner.app_notices.send(app, user, &draft, key).await,
                };
                match sent {
                    Ok(_) => return,
                    Err(SendError { retry: true, .. }) => tokio::time::sleep(Duration::from_secs(pause_s)).await,
                    Err(SendError { retry: false, .. }) => break,
                }
            }
            tracing::warn!(event = "notice_given_up", subject = draft.subject, "a user was not told about the account");
        });
    }
}
