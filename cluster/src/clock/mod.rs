//! The node's clock: the machine's clock, as long as it is plausible. Nodes compare their clocks and store the newest
//! confirmed time (ADR 85).
//!
//! Decisions that can be undone use [`Clock::now_ms`], all others [`Clock::sure_ms`]. `core` evaluates the clocks,
//! [`status`] contains the result for operators, [`stamps`] the times of log entries. The background task is
//! `crate::maintenance::clock_watch`.

mod core;
pub(crate) mod stamps;
pub(crate) mod status;

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use chat::ids::NodeId;
use chat::limits::CLOCK_APART_MS;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

use self::core::{ClockCore, ClockReading, PeerClock, ahead};
use self::status::{ClockState, ClockStatus};
use crate::outside;

/// Format version of the file with the newest confirmed time.
const VERSION: &str = "1";

/// The time of the machine's clock, in Unix milliseconds.
pub fn machine_ms() -> u64 {
    outside::now_ms()
}

/// The node's clock. All clones share one state. Times are Unix milliseconds.
#[derive(Clone)]
pub struct Clock(Arc<ClockParts>);

struct ClockParts {
    machine: fn() -> u64,
    began: Instant,
    /// Keeps the newest confirmed time over restarts.
    file: Option<PathBuf>,
    core: Mutex<ClockCore>,
    evaluation: Mutex<ClockEvaluation>,
    /// The difference between the time and the running time of the process, at the last evaluation.
    offset_ms: AtomicI64,
    /// Signals news about another clock, or an operator's confirmation.
    changed: Notify,
}

/// The result of the last evaluation.
#[derive(Default)]
struct ClockEvaluation {
    /// `None` if no time is certain, or before the first evaluation.
    sure: Option<ClockReading>,
    /// The running time since which the clock has not jumped.
    steady_since_ms: u64,
    waits_for_peers: bool,
    status: ClockStatus,
}

impl Default for Clock {
    /// The machine's clock, without a file.
    fn default() -> Self {
        Self::of(machine_ms, None, None)
    }
}

impl Clock {
    /// Opens the clock. `machine` reads the machine's clock, `file` keeps the newest confirmed time, and `others` are
    /// the other known members of the cluster.
    pub fn open(machine: fn() -> u64, file: PathBuf, others: &BTreeSet<NodeId>) -> Self {
        let sure_ms = load(&file);
        let clock = Self::of(machine, Some(file), sure_ms);
        if sure_ms.is_some() {
            clock.evaluate(others);
        }
        clock
    }

    fn of(machine: fn() -> u64, file: Option<PathBuf>, sure_ms: Option<u64>) -> Self {
        let now_ms = i64::try_from(machine()).unwrap_or(i64::MAX);
        Self(Arc::new(ClockParts {
            machine,
            began: Instant::now(),
            file,
            core: Mutex::new(ClockCore::new(sure_ms)),
            evaluation: Mutex::default(),
            offset_ms: AtomicI64::new(now_ms),
            changed: Notify::new(),
        }))
    }

    /// The running time of the process.
    pub(crate) fn running_ms(&self) -> u64 {
        self.0.began.elapsed().as_millis() as u64
    }

    fn reading(&self) -> ClockReading {
        ClockReading { unix_ms: (self.0.machine)(), running_ms: self.running_ms() }
    }

    /// The current time, as far as this node can tell: by its own clock, or by those of most nodes if its own is off.
    pub fn now_ms(&self) -> u64 {
        let ClockReading { unix_ms, running_ms } = self.reading();
        let expected_ms = running_ms.saturating_add_signed(self.0.offset_ms.load(Ordering::Relaxed));
        // A jump is evaluated later.
        if ahead(unix_ms, expected_ms).unsigned_abs() <= CLOCK_APART_MS { unix_ms } else { expected_ms }
    }

    /// A time that has certainly passed. Data may only be deleted for its age by this time. `None` means that nothing
    /// may be deleted now.
    pub fn sure_ms(&self) -> Option<u64> {
        let sure = self.0.evaluation.lock().sure?;
        Some(sure.at(self.running_ms()).min(self.now_ms()))
    }

    /// Corrects a stored time. A time in the future was stored while the clock was wrong, and therefore before the
    /// clock began to run steadily.
    pub fn past_ms(&self, written_ms: u64) -> u64 {
        let now_ms = self.now_ms();
        if written_ms <= now_ms.saturating_add(CLOCK_APART_MS) {
            return written_ms;
        }
        now_ms.saturating_sub(self.running_ms().saturating_sub(self.0.evaluation.lock().steady_since_ms))
    }

    /// The time since which the clock has run without a pause or a jump. `None` while another node contradicts it.
    pub(crate) fn steady_since_ms(&self) -> Option<u64> {
        let evaluation = self.0.evaluation.lock();
        let steady_for_ms = self.running_ms().saturating_sub(evaluation.steady_since_ms);
        matches!(evaluation.status.state, ClockState::Right | ClockState::Jumped)
            .then(|| self.now_ms().saturating_sub(steady_for_ms))
    }

    /// Returns whether the clock is reliable enough to accuse a user or a node.
    pub fn judges(&self) -> bool {
        self.0.evaluation.lock().status.judges()
    }

