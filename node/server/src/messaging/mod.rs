//! Conversations: their actors, the delivery of events, history, search, presence and files.
//!
//! Each active conversation has an actor on the node that leads its shard; `directory` finds it. `rates` limits
//! requests, `filters` checks messages before they are stored, and `history` reads committed events.
//!
//! Imports: the modules at the crate's root. No other room.
//!
//! Start with `router`, which sends a request to the conversation's actor, then `conversation`, which decides, and
//! `delivery`, which passes committed events to sessions. `docs/internals/data-flow.md` follows one message.

pub(crate) mod conversation;
pub mod delivery;
pub mod directory;
pub mod drain;
pub mod files;
pub mod filters;
mod held_typing;
pub mod history;
pub(crate) mod lists;
pub mod presence;
pub mod rates;
pub mod router;
pub(crate) mod search;
pub(crate) mod usage;
