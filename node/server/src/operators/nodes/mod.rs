//! Nodes that join and leave: the requests of operators on the admin listener. The metadata shard decides them. This
//! module holds the secrets that a new node needs.

mod level;
mod loss;
mod majority;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chat::command::{ClusterCommand, Command, NodeFacts, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use chat::limits::{self, APPS};
use chat::state::checkpoint::{self, Checkpoint};
use chat::state::{query, root_token};
use cluster::jobs::Job;
use cluster::{Cluster, LiveCertificate, ProposeError, Proposed, ShardView};
use node_base::certificates::{self, CertificateAuthority};
use node_base::clock::unix_ms;
use node_base::config::{NodeConfig, read_token};
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::join_token::NodeJoinToken;
use node_control::nodes::{
    CreatedJoinToken, Joined, JoinedApp, JoinedMember, NewJoinToken, NodeJoin, PlacementPlan, Rebalance, ShardPlacement,
};
use node_control::saved_settings::SavedSettings;
use security::record::secret_hash;
use storage::vault::Vault;
use storage::{ClusterKey, NodeKey};
use zeroize::Zeroizing;

use loss::AcceptedLosses;

pub(crate) use level::publish_build;

const UNKNOWN_TOKEN: &str = "the join token is unknown, or was used too often";

/// Number of admin listeners in a join token: if one is down, another responds.
const TOKEN_NODES: usize = 3;

/// The facts that a node reports to the others.
pub(crate) fn node_facts(config: &NodeConfig) -> NodeFacts {
    let own = config.members().into_iter().find(|member| member.id == config.node.id);
    let client = config.client.url.clone().or_else(|| own.as_ref()?.client.clone());
    NodeFacts {
        peer: own.map_or_else(|| config.peer.listen.to_string(), |member| member.peer),
        client: client.unwrap_or_else(|| config.client.listen.to_string()),
        admin: config.admin_address(),
        zone: config.node.zone.clone(),
    }
}

/// Accepts and removes nodes.
pub struct NodesService {
    cluster: Cluster,
    ca: PathBuf,
    ca_key: PathBuf,
    node_key: NodeKey,
    cluster_key: ClusterKey,
    vault: Vault,
    /// As it was at the start.
    admin_token: Zeroizing<String>,
    token_file: PathBuf,
    client_tls: bool,
    config_file: Option<PathBuf>,
    /// This node's own admin listener.
    admin: String,
    losses: AcceptedLosses,
}

impl NodesService {
    pub(crate) fn new(
        cluster: Cluster,
        config: &NodeConfig,
        keys: node_base::config::NodeKeys,
        vault: Vault,
        admin_token: &str,
    ) -> Self {
        Self {
            vault,
            cluster,
            ca: config.peer.ca.clone(),
            ca_key: config.keys.ca_key.clone(),
            node_key: keys.node,
            cluster_key: keys.cluster,
            admin_token: Zeroizing::new(admin_token.to_owned()),
            token_file: config.admin.token_file.clone(),
            client_tls: config.client.tls,
            config_file: config.file.clone(),
            admin: config.admin_address(),
            losses: AcceptedLosses::default(),
        }
    }

    fn authority(&self) -> Result<CertificateAuthority, OperatorRefusal> {
        let authority = CertificateAuthority::open(&self.node_key, &self.ca_key, &self.ca);
        authority.map_err(|why| {
            OperatorRefusal::new(ErrorCode::Forbidden, format!("this node cannot let others join: {why}"))
        })
    }

    /// A new node accepts its configured token until it has the metadata, so it must not get a retired one.
    fn token_for_new_node(&self) -> Result<Zeroizing<String>, OperatorRefusal> {
        let meta = self.metadata()?;
        for token in [Some(self.admin_token.clone()), read_token(&self.token_file).ok()].into_iter().flatten() {
            if !root_token::is_retired(&meta, &secret_hash(&token))? {
                return Ok(token);
            }
        }
        let message =
            "this node cannot let others join: give it the new root token with campanile cluster root-token --from";
        Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
    }

    pub(crate) async fn join_token(&self, request: &NewJoinToken) -> Result<CreatedJoinToken, OperatorRefusal> {
        // Checked now, so that the operator gets the error, and not the joining node.
        let authority = self.authority()?;
        self.token_for_new_node()?;
        let mut secret = Zeroizing::new([0; 32]);
        getrandom::fill(secret.as_mut_slice()).map_err(OperatorRefusal::internal)?;
        let expires_ms = unix_ms().saturating_add(request.lifetime_ms);
        let command =
            ClusterCommand::AddJoinToken { secret: *blake3::hash(&*secret).as_bytes(), expires_ms, uses: request.uses };
        self.propose(command, |code| match code {
            ErrorCode::InvalidField => format!(
                "a join token must be for at least one node, and valid for at most {} hours",
                limits::JOIN_TOKEN_LIFETIME_MS / 3_600_000
            ),
            ErrorCode::LimitReached => format!("there are {} unused join tokens already", limits::JOIN_TOKENS),
            other => other.name().to_owned(),
        })
        .await?;
        let others = self.cluster.status().peers.into_iter().map(|peer| peer.admin).filter(|admin| !admin.is_empty());
        let mut admin = vec![self.admin.clone()];
        admin.extend(others.filter(|other| *other != self.admin));
        admin.truncate(TOKEN_NODES);
        let secret = Zeroizing::new(storage::hex(&*secret));
        let token = NodeJoinToken::new(admin, authority.pem.as_bytes(), secret).map_err(OperatorRefusal::internal)?;
        tracing::info!(event = "join_token", uses = request.uses, expires_ms, "join token created");
        Ok(CreatedJoinToken { token: token.encode(), expires_ms })
    }

