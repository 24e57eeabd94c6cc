//! An app's counts by day. Nodes merge them in any order and any number of times, with the same result.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::NodeId;
use node_control::usage::{DAY_MS, DayUsage, USAGE_DAYS};
use serde::{Deserialize, Serialize};

/// Below this number, a day's users are counted. From it on they are estimated by their smallest hashes ("k minimum
/// values"), with a standard error of 1.6 %.
const USER_HASHES: usize = 4_096;

/// By the number of the day since 1970, in UTC. The names of the fields are the format, in files and between nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UsageDays(BTreeMap<u64, DayCounts>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct DayCounts {
    /// Messages and their bytes, by the node that proposed them. Only that node raises its numbers.
    sent: BTreeMap<NodeId, (u64, u64)>,
    users: u64,
    /// They tell whether a user was counted already. Only today and yesterday have them.
    user_hashes: BTreeSet<u32>,
    /// The time of the newest measurement, and its bytes.
    files: Option<(u64, u64)>,
}

impl DayCounts {
    fn add_user(&mut self, hash: u32) -> bool {
        let hashes = &mut self.user_hashes;
        if !hashes.insert(hash) || (hashes.len() > USER_HASHES && hashes.pop_last() == Some(hash)) {
            return false;
        }
        let count = hashes.len() as u64;
        let estimate = match hashes.last() {
            Some(largest) if hashes.len() == USER_HASHES => ((count - 1) << 32) / u64::from(*largest),
            _ => count,
        };
        self.users = self.users.max(estimate);
        true
    }

    fn usage(&self, day: u64) -> DayUsage {
        DayUsage {
            day_ms: day.saturating_mul(DAY_MS),
            active_users: self.users,
            messages: self.sent.values().map(|(messages, _)| messages).sum(),
            message_bytes: self.sent.values().map(|(_, bytes)| bytes).sum(),
            file_bytes: self.files.map(|(_, bytes)| bytes),
        }
    }

    fn merge(&mut self, other: Self) {
        for (node, sent) in other.sent {
            let known = self.sent.entry(node).or_default();
            *known = sent.max(*known);
        }
        for hash in other.user_hashes {
            self.add_user(hash);
        }
        self.users = self.users.max(other.users);
        self.files = self.files.max(other.files);
    }
}

/// Each change returns whether the counts differ now.
impl UsageDays {
    pub(super) fn add_user(&mut self, day: u64, hash: u32) -> bool {
        self.0.entry(day).or_default().add_user(hash)
    }

    pub(super) fn add_messages(&mut self, day: u64, node: NodeId, messages: u64, bytes: u64) -> bool {
        if messages == 0 && bytes == 0 {
            return false;
        }
        let sent = self.0.entry(day).or_default().sent.entry(node).or_default();
        *sent = (sent.0 + messages, sent.1 + bytes);
        true
    }

    pub(super) fn set_file_bytes(&mut self, now_ms: u64, bytes: u64) -> bool {
        let before = self.0.entry(now_ms / DAY_MS).or_default().files.replace((now_ms, bytes));
        before.is_none_or(|(_, before)| before != bytes)
    }

    pub(super) fn merge(&mut self, other: Self) -> bool {
        let mut has_changed = false;
        for (day, counts) in other.0 {
            let known = self.0.entry(day).or_default();
            let before = known.usage(day);
            known.merge(counts);
            has_changed |= known.usage(day) != before;
        }
        has_changed
    }

    /// Days go by their number and not by their age, so that a wrong clock cannot delete them all.
    pub(super) fn expire(&mut self, today: u64) -> bool {
        while self.0.len() as u64 > USAGE_DAYS {
            self.0.pop_first();
        }
        let mut has_changed = false;
        for (_, counts) in self.0.iter_mut().filter(|(day, _)| day.abs_diff(today) > 1) {
            has_changed |= !std::mem::take(&mut counts.user_hashes).is_empty();
        }
        has_changed
    }

    /// The last days, the oldest first. Days before the first count are left out, because nothing is known about them.
    pub(crate) fn last(&self, days: u64, today: u64) -> Vec<DayUsage> {
        let first = self.0.keys().next().map_or(today, |first| today.min(*first));
        let none = DayCounts::default();
        let shown = first.max((today + 1).saturating_sub(days))..=today;
        shown.map(|day| self.0.get(&day).unwrap_or(&none).usage(day)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_users(users: std::ops::Range<u32>) -> UsageDays {
        let mut days = UsageDays::default();
        for user in users {
            let hash = blake3::hash(&user.to_le_bytes());
            days.add_user(7, u32::from_le_bytes(*hash.as_bytes().first_chunk().unwrap()));
        }
        days
    }

    #[test]
    fn users_and_messages_count_once_however_often_nodes_merge() {
        let mut one = with_users(0..600);
        one.add_messages(7, 1, 3, 30);
        one.set_file_bytes(7 * DAY_MS, 900);
        let mut two = with_users(400..1_000);
        two.add_messages(7, 2, 4, 40);
        two.set_file_bytes(7 * DAY_MS + 1, 500);
        assert!(one.merge(two.clone()) && two.merge(one.clone()));
        assert!(!one.merge(two.clone()));
        assert_eq!(one, two);
        let day =
            DayUsage { day_ms: 7 * DAY_MS, active_users: 1_000, messages: 7, message_bytes: 70, file_bytes: Some(500) };
        assert_eq!(one.last(30, 7), [day]);
    }

    #[test]
    fn many_users_are_estimated_and_only_their_number_stays() {
        let mut days = with_users(0..30_000);
        days.merge(with_users(20_000..50_000));
        assert_eq!(days.0[&7].user_hashes.len(), USER_HASHES);
        assert!(!days.expire(8) && days.expire(9));
        assert!(days.0[&7].user_hashes.is_empty());
        assert!(days.last(3, 9)[0].active_users.abs_diff(50_000) < 2_500);
    }

    #[test]
    fn stored_days_open_and_are_limited() {
        let stored = r#"{"7":{"sent":{"1":[3,30]},"users":1,"user_hashes":[9],"files":[5,6]}}"#;
        let mut days: UsageDays = serde_json::from_str(stored).unwrap();
        days.expire(100_000);
        assert_eq!(days.last(1, 7)[0].messages, 3, "a wrong clock deletes no day");
        for day in 8..1_000 {
            days.add_user(day, 1);
        }
        days.expire(999);
        assert_eq!(days.last(1_000, 999).len() as u64, USAGE_DAYS);
    }
}
