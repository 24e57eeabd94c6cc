//! Limits the mails and notices that wait. A new one is refused when the queue is full, and its sender learns that. One
//! that is resumed after a restart has no sender any more, so it is never refused.

use std::collections::HashSet;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::SendError;

/// A mail holds this while it is in the queue.
pub(super) type MailPlace<'a> = SemaphorePermit<'a>;

pub(super) struct MailPlaces(Semaphore);

impl MailPlaces {
    pub(super) fn new(limit: usize) -> Self {
        Self(Semaphore::new(limit))
    }

    pub(super) fn for_new(&self) -> Result<MailPlace<'_>, SendError> {
        self.0.try_acquire().map_err(|_| SendError::retryable("too many emails are queued"))
    }

    pub(super) async fn for_resumed(&self) -> MailPlace<'_> {
        self.0.acquire().await.expect("the semaphore is never closed")
    }
}

/// The notices of incidents that are retried for a day. A notice that has a place gets no second one.
pub(super) struct NoticePlaces {
    limit: usize,
    keys: Mutex<HashSet<[u8; 16]>>,
}

impl NoticePlaces {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, keys: Mutex::default() }
    }

    pub(super) fn take_for_new(&self, key: [u8; 16]) -> bool {
        let mut keys = self.keys.lock();
        keys.len() < self.limit && keys.insert(key)
    }

    /// A page must not wait behind others, so it may exceed the limit.
    pub(super) fn take_for_resumed(&self, key: [u8; 16]) -> bool {
        self.keys.lock().insert(key)
    }

    pub(super) fn release(&self, key: &[u8; 16]) {
        self.keys.lock().remove(key);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn resumed_mail_gets_the_next_place_of_a_full_queue() {
        let places = MailPlaces::new(1);
        let first = places.for_new().ok().unwrap();
        let mut resumed = Box::pin(places.for_resumed());
        assert!((&mut resumed).now_or_never().is_none());
        drop(first);
        assert!(places.for_new().is_err());
        assert!(resumed.now_or_never().is_some());
    }

    #[test]
    fn resumed_notice_enters_a_full_queue_once() {
        let places = NoticePlaces::new(1);
        assert!(places.take_for_new([1; 16]));
        assert!(!places.take_for_new([2; 16]));
        assert!(places.take_for_resumed([2; 16]));
        assert!(!places.take_for_resumed([2; 16]));
        places.release(&[1; 16]);
        assert!(!places.take_for_new([3; 16]));
        places.release(&[2; 16]);
        assert!(places.take_for_new([3; 16]));
    }
}
