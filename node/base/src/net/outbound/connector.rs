//! Opens connections for outbound calls: finds the addresses of a name, has the guard check them, and connects to these
//! addresses, directly or through a proxy.

use std::convert::Infallible;
use std::future::{Ready, ready};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper::{StatusCode, Uri};
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::TokioIo;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::{CertificateDer, ServerName};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tower_service::Service;

use super::guard::{Guard, NotPublic, Target};
use super::proxy::{OutboundProxy, ProxyServer};
use super::{CaUnreadable, read_ca};
use crate::drill::is_drill_node;

/// The time for a connection, with its encryption.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for a connection through a proxy, which connects in turn.
const PROXY_TIMEOUT: Duration = Duration::from_secs(10);
/// The time to look up a host for which the proxy may be asked instead. Without name servers, systems take longer.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// Addresses of a host that a proxy is asked for.
const PROXY_ATTEMPTS: usize = 3;

pub trait AsyncStream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Unpin> AsyncStream for S {}

/// A connection, before or after its encryption.
pub type Stream = Box<dyn AsyncStream>;

/// Finds the addresses of a host.
pub(super) type Lookup = Arc<dyn Fn(String, u16) -> BoxFuture<'static, io::Result<Vec<SocketAddr>>> + Send + Sync>;

/// The reason why there is no connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectError {
    #[error(transparent)]
    NotPublic(#[from] NotPublic),
    #[error(transparent)]
    Ca(#[from] CaUnreadable),
    #[error("its address cannot be found: {0}")]
    Lookup(io::Error),
    #[error(
        "its address cannot be found here, and [outbound] hosts does not name it, so the proxy is not asked for it"
    )]
    NotListed,
    #[error("{0}")]
    Unreachable(io::Error),
    #[error("it has only IPv4 addresses, which this machine cannot reach: use NAT64 with DNS64, or [outbound] proxy")]
    NoIpv4,
    #[error("{0}")]
    Tls(io::Error),
    #[error("did not respond in time")]
    Timeout,
    #[error("the proxy {proxy} cannot be reached: {source}")]
    ProxyUnreachable { proxy: String, source: io::Error },
    #[error("the proxy {proxy} gives no valid answer: {source}")]
    ProxyBroken { proxy: String, source: hyper::Error },
    #[error("the proxy {proxy} requires authentication: set `user` and `password_file` in [outbound]")]
    ProxyUser { proxy: String },
    #[error("the proxy {proxy} refuses the connection: {status}")]
    ProxyRefuses { proxy: String, status: StatusCode },
}

/// Clones share their state.
#[derive(Clone)]
pub(super) struct Connector(Arc<ConnectorInner>);

struct ConnectorInner {
    guard: Guard,
    proxy: OutboundProxy,
    lookup: Lookup,
    ca: PathBuf,
    /// Created for the first encrypted call. Until then no CA certificates are needed.
    tls: OnceLock<TlsConnector>,
}

impl Connector {
    pub(super) fn new(guard: Guard, proxy: OutboundProxy, ca: PathBuf) -> Self {
        let lookup = |host: String, port| -> BoxFuture<'static, _> {
            Box::pin(async move { Ok(lookup_host((host.as_str(), port)).await?.collect()) })
        };
        Self::with_lookup(guard, proxy, ca, Arc::new(lookup))
    }

    fn with_lookup(guard: Guard, proxy: OutboundProxy, ca: PathBuf, lookup: Lookup) -> Self {
        Self(Arc::new(ConnectorInner { guard, proxy, lookup, ca, tls: OnceLock::new() }))
    }

    /// Loads the CA certificates.
    pub(super) fn tls(&self) -> Result<&TlsConnector, CaUnreadable> {
        if let Some(tls) = self.0.tls.get() {
            return Ok(tls);
        }
        let mut tls = tls_trusting(read_ca(&self.0.ca)?);
        tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
        Ok(self.0.tls.get_or_init(|| TlsConnector::from(Arc::new(tls))))
    }

    async fn connect(self, uri: Uri) -> Result<OutboundStream, ConnectError> {
        let target = target(&uri);
        let proxy = if target.is_encrypted { self.0.proxy.server_for(&target.host) } else { None };
        let max_wait = if proxy.is_some() { PROXY_TIMEOUT } else { CONNECT_TIMEOUT };
        let connecting = async {
            let stream = self.open(&uri, &target, proxy).await?;
            if target.is_encrypted { self.encrypt(stream, &target.host).await } else { Ok((stream, false)) }
        };
        let (stream, is_http2) = timeout(max_wait, connecting).await.map_err(|_| ConnectError::Timeout)??;
        Ok(OutboundStream { stream: TokioIo::new(stream), is_http2 })
    }

    /// Opens a connection without a proxy and without TLS.
    pub(super) async fn open_directly(&self, uri: &Uri, target: &Target) -> Result<Stream, ConnectError> {
        self.open(uri, target, None).await
    }

    /// Opens a connection to addresses that the guard has checked.
    async fn open(&self, uri: &Uri, target: &Target, proxy: Option<ProxyServer>) -> Result<Stream, ConnectError> {
        if is_drill_node() {
            return Err(ConnectError::Unreachable(io::Error::other("a backup drill blocks outbound connections")));
        }
        let ConnectorInner { guard, lookup, .. } = &*self.0;
        let found = lookup(target.host.clone(), target.port);
        let may_ask = proxy.is_some() && guard.may_be_looked_up(&target.host);
        let found = match may_ask {
            true => timeout(LOOKUP_TIMEOUT, found).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())),
            false => found.await,
        };
        let found =
            found.and_then(|found| if found.is_empty() { Err(io::ErrorKind::NotFound.into()) } else { Ok(found) });
        for address in found.iter().flatten() {
            guard.check(target, address.ip())?;
        }
        match (proxy, found) {
            (None, Ok(addresses)) => connect_directly(uri, addresses).await,
            (None, Err(source)) => Err(ConnectError::Lookup(source)),
            (Some(proxy), Ok(addresses)) => {
                // NO_PROXY may name the network.
                let is_excluded = |address: &SocketAddr| self.0.proxy.server_for(&address.ip().to_string()).is_none();
                match addresses.iter().all(is_excluded) {
                    true => connect_directly(uri, addresses).await,
                    false => self.connect_through(&proxy, addresses).await,
                }
            }
            (Some(proxy), Err(_)) if may_ask => {
                let to = format!("{}:{}", target.host, target.port);
                proxy.open_tunnel(self.connect_to(&proxy).await?, &to).await
            }
            (Some(_), Err(_)) => Err(ConnectError::NotListed),
        }
    }

    /// Asks the proxy for one address after the other. Many proxies only reach IPv4 addresses.
    async fn connect_through(&self, proxy: &ProxyServer, mut to: Vec<SocketAddr>) -> Result<Stream, ConnectError> {
        to.sort_by_key(SocketAddr::is_ipv6);
        let mut attempts = to.iter().take(PROXY_ATTEMPTS).peekable();
        loop {
            let to = attempts.next().expect("a host has at least one address").to_string();
            match proxy.open_tunnel(self.connect_to(proxy).await?, &to).await {
                Err(ConnectError::ProxyRefuses { .. }) if attempts.peek().is_some() => {}
                result => return result,
            }
        }
    }

    async fn connect_to(&self, proxy: &ProxyServer) -> Result<Stream, ConnectError> {
        let unreachable = |source| ConnectError::ProxyUnreachable { proxy: proxy.shown(), source };
        let stream = TcpStream::connect((proxy.host.as_str(), proxy.port)).await.map_err(unreachable)?;
        if !proxy.is_encrypted {
            return Ok(Box::new(stream));
        }
        let name = server_name(&proxy.host).map_err(unreachable)?;
        Ok(Box::new(self.tls()?.connect(name, stream).await.map_err(unreachable)?))
    }

    /// Also returns whether the server speaks HTTP/2.
    async fn encrypt(&self, stream: Stream, host: &str) -> Result<(Stream, bool), ConnectError> {
        let name = server_name(host).map_err(ConnectError::Tls)?;
        let stream = self.tls()?.connect(name, stream).await.map_err(ConnectError::Tls)?;
        let is_http2 = stream.get_ref().1.alpn_protocol() == Some(b"h2");
        Ok((Box::new(stream), is_http2))
    }
}

