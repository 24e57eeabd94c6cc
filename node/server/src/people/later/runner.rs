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
use chat::event::{Mentions, Relations};
use chat::ids::{ConversationId, KeyId, ShardId};
use chat::later::{LaterCommand, LaterStage};
use chat::limits;
use chat::state::query;
use chat::state::record::{LaterDue, StoredLater};
use chat::wire::Body;
use cluster::jobs::{Job, QuietShards};
use cluster::outcome::code_of;
use futures_util::StreamExt;
use futures_util::stream::{self, FuturesUnordered};
use node_auth::{AccountStatus, Caller, Identity, account_status};
use node_base::apps;
use node_base::clock::unix_ms;
use node_base::fresh_read::{await_commits, read_failure, read_fresh};
use node_control::deferred::DeferredWait;
use storage::StorageError;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::core::{QueuedLater, due_again_ms, is_queued, is_tried_again, notice, queues, working_stage};
use super::oversight::JudgedItem;
use super::{LaterContent, LaterService, LaterTask};
use crate::messaging::conversation::{RequestOrder, new_backend_session};
use crate::messaging::router::ConversationRequest;
use crate::people::deferred::{WorkClock, WorkCredential, WorkOrder, WorkVerdict, work_clock};
use crate::people::language::Language;

/// Interval of the search for due items, and the pause after a failure.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Owners whose items a node works on at once, and conversations to which an app itself sends at once.
const LANES: usize = 128;
/// Due items of one shard in one read: several times as many as one user can have.
const DUE_AT_ONCE: usize = 1_024;

/// An overdue item that has to wait. The search passes over it, so that it holds up no other.
struct ParkedItem {
    /// None if it waits for an earlier message to its conversation.
    wait: Option<DeferredWait>,
    api_key: Option<KeyId>,
    /// The next attempt of that message. Or else, until then its owner may replace it by an item with the same time,
    /// which the search cannot tell from it.
    recheck_ms: Option<u64>,
}

type ParkedItems = HashMap<LaterDue, ParkedItem>;

/// The owners of the oldest due items, for the free lanes. Each comes with its parked items that hold up no other.
fn next_owners(
    mut found: Vec<LaterDue>,
    busy: &HashSet<Identity>,
    parked: &ParkedItems,
) -> HashMap<Identity, HashSet<LaterDue>> {
    let owner_of = |due: &LaterDue| Identity { app: due.app.clone(), user: due.user.clone() };
    found.sort_by_key(|due| due.due_ms);
    let mut owners: HashMap<Identity, HashSet<LaterDue>> = HashMap::new();
    for owner in found.iter().map(owner_of).filter(|owner| !busy.contains(owner)) {
        if busy.len() + owners.len() >= LANES {
            break;
        }
        owners.entry(owner).or_default();
    }
    for (due, _) in parked.iter().filter(|(_, item)| item.wait.is_some()) {
        if let Some(skipped) = owners.get_mut(&owner_of(due)) {
            skipped.insert(due.clone());
        }
    }
    owners
}

impl LaterService {
    /// Runs on every node until the node stops.
    pub(crate) async fn run(self) {
        let mut timer = self.cluster.jobs().every(Job::Scheduled, CHECK_INTERVAL);
        let mut working = FuturesUnordered::new();
        let mut busy: HashSet<Identity> = HashSet::new();
        let mut quiet = QuietShards::default();
        let mut parked = ParkedItems::new();
        loop {
            tokio::select! {
                _round = timer.next() => {
                    if self.unpark(&mut parked) {
                        quiet.clear();
                    }
                }
                Some((owner, waiting)) = working.next() => {
                    parked.extend::<ParkedItems>(waiting);
                    busy.remove(&owner);
                    if !busy.is_empty() && busy.len() != LANES / 2 {
                        continue;
                    }
                }
            }
            for (owner, skipped) in next_owners(self.find_due(&mut quiet, &parked), &busy, &parked) {
                busy.insert(owner.clone());
                working.push(self.work_for(owner, skipped));
            }
        }
    }

