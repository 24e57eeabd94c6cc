//! Collects the conversations that entries change, so that retention need not check the others.

use std::collections::HashSet;

use bytes::Bytes;
use chat::state::walk;
use parking_lot::Mutex;

/// With more keys the collection ends, and retention checks all conversations.
const KEYS_MAX: usize = 250_000;

/// Keys for which [`walk::concerns_retention`] is true. Only the leader of a shard with retention collects them.
#[derive(Default)]
pub(crate) struct ChangedConversations(Mutex<Option<HashSet<Bytes>>>);

impl ChangedConversations {
    pub(crate) fn note(&self, writes: &[(Bytes, Option<Bytes>)]) {
        let mut collected = self.0.lock();
        let Some(keys) = collected.as_mut() else { return };
        for (key, _) in writes {
            if walk::concerns_retention(key) && !keys.contains(key) {
                keys.insert(key.clone());
            }
        }
        if keys.len() > KEYS_MAX {
            *collected = None;
        }
    }

    /// Returns the keys since the last call, or `None` if they were not collected. From now on they are.
    pub(crate) fn take(&self) -> Option<HashSet<Bytes>> {
        self.0.lock().replace(HashSet::new())
    }

    pub(crate) fn stop(&self) {
        *self.0.lock() = None;
    }
}
