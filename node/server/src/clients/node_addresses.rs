//! The addresses for clients of the nodes that are members now. A node's configuration lists only the members of the day
//! on which it was written.

use std::net::SocketAddr;

use cluster::PeerStatus;
use node_base::config::{MemberSection, NodeConfig};

/// Each node has the address that it has reported, unless the configuration knows better.
pub(super) fn current(config: &NodeConfig, peers: Vec<PeerStatus>) -> Vec<MemberSection> {
    let configured = config.members();
    let member = |peer: PeerStatus| {
        let listed = configured.iter().find(|member| member.id == peer.node);
        let client = client_address(config, listed, peer.client);
        MemberSection { id: peer.node, peer: peer.address, client }
    };
    peers.into_iter().map(member).collect()
}

fn client_address(config: &NodeConfig, listed: Option<&MemberSection>, reported: String) -> Option<String> {
    let listener = reported.parse::<SocketAddr>().ok();
    let is_usable = !reported.is_empty() && listener.is_none_or(|listener| !listener.ip().is_unspecified());
    let Some(listed) = listed else {
        // Clients that come by a public name may not reach the listeners behind it.
        let is_internal = config.client.url.is_some() && listener.is_some();
        return (is_usable && !is_internal).then_some(reported);
    };
    // An operator leaves the address out to keep clients away from a node.
    let configured = listed.client.clone()?;
    let has_better_name = listener.is_some() && configured.parse::<SocketAddr>().is_err();
    Some(if listed.id == config.node.id || has_better_name || !is_usable { configured } else { reported })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The configuration of node 1, with these addresses of nodes 1, 2 and so on.
    fn listing(clients: &[Option<&str>]) -> NodeConfig {
        let mut config = NodeConfig::default();
        for (id, client) in (1..).zip(clients) {
            config.cluster.members.push(MemberSection { id, peer: String::new(), client: client.map(str::to_owned) });
        }
        config
    }

    fn addresses(config: &NodeConfig, reported: &[&str]) -> Vec<String> {
        let peers = (1..).zip(reported);
        let peers =
            peers.map(|(node, client)| PeerStatus { node, client: (*client).to_owned(), ..PeerStatus::default() });
        current(config, peers.collect()).into_iter().filter_map(|member| member.client).collect()
    }

    #[test]
    fn clients_learn_of_nodes_that_join_move_and_leave() {
        let config = listing(&[Some("10.0.0.1:1"), Some("10.0.0.2:1")]);
        let grown = ["10.0.0.1:1", "10.0.9.2:1", "10.0.0.3:1"];
        assert_eq!(addresses(&config, &grown), grown);
        assert_eq!(addresses(&config, &["10.0.0.1:1"]), ["10.0.0.1:1"]);
        assert_eq!(addresses(&config, &["127.0.0.1:1", "", "0.0.0.0:1"]), ["10.0.0.1:1", "10.0.0.2:1"]);
    }

    #[test]
    fn listeners_that_an_operator_hides_stay_hidden() {
        let mut config = listing(&[None, None, Some("c.example:1")]);
        config.client.url = Some("wss://a.example".to_owned());
        let reported = ["10.0.0.1:1", "10.0.0.2:1", "10.0.0.3:1", "10.0.0.4:1", "wss://e.example"];
        assert_eq!(addresses(&config, &reported), ["c.example:1", "wss://e.example"]);
    }
}
