//! Communication between nodes: one mutually authenticated TLS connection for each peer and direction, shared by all
//! shards.

use std::time::Duration;

pub(crate) mod connection;
pub(crate) mod facts;
mod frame;
mod half_open;
mod heard;
pub(crate) mod hello;
mod link;
pub(crate) mod message;
pub(crate) mod pool;
pub(crate) mod rejected;
pub(crate) mod report;
pub(crate) mod server;
pub(crate) mod streamed;
pub(crate) mod tls;
pub(crate) mod trust;
mod window;

/// Deadline of one call to a peer.
pub(crate) const PEER_TIMEOUT: Duration = Duration::from_millis(chat::limits::PEER_TIMEOUT_MS);
