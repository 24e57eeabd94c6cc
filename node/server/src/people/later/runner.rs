//! Carries out the items that are due, on the leader of their owners' home shard.
//!
//! Every step begins with a command that marks the item and sets the time of the next attempt. So the owner can no
//! longer change what is being sent, and another leader goes on after a failure. The item's id is that of its message,
//! so a repeated attempt sends nothing twice.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use chat::app::is_system;
use chat::command::{Command, ConversationAction, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, ShardId};
use chat::later::{LaterCommand, LaterStage};
use chat::limits;
use chat::state::query;
use chat::state::record::{LaterDue, StoredLater};
use chat::wire::Body;
use cluster::outcome::code_of;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use node_auth::{AccountStatus, Caller, Identity, account_status};
use node_base::apps;
use node_base::clock::{sure_ms, unix_ms};
use node_base::fresh_read::{read_failure, read_fresh};
use storage::StorageError;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use uuid::Uuid;

use super::core::{LaterLane, due_again_ms, is_tried_again, lanes, notice, working_stage};
use super::{LaterContent, LaterService, LaterTask};
use crate::messaging::conversation::{RequestOrder, new_backend_session};
use crate::messaging::router::ConversationRequest;
use crate::people::privacy::archive::Language;

/// Interval of the search for due items, and the pause after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Lanes that a node works on at once.
const LANES: usize = 128;
/// Due items of one shard in one read: several times as many as one user can have.
const DUE_AT_ONCE: usize = 1_024;

/// For each shard: its last entry when it was read, and the time of its next item.
type QuietShards = HashMap<ShardId, (Option<u64>, u64)>;

/// An item that this node works on.
struct DueItem {
    owner: Identity,
    id: ClientMsgId,
    stored: StoredLater,
}

impl LaterService {
    /// Runs on every node until the node stops.
    pub(crate) async fn run(self) {
        let mut clock = interval(CHECK_INTERVAL);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut working = FuturesUnordered::new();
        let mut busy: HashSet<LaterLane> = HashSet::new();
        let mut quiet = QuietShards::new();
        loop {
            tokio::select! {
                _ = clock.tick() => {}
                Some(lane) = working.next() => {
                    busy.remove(&lane);
                    if !busy.is_empty() && busy.len() != LANES / 2 {
                        continue;
                    }
                }
            }
            for (lane, items) in lanes(self.find_due(&mut quiet)) {
                if busy.len() < LANES && busy.insert(lane.clone()) {
                    working.push(self.work_on(lane, items));
                }
            }
        }
    }

