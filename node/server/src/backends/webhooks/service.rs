//! Administration of webhooks, for operators and the staff of an app.

use bytes::Bytes;
use chat::app::AppCommand;
use chat::errors::ErrorCode;
use chat::feed::{FeedItem, FeedPosition};
use chat::ids::{AppId, KeyId};
use chat::state::query;
use chat::state::record::{FeedHead, Webhook};
use chat::webhook::{NewWebhook, WebhookCommand, WebhookOptions};
use cluster::ShardView;
use futures_util::future::try_join_all;
use node_base::clock::{rfc3339, unix_ms};
use node_base::config::host_in_url;
use node_base::metadata;
use node_base::net::outbound::signing::{SigningKey, make_secret, signed_headers};
use node_base::net::outbound::{CallFailure, parse};
use node_base::operator_error::OperatorRefusal;
use node_control::webhooks::{
    AddWebhook, CallResult, CreatedWebhook, Delivery, EventOutcome, OffInfo, Replay, WebhookInfo,
};
use serde::Serialize;
use serde_json::json;
use uuid::Uuid;
use zeroize::Zeroizing;

use super::selection::EventSelection;
use super::{WebhookService, secrets};
use crate::backends::app_events::kind::KindFilter;
use crate::backends::app_events::{AppEvent, AppEvents, read_each};
use crate::backends::consumers::{backend_consumer, follow, move_positions, unfollow};
use crate::backends::push::push_consumer;
use crate::messaging::history::HistoryError;
pub use chat::webhook::WebhookOff;

/// Time for which the old secret stays valid after a rotation.
const OLD_SECRET_VALID_MS: u64 = 24 * 3_600 * 1_000;
/// Maximum number of deliveries in a list.
const MAX_DELIVERIES: usize = 50;

impl WebhookService {
    async fn require_webhook(&self, app: &AppId, id: &KeyId) -> Result<Webhook, OperatorRefusal> {
        metadata::read(&self.0.cluster).await?;
        self.webhook(app, id)
            .ok_or_else(|| OperatorRefusal::new(ErrorCode::NoSuchResource, format!("app {app} has no webhook {id}")))
    }

    async fn change(&self, app: &AppId, id: &KeyId, command: WebhookCommand) -> Result<(), OperatorRefusal> {
        let command = AppCommand::Webhook { id: id.clone(), command };
        metadata::change_app(&self.0.cluster, app, command).await
    }

    pub async fn list(&self, app: &AppId) -> Result<Vec<WebhookInfo>, OperatorRefusal> {
        let meta = metadata::read(&self.0.cluster).await?;
        metadata::require_app(&meta, app)?;
        let all = query::webhooks(&meta, app)?;
        try_join_all(all.into_iter().map(|(id, webhook)| self.info(app, id, webhook))).await
    }

    async fn info(&self, app: &AppId, id: KeyId, webhook: Webhook) -> Result<WebhookInfo, OperatorRefusal> {
        let mut waiting = 0;
        let mut failing_since_ms = None;
        for (position, head) in self.progress(app, &id).await?.into_iter().flatten() {
            waiting += head.next.saturating_sub(position.next) + position.behind.len() as u64;
            let failing = position.behind.iter().map(|behind| behind.failing_since_ms).filter(|since_ms| *since_ms > 0);
            failing_since_ms = failing.chain(failing_since_ms).min();
        }
        let Webhook { url, events, texts, created_ms, off, .. } = webhook;
        let off = off.map(|off| OffInfo { since_ms: off.since_ms, why: off.why });
        let own_messages = self.options(app, &id)?.own_messages;
        Ok(WebhookInfo { id, url, events, texts, own_messages, created_ms, off, waiting, failing_since_ms })
    }

    /// Returns the webhook's position in each shard, with the head of the feed there.
    async fn progress(
        &self,
        app: &AppId,
        id: &KeyId,
    ) -> Result<Vec<Option<(FeedPosition, FeedHead)>>, OperatorRefusal> {
        let app = app.clone();
        let id = id.clone();
        let read = self.0.events.gather(move |events| {
            read_each(events.views(), |(_, view)| {
                let position = query::consumer(&view, &app, &id);
                let head = query::feed_head(&view, &app);
                Ok(position?.zip(Some(head?.unwrap_or_default())))
            })
        });
        read.await.map_err(OperatorRefusal::internal)
    }

