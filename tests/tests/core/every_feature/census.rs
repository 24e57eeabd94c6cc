//! Which stored types the fixture has, by the keys in backups that are made along the way.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use chat::datamap::{self, type_of};
use chat::ids::ShardId;
use chat::lifecycle::Remainder;
use storage::SnapshotChunk;
use storage::backup::{Backup, BackupKey};

use super::scene::{SHARDS, Scene};
use super::talk::{HELD, MEMBER, OWNER};

/// The types that no backup of the fixture can be relied on to have, each with the reason.
const OUT_OF_REACH: &[(&str, &str)] = &[
    ("Owed", "it lives for the milliseconds between two shards"),
    ("CrowdedList", "it takes a user with more than 2,000 conversations"),
    ("Unlisted", "it takes a user with more than 2,000 conversations"),
    ("ItemsInUse", "it takes a user with 10,000 items, which the journey `full_limits` has"),
    ("Turn", "it lives while a node restarts by itself to compact a database that is mostly dead"),
    ("LossEpoch", "it takes a cluster that has lost data, and names no user"),
    ("WaitingNewcomer", "it takes a first login while a welcome group is quarantined, and names no user"),
    ("ClaimedAccount", "it takes a sign-up with a mailed code, and the test of its command erases it"),
    ("FileFacts", "it lies beside each file of the fixture, and has no key in the state"),
    ("NamedBy", "it is a part of FileFacts"),
];

/// The keys and values of all shards.
async fn records(scene: &Scene) -> Result<Vec<(Vec<u8>, Vec<u8>)>> {
    let mut all = Vec::new();
    scene.run("backup create --key @backup.key --to @census").await;
    let key = BackupKey::load(&scene.path("backup.key"))?;
    let backup = Backup::open(&scene.path("census"), &key)?;
    for shard in 0..=SHARDS {
        let mut reader = backup.shard(ShardId(shard)).context("a shard")?;
        while let Some(chunk) = reader.next_chunk()? {
            let SnapshotChunk::State(pairs) = chunk else { continue };
            all.extend(pairs.iter().map(|(key, value)| (key.to_vec(), value.to_vec())));
        }
    }
    std::fs::remove_dir_all(scene.path("census"))?;
    Ok(all)
}

pub(super) async fn take(scene: &mut Scene) -> Result<()> {
    let pairs = records(scene).await?;
    let unknown = pairs.iter().filter(|(key, _)| type_of(key).is_none());
    scene.check_none("keys have no stored type", unknown.map(|(key, _)| key.escape_ascii()).take(3));
    scene.types.extend(pairs.iter().filter_map(|(key, _)| type_of(key)).map(|stored| stored.name));
    Ok(())
}

/// Compares the stored bytes with what their types declare to remain of erased users.
pub(super) async fn keeps_only_what_is_declared(scene: &Scene) -> Result<()> {
    let names = [HELD.name, MEMBER.name, OWNER.name];
    let words: Vec<_> = names.iter().flat_map(|name| scene.words_of(name)).filter(|word| word.is_own).collect();
    let mut wrong = BTreeSet::new();
    for (key, value) in records(scene).await? {
        let stored = type_of(&key).context("a stored type")?;
        let text = String::from_utf8_lossy(&[key, value].concat()).into_owned();
        let has_word = words.iter().any(|word| word.is_in(&text));
        let is_wrong = match stored.lifecycle.remains {
            Remainder::Nothing => has_word || names.iter().any(|name| text.contains(name)),
            Remainder::UserId => has_word,
            Remainder::Content(_) => false,
        };
        wrong.extend(is_wrong.then_some(stored.name));
    }
    scene.check_none("more remains of an erased user than is declared, in", wrong);
    Ok(())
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
