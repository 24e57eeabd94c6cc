//! Asks the other nodes whether they have applied a step, and how many sessions remain.

use std::sync::Arc;
use std::time::Duration;

use chat::containment::Contained;
use chat::ids::{NodeId, ShardId};
use chat::limits;
use cluster::Cluster;
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_base::started_cluster::StartedCluster;
use parking_lot::Mutex;
use security::response::ActionError;
use serde::{Deserialize, Serialize};

use crate::peers::Topic;
use crate::people::containment::Containments;

/// Limit for another node to sign a certificate.
const SIGN_TIMEOUT: Duration = Duration::from_millis(limits::PEER_TIMEOUT_MS);

/// Requests to another node. The order of variants is the format between nodes: new ones go last.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum RemoteRequest {
    /// Answered once the node has applied the metadata shard up to this index.
    Applied { index: u64 },
    /// The number of sessions that it still has although these measures end them.
    Lingering { what: Vec<Contained> },
    /// The node gets a new key and certificate, once for each `by`.
    Renew { by: String },
    /// The number of its users that these measures would affect. The response is [`RemoteResponse::Lingering`].
    Concerned { what: Vec<Contained> },
    /// Asks for a certificate of the cluster's authority, for the node that sends this. The response is
    /// [`RemoteResponse::Signed`].
    Sign(CertificateRequest),
}

