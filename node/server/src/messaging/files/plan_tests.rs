use std::collections::BTreeMap;

use uuid::Uuid;

use super::super::places::{Holder, rank_nodes};
use super::*;

const WHOLE: FileCopy = FileCopy { is_whole: true, names: 7 };
const WHOLE_OTHER: FileCopy = FileCopy { is_whole: true, names: 5 };
const NAMED: FileCopy = FileCopy { is_whole: false, names: 7 };
const UPLOAD: FileCopy = FileCopy { is_whole: false, names: 0 };

/// A file for two homes, in a cluster whose nodes all respond.
fn compared<'a>(ranked: &'a [NodeId], held: &'a [(NodeId, FileCopy)]) -> ComparedFile<'a> {
    static NONE: BTreeSet<NodeId> = BTreeSet::new();
    ComparedFile { ranked, copies: 2, held, silent: &NONE, away: &NONE }
}

/// Nodes 1, 2 and 3 are active and rank in this order. Two of them should have the file.
fn steps(held: &[(NodeId, FileCopy)], silent: &[NodeId]) -> (Vec<(NodeId, Step)>, bool) {
    let silent = silent.iter().copied().collect();
    let file = ComparedFile { silent: &silent, ..compared(&[1, 2, 3], held) };
    (file.steps(), file.is_lacking())
}

#[test]
fn homes_fetch_and_all_others_let_go_of_what_homes_have() {
    let copy = |from, to| Step::Copy { from, to };
    let remove = |node, uninformed: &[NodeId]| Step::Remove { node, uninformed: uninformed.to_vec() };
    let merge = |from: &[NodeId], to| Step::Merge { from: from.to_vec(), to };
    let none = Vec::new();
    assert_eq!(steps(&[(1, WHOLE), (2, WHOLE)], &[]), (none.clone(), false));
    assert_eq!(steps(&[(1, WHOLE)], &[]), (vec![(2, copy(1, 2))], true));
    assert_eq!(steps(&[(1, WHOLE)], &[2]), (none.clone(), true), "home 2 restarts");
    assert_eq!(steps(&[(1, UPLOAD), (2, UPLOAD)], &[]), (none.clone(), false), "it has not come yet");
    assert_eq!(steps(&[(1, NAMED)], &[2]), (none.clone(), true), "node 2 may have it");
    // Node 9 is leaving the cluster.
    assert_eq!(steps(&[(9, WHOLE)], &[]), (vec![(1, copy(9, 1)), (2, copy(9, 2))], true));
    assert_eq!(steps(&[(1, WHOLE), (9, WHOLE)], &[2]), (none.clone(), true));
    assert_eq!(steps(&[(1, WHOLE), (2, WHOLE), (9, WHOLE)], &[]), (vec![(9, remove(9, &[]))], false));
    let differ = [(1, WHOLE), (2, WHOLE_OTHER), (3, WHOLE)];
    let expected = vec![(1, merge(&[2], 1)), (2, merge(&[1, 3], 2)), (3, remove(3, &[2]))];
    assert_eq!(steps(&differ, &[]), (expected, false));
    // Another node kept this for a home that was not reachable.
    let returned = [(1, WHOLE), (2, FileCopy { names: 0, ..WHOLE }), (3, NAMED)];
    assert_eq!(steps(&returned, &[]), (vec![(2, merge(&[1, 3], 2)), (3, remove(3, &[2]))], false));
}

#[test]
fn one_node_counts_a_file_and_the_only_holder_is_known() {
    let file = |held| compared(&[3, 1], held);
    assert_eq!(file(&[(1, WHOLE), (3, WHOLE)]).keeper(), Some(3));
    assert_eq!((file(&[(9, WHOLE)]).keeper(), file(&[]).keeper()), (Some(9), None));
    assert_eq!(
        (file(&[(1, WHOLE), (3, NAMED)]).only_holder(), file(&[(1, WHOLE), (3, WHOLE)]).only_holder()),
        (Some(1), None)
    );
}

/// Nodes 1 to 5 rank in this order. Those in `restarting` have been silent for a short time only.
fn steps_without(held: &[(NodeId, FileCopy)], away: &[NodeId], restarting: &[NodeId]) -> (Vec<(NodeId, Step)>, bool) {
    let silent = away.iter().chain(restarting).copied().collect();
    let away = away.iter().copied().collect();
    let file = ComparedFile { silent: &silent, away: &away, ..compared(&[1, 2, 3, 4, 5], held) };
    (file.steps(), file.is_lacking())
}

