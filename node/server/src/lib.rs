//! The server: actors, WebSocket and HTTP listeners, logins, administration and incident response.

#[cfg(test)]
mod access_tests;
mod apps;
pub mod auth;
mod backends;
mod clients;
pub mod clock;
pub mod config;
mod fair_limit;
mod fresh_read;
#[cfg(test)]
mod golden;
#[cfg(test)]
#[path = "../../../chat/protocol/src/growth.rs"]
mod growth;
pub mod interchange;
pub mod ldap;
pub mod log_level;
mod mail_address;
#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
#[cfg(test)]
mod mangled_tests;
mod messaging;
mod metadata;
pub mod names;
mod net;
mod operator_error;
mod operators;
pub mod peers;
mod people;
mod poll_eagerly;
mod providers;
pub mod quoting;
mod refusal_log;
mod run;
mod shared_barrier;
mod started_cluster;
pub mod tls;

// Other crates find these without their rooms.
pub use backends::{push, webhooks};
pub use clients::{page, session};
pub use messaging::{delivery, directory, drain, files, filters, history, presence, rates, router};
pub use net::connection;
pub use net::outbound::is_public_address;
pub use operators::{admin, compaction, disk_space, importing, nodes, outbound};
pub use people::{actions, containment, html, notify, privacy, search, vault};
pub use run::{acme, exit, init, local, start};
