//! The command that ends a wait, and the checks of `node accept-loss`. The advice names that command only if its checks
//! pass.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};

use super::{History, ReplicaSurvey, ShardVerdict, Survey, WaitingShard};
use crate::identity::Standing;

/// The shards that need an operator, and the next step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    pub shards: Vec<WaitingShard>,
    pub remedy: Remedy,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "snake_case")]
pub enum Remedy {
    /// `node accept-loss` on this node.
    AcceptLoss { node: NodeId },
    /// `node reset` on these nodes, which give up their history.
    Reset { nodes: BTreeSet<NodeId> },
    /// Start these nodes. If they are destroyed, only a rescue is left.
    Start { nodes: BTreeSet<NodeId> },
    /// The cluster continues a history from before this node joined, so its machine must join again.
    Join { node: NodeId },
    /// All voters run, but none has a log that can be continued.
    Rescue,
}

/// A shard with the history that an accepted loss continues.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContinuedShard {
    pub shard: ShardId,
    pub kept: History,
    /// The other histories, which are given up.
    pub undone: Vec<History>,
    /// The nodes with a replica that do not answer. What only they have is given up, too.
    pub down: BTreeSet<NodeId>,
}

/// The reason why a loss is not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LossRefusal {
    #[error("this node has lost no data")]
    NothingLost,
    #[error("a majority works without this node, and accepting its loss would split the cluster")]
    MajorityWorks,
    #[error(
        "the loss is not known yet: the nodes are still comparing their Raft logs, or this node cannot reach them all"
    )]
    Unclear,
    #[error("the running nodes that share this node's history of shard {0} are not a majority")]
    NoMajority(ShardId),
    #[error("this node's log of shard {0} matches several histories: run the command on a node with the one to keep")]
    Ambiguous(ShardId),
    #[error("some nodes have initialized the cluster a second time")]
    OtherFounding,
    #[error("node {0} did not confirm the decision, but other nodes may have: stop it or upgrade it")]
    Unanswered(NodeId),
}

impl Survey {
    fn verdicts(&self) -> impl Iterator<Item = ShardVerdict> {
        (0..=self.shards).map(|shard| self.verdict(ShardId(shard)))
    }

    /// Returns what `node accept-loss` on `node` continues.
    pub(crate) fn plan_loss(&self, node: NodeId) -> Result<Vec<ContinuedShard>, LossRefusal> {
        if self.other_founding().is_some() {
            return Err(LossRefusal::OtherFounding);
        }
        let mut replicas = self.nodes.get(&node).into_iter().flat_map(|own| own.replicas.values());
        let is_intact = replicas.all(|replica| replica.standing == Standing::Intact);
        let mut refusal = if is_intact { LossRefusal::NothingLost } else { LossRefusal::MajorityWorks };
        let mut plan = Vec::new();
        for verdict in self.verdicts() {
            match verdict {
                ShardVerdict::Unclear => return Err(LossRefusal::Unclear),
                ShardVerdict::Waits(waiting) if !waiting.has_majority => match self.continued(&waiting, node)? {
                    Some(continued) => plan.push(continued),
                    None => refusal = LossRefusal::NoMajority(waiting.shard),
                },
                ShardVerdict::Waits(_) | ShardVerdict::Works | ShardVerdict::Resumes { .. } => {}
            }
        }
        if plan.is_empty() { Err(refusal) } else { Ok(plan) }
    }

    /// Returns `None` if the shard must go on waiting, which does not concern the other shards.
    fn continued(&self, waiting: &WaitingShard, node: NodeId) -> Result<Option<ContinuedShard>, LossRefusal> {
        let WaitingShard { shard, histories, .. } = waiting;
        let is_disputed = histories.len() > 1;
        let own: Vec<&History> = histories.iter().filter(|it| !is_disputed || it.nodes.contains(&node)).collect();
        let kept = match own.iter().filter(|history| history.can_continue).collect::<Vec<_>>()[..] {
            [kept] => (*kept).clone(),
            [] if is_disputed && !own.is_empty() => return Err(LossRefusal::NoMajority(*shard)),
            [] => return Ok(None),
            _ => return Err(LossRefusal::Ambiguous(*shard)),
        };
        let members = &self.shard(*shard).replicas[&kept.head].members;
        let down = waiting.down.iter().chain(members).copied().filter(|node| !self.nodes.contains_key(node)).collect();
        let undone = histories.iter().filter(|history| **history != kept).cloned().collect();
        Ok(Some(ContinuedShard { shard: *shard, kept, undone, down }))
    }

    /// Returns `None` if no operator is needed, or if that is not clear yet.
    pub(crate) fn advice(&self) -> Option<Recovery> {
        if let Some(recovery) = self.other_founding() {
            return Some(recovery);
        }
        let mut shards = Vec::new();
        for verdict in self.verdicts() {
            match verdict {
                ShardVerdict::Unclear => return None,
                ShardVerdict::Waits(waiting) => shards.push(waiting),
                ShardVerdict::Works | ShardVerdict::Resumes { .. } => {}
            }
        }
        let stopped: Vec<&WaitingShard> = shards.iter().filter(|waiting| !waiting.has_majority).collect();
        let down: BTreeSet<NodeId> = stopped.iter().flat_map(|waiting| &waiting.down).copied().collect();
        let remedy = match stopped.iter().find_map(|waiting| self.remedy(waiting)) {
            Some(remedy) => remedy,
            None if shards.is_empty() => return None,
            None if stopped.is_empty() => self.rejoin(&shards)?,
            None if down.is_empty() && self.catches_up() => return None,
            None if down.is_empty() => Remedy::Rescue,
            // Only a node with a leader of the metadata refuses later members.
            None if !self.refused_by.is_empty() => Remedy::Join { node: self.own },
            None => Remedy::Start { nodes: down },
        };
        Some(Recovery { shards, remedy })
    }