    /// Checks that the cluster has issued a token with this secret. Requests without one leave no record, so they
    /// cannot fill a disk.
    pub(crate) async fn check_secret(&self, secret: &str) -> Result<(), OperatorRefusal> {
        let secret = hash_secret(secret)?;
        self.cluster.access_barrier(ShardId::META).await?;
        if query::has_join_token(&self.metadata()?, &secret)? {
            Ok(())
        } else {
            Err(OperatorRefusal::new(ErrorCode::BadCredentials, UNKNOWN_TOKEN))
        }
    }

    pub(crate) async fn join(&self, join: NodeJoin) -> Result<Joined, OperatorRefusal> {
        self.check_level(&join)?;
        let authority = self.authority()?;
        let admin_token = self.token_for_new_node()?;
        let secret = hash_secret(&join.secret)?;
        let key = certificates::public_key_hash(&join.request)
            .map_err(|_| OperatorRefusal::invalid("request: not a certificate signing request"))?;
        // A host name stays valid if the address changes. The certificate has the current address.
        let peer = [&join.facts.peer, &join.facts.admin].into_iter().find_map(|at| at.parse::<SocketAddr>().ok());
        let peer = peer.ok_or_else(|| OperatorRefusal::invalid("facts.peer: not an address"))?;
        if peer.ip().is_unspecified() || peer.port() == 0 {
            return Err(OperatorRefusal::invalid("facts.peer: other nodes cannot reach this address"));
        }
        let command = ClusterCommand::JoinNode { secret, key, facts: join.facts };
        let node = self.propose(command, |code| describe_join_refusal(code, peer)).await?;
        let certificate = authority
            .sign(self.cluster.cluster(), node, peer.ip(), &join.request)
            .map_err(OperatorRefusal::internal)?;
        self.record_build(node, join.level, join.version).await;
        tracing::info!(event = "node_joins", node, %peer, "node accepted");
        let members = self.cluster.status().peers.into_iter();
        let members = members.map(|peer| JoinedMember { id: peer.node, peer: peer.address, client: peer.client });
        Ok(Joined {
            node,
            cluster: self.cluster.cluster().to_owned(),
            level: self.cluster.level(),
            shards: self.cluster.shards(),
            certificate,
            members: members.collect(),
            client_tls: self.client_tls,
            guard_accounts: true,
            guard_users: true,
            cluster_key: self.cluster_key.reveal(),
            vault: self.vault.contents().reveal(),
            ca_key: Zeroizing::new(authority.private_key()),
            admin_token,
            apps: self.apps()?,
            settings: self.cluster_settings(),
        })
    }

    /// Without them the node still joins, and says what it lacks.
    fn cluster_settings(&self) -> Option<SavedSettings> {
        let unreadable = |error: &_| tracing::warn!(%error, "cannot read the settings for a joining node");
        let saved = SavedSettings::read(self.config_file.as_ref()?).inspect_err(unreadable).ok()?;
        Some(saved.of_cluster().with_variables(std::env::vars_os().filter_map(|(name, _)| name.into_string().ok())))
    }

    /// The metadata shard, as this node has applied it.
    fn metadata(&self) -> Result<ShardView, OperatorRefusal> {
        self.cluster.view(ShardId::META).ok_or_else(|| OperatorRefusal::internal("this node does not have the shard"))
    }

    fn apps(&self) -> Result<Vec<JoinedApp>, OperatorRefusal> {
        let apps = query::apps(&self.metadata()?, APPS)?;
        // An app without a key needs no configuration: the state has it.
        let app = |(id, app): (chat::ids::AppId, chat::state::record::App)| {
            Some(JoinedApp { id: id.to_string(), token_public_key: app.token_keys.into_iter().next()?.pem })
        };
        Ok(apps.into_iter().filter_map(app).collect())
    }

