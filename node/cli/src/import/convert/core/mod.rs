//! Turns the records of other chat services into a [`Draft`](draft::Draft), without files or network.
//!
//! - `slack`, `mattermost`, `matrix` with `matrix_pair`, `telegram`, `whatsapp` with `stamps`, `discord`: one
//!   source each.
//! - `readers`: members and owners. `threads`: threads without their start.
//! - `draft`: what they produce. `people`: user ids. `omissions`: what is left out. `lines`: a draft's messages in the
//!   import format.
//! - `json`, `encoding`, `names`: damaged and foreign texts. [`node_interchange::texts`] converts those of messages.
//! - `hosts`: the servers that may be called.

#[cfg(test)]
mod access_tests;
pub(super) mod discord;
pub(super) mod draft;
pub(super) mod encoding;
#[cfg(test)]
mod fields_tests;
pub(super) mod hosts;
pub(super) mod json;
pub(super) mod lines;
#[cfg(test)]
mod mangled_tests;
pub(super) mod matrix;
mod matrix_pair;
pub(super) mod mattermost;
#[cfg(test)]
mod mrkdwn_tests;
pub(super) mod names;
pub(super) mod omissions;
pub(super) mod people;
pub(super) mod readers;
pub(super) mod slack;
pub(super) mod stamps;
pub(super) mod telegram;
pub(super) mod threads;
pub(super) mod whatsapp;

use node_interchange::texts::{cards, emoji, markup, mrkdwn, spans};
