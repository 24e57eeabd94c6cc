//! Detects and repairs damaged data of a replica, and differences from the other replicas (ADR 16).
//!
//! Storage reports every damaged record that a read meets to the replica's [`Health`], and one task per replica repairs it. A
//! log record is replaced by another member's ([`LogRepair`]), or removed if it is no longer needed. A state is
//! replaced by a copy from another replica ([`StateSource`]), if its digest agrees with the others ([`Digests`]).

mod core;
mod digests;
mod health;
pub(crate) mod history;
mod log_repair;
mod needless;
mod state_copy;
mod view;

pub(crate) use self::core::is_trusted;
pub(crate) use digests::{DIGEST_TIMEOUT, Digests, ShardHash};
pub(crate) use health::Health;
pub use health::Integrity;
pub(crate) use log_repair::{LogRepair, record_at};
pub(crate) use state_copy::{StatePart, StateSource};
pub(crate) use view::RemoteState;
pub use view::ShardView;
