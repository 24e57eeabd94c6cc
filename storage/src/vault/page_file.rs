//! The file of a vault's pages, in slots of equal size. Each page is sealed with a random key that only the link in its
//! parent has, and the links to the top pages are in the head, which is sealed for one epoch. So a replaced page cannot
//! be opened once that epoch's key is destroyed. New pages go only into slots that no head leads to.
//!
//! A link is `[slot u32][sealed length u32][key 32]`. The head is `[purged u64][names 32]`, then for each generation
//! `[number u32][links u32]` and its links. Numbers are big-endian.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use zeroize::Zeroizing;

use super::contents::{ContentsReader, VaultContents};
use super::page::{INDEX_LEVELS, KeyPage, LINK_BYTES};
use super::tree::{KeyTree, TreeKey};
use crate::cipher::{SealContext, ValueSealer};
use crate::limits::{SEAL_BYTES, VAULT_PAGE_BYTES};
use crate::secret::{invalid, random_key};

pub(super) const PAGES: &str = "pages.secret";
const NAME: &str = "vault page";

struct KeyPageSlot {
    number: u32,
    /// Boxed, because a map leaves copies of its values in memory.
    key: Box<TreeKey>,
    /// The number of pages and heads that link to it.
    parents: usize,
}

#[derive(Default)]
pub(super) struct KeyPageFile {
    path: PathBuf,
    /// The top pages of every head that may be the current one, the newest last. A failed write leaves several.
    heads: Vec<Vec<Arc<KeyPage>>>,
    /// By the address of the page, which `heads` keeps alive.
    used: HashMap<usize, KeyPageSlot>,
    /// All unused slots before `end`.
    free: BTreeSet<u32>,
    end: u32,
}

