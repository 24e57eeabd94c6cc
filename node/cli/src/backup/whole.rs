//! Backups with everything that a restore needs, each in a directory that is named after its time.
//!
//! ```text
//! DIR/2026-12-24T020000Z/messages      a backup as `campanile backup create` makes it
//! DIR/2026-12-24T020000Z/files         the files of messages. Backups share those that have not changed (hard links)
//! DIR/2026-12-24T020000Z/settings      the settings of a node with their secrets, sealed with the backup key
//! DIR/2026-12-24T020000Z/people.keys   the user keys, sealed with the backup key
//! ```
//!
//! Only the newest backup of a cluster has the user keys, so that a key that was destroyed does not come back from an
//! older one. After a change of the backup key, the backups of the old one keep a copy that it opens.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use storage::backup::{Backup, BackupError, BackupManifest, MESSAGES};
use time::{Date, Month, OffsetDateTime, Time};

const FILES: &str = "files";
const SETTINGS: &str = "settings";
const PEOPLE: &str = "people.keys";
/// The messages that no node had any more when the backup was made.
const MISSING: &str = "missing";
/// The end of the names of unfinished directories.
pub(super) const UNFINISHED: &str = "partial";

/// A directory with all parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct WholeBackup {
    /// The name says it.
    pub(super) made: OffsetDateTime,
    pub(super) dir: PathBuf,
    /// The same for all backups that one backup key opens.
    pub(super) key_check: String,
}

impl WholeBackup {
    /// The backups of a cluster in a directory, newest first. Everything else in it is ignored.
    pub(super) fn all(dir: &Path, cluster: &str) -> io::Result<Vec<Self>> {
        let mut all = Vec::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let Some(made) = entry.file_name().to_str().and_then(time_in) else { continue };
            let Ok(manifest) = Backup::describe(&entry.path().join(MESSAGES)) else { continue };
            if manifest.cluster == cluster {
                all.push(Self { made, dir: entry.path(), key_check: manifest.key_check });
            }
        }
        all.sort_by_key(|backup| std::cmp::Reverse(backup.made));
        Ok(all)
    }

    /// The directory for a new backup.
    pub(super) fn new_dir(dir: &Path, made: OffsetDateTime) -> PathBuf {
        dir.join(name(made))
    }

    /// True for names of such directories.
    pub(super) fn is_name(name: &OsStr) -> bool {
        name.to_str().and_then(time_in).is_some()
    }

    pub(super) fn files(&self) -> PathBuf {
        self.dir.join(FILES)
    }

    pub(super) fn people(&self) -> PathBuf {
        self.dir.join(PEOPLE)
    }

    /// True if no message was missing when it was made.
    pub(super) fn is_complete(&self) -> bool {
        !self.dir.join(MISSING).exists()
    }
}

/// The parts of a backup that is being made in `dir`.
pub(super) struct NewParts {
    pub(super) messages: PathBuf,
    pub(super) files: PathBuf,
    pub(super) settings: PathBuf,
    pub(super) people: PathBuf,
    pub(super) missing: PathBuf,
}

impl NewParts {
    pub(super) fn within(dir: &Path) -> Self {
        Self {
            messages: dir.join(MESSAGES),
            files: dir.join(FILES),
            settings: dir.join(SETTINGS),
            people: dir.join(PEOPLE),
            missing: dir.join(MISSING),
        }
    }
}

/// What a restore needs, as far as it is where the backup is.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct BackupParts {
    pub(crate) messages: PathBuf,
    pub(crate) files: Option<PathBuf>,
    pub(crate) settings: Option<PathBuf>,
    pub(crate) people: Option<PathBuf>,
}

impl BackupParts {
    /// A backup without the other parts.
    pub(crate) fn bare(messages: &Path) -> Self {
        Self { messages: messages.to_owned(), files: None, settings: None, people: None }
    }

