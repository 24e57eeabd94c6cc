//! Synchronizes the users' keys on this node: destroys those in the cluster's ledger, fetches new ones from other
//! nodes, and reports the state. [`core`]: decides on the next step. [`parts`]: transfers vaults between nodes.
//! [`histories`]: compares them after an accepted loss. [`api`]: administration.

pub mod api;
mod core;
mod histories;
pub(crate) mod parts;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{NodeId, ShardId};
use chat::ledger::KeysCommand;
use chat::limits;
use chat::state::query;
use cluster::Cluster;
use cluster::jobs::Job;
use cluster::outcome::code_of;
use cluster::pending_calls::Questions;
use futures_util::TryFutureExt;
use node_base::started_cluster::StartedCluster;
use node_control::losses::DueStep;
use parking_lot::Mutex;
use storage::StorageError;
use storage::vault::{Vault, VaultContents};

use crate::keys_gone::{KeyDependent, KeysGone};
use core::{KeyStep, LedgerView};
use parts::VaultPart;

const CHECK_INTERVAL: Duration = Duration::from_millis(limits::VAULT_LOOK_MS);

/// An error of the synchronization. The next check tries again.
#[derive(Debug, thiserror::Error)]
pub(crate) enum KeySyncError {
    #[error("cannot read the metadata shard")]
    State(#[from] StorageError),
    #[error("cannot write the vault")]
    Disk(#[from] std::io::Error),
    #[error("the metadata shard rejected the report: {}", _0.name())]
    Refused(ErrorCode),
    #[error("cannot fetch the newest keys from any node")]
    NoSource,
    #[error(
        "after its reset, this node needs the keys of a node that was not reset: start one. If all of them are lost, delete \
         data/key-check-due"
    )]
    Unchecked,
}

/// Synchronizes the node's vault. Clones share their state.
#[derive(Clone)]
pub struct KeySync(Arc<KeySyncInner>);

struct KeySyncInner {
    vault: Vault,
    subscribers: Mutex<Vec<Arc<dyn KeyDependent>>>,
    cluster: StartedCluster,
    /// Number of subjects in the ledger, from the beginning, whose keys are destroyed in this vault. It is 0 until the
    /// first purge after a start.
    purged: AtomicU64,
    /// The same number as the vault had stored it when the node started.
    purged_at_start: u64,
    has_tried_pages: AtomicBool,
    pending_calls: Questions<VaultPart>,
    /// Time for which backups, and copies of keys, are kept.
    backup_retention: Duration,
    /// While it is due, this node gives its keys to no other.
    key_check: DueStep,
}

impl KeySync {
    pub(crate) fn new(vault: Vault, backup_retention: Duration, key_check: DueStep, cluster: StartedCluster) -> Self {
        let purged = AtomicU64::new(0);
        let purged_at_start = vault.purged();
        let has_tried_pages = AtomicBool::new(false);
        let pending_calls = Questions::default();
        let subscribers = Mutex::default();
        Self(Arc::new(KeySyncInner {
            vault,
            subscribers,
            cluster,
            purged,
            purged_at_start,
            has_tried_pages,
            pending_calls,
            backup_retention,
            key_check,
        }))
    }

    /// From now on `part` learns of every key that this node destroys.
    pub(crate) fn subscribe(&self, part: impl KeyDependent) {
        self.0.subscribers.lock().push(Arc::new(part));
    }

    pub(crate) fn contents(&self) -> VaultContents {
        self.0.vault.contents()
    }

    fn read_ledger(&self, cluster: &Cluster) -> Result<Option<LedgerView>, StorageError> {
        let Some(meta) = cluster.view(ShardId::META) else { return Ok(None) };
        let vault = &self.0.vault;
        let purged = self.0.purged.load(Ordering::Acquire);
        let view = LedgerView {
            own: cluster.node(),
            ledger: query::ledger_head(&meta)?,
            vaults: query::vaults(&meta)?,
            purged,
            newest: vault.newest(),
            active: vault.active(),
        };
        Ok(Some(view.resumed(self.0.purged_at_start)))
    }

    /// Takes all steps that the ledger requires, as far as this node knows it. Returns true if the node may serve
    /// clients.
    async fn synchronize(&self, cluster: &Cluster) -> Result<bool, KeySyncError> {
        loop {
            let Some(ledger) = self.read_ledger(cluster)? else { return Ok(false) };
            match ledger.next() {
                Some(step) => self.run_step(cluster, step).await?,
                None => {
                    self.use_pages().await;
                    return Ok(ledger.may_serve());
                }
            }
        }
    }

    /// Converts a vault without pages. A failure keeps no client waiting, because the old file still has all keys.
    async fn use_pages(&self) {
        if !self.0.has_tried_pages.swap(true, Ordering::Relaxed)
            && let Err(error) = self.write(Vault::use_pages).await
        {
            tracing::warn!(event = "keys_behind", ?error, "cannot convert the file of users' keys");
        }
    }

