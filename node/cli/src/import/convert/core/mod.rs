//! Turns the records of other chat services into a [`Draft`](draft::Draft), without files or network.
//!
//! - `slack` with `mrkdwn` and `blocks`, `mattermost`, `matrix`, `telegram`, `whatsapp` with `stamps`, `discord`: one
//!   source each.
//! - `readers`: members and owners. `threads`: threads without their start. `cards`: the cards of integrations.
//! - `draft`: what they produce. `people`: user ids. `omissions`: what is left out. `lines`: a draft's messages in the
//!   import format.
//! - `json`, `encoding`, `names`: damaged and foreign texts. `markup`, `spans`, `emoji`: the texts of messages.
//! - `hosts`: the servers that may be called.

mod blocks;
mod cards;
pub(super) mod discord;
pub(super) mod draft;
mod emoji;
pub(super) mod encoding;
pub(super) mod hosts;
pub(super) mod json;
pub(super) mod lines;
#[cfg(test)]
mod mangled_tests;
mod markup;
pub(super) mod matrix;
pub(super) mod mattermost;
mod mrkdwn;
pub(super) mod names;
pub(super) mod omissions;
pub(super) mod people;
pub(super) mod readers;
pub(super) mod slack;
mod spans;
pub(super) mod stamps;
pub(super) mod telegram;
pub(super) mod threads;
pub(super) mod whatsapp;
