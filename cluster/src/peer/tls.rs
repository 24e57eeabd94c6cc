//! Mutual TLS between nodes: only TLS 1.3, only the cluster's own CA, and the certificate must name the node.

use std::io;
use std::sync::Arc;

use chat::ids::{NodeId, peer_name};
use parking_lot::RwLock;
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::server::{ClientHello, NoServerSessionStorage, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, ServerConfig, SignatureScheme};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;

use super::facts::CertificateFacts;
use super::trust::{LiveAuthorities, PeerClientVerifier, PeerServerVerifier, PeerTlsError};

/// This node's certificate, and the authorities that sign it and those of all peers.
pub struct PeerTls {
    pub ca: Arc<LiveAuthorities>,
    pub certificate: Arc<LiveCertificate>,
}

/// The current certificate and its key. Every handshake reads them again, so that they can be replaced without a
/// restart. Open connections are not affected.
#[derive(Debug)]
pub struct LiveCertificate(RwLock<ParsedCertificate>);

#[derive(Debug, Clone)]
struct ParsedCertificate {
    key: Arc<CertifiedKey>,
    /// Read once, because renewal asks for them every second.
    facts: Option<CertificateFacts>,
}

impl LiveCertificate {
    /// Fails if the certificate and the key do not match.
    pub fn new(chain: Vec<CertificateDer<'static>>, key: PrivateKeyDer<'static>) -> Result<Arc<Self>, rustls::Error> {
        let facts = chain.first().and_then(CertificateFacts::read);
        let key = Arc::new(certified_key(chain, key)?);
        Ok(Arc::new(Self(RwLock::new(ParsedCertificate { key, facts }))))
    }

    /// Takes the certificate and the key of another one, from the next handshake on.
    pub fn replace_with(&self, next: &Self) {
        let next = next.0.read().clone();
        *self.0.write() = next;
    }

    /// The time from which the certificate is valid, in Unix seconds. 0 if it cannot be read.
    pub fn since_s(&self) -> u64 {
        self.get().cert.first().map_or(0, since_s)
    }

    /// The earliest expiry in the certificate chain, in Unix seconds. `None` if it cannot be read.
    pub fn ends_s(&self) -> Option<i64> {
        let certified = self.get();
        certified.cert.iter().filter_map(CertificateFacts::read).map(|facts| facts.ends_s).min()
    }

    /// What the first certificate of the chain says, which is the server's own. `None` if it cannot be read.
    pub fn facts(&self) -> Option<CertificateFacts> {
        self.0.read().facts.clone()
    }

    fn get(&self) -> Arc<CertifiedKey> {
        self.0.read().key.clone()
    }
}

/// The time from which a certificate is valid, in Unix seconds. 0 if it cannot be read.
pub(crate) fn since_s(certificate: &CertificateDer<'_>) -> u64 {
    let parsed = x509_parser::certificate::X509Certificate::from_der(certificate);
    parsed.map_or(0, |(_, parsed)| u64::try_from(parsed.validity().not_before.timestamp()).unwrap_or(0))
}

fn certified_key(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<CertifiedKey, rustls::Error> {
    CertifiedKey::from_der(chain, key, &rustls::crypto::aws_lc_rs::default_provider())
}

impl ResolvesServerCert for LiveCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.get())
    }
}

impl ResolvesClientCert for LiveCertificate {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(self.get())
    }

    fn has_certs(&self) -> bool {
        true
    }
}

static VERSIONS: [&rustls::SupportedProtocolVersion; 1] = [&rustls::version::TLS13];

impl PeerTls {
    pub(crate) fn configs(&self) -> Result<(Arc<ClientConfig>, Arc<ServerConfig>), PeerTlsError> {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let mut client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&VERSIONS)
            .map_err(PeerTlsError::Certificate)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(PeerServerVerifier(self.ca.clone())))
            .with_client_cert_resolver(self.certificate.clone());
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&VERSIONS)
            .map_err(PeerTlsError::Certificate)?
            .with_client_cert_verifier(Arc::new(PeerClientVerifier(self.ca.clone())))
            .with_cert_resolver(self.certificate.clone());
        // A resumed session would keep the certificate of its first handshake, which is outdated after a renewal.
        client.resumption = Resumption::disabled();
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok((Arc::new(client), Arc::new(server)))
    }
}

/// The name that the certificate of a dialled peer must contain.
pub(crate) fn server_name(cluster: &str, node: NodeId) -> io::Result<ServerName<'static>> {
    ServerName::try_from(peer_name(cluster, node)).map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))
}

/// Returns whether the certificate of an accepted connection names `node` of `cluster`.
pub(crate) fn names(certificate: &CertificateDer<'_>, cluster: &str, node: NodeId) -> bool {
    let Ok((_, parsed)) = x509_parser::certificate::X509Certificate::from_der(certificate) else {
        return false;
    };
    let expected = peer_name(cluster, node);
    let Ok(Some(names)) = parsed.subject_alternative_name() else {
        return false;
    };
    names.value.general_names.iter().any(|name| matches!(name, GeneralName::DNSName(name) if *name == expected))
}
