//! Finds the devices on which users are connected and awake, on all nodes. Messages that are read there need no notification.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, DeviceId, NodeId, UserId};
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_base::started_cluster::StartedCluster;
use serde::{Deserialize, Serialize};

use crate::messaging::directory::SessionRegistry;
use crate::peers::Topic;

/// Slower nodes are skipped: an unnecessary notification is better than a late one.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(300);

type UserDevices = Vec<(UserId, DeviceId)>;

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum PushMessage {
    Ask { number: u64, app: AppId, users: Vec<UserId> },
    Answer { number: u64, devices: UserDevices },
}

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct ConnectedDevices(Arc<ConnectedInner>);

struct ConnectedInner {
    sessions: SessionRegistry,
    cluster: StartedCluster,
    pending_calls: Questions<UserDevices>,
}

impl ConnectedDevices {
    pub(crate) fn new(sessions: SessionRegistry, cluster: StartedCluster) -> Self {
        Self(Arc::new(ConnectedInner { sessions, cluster, pending_calls: Questions::default() }))
    }

    /// Returns the connected devices of these users, as far as nodes respond in time.
    pub(crate) async fn devices_of(&self, app: &AppId, users: &[UserId]) -> HashMap<UserId, HashSet<DeviceId>> {
        let mut devices: HashMap<UserId, HashSet<DeviceId>> = HashMap::new();
        let Some(cluster) = self.0.cluster.get() else { return devices };
        let others = cluster.reached().into_iter().filter(|(node, reached)| *reached && *node != cluster.node());
        let requests = others.map(|(node, _)| {
            let ask = |number| PushMessage::Ask { number, app: app.clone(), users: users.to_vec() };
            self.0
                .pending_calls
                .ask(node, ANSWER_TIMEOUT, move |number| cluster.send_message(node, Topic::Push.encode(&ask(number))))
        });
        let answers = join_all(requests).await.into_iter().filter_map(Result::ok).flatten();
        for (user, device) in answers.chain(self.0.sessions.devices_of(app, users)) {
            devices.entry(user).or_default().insert(device);
        }
        devices
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: PushMessage) {
        match message {
            PushMessage::Answer { number, devices } => self.0.pending_calls.answered(from, number, devices),
            PushMessage::Ask { number, app, users } => {
                let devices = self.0.sessions.devices_of(&app, &users);
                if let Some(cluster) = self.0.cluster.get() {
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(from, Topic::Push.encode(&PushMessage::Answer { number, devices }));
                }
            }
        }
    }
}
