//! Large responses of the admin listener, read as frames. Each frame has its length in front.

use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use chat::ids::ShardId;
use chat::limits::BACKUP_STALL_MS;
use reqwest::{Method, Response};
use storage::BACKUP_FRAME_BYTES;
use uuid::Uuid;

use super::client::{AdminClient, AdminError};

/// The first frame arrives once the state is copied.
const STALL_TIMEOUT: Duration = Duration::from_millis(BACKUP_STALL_MS);

/// Frames of a response.
pub struct FrameStream {
    admin: AdminClient,
    response: Response,
    buffer: BytesMut,
}

impl AdminClient {
    /// The frames of one shard for a backup: see [`storage::backup::StreamFrame`].
    pub async fn backup(&self, backup: Uuid, shard: ShardId) -> Result<FrameStream, AdminError> {
        self.frames(format!("/v1/backup/{backup}/{}", shard.0)).await
    }

    /// The metadata of a message's file, then its parts, all sealed, with an empty frame at the end. Without the
    /// bucket, files in it have no parts here.
    pub async fn copy_file(&self, file: Uuid, with_bucket: bool) -> Result<FrameStream, AdminError> {
        self.frames(format!("/v1/files/{file}/copy?without_bucket={}", !with_bucket)).await
    }

    /// The first frame of [`Self::copy_file`] alone.
    pub async fn file_facts(&self, file: Uuid) -> Result<Option<Bytes>, AdminError> {
        self.frames(format!("/v1/files/{file}/copy?without_parts=true")).await?.next().await
    }

    async fn frames(&self, path: String) -> Result<FrameStream, AdminError> {
        let response = self.within(STALL_TIMEOUT, self.open(Method::POST, &path, Vec::new())).await?;
        Ok(FrameStream { admin: self.clone(), response, buffer: BytesMut::new() })
    }
}

impl FrameStream {
    /// The next frame. `None` at the end of the response, which may have been cut short.
    pub async fn next(&mut self) -> Result<Option<Bytes>, AdminError> {
        loop {
            if let Some(length) = self.buffer.first_chunk::<4>() {
                let length = u32::from_be_bytes(*length) as usize;
                if length > BACKUP_FRAME_BYTES {
                    return Err(self.admin.http_error(format!("a frame of {length} bytes")));
                }
                if self.buffer.len() >= 4 + length {
                    self.buffer.advance(4);
                    return Ok(Some(self.buffer.split_to(length).freeze()));
                }
            }
            match self.admin.within(STALL_TIMEOUT, self.admin.next_part(&mut self.response)).await? {
                Some(part) => self.buffer.extend_from_slice(&part),
                None => return Ok(None),
            }
        }
    }
}
