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

/// A text as a TOML string. Other nodes chose some of the texts, and must not be able to add settings.
fn quoted(text: &str) -> toml::Value {
    text.into()
}

pub(super) fn render(settings: &InitSettings<'_>) -> String {
    let InitSettings { cluster, shards, node, addresses, .. } = settings;
    let member = |(id, peer, client): &(NodeId, String, String)| {
        format!("    {{ id = {id}, peer = {}, client = {} }},\n", quoted(peer), quoted(client))
    };
    let cluster_id = quoted(cluster);
    let cluster_name = cluster.escape_debug();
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
    // A joining node gets it with the cluster's settings.
    let hsts = if settings.joined { "" } else { "hsts = \"365d\"\n" };
    let made_by = if settings.joined { "node join" } else { "cluster init" };
    let joined = if settings.joined { "joined = true\n" } else { "" };
    let level = settings.level.map_or_else(String::new, |level| format!("level = {level}\n"));
    let copies = match settings.copies {
        REPLICAS_DEFAULT => String::new(),
        copies => format!("copies = {copies}\n"),
    };
    let zone = if settings.zone.is_empty() { String::new() } else { format!("zone = {}\n", quoted(settings.zone)) };
    let [data, certificate, private_key, ca] = ["data", "node.pem", "node.key", "ca.pem"].map(path);
    let [admin_token, node_key, cluster_key, vault, ca_key] =
        ["admin.token", "node.secret", "cluster.secret", "vault", "ca.secret"]
            .map(|name| path(&format!("keys/{name}")));
    format!(
        r#"# Node {node} of cluster {cluster_name}, made by `campanile {made_by}`.
# Keys that are missing here have their defaults. `campanile config default` prints and explains every key.

[node]
id = {node}
name = "node-{node}"
data_dir = {data}
{zone}
[cluster]
id = {cluster_id}
shards = {shards}
members = [
{members}]
{level}{copies}{joined}
[client]
listen = "{client}"
{tls}certificate = {certificate}
private_key = {private_key}
{hsts}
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_other_nodes_add_no_settings() {
        let text = "a\" }]\n[notify]\nservice = '\\\u{7f}";
        let addresses = Addresses::from([127, 0, 0, 1].into(), 7410).unwrap();
        let settings = InitSettings {
            cluster: text,
            shards: 1,
            node: 1,
            addresses: &addresses,
            members: vec![(1, text.to_owned(), text.to_owned())],
            client_tls: true,
            level: None,
            copies: REPLICAS_DEFAULT,
            zone: text,
            joined: true,
            apps: &[],
            node_dir: None,
        };
        let read: toml::Table = toml::from_str(&render(&settings)).unwrap();
        let member = &read["cluster"]["members"][0];
        for value in [&member["peer"], &member["client"], &read["cluster"]["id"], &read["node"]["zone"]] {
            assert_eq!(value.as_str(), Some(text));
        }
        assert!(!read.contains_key("notify"));
    }
}
