//! A short pause of all proposers of a node, in which a backup cuts the shards (ADR 136). Commands wait in their queues.

use std::sync::Arc;
use std::time::Duration;

use chat::limits::BACKUP_PAUSE_MS;
use parking_lot::Mutex;
use tokio::sync::{RwLock, RwLockReadGuard, oneshot};
use tokio::time::{Instant, timeout};

#[derive(Debug, Default)]
pub(crate) struct WritePause {
    /// Each entry in flight shares the lock, and a pause has it alone. A pause that waits keeps new entries out.
    entries: Arc<RwLock<()>>,
    /// Dropping the sender ends the pause.
    running: Mutex<Option<oneshot::Sender<()>>>,
}

impl WritePause {
    /// Returns the permission to write one entry, and how long a pause has delayed it.
    pub(crate) async fn admit(&self) -> (RwLockReadGuard<'_, ()>, Duration) {
        if let Ok(permission) = self.entries.try_read() {
            return (permission, Duration::ZERO);
        }
        let began = Instant::now();
        let permission = self.entries.read().await;
        (permission, began.elapsed())
    }

    /// Ends the pause, or begins one and returns once no entry is in flight. It ends by itself after
    /// [`BACKUP_PAUSE_MS`], whatever becomes of the caller.
    pub(crate) async fn set(&self, paused: bool) {
        let (running, ended) = oneshot::channel::<()>();
        *self.running.lock() = paused.then_some(running);
        if !paused {
            return;
        }
        let (draining, drained) = oneshot::channel::<()>();
        let entries = self.entries.clone();
        let pause = async move {
            let _alone = entries.write().await;
            drop(draining);
            let _ = ended.await;
        };
        tokio::spawn(timeout(Duration::from_millis(BACKUP_PAUSE_MS), pause));
        let _ = drained.await;
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_pause_waits_for_entries_in_flight_and_ends_by_itself() {
        let pause = WritePause::default();
        let in_flight = pause.admit().await;
        let mut beginning = pin!(pause.set(true));
        assert!(beginning.as_mut().now_or_never().is_none());
        tokio::task::yield_now().await;
        assert!(beginning.as_mut().now_or_never().is_none());
        drop(in_flight);
        beginning.await;
        assert!(pause.admit().now_or_never().is_none());
        let (_permission, delay) = pause.admit().await;
        assert!(delay > Duration::ZERO);
    }
}
