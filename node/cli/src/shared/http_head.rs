//! The heads of HTTP messages, for the small proxies of `demo` and `dev`.

use std::io;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

pub(crate) const HEADERS: usize = 100;
const HEAD_BYTES: usize = 32 * 1024;
/// Browsers open connections on which they never ask for anything.
const HEAD_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads until `parse` returns its result and the head's length. Also returns the bytes that arrived after the head.
pub(crate) async fn read_head<T>(
    stream: &mut TcpStream,
    parse: impl Fn(&[u8]) -> Result<Option<(T, usize)>, httparse::Error>,
) -> io::Result<(T, Vec<u8>)> {
    let read = async {
        let mut received = Vec::new();
        while received.len() < HEAD_BYTES && stream.read_buf(&mut received).await? > 0 {
            if let Some((parsed, length)) = parse(&received).map_err(io::Error::other)? {
                return Ok((parsed, received.split_off(length)));
            }
        }
        Err(io::ErrorKind::UnexpectedEof.into())
    };
    tokio::time::timeout(HEAD_TIMEOUT, read).await?
}

/// The node closes the connection after its response, so that the proxy sees the next request, too.
pub(crate) fn closing_head(request: &httparse::Request<'_, '_>) -> Vec<u8> {
    let line = format!("{} {} HTTP/1.1\r\n", request.method.unwrap_or_default(), request.path.unwrap_or_default());
    let mut head = line.into_bytes();
    for header in request.headers.iter().filter(|header| !header.name.eq_ignore_ascii_case("connection")) {
        head.extend([header.name.as_bytes(), b": ", header.value, b"\r\n"].concat());
    }
    head.extend(b"connection: close\r\n\r\n");
    head
}
