//! The manifest: readable TOML. Its last two lines protect the others: a checksum that can be verified without a key,
//! and a seal that only the backup key can make.

use std::path::Path;

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::error::{BackupError, io_error};
use super::parts::{SharedPart, parse_chunk};
use super::{AUDIT_PART, BackupKey};
use crate::limits::MANIFEST_BYTES;

/// The name of the manifest in a backup's directory.
pub const MANIFEST: &str = "manifest.toml";
/// The layout with numbered chunks, which is only read. Another layout needs another number.
pub(super) const FORMAT: u32 = 1;
/// The layout with parts that backups share.
pub(super) const SHARED_FORMAT: u32 = 2;
const CHECKSUM: &str = "# checksum ";
/// The first line of a backup of one moment. It is a comment in the stored backups.
const ONE_MOMENT: &str = "# all shards are of one moment\n";
const SEAL: &str = "# seal ";

/// The content of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupManifest {
    pub format: u32,
    pub backup: Uuid,
    /// The UUID of the cluster, as text.
    pub cluster: String,
    /// The version of the program that made it.
    pub campanile: String,
    /// The time at which it was begun, for operators.
    pub created: String,
    /// The node that was asked for the backup.
    pub node: NodeId,
    /// Shards besides the metadata group.
    pub shards: u16,
    /// There was an instant at which every shard had committed exactly what the backup has of it.
    #[serde(skip)]
    pub one_moment: bool,
    /// Distinguishes a wrong backup key from damage.
    pub key_check: String,
    /// The cluster's key, sealed under the backup key; hexadecimal.
    pub cluster_key: String,
    /// The chunks of the audit logs, listed like those of a shard. Format 2 has them among its parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub audit: Vec<String>,
    /// The number of backups since the last one without a base.
    pub(super) round: Option<u64>,
    pub(super) reused_bytes: Option<u64>,
    /// By shard, from the metadata group (0) on.
    #[serde(rename = "shard")]
    pub cuts: Vec<ShardManifest>,
    /// In format 2, for each shard: the layers of its state, newest first, and then its log in order.
    #[serde(rename = "part", default, skip_serializing_if = "Vec::is_empty")]
    pub(super) parts: Vec<SharedPart>,
}

/// One shard with its chunks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ShardManifest {
    pub shard: u16,
    /// The log index of the state, with its term and the leader of that term.
    pub index: u64,
    pub term: u64,
    pub leader: NodeId,
    /// The digest of the state, as in the output of `campanile cluster verify`. Empty in a backup with a base.
    pub digest: String,
    /// Records of the state. Unknown without a digest.
    pub records: u64,
    /// Records of the log: where the messages are.
    pub log_records: u64,
    /// Bytes of the chunks.
    pub bytes: u64,
    /// For each chunk file in order: BLAKE3 in hexadecimal, a space, bytes. Empty in format 2.
    pub chunks: Vec<String>,
}

impl ShardManifest {
    /// Returns the checksum and the bytes of each chunk.
    pub(super) fn chunks(&self) -> Result<Vec<(blake3::Hash, u64)>, BackupError> {
        let bad = || damaged(format!("invalid list of the chunks of shard {}", ShardId(self.shard)));
        self.chunks.iter().map(|text| parse_chunk(text).ok_or_else(bad)).collect()
    }
}

impl BackupManifest {
    /// Returns the checksum and the bytes of each chunk of the audit logs.
    pub(super) fn audit_chunks(&self) -> Result<Vec<(blake3::Hash, u64)>, BackupError> {
        let bad = || damaged("invalid list of the chunks of the audit logs".to_owned());
        self.audit.iter().map(|text| parse_chunk(text).ok_or_else(bad)).collect()
    }

    /// Returns the bytes of all chunks.
    pub fn bytes(&self) -> u64 {
        let audit = self.audit.iter().filter_map(|text| parse_chunk(text)).map(|(_, len)| len);
        let audit_parts = self.parts.iter().filter(|part| part.shard == AUDIT_PART.0).map(SharedPart::bytes);
        self.cuts.iter().map(|cut| cut.bytes).chain(audit).chain(audit_parts).sum()
    }

    /// Returns the bytes that came from an earlier backup, or from an interrupted run.
    pub fn reused_bytes(&self) -> u64 {
        self.reused_bytes.unwrap_or(0)
    }

    /// Returns the number of backups since the last one that shared nothing with an earlier one.
    pub fn round(&self) -> u64 {
        self.round.unwrap_or(0)
    }

    /// Returns the bytes that came from the nodes.
    pub fn new_bytes(&self) -> u64 {
        self.bytes().saturating_sub(self.reused_bytes())
    }

    pub(super) fn require_all_shards(&self) -> Result<(), BackupError> {
        if self.cuts.len() == usize::from(self.shards) + 1 {
            return Ok(());
        }
        Err(BackupError::Content { shard: ShardId(self.cuts.len() as u16), what: "it is missing".to_owned() })
    }

    pub(super) fn to_text(&self, key: &BackupKey) -> Result<String, BackupError> {
        let body = toml::to_string(self).map_err(|error| damaged(error.to_string()))?;
        let body = if self.one_moment { format!("{ONE_MOMENT}{body}") } else { body };
        Ok(sealed_text(&body, key))
    }

