//! Moves complete files from the nodes' disks to the operator's bucket, if there is one. The nodes keep the files'
//! metadata.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use storage::files::FileFacts;
use tokio::sync::Notify;
use uuid::Uuid;

use super::bucket::BucketError;
use super::finding::unless_missing;
use super::peers::FileRequest;
use super::sweeping::blocking;
use super::{FileFailure, FileService, RESPONSE_TIMEOUT};

/// Files of this node that are to be moved to the bucket.
#[derive(Default)]
pub(super) struct OffloadQueue {
    files: Mutex<BTreeSet<Uuid>>,
    changed: Notify,
}

impl FileService {
    /// Logs an error at the start if the bucket cannot be used. Otherwise it would be noticed when a file is missing.
    pub(super) async fn check_bucket(&self) {
        if let Some(bucket) = &self.0.bucket
            && let Err(error) = bucket.size(Uuid::nil()).await
        {
            tracing::error!(event = "bucket_unusable", %error, "cannot use the bucket: files stay on the nodes' disks");
        }
    }

    /// Adds a complete file to the queue.
    pub(super) fn offload_soon(&self, file: Uuid) {
        if self.0.bucket.is_some() {
            self.0.offload_queue.files.lock().insert(file);
            self.0.offload_queue.changed.notify_one();
        }
    }

    /// Moves files to the bucket one by one, as long as the node runs.
    pub(super) async fn offload(self) {
        loop {
            let next = self.0.offload_queue.files.lock().pop_first();
            let Some(file) = next else {
                self.0.offload_queue.changed.notified().await;
                continue;
            };
            if let Err(error) = self.offload_file(file).await {
                tracing::warn!(event = "file_not_offloaded", %error, "cannot move a file to the bucket, will retry");
            }
        }
    }

    async fn facts(&self, file: Uuid) -> Result<Option<FileFacts>, BucketError> {
        let store = self.0.store.clone();
        Ok(blocking(move || store.facts(file)).await?)
    }

    /// Moves a file if this node is the first of those that have its parts. They are removed once the bucket has given
    /// all of them back.
    pub(super) async fn offload_file(&self, file: Uuid) -> Result<(), BucketError> {
        let (Some(bucket), Ok(members)) = (&self.0.bucket, self.members()) else {
            return Ok(());
        };
        let Some(facts) = self.facts(file).await?.filter(|facts| facts.is_whole && !facts.in_bucket) else {
            return Ok(());
        };
        let Ok(copies) = self.find_some_copies(file, members.copies(), |_| true).await else { return Ok(()) };
        let seen = copies.all();
        let is_in_bucket = async || self.is_in_bucket(file, facts.size, true).await.map_err(BucketError::Store);
        if seen.iter().any(|(_, seen)| seen.facts.in_bucket) && is_in_bucket().await? {
            // This node was not reachable when the others were notified.
            let store = self.0.store.clone();
            blocking(move || store.offloaded(file)).await?;
            return Ok(());
        }
        let has_parts =
            |node| seen.iter().any(|(other, seen)| *other == node && seen.facts.is_whole && !seen.facts.in_bucket);
        // After a repair from a backup, the only node with parts need not be a home of the file.
        let first = members.ranked(file).into_iter().find(|node| has_parts(*node));
        if first.map_or(!copies.are_in_bucket(), |first| first != members.own) {
            return Ok(());
        }
        bucket.put(file, &self.0.store.parts_path(file)).await?;
        if self.facts(file).await?.is_none() {
            // The file was removed meanwhile.
            return bucket.delete(file).await;
        }
        if !is_in_bucket().await? {
            return Err(BucketError::Store("a file was read back damaged, so it stays on the nodes".to_owned()));
        }
        let holders: BTreeSet<_> = seen.iter().map(|(node, _)| *node).chain([members.own]).collect();
        self.request_each(holders, FileRequest::Offloaded(file), RESPONSE_TIMEOUT).await;
        tracing::debug!(event = "file_offloaded", bytes = facts.size, "a file is in the bucket");
        Ok(())
    }

    /// True if any message refers to the file, or has done so.
    pub(crate) async fn is_named(&self, file: Uuid) -> Result<bool, FileFailure> {
        let named = self.find_copies(file, |seen| !seen.facts.named_by.is_empty()).await;
        Ok(unless_missing(named)?.is_some())
    }

    /// Deletes a file that no message refers to, at the request of its sender.
    pub(crate) async fn delete_upload(&self, file: Uuid) -> Result<(), FileFailure> {
        let delete_object = async || match &self.0.bucket {
            Some(bucket) => bucket.delete(file).await.map_err(|_| FileFailure::Unavailable),
            None => Ok(()),
        };
        delete_object().await?;
        self.request_all(FileRequest::Remove(file)).await;
        delete_object().await
    }
}
