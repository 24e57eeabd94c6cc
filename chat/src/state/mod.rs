//! The replicated state machine of a shard: pure and deterministic.
//!
//! [`apply()`] takes one log entry and returns its writes, events and outcomes. [`query`] and [`apps`] read the state.
//! Each topic has a folder with one file per family of commands: [`messages`], [`threads`], [`groups`], [`users`], [`privacy`],
//! [`import`], [`incidents`], [`directory`], [`cluster`]. They share [`overlay`], through which commands read and write, [`sequence`], which
//! assigns seqs to events, [`outbox`] for other shards, and [`feed`] for consumers outside the cluster.
//!
//! Messages are not copied into the state. An index has the log entry and the command of each seq.

mod apply;
pub mod apps;
mod audience;
mod authors;
mod cluster;
mod counts;
mod directory;
pub mod factors;
mod feed;
mod groups;
pub mod history;
pub mod hold;
mod import;
mod incidents;
mod key;
pub mod memory;
mod messages;
mod outbox;
mod overlay;
pub mod pictures;
pub mod preview;
mod privacy;
pub mod query;
pub mod record;
mod roster;
pub mod rules;
pub mod salvage;
mod sequence;
mod threads;
pub mod undone;
mod users;
mod view;
pub mod walk;

pub use self::cluster::{access, checkpoint, closed_staff, ldap, outside, provider, root_token, staff, team};
pub use apply::apply;
pub use groups::{attributes, pair_repairs};
pub use incidents::{containment, incident, muting, notice};
pub use privacy::disclosure;
pub use users::{relist, reset_links};
pub use view::{Delta, View};

#[cfg(test)]
mod limits_tests;
#[cfg(test)]
mod testing;
