//! Shards that other nodes hold: this node's subscriptions to them and its reads (ADR 101).

pub(crate) mod ahead;
pub(crate) mod question;
pub(crate) mod read;
mod relay;
pub(crate) mod serve;
pub(crate) mod subscription;
