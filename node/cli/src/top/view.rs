//! Compares two snapshots, and describes the result in lines for a terminal or a script.

use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use cluster::DiskSpace;

use super::answers::NodeAnswers;
use super::look::TopSnapshot;
use super::metrics_page::MetricsPage;
use crate::shared::when::clock;

const ACKS: &str = "campanile_acknowledgement_seconds";
/// Windows of at least this width get more columns.
const WIDE: usize = 104;
/// A certificate that ends sooner causes a warning.
const CERTIFICATE_DAYS: f64 = 14.0;
const DAY_S: f64 = 86_400.0;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tone {
    Plain,
    Heading,
    Warning,
    Alarm,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ScreenLine {
    pub(super) tone: Tone,
    pub(super) text: String,
}

impl ScreenLine {
    fn new(tone: Tone, text: impl Into<String>) -> Self {
        Self { tone, text: text.into() }
    }
}

/// Two snapshots of the cluster.
pub(super) struct Change<'a> {
    pub(super) before: Option<&'a TopSnapshot>,
    pub(super) now: &'a TopSnapshot,
    /// Unix time in seconds.
    pub(super) now_s: u64,
}

/// One cell of the table.
struct TopCell {
    head: &'static str,
    width: usize,
    text: String,
}

impl Change<'_> {
    pub(super) fn lines(&self, width: usize) -> Vec<ScreenLine> {
        let mut lines = vec![ScreenLine::new(Tone::Plain, self.head()), ScreenLine::new(Tone::Plain, "")];
        lines.extend(self.table(width >= WIDE));
        lines.push(ScreenLine::new(Tone::Plain, ""));
        lines.extend(self.leaders(width));
        lines.push(ScreenLine::new(Tone::Plain, ""));
        let warnings = self.warnings();
        if warnings.is_empty() {
            lines.push(ScreenLine::new(Tone::Plain, "no warnings"));
        }
        lines.extend(warnings);
        lines
    }

    fn head(&self) -> String {
        let answer = self.now.nodes.len();
        let of = self.now.members.len();
        let mut parts = vec![format!("{answer} of {of} nodes answer")];
        if let Some(cluster) = self.now.nodes.first().map(|answers| &answers.status.cluster) {
            parts.insert(0, format!("cluster {}", cluster.cluster.get(..8).unwrap_or(&cluster.cluster)));
            parts.extend([format!("{} shards", cluster.shards.len()), format!("level {}", cluster.level)]);
        }
        parts.push(format!("{} UTC", clock(self.now_s * 1_000)));
        parts.join("   ")
    }

    fn table(&self, wide: bool) -> Vec<ScreenLine> {
        let shown = |cells: &[TopCell], pick: fn(&TopCell) -> String| {
            let columns = cells.iter().take(if wide { cells.len() } else { NARROW });
            columns.map(|cell| format!("{:>1$}", pick(cell), cell.width)).collect::<Vec<_>>().join(" ")
        };
        let total = self.total();
        let mut lines = vec![ScreenLine::new(Tone::Heading, shown(&total, |cell| cell.head.to_owned()))];
        let rows = self.now.members.iter().map(|node| self.row(*node));
        lines.extend(rows.map(|(tone, cells)| ScreenLine::new(tone, shown(&cells, |cell| cell.text.clone()))));
        if self.now.members.len() > 1 {
            lines.push(ScreenLine::new(Tone::Plain, shown(&total, |cell| cell.text.clone())));
        }
        lines
    }

    fn row(&self, node: NodeId) -> (Tone, Vec<TopCell>) {
        let Some(now) = self.now.node(node) else {
            return (Tone::Alarm, columns(node.to_string(), &Figures::default()));
        };
        let tone = if now.readiness.ready { Tone::Plain } else { Tone::Alarm };
        (tone, columns(node.to_string(), &self.figures(now)))
    }

    fn figures(&self, now: &NodeAnswers) -> Figures {
        let status = &now.status;
        let page = &now.page;
        let before = self.before.and_then(|before| Some((before.at, &before.node(status.cluster.node)?.page)));
        let passed = before.map_or(Duration::ZERO, |(at, _)| self.now.at.saturating_duration_since(at)).as_secs_f64();
        let rate = |name: &str| Some(page.growth(before?.1, name)? / passed).filter(|rate| rate.is_finite());
        let ms = |share| Some(page.quantile(before?.1, ACKS, share)? * 1e3);
        Figures {
            connections: Some(status.sessions as f64),
            sessions: page.value("campanile_sessions"),
            messages: rate(&format!("{ACKS}_count")),
            deliveries: rate("campanile_deliveries_total"),
            median_ms: ms(0.5),
            slow_ms: ms(0.99),
            cpu: rate("process_cpu_seconds_total").map(|share| share * 100.0),
            memory: page.value("process_resident_memory_bytes"),
            free: Some(status.storage.free_bytes as f64),
            leads: Some(status.leads() as f64),
            lag: Some(self.lag(now) as f64),
            data: Some(status.storage.bytes_on_disk as f64),
            queue: Some(status.storage.queued as f64),
            up_s: Some(status.uptime_ms as f64 / 1e3),
        }
    }

    /// The largest lag of the node's replicas behind the furthest ones.
    fn lag(&self, of: &NodeAnswers) -> u64 {
        let applied = |answers: &NodeAnswers, shard: ShardId| {
            answers
                .status
                .cluster
                .shards
                .iter()
                .find(|replica| replica.shard == shard)
                .map_or(0, |replica| replica.applied)
        };
        let lag = |shard: ShardId| {
            let furthest = self.now.nodes.iter().map(|answers| applied(answers, shard)).max().unwrap_or(0);
            furthest - applied(of, shard).min(furthest)
        };
        of.status
            .cluster
            .shards
            .iter()
            .filter(|replica| replica.held)
            .map(|replica| lag(replica.shard))
            .max()
            .unwrap_or(0)
    }

    /// Sums over all nodes, and latencies of all acknowledgements together.
    fn total(&self) -> Vec<TopCell> {
        let figures: Vec<Figures> = self.now.nodes.iter().map(|answers| self.figures(answers)).collect();
        let sum = |of: fn(&Figures) -> Option<f64>| figures.iter().filter_map(of).reduce(|sum, one| sum + one);
        // A restarted node counts from zero, so it is left out once.
        let both = self.now.nodes.iter().filter_map(|now| {
            let before = self.before?.node(now.status.cluster.node)?;
            (before.status.uptime_ms <= now.status.uptime_ms).then_some((&before.page, &now.page))
        });
        let (before, now): (Vec<&MetricsPage>, Vec<&MetricsPage>) = both.unzip();
        let before = MetricsPage::sum(&before);
        let now = MetricsPage::sum(&now);
        let ms = |share| now.quantile(&before, ACKS, share).map(|s| s * 1e3);
        let all = Figures {
            connections: sum(|one| one.connections),
            sessions: sum(|one| one.sessions),
            messages: sum(|one| one.messages),
            deliveries: sum(|one| one.deliveries),
            median_ms: ms(0.5),
            slow_ms: ms(0.99),
            cpu: sum(|one| one.cpu),
            memory: sum(|one| one.memory),
            leads: sum(|one| one.leads),
            data: sum(|one| one.data),
            queue: sum(|one| one.queue),
            ..Figures::default()
        };
        columns("all".to_owned(), &all)
    }

    /// `leaders  meta:1 1:2 2:3`, in as many lines as needed.
    fn leaders(&self, width: usize) -> Vec<ScreenLine> {
        let shards = self.now.nodes.first().map(|answers| answers.status.cluster.shards.as_slice()).unwrap_or_default();
        let mut lines = vec!["leaders".to_owned()];
        for replica in shards {
            let leader = replica.leader.map_or_else(|| "none".to_owned(), |node| node.to_string());
            let word = format!(" {}:{leader}", replica.shard);
            match lines.last_mut() {
                Some(line) if line.len() + word.len() <= width => line.push_str(&word),
                _ => lines.push(format!("       {word}")),
            }
        }
        lines.into_iter().map(|line| ScreenLine::new(Tone::Plain, line)).collect()
    }

    fn warnings(&self) -> Vec<ScreenLine> {
        let silent = self.now.members.iter().copied().filter(|node| self.now.node(*node).is_none());
        let mut alarms: Vec<String> = silent.map(|node| format!("node {node} does not answer")).collect();
        let mut warnings = Vec::new();
        for answers in &self.now.nodes {
            let node = answers.status.cluster.node;
            alarms.extend(answers.readiness.reasons.iter().map(|why| format!("node {node} is not ready: {why}")));
            warnings.extend(answers.readiness.warnings.iter().map(|why| format!("node {node}: {why}")));
            warnings.extend(self.node_warnings(answers).into_iter().map(|what| format!("node {node}: {what}")));
        }
        let incidents = self
            .now
            .nodes
            .iter()
            .map(|answers| answers.page.by_label("campanile_incidents").map(|(_, open)| open).sum::<f64>());
        let incidents = incidents.fold(0.0, f64::max);
        if incidents > 0.0 {
            warnings.push(format!("{incidents} open incident(s): campanile incident list"));
        }
        let toned = |tone| move |text| ScreenLine::new(tone, text);
        alarms.into_iter().map(toned(Tone::Alarm)).chain(warnings.into_iter().map(toned(Tone::Warning))).collect()
    }

    /// Warnings about a node that serves clients.
    fn node_warnings(&self, answers: &NodeAnswers) -> Vec<String> {
        let status = &answers.status;
        let page = &answers.page;
        let mut found = Vec::new();
        if status.storage.room == DiskSpace::Low {
            found.push("the disk is filling up".to_owned());
        }
        let damaged: u64 = status.cluster.shards.iter().map(|shard| shard.integrity.pending).sum();
        if damaged > 0 {
            found.push(format!("{damaged} damaged record(s) are being repaired"));
        }
        let ends = page.by_label("campanile_certificate_end_timestamp_seconds").map(|(_, ends_s)| ends_s);
        let days = ends.fold(f64::INFINITY, f64::min) / DAY_S - self.now_s as f64 / DAY_S;
        if days < CERTIFICATE_DAYS {
            found.push(format!("a certificate expires in {} day(s)", days.max(0.0).floor()));
        }
        let before = self.before.and_then(|before| before.node(status.cluster.node));
        // Errors that clients caused are not counted.
        let is_server_fault = |name: &str| {
            name == ErrorCode::Internal.name()
                || ErrorCode::ALL.iter().any(|code| code.retryable() && code.name() == name)
        };
        for (code, refused) in page.by_label("campanile_refusals_total").filter(|(code, _)| is_server_fault(code)) {
            let then = before.map(|before| before.page.by_label("campanile_refusals_total"));
            let then = then.map(|mut all| all.find(|(other, _)| *other == code).map_or(0.0, |(_, then)| then));
            let new = then.map_or(0.0, |then| refused - then);
            if new > 0.0 {
                found.push(format!("{new} request(s) refused: {code}"));
            }
        }
        found
    }
}

