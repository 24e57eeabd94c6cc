//! The contents of a vault, which are equal on all nodes: a tree of keys for each generation. The same keys are
//! destroyed in all trees.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use chat::ledger::Subject;
use chat::state::record::GroupKey;
use zeroize::Zeroizing;

use super::page::{self, ENTRY_BYTES};
use super::tree::{KeyTree, TreeKey, TreeNode};
use crate::limits::VAULT_GENERATIONS;
use crate::secret::random_key;

/// The current layout of a vault's contents: `[format u8][names 32][generations u32]`, then for each generation
/// `[number u32][nodes u32]` and its nodes as `[path 16][bits u8][key 32]`. Numbers are big-endian.
const FORMAT: u8 = 1;
const FIRST_GENERATION: u32 = 1;

/// The contents of a vault, for another node or a separate copy. They are never logged, and never stored unsealed.
#[derive(Clone)]
pub struct VaultContents {
    /// The key of the hashes that identify subjects.
    pub(super) names: TreeKey,
    pub(super) generations: BTreeMap<u32, KeyTree>,
}

/// The bytes are no valid contents of a vault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("invalid contents of a vault")]
pub struct InvalidContents;

impl VaultContents {
    /// Creates the contents for a new cluster.
    pub fn generate() -> Self {
        let tree = KeyTree::new(Zeroizing::new(random_key()));
        Self { names: Zeroizing::new(random_key()), generations: BTreeMap::from([(FIRST_GENERATION, tree)]) }
    }

    /// Returns the ledger's id of `user` in `app`, or of the whole app.
    pub fn subject(&self, app: &str, user: Option<&str>) -> Subject {
        let hash = |user: Option<&str>| {
            let mut hasher = blake3::Hasher::new_keyed(&self.names);
            hasher.update(&(app.len() as u32).to_be_bytes()).update(app.as_bytes());
            // Distinguishes an app from a user with an empty name.
            if let Some(user) = user {
                hasher.update(&[1]).update(user.as_bytes());
            }
            u64::from_be_bytes(*hasher.finalize().as_bytes().first_chunk().expect("BLAKE3 has 32 bytes"))
        };
        Subject { app: hash(None), user: user.map(|user| hash(Some(user))) }
    }

    /// Returns the ledger's id of a key of the user's consent. It seals nothing: its destruction tells a restore that
    /// the consent was withdrawn after the backup.
    ///
    /// A user has only 4,096 of them for each group, side by side in the tree, so that repeated withdrawals cannot fill
    /// the vault. If two keys share one, a restore withdraws a consent that was given again.
    pub fn withdrawal(&self, app: &str, user: &str, key: &GroupKey) -> Subject {
        let owner = self.subject(app, Some(user)).user.unwrap_or_default();
        let hash = blake3::keyed_hash(&self.names, &key.key);
        let [high, low, ..] = *hash.as_bytes();
        let place = (key.group as u64) << 12 | u64::from(u16::from_be_bytes([high, low]) >> 4);
        Subject { app: Subject::WITHDRAWALS, user: Some(owner << 16 | place) }
    }

    /// Adds a generation. Returns false if it exists or there are too many.
    pub(super) fn add_generation(&mut self, number: u32) -> bool {
        let Some(existing) = self.generations.values().next() else { return false };
        if self.generations.contains_key(&number) || self.generations.len() >= VAULT_GENERATIONS {
            return false;
        }
        let tree = KeyTree::new(Zeroizing::new(random_key())).intersect(existing);
        self.generations.insert(number, tree);
        true
    }

    /// Returns the newest generation, or 0 if there is none.
    pub fn newest(&self) -> u32 {
        self.generations.keys().next_back().copied().unwrap_or_default()
    }

