//! Decides whether a node orders a certificate, and when it tries again.

use std::ops::Range;
use std::time::Duration;

use cluster::CertificateFacts;

/// The longest pause between two attempts. Let's Encrypt suspends a name that keeps failing more often than daily.
const LONGEST_PAUSE: Duration = Duration::from_secs(86_400);
/// Let's Encrypt allows five failed checks of a name in an hour: these pauses make four.
const FIRST_PAUSE: Duration = Duration::from_secs(60);
const PAUSE_GROWTH: u32 = 4;
/// A node waits this long for each one with a lower number, which may be unable to reach the authority.
const PATIENCE: Duration = Duration::from_secs(1_800);
const RESTART_TIME: Duration = Duration::from_secs(10);

/// True if there is no certificate, or the last third of its lifetime has begun.
pub(super) fn is_due(facts: Option<&CertificateFacts>, now_s: i64) -> bool {
    facts.is_none_or(|facts| facts.ends_s - now_s < (facts.ends_s - facts.since_s) / 3)
}

/// The moment in the authority's window at which to renew. `spread` comes from the certificate, so all nodes agree.
pub(super) fn moment_in(window_s: Range<i64>, spread: u32) -> Option<i64> {
    (!window_s.is_empty()).then(|| window_s.start + i64::from(spread) % (window_s.end - window_s.start))
}

/// The pause until the authority is asked for its window again. It also limits the orders that windows can cause.
pub(super) fn advice_pause(retry_after_s: Option<u64>) -> Duration {
    Duration::from_secs(retry_after_s.unwrap_or(6 * 3_600).max(3_600)).min(LONGEST_PAUSE)
}

/// Of nodes with the same name one orders, and the others take its certificate: authorities limit equal certificates.
/// `lacks_lower`: a node with a lower number does not answer. It may be restarting, and would then order as well.
pub(super) fn is_own_turn(lower_nodes: u32, lacks_lower: bool, waited: Duration) -> bool {
    waited >= PATIENCE * lower_nodes && (!lacks_lower || waited >= RESTART_TIME)
}

/// The pause after so many failed attempts in a row, from 1.
pub(super) fn pause_after(failures: u32) -> Duration {
    FIRST_PAUSE.saturating_mul(PAUSE_GROWTH.saturating_pow(failures.saturating_sub(1))).min(LONGEST_PAUSE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_renewed_in_its_last_third() {
        let day_s = 86_400;
        let hosts = Vec::new();
        let facts =
            CertificateFacts { since_s: 0, ends_s: 90 * day_s, subject: String::new(), hosts, is_authority: false };
        assert_eq!([59, 61, 91].map(|day| is_due(Some(&facts), day * day_s)), [false, true, true]);
        assert!(is_due(None, 0));
    }

    #[test]
    fn a_node_orders_itself_if_the_first_one_gets_nothing() {
        assert!(is_own_turn(0, false, Duration::ZERO) && !is_own_turn(1, false, Duration::from_secs(600)));
        assert!(is_own_turn(1, false, PATIENCE) && !is_own_turn(2, false, PATIENCE), "two nodes do not order at once");
        assert!(!is_own_turn(0, true, Duration::ZERO) && is_own_turn(0, true, RESTART_TIME));
    }

    #[test]
    fn failed_attempts_stay_below_the_limit_of_the_authority() {
        assert_eq!([1, 2, 3, 4, 99].map(|failures| pause_after(failures).as_secs() / 60), [1, 4, 16, 64, 1_440]);
    }

    #[test]
    fn the_advice_of_the_authority_is_followed_within_limits() {
        assert_eq!([0, 99, 130].map(|spread| moment_in(500..600, spread)), [Some(500), Some(599), Some(530)]);
        assert_eq!(moment_in(Range::default(), 7), None);
        assert_eq!([None, Some(0), Some(u64::MAX)].map(|asked| advice_pause(asked).as_secs() / 3_600), [6, 1, 24]);
    }
}
