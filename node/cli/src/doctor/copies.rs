//! Checks the copies of files and nodes that cannot leave, from what the running node knows about the whole cluster.

use cluster::PeerStatus;
use node_control::files::ClusterFiles;

use super::finding::Finding;
use crate::shared::copies::files_missing;

const COPIES: &str = "copies";
const PEERS: &str = "other nodes";

pub(super) fn judge_files(files: &ClusterFiles, config: &str) -> Finding {
    match files_missing(files) {
        Some(missing) => {
            let next = format!("campanile cluster status --config {config} --wait shows what is missing");
            Finding::warning(COPIES, missing, next)
        }
        None => Finding::ok(COPIES, format!("all {} files have their copies", files.files)),
    }
}

/// Nodes that are leaving but not reached cannot hand over their data.
pub(super) fn judge_leaving(peers: &[PeerStatus], config: &str) -> Vec<Finding> {
    let lost = peers.iter().filter(|peer| peer.state == "leaving" && !peer.connected);
    let finding = |peer: &PeerStatus| {
        let next = format!(
            "start it, or check what would be lost with it: campanile node remove {} --config {config}",
            peer.node
        );
        Finding::warning(PEERS, format!("node {} is leaving, but is unreachable", peer.node), next)
    };
    lost.map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;

    #[test]
    fn files_without_copies_are_a_warning() {
        let files = |lacking, known| ClusterFiles { files: 20, lacking, known, silent: Vec::new() };
        assert_eq!(judge_files(&files(0, true), "c").severity, Severity::Ok);
        assert_eq!(judge_files(&files(8, true), "c").found, "8 files lack a copy, of 20");
        assert_eq!(judge_files(&files(0, false), "c").severity, Severity::Warning);
    }

    #[test]
    fn a_lost_node_that_cannot_leave_is_named() {
        let peer =
            |node, state: &str, connected| PeerStatus { node, connected, state: state.into(), ..PeerStatus::default() };
        let peers =
            [peer(1, "active", true), peer(2, "leaving", true), peer(3, "leaving", false), peer(4, "active", false)];
        let found: Vec<String> = judge_leaving(&peers, "c").into_iter().map(|finding| finding.found).collect();
        assert_eq!(found, ["node 3 is leaving, but is unreachable"]);
    }
}
