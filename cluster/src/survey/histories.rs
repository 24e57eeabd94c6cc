//! Groups the replicas of one shard by their histories, and decides whether the shard needs an operator.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};

use super::{NodeSurvey, ReplicaSurvey, Survey, exclude_each_other, have_majority, is_majority};
use crate::identity::Standing;

/// One course that a shard's log has taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The node with its longest log.
    pub head: NodeId,
    /// The nodes with that log or a beginning of it. A short log can belong to several histories.
    pub nodes: BTreeSet<NodeId>,
    /// The time of its last command, in Unix milliseconds.
    pub last_change_ms: Option<u64>,
    /// Its nodes are a majority, and no other nodes can be one.
    pub can_continue: bool,
}

/// A shard that needs an operator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitingShard {
    pub shard: ShardId,
    /// It works, but without the replicas in `apart`.
    pub has_majority: bool,
    pub voters: BTreeSet<NodeId>,
    /// The voters that do not answer, and other silent nodes that may have become voters.
    pub down: BTreeSet<NodeId>,
    /// The voters that have lost data.
    pub lost: BTreeSet<NodeId>,
    /// The nodes without entries, which fit every history.
    pub empty: BTreeSet<NodeId>,
    /// The nodes that keep entries which others lack.
    pub apart: BTreeSet<NodeId>,
    pub histories: Vec<History>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ShardVerdict {
    /// An intact voter has the support of a majority.
    Works,
    /// The survey lacks a comparison of logs, or the answer of a voter that runs.
    Unclear,
    /// No committed entry is lost, and this node has them all.
    Resumes {
        head: NodeId,
    },
    Waits(WaitingShard),
}

impl ShardVerdict {
    /// Returns whether the shard takes writes without an operator.
    pub(super) fn goes_on(&self) -> bool {
        match self {
            Self::Works | Self::Resumes { .. } => true,
            Self::Waits(waiting) => waiting.has_majority,
            Self::Unclear => false,
        }
    }

    /// Returns whether an accepted loss would end the shard's wait.
    pub(super) fn can_continue(&self) -> bool {
        matches!(self, Self::Waits(waiting) if waiting.histories.iter().any(|history| history.can_continue))
    }
}

/// The replicas of one shard.
pub(super) struct ShardSurvey<'a> {
    survey: &'a Survey,
    shard: ShardId,
    pub(super) replicas: BTreeMap<NodeId, &'a ReplicaSurvey>,
}

impl Survey {
    pub(super) fn shard(&self, shard: ShardId) -> ShardSurvey<'_> {
        let replicas = self.nodes.iter().filter_map(|(id, node)| Some((*id, node.replicas.get(&shard)?)));
        ShardSurvey { survey: self, shard, replicas: replicas.collect() }
    }

    pub(crate) fn verdict(&self, shard: ShardId) -> ShardVerdict {
        self.shard(shard).verdict()
    }

    /// The nodes that do not answer, and may have become voters without any answering node's knowledge: those that are in no
    /// metadata, or all of them if no metadata is intact.
    fn unknown_nodes(&self) -> BTreeSet<NodeId> {
        let is_intact =
            |node: &NodeSurvey| node.replicas.get(&ShardId::META).is_some_and(|it| it.standing == Standing::Intact);
        let is_current = self.nodes.values().any(is_intact);
        let is_known = |id: &NodeId| {
            let knows = |node: &NodeSurvey| node.removed.contains(id) || is_current && node.members.contains(id);
            self.nodes.contains_key(id) || self.nodes.values().any(knows)
        };
        self.nodes.values().flat_map(|node| &node.heard_of).copied().filter(|id| !is_known(id)).collect()
    }
}

