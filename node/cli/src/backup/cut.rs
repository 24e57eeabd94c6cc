//! Cuts all shards at one moment (ADR 136).
//!
//! First every source keeps its shards. Then the leaders are asked how far the shards have come. If none has moved on,
//! the kept shards are exactly what was committed at the instant between the two steps. The pause of writes only makes
//! that likely, so a pause that ends early or misses a node cannot spoil a backup.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use chat::limits::BACKUP_RENEW_MS;
use futures_util::future::{join_all, try_join_all};
use node_control::backups::{CutIndexes, CutSteps};
use node_control::client::{AdminClient, AdminError};
use tokio::time::sleep;
use uuid::Uuid;

/// Number of cuts after which one that is not of one moment is better than no backup.
const CUTS: usize = 5;
/// The time between two cuts, in which the writes that have waited are done.
const INTERVAL: Duration = Duration::from_millis(500);

/// A node, and the shards that are copied from it.
pub(super) struct SourceNode {
    pub(super) node: NodeId,
    pub(super) admin: AdminClient,
    pub(super) shards: BTreeSet<ShardId>,
}

impl SourceNode {
    async fn ask(&self, backup: Uuid, steps: CutSteps) -> Result<CutIndexes, (NodeId, AdminError)> {
        self.admin.cut_shards(&backup, &steps).await.map_err(|error| (self.node, error))
    }

    fn keep(&self) -> CutSteps {
        CutSteps { keep: self.shards.clone(), layered: true, ..CutSteps::default() }
    }

    async fn renew(&self, backup: Uuid) -> Result<bool, (NodeId, AdminError)> {
        self.admin.keeps_cut(&backup).await.map_err(|error| (self.node, error))
    }
}

/// Lets the sources keep their shards. Returns the last entry of each shard if they are of one moment. An error comes
/// with its node.
pub(super) async fn cut_at_one_moment(
    sources: &[SourceNode],
    backup: Uuid,
) -> Result<Option<BTreeMap<ShardId, u64>>, (NodeId, AdminError)> {
    let Some((first, others)) = sources.split_first() else { return Ok(None) };
    // Writes must not pause for a node that is away.
    try_join_all(sources.iter().map(|source| source.renew(backup))).await?;
    for _ in 0..CUTS {
        let mut cut = first.ask(backup, CutSteps { pause: true, finish: others.is_empty(), ..first.keep() }).await?;
        if !others.is_empty() {
            let answers = try_join_all(others.iter().map(|source| source.ask(backup, source.keep()))).await?;
            cut.kept.extend(answers.into_iter().flat_map(|answer| answer.kept));
            cut.committed = first.ask(backup, CutSteps { finish: true, ..CutSteps::default() }).await?.committed;
        }
        if cut.kept == cut.committed {
            return Ok(Some(cut.kept));
        }
        sleep(INTERVAL).await;
    }
    Ok(None)
}

/// Keeps the sources from dropping their shards while others are copied.
pub(super) async fn keep_renewing(sources: &[SourceNode], backup: Uuid) -> Infallible {
    loop {
        sleep(Duration::from_millis(BACKUP_RENEW_MS)).await;
        // A lost cut is noticed when its shard is copied.
        join_all(sources.iter().map(|source| source.renew(backup))).await;
    }
}
