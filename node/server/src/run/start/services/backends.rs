//! Webhooks, push notifications and broadcasts.

use storage::{BodySealer, WordSealer};

use super::{Replicas, SharedParts};
use crate::backends::app_events::AppEvents;
use crate::backends::broadcasts::Broadcasts;
use crate::backends::push::{AwayLimits, PushNotifier, PushParts};
use crate::backends::webhooks::{WebhookParts, WebhookService};

pub(crate) struct BackendServices {
    pub(crate) webhooks: WebhookService,
    pub(crate) push: PushNotifier,
    pub(crate) broadcasts: Broadcasts,
}

pub(super) fn create(shared: SharedParts<'_>) -> BackendServices {
    let SharedParts { config, stored, replicas, texts, history, notifier } = shared;
    let Replicas { cluster, security, outbound, .. } = replicas;
    let webhooks = WebhookService::new(WebhookParts {
        cluster: cluster.clone(),
        events: AppEvents::new(history.clone()),
        event_notifier: replicas.event_notifier.clone(),
        outbound: outbound.clone(),
        security: security.clone(),
        teller: notifier.clone(),
        last_uses: replicas.usage.last_uses.clone(),
        sealer: WordSealer::new(&stored.keys.cluster),
    });
    let push = PushNotifier::new(PushParts {
        cluster: cluster.clone(),
        events: AppEvents::new(history.clone()),
        event_notifier: replicas.event_notifier.clone(),
        outbound: outbound.clone(),
        texts: texts.clone(),
        sealer: WordSealer::new(&stored.keys.cluster),
        connected: replicas.connected_devices.clone(),
        notified: replicas.notified_users.clone(),
        away_limits: AwayLimits::new(config),
        last_uses: replicas.usage.last_uses.clone(),
    });
    replicas.key_sync.subscribe(push.clone());
    let broadcasts = Broadcasts {
        cluster: cluster.clone(),
        sealer: BodySealer::new(stored.vault.clone()),
        files: replicas.files.clone(),
        history: history.clone(),
        containments: replicas.containments.clone(),
    };
    BackendServices { webhooks, push, broadcasts }
}