impl KeyPageFile {
    /// Creates an empty file. No head may lead to an earlier one.
    pub(super) fn create(dir: &Path) -> io::Result<Self> {
        let path = dir.join(PAGES);
        OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&path)?;
        File::open(dir)?.sync_all()?;
        Ok(Self { path, ..Self::default() })
    }

    /// Reads all pages that `head` leads to. Also returns the head's position in the ledger.
    pub(super) fn read(dir: &Path, head: &[u8]) -> io::Result<(Self, VaultContents, u64)> {
        let mut pages = Self { path: dir.join(PAGES), ..Self::default() };
        let read = pages.read_head(&mut ContentsReader(head));
        let (contents, purged) = read.map_err(|error| invalid(&pages.path, &format!("cannot be read: {error}")))?;
        let used: BTreeSet<u32> = pages.used.values().map(|slot| slot.number).collect();
        pages.end = used.last().map_or(0, |last| last + 1);
        pages.free = (0..pages.end).filter(|number| !used.contains(number)).collect();
        pages.heads.push(top_pages(&contents));
        Ok((pages, contents, purged))
    }

    fn read_head(&mut self, head: &mut ContentsReader<'_>) -> io::Result<(VaultContents, u64)> {
        let file = File::open(&self.path)?;
        let purged = u64::from_be_bytes(required(head.take())?);
        let names: TreeKey = Zeroizing::new(required(head.take())?);
        let mut generations = BTreeMap::new();
        while let Some(number) = head.number() {
            let count = required(head.number())?;
            let top = (0..count).map(|_| self.read_page(&file, head, INDEX_LEVELS));
            generations.insert(number, KeyTree(top.collect::<io::Result<_>>()?));
        }
        Ok((VaultContents { names, generations }, purged))
    }

    /// Reads the page of the next link, with the `levels` below it.
    fn read_page(&mut self, file: &File, links: &mut ContentsReader<'_>, levels: u8) -> io::Result<Arc<KeyPage>> {
        let number = required(links.number())?;
        let len = required(links.number().filter(|len| *len as usize <= VAULT_PAGE_BYTES))?;
        let mut sealed = vec![0; len as usize];
        let key: Box<TreeKey> = Box::new(Zeroizing::new(required(links.take())?));
        file.read_exact_at(&mut sealed, offset(number))?;
        let plain = ValueSealer::new(&key).open(&SealContext::named(NAME), &sealed);
        let plain = Zeroizing::new(plain.map_err(io::Error::other)?);
        let page = if levels == 0 {
            required(KeyPage::of_entries(plain))?
        } else {
            let mut children = Vec::new();
            for link in plain.chunks(LINK_BYTES) {
                children.push(self.read_page(file, &mut ContentsReader(link), levels - 1)?);
            }
            required(KeyPage::of_children(children))?
        };
        self.used.insert(address(&page), KeyPageSlot { number, key, parents: 1 });
        Ok(page)
    }

    /// Writes the pages that the file lacks, waits for the disk, and returns the new head.
    pub(super) fn write(&mut self, contents: &VaultContents, purged: u64) -> io::Result<Zeroizing<Vec<u8>>> {
        let file = OpenOptions::new().write(true).open(&self.path)?;
        let len = file.metadata()?.len();
        let top = top_pages(contents);
        let mut new = Vec::new();
        top.iter().for_each(|page| self.retain(page, &mut new));
        if let Err(error) = new.iter().try_for_each(|page| self.write_page(&file, page)).and_then(|()| file.sync_all())
        {
            top.iter().for_each(|page| self.release(page));
            // Gives a full disk its space back. The first error says more than this one would.
            let _ = file.set_len(len);
            return Err(error);
        }
        let mut head = Zeroizing::new(Vec::with_capacity(40 + 8 * contents.generations.len() + LINK_BYTES * top.len()));
        head.extend_from_slice(&purged.to_be_bytes());
        head.extend_from_slice(&*contents.names);
        for (number, tree) in &contents.generations {
            head.extend_from_slice(&number.to_be_bytes());
            head.extend_from_slice(&(tree.0.len() as u32).to_be_bytes());
            head.extend_from_slice(&self.links(&tree.0));
        }
        self.heads.push(top);
        Ok(head)
    }

    /// Frees the slots that only earlier heads lead to. The newest head must be durable.
    pub(super) fn release_earlier_heads(&mut self) {
        let earlier: Vec<_> = self.heads.drain(..self.heads.len().saturating_sub(1)).flatten().collect();
        earlier.iter().for_each(|page| self.release(page));
    }

    /// Counts a link to `page`. Pages without a slot get one, and are added to `new`.
    fn retain(&mut self, page: &Arc<KeyPage>, new: &mut Vec<Arc<KeyPage>>) {
        if let Some(slot) = self.used.get_mut(&address(page)) {
            slot.parents += 1;
            return;
        }
        let number = self.free.pop_first().unwrap_or(self.end);
        self.end = self.end.max(number + 1);
        let key = Box::new(Zeroizing::new(random_key()));
        self.used.insert(address(page), KeyPageSlot { number, key, parents: 1 });
        new.push(page.clone());
        page.children.iter().for_each(|child| self.retain(child, new));
    }

    fn release(&mut self, page: &Arc<KeyPage>) {
        let slot = self.used.get_mut(&address(page)).expect("a page has a slot while anything links to it");
        slot.parents -= 1;
        if slot.parents == 0 {
            self.free.insert(slot.number);
            self.used.remove(&address(page));
            page.children.iter().for_each(|child| self.release(child));
        }
    }

    fn write_page(&self, file: &File, page: &Arc<KeyPage>) -> io::Result<()> {
        let slot = &self.used[&address(page)];
        let links = self.links(&page.children);
        let plain = if links.is_empty() { &page.entries } else { &links };
        let mut sealed = ValueSealer::new(&slot.key).seal(&SealContext::named(NAME), plain);
        sealed.resize(VAULT_PAGE_BYTES, 0);
        file.write_all_at(&sealed, offset(slot.number))
    }

    fn links(&self, pages: &[Arc<KeyPage>]) -> Zeroizing<Vec<u8>> {
        let mut links = Zeroizing::new(Vec::with_capacity(LINK_BYTES * pages.len()));
        for page in pages {
            let slot = &self.used[&address(page)];
            let len = SEAL_BYTES + page.entries.len() + LINK_BYTES * page.children.len();
            links.extend_from_slice(&slot.number.to_be_bytes());
            links.extend_from_slice(&(len as u32).to_be_bytes());
            links.extend_from_slice(slot.key.as_slice());
        }
        links
    }
}

fn top_pages(contents: &VaultContents) -> Vec<Arc<KeyPage>> {
    contents.generations.values().flat_map(|tree| tree.0.iter().cloned()).collect()
}

fn address(page: &Arc<KeyPage>) -> usize {
    Arc::as_ptr(page).addr()
}

fn offset(slot: u32) -> u64 {
    u64::from(slot) * VAULT_PAGE_BYTES as u64
}

fn required<T>(value: Option<T>) -> io::Result<T> {
    value.ok_or_else(|| io::ErrorKind::InvalidData.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_remaining_key_opens_a_replaced_page() {
        let temp = tempfile::tempdir().unwrap();
        let mut contents = VaultContents::generate();
        for user in 0..30 {
            contents.destroy(contents.subject("main", Some(&user.to_string())));
        }
        let mut pages = KeyPageFile::create(temp.path()).unwrap();
        pages.write(&contents, 0).unwrap();
        let before: HashMap<u32, [u8; 32]> = pages.used.values().map(|slot| (slot.number, **slot.key)).collect();
        let alice = contents.subject("main", Some("alice"));
        contents.destroy(alice);
        let head = pages.write(&contents, 0).unwrap();

        let (after, found, _) = KeyPageFile::read(temp.path(), &head).unwrap();
        assert!(!found.has_any(&[alice]));
        assert_eq!(after.free.len(), 3, "the page of her key and the two above it are replaced");
        assert!(after.free.iter().all(|replaced| after.used.values().all(|slot| **slot.key != before[replaced])));
    }
}
