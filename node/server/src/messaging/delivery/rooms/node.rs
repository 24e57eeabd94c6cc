//! The rooms that any worker of this node watches. It wakes the workers when a room changes, and exchanges the counts
//! with other nodes.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chat::app::deleted_user;
use chat::event::{Committed, SequencedEvent};
use chat::ids::ConversationId;
use chat::limits;
use cluster::{Cluster, Listening};
use parking_lot::{Mutex, RwLock};
use tokio::sync::watch;

use super::counts::{CountsReport, RoomCounts};
use super::read::RoomKey;
use crate::keys_gone::{KeyDependent, KeysGone};
use crate::peers::{PeerMessages, Topic};

/// The part of a room that all workers share.
pub(super) struct SharedRoom {
    /// It is marked as changed when the room has to be read. Its value counts the destructions of users' keys.
    pub(super) changes: watch::Sender<u64>,
    pub(super) counts: Mutex<RoomCounts>,
    _subscription: Listening,
}

#[derive(Clone, Default)]
pub(crate) struct NodeRooms(Arc<RwLock<HashMap<RoomKey, Arc<SharedRoom>>>>);

impl NodeRooms {
    pub(super) fn open(&self, cluster: &Cluster, key: &RoomKey) -> Arc<SharedRoom> {
        // Applying an entry waits for the lock, so the subscription is made outside of it.
        let _subscription = cluster.listen_for_conversation(&key.app, &key.group.into(), &deleted_user());
        let new = Arc::new(SharedRoom { changes: watch::Sender::new(0), counts: Mutex::default(), _subscription });
        let mut rooms = self.0.write();
        rooms.entry(key.clone()).or_insert_with(|| new.clone()).clone()
    }

    pub(crate) fn on_applied(&self, events: &[Committed]) {
        let rooms = self.0.read();
        if rooms.is_empty() {
            return;
        }
        for event in events {
            if let Committed::Sequenced(SequencedEvent { app, conversation: ConversationId::Group(group), .. }) = event
                && let Some(room) = rooms.get(&RoomKey { app: app.clone(), group: *group })
            {
                room.changes.send_modify(|_| {});
            }
        }
    }

    /// The node has missed events.
    pub(crate) fn on_gap(&self) {
        self.0.read().values().for_each(|room| room.changes.send_modify(|_| {}));
    }

    pub(crate) fn register(&self, peers: &mut PeerMessages) {
        let this = self.clone();
        peers.on(Topic::LiveCounts, move |from, reports: Vec<(RoomKey, CountsReport)>| {
            let rooms = this.0.read();
            for (key, report) in reports {
                if let Some(room) = rooms.get(&key) {
                    room.counts.lock().merge(from, report);
                }
            }
        });
    }

    /// Runs as long as the node. Only a live room has a report, so all nodes know the topic.
    pub(crate) async fn exchange_counts(self, cluster: Cluster) {
        loop {
            tokio::time::sleep(Duration::from_millis(limits::LIVE_COUNTS_MS)).await;
            for report in self.tick() {
                let (RoomKey { app, group }, _) = &report;
                // The next report replaces a lost one.
                cluster.send_to_listeners(app, &(*group).into(), Topic::LiveCounts.encode(&vec![&report]));
            }
        }
    }

    /// Collects the reports, and forgets rooms that have neither a report nor a worker.
    fn tick(&self) -> Vec<(RoomKey, CountsReport)> {
        let mut reports = Vec::new();
        let is_unused = |key: &RoomKey, room: &mut Arc<SharedRoom>| {
            let Some(report) = room.counts.lock().tick() else { return Arc::strong_count(room) == 1 };
            reports.push((key.clone(), report));
            false
        };
        // Their subscriptions end after the lock is released.
        let _unused: Vec<_> = self.0.write().extract_if(is_unused).collect();
        reports
    }
}

impl KeyDependent for NodeRooms {
    fn on_keys_gone(&self, _: &KeysGone<'_>) {
        self.0.read().values().for_each(|room| room.changes.send_modify(|erasures| *erasures += 1));
    }
}
