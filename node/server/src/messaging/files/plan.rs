//! Decides what nodes do about a file after they have compared their copies.
//!
//! **Copies are removed last.** A copy is only removed, and a node only leaves the cluster, after the remaining nodes
//! have stored the file's bytes and every name that the copy has. A name is a message that refers to the file.
//! Therefore
//!
//! - the first active nodes in the file's ranking are its homes. A home fetches the bytes and names that it lacks;
//! - any other node gives its names to the homes, and then removes its copy. It may have lost its rank to a new node,
//!   or be leaving the cluster. Homes that have not responded do not count;
//! - a leaving node can be removed once it has no copy.
//!
//! A home that is away stays a home. The next node in the ranking is its substitute, and fetches the file, too. An
//! absence only adds copies and names, so nodes need not agree on it.
//!
//! Everything here is pure: with the same responses, all nodes decide on the same steps.

use std::collections::BTreeSet;

use chat::ids::NodeId;

/// A node's copy of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FileCopy {
    /// The node has all bytes, on its disk or in the bucket.
    pub(super) is_whole: bool,
    /// Digest of the names that the node has, or 0 if it has none.
    pub(super) names: u128,
}

impl FileCopy {
    /// True if a message may need the copy. Otherwise it is an incomplete upload.
    pub(super) fn is_needed(self) -> bool {
        self.is_whole || self.names != 0
    }
}

/// A file with the copies that nodes have reported.
#[derive(Debug, Clone, Copy)]
pub(super) struct ComparedFile<'a> {
    /// Active nodes by preference for the file.
    pub(super) ranked: &'a [NodeId],
    /// The number of homes, at least 1.
    pub(super) copies: usize,
    /// Nodes that have any of the file.
    pub(super) held: &'a [(NodeId, FileCopy)],
    /// Members that did not respond, or that know other active nodes.
    pub(super) silent: &'a BTreeSet<NodeId>,
    /// The silent members that have not been reached for long.
    pub(super) away: &'a BTreeSet<NodeId>,
}

/// A step that a node can take.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// A home or a substitute fetches missing bytes, with the names of all nodes.
    Copy { from: NodeId, to: NodeId },
    /// A home fetches missing names from these nodes. While a home is away, other nodes with a copy do so, too.
    Merge { from: Vec<NodeId>, to: NodeId },
    /// A node that is not a home removes its copy after these homes have its names. The other homes have them already.
    Remove { node: NodeId, uninformed: Vec<NodeId> },
}

impl ComparedFile<'_> {
    /// Returns all steps that are possible now, each with the node that takes it.
    pub(super) fn steps(&self) -> Vec<(NodeId, Step)> {
        let homes = self.homes();
        let substitutes = self.substitutes();
        let fetches = |node: &NodeId| homes.contains(node) || substitutes.contains(node);
        let guests = self.held.iter().map(|(node, _)| *node).filter(|node| !fetches(node));
        let candidates = homes.iter().chain(&substitutes).copied().chain(guests);
        let step = |node| if fetches(&node) { self.fetch(node) } else { self.guest_step(node) };
        let responding = candidates.filter(|node| !self.silent.contains(node));
        responding.filter_map(|node| Some((node, step(node)?))).collect()
    }

    /// True if a message may need the file, and too few active nodes have all of it.
    pub(super) fn is_lacking(&self) -> bool {
        let whole = self.ranked.iter().filter(|node| self.is_whole(**node)).count();
        whole < self.copies && self.held.iter().any(|(_, copy)| copy.is_needed())
    }

    /// Returns the only node that has all bytes, as far as nodes have responded.
    pub(super) fn only_holder(&self) -> Option<NodeId> {
        let mut whole = self.held.iter().filter(|(_, copy)| copy.is_whole);
        whole.next().filter(|_| whole.next().is_none()).map(|(node, _)| *node)
    }

    /// Returns the node that counts the file and checks whether a message still has it. It is one of those with a copy.
    pub(super) fn keeper(&self) -> Option<NodeId> {
        let active = self.ranked.iter().find(|node| self.copy(**node).is_some()).copied();
        active.or_else(|| self.held.first().map(|(node, _)| *node))
    }

    fn homes(&self) -> &[NodeId] {
        &self.ranked[..self.copies.min(self.ranked.len())]
    }

    fn homes_away(&self) -> usize {
        self.homes().iter().filter(|home| self.away.contains(home)).count()
    }

    /// Returns the nodes that have yet to fetch the file for homes that are away. A node that has been silent for a
    /// short time keeps its turn, so that its restart does not send its files to the next one.
    fn substitutes(&self) -> Vec<NodeId> {
        let others = self.ranked[self.homes().len()..].iter().copied();
        let whole = others.clone().filter(|node| self.is_whole(*node)).count();
        let candidates = others.filter(|node| !self.is_whole(*node) && !self.away.contains(node));
        candidates.take(self.homes_away().saturating_sub(whole)).collect()
    }

    fn copy(&self, node: NodeId) -> Option<FileCopy> {
        self.held.iter().find(|(holder, _)| *holder == node).map(|(_, copy)| *copy)
    }

    fn is_whole(&self, node: NodeId) -> bool {
        self.copy(node).is_some_and(|copy| copy.is_whole)
    }

    /// Returns the step of a node that has some of the file, but need not fetch its bytes.
    fn guest_step(&self, node: NodeId) -> Option<Step> {
        if self.homes_away() == 0 {
            return self.removal(node);
        }
        // The copy stays until the home is back, and may become the last one. So it needs all names.
        if self.copy(node).is_some_and(FileCopy::is_needed) { self.merge(node) } else { None }
    }

    fn fetch(&self, node: NodeId) -> Option<Step> {
        if !self.is_whole(node) {
            let from = self.held.iter().find(|(_, copy)| copy.is_whole).map(|(holder, _)| *holder)?;
            return Some(Step::Copy { from, to: node });
        }
        self.merge(node)
    }

    fn merge(&self, node: NodeId) -> Option<Step> {
        let from =
            self.differing(node, self.held.iter().filter(|(_, copy)| copy.names != 0).map(|(holder, _)| *holder));
        (!from.is_empty()).then_some(Step::Merge { from, to: node })
    }

    fn removal(&self, node: NodeId) -> Option<Step> {
        let homes = self.homes();
        let are_whole = homes.iter().all(|home| self.is_whole(*home) && !self.silent.contains(home));
        if homes.len() < self.copies || !are_whole {
            return None;
        }
        let knows_none = self.copy(node).is_none_or(|copy| copy.names == 0);
        let uninformed = if knows_none { Vec::new() } else { self.differing(node, homes.iter().copied()) };
        Some(Step::Remove { node, uninformed })
    }

    /// Returns the nodes of `others` whose names differ from those of `node`.
    fn differing(&self, node: NodeId, others: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let names = |node| self.copy(node).map_or(0, |copy| copy.names);
        others.filter(|other| names(*other) != names(node)).collect()
    }
}

#[cfg(test)]
#[path = "plan_tests.rs"]
mod tests;
