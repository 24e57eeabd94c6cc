//! The time that a durable write takes on this node, measured with one small record.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

#[derive(Debug, Default)]
pub(crate) struct DiskPace {
    writing_since: Mutex<Option<Instant>>,
    last: Mutex<Duration>,
}

impl DiskPace {
    pub(crate) async fn measure<T>(&self, write: impl Future<Output = T>) -> T {
        let begun = Instant::now();
        *self.writing_since.lock() = Some(begun);
        let result = write.await;
        *self.last.lock() = begun.elapsed();
        *self.writing_since.lock() = None;
        result
    }

    /// The duration so far of the write that is in progress.
    pub(crate) fn writing_for(&self) -> Duration {
        self.writing_since.lock().map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// The duration of the last write that has ended.
    pub(crate) fn last(&self) -> Duration {
        *self.last.lock()
    }
}
