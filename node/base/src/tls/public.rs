//! Chooses the certificate of a handshake on a listener that has a public name.

use std::sync::Arc;

use cluster::{CertificateFacts, LiveCertificate};
use parking_lot::RwLock;
use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

/// The protocol that an authority asks for when it checks a name (RFC 8737).
const CHALLENGE_PROTOCOL: &[u8] = b"acme-tls/1";

/// The certificate of a public authority for one name, and the proof that the authority asks for.
#[derive(Debug)]
pub struct PublicCertificate {
    name: String,
    current: RwLock<Option<Arc<LiveCertificate>>>,
    challenge: RwLock<Option<Arc<CertifiedKey>>>,
}

/// Clients that ask for another name, or for an address, get the listener's own certificate as before.
#[derive(Debug)]
struct ByName {
    public: Arc<PublicCertificate>,
    own: Arc<dyn ResolvesServerCert>,
}

impl PublicCertificate {
    pub fn new(name: String) -> Arc<Self> {
        Arc::new(Self { name, current: RwLock::default(), challenge: RwLock::default() })
    }

    /// `None` until the authority has issued one.
    pub fn facts(&self) -> Option<CertificateFacts> {
        self.current.read().as_ref()?.facts()
    }

    pub fn set(&self, certificate: Arc<LiveCertificate>) {
        *self.current.write() = Some(certificate);
    }

    pub fn set_challenge(&self, challenge: CertifiedKey) {
        *self.challenge.write() = Some(Arc::new(challenge));
    }

    /// Lets a listener present this certificate, and answer the authority.
    pub fn add_to(self: &Arc<Self>, tls: &mut ServerConfig) {
        tls.cert_resolver = Arc::new(ByName { public: self.clone(), own: tls.cert_resolver.clone() });
        tls.alpn_protocols.push(CHALLENGE_PROTOCOL.to_vec());
    }
}

impl ResolvesServerCert for ByName {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let is_named = hello.server_name().is_some_and(|name| name.eq_ignore_ascii_case(&self.public.name));
        if hello.alpn().is_some_and(|mut protocols| protocols.any(|protocol| protocol == CHALLENGE_PROTOCOL)) {
            return self.public.challenge.read().clone().filter(|_| is_named);
        }
        match self.public.current.read().as_ref().filter(|_| is_named) {
            Some(public) => public.resolve(hello),
            None => self.own.resolve(hello),
        }
    }
}
