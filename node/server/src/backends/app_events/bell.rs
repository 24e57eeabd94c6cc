//! Wakes consumers when an app has new events. For shards with a replica here this happens as log entries are applied,
//! for other shards as their leaders report it ([`super::reports`]).

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use chat::event::{Committed, SequencedEvent};
use chat::ids::{AppId, NodeId, ShardId};
use cluster::Cluster;
use node_base::started_cluster::StartedCluster;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, watch};

use super::reports::FeedReports;

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct EventNotifier {
    listeners: Arc<RwLock<HashMap<AppId, Vec<Arc<PendingShards>>>>>,
    pub(super) reports: Arc<FeedReports>,
    /// The position and the leader of each shard.
    positions: Arc<watch::Sender<Vec<ShardPosition>>>,
}

type ShardPosition = (Option<u64>, Option<NodeId>);

/// Shards with new events since the listener last took them.
#[derive(Default)]
struct PendingShards {
    shards: Mutex<BTreeSet<ShardId>>,
    changed: Notify,
}

/// Waits for new events of one app.
pub(crate) struct EventListener {
    notifier: EventNotifier,
    app: AppId,
    pending: Arc<PendingShards>,
}

impl EventNotifier {
    pub(crate) fn new(cluster: StartedCluster) -> Self {
        Self { listeners: Arc::default(), reports: Arc::new(FeedReports::new(cluster)), positions: Arc::default() }
    }

    /// Wakes the idle consumers if a log has moved, or a shard has another leader. One look serves all of them.
    pub(crate) fn check_shards(&self, cluster: &Cluster) {
        let mut now: Vec<_> =
            (0..=cluster.shards()).map(ShardId).map(|it| (cluster.applied(it), cluster.leader(it))).collect();
        self.positions.send_if_modified(|known| {
            std::mem::swap(known, &mut now);
            *known != now
        });
    }

    pub(crate) fn watch_shards(&self) -> watch::Receiver<Vec<ShardPosition>> {
        self.positions.subscribe()
    }

    /// Called while entries are applied, so it must not wait.
    pub(crate) fn on_applied(&self, shard: ShardId, events: &[Committed]) {
        let listeners = self.listeners.read();
        if listeners.is_empty() {
            return;
        }
        // Consecutive events are mostly of the same app.
        let mut last = None;
        for event in events {
            let (Committed::Sequenced(SequencedEvent { app, .. }) | Committed::AccountChanged { app, .. }) = event
            else {
                continue;
            };
            if last != Some(app) {
                listeners.get(app).into_iter().flatten().for_each(|listener| listener.add([shard]));
                last = Some(app);
            }
        }
    }

    /// The shard has a new leader: there may be events that no node has reported.
    pub(crate) fn on_leader_change(&self, shard: ShardId) {
        // The metadata shard has no conversations.
        if shard != ShardId::META {
            self.listeners.read().values().flatten().for_each(|listener| listener.add([shard]));
        }
    }

    pub(super) fn notify(&self, app: &AppId, shards: &[ShardId]) {
        let listeners = self.listeners.read();
        listeners.get(app).into_iter().flatten().for_each(|listener| listener.add(shards.iter().copied()));
    }

    /// Starts to listen for new events of the app.
    pub(crate) fn listen(&self, app: &AppId) -> EventListener {
        let pending = Arc::<PendingShards>::default();
        self.listeners.write().entry(app.clone()).or_default().push(pending.clone());
        EventListener { notifier: self.clone(), app: app.clone(), pending }
    }
}

impl PendingShards {
    fn add(&self, shards: impl IntoIterator<Item = ShardId>) {
        self.shards.lock().extend(shards);
        self.changed.notify_one();
    }
}

impl EventListener {
    /// Returns as soon as there is something for [`Self::take_shards`].
    pub(crate) async fn wait(&self) {
        while self.pending.shards.lock().is_empty() {
            self.pending.changed.notified().await;
        }
    }

    /// Returns the shards with new events since the last call.
    pub(crate) fn take_shards(&self) -> BTreeSet<ShardId> {
        std::mem::take(&mut self.pending.shards.lock())
    }
}

impl Drop for EventListener {
    fn drop(&mut self) {
        let mut listeners = self.notifier.listeners.write();
        if let Some(of_app) = listeners.get_mut(&self.app) {
            of_app.retain(|listener| !Arc::ptr_eq(listener, &self.pending));
            if of_app.is_empty() {
                listeners.remove(&self.app);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::event::Event;
    use chat::ids::{ConversationId, UserId};
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn it_rings_for_the_app_in_whose_conversations_something_happens_until_that_is_taken() {
        let bell = EventNotifier::new(StartedCluster::default());
        let app = |name: &str| AppId::new(name).unwrap();
        let alice = UserId::new("alice").unwrap();
        let left = |name: &str| {
            let conversation = ConversationId::private(alice.clone(), alice.clone());
            let event = Event::Left { user: alice.clone() };
            Committed::Sequenced(SequencedEvent { app: app(name), conversation, seq: 1, time_ms: 0, event })
        };
        let main = bell.listen(&app("main"));
        let shop = bell.listen(&app("shop"));
        bell.on_applied(ShardId(3), &[left("main"), left("main"), left("other")]);
        bell.on_applied(ShardId(1), &[left("main"), left("shop")]);
        bell.on_applied(ShardId(2), &[Committed::AppFrozen { app: app("main") }]);
        assert!(main.wait().now_or_never().is_some() && main.wait().now_or_never().is_some(), "nothing is taken yet");
        assert_eq!((main.take_shards(), shop.take_shards()), ([ShardId(1), ShardId(3)].into(), [ShardId(1)].into()));
        assert!(main.wait().now_or_never().is_none());
        bell.on_leader_change(ShardId(4));
        assert_eq!(main.take_shards(), [ShardId(4)].into());
        drop((main, shop));
        assert!(bell.listeners.read().is_empty());
    }
}
