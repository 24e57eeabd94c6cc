//! openraft alone: all replicas share one thread, keep their logs in memory and call each other directly. Entries are
//! neither copied nor decoded.

mod network;
mod store;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::try_join_all;
use openraft::{Config, ServerState, SnapshotPolicy};

use crate::load::{Load, REPLICAS};
use crate::usage::Usage;
use network::DirectNetwork;
use store::{EmptyStateMachine, MemoryLog, Payload, Raft};

/// Long enough for the leader's lease to outlast any pause, because no heartbeats are sent.
const TIMEOUT: Duration = Duration::from_secs(600);

pub(crate) fn measure(load: Load) -> anyhow::Result<Usage> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let leaders = try_join_all((0..load.shards()).map(|_| start_shard())).await?;
        let entry = Payload(Bytes::from(load.entry()));
        let before = Usage::now()?;
        for _ in 0..load.rounds() {
            try_join_all(leaders.iter().map(|leader| leader.client_write(entry.clone()))).await?;
        }
        before.elapsed()
    })
}

/// Starts the replicas of a shard and returns their leader.
async fn start_shard() -> anyhow::Result<Raft> {
    let timeout_ms = TIMEOUT.as_millis() as u64;
    let config = Config {
        enable_tick: false,
        enable_elect: false,
        heartbeat_interval: timeout_ms / 2,
        election_timeout_min: timeout_ms,
        election_timeout_max: timeout_ms + 1,
        snapshot_policy: SnapshotPolicy::Never,
        ..Config::default()
    };
    let config = Arc::new(config.validate()?);
    let network = DirectNetwork::default();
    for node in 0..REPLICAS {
        network.add(Raft::new(node, config.clone(), network.clone(), MemoryLog::default(), EmptyStateMachine).await?);
    }
    let leader = network.replica(0);
    leader.initialize((0..REPLICAS).collect::<BTreeSet<_>>()).await?;
    let waiting = leader.wait(Some(TIMEOUT));
    waiting.metrics(|now| now.state == ServerState::Leader && now.last_applied.is_some(), "a first entry").await?;
    Ok(leader)
}
