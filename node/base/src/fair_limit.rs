//! A limit for concurrent work that no holder can use up alone.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use parking_lot::Mutex;

struct FairLimitInner<K> {
    capacity: usize,
    max_per_holder: usize,
    counts: Mutex<SlotCounts<K>>,
}

struct SlotCounts<K> {
    total: usize,
    by_holder: HashMap<K, usize>,
}

/// Clones share the slots.
pub struct FairLimit<K: Hash + Eq + Clone>(Arc<FairLimitInner<K>>);

/// The slot is freed when this is dropped.
pub struct FairSlot<K: Hash + Eq + Clone> {
    limit: FairLimit<K>,
    holder: K,
}

impl<K: Hash + Eq + Clone> Clone for FairLimit<K> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<K: Hash + Eq + Clone> FairLimit<K> {
    /// `capacity` slots, of which one holder can have `max_per_holder`.
    pub fn new(capacity: usize, max_per_holder: usize) -> Self {
        Self(Arc::new(FairLimitInner {
            capacity,
            max_per_holder,
            counts: Mutex::new(SlotCounts { total: 0, by_holder: HashMap::new() }),
        }))
    }

    /// One holder can have a quarter of the slots.
    pub fn in_quarters(capacity: usize) -> Self {
        Self::new(capacity, capacity.div_ceil(4))
    }

    /// Takes a slot within the holder's share.
    pub fn acquire(&self, holder: &K) -> Option<FairSlot<K>> {
        self.acquire_if(holder, |own, free| own < self.0.max_per_holder && free > 0)
    }

    /// Takes a slot, even beyond the holder's share as long as a whole share stays free for others.
    pub fn acquire_spare(&self, holder: &K) -> Option<FairSlot<K>> {
        self.acquire_if(holder, |own, free| free > if own < self.0.max_per_holder { 0 } else { self.0.max_per_holder })
    }

    /// Number of slots that are in use.
    pub fn in_use(&self) -> usize {
        self.0.counts.lock().total
    }

    fn acquire_if(&self, holder: &K, fits: impl FnOnce(usize, usize) -> bool) -> Option<FairSlot<K>> {
        let mut counts = self.0.counts.lock();
        let own = counts.by_holder.get(holder).copied().unwrap_or_default();
        if !fits(own, self.0.capacity.saturating_sub(counts.total)) {
            return None;
        }
        counts.total += 1;
        counts.by_holder.insert(holder.clone(), own + 1);
        Some(FairSlot { limit: self.clone(), holder: holder.clone() })
    }
}

impl<K: Hash + Eq + Clone> Drop for FairSlot<K> {
    fn drop(&mut self) {
        let mut counts = self.limit.0.counts.lock();
        counts.total -= 1;
        if let Some(own) = counts.by_holder.get_mut(&self.holder) {
            *own -= 1;
            if *own == 0 {
                counts.by_holder.remove(&self.holder);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_holder_has_all_slots() {
        let limit = FairLimit::in_quarters(8);
        let taken: Vec<_> = (0..9).map_while(|_| limit.acquire_spare(&"one")).collect();
        assert_eq!((taken.len(), limit.in_use()), (6, 6), "a quarter stays");
        let others: Vec<_> = (0..9).map_while(|_| limit.acquire_spare(&"other")).collect();
        assert_eq!(others.len(), 2);
        assert!(limit.acquire_spare(&"third").is_none(), "there is none left");
        drop(taken);
        assert!(limit.acquire_spare(&"third").is_some());
        drop(others);
        assert_eq!(limit.in_use(), 0);
    }

    #[test]
    fn a_share_can_be_all_that_one_gets() {
        let limit = FairLimit::new(2, 1);
        let own = limit.acquire(&"ann");
        assert!(own.is_some() && limit.acquire(&"ann").is_none() && limit.acquire(&"ben").is_some());
        drop(own);
        assert!(limit.acquire(&"ann").is_some());
    }
}
