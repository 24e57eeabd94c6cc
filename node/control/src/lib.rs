//! Controls nodes from outside: the requests of the admin API with their types and their client, and the files and
//! processes of a node.
//!
//! The command line, the load generator and the tests use this crate instead of the server. Start with [`endpoints`]
//! and [`client`]. [`init`] creates a node's directory, and [`local`] runs nodes for tests and demos.

pub mod access;
pub mod acme_files;
pub mod apps;
pub mod audit;
pub mod backups;
pub mod claims;
pub mod client;
pub mod containments;
pub mod damage;
pub mod deferred;
pub mod disclosures;
pub mod endpoints;
pub mod erasure_certificate;
pub mod event_types;
pub mod exit;
pub mod files;
pub mod filters;
pub mod fitness;
pub mod identities;
pub mod imports;
pub mod incidents;
pub mod init;
pub mod join_token;
pub mod keys;
pub mod ldap;
pub mod local;
pub mod losses;
pub mod nodes;
pub mod notices;
pub mod privacy;
mod private_files;
pub mod providers;
pub mod push;
pub mod push_credentials;
pub mod receipts;
pub mod recipients;
pub mod reconcile;
pub mod register;
pub mod renewal;
pub mod restore;
pub mod retention;
pub mod rules;
pub mod saved_settings;
pub mod spreadsheets;
pub mod staff;
pub mod status;
pub mod stream;
pub mod usage;
pub mod users;
pub mod version;
pub mod volume;
pub mod webhooks;

#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
