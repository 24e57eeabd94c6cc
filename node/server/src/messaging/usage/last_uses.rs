//! The last use of each entry of standing access (ADR 200). It is not in the log, so that a request writes nothing. Nodes
//! merge their times in any order.

use std::collections::HashMap;
use std::sync::Arc;

use chat::access::{AccessId, AccessKind};
use chat::ids::AppId;
use node_base::clock::unix_ms;
use parking_lot::Mutex;

/// A later use within this time is not noted, so that a busy key does not keep the disk busy.
const PRECISION_MS: u64 = 60_000;
/// Entries that have ended stay, so the oldest half goes at this number.
const ENTRIES: usize = 100_000;

#[derive(Default)]
struct UseTimes {
    all: HashMap<AccessId, u64>,
    is_unsaved: bool,
}

impl UseTimes {
    fn add(&mut self, entry: AccessId, at_ms: u64, precision_ms: u64) {
        let known_ms = self.all.entry(entry).or_default();
        if at_ms <= known_ms.saturating_add(precision_ms) {
            return;
        }
        *known_ms = at_ms;
        self.is_unsaved = true;
        if self.all.len() > ENTRIES {
            let mut times: Vec<u64> = self.all.values().copied().collect();
            let oldest_ms = *times.select_nth_unstable(ENTRIES / 2).1;
            self.all.retain(|_, at_ms| *at_ms >= oldest_ms);
        }
    }
}

/// Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct LastUses(Arc<Mutex<UseTimes>>);

impl LastUses {
    pub(crate) fn note(&self, app: &AppId, kind: AccessKind, id: &str) {
        let entry = AccessId::new(Some(app), kind, id);
        self.0.lock().add(entry, unix_ms(), PRECISION_MS);
    }

    /// Ignores a use from before `created_ms`: an earlier entry may have had the same id.
    pub(crate) fn get(&self, entry: &AccessId, created_ms: Option<u64>) -> Option<u64> {
        self.0.lock().all.get(entry).copied().filter(|at_ms| Some(at_ms + PRECISION_MS) > created_ms)
    }

    /// The form in the file, and between nodes.
    pub(crate) fn to_json(&self) -> String {
        let all: HashMap<String, u64> = self.0.lock().all.iter().map(|(id, ms)| (id.to_string(), *ms)).collect();
        serde_json::json!(all).to_string()
    }

    /// Skips kinds of later releases.
    pub(crate) fn merge(&self, json: &[u8]) -> serde_json::Result<()> {
        let other: HashMap<String, u64> = serde_json::from_slice(json)?;
        let mut times = self.0.lock();
        for (entry, at_ms) in other.into_iter().filter_map(|(entry, at_ms)| Some((entry.parse().ok()?, at_ms))) {
            times.add(entry, at_ms, 0);
        }
        Ok(())
    }

    /// Returns the former value.
    pub(super) fn set_unsaved(&self, is_unsaved: bool) -> bool {
        std::mem::replace(&mut self.0.lock().is_unsaved, is_unsaved)
    }
}
