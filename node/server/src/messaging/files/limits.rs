//! Checks the limits for a new file, before its upload starts and while it arrives.

use std::collections::BTreeSet;
use std::time::Duration;

use chat::app::system_user;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits::{FILE_COPIES, FILE_UNNAMED_MS, USER_UNNAMED_FILES};
use chat::state::apps;
use node_auth::Identity;
use node_base::clock::unix_ms;
use storage::files::{FileFacts, FileSealer, UsedSpace, counted_bytes};
use uuid::Uuid;

use super::address::{AddressHolder, Grant, UploadGrant};
use super::peers::{FileRequest, FileResponse};
use super::reservations::{QuotaCount, QuotaUse, quota_of};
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
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let limits = apps::file_limits(&meta, &identity.app).map_err(|_| ErrorCode::Internal)?;
        if size > limits.file_bytes || limits.file_bytes == 0 || self.is_too_large_to_scan(size) {
            return Err(ErrorCode::FileTooLarge);
        }
        let counted = counted_bytes(size);
        if !self.fits_app(&identity.app, counted, limits.app_bytes, RESPONSE_TIMEOUT).await {
            return Err(ErrorCode::FilesFull);
        }
        // Files of an app's backend only count for the app. It may upload thousands before it sends the first one.
        let grant = match chat::app::is_system(&identity.user) {
            true => self.create_upload(identity, size, None).await?,
            false => self.create_user_upload(identity, size, limits.user_bytes).await?,
        };
        Ok(self.address(&Grant::Upload(grant), holder))
    }

    async fn create_user_upload(&self, identity: &Identity, size: u64, limit: u64) -> Result<UploadGrant, ErrorCode> {
        let limit = QuotaUse { bytes: limit, unnamed: USER_UNNAMED_FILES as u64 };
        let bytes = limit.bytes.checked_sub(counted_bytes(size)).ok_or(ErrorCode::FilesFull)?;
        let for_others = QuotaUse { bytes, unnamed: limit.unnamed - 1 };
        // Otherwise each of several files would count the others, and all could be refused although some fit.
        let _turn = self.0.quota_turns.wait(quota_of(&identity.app, Some(&identity.user))).await;
        // An ordinary refusal must create no file: a node that hangs would keep it.
        if !self.fits_user(identity, QuotaUse::default(), for_others).await {
            return Err(ErrorCode::FilesFull);
        }
        self.create_upload(identity, size, Some(limit)).await
    }

    /// Creates an upload that fits into the app's limit. The user's limit is checked again once the file exists, so that of two
    /// uploads that begin on different nodes at least one counts the other.
    pub(super) async fn create_upload(
        &self,
        identity: &Identity,
        size: u64,
        user_limit: Option<QuotaUse>,
    ) -> Result<UploadGrant, ErrorCode> {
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
        let mut holders = Vec::new();
        let mut is_full = false;
        let members = self.members()?;
        for node in members.ranked(file) {
            let begun = self.request(node, FileRequest::Begin(file, Box::new(facts.clone()))).await;
            holders.extend(matches!(begun, Some(FileResponse::Done(true))).then_some(node));
            is_full |= matches!(begun, Some(FileResponse::Done(false)));
            if holders.len() == FILE_COPIES {
                break;
            }
        }
        if holders.is_empty() {
            return Err(if is_full { ErrorCode::StorageFull } else { ErrorCode::Unavailable });
        }
        if let Some(limit) = user_limit
            && !self.fits_user(identity, QuotaUse { bytes: counted_bytes(size), unnamed: 1 }, limit).await
        {
            self.request_each(holders, FileRequest::Remove(file), RESPONSE_TIMEOUT).await;
            return Err(ErrorCode::FilesFull);
        }
        if holders == members.homes(file) {
            self.take_turn(&holders, file, true).await;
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
        if rest == 0 || self.fits_app(&grant.app, rest, limit, within).await { Ok(()) } else { Err(FileFailure::Full) }
    }

    /// Returns true if `bytes` fit into the app's limit, which is 0 for none.
    pub(super) async fn fits_app(&self, app: &AppId, bytes: u64, limit: u64, within: Duration) -> bool {
        let count = async {
            let (used, is_complete) = self.used_space(app, &system_user(), within).await;
            QuotaCount { used: QuotaUse { bytes: used.app, unnamed: 0 }, is_complete }
        };
        let [more, limit] = [bytes, limit].map(|bytes| QuotaUse { bytes, unnamed: 0 });
        limit.bytes == 0 || self.fits_quota(quota_of(app, None), more, limit, within, count).await
    }

    /// Returns true if the user's files fit into `limit`. `created` is among them, but not yet in their sum.
    async fn fits_user(&self, identity: &Identity, created: QuotaUse, limit: QuotaUse) -> bool {
        let count = async {
            let (used, is_complete) = self.used_space(&identity.app, &identity.user, RESPONSE_TIMEOUT).await;
            let unnamed = self.unnamed_files(identity).await as u64;
            let others = QuotaUse {
                bytes: used.owner.saturating_sub(created.bytes),
                unnamed: unnamed.saturating_sub(created.unnamed),
            };
            QuotaCount { used: others, is_complete }
        };
        self.fits_quota(quota_of(&identity.app, Some(&identity.user)), created, limit, RESPONSE_TIMEOUT, count).await
    }

    /// Returns the number of the user's uploads that a message may still use, and that none has.
    async fn unnamed_files(&self, identity: &Identity) -> usize {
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
        let (used, is_complete) = self.used_space(app, &system_user(), RESPONSE_TIMEOUT).await;
        let has_all_nodes = self.members().ok()?.all.iter().all(|member| member.is_reached);
        (is_complete && has_all_nodes).then_some(used.app)
    }

    /// Returns the space that the user's and the app's files take: the sum of all copies, divided by their number. Also
    /// returns whether every connected node has counted all of its files `within` this time.
    async fn used_space(&self, app: &AppId, owner: &UserId, within: Duration) -> (UsedSpace, bool) {
        let request = FileRequest::Used { app: app.clone(), owner: owner.clone() };
        let mut sum = UsedSpace::default();
        let mut complete = 0;
        for (_, answer) in self.request_all_within(request, within).await {
            complete += usize::from(matches!(answer, FileResponse::Used(_)));
            if let FileResponse::Used(used) | FileResponse::UsedSoFar(used) = answer {
                sum.owner += used.owner;
                sum.app += used.app;
            }
        }
        let copies = self.members().map_or(1, |members| members.copies()) as u64;
        (UsedSpace { owner: sum.owner / copies, app: sum.app / copies }, complete >= self.reached_nodes().len())
    }
}
