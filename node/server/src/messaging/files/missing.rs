//! The files of messages that no node has whole, as far as this node knows. [`super::checking`] finds them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use node_control::losses::MissingFiles;
use parking_lot::Mutex;
use tokio::sync::Notify;
use uuid::Uuid;

/// Files that wait for a look at once.
const SUSPECTS: usize = 1_024;

pub(super) struct MissingList {
    data_dir: PathBuf,
    files: Mutex<MissingFiles>,
    /// The list is on the disk, which shows that the node has had files.
    exists: AtomicBool,
    saving: tokio::sync::Mutex<()>,
    suspects: Mutex<BTreeSet<Uuid>>,
    /// The numbers of checks that were requested, and of those that a completed check covers.
    requested: AtomicU64,
    completed: AtomicU64,
    pub(super) has_work: Notify,
}

impl MissingList {
    pub(super) fn open(data_dir: &Path) -> Self {
        let stored = MissingFiles::load(data_dir);
        Self {
            data_dir: data_dir.to_owned(),
            exists: AtomicBool::new(stored.is_some()),
            files: Mutex::new(stored.unwrap_or_default()),
            saving: tokio::sync::Mutex::default(),
            suspects: Mutex::default(),
            requested: AtomicU64::new(0),
            completed: AtomicU64::new(0),
            has_work: Notify::new(),
        }
    }

    pub(super) fn files(&self) -> MissingFiles {
        self.files.lock().clone()
    }

    pub(super) fn contains(&self, file: Uuid) -> bool {
        self.files.lock().missing.contains(&file)
    }

    pub(super) fn count(&self) -> u64 {
        self.files.lock().missing.len() as u64
    }

    pub(super) fn exists(&self) -> bool {
        self.exists.load(Ordering::Relaxed)
    }

    /// Notes that the node has files, so that its next start notices an empty directory.
    pub(super) async fn create(&self) {
        if !self.exists.swap(true, Ordering::Relaxed) {
            self.save().await;
        }
    }

    /// A reader of a message, or the scrub, could not get the file.
    pub(super) fn suspect(&self, file: Uuid) {
        let mut suspects = self.suspects.lock();
        if suspects.len() < SUSPECTS && !self.files.lock().missing.contains(&file) {
            suspects.insert(file);
            self.has_work.notify_one();
        }
    }

    pub(super) fn take_suspects(&self) -> BTreeSet<Uuid> {
        std::mem::take(&mut self.suspects.lock())
    }

    pub(super) fn request_check(&self) {
        self.requested.fetch_add(1, Ordering::AcqRel);
        self.has_work.notify_one();
    }

    pub(super) fn is_checking(&self) -> bool {
        self.completed.load(Ordering::Acquire) < self.requested.load(Ordering::Acquire)
    }

    /// Runs `check` for the requests so far.
    pub(super) async fn serve_requests(&self, check: impl Future<Output = ()>) {
        let requested = self.requested.load(Ordering::Acquire);
        check.await;
        self.completed.store(requested, Ordering::Release);
    }

    pub(super) async fn replace(&self, mut new: MissingFiles) {
        new.missing.retain(|file| !new.accepted.contains(file));
        let old = std::mem::replace(&mut *self.files.lock(), new.clone());
        let files = new.missing.difference(&old.missing).count();
        if files > 0 {
            tracing::error!(event = "files_missing", files, "files of messages are missing or damaged on all nodes");
        }
        if old != new {
            self.save().await;
        }
    }

    async fn save(&self) {
        let _saving = self.saving.lock().await;
        let files = self.files();
        let data_dir = self.data_dir.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || files.save(&data_dir)).await {
            tracing::warn!(%error, "cannot write the list of missing files");
        }
    }
}
