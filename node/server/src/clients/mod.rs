//! The listener for clients: sessions, the server API, file transfers and the chat page.
//!
//! Imports: all rooms but `operators` and `run`. Start with `listener` for the routes, `session` for WebSocket clients,
//! `server_api` for backends. `services` has what all of them need of the node.

pub(crate) mod client_metrics;
pub(crate) mod credentials;
mod file_holders;
pub(crate) mod listener;
pub mod page;
pub(crate) mod page_reads;
pub(crate) mod server_api;
pub(crate) mod services;
pub mod session;
pub(crate) mod transfers;
pub(crate) mod waits;
