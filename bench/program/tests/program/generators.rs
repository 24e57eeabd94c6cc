//! Loads from several generators and source addresses on a running cluster.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::Command;

use bench::summary::Summary;
use node_control::local::LocalCluster;
use rustix::process::{Pid, Signal, kill_process};

use super::{OneNode, assert_fails, bench_command, text};

const PROGRAM: &str = env!("CARGO_BIN_EXE_campanile-bench");

fn day(node: &OneNode, dir: &Path, more: &str) -> Command {
    let admin = LocalCluster::open(&node.spawned.dir()).unwrap().admin_url(1).unwrap();
    let mut command =
        bench_command("day --people 40 --members 5 --rate 20 --workers 1".split(' ').chain(more.split(' ')));
    command.args(["--target", &node.url, "--ca", &node.ca, "--app-key", &node.app_key, "--admin", &admin]);
    command.arg("--admin-token").arg(node.spawned.dir().join("admin.token")).args(["--out", "."]).current_dir(dir);
    for name in ["one", "other"] {
        command.arg("--generator").arg(format!("echo Welcome; echo $$ > {name}.pid; exec {PROGRAM}"));
    }
    command
}

fn pid(dir: &Path, name: &str) -> Pid {
    Pid::from_raw(std::fs::read_to_string(dir.join(format!("{name}.pid"))).unwrap().trim().parse().unwrap()).unwrap()
}

#[test]
fn two_generators_run_a_day_twice_with_one_report() {
    let node = OneNode::start(true);
    let dir = tempfile::tempdir().unwrap();
    let options = "--duration 2s --runs 2 --source 127.0.0.2 --source 127.0.0.3 --slo ack_p99<1us";
    let output = day(&node, dir.path(), options).output().unwrap();
    assert!(output.status.code() == Some(1) && text(&output.stdout).contains("a message: ack"), "{output:?}");
    let Summary { counts, generator, servers, runs, .. } = Summary::read(dir.path()).unwrap();
    assert_eq!((counts.connections, counts.acked, counts.delivered), (40, 40, 200));
    assert!(generator.processes == 2 && runs.len() == 2 && servers[0].cpu_us > 0, "{servers:?}");
}

#[test]
fn killed_generator_fails_the_run_and_ctrl_c_leaves_a_report() {
    let node = OneNode::start(true);
    for (is_killed, code) in [(true, 3), (false, 130)] {
        let dir = tempfile::tempdir().unwrap();
        let mut child = day(&node, dir.path(), "--duration 1h").spawn().unwrap();
        let mut progress = BufReader::new(child.stderr.take().unwrap()).lines();
        assert!(progress.any(|line| line.unwrap().contains(if is_killed { "are ready" } else { "measuring" })));
        match is_killed {
            true => kill_process(pid(dir.path(), "one"), Signal::KILL).unwrap(),
            false => kill_process(Pid::from_child(&child), Signal::INT).unwrap(),
        }
        let output = child.wait_with_output().unwrap();
        let checks = Summary::read(dir.path()).unwrap().checks;
        assert_eq!((output.status.code(), checks.not_run.len()), (Some(code), usize::from(is_killed)), "{output:?}");
        assert!(rustix::process::test_kill_process(pid(dir.path(), "other")).is_err(), "a generator is left");
    }
}

#[test]
fn wrong_generator_or_source_is_refused_before_the_load() {
    let node = OneNode::start(false);
    let other_version = r#"echo '{"Version":"0.0.1"}'; cat >&2 #"#;
    for (option, value, reason) in [
        ("--generator", other_version, "it has version 0.0.1"),
        ("--generator", "false", "it did not start"),
        ("--source", "192.0.2.77", "not an address of this machine"),
        ("--source", "::1", "--source ::1"),
    ] {
        let words = ["group", "--target", &node.url, "--app-key", &node.app_key, option, value];
        let output = bench_command(words).output().unwrap();
        assert_fails(&output, 2, reason);
        assert!(!text(&output.stderr).contains("PRIVATE KEY"));
    }
}
