//! Files of imported messages. They belong to the app, so that years of them do not fill the quota of their authors.

use chat::app::{is_system, system_user};
use chat::body::FileKey;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::limits::{FILE_BYTES_MAX, FILE_PART_BYTES};
use chat::state::apps;
use node_auth::Identity;
use storage::files::counted_bytes;

use super::address::{Grant, UploadGrant};
use super::{FileService, RESPONSE_TIMEOUT};

impl FileService {
    /// Creates the upload of an imported file, and returns its address. The source has accepted the file, so the app's
    /// limit for one file does not apply, unless it allows none.
    pub(crate) async fn begin_import(&self, app: &AppId, size: u64) -> Result<String, ErrorCode> {
        let meta = self.cluster()?.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let limits = apps::file_limits(&meta, app).map_err(|_| ErrorCode::Internal)?;
        if size > FILE_BYTES_MAX || limits.file_bytes == 0 {
            return Err(ErrorCode::FileTooLarge);
        }
        let identity = Identity { app: app.clone(), user: system_user() };
        if !self.fits_app(app, counted_bytes(size), limits.app_bytes, RESPONSE_TIMEOUT).await {
            return Err(ErrorCode::FilesFull);
        }
        Ok(self.upload_address(self.create_upload(&identity, size, None).await?))
    }

    /// Writes bytes from `offset` on, if the file ends there. Returns the number of bytes that have arrived. With the
    /// last one the file is durable.
    pub(crate) async fn write_import(
        &self,
        app: &AppId,
        address: &str,
        (offset, bytes): (u64, &[u8]),
    ) -> Result<u64, ErrorCode> {
        let grant = self.import_grant(app, address)?;
        let size = grant.size;
        if offset.saturating_add(bytes.len() as u64) > size {
            return Err(ErrorCode::InvalidField);
        }
        let mut upload = self.upload(grant).await?;
        if upload.is_whole() {
            return Ok(size);
        }
        if upload.offset() == offset {
            for part in bytes.chunks(FILE_PART_BYTES) {
                let buffer = upload.acquire_buffer().await;
                upload.write(&buffer, part).await?;
            }
            upload.flush().await?;
        }
        let arrived = upload.offset();
        if arrived == size {
            upload.finish().await?;
        }
        Ok(arrived)
    }

    /// The key of an imported file, for its messages.
    pub(crate) fn import_key(&self, app: &AppId, address: &str) -> Result<FileKey, ErrorCode> {
        self.import_grant(app, address).map(|grant| FileKey { id: grant.file, key: grant.key, size: grant.size })
    }

    fn import_grant(&self, app: &AppId, address: &str) -> Result<UploadGrant, ErrorCode> {
        match self.open_address(address) {
            Some(Grant::Upload(grant)) if grant.app == *app && is_system(&grant.user) => Ok(grant),
            _ => Err(ErrorCode::FileNotFound),
        }
    }
}
