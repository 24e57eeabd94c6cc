//! Copies of shards between nodes. At any time one copy is sent and one is received, and the rate is limited, so that
//! clients notice nothing. The metadata shard is exempt: its copy is small, and a joining node waits for it.

use std::time::Duration;

use chat::ids::ShardId;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout};

use crate::pace::time_for;

/// Time that a copy waits for its turn before it is given up and tried again later. Its state stays frozen meanwhile.
const SLOT_TIMEOUT: Duration = Duration::from_secs(1);
/// An incoming copy that makes no progress for this long no longer blocks others.
const STALE_AFTER: Duration = Duration::from_secs(5);
/// Unused sending time that can be made up for.
const BURST: Duration = Duration::from_millis(100);
const AT_ONCE_MAX: usize = 1024 * 1024;

/// Limits the rate of copies. Times are relative to the start.
#[derive(Debug)]
struct Pace {
    bytes_per_s: u64,
    /// The time at which all bytes so far should have been sent at that rate.
    due: Duration,
}

impl Pace {
    /// Counts `bytes` as sent. Returns the time to wait before more may follow.
    fn sent(&mut self, at: Duration, bytes: u64) -> Duration {
        let from = self.due.max(at.saturating_sub(BURST));
        self.due = from.saturating_add(time_for(bytes, self.bytes_per_s));
        self.due.saturating_sub(at)
    }
}

/// The shard whose copy is being received, and the time of its last progress. Times are relative to the start.
#[derive(Debug, Default)]
struct IncomingCopy(Option<(ShardId, Duration)>);

impl IncomingCopy {
    /// Returns whether a copy of the shard may be received now. Copies of other shards are then refused until it is
    /// complete or makes no progress.
    fn admit(&mut self, shard: ShardId, at: Duration) -> bool {
        if self.0.is_some_and(|(other, heard)| other != shard && at < heard + STALE_AFTER) {
            return false;
        }
        self.0 = Some((shard, at));
        true
    }

    fn end(&mut self, shard: ShardId) {
        self.0.take_if(|(coming, _)| *coming == shard);
    }
}

/// The copies that a node sends and receives.
pub(crate) struct ShardCopies {
    began: Instant,
    send_slot: Semaphore,
    pace: Mutex<Pace>,
    incoming: Mutex<IncomingCopy>,
}

/// A copy that is being sent.
pub(crate) struct OutgoingCopy<'a> {
    /// `None` if the copy needs no turn.
    slot: Option<SemaphorePermit<'a>>,
    copies: &'a ShardCopies,
}

impl ShardCopies {
    pub(crate) fn new(bytes_per_s: u64) -> Self {
        Self {
            began: Instant::now(),
            send_slot: Semaphore::new(1),
            pace: Mutex::new(Pace { bytes_per_s, due: Duration::ZERO }),
            incoming: Mutex::default(),
        }
    }

    /// Starts to send a copy. Returns `None` if another one is in progress.
    pub(crate) async fn start_outgoing(&self, shard: ShardId) -> Option<OutgoingCopy<'_>> {
        let slot = match shard {
            ShardId::META => None,
            _ => Some(timeout(SLOT_TIMEOUT, self.send_slot.acquire()).await.ok()?.ok()?),
        };
        Some(OutgoingCopy { slot, copies: self })
    }

    /// Returns whether this node accepts a copy of the shard now.
    pub(crate) fn admit_incoming(&self, shard: ShardId) -> bool {
        shard == ShardId::META || self.incoming.lock().admit(shard, self.began.elapsed())
    }

    /// The copy is complete or was given up.
    pub(crate) fn finish_incoming(&self, shard: ShardId) {
        self.incoming.lock().end(shard);
    }
}

impl OutgoingCopy<'_> {
    /// The bytes to send for each round trip.
    pub(crate) fn bytes_at_once(&self) -> usize {
        let eighth = self.copies.pace.lock().bytes_per_s / 8;
        usize::try_from(eighth).map_or(AT_ONCE_MAX, |eighth| eighth.min(AT_ONCE_MAX))
    }

    /// Counts bytes as sent and returns when more may follow.
    pub(crate) async fn sent(&self, bytes: usize) {
        if self.slot.is_some() {
            let wait = self.copies.pace.lock().sent(self.copies.began.elapsed(), bytes as u64);
            sleep(wait).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn copies_take_the_time_that_their_bytes_have() {
        let mut pace = Pace { bytes_per_s: 1_000_000, due: Duration::ZERO };
        let mut at = Duration::ZERO;
        for _ in 0..100 {
            at += pace.sent(at, 50_000);
        }
        assert_eq!(at, 5_000 * MS);
        // A slow peer is only made up for within the limit.
        at += 60_000 * MS;
        let resumed = at;
        for _ in 0..100 {
            at += pace.sent(at, 50_000);
        }
        assert_eq!(at - resumed, 5_000 * MS - BURST);
    }

    #[test]
    fn one_copy_comes_in_at_a_time_and_one_that_stops_blocks_no_other() {
        let mut incoming = IncomingCopy::default();
        let second = Duration::from_secs(1);
        assert!(incoming.admit(ShardId(4), second) && incoming.admit(ShardId(4), 4 * second));
        assert!(!incoming.admit(ShardId(5), 5 * second));
        incoming.end(ShardId(5));
        assert!(!incoming.admit(ShardId(5), 8 * second), "only the copy in progress can end");
        assert!(incoming.admit(ShardId(5), 9 * second), "the other copy makes no progress");
        incoming.end(ShardId(5));
        assert!(incoming.admit(ShardId(4), 9 * second));
    }

    #[tokio::test]
    async fn one_copy_leaves_at_a_time_and_the_metadata_group_waits_for_none() {
        let copies = ShardCopies::new(10_000);
        let first = copies.start_outgoing(ShardId(1)).await.unwrap();
        assert!(copies.start_outgoing(ShardId(2)).await.is_none());
        let of_metadata = copies.start_outgoing(ShardId::META).await.unwrap();
        // At this rate, so many bytes take more than a day.
        assert!(of_metadata.sent(1 << 30).now_or_never().is_some());
        assert!(first.sent(1 << 30).now_or_never().is_none());
        drop(first);
        assert!(copies.start_outgoing(ShardId(2)).await.is_some());
    }
}
