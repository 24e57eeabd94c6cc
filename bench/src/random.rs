//! Random numbers for pauses and choices that no run has to repeat.

use std::hash::{BuildHasher, RandomState};

pub(crate) fn random_below(bound: u64) -> u64 {
    RandomState::new().hash_one(0) % bound.max(1)
}
