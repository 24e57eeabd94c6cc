//! Queues of notifications, one for each carrier of an app. So a carrier that is slow or unavailable delays no other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chat::wire::PushCarrier;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit};
use tokio::time::timeout;

/// Notifications that one carrier gets concurrently.
const CONCURRENT_SENDS: usize = 256;
/// Notifications in a queue, with those that are sent again later. It limits the memory that an outage takes.
const QUEUE_LENGTH: usize = 20_000;

/// The queues of an app, by carrier and by whether they are for calls. Clones share their state.
#[derive(Clone, Default)]
pub(super) struct CarrierQueues(Arc<Mutex<BTreeMap<(PushCarrier, bool), CarrierQueue>>>);

/// Clones share their state.
#[derive(Clone)]
pub(super) struct CarrierQueue(Arc<QueueInner>);

struct QueueInner {
    length: usize,
    places: Arc<Semaphore>,
    turns: Semaphore,
    /// No slot became free in time. Until half of them are free, callers do not wait for one.
    is_blocked: AtomicBool,
}

/// The place of one notification. Dropping it leaves the queue.
pub(super) struct QueuePlace {
    queue: CarrierQueue,
    _permit: OwnedSemaphorePermit,
}

impl CarrierQueues {
    pub(super) fn of(&self, carrier: PushCarrier) -> CarrierQueue {
        self.queue(carrier, false)
    }

    /// A call must not wait behind the notifications of a broadcast.
    pub(super) fn for_calls(&self, carrier: PushCarrier) -> CarrierQueue {
        self.queue(carrier, true)
    }

    fn queue(&self, carrier: PushCarrier, is_for_calls: bool) -> CarrierQueue {
        let mut all = self.0.lock();
        all.entry((carrier, is_for_calls)).or_insert_with(|| CarrierQueue::new(QUEUE_LENGTH, CONCURRENT_SENDS)).clone()
    }
}

impl CarrierQueue {
    fn new(length: usize, concurrent_sends: usize) -> Self {
        let places = Arc::new(Semaphore::new(length));
        let turns = Semaphore::new(concurrent_sends);
        Self(Arc::new(QueueInner { length, places, turns, is_blocked: AtomicBool::new(false) }))
    }

    /// Enters the queue. If it is full, this waits for a place, but not while the carrier blocks the queue. Returns
    /// `None` if there is no place.
    pub(super) async fn enter(&self, max_wait: Duration) -> Option<QueuePlace> {
        let QueueInner { length, places, is_blocked, .. } = &*self.0;
        let permit = match places.clone().try_acquire_owned() {
            Ok(permit) => {
                if places.available_permits() >= length / 2 {
                    is_blocked.store(false, Ordering::Relaxed);
                }
                permit
            }
            Err(_) if is_blocked.load(Ordering::Relaxed) => return None,
            Err(_) => match timeout(max_wait, places.clone().acquire_owned()).await {
                Ok(permit) => permit.ok()?,
                Err(_) => {
                    is_blocked.store(true, Ordering::Relaxed);
                    return None;
                }
            },
        };
        Some(QueuePlace { queue: self.clone(), _permit: permit })
    }
}

impl QueuePlace {
    /// Waits until the carrier may get another notification. Held while it is being sent.
    pub(super) async fn turn(&self) -> Option<SemaphorePermit<'_>> {
        self.queue.0.turns.acquire().await.ok()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::task::unconstrained;

    use super::*;

    const LONG: Duration = Duration::from_secs(3_600);

    fn enter_now(queue: &CarrierQueue) -> Option<QueuePlace> {
        queue.enter(LONG).now_or_never().expect("the caller does not wait")
    }

    #[tokio::test]
    async fn a_carrier_that_does_not_answer_delays_no_other() {
        let queues = CarrierQueues::default();
        let apple = queues.of(PushCarrier::Apns);
        // Everything that begins while Apple does not answer gets a place at once, and waits there.
        let places: Vec<_> = (0..QUEUE_LENGTH).map(|_| enter_now(&apple).unwrap()).collect();
        let turns: Vec<_> = places.iter().map_while(|place| unconstrained(place.turn()).now_or_never()).collect();
        assert_eq!(turns.len(), CONCURRENT_SENDS);
        assert!(enter_now(&queues.for_calls(PushCarrier::Apns)).is_some());
        let google = enter_now(&queues.of(PushCarrier::Fcm)).unwrap();
        assert!(google.turn().now_or_never().is_some());
        assert!(queues.of(PushCarrier::Apns).enter(LONG).now_or_never().is_none(), "the same queue, and it is full");
    }

    #[tokio::test]
    async fn a_full_queue_is_waited_for_once() {
        let queue = CarrierQueue::new(4, 1);
        let mut places: Vec<_> = (0..4).map(|_| enter_now(&queue).unwrap()).collect();
        assert!(queue.enter(Duration::from_millis(1)).await.is_none());
        assert!(enter_now(&queue).is_none());
        places.pop();
        places.push(enter_now(&queue).unwrap());
        assert!(enter_now(&queue).is_none(), "one free place does not end an outage");
        places.truncate(1);
        places.extend((0..3).map(|_| enter_now(&queue).unwrap()));
        assert!(queue.enter(LONG).now_or_never().is_none(), "it is waited for again");
    }
}
