//! The order and the rotation of backups, on directories with empty shards.

use std::fs;
use std::path::Path;

use chat::ids::ShardId;
use storage::backup::{About, BackupKey, BackupReuse, FileChecksum, IncrementalWriter, LayerReceiver};
use storage::vault::VaultContents;
use storage::{ClusterKey, LayerFrame, LogPosition};
use time::OffsetDateTime;
use uuid::{NoContext, Timestamp, Uuid};

use super::layout::{self, DAMAGED, MESSAGES, PEOPLE, UNFINISHED};
use super::manifest::{FORMAT, ManifestContents, ManifestHead, WholeManifest};
use super::rotation::rotate;
use super::{Catalog, KeepRule, user_keys};

const DAY_S: u64 = 86_400;
const ONE_DAY: KeepRule = KeepRule { hours: 0, days: 1, weeks: 0, months: 0 };

/// A backup of cluster "a". Without a number, it is that of an earlier release.
#[derive(Clone, Copy)]
struct Made {
    day: u64,
    index: u64,
    number: Option<u64>,
    is_complete: bool,
    key: u8,
    cluster: &'static str,
}

fn on(day: u64) -> Made {
    Made { day, index: day, number: Some(day), is_complete: true, key: 1, cluster: "a" }
}

fn key(number: u8) -> BackupKey {
    BackupKey::from_bytes([number; 32])
}

fn name(day: u64) -> String {
    layout::name(OffsetDateTime::from_unix_timestamp((day * DAY_S).try_into().unwrap()).unwrap())
}

fn add(parent: &Path, made: Made) {
    let dir = parent.join(name(made.day));
    let backup = Uuid::new_v7(Timestamp::from_unix(NoContext, made.day * DAY_S, 0));
    let cluster = made.cluster.to_owned();
    let about = About { backup, cluster, campanile: String::new(), created: String::new(), node: 1, shards: 0 };
    let target = dir.join(MESSAGES);
    let mut writer =
        IncrementalWriter::begin(&target, &key(made.key), &ClusterKey::generate(), about, BackupReuse::Nothing)
            .unwrap();
    let mut receiver = LayerReceiver::new(&mut writer, ShardId::META, 1);
    let position = LogPosition { term: 1, node: 1, index: made.index };
    receiver.add(LayerFrame::Outline { position, segments: Vec::new() }).unwrap();
    receiver.add(LayerFrame::LayerEnd).unwrap();
    receiver.finish().unwrap();
    writer.check().unwrap();
    writer.finish().unwrap();
    let Some(number) = made.number else { return };
    let head = ManifestHead { format: FORMAT, backup, number, is_complete: made.is_complete };
    let contents = ManifestContents {
        settings: FileChecksum::of(&dir.join("messages/manifest.toml")).unwrap(),
        files: Default::default(),
        uses: Default::default(),
        missing_files: Default::default(),
        accepted_files: Default::default(),
        missing_logs: None,
        rescued_from: Vec::new(),
    };
    WholeManifest::save(&dir, &head, &contents, &key(made.key)).unwrap();
}

fn directory(all: &[Made]) -> tempfile::TempDir {
    let temp = tempfile::tempdir().unwrap();
    all.iter().for_each(|made| add(temp.path(), *made));
    temp
}

/// The days of the backups of cluster "a", newest first.
fn days(dir: &Path) -> Vec<u64> {
    let catalog = Catalog::within(dir).unwrap();
    let seconds = catalog.rotated("a").into_iter().map(|backup| layout::time_of(&backup.dir).unwrap().unix_timestamp());
    seconds.map(|seconds| u64::try_from(seconds).unwrap() / DAY_S).collect()
}

#[test]
fn the_clock_does_not_decide_the_order() {
    let released = |day, index| Made { index, number: None, ..on(day) };
    let table = [
        // A clock that was ahead, in a busy cluster and in an idle one.
        (vec![Made { index: 1, number: Some(1), ..on(60) }, on(2), on(3)], [3, 2, 60]),
        (vec![Made { index: 3, number: Some(1), ..on(60) }, Made { index: 3, ..on(2) }, on(3)], [3, 2, 60]),
        (vec![released(60, 1), released(2, 2), released(3, 3)], [3, 2, 60]),
        // An upgrade, and a return to the earlier release.
        (vec![released(1, 1), on(2), released(3, 3)], [3, 2, 1]),
        // The cluster's disks were set back.
        (vec![Made { index: 9, ..on(1) }, on(2), on(3)], [3, 2, 1]),
    ];
    for (all, expected) in table {
        assert_eq!(days(directory(&all).path()), expected);
    }
    let future = directory(&[on(100_000)]);
    assert!(Catalog::of(future.path()).unwrap().warnings()[0].contains("in the future"));
}

