//! Counts the activity of clients on this node. Every message is counted, so frequent events use atomic counters. Rare
//! ones use a lock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chat::errors::{CloseCode, ErrorCode};
use parking_lot::Mutex;
use storage::Durations;

#[derive(Debug, Default)]
pub(crate) struct ClientMetrics {
    requests: AtomicU64,
    deliveries: AtomicU64,
    resumes: AtomicU64,
    polling_connections: AtomicU64,
    local_polls: AtomicU64,
    forwarded_polls: AtomicU64,
    /// Time from a request that changes something to its ack.
    pub(crate) acks: Durations,
    /// Time from the proposal of a message to its delivery to this node's sessions.
    pub(crate) delivery: Durations,
    refusals: Mutex<BTreeMap<&'static str, u64>>,
    closes: Mutex<BTreeMap<u16, u64>>,
}

impl ClientMetrics {
    /// Adds the requests of a session, and the events that it received, since the last call.
    pub(crate) fn add(&self, requests: u64, deliveries: u64) {
        if requests > 0 {
            self.requests.fetch_add(requests, Ordering::Relaxed);
        }
        if deliveries > 0 {
            self.deliveries.fetch_add(deliveries, Ordering::Relaxed);
        }
    }

    pub(crate) fn acked(&self, took: Duration) {
        self.acks.add(took);
    }

    pub(crate) fn delivered(&self, since: Duration) {
        self.delivery.add(since);
    }

    pub(crate) fn resumed(&self) {
        self.resumes.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn refused(&self, code: ErrorCode) {
        *self.refusals.lock().entry(code.name()).or_default() += 1;
    }

    /// The node closed a connection.
    pub(crate) fn closed(&self, code: CloseCode) {
        *self.closes.lock().entry(code as u16).or_default() += 1;
    }

    pub(crate) fn set_polling_connections(&self, connections: usize) {
        self.polling_connections.store(connections as u64, Ordering::Relaxed);
    }

    /// Counts a request of long polling.
    pub(crate) fn polled(&self, is_forwarded: bool) {
        let counter = if is_forwarded { &self.forwarded_polls } else { &self.local_polls };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn polling_connections(&self) -> u64 {
        self.polling_connections.load(Ordering::Relaxed)
    }

    pub(crate) fn polling_requests(&self) -> [(&'static str, u64); 2] {
        [
            ("local", self.local_polls.load(Ordering::Relaxed)),
            ("forwarded", self.forwarded_polls.load(Ordering::Relaxed)),
        ]
    }

    pub(crate) fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    pub(crate) fn deliveries(&self) -> u64 {
        self.deliveries.load(Ordering::Relaxed)
    }

    pub(crate) fn resumes(&self) -> u64 {
        self.resumes.load(Ordering::Relaxed)
    }

    pub(crate) fn refusals(&self) -> BTreeMap<&'static str, u64> {
        self.refusals.lock().clone()
    }

    pub(crate) fn closes(&self) -> BTreeMap<u16, u64> {
        self.closes.lock().clone()
    }
}
