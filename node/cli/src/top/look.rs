//! Polls all nodes at the same time.

use std::time::{Duration, Instant};

use chat::ids::NodeId;
use futures_util::future::join_all;
use node_control::client::{AdminClient, AdminError};

use super::answers::NodeAnswers;

/// A node that takes longer is shown as not answering.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone)]
pub(super) struct TopSnapshot {
    pub(super) at: Instant,
    /// Members of the cluster, from the last answer.
    pub(super) members: Vec<NodeId>,
    /// Answers in the order of node ids.
    pub(super) nodes: Vec<NodeAnswers>,
}

impl TopSnapshot {
    pub(super) fn node(&self, node: NodeId) -> Option<&NodeAnswers> {
        self.nodes.iter().find(|answers| answers.status.cluster.node == node)
    }
}

/// The nodes to poll. Other members are added when they are discovered.
pub(super) struct NodeWatch {
    nodes: Vec<(String, AdminClient)>,
    members: Vec<NodeId>,
}

impl NodeWatch {
    pub(super) fn new(asked: Vec<(String, AdminClient)>) -> Self {
        Self { nodes: asked, members: Vec::new() }
    }

    /// Fails with the last error if no node answers.
    pub(super) async fn poll(&mut self) -> Result<TopSnapshot, Option<AdminError>> {
        let mut snapshot = self.query_nodes().await?;
        if self.discover_nodes(&snapshot) {
            snapshot = self.query_nodes().await?;
        }
        Ok(snapshot)
    }

    /// A snapshot without answers, with the members that are known.
    pub(super) fn empty_snapshot(&self) -> TopSnapshot {
        TopSnapshot { at: Instant::now(), members: self.members.clone(), nodes: Vec::new() }
    }

    async fn query_nodes(&mut self) -> Result<TopSnapshot, Option<AdminError>> {
        let ask = async |admin: &AdminClient| tokio::time::timeout(TIMEOUT, NodeAnswers::of(admin)).await;
        let answers = join_all(self.nodes.iter().map(|(_, admin)| ask(admin))).await;
        let at = Instant::now();
        let (mut nodes, mut last_error): (Vec<NodeAnswers>, _) = (Vec::new(), None);
        for answer in answers {
            match answer {
                Ok(Ok(answers)) => nodes.push(answers),
                Ok(Err(error)) => last_error = Some(error),
                Err(_) => {}
            }
        }
        nodes.sort_by_key(|answers| answers.status.cluster.node);
        nodes.dedup_by_key(|answers| answers.status.cluster.node);
        let Some(first) = nodes.first() else { return Err(last_error) };
        self.members = first.status.cluster.peers.iter().map(|peer| peer.node).collect();
        self.members.sort_unstable();
        Ok(TopSnapshot { at, members: self.members.clone(), nodes })
    }

    /// Adds members that were not asked yet. Returns whether there were any.
    fn discover_nodes(&mut self, snapshot: &TopSnapshot) -> bool {
        let known = self.nodes.len();
        let Some(first) = snapshot.nodes.first() else { return false };
        for peer in first.status.cluster.peers.iter().filter(|peer| !peer.admin.is_empty()) {
            let url = format!("https://{}", peer.admin);
            if snapshot.node(peer.node).is_some() || self.nodes.iter().any(|(asked, _)| *asked == url) {
                continue;
            }
            let other = self.nodes.first().and_then(|(_, admin)| admin.for_node(&url).ok());
            self.nodes.extend(other.map(|admin| (url, admin)));
        }
        self.nodes.len() > known
    }
}
