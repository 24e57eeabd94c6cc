//! A binary tree of keys in which single leaves can be destroyed: the puncturable pseudorandom function of Goldreich,
//! Goldwasser and Micali ("How to construct random functions", 1986). The keys of a node's children are derived from
//! its own, so the root gives the keys of all leaves. To destroy a leaf, the nodes above it are replaced by their other
//! children. The remaining nodes give all keys except that one.

use std::iter::Peekable;
use std::sync::Arc;

use zeroize::Zeroizing;

use super::page::{self, ENTRY_BYTES, KeyPage, KeyPageBuilder, NodeLabel};

pub(super) type TreeKey = Zeroizing<[u8; 32]>;

/// Levels below the root.
const DEPTH: u8 = 128;

/// A node: the first `bits` bits of the path from the root. All other bits are 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TreeNode {
    path: u128,
    bits: u8,
}

impl TreeNode {
    pub(super) const ROOT: Self = Self { path: 0, bits: 0 };

    pub(super) fn leaf(path: u128) -> Self {
        Self { path, bits: DEPTH }
    }

    /// Returns the node at half depth, above all leaves whose path begins with `first`.
    pub(super) fn half(first: u64) -> Self {
        Self { path: u128::from(first) << 64, bits: DEPTH / 2 }
    }

    fn label(self) -> NodeLabel {
        let mut label = [self.bits; 17];
        label[..16].copy_from_slice(&self.path.to_be_bytes());
        label
    }

    fn is_valid(self) -> bool {
        self.bits <= DEPTH && self.path & self.mask() == 0
    }

    fn last_leaf(self) -> Self {
        Self::leaf(self.path | self.mask())
    }

    /// The bits in which the leaves below this node differ.
    fn mask(self) -> u128 {
        u128::MAX.checked_shr(self.bits.into()).unwrap_or(0)
    }

    fn covers(self, other: Self) -> bool {
        self.bits <= other.bits && other.path & !self.mask() == self.path
    }

    fn child(self, right: bool) -> Self {
        let bits = self.bits + 1;
        Self { path: self.path | u128::from(right) << (DEPTH - bits), bits }
    }

    /// True if the path to `self` turns right after its first `bits` bits.
    fn turns_right(self, bits: u8) -> bool {
        self.path >> (DEPTH - 1 - bits) & 1 == 1
    }
}

fn child(parent: &[u8; 32], right: bool) -> TreeKey {
    Zeroizing::new(*blake3::keyed_hash(parent, &[u8::from(right)]).as_bytes())
}

fn decode(entry: &[u8; ENTRY_BYTES]) -> (TreeNode, &[u8; 32]) {
    let path = u128::from_be_bytes(*entry.first_chunk().expect("an entry begins with its path"));
    (TreeNode { path, bits: entry[16] }, entry.last_chunk().expect("an entry ends with its key"))
}

/// Adds the keys at or below `node` that the sorted nodes of `others` have too.
fn add_common(
    node: TreeNode,
    key: &[u8; 32],
    others: &mut Peekable<impl Iterator<Item = TreeNode>>,
    common: &mut KeyPageBuilder,
) {
    while others.next_if(|other| other.last_leaf() < node).is_some() {}
    let Some(&other) = others.peek() else { return };
    if other.covers(node) {
        common.push(&node.label(), key);
    } else if node.covers(other) {
        for right in [false, true] {
            add_common(node.child(right), &child(key, right), others, common);
        }
    }
}

/// The remaining nodes of a tree, by their top pages. No node is above another one. Clones share their pages.
#[derive(Clone)]
pub(super) struct KeyTree(pub(super) Vec<Arc<KeyPage>>);

impl KeyTree {
    pub(super) fn new(root: TreeKey) -> Self {
        let mut pages = KeyPageBuilder::default();
        pages.push(&TreeNode::ROOT.label(), &root);
        Self(pages.finish())
    }

    /// Returns the same keys without those that `other` lacks.
    pub(super) fn intersect(&self, other: &Self) -> Self {
        let mut others = other.nodes().map(|(node, _)| node).peekable();
        let mut common = KeyPageBuilder::default();
        self.nodes().for_each(|(node, key)| add_common(node, key, &mut others, &mut common));
        Self(common.finish())
    }

    /// True if the same keys are destroyed in both trees.
    pub(super) fn has_same_nodes(&self, other: &Self) -> bool {
        self.nodes().map(|(node, _)| node).eq(other.nodes().map(|(node, _)| node))
    }

    fn nodes(&self) -> impl Iterator<Item = (TreeNode, &[u8; 32])> {
        page::runs(&self.0).into_iter().flat_map(page::entries).map(decode)
    }

    /// Returns none if a node is invalid, out of order, or above another one.
    pub(super) fn from_entries(bytes: &[u8]) -> Option<Self> {
        let mut pages = KeyPageBuilder::default();
        let mut previous: Option<TreeNode> = None;
        for (node, key) in page::entries(bytes).iter().map(decode) {
            if !node.is_valid() || previous.is_some_and(|previous| node <= previous.last_leaf()) {
                return None;
            }
            pages.push(&node.label(), key);
            previous = Some(node);
        }
        Some(Self(pages.finish()))
    }

    /// Returns the last remaining node at or before `node`.
    fn floor(&self, node: TreeNode) -> Option<(TreeNode, &[u8; 32])> {
        page::floor(&self.0, &node.label()).map(decode)
    }

    /// Returns the remaining node at or above `node`. It is the last one before it, because no other one can be in
    /// between.
    fn ancestor(&self, node: TreeNode) -> Option<(TreeNode, TreeKey)> {
        let (ancestor, key) = self.floor(node)?;
        ancestor.covers(node).then(|| (ancestor, Zeroizing::new(*key)))
    }