    /// `path` is a backup, or a directory with backups, of which the newest is taken.
    pub(crate) fn find(path: &Path) -> Result<Self, BackupError> {
        let messages = Backup::newest(path)?;
        let whole = messages.parent().filter(|_| messages.file_name().is_some_and(|name| name == MESSAGES));
        let Some(whole) = whole else { return Ok(Self::bare(&messages)) };
        let part = |name: &str| Some(whole.join(name)).filter(|part| part.exists());
        let (files, settings) = (part(FILES), part(SETTINGS));
        let BackupManifest { cluster, key_check, .. } = Backup::describe(&messages)?;
        // The newest keys that the backup's key opens are right for it. A copy of the directory may still have older ones.
        let beside = whole.canonicalize().ok().and_then(|whole| WholeBackup::all(whole.parent()?, &cluster).ok());
        let of_same_key = beside.into_iter().flatten().filter(|backup| backup.key_check == key_check);
        let newest = of_same_key.map(|backup| backup.people()).find(|people| people.exists());
        Ok(Self { people: newest.or_else(|| part(PEOPLE)), messages, files, settings })
    }
}

/// The newest backup of each cluster in a directory of backups, newest first. Each path is that of the messages.
pub(crate) fn newest_of_each_cluster(dir: &Path) -> io::Result<Vec<(PathBuf, BackupManifest)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|end| end == UNFINISHED) {
            continue;
        }
        let describe = |messages: PathBuf| Backup::describe(&messages).ok().map(|manifest| (messages, manifest));
        found.extend(describe(path.join(MESSAGES)).or_else(|| describe(path)));
    }
    // The ids of backups begin with their time.
    found.sort_by_key(|(_, manifest)| std::cmp::Reverse(manifest.backup));
    let mut clusters = BTreeSet::new();
    found.retain(|(_, manifest)| clusters.insert(manifest.cluster.clone()));
    Ok(found)
}

/// `2026-12-24T020000Z`: in the order of time, and possible on every file system.
fn name(made: OffsetDateTime) -> String {
    let (year, month, day) = made.to_calendar_date();
    let (hour, minute, second) = made.to_hms();
    format!("{year:04}-{:02}-{day:02}T{hour:02}{minute:02}{second:02}Z", u8::from(month))
}

fn time_in(name: &str) -> Option<OffsetDateTime> {
    let (date, time) = name.strip_suffix('Z')?.split_once('T')?;
    let mut date = date.split('-');
    let (year, month, day) = (date.next()?.parse().ok()?, date.next()?.parse::<u8>().ok()?, date.next()?.parse().ok()?);
    let date = Date::from_calendar_date(year, Month::try_from(month).ok()?, day).ok()?;
    let number = |range| time.get(range).and_then(|digits: &str| digits.parse().ok());
    let time = Time::from_hms(number(0..2)?, number(2..4)?, number(4..6)?).ok()?;
    let made = date.with_time(time).assume_utc();
    (self::name(made) == name).then_some(made)
}

#[cfg(test)]
mod tests {
    use chat::ids::ShardId;
    use storage::backup::{About, BackupKey, BackupWriter};
    use storage::{AppliedPosition, ClusterKey, LogPosition, ShardCut};
    use uuid::Uuid;

    use super::*;

    /// BLAKE3 of nothing: the digest of an empty shard.
    const EMPTY: [u8; 32] = [
        0xaf, 0x13, 0x49, 0xb9, 0xf5, 0xf9, 0xa1, 0xa6, 0xa0, 0x40, 0x4d, 0xea, 0x36, 0xdc, 0xc9, 0x49, 0x9b, 0xcb,
        0x25, 0xc9, 0xad, 0xc1, 0x12, 0xb7, 0xcc, 0x9a, 0x93, 0xca, 0xe4, 0x1f, 0x32, 0x62,
    ];

    #[test]
    fn a_directory_is_named_after_its_time() {
        let made = time_in("2026-02-28T235901Z").unwrap();
        assert_eq!(name(made), "2026-02-28T235901Z");
        for other in [
            "2026-02-30T000000Z",
            "2026-02-28T235901Z.partial",
            "2026-2-28T235901Z",
            "monday",
            "T",
            "2026-02-28T2359é1Z",
        ] {
            assert_eq!(time_in(other), None, "{other}");
        }
    }

