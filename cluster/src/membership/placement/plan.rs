//! Plans which nodes vote in which shard. A pure decision.
//!
//! Voters only move for a reason: a node that cannot vote or has been away for long, a wrong number of voters, a better
//! distribution over failure zones, or, on request, a clearly uneven load ([`super::weight`]).

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use chat::limits::META_REPLICAS;

use super::weight::Weights;

/// A node that may vote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) id: NodeId,
    /// The failure zone. An empty name is a zone like any other.
    pub(crate) zone: String,
    /// A new voter has to be connected, because it gets a copy first. A voter that is down stays one at first.
    pub(crate) is_connected: bool,
    /// No peer has reached the node for minutes ([`super::absence`]). It votes only where no other node can.
    pub(crate) is_away: bool,
}

/// The voters of each shard, in the order in which they should lead.
pub(crate) type Voters = BTreeMap<ShardId, Vec<NodeId>>;

/// Returns the number of voters for a shard with `replicas` replicas on `nodes` nodes. An even number is reduced by
/// one, because a fourth voter survives no more failures than three and only adds latency. Two stay two, so that
/// acknowledged data is on both nodes.
pub(crate) fn quorum_size(replicas: usize, nodes: usize) -> usize {
    let voters = replicas.min(nodes);
    if voters > 2 && voters.is_multiple_of(2) { voters - 1 } else { voters }
}

/// Returns the number of voters in the shard.
pub(crate) fn voters_of(shard: ShardId, replicas: usize, nodes: usize) -> usize {
    quorum_size(if shard == ShardId::META { usize::from(META_REPLICAS) } else { replicas }, nodes)
}

/// Returns whether the shard must change, because of a node that cannot vote or is away, or a wrong number of voters.
pub(crate) fn is_violated(shard: ShardId, voters: &[NodeId], nodes: &[Candidate], replicas: usize) -> bool {
    let can_replace = || nodes.iter().any(|node| node.is_connected && !voters.contains(&node.id));
    // Nodes that are away count: the number of voters never falls because of a failure.
    voters.len() != voters_of(shard, replicas, nodes.len())
        || !voters.iter().all(|voter| nodes.iter().any(|node| node.id == *voter))
        || nodes.iter().any(|node| node.is_away && voters.contains(&node.id)) && can_replace()
}

/// Plans the final state.
#[cfg(test)]
fn plan(nodes: &[Candidate], replicas: usize, current: &Voters, even: bool) -> Voters {
    towards(nodes, replicas, current, &Weights::default(), even, usize::MAX)
}

/// Plans the next `steps` steps. With `even`, voters and leaders are also balanced. Each step improves one criterion
/// and worsens none that is more important. Repeated planning with the same weights therefore ends, which executing
/// parts of a complete plan does not.
pub(crate) fn towards(
    nodes: &[Candidate],
    replicas: usize,
    current: &Voters,
    weights: &Weights,
    even: bool,
    steps: usize,
) -> Voters {
    let mut work = PlanWork::new(nodes, current, weights, steps);
    if nodes.is_empty() {
        return current.clone();
    }
    let shards: Vec<ShardId> = current.keys().copied().collect();
    for shard in &shards {
        work.resize(*shard, voters_of(*shard, replicas, nodes.len()));
        work.replace_absent(*shard);
    }
    if even {
        shards.iter().for_each(|shard| work.spread_over_zones(*shard));
        work.balance_voters();
        work.balance_leaders();
    }
    work.voters
}

struct PlanWork<'a> {
    nodes: &'a [Candidate],
    zones: BTreeMap<NodeId, &'a str>,
    voters: Voters,
    weights: &'a Weights,
    /// The weight of the shards in which each node votes, and of those that it should lead.
    loads: BTreeMap<NodeId, u64>,
    leads: BTreeMap<NodeId, u64>,
    /// The remaining number of steps.
    steps_left: usize,
}

impl<'a> PlanWork<'a> {
    fn new(nodes: &'a [Candidate], current: &Voters, weights: &'a Weights, left: usize) -> Self {
        let zones = nodes.iter().map(|node| (node.id, node.zone.as_str())).collect();
        let none: BTreeMap<NodeId, u64> = nodes.iter().map(|node| (node.id, 0)).collect();
        let mut work =
            Self { nodes, zones, voters: current.clone(), weights, loads: none.clone(), leads: none, steps_left: left };
        current.iter().for_each(|(shard, voters)| work.change_loads(*shard, voters, u64::saturating_add));
        work
    }

