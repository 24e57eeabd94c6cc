//! The logs of a stage's nodes, once these have ended.

use std::path::PathBuf;

use node_control::init::ClusterLayout;

/// A node logs this if a thread that people wait for would have waited for another node.
const WAITING_READ: &str = "waits_for_node";

/// Copies the logs into the directory that `TEST_LOGS` names, and fails the test if a node has met a waiting read.
pub(crate) struct NodeLogs {
    pub(crate) cluster_dir: PathBuf,
}

impl Drop for NodeLogs {
    #[expect(clippy::print_stdout, reason = "the runner shows this if the test fails")]
    fn drop(&mut self) {
        let layout = ClusterLayout::new(&self.cluster_dir);
        // A test that returns an error looks like any other from here, so the logs of all are kept.
        let kept = std::env::var_os("TEST_LOGS")
            .and_then(|dir| tempfile::Builder::new().prefix("stage-").tempdir_in(dir).ok());
        if let Some(kept) = kept.map(tempfile::TempDir::keep) {
            for node in layout.nodes() {
                // A node that was never started has no log.
                drop(std::fs::copy(layout.log(node), kept.join(format!("node-{node}.log"))));
            }
            println!("The logs of the nodes are in {}", kept.display());
        }
        if std::thread::panicking() {
            return;
        }
        for node in layout.nodes() {
            let log = std::fs::read(layout.log(node)).unwrap_or_default();
            let log = String::from_utf8_lossy(&log);
            let refused = log.lines().find(|line| line.contains(WAITING_READ));
            assert_eq!(refused, None, "a thread of node {node} that serves people would have waited for another node");
        }
    }
}
