//! A day of people who chat in groups: the author types, and those who are looking mark each message as read.

mod comparison;
mod costs;
mod habits;
mod idle;
mod people;

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, ensure};
use serde::Serialize;
use storage::audit::LogName;
use tokio::runtime::Handle;

pub use self::comparison::DayComparison;
use self::costs::NodeCounters;
pub use self::habits::DayClient;
pub use self::idle::{IdleConnections, run_idle};
use self::people::DayPeople;
use crate::engine::LoadConnector;
use crate::run::machine::bytes_below;
use crate::spawn::Spawned;
use crate::target::ClusterAccess;
use crate::unfinished;

/// After the first message, until reads come at their usual rate.
const WARMUP: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, Serialize)]
pub struct DayOptions {
    pub people: usize,
    pub members: usize,
    /// Messages a second, in all groups together.
    pub rate: f64,
    /// The share of members who are looking, from 0 to 1.
    pub looking: f64,
    /// The clients get the read positions of all members of a group.
    pub group_receipts: bool,
    pub client: DayClient,
    /// Logins a second, each on a second device that opens its group and leaves.
    pub logins: f64,
    #[serde(skip)]
    pub duration: Duration,
}

impl DayOptions {
    fn is_looking(&self, person: usize) -> bool {
        ((person % self.members) as f64) < self.looking * self.members as f64
    }
}

/// CPU is that of all nodes together, with what they need when idle.
#[derive(Debug, Clone, Serialize)]
pub struct DayFigures {
    #[serde(flatten)]
    pub options: DayOptions,
    pub messages: u64,
    pub cpu_ms_per_message: f64,
    /// 1 is one core.
    pub cpu_share: f64,
    /// Frames of all kinds that clients have received.
    pub frames_per_message: f64,
    pub frames_by_type: BTreeMap<String, f64>,
    pub log_entries_per_message: f64,
    /// System calls that write to a socket or a file.
    pub write_calls_per_message: f64,
    pub wake_ups_per_message: f64,
    pub ack_p50_ms: f64,
    pub ack_p99_ms: f64,
    pub read_ack_p99_ms: f64,
    /// The growth of audit logs and their copies, on the average node.
    pub audit_bytes_per_node: u64,
}

/// Blocks its thread. Fails unless each request is answered and each member gets each message once, in order.
pub fn run(cluster: &Spawned, options: DayOptions, runtime: &Handle) -> Result<DayFigures> {
    let target = cluster.target()?;
    let connector = LoadConnector::new(&target.urls, &target.ca_pem)?;
    let access = ClusterAccess::new(target)?;
    let mut people = DayPeople::gather(&connector, &access, options)?;
    people.chat(options.client.typing_time() + WARMUP)?;
    people.take_tally();
    let audit_before = audit_bytes_per_node(cluster);
    let before = NodeCounters::read(cluster, runtime)?;
    let begun = Instant::now();
    let chatted = people.chat(options.duration);
    let took = begun.elapsed();
    // A node that has ended has no usage.
    let used = NodeCounters::read(cluster, runtime).map(|after| after.since(before));
    let tally = people.take_tally();
    let total = |counter: fn(&NodeCounters) -> u64| used.as_ref().map_or(f64::NAN, |used| counter(used) as f64);
    let cpu_ms = total(|used| used.cpu_us) / 1e3;
    let messages = tally.messages as f64;
    let audit_bytes_per_node = audit_bytes_per_node(cluster).saturating_sub(audit_before);
    let ended =
        chatted.and_then(|()| people.finish()).and(used.as_ref().map(drop).map_err(|error| anyhow!("{error:#}")));
    ensure!(tally.messages > 0 || ended.is_err(), "no message was sent: choose a higher --rate or a longer --duration");
    let figures = DayFigures {
        options,
        messages: tally.messages,
        cpu_ms_per_message: cpu_ms / messages,
        cpu_share: cpu_ms / 1e3 / took.as_secs_f64(),
        frames_per_message: tally.frames.values().sum::<u64>() as f64 / messages,
        frames_by_type: tally.frames.iter().map(|(kind, count)| (kind.clone(), *count as f64 / messages)).collect(),
        log_entries_per_message: total(|used| used.log_entries) / messages,
        write_calls_per_message: total(|used| used.write_calls) / messages,
        wake_ups_per_message: total(|used| used.wake_ups) / messages,
        ack_p50_ms: tally.acks.ms(0.5),
        ack_p99_ms: tally.acks.ms(0.99),
        read_ack_p99_ms: tally.read_acks.ms(0.99),
        audit_bytes_per_node,
    };
    unfinished::keep(figures, ended)
}

fn audit_bytes_per_node(cluster: &Spawned) -> u64 {
    let nodes = cluster.processes().len() as u64;
    let data = (1..=nodes).map(|node| cluster.dir().join(format!("node-{node}/data")));
    // The journal does not grow for long.
    let own = data.clone().flat_map(|data| LogName::ALL.map(|log| data.join("audit").join(log.as_str())));
    own.chain(data.map(|data| data.join("audit-copies"))).map(|dir| bytes_below(&dir)).sum::<u64>() / nodes.max(1)
}

impl fmt::Display for DayFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DayOptions { people, members, rate, looking, .. } = self.options;
        let looking = 100.0 * looking;
        writeln!(f, "{people} people in groups of {members}, {looking:.0} % looking, {rate} messages a second")?;
        writeln!(f, "messages  {}", self.messages)?;
        writeln!(
            f,
            "CPU       {:.1} ms a message, {:.0} % of a core",
            self.cpu_ms_per_message,
            100.0 * self.cpu_share
        )?;
        let types: Vec<String> = self.frames_by_type.iter().map(|(kind, count)| format!("{kind} {count:.1}")).collect();
        writeln!(f, "frames    {:.0} a message: {}", self.frames_per_message, types.join(", "))?;
        writeln!(
            f,
            "nodes     {:.1} log entries, {:.0} write calls and {:.0} thread wake-ups a message",
            self.log_entries_per_message, self.write_calls_per_message, self.wake_ups_per_message
        )?;
        writeln!(f, "ack       p50 {:.1} ms, p99 {:.1} ms", self.ack_p50_ms, self.ack_p99_ms)?;
        writeln!(f, "read ack  p99 {:.1} ms", self.read_ack_p99_ms)?;
        write!(f, "audit     {} KiB more on each node", self.audit_bytes_per_node / 1_024)
    }
}
