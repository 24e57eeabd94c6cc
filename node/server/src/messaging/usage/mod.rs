//! Counts each app's active users, messages and storage by day (ADR 148), and keeps the counts in a sealed file for each
//! app. `operators::admin::usage` exchanges them with other nodes.

mod core;
mod last_uses;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fs, io};

use chat::ids::{AppId, NodeId};
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_control::usage::DAY_MS;
use parking_lot::Mutex;
use storage::{ClusterKey, WordSealer};

pub(crate) use self::core::UsageDays;
pub(crate) use self::last_uses::LastUses;

/// It has the version of the files' format.
const PURPOSE: &str = "daily usage 1";
/// The extension tells it from the files of apps.
const LAST_USES_FILE: &str = "access.times";

/// An app's messages that belong to no day yet. So a message needs no lock and no clock.
#[derive(Default)]
pub(crate) struct MessageCounter {
    messages: AtomicU64,
    bytes: AtomicU64,
}

impl MessageCounter {
    pub(crate) fn add(&self, bytes: usize) {
        self.messages.fetch_add(1, Ordering::Relaxed);
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

#[derive(Default)]
struct CountedApp {
    counter: Arc<MessageCounter>,
    days: UsageDays,
    is_unsaved: bool,
}

impl CountedApp {
    fn bring_up_to_date(&mut self, node: NodeId) {
        let messages = self.counter.messages.swap(0, Ordering::Relaxed);
        let bytes = self.counter.bytes.swap(0, Ordering::Relaxed);
        self.is_unsaved |= self.days.add_messages(today(), node, messages, bytes);
        self.is_unsaved |= self.days.expire(today());
    }
}

pub(crate) fn today() -> u64 {
    unix_ms() / DAY_MS
}

/// The counts of all nodes, as far as this one knows them.
pub(crate) struct UsageCounts {
    node: NodeId,
    directory: PathBuf,
    sealer: WordSealer,
    /// The same on all nodes.
    hash_key: [u8; 32],
    apps: Mutex<BTreeMap<AppId, CountedApp>>,
    pub(crate) last_uses: LastUses,
    /// Whether the last save has failed. It is locked while files are written.
    has_failed: Mutex<bool>,
}

impl UsageCounts {
    /// It has an extension for the same reason as [`LAST_USES_FILE`].
    pub(crate) fn watched_file(&self) -> PathBuf {
        self.directory.join("watched.hashes")
    }

    /// A file that cannot be read is skipped: other nodes have its counts, too.
    pub(crate) fn open(data_dir: &Path, node: NodeId, key: &ClusterKey) -> Self {
        let directory = data_dir.join("usage");
        let sealer = WordSealer::new(key);
        let mut apps = BTreeMap::new();
        let files = fs::read_dir(&directory).into_iter().flatten().flatten().map(|entry| entry.path());
        for file in files.filter(|file| file.extension().is_none()) {
            let plain = fs::read(&file).ok().and_then(|sealed| sealer.open(PURPOSE, &sealed).ok());
            match plain.and_then(|plain| serde_json::from_slice::<(AppId, UsageDays)>(&plain).ok()) {
                Some((app, days)) => _ = apps.insert(app, CountedApp { days, ..CountedApp::default() }),
                None => tracing::warn!(file = %file.display(), "cannot read the daily usage of an app"),
            }
        }
        let hash_key = *blake3::hash(&sealer.seal_same(PURPOSE, b"the key of hashes")).as_bytes();
        let last_uses = LastUses::default();
        if let Ok(sealed) = fs::read(directory.join(LAST_USES_FILE))
            && !sealer.open(PURPOSE, &sealed).is_ok_and(|plain| last_uses.merge(&plain).is_ok())
        {
            tracing::warn!("cannot read the last uses of keys and webhooks");
        }
        Self { node, directory, sealer, hash_key, apps: Mutex::new(apps), last_uses, has_failed: Mutex::new(false) }
    }

    pub(crate) fn message_counter(&self, app: &AppId) -> Arc<MessageCounter> {
        self.apps.lock().entry(app.clone()).or_default().counter.clone()
    }

    /// The hash differs from day to day, so that the days of one user cannot be linked.
    pub(crate) fn add_user(&self, Identity { app, user }: &Identity) {
        let day = today();
        let hash = blake3::keyed_hash(&self.hash_key, format!("{day} {app} {user}").as_bytes());
        let hash = u32::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        self.change(app, |days| days.add_user(day, hash));
    }

    pub(crate) fn set_file_bytes(&self, app: &AppId, bytes: u64) {
        self.change(app, |days| days.set_file_bytes(unix_ms(), bytes));
    }

    pub(crate) fn merge(&self, app: &AppId, other: UsageDays) {
        self.change(app, |days| days.merge(other));
    }

    fn change(&self, app: &AppId, change: impl FnOnce(&mut UsageDays) -> bool) {
        let mut apps = self.apps.lock();
        let counted = apps.entry(app.clone()).or_default();
        counted.is_unsaved |= change(&mut counted.days);
    }

    pub(crate) fn days(&self, app: &AppId) -> UsageDays {
        let mut apps = self.apps.lock();
        let Some(counted) = apps.get_mut(app) else { return UsageDays::default() };
        counted.bring_up_to_date(self.node);
        counted.days.clone()
    }

    /// Writes the counts that have changed. It blocks.
    pub(crate) fn save(&self) {
        let mut has_failed = self.has_failed.lock();
        let mut unsaved = Vec::new();
        for (app, counted) in self.apps.lock().iter_mut() {
            counted.bring_up_to_date(self.node);
            if std::mem::take(&mut counted.is_unsaved) {
                unsaved.push(app.clone());
            }
        }
        let mut results = Vec::new();
        for app in unsaved {
            results.push(self.write_days(&app).inspect_err(|_| self.change(&app, |_| true)));
        }
        if self.last_uses.set_unsaved(false) {
            let written = self.write(LAST_USES_FILE, self.last_uses.to_json().as_bytes());
            results.push(written.inspect_err(|_| _ = self.last_uses.set_unsaved(true)));
        }
        for written in results {
            if let Some(error) = written.as_ref().err().filter(|_| !*has_failed) {
                tracing::warn!(%error, "cannot save the daily usage: it stays in memory");
            }
            *has_failed = written.is_err();
        }
    }

    fn write_days(&self, app: &AppId) -> io::Result<()> {
        let name = blake3::keyed_hash(&self.hash_key, app.as_str().as_bytes()).to_hex();
        self.write(&name.as_str()[..32], &serde_json::to_vec(&(app, self.days(app)))?)
    }

    fn write(&self, name: &str, plain: &[u8]) -> io::Result<()> {
        if !self.directory.exists() {
            fs::create_dir(&self.directory)?;
        }
        storage::place::replace(&self.directory.join(name), &self.sealer.seal(PURPOSE, plain))
    }
}
