//! Notifies the people in charge of users' requests about their data: when a request arrives, and before its deadline.
//! The leader of the metadata shard does so. A new leader may repeat a notice.

use std::collections::HashMap;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::wire::privacy::RightItem;
use cluster::Cluster;
use cluster::jobs::{Job, QuietShards};
use node_base::clock::{display_utc, unix_ms};
use security::incident::Draft;
use security::incident::template::Variable;
use serde_json::json;
use uuid::Uuid;

use super::{Notifier, SendError};
use crate::people::privacy::PrivacyService;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The stage of a request. There is one notice for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RequestStage {
    New,
    /// Three quarters of the time for it are over.
    Urgent,
    Late,
}

impl RequestStage {
    fn of(item: &RightItem, now_ms: u64) -> Self {
        let since_ms = item.steps.first().map_or(0, |step| step.time_ms);
        let urgent_ms = item.due_ms - item.due_ms.saturating_sub(since_ms) / 4;
        match now_ms {
            now_ms if now_ms >= item.due_ms => Self::Late,
            now_ms if now_ms >= urgent_ms => Self::Urgent,
            _ => Self::New,
        }
    }
}

/// Runs until the node stops.
pub(crate) async fn remind(cluster: Cluster, service: PrivacyService, teller: Notifier) {
    let mut timer = cluster.jobs().every(Job::PrivacyRequests, CHECK_INTERVAL);
    let mut notified: HashMap<Uuid, RequestStage> = HashMap::new();
    let mut quiet = QuietShards::default();
    loop {
        let mut round = timer.next().await;
        if cluster.leader(ShardId::META) != Some(cluster.node()) {
            notified.clear();
            continue;
        }
        if let Err(code) = check_requests(&service, &teller, &mut notified, &mut quiet).await {
            round.fail(&code.name());
            tracing::debug!(code = code.name(), "cannot read users' requests about their data, will retry");
        }
    }
}

async fn check_requests(
    service: &PrivacyService,
    teller: &Notifier,
    notified: &mut HashMap<Uuid, RequestStage>,
    quiet: &mut QuietShards,
) -> Result<(), ErrorCode> {
    let now_ms = unix_ms();
    let mut open = HashMap::new();
    for app in service.apps_with_requests(quiet).await? {
        let due: Vec<(Uuid, RequestStage, u64)> = service
            .due(&app)
            .await?
            .iter()
            .map(|(_, item)| (item.request, RequestStage::of(item, now_ms), item.due_ms))
            .collect();
        let is_news = due.iter().any(|(id, news, _)| notified.get(id).is_none_or(|told| told < news));
        if is_news && teller.remind(&app, &due, now_ms).await {
            open.extend(due.iter().map(|(id, news, _)| (*id, *news)));
        } else {
            open.extend(due.iter().filter_map(|(id, ..)| Some((*id, *notified.get(id)?))));
        }
    }
    *notified = open;
    Ok(())
}

impl Notifier {
    /// Returns true if the notice need not be repeated.
    async fn remind(&self, app: &AppId, due: &[(Uuid, RequestStage, u64)], now_ms: u64) -> bool {
        let inner = &self.0;
        let config = &inner.config;
        let late = due.iter().filter(|(_, news, _)| *news == RequestStage::Late).count();
        let first_ms = due.iter().map(|(.., due_ms)| *due_ms).min().unwrap_or(now_ms);
        let texts = [
            ("service", config.service.clone()),
            ("app", app.to_string()),
            ("open", due.len().to_string()),
            ("late", late.to_string()),
            ("due", display_utc(first_ms)),
        ];
        let variables = texts.map(|(name, text)| (name.to_owned(), Variable::Text(text))).into();
        let draft = match inner.templates.render(inner.staff_language(), "requests", &variables, false) {
            Ok(draft) => draft,
            Err(error) => {
                tracing::error!(%error, "cannot render the notice about users' requests");
                return true;
            }
        };
        let recipients = config.apps.iter().filter(|known| known.id == *app).map(|known| &known.to);
        let sent = inner.send_to_all(recipients.chain([&config.privacy]), &draft, &body(app, &draft)).await;
        let is_retryable = |sent: &Result<(), SendError>| sent.as_ref().is_err_and(|missed| missed.retry);
        if let Some(Err(SendError { reason: why, .. })) = sent.iter().find(|sent| sent.is_err()) {
            tracing::warn!(event = "reminder_missed", %app, why, "cannot send a notice about users' requests");
        }
        !sent.iter().any(is_retryable)
    }
}

fn body(app: &AppId, Draft { subject, body, .. }: &Draft) -> bytes::Bytes {
    let body = json!({ "type": "privacy_requests", "app": app, "subject": subject, "text": body });
    serde_json::to_vec(&body).expect("it has only texts").into()
}

#[cfg(test)]
mod tests {
    use chat::privacy::{RequestState, Right};
    use chat::wire::privacy::Step;

    use super::*;

    #[test]
    fn a_request_is_news_when_it_comes_when_little_time_is_left_and_when_it_is_late() {
        let step = Step { state: RequestState::Received, time_ms: 1_000, reason: String::new() };
        let item = RightItem {
            request: Uuid::nil(),
            right: Right::Access,
            state: RequestState::Received,
            due_ms: 5_000,
            steps: vec![step],
            archive: None,
            archive_until_ms: None,
            keep_until_ms: None,
        };
        let news = |now_ms| RequestStage::of(&item, now_ms);
        assert_eq!((news(1_000), news(3_999)), (RequestStage::New, RequestStage::New));
        assert_eq!((news(4_000), news(5_000)), (RequestStage::Urgent, RequestStage::Late));
        assert!(RequestStage::New < RequestStage::Urgent && RequestStage::Urgent < RequestStage::Late);
    }
}