    fn add(dir: &Path, cluster: &str, key: &BackupKey) {
        let about = About {
            backup: Uuid::now_v7(),
            cluster: cluster.into(),
            campanile: String::new(),
            created: String::new(),
            node: 1,
            shards: 0,
        };
        let mut writer = BackupWriter::begin(dir, key, &ClusterKey::generate(), about).unwrap();
        let applied =
            AppliedPosition { position: Some(LogPosition { term: 1, node: 1, index: 1 }), ..Default::default() };
        let cut = ShardCut { shard: ShardId::META, applied, digest: EMPTY, records: 0 };
        writer.shard(&cut).unwrap().finish().unwrap();
        writer.finish().unwrap();
    }

    fn add_whole(dir: &Path, cluster: &str, key: &BackupKey) {
        fs::create_dir(dir).unwrap();
        add(&dir.join(MESSAGES), cluster, key);
        fs::write(dir.join(PEOPLE), "").unwrap();
    }

    #[test]
    fn a_backup_gets_the_newest_keys_that_its_backup_key_opens() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().canonicalize().unwrap();
        let old_key = BackupKey::generate();
        add_whole(&dir.join("2026-01-01T000000Z"), "a", &old_key);
        add_whole(&dir.join("2026-01-02T000000Z"), "a", &old_key);
        add_whole(&dir.join("2026-01-03T000000Z"), "a", &BackupKey::generate());
        let people = |path: &Path| BackupParts::find(path).unwrap().people.unwrap();
        assert_eq!(people(&dir.join("2026-01-01T000000Z")), dir.join("2026-01-02T000000Z/people.keys"));
        assert_eq!(people(&dir), dir.join("2026-01-03T000000Z/people.keys"));
    }

    #[test]
    fn each_cluster_in_a_directory_is_found_with_its_newest_backup() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        let key = BackupKey::generate();
        add_whole(&dir.join("2026-01-01T000000Z"), "a", &key);
        add_whole(&dir.join("2026-01-02T000000Z"), "a", &key);
        add_whole(&dir.join("2026-01-03T000000Z.partial"), "unfinished", &key);
        fs::write(dir.join("lock"), "").unwrap();
        let newest = |dir: &Path| -> Vec<PathBuf> {
            newest_of_each_cluster(dir).unwrap().into_iter().map(|(messages, _)| messages).collect()
        };
        assert_eq!(newest(dir), [dir.join("2026-01-02T000000Z/messages")]);
        add(&dir.join("bare"), "b", &key);
        assert_eq!(newest(dir), [dir.join("bare"), dir.join("2026-01-02T000000Z/messages")]);
        assert_eq!(newest(&dir.join("2026-01-01T000000Z")).len(), 1, "a named backup leaves no choice");
    }

    #[test]
    fn the_newest_keys_of_its_cluster_belong_to_every_backup() {
        let temp = tempfile::tempdir().unwrap();
        let key = BackupKey::generate();
        for (name, cluster) in [("2026-01-01T000000Z", "a"), ("2026-01-02T000000Z", "a"), ("2026-01-03T000000Z", "b")] {
            add_whole(&temp.path().join(name), cluster, &key);
        }
        let found = BackupParts::find(&temp.path().join("2026-01-01T000000Z")).unwrap();
        assert_eq!(found.people.unwrap(), temp.path().canonicalize().unwrap().join("2026-01-02T000000Z/people.keys"));
        assert_eq!((found.files, found.settings), (None, None));
        let newest = BackupParts::find(temp.path()).unwrap();
        assert_eq!(newest.messages, temp.path().join("2026-01-03T000000Z/messages"));
        let bare = temp.path().join("bare");
        add(&bare, "a", &key);
        assert_eq!(BackupParts::find(&bare).unwrap(), BackupParts::bare(&bare));
    }

    #[test]
    fn a_mangled_name_is_no_backup_or_is_that_of_its_time() {
        crate::mangled::each_text(&[&name(OffsetDateTime::UNIX_EPOCH)], |text| {
            assert!(time_in(text).is_none_or(|made| name(made) == text));
            time_in(text).is_some()
        });
    }
}
