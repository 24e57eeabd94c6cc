//! Machines and their processes. A process can end at any moment, and loses everything that it has in memory.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Waker;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::slot::TaskSlot;
use crate::{chance, time};

/// The beginning of the wall clocks, in Unix milliseconds. Timestamps in logs are based on it.
const EPOCH_MS: u64 = 1_800_000_000_000;

thread_local! {
    static RUNS: RefCell<Option<Process>> = const { RefCell::new(None) };
}

/// A machine, by number. Its disk outlives its processes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Machine(pub u64);

/// A process on a machine. Clones refer to the same one.
#[derive(Clone)]
pub struct Process(Arc<ProcessInner>);

struct ProcessInner {
    machine: Machine,
    alive: AtomicBool,
    /// The machine has lost power: connections are not closed.
    dark: AtomicBool,
    tasks: Mutex<BTreeMap<u64, Arc<TaskSlot>>>,
    next_task: AtomicU64,
    /// Disk operations until the process dies in the middle of one. `None` if it does not.
    steps_left: Mutex<Option<u64>>,
    died: Notify,
    /// Offset of the wall clock, in milliseconds.
    clock_ahead_ms: Mutex<i64>,
    /// The tasks that would have run since the process was frozen. `None` while it runs.
    frozen: Mutex<Option<Vec<Waker>>>,
    /// Each disk operation takes this much longer, and none ends before that time.
    disk_delay: Mutex<(Duration, Option<time::Instant>)>,
}

impl Process {
    pub fn on(machine: Machine) -> Self {
        Self(Arc::new(ProcessInner {
            machine,
            alive: AtomicBool::new(true),
            dark: AtomicBool::new(false),
            tasks: Mutex::default(),
            next_task: AtomicU64::new(0),
            steps_left: Mutex::default(),
            died: Notify::new(),
            clock_ahead_ms: Mutex::default(),
            frozen: Mutex::default(),
            disk_delay: Mutex::default(),
        }))
    }

    /// The process whose code is running. Outside of all processes, a new one on no machine.
    pub fn current() -> Self {
        RUNS.with_borrow(Clone::clone).unwrap_or_else(|| Self::on(Machine::default()))
    }

    pub fn machine(&self) -> Machine {
        self.0.machine
    }

    pub fn is_alive(&self) -> bool {
        self.0.alive.load(Ordering::Relaxed)
    }

    pub(crate) fn is_dark(&self) -> bool {
        self.0.dark.load(Ordering::Relaxed)
    }

    /// Runs `work` as this process' code.
    pub fn run<T>(&self, work: impl FnOnce() -> T) -> T {
        let _entered = self.enter();
        work()
    }

    pub(crate) fn enter(&self) -> EnteredProcess {
        EnteredProcess(RUNS.replace(Some(self.clone())))
    }

    pub(crate) fn adopt(&self, slot: Arc<TaskSlot>) -> u64 {
        let key = self.0.next_task.fetch_add(1, Ordering::Relaxed);
        self.0.tasks.lock().insert(key, slot);
        key
    }

    pub(crate) fn forget(&self, key: u64) {
        let forgotten = self.0.tasks.lock().remove(&key);
        drop(forgotten);
    }

    /// Ends the process, as `kill -9` does. In a power cut, the system does not notify its peers.
    pub fn kill(&self, power_cut: bool) {
        self.0.alive.store(false, Ordering::Relaxed);
        self.0.dark.fetch_or(power_cut, Ordering::Relaxed);
        let _entered = self.enter();
        loop {
            let next = self.0.tasks.lock().pop_first();
            let Some((_, slot)) = next else { return };
            drop(slot.end());
        }
    }

    /// The process dies in the middle of a disk operation, after `steps` others.
    pub fn die_after(&self, steps: u64) {
        *self.0.steps_left.lock() = Some(steps);
    }

    /// The process ends by itself, as soon as its current piece of work is done.
    pub fn give_up(&self) {
        self.0.alive.store(false, Ordering::Relaxed);
        self.0.died.notify_one();
    }

    /// Returns once the process has ended by itself.
    pub async fn died(&self) {
        self.0.died.notified().await;
    }

    /// Counts a disk operation. Returns false if the process dies in it.
    pub(crate) fn step(&self) -> io::Result<bool> {
        if !self.is_alive() {
            return Err(io::Error::other("the process is dead"));
        }
        let mut left = self.0.steps_left.lock();
        let Some(steps) = &mut *left else { return Ok(true) };
        if *steps > 0 {
            *steps -= 1;
            return Ok(true);
        }
        *left = None;
        drop(left);
        self.give_up();
        Ok(false)
    }

    /// Sets the offset of the process's wall clock.
    pub fn set_clock(&self, ahead_ms: i64) {
        *self.0.clock_ahead_ms.lock() = ahead_ms;
    }

    /// Stops the process, as `SIGSTOP` does, or lets it continue.
    pub fn set_frozen(&self, frozen: bool) {
        let waiting = std::mem::replace(&mut *self.0.frozen.lock(), frozen.then(Vec::new));
        waiting.into_iter().flatten().for_each(Waker::wake);
    }

    /// Returns whether the process is frozen. The task is then woken once it continues.
    pub(crate) fn holds_back(&self, task: &Waker) -> bool {
        self.0.frozen.lock().as_mut().map(|waiting| waiting.push(task.clone())).is_some()
    }

    pub fn slow_disk(&self, by: Duration) {
        self.0.disk_delay.lock().0 = by;
    }

    pub fn hang_disk(&self, until: time::Instant) {
        self.0.disk_delay.lock().1 = Some(until);
    }

    pub(crate) fn disk_delay(&self) -> Duration {
        let (slow, hangs_until) = *self.0.disk_delay.lock();
        slow + hangs_until.map_or(Duration::ZERO, |until| until - time::Instant::now())
    }

    fn wall_ms(&self) -> u64 {
        let since = time::since_the_beginning().unwrap_or(Duration::ZERO).as_millis() as u64;
        (EPOCH_MS + since).saturating_add_signed(*self.0.clock_ahead_ms.lock())
    }
}

/// Unix milliseconds by the wall clock of the machine whose process runs.
pub fn wall_ms() -> u64 {
    Process::current().wall_ms()
}

/// While this exists, another process is the current one.
pub(crate) struct EnteredProcess(Option<Process>);

impl Drop for EnteredProcess {
    fn drop(&mut self) {
        let runs = RUNS.replace(self.0.take());
        drop(runs);
    }
}

/// Duration of a disk operation: usually short, and now and then long.
pub fn disk_time() -> Duration {
    let usual = if chance::percent(2) { chance::micros(5_000..60_000) } else { chance::micros(50..1_500) };
    usual + Process::current().disk_delay()
}
