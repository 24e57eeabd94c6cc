//! Puts the cluster's advice for shards that wait into words, for `cluster status`, `doctor` and `node accept-loss`.

use std::collections::BTreeSet;

use chat::ids::{NodeId, ShardId};
use cluster::{ClusterStatus, ContinuedShard, History, Recovery, Remedy, UnfitCause, WaitingShard};

use super::when::time;

/// A node that is cut off takes the others for down. They may well work, so its own fault comes first.
pub(crate) fn of(status: &ClusterStatus) -> Option<&Recovery> {
    let is_cut_off = status.own().and_then(|own| own.unfit.as_ref()).is_some_and(|it| it.cause == UnfitCause::CutOff);
    status.recovery.as_ref().filter(|recovery| !is_cut_off || !matches!(recovery.remedy, Remedy::Start { .. }))
}

pub(crate) fn nodes<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> String {
    listed("node", nodes.into_iter().map(NodeId::to_string).collect())
}

fn listed(noun: &str, mut names: Vec<String>) -> String {
    let last = names.pop().unwrap_or_default();
    if names.is_empty() { format!("{noun} {last}") } else { format!("{noun}s {} and {last}", names.join(", ")) }
}

/// One line for all shards that have the same text.
fn by_text(texts: impl Iterator<Item = (ShardId, String)>) -> Vec<String> {
    let mut lines: Vec<(String, Vec<String>)> = Vec::new();
    for (shard, text) in texts {
        match lines.iter_mut().find(|(known, _)| *known == text) {
            Some((_, shards)) => shards.push(shard.to_string()),
            None => lines.push((text, vec![shard.to_string()])),
        }
    }
    lines.into_iter().map(|(text, shards)| format!("{}: {text}", listed("shard", shards))).collect()
}

fn history(history: &History) -> String {
    let end = history.last_change_ms.map(|ms| format!(" (last change {})", time(ms)));
    nodes(&history.nodes) + &end.unwrap_or_default()
}

/// The histories without the nodes that have nothing of them.
fn held_histories(waiting: &WaitingShard) -> Vec<History> {
    let held = waiting.histories.iter().map(|it| History { nodes: &it.nodes - &waiting.empty, ..it.clone() });
    held.filter(|it| !it.nodes.is_empty()).collect()
}

/// Says which history the remedy keeps, if there are several.
fn kept_history(recovery: &Recovery) -> Option<String> {
    let is_kept = |history: &History| match &recovery.remedy {
        Remedy::AcceptLoss { node } => history.can_continue && history.nodes.contains(node),
        Remedy::Reset { nodes } => !nodes.contains(&history.head),
        Remedy::Start { .. } | Remedy::Join { .. } | Remedy::Rescue => false,
    };
    let disputed = recovery.shards.iter().map(held_histories).filter(|histories| histories.len() > 1);
    let kept = disputed.flatten().find(is_kept)?;
    Some(format!(
        ". This keeps the history of {}. To keep another one, see the manual's rollbacks.md",
        nodes(&kept.nodes)
    ))
}

/// A line for each group of shards, with its voters and what they have.
pub(crate) fn describe(recovery: &Recovery) -> Vec<String> {
    let describe = |waiting: &WaitingShard| {
        let mut facts = vec![format!("the voters are {}", nodes(&waiting.voters))];
        for (fact, set) in
            [("not reached", &waiting.down), ("lost data", &waiting.lost), ("kept apart", &waiting.apart)]
        {
            facts.extend((!set.is_empty()).then(|| format!("{fact}: {}", nodes(set))));
        }
        facts.push(match held_histories(waiting).as_slice() {
            [] => "no running node has its data".to_owned(),
            [only] => format!("one history, on {}", nodes(&only.nodes)),
            all => {
                let each: Vec<String> = all.iter().map(|it| format!("one on {}", history(it))).collect();
                format!("{} histories: {}", all.len(), each.join(", "))
            }
        });
        (waiting.shard, facts.join("; "))
    };
    by_text(recovery.shards.iter().map(describe))
}

