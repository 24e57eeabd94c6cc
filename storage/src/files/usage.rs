//! Counts what the files on this node take of the limits of users and apps.
//!
//! A user's files count with their declared sizes. For the app only bytes count that have arrived: otherwise a few
//! accounts could use up the limit of all users without sending anything.

use std::collections::HashMap;

use chat::ids::{AppId, UserId};
use chat::limits::FILE_COUNTED_BYTES_MIN;
use uuid::Uuid;

use super::{FileEntry, FileFacts, StoredFiles, UsedSpace};

type FileOwner = (AppId, UserId);

/// Returns the bytes with which a file of this size counts towards limits.
pub fn counted_bytes(size: u64) -> u64 {
    size.max(FILE_COUNTED_BYTES_MIN)
}

#[derive(Default)]
pub(super) struct FileUsage {
    owners: HashMap<FileOwner, u64>,
    apps: HashMap<AppId, u64>,
    all: StoredFiles,
    /// Files that have never been complete here, with the bytes that count for their apps so far.
    incomplete: HashMap<Uuid, (AppId, u64)>,
    /// Files that no message has referred to yet, with the times of their creation.
    unnamed: HashMap<FileOwner, HashMap<Uuid, u64>>,
    /// The owners of these files.
    unnamed_owners: HashMap<Uuid, FileOwner>,
}

impl FileUsage {
    pub(super) fn add(&mut self, file: Uuid, entry: &FileEntry, facts: &FileFacts) {
        let owner = (facts.app.clone(), facts.owner.clone());
        *self.owners.entry(owner.clone()).or_default() += counted_bytes(facts.size);
        let arrived = counted_bytes(if entry.is_whole { facts.size } else { 0 });
        *self.apps.entry(facts.app.clone()).or_default() += arrived;
        self.all.files += 1;
        self.all.bytes += facts.size;
        if !entry.is_whole {
            self.incomplete.insert(file, (facts.app.clone(), arrived));
        }
        if entry.names == 0 {
            self.unnamed.entry(owner.clone()).or_default().insert(file, facts.made_ms);
            self.unnamed_owners.insert(file, owner);
        }
    }

    /// Notes that an incomplete file has `length` bytes now.
    pub(super) fn set_length(&mut self, file: Uuid, length: u64) {
        let Some((app, counted)) = self.incomplete.get_mut(&file) else { return };
        if let Some(bytes) = self.apps.get_mut(app) {
            *bytes = bytes.saturating_sub(*counted) + counted_bytes(length);
        }
        *counted = counted_bytes(length);
    }

    /// Notes that a file may have become complete, or may have got its first name.
    pub(super) fn update(&mut self, file: Uuid, entry: &FileEntry) {
        if entry.is_whole {
            self.set_length(file, entry.size);
            self.incomplete.remove(&file);
        }
        if entry.names != 0 {
            self.remove_unnamed(file);
        }
    }

    pub(super) fn remove(&mut self, file: Uuid, facts: &FileFacts) {
        let owner = (facts.app.clone(), facts.owner.clone());
        if let Some(bytes) = self.owners.get_mut(&owner) {
            *bytes = bytes.saturating_sub(counted_bytes(facts.size));
            if *bytes == 0 {
                self.owners.remove(&owner);
            }
        }
        let arrived = self.incomplete.remove(&file).map_or(counted_bytes(facts.size), |(_, counted)| counted);
        if let Some(bytes) = self.apps.get_mut(&facts.app) {
            *bytes = bytes.saturating_sub(arrived);
        }
        self.all.files = self.all.files.saturating_sub(1);
        self.all.bytes = self.all.bytes.saturating_sub(facts.size);
        self.remove_unnamed(file);
    }

    fn remove_unnamed(&mut self, file: Uuid) {
        let Some(owner) = self.unnamed_owners.remove(&file) else { return };
        let Some(files) = self.unnamed.get_mut(&owner) else { return };
        files.remove(&file);
        if files.is_empty() {
            self.unnamed.remove(&owner);
        }
    }

    pub(super) fn used(&self, app: &AppId, owner: &UserId) -> UsedSpace {
        let of_owner = self.owners.get(&(app.clone(), owner.clone())).copied().unwrap_or(0);
        UsedSpace { owner: of_owner, app: self.apps.get(app).copied().unwrap_or(0) }
    }

    pub(super) fn unnamed(&self, app: &AppId, owner: &UserId, since_ms: u64, limit: usize) -> Vec<Uuid> {
        let files = self.unnamed.get(&(app.clone(), owner.clone())).into_iter().flatten();
        files.filter(|(_, made_ms)| **made_ms >= since_ms).map(|(file, _)| *file).take(limit).collect()
    }

    pub(super) fn stored(&self) -> StoredFiles {
        self.all
    }
}
