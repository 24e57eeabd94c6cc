//! Which stored types the fixture has, by the keys in backups that are made along the way.

use anyhow::{Context, Result};
use chat::datamap;
use chat::ids::ShardId;
use storage::SnapshotChunk;
use storage::backup::{Backup, BackupKey};

use super::scene::{SHARDS, Scene};
use super::type_of::type_of;

/// The types that no backup of the fixture can be relied on to have, each with the reason.
const OUT_OF_REACH: &[(&str, &str)] = &[
    ("Owed", "it lives for the milliseconds between two shards"),
    ("CrowdedList", "it takes a user with more than 2,000 conversations"),
    ("Unlisted", "it takes a user with more than 2,000 conversations"),
    ("Turn", "it lives while a node restarts by itself to compact a database that is mostly dead"),
    ("FileFacts", "it lies beside each file of the fixture, and has no key in the state"),
    ("NamedBy", "it is a part of FileFacts"),
];

pub(super) async fn take(scene: &mut Scene) -> Result<()> {
    scene.run("backup create --key @backup.key --to @census").await;
    let key = BackupKey::load(&scene.path("backup.key"))?;
    let backup = Backup::open(&scene.path("census"), &key)?;
    for shard in 0..=SHARDS {
        let mut reader = backup.shard(ShardId(shard)).context("a shard")?;
        while let Some(chunk) = reader.next_chunk()? {
            let SnapshotChunk::State(pairs) = chunk else { continue };
            let unknown = pairs.iter().filter(|(key, _)| type_of(key).is_none());
            scene.check_none("keys have no stored type", unknown.map(|(key, _)| key.escape_ascii()).take(3));
            scene.types.extend(pairs.iter().filter_map(|(key, _)| type_of(key)).map(|stored| stored.name));
        }
    }
    Ok(std::fs::remove_dir_all(scene.path("census"))?)
}

pub(super) async fn lacks_nothing(scene: &mut Scene) -> Result<()> {
    take(scene).await?;
    let excused: Vec<&str> = OUT_OF_REACH.iter().map(|(name, _)| *name).collect();
    let all: Vec<&str> = datamap::state().map(|stored| stored.name).collect();
    let lacking = all.iter().filter(|name| !scene.types.contains(*name) && !excused.contains(name));
    scene.check_none("use the feature in talk.rs, accounts.rs or office.rs, because the fixture lacks", lacking);
    scene.check_none("out of reach, but no stored types", excused.iter().filter(|name| !all.contains(name)));
    Ok(())
}
