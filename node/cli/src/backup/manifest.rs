//! The manifest of a whole backup: two lines of JSON, then a checksum and a seal. The messages and audit logs are listed
//! in a manifest of their own, to which the id binds this one. Earlier releases wrote only that.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use chat::ids::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage::backup::{BackupError, BackupKey, FileChecksum, sealed_text, unsealed_text};
use uuid::Uuid;

use super::layout::WHOLE_MANIFEST;

/// Formats 1 and 2 are those of the messages alone.
pub(super) const FORMAT: u32 = 3;

/// The first line, which is all that rotation parses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ManifestHead {
    pub(super) format: u32,
    /// The id in the manifest of the messages.
    pub(super) backup: Uuid,
    /// Greater than that of every backup of the cluster that was in the directory before.
    pub(super) number: u64,
    pub(super) is_complete: bool,
}

/// The checksums of one file of a message, by the extensions of its names.
pub(super) type FileChecksums = BTreeMap<String, FileChecksum>;

/// For each file, the shards and log entries of the messages that have it. Scheduled messages have no entry.
pub(super) type FileUses = BTreeMap<Uuid, BTreeSet<(u16, u64)>>;

/// The second line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ManifestContents {
    pub(super) settings: FileChecksum,
    pub(super) files: BTreeMap<Uuid, FileChecksums>,
    /// With these, the next backup finds the files that it needs without reading all messages again.
    pub(super) uses: FileUses,
    /// Files that messages have, and that no node and no earlier backup had.
    pub(super) missing_files: BTreeSet<Uuid>,
    /// Those of them whose loss the operator has accepted.
    pub(super) accepted_files: BTreeSet<Uuid>,
    /// The reason why the backup has no audit logs.
    pub(super) missing_logs: Option<String>,
    /// The stopped nodes from whose disks it was made. Empty if the cluster was running.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) rescued_from: Vec<NodeId>,
}

/// The verified text of a manifest.
pub(super) struct WholeManifest {
    pub(super) head: ManifestHead,
    contents: String,
}

impl WholeManifest {
    pub(super) fn save(
        dir: &Path,
        head: &ManifestHead,
        contents: &ManifestContents,
        key: &BackupKey,
    ) -> io::Result<()> {
        let body = format!("{}\n{}\n", serde_json::to_string(head)?, serde_json::to_string(contents)?);
        let mut file = File::create(dir.join(WHOLE_MANIFEST))?;
        file.write_all(sealed_text(&body, key).as_bytes())?;
        file.sync_all()
    }

    /// Returns `None` if the backup with this id has none. Without a key, only the checksum is verified.
    pub(super) fn load(dir: &Path, backup: Uuid, key: Option<&BackupKey>) -> Result<Option<Self>, BackupError> {
        let text = match fs::read_to_string(dir.join(WHOLE_MANIFEST)) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            text => text.map_err(|error| damaged(&error))?,
        };
        let (head, contents) = unsealed_text(&text, key)?.split_once('\n').unwrap_or_default();
        let head: ManifestHead = parse(head)?;
        if head.format != FORMAT {
            return Err(BackupError::Format { found: head.format, known: FORMAT });
        }
        if head.backup != backup {
            return Err(damaged(&"it belongs to another backup"));
        }
        Ok(Some(Self { head, contents: contents.to_owned() }))
    }

    pub(super) fn contents(&self) -> Result<ManifestContents, BackupError> {
        parse(&self.contents)
    }
}

fn parse<T: DeserializeOwned>(line: &str) -> Result<T, BackupError> {
    serde_json::from_str(line).map_err(|error| damaged(&error))
}

fn damaged(why: &dyn std::fmt::Display) -> BackupError {
    BackupError::Manifest { what: why.to_string() }
}