#[test]
fn an_unreadable_backup_is_named_and_stops_a_restore_only_if_it_may_be_the_newest() {
    let temp = directory(&[on(1), on(2), on(3)]);
    let empty = |day| fs::write(temp.path().join(name(day)).join("messages/manifest.toml"), "").unwrap();
    empty(1);
    let catalog = Catalog::of(temp.path()).unwrap();
    assert!(catalog.newest().unwrap().dir.ends_with(name(3)) && catalog.warnings()[0].contains(&name(1)));
    empty(3);
    assert!(Catalog::of(temp.path()).unwrap().newest().unwrap_err().dir.ends_with(name(3)));
}

#[test]
fn each_cluster_in_a_directory_is_found_with_its_newest_backup() {
    let temp =
        directory(&[on(1), on(2), Made { cluster: "b", number: Some(1), ..on(3) }, Made { cluster: "c", ..on(4) }]);
    let dir = temp.path();
    fs::rename(dir.join(name(4)), dir.join(name(4)).with_extension(UNFINISHED)).unwrap();
    fs::write(dir.join("lock"), "").unwrap();
    let newest = |dir: &Path| -> Vec<_> {
        Catalog::of(dir).unwrap().newest_of_each_cluster().iter().map(|backup| backup.dir.clone()).collect()
    };
    assert_eq!(newest(dir), [dir.join(name(3)), dir.join(name(2))]);
    assert_eq!(newest(&dir.join(name(1))), [dir.join(name(1))], "a named backup leaves no choice");
    assert_eq!(newest(&dir.join(name(1)).join(MESSAGES)), [dir.join(name(1))]);
}

#[test]
fn the_last_complete_backup_stays_and_so_do_those_of_others() {
    let temp = directory(&[on(1), on(2), on(3), Made { is_complete: false, ..on(4) }, Made { cluster: "b", ..on(5) }]);
    fs::write(temp.path().join(name(3)).join(DAMAGED), "settings\n").unwrap();
    let rotation = rotate(&Catalog::within(temp.path()).unwrap(), "a", ONE_DAY, |_| true);
    assert_eq!((days(temp.path()), rotation.kept), (vec![4, 2], 2));
    assert!(temp.path().join(name(5)).exists());
}

#[test]
fn a_removal_that_fails_says_what_is_gone() {
    let temp = directory(&[on(1), on(2), on(3)]);
    // A directory cannot be renamed to a file.
    fs::write(temp.path().join(name(1)).with_extension(UNFINISHED), "").unwrap();
    let rotation = rotate(&Catalog::within(temp.path()).unwrap(), "a", ONE_DAY, |_| true);
    assert!(rotation.error.is_some());
    assert_eq!((rotation.removed, days(temp.path())), (vec![temp.path().join(name(2))], vec![3, 1]));
}

#[test]
fn an_old_backup_key_keeps_its_user_keys_as_long_as_it_has_a_backup() {
    let released = |day| Made { number: None, ..on(day) };
    let temp =
        directory(&[released(1), Made { is_complete: false, ..on(2) }, Made { key: 2, is_complete: false, ..on(3) }]);
    let people = |day| temp.path().join(name(day)).join(PEOPLE);
    fs::write(people(2), "of the old key").unwrap();
    fs::write(people(3), "of the new key").unwrap();
    rotate(&Catalog::within(temp.path()).unwrap(), "a", ONE_DAY, |_| true);
    assert_eq!(days(temp.path()), [3, 1]);
    assert_eq!(fs::read_to_string(people(1)).unwrap(), "of the old key");
}

#[test]
fn an_erasure_reaches_every_copy_of_the_keys_and_counts_if_any_has_it() {
    let temp = directory(&[on(1), on(2), on(3), Made { key: 2, ..on(4) }]);
    let dir = temp.path();
    let mut keys = VaultContents::generate();
    let alice = [keys.subject("main", Some("alice"))];
    for (day, number) in [(1, 1), (2, 1), (3, 1), (4, 2)] {
        key(number).save_vault(&dir.join(name(day)).join(PEOPLE), "a", &keys).unwrap();
    }
    keys.destroy(alice[0]);
    key(1).save_vault(&dir.join(name(1)).join(PEOPLE), "a", &keys).unwrap();
    let third = Catalog::of(&dir.join(name(3))).unwrap();
    assert!(!user_keys::load(third.newest().unwrap(), &key(1)).unwrap().0.has_any(&alice));

    fs::rename(dir.join(name(2)), dir.join("before-upgrade")).unwrap();
    fs::write(dir.join(name(3)).join("messages/manifest.toml"), "").unwrap();
    let catalog = Catalog::within(dir).unwrap();
    user_keys::replace_all(&catalog, "a", &key(1), &keys).unwrap();
    for backup in ["before-upgrade", &name(3)] {
        assert!(!key(1).load_vault(&dir.join(backup).join(PEOPLE), "a").unwrap().has_any(&alice), "{backup}");
    }
    assert!(key(2).load_vault(&dir.join(name(4)).join(PEOPLE), "a").is_ok());
    let warnings = rotate(&catalog, "a", ONE_DAY, |_| true).warnings.join("\n");
    assert!(warnings.contains("before-upgrade") && warnings.contains(&name(3)), "{warnings}");
}
