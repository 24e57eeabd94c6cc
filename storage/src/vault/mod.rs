//! The vault: every user has a key that can be destroyed ([ADR 70]).
//!
//! Data about a user is sealed with a key that every node can derive and no node stores. Destroying it makes the data
//! unreadable at once, in all copies: logs, snapshots, backups. The vault is a file beside the node's other keys, never
//! in sled, in a Raft log or in a backup.
//!
//! - [`Vault`]: keys by subject, and their destruction. [`SubjectKeys`]: seals and opens data of one subject.
//! - [`VaultContents`]: the data that all vaults of a cluster share, in a form for other nodes.
//! - [`RootProvider`]: holds the key that opens the file.

mod contents;
mod known;
mod page;
mod page_file;
#[cfg(test)]
mod paged_tests;
mod root;
mod store;
mod subject;
mod tree;

use std::io;
use std::path::Path;
use std::sync::Arc;

use chat::ids::{AppId, UserId};
pub use chat::ledger::Subject;
use chat::state::record::GroupKey;
use parking_lot::{Mutex, RwLock};

use crate::error::SealError;
pub use contents::{InvalidContents, VaultContents};
use known::KeyCache;
pub use root::{Assurance, RootProvider, SealedFiles};
use store::Store;
use subject::OpenFailures;
pub use subject::SubjectKeys;

/// The subject's key is destroyed. Data that was sealed with it is unreadable, and nothing new can be sealed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the subject's key was destroyed")]
pub struct Destroyed;

impl From<Destroyed> for SealError {
    fn from(_: Destroyed) -> Self {
        Self::Destroyed
    }
}

/// The result of a destruction, and its reliability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct DestructionReceipt {
    /// The epoch of the vault after the destruction. The keys of all earlier epochs are destroyed.
    pub epoch: u64,
    pub assurance: Assurance,
}

/// The vault of a node. Clones are the same one.
#[derive(Clone)]
pub struct Vault(Arc<VaultInner>);

/// Locks are taken in this order.
struct VaultInner {
    store: Mutex<Store>,
    held: RwLock<HeldKeys>,
    cache: RwLock<KeyCache>,
    open_failures: OpenFailures,
}

struct HeldKeys {
    contents: VaultContents,
    /// The generation that seals new data.
    active: u32,
}

impl Vault {
    /// Creates a node's vault in `dir`, which must exist and be private.
    pub fn create(dir: &Path, provider: Box<dyn RootProvider>, contents: VaultContents) -> io::Result<Self> {
        let store = Store::create(dir, provider, &contents)?;
        Ok(Self::new(store, contents))
    }

    /// Opens an existing vault. It seals with its first generation until [`Vault::activate`] is called.
    pub fn open(dir: &Path, provider: Box<dyn RootProvider>) -> io::Result<Self> {
        let (store, contents) = Store::open(dir, provider)?;
        Ok(Self::new(store, contents))
    }

    /// Returns a vault that only opens data. It is stored nowhere, and every change of it fails.
    pub fn for_reading(contents: VaultContents) -> Self {
        Self::new(Store::nowhere(), contents)
    }

    fn new(store: Store, contents: VaultContents) -> Self {
        let active = contents.generations.keys().next().copied().unwrap_or_default();
        Self(Arc::new(VaultInner {
            store: Mutex::new(store),
            held: RwLock::new(HeldKeys { contents, active }),
            cache: RwLock::default(),
            open_failures: OpenFailures::default(),
        }))
    }

    /// Moves the key that opens the vault to another provider and begins a new epoch. Waits for the disk.
    pub fn entrust(&self, provider: Box<dyn RootProvider>) -> io::Result<()> {
        let mut store = self.0.store.lock();
        let contents = self.contents();
        store.set_provider(provider, &contents)
    }

    /// Converts the vault to pages, unless it has them: a change then writes only the pages that it concerns. Releases
    /// before feature level 7 cannot open them. Waits for the disk.
    pub fn use_pages(&self) -> io::Result<()> {
        let mut store = self.0.store.lock();
        store.use_pages(&self.contents())
    }

    /// Notes that the first `count` subjects of the ledger are destroyed here. A vault in pages stores the number with
    /// its next change. It is no part of the contents, because a restored cluster has another ledger.
    pub fn set_purged(&self, count: u64) {
        self.0.store.lock().state.purged = count;
    }

    /// Returns the number from [`Vault::set_purged`]. After a start it may be an earlier one, or 0.
    pub fn purged(&self) -> u64 {
        self.0.store.lock().state.purged
    }

