//! Options for a client.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use protocol::ids::DeviceId;
use protocol::wire::{Credentials, Device, FactorProof, Position};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;

use crate::error::TlsError;

/// Credentials that are being requested. An error contains the reason for a failure.
pub type CredentialsFuture = Pin<Box<dyn Future<Output = Result<Credentials, String>> + Send>>;

/// The source of credentials, which is used for every connection.
#[derive(Clone)]
pub enum Auth {
    Fixed(Credentials),
    /// For tokens that expire. Called for each login.
    Refreshed(Arc<dyn Fn() -> CredentialsFuture + Send + Sync>),
}

impl From<Credentials> for Auth {
    fn from(credentials: Credentials) -> Self {
        Self::Fixed(credentials)
    }
}

/// TLS 1.3 with the root certificates of the service's CA. Cheap to clone, so that many clients can share it.
#[derive(Clone)]
pub struct Tls(pub(crate) Arc<rustls::ClientConfig>);

impl Tls {
    /// Trusts the certificates of a PEM file.
    pub fn from_ca_pem(pem: &[u8]) -> Result<Self, TlsError> {
        let mut roots = rustls::RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(pem) {
            roots.add(certificate.map_err(|e| TlsError::Pem(e.to_string()))?)?;
        }
        Self::from_roots(roots)
    }

    /// Trusts the given roots.
    pub fn from_roots(roots: rustls::RootCertStore) -> Result<Self, TlsError> {
        if roots.is_empty() { Err(TlsError::Empty) } else { Self::with_roots(roots) }
    }

    /// Trusts no certificate: for services without TLS on this machine (`ws://`).
    pub fn unused() -> Result<Self, TlsError> {
        Self::with_roots(rustls::RootCertStore::empty())
    }

    fn with_roots(roots: rustls::RootCertStore) -> Result<Self, TlsError> {
        // Set explicitly, because the surrounding program may have installed another provider, or none.
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_root_certificates(roots)
            .with_no_client_auth();
        Ok(Self(Arc::new(config)))
    }
}

/// All options of a client. [`ClientOptions::new`] sets the usual values.
#[derive(Clone)]
pub struct ClientOptions {
    /// `wss://host:port[/v1/connect]` of one or more nodes. If one fails, the next one is tried. `ws://` is only
    /// accepted for a loopback address.
    pub urls: Vec<String>,
    pub tls: Tls,
    pub auth: Auth,
    pub device: Device,
    /// Positions from an earlier run: later events follow. Other conversations start at their last event.
    pub have: Vec<Position>,
    /// Time limit of [`crate::Client::connect`].
    pub connect_timeout: Duration,
    /// Time limit of a request, including reconnects.
    pub request_timeout: Duration,
    pub encoding: Encoding,
    /// After a login with a password, [`crate::Session::stay`] has a secret for later logins of this device with
    /// [`Credentials::Stay`].
    pub stay: bool,
    /// The program shows threads. Answers then count neither as unread nor as activity of their conversation.
    pub threads: bool,
    /// The second factor, after the error `factor_required`. It works once, so the client then reconnects as a device
    /// that stays logged in.
    pub factor: Option<FactorProof>,
}

/// The encoding of frames. Both have the same content.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Encoding {
    #[default]
    Json,
    /// Saves between a fifth and a third of the bytes.
    MessagePack,
}

impl ClientOptions {
    pub fn new(urls: Vec<String>, tls: Tls, auth: impl Into<Auth>, device: DeviceId) -> Self {
        Self {
            urls,
            tls,
            auth: auth.into(),
            device: Device {
                id: device,
                platform: "server".to_owned(),
                name: String::new(),
                features: BTreeMap::new(),
            },
            have: Vec::new(),
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            encoding: Encoding::default(),
            stay: false,
            threads: false,
            factor: None,
        }
    }
}
