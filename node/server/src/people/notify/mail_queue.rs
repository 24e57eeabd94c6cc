//! Keeps each mail until the mail server accepts it, refuses it for good, or it is of no use any more. The queue is in
//! memory, because mails have links that open accounts. Notices of incidents are repeated by their steps instead, which
//! outlast the node.

use std::sync::Arc;
use std::time::Duration;

use node_auth::Identity;
use node_base::clock::unix_ms;
use storage::Texts;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::mail::OutgoingMail;
use super::once::NoticeMark;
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

pub(super) struct QueuedMail {
    pub(super) mail: OutgoingMail,
    /// It is of no use after this time, for example because its link has expired.
    pub(super) until_ms: u64,
    pub(super) addressee: Addressee,
}

/// Decides whether a mail that has waited may still be sent.
pub(super) enum Addressee {
    Anybody,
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

impl NotifierInner {
    /// Adds a mail to the queue, and waits for its first attempt. After an error it is not in the queue.
    pub(super) async fn send_mail(self: &Arc<Self>, queued: QueuedMail) -> Result<MailState, SendError> {
        let (first, attempted) = oneshot::channel();
        let inner = self.clone();
        tokio::spawn(async move {
            let mut first = Some(first);
            let result = inner.deliver_mail(&queued, &mut first).await;
            if let Err(SendError { reason: why, .. }) = &result {
                tracing::warn!(event = "mail_given_up", why, "a mail was not sent, and is not tried again");
            }
            if let Some(first) = first {
                let _ = first.send(result.map(|()| MailState::Accepted));
            }
        });
        match timeout(PATIENCE, attempted).await {
            Ok(result) => result.unwrap_or_else(|_| Err(SendError::retryable("the node stops"))),
            Err(_) => Ok(MailState::Waiting("the mail server has not answered yet".to_owned())),
        }
    }

    async fn is_still_for(&self, addressee: &Addressee, mail: &OutgoingMail) -> bool {
        match addressee {
            Addressee::Anybody => true,
            Addressee::User(Identity { app, user }) => !Texts::new(self.vault.clone()).is_erased(app, user),
            Addressee::Mailbox(Identity { app, user }) => {
                let reader = self.reader(app, user).await.ok().flatten();
                reader.is_some_and(|reader| reader.address.as_ref() == Some(&mail.to))
            }
        }
    }

    /// Ends when the mail leaves the queue. `first` is told if the first attempt fails, and another will follow.
    pub(super) async fn deliver_mail(
        &self,
        QueuedMail { mail, until_ms, addressee }: &QueuedMail,
        first: &mut Option<FirstAttempt>,
    ) -> Result<(), SendError> {
        let mailer = self.mail.as_ref().ok_or_else(|| SendError::permanent("there is no mail server"))?;
        let _place = self.mail_places.try_acquire().map_err(|_| SendError::retryable("too many mails wait"))?;
        let until_ms = (*until_ms).min(unix_ms() + MAIL_LIFE_MS);
        let mark = NoticeMark::untracked();
        let mut pause = FIRST_PAUSE;
        let mut unanswered = 0;
        loop {
            let turn = self.mail_turns.acquire().await;
            if unix_ms() > until_ms {
                let reason = "the mail has waited too long for the mail server".to_owned();
                return Err(SendError { reason, retry: unanswered == 0 });
            }
            if !self.is_still_for(addressee, mail).await {
                return Err(SendError::permanent("the recipient was erased, or has another address"));
            }
            let why = match mailer.send(mail, &self.once, &mark).await {
                Ok(SendOutcome::Sent | SendOutcome::SentBefore) => return Ok(()),
                Ok(SendOutcome::Unknown) => {
                    unanswered += 1;
                    "the mail server did not say whether it has accepted the mail".to_owned()
                }
                Err(SendError { reason, retry: true }) => reason,
                Err(refusal) => return Err(refusal),
            };
            drop(turn);
            if unanswered == UNANSWERED_ATTEMPTS {
                return Err(SendError::permanent(why));
            }
            if unix_ms() + pause.as_millis() as u64 > until_ms {
                return Err(SendError { reason: why, retry: unanswered == 0 });
            }
            if pause == FIRST_PAUSE {
                tracing::warn!(event = "mail_missed", why, "cannot send a mail, will retry");
            }
            if let Some(first) = first.take() {
                let _ = first.send(Ok(MailState::Waiting(why)));
            }
            sleep(pause).await;
            pause = (pause * 2).min(LONGEST_PAUSE);
        }
    }
}
