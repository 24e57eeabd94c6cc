//! sled alone: each replica inserts each entry once, and syncs once for all shards. There is no state and no index.

use std::fs::File;

use anyhow::{Context, ensure};

use crate::load::{Load, REPLICAS};
use crate::usage::Usage;

/// As in a node. With smaller segments, sled puts large pages into files that it never syncs.
const SEGMENT_BYTES: usize = 8 * 1024 * 1024;
const CACHE_BYTES: u64 = 64 * 1024 * 1024;

pub(crate) fn measure(load: Load) -> anyhow::Result<Usage> {
    let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
    let mut replicas = Vec::new();
    for replica in 0..REPLICAS {
        let path = dir.path().join(replica.to_string());
        let db = sled::Config::new().path(&path).segment_size(SEGMENT_BYTES).cache_capacity(CACHE_BYTES).open()?;
        replicas.push((db, File::open(path.join("db"))?));
    }
    let entry = load.entry();
    let before = Usage::now()?;
    for index in 0..load.rounds() {
        for (db, file) in &replicas {
            for shard in 0..load.shards() {
                db.insert([shard.to_be_bytes(), index.to_be_bytes()].as_flattened(), entry.as_slice())?;
            }
            db.flush()?;
            file.sync_data()?;
        }
    }
    let usage = before.elapsed()?;
    for (db, _) in &replicas {
        ensure!(db.len() as u64 == load.rounds() * load.shards(), "a database lacks entries");
    }
    Ok(usage)
}
