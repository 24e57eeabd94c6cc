//! The types of `summary.json`. All other output of a run (terminal table, CSV, `.hdr`, `report.html`, `compare`) is
//! made from it. Every name of a number ends with its unit.
//!
//! A reader ignores unknown fields and rejects other schema versions. Fields may be added within a version (with
//! `serde(default)`), but never change their meaning. `docs/bench-summary.schema.json` describes the format for other
//! programs.

pub mod errors;
pub mod figures;
pub mod latency;
pub mod median;
#[cfg(test)]
pub(crate) mod sample;
#[cfg(test)]
mod schema_tests;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use latency::LatencySummary;

/// The version that this program writes and reads.
pub const SCHEMA_VERSION: u32 = 1;
/// File name of the summary in a run's directory.
pub const FILE_NAME: &str = "summary.json";

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    pub schema_version: u32,
    pub tool: Tool,
    /// Program and arguments, as they were given.
    pub command: Vec<String>,
    pub started_unix_ms: u64,
    pub machine: GeneratorMachine,
    pub system: SystemInfo,
    pub scenario: ScenarioInfo,
    pub window: MeasuredWindow,
    pub counts: WindowCounts,
    /// The events of the measured window, per second.
    pub rates: WindowRates,
    /// By name, see [`latency::NAMES`].
    pub latencies: BTreeMap<String, LatencySummary>,
    /// Empty if the load has only one.
    #[serde(default)]
    pub phases: Vec<PhaseFigures>,
    pub timeline: Vec<SummarySecond>,
    pub servers: Vec<ServerUsage>,
    pub cost: Cost,
    /// Only in the load `day`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub day: Option<DayCounts>,
    pub generator: Generator,
    pub checks: Checks,
    #[serde(default)]
    pub marks: Vec<SummaryMark>,
    #[serde(default)]
    pub slos: Vec<SloResult>,
    /// Figures of each run if there were several, otherwise empty. The rest of the summary then describes the run with
    /// the median rate of acks, while `checks` and `counts.errors` cover all runs.
    #[serde(default)]
    pub runs: Vec<RunFigures>,
    /// 0 passed, 1 an SLO missed, 3 the target unhealthy, 4 a promise broken, 130 interrupted.
    pub exit_code: u8,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tool {
    pub name: String,
    pub version: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratorMachine {
    pub cores: u32,
    pub memory_bytes: u64,
    pub kernel: String,
    pub cpu_model: String,
}

/// The system under test.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SystemInfo {
    pub name: String,
    pub version: String,
    pub nodes: u32,
    /// Clients connect over TLS.
    pub tls: bool,
    /// The guarantee that an ack gives in this configuration, in a sentence.
    pub promise: String,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ScenarioInfo {
    pub name: String,
    /// As given on the command line or in the file, defaults included. Runs with the same parameters are comparable.
    pub parameters: BTreeMap<String, Value>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct MeasuredWindow {
    /// Excluded from every figure.
    pub warmup_s: f64,
    pub measured_s: f64,
    /// From the last send until everything had arrived or timed out.
    pub drain_s: f64,
}

/// Counts of the measured window, except `errors`, which cover the whole run. Sends, acks and deliveries are those of
/// the messages that were due in the window, whenever they happened.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowCounts {
    /// Connections that logged in during the window.
    pub connections: u64,
    pub logins: u64,
    pub reconnects: u64,
    pub sent: u64,
    pub acked: u64,
    pub delivered: u64,
    /// The recipients of all acked messages, summed.
    pub expected_deliveries: u64,
    /// Reads of state and of history, in scenarios that have them.
    pub reads: u64,
    /// Open loop: the most messages that were due and not yet sent.
    pub backlog_peak: u64,
    /// By error code, or by the kind of failure (`disconnected`, `timeout`).
    pub errors: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcomes: Option<MessageOutcomes>,
}

/// The messages of the whole run, with its warm-up. Each one counts once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageOutcomes {
    pub acked: u64,
    pub refused: u64,
    /// These may exist.
    pub unanswered: u64,
    /// They were due, but still waited for earlier ones when the sending ended.
    pub not_sent: u64,
}