#[test]
fn the_next_node_fetches_a_file_for_a_home_that_is_away() {
    let copy = |from, to| (to, Step::Copy { from, to });
    let merge = |from, to| (to, Step::Merge { from: vec![from], to });
    assert_eq!(steps_without(&[(1, WHOLE)], &[2], &[]), (vec![copy(1, 3)], true));
    assert_eq!(steps_without(&[(1, WHOLE), (3, NAMED)], &[2], &[]), (vec![copy(1, 3)], true));
    assert_eq!(steps_without(&[(1, WHOLE), (3, WHOLE)], &[2], &[]), (vec![], false));
    assert_eq!(steps_without(&[(1, WHOLE), (5, WHOLE)], &[2], &[]), (vec![], false), "any second copy counts");
    assert_eq!(steps_without(&[(1, WHOLE), (2, WHOLE)], &[3], &[]), (vec![], false), "node 3 is no home");
    assert_eq!(steps_without(&[(1, UPLOAD)], &[2], &[]), (vec![], false));
    // A second node fails: the substitute, or the other home.
    assert_eq!(steps_without(&[(1, WHOLE)], &[2, 3], &[]), (vec![copy(1, 4)], true));
    assert_eq!(steps_without(&[(3, WHOLE)], &[1, 2], &[]), (vec![copy(3, 4)], true));
    assert_eq!(steps_without(&[(1, WHOLE)], &[2, 3, 4, 5], &[]), (vec![], true));
    // Node 9 is leaving, so its copy does not count.
    assert_eq!(steps_without(&[(1, WHOLE), (9, WHOLE)], &[2], &[]), (vec![copy(1, 3)], true));
    assert_eq!(steps_without(&[(1, WHOLE), (3, WHOLE_OTHER)], &[2], &[]), (vec![merge(3, 1), merge(1, 3)], false));
}

#[test]
fn a_restart_copies_nothing() {
    assert_eq!(steps_without(&[(1, WHOLE)], &[], &[2]), (vec![], true));
    assert_eq!(steps_without(&[(1, WHOLE)], &[2], &[3]), (vec![], true), "the substitute restarts");
    assert_eq!(steps_without(&[(3, WHOLE)], &[2], &[1]), (vec![], true), "the other home restarts");
}

#[test]
fn a_substitute_keeps_its_copy_until_the_home_has_bytes_and_names() {
    assert_eq!(steps_without(&[(1, WHOLE), (3, WHOLE)], &[], &[]).0, [(2, Step::Copy { from: 1, to: 2 })]);
    let (steps, _) = steps_without(&[(1, WHOLE), (2, WHOLE_OTHER), (3, WHOLE)], &[], &[]);
    assert_eq!(steps.last(), Some(&(3, Step::Remove { node: 3, uninformed: vec![2] })));
}

/// This is why nodes may disagree about absences.
#[test]
fn an_absence_adds_only_steps_that_remove_nothing() {
    let states = [None, Some(UPLOAD), Some(NAMED), Some(WHOLE), Some(WHOLE_OTHER)];
    // Each of four nodes has one of these states, or restarts (5), or is away (6).
    for case in 0..7usize.pow(4) {
        let state = |node: NodeId| case / 7usize.pow(node as u32 - 1) % 7;
        let held: Vec<_> = (1..=4).filter_map(|node| Some((node, (*states.get(state(node))?)?))).collect();
        let silent: Vec<NodeId> = (1..=4).filter(|node| state(*node) >= 5).collect();
        let away: Vec<NodeId> = (1..=4).filter(|node| state(*node) == 6).collect();
        let (before, _) = steps_without(&held, &[], &silent);
        let (after, _) = steps_without(&held, &away, &silent);
        assert!(before.iter().all(|step| after.contains(step)), "{held:?}, away {away:?}");
        let mut added = after.iter().filter(|step| !before.contains(step));
        assert!(added.all(|(_, step)| !matches!(step, Step::Remove { .. })), "{held:?}, away {away:?}");
    }
}

/// Number of files in each simulation.
const FILES: u128 = 2;

type Names = BTreeSet<u32>;

#[derive(Debug, Clone, Default)]
struct PaperCopy {
    is_whole: bool,
    names: Names,
}

#[derive(Debug, Clone, Default)]
struct PaperNode {
    is_away: bool,
    /// Active nodes that this node knows of.
    active: Vec<NodeId>,
    copies: BTreeMap<Uuid, PaperCopy>,
}

/// A step that a node has decided on and will take later.
struct Intention {
    node: NodeId,
    file: Uuid,
    step: Step,
    active: Vec<NodeId>,
    names: Names,
}

/// Simulated nodes that join, leave, fail and return while messages with files are sent.
#[derive(Default)]
struct World {
    random: u64,
    active: Vec<NodeId>,
    nodes: BTreeMap<NodeId, PaperNode>,
    sent: BTreeMap<Uuid, Names>,
    intentions: Vec<Intention>,
    last_name: u32,
}

fn digest(names: &Names) -> u128 {
    names.iter().fold(0, |sum, name| sum ^ u128::from(*name).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835))
}

