//! Finds survivors whose histories contradict each other. A rescue must not mix them, or choose one by itself.

use chat::ids::{NodeId, ShardId};
use chat::state::query;
use cluster::StoppedShard;
use storage::StorageError;

use super::survivor::Survivor;

/// Survivors that can be rescued together.
#[derive(Debug)]
pub(crate) struct SurvivingHistory {
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) last_ms: Option<u64>,
}

/// Each survivor is in the first history with which it agrees.
pub(super) fn find(survivors: &[Survivor], shards: u16) -> Result<Vec<SurvivingHistory>, StorageError> {
    let mut groups: Vec<Vec<&Survivor>> = Vec::new();
    'survivors: for survivor in survivors {
        for group in &mut groups {
            let conflicts = group.iter().map(|other| contradict(survivor, other, shards));
            if !conflicts.collect::<Result<Vec<_>, _>>()?.contains(&true) {
                group.push(survivor);
                continue 'survivors;
            }
        }
        groups.push(vec![survivor]);
    }
    let last_ms = |survivor: &&Survivor| {
        let of_shard = |shard| StoppedShard::open(&survivor.engine, shard).ok()?.last_time_ms(shard);
        (0..=shards).map(ShardId).filter_map(of_shard).max()
    };
    let describe = |group: Vec<&Survivor>| SurvivingHistory {
        nodes: group.iter().map(|survivor| survivor.config.node.id).collect(),
        last_ms: group.iter().filter_map(last_ms).max(),
    };
    Ok(groups.into_iter().map(describe).collect())
}

fn contradict(one: &Survivor, other: &Survivor, shards: u16) -> Result<bool, StorageError> {
    let founded_ms = |survivor: &Survivor| {
        let meta = StoppedShard::open(&survivor.engine, ShardId::META)?.view();
        Ok::<_, StorageError>(query::cluster_settings(&meta)?.map(|settings| settings.founded_ms))
    };
    if founded_ms(one)?.zip(founded_ms(other)?).is_some_and(|(one, other)| one != other) {
        return Ok(true);
    }
    for shard in (0..=shards).map(ShardId) {
        if StoppedShard::open(&one.engine, shard)?.contradicts(&StoppedShard::open(&other.engine, shard)?)? {
            return Ok(true);
        }
    }
    Ok(false)
}