/// Counts of the measured window. Unlike times, they repeat from run to run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayCounts {
    /// The frames that clients have received, by type.
    pub frames: BTreeMap<String, u64>,
    /// Only with a spawned cluster and a single generator process.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nodes: Option<NodeCounters>,
}

/// Of all nodes together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeCounters {
    /// Each entry counts once, not once for each replica.
    pub log_entries: u64,
    /// With TLS, each write to a socket is one of these system calls. So is each write to a file.
    pub write_calls: u64,
    /// The times that a thread has gone to sleep. Threads that have ended are missing.
    pub wake_ups: u64,
    /// The growth of audit logs and their copies.
    pub audit_bytes: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct WindowRates {
    /// Open loop: the requested rate.
    pub intended_per_s: Option<f64>,
    pub sent_per_s: f64,
    pub acked_per_s: f64,
    pub delivered_per_s: f64,
    pub logins_per_s: f64,
}

/// The part of a phase that was measured.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PhaseFigures {
    pub name: String,
    pub measured_s: f64,
    /// Of the seconds that began in the phase.
    pub errors: u64,
    /// `ack` and `delivery` of the messages that were due in the phase, whenever they arrived.
    pub latencies: BTreeMap<String, LatencySummary>,
}

/// One second of the run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SummarySecond {
    /// 0 is the first second of the measured window; the warm-up has negative ones.
    pub second: i32,
    pub sent: u64,
    pub acked: u64,
    pub delivered: u64,
    pub logins: u64,
    pub errors: u64,
    pub connections: u64,
    /// `None` if nothing was acked or delivered in this second.
    pub ack_p50_ms: Option<f64>,
    pub ack_p99_ms: Option<f64>,
    pub delivery_p50_ms: Option<f64>,
    pub delivery_p99_ms: Option<f64>,
    /// In the order of `Summary::servers`.
    pub servers: Vec<ServerSecond>,
    /// All workers; 1 is one core.
    pub generator_cpu_share: f64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct ServerSecond {
    /// 1 is one core. `None` while the process is dead.
    pub cpu_share: Option<f64>,
    pub rss_bytes: Option<u64>,
}

/// A process of the system under test. It stays the same server after a restart.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerUsage {
    pub name: String,
    /// Used in the measured window.
    pub cpu_us: u64,
    pub rss_start_bytes: u64,
    pub rss_end_bytes: u64,
    pub rss_peak_bytes: u64,
}

/// Fields are `None` where they are unknown: running servers without `--admin`, scenarios without sends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Cost {
    /// All servers together.
    pub server_cpu_us_per_ack: Option<f64>,
    pub server_cpu_us_per_delivery: Option<f64>,
    pub generator_cpu_us_per_ack: Option<f64>,
    pub generator_cpu_us_per_delivery: Option<f64>,
    /// Growth of all servers' memory per connection, from no connections to all of them.
    pub rss_bytes_per_connection: Option<f64>,
    /// Growth of all servers' data on disk, per acked message.
    pub disk_bytes_per_message: Option<f64>,
    /// Bytes that all servers wrote to disk, per acked message: more than what remains there.
    #[serde(default)]
    pub written_bytes_per_ack: Option<f64>,
}

/// Resources that the load generator used.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Generator {
    pub processes: u32,
    /// Per worker thread over the measured window; 1 is one core.
    pub worker_cpu_shares: Vec<f64>,
    /// Delay of the event loops' timers.
    pub timer_lag_p99_ms: f64,
    pub timer_lag_max_ms: f64,
    pub bottleneck: bool,
    /// Explains `bottleneck`.
    pub verdict: String,
}

