//! Decides when a node renews its own certificate: long before the end, and if browsers or clients would refuse it.

use std::fmt;

use chat::ids::NodeId;
use cluster::CertificateFacts;
use node_base::certificates::node_subject;
use node_base::tls::LONGEST_DAYS;

const DAY_S: i64 = 24 * 3_600;
/// A certificate is renewed once less than one part in this many of its lifetime is left.
const LAST_PART: i64 = 3;
/// With fewer days left, the renewal no longer waits for anything.
const URGENT_DAYS: i64 = 30;
/// A certificate that ended longer ago than this has not ended: the clock is wrong.
const IMPLAUSIBLE_DAYS: i64 = 3_650;

/// A certificate that begins more than this many days from now was made while a clock was wrong.
const EARLY_DAYS: i64 = 30;

/// True if a certificate that is valid from `since_s` on was made while a clock was far ahead. The next one does not have
/// to be newer than such a one: other nodes have never accepted it.
pub(crate) fn is_early(since_s: i64, now_s: i64) -> bool {
    since_s - now_s > EARLY_DAYS * DAY_S
}

/// Why a certificate should be renewed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RenewalReason {
    /// Days until the end, negative after it.
    Ends { days: i64 },
    /// Days until it begins.
    Early { days: i64 },
    /// Apple's devices refuse it.
    TooLong { days: i64 },
    /// Clients look for this host in it.
    Host { host: String },
}

impl RenewalReason {
    /// The certificate of a node that should be reached at these hosts. `None` if it can stay, or if it is the
    /// operator's own, which Campanile does not replace.
    pub fn of(facts: &CertificateFacts, node: NodeId, hosts: &[String], now_s: i64) -> Option<Self> {
        if facts.subject != node_subject(node) {
            return None;
        }
        if is_early(facts.since_s, now_s) {
            return Some(Self::Early { days: (facts.since_s - now_s) / DAY_S });
        }
        let lifetime_s = facts.ends_s - facts.since_s;
        let left_s = facts.ends_s - now_s;
        if left_s < lifetime_s / LAST_PART && left_s > -IMPLAUSIBLE_DAYS * DAY_S {
            return Some(Self::Ends { days: left_s.div_euclid(DAY_S) });
        }
        if lifetime_s > LONGEST_DAYS.cast_signed() * DAY_S {
            return Some(Self::TooLong { days: lifetime_s / DAY_S });
        }
        let host = hosts.iter().find(|host| !facts.hosts.iter().any(|known| known.eq_ignore_ascii_case(host)))?;
        Some(Self::Host { host: host.clone() })
    }

    /// True if peers and clients will soon refuse the certificate.
    pub fn is_urgent(&self) -> bool {
        matches!(self, Self::Early { .. }) || matches!(self, Self::Ends { days } if *days < URGENT_DAYS)
    }
}

impl fmt::Display for RenewalReason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ends { days } if *days < 0 => write!(formatter, "it has expired"),
            Self::Ends { days } => write!(formatter, "it expires in {days} days"),
            Self::Early { days } => write!(formatter, "it is not valid for another {days} days: a clock was wrong"),
            Self::TooLong { days } => {
                write!(formatter, "it is valid for {days} days, and Apple devices accept at most {LONGEST_DAYS}")
            }
            Self::Host { host } => write!(formatter, "it does not name {host}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A certificate of node 1 that is valid for `days` from day 0 on.
    fn certificate(days: i64) -> CertificateFacts {
        CertificateFacts {
            since_s: 0,
            ends_s: days * DAY_S,
            subject: node_subject(1),
            hosts: vec!["localhost".to_owned(), "10.0.0.1".to_owned()],
            is_authority: false,
        }
    }

    #[test]
    fn a_certificate_is_renewed_in_its_last_third_and_at_once_if_apple_refuses_it() {
        let reason = |days, now: i64| RenewalReason::of(&certificate(days), 1, &[], now * DAY_S);
        assert_eq!((reason(397, 200), reason(397, 264)), (None, None));
        assert_eq!(reason(397, 266), Some(RenewalReason::Ends { days: 131 }));
        assert!(!reason(397, 266).unwrap().is_urgent() && reason(397, 380).unwrap().is_urgent());
        assert_eq!(reason(397, 398), Some(RenewalReason::Ends { days: -1 }));
        assert_eq!((reason(397, -3), reason(397, -400)), (None, Some(RenewalReason::Early { days: 400 })));
        assert_eq!(reason(3_651, 1), Some(RenewalReason::TooLong { days: 3_651 }), "of an earlier release");
        assert_eq!(reason(397, 30_000), None, "the clock is wrong");
    }

    #[test]
    fn a_new_address_or_name_is_certified_and_the_operators_own_certificate_stays() {
        let hosts = |hosts: &[&str]| hosts.iter().map(|host| (*host).to_owned()).collect::<Vec<_>>();
        let reason = |named: &[&str]| RenewalReason::of(&certificate(397), 1, &hosts(named), DAY_S);
        assert_eq!(reason(&["10.0.0.1", "LocalHost"]), None);
        let missing = RenewalReason::Host { host: "chat.example.org".to_owned() };
        assert_eq!(reason(&["10.0.0.1", "chat.example.org"]), Some(missing));
        let own = CertificateFacts { subject: "chat.example.org".to_owned(), ..certificate(3_650) };
        assert_eq!(RenewalReason::of(&own, 1, &hosts(&["10.9.9.9"]), 0), None);
    }
}
