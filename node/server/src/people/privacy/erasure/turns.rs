//! Runs erasures one after the other. One that outlasts its turn goes on by itself, so that it holds up no other.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::ids::ShardId;
use futures_util::future::BoxFuture;
use tokio::task::JoinHandle;

pub(super) struct ErasureTurns {
    turn: Duration,
    warn_every: Duration,
    /// By the key of the erasure's record.
    slow: BTreeMap<Bytes, SlowErasure>,
}

struct SlowErasure {
    /// The user's home shard.
    shard: ShardId,
    task: JoinHandle<()>,
    begun: Instant,
    warn_at: Instant,
}

impl ErasureTurns {
    pub(super) fn new(turn: Duration, warn_every: Duration) -> Self {
        Self { turn, warn_every, slow: BTreeMap::new() }
    }

    /// Returns when the work or its turn has ended. It is not begun if earlier work on this erasure ran at the last
    /// call of [`Self::overdue`]: its step would be outdated.
    pub(super) async fn run(&mut self, shard: ShardId, key: Bytes, work: BoxFuture<'static, ()>) {
        if self.slow.contains_key(&key) {
            return;
        }
        let begun = Instant::now();
        let mut task = tokio::spawn(work);
        if tokio::time::timeout(self.turn, &mut task).await.is_err() {
            self.slow.insert(key, SlowErasure { shard, task, begun, warn_at: begun + self.warn_every });
        }
    }

    /// Forgets the work that has ended. Returns the shard and the age of each erasure that is due for a warning.
    pub(super) fn overdue(&mut self, now: Instant) -> Vec<(ShardId, Duration)> {
        self.slow.retain(|_, slow| !slow.task.is_finished());
        let due = self.slow.values_mut().filter(|slow| slow.warn_at <= now);
        due.map(|slow| {
            slow.warn_at = now + self.warn_every;
            (slow.shard, now - slow.begun)
        })
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    #[actix_web::test]
    async fn an_erasure_that_hangs_is_reported_and_holds_up_no_other() {
        let mut turns = ErasureTurns::new(Duration::from_millis(1), HOUR);
        let (release, released) = oneshot::channel();
        turns.run(ShardId(3), "stuck".into(), Box::pin(async { released.await.unwrap() })).await;
        let (begin_again, begun_again) = oneshot::channel();
        turns.run(ShardId(3), "stuck".into(), Box::pin(async { begin_again.send(()).unwrap() })).await;
        assert!(begun_again.await.is_err(), "one erasure never runs twice at once");
        let (finish, finished) = oneshot::channel();
        turns.run(ShardId(4), "other".into(), Box::pin(async { finish.send(()).unwrap() })).await;
        finished.await.unwrap();

        let now = Instant::now();
        let reported = |at| turns.overdue(at).pop().map(|(shard, _)| shard.0);
        assert_eq!([now, now + HOUR, now + HOUR, now + 2 * HOUR].map(reported), [None, Some(3), None, Some(3)]);
        release.send(()).unwrap();
        tokio::task::yield_now().await;
        assert!(turns.overdue(now + 3 * HOUR).is_empty());
    }
}
