//! Connects to the nodes: their addresses and the TLS configuration.

use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;

use mio::net::TcpStream;
use rustls::pki_types::ServerName;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

use super::connection::LoadConnection;
use super::sources;

#[derive(Debug, thiserror::Error)]
pub enum ConnectorError {
    #[error("{url:?} is not ws://host:port or wss://host:port")]
    Url { url: String },
    #[error("cannot resolve {url}")]
    Address { url: String, source: io::Error },
    #[error("no CA certificate: add --ca")]
    NoCa,
    #[error("the CA: {0}")]
    Ca(String),
    #[error("{0}")]
    Sources(String),
}

#[derive(Debug, Clone)]
struct NodeEndpoint {
    address: SocketAddr,
    /// `host:port`, for the upgrade.
    host: String,
    name: Option<ServerName<'static>>,
}

#[derive(Clone)]
pub struct LoadConnector {
    endpoints: Vec<NodeEndpoint>,
    tls: Option<Arc<rustls::ClientConfig>>,
    /// Empty if the system chooses the address.
    sources: Vec<IpAddr>,
}

impl LoadConnector {
    /// One endpoint per URL, either all with TLS or all without.
    pub fn new(urls: &[String], ca_pem: &[u8]) -> Result<Self, ConnectorError> {
        let endpoints = urls.iter().map(|url| parse_endpoint(url)).collect::<Result<Vec<_>, _>>()?;
        let tls = endpoints.iter().any(|place| place.name.is_some()).then(|| config(ca_pem)).transpose()?;
        Ok(Self { endpoints, tls, sources: Vec::new() })
    }

    /// Connects from these addresses in turn. Fails if they have too few ports for so many connections.
    pub(crate) fn with_sources(self, sources: &[IpAddr], connections: usize) -> Result<Self, ConnectorError> {
        let targets: Vec<SocketAddr> = self.endpoints.iter().map(|endpoint| endpoint.address).collect();
        sources::check(sources, &targets, connections).map_err(ConnectorError::Sources)?;
        Ok(Self { sources: sources.to_vec(), ..self })
    }

    /// Gives each connection a full TLS handshake, as clients have that do not share their session tickets.
    pub(crate) fn without_resumption(mut self) -> Self {
        if let Some(config) = &mut self.tls {
            Arc::make_mut(config).resumption = rustls::client::Resumption::disabled();
        }
        self
    }

    pub fn is_tls(&self) -> bool {
        self.tls.is_some()
    }

    pub fn nodes(&self) -> usize {
        self.endpoints.len()
    }

    pub(crate) fn host(&self, node: usize) -> &str {
        &self.endpoints[node % self.endpoints.len()].host
    }

    pub(crate) fn connect(&self, node: usize) -> io::Result<LoadConnection> {
        let endpoint = &self.endpoints[node % self.endpoints.len()];
        let socket = match self.sources.get(node / self.endpoints.len() % self.sources.len().max(1)) {
            Some(source) => sources::connect(*source, endpoint.address)?,
            None => TcpStream::connect(endpoint.address)?,
        };
        let tls = match (&endpoint.name, &self.tls) {
            (Some(name), Some(config)) => {
                Some(rustls::ClientConnection::new(config.clone(), name.clone()).map_err(io::Error::other)?)
            }
            _ => None,
        };
        Ok(LoadConnection::new(socket, tls))
    }
}

fn parse_endpoint(url: &str) -> Result<NodeEndpoint, ConnectorError> {
    let wrong = || ConnectorError::Url { url: url.to_owned() };
    let (scheme, rest) = url.split_once("://").ok_or_else(wrong)?;
    let tls = match scheme {
        "ws" => false,
        "wss" => true,
        _ => return Err(wrong()),
    };
    let host = rest.split('/').next().unwrap_or_default();
    let (name, _) = host.rsplit_once(':').ok_or_else(wrong)?;
    let addresses = host.to_socket_addrs();
    let mut addresses = addresses.map_err(|source| ConnectorError::Address { url: url.to_owned(), source })?;
    let name = name.trim_start_matches('[').trim_end_matches(']').to_owned();
    Ok(NodeEndpoint {
        address: addresses.next().ok_or_else(wrong)?,
        host: host.to_owned(),
        name: tls.then(|| ServerName::try_from(name)).transpose().map_err(|_| wrong())?,
    })
}

fn config(ca_pem: &[u8]) -> Result<Arc<rustls::ClientConfig>, ConnectorError> {
    let mut roots = rustls::RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(ca_pem) {
        let certificate = certificate.map_err(|error| ConnectorError::Ca(format!("{error:?}")))?;
        roots.add(certificate).map_err(|error| ConnectorError::Ca(error.to_string()))?;
    }
    if roots.is_empty() {
        return Err(ConnectorError::NoCa);
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| ConnectorError::Ca(error.to_string()))?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_lead_to_places() {
        let urls = ["ws://127.0.0.1:7411/v1/connect".to_owned(), "ws://[::1]:1".to_owned()];
        let connector = LoadConnector::new(&urls, b"").unwrap();
        assert_eq!((connector.is_tls(), connector.nodes(), connector.host(2)), (false, 2, "127.0.0.1:7411"));
        assert!(matches!(LoadConnector::new(&["http://a:1".to_owned()], b""), Err(ConnectorError::Url { .. })));
        assert!(matches!(LoadConnector::new(&["wss://127.0.0.1:1".to_owned()], b""), Err(ConnectorError::NoCa)));
    }
}
