//! Events for receivers without a session: webhooks and event feeds for apps' backends, push notifications for devices.
//!
//! `app_events` turns the items of an app's feed into events. `consumers` keeps a position in each shard's feed for
//! every reader. `webhooks` and `push` send from the node that leads the conversation.
//! `broadcasts` sends one message of an app to many users.
//!
//! Imports: `people`, `messaging`, and the modules at the crate's root. Never `clients`, `operators` or `run`.
//!
//! Start with `consumers`, which delivers the events of a feed in order, then `webhooks` or `push`.

pub(crate) mod app_events;
pub(crate) mod broadcasts;
pub(crate) mod consumers;
pub mod push;
pub mod webhooks;
