//! A client that brings and fetches files over HTTP, on lines that can be cut.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;

use crate::breath;
use crate::raw::trusting;

/// What a node answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileAnswer {
    pub status: u16,
    pub headers: HashMap<String, String>,
    pub body: Vec<u8>,
}

impl FileAnswer {
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    pub fn offset(&self) -> Result<u64> {
        self.header("upload-offset").parse().with_context(|| format!("{self:?}"))
    }
}

/// Asks at one address, which may be a proxy's.
#[derive(Clone)]
pub struct FileClient {
    pub address: SocketAddr,
    tls: TlsConnector,
}

impl FileClient {
    /// `url`: `wss://host:port/v1/connect`.
    pub fn new(url: &str, ca_pem: &[u8]) -> Result<Self> {
        let authority = url.split_once("://").and_then(|(_, rest)| rest.split('/').next());
        Ok(Self { address: authority.context("a url")?.parse()?, tls: trusting(ca_pem)? })
    }

    async fn open(&self) -> Result<TlsStream<TcpStream>> {
        let host = self.address.ip().to_string();
        Ok(self.tls.connect(ServerName::try_from(host)?, TcpStream::connect(self.address).await?).await?)
    }

    /// One request, with these lines besides the usual ones.
    pub async fn ask(&self, method: &str, path: &str, lines: &[(&str, &str)], body: &[u8]) -> Result<FileAnswer> {
        let mut stream = self.begin(method, path, lines, body.len()).await?;
        stream.write_all(body).await?;
        // If the socket was full, TLS still holds the end of the body. A node that refuses it need not read that.
        let _ = stream.flush().await;
        answer(&mut stream, method == "HEAD").await
    }

    /// The same without its body.
    pub async fn begin(
        &self,
        method: &str,
        path: &str,
        lines: &[(&str, &str)],
        length: usize,
    ) -> Result<TlsStream<TcpStream>> {
        let mut stream = self.open().await?;
        let more: String = lines.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        let host = self.address;
        let head = format!(
            "{method} {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\ncontent-length: {length}\r\n{more}\r\n"
        );
        stream.write_all(head.as_bytes()).await?;
        Ok(stream)
    }

    /// Brings what is missing of `content` from `offset` on.
    pub async fn patch(&self, path: &str, offset: u64, content: &[u8]) -> Result<FileAnswer> {
        let (offset, from) = (offset.to_string(), usize::try_from(offset)?);
        let lines = [("upload-offset", offset.as_str()), ("content-type", "application/offset+octet-stream")];
        self.ask("PATCH", path, &lines, &content[from..]).await
    }
}

/// Up to the end of the connection.
pub async fn answer(stream: &mut TlsStream<TcpStream>, head: bool) -> Result<FileAnswer> {
    let mut bytes = Vec::new();
    // Without a word at its end, too.
    let _ = stream.read_to_end(&mut bytes).await;
    let end =
        bytes.windows(4).position(|four| four == b"\r\n\r\n").context("the connection ended without an answer")?;
    let text = String::from_utf8_lossy(&bytes[..end]).into_owned();
    let mut lines = text.split("\r\n");
    let status = lines.next().and_then(|line| line.split(' ').nth(1)).context("a status")?.parse()?;
    let header = |line: &str| line.split_once(": ").map(|(name, value)| (name.to_lowercase(), value.to_owned()));
    let headers: HashMap<_, _> = lines.filter_map(header).collect();
    let body = bytes[end + 4..].to_vec();
    let length = headers.get("content-length").and_then(|length| length.parse::<usize>().ok());
    if let Some(length) = length.filter(|_| !head) {
        anyhow::ensure!(length == body.len(), "the answer breaks off: {} of {length} bytes", body.len());
    }
    Ok(FileAnswer { status, headers, body })
}

/// Passes connections on to a node, and cuts each one after so many bytes towards it.
pub struct BadLine {
    pub address: SocketAddr,
    passed: Arc<AtomicU64>,
}

impl BadLine {
    pub async fn start(node: SocketAddr, cut_after: u64) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?;
        let passed = Arc::new(AtomicU64::new(0));
        let counted = passed.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let Ok(node) = TcpStream::connect(node).await else { continue };
                tokio::spawn(pass(client, node, cut_after, counted.clone()));
            }
        });
        Ok(Self { address, passed })
    }

    /// Bytes that have arrived at the node.
    pub fn passed(&self) -> u64 {
        self.passed.load(Ordering::Relaxed)
    }
}

/// Bytes that may wait in a node's socket when its line is cut.
const UNREAD: u64 = 64 * 1024;
/// How far from the cut that is looked after: before that nothing is lost.
const NEAR: u64 = 1024 * 1024;

/// Bytes that have arrived at port `at` from port `from`, and were not read yet.
fn unread((at, from): (u16, u16)) -> Option<u64> {
    let sockets = std::fs::read_to_string("/proc/net/tcp").ok()?;
    let at = format!(":{at:04X}");
    let from = format!(":{from:04X}");
    let mut rows = sockets.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let row = rows.find(|row| row.len() > 4 && row[1].ends_with(&at) && row[2].ends_with(&from))?;
    u64::from_str_radix(row[4].split_once(':')?.1, 16).ok()
}

async fn pass(client: TcpStream, node: TcpStream, most: u64, passed: Arc<AtomicU64>) {
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_node, mut to_node) = node.into_split();
    let back = tokio::spawn(async move { tokio::io::copy(&mut from_node, &mut to_client).await });
    let mut buffer = vec![0; 16 * 1024];
    let mut left = most;
    let ports = (to_node.peer_addr().map_or(0, |node| node.port()), to_node.local_addr().map_or(0, |own| own.port()));
    while left > 0 {
        // A link is slower than what is behind it: little waits there unread.
        while left <= NEAR && unread(ports).is_some_and(|bytes| bytes > UNREAD) {
            breath().await;
        }
        let room = buffer.len().min(usize::try_from(left).unwrap_or(usize::MAX));
        let Ok(read @ 1..) = from_client.read(&mut buffer[..room]).await else { break };
        if to_node.write_all(&buffer[..read]).await.is_err() {
            break;
        }
        passed.fetch_add(read as u64, Ordering::Relaxed);
        left -= read as u64;
    }
    if left == 0 {
        // What was on the way to the node arrives there.
        drop(to_node);
        back.abort();
    } else {
        let _ = back.await;
    }
}
