//! The counts of a crowd, which generators report and the run judges. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The messages that a viewer received between two resets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct SeenSpan {
    /// 0 if the viewer found the room empty, and so must receive every message.
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) messages: u64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct CrowdTally {
    /// Present viewers by the index of their node, by their last message, and by the count of viewers that they show.
    pub(super) by_node: BTreeMap<usize, u64>,
    pub(super) by_last: BTreeMap<u64, u64>,
    pub(super) by_count: BTreeMap<u64, u64>,
    /// Spans, each with the number of its viewers.
    pub(super) spans: Vec<(SeenSpan, u64)>,
    pub(super) showing_insult: u64,
    /// Connections that began after the recall and received the insult.
    pub(super) insulted_newcomers: u64,
    /// Resets of viewers who were watching already.
    pub(super) gaps: u64,
    pub(super) deliveries: u64,
    pub(super) delivered_bytes: u64,
    /// Deliveries of the seller's offers, by their delay.
    pub(super) by_delay_ms: BTreeMap<u64, u64>,
    /// Lost connections and failed attempts, by their cause.
    pub(super) losses: BTreeMap<String, u64>,
}

impl CrowdTally {
    pub(super) fn add(&mut self, other: Self) {
        fn merge<K: Ord>(sum: &mut BTreeMap<K, u64>, more: BTreeMap<K, u64>) {
            more.into_iter().for_each(|(key, count)| *sum.entry(key).or_default() += count);
        }
        merge(&mut self.by_node, other.by_node);
        merge(&mut self.by_last, other.by_last);
        merge(&mut self.by_count, other.by_count);
        merge(&mut self.by_delay_ms, other.by_delay_ms);
        merge(&mut self.losses, other.losses);
        self.spans.extend(other.spans);
        self.showing_insult += other.showing_insult;
        self.insulted_newcomers += other.insulted_newcomers;
        self.gaps += other.gaps;
        self.deliveries += other.deliveries;
        self.delivered_bytes += other.delivered_bytes;
    }

    /// Present viewers who have this message or a later one.
    pub(super) fn reached(&self, seq: u64) -> u64 {
        self.by_last.range(seq..).map(|(_, viewers)| viewers).sum()
    }

    /// Deliveries that are missing or out of order without a reset, or whose message has no ack.
    pub(super) fn wrong(&self, acked: &BTreeSet<u64>) -> u64 {
        let wrong = |span: &SeenSpan| (acked.range(span.first..=span.last).count() as u64).abs_diff(span.messages);
        self.spans.iter().map(|(span, viewers)| wrong(span) * viewers).sum()
    }

    /// The delay within which this many offers were delivered. It is infinite if viewers skipped too many.
    pub(super) fn delay_ms(&self, deliveries: f64) -> f64 {
        let mut sum = 0;
        let found = self.by_delay_ms.iter().find(|(_, count)| {
            sum += **count;
            sum as f64 >= deliveries
        });
        found.map_or(f64::INFINITY, |(delay_ms, _)| *delay_ms as f64)
    }
}
