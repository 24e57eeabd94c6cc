//! Delivers one notice of an incident. Retries go on for a day, also after its step has ended or the node has restarted.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::AppId;
use chat::limits;
use lettre::Address;
use node_auth::Identity;
use node_base::clock::unix_ms;
use security::incident::Draft;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::audience::RecipientList;
use super::mail::{MailAttempt, OutgoingMail};
use super::once::{NoticeMark, NoticeTurn};
use super::waiting::WaitingNotice;
use super::{NotifierInner, SendError, SendOutcome};

/// The time for which a notice is retried, and the longest pause between attempts once its step has ended.
const LATE_RETRY_MS: u64 = 24 * 3_600 * 1_000;
const LATE_PAUSE_MAX_MS: u64 = 3_600 * 1_000;

/// Receives the results of attempts. Returns whether a step waits for them.
type AttemptReport<'a> = &'a (dyn Fn(Result<SendOutcome, SendError>) -> bool + Sync);

/// One channel to one recipient.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum NoticeRoute {
    Mail {
        #[serde(deserialize_with = "super::mail::stored_address")]
        address: Address,
        user: Option<Identity>,
    },
    Webhook {
        url: String,
        user: Option<Identity>,
    },
    App(Identity),
}

impl NoticeRoute {
    pub(super) fn channel(&self) -> &'static str {
        match self {
            Self::Mail { .. } => "by mail",
            Self::Webhook { .. } => "by webhook",
            Self::App(_) => "in the app",
        }
    }

    /// `None` for staff, and for a backend that gets an announcement.
    pub(super) fn user(&self) -> Option<&Identity> {
        match self {
            Self::Mail { user, .. } | Self::Webhook { user, .. } => user.as_ref(),
            Self::App(user) => Some(user),
        }
    }
}

/// The message in the app that a user gets if no other route succeeds.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Fallback {
    pub(super) mark: NoticeMark,
    /// The marks of those routes.
    pub(super) routes: Vec<NoticeMark>,
}

/// A notice for one channel and recipient.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct QueuedNotice {
    pub(super) route: NoticeRoute,
    /// The files of earlier releases lack it.
    pub(super) list: Option<RecipientList>,
    pub(super) draft: Draft,
    /// The body of a webhook.
    pub(super) body: Bytes,
    pub(super) mark: NoticeMark,
    /// Names its file, for which the cluster records a holder and an end. Each repetition of a step has its own, so that
    /// one does not end another. Without it, the mark names the file.
    pub(super) file: Option<[u8; 16]>,
    pub(super) fallback: Option<Fallback>,
    pub(super) incident: u64,
    pub(super) made_ms: u64,
}

impl QueuedNotice {
    pub(super) fn file_key(&self) -> &[u8; 16] {
        self.file.as_ref().unwrap_or(&self.mark.key)
    }

    fn age_ms(&self) -> u64 {
        unix_ms().saturating_sub(self.made_ms)
    }
}

impl NotifierInner {
    /// Makes one attempt.
    async fn send(
        &self,
        QueuedNotice { route: way, draft, body, mark, .. }: &QueuedNotice,
    ) -> Result<SendOutcome, SendError> {
        let check_recipient = &|| self.require_not_erased(way.user());
        if let Err(erased) = check_recipient() {
            if let (Some(mailer), NoticeRoute::Mail { address, .. }) = (&self.mail, way) {
                mailer.forget(address);
            }
            return Err(erased);
        }
        match way {
            NoticeRoute::Mail { address, .. } => match &self.mail {
                Some(mailer) => {
                    let mail = &OutgoingMail::new(address.clone(), draft.clone());
                    let attempt = MailAttempt { mail, once: &self.once, mark, check_recipient };
                    mailer.send(attempt).await.map(|(outcome, _)| outcome)
                }
                None => Err(SendError::permanent("there is no mail server: [notify.mail]")),
            },
            NoticeRoute::Webhook { url, user: Some(user) } if !self.is_webhook_of(&user.app, url) => {
                Err(SendError::permanent("its recipient is no longer configured"))
            }
            NoticeRoute::Webhook { url, .. } => match &self.webhooks {
                Some(webhooks) => webhooks.call(url, body.clone(), &self.once, mark).await,
                None => Err(SendError::permanent("there is no key for webhooks: [notify] webhook_key")),
            },
            NoticeRoute::App(Identity { app, user }) => self.app_notices.send(app, user, draft, mark.key).await,
        }
    }

    fn is_webhook_of(&self, app: &AppId, url: &String) -> bool {
        RecipientList::of_app(app).recipients(&self.config).iter().any(|to| to.webhooks.contains(url))
    }

    /// Delivers the notice of a running step.
    pub(super) async fn deliver_notice(
        &self,
        queued: &QueuedNotice,
        report: AttemptReport<'_>,
    ) -> Result<SendOutcome, SendError> {
        // An announcement has very many notices in the app. They need a file only if they have to wait.
        if matches!(queued.route, NoticeRoute::App(_))
            && let Ok(outcome) = self.send(queued).await
        {
            return Ok(outcome);
        }
        if self.notice_places.take_for_new(queued.mark.key) {
            return self.retry_for_a_day(queued, report).await;
        }
        // Too many wait, or an earlier attempt of the step retries this one already. The step reports a failure.
        Box::pin(self.repeat_or_replace(queued, false, report)).await
    }

