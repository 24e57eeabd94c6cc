//! `campanile node join`: creates the directory of a node that joins an existing cluster. It is built beside its final
//! path and renamed at the end. After a failure the node's key stays: with the next attempt the cluster recognises the
//! node by it, and gives it the same id.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use chat::command::NodeFacts;
use chat::ids::NodeId;
use node_base::certificates;
use node_base::config::mark_carried;
use rustls_pki_types::DnsName;
use storage::vault::VaultContents;
use storage::{ClusterKey, NodeKey, place};
use zeroize::Zeroizing;

use super::elsewhere::SeparateConfig;
use super::settings::{InitSettings, render};
use super::{Addresses, InitError, InitWriteError, data, line, save_keys, save_vault, write_config};
use crate::client::{AdminClient, AdminError};
use crate::join_token::NodeJoinToken;
use crate::nodes::{Joined, NodeJoin};
use crate::private_files::{self as files, private_dir, private_file, public_file};
use crate::saved_settings::{self, with_absolute_paths};

pub struct JoinOptions {
    /// The node's own directory. It is created.
    pub dir: PathBuf,
    /// The address at which other nodes, clients and operators reach the node.
    pub host: IpAddr,
    /// The address that the node's listeners bind, if it is another one, as in a container whose ports are published.
    pub bind: Option<IpAddr>,
    /// A host name for the other nodes, if the address may change.
    pub name: Option<String>,
    /// The node listens on `port + 1` (clients), `+ 2` (peers) and `+ 3` (admin).
    pub port: u16,
    pub zone: String,
    pub token: NodeJoinToken,
    /// The path of the configuration, if it is not in the directory.
    pub config: Option<PathBuf>,
}

