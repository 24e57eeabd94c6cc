//! openraft, and all code that knows it.

pub(crate) mod changed;
pub(crate) mod copies;
pub(crate) mod log_store;
pub(crate) mod network;
mod patience;
pub(crate) mod serve;
pub(crate) mod state_machine;
pub(crate) mod timing;
pub(crate) mod types;
pub(crate) mod vote_store;

#[cfg(test)]
mod suite;
#[cfg(test)]
mod worker_tests;
