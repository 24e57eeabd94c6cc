//! What the server and its tools stand on: the configuration, certificates, sockets, and small rules that several parts
//! share.
//!
//! It knows no account, session or conversation actor. Start with [`config`] and [`net`].

pub mod access_seal;
pub mod app_key;
pub mod apps;
pub mod certificates;
pub mod clamd;
pub mod clock;
pub mod config;
pub mod connection_limit;
pub mod descriptor;
pub mod drill;
pub mod fair_limit;
pub mod fold;
pub mod fresh_read;
pub mod log_level;
pub mod log_output;
pub mod mail_address;
pub mod markup;
pub mod memory_limit;
pub mod metadata;
pub mod names;
pub mod net;
pub mod operator_error;
pub mod picture;
mod picture_metadata;
pub mod public_key;
pub mod quoting;
pub mod refusal_log;
pub mod shared_barrier;
pub mod started_cluster;
pub mod tls;

#[cfg(test)]
#[path = "../../../chat/protocol/src/growth.rs"]
mod growth;
#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
#[cfg(test)]
mod mangled_tests;
