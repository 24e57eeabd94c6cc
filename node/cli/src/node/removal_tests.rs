//! Questions and output when an operator removes a node.

use std::path::PathBuf;

use clap::Parser;
use cluster::{Integrity, PeerStatus, ShardStatus};
use node_control::files::LeavingFiles;

use super::*;
use crate::command_line::tree::{Cli, CliCommand};
use crate::node::args::NodeCommand;

fn args(more: &[&str]) -> NodeRemoveArgs {
    let words = ["campanile", "node", "remove", "3", "--dir", "chat"].iter().chain(more);
    match Cli::try_parse_from(words).unwrap().command {
        CliCommand::Node(NodeCommand::Remove(args)) => args,
        other => panic!("{other:?}"),
    }
}

fn leaving(reached: bool, only_there: Option<u64>) -> LeavingNode {
    let files = LeavingFiles { total: 20, left: only_there.unwrap_or(0), known: reached, reached, only_there };
    LeavingNode { files, loss_accepted: false }
}

/// Nodes 3 and 4 are not reached.
fn cluster(voters: &[&[NodeId]]) -> ClusterStatus {
    let peer = |node| PeerStatus { node, connected: node < 3, state: "active".into(), ..PeerStatus::default() };
    let shard = |(shard, voters): (u16, &&[NodeId])| ShardStatus {
        shard: ShardId(shard),
        leader: Some(1),
        takes_writes: true,
        held: true,
        voters: voters.to_vec(),
        learners: Vec::new(),
        preferred: None,
        term: 1,
        last: 1,
        applied: 1,
        failed: None,
        diverged: None,
        integrity: Integrity::default(),
        purged: 0,
        snapshots: 0,
        lag: Vec::new(),
    };
    ClusterStatus {
        recovery: None,
        cluster: "c".into(),
        node: 1,
        level: 5,
        supported: 5,
        copies: 3,
        peers: (1..=4).map(peer).collect(),
        shards: (0..).zip(voters).map(shard).collect(),
        scrub: Default::default(),
        clock: Default::default(),
    }
}

#[test]
fn nothing_is_lost_unasked() {
    let nothing = Loss::of(&leaving(false, Some(0)));
    assert_eq!((Loss::of(&leaving(true, Some(8))), &nothing), (Loss::Nothing, &Loss::Nothing));
    // Scripts that remove a dead node continue if nothing is lost.
    assert_eq!(consent(&args(&["--yes"]), &nothing), Consent::Given);
    for loss in [Loss::of(&leaving(false, Some(8))), Loss::of(&leaving(false, None))] {
        assert_eq!(consent(&args(&["--yes"]), &loss), Consent::Missing);
        assert_eq!(consent(&args(&["--yes", "--accept-loss"]), &loss), Consent::Given);
        let typed = |more: &[&str]| match consent(&args(more), &loss) {
            Consent::Ask { answer, .. } => answer,
            other => panic!("{other:?}"),
        };
        assert_eq!((typed(&[]), typed(&["--accept-loss"])), (ACCEPTED.to_owned(), "3".to_owned()));
    }
}

#[test]
fn a_refusal_says_what_is_lost_and_names_the_flag() {
    let status = cluster(&[&[1, 2, 3], &[1, 2, 3], &[1, 3, 4]]);
    let refused = ensure_consent(&args(&["--yes"]), &Loss::Files(8), &status).unwrap_err();
    let expected = "\
error[C2004]: nothing was changed: files may be lost with node 3
  8 files are on no other node
  most voters of shard 2 are unreachable
  if node 3 can be started, start it first: then it hands over everything
next: campanile node remove 3 --dir chat --yes --accept-loss removes it anyway";
    assert_eq!((refused.to_string().as_str(), refused.exit), (expected, Exit::Refused));
}

#[test]
fn progress_says_how_far_it_is_and_what_it_waits_for() {
    let status = cluster(&[&[1, 2, 3], &[1, 2, 3], &[1, 2]]);
    let text = |leaving: &LeavingNode| RemovalStatus::of(3, &status, Some(leaving), 2).text;
    let reached = text(&leaving(true, Some(8)));
    assert_eq!(reached, "12 of 20 files copied, 1 of 2 shards moved; 8 files are on node 3 alone");
    assert!(text(&leaving(false, Some(1))).ends_with("node 3 is unreachable, and 1 file is there alone"));
    assert!(text(&leaving(false, None)).ends_with("may have files that no other node has"));
    assert_eq!(text(&leaving(false, Some(0))), "20 of 20 files copied, 1 of 2 shards moved");
    let accepted = LeavingNode { loss_accepted: true, ..leaving(false, Some(8)) };
    assert_eq!(text(&accepted), "12 of 20 files copied, 1 of 2 shards moved");
}

#[test]
fn a_directory_may_be_deleted_only_if_nothing_in_it_is_needed() {
    assert!(removed(3, &Loss::Nothing, None).contains("its directory can be deleted"));
    assert!(!removed(3, &Loss::Files(8), None).contains("can be deleted"));
    assert!(!removed(3, &Loss::Nothing, Some("it is lost")).contains("can be deleted"));
    assert_eq!(node_options(&args(&[]).node), " --dir chat");
    assert_eq!(args(&[]).node.dir, Some(PathBuf::from("chat")));
}
