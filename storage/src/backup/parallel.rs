//! Spreads the checks of what backups share over all cores. They are most of an incremental backup's own work.

use std::panic::resume_unwind;
use std::thread::{available_parallelism, scope};

/// Returns the results in the order of `items`.
pub(super) fn map_in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let per_thread = items.len().div_ceil(available_parallelism().map_or(1, usize::from)).max(1);
    let run = |some: &[T]| some.iter().map(&work).collect::<Vec<R>>();
    scope(|scope| {
        let threads: Vec<_> = items.chunks(per_thread).map(|some| scope.spawn(move || run(some))).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}
