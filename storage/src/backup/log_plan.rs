//! Decides which ranges of a log are reused, and which are copied. Pure.

use std::cmp::Reverse;
use std::ops::Range;

use super::parts::{PartRange, SharedPart, short_checksum};
use crate::limits::BACKUP_SMALL_CHUNK_BYTES;

/// A set of log indexes, with one bit for each index from 0 on.
#[derive(Default)]
pub(super) struct IndexBitmap(pub(super) Vec<u64>);

impl IndexBitmap {
    pub(super) fn contains(&self, index: u64) -> bool {
        self.0.get((index / 64) as usize).is_some_and(|word| word & (1 << (index % 64)) != 0)
    }

    pub(super) fn within(&self, range: Range<u64>) -> impl Iterator<Item = u64> {
        range.filter(move |index| self.contains(*index))
    }

    pub(super) fn count(&self) -> u64 {
        self.0.iter().map(|word| u64::from(word.count_ones())).sum()
    }
}

/// Returns the id of the part with these records. Committed records never change, so their indexes stand for them.
pub(super) fn range_id(indexes: impl Iterator<Item = u64>) -> String {
    let mut bytes = Vec::new();
    for index in indexes {
        bytes.extend_from_slice(&index.to_be_bytes());
    }
    short_checksum(&bytes)
}

/// Both lists are in the order of the log.
pub(super) struct LogCopyPlan {
    pub(super) reused: Vec<SharedPart>,
    /// Without their ends.
    pub(super) wanted: Vec<(u64, u64)>,
}

/// Plans the copy of the records in `stored`, which are all before `end`.
pub(super) fn plan_log<'a>(known: impl Iterator<Item = &'a SharedPart>, stored: &IndexBitmap, end: u64) -> LogCopyPlan {
    let mut valid: Vec<(&PartRange, &SharedPart)> = known.filter_map(|part| Some((part.log.as_ref()?, part))).collect();
    valid.retain(|(range, part)| range_id(stored.within(range.first..range.last + 1)) == part.id);
    valid.sort_by_key(|(range, _)| (range.first, Reverse(range.last)));
    // An interrupted run and its base may have cut the log at different places.
    valid.dedup_by(|later, earlier| later.0.first <= earlier.0.last);
    let is_small = |part: &SharedPart| part.bytes() < BACKUP_SMALL_CHUNK_BYTES;
    let mut plan = LogCopyPlan { reused: Vec::new(), wanted: Vec::new() };
    let mut next = 0;
    for neighbours in valid.chunk_by(|a, b| is_small(a.1) && is_small(b.1)) {
        // Small neighbours are copied again as one, or every backup would add a file for good.
        let &[(range, part)] = neighbours else { continue };
        plan.wanted.push((next, range.first));
        plan.reused.push(part.clone());
        next = range.last + 1;
    }
    // The garbage collection has passed the last missing record, and has yet to remove some behind it. In a chunk of
    // their own, these do not make the next backup copy older ones again.
    let uncollected = (next..end).rfind(|index| !stored.contains(*index)).unwrap_or(next);
    plan.wanted.extend([(next, uncollected), (uncollected, end)]);
    plan.wanted.retain(|&(start, end)| stored.within(start..end).next().is_some());
    plan
}
