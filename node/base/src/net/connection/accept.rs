//! Accepts client connections. A proxy may send the client's address first, with the PROXY protocol (version 1 or 2).

use std::io::{Error, ErrorKind, IoSlice, Result};
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use actix_http::Extensions;
use actix_web::rt::net::{ActixStream, Ready, TcpStream};
use bytes::{Buf, Bytes, BytesMut};
use ppp::{v1, v2};
use security::addresses::Proxies;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::time::{sleep, timeout};

use super::read_ahead::ReadAhead;
use super::write_deadline::WriteDeadline;
use crate::config::ProxyProtocol;
use crate::net::http::{AddressLimits, AddressSlot};

/// Time limit for a PROXY header.
const HEADER_TIMEOUT: Duration = Duration::from_secs(5);
/// Size limit of a PROXY header with all its extensions.
const HEADER_BYTES: usize = 4_096;
const V1: &[u8] = b"PROXY ";

/// A client's TCP stream, with the bytes that were read while looking for a PROXY header.
pub struct AcceptedStream {
    stream: TcpStream,
    buffered: Bytes,
    /// The client's address: from the PROXY header if there is one, else from the socket.
    pub client_address: SocketAddr,
    /// `None` for proxies: they connect for many clients.
    address_slot: Option<Arc<AddressSlot>>,
    read_ahead: Rc<ReadAhead>,
    write_deadline: Rc<WriteDeadline>,
}

impl AcceptedStream {
    /// Reads the PROXY header if the peer is a proxy. Fails if the client's address has too many connections.
    pub async fn new(
        mut stream: TcpStream,
        (proxies, protocol): (Proxies, ProxyProtocol),
        address_limits: AddressLimits,
    ) -> Result<Self> {
        let too_many = || Error::from(ErrorKind::ConnectionRefused);
        let acquire_slot = |address: SocketAddr| match proxies.contains(address.ip()) {
            true => Ok(None),
            false => address_limits.acquire(address.ip()).map(|slot| Some(Arc::new(slot))).ok_or_else(too_many),
        };
        // An ack behind an event must not wait for the client's delayed TCP acknowledgement (40 ms).
        stream.set_nodelay(true)?;
        let remote_address = stream.peer_addr()?;
        let (buffered, proxied_address) = if protocol != ProxyProtocol::Never && proxies.contains(remote_address.ip()) {
            let timed_out = |_| Error::from(ErrorKind::TimedOut);
            let is_required = protocol == ProxyProtocol::Always;
            timeout(HEADER_TIMEOUT, read_proxy_header(&mut stream, is_required)).await.map_err(timed_out)??
        } else {
            (Bytes::new(), None)
        };
        let client_address = proxied_address.unwrap_or(remote_address);
        let address_slot = acquire_slot(client_address)?;
        if let Some(delay) = address_slot.as_ref().map(|slot| slot.delay).filter(|wait| !wait.is_zero()) {
            sleep(delay).await;
        }
        Ok(Self {
            stream,
            buffered,
            client_address,
            address_slot,
            read_ahead: Rc::default(),
            write_deadline: Rc::default(),
        })
    }

    /// Waits for the first byte and leaves it in place. `None` if the client has closed the connection.
    pub async fn first_byte(&self) -> Result<Option<u8>> {
        if let Some(first) = self.buffered.first() {
            return Ok(Some(*first));
        }
        let mut first = [0];
        Ok((self.stream.peek(&mut first).await? > 0).then_some(first[0]))
    }

    /// Stores the connection's state where its requests find it.
    pub fn insert_connection_data(&self, data: &mut Extensions) {
        if let Some(slot) = &self.address_slot {
            data.insert(slot.clone());
        }
        data.insert(self.read_ahead.clone());
        data.insert(self.write_deadline.clone());
    }
}

/// Reads a PROXY header if there is one. Returns the bytes after it, and the client's address.
async fn read_proxy_header(
    stream: &mut (impl AsyncRead + Unpin),
    is_required: bool,
) -> Result<(Bytes, Option<SocketAddr>)> {
    let mut buffer = BytesMut::with_capacity(512);
    while buffer.len() < HEADER_BYTES {
        if stream.read_buf(&mut buffer).await? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let invalid = |error: &dyn std::fmt::Display| Error::new(ErrorKind::InvalidData, error.to_string());
        let (len, proxied_address) = match (may_start_with(&buffer, V1), may_start_with(&buffer, v2::PROTOCOL_PREFIX)) {
            (false, false) if is_required => return Err(invalid(&"the proxy sends no PROXY header")),
            (false, false) => return Ok((buffer.freeze(), None)),
            (true, _) if !buffer.contains(&b'\n') => continue,
            (true, _) => {
                let header = v1::Header::try_from(&buffer[..]).map_err(|error| invalid(&error))?;
                (header.header.len(), v1_source(header.addresses))
            }
            (_, true) => match v2::Header::try_from(&buffer[..]) {
                Ok(header) => (header.len(), v2_source(&header)),
                Err(v2::ParseError::Incomplete(_) | v2::ParseError::Partial(..)) => continue,
                Err(error) => return Err(invalid(&error)),
            },
        };
        buffer.advance(len);
        return Ok((buffer.freeze(), proxied_address));
    }
    Err(Error::new(ErrorKind::InvalidData, "the PROXY header is too long"))
}

