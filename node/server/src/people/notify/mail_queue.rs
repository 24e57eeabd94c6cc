//! Keeps each mail until the mail server accepts it, refuses it for good, or it is of no use any more.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, KeyId, ShardId};
use chat::state::team;
use cluster::ShardView;
use lettre::Address;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::fresh_read::read_fresh;
use security::incident::Draft;
use security::response::ActionError;
use serde::{Deserialize, Serialize};
use storage::Texts;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::mail::{LONGEST_TURN, MailAttempt, OutgoingMail, in_turn};
use super::once::NoticeMark;
use super::places::MailPlace;
use super::step::Reader;
use super::stop::StopDelay;
use super::waiting::WaitingNotice;
use super::{NotifierInner, SendError, SendOutcome};

pub(super) const WAITING_MAILS: usize = 10_000;
/// The time for which a mail is kept at most.
pub(super) const MAIL_LIFE_MS: u64 = 24 * 3_600 * 1_000;
/// The time for which a caller waits for the first attempt. It ends before the deadline of the caller's request.
const PATIENCE: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// A mail whose last answer is missing may have arrived. Its copies have one id, but not every mailbox drops them.
const UNANSWERED_ATTEMPTS: usize = 3;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct QueuedMail {
    pub(super) mail: OutgoingMail,
    /// It is of no use after this time, for example because its link has expired.
    until_ms: u64,
    pub(super) addressee: Addressee,
    pub(super) mark: NoticeMark,
}

impl QueuedMail {
    pub(super) fn new(to: Address, draft: Draft, addressee: Addressee) -> Self {
        let until_ms = unix_ms() + MAIL_LIFE_MS;
        Self { mail: OutgoingMail::new(to, draft), until_ms, addressee, mark: NoticeMark::untracked() }
    }

    pub(super) fn until(self, until_ms: u64) -> Self {
        Self { until_ms: self.until_ms.min(until_ms), ..self }
    }

    /// The beginning of its `Message-ID`.
    fn id(&self) -> String {
        storage::hex(&self.mark.key)
    }
}

/// Decides whether a mail that has waited may still be sent.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Addressee {
    Anybody,
    /// It ends if its address leaves the configuration.
    Staff,
    /// The mail ends with this invitation.
    Invited(AppId, KeyId),
    /// The mail ends with the user's erasure.
    User(Identity),
    /// It opens the account, so it also ends when the account gets another address.
    Mailbox(Identity),
}

impl Addressee {
    /// The user whose erasure ends the mail.
    pub(super) fn user(&self) -> Option<&Identity> {
        match self {
            Self::User(identity) | Self::Mailbox(identity) => Some(identity),
            Self::Anybody | Self::Staff | Self::Invited(..) => None,
        }
    }
}

/// A mail after its first attempt.
pub(crate) enum MailState {
    Accepted,
    /// It stays in the queue, for this reason.
    Waiting(String),
}

impl MailState {
    pub(crate) fn reason_to_wait(self) -> Option<String> {
        if let Self::Waiting(reason) = self { Some(reason) } else { None }
    }
}

type FirstAttempt = oneshot::Sender<Result<MailState, SendError>>;

impl NotifierInner {
    /// Adds a mail to the queue, and waits for its first attempt. After an error it is not in the queue.
    pub(super) async fn send_mail(self: &Arc<Self>, queued: QueuedMail) -> Result<MailState, SendError> {
        let (first, attempted) = oneshot::channel();
        let inner = self.clone();
        tokio::spawn(async move {
            let mut first = Some(first);
            let result = inner.deliver_mail(&queued, inner.mail_places.for_new(), &mut first).await;
            if let Some(first) = first {
                let _ = first.send(result.map(|()| MailState::Accepted));
            }
        });
        match timeout(PATIENCE, attempted).await {
            Ok(result) => result.unwrap_or_else(|_| Err(SendError::retryable("the node is stopping"))),
            Err(_) => Ok(MailState::Waiting("the mail server has not answered yet".to_owned())),
        }
    }

    /// Ends when the mail leaves the queue. The log names no recipient, because no erasure reaches it.
    pub(super) async fn deliver_mail(
        &self,
        queued: &QueuedMail,
        place: Result<MailPlace<'_>, SendError>,
        first: &mut Option<FirstAttempt>,
    ) -> Result<(), SendError> {
        let id = queued.id();
        let mail = id.as_str();
        let subject = queued.mail.draft.subject.as_str();
        let invitation = if let Addressee::Invited(_, id) = &queued.addressee { Some(id.as_str()) } else { None };
        tracing::info!(event = "mail_queued", mail, subject, invitation, "a mail is to be sent");
        let result = async {
            let attempts = Box::pin(self.repeat_mail(queued, place?, first, &|| true));
            self.keep_during(WaitingNotice::Mail(queued.clone()), attempts).await
        };
        let result = result.await;
        match &result {
            Ok(_) => tracing::info!(event = "mail_sent", mail, "the mail server has accepted a mail"),
            Err(SendError { reason: why, .. }) => tracing::warn!(
                event = "mail_given_up",
                mail,
                subject,
                invitation,
                why,
                "an email was not sent, and will not be retried"
            ),
        }
        result.map(drop)
    }

