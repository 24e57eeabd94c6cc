//! Signs of life between a shard's leader and its followers.
//!
//! openraft's heartbeats serve shards with writes. A shard without writes for a while is **quiet**: the leader's node
//! sends each peer one message for all its quiet shards (`crate::leadership::heartbeat`), and the election timers of
//! the peers accept that (`crate::leadership::election`). The cost of an idle cluster therefore grows with its nodes
//! and not with its shards (ADR 20). openraft's leases expire in a quiet shard. An operation that needs one asks
//! a majority first (`Replica::renew_lease`), and [`LeaderLiveness::refuses_vote`] protects the leader from other
//! candidates.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use tokio::time::Instant;

/// The signs of life that one replica has received.
#[derive(Debug)]
pub(crate) struct LeaderLiveness {
    started: Instant,
    /// Silence is accepted until this time, in milliseconds since `started`.
    trusted_until_ms: AtomicU64,
    /// The time of the last message for the quiet shard, in milliseconds since `started`. 0 if there was none.
    quiet_heartbeat_ms: AtomicU64,
    /// On the leader: true while the shard is quiet.
    is_quiet: AtomicBool,
    open_requests: AtomicUsize,
}

/// A request of the leader that this replica has not answered yet.
pub(crate) struct OpenRequest<'a>(&'a LeaderLiveness);

impl Drop for OpenRequest<'_> {
    fn drop(&mut self) {
        self.0.open_requests.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Default for LeaderLiveness {
    fn default() -> Self {
        Self {
            started: Instant::now(),
            trusted_until_ms: AtomicU64::new(0),
            quiet_heartbeat_ms: AtomicU64::new(0),
            is_quiet: AtomicBool::new(false),
            open_requests: AtomicUsize::new(0),
        }
    }
}

impl LeaderLiveness {
    fn at(&self, now: Instant) -> u64 {
        now.saturating_duration_since(self.started).as_millis() as u64
    }

    /// The leader is alive. Its followers accept silence for the time of `lease`.
    pub(crate) fn on_leader_alive(&self, now: Instant, lease: Duration) {
        self.trusted_until_ms.fetch_max(self.at(now + lease), Ordering::Relaxed);
    }

    /// The leader's node reports the shard as quiet.
    pub(crate) fn on_quiet_heartbeat(&self, now: Instant, lease: Duration) {
        self.quiet_heartbeat_ms.fetch_max(self.at(now).max(1), Ordering::Relaxed);
        self.on_leader_alive(now, lease);
    }

    /// This replica has voted for another node.
    pub(crate) fn on_vote_granted(&self, now: Instant) {
        self.on_leader_alive(now, Duration::ZERO);
    }

    /// A leader sends no further heartbeat before it has an answer. While this replica's disk delays that answer, the
    /// silence says nothing about the leader.
    pub(crate) fn on_request(&self) -> OpenRequest<'_> {
        self.open_requests.fetch_add(1, Ordering::Relaxed);
        OpenRequest(self)
    }

    /// Silence is accepted until this time.
    pub(crate) fn trusted_until(&self, now: Instant) -> Instant {
        let until = self.started + Duration::from_millis(self.trusted_until_ms.load(Ordering::Relaxed));
        if self.open_requests.load(Ordering::Relaxed) > 0 { until.max(now) } else { until }
    }

    pub(crate) fn set_quiet(&self, quiet: bool) {
        self.is_quiet.store(quiet, Ordering::Relaxed);
    }

    /// Returns whether a vote against the current leader is refused, as openraft would do if the shard were not quiet.
    pub(crate) fn refuses_vote(&self, now: Instant, lease: Duration, leader: KnownLeader) -> bool {
        match leader {
            KnownLeader::ThisNode => self.is_quiet.load(Ordering::Relaxed),
            KnownLeader::Unavailable => false,
            KnownLeader::Connected => {
                let spoken = self.quiet_heartbeat_ms.load(Ordering::Relaxed);
                spoken > 0 && self.at(now).saturating_sub(spoken) <= lease.as_millis() as u64
            }
        }
    }
}

/// The current leader, as seen by a replica that another node asks for its vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KnownLeader {
    /// This node.
    ThisNode,
    /// A connected node.
    Connected,
    /// A node without a connection, no node at all, or the candidate itself.
    Unavailable,
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEASE: Duration = Duration::from_millis(750);

    #[test]
    fn who_hears_of_a_leader_excuses_its_silence_for_a_lease_and_refuses_others_as_long() {
        let signs = LeaderLiveness::default();
        let begun = Instant::now() + Duration::from_secs(5);
        assert!(!signs.refuses_vote(begun, LEASE, KnownLeader::Connected), "no message for the quiet shard yet");
        let excused = |signs: &LeaderLiveness| signs.trusted_until(begun).saturating_duration_since(begun).as_millis();
        signs.on_quiet_heartbeat(begun, LEASE);
        assert!((749..=750).contains(&excused(&signs)), "whole milliseconds are kept");
        assert!(signs.refuses_vote(begun, LEASE, KnownLeader::Connected));
        assert!(!signs.refuses_vote(begun, LEASE, KnownLeader::Unavailable));
        signs.on_vote_granted(begun);
        assert!(excused(&signs) >= 749, "a vote does not shorten the time");
        let later = begun + LEASE + Duration::from_millis(2);
        assert!(!signs.refuses_vote(later, LEASE, KnownLeader::Connected));
        signs.on_vote_granted(later);
        assert!((751..=752).contains(&excused(&signs)));
    }

    #[test]
    fn leader_is_trusted_while_its_request_is_unanswered() {
        let signs = LeaderLiveness::default();
        let later = Instant::now() + Duration::from_secs(5);
        let request = signs.on_request();
        assert_eq!(signs.trusted_until(later), later);
        drop(request);
        assert!(signs.trusted_until(later) < later);
    }

    #[test]
    fn a_leader_refuses_votes_while_its_shard_is_quiet() {
        let signs = LeaderLiveness::default();
        let now = Instant::now();
        for quiet in [false, true, false] {
            signs.set_quiet(quiet);
            assert_eq!(signs.refuses_vote(now, LEASE, KnownLeader::ThisNode), quiet);
        }
    }
}
