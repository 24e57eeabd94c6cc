//! Administration of users' keys.

use std::collections::BTreeMap;

use chat::app::GroupMessages;
use chat::command::{ClusterCommand, Command};
use chat::erasure::{Erased, ErasedCounts};
use chat::errors::ErrorCode;
use chat::hold::Holdable;
use chat::ids::{AppId, NodeId, ShardId, UserId};
use chat::ledger::KeysCommand;
use chat::state::query;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::erasure_certificate::commitment;
use node_control::keys::{Destroy, Destruction, KeysStatus, Renewal, VaultStatus};

use super::KeySync;

impl KeySync {
    pub(crate) fn status(&self) -> Result<KeysStatus, OperatorRefusal> {
        let unavailable = |why: String| OperatorRefusal::new(ErrorCode::Unavailable, why);
        let meta = self.0.cluster.get().and_then(|cluster| Some((cluster.view(ShardId::META)?, cluster)));
        let (meta, cluster) = meta.ok_or_else(|| unavailable("the node has not started yet".to_owned()))?;
        let read = || -> Result<_, storage::StorageError> { Ok((query::ledger_head(&meta)?, query::vaults(&meta)?)) };
        let (head, vaults) = read().map_err(|error| unavailable(error.to_string()))?;
        let vaults: BTreeMap<NodeId, _> = vaults.into_iter().collect();
        let nodes = cluster.status().peers.into_iter().map(|peer| VaultStatus {
            node: peer.node,
            purged: vaults.get(&peer.node).map(|vault| vault.purged),
            generation: vaults.get(&peer.node).map(|vault| vault.generation),
        });
        Ok(KeysStatus {
            generation: head.generation,
            newest: head.newest,
            destroyed: head.length,
            assurance: self.0.vault.assurance(),
            unopened: self.0.vault.unopened(),
            nodes: nodes.collect(),
        })
    }

    /// Creates a new generation of keys on this node. It becomes active as soon as every node has it.
    pub(crate) async fn rotate(&self) -> Result<Renewal, OperatorRefusal> {
        let node = self.0.cluster.get().map_or(0, cluster::Cluster::node);
        let generation = self.submit(KeysCommand::Renew { node }.into()).await?;
        Ok(Renewal { generation: u32::try_from(generation).unwrap_or(u32::MAX) })
    }

    pub(crate) async fn destroy(&self, Destroy { app, user }: &Destroy) -> Result<Destruction, OperatorRefusal> {
        self.require_known(app, user.as_ref()).await?;
        self.require_not_held(app, user.as_ref()).await?;
        let subject = self.0.vault.name(app.as_str(), user.as_ref().map(UserId::as_str));
        if user.is_some() {
            let through = self.submit(KeysCommand::Destroy { subjects: vec![subject] }.into()).await?;
            return Ok(Destruction { through, commitment: None });
        }
        let now_ms = unix_ms();
        let erased = Erased {
            subject,
            app: app.clone(),
            asked_ms: now_ms,
            begun_ms: now_ms,
            // Nothing is removed: the data stays, but cannot be read.
            gone: ErasedCounts::default(),
            generations: (1..=self.0.vault.newest()).collect(),
            copies_end_ms: now_ms
                .saturating_add(u64::try_from(self.0.backup_retention.as_millis()).unwrap_or(u64::MAX)),
            group_messages: GroupMessages::Erased,
        };
        let through = self.submit(Command::Cluster(ClusterCommand::Erased { erased: Box::new(erased) })).await?;
        Ok(Destruction { through, commitment: Some(commitment(subject)) })
    }

    fn started_cluster(&self) -> Result<&cluster::Cluster, OperatorRefusal> {
        self.0.cluster.get().ok_or_else(|| OperatorRefusal::new(ErrorCode::Unavailable, "the node has not started yet"))
    }

    /// Every name has a key. So a misspelt one would be reported as destroyed, while the data stays readable.
    async fn require_known(&self, app: &AppId, user: Option<&UserId>) -> Result<(), OperatorRefusal> {
        let cluster = self.started_cluster()?;
        metadata::require_app(&metadata::read(cluster).await?, app)?;
        let Some(user) = user else { return Ok(()) };
        let home = cluster.home_shard(app, user);
        cluster.read_barrier(home).await?;
        let account = cluster.reading(home, |view| query::account(view, app, user)).await.transpose()?.flatten();
        let message = format!("app {app} has no user {user}, so nothing was destroyed");
        account.map(drop).ok_or_else(|| OperatorRefusal::new(ErrorCode::UserNotFound, message))
    }

    async fn require_not_held(&self, app: &AppId, user: Option<&UserId>) -> Result<(), OperatorRefusal> {
        let cluster = self.started_cluster()?;
        let hold = match user {
            Some(user) => cluster.legal_hold_on(app, user).await?,
            None => cluster.legal_holds().await?.covering(app, Holdable::App).cloned(),
        };
        let Some(hold) = hold else { return Ok(()) };
        let message = format!("{hold} needs this key: end it first with campanile security unblock");
        Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
    }

    async fn submit(&self, command: Command) -> Result<u64, OperatorRefusal> {
        let cluster = self.started_cluster()?;
        let explain = |code: ErrorCode| {
            match code {
            ErrorCode::LimitReached => {
                "another generation of keys is still being copied: campanile keys status shows which node lacks it; start that \
                 node, or remove it"
                    .to_owned()
            }
            code => code.name().to_owned(),
        }
        };
        Ok(metadata::submit(cluster, command, explain).await?.seq)
    }
}
