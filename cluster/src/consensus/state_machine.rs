//! openraft's state machine on top of [`chat::state`] and [`storage::StateStore`]. It decodes an entry, decides,
//! writes, and notifies the listener.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::{Command, ConversationCommand, EntryBatch, RetentionCommand, UserCommand};
use chat::hold::HoldCommand;
use chat::ids::ShardId;
use chat::import::ImportCommand;
use chat::state::View;
use futures_util::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend};
use storage::{AppliedPosition, SnapshotChunk, SnapshotSource, StateStore, StorageError};
use tokio::sync::{Notify, watch};

use super::changed::ChangedConversations;
use super::log_store::blocking;
use super::types::{
    EncodedProposal, EntryOutcome, LogId, RaftEntry, RaftSnapshotMeta, StoredMembers, Types, io_error, log_id_of,
    position_of, stored_members_from_bytes, stored_members_to_bytes,
};
use crate::callbacks::ApplyListener;
use crate::integrity::{Digests, Health, StateSource};

/// A snapshot that is read from the local store or received from a peer.
pub(crate) type SnapshotData = Box<dyn SnapshotSource + Send>;
pub(crate) type RaftSnapshot = openraft::alias::SnapshotOf<Types, SnapshotData>;

/// The state that entries are applied to. It stays readable here while a quarantine hides it from others.
struct ApplyView<'a>(&'a StateStore);

impl View for ApplyView<'_> {
    type Error = StorageError;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        #[cfg(feature = "simulation")]
        if crate::outside::planted(crate::outside::Bug::ForgottenIds) && key.starts_with(b"\x04main\x0b") {
            return Ok(None);
        }
        self.0.get(key)
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, StorageError> {
        self.0.scan(prefix, after, limit)
    }
}

/// True if the entry needs data that cannot be read. The caller holds the lock, so that the state is of one moment.
pub(crate) fn meets_damage(state: &StateStore, entry: &[u8]) -> bool {
    let index = state.applied().index() + 1;
    let batch = codec::decode::<EntryBatch>(Kind::Entry, entry);
    batch.is_ok_and(|batch| chat::state::apply(&ApplyView(state), index, &batch).is_err())
}

/// The reason why an entry was not applied.
enum ApplyError {
    Storage(StorageError),
    Entry(codec::CodecError),
}

impl From<StorageError> for ApplyError {
    fn from(error: StorageError) -> Self {
        Self::Storage(error)
    }
}

impl From<codec::CodecError> for ApplyError {
    fn from(error: codec::CodecError) -> Self {
        Self::Entry(error)
    }
}

/// One replica's state machine.
pub(crate) struct ShardStateMachine {
    shard: ShardId,
    state: StateStore,
    listener: Arc<dyn ApplyListener>,
    /// The index of the last applied entry, for tasks that wait for it.
    applied: watch::Sender<u64>,
    maintenance_hints: watch::Sender<MaintenanceHints>,
    membership: Bytes,
    outbox_filled: Arc<Notify>,
    digests: Arc<Digests>,
    state_source: Arc<StateSource>,
    health: Arc<Health>,
    /// The last entry that the state has.
    last_applied: Option<u64>,
    /// The number of rebuilds when the state was last read.
    seen_rebuilds: u64,
    /// Signals that the member table may have changed.
    roster_changed: Arc<Notify>,
    changed_conversations: Arc<ChangedConversations>,
}

/// The parts that the state machine shares with the rest of its replica.
pub(crate) struct MachineShared {
    pub(crate) listener: Arc<dyn ApplyListener>,
    pub(crate) applied: watch::Sender<u64>,
    pub(crate) maintenance_hints: watch::Sender<MaintenanceHints>,
    pub(crate) outbox_filled: Arc<Notify>,
    pub(crate) digests: Arc<Digests>,
    pub(crate) state_source: Arc<StateSource>,
    pub(crate) health: Arc<Health>,
    pub(crate) roster_changed: Arc<Notify>,
    pub(crate) changed_conversations: Arc<ChangedConversations>,
}

impl ShardStateMachine {
    pub(crate) fn new(shard: ShardId, state: StateStore, shared: MachineShared) -> Self {
        let MachineShared {
            listener,
            applied,
            maintenance_hints,
            outbox_filled,
            digests,
            state_source,
            health,
            roster_changed,
            changed_conversations,
        } = shared;
        let now = state.applied();
        let through = now.position.map(|position| position.index);
        applied.send_replace(through.unwrap_or(0));
        let membership = now.membership;
        let rebuilt = health.rebuild_count();
        Self {
            shard,
            state,
            listener,
            applied,
            maintenance_hints,
            membership,
            outbox_filled,
            digests,
            state_source,
            health,
            last_applied: through,
            seen_rebuilds: rebuilt,
            roster_changed,
            changed_conversations,
        }
    }