    /// Adds a webhook, which receives all events that happen after the response.
    pub async fn add(&self, app: &AppId, request: AddWebhook) -> Result<CreatedWebhook, OperatorRefusal> {
        let AddWebhook { id, url, events, texts, own_messages } = request;
        if id == backend_consumer() || id == push_consumer() {
            return Err(OperatorRefusal::invalid("id: this id is reserved"));
        }
        parse(&url).map_err(|why| OperatorRefusal::invalid(format!("url: {why}")))?;
        let events = KindFilter::parse(&events).map_err(OperatorRefusal::invalid)?;
        let secret = new_secret()?;
        let webhook = Box::new(NewWebhook { url, events, texts, secret: secrets::seal(&self.0.sealer, &secret) });
        let command = match own_messages {
            true => WebhookCommand::Add { webhook },
            false => WebhookCommand::AddWith { webhook, options: WebhookOptions { own_messages } },
        };
        self.change(app, &id, command).await?;
        follow(&self.0.cluster, app, &id).await?;
        Ok(CreatedWebhook { id, secret, own_messages })
    }

    /// Creates a new secret. The old one stays valid for another day.
    pub async fn rotate(&self, app: &AppId, id: &KeyId) -> Result<CreatedWebhook, OperatorRefusal> {
        let secret = new_secret()?;
        let sealed = secrets::seal(&self.0.sealer, &secret);
        self.change(app, id, WebhookCommand::Rotate { secret: sealed, keep_ms: OLD_SECRET_VALID_MS }).await?;
        let own_messages = self.options(app, id)?.own_messages;
        Ok(CreatedWebhook { id: id.clone(), secret, own_messages })
    }

    pub async fn switch(&self, app: &AppId, id: &KeyId, on: bool) -> Result<(), OperatorRefusal> {
        if on {
            self.retry_failed(app, id).await?;
        }
        self.change(app, id, WebhookCommand::Switch { off: (!on).then_some(WebhookOff::ByHand) }).await
    }

    /// Events that wait go to the new address at once.
    pub async fn move_to(&self, app: &AppId, id: &KeyId, url: String) -> Result<(), OperatorRefusal> {
        parse(&url).map_err(|why| OperatorRefusal::invalid(format!("url: {why}")))?;
        self.change(app, id, WebhookCommand::Move { url }).await?;
        self.retry_failed(app, id).await
    }

    /// Sends events that have failed so far again, now. Their time limit starts anew.
    async fn retry_failed(&self, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
        let restart = |_: &ShardView, position: &mut FeedPosition| {
            position.behind.iter_mut().for_each(|behind| behind.failing_since_ms = 0);
            Ok(())
        };
        move_positions(&self.0.cluster, app, id, restart).await
    }

    pub async fn remove(&self, app: &AppId, id: &KeyId) -> Result<(), OperatorRefusal> {
        self.change(app, id, WebhookCommand::Remove).await?;
        Ok(unfollow(&self.0.cluster, app, id).await?)
    }

    /// Sends one test event now. If the receiver accepts it, the events that have failed are sent again at once.
    pub async fn test(&self, app: &AppId, id: &KeyId) -> Result<CallResult, OperatorRefusal> {
        let webhook = self.require_webhook(app, id).await?;
        let event = json!({
            "id": format!("evt_{}", Uuid::now_v7().simple()),
            "type": "webhook.test",
            "timestamp": rfc3339(unix_ms()),
            "data": { "app": app, "webhook": id },
        });
        let result = self.call(app, &webhook, event["id"].as_str().unwrap_or_default(), &event).await?;
        if result.taken
            && let Err(error) = self.retry_failed(app, id).await
        {
            tracing::debug!(%app, webhook = %id, %error, "cannot resume a paused webhook");
        }
        Ok(result)
    }

    async fn call(
        &self,
        app: &AppId,
        webhook: &Webhook,
        id: &str,
        event: &impl Serialize,
    ) -> Result<CallResult, OperatorRefusal> {
        let body = Bytes::from(serde_json::to_vec(event).map_err(OperatorRefusal::internal)?);
        let keys: Vec<SigningKey> = secrets::open(&self.0.sealer, webhook, unix_ms());
        let headers = signed_headers(&keys, id, unix_ms(), &body);
        let response = self.0.outbound.for_app(app).post(&webhook.url, headers, body).await;
        let result = response
            .and_then(|answer| answer.check_status(host_in_url(&webhook.url)).map(|()| answer.status.to_string()));
        Ok(match result {
            Ok(answer) => CallResult { taken: true, answer },
            Err(CallFailure { reason: why, .. }) => CallResult { taken: false, answer: why },
        })
    }

