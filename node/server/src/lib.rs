//! The server: actors, WebSocket and HTTP listeners, logins, administration and incident response.

#[cfg(test)]
mod access_tests;
mod assets;
mod backends;
mod calls;
mod clients;
#[cfg(test)]
mod golden;
#[cfg(test)]
#[path = "../../../chat/protocol/src/growth.rs"]
mod growth;
mod keys_gone;
pub mod ldap;
#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
#[cfg(test)]
mod mangled_tests;
mod messaging;
mod operators;
pub mod peers;
mod people;
mod poll_eagerly;
mod providers;
mod run;

// Other crates find these without their rooms.
pub use backends::{push, webhooks};
pub use clients::{page, session};
pub use messaging::{delivery, directory, drain, files, filters, history, presence, rates, router};

pub use operators::{admin, compaction, disk_space, importing, nodes, outbound};
pub use people::{actions, containment, html, notify, privacy, search, vault};
pub use run::{acme, start};
