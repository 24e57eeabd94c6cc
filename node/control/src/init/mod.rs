//! `campanile cluster init`: everything a new cluster needs, in one directory.
//!
//! ```text
//! D/ca.pem  ca.key  admin.token  apps/main.key
//! D/node-1/campanile.toml  node.pem  node.key  ca.pem  data/  keys/{node.secret, cluster.secret, ca.secret, vault/, admin.token, app-main.pem}
//! ```
//!
//! It is built beside `D` and renamed at the end, or in `D` if that is an empty volume: `D` is complete or absent.

mod data;
mod elsewhere;
pub mod join;
mod layout;
pub mod listen;
pub mod renew;
mod settings;
pub mod trust;

use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::ids::NodeId;
use chat::limits;
use node_base::certificates::{self, AppKey, CA_KEY_CONTEXT, CertificateAuthority};
use storage::vault::{SealedFiles, Vault, VaultContents};
use storage::{ClusterKey, NodeKey, place};
use zeroize::Zeroizing;

use crate::private_files::{self as files, private_dir, public_file};
use elsewhere::SeparateConfig;
use settings::InitSettings;

pub(crate) use crate::private_files::replace;
pub use crate::private_files::{InitWriteError, hand_over, private_file, return_to_owner};
pub use layout::{Addresses, ClusterLayout, MAIN_APP};
pub use renew::{RenewError, renew, renew_for, renew_running};

#[derive(Debug, Clone)]
pub struct InitOptions {
    pub dir: PathBuf,
    pub nodes: u16,
    pub shards: u16,
    /// Node `i` listens on `port + 10 * i + 1` (clients), `+ 2` (peers) and `+ 3` (admin).
    pub port: u16,
    /// One address for all nodes, or one for each.
    pub hosts: Vec<IpAddr>,
    /// Clients are served over TLS. Without it, only loopback addresses are allowed.
    pub client_tls: bool,
    /// The feature level of the new cluster ([`chat::level`]).
    pub level: u16,
    /// The number of copies of each shard, once there are as many nodes.
    pub copies: u8,
    /// The path of the configuration, if it is not in the node's directory. Only for a cluster of one node.
    pub config: Option<PathBuf>,
}

