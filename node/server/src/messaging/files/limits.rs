//! Checks the limits for a new file, before its upload starts and while it arrives.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::level;
use chat::limits::{FILE_COPIES, FILE_UNNAMED_MS, USER_UNNAMED_FILES};
use chat::state::apps;
use node_auth::Identity;
use node_base::clock::unix_ms;
use storage::files::{FileFacts, FileSealer, UsedSpace, counted_bytes};
use uuid::Uuid;

use super::address::{AddressHolder, Grant, UploadGrant};
use super::peers::{FileRequest, FileResponse};
use super::{FileAddress, FileFailure, FileService, RESPONSE_TIMEOUT};

impl FileService {
    /// Creates an upload for a file of `size` bytes, and returns its address.
    pub(crate) async fn begin_upload(
        &self,
        identity: &Identity,
        holder: &AddressHolder,
        size: u64,
    ) -> Result<FileAddress, ErrorCode> {
        let cluster = self.cluster()?;
        if cluster.level() < level::FILES {
            return Err(ErrorCode::NotSwitchedOn);
        }
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let limits = apps::file_limits(&meta, &identity.app).map_err(|_| ErrorCode::Internal)?;
        if size > limits.file_bytes || limits.file_bytes == 0 || self.is_too_large_to_scan(size) {
            return Err(ErrorCode::FileTooLarge);
        }
        let used = self.used_space(identity, RESPONSE_TIMEOUT).await;
        let counted = counted_bytes(size);
        if limits.app_bytes > 0 && used.app + counted > limits.app_bytes {
            return Err(ErrorCode::FilesFull);
        }
        // Files of an app's backend only count for the app. It may upload thousands before it sends the first one.
        if !chat::app::is_system(&identity.user)
            && (used.owner + counted > limits.user_bytes || self.unnamed_files(identity).await >= USER_UNNAMED_FILES)
        {
            return Err(ErrorCode::FilesFull);
        }
        Ok(self.address(&Grant::Upload(self.create_upload(identity, size).await?), holder))
    }

    /// Creates an upload whose limits are checked.
    pub(super) async fn create_upload(&self, identity: &Identity, size: u64) -> Result<UploadGrant, ErrorCode> {
        // A time-ordered id would reveal the time of the message on the disk.
        let file = Uuid::new_v4();
        let key = FileSealer::random_key();
        let app = identity.app.clone();
        let user = identity.user.clone();
        let made_ms = unix_ms();
        let owner = user.clone();
        let is_whole = false;
        let in_bucket = false;
        let facts = FileFacts { app: app.clone(), owner, size, made_ms, is_whole, in_bucket, named_by: Vec::new() };
        let mut holders = 0;
        let mut is_full = false;
        for node in self.members()?.ranked(file) {
            let begun = self.request(node, FileRequest::Begin(file, Box::new(facts.clone()))).await;
            holders += usize::from(matches!(begun, Some(FileResponse::Done(true))));
            is_full |= matches!(begun, Some(FileResponse::Done(false)));
            if holders == FILE_COPIES {
                break;
            }
        }
        if holders == 0 {
            return Err(if is_full { ErrorCode::StorageFull } else { ErrorCode::Unavailable });
        }
        let grant = UploadGrant { file, key: *key, app, user, size, until_ms: made_ms + FILE_UNNAMED_MS };
        if size == 0 {
            // An empty file is complete at once.
            self.upload(grant.clone()).await?.finish().await?;
        }
        Ok(grant)
    }

    /// Checks that the rest of a file still fits into the app's limit. A declared size reserves nothing of it.
    pub(super) async fn check_app_space(
        &self,
        grant: &UploadGrant,
        written: u64,
        within: Duration,
    ) -> Result<(), FileFailure> {
        let meta = self.cluster()?.view(ShardId::META).ok_or(FileFailure::Unavailable)?;
        let limit = apps::file_limits(&meta, &grant.app).map_err(|_| FileFailure::Unavailable)?.app_bytes;
        let rest = counted_bytes(grant.size).saturating_sub(counted_bytes(written));
        if limit == 0 || rest == 0 {
            return Ok(());
        }
        let used = self.used_space(&Identity { app: grant.app.clone(), user: grant.user.clone() }, within).await;
        if used.app + rest > limit { Err(FileFailure::Full) } else { Ok(()) }
    }

    /// Returns the number of the user's uploads that a message may still use, and that none has.
    async fn unnamed_files(&self, identity: &Identity) -> usize {
        if !self.knows_holders() {
            return 0;
        }
        let since_ms = unix_ms().saturating_sub(FILE_UNNAMED_MS);
        let request = FileRequest::Unnamed { app: identity.app.clone(), owner: identity.user.clone(), since_ms };
        let mut files = BTreeSet::new();
        for (_, answer) in self.request_all(request).await {
            if let FileResponse::Listed(listed) = answer {
                files.extend(listed);
            }
        }
        files.len()
    }

    /// Returns the space that the app's files take. `None` unless all nodes respond, because the sum would be too small.
    pub(crate) async fn app_bytes(&self, app: &AppId) -> Option<u64> {
        if self.cluster().ok()?.level() < level::FILES {
            return None;
        }
        let request = FileRequest::Used { app: app.clone(), owner: UserId::new(chat::app::SYSTEM).ok()? };
        let mut of_nodes = Vec::new();
        for (_, answer) in self.request_all(request).await {
            if let FileResponse::Used(used) = answer {
                of_nodes.push(used.app);
            }
        }
        let members = self.members().ok()?;
        of_nodes
            .iter()
            .sum::<u64>()
            .checked_div(members.copies() as u64)
            .filter(|_| of_nodes.len() == members.all.len())
    }

    /// Returns the space that the user's and the app's files take. Adds up all copies and divides by their number.
    /// Nodes that do not respond `within` this time are missing in the sum.
    pub(super) async fn used_space(&self, identity: &Identity, within: Duration) -> UsedSpace {
        let request = FileRequest::Used { app: identity.app.clone(), owner: identity.user.clone() };
        let mut sum = UsedSpace::default();
        for (_, answer) in self.request_all_within(request, within).await {
            if let FileResponse::Used(used) = answer {
                sum.owner += used.owner;
                sum.app += used.app;
            }
        }
        let copies = self.members().map_or(1, |members| members.copies()) as u64;
        UsedSpace { owner: sum.owner / copies, app: sum.app / copies }
    }
}