    /// Delivers notices from before the node's start, unless a repeated step has taken them up.
    pub(super) fn resume_incident_notices(self: &Arc<Self>, notices: Vec<QueuedNotice>) {
        // All take their places first, or an early failure would look like that of its user's last route.
        let places: Vec<_> = notices.iter().map(|it| self.notice_places.take_for_resumed(it.mark.key)).collect();
        for (queued, has_place) in notices.into_iter().zip(places) {
            let inner = self.clone();
            tokio::spawn(async move {
                if has_place {
                    // It logs its failure.
                    let _ = inner.retry_for_a_day(&queued, &|_| false).await;
                } else if let Some(own_file) = &queued.file {
                    inner.end_notice(inner.files.path(own_file)).await;
                }
            });
        }
    }

    /// The receiver may be down for hours. The notice is still sent only once, and then gives up its place.
    async fn retry_for_a_day(
        &self,
        queued: &QueuedNotice,
        report: AttemptReport<'_>,
    ) -> Result<SendOutcome, SendError> {
        let attempts = Box::pin(self.repeat_or_replace(queued, true, report));
        let result = self.keep_during(WaitingNotice::Incident(queued.clone()), attempts).await;
        self.notice_places.release(&queued.mark.key);
        if let Err(SendError { reason: why, .. }) = &result {
            tracing::warn!(event = "notice_given_up", incident = queued.incident, why, "gave up sending a notice");
        }
        result
    }

    /// If a user's last route fails for good when no step waits any more, this does what the step would: it tells the user in
    /// the app.
    async fn repeat_or_replace(
        &self,
        queued: &QueuedNotice,
        has_place: bool,
        report: AttemptReport<'_>,
    ) -> Result<SendOutcome, SendError> {
        let life_ms = if has_place { LATE_RETRY_MS } else { limits::NOTIFY_DEADLINE_MS };
        let result = Box::pin(self.repeat_notice(queued, life_ms, report)).await;
        let is_final = result.as_ref().is_err_and(|error| !error.retry || has_place);
        let routes = queued.fallback.iter().flat_map(|fallback| &fallback.routes).map(|mark| mark.key);
        if is_final
            && self.notice_places.fail(queued.mark.key, routes)
            && !report(result.clone())
            && let Some(in_app) = self.replacement(queued).await
        {
            let outcome = match Box::pin(self.repeat_notice(&in_app, LATE_RETRY_MS, report)).await {
                Ok(_) => "the user got a message in the app instead".to_owned(),
                Err(error) => error.reason,
            };
            return result.map_err(|error| SendError { reason: format!("{}; {outcome}", error.reason), ..error });
        }
        result
    }

    /// `None` if the notice has no fallback, or another route has reached its user.
    async fn replacement(&self, queued: &QueuedNotice) -> Option<QueuedNotice> {
        let Fallback { mark, routes } = queued.fallback.clone()?;
        for route in &routes {
            if self.once.peek(route, Duration::ZERO).await == NoticeTurn::SentBefore {
                return None;
            }
        }
        let route = NoticeRoute::App(queued.route.user()?.clone());
        Some(QueuedNotice { route, mark, made_ms: unix_ms(), ..queued.clone() })
    }

    /// Makes attempts with growing pauses, until the notice is `life_ms` old.
    async fn repeat_notice(
        &self,
        queued: &QueuedNotice,
        life_ms: u64,
        report: AttemptReport<'_>,
    ) -> Result<SendOutcome, SendError> {
        let incident = queued.incident;
        let mut pause_ms = limits::NOTIFY_RETRY_MS;
        let mut why = "the notice has waited too long".to_owned();
        let mut is_unconfirmed = false;
        loop {
            let is_expired = queued.age_ms() >= life_ms;
            let result = match is_expired {
                true => self.recorded_outcome(queued).await.ok_or(SendError::retryable(why)),
                false => self.send(queued).await,
            };
            let is_late = queued.age_ms() > limits::NOTIFY_DEADLINE_MS;
            if let Ok(outcome) = result {
                is_unconfirmed |= log_outcome(incident, outcome, is_late, is_unconfirmed);
            }
            why = match &result {
                _ if is_expired => return result,
                // The other attempt may yet withdraw its mark, and its node may not get to another one.
                Ok(SendOutcome::Reserved) => "another attempt may have sent the notice".to_owned(),
                Err(SendError { reason, retry: true }) => reason.clone(),
                _ => return result,
            };
            tracing::debug!(event = "notice_missed", incident, why, "will retry");
            report(result);
            sleep(Duration::from_millis(pause_ms)).await;
            pause_ms = (pause_ms * 2).min(if is_late { LATE_PAUSE_MAX_MS } else { limits::NOTIFY_RETRY_MAX_MS });
        }
    }

    /// Returns the recorded result of an email. A webhook's mark is ignored, because a failed call also leaves one.
    async fn recorded_outcome(&self, queued: &QueuedNotice) -> Option<SendOutcome> {
        let NoticeRoute::Mail { .. } = queued.route else { return None };
        self.once.peek(&queued.mark, Duration::ZERO).await.outcome()
    }
}

/// Logs an unknown or late result. Returns true if it is unknown.
fn log_outcome(incident: u64, outcome: SendOutcome, is_late: bool, was_unconfirmed: bool) -> bool {
    let is_unconfirmed = matches!(outcome, SendOutcome::Unknown | SendOutcome::Reserved);
    if is_unconfirmed && !was_unconfirmed {
        tracing::warn!(event = "notice_unconfirmed", incident, "a notice may have been sent, and is not sent twice");
    } else if !is_unconfirmed && (was_unconfirmed || (is_late && outcome == SendOutcome::Sent)) {
        tracing::info!(event = "notice_sent_late", incident, "a notice was sent late");
    }
    is_unconfirmed
}