    /// Returns the newest events for the webhook, with their delivery states.
    pub async fn deliveries(&self, app: &AppId, id: &KeyId) -> Result<Vec<Delivery>, OperatorRefusal> {
        let webhook = self.require_webhook(app, id).await?;
        let selection = EventSelection::new(&webhook, self.options(app, id)?);
        let created_ms = webhook.created_ms;
        let app = app.clone();
        let id = id.clone();
        let read = self.0.events.gather(move |events| {
            read_each(events.views(), |(_, view)| read_deliveries(events, &view, (&app, &id), &selection))
        });
        let mut deliveries: Vec<Delivery> =
            read.await.map_err(OperatorRefusal::internal)?.into_iter().flatten().collect();
        // Older events were never sent unless an operator asked for them, although the webhook's position is behind them.
        deliveries.retain(|delivery| delivery.time_ms >= created_ms || delivery.state != EventOutcome::Taken);
        deliveries.sort_by_key(|delivery| std::cmp::Reverse((delivery.time_ms, delivery.seq)));
        deliveries.truncate(MAX_DELIVERIES);
        Ok(deliveries)
    }

    /// Sends old events again. A single event is sent at once, and the receiver's response is returned.
    pub async fn replay(&self, app: &AppId, id: &KeyId, replay: Replay) -> Result<CallResult, OperatorRefusal> {
        let webhook = self.require_webhook(app, id).await?;
        match replay {
            Replay::SinceMs(since_ms) => {
                move_positions(&self.0.cluster, app, id, |view, position| {
                    position.next = position.next.min(query::feed_since(view, app, since_ms)?);
                    Ok(())
                })
                .await?;
                Ok(CallResult { taken: true, answer: "the events are sent again".to_owned() })
            }
            Replay::Event { conversation, seq } => {
                let item = FeedItem { conversation, first: seq, last: seq };
                let read =
                    self.0.events.gather_item(app, &item, 1, webhook.texts).await.map_err(OperatorRefusal::internal)?;
                let missing = || OperatorRefusal::new(ErrorCode::EventNotFound, "there is no such event");
                let event: AppEvent = read.events.into_iter().next().ok_or_else(missing)?;
                let options = self.options(app, id)?;
                if EventSelection::new(&webhook, options).leaves_out_as_own(&event) {
                    let message = format!("the app's backend sent this message, and webhook {id} leaves those out");
                    return Err(OperatorRefusal::new(ErrorCode::EventNotFound, message));
                }
                self.count_text(app, id, &event).await;
                self.call(app, &webhook, &event.id, &event).await
            }
        }
    }
}

/// Returns the newest events of one shard that the webhook receives.
fn read_deliveries(
    events: &AppEvents,
    view: &ShardView,
    (app, id): (&AppId, &KeyId),
    selection: &EventSelection,
) -> Result<Vec<Delivery>, HistoryError> {
    let position = query::consumer(view, app, id);
    let head = query::feed_head(view, app);
    let Some(position) = position? else { return Ok(Vec::new()) };
    let from = head?.unwrap_or_default().next.saturating_sub(MAX_DELIVERIES as u64);
    let deliveries = read_each(query::feed(view, app, from, MAX_DELIVERIES)?, |(number, item)| {
        let read = events.read(app, &item, MAX_DELIVERIES, false);
        read.map(|read| {
            let wanted = read.events.iter().filter(|event| selection.includes(event));
            wanted.map(|event| to_delivery(event, number, &position)).collect::<Vec<_>>()
        })
    })?;
    Ok(deliveries.into_iter().flatten().collect())
}

fn to_delivery(event: &AppEvent, number: u64, position: &FeedPosition) -> Delivery {
    let behind = position.behind.iter().find(|behind| behind.conversation == *event.conversation());
    let state = match behind.filter(|behind| event.seq() >= behind.from) {
        Some(behind) if behind.failing_since_ms > 0 => EventOutcome::Failing,
        Some(_) => EventOutcome::Waiting,
        None if number >= position.next => EventOutcome::Waiting,
        None => EventOutcome::Taken,
    };
    Delivery {
        id: event.id.clone(),
        kind: event.kind.to_owned(),
        time_ms: event.time_ms(),
        conversation: event.conversation().clone(),
        seq: event.seq(),
        user: event.account().cloned(),
        state,
    }
}

fn new_secret() -> Result<Zeroizing<String>, OperatorRefusal> {
    make_secret().ok_or_else(|| OperatorRefusal::internal("the system returned no random bytes"))
}
