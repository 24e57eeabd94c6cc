//! Reports of nodes about themselves. Any node can return the report of any other.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use chat::ids::{AppId, NodeId};
use chat::limits;
use cluster::pending_calls::Questions;
use futures_util::future::BoxFuture;
use node_base::started_cluster::StartedCluster;
use serde::{Deserialize, Serialize};

use crate::peers::Topic;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ReportKind {
    /// JSON.
    Status,
    /// Text for Prometheus.
    Metrics,
    /// JSON.
    Claims,
    /// JSON.
    History,
    /// JSON.
    Usage(AppId),
    /// JSON.
    LastUses,
}

/// Messages between nodes. The order of variants is part of the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ReportMessage {
    Ask { number: u64, look: ReportKind },
    Answer { number: u64, text: Option<String> },
}

/// Makes the reports about this node.
pub(crate) type LocalReport = Box<dyn Fn(ReportKind) -> BoxFuture<'static, Option<String>> + Send + Sync>;

/// Clones share their state.
#[derive(Clone)]
pub struct NodeReports(Arc<NodeReportsInner>);

struct NodeReportsInner {
    local_report: OnceLock<LocalReport>,
    cluster: StartedCluster,
    questions: Questions<Option<String>>,
}

impl NodeReports {
    pub(crate) fn new(cluster: StartedCluster) -> Self {
        Self(Arc::new(NodeReportsInner { local_report: OnceLock::new(), cluster, questions: Questions::default() }))
    }

    /// Called once, when this node can make reports.
    pub(crate) fn set_local_report(&self, local_report: LocalReport) {
        // Only the first source counts.
        let _ = self.0.local_report.set(local_report);
    }

    /// `None` if the node does not answer.
    pub(crate) async fn read(&self, node: NodeId, kind: ReportKind) -> Option<String> {
        let cluster = self.0.cluster.get()?;
        if node == cluster.node() {
            return self.read_local(kind).await;
        }
        let within = Duration::from_millis(limits::PEER_TIMEOUT_MS);
        let send = |number| match Topic::Reports.try_encode(&ReportMessage::Ask { number, look: kind.clone() }) {
            Some(message) => cluster.send_message(node, message),
            None => Ok(()),
        };
        self.0.questions.ask(node, within, send).await.ok().flatten()
    }

    async fn read_local(&self, kind: ReportKind) -> Option<String> {
        self.0.local_report.get()?(kind).await
    }

    /// Handles a request or an answer of another node.
    pub(crate) fn on_message(&self, from: NodeId, message: ReportMessage) {
        match message {
            ReportMessage::Answer { number, text } => self.0.questions.answered(from, number, text),
            ReportMessage::Ask { number, look } => {
                let Some((cluster, runtime)) = self.0.cluster.with_runtime().cloned() else { return };
                let this = self.clone();
                runtime.spawn(async move {
                    let text = this.read_local(look).await;
                    let encoded = Topic::Reports.try_encode(&ReportMessage::Answer { number, text });
                    let message =
                        encoded.or_else(|| Topic::Reports.try_encode(&ReportMessage::Answer { number, text: None }));
                    if let Some(message) = message {
                        // Ignore send errors: the other node has a timeout.
                        let _ = cluster.send_message(from, message);
                    }
                });
            }
        }
    }
}
