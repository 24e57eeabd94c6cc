//! Membership of the cluster and placement: voters and preferred leaders of the shards, and the removal of nodes.

pub(crate) mod balance;
pub(crate) mod drain;
pub(crate) mod peers;
pub(crate) mod placement;
mod reach;
pub(crate) mod remembering;