#[derive(Debug, thiserror::Error)]
pub enum NodeJoinError {
    #[error(transparent)]
    Init(#[from] InitError),
    #[error("no node of the cluster answers")]
    Unreachable(#[source] AdminError),
    #[error(transparent)]
    Refused(AdminError),
    #[error("cannot use the cluster's response: {0}")]
    Answer(&'static str),
}

impl From<InitWriteError> for NodeJoinError {
    fn from(error: InitWriteError) -> Self {
        Self::Init(error.into())
    }
}

/// A node that was accepted, and has not been started yet.
#[derive(Debug, Clone)]
pub struct JoinedNode {
    pub node: NodeId,
    pub cluster: String,
    pub config: PathBuf,
    pub addresses: Addresses,
    /// The settings of the cluster that the operator has to add by hand, each with the reason.
    pub lacks: Vec<String>,
}

/// Asks the cluster to accept this node, and creates its directory.
pub async fn join(options: &JoinOptions) -> Result<JoinedNode, NodeJoinError> {
    let dir =
        std::path::absolute(&options.dir).map_err(|source| InitWriteError { path: options.dir.clone(), source })?;
    let staging = place::building(&dir, ".joining");
    if !place::is_free(&dir, &staging) {
        return Err(InitError::Exists { dir }.into());
    }
    super::check_host(options.host)?;
    if let Some(name) = options.name.clone().filter(|name| DnsName::try_from(name.as_str()).is_err()) {
        return Err(InitError::Name { name }.into());
    }
    let addresses =
        Addresses::from(options.host, options.port).ok_or(InitError::Port { node: 0, port: options.port })?;
    let listeners = options.bind.and_then(|bind| Addresses::from(bind, options.port)).unwrap_or(addresses);
    let config = options.config.as_ref().map(|file| SeparateConfig::new(&dir, file)).transpose()?;
    let private_key = load_or_create_key(&staging)?;
    let facts = NodeFacts {
        peer: options
            .name
            .as_ref()
            .map_or_else(|| addresses.peer.to_string(), |name| format!("{name}:{}", addresses.peer.port())),
        client: addresses.client.to_string(),
        admin: addresses.admin.to_string(),
        zone: options.zone.clone(),
    };
    let request = certificates::request(&private_key).map_err(InitError::from)?;
    let secret = options.token.secret.clone();
    let level = chat::level::NEWEST;
    let version = env!("CARGO_PKG_VERSION").to_owned();
    let joined = request_join(&options.token, &NodeJoin { secret, request, facts, level, version }).await?;
    let built = build(&staging, &joined, &options.token.ca_pem(), (&listeners, &options.zone), config.as_ref());
    let settled = built.and_then(|lacks| {
        files::hand_over(&staging)?;
        place::settle(&staging, &dir).map_err(files::write_error(&dir))?;
        Ok(lacks)
    });
    if settled.is_err() {
        config.iter().for_each(SeparateConfig::remove);
    }
    let lacks = settled?;
    Ok(JoinedNode { node: joined.node, cluster: joined.cluster, config: dir.join("campanile.toml"), addresses, lacks })
}

/// The key of this node's certificate. An earlier attempt may have left it.
fn load_or_create_key(staging: &Path) -> Result<Zeroizing<String>, NodeJoinError> {
    let path = staging.join("node.key");
    if let Ok(known) = node_base::config::read_secret_text(&path) {
        return Ok(known);
    }
    if let Some(parent) = staging.parent() {
        std::fs::create_dir_all(parent).map_err(|source| InitWriteError { path: parent.to_owned(), source })?;
    }
    if !staging.is_dir() {
        private_dir(staging)?;
    }
    let generated = Zeroizing::new(certificates::node_key().map_err(InitError::from)?);
    private_file(&path, &generated)?;
    files::sync_dir(staging)?;
    Ok(generated)
}

/// Asks the nodes in turn, and returns the first response.
async fn request_join(token: &NodeJoinToken, join: &NodeJoin) -> Result<Joined, NodeJoinError> {
    let ca = token.ca_pem();
    let mut last_error = NodeJoinError::Answer("the token contains no node address");
    for admin in &token.admin {
        let result = match AdminClient::new(&format!("https://{admin}"), ca.as_bytes(), "") {
            Ok(client) => client.call(join).await,
            Err(error) => Err(error),
        };
        match result {
            Ok(joined) => return Ok(joined),
            Err(error @ AdminError::Refused { .. }) => return Err(NodeJoinError::Refused(error)),
            Err(error) => last_error = NodeJoinError::Unreachable(error),
        }
    }
    Err(last_error)
}

/// Returns the settings that the node lacks.
fn build(
    staging: &Path,
    joined: &Joined,
    ca_pem: &str,
    (addresses, zone): (&Addresses, &str),
    config: Option<&SeparateConfig>,
) -> Result<Vec<String>, NodeJoinError> {
    // Removes what an earlier attempt left, except the key.
    for name in ["node.pem", "ca.pem", "campanile.toml"] {
        remove(&staging.join(name), |path| std::fs::remove_file(path))?;
    }
    for name in ["keys", "data", saved_settings::DIR] {
        remove(&staging.join(name), |path| std::fs::remove_dir_all(path))?;
    }
    let keys = staging.join("keys");
    private_dir(&keys)?;
    public_file(&staging.join("node.pem"), &joined.certificate)?;
    public_file(&staging.join("ca.pem"), ca_pem)?;
    let cluster_key = ClusterKey::revealed(&joined.cluster_key).ok_or(NodeJoinError::Answer("no cluster key"))?;
    let node_key = NodeKey::generate();
    save_keys(&keys, &node_key, &cluster_key, Some(&joined.ca_key))?;
    let vault = VaultContents::revealed(&joined.vault).map_err(|_| NodeJoinError::Answer("invalid vault"))?;
    save_vault(&keys, &node_key, &vault)?;
    private_file(&keys.join("admin.token"), &line(&joined.admin_token))?;
    for app in &joined.apps {
        public_file(&keys.join(format!("app-{}.pem", app.id)), &app.token_public_key)?;
    }
    let members = joined.members.iter().map(|at| (at.id, at.peer.clone(), at.client.clone()));
    let apps: Vec<String> = joined.apps.iter().map(|app| app.id.clone()).collect();
    let settings = InitSettings {
        cluster: &joined.cluster,
        shards: joined.shards,
        node: joined.node,
        addresses,
        members: members.collect(),
        client_tls: joined.client_tls,
        level: None,
        copies: chat::limits::REPLICAS_DEFAULT,
        zone,
        joined: true,
        apps: &apps,
        node_dir: config.map(SeparateConfig::node_dir),
    };
    let path = staging.join("campanile.toml");
    let (text, lacks) = with_cluster_settings(joined, &settings, &path)?;
    write_config(&path, &text, config)?;
    data::create(&staging.join("data"), &node_key, &joined.cluster, joined.node)?;
    files::sync_dir(staging)?;
    Ok(lacks)
}

/// Writes the files of the cluster's settings beside `path`. Returns the node's configuration, and what it lacks.
fn with_cluster_settings(
    joined: &Joined,
    settings: &InitSettings<'_>,
    path: &Path,
) -> Result<(String, Vec<String>), NodeJoinError> {
    let own = render(settings);
    let Some(saved) = &joined.settings else {
        return Ok((own, vec!["all of them: the node that answered did not send its settings".to_owned()]));
    };
    let unusable = || NodeJoinError::Answer("its settings cannot be read");
    let carried = saved.carry_to_joining(&own, path).map_err(|_| unusable())?;
    carried.write_files(path.parent().unwrap_or(path)).map_err(files::write_error(path))?;
    let text = match settings.node_dir {
        Some(dir) => with_absolute_paths(&carried.config, dir).map_err(|_| unusable())?,
        None => carried.config,
    };
    let missing = carried.missing.iter().map(|(key, file)| format!("{key}: {} could not be sent", file.display()));
    let left_out = carried.left_out.iter().map(|(what, reason)| format!("{what}: {reason}"));
    let unset = saved.variables().iter().filter(|name| std::env::var_os(name).is_none());
    let unset = unset.map(|name| format!("{name}: the node that answered has it in its environment"));
    Ok((mark_carried(&text, &own), missing.chain(left_out).chain(unset).collect()))
}

fn remove(path: &Path, remove_path: impl FnOnce(&Path) -> std::io::Result<()>) -> Result<(), InitWriteError> {
    match remove_path(path) {
        Err(source) if source.kind() != std::io::ErrorKind::NotFound => {
            Err(InitWriteError { path: path.to_owned(), source })
        }
        _ => Ok(()),
    }
}
