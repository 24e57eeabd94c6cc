//! The relayed messages that this node has seen in each shard. Pure apart from its locks.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::peer::message::RelayedMessage;

/// A subscriber has left a silent source and found another one within this time.
const KEPT_FOR: Duration = Duration::from_secs(4);
const KEPT_MAX: usize = 512;

pub(crate) struct Relays {
    /// Tells this process from an earlier one of the node.
    pub(crate) began_ms: u64,
    /// Indexed by shard id.
    shards: Vec<Mutex<ShardRelay>>,
}

#[derive(Default)]
pub(crate) struct ShardRelay {
    /// The number of each origin's last message.
    last: BTreeMap<NodeId, (u64, u64)>,
    /// For subscribers that come from another source. Each has the entry that was applied when it came.
    recent: VecDeque<(Instant, u64, RelayedMessage)>,
}

impl Relays {
    pub(crate) fn new(shards: u16, began_ms: u64) -> Self {
        Self { began_ms, shards: (0..=shards).map(|_| Mutex::default()).collect() }
    }

    /// Messages keep their order as long as they are passed on under this lock. It comes before that of the event stream.
    pub(crate) fn lock(&self, shard: ShardId) -> Option<MutexGuard<'_, ShardRelay>> {
        self.shards.get(usize::from(shard.0)).map(Mutex::lock)
    }

    pub(crate) fn expire(&self, now: Instant) {
        for shard in &self.shards {
            shard.lock().recent.retain(|(since, ..)| now - *since < KEPT_FOR);
        }
    }
}

impl ShardRelay {
    pub(crate) fn next_number(&self, origin: NodeId) -> u64 {
        self.last.get(&origin).map_or(0, |(_, number)| number + 1)
    }

    /// Returns false if the message or a later one of its origin has come another way.
    pub(crate) fn is_new(&self, relayed: &RelayedMessage) -> bool {
        let (began_ms, number) = relayed.number;
        self.last.get(&relayed.origin).is_none_or(|last| last.0 != began_ms || last.1 < number)
    }

    pub(crate) fn note(&mut self, relayed: &RelayedMessage) {
        self.last.insert(relayed.origin, relayed.number);
    }

    pub(crate) fn keep(&mut self, relayed: RelayedMessage, applied: u64, now: Instant) {
        if self.recent.len() == KEPT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back((now, applied, relayed));
    }

    pub(crate) fn recent(&self) -> impl Iterator<Item = (u64, &RelayedMessage)> {
        self.recent.iter().map(|(_, applied, relayed)| (*applied, relayed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_counts_once_and_is_kept_for_a_moment() {
        let shard = ShardId(1);
        let message = |origin, number| RelayedMessage {
            shard,
            key: 7,
            origin,
            number,
            told: Vec::new(),
            message: bytes::Bytes::new(),
        };
        let relays = Relays::new(1, 0);
        let arrivals = [(2, (9, 0)), (2, (9, 0)), (3, (9, 0)), (2, (9, 5)), (2, (9, 4)), (2, (8, 0))];
        let new = arrivals.map(|(origin, number)| {
            let mut relay = relays.lock(shard).unwrap();
            let relayed = message(origin, number);
            relay.is_new(&relayed).then(|| relay.note(&relayed)).is_some()
        });
        assert_eq!(
            new,
            [true, false, true, true, false, true],
            "the last one is after a restart with an earlier clock"
        );
        let now = Instant::now();
        (0..600).for_each(|number| relays.lock(shard).unwrap().keep(message(2, (9, number)), 0, now));
        assert_eq!(relays.lock(shard).unwrap().recent().count(), KEPT_MAX);
        relays.expire(now + KEPT_FOR);
        assert_eq!(relays.lock(shard).unwrap().recent().count(), 0);
    }
}
