//! The bench reports its measurements, also if the nodes or the output fail.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Lines};
use std::os::unix::fs::PermissionsExt;
use std::process::{Child, ChildStderr, Command, Output};
use std::time::Duration;

use bench::engine::{Load, Loop};
use bench::progress::Progress;
use bench::run::RunPlan;
use bench::run::campanile::{self, ClusterUnderTest};
use bench::run::summarize::summarize;
use bench::run::watch::{Conductor, ConductorContext, TimeFromWindow};
use bench::spawn::Spawned;
use bench::summary::{Summary, SystemInfo};
use bench::workload::Shape;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::{OneNode, assert_fails, bench_command, excerpt, text};

const SMALL_LOAD: &str = "group --groups 2 --members 3 --senders 1 --rate 20 --warmup 300ms";

fn small_load(more: &str) -> Command {
    bench_command(SMALL_LOAD.split(' ').chain(more.split(' ')))
}

struct RunningBench {
    child: Child,
    progress: Lines<BufReader<ChildStderr>>,
}

impl RunningBench {
    fn start(command: &mut Command, node: &OneNode) -> Self {
        let mut child = command.args(["--target", &node.url, "--app-key", &node.app_key]).spawn().unwrap();
        Self { progress: BufReader::new(child.stderr.take().unwrap()).lines(), child }
    }

    fn wait_for(&mut self, words: &str) {
        assert!(self.progress.any(|line| line.unwrap().contains(words)), "it ended before {words:?}");
    }

    fn interrupt(&mut self) {
        kill_process(Pid::from_child(&self.child), Signal::INT).unwrap();
        self.wait_for("interrupted");
    }

    /// Nobody reads the progress from here on.
    fn finish(self) -> Output {
        drop(self.progress);
        self.child.wait_with_output().unwrap()
    }
}

/// Kills the node at this second of the window, or else just before the checks.
struct NodeKiller<'a>(Option<&'a mut Spawned>, f64);

impl Conductor for NodeKiller<'_> {
    fn on_tick(&mut self, at: TimeFromWindow, _: &mut ConductorContext<'_>) {
        if at.0 >= self.1 {
            self.finish();
        }
    }

    fn finish(&mut self) {
        if let Some(spawned) = self.0.take() {
            spawned.kill(1).unwrap();
        }
    }
}

#[test]
fn a_lost_node_leaves_the_figures_and_is_neither_a_pass_nor_a_broken_promise() {
    for kill_at_s in [1.0, f64::INFINITY] {
        let mut node = OneNode::start(false);
        let options = node.spawned.target().unwrap();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let cluster = ClusterUnderTest { options, processes: Vec::new(), runtime, gate: || Ok(()) };
        let second = Duration::from_secs(1);
        let load = Load::steady(Some(Loop::Closed { window: 8 }), Duration::ZERO, 2 * second, second);
        let plan = RunPlan::new("group", Shape::groups(2, 10, 2), load);
        let killer = NodeKiller(Some(&mut node.spawned), kill_at_s);
        let (measured, ..) = campanile::run(&cluster, &plan, |_| Ok(killer), Progress::Silent).unwrap();
        let summary = summarize(&plan, SystemInfo::default(), 1, measured);
        let checks = &summary.checks;
        assert_eq!((summary.exit_code, checks.broken(), checks.histories_equal), (3, 0, None), "{checks:?}");
        assert!(summary.counts.sent > 0 && checks.not_run[0].contains("cannot connect to"), "{checks:?}");
    }
}

#[test]
fn ctrl_c_leaves_a_report_also_while_a_node_is_silent() {
    let node = OneNode::start(false);
    let out = tempfile::tempdir().unwrap();
    let mut running = RunningBench::start(small_load("--duration 1h --drain 1h --out").arg(out.path()), &node);
    running.wait_for("   0 s");
    node.spawned.freeze(1, true).unwrap();
    running.interrupt();
    running.interrupt();
    let output = running.finish();
    assert!(output.status.code() == Some(130) && text(&output.stdout).contains("NOT RUN"), "{output:?}");
    let summary = Summary::read(out.path()).unwrap();
    assert!(summary.counts.sent > 0 && summary.checks.not_run[0].ends_with("interrupted"), "{:?}", summary.checks);
    assert!(fs::read_to_string(out.path().join("report.html")).unwrap().contains("Not run:"));
}

