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
            if let Some(frame) = take_frame(&mut self.buffer).map_err(|what| self.admin.http_error(what))? {
                return Ok(Some(frame));
            }
            match self.admin.within(STALL_TIMEOUT, self.admin.next_part(&mut self.response)).await? {
                Some(part) => self.buffer.extend_from_slice(&part),
                None => return Ok(None),
            }
        }
    }
}

/// Takes the first frame from the buffer, if all of it has arrived.
fn take_frame(buffer: &mut BytesMut) -> Result<Option<Bytes>, String> {
    let Some(length) = buffer.first_chunk::<4>() else { return Ok(None) };
    let length = u32::from_be_bytes(*length) as usize;
    if length > BACKUP_FRAME_BYTES {
        return Err(format!("a frame of {length} bytes"));
    }
    if buffer.len() < 4 + length {
        return Ok(None);
    }
    buffer.advance(4);
    Ok(Some(buffer.split_to(length).freeze()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_byte_of_a_mangled_stream_is_lost_or_read_twice() {
        crate::mangled::each(&[b"\0\0\0\x03one\0\0\0\x05three\0\0\0\0".to_vec()], |input| {
            let mut buffer = BytesMut::from(input);
            let mut read = Vec::new();
            while let Ok(Some(frame)) = take_frame(&mut buffer) {
                read.extend(u32::try_from(frame.len()).unwrap().to_be_bytes());
                read.extend(frame);
            }
            let is_whole = buffer.is_empty();
            read.extend(buffer);
            assert_eq!(read, input);
            is_whole
        });
    }
}
