//! Nothing on a thread that people wait for waits for another node. A node that refuses such a read writes so into its log.

use std::path::PathBuf;

use node_control::init::ClusterLayout;

/// What the node calls it.
const EVENT: &str = "waits_for_node";

/// Fails the test once its nodes have ended, if one of them has met such a read.
pub(crate) struct WaitingReads {
    pub(crate) cluster_dir: PathBuf,
}

impl Drop for WaitingReads {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        let layout = ClusterLayout::new(&self.cluster_dir);
        for node in layout.nodes() {
            let log = std::fs::read(layout.log(node)).unwrap_or_default();
            let log = String::from_utf8_lossy(&log);
            let refused = log.lines().find(|line| line.contains(EVENT));
            assert_eq!(refused, None, "a thread of node {node} that serves people would have waited for another node");
        }
    }
}
