//! The start of a node, and of whole clusters on one machine.
//!
//! Imports: all rooms. Start with `start`, which creates every part once. `init` creates a node's directory, `local` runs
//! nodes for tests and demos.

pub mod acme;
pub mod exit;
pub mod init;
pub mod local;
pub mod start;
