//! `campanile cluster upgrade`: shows the release of each node, and enables the features that all of them support.

use std::time::{Duration, Instant};

use chat::level::{NEWEST, SERVED};
use cluster::{ClusterStatus, PeerStatus};
use serde_json::json;

use super::args::UpgradeArgs;
use crate::shared::admin::reachable_node;
use crate::shared::output::{confirm, print, print_result, table};
use crate::{Code, CommandFailure, Exit};
use node_control::local::PollPauses;
use node_control::nodes::RaiseLevel;

/// Nodes that have just started get this long to report their release.
const REPORTS_WITHIN: Duration = Duration::from_secs(15);

pub(crate) async fn run(args: UpgradeArgs) -> Result<(), CommandFailure> {
    let (admin, status) = reachable_node(&args.node).await?;
    let mut status = status.cluster;
    let begun = Instant::now();
    let mut pauses = PollPauses::default();
    while status.supported < SERVED && begun.elapsed() < REPORTS_WITHIN {
        pauses.pause().await;
        status = admin.status().await?.cluster;
    }
    let target_level = args.to.unwrap_or(status.supported.clamp(SERVED, NEWEST).max(status.level));
    if target_level < status.level.max(SERVED) {
        return Err(too_low(status.level, target_level));
    }
    if !args.json {
        print(report(&status));
    }
    if target_level > status.level && status.lacks_majority() {
        let away: Vec<_> =
            status.peers.iter().filter(|peer| !peer.connected).map(|peer| peer.node.to_string()).collect();
        let message =
            format!("the upgrade needs a majority of the nodes, and these are unreachable: {}", away.join(", "));
        return Err(CommandFailure::new(Code::Node, Exit::Unreachable, message).next("start them with the new release"));
    }
    if target_level > status.supported {
        return Err(not_supported(&status, target_level));
    }
    let is_unchanged = target_level == status.level;
    let changes = !is_unchanged && !args.dry_run;
    if changes {
        let question =
            format!("no node can go back to an earlier release after this; type {target_level} to continue: ");
        if !args.yes && !confirm(&question, &target_level.to_string()) {
            let failure = CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed");
            return Err(failure.next("--yes skips the confirmation"));
        }
        admin.call(&RaiseLevel { level: target_level }).await?;
    }
    let result = json!({
        "level": if changes { target_level } else { status.level },
        "before": status.level,
        "supported": status.supported,
        "switched_on": (status.level + 1..=target_level).collect::<Vec<_>>(),
        "dry_run": args.dry_run,
        "nodes": status.peers.iter().map(node_json).collect::<Vec<_>>(),
    });
    print_result(args.json, &result, || outcome(is_unchanged, args.dry_run, target_level))
}

fn outcome(is_unchanged: bool, dry_run: bool, target_level: u16) -> String {
    match (is_unchanged, dry_run) {
        (true, _) => format!("\nnothing to switch on: the cluster is at feature level {target_level}"),
        (false, true) => format!(
            "\nnothing was changed\nnext: campanile cluster upgrade without --dry-run switches on level {target_level}"
        ),
        (false, false) => format!("\nthe cluster is at feature level {target_level}\nnext: campanile cluster status"),
    }
}

fn node_json(peer: &PeerStatus) -> serde_json::Value {
    json!({ "node": peer.node, "version": peer.release, "supports": peer.supports })
}

fn report(status: &ClusterStatus) -> String {
    let mut rows = vec![["node", "version", "supports"].map(str::to_owned).to_vec()];
    rows.extend(status.peers.iter().map(|peer| {
        let supports = peer.supports.map_or_else(|| "unknown".to_owned(), |supports| format!("level {supports}"));
        vec![peer.node.to_string(), peer.release.clone().unwrap_or_else(|| "unknown".to_owned()), supports]
    }));
    format!("cluster {} is at feature level {}\n\n{}", status.cluster, status.level, table(&rows))
}

fn too_low(level: u16, target_level: u16) -> CommandFailure {
    let message = if target_level < level {
        format!("the cluster is at feature level {level}, which cannot be lowered")
    } else {
        format!("the cluster would stay closed: this release serves at feature levels {SERVED} to {NEWEST}")
    };
    CommandFailure::new(Code::Argument, Exit::Refused, message).next("campanile cluster upgrade without --to")
}

fn not_supported(status: &ClusterStatus, target_level: u16) -> CommandFailure {
    let message = format!("not every node supports feature level {target_level}; all support {}", status.supported);
    let failure = CommandFailure::new(Code::Argument, Exit::Refused, message);
    let outdated = status.peers.iter().filter(|peer| peer.supports.is_none_or(|supports| supports < target_level));
    let why = |peer: &PeerStatus| match peer.supports {
        Some(supports) if !peer.connected => {
            format!(
                "node {} supports {supports}, and is unreachable: start it with the new release, or remove it",
                peer.node
            )
        }
        Some(supports) => format!("node {} supports {supports}: upgrade it, one node after the other", peer.node),
        None => {
            format!("node {} has not reported what it supports: start it, or remove it from the cluster", peer.node)
        }
    };
    outdated.map(why).fold(failure, CommandFailure::detail).next("docs/operate/upgrade.md")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(node: u64, supports: Option<u16>) -> PeerStatus {
        PeerStatus {
            node,
            address: String::new(),
            connected: true,
            leaving: false,
            state: "active".into(),
            zone: String::new(),
            client: String::new(),
            admin: String::new(),
            version: Some(3),
            release: supports.map(|level| format!("0.{level}.0")),
            supports,
            refused: None,
            ..PeerStatus::default()
        }
    }

    fn status(level: u16, supported: u16, peers: Vec<PeerStatus>) -> ClusterStatus {
        let (shards, scrub, clock) = Default::default();
        ClusterStatus {
            cluster: "c".into(),
            node: 1,
            level,
            supported,
            copies: 3,
            peers,
            shards,
            scrub,
            clock,
            recovery: None,
        }
    }

    #[test]
    fn an_operator_sees_who_runs_what() {
        let expected = "\
cluster c is at feature level 1

node  version  supports
1     0.2.0    level 2
2     0.3.0    level 3";
        assert_eq!(report(&status(1, 2, vec![peer(1, Some(2)), peer(2, Some(3))])), expected);
    }

    #[test]
    fn the_node_that_holds_it_up_is_named() {
        let away = PeerStatus { connected: false, ..peer(4, Some(1)) };
        let status = status(1, 1, vec![peer(1, Some(2)), peer(2, Some(1)), peer(3, None), away]);
        let failure = not_supported(&status, 2).to_string();
        assert!(failure.contains("node 2 supports 1") && failure.contains("node 3 has not reported"), "{failure}");
        assert!(failure.contains("node 4 supports 1, and is unreachable") && !failure.contains("node 1 "), "{failure}");
    }
}
