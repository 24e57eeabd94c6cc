//! What the parts of the engine know of the outside: the time, files, random numbers, and the effects of this step.

use campanile_core::backoff::Random;
use serde_json::Value;

use crate::files::FileSystem;

/// The time of something that is not planned.
pub(crate) const NEVER: u64 = u64::MAX;

pub(crate) struct Shell {
    /// For deadlines. It never goes back, so that setting the phone's clock back delays no retry.
    pub(crate) now_ms: u64,
    /// The phone's clock.
    pub(crate) wall_ms: u64,
    pub(crate) random: Random,
    pub(crate) effects: Vec<Value>,
    pub(crate) disk: Box<dyn FileSystem>,
    last_id: u64,
}

impl Shell {
    pub(crate) fn new(wall_ms: u64, seed: u64, disk: Box<dyn FileSystem>) -> Self {
        Self { now_ms: wall_ms, wall_ms, random: Random::new(seed), effects: Vec::new(), disk, last_id: 0 }
    }

    pub(crate) fn set_clock(&mut self, wall_ms: u64) {
        self.now_ms += wall_ms.saturating_sub(self.wall_ms);
        self.wall_ms = wall_ms;
    }

    /// What the phone's clock will show at a deadline.
    pub(crate) fn wall_at(&self, deadline_ms: u64) -> u64 {
        self.wall_ms.saturating_add(deadline_ms.saturating_sub(self.now_ms))
    }

    /// Numbers sockets, frames and HTTP requests. No number returns, so a late answer matches nothing.
    pub(crate) fn take_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }
}
