//! Repairs damaged data from the other members while the node serves clients (ADR 16). One task per replica
//! handles the damage that its `Health` reports. A log record is replaced by another member's, a part of a segment by the
//! same keys, a state by a copy from another replica that agrees with the rest, and metadata is written again from memory.

use std::sync::Arc;
use std::time::Duration;

use chat::limits::REPAIR_RETRY_MS;
use storage::Damage;
use tokio::time::sleep;

use super::{segment_repair, state_rebuild};
use crate::context::ClusterInner;
use crate::replica::Replica;
use crate::storage_work::blocking;

/// The pause after a failure doubles from the first to the longest. New damage, a scrub, or a node that returns ends it.
const FIRST_PAUSE: Duration = Duration::from_millis(REPAIR_RETRY_MS);
const LONGEST_PAUSE: Duration = Duration::from_secs(300);
/// Indexes behind a repaired record that are checked.
const NEIGHBOURS: u64 = 512;

/// Repairs the damage of one replica until the node stops.
pub(crate) async fn run(inner: Arc<ClusterInner>, replica: Arc<Replica>) {
    let mut member_changes = inner.member_changes.subscribe();
    loop {
        replica.health.wait_damaged().await;
        let mut pause = FIRST_PAUSE;
        while let Some(damage) = replica.health.next_damage() {
            let Err(why) = repair(&inner, &replica, damage).await else {
                replica.health.repaired(damage);
                continue;
            };
            let is_hopeless = damage == Damage::Database || replica.is_only_voter(inner.node);
            replica.health.failed(damage, &why, is_hopeless);
            pause = tokio::select! {
                () = sleep(pause) => LONGEST_PAUSE.min(2 * pause),
                () = replica.health.wait_damaged() => FIRST_PAUSE,
                _ = member_changes.changed() => FIRST_PAUSE,
            };
        }
    }
}

async fn repair(inner: &Arc<ClusterInner>, replica: &Replica, damage: Damage) -> Result<(), String> {
    let state = replica.state.clone();
    match damage {
        Damage::Log { index } => {
            replica.log_repair.repair(index).await.map_err(|error| error.to_string())?;
            // Damaged records are often neighbours. Reading them reports the next ones before a client does.
            let next_known = replica.health.damaged_records(index + NEIGHBOURS).split_off(&(index + 1)).pop_first();
            let log = replica.log.clone();
            let neighbours = index + 1..next_known.unwrap_or(index + NEIGHBOURS + 1);
            drop(tokio::task::spawn_blocking(move || neighbours.for_each(|later| drop(log.get(later)))).await);
            Ok(())
        }
        Damage::Segment { id } => segment_repair::repair(inner, replica, id).await.map_err(|error| error.to_string()),
        Damage::State => state_rebuild::rebuild(inner, replica).await.map_err(|error| error.to_string()),
        Damage::Meta => blocking(move || state.rewrite_meta()).await.map_err(|error| error.to_string()),
        Damage::Database => blocking(move || state.check_pages()).await.map_err(|error| error.to_string()),
    }
}
