//! Repairs damaged data from the other members while the node serves clients (ADR 16). One task per replica
//! handles the damage that its `Health` reports. A log record is replaced by another member's, a state by a copy from
//! another replica that agrees with the rest, and metadata is written again from memory.

use std::sync::Arc;
use std::time::Duration;

use chat::limits::REPAIR_RETRY_MS;
use storage::{Damage, StorageError};

use super::state_rebuild;
use crate::context::ClusterInner;
use crate::replica::Replica;

const RETRY: Duration = Duration::from_millis(REPAIR_RETRY_MS);
/// Indexes behind a repaired record that are checked.
const NEIGHBOURS: u64 = 512;

/// Repairs the damage of one replica until the node stops.
pub(crate) async fn run(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    loop {
        replica.health.wait_damaged().await;
        while let Some(damage) = replica.health.next_damage() {
            match repair(&inner, &replica, damage).await {
                Ok(()) => replica.health.repaired(damage),
                Err(why) => {
                    replica.health.failed(damage, why);
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
    }
}

async fn repair(inner: &Arc<ClusterInner>, replica: &Replica, damage: Damage) -> Result<(), String> {
    match damage {
        Damage::Log { index } => {
            replica.log_repair.repair(index).await.map_err(|error| error.to_string())?;
            // Damaged records are often neighbours. This finds the next ones before a reader does.
            let next_known = replica.health.damaged_records(index + NEIGHBOURS).split_off(&(index + 1)).pop_first();
            let log = replica.log.clone();
            let health = replica.health.clone();
            let check = move || {
                (index + 1..next_known.unwrap_or(index + NEIGHBOURS + 1))
                    .filter_map(|later| log.get(later).err())
                    .for_each(|error| health.report(&error));
                Ok(())
            };
            blocking(replica, check).await.or(Ok(()))
        }
        Damage::State => state_rebuild::rebuild(inner, replica).await.map_err(|error| error.to_string()),
        Damage::Meta => {
            let state = replica.state.clone();
            blocking(replica, move || state.rewrite_meta()).await
        }
    }
}

async fn blocking(
    replica: &Replica,
    work: impl FnOnce() -> Result<(), StorageError> + Send + 'static,
) -> Result<(), String> {
    let done = tokio::task::spawn_blocking(work).await.map_err(|error| error.to_string())?;
    replica.health.check(done).map_err(|error| error.to_string())
}
