//! Limits the audit records of refused logins, so that attackers cannot fill the disk. The first refusals of an address
//! in a minute have their own records; the others share one with their number. Rules see all of them. Pure: the time
//! comes in.

use std::collections::HashMap;
use std::net::IpAddr;

use chat::limits;

use crate::addresses::subscriber_prefix;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// Refusals of one address in this minute.
#[derive(Debug, Default)]
struct AddressCounts {
    recorded: u32,
    counted: u64,
}

#[derive(Debug, Default)]
pub(super) struct RefusalCounts {
    minute: Option<u64>,
    addresses: HashMap<IpAddr, AddressCounts>,
    day: u64,
    /// Recorded refusals of all addresses today.
    recorded: u32,
}

impl RefusalCounts {
    /// Counts a refusal. Returns true if it gets its own record.
    pub(super) fn record_or_count(&mut self, now_ms: u64, ip: IpAddr) -> bool {
        let day = now_ms / DAY_MS;
        if std::mem::replace(&mut self.day, day) != day {
            self.recorded = 0;
        }
        let counts = self.addresses.entry(subscriber_prefix(ip)).or_default();
        let is_recorded = counts.recorded < limits::REFUSALS_PER_MINUTE && self.recorded < limits::REFUSALS_PER_DAY;
        if is_recorded {
            counts.recorded += 1;
            self.recorded += 1;
        } else {
            counts.counted += 1;
        }
        is_recorded
    }

    /// The refusals of the last minute that have no record, once that minute is over: the busiest addresses, and the
    /// others summed up.
    pub(super) fn take_counts(&mut self, now_ms: u64) -> Vec<(Option<IpAddr>, u64)> {
        let minute = now_ms / MINUTE_MS;
        // The first call ends no minute.
        if self.minute.replace(minute).is_none_or(|before| before == minute) {
            return Vec::new();
        }
        self.take_all()
    }

    /// The same without waiting for the end of the minute.
    pub(super) fn take_all(&mut self) -> Vec<(Option<IpAddr>, u64)> {
        let all = std::mem::take(&mut self.addresses).into_iter();
        let mut counted: Vec<_> =
            all.filter(|(_, counts)| counts.counted > 0).map(|(ip, counts)| (Some(ip), counts.counted)).collect();
        counted.sort_unstable_by_key(|(_, count)| std::cmp::Reverse(*count));
        let rest: u64 = counted.drain(counted.len().min(limits::REFUSALS_NAMED)..).map(|(_, count)| count).sum();
        counted.extend((rest > 0).then_some((None, rest)));
        counted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_of_an_address_are_recorded_and_the_others_counted() {
        let mut refusals = RefusalCounts::default();
        let ip = |last: u8| IpAddr::from([203, 0, 113, last]);
        let mut recorded = (0..10).filter(|_| refusals.record_or_count(MINUTE_MS, ip(1))).count();
        assert_eq!(refusals.take_counts(MINUTE_MS), [], "the first call ends no minute");
        recorded += (10..1_000).filter(|_| refusals.record_or_count(MINUTE_MS, ip(1))).count();
        assert_eq!(recorded, limits::REFUSALS_PER_MINUTE as usize);
        assert!(refusals.record_or_count(MINUTE_MS, ip(2)), "another address");
        assert_eq!(refusals.take_counts(MINUTE_MS + 1), [], "the minute goes on");
        assert_eq!(refusals.take_counts(2 * MINUTE_MS), [(Some(ip(1)), 1_000 - recorded as u64)]);
        assert!(refusals.record_or_count(2 * MINUTE_MS, ip(1)));
    }

    #[test]
    fn very_many_addresses_are_no_way_around_it() {
        let mut refusals = RefusalCounts::default();
        refusals.take_counts(0);
        let all = 2 * limits::REFUSALS_PER_DAY;
        let recorded = (0..all).filter(|n| refusals.record_or_count(0, IpAddr::from(n.to_be_bytes()))).count();
        assert_eq!(recorded, limits::REFUSALS_PER_DAY as usize);
        let counted = refusals.take_counts(MINUTE_MS);
        assert_eq!(counted.len(), limits::REFUSALS_NAMED + 1);
        assert_eq!(counted.iter().map(|(_, count)| count).sum::<u64>(), u64::from(limits::REFUSALS_PER_DAY));
        assert!(refusals.record_or_count(DAY_MS, IpAddr::from([203, 0, 113, 1])), "the next day");
    }
}
