//! Caches recently used keys: deriving them takes some microseconds.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use chat::ids::{AppId, UserId};
use chat::ledger::Subject;

use super::subject::SubjectKeys;
use crate::limits::VAULT_CACHED_USERS;

#[derive(Default)]
pub(super) struct KeyCache {
    pub(super) by_subject: RecentKeys<Subject>,
    /// The same keys, for messages: finding a user's subject takes two hashes.
    pub(super) by_user: RecentKeys<(AppId, UserId)>,
}

/// Two generations: when the young one is full it replaces the old one, and keys that were not used meanwhile are
/// dropped.
pub(super) struct RecentKeys<K> {
    young: HashMap<K, Arc<SubjectKeys>>,
    old: HashMap<K, Arc<SubjectKeys>>,
}

impl<K> Default for RecentKeys<K> {
    fn default() -> Self {
        Self { young: HashMap::new(), old: HashMap::new() }
    }
}

impl<K: Eq + Hash> RecentKeys<K> {
    /// Never moves keys from the old map to the young one, so that reading needs no write lock. They are derived again
    /// later.
    pub(super) fn get(&self, owner: &K) -> Option<Arc<SubjectKeys>> {
        self.young.get(owner).or_else(|| self.old.get(owner)).cloned()
    }

    pub(super) fn put(&mut self, owner: K, keys: Arc<SubjectKeys>) {
        if self.young.len() >= VAULT_CACHED_USERS / 2 {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(owner, keys);
    }
}