    /// Delivers a mail that was accepted before the node's start. It waits for a place, so a full queue does not lose it.
    pub(super) async fn resume_mail(&self, queued: &QueuedMail) -> Result<(), SendError> {
        self.deliver_mail(queued, Ok(self.mail_places.for_resumed().await), &mut None).await
    }

    /// Makes attempts while `is_due` returns true. If the first one fails and another will follow, `first` receives the reason.
    pub(super) async fn repeat_mail(
        &self,
        queued: &QueuedMail,
        _place: MailPlace<'_>,
        first: &mut Option<FirstAttempt>,
        is_due: &(dyn Fn() -> bool + Sync),
    ) -> Result<StopDelay, SendError> {
        let mut pause = FIRST_PAUSE;
        let mut unanswered = 0;
        loop {
            let attempt = async { if is_due() { Some(self.attempt_mail(queued).await) } else { None } };
            let result = in_turn(&self.mail_turns, LONGEST_TURN, Box::pin(attempt)).await;
            let why = match result.ok_or_else(|| SendError::retryable("another node is to send the mail"))? {
                Ok((SendOutcome::Sent | SendOutcome::SentBefore, delay)) => return Ok(delay),
                Ok((SendOutcome::Unknown | SendOutcome::Reserved, _)) => {
                    unanswered += 1;
                    "the mail server did not say whether it has accepted the mail".to_owned()
                }
                Err(SendError { reason, retry: true }) => reason,
                Err(refusal) => return Err(refusal),
            };
            if unanswered == UNANSWERED_ATTEMPTS {
                return Err(SendError::permanent(why));
            }
            if unix_ms() + pause.as_millis() as u64 > queued.until_ms {
                return Err(SendError { reason: why, retry: unanswered == 0 });
            }
            if pause == FIRST_PAUSE && !self.mail.as_ref().is_some_and(|mailer| mailer.stop.has_begun()) {
                tracing::warn!(event = "mail_missed", mail = queued.id(), why, "cannot send a mail, will retry");
            }
            if let Some(first) = first.take() {
                let _ = first.send(Ok(MailState::Waiting(why)));
            }
            sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    async fn attempt_mail(&self, queued: &QueuedMail) -> Result<(SendOutcome, StopDelay), SendError> {
        let mailer = self.mail.as_ref().ok_or_else(|| SendError::permanent("there is no mail server"))?;
        if unix_ms() > queued.until_ms {
            return Err(SendError::retryable("the mail has waited too long for the mail server"));
        }
        if let Err(error) = self.check_addressee(queued).await {
            if !error.retry {
                mailer.forget(&queued.mail.to);
            }
            return Err(error);
        }
        let check_recipient = &|| self.require_not_erased(queued.addressee.user());
        mailer.send(MailAttempt { mail: &queued.mail, once: &self.once, mark: &queued.mark, check_recipient }).await
    }

    /// A shard that cannot be read now only delays the mail.
    async fn check_addressee(&self, queued: &QueuedMail) -> Result<(), SendError> {
        match &queued.addressee {
            Addressee::Anybody | Addressee::Staff => Ok(()),
            Addressee::Invited(app, id) => {
                let read = |meta: &ShardView| match team::invitation(meta, app, id)? {
                    Some(invitation) => team::is_open(meta, &invitation, unix_ms()),
                    None => Ok(false),
                };
                let is_open = read_fresh(&self.cluster, ShardId::META, read).await;
                require(
                    is_open.map_err(|code| SendError::retryable(code.message()))?,
                    "the invitation is no longer valid",
                )
            }
            Addressee::User(identity) => self.require_not_erased(Some(identity)),
            Addressee::Mailbox(Identity { app, user }) => check_mailbox(self.reader(app, user).await, &queued.mail.to),
        }
    }

    pub(super) fn require_not_erased(&self, recipient: Option<&Identity>) -> Result<(), SendError> {
        let is_erased = |Identity { app, user }: &Identity| Texts::new(self.vault.clone()).is_erased(app, user);
        require(!recipient.is_some_and(is_erased), "the recipient was erased")
    }
}

fn check_mailbox(reader: Result<Option<Reader>, ActionError>, to: &Address) -> Result<(), SendError> {
    let reader = reader.map_err(|error| SendError::retryable(error.to_string()))?;
    let is_own = reader.is_some_and(|reader| reader.address.as_ref() == Some(to));
    require(is_own, "the recipient was erased, or has another address")
}

fn require(holds: bool, why: &str) -> Result<(), SendError> {
    if holds { Ok(()) } else { Err(SendError::permanent(why)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_shard_delays_a_password_mail_and_a_missing_account_ends_it() {
        let to: Address = "ann@example.org".parse().unwrap();
        assert!(check_mailbox(Err(ActionError("the shard has no leader".to_owned())), &to).unwrap_err().retry);
        assert!(!check_mailbox(Ok(None), &to).unwrap_err().retry);
    }
}
