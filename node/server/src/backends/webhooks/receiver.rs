//! Sends events to one webhook.

use bytes::Bytes;
use chat::feed::FeedItem;
use chat::ids::{AppId, KeyId};
use chat::state::record::Webhook;
use node_base::clock::unix_ms;
use node_base::config::host_in_url;
use node_base::net::outbound::signing::{SigningKey, signed_headers};
use reqwest::StatusCode;

use super::selection::EventSelection;
use super::{WebhookService, secrets};
use crate::backends::app_events::{AppEvent, ItemEvents};
use crate::backends::consumers::{EventSink, JobFailure, JobResult};

/// Events in one read, and before it is another conversation's turn.
const EVENTS_PER_READ: usize = 16;
const EVENTS_PER_JOB: u64 = 64;

pub(super) struct WebhookReceiver {
    service: WebhookService,
    app: AppId,
    id: KeyId,
    webhook: Webhook,
    selection: EventSelection,
    keys: Vec<SigningKey>,
}

impl WebhookReceiver {
    /// Returns `None` if the webhook has no valid key, or cannot be read.
    pub(super) fn new(service: WebhookService, app: AppId, id: KeyId, webhook: Webhook) -> Option<Self> {
        let keys = secrets::open(&service.0.sealer, &webhook, unix_ms());
        if keys.is_empty() {
            tracing::error!(event = "webhook_without_key", %app, webhook = %id, "cannot decrypt the webhook's secret");
            return None;
        }
        let selection = EventSelection::new(&webhook, service.options(&app, &id).ok()?);
        Some(Self { service, app, id, webhook, selection, keys })
    }

    async fn send(&self, event: &AppEvent) -> Result<(), JobFailure> {
        let url = &self.webhook.url;
        let body = Bytes::from(serde_json::to_vec(event).expect("an event serializes"));
        let headers = signed_headers(&self.keys, &event.id, unix_ms(), &body);
        let job_failure = |why| JobFailure { reason: why, retry_after_ms: 0, is_gone: false };
        let response = self
            .service
            .0
            .outbound
            .for_app(&self.app)
            .post(url, headers, body)
            .await
            .map_err(|failure| job_failure(failure.reason))?;
        response.check_status(host_in_url(url)).map_err(|failure| JobFailure {
            reason: failure.reason,
            retry_after_ms: response.retry_after.map_or(0, |pause| pause.as_millis().try_into().unwrap_or(u64::MAX)),
            is_gone: response.status == StatusCode::GONE,
        })
    }
}

impl EventSink for WebhookReceiver {
    async fn deliver(&self, item: &FeedItem) -> JobResult {
        let last = item.last.min(item.first + EVENTS_PER_JOB - 1);
        let mut next = item.first;
        while next <= last {
            let part = FeedItem { conversation: item.conversation.clone(), first: next, last };
            let read = self.service.0.events.gather_item(&self.app, &part, EVENTS_PER_READ, self.webhook.texts).await;
            let read = read.map_err(|error| format!("cannot read the events: {error}"));
            let read = read.and_then(|read| match read.next > next {
                true => Ok(read),
                false => Err("the queried node does not have the events yet".to_owned()),
            });
            let ItemEvents { events, next: rest } = match read {
                Ok(read) => read,
                Err(why) => {
                    return JobResult {
                        next,
                        failure: Some(JobFailure { reason: why, retry_after_ms: 0, is_gone: false }),
                    };
                }
            };
            for event in events.iter().filter(|event| self.selection.includes(event)) {
                self.service.count_text(&self.app, &self.id, event).await;
                if let Err(failure) = self.send(event).await {
                    return JobResult { next: event.seq(), failure: Some(failure) };
                }
            }
            next = rest;
        }
        JobResult { next, failure: None }
    }

    /// An expired secret stays in the record until the webhook changes.
    fn is_active(&self) -> bool {
        self.service.webhook(&self.app, &self.id).as_ref() == Some(&self.webhook)
    }
}
