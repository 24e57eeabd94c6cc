//! Deferred work, as the admin API lists and stops it. Lists name no user and show no text.

use std::collections::BTreeMap;

use chat::ids::{AppId, KeyId, UserId};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The items that a list shows. It counts all.
const LISTED: usize = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeferredKind {
    Broadcast,
    Message,
    Reminder,
}

/// The reason why work is not done although its time has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeferredWait {
    Restore,
    BlockedKey,
    Clock,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeferredItem {
    pub kind: DeferredKind,
    pub app: AppId,
    pub id: Uuid,
    /// The time that was chosen for it, or the start of a broadcast.
    pub at_ms: u64,
    /// None if a user ordered it, or if an older release stored it.
    pub api_key: Option<KeyId>,
    pub waits_for: Option<DeferredWait>,
}

/// The work that was found, or stopped.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeferredList {
    pub counts: BTreeMap<DeferredKind, u64>,
    pub waiting: BTreeMap<DeferredWait, u64>,
    /// Broadcasts come first, then the items that are due first.
    pub items: Vec<DeferredItem>,
    /// In a search by API key, the items of backends that an older release stored without their key.
    pub of_unknown_keys: u64,
}

impl DeferredList {
    pub fn add(&mut self, item: DeferredItem) {
        *self.counts.entry(item.kind).or_default() += 1;
        if let Some(wait) = item.waits_for {
            *self.waiting.entry(wait).or_default() += 1;
        }
        let rank = |item: &DeferredItem| (item.kind != DeferredKind::Broadcast, item.at_ms);
        let place = self.items.partition_point(|other| rank(other) <= rank(&item));
        self.items.insert(place, item);
        self.items.truncate(LISTED);
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeferredQuery {
    pub api_key: Option<KeyId>,
    #[serde(default)]
    pub waiting: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeferredSelection {
    Id(Uuid),
    ApiKey(KeyId),
    /// What would be sent in this user's name, and the user's reminders.
    User(UserId),
    Waiting,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StopDeferred {
    pub what: DeferredSelection,
}