fn target(uri: &Uri) -> Target {
    let is_encrypted = uri.scheme_str() != Some("http");
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']).to_owned();
    Target { host, port: uri.port_u16().unwrap_or(if is_encrypted { 443 } else { 80 }), is_encrypted }
}

pub(super) fn tls_trusting(authorities: Vec<CertificateDer<'static>>) -> ClientConfig {
    let mut store = RootCertStore::empty();
    store.add_parsable_certificates(authorities);
    ClientConfig::builder_with_provider(Arc::new(rustls::crypto::aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()
        .expect("the provider supports the default versions")
        .with_root_certificates(store)
        .with_no_client_auth()
}

pub(super) fn server_name(host: &str) -> io::Result<ServerName<'static>> {
    ServerName::try_from(host.to_owned()).map_err(io::Error::other)
}

/// Tries IPv6 and IPv4 as RFC 8305 says.
async fn connect_directly(uri: &Uri, addresses: Vec<SocketAddr>) -> Result<Stream, ConnectError> {
    let is_ipv4_only = addresses.iter().all(SocketAddr::is_ipv4);
    let mut connector = HttpConnector::new_with_resolver(KnownAddresses(addresses));
    connector.enforce_http(false);
    connector.set_nodelay(true);
    match connector.call(uri.clone()).await {
        Ok(stream) => Ok(Box::new(stream.into_inner())),
        Err(error) => match io_error(&error) {
            source if source.kind() == io::ErrorKind::NetworkUnreachable && is_ipv4_only => Err(ConnectError::NoIpv4),
            source => Err(ConnectError::Unreachable(source)),
        },
    }
}

fn io_error(error: &dyn std::error::Error) -> io::Error {
    let chain = std::iter::successors(error.source(), |error| error.source());
    let found = chain.filter_map(|error| error.downcast_ref::<io::Error>()).last();
    match found.and_then(io::Error::raw_os_error) {
        Some(code) => io::Error::from_raw_os_error(code),
        None => io::Error::other(error.to_string()),
    }
}

/// Addresses that were looked up and checked already.
#[derive(Clone)]
struct KnownAddresses(Vec<SocketAddr>);

impl Service<Name> for KnownAddresses {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = Infallible;
    type Future = Ready<Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Name) -> Self::Future {
        ready(Ok(self.0.clone().into_iter()))
    }
}

impl Service<Uri> for Connector {
    type Response = OutboundStream;
    type Error = ConnectError;
    type Future = BoxFuture<'static, Result<OutboundStream, ConnectError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(self.clone().connect(uri))
    }
}

pub(super) struct OutboundStream {
    stream: TokioIo<Stream>,
    is_http2: bool,
}

impl Connection for OutboundStream {
    fn connected(&self) -> Connected {
        if self.is_http2 { Connected::new().negotiated_h2() } else { Connected::new() }
    }
}

impl Read for OutboundStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: ReadBufCursor<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl Write for OutboundStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
#[path = "connector_tests.rs"]
mod tests;
