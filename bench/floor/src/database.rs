//! sled alone: each replica inserts each entry once, and syncs once for all shards. There is no state and no index.

use std::fs::File;

use anyhow::{Context, ensure};

use crate::load::{Load, REPLICAS};
use crate::usage::Usage;

/// As in a node. With smaller segments, sled puts large pages into files that it never syncs.
const SEGMENT_BYTES: usize = 8 * 1024 * 1024;
const CACHE_BYTES: u64 = 64 * 1024 * 1024;

/// The keys that a page of sled can have. So many placeholders make pages split before they have entries.
pub(crate) const PLACEHOLDERS: u64 = 16;

/// `placeholders` is the number of empty values that each shard has behind its newest entry.
pub(crate) fn measure(load: Load, placeholders: u64) -> anyhow::Result<Usage> {
    let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
    let mut replicas = Vec::new();
    for replica in 0..REPLICAS {
        let path = dir.path().join(replica.to_string());
        let db = sled::Config::new().path(&path).segment_size(SEGMENT_BYTES).cache_capacity(CACHE_BYTES).open()?;
        replicas.push((db, File::open(path.join("db"))?));
    }
    let entry = load.entry();
    let key = |shard: u64, index: u64| [shard.to_be_bytes(), index.to_be_bytes()].concat();
    let before = Usage::now()?;
    for index in 0..load.rounds() {
        for (db, file) in &replicas {
            for shard in 0..load.shards() {
                if placeholders > 0 {
                    let first = if index == 0 { 0 } else { index + placeholders };
                    for ahead in first..=index + placeholders {
                        db.insert(key(shard, ahead), &[])?;
                    }
                }
                db.insert(key(shard, index), entry.as_slice())?;
            }
            db.flush()?;
            file.sync_data()?;
        }
    }
    let usage = before.elapsed()?;
    for (db, _) in &replicas {
        let entries = db.iter().values().flatten().filter(|value| *value == entry).count();
        ensure!(entries as u64 == load.rounds() * load.shards(), "a database lacks entries");
    }
    Ok(usage)
}
