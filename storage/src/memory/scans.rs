//! Caches scans of the metadata until a key in their range changes. Parts of a node read the same short lists every
//! second, and reading a record from sled decrypts its whole bucket.

use std::collections::HashMap;

use bytes::Bytes;

use super::layout::StatePair;

/// Number of cached scans.
const RANGES: usize = 64;
/// Largest cached scan, in bytes.
const RANGE_BYTES: usize = 16 * 1024;

/// The first key, the exclusive end and the largest number of pairs.
pub(crate) type ScannedRange = (Bytes, Option<Vec<u8>>, usize);

#[derive(Default)]
pub(crate) struct ScanCache(HashMap<ScannedRange, Vec<StatePair>>);

impl ScanCache {
    pub(crate) fn get(&self, range: &ScannedRange) -> Option<Vec<StatePair>> {
        self.0.get(range).cloned()
    }

    pub(crate) fn put(&mut self, range: ScannedRange, pairs: &[StatePair]) {
        let bytes: usize = pairs.iter().map(|(key, value)| key.len() + value.len()).sum();
        if bytes > RANGE_BYTES {
            return;
        }
        // Scans that are still needed come back at once, and the others make room.
        if self.0.len() >= RANGES {
            self.clear();
        }
        self.0.insert(range, pairs.to_vec());
    }

    /// Called when `key` is written or removed.
    pub(crate) fn invalidate(&mut self, key: &[u8]) {
        if !self.0.is_empty() {
            self.0.retain(|(start, end, _), _| key < &start[..] || end.as_deref().is_some_and(|end| key >= end));
        }
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_ends_only_the_scans_that_could_show_it() {
        let bounded: ScannedRange = (Bytes::from_static(b"b"), Some(b"c".to_vec()), 9);
        let open: ScannedRange = (Bytes::from_static(b"d"), None, 9);
        let cases = [("a", true, true), ("b", false, true), ("bz", false, true), ("c", true, true), ("z", true, false)];
        for (key, keeps_bounded, keeps_open) in cases {
            let mut scans = ScanCache::default();
            scans.put(bounded.clone(), &[]);
            scans.put(open.clone(), &[]);
            scans.invalidate(key.as_bytes());
            let kept = (scans.get(&bounded).is_some(), scans.get(&open).is_some());
            assert_eq!(kept, (keeps_bounded, keeps_open), "{key}");
        }
    }

    #[test]
    fn scans_that_are_not_repeated_make_room() {
        let mut scans = ScanCache::default();
        for limit in 0..3 * RANGES {
            let range = (Bytes::new(), None, limit);
            scans.put(range.clone(), &[]);
            assert!(scans.get(&range).is_some() && scans.0.len() <= RANGES);
        }
    }
}