    /// Adds the shard's weight to its voters, or subtracts it.
    fn change_loads(&mut self, shard: ShardId, voters: &[NodeId], change: fn(u64, u64) -> u64) {
        let weight = self.weights.of(shard);
        for node in voters {
            self.loads.entry(*node).and_modify(|load| *load = change(*load, weight.held));
        }
        if let Some(node) = voters.first() {
            self.leads.entry(*node).and_modify(|load| *load = change(*load, weight.led));
        }
    }

    fn change(&mut self, shard: ShardId, change: impl FnOnce(&mut Vec<NodeId>)) {
        let mut voters = self.voters.remove(&shard).unwrap_or_default();
        self.change_loads(shard, &voters, u64::saturating_sub);
        change(&mut voters);
        self.change_loads(shard, &voters, u64::saturating_add);
        self.voters.insert(shard, voters);
    }

    /// Takes a step, if there is one left.
    fn step(&mut self, shard: ShardId, change: impl FnOnce(&mut Vec<NodeId>)) -> bool {
        let Some(left) = self.steps_left.checked_sub(1) else { return false };
        self.steps_left = left;
        self.change(shard, change);
        true
    }

    fn zone(&self, node: NodeId) -> &'a str {
        self.zones.get(&node).copied().unwrap_or_default()
    }

    fn voters_in(&self, shard: ShardId) -> &[NodeId] {
        self.voters.get(&shard).map(Vec::as_slice).unwrap_or_default()
    }

    /// Counts the voters of the shard in the node's zone, without the node itself and `except`.
    fn zone_neighbours(&self, shard: ShardId, node: NodeId, except: Option<NodeId>) -> usize {
        let zone = self.zone(node);
        self.voters_in(shard)
            .iter()
            .filter(|other| **other != node && Some(**other) != except && self.zone(**other) == zone)
            .count()
    }

    /// Removes or adds voters until there are `wanted` valid ones. Counts as one step.
    fn resize(&mut self, shard: ShardId, wanted: usize) {
        let unfit = |work: &Self| work.voters_in(shard).iter().any(|voter| !work.zones.contains_key(voter));
        if self.voters_in(shard).len() == wanted && !unfit(self) || self.steps_left == 0 {
            return;
        }
        self.steps_left -= 1;
        let fit: BTreeSet<NodeId> = self.zones.keys().copied().collect();
        self.change(shard, |voters| voters.retain(|voter| fit.contains(voter)));
        while self.voters_in(shard).len() > wanted {
            let loads = &self.loads;
            // Prefers to keep the leader.
            let worst = self.voters_in(shard).iter().enumerate().max_by_key(|(at, node)| {
                (self.zone_neighbours(shard, **node, None), *at > 0, loads.get(*node).copied(), **node)
            });
            let Some(worst) = worst.map(|(at, _)| at) else { return };
            self.change(shard, |voters| {
                voters.remove(worst);
            });
        }
        while self.voters_in(shard).len() < wanted {
            let absent = self.nodes.iter().filter(|node| !self.voters_in(shard).contains(&node.id));
            let best = absent.min_by_key(|node| {
                let load = self.loads.get(&node.id).copied();
                let leads = self.leads.get(&node.id).copied();
                (self.zone_neighbours(shard, node.id, None), !node.is_connected, load, leads, node.id)
            });
            let Some(best) = best.map(|node| node.id) else { return };
            self.change(shard, |voters| voters.push(best));
        }
    }

    /// Gives the votes of nodes that are away to connected ones, as long as there are any without a vote.
    fn replace_absent(&mut self, shard: ShardId) {
        loop {
            let is_away = |voter: &NodeId| self.nodes.iter().any(|node| node.id == *voter && node.is_away);
            let Some(gone) = self.voters_in(shard).iter().copied().find(is_away) else { return };
            let absent = self.connected().filter(|node| !self.voters_in(shard).contains(&node.id));
            let best = absent.min_by_key(|node| {
                let load = self.loads.get(&node.id).copied();
                (self.zone_neighbours(shard, node.id, Some(gone)), load, node.id)
            });
            let Some(best) = best.map(|node| node.id) else { return };
            // The new voter comes last, so that one with all the data leads.
            let replace = |voters: &mut Vec<NodeId>| {
                voters.retain(|voter| *voter != gone);
                voters.push(best);
            };
            if !self.step(shard, replace) {
                return;
            }
        }
    }

    /// The nodes that can get a copy now.
    fn connected(&self) -> impl Iterator<Item = &'a Candidate> + use<'a> {
        self.nodes.iter().filter(|node| node.is_connected)
    }

    fn is_connected(&self, id: NodeId) -> bool {
        self.connected().any(|node| node.id == id)
    }

    /// Moves voters that share a zone to zones without a voter.
    fn spread_over_zones(&mut self, shard: ShardId) {
        loop {
            let used: BTreeSet<&str> = self.voters_in(shard).iter().map(|node| self.zone(*node)).collect();
            let loads = &self.loads;
            let unused = self.connected().filter(|node| !used.contains(node.zone.as_str()));
            let Some(to) = unused.min_by_key(|node| (loads.get(&node.id).copied(), node.id)) else { return };
            let crowded = self.voters_in(shard).iter().copied().enumerate();
            let crowded = crowded.filter(|(_, node)| self.zone_neighbours(shard, *node, None) > 0);
            let from = crowded.max_by_key(|(at, node)| (*at > 0, loads.get(node).copied(), *node));
            let Some((from, _)) = from else { return };
            if !self.step(shard, |voters| voters[from] = to.id) {
                return;
            }
        }
    }

    /// Moves voters from the busiest nodes to the least busy ones, as long as that helps and no zone gets crowded.
    fn balance_voters(&mut self) {
        while let Some((shard, at, to)) = self.next_move() {
            if !self.step(shard, |voters| voters[at] = to) {
                return;
            }
        }
    }

    /// Returns the shard, the index of the voter to replace, and the new voter.
    fn next_move(&self) -> Option<(ShardId, usize, NodeId)> {
        let mut busiest: Vec<(NodeId, u64)> = self.loads.iter().map(|(node, load)| (*node, *load)).collect();
        busiest.sort_by_key(|(node, load)| (Reverse(*load), *node));
        for (from, most) in &busiest {
            for (to, least) in busiest.iter().rev().filter(|(to, _)| self.is_connected(*to)) {
                let apart = most.saturating_sub(*least);
                if apart < self.weights.lightest + self.weights.margin() {
                    break;
                }
                let movable = self.voters.iter().filter_map(|(shard, voters)| {
                    let gain = self.weights.gain(self.weights.of(*shard).held, apart)?;
                    let at = voters.iter().position(|node| node == from)?;
                    let crowds =
                        self.zone_neighbours(*shard, *to, Some(*from)) > self.zone_neighbours(*shard, *from, None);
                    // Replacing a voter that does not lead delays no client.
                    let gain = if at > 0 { gain } else { gain / 2 };
                    (!voters.contains(to) && !crowds).then_some((gain, *shard, at))
                });
                if let Some((_, shard, at)) = movable.max() {
                    return Some((shard, at, *to));
                }
            }
        }
        None
    }

    /// Changes the leaders among the voters of the shards.
    fn balance_leaders(&mut self) {
        // This ends, because each step lowers the sum of squares.
        while let Some((shard, at)) = self.next_leader() {
            if !self.step(shard, |voters| voters.swap(0, at)) {
                return;
            }
        }
    }

    /// Returns the shard, and the index of the voter that should lead it.
    fn next_leader(&self) -> Option<(ShardId, usize)> {
        let gain = |shard: ShardId, voters: &Vec<NodeId>| {
            let first = self.leads.get(voters.first()?)?;
            let others = voters.iter().enumerate().filter(|(_, node)| self.is_connected(**node));
            let others = others.filter_map(|(at, node)| Some((self.leads.get(node)?, at)));
            let (least, at) = others.min()?;
            let gain = self.weights.gain_of_leading(self.weights.of(shard).led, first.saturating_sub(*least))?;
            Some((gain, at))
        };
        let best = self.voters.iter().filter_map(|(shard, voters)| Some((gain(*shard, voters)?, *shard))).max();
        best.map(|((_, at), shard)| (shard, at))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::weight::UNIT;
    use super::*;
    use crate::load::{ShardLoad, ShardLoads};

    fn candidate(id: NodeId, zone: &str) -> Candidate {
        Candidate { id, zone: zone.to_owned(), is_connected: true, is_away: false }
    }

    fn nodes(zones: &[(NodeId, &str)]) -> Vec<Candidate> {
        let candidate = |(id, zone): &(NodeId, &str)| candidate(*id, zone);
        zones.iter().map(candidate).collect()
    }

    fn shards(count: u16, voters: &[NodeId]) -> Voters {
        (0..=count).map(|shard| (ShardId(shard), voters.to_vec())).collect()
    }

    /// The largest difference between two nodes, in shards of the same weight.
    fn spread(loads: &BTreeMap<NodeId, u64>) -> u64 {
        (loads.values().max().unwrap() - loads.values().min().unwrap()) / UNIT
    }

    #[test]
    fn a_cluster_of_one_grows_to_three_and_five_and_shrinks_again() {
        let one = shards(16, &[1]);
        let three = plan(&nodes(&[(1, ""), (2, ""), (3, "")]), 3, &one, true);
        assert!(three.values().all(|voters| voters.len() == 3));
        let all = nodes(&[(1, ""), (2, ""), (3, ""), (4, ""), (5, "")]);
        let five = plan(&all, 3, &three, true);
        assert_eq!(five[&ShardId::META].len(), 5);
        assert!(five.iter().all(|(shard, voters)| *shard == ShardId::META || voters.len() == 3));
        let alike = Weights::default();
        let work = PlanWork::new(&all, &five, &alike, 0);
        assert!(spread(&work.loads) <= 1 && spread(&work.leads) <= 1, "{:?} {:?}", work.loads, work.leads);
        let back = plan(&all[..3], 3, &five, true);
        assert!(back.values().all(|voters| BTreeSet::from_iter(voters) == BTreeSet::from([&1, &2, &3])));
    }

    #[test]
    fn the_place_of_a_node_that_leaves_goes_to_one_that_is_there() {
        let mut four = nodes(&[(3, ""), (4, ""), (5, ""), (6, "")]);
        four[0].is_connected = false;
        let placed = plan(&four, 3, &[(ShardId(1), vec![2, 4, 5]), (ShardId(2), vec![2, 3, 4])].into(), false);
        assert_eq!(placed[&ShardId(1)], [4, 5, 6], "node 3 is down");
        assert_eq!(placed[&ShardId(2)], [3, 4, 5], "and stays where it is");
    }

    #[test]
    fn votes_of_a_node_that_is_away_go_to_living_ones_and_never_get_fewer() {
        let mut five = nodes(&[(1, ""), (2, ""), (3, ""), (4, ""), (5, "")]);
        let placed = plan(&five, 3, &shards(20, &[1, 2, 3]), true);
        let lose = |nodes: &mut Vec<Candidate>, id: usize| {
            nodes[id - 1].is_connected = false;
            nodes[id - 1].is_away = true;
        };
        five[4].is_connected = false;
        assert_eq!(plan(&five, 3, &placed, false), placed, "a restart moves nothing");
        lose(&mut five, 5);
        let four = plan(&five, 3, &placed, false);
        lose(&mut five, 2);
        let three = plan(&five, 3, &four, false);
        for (shard, voters) in three.iter().filter(|(shard, _)| **shard != ShardId::META) {
            assert!(four[shard].len() == 3 && !four[shard].contains(&5), "{shard}: {:?}", four[shard]);
            assert_eq!(BTreeSet::from_iter(voters), BTreeSet::from([&1, &3, &4]), "{shard}");
        }
        assert_eq!(three[&ShardId::META].len(), 5, "there is no other node");
        lose(&mut five, 1);
        for (shard, voters) in plan(&five, 3, &three, true) {
            let kept = BTreeSet::from_iter(&three[&shard]);
            assert_eq!(BTreeSet::from_iter(&voters), kept, "no node is left for the third one's votes");
        }
        five.iter_mut().for_each(|node| *node = candidate(node.id, ""));
        let back = plan(&five, 3, &three, true);
        assert!((1..=5).all(|node| back.values().filter(|voters| voters.contains(&node)).count() > 10), "{back:?}");
    }

    #[test]
    fn a_thousand_shards_are_spread_over_as_many_nodes_as_there_can_be() {
        let zones: Vec<String> = (0..64).map(|node| (node % 4).to_string()).collect();
        let zones: Vec<(NodeId, &str)> = (1..).zip(zones.iter().map(String::as_str)).collect();
        let all = nodes(&zones);
        let everybody: Vec<NodeId> = (1..=7).collect();
        let planned = plan(&all, 3, &shards(1_024, &everybody), true);
        let alike = Weights::default();
        let work = PlanWork::new(&all, &planned, &alike, 0);
        assert!(spread(&work.loads) <= 1 && spread(&work.leads) <= 2, "{:?} {:?}", work.loads, work.leads);
        assert!(
            planned
                .values()
                .all(|voters| voters.iter().map(|node| work.zone(*node)).collect::<BTreeSet<_>>().len() >= 3)
        );
    }

    #[test]
    fn nothing_moves_without_a_reason() {
        let three = shards(16, &[3, 1, 2]);
        assert_eq!(plan(&nodes(&[(1, ""), (2, ""), (3, "")]), 3, &three, false), three);
        let four = nodes(&[(1, ""), (2, ""), (3, ""), (4, "")]);
        assert_eq!(plan(&four, 3, &three, false), three, "a new node alone is no reason");
        let without = plan(&nodes(&[(1, ""), (3, ""), (4, "")]), 3, &three, false);
        assert!(without.values().all(|voters| voters == &[3, 1, 4]));
    }

    #[test]
    fn replicas_are_spread_over_zones_before_they_are_spread_over_nodes() {
        let all = nodes(&[(1, "a"), (2, "a"), (3, "b"), (4, "c")]);
        let planned = plan(&all, 3, &shards(8, &[1, 2, 3]), true);
        for voters in planned.iter().filter(|(shard, _)| **shard != ShardId::META).map(|(_, voters)| voters) {
            let zones: BTreeSet<_> = voters.iter().map(|id| &all[*id as usize - 1].zone).collect();
            assert_eq!(zones.len(), 3, "{voters:?}");
        }
    }

    #[test]
    fn even_numbers_of_voters_are_not_made_except_two() {
        let sizes: Vec<_> = (1..=7).map(|nodes| quorum_size(5, nodes)).collect();
        assert_eq!(sizes, [1, 2, 3, 3, 5, 5, 5]);
    }

    /// All shards of `current` have a hundred MiB and some events, except these.
    fn weights(current: &Voters, other: &[(u16, ShardLoad)]) -> Weights {
        let usual = ShardLoad { bytes: 100 << 20, events_per_s: 20 };
        let mut loads: ShardLoads = current.keys().map(|shard| (*shard, usual)).collect();
        loads.extend(other.iter().map(|(shard, load)| (ShardId(*shard), *load)));
        Weights::new(&loads)
    }

    #[test]
    fn beside_a_huge_or_very_busy_shard_there_are_few_others() {
        let all = nodes(&[(1, ""), (2, ""), (3, ""), (4, ""), (5, ""), (6, "")]);
        let huge = ShardLoad { bytes: 3 << 30, events_per_s: 20 };
        let busy = ShardLoad { bytes: 100 << 20, events_per_s: 6_000 };
        for load in [huge, busy] {
            let current = shards(48, &[1, 2, 3]);
            let weights = weights(&current, &[(7, load)]);
            let planned = towards(&all, 3, &current, &weights, true, usize::MAX);
            assert_eq!(
                BTreeSet::from_iter(&planned[&ShardId(7)]),
                BTreeSet::from([&1, &2, &3]),
                "it stays where it is"
            );
            let held = |node: NodeId| planned.values().filter(|voters| voters.contains(&node)).count();
            let beside = (1..=3).map(held).max().unwrap();
            let elsewhere = (4..=6).map(held).min().unwrap();
            assert!(beside + 5 < elsewhere, "{beside} {elsewhere}");
            let work = PlanWork::new(&all, &planned, &weights, 0);
            assert!(spread(&work.loads) <= 4, "{:?}", work.loads);
        }
    }

    #[test]
    fn figures_that_change_a_little_move_nothing() {
        let all = nodes(&[(1, ""), (2, ""), (3, ""), (4, ""), (5, "")]);
        let planned = plan(&all, 3, &shards(48, &[1, 2, 3]), true);
        for seed in 0..8u64 {
            let other = |shard: u64| (shard * 7 + seed * 13) % 11;
            let load = |shard: u16| ShardLoad {
                bytes: (95 + other(shard.into())) << 20,
                events_per_s: 95 + other(u64::from(shard) + 5) as u32,
            };
            let loads: Vec<_> = (0..=48).map(|shard| (shard, load(shard))).collect();
            let weights = weights(&planned, &loads);
            assert_eq!(towards(&all, 3, &planned, &weights, true, usize::MAX), planned);
        }
    }

    #[test]
    fn zones_count_before_weights() {
        let all = nodes(&[(1, "a"), (2, "a"), (3, "b"), (4, "c")]);
        let current = shards(8, &[1, 2, 3]);
        let weights = weights(&current, &[(3, ShardLoad { bytes: 9 << 30, events_per_s: 900 })]);
        let planned = towards(&all, 3, &current, &weights, true, usize::MAX);
        let work = PlanWork::new(&all, &planned, &weights, 0);
        for voters in planned.iter().filter(|(shard, _)| **shard != ShardId::META).map(|(_, voters)| voters) {
            let zones: BTreeSet<_> = voters.iter().map(|node| work.zone(*node)).collect();
            assert_eq!(zones.len(), 3, "{voters:?}");
        }
    }

    /// Loads for the shards from 0 on. Most are small, and some are huge or busy.
    fn loads() -> impl Strategy<Value = ShardLoads> {
        let load =
            (0..36u32, 0..14u32).prop_map(|(bytes, events)| ShardLoad { bytes: 1 << bytes, events_per_s: 1 << events });
        prop::collection::vec(load, 0..20).prop_map(|loads| (0..).map(ShardId).zip(loads).collect())
    }

    fn cluster() -> impl Strategy<Value = (Vec<Candidate>, usize, Voters)> {
        // The second figure tells whether a node is there, down or away.
        let ids = prop::collection::btree_map(1..9u64, (0..4u8, 0..8u8), 1..7);
        let voters = prop::collection::btree_set(1..9u64, 1..6);
        (ids, prop::sample::select(vec![1usize, 3, 5]), prop::collection::vec(voters, 1..20)).prop_map(
            |(ids, replicas, voters)| {
                let candidate = |(id, (zone, presence)): (_, (u8, u8))| Candidate {
                    is_connected: presence < 6,
                    is_away: presence == 7,
                    ..candidate(id, &zone.to_string())
                };
                let nodes = ids.into_iter().map(candidate).collect();
                let current =
                    (0..).zip(voters).map(|(shard, set)| (ShardId(shard), set.into_iter().collect())).collect();
                (nodes, replicas, current)
            },
        )
    }

    proptest! {
        #[test]
        fn every_plan_is_valid_and_final((nodes, replicas, current) in cluster(), even: bool) {
            let planned = plan(&nodes, replicas, &current, even);
            for (shard, voters) in &planned {
                prop_assert!(!is_violated(*shard, voters, &nodes, replicas), "{shard}: {voters:?}");
                prop_assert_eq!(BTreeSet::from_iter(voters).len(), voters.len());
            }
            prop_assert_eq!(&plan(&nodes, replicas, &planned, even), &planned, "planned again, it stays");
        }

        #[test]
        fn carried_out_a_few_steps_at_a_time_it_ends((nodes, replicas, mut current) in cluster(), steps in 1..5usize) {
            let most = current.len() * nodes.len() * 2 + 8;
            for _ in 0..most {
                let next = towards(&nodes, replicas, &current, &Weights::default(), true, steps);
                if next == current {
                    prop_assert_eq!(&plan(&nodes, replicas, &current, true), &current);
                    return Ok(());
                }
                current = next;
            }
            prop_assert!(false, "still moving after {most} times {steps} steps");
        }

        #[test]
        fn whatever_shards_weigh_plans_are_valid_and_final((nodes, replicas, current) in cluster(), loads in loads()) {
            let weights = Weights::new(&loads);
            let planned = towards(&nodes, replicas, &current, &weights, true, usize::MAX);
            for (shard, voters) in &planned {
                prop_assert!(!is_violated(*shard, voters, &nodes, replicas), "{shard}: {voters:?}");
                prop_assert_eq!(BTreeSet::from_iter(voters).len(), voters.len());
            }
            let again = towards(&nodes, replicas, &planned, &weights, true, usize::MAX);
            prop_assert_eq!(&again, &planned, "planned again, it stays");
        }

        #[test]
        fn whatever_shards_weigh_single_steps_end(
            (nodes, replicas, mut current) in cluster(), loads in loads(), steps in 1..5usize,
        ) {
            let weights = Weights::new(&loads);
            let most = current.len() * nodes.len() * 4 + 8;
            for _ in 0..most {
                let next = towards(&nodes, replicas, &current, &weights, true, steps);
                if next == current {
                    return Ok(());
                }
                current = next;
            }
            prop_assert!(false, "still moving after {most} times {steps} steps");
        }

        #[test]
        fn in_one_zone_no_node_votes_two_more_times_than_another((mut nodes, replicas, current) in cluster()) {
            nodes.iter_mut().for_each(|node| *node = candidate(node.id, ""));
            let planned = plan(&nodes, replicas, &current, true);
            let alike = Weights::default();
            let work = PlanWork::new(&nodes, &planned, &alike, 0);
            prop_assert!(spread(&work.loads) <= 1, "{:?}", work.loads);
        }
    }
}