/// What a node wants its certificate to be.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct CertificateRequest {
    /// A certificate signing request, PEM.
    pub(crate) request: String,
    /// The IP addresses and DNS names at which clients reach the node.
    pub(crate) hosts: Vec<String>,
    /// The present certificate is valid since this time, in Unix seconds. Of two, the newer one counts.
    pub(crate) after_s: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum RemoteResponse {
    Done,
    Lingering {
        sessions: u32,
    },
    /// The reason, for operators.
    NotDone(String),
    /// A certificate, PEM.
    Signed(String),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ActionMessage {
    /// The response has the same number.
    Ask {
        number: u64,
        ask: RemoteRequest,
    },
    Answer {
        number: u64,
        answer: RemoteResponse,
    },
}

/// Makes a new key and certificate for this node. It blocks. The error is for operators.
type RenewCertificate = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

/// Signs a certificate for another node. It blocks. The error is for operators.
type SignCertificate = Box<dyn Fn(NodeId, &CertificateRequest) -> Result<String, String> + Send + Sync>;

/// What a node does with the key of the cluster's authority, if it has one.
pub(crate) struct CertificateActions {
    pub(crate) renew: RenewCertificate,
    pub(crate) sign: SignCertificate,
}

struct RemoteShared {
    containments: Containments,
    certificates: CertificateActions,
    /// The `by` of the last renewal.
    last_renewal: Mutex<String>,
    cluster: StartedCluster,
    pending_calls: Questions<RemoteResponse>,
}

/// Clones share the pending calls.
#[derive(Clone)]
pub struct RemoteActions(Arc<RemoteShared>);

impl RemoteActions {
    pub(crate) fn new(containments: Containments, certificates: CertificateActions, cluster: StartedCluster) -> Self {
        let pending_calls = Questions::default();
        let last_renewal = Mutex::default();
        Self(Arc::new(RemoteShared { containments, certificates, last_renewal, cluster, pending_calls }))
    }

    /// Sends the request to every node that is reachable, this one included. `None` for nodes that did not respond in
    /// time.
    pub(super) async fn call_all(
        &self,
        request: &RemoteRequest,
        timeout: Duration,
    ) -> Vec<(NodeId, Option<RemoteResponse>)> {
        let Some(cluster) = self.0.cluster.get() else { return Vec::new() };
        // A node that is cut off sends its clients elsewhere by itself.
        let reachable = cluster.reached().into_iter().filter(|(_, reached)| *reached).map(|(node, _)| node);
        join_all(reachable.map(|node| async move { (node, self.call(node, request, timeout).await) })).await
    }

    /// Fails unless every reachable node has done it. Returns their number.
    pub(super) async fn require_all(&self, request: &RemoteRequest, timeout: Duration) -> Result<usize, ActionError> {
        let answers = self.call_all(request, timeout).await;
        let failed = answers.iter().find_map(|(node, answer)| match answer {
            Some(RemoteResponse::Done | RemoteResponse::Lingering { .. } | RemoteResponse::Signed(_)) => None,
            Some(RemoteResponse::NotDone(reason)) => Some(format!("node {node}: {reason}")),
            None => Some(format!("node {node} did not answer in time")),
        });
        failed.map_or(Ok(answers.len()), |reason| Err(ActionError(reason)))
    }

    /// Has another node sign a certificate for this one, which lacks the authority's key. The error is for operators.
    pub(crate) async fn sign_elsewhere(&self, request: CertificateRequest) -> Result<String, String> {
        let Some(cluster) = self.0.cluster.get() else { return Err("the cluster has not started yet".to_owned()) };
        let mut last = "no other node is reachable".to_owned();
        let request = RemoteRequest::Sign(request);
        for (node, reached) in cluster.reached() {
            if !reached || node == cluster.node() {
                continue;
            }
            last = match self.call(node, &request, SIGN_TIMEOUT).await {
                Some(RemoteResponse::Signed(certificate)) => return Ok(certificate),
                Some(RemoteResponse::NotDone(reason)) => format!("node {node}: {reason}"),
                _ => format!("node {node} did not answer in time"),
            };
        }
        Err(last)
    }

    pub(super) async fn call(
        &self,
        node: NodeId,
        request: &RemoteRequest,
        timeout: Duration,
    ) -> Option<RemoteResponse> {
        let cluster = self.0.cluster.get()?;
        let ask = request.clone();
        if node == cluster.node() {
            return tokio::time::timeout(timeout, self.handle(cluster, node, ask)).await.ok();
        }
        let send = |number| cluster.send_message(node, Topic::Actions.encode(&ActionMessage::Ask { number, ask }));
        self.0.pending_calls.ask(node, timeout, send).await.ok()
    }

    /// Receives a message of another node.
    pub(crate) fn on_message(&self, from: NodeId, message: ActionMessage) {
        match message {
            ActionMessage::Ask { number, ask } => {
                let this = self.clone();
                tokio::spawn(async move {
                    let Some(cluster) = this.0.cluster.get() else { return };
                    let answer = this.handle(cluster, from, ask).await;
                    // If the connection is gone, the caller's own timeout ends the call.
                    let _ =
                        cluster.send_message(from, Topic::Actions.encode(&ActionMessage::Answer { number, answer }));
                });
            }
            ActionMessage::Answer { number, answer } => self.0.pending_calls.answered(from, number, answer),
        }
    }

    async fn handle(&self, cluster: &Cluster, from: NodeId, request: RemoteRequest) -> RemoteResponse {
        match request {
            RemoteRequest::Applied { index } => match cluster.wait_applied(ShardId::META, index).await {
                Ok(()) => RemoteResponse::Done,
                Err(error) => RemoteResponse::NotDone(error.to_string()),
            },
            RemoteRequest::Lingering { what } => {
                let count = |what: &Contained| match what {
                    Contained::LoginsEnded { app, whose } => self.0.containments.remaining_sessions(app, whose),
                    _ => 0,
                };
                RemoteResponse::Lingering {
                    sessions: u32::try_from(what.iter().map(count).sum::<usize>()).unwrap_or(u32::MAX),
                }
            }
            RemoteRequest::Concerned { what } => {
                let users = what.iter().map(|what| self.0.containments.affected_users(what)).sum::<usize>();
                RemoteResponse::Lingering { sessions: u32::try_from(users).unwrap_or(u32::MAX) }
            }
            RemoteRequest::Renew { by } => {
                let this = self.clone();
                let renewed = tokio::task::spawn_blocking(move || this.renew(by)).await;
                match renewed.unwrap_or_else(|error| Err(error.to_string())) {
                    Ok(()) => RemoteResponse::Done,
                    Err(reason) => RemoteResponse::NotDone(reason),
                }
            }
            RemoteRequest::Sign(request) => {
                let this = self.clone();
                let signed = tokio::task::spawn_blocking(move || (this.0.certificates.sign)(from, &request)).await;
                match signed.unwrap_or_else(|error| Err(error.to_string())) {
                    Ok(certificate) => RemoteResponse::Signed(certificate),
                    Err(reason) => RemoteResponse::NotDone(reason),
                }
            }
        }
    }

    fn renew(&self, by: String) -> Result<(), String> {
        let mut last_renewal = self.0.last_renewal.lock();
        if *last_renewal != by {
            (self.0.certificates.renew)()?;
            *last_renewal = by;
        }
        Ok(())
    }
}
