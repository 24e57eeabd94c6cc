//! Results of the engine's workers, per second and in total.

use std::collections::BTreeMap;

use hdrhistogram::Histogram;

use super::interval::LoadCounters;
use super::record::{Latencies, PhaseLatencies, merge};
use crate::check::Broken;
use crate::protocol::MessageNumber;

/// One second of a worker, or of all.
#[derive(Debug, Clone, Default)]
pub struct LoadSecond {
    /// 0 is the first of the measured window.
    pub second: i64,
    pub counters: LoadCounters,
    pub ack: Option<Histogram<u64>>,
    pub delivery: Option<Histogram<u64>>,
    pub connections: u64,
    pub backlog: u64,
    /// CPU time of the worker thread.
    pub cpu_us: u64,
}

/// The result of a worker, or of all.
#[derive(Debug, Clone, Default)]
pub struct LoadOutcome {
    /// The counts of the measured window.
    pub counters: LoadCounters,
    /// Of the messages that were due in the window: those that were sent, and the recipients of the acked ones. Their
    /// acks and deliveries are counted in `latencies`.
    pub sent: u64,
    pub expected_deliveries: u64,
    /// In the whole run.
    pub total: LoadCounters,
    pub measured_us: u64,
    pub drain_us: u64,
    pub latencies: Latencies,
    /// Empty if the load has only one phase.
    pub phases: Vec<PhaseLatencies>,
    pub broken: Broken,
    pub violations: Vec<String>,
    pub errors: BTreeMap<String, u64>,
    /// Sends without an answer.
    pub unanswered: Vec<MessageNumber>,
    /// Sends that were refused and not repeated.
    pub refused: u64,
    /// Number of messages sent in each lane, without those.
    pub lanes: Vec<u32>,
    /// Received events that the run has not caused.
    pub foreign: u64,
    /// The group and order number of each event that is none of the run's messages.
    pub passed: Vec<(u32, u64)>,
    /// With habits: the frames of the measured window, by type.
    pub frames: BTreeMap<String, u64>,
    pub backlog_peak: u64,
    pub generator: Vec<WorkerLoad>,
    /// If requested, the time (of the engine's clock) and group of every ack.
    pub acks: Vec<(u64, u32)>,
}

/// Resources that a worker used in the measured window.
#[derive(Debug, Clone)]
pub struct WorkerLoad {
    pub cpu_us: u64,
    pub measured_us: u64,
    /// Delay of its timers.
    pub lag: Histogram<u64>,
}

impl LoadOutcome {
    pub(super) fn add(&mut self, more: Self) {
        self.counters.add(&more.counters);
        self.sent += more.sent;
        self.expected_deliveries += more.expected_deliveries;
        self.total.add(&more.total);
        self.measured_us = self.measured_us.max(more.measured_us);
        self.drain_us = self.drain_us.max(more.drain_us);
        self.latencies.add(&more.latencies);
        self.phases.resize_with(self.phases.len().max(more.phases.len()), PhaseLatencies::default);
        for (sum, more) in self.phases.iter_mut().zip(more.phases) {
            merge(&mut sum.ack, more.ack);
            merge(&mut sum.delivery, more.delivery);
        }
        self.broken.add(&more.broken);
        self.violations.extend(more.violations);
        for (error, count) in more.errors {
            *self.errors.entry(error).or_default() += count;
        }
        for (kind, count) in more.frames {
            *self.frames.entry(kind).or_default() += count;
        }
        self.refused += more.refused;
        self.foreign += more.foreign;
        self.passed.extend(more.passed);
        self.unanswered.extend(more.unanswered);
        if self.lanes.len() < more.lanes.len() {
            self.lanes.resize(more.lanes.len(), 0);
        }
        // A lane belongs to one worker; the others sent nothing in it.
        self.lanes.iter_mut().zip(more.lanes).for_each(|(lane, sent)| *lane += sent);
        self.backlog_peak += more.backlog_peak;
        self.generator.extend(more.generator);
        self.acks.extend(more.acks);
    }
}
