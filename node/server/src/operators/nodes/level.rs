//! The cluster's feature level: operators raise it, and nodes report which level they support (ADR 22).

use std::time::Duration;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use chat::level;
use chat::state::query;
use cluster::{Cluster, ClusterStatus, ProposeError, Proposed};
use node_base::operator_error::OperatorRefusal;
use node_control::nodes::{NodeJoin, RaiseLevel};

use super::NodesService;

/// The version of this build, as it is reported to the cluster.
const VERSION: &str = env!("CARGO_PKG_VERSION");

impl NodesService {
    /// Switches on all feature levels up to `raise.level`. This cannot be undone.
    pub(crate) async fn raise(&self, raise: &RaiseLevel) -> Result<(), OperatorRefusal> {
        let level = raise.level;
        let stays_closed = (self.cluster.level()..level::SERVED).contains(&level);
        if level > level::NEWEST || stays_closed {
            let message = format!(
                "this node's release ({VERSION}) serves at feature levels {} to {}",
                level::SERVED,
                level::NEWEST
            );
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
        }
        let status = self.cluster.status();
        self.propose(ClusterCommand::SetLevel { level }, |code| describe_level_refusal(code, level, &status)).await?;
        tracing::info!(event = "level_raised", level = level, "feature level switched on");
        Ok(())
    }

    /// Refuses a node whose release does not support the cluster's feature level.
    pub(super) fn check_level(&self, join: &NodeJoin) -> Result<(), OperatorRefusal> {
        let cluster_level = self.cluster.level();
        if join.level >= cluster_level {
            return Ok(());
        }
        let version = &join.version;
        let supports = join.level;
        let message = format!(
            "the cluster is at feature level {cluster_level}, and release {version} supports {supports}: install release {VERSION}, \
             which this node runs, then join again"
        );
        Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
    }

    /// Records the release of a node that was just accepted. The node also reports it once it is started.
    pub(super) async fn record_build(&self, node: NodeId, level: u16, version: String) {
        let result =
            self.propose(ClusterCommand::DescribeBuild { node, level, version }, |code| code.name().to_owned());
        if let Err(error) = result.await {
            tracing::info!(node, %error, "cannot record the release of the new node yet");
        }
    }

    /// Makes all existing join tokens invalid.
    pub(crate) async fn withdraw_tokens(&self) -> Result<(), OperatorRefusal> {
        self.propose(ClusterCommand::WithdrawJoinTokens, |code| code.name().to_owned()).await?;
        tracing::info!(event = "join_tokens_withdrawn", "all join tokens are invalid from now on");
        Ok(())
    }
}

fn describe_level_refusal(code: ErrorCode, level: u16, status: &ClusterStatus) -> String {
    if code != ErrorCode::Forbidden {
        return code.name().to_owned();
    }
    if level < status.level {
        return format!("the cluster is at feature level {}, which cannot be lowered", status.level);
    }
    let behind = status.peers.iter().filter(|peer| peer.supports.is_none_or(|supports| supports < level));
    let behind: Vec<String> = behind
        .map(|peer| match peer.supports {
            Some(supports) => format!("node {} supports {supports}", peer.node),
            None => format!("node {} has not reported which level it supports", peer.node),
        })
        .collect();
    format!("not every node supports feature level {level}: {}", behind.join(", "))
}

/// Reports the release of this node, if the cluster's record differs. Retries until it is accepted.
pub(crate) async fn publish_build(cluster: Cluster, node: NodeId) {
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    let is_current =
        |build: &chat::state::record::Build| (build.level, build.version.as_str()) == (level::NEWEST, VERSION);
    let view = cluster.view(ShardId::META);
    let builds = view.and_then(|view| query::builds(&view).ok()).unwrap_or_default();
    if builds.iter().any(|(id, build)| *id == node && is_current(build)) {
        return;
    }
    loop {
        let command = ClusterCommand::DescribeBuild { node, level: level::NEWEST, version: VERSION.to_owned() };
        match cluster.submit(ShardId::META, Command::Cluster(command)).await {
            Ok(Proposed { outcome: Outcome::Applied { .. }, .. }) | Err(ProposeError::Storage) => return,
            Ok(Proposed { outcome: Outcome::Rejected(code), .. }) => {
                tracing::warn!(node, code = code.name(), "the cluster refused to record the release of this node");
                return;
            }
            Err(_) => tokio::time::sleep(RETRY_INTERVAL).await,
        }
    }
}
