//! Measures idle clusters, several side by side so that other load on the machine affects all of them alike.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde::Serialize;

use crate::spawn::{SpawnOptions, Spawned};
use crate::unfinished;

/// Usage of one idle cluster, summed over its nodes.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct IdleCluster {
    pub nodes: u16,
    pub shards: u16,
    /// 1 is one core.
    pub cpu_share: f64,
    pub resident_bytes: u64,
}

/// Starts a cluster for each of `shards`, waits for `settle`, and measures them for `span`.
pub async fn run(nodes: u16, shards: &[u16], settle: Duration, span: Duration) -> Result<Vec<IdleCluster>> {
    let mut clusters = Vec::new();
    for shards in shards {
        clusters.push((*shards, Spawned::start(SpawnOptions { nodes, shards: *shards, tls: true }).await?));
    }
    tokio::time::sleep(settle).await;
    let mut idle = Vec::new();
    let ended = measure(&clusters, nodes, span, &mut idle).await;
    let mut result = unfinished::keep(idle, ended);
    for (_, cluster) in clusters {
        result = unfinished::with_stop(result, cluster.stop(false).await);
    }
    result
}

async fn measure(clusters: &[(u16, Spawned)], nodes: u16, span: Duration, idle: &mut Vec<IdleCluster>) -> Result<()> {
    let begun = Instant::now();
    let before = clusters.iter().map(|(_, cluster)| cluster.usage()).collect::<Result<Vec<_>, _>>()?;
    tokio::time::sleep(span).await;
    for ((shards, cluster), before) in clusters.iter().zip(before) {
        let after = cluster.usage()?;
        let cpu_us = after.cpu_us.saturating_sub(before.cpu_us) as f64;
        idle.push(IdleCluster {
            nodes,
            shards: *shards,
            cpu_share: cpu_us / begun.elapsed().as_micros() as f64,
            resident_bytes: after.resident_bytes,
        });
    }
    Ok(())
}

impl std::fmt::Display for IdleCluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} nodes, {:>4} shards: {:>5.1} % of one core, {} MiB, all nodes together",
            self.nodes,
            self.shards,
            100.0 * self.cpu_share,
            self.resident_bytes >> 20,
        )
    }
}
