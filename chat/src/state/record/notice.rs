//! Records of notices about incidents, of drafts, and of users' mail addresses.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::NodeId;
use crate::incident::Sealed;
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;

/// A notice. Its key has a hash of the recipient and the channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// The last attempt.
    pub by: Uuid,
    pub begun_ms: u64,
    /// The time when the notice was sent. Missing while it is being sent, or if the result is unknown.
    pub left_ms: Option<u64>,
}

/// The node that has taken over a waiting email or notice. The key is a hash of its id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeHolder {
    /// `None` once it was sent or given up.
    pub node: Option<NodeId>,
    pub since_ms: u64,
}

/// The numbers of notices and draft parts of one incident.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeCount {
    pub notices: u32,
    pub drafts: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftPart {
    pub parts: u8,
    pub made_ms: u64,
    pub text: Sealed,
}

/// The mail address of a user, which is sealed because the state does not need it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MailAddress {
    pub address: SealedText,
}

stored! {
    Notice in Notice: INCIDENT { by: G1, begun_ms: G1, left_ms: G1 } => CASES;
    NoticeCount in NoticeCount: OPERATION { notices: G1, drafts: G1 } => BOOKKEEPING;
    NoticeHolder in NoticeHolder: OPERATION { node: G1, since_ms: G1 } => BOOKKEEPING;
    DraftPart in Draft: INCIDENT { parts: G1, made_ms: G1, text: G3 } => CASES;
    MailAddress in MailAddress: ADDRESS { address: G3 } => ACCOUNT.preserved();
}