fn order(file: Uuid, active: &[NodeId]) -> Vec<NodeId> {
    let holders: Vec<Holder> = active.iter().map(|node| Holder { node: *node, zone: String::new() }).collect();
    rank_nodes(file, &holders)
}

impl World {
    fn new(seed: u64) -> Self {
        let mut world = Self { random: seed * 2 + 1, ..Self::default() };
        world.join();
        world
    }

    fn below(&mut self, end: usize) -> usize {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        (self.random >> 20) as usize % end
    }

    fn some_node(&mut self) -> NodeId {
        let place = self.below(self.nodes.len());
        *self.nodes.keys().nth(place).unwrap()
    }

    fn some_file(&mut self) -> Uuid {
        Uuid::from_u128(self.below(FILES as usize) as u128)
    }

    fn join(&mut self) {
        let node = self.nodes.keys().last().copied().unwrap_or(0).max(self.active.last().copied().unwrap_or(0)) + 1;
        self.active.push(node);
        self.nodes.insert(node, PaperNode { active: self.active.clone(), ..PaperNode::default() });
    }

    /// At most two nodes leave at the same time.
    fn leave(&mut self, node: NodeId) {
        if self.active.len() > 1 && self.nodes.len() < self.active.len() + 2 {
            self.active.retain(|other| *other != node);
        }
    }

    /// Uploads the file if no node has it, and sends a message with it, as far as the nodes that `by` knows allow it.
    fn send(&mut self, by: NodeId, file: Uuid) {
        let ranked = order(file, &self.nodes[&by].active);
        let wanted = ranked.len().min(2);
        let is_there = |world: &Self, node: &NodeId| world.nodes.get(node).is_some_and(|node| !node.is_away);
        let present: Vec<NodeId> = ranked.into_iter().filter(|node| is_there(self, node)).collect();
        if !self.sent.contains_key(&file) {
            if present.len() < wanted {
                return;
            }
            for node in &present[..wanted] {
                let copy = PaperCopy { is_whole: true, ..PaperCopy::default() };
                self.nodes.get_mut(node).unwrap().copies.insert(file, copy);
            }
        }
        let has_it = |node: &PaperNode| !node.is_away && node.copies.get(&file).is_some_and(|copy| copy.is_whole);
        if !self.nodes.values().any(has_it) {
            return;
        }
        self.last_name += 1;
        let mut durable = 0;
        for node in self.nodes.values_mut().filter(|node| has_it(node)) {
            node.copies.get_mut(&file).unwrap().names.insert(self.last_name);
        }
        for id in present {
            let node = self.nodes.get_mut(&id).unwrap();
            // A node that knows that it is leaving does not accept new files.
            if durable < wanted && (node.copies.contains_key(&file) || node.active.contains(&id)) {
                node.copies.entry(file).or_default().names.insert(self.last_name);
                durable += 1;
            }
        }
        self.sent.entry(file).or_default().insert(self.last_name);
    }

    /// Compares the file on all nodes that respond and know the same active nodes.
    fn compare(&mut self, by: NodeId, file: Uuid) -> usize {
        let active = self.nodes[&by].active.clone();
        let answers = |node: &PaperNode| !node.is_away && node.active == active;
        let silent = self.nodes.iter().filter(|(_, node)| !answers(node)).map(|(id, _)| *id).collect();
        let held: Vec<(NodeId, FileCopy)> = self
            .nodes
            .iter()
            .filter(|(_, node)| answers(node))
            .filter_map(|(id, node)| {
                let PaperCopy { is_whole, names } = node.copies.get(&file)?;
                Some((*id, FileCopy { is_whole: *is_whole, names: digest(names) }))
            })
            .collect();
        let ranked = order(file, &active);
        let copies = ranked.len().min(2);
        let compared = ComparedFile { copies, silent: &silent, ..compared(&ranked, &held) };
        let own = compared.steps().into_iter().filter(|(node, _)| *node == by);
        let names = self.nodes[&by].copies.get(&file).map(|copy| copy.names.clone()).unwrap_or_default();
        let intend = |(node, step)| Intention { node, file, step, active: active.clone(), names: names.clone() };
        let before = self.intentions.len();
        self.intentions.extend(own.map(intend));
        self.intentions.len() - before
    }

    fn reached(&self, node: NodeId, file: Uuid) -> Option<&PaperCopy> {
        self.nodes.get(&node).filter(|node| !node.is_away)?.copies.get(&file)
    }