/// Figures of a node. `None` is shown as a dash.
#[derive(Debug, Default)]
struct Figures {
    connections: Option<f64>,
    sessions: Option<f64>,
    messages: Option<f64>,
    deliveries: Option<f64>,
    median_ms: Option<f64>,
    slow_ms: Option<f64>,
    cpu: Option<f64>,
    memory: Option<f64>,
    free: Option<f64>,
    leads: Option<f64>,
    lag: Option<f64>,
    data: Option<f64>,
    queue: Option<f64>,
    up_s: Option<f64>,
}

/// Number of columns that fit into 80 characters.
const NARROW: usize = 12;

fn columns(node: String, figures: &Figures) -> Vec<TopCell> {
    let shown = |value: Option<f64>, form: fn(f64) -> String| value.map_or_else(|| "-".to_owned(), form);
    let cells = [
        ("node", 4, node),
        ("conn", 6, shown(figures.connections, count)),
        ("sess", 6, shown(figures.sessions, count)),
        ("msg/s", 6, shown(figures.messages, count)),
        ("deliv/s", 7, shown(figures.deliveries, count)),
        ("p50 ms", 6, shown(figures.median_ms, fraction)),
        ("p99 ms", 6, shown(figures.slow_ms, fraction)),
        ("cpu%", 5, shown(figures.cpu, count)),
        ("mem", 5, shown(figures.memory, size)),
        ("free", 5, shown(figures.free, size)),
        ("leads", 5, shown(figures.leads, count)),
        ("lag", 5, shown(figures.lag, count)),
        ("data", 6, shown(figures.data, size)),
        ("queue", 6, shown(figures.queue, count)),
        ("up", 8, shown(figures.up_s, up)),
    ];
    cells.into_iter().map(|(head, width, text)| TopCell { head, width, text }).collect()
}

