//! CPU time and memory of servers, from /proc (proc(5)) or from their metrics.

use std::io;
use std::time::{Duration, Instant};

use node_control::client::AdminClient;
use tokio::runtime::Handle;

/// Length of a clock tick in /proc/PID/stat: there are 100 a second on every Linux that we run on.
const TICK_US: u64 = 10_000;

/// Attempts to read a process, and the pause between them.
const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(2);
/// A node whose metrics take longer has no sample in that second.
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// Resources used so far.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProcessUsage {
    pub cpu_us: u64,
    /// Resident memory now, and its peak.
    pub resident_bytes: u64,
    pub peak_bytes: u64,
    /// Stopped by a signal: the process serves no requests.
    pub stopped: bool,
    /// Bytes written to disk. `None` for another user's process.
    pub written_bytes: Option<u64>,
}

/// A process under test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WatchedProcess {
    pub name: String,
    pub pid: u32,
}

impl WatchedProcess {
    /// Retries, because a process that is just replacing itself has no memory figures. A node does so to compact its
    /// database.
    pub fn usage(&self) -> io::Result<ProcessUsage> {
        for _ in 1..ATTEMPTS {
            if let Ok(usage) = self.usage_now() {
                return Ok(usage);
            }
            std::thread::sleep(PAUSE);
        }
        self.usage_now()
    }

    /// Bytes written to disk so far.
    pub fn written_bytes(&self) -> io::Result<u64> {
        let counters = std::fs::read_to_string(format!("/proc/{}/io", self.pid))?;
        let bytes = parse_written_bytes(&counters);
        bytes.ok_or_else(|| io::Error::other(format!("/proc/{}/io has an unexpected format", self.pid)))
    }

    fn usage_now(&self) -> io::Result<ProcessUsage> {
        let read = |file: &str| std::fs::read_to_string(format!("/proc/{}/{file}", self.pid));
        let wrong = || io::Error::other(format!("/proc/{} has an unexpected format", self.pid));
        let cpu_us = cpu_us(&read("stat")?).ok_or_else(wrong)?;
        let status = read("status")?;
        let bytes = |name: &str| proc_field(&status, name).map(|kib| kib * 1_024);
        Ok(ProcessUsage {
            cpu_us,
            resident_bytes: bytes("VmRSS:").ok_or_else(wrong)?,
            peak_bytes: bytes("VmHWM:").ok_or_else(wrong)?,
            stopped: status.lines().any(|line| line.starts_with("State:\tT")),
            written_bytes: self.written_bytes().ok(),
        })
    }
}

/// A server whose usage can be read.
#[derive(Clone)]
pub enum Server {
    Local(WatchedProcess),
    /// Reading it blocks the thread.
    Remote {
        admin: AdminClient,
        runtime: Handle,
    },
}

impl Server {
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Local(process) => &process.name,
            Self::Remote { admin, .. } => admin.address(),
        }
    }

    pub(crate) fn usage(&self) -> io::Result<ProcessUsage> {
        let (admin, runtime) = match self {
            Self::Local(process) => return process.usage(),
            Self::Remote { admin, runtime } => (admin, runtime),
        };
        let page = runtime.block_on(async { tokio::time::timeout(METRICS_TIMEOUT, admin.metrics()).await })?;
        let page = page.map_err(io::Error::other)?;
        let value = |name: &str| {
            let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse::<f64>().ok());
            value.ok_or_else(|| io::Error::other(format!("the metrics lack {name}")))
        };
        let resident_bytes = value("process_resident_memory_bytes")? as u64;
        let cpu_us = (value("process_cpu_seconds_total")? * 1e6) as u64;
        Ok(ProcessUsage { cpu_us, resident_bytes, peak_bytes: resident_bytes, ..ProcessUsage::default() })
    }
}

/// Reads the file `io` of a process or a thread.
pub(crate) fn parse_written_bytes(counters: &str) -> Option<u64> {
    counters.lines().find_map(|line| line.strip_prefix("write_bytes: ")?.trim().parse().ok())
}

/// User and system time. The name in parentheses may contain any character.
fn cpu_us(stat: &str) -> Option<u64> {
    let (_, after_name) = stat.rsplit_once(')')?;
    let mut fields = after_name.split_whitespace().skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    Some((user + system) * TICK_US)
}

/// The number after `name` in a file of /proc with one field on each line.
pub(crate) fn proc_field(status: &str, name: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    line.split_whitespace().next()?.parse().ok()
}

/// Usage of a process over a period.
#[derive(Debug, Clone, PartialEq)]
pub struct UsageSpan {
    pub name: String,
    pub first: ProcessUsage,
    pub last: ProcessUsage,
    pub peak_resident_bytes: u64,
    /// Per second: the share of a core and the resident bytes. `None` while the process is dead.
    pub seconds: Vec<Option<(f64, u64)>>,
    /// Samples, one per second, in which the process was stopped.
    pub stopped: u32,
    /// CPU time of its earlier processes, if it was restarted.
    pub earlier_cpu_us: u64,
}