    /// Adds the generations that only `other` has, and destroys all keys that are destroyed in either vault. Returns
    /// true if anything changed. Ignores the vault of another cluster.
    pub fn merge(&mut self, other: &Self) -> bool {
        let (Some(ours), Some(theirs)) = (self.generations.values().next(), other.generations.values().next()) else {
            return false;
        };
        if self.names != other.names {
            return false;
        }
        let ours = ours.clone();
        let is_new = |generation: &u32| !self.generations.contains_key(generation);
        let new: Vec<u32> = other.generations.keys().copied().filter(is_new).collect();
        // Trees that lose nothing keep their pages, which are then not written again.
        let loses_keys = !ours.has_same_nodes(theirs) && !ours.intersect(theirs).has_same_nodes(&ours);
        if loses_keys {
            self.generations.values_mut().for_each(|tree| *tree = tree.intersect(theirs));
        }
        for generation in &new {
            self.generations.insert(*generation, other.generations[generation].intersect(&ours));
        }
        !new.is_empty() || loses_keys
    }

    /// As [`Self::merge`], but the other vault's generations replace those with equal numbers. Returns false for the vault
    /// of another cluster.
    pub(super) fn adopt(&mut self, other: &Self) -> bool {
        if self.names != other.names {
            return false;
        }
        let own = std::mem::replace(self, other.clone());
        self.merge(&own);
        true
    }

    /// True if any of the subjects still has a key.
    pub fn has_any(&self, subjects: &[Subject]) -> bool {
        let mut trees = self.generations.values();
        trees.next().is_some_and(|tree| subjects.iter().any(|subject| tree.has_any(tree_node(*subject))))
    }

    /// Destroys a subject's keys in all generations. Returns true if there were any.
    pub fn destroy(&mut self, subject: Subject) -> bool {
        let node = tree_node(subject);
        self.generations.values_mut().fold(false, |changed, tree| tree.destroy(node) | changed)
    }

    /// Returns the contents as text, for a node that joins.
    pub fn reveal(&self) -> Zeroizing<String> {
        Zeroizing::new(STANDARD_NO_PAD.encode(&*self.to_bytes()))
    }

    /// Parses the text from [`VaultContents::reveal`].
    pub fn revealed(text: &str) -> Result<Self, InvalidContents> {
        Self::from_bytes(&Zeroizing::new(STANDARD_NO_PAD.decode(text).map_err(|_| InvalidContents)?))
    }

    pub fn to_bytes(&self) -> Zeroizing<Vec<u8>> {
        self.part(0, usize::MAX)
    }

    /// Returns the length of [`VaultContents::to_bytes`].
    pub fn encoded_len(&self) -> usize {
        let mut len = 0;
        self.encode(|piece| len += piece.len());
        len
    }

    /// Returns up to `limit` bytes of [`VaultContents::to_bytes`], and copies no others.
    pub fn part(&self, from: usize, limit: usize) -> Zeroizing<Vec<u8>> {
        // Allocated at once, because a growing buffer leaves copies in memory.
        let mut bytes = Zeroizing::new(Vec::<u8>::with_capacity(limit.min(self.encoded_len())));
        let mut to_skip = from;
        self.encode(|piece| {
            let (skipped, rest) = piece.split_at(to_skip.min(piece.len()));
            to_skip -= skipped.len();
            let len = rest.len().min(limit - bytes.len());
            bytes.extend_from_slice(&rest[..len]);
        });
        bytes
    }

    fn encode(&self, mut put: impl FnMut(&[u8])) {
        put(&[FORMAT]);
        put(self.names.as_slice());
        put(&(self.generations.len() as u32).to_be_bytes());
        for (number, tree) in &self.generations {
            let runs = page::runs(&tree.0);
            let nodes: usize = runs.iter().map(|run| run.len() / ENTRY_BYTES).sum();
            put(&number.to_be_bytes());
            put(&(nodes as u32).to_be_bytes());
            for run in runs {
                put(run);
            }
        }
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, InvalidContents> {
        let mut reader = ContentsReader(bytes);
        let contents = reader.contents().ok_or(InvalidContents)?;
        if reader.0.is_empty() { Ok(contents) } else { Err(InvalidContents) }
    }
}

/// Returns the leaf of a user, or the node above all leaves of an app.
pub(super) fn tree_node(subject: Subject) -> TreeNode {
    match subject.user {
        Some(user) => TreeNode::leaf(u128::from(subject.app) << 64 | u128::from(user)),
        None => TreeNode::half(subject.app),
    }
}

pub(super) struct ContentsReader<'a>(pub(super) &'a [u8]);

