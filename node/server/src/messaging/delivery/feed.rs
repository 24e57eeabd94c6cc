//! Passes applied events to the workers. It is called where entries are applied, so it never waits.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use chat::ids::ShardId;
use chat::limits;
use cluster::AppliedEvents;

use super::batch::EventBatch;
use super::message::{AppliedBatch, CheckOverflow};
use super::{DeliveryHandle, DeliveryWorker};

impl DeliveryHandle {
    pub(crate) fn on_applied(&self, shard: ShardId, applied: AppliedEvents) {
        self.rooms.on_applied(&applied.events);
        let recalls = self.recalls.add(shard, &applied.events);
        let workers = self.interest.workers_for(&applied.events);
        if workers == 0 {
            return;
        }
        let batch = Arc::new(EventBatch::new(applied, recalls));
        for worker in self.workers.read().iter().filter(|worker| worker.bit & workers != 0) {
            worker.enqueue(&batch);
        }
    }

    /// A snapshot replaced events of the shard, so they are missing here.
    pub(crate) fn on_gap(&self, shard: ShardId) {
        self.recalls.add_gap(shard);
        self.rooms.on_gap();
        for worker in self.workers.read().iter() {
            worker.shared.overflow.add_gap(shard);
            worker.wake();
        }
    }
}

impl DeliveryWorker {
    fn enqueue(&self, batch: &Arc<EventBatch>) {
        let queued = self.shared.queued_bytes.fetch_add(batch.bytes, Ordering::Relaxed) + batch.bytes;
        if queued <= limits::FANOUT_BYTES && self.actor.try_send(AppliedBatch(batch.clone())).is_ok() {
            return;
        }
        self.shared.queued_bytes.fetch_sub(batch.bytes, Ordering::Relaxed);
        self.shared.overflow.add(batch.events());
        self.wake();
    }

    fn wake(&self) {
        // If the mailbox is full, a later message in it checks the overflow.
        let _ = self.actor.try_send(CheckOverflow);
    }
}
