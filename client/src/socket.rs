//! One WebSocket, with TLS unless the node is on this machine. Reading and writing do not block each other.

use std::collections::VecDeque;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::{Sink, StreamExt};
use protocol::{limits, wire};
use rustls_pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::http::{HeaderValue, Uri, header};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Error as WsError, Message, Utf8Bytes};

use crate::error::ConnectError;
use crate::options::{Encoding, Tls};

/// Buffers are small because one process may hold thousands of clients.
const BUFFER_BYTES: usize = 4 * 1024;

/// The verified address of a node.
#[derive(Debug, Clone)]
pub(crate) struct Endpoint {
    url: String,
    authority: (String, u16),
    name: ServerName<'static>,
    /// `false` only for an address of this machine.
    tls: bool,
}

impl Endpoint {
    pub(crate) fn parse(url: &str) -> Result<Self, ConnectError> {
        let invalid = |expected| ConnectError::Url { url: url.to_owned(), expected };
        let uri: Uri = url.parse().map_err(|_| invalid("expected wss://host:port"))?;
        let tls = uri.scheme_str() == Some("wss");
        if !tls && uri.scheme_str() != Some("ws") {
            return Err(invalid("the scheme must be wss://"));
        }
        let host = uri.host().ok_or_else(|| invalid("the host is missing"))?;
        // TLS and the resolver need an IPv6 address without the brackets of its URL.
        let host = host.trim_start_matches('[').trim_end_matches(']').to_owned();
        // Names are not accepted, because they can resolve to any address.
        if !tls && !host.parse().is_ok_and(|address: IpAddr| address.is_loopback()) {
            return Err(invalid("ws:// is only allowed for a loopback address: use wss://"));
        }
        let name =
            ServerName::try_from(host.clone()).map_err(|_| invalid("the host is neither a name nor an address"))?;
        let url = match uri.path() {
            "" | "/" => format!("{}{}", url.trim_end_matches('/'), wire::PATH),
            _ => url.to_owned(),
        };
        Ok(Self { url, authority: (host, uri.port_u16().unwrap_or(443)), name, tls })
    }
}

/// The reason why no connection was opened.
pub(crate) enum DialError {
    Failed(String),
    Silent(String),
}

/// Input from the node.
#[derive(Debug)]
pub(crate) enum Incoming {
    Text(Utf8Bytes),
    /// A ping, a pong or a part of a frame. It shows that the node is alive.
    Alive,
    Closed {
        code: Option<u16>,
        why: String,
    },
}

/// A TCP connection, with or without TLS.
trait Bytes: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Bytes for T {}

/// Notes that bytes arrive, so that a large frame on a slow link is a sign of life before it is whole.
struct Watched {
    bytes: Box<dyn Bytes>,
    has_read: bool,
}

impl AsyncRead for Watched {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.bytes).poll_read(cx, buffer);
        self.has_read |= read.is_ready();
        read
    }
}

impl AsyncWrite for Watched {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.bytes).poll_write(cx, buffer)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.bytes).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.bytes).poll_shutdown(cx)
    }
}

pub(crate) struct Socket {
    stream: WebSocketStream<Watched>,
    encoding: Encoding,
    outgoing: VecDeque<Message>,
    flushed: bool,
}

impl Socket {
    /// `timeout` includes the TLS and WebSocket handshakes.
    pub(crate) async fn open(
        endpoint: &Endpoint,
        tls: &Tls,
        encoding: Encoding,
        timeout: Duration,
    ) -> Result<Self, DialError> {
        match tokio::time::timeout(timeout, Self::handshake(endpoint, tls, encoding)).await {
            Ok(opened) => opened.map_err(DialError::Failed),
            Err(_) => {
                Err(DialError::Silent(format!("{} did not respond within {} s", endpoint.url, timeout.as_secs())))
            }
        }
    }