impl ContentsReader<'_> {
    pub(super) fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*taken)
    }

    pub(super) fn number(&mut self) -> Option<u32> {
        self.take().map(u32::from_be_bytes)
    }

    fn contents(&mut self) -> Option<VaultContents> {
        if self.take()? != [FORMAT] {
            return None;
        }
        let names = Zeroizing::new(self.take()?);
        let count = self.number()?;
        if count == 0 || count as usize > VAULT_GENERATIONS {
            return None;
        }
        let mut generations = BTreeMap::new();
        for _ in 0..count {
            let number = self.number()?;
            let nodes = self.number()?;
            let (entries, rest) = self.0.split_at_checked((nodes as usize).checked_mul(ENTRY_BYTES)?)?;
            self.0 = rest;
            generations.insert(number, KeyTree::from_entries(entries)?);
        }
        Some(VaultContents { names, generations })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contents_come_back_from_their_bytes_and_broken_ones_do_not() {
        let mut contents = VaultContents::generate();
        contents.destroy(contents.subject("main", Some("alice")));
        assert!(contents.add_generation(3) && !contents.add_generation(3));
        let bytes = contents.to_bytes();
        assert_eq!(VaultContents::from_bytes(&bytes).unwrap().to_bytes(), bytes);
        assert_eq!(VaultContents::revealed(&contents.reveal()).unwrap().to_bytes(), bytes);
        for len in (0..bytes.len()).step_by(7) {
            assert!(VaultContents::from_bytes(&bytes[..len]).is_err(), "{len}");
            assert_eq!(contents.part(len, 100).as_slice(), &bytes[len..bytes.len().min(len + 100)]);
        }
        assert!(VaultContents::from_bytes(&[&bytes[..], &[0]].concat()).is_err());
    }

    #[test]
    fn a_withdrawal_destroys_nothing_else_and_many_of_them_stay_small() {
        use chat::privacy::FieldGroup::{C2, C3};
        let mut contents = VaultContents { names: Zeroizing::new([7; 32]), ..VaultContents::generate() };
        let of = |contents: &VaultContents, user, group, number: u32| {
            contents.withdrawal("main", user, &GroupKey { group, key: *blake3::hash(&number.to_be_bytes()).as_bytes() })
        };
        assert!(contents.destroy(of(&contents, "alice", C2, 0)));
        let alice = contents.subject("main", Some("alice"));
        let others = [of(&contents, "alice", C2, 1), of(&contents, "alice", C3, 0), of(&contents, "bob", C2, 0), alice];
        assert!(others.iter().all(|subject| contents.has_any(&[*subject])));
        for number in 0..10_000 {
            contents.destroy(of(&contents, "alice", C2, number));
        }
        assert!(contents.encoded_len() < 100_000, "{}", contents.encoded_len());
    }

    #[test]
    fn subjects_are_told_apart_by_app_and_user() {
        let contents = VaultContents::generate();
        let of = |app, user| contents.subject(app, user);
        assert_eq!(of("main", Some("alice")), of("main", Some("alice")));
        assert_eq!(of("main", Some("alice")).app, of("main", None).app);
        assert_ne!(of("main", Some("alice")).user, of("shop", Some("alice")).user);
        assert_ne!(of("main", Some("")).user, Some(of("main", None).app));
        assert_ne!(VaultContents::generate().subject("main", Some("alice")), of("main", Some("alice")));
    }
}