#[test]
fn a_replay_that_loses_its_cluster_ends_with_a_report() {
    let mut node = OneNode::start(false);
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("log.txt"), "[00:00] <ann> early\n[09:00] <bob> late\n").unwrap();
    let mut command = bench_command(["replay", "log.txt", "--speed", "1", "--json", "report.json"]);
    let mut running = RunningBench::start(command.current_dir(&dir), &node);
    running.wait_for("acks 1/2");
    node.spawned.kill(1).unwrap();
    let output = running.finish();
    assert!(output.status.code() == Some(3) && text(&output.stdout).contains("NOT RUN"), "{output:?}");
    let report: Value = serde_json::from_slice(&fs::read(dir.path().join("report.json")).unwrap()).unwrap();
    assert!(report["acked"] == 1 && report["not_run"][1].as_str().unwrap().contains("histories"), "{report}");
}

#[test]
fn closed_pipes_cost_no_file_and_the_files_have_every_message_and_second() {
    let out = tempfile::tempdir().unwrap();
    let (_, closed) = std::io::pipe().unwrap();
    let mut command = small_load("--spawn 1 --shards 2 --duration 3s --drain 5m --workers 2 --out");
    command.arg(out.path()).env("RUST_LOG", "debug").stdout(closed.try_clone().unwrap()).stderr(closed);
    assert_eq!(command.status().unwrap().code(), Some(0));
    let Summary { counts, timeline, .. } = Summary::read(out.path()).unwrap();
    assert_eq!((counts.acked, counts.delivered, counts.expected_deliveries), (counts.sent, 180, 180));
    let csv = fs::read_to_string(out.path().join("timeline.csv")).unwrap();
    let seconds: Vec<_> = csv.lines().filter_map(|line| line.split(',').next()).take(5).collect();
    assert_eq!(seconds, ["second", "-1", "0", "1", "2"]);
    assert_eq!(timeline[0].servers.len(), 1);
}

#[test]
fn a_result_that_cannot_be_printed_is_an_error() {
    let out = tempfile::tempdir().unwrap();
    let load = format!("{SMALL_LOAD} --spawn 1 --shards 2 --duration 200ms --drain 5m --out .");
    // The later commands read the files of the first.
    for words in [&load, "report .", "compare . .", "sizing --online 10", "sizing --online 10 --json", "--help"] {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let output = bench_command(words.split(' ')).current_dir(&out).stdout(full).output().unwrap();
        assert_fails(&output, 2, "cannot write to standard output");
    }
}

#[test]
fn a_panic_in_the_log_of_a_node_fails_the_run_and_leaves_its_figures() {
    let dir = tempfile::tempdir().unwrap();
    let program = dir.path().join("campanile");
    let real = node_control::local::find_binary().unwrap();
    let script = format!("#!/bin/sh\necho \"thread 'a' panicked at a.rs:1:2:\nit broke\" >&2\nexec {real:?} \"$@\"\n");
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    fs::copy(excerpt(), dir.path().join("log.txt")).unwrap();
    let load = format!("{SMALL_LOAD} --shards 2 --duration 200ms --out .");
    let runs = [
        (load.as_str(), "throughput"),
        ("replay log.txt --shards 2", "replayed"),
        ("bans --shards 2 --rounds 1 --json", "\"rounds\":1"),
        ("soak --shards 2 --groups 1 --messages 10 --json", "\"samples\""),
        ("idle --shards 2 --settle 0s --duration 10ms", "of one core"),
    ];
    for (words, figures) in runs {
        let mut command = bench_command(words.split(' ').chain(["--spawn", "1"]));
        let output =
            command.current_dir(&dir).env("CAMPANILE_BIN", &program).env("TMPDIR", dir.path()).output().unwrap();
        let printed = text(&output.stdout);
        assert_eq!(output.status.code(), Some(3), "{output:?}");
        assert!(printed.contains(figures) && printed.contains("node 1 panicked"), "{output:?}");
    }
    let summary = Summary::read(dir.path()).unwrap();
    assert!(summary.exit_code == 3 && summary.checks.notes[0].contains("it broke"), "{:?}", summary.checks);
}
