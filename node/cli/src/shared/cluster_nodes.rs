//! Polls a cluster through any of its nodes that answers, because the first one may leave.

use std::collections::BTreeSet;

use chat::ids::ShardId;
use cluster::PeerStatus;

use super::admin::{NodesArgs, targets};
use crate::{Code, CommandFailure, Exit};
use node_base::quoting::shell_quoted;
use node_control::client::{AdminClient, AdminError};
use node_control::status::NodeStatus;

/// Nodes to ask besides those of the command line.
const DISCOVERED_NODES_MAX: usize = 3;

struct AskedNode {
    url: String,
    admin: AdminClient,
    /// The command line named this node. Other nodes are not asked again after a failure: they may be unreachable from
    /// here.
    is_named: bool,
}

/// The nodes to ask, in this order.
pub(crate) struct ClusterNodes {
    nodes: Vec<AskedNode>,
    unanswered: BTreeSet<String>,
}

impl ClusterNodes {
    pub(crate) fn new(nodes: Vec<(String, AdminClient)>) -> Self {
        let named_node = |(url, admin)| AskedNode { url, admin, is_named: true };
        Self { nodes: nodes.into_iter().map(named_node).collect(), unanswered: BTreeSet::new() }
    }

    pub(crate) fn of(args: &NodesArgs) -> Result<Self, CommandFailure> {
        Ok(Self::new(targets(args)?))
    }

    /// Returns the status of the first node that answers.
    pub(crate) async fn status(&mut self) -> Result<(AdminClient, NodeStatus), CommandFailure> {
        match self.ask().await {
            Ok(answer) => Ok(answer),
            Err(Some(error)) => Err(error.into()),
            Err(None) => Err(CommandFailure::new(Code::Argument, Exit::Usage, "no node to ask")),
        }
    }

    /// The same for a command that keeps waiting. Returns `None` while no node answers.
    pub(crate) async fn status_if_reached(&mut self) -> Result<Option<(AdminClient, NodeStatus)>, CommandFailure> {
        match self.ask().await {
            Ok(answer) => Ok(Some(answer)),
            Err(Some(error)) => if_reached(Err(error)),
            Err(None) => Ok(None),
        }
    }

    async fn ask(&mut self) -> Result<(AdminClient, NodeStatus), Option<AdminError>> {
        let mut last_error = None;
        for index in 0..self.nodes.len() {
            let admin = self.nodes[index].admin.clone();
            match admin.status().await {
                Ok(status) => {
                    self.nodes.swap(0, index);
                    self.discover_peers(&admin, &status);
                    return Ok((admin, status));
                }
                Err(error) => last_error = Some(error),
            }
            if !self.nodes[index].is_named {
                self.unanswered.insert(self.nodes[index].url.clone());
            }
        }
        Err(last_error)
    }

    /// Adds other nodes, in case this one stops answering. The leader of the metadata shard is asked next, because it
    /// decides when a node has left.
    fn discover_peers(&mut self, admin: &AdminClient, status: &NodeStatus) {
        self.nodes.retain(|node| node.is_named || !self.unanswered.contains(&node.url));
        let cluster = &status.cluster;
        let leader = cluster.shards.iter().find(|shard| shard.shard == ShardId::META).and_then(|meta| meta.leader);
        let is_other = |peer: &&PeerStatus| peer.node != cluster.node && peer.connected && !peer.admin.is_empty();
        for peer in cluster.peers.iter().filter(is_other) {
            let url = format!("https://{}", peer.admin);
            let is_leader = leader == Some(peer.node);
            let discovered = self.nodes.iter().filter(|node| !node.is_named).count();
            let is_new = self.nodes.iter().all(|node| node.url != url) && !self.unanswered.contains(&url);
            if is_new && (discovered < DISCOVERED_NODES_MAX || is_leader) {
                let other = admin.for_node(&url).ok();
                self.nodes.extend(other.map(|admin| AskedNode { url: url.clone(), admin, is_named: false }));
            }
            if let Some(index) = self.nodes.iter().position(|node| is_leader && node.url == url) {
                self.nodes.swap(0, index);
            }
        }
    }
}

/// Returns `None` if the node did not answer and may do so later.
pub(crate) fn if_reached<T>(answer: Result<T, AdminError>) -> Result<Option<T>, CommandFailure> {
    match answer {
        Ok(answer) => Ok(Some(answer)),
        Err(AdminError::Connect { .. } | AdminError::Timeout { .. } | AdminError::Http { .. }) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The options that name the same nodes, for a suggested command that the operator can copy.
pub(crate) fn node_options(args: &NodesArgs) -> String {
    let files =
        [("dir", &args.dir), ("config", &args.config), ("ca", &args.ca), ("token-file", &args.token_file)].into_iter();
    let files = files.filter_map(|(name, file)| Some(format!(" --{name} {}", shell_quoted(file.as_ref()?.display()))));
    let admin = args.admin.iter().map(|url| format!(" --admin {}", shell_quoted(url)));
    admin.chain(files).collect()
}
