//! Sockets: connections of clients, HTTP, and calls to other services.
//!
//! A connection moves bytes and leaves decisions to its session. `frames` encodes the frames to clients. Calls to other
//! services reach only public addresses and networks that the operator allows. Connections between nodes are in the
//! `cluster` crate.
//!
//! Imports: the modules at the crate's root. No other room.
//!
//! Start with `connection` for WebSockets, `http` for what all listeners share, `outbound` for calls to webhooks,
//! carriers and mail servers.

pub mod connection;
pub mod frames;
pub mod http;
pub mod outbound;
