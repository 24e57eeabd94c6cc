//! The protocol between clients and nodes. It has no clock, no randomness and no I/O.
//!
//! - [`ids`], [`limits`], [`errors`]: types and constants that all other crates use.
//! - [`wire`]: frames between a client and a node (JSON, docs/build).
//! - [`parse`]: parses a client's text into a request.
//! - [`packed`]: the compact form of frames.
//! - [`body`]: encodes message bodies as bytes.
//! - [`text`]: rules for texts that users write.
//! - [`group`], [`permission`]: settings of groups, and permissions of their members.
//! - [`user`]: profiles, settings, contacts and marks of users.
//! - [`arrangement`]: the archive, hidden conversations and folders of users.
//! - [`poll`]: polls and their rules.
//! - [`call`]: seats and states of calls.
//! - [`privacy`]: consent groups and data protection requests.
//! - [`proof`]: the proof of work that a login may need.

pub mod arrangement;
pub mod body;
pub mod call;
#[cfg(test)]
mod describe;
pub mod errors;
pub mod group;
#[cfg(test)]
mod growth;
pub mod ids;
pub mod limits;
#[cfg(test)]
#[path = "../../src/mangled.rs"]
mod mangled;
pub mod metadata;
#[cfg(feature = "openapi")]
mod openapi;
pub mod packed;
pub mod parse;
pub mod permission;
pub mod poll;
pub mod privacy;
pub mod proof;
pub mod text;
pub mod user;
pub mod wire;
