//! The client's connection. It moves bytes and makes no decisions.
//!
//! - [`accept`]: finds the client's address behind a proxy. `plain_http`: answers HTTP on a port with TLS.
//! - `tls_handshake`: limits the time and the number of TLS handshakes.
//! - [`read_ahead`]: limits how much is read before it is needed. `write_deadline`: ends stalled downloads.
//! - [`transport`]: reads and writes the socket after the handshake.
//! - [`guard`]: rejects frames that are too large.
//! - [`packed`]: converts frames to MessagePack.
//! - [`pump`]: the actix-web-actors actor. It passes text to the session and writes the outgoing queue ([`pipe`]).
//! - [`polled`]: takes the pump's place where WebSockets are blocked.
//! - `echo`: an echo server, for tests only.

mod accept;
mod carry;
pub mod echo;
mod guard;
pub mod packed;
mod pipe;
mod plain_http;
pub mod polled;
#[cfg(test)]
mod polled_tests;
pub mod pump;
mod read_ahead;
mod tls_handshake;
mod transport;
mod write_deadline;

use std::net::IpAddr;

use actix::Message;
use bytestring::ByteString;

use security::record::Tls;

pub use accept::AcceptedStream;
pub use carry::serve_websocket;
pub use pipe::{InputEnd, OutgoingQueue};
pub use plain_http::HTTPS_HINT;
pub use read_ahead::{OnDemandConnection, ReadAhead};
pub use tls_handshake::tls_acceptor;
pub use write_deadline::WriteDeadline;

/// Messages from the pump to its session. If the session's mailbox is full, the pump answers a text with `overloaded`.
/// It drops the other messages: the session checks the outgoing queue after every message anyway.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub enum Inbound {
    Text(ByteString),
    /// A binary message on a JSON connection, or a text message on a MessagePack connection.
    Unsupported,
    /// A message that cannot be decoded, with the reason.
    Malformed(String),
    /// Frames were taken from the outgoing queue, or the client's input ended.
    Wake,
}

/// The client as the security log records it.
#[derive(Debug, Clone)]
pub struct RemoteClient {
    pub ip: IpAddr,
    pub port: u16,
    pub user_agent: String,
    /// `None` without TLS.
    pub tls: Option<Tls>,
    /// The `Origin` header, if the client is a browser.
    pub origin: Option<String>,
    /// The origin is an address of the service itself.
    pub has_own_origin: bool,
}

/// The session's side of a connection.
pub struct ClientConnection {
    pub client: RemoteClient,
    pub queue: OutgoingQueue,
}
