//! First step of the start: everything that is stored on the disk.

use std::time::Instant;

use actix_web::web;
use anyhow::Context;
use cluster::Clock;
use node_base::clock;
use node_base::config::{NodeConfig, NodeKeys};
use storage::vault::Vault;
use storage::{Engine, EngineOptions, FailureHook};

use super::{compacted, disk};
use crate::operators::disk_space::{DiskSpaceWatch, SpaceThresholds};

/// The open storage, with its keys.
pub(super) struct Stored {
    /// The time when this process started.
    pub(super) started: Instant,
    pub(super) clock: Clock,
    pub(super) keys: NodeKeys,
    pub(super) engine: Engine,
    pub(super) disk_space: DiskSpaceWatch,
    /// Keys of users.
    pub(super) vault: Vault,
}

/// Opens the storage, and starts to watch its disk. `on_failure` ends the process after a failed write.
pub(super) async fn open(config: &NodeConfig, on_failure: FailureHook) -> anyhow::Result<Stored> {
    let started = Instant::now();
    let clock =
        clock::begin(config.node.id, config.members().into_iter().map(|member| member.id), &config.node.data_dir);
    let keys = config.load_keys().context("cannot load a key")?;
    let (engine, disk_space) = open_engine(config, config.storage_options(&keys), on_failure).await?;
    let vault = config.open_vault(&keys).context("cannot open the vault")?;
    Ok(Stored { started, clock, keys, engine, disk_space, vault })
}

async fn open_engine(
    config: &NodeConfig,
    options: EngineOptions,
    on_failure: FailureHook,
) -> anyhow::Result<(Engine, DiskSpaceWatch)> {
    const OPEN_FAILED: &str = "cannot open the data directory";
    let dir = config.node.data_dir.clone();
    disk::check_space(&dir).context(OPEN_FAILED)?;
    // Opening replays sled's log: seconds of blocking work.
    let again_options = options.clone();
    let compaction = compacted::compaction_mode(config.compaction());
    let (engine, compacted) =
        web::block(move || Engine::open_compacted(options, compaction)).await?.context(OPEN_FAILED)?;
    let engine = match compacted {
        Some(_) => compacted::restart_after_compaction(engine, again_options).await?,
        None => engine,
    };
    let thresholds =
        SpaceThresholds { warn_below: config.storage.warn_below_bytes, stop_below: config.storage.stop_below_bytes };
    let disk_space =
        DiskSpaceWatch::new(&dir, thresholds).context("cannot read the free space of the data directory")?;
    engine.on_failure(on_failure);
    Ok((engine, disk_space))
}