    /// A message cannot be taken back, so its time must certainly have come. Blocks on storage.
    fn find_due(&self, quiet: &mut QuietShards) -> Vec<LaterDue> {
        let Some(now_ms) = sure_ms() else { return Vec::new() };
        let mut all = Vec::new();
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let applied = self.cluster.applied(shard);
            let is_quiet = quiet.get(&shard).is_some_and(|(read_at, next_ms)| *read_at == applied && *next_ms > now_ms);
            if is_quiet || self.cluster.leader(shard) != Some(self.cluster.node()) {
                continue;
            }
            match self.read_due(shard, now_ms) {
                Ok(items) => {
                    quiet.insert(shard, (applied, items.first().map_or(u64::MAX, |first| first.due_ms)));
                    all.extend(items.into_iter().take_while(|item| item.due_ms <= now_ms));
                }
                Err(error) => tracing::debug!(%shard, %error, "cannot read the scheduled messages, will retry"),
            }
        }
        all
    }

    /// The first item of the shard, and more if that one is due.
    fn read_due(&self, shard: ShardId, now_ms: u64) -> Result<Vec<LaterDue>, StorageError> {
        let view = self.cluster.view_here(shard).ok_or(StorageError::Elsewhere { shard })?;
        let first = query::later_due(&view, 1)?;
        if first.iter().any(|item| item.due_ms <= now_ms) { query::later_due(&view, DUE_AT_ONCE) } else { Ok(first) }
    }

    async fn work_on(&self, lane: LaterLane, items: Vec<LaterDue>) -> LaterLane {
        for item in items {
            if let Err(code) = Box::pin(self.step(item)).await {
                tracing::debug!(code = code.name(), "a scheduled message or a reminder has not moved on, will retry");
                sleep(CHECK_INTERVAL).await;
                break;
            }
        }
        lane
    }

    async fn step(&self, LaterDue { due_ms, app, user, id }: LaterDue) -> Result<(), ErrorCode> {
        let owner = Identity { app, user };
        let stored = self.read_home(&owner, |home| query::later_item(home, &owner.app, &owner.user, id)).await?;
        // The owner may have changed it since it was found.
        let stored = stored.filter(|stored| stored.due_ms == due_ms).ok_or(ErrorCode::TooLate)?;
        let content = LaterContent::open(&self.texts, &owner, id, &stored);
        let is_reminder = matches!(content, Some(LaterContent { task: LaterTask::Reminder(_), .. }));
        let stage = working_stage(stored.stage, is_reminder, sure_now_ms()?);
        let mut item = DueItem { owner, id, stored };
        let Some(stage) = stage.filter(|_| !self.texts.is_erased(&item.owner.app, &item.owner.user)) else {
            return self.remove(&item).await;
        };
        self.advance(&mut item, stage).await?;
        if let LaterStage::Sending { since_ms } = stage {
            let Err(error) = self.send(&item, content.as_ref()).await else { return self.remove(&item).await };
            if is_tried_again(error, since_ms, sure_now_ms()?) {
                return Ok(());
            }
            if self.was_sent(&item, content.as_ref()).await? {
                return self.remove(&item).await;
            }
            self.advance(&mut item, LaterStage::Notifying { since_ms: sure_now_ms()?, error: Some(error) }).await?;
        }
        let LaterStage::Notifying { since_ms, error } = item.stored.stage else { return Ok(()) };
        match self.notify(&item).await {
            Err(failure) if is_tried_again(failure, since_ms, sure_now_ms()?) => Ok(()),
            // A user who has blocked the app finds the item in the list.
            _ => self.advance(&mut item, LaterStage::Ended { error }).await,
        }
    }

    /// Fails if the item has changed since it was read.
    async fn advance(&self, item: &mut DueItem, stage: LaterStage) -> Result<(), ErrorCode> {
        let due_ms = due_again_ms(stage, sure_now_ms()?);
        let command = LaterCommand::Advance { id: item.id, version: item.stored.version, stage, due_ms };
        let Identity { app, user } = item.owner.clone();
        let command = Command::User { app, user, command: UserCommand::Later { command } };
        let proposed = Box::pin(self.cluster.submit(self.home(&item.owner), command)).await;
        match proposed.map_err(|error| code_of(&error))?.outcome {
            Outcome::Applied { seq, .. } => {
                item.stored.version = seq;
                item.stored.stage = stage;
                Ok(())
            }
            Outcome::Rejected(code) => Err(code),
        }
    }

    async fn remove(&self, item: &DueItem) -> Result<(), ErrorCode> {
        self.submit(&item.owner, LaterCommand::Remove { id: item.id, version: item.stored.version }).await
    }

    /// Sends the message the way a session does, so that filters, rights and rates apply.
    async fn send(&self, item: &DueItem, content: Option<&LaterContent>) -> Result<(), ErrorCode> {
        let DueItem { owner, id, stored } = item;
        let Some(LaterContent { task: LaterTask::Message(message), files, .. }) = content else {
            return Err(ErrorCode::Internal);
        };
        if unix_ms().saturating_sub(stored.at_ms) > limits::LATER_LATE_MS {
            return Err(ErrorCode::TooLate);
        }
        self.check_account(owner).await?;
        let conversation = message.to.conversation(&owner.user);
        let mut body = message.body.clone();
        self.files.restore_addresses(owner, &mut body, files);
        let action = ConversationAction::send(*id, body, message.relations());
        if !is_system(&owner.user) {
            if self.containments.keeps_out(owner) {
                return Err(ErrorCode::AccountLocked);
            }
            self.containments.restraint(owner, 0).forbids(&conversation, &action).map_or(Ok(()), Err)?;
        }
        let session = if stored.from_backend { new_backend_session() } else { Uuid::now_v7() };
        self.request(Caller::of_scheduled(owner.clone()), session, conversation, action).await
    }

    async fn check_account(&self, owner: &Identity) -> Result<(), ErrorCode> {
        let Identity { app, user } = owner;
        let record = apps::record(&self.cluster, app).map_err(read_failure)?;
        if record.is_none_or(|record| record.frozen) || self.containments.freezes(app) {
            return Err(ErrorCode::AppFrozen);
        }
        match self.read_home(owner, |home| account_status(home, app, user)).await? {
            AccountStatus::Active => Ok(()),
            AccountStatus::Deactivated => Err(ErrorCode::UserDeactivated),
            AccountStatus::Erasing => Err(ErrorCode::AccountErasing),
        }
    }

    /// Returns true if an earlier attempt has succeeded. A refusal does not rule that out: rights may have ended since.
    async fn was_sent(&self, item: &DueItem, content: Option<&LaterContent>) -> Result<bool, ErrorCode> {
        let Some(LaterContent { task: LaterTask::Message(message), .. }) = content else { return Ok(false) };
        let Identity { app, user } = &item.owner;
        let conversation = message.to.conversation(user);
        let shard = self.cluster.conversation_shard(app, &conversation);
        read_fresh(&self.cluster, shard, |view| query::was_sent(view, app, &conversation, user, item.id)).await
    }

    /// Tells the owner in a message of the app itself, which every client shows and which wakes a phone.
    async fn notify(&self, DueItem { owner, id, stored }: &DueItem) -> Result<(), ErrorCode> {
        let Identity { app, user } = owner;
        if is_system(user) {
            return Ok(());
        }
        self.check_account(owner).await?;
        let consent = self.read_home(owner, |home| query::consent(home, app, user)).await?;
        let language = consent.agreed.and_then(|agreed| Language::of_tag(&agreed.language));
        let text = notice(stored.stage.error().is_some(), language == Some(Language::Chinese)).to_owned();
        let caller = Caller::service(app.clone());
        let conversation = ConversationId::private(caller.user.clone(), user.clone());
        let action = ConversationAction::send(*id, Body::Text { text }, None);
        self.request(caller, Uuid::now_v7(), conversation, action).await
    }

    async fn request(
        &self,
        caller: Caller,
        session: Uuid,
        conversation: ConversationId,
        action: ConversationAction,
    ) -> Result<(), ErrorCode> {
        let order = RequestOrder { session, ticket: 0, after: None };
        let request = ConversationRequest { caller, conversation, action, order };
        let deadline = Instant::now() + Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
        Box::pin(self.router.request(request, deadline)).await.map(drop).map_err(|failure| failure.code())
    }
}

fn sure_now_ms() -> Result<u64, ErrorCode> {
    sure_ms().ok_or(ErrorCode::Unavailable)
}