    async fn handshake(endpoint: &Endpoint, tls: &Tls, encoding: Encoding) -> Result<Self, String> {
        let context = |what: &str, e: &dyn std::fmt::Display| format!("{what} {}: {e}", endpoint.url);
        let host = endpoint.authority.0.as_str();
        let port = endpoint.authority.1;
        let tcp = TcpStream::connect((host, port)).await.map_err(|e| context("cannot connect to", &e))?;
        // Frames are small and must not be delayed.
        tcp.set_nodelay(true).map_err(|e| context("cannot set up the socket to", &e))?;
        let bytes: Box<dyn Bytes> = if endpoint.tls {
            let connector = TlsConnector::from(tls.0.clone());
            Box::new(
                connector
                    .connect(endpoint.name.clone(), tcp)
                    .await
                    .map_err(|e| context("TLS handshake failed with", &e))?,
            )
        } else {
            Box::new(tcp)
        };
        let mut request = endpoint.url.as_str().into_client_request().map_err(|e| context("invalid URL", &e))?;
        let subprotocol = match encoding {
            Encoding::Json => wire::SUBPROTOCOL,
            Encoding::MessagePack => wire::SUBPROTOCOL_PACKED,
        };
        request.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(subprotocol));
        let config = WebSocketConfig::default()
            .read_buffer_size(BUFFER_BYTES)
            .write_buffer_size(BUFFER_BYTES)
            .max_message_size(Some(limits::SERVER_FRAME_BYTES))
            .max_frame_size(Some(limits::SERVER_FRAME_BYTES));
        let bytes = Watched { bytes, has_read: false };
        let (stream, _) = tokio_tungstenite::client_async_with_config(request, bytes, Some(config))
            .await
            .map_err(|e| context("WebSocket handshake failed with", &e))?;
        Ok(Self { stream, encoding, outgoing: VecDeque::new(), flushed: true })
    }

    /// Queues a frame, which [`Self::next`] sends. The window of requests in flight bounds the queue.
    pub(crate) fn push(&mut self, text: String) {
        self.outgoing.push_back(match self.encoding {
            Encoding::Json => Message::text(text),
            Encoding::MessagePack => {
                Message::binary(protocol::packed::pack(&text).expect("frames are JSON without numbers that it lacks"))
            }
        });
    }

    /// Writes the queued frames and, if `read` is set, waits for input. Cancel-safe: may be dropped and called again at
    /// any time.
    pub(crate) async fn next(&mut self, read: bool) -> Incoming {
        std::future::poll_fn(|cx| {
            // A blocked write must not stop reading, because the node may be waiting for this client to read.
            if let Poll::Ready(Err(error)) = self.poll_write(cx) {
                return Poll::Ready(lost(&error));
            }
            if !read {
                return Poll::Pending;
            }
            let next = self.stream.poll_next_unpin(cx).map(incoming);
            let has_read = std::mem::take(&mut self.stream.get_mut().has_read);
            if next.is_pending() && has_read { Poll::Ready(Incoming::Alive) } else { next }
        })
        .await
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), WsError>> {
        let mut stream = Pin::new(&mut self.stream);
        while !self.outgoing.is_empty() {
            std::task::ready!(stream.as_mut().poll_ready(cx))?;
            if let Some(message) = self.outgoing.pop_front() {
                self.flushed = false;
                stream.as_mut().start_send(message)?;
            }
        }
        if !self.flushed {
            std::task::ready!(stream.as_mut().poll_flush(cx))?;
            self.flushed = true;
        }
        Poll::Ready(Ok(()))
    }

    /// Closes the connection, with a short wait for the response.
    pub(crate) async fn close(mut self) {
        let _ = tokio::time::timeout(Duration::from_millis(500), self.stream.close(None)).await;
    }
}

fn incoming(item: Option<Result<Message, WsError>>) -> Incoming {
    match item {
        Some(Ok(Message::Text(text))) => Incoming::Text(text),
        Some(Ok(Message::Binary(packed))) => match protocol::packed::unpack_response(&packed) {
            Ok(text) => Incoming::Text(text.into()),
            Err(error) => Incoming::Closed { code: None, why: error.to_string() },
        },
        Some(Ok(Message::Close(frame))) => {
            let code = frame.as_ref().map(|f| u16::from(f.code));
            let why = frame.map_or_else(|| "closed by the node".to_owned(), |f| f.reason.to_string());
            Incoming::Closed { code, why }
        }
        Some(Ok(_)) => Incoming::Alive,
        Some(Err(error)) => lost(&error),
        None => Incoming::Closed { code: None, why: "the connection ended".to_owned() },
    }
}

fn lost(error: &WsError) -> Incoming {
    Incoming::Closed { code: None, why: error.to_string() }
}

/// The nodes of the service, which are tried in turn.
#[derive(Debug)]
pub(crate) struct Rotation {
    endpoints: Vec<Endpoint>,
    next: usize,
}

impl Rotation {
    pub(crate) fn new(urls: &[String]) -> Result<Self, ConnectError> {
        let endpoints: Vec<Endpoint> = urls.iter().map(|url| Endpoint::parse(url)).collect::<Result<_, _>>()?;
        match endpoints.is_empty() {
            true => Err(ConnectError::NoUrl),
            false => Ok(Self { endpoints, next: 0 }),
        }
    }

    pub(crate) fn current(&self) -> Endpoint {
        self.endpoints[self.next].clone()
    }

    pub(crate) fn advance(&mut self) {
        self.next = (self.next + 1) % self.endpoints.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_get_the_path_and_wrong_ones_are_refused() {
        assert_eq!(Endpoint::parse("wss://127.0.0.1:7411").unwrap().url, "wss://127.0.0.1:7411/v1/connect");
        let full = Endpoint::parse("wss://[::1]:7411/v1/connect").unwrap();
        assert_eq!((full.url.as_str(), full.authority), ("wss://[::1]:7411/v1/connect", ("::1".to_owned(), 7411)));
        assert!(!Endpoint::parse("ws://127.0.0.1:7411").unwrap().tls);
        for far in ["ws://10.0.0.1:7411", "ws://localhost:7411", "http://127.0.0.1:7411"] {
            assert!(matches!(Endpoint::parse(far), Err(ConnectError::Url { .. })), "{far}");
        }
        assert!(matches!(Rotation::new(&[]), Err(ConnectError::NoUrl)));
    }

    #[test]
    fn nodes_are_tried_in_turn() {
        let mut rotation = Rotation::new(&["wss://a:1".into(), "wss://b:2".into()]).unwrap();
        let hosts: Vec<String> = (0..3)
            .map(|_| {
                let host = rotation.current().authority.0;
                rotation.advance();
                host
            })
            .collect();
        assert_eq!(hosts, ["a", "b", "a"]);
    }
}
