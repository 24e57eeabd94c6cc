//! Erases users who have asked for it. Access ends with the entry that requests the erasure. The rest is done here, by
//! the leader of the user's home shard. Every step can be repeated: the next leader continues
//! from the state in the log.
//!
//! - `core`: decides on the next step.
//! - `turns`: keeps one erasure from holding up the others.
//! - [`service`]: status and cancellation, for users, backends and operators.

mod core;
pub(crate) mod service;
mod turns;

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::app::AppCommand;
use chat::command::{ClusterCommand, Command, ConversationCommand, Outcome, UserCommand};
use chat::erasure::{Erased, ErasureStep};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::record::{Erasure, ErasureDue};
use chat::state::{query, team};
use chat::team::{TeamCommand, newcomer_mark};
use cluster::jobs::{Job, JobRound, QuietShards};
use cluster::{Cluster, ProposeError, ShardView};
use futures_util::{StreamExt, TryStreamExt, stream};
use node_auth::directory::{AppGroups, forget_erased};
use node_auth::registration::{RegistrationError, release_spelling};
use node_base::clock::{sure_ms, unix_ms};
use storage::StorageError;
use storage::vault::Vault;

use self::core::{ErasureFacts, ErasureNext};
use self::turns::ErasureTurns;

/// Number of conversations that remove a user concurrently.
const CONCURRENT_CONVERSATIONS: usize = 16;
/// An erasure that takes longer goes on beside the next ones.
const TURN: Duration = Duration::from_secs(2);
/// An erasure that still runs is reported after each such time.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The reason why an erasure is interrupted. It continues later.
#[derive(Debug, thiserror::Error)]
enum ErasureError {
    #[error(transparent)]
    Propose(#[from] ProposeError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("refused: {}", .0.name())]
    Refused(ErrorCode),
    /// The id is still reserved in other capitals.
    #[error(transparent)]
    Spelling(#[from] RegistrationError),
    #[error("a legal hold, or the lock of a restore, keeps the data")]
    Held,
    #[error("the node is stopping")]
    Ending,
}

/// Processes pending erasures. Runs on every node, for the shards that it leads.
#[derive(Clone)]
pub struct Eraser {
    pub cluster: Cluster,
    pub vault: Vault,
    /// Time for which backups, and copies of keys, are kept.
    pub backup_retention: Duration,
    /// Called for each conversation that the user has left: the user's messages disappear from clients and lock screens.
    pub on_left: OnLeft,
}

/// Receives the app, the conversation and the erased user.
pub type OnLeft = Arc<dyn Fn(AppId, ConversationId, UserId) + Send + Sync>;

impl Eraser {
    pub async fn run(self) {
        let mut timer = self.cluster.jobs().on_change(Job::Erasures, Duration::from_millis(limits::ERASURES_EVERY_MS));
        let mut quiet = QuietShards::default();
        let mut meta_read_at = None;
        let mut turns = ErasureTurns::new(TURN, WARN_EVERY);
        loop {
            let mut round = timer.next().await;
            for (shard, running) in turns.overdue(Instant::now()) {
                let running_s = running.as_secs();
                tracing::warn!(event = "erasure_waits", %shard, running_s, "an erasure has not finished yet");
            }
            // The times for cooling off and the certificates are in the metadata shard.
            let meta_applied = self.cluster.applied(ShardId::META);
            if std::mem::replace(&mut meta_read_at, meta_applied) != meta_applied {
                quiet.clear();
            }
            for shard in (1..=self.cluster.shards()).map(ShardId) {
                let applied = self.cluster.applied(shard);
                if !self.is_responsible(shard) || quiet.contains(shard, applied, sure_ms().unwrap_or(0)) {
                    continue;
                }
                match self.process_shard(shard, &mut turns).await {
                    Ok(next_ms) => quiet.insert(shard, applied, next_ms),
                    Err(error) => {
                        round.fail(&error);
                        tracing::debug!(%shard, %error, "cannot process erasures, will retry");
                    }
                }
            }
        }
    }

    fn is_responsible(&self, shard: ShardId) -> bool {
        self.cluster.leader(shard) == Some(self.cluster.node())
    }

    /// Processes the erasures of users whose home is this shard, as long as this node is responsible for it. Returns
    /// the time at which one of them is due, unless the logs move before.
    async fn process_shard(&self, shard: ShardId, turns: &mut ErasureTurns) -> Result<u64, ErasureError> {
        let mut after: Option<Bytes> = None;
        let mut next_ms = u64::MAX;
        while self.is_responsible(shard) {
            let from = after.clone();
            let read = move |home: &ShardView| query::erasures(home, from.as_deref(), limits::ERASURES_AT_ONCE);
            let Some(page) = self.cluster.reading(shard, read).await else { break };
            let page = page?;
            let Some((last, ..)) = page.last() else { return Ok(next_ms) };
            after = Some(last.clone());
            for (key, due, erasure) in page {
                let step = self.next_step(&due, &erasure);
                if let Ok((ErasureNext::Wait, until_ms)) = step {
                    next_ms = next_ms.min(until_ms);
                    continue;
                }
                next_ms = 0;
                let eraser = self.clone();
                let part = key.clone();
                let work = async move {
                    let round = eraser.cluster.jobs().round_of_part(Job::Erasures, &part);
                    if let Err(error) = async { eraser.advance(&due, step?.0).await }.await {
                        report_interruption(shard, error, round);
                    }
                };
                turns.run(shard, key, Box::pin(work)).await;
            }
        }
        Ok(0)
    }

    /// Also returns the time at which the step changes by itself.
    fn next_step(
        &self,
        ErasureDue { app, user }: &ErasureDue,
        erasure: &Erasure,
    ) -> Result<(ErasureNext, u64), ErasureError> {
        let meta = self.cluster.view(ShardId::META).ok_or(ErasureError::Ending)?;
        let cooling_off_ms = query::app(&meta, app)?.map_or(0, |app| app.settings.cooling_off_ms);
        let subject = self.vault.name(app.as_str(), Some(user.as_str()));
        // Only the beginning depends on the time, so it needs a reliable clock.
        let sure_ms = sure_ms().unwrap_or(0);
        let facts = ErasureFacts { now_ms: sure_ms, cooling_off_ms, certificate: query::certificate(&meta, subject)? };
        let until_ms =
            if erasure.begun_ms.is_none() { erasure.asked_ms.saturating_add(cooling_off_ms) } else { u64::MAX };
        Ok((core::next_step(erasure, &facts), until_ms))
    }

    /// Advances an erasure from this step on, as far as possible now.
    async fn advance(&self, due: &ErasureDue, step: ErasureNext) -> Result<(), ErasureError> {
        match step {
            ErasureNext::Wait => Ok(()),
            ErasureNext::Begin => {
                self.require_not_held(due).await?;
                tracing::info!(event = "erasure_begun", "the erasure of an account begins");
                self.submit_step(due, ErasureStep::Begin).await?;
                self.leave_conversations(due).await?;
                self.remove_data(due).await
            }
            ErasureNext::LeaveConversations => {
                self.leave_conversations(due).await?;
                self.remove_data(due).await
            }
            ErasureNext::RemoveData => self.remove_data(due).await,
            ErasureNext::End => {
                self.remove_records(due).await?;
                release_spelling(&self.cluster, &due.app, &due.user).await?;
                self.submit_step(due, ErasureStep::End).await.map(drop)
            }
        }
    }

    /// Runs before each step, because a hold may be placed after the erasure has begun.
    async fn require_not_held(&self, ErasureDue { app, user }: &ErasureDue) -> Result<(), ErasureError> {
        // A restore may bring back records whose key is destroyed. A hold has no use for them.
        let has_key = self.vault.keys(self.vault.name(app.as_str(), Some(user.as_str()))).is_ok();
        if has_key && (!self.cluster.may_delete().await || self.cluster.legal_hold_on(app, user).await?.is_some()) {
            return Err(ErasureError::Held);
        }
        Ok(())
    }

    async fn conversations_of(&self, due: &ErasureDue) -> Result<Vec<ConversationId>, ErasureError> {
        let home = self.home(due)?;
        let ErasureDue { app, user } = due.clone();
        let read = move || query::conversations_that_know(&home, &app, &user);
        Ok(blocking(read).await?.into_iter().collect())
    }

    fn home(&self, ErasureDue { app, user }: &ErasureDue) -> Result<ShardView, ErasureError> {
        self.cluster.view(self.cluster.home_shard(app, user)).ok_or(ErasureError::Ending)
    }

    /// Removes the user from the directory and from all conversations, and counts the user's messages there.
    async fn leave_conversations(&self, due: &ErasureDue) -> Result<(), ErasureError> {
        self.require_not_held(due).await?;
        forget_erased(&self.cluster, &due.app, &due.user).await.map_err(ErasureError::Refused)?;
        let ids = self.conversations_of(due).await?;
        let conversations = ids.len() as u64;
        let counts = stream::iter(ids)
            .map(|conversation| self.leave_conversation(due, conversation))
            .buffer_unordered(CONCURRENT_CONVERSATIONS);
        let messages = counts.try_fold(0, async |sum, count| Ok(sum + count)).await?;
        self.submit_step(due, ErasureStep::Part { conversations, messages }).await.map(drop)
    }

    async fn leave_conversation(&self, due: &ErasureDue, conversation: ConversationId) -> Result<u64, ErasureError> {
        let app = due.app.clone();
        let actor = due.user.clone();
        let shard = self.cluster.conversation_shard(&app, &conversation);
        if let ConversationId::Group(group) = conversation {
            let groups = AppGroups { cluster: self.cluster.clone(), app: app.clone() };
            Box::pin(groups.name_heir(group, &actor)).await.map_err(ErasureError::Refused)?;
        }
        let command = ConversationCommand::ForgetMember;
        let of = (app.clone(), actor.clone());
        let at = conversation.clone();
        self.submit(shard, Command::Conversation { app, conversation, actor, command }).await?;
        (self.on_left)(of.0.clone(), at.clone(), of.1.clone());
        let view = self.cluster.view(shard).ok_or(ErasureError::Ending)?;
        blocking(move || query::count_messages_by(&view, &of.0, &at, &of.1)).await
    }

    /// Removes the user's remaining records, and orders the destruction of the key.
    async fn remove_data(&self, due: &ErasureDue) -> Result<(), ErasureError> {
        self.require_not_held(due).await?;
        self.remove_records(due).await?;
        let ErasureDue { app, user } = due;
        let erasure = query::erasure(&self.home(due)?, app, user)?.ok_or(ErasureError::Ending)?;
        let meta = self.cluster.view(ShardId::META).ok_or(ErasureError::Ending)?;
        let settings = query::app(&meta, app)?.map(|app| app.settings).unwrap_or_default();
        let newcomer = newcomer_mark(user);
        if !team::waiting_groups(&meta, app, &newcomer)?.is_empty() {
            let command = AppCommand::Team { command: TeamCommand::SetWaiting { newcomer, groups: Vec::new() } };
            self.submit(ShardId::META, Command::Cluster(ClusterCommand::App { app: app.clone(), command })).await?;
        }
        let erased = Erased {
            subject: self.vault.name(app.as_str(), Some(user.as_str())),
            app: app.clone(),
            asked_ms: erasure.asked_ms,
            begun_ms: erasure.begun_ms.unwrap_or_default(),
            gone: erasure.gone.unwrap_or_default(),
            generations: (1..=self.vault.newest()).collect(),
            copies_end_ms: unix_ms()
                .saturating_add(u64::try_from(self.backup_retention.as_millis()).unwrap_or(u64::MAX)),
            group_messages: settings.group_messages_of_erased(),
        };
        self.require_not_held(due).await?;
        let command = Command::Cluster(ClusterCommand::Erased { erased: Box::new(erased) });
        let (number, _) = self.submit(ShardId::META, command).await?;
        tracing::info!(
            event = "key_to_be_destroyed",
            number,
            "the records of an erased user are removed: its key can be destroyed"
        );
        Ok(())
    }

    async fn remove_records(&self, due: &ErasureDue) -> Result<(), ErasureError> {
        while let (_, false) = self.submit_step(due, ErasureStep::Remove).await? {}
        Ok(())
    }

    async fn submit_step(
        &self,
        ErasureDue { app, user }: &ErasureDue,
        step: ErasureStep,
    ) -> Result<(u64, bool), ErasureError> {
        let command = Command::User { app: app.clone(), user: user.clone(), command: UserCommand::Erase { step } };
        self.submit(self.cluster.home_shard(app, user), command).await
    }

    /// Submits a command and waits until this node has applied it. Returns the seq of the outcome, and true if it
    /// changed nothing.
    async fn submit(&self, shard: ShardId, command: Command) -> Result<(u64, bool), ErasureError> {
        let proposed = self.cluster.submit(shard, command).await?;
        self.cluster.wait_applied(shard, proposed.index).await?;
        match proposed.outcome {
            Outcome::Applied { seq, duplicate } => Ok((seq, duplicate)),
            Outcome::Rejected(code) => Err(ErasureError::Refused(code)),
        }
    }
}

fn report_interruption(shard: ShardId, error: ErasureError, mut round: JobRound) {
    if !matches!(error, ErasureError::Held) {
        round.fail(&error);
        tracing::warn!(event = "erasure_waits", %shard, %error, "an erasure is interrupted, will retry");
    }
}

/// Runs a storage read on the blocking pool.
async fn blocking<T: Send + 'static>(
    read: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, ErasureError> {
    Ok(tokio::task::spawn_blocking(read).await.map_err(|_| ErasureError::Ending)??)
}