    async fn run_step(&self, cluster: &Cluster, step: KeyStep) -> Result<(), KeySyncError> {
        match step {
            KeyStep::Purge { after } => self.purge(cluster, after).await,
            KeyStep::Make { generation } => {
                self.write(move |vault| vault.add_generation(generation)).await?;
                tracing::info!(event = "keys_made", generation, "created a new generation of users' keys");
                Ok(())
            }
            KeyStep::Fetch { from } => self.fetch(cluster, &from).await,
            KeyStep::Activate { generation } => {
                self.0.vault.activate(generation);
                tracing::info!(event = "keys_active", generation, "a new generation of users' keys is active");
                Ok(())
            }
            KeyStep::Report { vault } => {
                let node = cluster.node();
                let purged = vault.purged;
                let generation = vault.generation;
                let report = KeysCommand::Report { node, purged, generation };
                let proposed = cluster.submit(ShardId::META, report.into()).await;
                let proposed = proposed.map_err(|error| KeySyncError::Refused(code_of(&error)))?;
                // The next check needs this entry.
                let applied = cluster.wait_applied(ShardId::META, proposed.index).await;
                applied.map_err(|error| KeySyncError::Refused(code_of(&error)))?;
                match proposed.outcome {
                    chat::command::Outcome::Rejected(code) => Err(KeySyncError::Refused(code)),
                    chat::command::Outcome::Applied { .. } => Ok(()),
                }
            }
        }
    }

    async fn purge(&self, cluster: &Cluster, after: u64) -> Result<(), KeySyncError> {
        let Some(meta) = cluster.view(ShardId::META) else { return Ok(()) };
        let page = query::ledger(&meta, after, limits::LEDGER_SUBJECTS)?;
        let subjects = page.subjects();
        let through = after + subjects.len() as u64;
        let subscribers = self.0.subscribers.lock().clone();
        // Opened data goes after the keys, so that nothing opens it again, and before the node reports.
        let destroy = move |vault: &Vault| {
            vault.destroy(&subjects).inspect(|_| {
                // The key of a withdrawal has opened nothing, and subscribers drop much at every notice.
                if !page.erased.is_empty() {
                    let gone = KeysGone { vault, subjects: &page.erased };
                    subscribers.iter().for_each(|part| part.on_keys_gone(&gone));
                }
                vault.set_purged(through);
            })
        };
        let receipt = self.write(destroy).await?;
        self.0.purged.store(through, Ordering::Release);
        tracing::info!(event = "keys_destroyed", through, epoch = receipt.epoch, "destroyed keys on this node");
        Ok(())
    }

    async fn fetch(&self, cluster: &Cluster, from: &[NodeId]) -> Result<(), KeySyncError> {
        for node in from {
            if let Some(contents) = self.0.fetch_vault(cluster, *node).await {
                self.write(move |vault| vault.take(&contents)).await?;
                return Ok(());
            }
        }
        Err(KeySyncError::NoSource)
    }

    /// Writes the vault on the blocking pool.
    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Vault) -> std::io::Result<T> + Send + 'static,
    ) -> Result<T, KeySyncError> {
        let vault = self.0.vault.clone();
        let written = tokio::task::spawn_blocking(move || work(&vault)).await;
        Ok(written.unwrap_or_else(|ended| Err(std::io::Error::other(ended)))?)
    }

    /// Returns when this vault has destroyed all keys in the ledger and has the newest ones. Needs a majority, because
    /// a node alone cannot know which keys were destroyed while it was not reachable.
    pub async fn catch_up(&self, cluster: &Cluster) {
        let mut is_logged = false;
        loop {
            let done = match cluster.read_barrier(ShardId::META).await {
                Ok(_) => self.check_keys(cluster).and_then(|()| self.synchronize(cluster)).await,
                Err(error) => Err(KeySyncError::Refused(code_of(&error))),
            };
            match done {
                Ok(true) => return,
                Ok(false) => {}
                Err(error) if !std::mem::replace(&mut is_logged, true) => {
                    tracing::warn!(event = "keys_behind", %error, "users' keys are not up to date: clients have to wait");
                }
                Err(_) => {}
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Follows the ledger until the node stops. Without a change, it still merges the keys of peers that return.
    pub async fn run(self, cluster: Cluster) {
        let mut failing = false;
        let mut merged = histories::MergedPeers::default();
        let mut timer = cluster.jobs().on_change(Job::UserKeys, CHECK_INTERVAL);
        loop {
            let mut round = timer.next().await;
            let synchronized = self.synchronize(&cluster).and_then(|_| self.merge_peers(&cluster, &mut merged)).await;
            match synchronized.inspect_err(|error| round.fail(error)) {
                Ok(()) => failing = false,
                Err(error) if !std::mem::replace(&mut failing, true) => {
                    tracing::warn!(event = "keys_behind", %error, "users' keys are not up to date");
                }
                Err(_) => {}
            }
        }
    }
}
