//! Progress of a worker's load.

use crate::engine::interval::LoadCounters;
use crate::engine::load::{Load, LoadPhase};
use crate::engine::pacing::Pacing;

/// Counters and CPU time at one moment.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LoadSnapshot {
    pub(super) at_us: u64,
    pub(super) counters: LoadCounters,
    pub(super) cpu_us: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd)]
pub(super) enum LoadStage {
    Waiting,
    WarmUp,
    Measuring,
    Draining,
    Ended,
}

/// Schedules of a phase.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Paces {
    pub(super) sends: Option<Pacing>,
    pub(super) reads: Option<Pacing>,
    pub(super) history: Option<Pacing>,
    pub(super) relogins: Option<Pacing>,
    pub(super) relogins_from: u32,
}

impl Paces {
    fn next_us(&self) -> Option<u64> {
        let all = [self.sends, self.reads, self.history, self.relogins];
        all.into_iter().flatten().map(|pacing| pacing.next_us()).min()
    }
}

pub(super) struct RunningLoad {
    pub(super) load: Load,
    pub(super) stage: LoadStage,
    pub(super) begin_us: u64,
    pub(super) from_us: u64,
    pub(super) until_us: u64,
    pub(super) lanes: Vec<u32>,
    /// Number of phases that have begun.
    pub(super) begun: usize,
    pub(super) paces: Paces,
    pub(super) logins: Option<Pacing>,
    /// Users who log in during the load, the last one first.
    pub(super) late: Vec<u32>,
    pub(super) from: LoadSnapshot,
    pub(super) until: LoadSnapshot,
    pub(super) second: LoadSnapshot,
    pub(super) next_second_us: u64,
    pub(super) backlog_peak: u64,
    pub(super) drained_us: u64,
    /// While draining: the number of answers and deliveries, and the time of the last one.
    pub(super) arrivals: u64,
    pub(super) arrived_us: u64,
    /// After a silence: the number of pings without an answer, and since when.
    pub(super) probe: Option<(usize, u64)>,
}

impl RunningLoad {
    /// The next moment at which something is due.
    pub(super) fn next_us(&self) -> Option<u64> {
        match self.stage {
            LoadStage::Waiting => Some(self.begin_us),
            LoadStage::WarmUp | LoadStage::Measuring => {
                let phase = self.load.phases.get(self.begun).map(|phase| self.phase_us(phase));
                let logins = self.logins.as_ref().filter(|_| !self.late.is_empty()).map(Pacing::next_us);
                [phase, self.paces.next_us(), logins].into_iter().flatten().min()
            }
            LoadStage::Draining | LoadStage::Ended => None,
        }
    }

    pub(super) fn phase_us(&self, phase: &LoadPhase) -> u64 {
        if self.begun == 0 { self.begin_us } else { self.from_us + phase.begin.as_micros() as u64 }
    }
}
