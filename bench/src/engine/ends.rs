//! Channels and counters between the engine and its workers.

use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::mpsc::{Receiver, SyncSender};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use super::load::Load;
use super::outcome::LoadSecond;

/// A worker's ends of the channels.
pub(crate) struct WorkerChannels {
    pub(crate) commands: Receiver<WorkerCommand>,
    pub(crate) seconds: SyncSender<LoadSecond>,
    pub(crate) shared: Arc<LoadProgress>,
}

/// Progress of all workers, updated while they run.
#[derive(Default)]
pub(crate) struct LoadProgress {
    pub(crate) ready: AtomicU64,
    pub(crate) joined: AtomicU64,
    pub(crate) sent: AtomicU64,
    pub(crate) acked: AtomicU64,
    pub(crate) ended: AtomicU64,
    /// Ends the measured window now, whatever the load says.
    pub(crate) enough: AtomicBool,
    /// Ends the wait for messages in flight.
    pub(crate) skips_drain: AtomicBool,
    pub(crate) last_error: Mutex<Option<String>>,
}

#[derive(Debug, Clone)]
pub(crate) enum WorkerCommand {
    Login,
    Join,
    /// Begins at this moment of the engine's clock.
    Begin(Load, u64),
    Quit,
}

/// Microseconds since the engine began.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EngineClock(pub(crate) Instant);

impl EngineClock {
    pub(crate) fn now_us(self) -> u64 {
        self.0.elapsed().as_micros() as u64
    }
}
