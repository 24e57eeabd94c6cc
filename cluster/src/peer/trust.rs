//! The certificate authorities of the cluster's nodes. They can be replaced while the node runs: a second one is added
//! first, and the old one is removed later.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};

use super::facts::CertificateFacts;

/// The reason why the authorities, or the node's own certificate, cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum PeerTlsError {
    #[error("cannot use the cluster CA: {0}")]
    Ca(String),
    #[error("cannot use the node's certificate and key")]
    Certificate(#[source] rustls::Error),
}

/// The current authorities, which every handshake reads again.
#[derive(Debug)]
pub struct LiveAuthorities {
    current: RwLock<Arc<Authorities>>,
    /// The number of removals. Connections from before a removal are closed.
    removals: AtomicU64,
}

#[derive(Debug)]
struct Authorities {
    certificates: Vec<CertificateDer<'static>>,
    server_verifier: Arc<WebPkiServerVerifier>,
    client_verifier: Arc<dyn ClientCertVerifier>,
}

impl Authorities {
    fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Arc<Self>, PeerTlsError> {
        let unusable = |error: &dyn std::fmt::Display| PeerTlsError::Ca(error.to_string());
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let mut roots = RootCertStore::empty();
        for certificate in &certificates {
            roots.add(certificate.clone()).map_err(|error| unusable(&error))?;
        }
        let roots = Arc::new(roots);
        let servers = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider.clone()).build();
        let clients = WebPkiClientVerifier::builder_with_provider(roots, provider).build();
        let servers = servers.map_err(|error| unusable(&error))?;
        let clients = clients.map_err(|error| unusable(&error))?;
        Ok(Arc::new(Self { certificates, server_verifier: servers, client_verifier: clients }))
    }
}

impl LiveAuthorities {
    /// Fails if there are no certificates, or if one of them is not usable.
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Arc<Self>, PeerTlsError> {
        Ok(Arc::new(Self { current: RwLock::new(Authorities::new(certificates)?), removals: AtomicU64::new(0) }))
    }

    /// Takes effect with the next handshake. Unusable certificates change nothing. Returns whether the authorities have
    /// changed.
    pub fn replace(&self, certificates: Vec<CertificateDer<'static>>) -> Result<bool, PeerTlsError> {
        let before = self.current.read().clone();
        if before.certificates == certificates {
            return Ok(false);
        }
        let next = Authorities::new(certificates)?;
        let one_is_gone = before.certificates.iter().any(|known| !next.certificates.contains(known));
        *self.current.write() = next;
        if one_is_gone {
            self.removals.fetch_add(1, Ordering::AcqRel);
        }
        Ok(true)
    }

    /// The end of the newest authority, which signs from now on, in Unix seconds. `None` if it cannot be read.
    pub fn ends_s(&self) -> Option<i64> {
        Some(CertificateFacts::read(self.get().certificates.first()?)?.ends_s)
    }

    pub fn certificates(&self) -> Vec<CertificateDer<'static>> {
        self.get().certificates.clone()
    }

    /// The number of authorities. Two while one takes the place of the other.
    pub fn count(&self) -> usize {
        self.get().certificates.len()
    }

    /// Changes when an authority is removed.
    pub(crate) fn removals(&self) -> u64 {
        self.removals.load(Ordering::Acquire)
    }

    fn get(&self) -> Arc<Authorities> {
        self.current.read().clone()
    }
}

/// Verifies peers that this node connects to.
#[derive(Debug)]
pub(super) struct PeerServerVerifier(pub(super) Arc<LiveAuthorities>);

impl ServerCertVerifier for PeerServerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.0.get().server_verifier.verify_server_cert(end_entity, intermediates, name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.get().server_verifier.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.get().server_verifier.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.get().server_verifier.supported_verify_schemes()
    }
}

/// Verifies peers that connect to this node.
#[derive(Debug)]
pub(super) struct PeerClientVerifier(pub(super) Arc<LiveAuthorities>);

impl ClientCertVerifier for PeerClientVerifier {
    /// Sends no hints, because a node has only one certificate.
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.get().client_verifier.verify_client_cert(end_entity, intermediates, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.get().client_verifier.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.get().client_verifier.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.get().client_verifier.supported_verify_schemes()
    }
}
