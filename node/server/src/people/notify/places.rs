//! Limits the mails and notices that wait. A new one is refused when the queue is full, and its sender learns that. One
//! that is resumed after a restart has no sender any more, so it is never refused.

use std::collections::HashMap;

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
    /// The value is false once the notice has failed for good.
    keys: Mutex<HashMap<[u8; 16], bool>>,
}

impl NoticePlaces {
    pub(super) fn new(limit: usize) -> Self {
        Self { limit, keys: Mutex::default() }
    }

    pub(super) fn take_for_new(&self, key: [u8; 16]) -> bool {
        self.take(key, self.limit)
    }

    /// A page must not wait behind others, so it may exceed the limit.
    pub(super) fn take_for_resumed(&self, key: [u8; 16]) -> bool {
        self.take(key, usize::MAX)
    }

    fn take(&self, key: [u8; 16], limit: usize) -> bool {
        let mut keys = self.keys.lock();
        keys.len() < limit && !keys.contains_key(&key) && keys.insert(key, true).is_none()
    }

    /// Notes a final failure. Returns whether none of the `related` notices can still succeed. Of several that fail at once,
    /// the last one gets true.
    pub(super) fn fail(&self, key: [u8; 16], mut related: impl Iterator<Item = [u8; 16]>) -> bool {
        let mut keys = self.keys.lock();
        keys.entry(key).and_modify(|is_pending| *is_pending = false);
        related.all(|other| keys.get(&other) != Some(&true))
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
    fn only_the_last_failure_of_related_notices_is_final() {
        let places = NoticePlaces::new(2);
        let related = [[1; 16], [2; 16], [3; 16]];
        assert!(places.take_for_new(related[0]) && places.take_for_new(related[1]));
        assert!(!places.fail(related[0], related.into_iter()));
        assert!(places.fail(related[1], related.into_iter()));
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
