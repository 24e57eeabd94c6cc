//! Records of scheduled messages and reminders, and of broadcasts.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::broadcast::{BroadcastCounts, BroadcastPosition, BroadcastState};
use crate::ids::{AppId, ClientMsgId, UserId};
use crate::later::LaterStage;
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;

/// A scheduled message or a reminder. The owner and the id are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredLater {
    /// The log index of the last change.
    pub version: u64,
    /// The time that the owner chose.
    pub at_ms: u64,
    /// The time of the next step: another attempt, or the removal.
    pub due_ms: u64,
    pub stage: LaterStage,
    pub from_backend: bool,
    /// Everything else, the conversation too.
    pub content: SealedText,
}

/// The number of a user's items. A user without items has no record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaterCount {
    pub items: u32,
}

/// An item in the order of time.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LaterDue {
    pub due_ms: u64,
    pub app: AppId,
    pub user: UserId,
    pub id: ClientMsgId,
}

/// A broadcast. The id is in the key. The record is never removed, so that a repetition is always recognized.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Broadcast {
    pub digest: [u8; 16],
    pub state: BroadcastState,
    pub started_ms: u64,
    pub ended_ms: Option<u64>,
    /// The number of the app's users at the start.
    pub accounts: u64,
    pub counts: BroadcastCounts,
    /// The number of pages in the counts.
    pub pages: u64,
    /// The beginning of the next page. None once the broadcast has ended.
    pub position: Option<BroadcastPosition>,
}

/// What a broadcast sends, until it ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BroadcastContent {
    pub content: SealedText,
    pub per_second: u32,
}

/// A broadcast that has not ended.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct OpenBroadcast {
    pub app: AppId,
    pub id: Uuid,
}

/// Counts an app's broadcasts for its limits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BroadcastQuota {
    pub open: u32,
    /// The beginning of the day in which `started` are counted.
    pub since_ms: u64,
    pub started: u32,
}

stored! {
    StoredLater in Later: LATER {
        version: G1, at_ms: G2, due_ms: G2, stage: G2, from_backend: G1, content: G4,
    } => LATER.preserved();
    LaterCount in LaterCount: LATER { items: G2 } => USER_INDEX;
    LaterDue in LaterDue: LATER { due_ms: G2, app: G1, user: G2, id: G1 } => USER_INDEX.erased(ByOwnRule);
    Broadcast in Broadcast: BROADCAST {
        digest: G1, state: G1, started_ms: G1, ended_ms: G1, accounts: G1, counts: G1, pages: G1, position: G2,
    } => BROADCASTS;
    BroadcastContent in BroadcastContent: APP { content: G1, per_second: G1 } => BROADCASTS;
    OpenBroadcast in OpenBroadcast: OPERATION { app: G1, id: G1 } => BOOKKEEPING;
    BroadcastQuota in BroadcastQuota: APP { open: G1, since_ms: G1, started: G1 } => BOOKKEEPING;
}
