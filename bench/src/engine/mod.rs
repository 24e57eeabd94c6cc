//! Thousands of WebSocket connections on a few threads. Each worker is an event loop (epoll) that owns its connections
//! and groups. There are no tasks or timers per connection, and workers share only a few counters while they run.

pub(crate) mod connection;
mod connector;
mod ends;
pub mod interval;
mod load;
mod outcome;
mod pacing;
pub mod record;
pub(crate) mod sources;
mod timer;
mod traffic;
mod websocket;
mod worker;

use std::io;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use mio::Waker;

use crate::protocol::Protocol;
pub use crate::workload::Loop;
pub use connector::{ConnectorError, LoadConnector};
use ends::{EngineClock, LoadProgress, WorkerChannels, WorkerCommand};
pub use load::{Load, LoadPhase, Setup};
pub use outcome::{LoadOutcome, LoadSecond, WorkerLoad};
use worker::LoadWorker;

/// Capacity of the channels of commands and seconds.
const QUEUE: usize = 1_024;

pub struct LoadEngine {
    clock: EngineClock,
    workers: Vec<JoinHandle<io::Result<LoadOutcome>>>,
    commands: Vec<(SyncSender<WorkerCommand>, Arc<Waker>)>,
    shared: Arc<LoadProgress>,
    seconds: Receiver<LoadSecond>,
}

impl LoadEngine {
    pub fn start<P: Protocol>(protocol: &Arc<P>, setup: Setup) -> io::Result<Self> {
        let clock = EngineClock(Instant::now());
        let shared = Arc::new(LoadProgress::default());
        let (second_sender, seconds) = sync_channel(QUEUE);
        let workers_of = setup.shape.split(setup.workers);
        let setup = Arc::new(setup);
        let mut workers = Vec::new();
        let mut commands = Vec::new();
        for number in 0..setup.workers {
            let users = (0..setup.shape.users).filter(|user| workers_of[*user as usize] == number).collect();
            let (sender, receiver) = sync_channel(QUEUE);
            let ends = WorkerChannels { commands: receiver, seconds: second_sender.clone(), shared: shared.clone() };
            let worker = LoadWorker::new(protocol.clone(), setup.clone(), users, clock, ends)?;
            commands.push((sender, worker.waker()));
            let thread = std::thread::Builder::new().name(format!("load-{number}"));
            workers.push(thread.spawn(move || worker.run())?);
        }
        Ok(Self { clock, workers, commands, shared, seconds })
    }

    fn send_command(&self, command: &WorkerCommand) {
        for (sender, waker) in &self.commands {
            // A worker that ended takes no commands. Its outcome has the reason.
            let sent = sender.send(command.clone()).is_ok();
            if sent {
                let _ = waker.wake();
            }
        }
    }

    /// All users connect and log in.
    pub fn login(&self) {
        self.send_command(&WorkerCommand::Login);
    }

    /// Users who are logged in now.
    pub fn ready(&self) -> u64 {
        self.shared.ready.load(Ordering::Relaxed)
    }

    pub fn join(&self) {
        self.send_command(&WorkerCommand::Join);
    }

    /// Memberships whose deliveries have begun.
    pub fn joined(&self) -> u64 {
        self.shared.joined.load(Ordering::Relaxed)
    }

    /// The reason for the last failed connection or login.
    pub fn last_error(&self) -> Option<String> {
        self.shared.last_error.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Begins a load after a short delay. Returns the beginning of its measured window.
    pub fn begin(&self, load: &Load) -> Instant {
        self.shared.enough.store(false, Ordering::Relaxed);
        let begin_us = self.clock.now_us() + 20_000;
        self.send_command(&WorkerCommand::Begin(load.clone(), begin_us));
        self.clock.0 + Duration::from_micros(begin_us) + load.warmup
    }

    /// Ends the measured window early.
    pub fn enough(&self) {
        self.shared.enough.store(true, Ordering::Relaxed);
    }

    /// Ends the load as soon as its window is over, without the messages in flight.
    pub(crate) fn skip_drain(&self) {
        self.shared.skips_drain.store(true, Ordering::Relaxed);
    }

    pub(crate) fn has_enough(&self) -> bool {
        self.shared.enough.load(Ordering::Relaxed)
    }

    /// True if all workers have finished their load.
    pub fn ended(&self) -> bool {
        self.shared.ended.load(Ordering::Acquire) >= self.workers.len() as u64
    }

    /// Microseconds of the engine's clock.
    pub fn now_us(&self) -> u64 {
        self.clock.now_us()
    }

    pub fn workers(&self) -> usize {
        self.workers.len()
    }

    /// The next second that a worker reports. `None` at `deadline`.
    pub fn next_second(&self, deadline: Instant) -> Option<LoadSecond> {
        self.seconds.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()
    }

    /// Closes all connections and returns the result of all workers.
    pub fn finish(self) -> io::Result<LoadOutcome> {
        self.send_command(&WorkerCommand::Quit);
        let mut all = LoadOutcome::default();
        for worker in self.workers {
            let ended = worker.join().map_err(|_| io::Error::other("a worker of the load generator panicked"))?;
            all.add(ended?);
        }
        Ok(all)
    }
}