    /// Returns the key of `node`, or none if it or any key below it is destroyed.
    pub(super) fn key(&self, node: TreeNode) -> Option<TreeKey> {
        let (ancestor, key) = self.ancestor(node)?;
        Some((ancestor.bits..node.bits).fold(key, |key, bits| child(&key, node.turns_right(bits))))
    }

    /// True if there is any key at or below `node`.
    pub(super) fn has_any(&self, node: TreeNode) -> bool {
        self.floor(node.last_leaf()).is_some_and(|(found, _)| found.covers(node) || node.covers(found))
    }

    /// Destroys all keys at or below `node`, and no others. Returns true if there were any.
    pub(super) fn destroy(&mut self, node: TreeNode) -> bool {
        if !self.has_any(node) {
            return false;
        }
        let Some((mut at, mut key)) = self.ancestor(node) else {
            self.0 = page::splice(&self.0, &node.label(), &node.last_leaf().label(), &[]);
            return true;
        };
        let replaced = at.label();
        let mut siblings = Zeroizing::new(vec![0u8; usize::from(node.bits - at.bits) * ENTRY_BYTES]);
        let mut places = siblings.chunks_mut(ENTRY_BYTES);
        while at != node {
            let right = node.turns_right(at.bits);
            // A sibling on the left sorts before all deeper ones, and one on the right after them.
            let place = if right { places.next() } else { places.next_back() };
            let (label, sibling) = place.expect("each level has a place").split_at_mut(replaced.len());
            label.copy_from_slice(&at.child(!right).label());
            sibling.copy_from_slice(child(&key, !right).as_slice());
            at = at.child(right);
            key = child(&key, right);
        }
        self.0 = page::splice(&self.0, &replaced, &replaced, &siblings);
        true
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn whole() -> KeyTree {
        KeyTree::new(Zeroizing::new([7; 32]))
    }

    fn bytes(tree: &KeyTree) -> Vec<u8> {
        page::runs(&tree.0).concat()
    }

    /// Many paths share their beginnings, and many apps share users.
    fn node() -> impl Strategy<Value = TreeNode> {
        let word = prop_oneof![0..4u64, Just(u64::MAX), Just(1 << 63), any::<u64>()];
        (word.clone(), proptest::option::weighted(0.8, word)).prop_map(|(app, user)| match user {
            Some(user) => TreeNode::leaf(u128::from(app) << 64 | u128::from(user)),
            None => TreeNode::half(app),
        })
    }

    proptest! {
        #[test]
        fn what_is_destroyed_is_gone_and_everything_else_is_as_before(
            gone in proptest::collection::vec(node(), 0..12),
            asked in proptest::collection::vec(node(), 1..24),
        ) {
            let mut tree = whole();
            gone.iter().for_each(|node| _ = tree.destroy(*node));
            for asked in asked.iter().chain(&gone) {
                let is_gone = gone.iter().any(|gone| gone.covers(*asked) || asked.covers(*gone));
                let expected = (!is_gone).then(|| whole().key(*asked).unwrap());
                prop_assert_eq!(tree.key(*asked), expected);
            }
        }

        #[test]
        fn any_order_and_any_repetition_gives_the_same_tree(
            mut gone in proptest::collection::vec(node(), 0..12),
            turn in any::<proptest::sample::Index>(),
        ) {
            let destroy = |nodes: &[TreeNode]| {
                let mut tree = whole();
                nodes.iter().for_each(|node| _ = tree.destroy(*node));
                bytes(&tree)
            };
            let first = destroy(&gone);
            if !gone.is_empty() {
                let by = turn.index(gone.len());
                gone.push(gone[by]);
                gone.rotate_left(by);
                gone.reverse();
            }
            prop_assert_eq!(&destroy(&gone), &first);
            // The remaining nodes give no destroyed key: none of them is at or above a destroyed node.
            let tree = KeyTree::from_entries(&first).unwrap();
            prop_assert!(tree.nodes().all(|(left, _)| !gone.iter().any(|gone| left.covers(*gone) || gone.covers(left))));
        }

        #[test]
        fn a_narrowed_tree_lacks_what_either_lacks(
            here in proptest::collection::vec(node(), 0..8),
            there in proptest::collection::vec(node(), 0..8),
        ) {
            let destroy = |root: u8, gone: &[TreeNode]| {
                let mut tree = KeyTree::new(Zeroizing::new([root; 32]));
                gone.iter().for_each(|node| _ = tree.destroy(*node));
                tree
            };
            let both = [here.clone(), there.clone()].concat();
            prop_assert_eq!(bytes(&destroy(7, &here).intersect(&destroy(8, &there))), bytes(&destroy(7, &both)));
        }
    }

    #[test]
    fn nodes_come_back_from_their_entries_and_nothing_else_does() {
        let entry = |path: u128, bits: u8| [&path.to_be_bytes()[..], &[bits], &[9; 32]].concat();
        for node in [TreeNode::ROOT, TreeNode::half(5), TreeNode::leaf(9)] {
            let tree = KeyTree::from_entries(&entry(node.path, node.bits)).unwrap();
            assert_eq!(*tree.key(node).unwrap(), [9; 32]);
            assert_eq!(bytes(&tree), entry(node.path, node.bits));
        }
        let nested = [entry(5 << 64, 64), entry(5 << 64, 128)].concat();
        let unsorted = [entry(2, 128), entry(1, 128)].concat();
        for invalid in [entry(1, 64), entry(0, 129), nested, unsorted] {
            assert!(KeyTree::from_entries(&invalid).is_none());
        }
    }
}
