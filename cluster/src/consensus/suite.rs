//! Runs openraft's own storage test suite on our stores.

use std::sync::Arc;

use chat::ids::ShardId;
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use storage::{DirectoryIdentity, Engine, EngineOptions, NodeKey};
use tempfile::TempDir;
use tokio::sync::{Notify, watch};

use super::log_store::RaftLogStore;
use super::state_machine::{MachineShared, ShardStateMachine};
use super::types::Types;
use crate::callbacks::{AppliedEvents, ApplyListener};
use crate::integrity::{Health, LogRepair, StateSource};
use crate::peer::pool::PeerPool;

pub(super) struct NoFeed;

impl ApplyListener for NoFeed {
    fn applied(&self, _: ShardId, _: u64, _: AppliedEvents) {}
    fn jumped(&self, _: ShardId, _: u64) {}
    fn leadership(&self, _: ShardId, _: bool) {}
}

pub(super) struct SuiteBuilder;

pub(super) const SHARD: ShardId = ShardId(1);

/// Keeps the engine and its directory until a case of the suite has ended.
pub(super) struct Guard {
    engine: Option<Engine>,
    _dir: TempDir,
}

impl Guard {
    pub(super) fn engine(&self) -> &Engine {
        self.engine.as_ref().expect("it is there until the guard is dropped")
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        if let Some(engine) = self.engine.take() {
            engine.close();
        }
    }
}

impl StoreBuilder<Types, RaftLogStore, ShardStateMachine, Guard> for SuiteBuilder {
    async fn build(&self) -> Result<(Guard, RaftLogStore, ShardStateMachine), StorageError<Types>> {
        let dir = tempfile::tempdir().unwrap();
        let options = || EngineOptions {
            dir: dir.path().join("data"),
            node_key: NodeKey::from_bytes([7; 32]),
            identity: DirectoryIdentity { cluster: "suite".to_owned(), node: 0, name: "suite".to_owned() },
            cache_bytes: 8 * 1024 * 1024,
        };
        Engine::create(&options()).unwrap();
        let engine = Engine::open(options()).unwrap();
        let shard = SHARD;
        let state = engine.state(shard).unwrap();
        let applied = watch::channel(0).0;
        let outbox_filled = Arc::new(Notify::new());
        let chores = watch::Sender::default();
        let listener = Arc::new(NoFeed);
        let health = Arc::new(Health::new(shard, listener.clone(), applied.clone()));
        let log = engine.log(shard).unwrap();
        let repair = LogRepair::new(shard, log.clone(), state.clone(), Arc::new(PeerPool::empty()), health.clone());
        let votes = Arc::new(super::vote_store::VoteStore::new(log.clone(), Arc::default()));
        let log = RaftLogStore::new(log, Arc::new(repair), votes, false);
        let digests = Arc::default();
        let source = Arc::new(StateSource::new(engine.spools()));
        let roster_changed = Arc::default();
        let shared = MachineShared {
            listener,
            applied,
            maintenance_hints: chores,
            outbox_filled,
            digests,
            state_source: source,
            health,
            roster_changed,
            changed_conversations: Arc::default(),
        };
        let machine = ShardStateMachine::new(shard, state, shared);
        Ok((Guard { engine: Some(engine), _dir: dir }, log, machine))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn openrafts_storage_suite_passes() {
    Suite::<Types, RaftLogStore, ShardStateMachine, SuiteBuilder, Guard>::test_all(SuiteBuilder).await.unwrap();
}