/// The node that `--config FILE` in the text stands for, if it is a single one, and the operator's next step.
pub(crate) fn next_step(recovery: &Recovery) -> (Option<NodeId>, String) {
    const RESCUE: &str = "stop all nodes, and save their data: campanile backup rescue --fill-from-backup --help";
    let choice = kept_history(recovery).unwrap_or_default();
    match &recovery.remedy {
        Remedy::AcceptLoss { node } => {
            let down: BTreeSet<NodeId> = recovery.shards.iter().flat_map(|waiting| &waiting.down).copied().collect();
            let first = (!down.is_empty()).then(|| format!("start {}, if possible. Otherwise ", nodes(&down)));
            let step = "continue with what is left: campanile node accept-loss --config FILE";
            (Some(*node), format!("{}{step}{choice}", first.unwrap_or_default()))
        }
        Remedy::Reset { nodes: reset } => {
            let (node, each) = if reset.len() == 1 { (reset.first().copied(), "it") } else { (None, "each") };
            let reset = nodes(reset);
            (node, format!("stop {reset}, run campanile node reset --config FILE for {each}, and start again{choice}"))
        }
        Remedy::Start { nodes: down } => (None, format!("start {}. If that is impossible, {RESCUE}", nodes(down))),
        Remedy::Join { node } => {
            let cause = format!("the other nodes continue a history from before node {node} joined");
            (None, format!("{cause}. Stop it, move its directory away, and add a new node: campanile node join --help"))
        }
        Remedy::Rescue => (None, RESCUE.to_owned()),
    }
}

/// A line for each shard, with the messages that an accepted loss gives up.
pub(crate) fn losses(plan: &[ContinuedShard]) -> Vec<String> {
    let describe = |ContinuedShard { shard, kept, undone, down }: &ContinuedShard| {
        let mut facts = vec![match kept.last_change_ms {
            Some(ms) => format!("continues from node {}, and loses all changes after {}", kept.head, time(ms)),
            None => format!("continues from node {}, and loses all changes that it lacks", kept.head),
        }];
        let only_there = |it: &History| History { nodes: &it.nodes - &kept.nodes, ..it.clone() };
        facts.extend(undone.iter().map(|it| format!("discards the history of {}", history(&only_there(it)))));
        facts.extend((!down.is_empty()).then(|| format!("discards what is only on {}", nodes(down))));
        (*shard, facts.join("; "))
    };
    by_text(plan.iter().map(describe))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_in_the_same_state_share_a_line() {
        let history = |head, nodes: &[NodeId]| History {
            head,
            nodes: nodes.iter().copied().collect(),
            last_change_ms: None,
            can_continue: false,
        };
        let waiting = |shard, histories| WaitingShard {
            shard: ShardId(shard),
            has_majority: false,
            voters: [1, 2, 3].into(),
            down: [].into(),
            lost: [2].into(),
            empty: [4].into(),
            apart: [].into(),
            histories,
        };
        let one = vec![history(1, &[1, 2, 3])];
        let two = vec![history(1, &[1, 2, 4]), history(3, &[3, 4])];
        let shards = vec![waiting(0, one.clone()), waiting(1, two), waiting(2, one)];
        let expected = [
            "shards meta and 2: the voters are nodes 1, 2 and 3; lost data: node 2; one history, on nodes 1, 2 and 3",
            "shard 1: the voters are nodes 1, 2 and 3; lost data: node 2; 2 histories: one on nodes 1 and 2, one on node 3",
        ];
        let recovery = Recovery { shards, remedy: Remedy::Reset { nodes: [3].into() } };
        assert_eq!(describe(&recovery), expected);
        assert!(next_step(&recovery).1.contains("This keeps the history of nodes 1 and 2."));
    }
}
