//! Webhooks: the nodes that lead an app's conversations send the events to the app's backend.
//!
//! - `receiver`: sends events to one webhook. `selection`: the events that it gets.
//! - `service`: administration. `secrets`: signing secrets.

mod receiver;
mod secrets;
mod selection;
pub mod service;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chat::access::AccessKind;
use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command};
use chat::ids::{AppId, KeyId, ShardId};
use chat::limits;
use chat::state::query;
use chat::state::record::Webhook;
use chat::webhook::{WebhookCommand, WebhookOff, WebhookOptions};
use cluster::jobs::{Job, QuietShards};
use cluster::{Cluster, ShardView};
use node_base::config::host_in_url;
use node_base::net::outbound::Outbound;
use security::SecurityLog;
use security::backend_reads::{BackendReader, BackendReaderKind};
use storage::{StorageError, WordSealer};
use tokio::task::JoinHandle;

use crate::backends::app_events::{AppEvent, AppEvents, EventNotifier};
use crate::backends::consumers::{Consumer, FollowEnd};
use crate::messaging::usage::LastUses;
use crate::people::notify::Notifier;
use receiver::WebhookReceiver;

/// Interval at which consumers learn of the shards' positions, and deliveries that have ended begin again.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Parts of the node that webhooks use.
pub(crate) struct WebhookParts {
    pub(crate) cluster: Cluster,
    pub(crate) events: AppEvents,
    pub(crate) event_notifier: EventNotifier,
    pub(crate) outbound: Outbound,
    pub(crate) security: SecurityLog,
    pub(crate) teller: Notifier,
    pub(crate) sealer: WordSealer,
    pub(crate) last_uses: LastUses,
}

/// Clones share their state.
#[derive(Clone)]
pub struct WebhookService(Arc<WebhookInner>);

struct WebhookInner {
    cluster: Cluster,
    events: AppEvents,
    event_notifier: EventNotifier,
    outbound: Outbound,
    security: SecurityLog,
    teller: Notifier,
    sealer: WordSealer,
    last_uses: LastUses,
}

impl WebhookService {
    pub(crate) fn new(parts: WebhookParts) -> Self {
        let WebhookParts { cluster, events, event_notifier, outbound, security, teller, sealer, last_uses } = parts;
        Self(Arc::new(WebhookInner { cluster, events, event_notifier, outbound, security, teller, sealer, last_uses }))
    }

    /// Runs as long as the node, on its own thread, because it reads this node's replicas from disk.
    pub(crate) async fn run(self) {
        let mut timer = self.0.cluster.jobs().on_change(Job::Webhooks, CHECK_INTERVAL);
        let mut running: HashMap<(AppId, KeyId), JoinHandle<()>> = HashMap::new();
        let mut quiet = QuietShards::default();
        loop {
            let mut round = timer.next().await;
            self.0.event_notifier.check_shards(&self.0.cluster);
            let before = running.len();
            running.retain(|_, runner| !runner.is_finished());
            if running.len() < before {
                quiet.clear();
            }
            let start_all = || {
                for (app, id, webhook) in self.all_webhooks()?.into_iter().filter(|(.., webhook)| webhook.off.is_none())
                {
                    running
                        .entry((app.clone(), id.clone()))
                        .or_insert_with(|| actix::spawn(self.clone().deliver(app, id, webhook)));
                }
                Ok::<_, StorageError>(())
            };
            if !self.0.cluster.is_closed()
                && let Err(error) = quiet.read_if_moved(&self.0.cluster, ShardId::META, start_all)
            {
                round.fail(&error);
                tracing::debug!(%error, "cannot read the webhooks, will retry");
            }
        }
    }

    /// Called before the event is sent.
    async fn count_text(&self, app: &AppId, id: &KeyId, event: &AppEvent) {
        self.0.last_uses.note(app, AccessKind::Webhook, id.as_str());
        if let Some(author) = event.author_of_text() {
            let reader = BackendReader { kind: BackendReaderKind::Webhook, app: app.clone(), id: id.clone() };
            self.0.security.backend_reads().count_text(reader, author).await;
        }
    }

    pub(crate) fn outbound(&self) -> &Outbound {
        &self.0.outbound
    }

    /// The addresses of all webhooks that are enabled.
    pub(crate) fn active(&self) -> Vec<(AppId, KeyId, String)> {
        let all = self.all_webhooks().unwrap_or_default();
        let enabled = all.into_iter().filter(|(.., webhook)| webhook.off.is_none());
        enabled.map(|(app, id, webhook)| (app, id, webhook.url)).collect()
    }

    fn meta(&self) -> Option<ShardView> {
        self.0.cluster.view(ShardId::META)
    }

    fn all_webhooks(&self) -> Result<Vec<(AppId, KeyId, Webhook)>, StorageError> {
        let Some(meta) = self.meta() else { return Ok(Vec::new()) };
        let mut all = Vec::new();
        for (app, _) in query::apps(&meta, limits::APPS)? {
            all.extend(query::webhooks(&meta, &app)?.into_iter().map(|(id, webhook)| (app.clone(), id, webhook)));
        }
        Ok(all)
    }

    fn webhook(&self, app: &AppId, id: &KeyId) -> Option<Webhook> {
        query::webhook(&self.meta()?, app, id).ok()?
    }

    fn options(&self, app: &AppId, id: &KeyId) -> Result<WebhookOptions, StorageError> {
        self.meta().map_or(Ok(WebhookOptions::default()), |meta| query::webhook_options(&meta, app, id))
    }

    /// Calls a webhook until it is switched off, changed or removed.
    async fn deliver(self, app: AppId, id: KeyId, webhook: Webhook) {
        let url = webhook.url.clone();
        let Some(receiver) = WebhookReceiver::new(self.clone(), app.clone(), id.clone(), webhook) else { return };
        let consumer = Consumer::new(self.0.cluster.clone(), self.0.event_notifier.clone(), app.clone(), id.clone());
        match consumer.run(&receiver).await {
            // The former address has no say about the new one.
            _ if self.webhook(&app, &id).is_some_and(|now| now.url != url) => {}
            FollowEnd::Inactive => {}
            FollowEnd::Gone => self.switch_off(&app, &id, &url, WebhookOff::Gone).await,
            FollowEnd::Failing => self.switch_off(&app, &id, &url, WebhookOff::Failing).await,
        }
    }

    /// Disables the webhook until an operator enables it again, and sends a notice.
    async fn switch_off(&self, app: &AppId, id: &KeyId, url: &str, why: WebhookOff) {
        tracing::warn!(event = "webhook_off", %app, webhook = %id, ?why, "webhook disabled");
        let command = AppCommand::Webhook { id: id.clone(), command: WebhookCommand::Switch { off: Some(why) } };
        let command = Command::Cluster(ClusterCommand::App { app: app.clone(), command });
        match self.0.cluster.submit(ShardId::META, command).await {
            Ok(_) => self.0.teller.notify_webhook_disabled(app, id, host_in_url(url)).await,
            Err(error) => tracing::warn!(%app, webhook = %id, %error, "cannot disable the webhook, will retry"),
        }
    }
}