/// Formats a number in at most five characters.
fn count(value: f64) -> String {
    match value {
        small if small < 99_999.5 => format!("{small:.0}"),
        large if large < 9_999_500.0 => format!("{:.0}k", large / 1e3),
        huge => format!("{:.0}M", huge / 1e6),
    }
}

fn fraction(value: f64) -> String {
    if value < 99.95 { format!("{value:.1}") } else { format!("{value:.0}") }
}

/// `512M`, `1.2G`, `120G`.
fn size(bytes: f64) -> String {
    let units = [("T", 1_099_511_627_776.0), ("G", 1_073_741_824.0), ("M", 1_048_576.0)];
    let (unit, one) = units.into_iter().find(|(_, one)| bytes >= *one).unwrap_or(("K", 1_024.0));
    let value = bytes / one;
    if value < 9.95 && unit != "K" { format!("{value:.1}{unit}") } else { format!("{value:.0}{unit}") }
}

fn up(seconds: f64) -> String {
    match seconds as u64 {
        s @ 0..120 => format!("{s} s"),
        s @ 120..7_200 => format!("{} min", s / 60),
        s @ 7_200..172_800 => format!("{} h", s / 3_600),
        s => format!("{} d", s / 86_400),
    }
}

#[cfg(test)]
#[path = "view_tests.rs"]
mod tests;
