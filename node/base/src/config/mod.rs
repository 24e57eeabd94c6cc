//! The configuration of a node: TOML, with `CAMPANILE_SECTION__KEY` over it.
//!
//! `campanile config default` prints the manual: `golden/default.toml`. Unknown keys are refused, with the most similar
//! key as a suggestion. All problems are reported at once, and secrets are only named by their files.

mod acme;
mod bucket;
mod calls;
mod carried;
mod document;
pub mod edit;
mod files;
mod notify;
mod outbound;
mod parse;
mod problem;
mod rules;
mod scopes;
mod secret;
mod security;
mod units;
mod values;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ::security::text_files::read_text;
use chat::ids::{AppId, NodeId};
use ipnet::IpNet;
use serde::Deserialize;
use storage::vault::{Vault, VaultContents};

pub use ::security::syslog::SyslogSection;
pub use acme::AcmeSection;
pub use bucket::BucketSection;
pub use calls::{CallsSection, LiveKitSection, RelayOnly, RelayTransport, RelayUrl};
pub use carried::{mark_carried, without_overridden};
pub use notify::host_in_url;
pub use notify::{AppRecipients, MailEncryption, MailSection, NotifySection, Recipients};
pub use outbound::{AppNetworks, HostPattern, NamedServer, OutboundSection};
pub use parse::RETIRED_SETTINGS;
pub use problem::{ConfigProblem, ProblemLocation};
pub use scopes::{SettingScope, all_settings};
pub use secret::{SecretError, is_guessable, read_secret_text, read_token};
pub use security::SecuritySection;

/// The commented default configuration, as `campanile config default` prints it. The node uses its values for all keys
/// that a configuration lacks.
pub const DEFAULT: &str = include_str!("../../golden/default.toml");

/// Parses a size such as `64 MiB`.
pub fn parse_size(text: &str) -> Result<u64, String> {
    units::size(text)
}