impl InitOptions {
    /// All nodes on this machine.
    pub fn local(dir: impl Into<PathBuf>, nodes: u16, shards: u16, port: u16) -> Self {
        let dir = dir.into();
        let hosts = vec![IpAddr::V4(Ipv4Addr::LOCALHOST)];
        let level = chat::level::NEWEST;
        Self {
            dir,
            nodes,
            shards,
            port,
            hosts,
            client_tls: true,
            level,
            copies: limits::REPLICAS_DEFAULT,
            config: None,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum InitError {
    #[error("{} already exists and is not empty", dir.display())]
    Exists { dir: PathBuf },
    #[error("{nodes} nodes; must be 1 to {max}", max = limits::NODES_MAX)]
    Nodes { nodes: u16 },
    #[error("a separate configuration file is only possible for a cluster of one node")]
    ConfigWithManyNodes,
    #[error("{shards} shards; must be 1 to {max}", max = limits::SHARDS_MAX)]
    Shards { shards: u16 },
    #[error("without TLS clients can be served on loopback addresses only")]
    Plaintext,
    #[error("others cannot reach a node at {host}: name an address of the machine, such as 10.0.0.1")]
    Unreachable { host: IpAddr },
    #[error("{name:?} is not a host name")]
    Name { name: String },
    #[error("{hosts} hosts for {nodes} nodes; name one for all, or one for each")]
    Hosts { hosts: usize, nodes: u16 },
    #[error("the ports of node {node} are out of range with base port {port}")]
    Port { node: NodeId, port: u16 },
    #[error(transparent)]
    Write(#[from] InitWriteError),
    #[error("cannot make a certificate")]
    Certificate(#[from] rcgen::Error),
    #[error("cannot get random bytes from the system")]
    Random(#[from] getrandom::Error),
    #[error("cannot create the data directory {}", path.display())]
    Data { path: PathBuf, source: storage::OpenError },
}

/// The new cluster.
#[derive(Debug, Clone)]
pub struct Created {
    pub cluster: String,
    pub layout: ClusterLayout,
    /// In the order of the nodes, from 1.
    pub addresses: Vec<Addresses>,
}

/// Creates a cluster directory. It must not exist, or must be empty.
pub fn create(options: &InitOptions) -> Result<Created, InitError> {
    let plan = plan(options)?;
    let staging = place::building(&options.dir, &format!(".partial-{}", std::process::id()));
    if !place::is_free(&options.dir, &staging) {
        return Err(InitError::Exists { dir: options.dir.clone() });
    }
    let config = separate_config(options)?;
    let settle = || place::settle(&staging, &options.dir).map_err(files::write_error(&options.dir));
    let build = |layout: &ClusterLayout| build(layout, &plan, &Origin::new()?, config.as_ref());
    let built = build(&ClusterLayout::new(&staging)).and_then(|()| Ok(files::hand_over(&staging)?));
    match built.and_then(|()| Ok(settle()?)) {
        Ok(()) => {
            Ok(Created { cluster: plan.cluster, layout: ClusterLayout::new(&options.dir), addresses: plan.addresses })
        }
        Err(error) => {
            // Half a cluster is useless. An error of the removal matters less than the first one.
            drop(std::fs::remove_dir_all(&staging));
            config.iter().for_each(SeparateConfig::remove);
            Err(error)
        }
    }
}

/// Settings that all nodes share.
struct InitPlan {
    cluster: String,
    shards: u16,
    addresses: Vec<Addresses>,
    client_tls: bool,
    level: u16,
    copies: u8,
}

/// Secrets that all nodes share.
struct ClusterSecrets<'a> {
    authority: CertificateAuthority,
    admin_token: Zeroizing<String>,
    origin: &'a Origin,
}

/// The keys that a cluster begins with: new ones, or those of an earlier cluster.
pub struct Origin {
    pub cluster_key: ClusterKey,
    /// Keys of users.
    pub vault: VaultContents,
    pub apps: Vec<AppOrigin>,
}

/// An app and its keys, both PEM.
pub struct AppOrigin {
    pub app: String,
    pub public: String,
    /// `None` if the key is elsewhere: on the app's own servers.
    pub private: Option<String>,
}

impl Origin {
    fn new() -> Result<Self, InitError> {
        let cluster_key = ClusterKey::generate();
        let vault = VaultContents::generate();
        Ok(Self { cluster_key, vault, apps: vec![AppOrigin::new(MAIN_APP)?] })
    }
}

impl AppOrigin {
    /// Creates an app with a new key.
    pub fn new(app: &str) -> Result<Self, InitError> {
        let AppKey { private, public } = certificates::app_key()?;
        Ok(Self { app: app.to_owned(), public, private: Some(private) })
    }
}

/// Creates a cluster in `dir`, which exists and will be moved to the path in `options`.
pub fn create_from(dir: &Path, options: &InitOptions, origin: &Origin) -> Result<Created, InitError> {
    let plan = plan(options)?;
    let layout = ClusterLayout::new(dir);
    fill(&layout, &plan, origin, None)?;
    Ok(Created { cluster: plan.cluster, layout, addresses: plan.addresses })
}

/// Checks the options, and returns the addresses that [`create`] would use.
pub fn check(options: &InitOptions) -> Result<Vec<Addresses>, InitError> {
    addresses(options)
}

fn plan(options: &InitOptions) -> Result<InitPlan, InitError> {
    Ok(InitPlan {
        addresses: addresses(options)?,
        cluster: uuid::Uuid::now_v7().to_string(),
        shards: options.shards,
        client_tls: options.client_tls,
        level: options.level,
        copies: options.copies,
    })
}

fn addresses(options: &InitOptions) -> Result<Vec<Addresses>, InitError> {
    let nodes = options.nodes;
    let shards = options.shards;
    if nodes == 0 || usize::from(nodes) > limits::NODES_MAX {
        return Err(InitError::Nodes { nodes });
    }
    if shards == 0 || shards > limits::SHARDS_MAX {
        return Err(InitError::Shards { shards });
    }
    if options.hosts.len() != 1 && options.hosts.len() != usize::from(nodes) {
        return Err(InitError::Hosts { hosts: options.hosts.len(), nodes });
    }
    if !options.client_tls && !options.hosts.iter().all(IpAddr::is_loopback) {
        return Err(InitError::Plaintext);
    }
    options.hosts.iter().try_for_each(|host| check_host(*host))?;
    let hosts = options.hosts.iter().cycle();
    (1..=NodeId::from(nodes))
        .zip(hosts)
        .map(|(node, host)| {
            Addresses::of(*host, options.port, node).ok_or(InitError::Port { node, port: options.port })
        })
        .collect()
}

/// Fails if others cannot reach a node at this address.
fn check_host(host: IpAddr) -> Result<(), InitError> {
    if host.is_unspecified() { Err(InitError::Unreachable { host }) } else { Ok(()) }
}

fn separate_config(options: &InitOptions) -> Result<Option<SeparateConfig>, InitError> {
    match &options.config {
        Some(_) if options.nodes != 1 => Err(InitError::ConfigWithManyNodes),
        Some(file) => SeparateConfig::new(&ClusterLayout::new(&options.dir).node_dir(1), file).map(Some),
        None => Ok(None),
    }
}

fn build(
    layout: &ClusterLayout,
    plan: &InitPlan,
    origin: &Origin,
    config: Option<&SeparateConfig>,
) -> Result<(), InitError> {
    if let Some(parent) = layout.dir().parent().filter(|parent| !parent.as_os_str().is_empty()) {
        let path = parent.to_owned();
        std::fs::create_dir_all(parent).map_err(|source| InitWriteError { path, source })?;
    }
    private_dir(layout.dir())?;
    fill(layout, plan, origin, config)
}

fn fill(
    layout: &ClusterLayout,
    plan: &InitPlan,
    origin: &Origin,
    config: Option<&SeparateConfig>,
) -> Result<(), InitError> {
    let shared = ClusterSecrets { authority: CertificateAuthority::new(&plan.cluster)?, admin_token: token()?, origin };
    public_file(&layout.ca(), &shared.authority.pem)?;
    private_file(&layout.ca_key(), &shared.authority.private_key())?;
    private_file(&layout.admin_token(), &line(&shared.admin_token))?;
    private_dir(&layout.dir().join("apps"))?;
    for app in &origin.apps {
        if let Some(private) = &app.private {
            private_file(&layout.app_key(&app.app), private)?;
        }
    }
    for (node, addresses) in (1..).zip(&plan.addresses) {
        build_node(layout, plan, &shared, (node, addresses), config)?;
    }
    Ok(files::sync_dir(layout.dir())?)
}

fn build_node(
    layout: &ClusterLayout,
    plan: &InitPlan,
    shared: &ClusterSecrets<'_>,
    (node, addresses): (NodeId, &Addresses),
    config: Option<&SeparateConfig>,
) -> Result<(), InitError> {
    let dir = layout.node_dir(node);
    let keys = dir.join("keys");
    private_dir(&dir)?;
    private_dir(&keys)?;
    let pair = shared.authority.node(&plan.cluster, node, addresses.client.ip())?;
    public_file(&dir.join("node.pem"), &pair.certificate)?;
    private_file(&dir.join("node.key"), &pair.private_key)?;
    public_file(&dir.join("ca.pem"), &shared.authority.pem)?;
    let node_key = NodeKey::generate();
    save_keys(&keys, &node_key, &shared.origin.cluster_key, Some(&shared.authority.private_key()))?;
    save_vault(&keys, &node_key, &shared.origin.vault)?;
    private_file(&keys.join("admin.token"), &line(&shared.admin_token))?;
    for AppOrigin { app, public, .. } in &shared.origin.apps {
        public_file(&keys.join(format!("app-{app}.pem")), public)?;
    }
    let apps: Vec<String> = shared.origin.apps.iter().map(|origin| origin.app.clone()).collect();
    let settings = InitSettings {
        cluster: &plan.cluster,
        shards: plan.shards,
        node,
        addresses,
        members: (1..).zip(&plan.addresses).map(|(id, at)| (id, at.peer.to_string(), at.client.to_string())).collect(),
        client_tls: plan.client_tls,
        level: Some(plan.level),
        copies: plan.copies,
        zone: "",
        joined: false,
        apps: &apps,
        node_dir: config.map(SeparateConfig::node_dir),
    };
    write_config(&layout.config(node), &settings::render(&settings), config)?;
    data::create(&dir.join("data"), &node_key, &plan.cluster, node)?;
    Ok(files::sync_dir(&dir)?)
}

/// Writes the configuration to `path` in the node's directory, or to its separate location.
fn write_config(path: &Path, text: &str, separate_config: Option<&SeparateConfig>) -> Result<(), InitWriteError> {
    match separate_config {
        Some(elsewhere) => elsewhere.write(text, path),
        None => private_file(path, text),
    }
}

/// Saves the node's own key, and the keys of the cluster and the authority, sealed with it.
fn save_keys(
    keys: &Path,
    node_key: &NodeKey,
    cluster_key: &ClusterKey,
    ca_key: Option<&str>,
) -> Result<(), InitWriteError> {
    let at = |name: &str| keys.join(name);
    let failed = |name: &'static str| move |source| InitWriteError { path: name.into(), source };
    node_key.save(&at("node.secret")).map_err(failed("node.secret"))?;
    cluster_key.save(&at("cluster.secret"), node_key).map_err(failed("cluster.secret"))?;
    if let Some(ca_key) = ca_key {
        node_key.save_secret(&at("ca.secret"), CA_KEY_CONTEXT, ca_key.as_bytes()).map_err(failed("ca.secret"))?;
    }
    Ok(())
}

/// Creates the vault with the keys of users, sealed with the node's key.
fn save_vault(keys: &Path, node_key: &NodeKey, contents: &VaultContents) -> Result<(), InitWriteError> {
    let path = keys.join("vault");
    private_dir(&path)?;
    let created = Vault::create(&path, Box::new(SealedFiles::new(&path, node_key)), contents.clone());
    created.map(drop).map_err(|source| InitWriteError { path, source })
}

fn line(text: &str) -> Zeroizing<String> {
    Zeroizing::new(format!("{text}\n"))
}

/// Puts a new root token in the place of the old one.
pub fn replace_token_file(path: &Path, token: &str) -> Result<(), InitWriteError> {
    replace(path, |path| private_file(path, &line(token)))
}

/// Generates a bearer token without characters that a shell or a header would have to escape.
pub fn token() -> Result<Zeroizing<String>, getrandom::Error> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(bytes.as_mut_slice())?;
    Ok(Zeroizing::new(URL_SAFE_NO_PAD.encode(bytes.as_slice())))
}

#[cfg(test)]
mod tests;
