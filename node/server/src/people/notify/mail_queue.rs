//! Keeps each mail until the mail server accepts it, refuses it for good, or it is of no use any more. Like the other
//! notices that wait, it has a file meanwhile, from which the next start of the node resumes it.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, KeyId, ShardId};
use chat::state::team;
use cluster::ShardView;
use lettre::Address;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::config::NotifySection;
use node_base::fresh_read::read_fresh;
use security::incident::Draft;
use security::response::ActionError;
use serde::{Deserialize, Serialize};
use storage::Texts;
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::audience::addresses;
use super::mail::{LONGEST_TURN, OutgoingMail, in_turn};
use super::once::NoticeMark;
use super::tell::{NoticeRoute, QueuedNotice, Reader};
use super::{Notifier, NotifierInner, SendError, SendOutcome};

pub(super) const WAITING_MAILS: usize = 10_000;
/// The time for which a mail is kept at most.
pub(super) const MAIL_LIFE_MS: u64 = 24 * 3_600 * 1_000;
/// The time for which a caller waits for the first attempt. It ends before the deadline of the caller's request.
const PATIENCE: Duration = Duration::from_secs(10);
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// A mail whose last answer is missing may have arrived. Its copies have one id, but not every mailbox drops them.
const UNANSWERED_ATTEMPTS: usize = 3;

/// The content of a notice's file.
#[derive(Serialize, Deserialize)]
pub(super) enum WaitingNotice {
    Mail(QueuedMail),
    /// A message in the app about the user's account.
    InApp {
        identity: Identity,
        draft: Draft,
        key: [u8; 16],
    },
    Incident(QueuedNotice),
}

impl WaitingNotice {
    fn key(&self) -> &[u8; 16] {
        match self {
            Self::Mail(queued) => &queued.mark.key,
            Self::InApp { key, .. } => key,
            Self::Incident(queued) => &queued.mark.key,
        }
    }

    /// The user whose erasure ends it.
    fn owner(&self) -> Option<&Identity> {
        match self {
            Self::Mail(queued) => match &queued.addressee {
                Addressee::User(identity) | Addressee::Mailbox(identity) => Some(identity),
                Addressee::Anybody | Addressee::Staff | Addressee::Invited(..) => None,
            },
            Self::InApp { identity, .. } => Some(identity),
            Self::Incident(queued) => queued.route.user(),
        }
    }