/// Returns true if `read` starts with `prefix`, or is the beginning of it.
fn may_start_with(read: &[u8], prefix: &[u8]) -> bool {
    let len = read.len().min(prefix.len());
    read[..len] == prefix[..len]
}

fn v1_source(addresses: v1::Addresses) -> Option<SocketAddr> {
    match addresses {
        v1::Addresses::Tcp4(ip) => Some((ip.source_address, ip.source_port).into()),
        v1::Addresses::Tcp6(ip) => Some((ip.source_address, ip.source_port).into()),
        v1::Addresses::Unknown => None,
    }
}

/// `None` for a health check by the proxy itself, and for addresses without an IP.
fn v2_source(header: &v2::Header<'_>) -> Option<SocketAddr> {
    match header.addresses {
        _ if header.command == v2::Command::Local => None,
        v2::Addresses::IPv4(ip) => Some((ip.source_address, ip.source_port).into()),
        v2::Addresses::IPv6(ip) => Some((ip.source_address, ip.source_port).into()),
        v2::Addresses::Unspecified | v2::Addresses::Unix(_) => None,
    }
}

impl AsyncRead for AcceptedStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<Result<()>> {
        if self.buffered.is_empty() {
            if !self.read_ahead.may_read(context) {
                return Poll::Pending;
            }
            let before = buffer.filled().len();
            let read = Pin::new(&mut self.stream).poll_read(context, buffer);
            self.read_ahead.on_read(read.is_ready().then(|| buffer.filled().len() - before));
            return read;
        }
        let len = self.buffered.len().min(buffer.remaining());
        buffer.put_slice(&self.buffered.split_to(len));
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for AcceptedStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.write_deadline.check(context, &self.stream, &[IoSlice::new(bytes)], written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, bytes);
        self.write_deadline.check(context, &self.stream, bytes, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

/// The TLS acceptor polls for readiness.
impl ActixStream for AcceptedStream {
    fn poll_read_ready(&self, context: &mut Context<'_>) -> Poll<Result<Ready>> {
        if self.buffered.is_empty() {
            return ActixStream::poll_read_ready(&self.stream, context);
        }
        Poll::Ready(Ok(Ready::READABLE))
    }

    fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<Result<Ready>> {
        ActixStream::poll_write_ready(&self.stream, context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    /// Parses a header whose bytes arrive a few at a time.
    async fn read_header(bytes: &[u8]) -> std::result::Result<(Bytes, Option<String>), ErrorKind> {
        read(bytes, false).await
    }

    async fn read(bytes: &[u8], is_required: bool) -> std::result::Result<(Bytes, Option<String>), ErrorKind> {
        let (mut proxy, mut node) = tokio::io::duplex(7);
        let sent = bytes.to_vec();
        let sending = tokio::spawn(async move { drop(proxy.write_all(&sent).await) });
        let (buffered, address) = read_proxy_header(&mut node, is_required).await.map_err(|error| error.kind())?;
        let mut all = buffered.to_vec();
        node.read_to_end(&mut all).await.map_err(|error| error.kind())?;
        sending.await.unwrap();
        Ok((all.into(), address.map(|address| address.to_string())))
    }

    #[tokio::test]
    async fn a_proxy_says_whom_it_brings_and_the_rest_is_the_visitors() {
        let hello = b"\x16\x03\x01 the visitor's own";
        let with = |header: &[u8]| [header, hello].concat();
        let expected = |address: &str| Ok((Bytes::from_static(hello), Some(address.to_owned())));
        let no_address = Ok((Bytes::from_static(hello), None));
        let text = b"PROXY TCP4 198.51.100.7 10.0.0.1 40001 443\r\n";
        assert_eq!(read_header(&with(text)).await, expected("198.51.100.7:40001"));
        let text = b"PROXY TCP6 2001:db8::7 2001:db8::1 40001 443\r\n";
        assert_eq!(read_header(&with(text)).await, expected("[2001:db8::7]:40001"));
        assert_eq!(read_header(&with(b"PROXY UNKNOWN\r\n")).await, no_address);

        let binary = |command: u8| {
            let addresses = [198, 51, 100, 7, 10, 0, 0, 1, 0x9c, 0x41, 0x01, 0xbb];
            // With an extension field that is unknown here.
            [v2::PROTOCOL_PREFIX, &[command, 0x11, 0, 16], &addresses, &[0x05, 0, 1, 9]].concat()
        };
        assert_eq!(read_header(&with(&binary(0x21))).await, expected("198.51.100.7:40001"));
        assert_eq!(read_header(&with(&binary(0x20))).await, no_address, "a health check by the proxy");
        assert_eq!(read_header(hello).await, no_address, "no PROXY header");
        assert_eq!(read_header(b"POST / HTTP/1.1\r\n\r\n").await.unwrap().1, None);
    }

    #[tokio::test]
    async fn a_proxy_that_always_sends_the_header_may_not_leave_it_out() {
        let with_header = b"PROXY TCP4 198.51.100.7 10.0.0.1 40001 443\r\nGET / HTTP/1.1\r\n";
        assert_eq!(read(with_header, true).await.unwrap().1.as_deref(), Some("198.51.100.7:40001"));
        assert_eq!(read(b"GET / HTTP/1.1\r\n", true).await, Err(ErrorKind::InvalidData));
    }

    #[tokio::test]
    async fn a_header_that_is_none_ends_the_connection() {
        for bad in [&b"PROXY TCP4 here there 1 2\r\n"[..], &[v2::PROTOCOL_PREFIX, &[0x51, 0x11, 0, 0]].concat()] {
            assert_eq!(read_header(bad).await, Err(ErrorKind::InvalidData), "{bad:?}");
        }
        assert_eq!(read_header(b"PROXY TCP4 198").await, Err(ErrorKind::UnexpectedEof));
        let endless = [v2::PROTOCOL_PREFIX, &[0x21, 0x11, 0xff, 0xff], &[0; 8_000]].concat();
        assert_eq!(read_header(&endless).await, Err(ErrorKind::InvalidData));
    }

    /// Parses bytes that arrive in two parts.
    fn read_in_parts(bytes: &[u8], first: usize) -> Result<(Vec<u8>, Option<SocketAddr>)> {
        let (first, second) = bytes.split_at(first);
        let mut stream = AsyncReadExt::chain(first, second);
        let read = futures_util::FutureExt::now_or_never(read_proxy_header(&mut stream, false));
        let (buffered, address) = read.expect("memory does not wait")?;
        let (first, second) = stream.into_inner();
        Ok(([&buffered[..], first, second].concat(), address))
    }

    #[test]
    fn a_mangled_header_is_refused_or_leaves_the_visitors_bytes_as_they_are() {
        let addresses = [198, 51, 100, 7, 10, 0, 0, 1, 0x9c, 0x41, 0x01, 0xbb];
        let examples = [
            b"PROXY TCP4 198.51.100.7 10.0.0.1 40001 443\r\nGET /".to_vec(),
            b"PROXY TCP6 2001:db8::7 2001:db8::1 40001 443\r\n\x16\x03".to_vec(),
            b"PROXY UNKNOWN\r\nGET /".to_vec(),
            [v2::PROTOCOL_PREFIX, &[0x21, 0x11, 0, 16], &addresses, &[0x05, 0, 1, 9], b"GET /"].concat(),
        ];
        crate::mangled::each(&examples, |input| {
            let Ok((rest, address)) = read_in_parts(input, input.len() / 3) else { return false };
            assert!(input.ends_with(&rest), "{input:?}");
            let has_header = input.starts_with(V1) || input.starts_with(v2::PROTOCOL_PREFIX);
            assert!(has_header || address.is_none() && rest == input, "{input:?}");
            true
        });
    }

    #[test]
    fn a_header_without_an_end_costs_no_more_than_its_limit() {
        for start in [V1.to_vec(), [v2::PROTOCOL_PREFIX, &[0x21, 0x11, 0xff, 0xff]].concat()] {
            let endless = [start, vec![b'1'; 1 << 20]].concat();
            let mut stream = &endless[..];
            let read = futures_util::FutureExt::now_or_never(read_proxy_header(&mut stream, false));
            assert_eq!(read.unwrap().unwrap_err().kind(), ErrorKind::InvalidData);
            assert!(endless.len() - stream.len() <= 2 * HEADER_BYTES);
        }
    }
}
