//! A simulated world in one thread, determined by a seed: machines with clocks, disks and a network between them. Time
//! only passes when no task has anything to do.
//!
//! The crates `storage` and `cluster` are compiled a second time for it, from the same source. For `cluster`, this
//! crate replaces `tokio`: its modules have tokio's names and the part of its interface that is used. For `storage`,
//! [`disk`] and [`sled`] replace files and the database, in its module `medium`.

pub mod bug;
pub mod chance;
pub mod disk;
mod executor;
pub mod machine;
pub mod net;
pub mod runtime;
pub mod sled;
mod slot;
pub mod sync;
mod table;
pub mod task;
pub mod time;

pub use task::spawn;
pub use tokio::io;

#[doc(hidden)]
pub use tokio as real;

/// Like tokio's, but always in the order of the branches: only the seed determines randomness.
#[macro_export]
macro_rules! select {
    (biased; $($branches:tt)*) => { $crate::real::select! { biased; $($branches)* } };
    ($($branches:tt)*) => { $crate::real::select! { biased; $($branches)* } };
}
