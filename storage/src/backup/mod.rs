//! Backups: all shards of a cluster, each at one index of its log, in a directory that can leave the machine.
//!
//! ```text
//! D/manifest.toml            readable description: cluster, cuts, digests, chunks; sealed as a whole
//! D/shard-0000/000000.chunk  pieces of 4 MiB, each sealed under the backup key and bound to backup, shard and number
//! D/audit/000000.chunk       the audit logs of all nodes, sealed in the same way
//! ```
//!
//! [`key`] is the backup key, and [`manifest`] the manifest. `write` and [`read`] handle the directory, [`gaps`]
//! finds the messages to which the state refers, [`verify`] checks that a backup is complete, [`stream`] is the format
//! in which a node sends its shards, and [`staging`] makes directories that are complete or absent. ADR 18 has
//! the reasons.

mod error;
mod gaps;
mod key;
mod manifest;
mod read;
mod staging;
mod stream;
mod verify;
mod write;

use chat::ids::ShardId;

pub use error::{BackupError, FileDamage};
pub use gaps::{BackupGap, FoundMessage, Near};
pub use key::BackupKey;
pub use manifest::{BackupManifest, ShardManifest};
pub use read::{Backup, MESSAGES, ShardReader};
pub use staging::Staging;
pub use stream::{StreamFrame, StreamSealer};
pub use verify::VerifiedBackup;
pub use write::{About, AuditChunkWriter, BackupWriter, ShardWriter};

/// Takes the place of a shard in the seals of the audit logs. No cluster has that many shards.
pub const AUDIT_PART: ShardId = ShardId(u16::MAX);

/// Returns a name such as `shard-0003/000017.chunk`.
fn chunk_name(shard: ShardId, number: u64) -> String {
    if shard == AUDIT_PART {
        return format!("audit/{number:06}.chunk");
    }
    format!("shard-{:04}/{number:06}.chunk", shard.0)
}

/// Binds a chunk to its backup, shard and number.
fn chunk_context(what: &[u8], backup: uuid::Uuid, shard: ShardId, number: u64) -> Vec<u8> {
    [what, backup.as_bytes(), &shard.0.to_be_bytes(), &number.to_be_bytes()].concat()
}

#[cfg(test)]
mod tests;
