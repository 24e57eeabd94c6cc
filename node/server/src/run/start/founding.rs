//! Founds the cluster and registers the configured apps. Every node proposes these entries. The metadata shard accepts
//! repetitions.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::ShardId;
use chat::level::SERVED;
use chat::limits::{REPAIR_PATIENCE_MS, REPLICAS_DEFAULT};
use chat::state::query;
use cluster::Cluster;
use node_base::config::NodeConfig;
use security::text_files::read_text;

/// Delay before the next attempt: the metadata shard needs a majority of nodes.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The stream epoch of a cluster that was never restored.
const FIRST_EPOCH: u32 = 1;

/// Limit for the repair of the metadata shard's records.
const REPAIR_TIMEOUT: Duration = Duration::from_millis(REPAIR_PATIENCE_MS);

/// Returns once the cluster is in the state, and its feature level is known.
pub(super) async fn found_cluster(cluster: &Cluster, config: &NodeConfig) -> anyhow::Result<()> {
    despite_damage(async || try_found_cluster(cluster, config).await).await
}

/// Returns once the configured apps are in the state.
pub(super) async fn register_apps(cluster: &Cluster, config: &NodeConfig) -> anyhow::Result<()> {
    despite_damage(async || try_register_apps(cluster, config).await).await
}

/// Damaged records are being repaired from other nodes, so they are read again.
async fn despite_damage(step: impl AsyncFn() -> anyhow::Result<()>) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        match step().await {
            Err(error) if is_repairable(&error) && started.elapsed() < REPAIR_TIMEOUT => {
                tokio::time::sleep(RETRY_INTERVAL).await
            }
            result => return result,
        }
    }
}

fn is_repairable(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| cause.downcast_ref::<storage::StorageError>().is_some_and(|error| error.is_repairable()))
}

async fn try_found_cluster(cluster: &Cluster, config: &NodeConfig) -> anyhow::Result<()> {
    let view = cluster.view(ShardId::META).context("every node has the metadata shard")?;
    if config.cluster.joined {
        wait_until_active(cluster).await;
    } else if query::cluster_settings(&view)?.is_none() {
        submit(cluster, founding_command(cluster, config))
            .await
            .context("the cluster was founded with other settings than this node has")?;
        set_copies(cluster, config.cluster.copies).await?;
    }
    let settings = query::cluster_settings(&view)?.context("the founding entry is applied")?;
    if settings.shards != cluster.shards() {
        bail!("this cluster has {} shards, the configuration says {}", settings.shards, cluster.shards());
    }
    cluster.refresh();
    Ok(())
}

async fn try_register_apps(cluster: &Cluster, config: &NodeConfig) -> anyhow::Result<()> {
    let view = cluster.view(ShardId::META).context("every node has the metadata shard")?;
    for app in &config.apps {
        let pem = read_text(&app.token_public_key)
            .with_context(|| format!("cannot read {}", app.token_public_key.display()))?;
        // The app is registered already: no majority is needed.
        if let Some(known) = query::app(&view, &app.id)? {
            if !known.token_keys.iter().any(|key| key.pem == pem) {
                tracing::warn!(event = "app_key_unused", app = %app.id, "the configured key is not among the app's keys: add it with campanile app key add");
            }
            continue;
        }
        submit(cluster, ClusterCommand::RegisterApp { app: app.id.clone(), token_public_key_pem: pem })
            .await
            .with_context(|| format!("app {} was not registered", app.id))?;
    }
    Ok(())
}

/// A new cluster has the usual number of copies. Each founder proposes the configured one, unless that has happened.
async fn set_copies(cluster: &Cluster, copies: u8) -> anyhow::Result<()> {
    cluster.refresh();
    // A closed cluster is not new: this node has only lost its metadata.
    if cluster.status().copies == copies || copies == REPLICAS_DEFAULT || cluster.level() < SERVED {
        return Ok(());
    }
    submit(cluster, ClusterCommand::Rebalance { wanted: true, replicas: copies }).await.context("the number of copies")
}

fn founding_command(cluster: &Cluster, config: &NodeConfig) -> ClusterCommand {
    let nodes = config.members().iter().map(|member| (member.id, member.peer.clone())).collect();
    let shards = cluster.shards();
    let stream_epoch = FIRST_EPOCH;
    // An existing cluster ignores the level, and a new one has no data that would need an old one.
    let level = config.cluster.level.max(SERVED);
    let cluster = cluster.cluster().to_owned();
    ClusterCommand::FoundAt { cluster, shards, stream_epoch, nodes, level }
}

/// Waits until a node that joined has all data and is an active member.
async fn wait_until_active(cluster: &Cluster) {
    let mut logged = false;
    while !cluster.is_active() {
        if !std::mem::replace(&mut logged, true) {
            tracing::info!(event = "node_joining", "catching up with the cluster before clients are served");
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn submit(cluster: &Cluster, command: ClusterCommand) -> anyhow::Result<()> {
    loop {
        match cluster.submit(ShardId::META, Command::Cluster(command.clone())).await {
            Ok(proposed) => {
                cluster.wait_applied(ShardId::META, proposed.index).await?;
                return match proposed.outcome {
                    Outcome::Applied { .. } => Ok(()),
                    Outcome::Rejected(code) => bail!("rejected: {}", code.name()),
                };
            }
            Err(error) => {
                tracing::info!(%error, "the metadata shard does not respond yet, will retry");
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }
}