    /// All shards work. The nodes that are apart are reset together, or one at a time if a shard needs the others. Returns
    /// `None` while a node that is needed catches up.
    fn rejoin(&self, shards: &[WaitingShard]) -> Option<Remedy> {
        let apart: BTreeSet<NodeId> = shards.iter().flat_map(|waiting| &waiting.apart).copied().collect();
        let mut choices = [apart.clone()].into_iter().chain(apart.iter().map(|node| [*node].into()));
        if let Some(nodes) = choices.find(|nodes| self.survives_reset(nodes)) {
            return Some(Remedy::Reset { nodes });
        }
        let replicas = self.nodes.values().flat_map(|node| node.replicas.values());
        let voters = replicas.flat_map(|replica| replica.voters.iter().flatten());
        let down: BTreeSet<NodeId> = voters.copied().filter(|node| !self.nodes.contains_key(node)).collect();
        let remedy = if down.is_empty() { Remedy::Rescue } else { Remedy::Start { nodes: down } };
        (!self.catches_up()).then_some(remedy)
    }

    /// Returns whether a replica is catching up in a shard that has a majority.
    fn catches_up(&self) -> bool {
        (0..=self.shards)
            .map(ShardId)
            .any(|shard| !self.shard(shard).nodes_that(is_following).is_empty() && self.verdict(shard).goes_on())
    }

    /// Returns whether no shard is worse off once these nodes are empty: one that works goes on without an operator, and
    /// one that can be continued needs no rescue. A replica that is catching up does not count: by then it may follow one
    /// of these nodes, and it votes for no other.
    fn survives_reset(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let mut after = self.clone();
        for (id, node) in &mut after.nodes {
            let is_gone = |replica: &&mut ReplicaSurvey| nodes.contains(id) || is_following(replica);
            node.replicas.values_mut().filter(is_gone).for_each(|it| *it = ReplicaSurvey::empty(Standing::Lost));
        }
        self.verdicts().zip(after.verdicts()).all(|(before, after)| {
            after.goes_on() || !before.goes_on() && (after.can_continue() || !before.can_continue())
        })
    }

    /// Prefers a history in which all running nodes are members, then one with a majority, then the latest one.
    fn remedy(&self, waiting: &WaitingShard) -> Option<Remedy> {
        let shard = self.shard(waiting.shard);
        let mut histories: Vec<&History> = waiting.histories.iter().collect();
        histories.sort_by_key(|history| {
            let has_all = self.nodes.keys().all(|node| self.nodes[&history.head].members.contains(node));
            Reverse((has_all, history.can_continue, history.last_change_ms))
        });
        histories.into_iter().find_map(|history| {
            let keeps_it = |node: &NodeId| {
                let plan = self.plan_loss(*node).unwrap_or_default();
                plan.iter().any(|continued| continued.shard == waiting.shard && continued.kept == *history)
            };
            let mut candidates = [self.own].into_iter().chain(history.nodes.iter().copied());
            if let Some(node) = candidates.find(|node| history.can_continue && keeps_it(node)) {
                return Some(Remedy::AcceptLoss { node });
            }
            let nodes = &shard.nodes_that(ReplicaSurvey::has_entries) - &history.nodes;
            let helps = !nodes.is_empty() && shard.can_continue(history.head, &(&history.nodes | &nodes));
            (helps && self.survives_reset(&nodes)).then_some(Remedy::Reset { nodes })
        })
    }

    /// Nodes of two foundings refuse each other, so they compare no shards. The first founding is preferred.
    fn other_founding(&self) -> Option<Recovery> {
        let foundings = || self.nodes.values().flat_map(|node| &node.other_foundings);
        let ours: BTreeSet<NodeId> = self.nodes.keys().copied().collect();
        let theirs: BTreeSet<NodeId> = foundings().map(|(node, _)| *node).filter(|node| !ours.contains(node)).collect();
        let younger = if foundings().any(|(_, is_younger)| *is_younger) { &ours } else { &theirs };
        let history = |nodes: &BTreeSet<NodeId>| {
            let replicas = nodes.iter().filter_map(|node| self.nodes.get(node)).flat_map(|node| node.replicas.values());
            let last_change_ms = replicas.filter_map(|replica| replica.last_change_ms).max();
            Some(History { head: *nodes.first()?, nodes: nodes.clone(), last_change_ms, can_continue: false })
        };
        let waiting = WaitingShard {
            shard: ShardId::META,
            has_majority: false,
            voters: &ours | &theirs,
            down: BTreeSet::new(),
            lost: BTreeSet::new(),
            empty: BTreeSet::new(),
            apart: younger.clone(),
            histories: vec![history(&ours)?, history(&theirs)?],
        };
        Some(Recovery { shards: vec![waiting], remedy: Remedy::Reset { nodes: younger.clone() } })
    }
}

fn is_following(replica: &ReplicaSurvey) -> bool {
    matches!(replica.standing, Standing::Following { .. })
}