    /// Forgets the items that may no longer have to wait. Returns true if there were any.
    fn unpark(&self, parked: &mut ParkedItems) -> bool {
        let before = parked.len();
        let Some(clock) = work_clock().ok().filter(|_| before > 0) else { return false };
        let Ok(pause) = self.meta().and_then(|meta| query::restore_pause(&meta)) else { return false };
        parked.retain(|due, item| {
            let waits = match item.wait {
                Some(DeferredWait::Restore) => pause.is_some_and(|pause| pause.resumed_ms.is_none()),
                Some(DeferredWait::BlockedKey) => {
                    item.api_key.as_ref().is_some_and(|key| self.containments.disables(&due.app, key))
                }
                Some(DeferredWait::Clock) => due.due_ms > clock.sure_ms,
                None => true,
            };
            waits && item.recheck_ms.is_none_or(|at_ms| clock.now_ms < at_ms)
        });
        parked.len() < before
    }

    /// Finds nothing while the node's clock is off, or a restored cluster is closed. Blocks on storage.
    fn find_due(&self, quiet: &mut QuietShards, parked: &ParkedItems) -> Vec<LaterDue> {
        if self.containments.restore_locks().closed_since_ms.is_some() {
            return Vec::new();
        }
        let Ok(WorkClock { now_ms, .. }) = work_clock() else { return Vec::new() };
        let mut all = Vec::new();
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            let applied = self.cluster.applied(shard);
            if quiet.contains(shard, applied, now_ms) || self.cluster.leader(shard) != Some(self.cluster.node()) {
                continue;
            }
            let mut round = self.cluster.jobs().round_of_part(Job::Scheduled, &shard);
            match self.read_due(shard, now_ms, parked) {
                Ok(items) => {
                    quiet.insert(shard, applied, items.first().map_or(u64::MAX, |first| first.due_ms));
                    all.extend(items.into_iter().take_while(|item| item.due_ms <= now_ms));
                }
                Err(error) => {
                    round.fail(&error);
                    tracing::debug!(%shard, %error, "cannot read the scheduled messages, will retry");
                }
            }
        }
        all
    }

    /// The first item of the shard that is not parked, and more if an item is due.
    fn read_due(&self, shard: ShardId, now_ms: u64, parked: &ParkedItems) -> Result<Vec<LaterDue>, StorageError> {
        let view = self.cluster.view_here(shard).ok_or(StorageError::Elsewhere { shard })?;
        let first = query::later_due(&view, 1)?;
        if first.iter().all(|item| item.due_ms > now_ms) {
            return Ok(first);
        }
        let items = query::later_due(&view, DUE_AT_ONCE + parked.len())?;
        Ok(items.into_iter().filter(|item| !parked.contains_key(item)).take(DUE_AT_ONCE).collect())
    }

    async fn work_for(&self, owner: Identity, skipped: HashSet<LaterDue>) -> (Identity, ParkedItems) {
        let mut parked = ParkedItems::new();
        let mut round = self.cluster.jobs().round_of_part(Job::Scheduled, &owner);
        if let Err(code) = Box::pin(self.work_on_queues(&owner, &skipped, &mut parked)).await {
            round.fail(&code.name());
            tracing::debug!(code = code.name(), "cannot process a scheduled message or a reminder, will retry");
            sleep(CHECK_INTERVAL).await;
        }
        (owner, parked)
    }

    /// A failure ends only its own queue.
    async fn work_on_queues(
        &self,
        owner: &Identity,
        skipped: &HashSet<LaterDue>,
        parked: &mut ParkedItems,
    ) -> Result<(), ErrorCode> {
        let now_ms = work_clock()?.now_ms;
        let items = self.read_queued(owner, skipped, now_ms).await?;
        let at_once = if is_system(&owner.user) { LANES } else { 1 };
        let work: Vec<_> = queues(items).into_iter().map(|queue| self.work_on(queue, now_ms)).collect();
        let mut working = stream::iter(work).buffer_unordered(at_once);
        let mut result = Ok(());
        while let Some(done) = working.next().await {
            match done {
                Ok(waiting) => parked.extend(waiting),
                Err(code) => result = Err(code),
            }
        }
        result
    }

    /// Reads all of the owner's items, because the search sees only some of those that are due, and none that pauses.
    async fn read_queued(
        &self,
        owner: &Identity,
        skipped: &HashSet<LaterDue>,
        now_ms: u64,
    ) -> Result<Vec<QueuedLater>, ErrorCode> {
        let Identity { app, user } = owner;
        await_commits(&self.cluster, self.home(owner)).await?;
        let mut items = Vec::new();
        let mut after = None;
        loop {
            let page = {
                let home = self.cluster.view_here(self.home(owner)).ok_or(ErrorCode::Unavailable)?;
                query::later_items(&home, app, user, after, limits::LATER_PAGE).map_err(read_failure)?
            };
            for (id, stored) in page.items {
                after = Some(id);
                let due = LaterDue { due_ms: stored.due_ms, app: app.clone(), user: user.clone(), id };
                if is_queued(&stored, now_ms) && !skipped.contains(&due) {
                    items.push(self.queued(owner, due, &stored));
                }
            }
            if !page.more {
                return Ok(items);
            }
            tokio::task::yield_now().await;
        }
    }

    fn queued(&self, owner: &Identity, due: LaterDue, stored: &StoredLater) -> QueuedLater {
        let content = LaterContent::unseal(&self.texts, owner, due.id, stored);
        let place = content.as_ref().and_then(|content| content.place).unwrap_or(stored.version);
        let conversation = content.and_then(|content| match content.task {
            LaterTask::Message(message) => Some(message.to.conversation(&owner.user)),
            LaterTask::Reminder(_) => None,
        });
        QueuedLater { due, stage: stored.stage, place, conversation }
    }

    /// Returns the items that have to wait.
    async fn work_on(&self, queue: Vec<LaterDue>, now_ms: u64) -> Result<ParkedItems, ErrorCode> {
        let mut parked = ParkedItems::new();
        let mut recheck_ms = None;
        for due in queue {
            if recheck_ms.is_some() {
                parked.insert(due, ParkedItem { wait: None, api_key: None, recheck_ms });
            } else if due.due_ms > now_ms {
                recheck_ms = Some(due.due_ms);
            } else if let Some(waiting) = Box::pin(self.step(due.clone())).await? {
                parked.insert(due, waiting);
            }
        }
        Ok(parked)
    }

    async fn step(&self, due: LaterDue) -> Result<Option<ParkedItem>, ErrorCode> {
        let home = self.cluster.home_shard(&due.app, &due.user);
        let stored =
            read_fresh(&self.cluster, home, |view| query::later_item(view, &due.app, &due.user, due.id)).await?;
        // The owner may have changed it since it was found.
        let stored = stored.filter(|stored| stored.due_ms == due.due_ms).ok_or(ErrorCode::TooLate)?;
        await_commits(&self.cluster, ShardId::META).await?;
        let mut item = self.judge(due, stored).map_err(read_failure)?;
        // A restored conversation may have the message. It is asked now: retention may forget the id during the wait.
        if self.texts.is_erased(&item.owner.app, &item.owner.user)
            || item.restore.is_some() && self.was_sent(&item).await?
        {
            return self.remove(&item).await.map(|()| None);
        }
        if item.is_for_erased {
            if !self.remove_unless_held(&item).await? {
                self.advance(&mut item, LaterStage::Ended { error: Some(ErrorCode::UserErased) }).await?;
            }
            return Ok(None);
        }
        let wait = match item.verdict {
            WorkVerdict::Stop(error) => return Box::pin(self.stop(&mut item, error)).await.map(|_| None),
            WorkVerdict::Wait(wait) => wait,
            WorkVerdict::Run if item.due.due_ms > item.now_ms()? => DeferredWait::Clock,
            WorkVerdict::Run => return Box::pin(self.carry_out(&mut item)).await.map(|()| None),
        };
        let recheck_ms = Some(item.due.due_ms + 2 * limits::CLOCK_APART_MS).filter(|at_ms| *at_ms > unix_ms());
        Ok(Some(ParkedItem { wait: Some(wait), api_key: item.api_key(), recheck_ms }))
    }

    /// Fails if the message needs another attempt.
    async fn carry_out(&self, item: &mut JudgedItem) -> Result<(), ErrorCode> {
        let Some(stage) = working_stage(item.stored.stage, item.is_reminder(), item.now_ms()?) else {
            return self.remove(item).await;
        };
        let is_first_attempt = item.stored.stage == LaterStage::Waiting;
        self.advance(item, stage).await?;
        if let LaterStage::Sending { since_ms } = stage {
            let Err(error) = self.send(item).await else { return self.remove(item).await };
            let now_ms = item.now_ms()?;
            if is_tried_again(error, item.after_pause(since_ms), now_ms) {
                return Err(error);
            }
            let is_id_of_another = is_first_attempt && error == ErrorCode::IdConflict;
            if !is_id_of_another && self.was_sent(item).await? {
                return self.remove(item).await;
            }
            self.advance(item, LaterStage::Notifying { since_ms: now_ms, error: Some(error) }).await?;
        }
        let LaterStage::Notifying { since_ms, error } = item.stored.stage else { return Ok(()) };
        let notified = self.notify(item).await;
        match notified {
            Err(failure) if is_tried_again(failure, since_ms, item.now_ms()?) => Ok(()),
            // The review has the message now. It has not failed.
            _ if error == Some(ErrorCode::HeldForReview) => self.remove(item).await,
            // A user who cannot be told finds the item in the list.
            _ => self.advance(item, LaterStage::Ended { error }).await,
        }
    }

    /// Fails if the item has changed since it was read.
    pub(super) async fn advance(&self, item: &mut JudgedItem, stage: LaterStage) -> Result<(), ErrorCode> {
        let due_ms = due_again_ms(stage, item.now_ms()?);
        let command = LaterCommand::Advance { id: item.due.id, version: item.stored.version, stage, due_ms };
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

    pub(super) async fn remove(&self, item: &JudgedItem) -> Result<(), ErrorCode> {
        self.submit(&item.owner, LaterCommand::Remove { id: item.due.id, version: item.stored.version }).await
    }

    /// Sends the message the way a session does, so that filters, rights and rates apply.
    async fn send(&self, item: &JudgedItem) -> Result<(), ErrorCode> {
        let JudgedItem { owner, due, stored, content, .. } = item;
        let Some(LaterContent { task: LaterTask::Message(message), files, .. }) = content else {
            return Err(ErrorCode::Internal);
        };
        if unix_ms().saturating_sub(item.after_pause(stored.at_ms)) > limits::LATER_LATE_MS {
            return Err(ErrorCode::TooLate);
        }
        self.check_account(owner).await?;
        // This is checked only now, because the user may allow the device again.
        if let Some(WorkOrder { by: WorkCredential::Login { device, .. }, .. }) = item.order()
            && self.read_home(owner, |home| query::is_logged_out(home, &owner.app, &owner.user, device)).await?
        {
            return Err(ErrorCode::DeviceLoggedOut);
        }
        let conversation = message.to.conversation(&owner.user);
        let mut body = message.body.clone();
        self.files.restore_addresses(owner, &mut body, files);
        let body = chat::command::PlainBody::from(body).with_metadata(message.metadata.as_ref());
        let action = ConversationAction::send(due.id, body, message.relations());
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
    pub(super) async fn was_sent(&self, item: &JudgedItem) -> Result<bool, ErrorCode> {
        let Some(LaterContent { task: LaterTask::Message(message), .. }) = &item.content else { return Ok(false) };
        let Identity { app, user } = &item.owner;
        let conversation = message.to.conversation(user);
        let shard = self.cluster.conversation_shard(app, &conversation);
        read_fresh(&self.cluster, shard, |view| query::was_sent(view, app, &conversation, user, item.due.id)).await
    }

    /// Tells the owner in a message of the app itself, which every client shows and which wakes a phone. It mentions
    /// the owner, so that neither a mute nor quiet hours keep it back.
    async fn notify(&self, JudgedItem { owner, due, stored, .. }: &JudgedItem) -> Result<(), ErrorCode> {
        let Identity { app, user } = owner;
        if is_system(user) {
            return Ok(());
        }
        self.check_account(owner).await?;
        let consent = self.read_home(owner, |home| query::consent(home, app, user)).await?;
        let language = consent.agreed.and_then(|agreed| Language::of_tag(&agreed.language));
        let text = notice(stored.stage.error(), language == Some(Language::Chinese)).to_owned();
        let caller = Caller::service(app.clone());
        let conversation = ConversationId::private(caller.user.clone(), user.clone());
        let mentions = Mentions { users: vec![user.clone()], ..Mentions::default() };
        let relations = Box::new(Relations { mentions, ..Relations::default() });
        let action = ConversationAction::send(due.id, Body::Text { text }, Some(relations));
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
