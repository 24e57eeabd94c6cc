//! Messages to a session actor, besides those of its connection ([`node_base::net::connection::Inbound`]).

use actix::{Message, MessageResponse};
use serde::Serialize;

/// Requests the session's state, for tests and the admin API. Try again if the mailbox is full.
#[derive(Debug, Message)]
#[rtype(result = "SessionState")]
pub(crate) struct ObserveSession;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, MessageResponse)]
pub(crate) struct SessionState {
    pub(crate) session: String,
    pub(crate) phase: &'static str,
    pub(crate) conversations: usize,
    pub(crate) lagging: usize,
    pub(crate) in_flight: usize,
    pub(crate) waiting_bytes: usize,
}