    /// Applies one entry, after repairing the state if necessary. Returns `None` if the state already contains the
    /// entry.
    async fn apply_or_repair(&mut self, entry: &RaftEntry) -> Result<Option<EntryOutcome>, io::Error> {
        let health = self.health.clone();
        loop {
            self.wait_for_room().await?;
            let gate = health.apply_lock.lock().await;
            self.reload_if_rebuilt();
            if self.last_applied.is_some_and(|through| entry.log_id.index <= through) {
                return Ok(None);
            }
            match self.apply_entry(entry) {
                Ok(outcome) => {
                    self.last_applied = Some(entry.log_id.index);
                    self.applied.send_replace(entry.log_id.index);
                    return Ok(Some(outcome));
                }
                Err(ApplyError::Entry(error)) => return Err(io_error(error)),
                Err(ApplyError::Storage(error)) => {
                    drop(gate);
                    health.wait_readable(error).await.map_err(io_error)?;
                }
            }
        }
    }

    /// Waits until the state accepts changes. While the state is being copied, memory for changes is limited. The wait
    /// must not block a runtime worker, because the copy needs them.
    async fn wait_for_room(&self) -> Result<(), io::Error> {
        if self.state.has_room() {
            return Ok(());
        }
        let state = self.state.clone();
        blocking(move || state.wait_for_room()).await
    }

    /// Reads the position and the membership again if the state was rebuilt since the last entry.
    fn reload_if_rebuilt(&mut self) {
        let rebuilt = self.health.rebuild_count();
        if rebuilt != self.seen_rebuilds {
            self.seen_rebuilds = rebuilt;
            self.reload_applied();
            // Items in a rebuilt state were not signalled entry by entry.
            self.outbox_filled.notify_one();
            self.roster_changed.notify_one();
        }
    }

    fn reload_applied(&mut self) {
        let now = self.state.applied();
        self.membership = now.membership;
        self.last_applied = now.position.map(|position| position.index);
    }

    /// Decides without side effects, writes once, and then passes on the events.
    fn apply_entry(&mut self, entry: &RaftEntry) -> Result<EntryOutcome, ApplyError> {
        let index = entry.log_id.index;
        let mut delta = chat::state::Delta::default();
        let mut is_comparison = false;
        let mut changes_roster = false;
        let mut is_import = false;
        match &entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(EncodedProposal(bytes)) => {
                let batch: EntryBatch = codec::decode(Kind::Entry, bytes)?;
                #[cfg(feature = "simulation")]
                let batch = crate::outside::mixed_up(batch);
                is_comparison = batch.commands.contains(&Command::Compare);
                self.update_maintenance_hints(index, &batch);
                changes_roster = self.shard == ShardId::META && batch.commands.iter().any(Command::concerns_nodes);
                is_import = batch.commands.iter().any(|command| matches!(command, Command::Import { .. }));
                delta = chat::state::apply(&ApplyView(&self.state), index, &batch)?;
            }
            EntryPayload::Membership(members) => {
                let stored = StoredMembers::new(Some(entry.log_id), members.clone());
                self.membership = stored_members_to_bytes(&stored)?;
            }
        }
        let fills_outbox = chat::state::query::touches_outbox(&delta);
        let applied =
            AppliedPosition { position: Some(position_of(&entry.log_id)), membership: self.membership.clone() };
        self.changed_conversations.note(&delta.writes);
        self.state.apply(delta.writes, applied)?;
        if is_import {
            self.state.checkpoint_early()?;
        }
        if is_comparison {
            self.digests.make(index, self.state.freeze());
            self.state_source.start_copy(|| self.state.freeze(), &self.health);
        }
        if changes_roster {
            self.roster_changed.notify_one();
        }
        if fills_outbox {
            self.outbox_filled.notify_one();
        }
        if !delta.events.is_empty() {
            self.listener.applied(self.shard, index, delta.events.into());
        }
        Ok(EntryOutcome { outcomes: delta.outcomes.into() })
    }
}

/// Background work that entries have requested.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct MaintenanceHints {
    /// The log may be purged up to this entry.
    pub(crate) purge_through: u64,
    /// The last entry that deleted events or message bodies.
    pub(crate) last_trim: u64,
    /// The last entry that may have given work to the jobs that wait for changes.
    pub(crate) last_job: u64,
}

