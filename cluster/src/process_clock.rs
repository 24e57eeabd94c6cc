//! The node's clock, for all times that are stored, shown or compared. A process runs one node and has one clock. All
//! code reads the time here, so that a node with a wrong machine clock still uses the right time ([`Clock`]).

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{LazyLock, OnceLock};
use std::time::Instant;

use chat::ids::NodeId;

use crate::clock::{Clock, machine_ms};

/// The name of the clock's file in the data directory.
const FILE: &str = "clock";

/// The clock of the node in this process. Not set in processes of the command line.
static CLOCK: OnceLock<Clock> = OnceLock::new();

/// Opens the clock of the node that starts in this process. `members` are those of its cluster, and `data_dir` is its
/// data directory.
pub fn begin(own: NodeId, members: impl Iterator<Item = NodeId>, data_dir: &Path) -> Clock {
    let others: BTreeSet<NodeId> = members.filter(|node| *node != own).collect();
    CLOCK.get_or_init(|| Clock::open(machine_ms, data_dir.join(FILE), &others)).clone()
}

/// The node's time in Unix milliseconds, for everything that is stored or shown. Not suitable for ordering events.
pub fn unix_ms() -> u64 {
    CLOCK.get().map_or_else(machine_ms, Clock::now_ms)
}

/// A time that has certainly passed, for decisions that cannot be undone. `None` means that nothing may be deleted for
/// its age now.
pub fn sure_ms() -> Option<u64> {
    CLOCK.get().map_or_else(|| Some(machine_ms()), Clock::sure_ms)
}

/// The time since which the clock has run without a pause or a jump. `None` while another node contradicts it.
pub fn steady_since_ms() -> Option<u64> {
    CLOCK.get().and_then(Clock::steady_since_ms)
}

/// Corrects a stored time that is in the future because a clock was wrong.
pub fn past_ms(stored_ms: u64) -> u64 {
    CLOCK.get().map_or(stored_ms, |clock| clock.past_ms(stored_ms))
}

/// Returns whether the clock is reliable enough for rules and playbooks to accuse a user or a node.
pub fn judges() -> bool {
    CLOCK.get().is_none_or(Clock::judges)
}

/// Monotonic milliseconds since the first call. Only for timeouts.
pub fn now_ms() -> u64 {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    START.elapsed().as_millis() as u64
}
