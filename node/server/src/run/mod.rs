//! The start of a node, and of whole clusters on one machine.
//!
//! `start` is the composition root: it opens the storage, starts the replicas, the services and the listeners, and
//! stops them again. `exit` has the program's exit codes.
//!
//! Imports: all rooms, and the modules at the crate's root. No room imports this one.
//!
//! Start with `start`, which creates every part once. `init` creates a node's directory, `local` runs nodes for tests
//! and demos.

pub mod acme;
pub mod start;
