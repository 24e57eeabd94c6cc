//! One election timer for all shards. openraft's own timer would wake each replica separately, and it expects
//! heartbeats that a quiet shard does not send (`crate::replica::leader_liveness`).
//!
//! Wrong timing does no harm: every attempt starts with a pre-vote, which replicas with a live leader refuse.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use tokio::time::Instant;

use crate::consensus::timing::Timing;
use crate::context::ClusterInner;
use crate::outside::chance;
use crate::replica::Replica;

/// Interval of the election check.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Each election without a winner doubles the wait for the next one, up to this many times.
const DOUBLINGS_MAX: u64 = 2;
/// A transfer of leadership has failed after this many election timeouts.
const HANDOVER_TIMEOUTS: u32 = 4;

pub(crate) async fn run(inner: Arc<ClusterInner>, timing: Timing) {
    let begun = Instant::now();
    let random_timeout = || timing.election_min + (timing.election_max - timing.election_min).mul_f64(chance());
    let new_timer = |replica: &Replica| {
        // The random delay keeps candidates apart. The only voter has no rival.
        let (from, spread) = match replica.needs_no_votes(inner.node) {
            true => (begun + timing.peer_wait, Duration::ZERO),
            false => first_attempt(begun, replica.lease_granted_until(inner.node), timing.election_min),
        };
        ElectionTimer::new(from, spread.mul_f64(chance()), random_timeout(), replica.term())
    };
    let mut timers: BTreeMap<ShardId, ElectionTimer> = BTreeMap::new();
    let mut ticker = inner.jobs.ticks.every(CHECK_INTERVAL);
    loop {
        let now = ticker.tick().await;
        for replica in &inner.replicas() {
            let timer = timers.entry(replica.shard).or_insert_with(|| new_timer(replica));
            let leader = replica.leader();
            timer.on_term(replica.term(), leader.is_some());
            let leads = leader == Some(inner.node);
            // The other voters may have lost their data, and then vote only for this node.
            if timer.handed_over_for(now, leads && replica.has_handed_over()) > timing.election_max * HANDOVER_TIMEOUTS
            {
                replica.step_down().await;
            }
            if leads || !timer.is_due(now, replica.leader_liveness.trusted_until(now), random_timeout) {
                continue;
            }
            // The replica may have stopped, because the process ends or the shard has left this node.
            let _ = replica.start_election(inner.node).await;
        }
    }
}

/// Returns the start of the first attempt and the time over which it is spread. A replica does not stand for election
/// during a lease that it may have granted before a restart. It stands soon afterwards, when the others may vote again
/// as well.
fn first_attempt(begun: Instant, promised_until: Option<Instant>, spread: Duration) -> (Instant, Duration) {
    match promised_until {
        Some(until) if until > begun => (until, spread / 4),
        _ => (begun, spread),
    }
}

/// The election timer of one replica.
#[derive(Debug)]
struct ElectionTimer {
    leader_trusted_until: Instant,
    election_at: Instant,
    /// The accepted time of silence. Drawn at random for each attempt, and not for each sign of life.
    wait: Duration,
    /// The last term that had a leader, and the number of terms since.
    led_term: u64,
    failed_terms: u64,
    handed_over_at: Option<Instant>,
}

impl ElectionTimer {
    fn new(begun: Instant, first: Duration, wait: Duration, term: u64) -> Self {
        Self {
            leader_trusted_until: begun,
            election_at: begun + first,
            wait,
            led_term: term,
            failed_terms: 0,
            handed_over_at: None,
        }
    }

    fn on_term(&mut self, term: u64, has_leader: bool) {
        if has_leader {
            self.led_term = term;
        }
        self.failed_terms = term.saturating_sub(self.led_term);
    }

    fn handed_over_for(&mut self, now: Instant, has_handed_over: bool) -> Duration {
        self.handed_over_at = has_handed_over.then(|| self.handed_over_at.unwrap_or(now));
        now - self.handed_over_at.unwrap_or(now)
    }

    /// Elections that are slower than the wait would interrupt each other for ever.
    fn wait(&self) -> Duration {
        self.wait * (1 << self.failed_terms.min(DOUBLINGS_MAX))
    }

    /// Returns whether to stand for election now. The next attempt then follows after another wait.
    fn is_due(&mut self, now: Instant, excused_until: Instant, draw: impl Fn() -> Duration) -> bool {
        if excused_until > self.leader_trusted_until {
            self.leader_trusted_until = excused_until;
            self.election_at = self.election_at.max(excused_until + self.wait());
        }
        if now < self.election_at {
            return false;
        }
        self.wait = draw();
        self.election_at = now + self.wait();
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_is_waited_out_and_each_attempt_gets_its_time() {
        let begun = Instant::now();
        let ms = Duration::from_millis;
        let mut patience = ElectionTimer::new(begun, ms(100), ms(600), 1);
        let mut over = |at, excused| patience.is_due(begun + ms(at), begun + ms(excused), || ms(750));
        assert!(!over(50, 0) && over(100, 0), "the first attempt comes soon");
        assert!(!over(849, 0) && over(850, 0));
        // A sign of life at 900 with a lease of 750.
        assert!(!over(1_600, 1_650) && !over(2_399, 1_650) && over(2_400, 1_650));
        assert!(!over(3_149, 1_650) && over(3_150, 1_650));
    }

    #[test]
    fn elections_without_a_winner_wait_longer() {
        let mut timer = ElectionTimer::new(Instant::now(), Duration::ZERO, Duration::from_millis(600), 5);
        let waits = [(5, false), (6, false), (7, false), (30, false), (30, true)].map(|(term, has_leader)| {
            timer.on_term(term, has_leader);
            timer.wait().as_millis()
        });
        assert_eq!(waits, [600, 1_200, 2_400, 2_400, 600]);
    }

    #[test]
    fn no_node_stands_inside_a_lease_that_it_may_have_granted_before_it_restarted() {
        let begun = Instant::now();
        let ms = Duration::from_millis;
        assert_eq!(first_attempt(begun, None, ms(600)), (begun, ms(600)));
        assert_eq!(first_attempt(begun, Some(begun + ms(700)), ms(600)), (begun + ms(700), ms(150)));
        assert_eq!(first_attempt(begun, Some(begun - ms(1)), ms(600)), (begun, ms(600)));
    }
}
