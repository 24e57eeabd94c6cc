//! Answers clients that speak HTTP on a port with TLS. They would take the TLS alert for an answer that makes no sense.

use std::io::{Error, ErrorKind, Result};
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::wire::WireError;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::AcceptedStream;

/// The message of the answer.
pub const HTTPS_HINT: &str = "this port speaks HTTPS: begin the address with https:// instead of http://";
/// Time limit for the first byte.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time that a client has to read the answer.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

impl AcceptedStream {
    /// Returns the connection if the client may speak TLS on it.
    pub async fn require_tls(mut self) -> Result<Self> {
        let first = timeout(FIRST_BYTE_TIMEOUT, self.first_byte()).await.map_err(|_| ErrorKind::TimedOut)??;
        // The name of an HTTP method. A TLS handshake begins with 0x16.
        if !first.is_some_and(|first| first.is_ascii_uppercase()) {
            return Ok(self);
        }
        self.write_all(answer().as_bytes()).await?;
        self.shutdown().await?;
        // Unread input would reset the connection, and the client would not receive the answer.
        let mut rest = [0; 1024];
        let closed = async { while self.read(&mut rest).await.is_ok_and(|read| read > 0) {} };
        let _ = timeout(CLOSE_TIMEOUT, closed).await;
        Err(Error::new(ErrorKind::InvalidData, "HTTP without TLS"))
    }
}

fn answer() -> String {
    let body = serde_json::to_string(&WireError::new(ErrorCode::InvalidField, HTTPS_HINT, ""))
        .expect("an error holds text and numbers");
    let length = body.len();
    format!(
        "HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
    )
}