    /// Returns the keys of a user, which are cached. Callers must not keep them, because they may be destroyed
    /// meanwhile.
    pub fn subject(&self, app: &AppId, user: &UserId) -> Result<Arc<SubjectKeys>, Destroyed> {
        let id = (app.clone(), user.clone());
        if let Some(keys) = self.0.cache.read().by_user.get(&id) {
            return Ok(keys);
        }
        let held = self.0.held.read();
        let keys = self.keys_from(&held, held.contents.subject(app.as_str(), Some(user.as_str())))?;
        self.0.cache.write().by_user.put(id, keys.clone());
        Ok(keys)
    }

    /// Returns the keys of a subject from the ledger or the audit logs.
    pub fn keys(&self, subject: Subject) -> Result<Arc<SubjectKeys>, Destroyed> {
        self.keys_from(&self.0.held.read(), subject)
    }

    /// `held` stays locked until the keys are in the cache: a destruction clears the cache after that.
    fn keys_from(&self, held: &HeldKeys, subject: Subject) -> Result<Arc<SubjectKeys>, Destroyed> {
        if let Some(keys) = self.0.cache.read().by_subject.get(&subject) {
            return Ok(keys);
        }
        let keys = SubjectKeys::derive(&held.contents, held.active, subject, &self.0.open_failures);
        let keys = Arc::new(keys.ok_or(Destroyed)?);
        self.0.cache.write().by_subject.put(subject, keys.clone());
        Ok(keys)
    }

    /// Returns the number of values since the node started that did not open although their user's key exists: they
    /// were changed or moved.
    pub fn unopened(&self) -> u64 {
        self.0.open_failures.count()
    }

    /// Returns the ledger's id of a user, or of a whole app.
    pub fn name(&self, app: &str, user: Option<&str>) -> Subject {
        self.0.held.read().contents.subject(app, user)
    }

    /// Returns the ledger's id of a key of the user's consent.
    pub fn withdrawal(&self, app: &AppId, user: &UserId, key: &GroupKey) -> Subject {
        self.0.held.read().contents.withdrawal(app.as_str(), user.as_str(), key)
    }

    /// True if the user's key is destroyed, alone or with the app. It derives no key, so it suits long lists of users.
    pub fn is_destroyed(&self, app: &AppId, user: &UserId) -> bool {
        let held = self.0.held.read();
        !held.contents.has_any(&[held.contents.subject(app.as_str(), Some(user.as_str()))])
    }

    /// Destroys the keys of subjects in all generations. On return they are deleted from memory and from the disk, as
    /// reliably as the receipt says. Writes nothing if all of them were destroyed before. Waits for the disk.
    pub fn destroy(&self, subjects: &[Subject]) -> io::Result<DestructionReceipt> {
        // A node that starts repeats earlier destructions.
        if self.0.held.read().contents.has_any(subjects) {
            self.update(|contents| {
                let gone = subjects.iter().filter(|subject| contents.destroy(**subject)).count();
                (gone > 0).then_some(())
            })?;
        }
        let store = self.0.store.lock();
        Ok(DestructionReceipt { epoch: store.epoch(), assurance: store.assurance() })
    }

    /// Adds a generation of keys, which does not seal yet. Returns false if it exists or there are too many. Waits for
    /// the disk.
    pub fn add_generation(&self, number: u32) -> io::Result<bool> {
        Ok(self.update(|contents| contents.add_generation(number).then_some(()))?.is_some())
    }

    /// Adds the generations and the destructions of another vault of the cluster. Returns true if any of them was new.
    /// Waits for the disk.
    pub fn take(&self, other: &VaultContents) -> io::Result<bool> {
        Ok(self.update(|contents| contents.merge(other).then_some(()))?.is_some())
    }

    /// As [`Vault::take`], but the other vault's generations replace those with equal numbers.
    pub fn adopt(&self, other: &VaultContents) -> io::Result<()> {
        self.update(|contents| contents.adopt(other).then_some(())).map(drop)
    }

    /// Changes the contents and stores them, unless `change` returns none.
    fn update<T>(&self, change: impl FnOnce(&mut VaultContents) -> Option<T>) -> io::Result<Option<T>> {
        let mut store = self.0.store.lock();
        let mut contents = self.0.held.read().contents.clone();
        let changed = change(&mut contents);
        if changed.is_some() {
            store.replace(&contents)?;
            self.update_held(|held| held.contents = contents);
        }
        Ok(changed)
    }

    /// Seals new data with this generation from now on. Returns false if the vault lacks it.
    pub fn activate(&self, generation: u32) -> bool {
        let exists = self.0.held.read().contents.generations.contains_key(&generation);
        if exists && self.active() != generation {
            self.update_held(|held| held.active = generation);
        }
        exists
    }

    pub fn active(&self) -> u32 {
        self.0.held.read().active
    }

    /// Returns the newest generation of the vault.
    pub fn newest(&self) -> u32 {
        self.0.held.read().contents.newest()
    }

