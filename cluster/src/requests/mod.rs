//! Serves the requests of peers.

mod forks;
mod handler;
pub(crate) mod startup;