/// Violations of the service's promises, by kind.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checks {
    /// Acked, but missing at a member or in a history.
    pub lost: u64,
    /// Delivered to a member twice, or twice in a history.
    pub duplicated: u64,
    /// Delivered to a member out of order.
    pub reordered: u64,
    /// Delivered although never sent, with changed content, or to a user who is not a member.
    pub phantom: u64,
    /// Order numbers that a member never received.
    pub gaps: u64,
    /// Messages whose order number differs between two members, or from their ack.
    pub disagreed: u64,
    /// Other violations, such as invalid responses. Each has a note.
    pub other: u64,
    /// `None` if not compared.
    pub digests_equal: Option<bool>,
    pub histories_equal: Option<bool>,
    /// Details, and checks that the run leaves out by design.
    pub notes: Vec<String>,
    /// Checks that could not run, with the reason. A run that has any has not passed.
    #[serde(default)]
    pub not_run: Vec<String>,
}

impl Checks {
    pub fn broken(&self) -> u64 {
        let unequal = [self.digests_equal, self.histories_equal].into_iter().filter(|equal| *equal == Some(false));
        let counted = [self.lost, self.duplicated, self.reordered, self.phantom, self.gaps, self.disagreed, self.other];
        counted.iter().sum::<u64>() + unequal.count() as u64
    }
}

/// An event of the run, shown beside the curves.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SummaryMark {
    /// Seconds since the measured window began.
    pub at_s: f64,
    pub kind: MarkKind,
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MarkKind {
    Kill,
    Restart,
    LeaderChange,
    Phase,
    #[serde(other)]
    Other,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SloResult {
    /// As it was given.
    pub slo: String,
    /// In the figure's unit. `None` if the run has no such figure, which is a miss.
    pub value: Option<f64>,
    pub passed: bool,
}

/// One of several runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunFigures {
    pub started_unix_ms: u64,
    /// By the names of [`figures::Figure`].
    pub figures: BTreeMap<String, f64>,
}

#[derive(Debug, thiserror::Error)]
pub enum SummaryReadError {
    #[error("cannot read {path}")]
    File { path: PathBuf, source: std::io::Error },
    #[error("{path} is not a summary")]
    Format { path: PathBuf, source: serde_json::Error },
    #[error("{path} has schema version {found}; this program reads version {SCHEMA_VERSION}")]
    Version { path: PathBuf, found: u64 },
}

impl Summary {
    /// `path` is a summary or the directory of a run.
    pub fn read(path: &Path) -> Result<Self, SummaryReadError> {
        let path = if path.is_dir() { path.join(FILE_NAME) } else { path.to_owned() };
        let text =
            std::fs::read_to_string(&path).map_err(|source| SummaryReadError::File { path: path.clone(), source })?;
        Self::parse(&text, &path)
    }

    /// `path` is only used in errors.
    pub fn parse(text: &str, path: &Path) -> Result<Self, SummaryReadError> {
        #[derive(Deserialize)]
        struct Version {
            schema_version: u64,
        }
        let format = |source| SummaryReadError::Format { path: path.to_owned(), source };
        let Version { schema_version: found } = serde_json::from_str(text).map_err(format)?;
        if found != u64::from(SCHEMA_VERSION) {
            return Err(SummaryReadError::Version { path: path.to_owned(), found });
        }
        serde_json::from_str(text).map_err(format)
    }

    /// Divides a count of the measured window by the messages that were acked in it.
    pub fn per_message(&self, count: u64) -> Option<f64> {
        let acked = self.rates.acked_per_s * self.window.measured_s;
        (acked > 0.0).then(|| count as f64 / acked)
    }

    /// Records a failure that the load itself could not see.
    pub fn fail(&mut self, reason: &str) {
        self.checks.notes.insert(0, format!("FAILED: {reason}"));
        self.exit_code = self.exit_code.max(3);
    }

    pub fn to_json(&self) -> String {
        let text = serde_json::to_string_pretty(self).expect("all keys are text and all numbers finite or null");
        text + "\n"
    }
}