    /// Returns the data that another node's vault needs.
    pub fn contents(&self) -> VaultContents {
        self.0.held.read().contents.clone()
    }

    /// Returns the contents and their epoch, which changes with every change of them.
    pub fn version(&self) -> (u64, VaultContents) {
        let store = self.0.store.lock();
        (store.epoch(), self.contents())
    }

    pub fn assurance(&self) -> Assurance {
        self.0.store.lock().assurance()
    }

    fn update_held(&self, change: impl FnOnce(&mut HeldKeys)) {
        let mut held = self.0.held.write();
        change(&mut held);
        *self.0.cache.write() = KeyCache::default();
    }
}

/// Contents that tests share, so that a vault can be opened again.
#[cfg(test)]
pub(crate) static TEST_KEYS: std::sync::LazyLock<VaultContents> = std::sync::LazyLock::new(VaultContents::generate);

#[cfg(test)]
impl Vault {
    /// Creates a vault in a new directory below `dir`, because an earlier one may still be open.
    pub(crate) fn of_a_test(dir: &Path, contents: &VaultContents) -> Self {
        let dir = dir.join(crate::hex(&crate::secret::random_key()[..8]));
        std::fs::create_dir(&dir).unwrap();
        Self::create(&dir, Box::new(SealedFiles::new(&dir, &crate::NodeKey::generate())), contents.clone()).unwrap()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeKey;

    fn user(name: &str) -> UserId {
        UserId::new(name).unwrap()
    }

    #[test]
    fn what_was_sealed_for_a_user_is_illegible_once_their_key_is_destroyed() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path();
        let key = NodeKey::generate();
        let vault = Vault::create(dir, Box::new(SealedFiles::new(dir, &key)), VaultContents::generate()).unwrap();
        let main = AppId::new("main").unwrap();
        let shop = AppId::new("shop").unwrap();
        let [alice, bob, eve] = [user("alice"), user("bob"), user("eve")];
        let sealed = |app, user| vault.subject(app, user).unwrap().seal("note", b"hello");
        let notes = [(&main, &alice), (&main, &bob), (&shop, &alice), (&shop, &eve)];
        let notes = notes.map(|(app, user)| (app, user, sealed(app, user)));
        let legible = |vault: &Vault| {
            notes.each_ref().map(|(app, user, note)| match vault.subject(app, user) {
                Ok(keys) => keys.open("note", note).unwrap() == b"hello",
                Err(Destroyed) => false,
            })
        };
        assert_eq!(legible(&vault), [true; 4]);

        let receipt = vault.destroy(&[vault.name("main", Some("alice"))]).unwrap();
        assert_eq!(legible(&vault), [false, true, true, true]);
        assert_eq!(vault.destroy(&[vault.name("main", Some("alice"))]).unwrap(), receipt, "nothing was written");
        assert!(vault.destroy(&[vault.name("shop", None)]).unwrap().epoch > receipt.epoch);
        assert_eq!(legible(&vault), [false, true, false, false]);
        let other = NodeKey::generate();
        vault.entrust(Box::new(SealedFiles::new(dir, &other))).unwrap();
        drop(vault);
        assert!(Vault::open(dir, Box::new(SealedFiles::new(dir, &key))).is_err());
        let vault = Vault::open(dir, Box::new(SealedFiles::new(dir, &other))).unwrap();
        assert_eq!(legible(&vault), [false, true, false, false]);
    }

    #[test]
    fn a_generation_from_another_vault_has_the_holes_of_both() {
        let temp = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let here = Vault::of_a_test(temp[0].path(), &VaultContents::generate());
        let key = NodeKey::generate();
        let there = SealedFiles::new(temp[1].path(), &key);
        let there = Vault::create(temp[1].path(), Box::new(there), here.contents()).unwrap();
        let alice = here.name("main", Some("alice"));
        let bob = here.name("main", Some("bob"));
        let carol = here.name("main", Some("carol"));
        // `here` lacks the destruction of alice's key and the second generation. `there` lacks the destruction of bob's
        // key.
        there.destroy(&[alice]).unwrap();
        assert!(there.add_generation(2).unwrap());
        here.destroy(&[bob]).unwrap();
        assert!(!here.activate(2) && here.active() == 1);
        assert!(here.take(&there.contents()).unwrap() && here.activate(2));
        assert!(!here.take(&there.contents()).unwrap(), "there is nothing new");
        assert!([alice, bob].iter().all(|gone| here.keys(*gone).is_err()));
        let sealed = here.keys(carol).unwrap().seal("note", b"hello");
        let there = there.keys(carol).unwrap();
        assert_eq!(there.open("note", &sealed).unwrap(), b"hello");
    }
}
