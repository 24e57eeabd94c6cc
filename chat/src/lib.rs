//! The rules of the chat service, without a clock, randomness or I/O.
//!
//! The part that clients need is the crate [`protocol`]. Its modules are also available here.
//!
//! - [`render`]: converts committed and stored data for clients.
//! - [`command`], [`event`]: commands in a shard's log, and the events that they cause.
//! - [`state`]: the replicated state machine, `apply(view, entry) -> Delta`.
//! - [`app`]: apps as tenants, with their settings and keys.
//! - [`call`]: voice and video calls between two users.
//! - [`datamap`], `stored`: the personal data in stored types; [`lifecycle`]: their erasure, copy and export.
//! - [`directory`]: accounts and groups that an organization's directory owns.
//! - [`erasure`]: erasure of users.
//! - [`factor`]: the second factor of users and staff.
//! - [`feed`]: an index of an app's events for consumers outside the cluster; [`webhook`]: one kind of consumer.
//! - [`filter`]: message filters of apps.
//! - [`group`]: settings of groups.
//! - [`hold`]: legal holds; [`restore`]: the locks of a restored cluster.
//! - [`import`]: history from other services.
//! - [`later`]: scheduled messages and reminders; [`broadcast`]: messages of an app to many users.
//! - [`level`]: feature levels, which decide about the commands that a cluster's log may have.
//! - [`live`]: live rooms, which a crowd watches without being members.
//! - [`login`]: passwords, devices that stay logged in or out, and the spelling of user ids.
//! - [`poll`]: polls and their votes.
//! - [`privacy`]: privacy policies, consent and data protection requests.
//! - [`provider`]: OpenID Connect providers.
//! - [`push`]: carriers of push notifications.
//! - [`retention`]: retention policies for messages.
//! - [`sealed`]: sealed user texts in the log and the state.
//! - [`staff`]: staff accounts; [`muting`]: muted detection rules.
//! - [`team`]: invitations, incoming webhooks, and an app's settings for a team.
//! - [`user`]: profiles, settings, contacts and marks of users; [`arrangement`]: their archive and folders.
//! - [`codec`]: the envelope of everything that is stored or sent between nodes. It is the only user of bincode.

pub mod access;
pub mod app;
pub mod app_client;
pub mod arrangement;
pub mod broadcast;
pub mod call;
pub mod checkpoint;
pub mod codec;
pub mod command;
pub mod containment;
pub mod datamap;
pub mod deferred;
pub mod directory;
pub mod disclosure;
pub mod erasure;
pub mod event;
pub mod factor;
pub mod feed;
pub mod files;
pub mod filter;
pub mod group;
pub mod hold;
pub mod import;
pub mod incident;
pub mod later;
pub mod ledger;
pub mod level;
pub mod lifecycle;
pub mod live;
pub mod login;
#[cfg(test)]
#[allow(dead_code, reason = "only `protocol` parses text")]
mod mangled;
pub mod muting;
pub mod notice;
mod original;
pub mod picture;
pub mod poll;
pub mod privacy;
pub mod provider;
pub mod push;
pub mod render;
pub mod restore;
pub mod retention;
pub mod sealed;
pub mod staff;
pub mod state;
pub mod stored;
pub mod team;
pub mod user;
pub mod webhook;

pub use protocol::{body, errors, ids, limits, metadata, packed, parse, permission, proof, text, wire};
