//! Rights of users and protection of accounts: personal data, keys, containments, response actions and notices.
//!
//! The `security` crate detects attacks and plans the response. Here `actions` carries out the steps of its playbooks,
//! and `containment` enforces the restrictions on this node. `vault` keeps the users' keys in step with the cluster.
//!
//! Imports: `messaging` and the modules at the crate's root. No other room.
//!
//! Start with `privacy` for requests about personal data, `containment` for what incident response withholds, `notify`
//! for notices, `access` for who gets into an account, `search` for finding users by name, `later` for scheduled messages and reminders.

pub(crate) mod access;
pub mod actions;
pub(crate) mod address;
pub mod containment;
pub(crate) mod deferred;
pub mod html;
pub(crate) mod language;
pub(crate) mod later;
pub mod notify;
pub(crate) mod outsiders;
pub mod privacy;
pub mod search;
pub(crate) mod spellings;
pub mod vault;
