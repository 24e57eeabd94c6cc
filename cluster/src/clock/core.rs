//! Judges a node's clock by the clocks of the other nodes, by the newest confirmed time, and by the running time of the
//! process since then. ADR 85.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;

use chat::ids::NodeId;
use chat::limits::{CLOCK_APART_MS, CLOCK_GAP_MS, CLOCK_HEAR_MS, CLOCK_SETTLE_MS};

use super::status::{ClockState, ClockStatus, OtherClock};

/// A clock's time, and the running time of the process at that moment. In milliseconds, as all times here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ClockReading {
    pub(super) unix_ms: u64,
    pub(super) running_ms: u64,
}

impl ClockReading {
    /// The time that the clock shows once the process has run for `running_ms`.
    pub(super) fn at(self, running_ms: u64) -> u64 {
        self.unix_ms.saturating_add(running_ms.saturating_sub(self.running_ms))
    }
}

/// The difference by which `one` is ahead of `other`. Negative if it is behind.
pub(super) fn ahead(one: u64, other: u64) -> i64 {
    let more = |from: u64, than: u64| i64::try_from(from.saturating_sub(than)).unwrap_or(i64::MAX);
    more(one, other) - more(other, one)
}

fn is_within(ahead_ms: i64, bound_ms: u64) -> bool {
    ahead_ms.unsigned_abs() <= bound_ms
}

/// The clock of another node, as it has reported it.
#[derive(Debug, Clone, Copy)]
pub(super) struct PeerClock {
    pub(super) clock: ClockReading,
    /// The clock has not jumped recently.
    pub(super) sure: bool,
}

/// The result of an evaluation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClockVerdict {
    /// The time that the node uses.
    pub(super) now_ms: u64,
    /// A time that has certainly passed. `None` while the clock is off.
    pub(super) sure_ms: Option<u64>,
    /// `now_ms` is the time from before a long gap, because no other node has told its own yet.
    pub(super) waits_for_peers: bool,
    pub(super) status: ClockStatus,
}

/// The result of comparing all clocks.
#[derive(Debug, Clone, Copy)]
enum ClockMajority {
    /// The majority is ahead of this node's clock by that much. `sure` is set if that includes a reliable clock of
    /// another node.
    Agreed { ahead_ms: i64, sure: bool },
    /// There is no majority. The clock with the largest difference is ahead by that much.
    Split { ahead_ms: i64 },
}

#[derive(Debug, Clone, Copy)]
struct ClockOffset {
    ahead_ms: i64,
    sure: bool,
    own: bool,
}

/// A difference between the clock and the confirmed time.
#[derive(Debug, Clone, Copy)]
struct ClockGap {
    since_ms: u64,
    ahead_ms: i64,
}

impl ClockGap {
    fn is_long(self) -> bool {
        !is_within(self.ahead_ms, CLOCK_GAP_MS)
    }
}

#[derive(Debug, Default)]
pub(super) struct ClockCore {
    /// The newest confirmed time, which runs on.
    sure: Option<ClockReading>,
    gap: Option<ClockGap>,
    peer_clocks: BTreeMap<NodeId, PeerClock>,
    is_off: bool,
    /// The founding time of the cluster. Any time long before it is wrong.
    founded_ms: u64,
}

impl ClockCore {
    /// `sure_ms` is the confirmed time from before this start, if it is known.
    pub(super) fn new(sure_ms: Option<u64>) -> Self {
        Self { sure: sure_ms.map(|unix_ms| ClockReading { unix_ms, running_ms: 0 }), ..Self::default() }
    }

    /// Sets the times that are known from the logs: the founding of the cluster, and the newest entry, which is used if
    /// the node has no confirmed time.
    pub(super) fn set_history(&mut self, founded_ms: u64, newest_ms: Option<u64>) {
        self.founded_ms = founded_ms;
        self.sure = self.sure.or(newest_ms.map(|unix_ms| ClockReading { unix_ms, running_ms: 0 }));
    }

    pub(super) fn on_peer_clock(&mut self, node: NodeId, peer_clock: PeerClock) {
        self.peer_clocks.insert(node, peer_clock);
    }

    /// An operator confirms the machine's clock.
    pub(super) fn confirm(&mut self, now: ClockReading) {
        self.sure = Some(now);
        self.gap = None;
    }

    /// The confirmed time, without the clocks of the other nodes.
    pub(super) fn sure_ms(&self, running_ms: u64) -> Option<u64> {
        self.sure.map(|sure| sure.at(running_ms))
    }

    /// Returns whether other nodes may rely on this clock.
    pub(super) fn is_sure(&self, now: ClockReading) -> bool {
        self.sure_ms(now.running_ms).is_some_and(|sure_ms| is_within(ahead(now.unix_ms, sure_ms), CLOCK_APART_MS))
    }

