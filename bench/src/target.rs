//! The cluster under test: addresses, CA and credentials.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use campanile_client::chat::ids::{AppId, DeviceId, GroupId, IdError, UserId};
use campanile_client::chat::wire::Credentials;
use campanile_client::{ClientOptions, Tls, TlsError};
use node_auth::signer::{SignError, TokenSigner};
use node_control::client::AdminClient;

/// Lifetime of users' tokens: a replay in real time takes hours.
const TOKEN_LIFETIME: Duration = Duration::from_secs(20 * 3_600);

/// Addresses and keys of a running cluster.
#[derive(Clone)]
pub struct TargetOptions {
    /// `wss://…` of every node. Histories are compared between them.
    pub urls: Vec<String>,
    /// May be empty if no node has TLS.
    pub ca_pem: Vec<u8>,
    /// The Ed25519 key (PKCS#8 PEM) that signs tokens of the app's users.
    pub app_key_pem: String,
    pub app: AppId,
    /// The admin listener of every node, to compare the replicas' digests. May be empty.
    pub admins: Vec<AdminClient>,
}

#[derive(Debug, thiserror::Error)]
pub enum TargetError {
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error("cannot sign with the app key: {0}")]
    Sign(#[from] SignError),
    #[error(transparent)]
    Id(#[from] IdError),
}

pub struct ClusterAccess {
    pub urls: Vec<String>,
    pub app: AppId,
    /// One per node, or none if there is no access to the admin listeners.
    pub admins: Vec<AdminClient>,
    tls: Tls,
    signer: TokenSigner,
}

impl ClusterAccess {
    pub fn new(options: TargetOptions) -> Result<Self, TargetError> {
        Ok(Self {
            tls: if has_tls(&options.urls) { Tls::from_ca_pem(&options.ca_pem)? } else { Tls::unused()? },
            signer: TokenSigner::new(options.app.clone(), &options.app_key_pem)?.with_lifetime(TOKEN_LIFETIME),
            admins: options.admins,
            urls: options.urls,
            app: options.app,
        })
    }

    /// Options that connect `user` to the node at index `first`, or to the next ones if it fails.
    pub fn client(&self, user: &UserId, device: &str, first: usize) -> Result<ClientOptions, TargetError> {
        let mut urls = self.urls.clone();
        let places = urls.len().max(1);
        urls.rotate_left(first % places);
        self.client_at(urls, user, device)
    }

    /// Options that connect `user` to one node only.
    pub fn client_of_node(&self, user: &UserId, device: &str, node: usize) -> Result<ClientOptions, TargetError> {
        self.client_at(vec![self.urls[node].clone()], user, device)
    }

    /// A new token for `user`.
    pub fn credentials(&self, user: &UserId) -> Result<Credentials, TargetError> {
        Ok(self.signer.credentials(user)?)
    }

    /// A token with which guests watch `room`.
    pub fn guest_credentials(&self, room: GroupId) -> Result<Credentials, TargetError> {
        Ok(self.signer.guest_credentials(&[room])?)
    }

    fn client_at(&self, urls: Vec<String>, user: &UserId, device: &str) -> Result<ClientOptions, TargetError> {
        let credentials = self.credentials(user)?;
        let mut options = ClientOptions::new(urls, self.tls.clone(), credentials, DeviceId::new(device)?);
        // A cluster under the load of thousands of logins responds late, which is not a failure here.
        options.connect_timeout = Duration::from_secs(60);
        Ok(options)
    }
}

pub fn has_tls(urls: &[String]) -> bool {
    urls.iter().any(|url| url.starts_with("wss:"))
}

/// Unix milliseconds.
pub fn unix_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}
