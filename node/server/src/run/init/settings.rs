//! The configuration file of a new node.

use std::path::Path;

use chat::ids::NodeId;
use chat::limits::REPLICAS_DEFAULT;

use super::Addresses;

/// The values in a node's configuration.
pub(super) struct InitSettings<'a> {
    pub(super) cluster: &'a str,
    pub(super) shards: u16,
    pub(super) node: NodeId,
    pub(super) addresses: &'a Addresses,
    /// Every node, with its addresses for peers and for clients.
    pub(super) members: Vec<(NodeId, String, String)>,
    pub(super) client_tls: bool,
    /// The feature level of a new cluster. `None` for an existing one.
    pub(super) level: Option<u16>,
    /// The number of copies of each shard in a new cluster.
    pub(super) copies: u8,
    pub(super) zone: &'a str,
    pub(super) joined: bool,
    pub(super) apps: &'a [String],
    /// The node's directory, if the configuration is outside of it. The paths are absolute then.
    pub(super) node_dir: Option<&'a Path>,
}

pub(super) fn render(settings: &InitSettings<'_>) -> String {
    let InitSettings { cluster, shards, node, addresses, .. } = settings;
    let member = |(id, peer, client): &(NodeId, String, String)| {
        format!("    {{ id = {id}, peer = \"{peer}\", client = \"{client}\" }},\n")
    };
    let members: String = settings.members.iter().map(member).collect();
    let path = |name: &str| {
        toml::Value::from(settings.node_dir.map_or(name.into(), |dir| dir.join(name).display().to_string()))
    };
    let app = |id: &String| {
        format!("\n[[apps]]\nid = \"{id}\"\ntoken_public_key = {}\n", path(&format!("keys/app-{id}.pem")))
    };
    let apps: String = settings.apps.iter().map(app).collect();
    let Addresses { client, peer, admin } = addresses;
    let tls = if settings.client_tls { "" } else { "tls = false\n" };
    let made_by = if settings.joined { "node join" } else { "cluster init" };
    let joined = if settings.joined { "joined = true\n" } else { "" };
    let level = settings.level.map_or_else(String::new, |level| format!("level = {level}\n"));
    let copies = match settings.copies {
        REPLICAS_DEFAULT => String::new(),
        copies => format!("copies = {copies}\n"),
    };
    let zone = if settings.zone.is_empty() { String::new() } else { format!("zone = {:?}\n", settings.zone) };
    let [data, certificate, private_key, ca] = ["data", "node.pem", "node.key", "ca.pem"].map(path);
    let [admin_token, node_key, cluster_key, vault, ca_key] =
        ["admin.token", "node.secret", "cluster.secret", "vault", "ca.secret"]
            .map(|name| path(&format!("keys/{name}")));
    format!(
        r#"# Node {node} of cluster {cluster}, made by `campanile {made_by}`.
# Keys that are missing here have their defaults. `campanile config default` prints and explains every key.

[node]
id = {node}
name = "node-{node}"
data_dir = {data}
{zone}
[cluster]
id = "{cluster}"
shards = {shards}
members = [
{members}]
{level}{copies}{joined}
[client]
listen = "{client}"
{tls}certificate = {certificate}
private_key = {private_key}

[peer]
listen = "{peer}"
certificate = {certificate}
private_key = {private_key}
ca = {ca}

[admin]
listen = "{admin}"
token_file = {admin_token}

[keys]
node_key = {node_key}
cluster_key = {cluster_key}
vault = {vault}
ca_key = {ca_key}
{apps}"#
    )
}
