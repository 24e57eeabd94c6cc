//! Broadcasts: one message of the app itself to many users, each in a private conversation. The metadata shard stores
//! how far a broadcast has come, and its leader sends the messages. ADR 118.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::{ClientMsgId, ShardId, UserId};
use crate::sealed::SealedText;

/// The last bytes of the id of a broadcast's messages. They are part of the log format.
const MESSAGE_TAG: &[u8; 6] = b"\xb0\xad\xca\x57\x00\x01";

/// Feature level 6. The order of variants and fields is the log format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum BroadcastCommand {
    /// Starts a broadcast. If the id is known, nothing changes, and another `digest` is a conflict. `content` has the
    /// message and the filter, and `accounts` is the number of the app's users.
    Start { digest: [u8; 16], content: SealedText, per_second: u32, accounts: u64 },
    /// Adds the counts of page number `page`, unless that was done before. Without `next` the broadcast ends.
    Advance { page: u64, counts: BroadcastCounts, next: Option<BroadcastPosition> },
    /// No further page is sent.
    Stop,
}

impl BroadcastCommand {
    pub(crate) fn size_bound(&self) -> usize {
        192 + if let Self::Start { content, .. } = self { content.len() } else { 0 }
    }
}

/// It is stored: new variants go last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BroadcastState {
    Running,
    /// The messages of the last page are still to be counted.
    Stopping,
    Stopped,
    Finished,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BroadcastCounts {
    /// Accounts that were looked at, whether or not they fit the filter.
    pub checked: u64,
    pub sent: u64,
    pub refused: u64,
}

/// A broadcast goes through the home shards in order, and through the accounts of each in the order of their ids.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BroadcastPosition {
    pub shard: ShardId,
    pub after: Option<UserId>,
}

/// The `client_msg_id` of all messages of a broadcast: a UUID of version 8 (RFC 9562) that marks them as such.
pub fn message_id(broadcast: Uuid) -> ClientMsgId {
    let mut bytes = [0; 16];
    bytes[..10].copy_from_slice(&blake3::hash(broadcast.as_bytes()).as_bytes()[..10]);
    bytes[10..].copy_from_slice(MESSAGE_TAG);
    ClientMsgId(uuid::Builder::from_custom_bytes(bytes).into_uuid())
}

pub(crate) fn is_message_id(id: ClientMsgId) -> bool {
    id.0.get_version() == Some(uuid::Version::Custom) && id.0.as_bytes().ends_with(MESSAGE_TAG)
}