/// All settings of a node. Paths are resolved.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeConfig {
    pub node: NodeSection,
    pub cluster: ClusterSection,
    pub client: ListenerSection,
    /// `None` if the node asks no public authority for a certificate.
    pub acme: Option<AcmeSection>,
    pub peer: PeerSection,
    pub admin: AdminSection,
    pub storage: StorageSection,
    /// `None` if files of messages stay on the nodes' disks.
    pub bucket: Option<BucketSection>,
    pub scan: ScanSection,
    pub retention: RetentionSection,
    pub rates: RatesSection,
    pub keys: KeysSection,
    pub security: SecuritySection,
    pub notify: NotifySection,
    pub outbound: OutboundSection,
    pub calls: CallsSection,
    pub log: LogSection,
    #[serde(default)]
    pub apps: Vec<AppSection>,
    /// The file from which a running node has read this.
    #[serde(skip)]
    pub file: Option<PathBuf>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScanSection {
    /// The path of ClamAV's socket, or its `HOST:PORT`. Empty if files are not scanned.
    #[serde(deserialize_with = "values::trimmed")]
    pub clamd: String,
    /// Larger files are refused, because clamd would call them clean unseen.
    #[serde(deserialize_with = "values::size")]
    pub max_size: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeSection {
    #[serde(deserialize_with = "values::node_id")]
    pub id: NodeId,
    pub name: String,
    pub data_dir: PathBuf,
    /// The failure domain of this node: a rack, a room, a provider's zone. Empty if unknown.
    pub zone: String,
    /// The system may write the node's memory to a disk if it fails.
    pub core_dumps: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterSection {
    /// The cluster's UUID. Empty until `campanile cluster init` has made one.
    #[serde(deserialize_with = "values::cluster_id")]
    pub id: String,
    pub shards: u16,
    #[serde(deserialize_with = "values::duration")]
    pub heartbeat: Duration,
    #[serde(deserialize_with = "values::duration")]
    pub election_min: Duration,
    #[serde(deserialize_with = "values::duration")]
    pub election_max: Duration,
    /// A node that no peer has reached for this long gives its votes to others.
    #[serde(deserialize_with = "values::duration")]
    pub replace_after: Duration,
    /// All nodes of the cluster, this one included. Empty if this node is alone.
    pub members: Vec<MemberSection>,
    /// The feature level of a new cluster.
    pub level: u16,
    /// The number of copies of each shard in a new cluster.
    pub copies: u8,
    /// This node joined an existing cluster. Written by `campanile node join`.
    pub joined: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberSection {
    #[serde(deserialize_with = "values::node_id")]
    pub id: NodeId,
    /// The address for the other nodes (`host:port`).
    #[serde(deserialize_with = "values::peer_address")]
    pub peer: String,
    /// The address for clients (`host:port`). They learn it, so that they can change to another node.
    #[serde(default, deserialize_with = "values::member_client")]
    pub client: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListenerSection {
    #[serde(deserialize_with = "values::address")]
    pub listen: SocketAddr,
    /// Only loopback addresses may be served without TLS.
    pub tls: bool,
    pub tls12: bool,
    pub certificate: PathBuf,
    pub private_key: PathBuf,
    /// The address for clients, if it differs from the one that the node listens on: `wss://chat.example.org`.
    #[serde(default, deserialize_with = "values::client_url")]
    pub url: Option<String>,
    /// Proxies that are trusted to name the address of a client.
    #[serde(deserialize_with = "values::networks")]
    pub proxies: Vec<IpNet>,
    pub proxy_protocol: ProxyProtocol,
    /// Pages from any address of this machine may connect, for development.
    pub local_pages: bool,
    /// Zero: as many as memory and open files allow.
    pub max_connections: u32,
    /// Zero: a login without a token has no end.
    #[serde(deserialize_with = "values::duration")]
    pub max_login_age: Duration,
    /// Zero: no `Strict-Transport-Security`.
    #[serde(deserialize_with = "values::duration")]
    pub hsts: Duration,
}

/// Whether a connection of a proxy begins with the client's address, in a header of the PROXY protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProxyProtocol {
    /// Read if there is one, although the protocol forbids to guess.
    Auto,
    /// A connection without it is closed.
    Always,
    Never,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerSection {
    #[serde(deserialize_with = "values::address")]
    pub listen: SocketAddr,
    pub certificate: PathBuf,
    pub private_key: PathBuf,
    /// The cluster's own certificate authority, which only signs its nodes.
    pub ca: PathBuf,
}

/// The admin listener uses the peer listener's certificate. The cluster's own authority signed it, which operators and
/// joining nodes trust.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdminSection {
    #[serde(deserialize_with = "values::address")]
    pub listen: SocketAddr,
    pub token_file: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StorageSection {
    #[serde(rename = "cache", deserialize_with = "values::size")]
    pub cache_bytes: u64,
    #[serde(rename = "search_cache", deserialize_with = "values::size")]
    pub search_cache_bytes: u64,
    /// Zero: only on request.
    #[serde(deserialize_with = "values::duration")]
    pub scrub_every: Duration,
    #[serde(rename = "scrub_rate", deserialize_with = "values::size")]
    pub scrub_bytes_per_s: u64,
    #[serde(rename = "copy_rate", deserialize_with = "values::size")]
    pub copy_bytes_per_s: u64,
    pub compact: Compact,
    /// A compaction is due if at least this share of the database is dead and the database has at least this size.
    pub compact_dead_percent: u8,
    #[serde(rename = "compact_min_size", deserialize_with = "values::size")]
    pub compact_min_bytes: u64,
    /// Minimum time between the node's start and a compaction by itself.
    #[serde(deserialize_with = "values::duration")]
    pub compact_pause: Duration,
    /// Free bytes below which the node warns, and below which it leads no shards.
    #[serde(rename = "warn_below", deserialize_with = "values::size")]
    pub warn_below_bytes: u64,
    #[serde(rename = "stop_below", deserialize_with = "values::size")]
    pub stop_below_bytes: u64,
}

/// The time when a database with enough dead data is compacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Compact {
    /// When the node starts, and while it runs: it restarts by itself when its turn comes.
    Auto,
    Start,
    Never,
}

/// Intervals of the checks for data that can be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RetentionSection {
    #[serde(deserialize_with = "values::duration")]
    pub sweep_every: Duration,
    #[serde(deserialize_with = "values::duration")]
    pub purge_every: Duration,
    #[serde(deserialize_with = "values::duration")]
    pub collect_every: Duration,
    pub log_keep_entries: u64,
    /// The time for which backups and copies of users' keys are kept. Certificates of erasure state it.
    #[serde(deserialize_with = "values::duration")]
    pub keep_copies: Duration,
}

/// Limits per second on this node. 0 means no limit. A burst may be as large as the limit for two seconds.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RatesSection {
    pub connections_per_ip: u32,
    pub logins_per_ip: u32,
    pub requests_per_user: u32,
    pub requests_per_device: u32,
    pub messages_per_conversation: u32,
    pub messages_per_app: u32,
    pub requests_per_api_key: u32,
}

impl RatesSection {
    /// No limits.
    pub fn none() -> Self {
        Self {
            connections_per_ip: 0,
            logins_per_ip: 0,
            requests_per_user: 0,
            requests_per_device: 0,
            messages_per_conversation: 0,
            messages_per_app: 0,
            requests_per_api_key: 0,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeysSection {
    pub node_key: PathBuf,
    pub cluster_key: PathBuf,
    /// The directory of users' keys.
    pub vault: PathBuf,
    /// A secret that is needed to open the vault: a passphrase, or a credential that exists while the node runs.
    pub unlock: Option<PathBuf>,
    /// The authority's key, sealed. Absent if the node may not let others join.
    pub ca_key: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LogSection {
    /// A level, or a filter such as `info,cluster=debug`.
    #[serde(deserialize_with = "values::log_filter")]
    pub level: String,
    pub format: LogFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// Text on a terminal, JSON otherwise.
    Auto,
    Text,
    Json,
}

/// An app whose users log in with tokens it signs.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AppSection {
    pub id: AppId,
    /// An Ed25519 public key, PEM.
    pub token_public_key: PathBuf,
}

impl Default for NodeConfig {
    fn default() -> Self {
        Self::parse("", &BTreeMap::new(), Path::new("")).expect("a test reads the default")
    }
}

/// The keys of a node, in memory.
pub struct NodeKeys {
    pub node: storage::NodeKey,
    pub cluster: storage::ClusterKey,
}

/// Reasons why a configuration cannot be loaded.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: std::io::Error },
    #[error("{} has {} problem(s)", path.display(), problems.len())]
    Invalid { path: PathBuf, problems: Vec<ConfigProblem> },
}

impl NodeConfig {
    /// Reads `path`. Environment variables of this process override it.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        Self::load_with_warnings(path).map(|(config, _)| config)
    }

    /// As [`Self::load`], with a warning for each value that can match nothing and each key that has no effect. They do
    /// not keep a node from starting.
    pub fn load_with_warnings(path: &Path) -> Result<(Self, Vec<ConfigProblem>), ConfigError> {
        let text = read_text(path).map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
        Self::read_with_warnings(&text, path)
    }

    /// Reads a text as if it were in the file `path`.
    pub fn read(text: &str, path: &Path) -> Result<Self, ConfigError> {
        Self::read_with_warnings(text, path).map(|(config, _)| config)
    }

    fn read_with_warnings(text: &str, path: &Path) -> Result<(Self, Vec<ConfigProblem>), ConfigError> {
        let environment = std::env::vars_os()
            .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
            .collect();
        let base = path.parent().unwrap_or(Path::new(""));
        parse::parse_with_warnings(text, &environment, base)
            .map_err(|problems| ConfigError::Invalid { path: path.to_owned(), problems })
    }

    /// Parses a document. Relative paths in it start at `base`.
    pub fn parse(text: &str, environment: &BTreeMap<String, String>, base: &Path) -> Result<Self, Vec<ConfigProblem>> {
        parse::parse_with_warnings(text, environment, base).map(|(config, _)| config)
    }

    /// Checks that the files in the configuration exist and are usable, without opening the data.
    pub fn check_files(&self) -> Vec<ConfigProblem> {
        files::check(self)
    }

    /// Reads the keys from their files. Refuses files that others can read, and keys that are easy to guess.
    pub fn load_keys(&self) -> Result<NodeKeys, SecretError> {
        let node = secret::node_key(&self.keys.node_key)?;
        let cluster = secret::cluster_key(&self.keys.cluster_key, &node)?;
        Ok(NodeKeys { node, cluster })
    }

    /// Opens the vault with the keys of users. Only one process at a time can open it.
    pub fn open_vault(&self, keys: &NodeKeys) -> Result<Vault, SecretError> {
        secret::vault(&self.keys, &keys.node)
    }

    /// Reads the keys of users as they are now, also while a node uses them.
    pub fn vault_contents(&self, keys: &NodeKeys) -> Result<VaultContents, SecretError> {
        secret::vault_contents(&self.keys, &keys.node)
    }

    /// The directory of the audit logs.
    pub fn audit_dir(&self) -> PathBuf {
        self.node.data_dir.join("audit")
    }

    /// Options for the storage engine.
    pub fn storage_options(&self, keys: &NodeKeys) -> storage::EngineOptions {
        storage::EngineOptions {
            dir: self.node.data_dir.clone(),
            node_key: keys.node.clone(),
            identity: storage::DirectoryIdentity {
                cluster: self.cluster.id.clone(),
                node: self.node.id,
                name: self.node.name.clone(),
            },
            cache_bytes: self.storage.cache_bytes,
        }
    }

    /// The condition for a compaction: when the node opens the database, and perhaps while it runs.
    pub fn compaction(&self) -> storage::Compaction {
        let StorageSection { compact_dead_percent: percent, compact_min_bytes: min_bytes, .. } = self.storage;
        match self.storage.compact {
            Compact::Never => storage::Compaction::Never,
            Compact::Auto | Compact::Start => storage::Compaction::WhenDead { percent, min_bytes },
        }
    }

    /// `wss` or `ws`: the scheme of addresses for clients.
    pub fn client_scheme(&self) -> &'static str {
        if self.client.tls { "wss" } else { "ws" }
    }

    /// The address for clients of a node of this cluster, as `wss://host:port`. `None` if clients do not learn it.
    pub fn client_url(&self, member: &MemberSection) -> Option<String> {
        if let Some(url) = self.client.url.as_ref().filter(|_| member.id == self.node.id) {
            return Some(url.clone());
        }
        let client = member.client.as_ref()?;
        Some(if client.contains("://") { client.clone() } else { format!("{}://{client}", self.client_scheme()) })
    }

    /// The address of the chat page, for people: that of this node.
    pub fn page_url(&self) -> String {
        let own = self.members().into_iter().find(|member| member.id == self.node.id);
        let url = own.and_then(|own| self.client_url(&own));
        let url = url.unwrap_or_else(|| format!("{}://{}", self.client_scheme(), self.client.listen));
        // https goes with wss, http with ws.
        format!("{}/", url.replacen("ws", "http", 1).trim_end_matches('/'))
    }

    /// The address at which operators and joining nodes reach the admin listener. One that binds all addresses is reached
    /// where the other nodes reach this one.
    pub fn admin_address(&self) -> String {
        let listen = self.admin.listen;
        let own = self.members().into_iter().find(|member| member.id == self.node.id);
        let host = own.as_ref().and_then(|own| values::split_port(&own.peer)).map(|(host, _)| host);
        match host.filter(|_| listen.ip().is_unspecified()) {
            Some(host) => format!("{host}:{}", listen.port()),
            None => listen.to_string(),
        }
    }

    /// All nodes of the cluster. If none is listed, only this node.
    pub fn members(&self) -> Vec<MemberSection> {
        if self.cluster.members.is_empty() {
            let client = Some(self.client.listen.to_string());
            return vec![MemberSection { id: self.node.id, peer: self.peer.listen.to_string(), client }];
        }
        let mut members = self.cluster.members.clone();
        // If an operator changes the port that the node listens on, the list may still have the old one.
        let listen = self.peer.listen;
        let is_old = |peer: &str| peer.parse().is_ok_and(|peer: SocketAddr| peer.ip() == listen.ip());
        let own_member = members.iter_mut().find(|member| member.id == self.node.id && is_old(&member.peer));
        if let Some(own) = own_member.filter(|_| listen.port() != 0) {
            own.peer = listen.to_string();
        }
        members
    }
}

#[cfg(test)]
mod problems_tests;
#[cfg(test)]
mod tests;