    fn act(&mut self, Intention { node: own, file, step, active, names }: Intention) {
        if self.nodes.get(&own).is_none_or(|node| node.is_away) {
            return;
        }
        match step {
            Step::Copy { from, .. } => {
                let Some(copy) = self.reached(from, file).filter(|copy| copy.is_whole).cloned() else { return };
                let here = self.nodes.get_mut(&own).unwrap().copies.entry(file).or_default();
                here.is_whole = true;
                here.names.extend(copy.names);
            }
            Step::Merge { from, .. } => {
                let learnt: Names = from
                    .iter()
                    .filter_map(|node| self.reached(*node, file))
                    .flat_map(|copy| copy.names.clone())
                    .collect();
                if let Some(here) = self.nodes.get_mut(&own).unwrap().copies.get_mut(&file) {
                    here.names.extend(learnt);
                }
            }
            Step::Remove { uninformed, .. } => {
                if uninformed.iter().any(|home| !self.reached(*home, file).is_some_and(|copy| copy.is_whole)) {
                    return;
                }
                for home in uninformed {
                    self.nodes.get_mut(&home).unwrap().copies.get_mut(&file).unwrap().names.extend(&names);
                }
                let here = self.nodes.get_mut(&own).unwrap();
                if here.active == active && here.copies.get(&file).is_some_and(|copy| copy.names == names) {
                    here.copies.remove(&file);
                    let whole =
                        self.nodes.values().filter(|node| node.copies.get(&file).is_some_and(|copy| copy.is_whole));
                    assert!(whole.count() >= active.len().min(2), "a copy is missed: {:?}", self.nodes);
                }
            }
        }
    }

    /// Removes a leaving node if another one knows the same active nodes and sees no copy there.
    fn forget(&mut self, node: NodeId, by: NodeId) {
        let gone = &self.nodes[&node];
        let leader = &self.nodes[&by];
        let knows = gone.active == leader.active && !leader.active.contains(&node);
        if node != by && knows && !gone.is_away && gone.copies.is_empty() {
            self.nodes.remove(&node);
        }
    }

    fn turn(&mut self) {
        let node = self.some_node();
        let other = self.some_node();
        let file = self.some_file();
        let is_there = !self.nodes[&node].is_away;
        match self.below(20) {
            0 if self.nodes.len() < 5 => self.join(),
            1 => self.leave(node),
            2 => self.nodes.get_mut(&node).unwrap().is_away = true,
            3..5 => self.nodes.get_mut(&node).unwrap().is_away = false,
            5..9 if is_there => self.nodes.get_mut(&node).unwrap().active = self.active.clone(),
            9..11 if is_there => self.send(node, file),
            11..16 if is_there => _ = self.compare(node, file),
            16.. => {
                self.forget(node, other);
                for _ in 0..self.intentions.len().min(2) {
                    let place = self.below(self.intentions.len());
                    let intention = self.intentions.swap_remove(place);
                    self.act(intention);
                }
            }
            _ => {}
        }
    }

    /// True if the cluster still has all bytes of each file, and every name.
    fn nothing_is_lost(&self) -> bool {
        self.sent.iter().all(|(file, names)| {
            let copies: Vec<&PaperCopy> = self.nodes.values().filter_map(|node| node.copies.get(file)).collect();
            let known: Names = copies.iter().flat_map(|copy| copy.names.iter().copied()).collect();
            copies.iter().any(|copy| copy.is_whole) && known.is_superset(names)
        })
    }

    /// Brings all nodes back and lets them work until no step is left.
    fn settle(&mut self) {
        self.intentions.clear();
        let active = self.active.clone();
        self.nodes.values_mut().for_each(|node| (node.is_away, node.active) = (false, active.clone()));
        for _ in 0..10 {
            let mut steps = 0;
            for node in self.nodes.keys().copied().collect::<Vec<_>>() {
                for file in (0..FILES).map(Uuid::from_u128) {
                    steps += self.compare(node, file);
                    std::mem::take(&mut self.intentions).into_iter().for_each(|intention| self.act(intention));
                }
            }
            if steps == 0 {
                return;
            }
        }
        panic!("it goes on for ever");
    }
}

#[test]
fn nothing_is_ever_only_on_a_node_that_is_forgotten() {
    for seed in 0..600 {
        let mut world = World::new(seed);
        for turn in 0..150 {
            world.turn();
            assert!(world.nothing_is_lost(), "seed {seed}, turn {turn}: {:?}, sent {:?}", world.nodes, world.sent);
        }
        world.settle();
        for (file, names) in &world.sent {
            let homes = &order(*file, &world.active)[..world.active.len().min(2)];
            let has_all = |node: &NodeId| {
                world.nodes[node].copies.get(file).is_some_and(|copy| copy.is_whole && copy.names == *names)
            };
            assert!(homes.iter().all(has_all), "seed {seed}: {:?}", world.nodes);
            assert!(
                world.nodes.iter().all(|(node, here)| homes.contains(node) || !here.copies.contains_key(file)),
                "seed {seed}"
            );
        }
    }
}