    /// The operator may have restarted the node in order to remove this recipient from its configuration.
    fn still_addressed(self, config: &NotifySection) -> anyhow::Result<Self> {
        let is_staff = |address: &Address| config.recipients().flat_map(addresses).any(|known| known == *address);
        let is_addressed = match &self {
            Self::Mail(queued) => !matches!(queued.addressee, Addressee::Staff) || is_staff(&queued.mail.to),
            Self::InApp { .. } => true,
            Self::Incident(queued) => match &queued.route {
                NoticeRoute::Mail { address, user } => user.is_some() || is_staff(address),
                NoticeRoute::Webhook { url, .. } => config.webhooks().any(|known| known == url),
                NoticeRoute::App(_) => true,
            },
        };
        anyhow::ensure!(is_addressed, "its recipient is no longer configured");
        Ok(self)
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct QueuedMail {
    pub(super) mail: OutgoingMail,
    /// It is of no use after this time, for example because its link has expired.
    until_ms: u64,
    addressee: Addressee,
    mark: NoticeMark,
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

impl Notifier {
    /// Resumes the notices that were waiting when the node last ended. The vault must have caught up with all erasures.
    pub(crate) async fn resume_notices(self) {
        for path in self.0.files.left_over.clone() {
            let files = self.0.files.clone();
            let file = path.clone();
            let Ok(read) = spawn_blocking(move || files.read::<WaitingNotice>(&file)).await else { return };
            let notice = match read.and_then(|notice| notice.still_addressed(&self.0.config)) {
                Ok(notice) => notice,
                // The repeated step of an incident has sent it meanwhile.
                Err(error) if error.downcast_ref().map(std::io::Error::kind) == Some(ErrorKind::NotFound) => continue,
                Err(error) => {
                    tracing::warn!(event = "notice_given_up", why = %error, "cannot resume a notice that was waiting");
                    // The next start may be able to read it.
                    if !error.is::<std::io::Error>() {
                        let _ = tokio::fs::remove_file(path).await;
                    }
                    continue;
                }
            };
            let inner = self.0.clone();
            tokio::spawn(async move {
                // Each of these logs its failure.
                let _ = match notice {
                    WaitingNotice::Mail(queued) => inner.deliver_mail(&queued, &mut None).await,
                    WaitingNotice::InApp { identity, draft, key } => inner.deliver_in_app(&identity, &draft, key).await,
                    WaitingNotice::Incident(queued) => inner.deliver_notice(&queued, None).await.map(drop),
                };
            });
        }
    }
}

impl NotifierInner {
    /// Keeps the notice in a file until its `attempts` end. A node that stops drops this future, so the file stays.
    pub(super) async fn keep_during<T>(&self, notice: WaitingNotice, attempts: impl Future<Output = T>) -> T {
        let files = self.files.clone();
        let path = files.path(notice.key());
        let new_path = path.clone();
        if let Ok(Err(error)) = spawn_blocking(move || files.write(&new_path, notice.owner(), &notice)).await {
            tracing::warn!(%error, "cannot save a notice that waits: a stop of the node would lose it");
        }
        let result = attempts.await;
        let _ = tokio::fs::remove_file(path).await;
        result
    }

    /// Adds a mail to the queue, and waits for its first attempt. After an error it is not in the queue.
    pub(super) async fn send_mail(self: &Arc<Self>, queued: QueuedMail) -> Result<MailState, SendError> {
        let (first, attempted) = oneshot::channel();
        let inner = self.clone();
        tokio::spawn(async move {
            let mut first = Some(first);
            let result = inner.deliver_mail(&queued, &mut first).await;
            if let Some(first) = first {
                let _ = first.send(result.map(|()| MailState::Accepted));
            }
        });
        match timeout(PATIENCE, attempted).await {
            Ok(result) => result.unwrap_or_else(|_| Err(SendError::retryable("the node stops"))),
            Err(_) => Ok(MailState::Waiting("the mail server has not answered yet".to_owned())),
        }
    }

    /// Ends when the mail leaves the queue. The log names no recipient, because no erasure reaches it.
    pub(super) async fn deliver_mail(
        &self,
        queued: &QueuedMail,
        first: &mut Option<FirstAttempt>,
    ) -> Result<(), SendError> {
        let id = queued.id();
        let mail = id.as_str();
        let subject = queued.mail.draft.subject.as_str();
        let invitation = if let Addressee::Invited(_, id) = &queued.addressee { Some(id.as_str()) } else { None };
        tracing::info!(event = "mail_queued", mail, subject, invitation, "a mail is to be sent");
        let attempts = Box::pin(self.repeat_mail(queued, first));
        let result = self.keep_during(WaitingNotice::Mail(queued.clone()), attempts).await;
        match &result {
            Ok(()) => tracing::info!(event = "mail_sent", mail, "the mail server has accepted a mail"),
            Err(SendError { reason: why, .. }) => tracing::warn!(
                event = "mail_given_up",
                mail,
                subject,
                invitation,
                why,
                "a mail was not sent, and is not tried again"
            ),
        }
        result
    }

    /// Makes the attempts. If the first one fails and another will follow, `first` receives the reason.
    pub(super) async fn repeat_mail(
        &self,
        queued: &QueuedMail,
        first: &mut Option<FirstAttempt>,
    ) -> Result<(), SendError> {
        let _place = self.mail_places.try_acquire().map_err(|_| SendError::retryable("too many mails wait"))?;
        let mut pause = FIRST_PAUSE;
        let mut unanswered = 0;
        loop {
            let why = match in_turn(&self.mail_turns, LONGEST_TURN, Box::pin(self.attempt_mail(queued))).await {
                Ok(SendOutcome::Sent | SendOutcome::SentBefore) => return Ok(()),
                Ok(SendOutcome::Unknown) => {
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
            if pause == FIRST_PAUSE {
                tracing::warn!(event = "mail_missed", mail = queued.id(), why, "cannot send a mail, will retry");
            }
            if let Some(first) = first.take() {
                let _ = first.send(Ok(MailState::Waiting(why)));
            }
            sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }

    async fn attempt_mail(&self, queued: &QueuedMail) -> Result<SendOutcome, SendError> {
        let mailer = self.mail.as_ref().ok_or_else(|| SendError::permanent("there is no mail server"))?;
        if unix_ms() > queued.until_ms {
            return Err(SendError::retryable("the mail has waited too long for the mail server"));
        }
        self.check_addressee(queued).await?;
        mailer.send(&queued.mail, &self.once, &queued.mark).await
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
                require(is_open.map_err(|code| SendError::retryable(code.message()))?, "the invitation has ended")
            }
            Addressee::User(identity) => self.require_not_erased(identity),
            Addressee::Mailbox(Identity { app, user }) => check_mailbox(self.reader(app, user).await, &queued.mail.to),
        }
    }

    pub(super) fn require_not_erased(&self, Identity { app, user }: &Identity) -> Result<(), SendError> {
        require(!Texts::new(self.vault.clone()).is_erased(app, user), "the recipient was erased")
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

    #[test]
    fn a_mail_to_staff_is_not_resumed_after_its_address_has_left_the_configuration() {
        let mail = |addressee: Addressee| {
            let draft = Draft { subject: String::new(), body: String::new(), version: Default::default() };
            WaitingNotice::Mail(QueuedMail::new("ann@example.org".parse().unwrap(), draft, addressee))
        };
        let mut config = node_base::config::NodeConfig::default().notify;
        assert!(mail(Addressee::Staff).still_addressed(&config).is_err());
        assert!(mail(Addressee::Anybody).still_addressed(&config).is_ok());
        config.page.mail.push("ann@example.org".to_owned());
        assert!(mail(Addressee::Staff).still_addressed(&config).is_ok());
    }
}