    /// `others` are the other members of the cluster.
    pub(super) fn evaluate(&mut self, now: ClockReading, others: &BTreeSet<NodeId>) -> ClockVerdict {
        self.peer_clocks.retain(|node, said| {
            others.contains(node) && now.running_ms <= said.clock.running_ms.saturating_add(CLOCK_SETTLE_MS)
        });
        let poll = self.find_majority(now);
        let (ahead_ms, confirmed) = match poll {
            ClockMajority::Agreed { ahead_ms, sure } if !is_within(ahead_ms, self.bound()) => (ahead_ms, sure),
            ClockMajority::Agreed { sure, .. } => (0, sure),
            ClockMajority::Split { .. } => (0, false),
        };
        self.is_off = ahead_ms != 0;
        let current = ClockReading { unix_ms: now.unix_ms.saturating_add_signed(ahead_ms), ..now };
        self.update_sure_time(current, confirmed);
        let sure_ms = self.sure_ms(now.running_ms).unwrap_or(current.unix_ms);
        let waits_for_peers = !others.is_empty() && self.waits_for_peers(now.running_ms);
        let is_credible = self.gap.is_none() || self.is_possible(current.unix_ms) && !waits_for_peers;
        let now_ms = if is_credible { current.unix_ms } else { sure_ms };
        // Of contradicting clocks, the one that is furthest behind deletes least.
        let earliest_ms = match poll {
            ClockMajority::Split { .. } => self.peer_clocks.values().map(|said| said.clock.at(now.running_ms)).min(),
            ClockMajority::Agreed { .. } => None,
        };
        let sure_ms = sure_ms.min(now_ms).min(earliest_ms.unwrap_or(u64::MAX));
        let status = self.status(now, ahead_ms, poll);
        ClockVerdict { now_ms, sure_ms: (!self.is_off).then_some(sure_ms), waits_for_peers, status }
    }

    /// The clock is off beyond this difference. The limit is lower for a clock that is already off, so that the state
    /// does not alternate.
    fn bound(&self) -> u64 {
        if self.is_off { CLOCK_APART_MS / 2 } else { CLOCK_APART_MS }
    }

    fn find_majority(&self, now: ClockReading) -> ClockMajority {
        let own = ClockOffset { ahead_ms: 0, sure: self.is_sure(now), own: true };
        let offset_of = |said: &PeerClock| {
            let ahead_ms = ahead(said.clock.at(now.running_ms), now.unix_ms);
            ClockOffset { ahead_ms, sure: said.sure, own: false }
        };
        let mut offsets: Vec<ClockOffset> = once(own).chain(self.peer_clocks.values().map(offset_of)).collect();
        // A clock that has jumped does not count while there are others that have not.
        let any_sure = offsets.iter().any(|voice| voice.sure);
        offsets.retain(|voice| voice.sure == any_sure);
        offsets.sort_by_key(|voice| voice.ahead_ms);
        let near = |of: &ClockOffset| {
            let near = offsets.iter().filter(|voice| is_within(voice.ahead_ms - of.ahead_ms, self.bound()));
            near.copied().collect::<Vec<ClockOffset>>()
        };
        let most = offsets.iter().map(near).max_by_key(Vec::len).unwrap_or_default();
        match most.get(most.len() / 2) {
            Some(middle) if most.len() * 2 > offsets.len() => ClockMajority::Agreed {
                ahead_ms: middle.ahead_ms,
                sure: most.iter().any(|voice| voice.sure && !voice.own),
            },
            _ => {
                let ahead_ms =
                    offsets.iter().map(|voice| voice.ahead_ms).max_by_key(|ahead_ms| ahead_ms.unsigned_abs());
                ClockMajority::Split { ahead_ms: ahead_ms.unwrap_or(0) }
            }
        }
    }

    /// Confirms the time, at once or after a while, or stores since when it differs from the confirmed one.
    fn update_sure_time(&mut self, current: ClockReading, confirmed: bool) {
        let ahead_ms = self.sure_ms(current.running_ms).map_or(0, |sure_ms| ahead(current.unix_ms, sure_ms));
        let goes_on = |gap: &ClockGap| is_within(gap.ahead_ms - ahead_ms, CLOCK_APART_MS);
        let gap = self.gap.filter(goes_on).unwrap_or(ClockGap { since_ms: current.running_ms, ahead_ms });
        let waited = self.is_possible(current.unix_ms) && current.running_ms - gap.since_ms >= CLOCK_SETTLE_MS;
        if confirmed || waited || is_within(ahead_ms, CLOCK_APART_MS) {
            self.sure = Some(current);
            self.gap = None;
        } else {
            self.gap = Some(gap);
        }
    }

    fn is_possible(&self, unix_ms: u64) -> bool {
        unix_ms.saturating_add(CLOCK_GAP_MS) >= self.founded_ms
    }

    /// After a long gap, the node waits a moment for the clocks of the others before it uses its own.
    fn waits_for_peers(&self, running_ms: u64) -> bool {
        let is_new = |gap: ClockGap| gap.is_long() && running_ms - gap.since_ms < CLOCK_HEAR_MS;
        self.peer_clocks.is_empty() && self.gap.is_some_and(is_new)
    }

    fn status(&self, now: ClockReading, off_ms: i64, poll: ClockMajority) -> ClockStatus {
        let left = |gap: ClockGap| {
            let left_ms = CLOCK_SETTLE_MS.saturating_sub(now.running_ms - gap.since_ms);
            self.is_possible(now.unix_ms).then_some(left_ms)
        };
        let (state, ahead_ms, settles_in_ms) = match (poll, self.gap.filter(|gap| gap.is_long())) {
            _ if self.is_off => (ClockState::Off, -off_ms, None),
            (ClockMajority::Split { ahead_ms }, _) => (ClockState::Apart, -ahead_ms, None),
            (ClockMajority::Agreed { .. }, Some(gap)) => (ClockState::Jumped, gap.ahead_ms, left(gap)),
            (ClockMajority::Agreed { .. }, None) => (ClockState::Right, 0, None),
        };
        let other = |(node, said): (&NodeId, &PeerClock)| OtherClock {
            node: *node,
            ahead_ms: ahead(said.clock.at(now.running_ms), now.unix_ms),
        };
        let others = self.peer_clocks.iter().map(other).collect();
        ClockStatus { state, shows_ms: now.unix_ms, ahead_ms, settles_in_ms, others }
    }
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
