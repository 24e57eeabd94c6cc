//! Notices to a user about the ways into the account.

use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use lettre::Address;
use node_auth::Identity;
use node_base::clock::{display_utc, unix_ms};
use security::incident::Draft;
use uuid::Uuid;

use super::mail_queue::{Addressee, MailState, QueuedMail};
use super::step::Reader;
use super::waiting::WaitingNotice;
use super::{Notifier, NotifierInner, SendError};

/// The pauses between attempts to send a message in the app, in seconds. Mail has its queue.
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
    App,
}

/// A notice whose recipient is fixed, so that a change of the address does not redirect it.
#[must_use]
pub(crate) struct AccountNotice {
    inner: Arc<NotifierInner>,
    identity: Identity,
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
        let in_app = reader.as_ref().map(|_| AccountRoute::App);
        let reader = reader.unwrap_or_default();
        let draft = self.draft(app, &reader, template, texts)?;
        let mail = |address: Option<Address>| address.filter(|_| inner.mail.is_some()).map(AccountRoute::Mail);
        let route = match to {
            NoticeTo::Mailbox => mail(reader.address),
            NoticeTo::MailboxOrApp => mail(reader.address).or(in_app),
            NoticeTo::App => in_app,
            NoticeTo::Address(address) => mail(node_base::mail_address::parse(&address)),
        };
        Ok(AccountNotice { inner, identity: identity.clone(), route, draft })
    }

    /// Sends a mail to an address without an account, and waits for the first attempt. Retries stop when the
    /// `invitation` ends.
    pub(crate) async fn mail_newcomer(
        &self,
        app: &AppId,
        to: Address,
        invitation: Option<&KeyId>,
        template: &str,
        texts: Vec<(&str, String)>,
        until_ms: u64,
    ) -> Result<MailState, SendError> {
        let draft = self
            .draft(app, &Reader::default(), template, texts)
            .map_err(|code| SendError::retryable(code.message()))?;
        let addressee = invitation.map_or(Addressee::Anybody, |id| Addressee::Invited(app.clone(), id.clone()));
        self.0.send_mail(QueuedMail::new(to, draft, addressee).until(until_ms)).await
    }

    fn draft(
        &self,
        app: &AppId,
        reader: &Reader,
        template: &str,
        mut texts: Vec<(&str, String)>,
    ) -> Result<Draft, ErrorCode> {
        texts.extend([("app", self.0.app_name(app)), ("time", display_utc(unix_ms()))]);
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

    /// Does not wait. This node retries, also after a restart.
    pub(crate) fn send(self) {
        let Self { inner, identity, route: Some(route), draft } = self else { return };
        tokio::spawn(async move {
            match route {
                AccountRoute::Mail(address) => {
                    let queued = QueuedMail::new(address, draft, Addressee::User(identity));
                    if let Err(error) = inner.deliver_mail(&queued, inner.mail_places.for_new(), &mut None).await {
                        log_given_up(&queued.mail.draft, &error);
                    }
                }
                AccountRoute::App => _ = inner.deliver_in_app(&identity, &draft, Uuid::now_v7().into_bytes()).await,
            }
        });
    }
}

impl NotifierInner {
    /// `key` makes a repeated message a duplicate.
    pub(super) async fn deliver_in_app(
        &self,
        identity @ Identity { app, user }: &Identity,
        draft: &Draft,
        key: [u8; 16],
    ) -> Result<(), SendError> {
        let subject = draft.subject.as_str();
        let attempts = Box::pin(async move {
            for pause_s in PAUSES_S {
                match self.app_notices.send(app, user, draft, key).await {
                    Err(SendError { retry: true, reason: why }) => {
                        tracing::warn!(event = "notice_missed", %app, subject, why, "cannot send a notice, will retry");
                        tokio::time::sleep(Duration::from_secs(pause_s)).await;
                    }
                    sent => return sent.map(drop),
                }
            }
            self.app_notices.send(app, user, draft, key).await.map(drop)
        });
        let waiting = WaitingNotice::InApp { identity: identity.clone(), draft: draft.clone(), key };
        self.keep_during(waiting, attempts).await.inspect_err(|error| log_given_up(draft, error))
    }
}

fn log_given_up(Draft { subject, .. }: &Draft, SendError { reason: why, .. }: &SendError) {
    tracing::warn!(event = "notice_given_up", subject, why, "gave up sending a notice about an account");
}
