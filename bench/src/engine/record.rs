//! Latencies of a worker: of the current second, and of the measured window.

use hdrhistogram::Histogram;

use crate::protocol::DriverRequest;

/// Longest latency recorded, in microseconds (ten minutes), with three significant digits.
const LONGEST_US: u64 = 600_000_000;

pub fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, LONGEST_US, 3).expect("the bounds are in order and three digits fit")
}

/// Latencies of the measured window.
#[derive(Debug, Clone)]
pub struct Latencies {
    /// From the due time to the ack.
    pub ack: Histogram<u64>,
    /// From the due time to the arrival at each member.
    pub delivery: Histogram<u64>,
    /// From the due time to the arrival at the last member.
    pub completion: Histogram<u64>,
    /// From TCP connect to ready.
    pub login: Histogram<u64>,
    /// From request to response: positions and lists.
    pub read: Histogram<u64>,
    /// From request to response: a page of history.
    pub history: Histogram<u64>,
    /// From the loss of a connection until it is ready again.
    pub reconnect: Histogram<u64>,
    /// Time without any acks after a kill.
    pub pause: Histogram<u64>,
}

impl Default for Latencies {
    fn default() -> Self {
        let [ack, delivery, completion, login, read, history, reconnect, pause] = std::array::from_fn(|_| histogram());
        Self { ack, delivery, completion, login, read, history, reconnect, pause }
    }
}

impl Latencies {
    /// With the names of a summary's latencies.
    pub fn named(&self) -> [(&'static str, &Histogram<u64>); 8] {
        [
            ("ack", &self.ack),
            ("delivery", &self.delivery),
            ("completion", &self.completion),
            ("login", &self.login),
            ("read", &self.read),
            ("history", &self.history),
            ("reconnect", &self.reconnect),
            ("pause", &self.pause),
        ]
    }

    fn named_mut(&mut self) -> [&mut Histogram<u64>; 8] {
        let Self { ack, delivery, completion, login, read, history, reconnect, pause } = self;
        [ack, delivery, completion, login, read, history, reconnect, pause]
    }

    pub fn add(&mut self, more: &Self) {
        for (sum, (_, more)) in self.named_mut().into_iter().zip(more.named()) {
            *sum += more;
        }
    }
}

/// Latencies of the messages that were due in one phase.
#[derive(Debug, Clone, Default)]
pub struct PhaseLatencies {
    pub ack: Option<Histogram<u64>>,
    pub delivery: Option<Histogram<u64>>,
}

pub(crate) fn merge(sum: &mut Option<Histogram<u64>>, more: Option<Histogram<u64>>) {
    match (sum.as_mut(), more) {
        (Some(sum), Some(more)) => *sum += more,
        (None, more) => *sum = more,
        (Some(_), None) => {}
    }
}

/// Counts messages that are due in the window, whenever they arrive, so that a system that stalls at the end does not
/// look better for it.
#[derive(Debug, Default)]
pub(crate) struct LatencyRecord {
    pub(crate) window: Latencies,
    /// The window's messages that were sent, and the recipients of those that were acked.
    pub(crate) sent: u64,
    pub(crate) expected_deliveries: u64,
    pub(crate) second_ack: Option<Histogram<u64>>,
    pub(crate) second_delivery: Option<Histogram<u64>>,
    /// With the time at which each begins. Empty if the load has only one.
    pub(crate) phases: Vec<(u64, PhaseLatencies)>,
    from_us: u64,
    until_us: u64,
}

impl LatencyRecord {
    pub(crate) fn measure(&mut self, from_us: u64, until_us: u64) {
        self.from_us = from_us;
        self.until_us = until_us;
    }

    fn counts(&self, due_us: u64) -> bool {
        (self.from_us..self.until_us).contains(&due_us)
    }

    fn phase(&mut self, due_us: u64) -> Option<&mut PhaseLatencies> {
        let begun = self.phases.partition_point(|(begin_us, _)| *begin_us <= due_us);
        self.phases[..begun].last_mut().map(|(_, phase)| phase)
    }

    pub(crate) fn send(&mut self, due_us: u64) {
        self.sent += u64::from(self.counts(due_us));
    }

    pub(crate) fn ack(&mut self, due_us: u64, now_us: u64, members: u32) {
        let latency_us = now_us.saturating_sub(due_us);
        self.second_ack.get_or_insert_with(histogram).saturating_record(latency_us);
        if self.counts(due_us) {
            self.expected_deliveries += u64::from(members);
            self.window.ack.saturating_record(latency_us);
            if let Some(phase) = self.phase(due_us) {
                phase.ack.get_or_insert_with(histogram).saturating_record(latency_us);
            }
        }
    }

    pub(crate) fn delivery(&mut self, due_us: u64, now_us: u64) {
        let latency_us = now_us.saturating_sub(due_us);
        self.second_delivery.get_or_insert_with(histogram).saturating_record(latency_us);
        if self.counts(due_us) {
            self.window.delivery.saturating_record(latency_us);
            if let Some(phase) = self.phase(due_us) {
                phase.delivery.get_or_insert_with(histogram).saturating_record(latency_us);
            }
        }
    }

    pub(crate) fn completion(&mut self, due_us: u64, now_us: u64) {
        if self.counts(due_us) {
            self.window.completion.saturating_record(now_us.saturating_sub(due_us));
        }
    }

    pub(crate) fn login(&mut self, began_us: u64, now_us: u64) {
        self.window.login.saturating_record(now_us.saturating_sub(began_us));
    }

    /// Records the response to a request other than a send. Returns whether that is a read.
    pub(crate) fn answer(&mut self, what: DriverRequest, asked_us: u64, now_us: u64) -> bool {
        use DriverRequest::{Conversations, History, Opening, Ping, Read, Typing};
        let counts = self.counts(asked_us);
        let histogram = match what {
            History { .. } => &mut self.window.history,
            Read { .. } | Conversations => &mut self.window.read,
            Ping | Typing { .. } | Opening { .. } => return false,
        };
        if counts {
            histogram.saturating_record(now_us.saturating_sub(asked_us));
        }
        true
    }

    pub(crate) fn reconnect(&mut self, lost_us: u64, now_us: u64) {
        self.window.reconnect.saturating_record(now_us.saturating_sub(lost_us));
    }
}
