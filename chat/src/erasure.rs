//! Erasure of users. The request ends all access at once. The user can cancel it for a time that each app sets. Then
//! all records under the user's id are removed in steps, and finally the user's key. Without the key, all remaining
//! data is unreadable: messages, audit logs, old log entries and backups. ADR 75.

use serde::{Deserialize, Serialize};

use crate::app::GroupMessages;
use crate::ids::AppId;
use crate::ledger::Subject;
use crate::limits;

/// A step of an erasure that was requested with [`crate::privacy::Right::Deletion`] (home shard).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErasureStep {
    /// Cancels the erasure. Rejected once it has begun.
    Keep,
    /// Begins the erasure, which then cannot be cancelled.
    Begin,
    /// All conversations have removed the user. The numbers count these conversations, and the user's messages and
    /// edits in them.
    Part { conversations: u64, messages: u64 },
    /// Removes records under the user's id, at most [`crate::limits::ERASED_AT_ONCE`]. The outcome's seq is the total
    /// number so far. The outcome is a duplicate if no record was left.
    Remove,
    /// Removes the last records with the user's id, once every node has destroyed the user's key.
    End,
    /// Begins the erasure again for a user whom a backup restored after the key was destroyed.
    Again,
    /// Feature level 9: as `Keep`, but it changes nothing if the app or staff has asked for the erasure too.
    KeepIfOwn,
}

/// The numbers of erased objects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErasedCounts {
    /// Records under the user's id, such as account, profile, contacts and devices.
    pub records: u64,
    /// Conversations of which the user is or was a member.
    pub conversations: u64,
    /// The user's messages and edits. They are unreadable or have no author, depending on `Erased::group_messages`.
    pub messages: u64,
}

/// Metadata shard: all records of a subject are removed, and its key is now destroyed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Erased {
    pub subject: Subject,
    pub app: AppId,
    pub asked_ms: u64,
    pub begun_ms: u64,
    pub gone: ErasedCounts,
    /// The key generations in which the subject had a key.
    pub generations: Vec<u32>,
    /// The latest time at which older backups and copies of keys are deleted, by the configuration.
    pub copies_end_ms: u64,
    /// The treatment of the subject's group messages, by the app's settings.
    pub group_messages: GroupMessages,
}

impl Erased {
    pub(crate) fn size_bound(&self) -> usize {
        limits::ID_BYTES + 128 + self.generations.len() * 8
    }
}
