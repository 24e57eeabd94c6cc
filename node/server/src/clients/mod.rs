//! The listener for clients: sessions, the server API, file transfers and the chat page.
//!
//! Each connection, by WebSocket or by `long_polling`, has a `session` actor.
//! Backends call `server_api` over HTTP on the same listener. `credentials` checks logins, `newcomers` completes the
//! first one, `transfers` serves uploads and downloads, and `page` serves the chat page.
//!
//! Imports: `backends`, `people`, `messaging`, and the modules at the crate's root. Never `operators` or `run`.
//!
//! Start with `listener` for the routes, then `session` for WebSocket clients or `server_api` for backends. `services`
//! holds the parts of the node that both use.

pub(crate) mod client_metrics;
pub(crate) mod credentials;
mod file_holders;
pub(crate) mod link_previews;
pub(crate) mod listener;
pub(crate) mod long_polling;
pub(crate) mod newcomers;
mod node_addresses;
pub mod page;
pub(crate) mod page_reads;
pub(crate) mod server_api;
pub(crate) mod services;
pub mod session;
pub(crate) mod transfers;
pub(crate) mod waits;
