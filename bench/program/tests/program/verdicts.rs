//! A load that the cluster refuses or cannot keep up with breaks no guarantee.

use bench::summary::{MessageOutcomes, Summary};
use node_control::local::LocalCluster;

use super::{OneNode, bench_command, text};

/// Returns the report too.
fn run_unhealthy(node: &OneNode, load: &str) -> (Summary, MessageOutcomes, String) {
    let dir = tempfile::tempdir().unwrap();
    let words = load.split(' ').chain(["--target", &node.url, "--app-key", &node.app_key, "--warmup", "0s", "--out"]);
    let output = bench_command(words).arg(dir.path()).output().unwrap();
    let summary = Summary::read(dir.path()).unwrap();
    assert_eq!((output.status.code(), summary.checks.broken()), (Some(3), 0), "{output:?}");
    let outcomes = summary.counts.outcomes.unwrap();
    (summary, outcomes, text(&output.stdout))
}

#[test]
fn muted_sender_is_explained_and_each_message_counts_once() {
    let mut node = OneNode::start(false);
    node.spawned.kill(1).unwrap();
    let mut cluster = LocalCluster::open(&node.spawned.dir()).unwrap();
    cluster.use_setting("CAMPANILE_SECURITY__AUTOMATIC_PLAYBOOKS", "true");
    cluster.start(1).unwrap();
    let ready = cluster.wait_all_ready(std::time::Duration::from_secs(60));
    tokio::runtime::Runtime::new().unwrap().block_on(ready).unwrap();
    let (summary, outcomes, report) = run_unhealthy(&node, "private --pairs 1 --rate 100 --duration 10s");
    assert_eq!((outcomes.acked + outcomes.refused, outcomes.unanswered, outcomes.not_sent), (1_000, 0, 0));
    assert_eq!(summary.counts.errors, [("C1521 account_muted".to_owned(), outcomes.refused)].into());
    assert!(report.contains("automatic_playbooks") && report.contains("the run did not cause"), "{report}");
}

#[test]
fn load_beyond_the_capacity_loses_nothing() {
    let node = OneNode::start(false);
    let load = "group --groups 10 --members 10 --senders 2 --rate 200000 --duration 1s --drain 0s";
    let (summary, outcomes, report) = run_unhealthy(&node, load);
    assert_eq!(outcomes.acked + outcomes.refused + outcomes.unanswered + outcomes.not_sent, 200_000);
    assert!(summary.checks.histories_equal == Some(true) && report.contains("Lower --rate"), "{report}");
}