    /// Parses a manifest. Without a key only the checksum is verified, and the author of the manifest is unknown.
    pub(super) fn parse(text: &str, key: Option<&BackupKey>) -> Result<Self, BackupError> {
        let body = unsealed_text(text, None)?;
        let format: FormatOnly = toml::from_str(body).map_err(|error| damaged(error.message().to_owned()))?;
        if !matches!(format.format, FORMAT | SHARED_FORMAT) {
            return Err(BackupError::Format { found: format.format, known: SHARED_FORMAT });
        }
        let manifest: Self = toml::from_str(body).map_err(|error| damaged(error.message().to_owned()))?;
        if let Some(key) = key {
            if manifest.key_check != key.check() {
                return Err(BackupError::WrongKey);
            }
            unsealed_text(text, Some(key))?;
        }
        manifest.check()?;
        Ok(Self { one_moment: body.starts_with(ONE_MOMENT), ..manifest })
    }

    pub(super) fn load(dir: &Path, key: Option<&BackupKey>) -> Result<Self, BackupError> {
        let path = dir.join(MANIFEST);
        match std::fs::metadata(&path) {
            Ok(found) if found.len() > MANIFEST_BYTES => return Err(damaged(format!("{} bytes", found.len()))),
            Ok(_) => {}
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                return Err(BackupError::NotABackup { dir: dir.into() });
            }
            Err(error) => return Err(io_error("cannot read", &path)(error)),
        }
        let bytes = std::fs::read(&path).map_err(io_error("cannot read", &path))?;
        let text = String::from_utf8(bytes).map_err(|_| damaged("it is not text".to_owned()))?;
        Self::parse(&text, key)
    }

    fn check(&self) -> Result<(), BackupError> {
        let listed = self.cuts.iter().map(|cut| cut.shard);
        if !listed.eq(0..=self.shards) {
            return Err(damaged(format!("it does not list the metadata group and {} shards in order", self.shards)));
        }
        self.cuts.iter().try_for_each(|cut| cut.chunks().map(drop))
    }
}

#[derive(Deserialize)]
struct FormatOnly {
    format: u32,
}

/// Adds the checksum and the seal to a text that ends with a line break.
pub fn sealed_text(body: &str, key: &BackupKey) -> String {
    format!("{body}{CHECKSUM}{}\n{SEAL}{}\n", blake3::hash(body.as_bytes()), key.sign(body.as_bytes()))
}

/// Returns the body of a [`sealed_text`]. Without a key, only its checksum is verified.
pub fn unsealed_text<'t>(text: &'t str, key: Option<&BackupKey>) -> Result<&'t str, BackupError> {
    let (body, seal) = cut_line(text, SEAL)?;
    let (body, checksum) = cut_line(body, CHECKSUM)?;
    if blake3::hash(body.as_bytes()) != checksum {
        return Err(damaged("its checksum is wrong".to_owned()));
    }
    if key.is_some_and(|key| key.sign(body.as_bytes()) != seal) {
        return Err(damaged("its seal is invalid: it was changed".to_owned()));
    }
    Ok(body)
}

/// Returns the text before the last line, and the hash in that line, which begins with `name`.
fn cut_line<'t>(text: &'t str, name: &str) -> Result<(&'t str, blake3::Hash), BackupError> {
    let cut = || {
        let text = text.strip_suffix('\n')?;
        let (body, line) = text.split_at(text.rfind('\n')? + 1);
        let digits = line.strip_prefix(name)?;
        let hash = blake3::Hash::from_hex(line.strip_prefix(name)?).ok()?;
        // A hash has only one valid spelling, so that every changed byte is detected.
        (hash.to_hex().as_str() == digits).then_some((body, hash))
    };
    cut().ok_or_else(|| damaged(format!("it does not end with {:?} and a hash", name.trim_end())))
}

fn damaged(what: String) -> BackupError {
    BackupError::Manifest { what }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_manifest_with_a_right_checksum_lists_all_shards_and_breaks_the_seal() {
        let key = BackupKey::from_bytes([1; 32]);
        let chunk = format!("{} 9", blake3::hash(b""));
        let intact = format!(
            "format=2\nbackup='{}'\ncluster='c'\ncampanile=''\ncreated=''\nnode=1\nshards=0\nkey_check='{}'\n\
             cluster_key=''\n[[shard]]\nshard=0\nindex=1\nterm=1\nleader=1\ndigest=''\nrecords=0\nlog_records=0\n\
             bytes=9\nchunks=['{chunk}']\n[[part]]\nchunks=['{chunk}']\n",
            Uuid::nil(),
            key.check()
        );
        let seal = key.sign(intact.as_bytes());
        let file = |body: &str| format!("{body}{CHECKSUM}{}\n{SEAL}{seal}\n", blake3::hash(body.as_bytes()));
        crate::mangled::sample(4, &[intact.clone().into_bytes()], |input| {
            let body: &str = &String::from_utf8_lossy(input);
            assert!(BackupManifest::parse(body, None).is_err());
            let Ok(manifest) = BackupManifest::parse(&file(body), None) else { return false };
            manifest.require_all_shards().unwrap();
            assert_eq!(BackupManifest::parse(&file(body), Some(&key)).is_ok(), body == intact);
            true
        });
    }
}