impl ShardStateMachine {
    fn update_maintenance_hints(&self, index: u64, batch: &EntryBatch) {
        if self.shard == ShardId::META || batch.commands.iter().any(gives_jobs_work) {
            self.maintenance_hints.send_modify(|chores| chores.last_job = index);
        }
        for command in &batch.commands {
            match command {
                Command::Retention(RetentionCommand::Purge { through }) => {
                    self.maintenance_hints.send_modify(|chores| chores.purge_through = *through);
                }
                Command::Retention(
                    RetentionCommand::Trim { .. }
                    | RetentionCommand::TrimWithin { .. }
                    | RetentionCommand::Expire { .. },
                )
                | Command::LegalHold(HoldCommand::Discard { .. })
                | Command::Import { command: ImportCommand::Expire { .. }, .. }
                | Command::Conversation { command: ConversationCommand::Recall { .. }, .. }
                | Command::FromBackend { command: ConversationCommand::Recall { .. }, .. } => {
                    self.maintenance_hints.send_modify(|chores| chores.last_trim = index);
                }
                // The state has the picture. Its copy in the log must not outlive it.
                Command::User { command: UserCommand::SetPicture { .. }, .. }
                | Command::Conversation { command: ConversationCommand::SetPicture { .. }, .. } => {
                    self.maintenance_hints.send_modify(|chores| chores.last_trim = index);
                }
                _ => {}
            }
        }
    }
}

/// Erasures and new mail addresses. Chat is left out, because it would keep the jobs running.
fn gives_jobs_work(command: &Command) -> bool {
    use UserCommand::{ClaimAccount, CreateAccountWith, Erase, SetMailAddress};
    matches!(
        command,
        Command::User {
            command: Erase { .. } | SetMailAddress { .. } | CreateAccountWith { .. } | ClaimAccount { .. },
            ..
        } | Command::Directory { .. }
            | Command::Import { .. }
    )
}

impl RaftStateMachine<Types> for ShardStateMachine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = StateSnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembers), io::Error> {
        let applied = self.state.applied();
        let members = stored_members_from_bytes(&applied.membership).map_err(io_error)?;
        Ok((applied.position.map(log_id_of), members))
    }

    async fn apply<S>(&mut self, mut entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<Types>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            // Without an outcome the proposer reports the result as unknown.
            if let (Some(outcome), Some(responder)) = (self.apply_or_repair(&entry).await?, responder) {
                responder.send(outcome);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> StateSnapshotBuilder {
        StateSnapshotBuilder { state: self.state.clone() }
    }

    async fn install_snapshot(
        &mut self,
        _meta: &RaftSnapshotMeta,
        mut snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        let state = self.state.clone();
        let health = self.health.clone();
        let _gate = health.apply_lock.lock().await;
        let replaced = blocking(move || state.install(snapshot.as_mut())).await?;
        // The leader does not need to wait for this.
        tokio::task::spawn_blocking(move || drop(replaced));
        health.snapshots.fetch_add(1, Ordering::Relaxed);
        self.reload_applied();
        let index = self.last_applied.unwrap_or(0);
        self.applied.send_replace(index);
        // Sessions may have positions from before the jump. They read the missing events from the log.
        self.listener.jumped(self.shard, index);
        self.maintenance_hints.send_modify(|chores| chores.last_job = index);
        self.roster_changed.notify_one();
        Ok(())
    }

    /// Makes the snapshot on request. Entries are applied while it is copied and sent.
    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        let applied = self.state.applied();
        applied.position.map(|_| raft_snapshot(self.state.snapshot())).transpose()
    }
}

pub(crate) struct StateSnapshotBuilder {
    state: StateStore,
}

impl RaftSnapshotBuilder<Types> for StateSnapshotBuilder {
    type SnapshotData = SnapshotData;

    /// The state serves as its own snapshot. It becomes durable before the log is purged (`Replica::purge_log`), and
    /// openraft never purges by itself.
    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        let applied = self.state.applied();
        raft_snapshot(PositionOnlySnapshot(storage::SnapshotMeta { applied, id: String::new() }))
    }
}

/// The result of [`RaftSnapshotBuilder`]. openraft only stores the position, and requests a new snapshot when it has to
/// send one.
struct PositionOnlySnapshot(storage::SnapshotMeta);

impl SnapshotSource for PositionOnlySnapshot {
    fn meta(&self) -> &storage::SnapshotMeta {
        &self.0
    }

    fn next(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        Err(StorageError::Source { reason: "this snapshot has only a position and cannot be sent".to_owned() })
    }
}

fn raft_snapshot(snapshot: impl SnapshotSource + Send + 'static) -> Result<RaftSnapshot, io::Error> {
    let meta = snapshot_meta(&snapshot.meta().applied).map_err(io_error)?;
    Ok(RaftSnapshot { meta, snapshot: Box::new(snapshot) })
}

pub(crate) fn snapshot_meta(applied: &AppliedPosition) -> Result<RaftSnapshotMeta, codec::CodecError> {
    Ok(RaftSnapshotMeta {
        last_log_id: applied.position.map(log_id_of),
        last_membership: stored_members_from_bytes(&applied.membership)?,
    })
}
