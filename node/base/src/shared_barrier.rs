//! Lets callers that come together share one read barrier, so that many of them cost the leader one request.

use std::time::Duration;

use chat::errors::ErrorCode;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

#[derive(Clone, Copy)]
struct BarrierAttempt {
    started: Instant,
    ended: Instant,
    result: Result<(), ErrorCode>,
}

/// The last barrier of one shard.
#[derive(Default)]
pub struct SharedBarrier(Mutex<Option<BarrierAttempt>>);

impl SharedBarrier {
    /// Succeeds once a barrier has passed that started less than `max_age` before this call. Fails with a barrier that
    /// fails while this call waits. Runs `barrier` only if no other call's will do, and `interval` after the start of
    /// the last one at the earliest.
    pub async fn pass(
        &self,
        max_age: Duration,
        interval: Duration,
        barrier: impl Future<Output = Result<(), ErrorCode>>,
    ) -> Result<(), ErrorCode> {
        let asked = Instant::now();
        let mut last = self.0.lock().await;
        match *last {
            Some(BarrierAttempt { started, result: Ok(()), .. }) if started + max_age > asked => return Ok(()),
            Some(BarrierAttempt { ended, result: Err(code), .. }) if ended > asked => return Err(code),
            Some(BarrierAttempt { started, .. }) if started + interval > asked => sleep_until(started + interval).await,
            _ => {}
        }
        let started = Instant::now();
        let result = barrier.await;
        *last = Some(BarrierAttempt { started, ended: Instant::now(), result });
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;

    const FAILED: Result<(), ErrorCode> = Err(ErrorCode::Unavailable);

    /// Makes 25 calls at once, which must all get `result`. Returns the number of barriers that ran.
    async fn barriers(
        shared: &SharedBarrier,
        max_age: Duration,
        interval: Duration,
        result: Result<(), ErrorCode>,
    ) -> u32 {
        let count = Cell::new(0);
        let barrier = async || {
            count.set(count.get() + 1);
            tokio::task::yield_now().await;
            result
        };
        let results = join_all((0..25).map(|_| shared.pass(max_age, interval, barrier()))).await;
        assert!(results.iter().all(|each| *each == result));
        count.get()
    }

    #[tokio::test]
    async fn calls_that_begin_together_share_a_barrier_and_one_that_passed_counts_for_a_while() {
        let shared = SharedBarrier::default();
        let hour = Duration::from_secs(3_600);
        assert_eq!(barriers(&shared, hour, Duration::ZERO, FAILED).await, 1);
        assert_eq!(barriers(&shared, hour, Duration::ZERO, Ok(())).await, 1, "a failure does not count later");
        assert_eq!(barriers(&shared, hour, Duration::ZERO, Ok(())).await, 0);
        assert_eq!(barriers(&shared, Duration::ZERO, Duration::ZERO, FAILED).await, 1);
    }

    #[tokio::test]
    async fn without_an_age_no_call_gets_an_older_answer_and_barriers_keep_their_interval() {
        let shared = SharedBarrier::default();
        let interval = Duration::from_millis(20);
        let count = barriers(&shared, Duration::ZERO, interval, Ok(())).await;
        assert_eq!(count, 2, "one for the first call, and one for those that came while it ran");
        assert_eq!(barriers(&shared, Duration::ZERO, interval, FAILED).await, 1);
        let early = shared.pass(Duration::ZERO, Duration::from_secs(3_600), async { Ok(()) });
        assert_eq!(early.now_or_never(), None);
    }
}
