//! Checks the limits for a new file before its upload starts.

use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::level;
use chat::limits::{FILE_COPIES, FILE_UNNAMED_MS};
use chat::state::apps;
use storage::files::{FileFacts, FileSealer, UsedSpace};
use uuid::Uuid;

use super::address::{Grant, UploadGrant};
use super::peers::{FileRequest, FileResponse};
use super::{FileAddress, FileService};
use crate::auth::Identity;
use crate::clock::unix_ms;

impl FileService {
    /// Creates an upload for a file of `size` bytes, and returns its address.
    pub(crate) async fn begin_upload(&self, identity: &Identity, size: u64) -> Result<FileAddress, ErrorCode> {
        let cluster = self.cluster()?;
        if cluster.level() < level::FILES {
            return Err(ErrorCode::NotSwitchedOn);
        }
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let limits = apps::file_limits(&meta, &identity.app).map_err(|_| ErrorCode::Internal)?;
        if size > limits.file_bytes || limits.file_bytes == 0 {
            return Err(ErrorCode::FileTooLarge);
        }
        let used = self.used_space(identity).await;
        // Files of an app's backend only count for the app.
        let exceeds_user_limit = !chat::app::is_system(&identity.user) && used.owner + size > limits.user_bytes;
        if exceeds_user_limit || (limits.app_bytes > 0 && used.app + size > limits.app_bytes) {
            return Err(ErrorCode::FilesFull);
        }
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
        Ok(self.address(&Grant::Upload(grant)))
    }

    /// Returns the space that the user's and the app's files take. Adds up all copies and divides by their number.
    /// Nodes that are not reachable are missing in the sum.
    async fn used_space(&self, identity: &Identity) -> UsedSpace {
        let request = FileRequest::Used { app: identity.app.clone(), owner: identity.user.clone() };
        let mut sum = UsedSpace::default();
        for (_, answer) in self.request_all(request).await {
            if let FileResponse::Used(used) = answer {
                sum.owner += used.owner;
                sum.app += used.app;
            }
        }
        let copies = self.members().map_or(1, |members| members.copies()) as u64;
        UsedSpace { owner: sum.owner / copies, app: sum.app / copies }
    }
}
