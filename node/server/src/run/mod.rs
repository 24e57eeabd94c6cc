//! The start of a node.
//!
//! `start` is the composition root: it opens the storage, starts the replicas, the services and the listeners, and
//! stops them again.
//!
//! Imports: all rooms, and the modules at the crate's root. No room imports this one.
//!
//! Start with `start`, which creates every part once.

pub mod acme;
pub mod start;
