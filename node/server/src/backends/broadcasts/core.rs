//! The decisions of a broadcast: who gets it, and how fast.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::ids::GroupId;
use chat::user::AccountKind;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Messages of one page. They are proposed together, and a chat message that comes meanwhile waits behind them.
const MESSAGES_MIN: usize = 32;
const MESSAGES_MAX: usize = 128;
/// Accounts that are read for one page.
pub(super) const ACCOUNTS_MAX: usize = 256;
/// A page that takes longer shows that the cluster has other work.
const SLOW: Duration = Duration::from_millis(150);
const REST_MAX: Duration = Duration::from_secs(3);

/// The users who get a broadcast. They must fit all of its parts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct BroadcastFilter {
    /// Accounts of one of these kinds: `person`, `staff` or `bot`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub(crate) kinds: Option<Vec<AccountKind>>,
    /// The members of this group.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<uuid::Uuid>)]
    pub(crate) group: Option<GroupId>,
    /// Accounts that were created after this time, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) created_after_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) created_before_ms: Option<u64>,
    /// Users who logged in, or were online, after this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seen_after_ms: Option<u64>,
    /// Users who have not been seen since this time, or never.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seen_before_ms: Option<u64>,
    /// Users whose profile has exactly these values in these fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) fields: Option<BTreeMap<String, String>>,
}

/// What is known of an account. Parts that the filter does not ask for are not read.
#[derive(Debug, Default)]
pub(super) struct RecipientFacts {
    pub(super) is_active: bool,
    pub(super) created_ms: u64,
    pub(super) kind: AccountKind,
    pub(super) is_member: bool,
    /// 0 if the user has never logged in.
    pub(super) seen_ms: u64,
    pub(super) fields: BTreeMap<String, String>,
}

impl BroadcastFilter {
    pub(super) fn fits(&self, account: &RecipientFacts) -> bool {
        let is_between = |time_ms: u64, after: Option<u64>, before: Option<u64>| {
            after.is_none_or(|after| time_ms > after) && before.is_none_or(|before| time_ms < before)
        };
        account.is_active
            && self.kinds.as_ref().is_none_or(|kinds| kinds.contains(&account.kind))
            && (self.group.is_none() || account.is_member)
            && is_between(account.created_ms, self.created_after_ms, self.created_before_ms)
            && is_between(account.seen_ms, self.seen_after_ms, self.seen_before_ms)
            && self.fields.iter().flatten().all(|(name, value)| account.fields.get(name) == Some(value))
    }
}

/// The pace of all broadcasts together. They work a third of the time at most, and less on a busy cluster.
#[derive(Debug)]
pub(super) struct BroadcastPace {
    messages: usize,
}

impl Default for BroadcastPace {
    fn default() -> Self {
        Self { messages: MESSAGES_MIN }
    }
}

impl BroadcastPace {
    /// The number of messages in the next page of a broadcast with this rate.
    pub(super) fn messages(&self, per_second: u32) -> usize {
        self.messages.min(per_second as usize / 4).max(1)
    }

    /// Records the time of a page, and returns the rest after it. `is_pressed`: a shard refuses messages of users.
    pub(super) fn rest_after(&mut self, took: Duration, is_pressed: bool) -> Duration {
        if !is_pressed && took < SLOW {
            self.messages = (self.messages + 8).min(MESSAGES_MAX);
            return took * 2;
        }
        self.messages = (self.messages / 2).max(MESSAGES_MIN);
        if is_pressed { REST_MAX } else { (took * 4).min(REST_MAX) }
    }
}

/// The time that so many messages take at this rate.
pub(super) fn time_for(messages: u64, per_second: u32) -> Duration {
    Duration::from_micros(messages * 1_000_000 / u64::from(per_second.max(1)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_recipient_fits_every_part_of_the_filter() {
        let fields = [("plan".to_owned(), "pro".to_owned())].into();
        let account = RecipientFacts { is_active: true, created_ms: 50, fields, ..RecipientFacts::default() };
        let fits = |filter: &Value| serde_json::from_value::<BroadcastFilter>(filter.clone()).unwrap().fits(&account);
        for filter in [
            json!({}),
            json!({ "kinds": ["person", "staff"], "created_after_ms": 49, "created_before_ms": 51 }),
            json!({ "fields": { "plan": "pro" }, "seen_before_ms": 1, "group": null }),
        ] {
            assert!(fits(&filter), "{filter}");
        }
        for filter in [
            json!({ "kinds": [] }),
            json!({ "kinds": ["bot"] }),
            json!({ "created_after_ms": 50 }),
            json!({ "seen_after_ms": 0 }),
            json!({ "group": uuid::Uuid::nil() }),
            json!({ "fields": { "plan": "pro", "city": "Ulm" } }),
        ] {
            assert!(!fits(&filter), "{filter}");
        }
        assert!(!BroadcastFilter::default().fits(&RecipientFacts::default()), "it is deactivated");
        assert!(serde_json::from_value::<BroadcastFilter>(json!({ "kind": "bot" })).is_err(), "a typo reaches no user");
    }

    #[test]
    fn a_broadcast_backs_off_when_the_cluster_has_other_work() {
        let ms = Duration::from_millis;
        let mut pace = BroadcastPace::default();
        assert!((0..20).all(|_| pace.rest_after(ms(10), false) == ms(20)));
        assert_eq!([10_000, 40, 1].map(|per_second| pace.messages(per_second)), [MESSAGES_MAX, 10, 1]);
        assert_eq!((pace.rest_after(ms(200), false), pace.messages(10_000)), (ms(800), MESSAGES_MAX / 2));
        assert_eq!((pace.rest_after(ms(10), true), pace.messages(10_000)), (REST_MAX, MESSAGES_MIN));
        assert_eq!((pace.rest_after(ms(9_000), false), pace.messages(10_000)), (REST_MAX, MESSAGES_MIN));
        assert_eq!(time_for(10, 40), ms(250));
    }
}
