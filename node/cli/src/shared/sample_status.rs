//! A node's status for tests, which name only the fields that matter to them.

use cluster::PeerStatus;
use node_control::status::{NodeStatus, StorageStatus};
use serde_json::{Value, json};

pub(crate) fn sample_status(mut given: Value) -> NodeStatus {
    fill(&mut given["storage"], &json!(StorageStatus::default()));
    let peer = json!(PeerStatus::default());
    given["peers"].as_array_mut().into_iter().flatten().for_each(|given| fill(given, &peer));
    let shard = json!({
        "takes_writes": true, "held": true, "voters": [], "learners": [], "purged": 0, "snapshots": 0, "lag": [],
        "integrity": cluster::Integrity::default(),
    });
    given["shards"].as_array_mut().into_iter().flatten().for_each(|given| fill(given, &shard));
    fill(&mut given, &json!(idle_node()));
    serde_json::from_value(given).expect("the test names the other fields of a shard")
}

fn fill(given: &mut Value, defaults: &Value) {
    for (name, value) in defaults.as_object().into_iter().flatten() {
        if given.get(name).is_none() {
            given[name] = value.clone();
        }
    }
}

fn idle_node() -> NodeStatus {
    NodeStatus {
        version: String::new(),
        uptime_ms: 0,
        sessions: 0,
        draining: false,
        closed: None,
        storage: StorageStatus::default(),
        presence: Default::default(),
        passwords: Default::default(),
        files: Default::default(),
        shared_address: None,
        authorities: Vec::new(),
        restore: Default::default(),
        audit_logs: Default::default(),
        bucket_error: None,
        settings: Default::default(),
        jobs: Vec::new(),
        cluster: cluster::ClusterStatus {
            cluster: String::new(),
            node: 1,
            level: chat::level::NEWEST,
            supported: chat::level::NEWEST,
            copies: 3,
            peers: Vec::new(),
            shards: Vec::new(),
            scrub: Default::default(),
            clock: Default::default(),
            recovery: None,
        },
    }
}
