//! The nodes of a key tree, sorted in a B-tree of immutable pages. A change makes new pages along one path and shares
//! all others, so neither a clone nor a write depends on the number of nodes.

use std::sync::Arc;

use zeroize::Zeroizing;

use crate::limits::{SEAL_BYTES, VAULT_PAGE_BYTES};

/// A node as `[path 16][bits u8]`, which sorts like the node.
pub(super) type NodeLabel = [u8; 17];

/// An entry is a label and a key.
pub(super) const ENTRY_BYTES: usize = 17 + 32;
/// The size of a child in a stored index page.
pub(super) const LINK_BYTES: usize = 4 + 4 + 32;
/// Levels of index pages. A small tree has them too, so that no tree ever changes its height.
pub(super) const INDEX_LEVELS: u8 = 2;

const MAX_ENTRIES: usize = (VAULT_PAGE_BYTES - SEAL_BYTES) / ENTRY_BYTES;
const MAX_CHILDREN: usize = (VAULT_PAGE_BYTES - SEAL_BYTES) / LINK_BYTES;
/// A new tree leaves room in its pages, or the first change of each would split it.
const FILL_BYTES: usize = MAX_ENTRIES * 3 / 4 * ENTRY_BYTES;

/// A page has either entries or children, and is never empty.
pub(super) struct KeyPage {
    first: NodeLabel,
    pub(super) entries: Zeroizing<Vec<u8>>,
    pub(super) children: Vec<Arc<KeyPage>>,
}

impl KeyPage {
    pub(super) fn of_entries(entries: Zeroizing<Vec<u8>>) -> Option<Arc<Self>> {
        let first: NodeLabel = *entries.first_chunk()?;
        Some(Arc::new(Self { first, entries, children: Vec::new() }))
    }

    pub(super) fn of_children(children: Vec<Arc<Self>>) -> Option<Arc<Self>> {
        let first = children.first()?.first;
        Some(Arc::new(Self { first, entries: Zeroizing::default(), children }))
    }
}

pub(super) fn entries(bytes: &[u8]) -> &[[u8; ENTRY_BYTES]] {
    bytes.as_chunks().0
}

fn label(entry: &[u8; ENTRY_BYTES]) -> &NodeLabel {
    entry.first_chunk().expect("an entry begins with its label")
}

/// Returns the entries of each page, in order.
pub(super) fn runs(pages: &[Arc<KeyPage>]) -> Vec<&[u8]> {
    let mut found = Vec::new();
    for page in pages {
        if page.children.is_empty() {
            found.push(page.entries.as_slice());
        } else {
            found.extend(runs(&page.children));
        }
    }
    found
}

/// Returns the last entry at or before `at`.
pub(super) fn floor<'a>(pages: &'a [Arc<KeyPage>], at: &NodeLabel) -> Option<&'a [u8; ENTRY_BYTES]> {
    let page = pages[..pages.partition_point(|page| page.first <= *at)].last()?;
    if !page.children.is_empty() {
        return floor(&page.children, at);
    }
    let all = entries(&page.entries);
    all[..all.partition_point(|entry| label(entry) <= at)].last()
}

/// Returns the pages with the entries `new` in the place of those from `first` through `last`. Unless `new` is empty,
/// both must be the label of the same existing entry.
pub(super) fn splice(pages: &[Arc<KeyPage>], first: &NodeLabel, last: &NodeLabel, new: &[u8]) -> Vec<Arc<KeyPage>> {
    let from = pages.partition_point(|page| page.first <= *first).saturating_sub(1);
    let to = pages.partition_point(|page| page.first <= *last);
    let mut spliced = pages[..from].to_vec();
    for page in &pages[from..to] {
        if !page.children.is_empty() {
            spliced.extend(index(&splice(&page.children, first, last, new)));
            continue;
        }
        let old = entries(&page.entries);
        let before = &old[..old.partition_point(|entry| label(entry) < first)];
        let after = &old[old.partition_point(|entry| label(entry) <= last)..];
        let joined = Zeroizing::new([before.as_flattened(), new, after.as_flattened()].concat());
        for part in even_parts(entries(&joined), MAX_ENTRIES) {
            spliced.extend(KeyPage::of_entries(Zeroizing::new(part.as_flattened().to_vec())));
        }
    }
    spliced.extend_from_slice(&pages[to..]);
    spliced
}

fn index(children: &[Arc<KeyPage>]) -> Vec<Arc<KeyPage>> {
    even_parts(children, MAX_CHILDREN).filter_map(|part| KeyPage::of_children(part.to_vec())).collect()
}

fn even_parts<T>(items: &[T], max: usize) -> std::slice::Chunks<'_, T> {
    let len = items.len().max(1);
    items.chunks(len.div_ceil(len.div_ceil(max)))
}

/// Makes pages from entries that come in order.
#[derive(Default)]
pub(super) struct KeyPageBuilder {
    full: Vec<Arc<KeyPage>>,
    open: Zeroizing<Vec<u8>>,
}

impl KeyPageBuilder {
    pub(super) fn push(&mut self, label: &NodeLabel, key: &[u8; 32]) {
        // Allocated at once, because a growing buffer leaves copies in memory.
        if self.open.is_empty() {
            self.open.reserve_exact(FILL_BYTES);
        }
        self.open.extend_from_slice(label);
        self.open.extend_from_slice(key);
        if self.open.len() == FILL_BYTES {
            self.full.extend(KeyPage::of_entries(std::mem::take(&mut self.open)));
        }
    }

    /// Returns the pages of the top level.
    pub(super) fn finish(mut self) -> Vec<Arc<KeyPage>> {
        self.full.extend(KeyPage::of_entries(self.open));
        (0..INDEX_LEVELS).fold(self.full, |pages, _| index(&pages))
    }
}
