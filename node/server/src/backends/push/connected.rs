//! Finds the devices on which users are connected and awake, on all nodes. Messages that are read there need no notification.

use std::collections::{BTreeSet, HashMap, HashSet};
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
    Ask {
        number: u64,
        app: AppId,
        users: Vec<UserId>,
    },
    /// Retired. It keeps the number of the following variant.
    Answer {
        number: u64,
        devices: UserDevices,
    },
    /// The answer names further nodes to ask.
    AnswerWithNodes {
        number: u64,
        devices: UserDevices,
        nodes: BTreeSet<NodeId>,
    },
}

/// Clones share their state.
#[derive(Clone)]
pub(crate) struct ConnectedDevices(Arc<ConnectedInner>);

struct ConnectedInner {
    sessions: SessionRegistry,
    cluster: StartedCluster,
    pending_calls: Questions<(UserDevices, Option<BTreeSet<NodeId>>)>,
}

impl ConnectedDevices {
    pub(crate) fn new(sessions: SessionRegistry, cluster: StartedCluster) -> Self {
        Self(Arc::new(ConnectedInner { sessions, cluster, pending_calls: Questions::default() }))
    }

    /// Returns the connected devices of these users, as far as nodes respond in time.
    pub(crate) async fn devices_of(&self, app: &AppId, users: &[UserId]) -> HashMap<UserId, HashSet<DeviceId>> {
        let mut devices: HashMap<UserId, HashSet<DeviceId>> = HashMap::new();
        let Some(cluster) = self.0.cluster.get() else { return devices };
        let all = || cluster.reached().into_iter().map(|(node, _)| node).collect::<BTreeSet<_>>();
        let mut next = cluster.possible_listeners(app, users);
        let mut asked = BTreeSet::from([cluster.node()]);
        let mut found = self.0.sessions.devices_of(app, users);
        while !next.is_subset(&asked) {
            let requests = next.iter().copied().filter(|node| asked.insert(*node)).map(|node| {
                let ask = |number| PushMessage::Ask { number, app: app.clone(), users: users.to_vec() };
                let send = move |number| cluster.send_message(node, Topic::Push.encode(&ask(number)));
                self.0.pending_calls.ask(node, ANSWER_TIMEOUT, send)
            });
            for (devices, nodes) in join_all(requests).await.into_iter().map(Result::unwrap_or_default) {
                found.extend(devices);
                // A node that does not answer may have been the only one to know them.
                next.extend(nodes.unwrap_or_else(all));
            }
        }
        for (user, device) in found {
            devices.entry(user).or_default().insert(device);
        }
        devices
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: PushMessage) {
        match message {
            PushMessage::Answer { .. } => {}
            PushMessage::AnswerWithNodes { number, devices, nodes } => {
                self.0.pending_calls.answered(from, number, (devices, Some(nodes)));
            }
            PushMessage::Ask { number, app, users } => {
                let Some(cluster) = self.0.cluster.get() else { return };
                let devices = self.0.sessions.devices_of(&app, &users);
                let answer =
                    PushMessage::AnswerWithNodes { number, devices, nodes: cluster.possible_listeners(&app, &users) };
                // Ignore errors: the caller has a timeout.
                let _ = cluster.send_message(from, Topic::Push.encode(&answer));
            }
        }
    }
}