impl ShardSurvey<'_> {
    fn verdict(&self) -> ShardVerdict {
        let has_majority = self.has_majority();
        let apart = self.nodes_that(|replica| replica.standing == Standing::Apart);
        if has_majority && apart.is_empty() {
            return ShardVerdict::Works;
        }
        let histories = self.histories();
        let of_heads = histories.iter().flat_map(|history| self.replicas[&history.head].voters.iter().flatten());
        let voters: BTreeSet<NodeId> = of_heads.copied().chain(self.placed_voters()).collect();
        let unknown = if has_majority { BTreeSet::new() } else { self.survey.unknown_nodes() };
        let down: BTreeSet<NodeId> =
            voters.iter().copied().filter(|node| !self.answers(*node)).chain(unknown).collect();
        let runs_unheard = self.survey.nodes.values().any(|node| !node.reaches.is_disjoint(&down));
        // A node that is joining knows no voters yet.
        if voters.is_empty() || !self.is_compared() || runs_unheard && !has_majority {
            return ShardVerdict::Unclear;
        }
        if let [history] = histories.as_slice()
            && apart.is_empty()
            && self.has_all_commits(history)
        {
            return ShardVerdict::Resumes { head: history.head };
        }
        let lost = self.nodes_that(|replica| matches!(replica.standing, Standing::Lost | Standing::Following { .. }));
        let lost = &lost & &voters;
        let empty = self.nodes_that(|replica| !replica.has_entries());
        let shard = self.shard;
        ShardVerdict::Waits(WaitingShard { shard, has_majority, voters, down, lost, empty, apart, histories })
    }

    fn answers(&self, node: NodeId) -> bool {
        self.survey.nodes.contains_key(&node)
    }

    pub(super) fn nodes_that(&self, is_so: impl Fn(&ReplicaSurvey) -> bool) -> BTreeSet<NodeId> {
        self.replicas.iter().filter(|(_, replica)| is_so(replica)).map(|(node, _)| *node).collect()
    }

    /// Leaders are not asked: one whose followers have lost their data notices that late.
    fn has_majority(&self) -> bool {
        self.replicas.iter().any(|(node, candidate)| {
            let votes = |voter: &&ReplicaSurvey| match voter.standing {
                Standing::Intact => voter.last <= candidate.last,
                standing => standing.supports(*node),
            };
            candidate.standing == Standing::Intact
                && is_voter(*node, candidate)
                && have_majority(&candidate.voters, |voter| self.replicas.get(&voter).is_some_and(votes))
        })
    }

    /// Returns whether each undecided replica was compared with all others.
    fn is_compared(&self) -> bool {
        let applied = || self.replicas.iter().filter(|(_, replica)| replica.applied.is_some_and(|it| it.index > 0));
        applied().filter(|(_, replica)| replica.standing.is_undecided()).all(|(one, own)| {
            applied().all(|(other, its)| {
                one == other || own.agrees_with.contains_key(other) || its.agrees_with.contains_key(one)
            })
        })
    }

    /// Returns whether the log of `head` lacks an entry that `node` has applied.
    fn contradicts(&self, head: NodeId, node: NodeId) -> bool {
        let longer = self.replicas[&head];
        let replica = self.replicas[&node];
        let lacks_entry = replica
            .applied
            .zip(longer.last)
            .is_some_and(|(applied, last)| applied.index > last.index || exclude_each_other(applied, last));
        lacks_entry || [longer.agrees_with.get(&node), replica.agrees_with.get(&head)].contains(&Some(&false))
    }

    /// The log that Raft would elect comes first.
    fn histories(&self) -> Vec<History> {
        let mut ranked: Vec<(NodeId, &ReplicaSurvey)> = self.replicas.iter().map(|(node, it)| (*node, *it)).collect();
        ranked.retain(|(node, replica)| replica.has_entries() || is_voter(*node, replica));
        ranked.sort_by_key(|(node, it)| {
            Reverse((it.has_entries(), is_voter(*node, it), it.last, it.standing == Standing::Intact))
        });
        let mut heads: Vec<NodeId> = Vec::new();
        for (node, _) in ranked {
            if heads.iter().all(|head| self.contradicts(*head, node)) {
                heads.push(node);
            }
        }
        let history = |head: &NodeId| {
            let nodes = self.replicas.keys().copied().filter(|node| node == head || !self.contradicts(*head, *node));
            let nodes = nodes.collect();
            let can_continue = self.can_continue(*head, &nodes);
            History { head: *head, nodes, last_change_ms: self.replicas[head].last_change_ms, can_continue }
        };
        heads.iter().map(history).collect()
    }

    /// The voters according to the node with the most metadata. They may be newer than those of any running replica.
    fn placed_voters(&self) -> Vec<NodeId> {
        let nodes = self.survey.nodes.values();
        let newest = nodes.max_by_key(|node| node.replicas.get(&ShardId::META)?.applied.map(|applied| applied.index));
        newest.and_then(|node| node.placements.get(&self.shard)).cloned().unwrap_or_default()
    }

    /// Returns whether `nodes` can elect `head`, while the other nodes can form no majority of their own.
    pub(super) fn can_continue(&self, head: NodeId, nodes: &BTreeSet<NodeId>) -> bool {
        let replica = self.replicas[&head];
        let is_rival = |node: NodeId| {
            !nodes.contains(&node)
                && (!self.answers(node) || self.replicas.get(&node).is_some_and(|replica| replica.has_entries()))
        };
        let of_rivals = self.replicas.iter().filter(|(node, _)| is_rival(**node)).flat_map(|(_, it)| &it.voters);
        let placed = self.placed_voters().into_iter().collect();
        let has_rivals = of_rivals.chain([&placed]).any(|voters| is_majority(voters, is_rival));
        // The voters are unknown then, and two nodes are a majority of three.
        let unknown = self.survey.unknown_nodes();
        let absent = replica.voters.iter().flatten().filter(|node| !self.answers(**node));
        let may_have_rivals = !unknown.is_empty() && absent.chain(&unknown).collect::<BTreeSet<_>>().len() > 1;
        is_voter(head, replica)
            && have_majority(&replica.voters, |node| nodes.contains(&node))
            && !has_rivals
            && !may_have_rivals
    }

    /// Returns whether every majority includes an intact voter that answers, as it does if one of two has lost data.
    fn has_all_commits(&self, history: &History) -> bool {
        let may_lack = |node| self.replicas.get(&node).is_none_or(|replica| replica.standing != Standing::Intact);
        history.can_continue
            && self.survey.unknown_nodes().is_empty()
            && !self.replicas[&history.head].voters.iter().any(|voters| is_majority(voters, may_lack))
    }
}

fn is_voter(node: NodeId, replica: &ReplicaSurvey) -> bool {
    replica.voters.iter().any(|voters| voters.contains(&node))
}
