//! Messages: sending, changes, receipts and deletion.

pub(crate) mod annotate;
pub(crate) mod broadcast;
pub(crate) mod call;
pub(crate) mod ids;
pub(crate) mod life;
pub(crate) mod mention;
pub(crate) mod message;
pub(crate) mod poll;
pub(crate) mod reactions;
pub(crate) mod read;
pub(crate) mod retention;
pub(crate) mod review;
mod review_index;
