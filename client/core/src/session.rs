//! The data of a session, and the client's counters.

use protocol::ids::{AppId, NodeId, UserId};
use protocol::wire::Limits;

/// The current or last session, as the node has reported it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    pub user: UserId,
    pub app: AppId,
    pub session: String,
    pub cluster: String,
    pub node: NodeId,
    pub epoch: u32,
    pub limits: Limits,
    /// The secret with which this device can log in later, if the client asked for it (`ClientOptions::stay`).
    /// Keep it like a password.
    pub stay: Option<String>,
}

/// Counters since the client was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Stats {
    /// Completed logins with resume.
    pub connections: u64,
    /// Repeated requests.
    pub retries: u64,
    /// Live events that arrived twice on a connection. The client drops them. A correct service sends none.
    pub duplicates: u64,
    /// Live events that arrived before their predecessors. The client fills the gap. A correct service causes none.
    pub gaps: u64,
    /// History pages that the client has read automatically.
    pub backfills: u64,
}
