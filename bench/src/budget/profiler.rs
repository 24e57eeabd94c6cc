//! Samples the call stacks of the nodes with `perf` during the measured window.

use std::fs;
use std::io;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use tempfile::TempDir;

use crate::run::RunError;
use crate::run::watch::{Conductor, ConductorContext, TimeFromWindow};
use crate::usage::{self, WatchedProcess};

/// Samples per second of CPU time. Odd, so that they do not keep step with timers.
const FREQUENCY: &str = "997";
/// The only thread that writes a node's write-ahead log. sled has threads of its own for its writes.
const WAL_THREAD: &str = "storage";

pub(super) struct Profile {
    /// The output of `perf script`.
    pub(super) stacks: String,
    /// The part of the written bytes that went to the write-ahead logs.
    pub(super) wal_share: f64,
}

#[derive(Debug, Clone, Copy, Default)]
struct WrittenSoFar {
    all: u64,
    wal: u64,
}

pub(super) struct Profiler {
    nodes: Vec<WatchedProcess>,
    window: Duration,
    dir: TempDir,
    recording: Option<io::Result<Child>>,
    at_begin: WrittenSoFar,
    at_end: Option<WrittenSoFar>,
}

impl Profiler {
    /// Fails at once if `perf` is missing or may not sample.
    pub(super) fn new(nodes: &[WatchedProcess], window: Duration) -> Result<Self, RunError> {
        let dir = tempfile::tempdir()?;
        check_perf(record(&dir).args(["--", "true"]).output())?;
        Ok(Self {
            nodes: nodes.to_vec(),
            window,
            dir,
            recording: None,
            at_begin: WrittenSoFar::default(),
            at_end: None,
        })
    }

    pub(super) fn into_profile(mut self) -> Result<Profile, RunError> {
        let recording = self.recording.take();
        let recording = recording.ok_or_else(|| RunError::Unhealthy("the load ended during its warm-up".to_owned()))?;
        check_perf(recording.and_then(Child::wait_with_output))?;
        let script = ["script", "--input", "perf.data", "--fields", "comm,ip,sym", "--no-inline"];
        let stacks = check_perf(Command::new("perf").current_dir(&self.dir).args(script).output())?;
        let at_end = self.at_end.unwrap_or_else(|| self.written());
        let all = at_end.all.saturating_sub(self.at_begin.all).max(1);
        Ok(Profile { stacks, wal_share: at_end.wal.saturating_sub(self.at_begin.wal) as f64 / all as f64 })
    }

    fn written(&self) -> WrittenSoFar {
        WrittenSoFar {
            all: self.nodes.iter().filter_map(|node| node.written_bytes().ok()).sum(),
            wal: self.nodes.iter().filter_map(|node| wal_bytes(node.pid)).sum(),
        }
    }
}

impl Conductor for Profiler {
    fn on_tick(&mut self, TimeFromWindow(at_s): TimeFromWindow, _: &mut ConductorContext<'_>) {
        let window_s = self.window.as_secs_f64();
        if at_s >= 0.0 && self.recording.is_none() {
            let pids: Vec<String> = self.nodes.iter().map(|node| node.pid.to_string()).collect();
            let arguments = ["--pid", &pids.join(","), "--", "sleep", &window_s.to_string()];
            self.recording = Some(record(&self.dir).args(arguments).spawn());
            self.at_begin = self.written();
        }
        if at_s >= window_s && self.at_end.is_none() {
            self.at_end = Some(self.written());
        }
    }
}

/// Samples by a timer, because virtual machines often have no counters of cycles.
fn record(dir: &TempDir) -> Command {
    let mut perf = Command::new("perf");
    perf.current_dir(dir).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    perf.args(["record", "--event", "cpu-clock", "--freq", FREQUENCY, "-g", "--output", "perf.data"]);
    // These would copy the program into the user's home directory, and wait for the kernel's own programs.
    perf.args(["--no-buildid", "--no-buildid-cache", "--no-bpf-event"]);
    perf
}

/// Returns what `perf` has printed.
fn check_perf(output: io::Result<Output>) -> Result<String, RunError> {
    let output = output.map_err(|error| {
        RunError::Usage(format!("cannot start perf (Debian: linux-perf), which --budget needs: {error}"))
    })?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(RunError::Usage(format!("perf failed ({}): {}", output.status, reason.trim())));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn wal_bytes(pid: u32) -> Option<u64> {
    let mut threads = fs::read_dir(format!("/proc/{pid}/task")).ok()?.flatten().map(|thread| thread.path());
    let thread =
        threads.find(|dir| fs::read_to_string(dir.join("comm")).is_ok_and(|name| name.trim() == WAL_THREAD))?;
    usage::parse_written_bytes(&fs::read_to_string(thread.join("io")).ok()?)
}
