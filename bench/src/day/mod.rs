//! A day of people who chat in groups: the author types, and those who are looking mark each message as read.

mod comparison;
mod idle;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;

pub use self::comparison::DayComparison;
pub use self::idle::{EmptyCluster, IdleConnections};
use crate::engine::{Load, Loop};
use crate::habits::Habits;
use crate::summary::{NodeCounters, Summary};
use crate::workload::Shape;

/// After the first message, until reads come at their usual rate.
const WARMUP: Duration = Duration::from_secs(3);
const DRAIN: Duration = Duration::from_secs(30);
/// The length of a short sentence.
pub const PAYLOAD: usize = 39;

#[derive(Debug, Clone, Copy, Serialize)]
pub struct DayOptions {
    pub people: u32,
    /// Messages a second, in all groups together.
    pub rate: f64,
    #[serde(flatten)]
    pub habits: Habits,
    /// People a second who close the app and open it again.
    pub logins: f64,
    #[serde(skip)]
    pub duration: Duration,
}

impl DayOptions {
    pub fn shape(&self) -> Shape {
        Shape::groups(self.people / self.habits.members, self.habits.members, self.habits.members)
    }

    /// Without messages, the cluster gets as long to settle as it is measured.
    pub fn load(&self) -> Load {
        let pace = (self.rate > 0.0).then_some(Loop::Open { per_second: self.rate });
        let warmup = if pace.is_some() { self.habits.client.typing_time() + WARMUP } else { self.duration };
        let mut load = Load::steady(pace, warmup, self.duration, DRAIN);
        load.phases[0].relogins_per_s = self.logins;
        load
    }
}

/// The output of `day --json`. CPU is that of all nodes together, with what they need when idle. Figures that were not
/// measured are `None`.
#[derive(Debug, Clone, Serialize)]
pub struct DayFigures {
    #[serde(flatten)]
    pub options: DayOptions,
    pub messages: u64,
    pub cpu_ms_per_message: Option<f64>,
    /// 1 is one core.
    pub cpu_share: Option<f64>,
    /// Frames of all kinds that clients have received.
    pub frames_per_message: Option<f64>,
    pub frames_by_type: BTreeMap<String, Option<f64>>,
    pub log_entries_per_message: Option<f64>,
    pub write_calls_per_message: Option<f64>,
    pub wake_ups_per_message: Option<f64>,
    pub ack_p50_ms: f64,
    pub ack_p99_ms: f64,
    pub read_ack_p99_ms: f64,
    /// The growth of audit logs and their copies, on the average node.
    pub audit_bytes_per_node: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

impl DayFigures {
    pub fn of(options: DayOptions, summary: &Summary) -> Self {
        let day = summary.day.clone().unwrap_or_default();
        let of_nodes = |counter: fn(NodeCounters) -> u64| summary.per_message(counter(day.nodes?));
        let ms = |name| summary.figure(name).unwrap_or(0.0);
        Self {
            options,
            messages: summary.counts.acked,
            cpu_ms_per_message: summary.figure("server_cpu_per_ack").map(|us| us / 1e3),
            cpu_share: summary.figure("server_cpu"),
            frames_per_message: summary.figure("frames_per_ack"),
            frames_by_type: day
                .frames
                .iter()
                .map(|(kind, count)| (kind.clone(), summary.per_message(*count)))
                .collect(),
            log_entries_per_message: of_nodes(|nodes| nodes.log_entries),
            write_calls_per_message: of_nodes(|nodes| nodes.write_calls),
            wake_ups_per_message: of_nodes(|nodes| nodes.wake_ups),
            ack_p50_ms: ms("ack_p50"),
            ack_p99_ms: ms("ack_p99"),
            read_ack_p99_ms: ms("read_p99"),
            audit_bytes_per_node: day.nodes.map(|nodes| nodes.audit_bytes / u64::from(summary.system.nodes)),
            failure: failure(summary),
        }
    }
}

/// The reasons why the figures of a run do not count, if there are any.
pub fn failure(summary: &Summary) -> Option<String> {
    let errors = summary.counts.errors.iter().map(|(error, count)| format!("{count} {error}"));
    let reasons = summary.checks.notes.iter().chain(&summary.checks.not_run).cloned().chain(errors);
    let verdict = crate::report::terminal::verdict(summary).to_owned();
    (summary.exit_code > 1).then(|| [verdict].into_iter().chain(reasons).collect::<Vec<_>>().join("; "))
}