    /// True for some seconds after a long pause or jump. Until another node has told its time, this one goes by the
    /// time from before.
    pub fn waits_for_peers(&self) -> bool {
        self.0.evaluation.lock().waits_for_peers
    }

    pub fn status(&self) -> ClockStatus {
        self.0.evaluation.lock().status.clone()
    }

    /// An operator confirms the machine's clock. Returns the time that the node uses from now on.
    pub fn confirm(&self) -> u64 {
        let now = self.reading();
        self.0.core.lock().confirm(now);
        tracing::warn!(event = "clock_confirmed", unix_ms = now.unix_ms, "an operator confirmed the clock");
        // A restart right after this must not ask again.
        if let Err(error) = self.save() {
            tracing::warn!(event = "clock_not_saved", %error, "cannot store the confirmed time");
        }
        self.0.changed.notify_one();
        now.unix_ms
    }

    /// The machine's time, and whether other nodes may rely on it.
    pub(crate) fn reading_for_peers(&self) -> (u64, bool) {
        let now = self.reading();
        (now.unix_ms, self.0.core.lock().is_sure(now))
    }

    /// Another node's clock showed `unix_ms` between two running times of this process.
    pub(crate) fn on_peer_clock(&self, node: NodeId, (asked_ms, answered_ms): (u64, u64), unix_ms: u64, sure: bool) {
        let clock = ClockReading { unix_ms, running_ms: asked_ms.midpoint(answered_ms) };
        self.0.core.lock().on_peer_clock(node, PeerClock { clock, sure });
        self.0.changed.notify_one();
    }

    /// Returns after news about another clock, or after an operator has confirmed this one.
    pub(crate) async fn wait_changed(&self) {
        self.0.changed.notified().await;
    }

    /// Sets the times that are known from the logs: the founding of the cluster, and the newest entry.
    pub(crate) fn set_history(&self, founded_ms: u64, newest_ms: Option<u64>) {
        self.0.core.lock().set_history(founded_ms, newest_ms);
    }

    /// Evaluates the clock again.
    pub(crate) fn evaluate(&self, others: &BTreeSet<NodeId>) -> ClockStatus {
        let now = self.reading();
        let verdict = self.0.core.lock().evaluate(now, others);
        let offset_ms = ahead(verdict.now_ms, now.running_ms);
        let before_ms = self.0.offset_ms.swap(offset_ms, Ordering::Relaxed);
        let mut evaluation = self.0.evaluation.lock();
        if (offset_ms - before_ms).unsigned_abs() > CLOCK_APART_MS {
            evaluation.steady_since_ms = now.running_ms;
        }
        evaluation.sure = verdict.sure_ms.map(|unix_ms| ClockReading { unix_ms, ..now });
        evaluation.waits_for_peers = verdict.waits_for_peers;
        evaluation.status = verdict.status.clone();
        verdict.status
    }

    /// Stores the newest confirmed time. Not synced to the disk, because an older one does no harm.
    pub(crate) fn save(&self) -> io::Result<()> {
        let sure_ms = self.0.core.lock().sure_ms(self.running_ms());
        let (Some(file), Some(sure_ms)) = (&self.0.file, sure_ms) else { return Ok(()) };
        let next = file.with_extension("next");
        fs::write(&next, format!("{VERSION} {sure_ms}\n"))?;
        fs::rename(next, file)
    }
}

/// The stored time. `None` if there is none, or if it cannot be read.
fn load(file: &Path) -> Option<u64> {
    let text = fs::read_to_string(file).ok()?;
    text.strip_prefix(VERSION)?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400_000;

    fn ahead_of_time() -> u64 {
        machine_ms() + 400 * DAY
    }

    #[test]
    fn what_was_sure_is_remembered_and_what_was_not_is_not() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock");
        let no_peers = BTreeSet::new();
        let began = Clock::open(machine_ms, file.clone(), &no_peers);
        assert_eq!(began.sure_ms(), None, "before the first evaluation");
        began.evaluate(&no_peers);
        began.save().unwrap();
        let wrong = Clock::open(ahead_of_time, file.clone(), &no_peers);
        assert_eq!((wrong.status().state, wrong.judges()), (ClockState::Jumped, false));
        assert!(wrong.now_ms() > machine_ms() + 399 * DAY && wrong.sure_ms().unwrap() <= machine_ms());
        wrong.save().unwrap();
        let again = Clock::open(machine_ms, file, &no_peers);
        assert_eq!(again.status().state, ClockState::Right);
        // This time was stored while the clock was wrong. It was before the current start.
        let revoked_ms = again.past_ms(wrong.now_ms());
        assert!(revoked_ms <= machine_ms() && revoked_ms + DAY > machine_ms());
        assert_eq!(again.past_ms(revoked_ms - 5), revoked_ms - 5);
    }

    #[test]
    fn an_operator_ends_the_doubt() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("clock");
        let no_peers = BTreeSet::new();
        fs::write(&file, format!("{VERSION} {}\n", machine_ms() - 400 * DAY)).unwrap();
        let clock = Clock::open(machine_ms, file, &no_peers);
        assert!(clock.sure_ms().unwrap() < machine_ms() - 399 * DAY);
        clock.confirm();
        assert_eq!(clock.evaluate(&no_peers).state, ClockState::Right);
        assert!(clock.sure_ms().unwrap() > machine_ms() - DAY);
    }
}
