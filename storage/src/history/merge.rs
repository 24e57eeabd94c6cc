//! Merges sorted changes, and decides when state segments are merged.

use std::iter::Peekable;

use super::Change;
use crate::limits::SEGMENTS_MERGED;

/// Returns the newest change of each key, in key order. An error comes before all further changes.
pub(crate) struct MergedChanges<I: Iterator>(Vec<Peekable<I>>);

impl<I: Iterator> MergedChanges<I> {
    pub(crate) fn new(newest_first: Vec<I>) -> Self {
        Self(newest_first.into_iter().map(Iterator::peekable).collect())
    }
}

impl<E, I: Iterator<Item = Result<Change, E>>> Iterator for MergedChanges<I> {
    type Item = Result<Change, E>;

    fn next(&mut self) -> Option<Self::Item> {
        let sources = self.0.iter_mut().enumerate();
        let keys = sources.filter_map(|(at, source)| Some((source.peek()?.as_ref().ok().map(|(key, _)| key), at)));
        let (_, newest) = keys.min()?;
        let change = self.0[newest].next()?;
        if let Ok((key, _)) = &change {
            for older in &mut self.0[newest + 1..] {
                older.next_if(|other| other.as_ref().is_ok_and(|(other, _)| other == key));
            }
        }
        Some(change)
    }
}

/// Returns how many of the newest segments to merge, given their records, newest first. Only segments of a similar size
/// cause a merge, so a record is written again once for each fourfold growth of the history.
pub(crate) fn due_merge(records: &[u64], smallest: u64) -> Option<usize> {
    let tiers: Vec<u32> =
        records.iter().map(|records| (records / smallest).max(1).ilog(SEGMENTS_MERGED as u64)).collect();
    tiers.iter().find_map(|tier| {
        let newest = tiers.iter().take_while(|other| *other <= tier);
        (newest.clone().filter(|other| *other == tier).count() >= SEGMENTS_MERGED).then(|| newest.count())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_stay_few_and_a_record_is_written_few_times() {
        let mut segments = Vec::new();
        let mut written = 0;
        for round in 0..4_000 {
            segments.insert(0, 50 + round % 7 * 20);
            while let Some(count) = due_merge(&segments, 100) {
                let merged = segments.drain(..count).sum();
                segments.insert(0, merged);
                written += merged;
            }
            assert!(segments.len() <= 18, "{segments:?}");
        }
        assert!(written <= 7 * segments.iter().sum::<u64>());
        assert_eq!(due_merge(&[100, 100, 100, 1_000_000], 100), None);
    }
}
