//! Backups: all shards of a cluster, each at one index of its log, in a directory that can leave the machine.
//!
//! ```text
//! D/manifest.toml            readable description: cluster, cuts, digests, chunks; sealed as a whole
//! D/shard-0000/000000.chunk  pieces of 4 MiB, each sealed under the backup key and bound to backup, shard and number
//! D/audit/000000.chunk       the audit logs of all nodes, sealed in the same way
//! ```
//!
//! [`key`] is the backup key, and [`manifest`] the manifest. [`read`] reads the directory, [`gaps`]
//! finds the messages to which the state refers, [`verify`] checks that a backup is complete, [`stream`] is the format
//! in which a node sends its shards, and [`staging`] makes directories that are complete or absent. ADR 18 has
//! the reasons.
//!
//! That is format 1. A new backup has format 2: it consists of [`parts`] that it can share with others. [`incremental`]
//! writes it, [`pool`] has the parts that it can reuse, and [`log_plan`] and [`receive`] get the rest (ADR 141).
//! [`partial`] reads only some parts.

mod about;
mod count;
mod error;
mod gaps;
mod incremental;
mod key;
mod log_plan;
mod manifest;
mod parallel;
mod partial;
mod parts;
mod pool;
mod read;
mod receive;
mod staging;
mod stream;
mod syncer;
mod verify;

use chat::ids::ShardId;

pub use about::About;
pub use error::{BackupError, FileDamage};
pub use gaps::{BackupGap, FoundMessage, Near, RemovedEvents};
pub use incremental::{BackupReuse, CheckedShard, IncrementalWriter};
pub use key::BackupKey;
pub use manifest::{BackupManifest, MANIFEST, ShardManifest, sealed_text, unsealed_text};
pub use partial::EntrySelection;
pub use parts::FileChecksum;
pub use read::{Backup, ShardReader};
pub use receive::{AuditFileReceiver, LayerReceiver};
pub use staging::Staging;
pub use stream::{AuditFileStamp, StreamFrame, StreamSealer};
pub use verify::VerifiedBackup;

/// Takes the place of a shard in the seals of the audit logs. No cluster has that many shards.
pub const AUDIT_PART: ShardId = ShardId(u16::MAX);

/// Returns a name such as `shard-0003/000017.chunk`.
fn chunk_name(shard: ShardId, number: u64) -> String {
    format!("{}/{number:06}.chunk", shard_dir(shard))
}

fn shard_dir(shard: ShardId) -> String {
    if shard == AUDIT_PART { "audit".to_owned() } else { format!("shard-{:04}", shard.0) }
}

/// Binds a chunk to its backup, shard and number.
fn chunk_context(what: &[u8], backup: uuid::Uuid, shard: ShardId, number: u64) -> Vec<u8> {
    [what, backup.as_bytes(), &shard.0.to_be_bytes(), &number.to_be_bytes()].concat()
}

#[cfg(test)]
mod tests;
