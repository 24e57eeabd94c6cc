//! `campanile shard list`, `move` and `rebalance`.

pub(crate) mod args;

use std::time::{Duration, Instant};

use chat::ids::{NodeId, ShardId};
use cluster::{NodeShare, PlannedMove, PlannedNode, ShardStatus};
use serde_json::json;

use crate::shared::admin::{NodesArgs, reachable_node};
use crate::shared::output::{bytes, print_result, table};
use crate::{Code, CommandFailure, Exit};
use args::ShardCommand;
use node_control::nodes::{PlacementPlan, Rebalance, ShardPlacement};

/// Interval of the progress check.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// A change of voters that takes longer counts as stuck.
const MOVE_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn run(command: ShardCommand) -> Result<(), CommandFailure> {
    match command {
        ShardCommand::List { node, json } => list(&node, json).await,
        ShardCommand::Move { shard, from, to, node, json } => move_shard(ShardId(shard), from, to, &node, json).await,
        ShardCommand::Rebalance { dry_run: true, node, json, .. } => plan(&node, json).await,
        ShardCommand::Rebalance { replicas, node, json, .. } => rebalance(replicas.unwrap_or(0), &node, json).await,
    }
}

async fn list(node: &NodesArgs, as_json: bool) -> Result<(), CommandFailure> {
    let (_, status) = reachable_node(node).await?;
    let shards = &status.cluster.shards;
    print_result(as_json, shards, || {
        let head = ["shard", "leader", "should lead", "voters", "others with a replica"].map(str::to_owned).to_vec();
        let rows: Vec<_> = [head].into_iter().chain(shards.iter().map(row)).collect();
        format!("{}\n\nnext: campanile shard rebalance --dry-run shows what a rebalance would move", table(&rows))
    })
}

fn row(shard: &ShardStatus) -> Vec<String> {
    let node = |node: Option<NodeId>| node.map_or_else(|| "none".to_owned(), |node| node.to_string());
    vec![
        shard.shard.to_string(),
        node(shard.leader),
        node(shard.preferred),
        nodes(&shard.voters),
        nodes(&shard.learners),
    ]
}

fn nodes(nodes: &[NodeId]) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

async fn move_shard(
    shard: ShardId,
    from: NodeId,
    to: NodeId,
    node: &NodesArgs,
    as_json: bool,
) -> Result<(), CommandFailure> {
    let (admin, status) = reachable_node(node).await?;
    let refused = |why: String| {
        CommandFailure::new(Code::Argument, Exit::Refused, why).next("campanile shard list shows the voters")
    };
    let current = status.cluster.shards.iter().find(|entry| entry.shard == shard);
    let current = current.ok_or_else(|| refused(format!("there is no shard {shard}")))?;
    if !current.voters.contains(&from) || current.voters.contains(&to) {
        return Err(refused(format!(
            "the voters of shard {shard} are {}: {to} cannot replace {from}",
            nodes(&current.voters)
        )));
    }
    // The preferred leader stays first in the list. If it is the one that goes, the new node takes its position.
    let mut voters: Vec<NodeId> = current.preferred.into_iter().filter(|node| current.voters.contains(node)).collect();
    voters.extend(current.voters.iter().copied().filter(|node| Some(*node) != current.preferred));
    voters.iter_mut().filter(|node| **node == from).for_each(|node| *node = to);
    admin.call(&ShardPlacement { shard, voters: voters.clone() }).await?;
    voters.sort_unstable();
    let begun = Instant::now();
    loop {
        let (_, status) = reachable_node(node).await?;
        let moved = status.cluster.shards.into_iter().find(|entry| entry.shard == shard);
        if moved.is_some_and(|now| now.voters == voters) {
            break;
        }
        if begun.elapsed() >= MOVE_TIMEOUT {
            let what = format!("shard {shard} has not moved yet; the move continues");
            return Err(CommandFailure::new(Code::Node, Exit::Unreachable, what)
                .next("a GiB takes about a minute; if it takes longer, campanile cluster status shows whether the node is reachable"));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    print_result(as_json, &json!({ "shard": shard, "voters": voters }), || {
        format!("the voters of shard {shard} are {}", nodes(&voters))
    })
}

async fn plan(node: &NodesArgs, as_json: bool) -> Result<(), CommandFailure> {
    let (admin, _) = reachable_node(node).await?;
    let plan = admin.plan().await?;
    print_result(as_json, &plan, || {
        let mut parts = vec![shares(&plan.nodes)];
        parts.extend(plan.rebalancing.then(|| "shards are being rebalanced now".to_owned()));
        if plan.moves.is_empty() {
            parts.push("nothing would move: voters and leaders are spread evenly".to_owned());
        } else {
            parts.push(planned(&plan));
            parts.push("nothing was changed; next: campanile shard rebalance".to_owned());
        }
        parts.join("\n\n")
    })
}

fn planned(plan: &PlacementPlan) -> String {
    let mut rows = vec![["shard", "voters", "would be", "to copy"].map(str::to_owned).to_vec()];
    let row = |planned: &PlannedMove| {
        vec![planned.shard.to_string(), nodes(&planned.from), nodes(&planned.to), bytes(planned.bytes)]
    };
    rows.extend(plan.moves.iter().map(row));
    table(&rows)
}

/// Shards, leaders, data and load of each node, now and after the moves.
fn shares(nodes: &[PlannedNode]) -> String {
    let mut rows = vec![["node", "shards", "leads", "stored", "events a second"].map(str::to_owned).to_vec()];
    rows.extend(nodes.iter().map(|node| {
        let change = |figure: &dyn Fn(&NodeShare) -> String| {
            let now = figure(&node.now);
            let then = figure(&node.then);
            if now == then { now } else { format!("{now} → {then}") }
        };
        vec![
            node.node.to_string(),
            change(&|share| share.shards.to_string()),
            change(&|share| share.leads.to_string()),
            change(&|share| bytes(share.bytes)),
            change(&|share| share.events_per_s.to_string()),
        ]
    }));
    table(&rows)
}

async fn rebalance(replicas: u8, node: &NodesArgs, as_json: bool) -> Result<(), CommandFailure> {
    let (admin, _) = reachable_node(node).await?;
    admin.call(&Rebalance { replicas }).await?;
    print_result(as_json, &json!({ "rebalancing": true }), || {
        "voters and leaders are being spread evenly, a few shards at a time\n\
         next: campanile shard list shows the progress"
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_shows_each_move() {
        let moves = vec![PlannedMove { shard: ShardId(3), from: vec![1, 2, 3], to: vec![4, 2, 3], bytes: 5 << 20 }];
        let text = planned(&PlacementPlan { moves, ..PlacementPlan::default() });
        assert!(text.contains("1 2 3") && text.contains("4 2 3") && text.contains("5.0 MiB"), "{text}");
        let share = |shards, bytes| NodeShare { shards, leads: 2, bytes, events_per_s: 40 };
        let text = shares(&[PlannedNode { node: 4, now: share(1, 7), then: share(11, 3 << 20) }]);
        assert!(text.contains("1 → 11") && text.contains("7 B → 3.0 MiB") && text.contains("  40"), "{text}");
    }
}
