//! `campanile node`.

pub(crate) mod args;
pub(crate) mod clock;
pub(crate) mod compact;
mod disk;
pub(crate) mod duty;
pub(crate) mod health;
pub(crate) mod join;
pub(crate) mod listen;
mod logging;
pub(crate) mod loss;
mod panics;
pub(crate) mod removal;
pub(crate) mod renew;
pub(crate) mod repair;
pub(crate) mod reset;
pub(crate) mod start;
pub(crate) mod trust;
