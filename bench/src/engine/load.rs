//! Loads for the engine, phase by phase, and the setup of its workers.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::connector::LoadConnector;
use crate::habits::Habits;
use crate::workload::{Loop, Shape};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LoadPhase {
    /// Offset from the beginning of the measured window. The first phase begins with the warm-up.
    pub begin: Duration,
    /// `None` if no messages are sent.
    pub pace: Option<Loop>,
    /// The change of an open loop's rate in each second. It does not change during the warm-up.
    pub ramp: f64,
    /// Requests per second over all users: for positions and lists, and for pages of history.
    pub reads_per_s: f64,
    pub history_per_s: f64,
    /// Users per second who close the app and open it again.
    pub relogins_per_s: f64,
    /// Users below this number stay connected.
    pub relogins_from: u32,
    /// The share of all connections to cut when the phase begins.
    pub cut: f64,
}

impl LoadPhase {
    /// A phase that only sends.
    pub fn of(pace: Option<Loop>) -> Self {
        Self {
            begin: Duration::ZERO,
            pace,
            ramp: 0.0,
            reads_per_s: 0.0,
            history_per_s: 0.0,
            relogins_per_s: 0.0,
            relogins_from: 0,
            cut: 0.0,
        }
    }
}

/// A load, from its beginning to the last delivery.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Load {
    pub phases: Vec<LoadPhase>,
    /// Not measured.
    pub warmup: Duration,
    pub measured: Duration,
    /// Time after the window in which waiting and refused messages are still sent. The load ends once nothing has arrived
    /// for as long.
    pub drain: Duration,
    /// The rate at which the remaining users log in, from the beginning of the measured window.
    pub logins_per_s: Option<f64>,
    /// Records the time and group of every ack.
    pub log_acks: bool,
}

impl Load {
    /// One phase of sends.
    pub fn steady(pace: Option<Loop>, warmup: Duration, measured: Duration, drain: Duration) -> Self {
        Self { phases: vec![LoadPhase::of(pace)], warmup, measured, drain, logins_per_s: None, log_acks: false }
    }

    /// The length of the timeline's first second, which is cut so that one begins with the measured window.
    pub(crate) fn first_second(&self) -> Duration {
        match self.warmup.subsec_micros() {
            0 => Duration::from_secs(1),
            rest_us => Duration::from_micros(rest_us.into()),
        }
    }

    /// The requested rate, if all phases are open loops with the same one.
    pub fn rate(&self) -> Option<f64> {
        let rate = |phase: &LoadPhase| match phase.pace {
            Some(Loop::Open { per_second }) if phase.ramp == 0.0 => Some(per_second),
            _ => None,
        };
        let first = rate(self.phases.first()?)?;
        self.phases.iter().all(|phase| rate(phase) == Some(first)).then_some(first)
    }
}

/// Configuration of all workers.
pub struct Setup {
    pub shape: Shape,
    pub connector: LoadConnector,
    /// Bytes of a message's text.
    pub payload: usize,
    pub workers: usize,
    /// Concurrent logins, over all workers.
    pub logins: usize,
    /// Users below this number log in before the load begins.
    pub first: u32,
    pub habits: Option<Habits>,
}