    pub(crate) async fn remove(&self, node: NodeId) -> Result<(), OperatorRefusal> {
        majority::require_without(node, &self.cluster.peers())?;
        self.propose(ClusterCommand::RemoveNode { node }, |code| match code {
            ErrorCode::InvalidField => format!("there is no node {node}"),
            ErrorCode::Forbidden => {
                format!("node {node} cannot leave: it has left already, or no other active node would hold its shards")
            }
            other => other.name().to_owned(),
        })
        .await?;
        tracing::info!(event = "node_leaves", node, "a node leaves the cluster permanently");
        Ok(())
    }

    /// The newest checkpoints of all nodes' audit logs in the cluster's state.
    pub(crate) async fn checkpoints(&self) -> Result<Vec<Checkpoint>, OperatorRefusal> {
        Ok(checkpoint::all(&metadata::read(&self.cluster).await?)?)
    }

    pub(crate) async fn plan(&self) -> PlacementPlan {
        self.cluster.plan().await
    }

    pub(crate) async fn rebalance(&self, request: &Rebalance) -> Result<(), OperatorRefusal> {
        let command = ClusterCommand::Rebalance { wanted: true, replicas: request.replicas };
        let message = format!("replicas: expected an odd number up to {}", limits::NODES_MAX);
        self.propose(command, |code| if code == ErrorCode::InvalidField { message } else { code.name().to_owned() })
            .await?;
        Ok(())
    }

    pub(crate) async fn place_shard(&self, place: ShardPlacement) -> Result<(), OperatorRefusal> {
        let shard = place.shard;
        self.propose(ClusterCommand::Place { shard, voters: place.voters }, |code| match code {
            ErrorCode::InvalidField => {
                format!("shard {shard} or one of the nodes does not exist, or a node is named twice")
            }
            ErrorCode::Forbidden => "a node that has not caught up, or is leaving, cannot vote".to_owned(),
            other => other.name().to_owned(),
        })
        .await?;
        Ok(())
    }

    /// Proposes a command to the metadata shard, and waits until this node has applied it.
    async fn propose(
        &self,
        command: ClusterCommand,
        describe: impl FnOnce(ErrorCode) -> String,
    ) -> Result<u64, OperatorRefusal> {
        let applied = metadata::submit(&self.cluster, Command::Cluster(command), describe).await?;
        self.cluster.wait_applied(ShardId::META, applied.index).await?;
        self.cluster.refresh();
        Ok(applied.seq)
    }
}

/// The hash of a join token's secret, which the cluster stores.
fn hash_secret(hex: &str) -> Result<[u8; 32], OperatorRefusal> {
    let secret = blake3::Hash::from_hex(hex.as_bytes());
    let secret = secret.map_err(|_| OperatorRefusal::invalid("secret: expected 32 bytes in hexadecimal"))?;
    Ok(*blake3::hash(secret.as_bytes()).as_bytes())
}

fn describe_join_refusal(code: ErrorCode, peer: SocketAddr) -> String {
    match code {
        ErrorCode::BadCredentials => UNKNOWN_TOKEN.to_owned(),
        ErrorCode::TokenExpired => "the join token has expired".to_owned(),
        ErrorCode::LimitReached => format!("the cluster has {} nodes, which is the maximum", limits::NODES_MAX),
        ErrorCode::IdConflict => format!("another node of the cluster has the peer address {peer}"),
        other => other.name().to_owned(),
    }
}

/// Publishes the start of the validity of this node's certificate whenever it has a new one. Earlier certificates
/// become invalid then.
pub(crate) async fn publish_certificate(cluster: Cluster, live: Arc<LiveCertificate>) {
    const CHECK_INTERVAL: Duration = Duration::from_secs(1);
    let mut timer = cluster.jobs().every(Job::Certificate, CHECK_INTERVAL);
    let mut published_s = 0;
    loop {
        let mut round = timer.next().await;
        let since_s = live.since_s();
        if since_s == published_s {
            continue;
        }
        let command = ClusterCommand::RenewCertificate { node: cluster.node(), since_s };
        match cluster.submit(ShardId::META, Command::Cluster(command)).await {
            Ok(_) => published_s = since_s,
            Err(error) => {
                round.fail(&error);
                tracing::debug!(%error, "cannot publish the certificate's validity, will retry");
            }
        }
    }
}

/// Publishes the facts of this node, if the cluster's record differs. Retries until they are accepted.
pub(crate) async fn publish_facts(cluster: Cluster, node: NodeId, facts: NodeFacts) {
    const RETRY_INTERVAL: Duration = Duration::from_secs(1);
    loop {
        let command = ClusterCommand::DescribeNode { node, facts: facts.clone() };
        match cluster.submit(ShardId::META, Command::Cluster(command)).await {
            Ok(Proposed { outcome: Outcome::Applied { .. }, .. }) => return,
            Ok(Proposed { outcome: Outcome::Rejected(code), .. }) => {
                tracing::warn!(node, code = code.name(), "the cluster refused to record the facts of this node");
                return;
            }
            Err(ProposeError::Storage) => return,
            Err(_) => tokio::time::sleep(RETRY_INTERVAL).await,
        }
    }
}