impl UsageSpan {
    pub fn cpu_us(&self) -> u64 {
        self.last.cpu_us.saturating_sub(self.first.cpu_us) + self.earlier_cpu_us
    }

    pub fn written_bytes(&self) -> Option<u64> {
        Some(self.last.written_bytes?.saturating_sub(self.first.written_bytes?))
    }
}

/// Samples processes while a load runs. A process that cannot be read (it was killed) keeps its last figures.
pub struct ProcessWatch {
    servers: Vec<Server>,
    spans: Vec<UsageSpan>,
    /// The last sample of each server, with its time.
    before: Vec<(ProcessUsage, Instant)>,
}

impl ProcessWatch {
    /// Watches no server if the metrics of one cannot be read, because the sums would be wrong.
    pub fn new(servers: &[Server], now: Instant) -> Self {
        let mut watch = Self { servers: Vec::new(), spans: Vec::new(), before: Vec::new() };
        for server in servers {
            let first = server.usage().ok().or(matches!(server, Server::Local(_)).then(ProcessUsage::default));
            let Some(first) = first else { return Self { servers: Vec::new(), spans: Vec::new(), ..watch } };
            watch.servers.push(server.clone());
            watch.before.push((first, now));
            watch.spans.push(UsageSpan {
                name: server.name().to_owned(),
                first,
                last: first,
                peak_resident_bytes: first.resident_bytes,
                seconds: Vec::new(),
                stopped: 0,
                earlier_cpu_us: 0,
            });
        }
        watch
    }

    /// Reads all servers at once, so that a slow one does not delay the samples of the others.
    fn sample(&self) -> Vec<Option<ProcessUsage>> {
        std::thread::scope(|scope| {
            let reads: Vec<_> = self.servers.iter().map(|server| scope.spawn(|| server.usage().ok())).collect();
            reads.into_iter().map(|read| read.join().ok().flatten()).collect()
        })
    }

    /// Starts the measured window.
    pub fn begin(&mut self) {
        for (usage, span) in self.sample().into_iter().zip(&mut self.spans) {
            span.first = usage.unwrap_or(span.last);
            span.last = span.first;
            span.earlier_cpu_us = 0;
        }
    }

    /// Samples all processes. Called once per second.
    pub fn second(&mut self, now: Instant) {
        for ((usage, span), before) in self.sample().into_iter().zip(&mut self.spans).zip(&mut self.before) {
            let Some(usage) = usage else {
                span.seconds.push(None);
                continue;
            };
            let (earlier, looked) = std::mem::replace(before, (usage, now));
            let elapsed_us = now.saturating_duration_since(looked).as_micros().max(1) as f64;
            let cpu_us = usage.cpu_us.saturating_sub(earlier.cpu_us) as f64;
            span.seconds.push(Some((cpu_us / elapsed_us, usage.resident_bytes)));
            // Only a new process has used less.
            if usage.cpu_us < span.last.cpu_us {
                span.earlier_cpu_us = span.cpu_us();
                span.first.cpu_us = 0;
            }
            span.last = usage;
            span.stopped += u32::from(usage.stopped);
            span.peak_resident_bytes = span.peak_resident_bytes.max(usage.resident_bytes);
        }
    }

    /// Continues with the new process after a restart.
    pub fn replace(&mut self, process: &WatchedProcess) {
        let Some(at) = self.spans.iter().position(|span| span.name == process.name) else { return };
        let span = &mut self.spans[at];
        // The usage of the old process stays counted.
        span.earlier_cpu_us = span.cpu_us();
        let written = span.written_bytes();
        let usage = process.usage().unwrap_or_default();
        span.first.cpu_us = usage.cpu_us;
        span.first.written_bytes = usage.written_bytes.zip(written).map(|(now, before)| now.saturating_sub(before));
        span.last = usage;
        self.before[at] = (usage, Instant::now());
        self.servers[at] = Server::Local(process.clone());
    }

    pub fn spans(self) -> Vec<UsageSpan> {
        self.spans
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_proc_are_read() {
        let stat = "42 (a) b) S 1 42 42 0 -1 4194304 100 0 0 0 150 50 0 0 20 0 9 0 1 1 1";
        assert_eq!(cpu_us(stat), Some(2_000_000));
        let status = "Name:\tx\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n";
        assert_eq!(
            (proc_field(status, "VmRSS:"), proc_field(status, "VmHWM:"), proc_field(status, "VmSwap:")),
            (Some(1_024), Some(2_048), None)
        );
        let own = WatchedProcess { name: "self".into(), pid: std::process::id() };
        let usage = own.usage().unwrap();
        assert!(usage.resident_bytes > 100_000 && usage.written_bytes.is_some());
    }
}
