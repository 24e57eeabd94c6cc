//! Shows the progress of work that the cluster does by itself, and decides when a command stops waiting for it.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use node_control::nodes::PlacementPlan;

use super::output::{eprint, replace_line};
use super::when::span;

/// Interval of the progress check.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum time without progress.
const STALL_TIMEOUT: Duration = Duration::from_secs(300);
/// Slowest expected copy of a shard. It shows progress only when it is complete, so large shards get more time.
const SLOW_COPY_BYTES_PER_S: u64 = 4 << 20;
/// Interval between two lines without a terminal.
const LOG_EVERY: Duration = Duration::from_secs(30);

/// Remaining work. Any change counts as progress, except for a lag that grows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Remaining {
    pub(crate) nodes: usize,
    pub(crate) shards: usize,
    pub(crate) files: u64,
    /// Entries that replicas have yet to fetch.
    pub(crate) lag: u64,
}

/// Shows progress on standard error: one line that is replaced on a terminal, otherwise a new line now and then.
pub(crate) struct Progress {
    on_terminal: bool,
    logged: Option<(Instant, String)>,
    stall_timer: StallTimer,
}

impl Progress {
    pub(crate) fn begin() -> Self {
        let stall_timer = StallTimer { limit: STALL_TIMEOUT, last_progress: Instant::now(), remaining: None };
        Self { on_terminal: io::stderr().is_terminal(), logged: None, stall_timer }
    }

    /// Extends the limit for large shards.
    pub(crate) fn allow_for(&mut self, plan: &PlacementPlan) {
        let shares = plan.nodes.iter().map(|node| node.now.bytes / u64::from(node.now.shards.max(1)));
        let copying = Duration::from_secs(shares.max().unwrap_or(0) / SLOW_COPY_BYTES_PER_S);
        self.stall_timer.limit = STALL_TIMEOUT + copying;
    }

    /// Shows the state. `remaining` is `None` if no node answered. Fails with the limit as text once there was no
    /// progress for that time.
    pub(crate) fn show(&mut self, remaining: Option<Remaining>, text: &str) -> Result<(), String> {
        let now = Instant::now();
        self.write(text, now);
        if self.stall_timer.is_expired(remaining, now) {
            return Err(span(u64::try_from(self.stall_timer.limit.as_millis()).unwrap_or(u64::MAX)));
        }
        Ok(())
    }

    /// Shows the state of work that has limits of its own.
    pub(crate) fn write(&mut self, text: &str, now: Instant) {
        if self.on_terminal {
            replace_line(text);
        } else if self.logged.as_ref().is_none_or(|(at, last)| last != text && now - *at >= LOG_EVERY) {
            eprint(text);
            self.logged = Some((now, text.to_owned()));
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.on_terminal {
            replace_line("");
        }
    }
}

struct StallTimer {
    limit: Duration,
    /// Time of the last progress.
    last_progress: Instant,
    remaining: Option<Remaining>,
}

impl StallTimer {
    fn is_expired(&mut self, remaining: Option<Remaining>, now: Instant) -> bool {
        if let Some(new) = remaining {
            let has_moved = |old: Remaining| new.lag < old.lag || Remaining { lag: old.lag, ..new } != old;
            if self.remaining.replace(new).is_none_or(has_moved) {
                self.last_progress = now;
            }
        }
        now - self.last_progress >= self.limit
    }
}

#[cfg(test)]
mod tests {
    use cluster::{NodeShare, PlannedNode};

    use super::*;

    #[test]
    fn patience_ends_only_when_nothing_has_moved() {
        let begun = Instant::now();
        let mut timer = StallTimer { limit: STALL_TIMEOUT, last_progress: begun, remaining: None };
        let files = |files| Some(Remaining { files, ..Remaining::default() });
        let at = |minutes: u64| begun + Duration::from_secs(60 * minutes);
        // One file is copied every four minutes, for two hours.
        assert!((0..30).all(|step| !timer.is_expired(files(100 - step), at(4 * step))));
        assert!(!timer.is_expired(files(71), at(120)));
        assert!(!timer.is_expired(None, at(120)), "no node answers for a moment");
        assert!(timer.is_expired(files(71), at(121)));
    }

    #[test]
    fn a_lag_that_falls_is_progress_and_one_that_grows_is_not() {
        let begun = Instant::now();
        let mut timer = StallTimer { limit: STALL_TIMEOUT, last_progress: begun, remaining: None };
        let mut is_expired = |lag, minutes: u64| {
            timer.is_expired(Some(Remaining { lag, ..Remaining::default() }), begun + Duration::from_secs(60 * minutes))
        };
        assert!(!is_expired(90, 0) && !is_expired(80, 4) && !is_expired(70, 8) && !is_expired(75, 12));
        assert!(is_expired(80, 13));
    }

    #[test]
    fn large_shards_get_more_time() {
        let share = NodeShare { shards: 4, bytes: 40 << 30, ..NodeShare::default() };
        let nodes = vec![PlannedNode { node: 1, now: share, then: share }];
        let mut progress = Progress::begin();
        progress.allow_for(&PlacementPlan { nodes, ..PlacementPlan::default() });
        assert_eq!(progress.stall_timer.limit, STALL_TIMEOUT + Duration::from_secs(10 * 1_024 / 4));
    }
}
