//! Large responses of the admin listener, read as frames. Each frame has its length in front.

use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use chat::limits::BACKUP_STALL_MS;
use reqwest::Response;
use storage::BACKUP_FRAME_BYTES;

use super::client::{AdminCall, AdminClient, AdminError, Stream};

/// The first frame arrives once the state is copied.
const STALL_TIMEOUT: Duration = Duration::from_millis(BACKUP_STALL_MS);

/// Frames of a response.
pub struct FrameStream {
    admin: AdminClient,
    response: Response,
    buffer: BytesMut,
}

impl AdminCall<'_, Stream> {
    /// The frames of a shard ([`storage::backup::StreamFrame`]), or those of a file: its metadata, then its parts, all
    /// sealed, with an empty frame at the end.
    pub async fn frames(self) -> Result<FrameStream, AdminError> {
        let admin = self.admin.clone();
        let response = admin.within(STALL_TIMEOUT, self.open()).await?;
        Ok(FrameStream { admin, response, buffer: BytesMut::new() })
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
