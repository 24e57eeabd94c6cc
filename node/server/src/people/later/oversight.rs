//! Judges items, and ends them before their time: for staff, and after a revocation or an erasure.

use std::collections::HashMap;
use std::time::Duration;

use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::hold::Holdable;
use chat::ids::{KeyId, NodeId, ShardId};
use chat::later::LaterStage;
use chat::state::record::{LaterDue, NodeVault, RestorePause, StoredLater};
use chat::state::{containment, query};
use cluster::ShardView;
use cluster::jobs::Job;
use futures_util::future::join_all;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::fresh_read::{await_commits, read_failure};
use node_control::deferred::{DeferredItem, DeferredKind, DeferredList, DeferredSelection, DeferredWait};
use storage::StorageError;
use tokio::time::{Instant, sleep};

use super::{LaterContent, LaterService, LaterTask};
use crate::people::deferred::{WorkOrder, WorkSearch, WorkVerdict, judge_credential, restore_of, work_clock};

/// Items that are read, and stopped, at once.
const ITEMS_AT_ONCE: usize = 64;
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

/// An item, and what is to happen with it.
pub(super) struct JudgedItem {
    pub(super) owner: Identity,
    pub(super) due: LaterDue,
    pub(super) stored: StoredLater,
    pub(super) content: Option<LaterContent>,
    pub(super) verdict: WorkVerdict,
    /// The last restore, if the item was overdue then.
    pub(super) restore: Option<RestorePause>,
    pub(super) is_for_erased: bool,
}

impl JudgedItem {
    pub(super) fn order(&self) -> Option<&WorkOrder> {
        self.content.as_ref()?.order.as_ref()
    }

    pub(super) fn api_key(&self) -> Option<KeyId> {
        self.order()?.api_key().cloned()
    }

    pub(super) fn is_reminder(&self) -> bool {
        matches!(self.content, Some(LaterContent { task: LaterTask::Reminder(_), .. }))
    }

    pub(super) fn now_ms(&self) -> Result<u64, ErrorCode> {
        Ok(work_clock()?.time_for(self.order()))
    }

    /// Moves a time to the end of the pause after a restore, so that the pause uses up no time limit.
    pub(super) fn after_pause(&self, time_ms: u64) -> u64 {
        time_ms.max(self.restore.and_then(|pause| pause.resumed_ms).unwrap_or(0))
    }

    fn waits_for(&self) -> Option<DeferredWait> {
        let clock = work_clock().ok().filter(|clock| self.due.due_ms <= clock.now_ms)?;
        self.verdict.wait().or((self.due.due_ms > clock.time_for(self.order())).then_some(DeferredWait::Clock))
    }

    fn is_open(&self) -> bool {
        matches!(self.stored.stage, LaterStage::Waiting | LaterStage::Sending { .. })
    }

    /// None if nothing will come of the item.
    fn for_staff(&self) -> Option<DeferredItem> {
        let is_stopped = self.is_for_erased || matches!(self.verdict, WorkVerdict::Stop(_));
        (self.is_open() && self.content.is_some() && !is_stopped).then(|| DeferredItem {
            kind: if self.is_reminder() { DeferredKind::Reminder } else { DeferredKind::Message },
            app: self.owner.app.clone(),
            id: self.due.id.0,
            at_ms: self.stored.at_ms,
            api_key: self.api_key(),
            waits_for: self.waits_for(),
        })
    }
}

/// Everything that can end items before their time. They are read again only after it has changed.
#[derive(Default, PartialEq)]
struct SweepCauses {
    containments: u64,
    api_keys: Vec<Bytes>,
    vaults: Vec<(NodeId, NodeVault)>,
}

impl LaterService {
    pub(super) fn meta(&self) -> Result<ShardView, StorageError> {
        self.cluster.view(ShardId::META).ok_or(StorageError::Elsewhere { shard: ShardId::META })
    }

    pub(super) fn judge(&self, due: LaterDue, stored: StoredLater) -> Result<JudgedItem, StorageError> {
        let owner = Identity { app: due.app.clone(), user: due.user.clone() };
        let content = LaterContent::unseal(&self.texts, &owner, due.id, &stored);
        let is_for_erased = content.as_ref().is_some_and(|content| content.is_for_erased(&self.texts, &owner));
        let mut item =
            JudgedItem { owner, due, stored, content, verdict: WorkVerdict::Run, restore: None, is_for_erased };
        if item.is_open() {
            let meta = self.meta()?;
            item.restore = restore_of(&meta, item.stored.at_ms, item.order())?;
            // A reminder reaches only its owner, so it does no harm whoever has set it.
            let order = item.order().filter(|_| !item.is_reminder());
            item.verdict = judge_credential(&meta, &self.containments, &item.owner, order)?.after(item.restore);
        }
        Ok(item)
    }

    /// The shard's next items that are due by `until_ms`. Moves `after` on, and returns none at the end.
    async fn next_items(
        &self,
        shard: ShardId,
        after: &mut Option<LaterDue>,
        until_ms: u64,
    ) -> Result<Option<Vec<JudgedItem>>, ErrorCode> {
        tokio::task::yield_now().await;
        let read = |view: &ShardView| {
            let mut dues = query::later_due_after(view, after.as_ref(), ITEMS_AT_ONCE)?;
            dues.retain(|due| due.due_ms <= until_ms);
            let stored: Vec<_> = dues.iter().map(|due| query::later_item(view, &due.app, &due.user, due.id)).collect();
            Ok::<_, StorageError>((dues, stored))
        };
        let found = Box::pin(self.cluster.reading(shard, read)).await;
        let (dues, stored) = found.ok_or(ErrorCode::Internal)?.map_err(read_failure)?;
        let Some(last) = dues.last() else { return Ok(None) };
        *after = Some(last.clone());
        let mut items = Vec::new();
        for (due, stored) in dues.into_iter().zip(stored) {
            if let Some(stored) = stored.map_err(read_failure)? {
                items.push(self.judge(due, stored).map_err(read_failure)?);
            }
        }
        Ok(Some(items))
    }

    /// Adds the items that staff ask about to `list`.
    pub(crate) async fn search(&self, search: &WorkSearch, list: &mut DeferredList) -> Result<(), ErrorCode> {
        let until_ms = if search.all_of.contains(&DeferredSelection::Waiting) { unix_ms() } else { u64::MAX };
        for shard in (1..=self.cluster.shards()).map(ShardId) {
            await_commits(&self.cluster, shard).await?;
            let mut after = None;
            while let Some(items) = self.next_items(shard, &mut after, until_ms).await? {
                for shown in items.iter().filter(|item| item.stored.from_backend).filter_map(JudgedItem::for_staff) {
                    list.of_unknown_keys += u64::from(search.may_miss(&shown));
                }
                for found in join_all(items.into_iter().map(|item| Box::pin(self.search_item(search, item)))).await {
                    if let Some(shown) = found? {
                        list.add(shown);
                    }
                }
            }
        }
        Ok(())
    }

    async fn search_item(&self, search: &WorkSearch, mut item: JudgedItem) -> Result<Option<DeferredItem>, ErrorCode> {
        let shown = item.for_staff().filter(|shown| search.finds(shown, &item.owner.user));
        if shown.is_none() || !search.stops {
            return Ok(shown);
        }
        match Box::pin(self.stop(&mut item, ErrorCode::Forbidden)).await {
            Ok(true) => Ok(shown),
            Ok(false) | Err(ErrorCode::TooLate) => Ok(None),
            Err(code) => Err(code),
        }
    }

    /// Lets the item fail, so that its owner keeps the text. Returns false if it was sent before.
    pub(super) async fn stop(&self, item: &mut JudgedItem, error: ErrorCode) -> Result<bool, ErrorCode> {
        if self.was_sent(item).await? {
            return self.remove(item).await.map(|()| false);
        }
        let error = Some(error);
        // A stolen key must not reach users through the notices either.
        let stage = match item.stored.from_backend || item.is_reminder() {
            true => LaterStage::Ended { error },
            false => LaterStage::Notifying { since_ms: item.now_ms()?, error },
        };
        self.advance(item, stage).await.map(|()| true)
    }

    /// Removes a message to an erased user. Returns false if a legal hold keeps it.
    pub(super) async fn remove_unless_held(&self, item: &JudgedItem) -> Result<bool, ErrorCode> {
        let holds = self.meta().and_then(|meta| containment::legal_holds(&meta)).map_err(read_failure)?;
        let Identity { app, user } = &item.owner;
        let conversation = item.content.as_ref().map(|content| match &content.task {
            LaterTask::Message(message) => message.to.conversation(user),
            LaterTask::Reminder(reminder) => reminder.conversation.clone(),
        });
        if holds.covering(app, Holdable::Content { author: user, conversation: conversation.as_ref() }).is_some() {
            return Ok(false);
        }
        self.remove(item).await.map(|()| true)
    }

    /// Runs on every node until the node stops. The check at an item's time is not enough: that may be in two years,
    /// when the containment has long ended.
    pub(crate) async fn run_sweeps(self) {
        let mut causes = SweepCauses::default();
        let mut read_at = None;
        let mut is_swept: HashMap<ShardId, bool> = HashMap::new();
        loop {
            let started = Instant::now();
            let mut round = self.cluster.jobs().round(Job::ScheduledChecks);
            let version = Some((self.cluster.applied(ShardId::META), self.containments.version()));
            if version != read_at
                && let Ok(current) = self.sweep_causes()
            {
                if current != causes {
                    is_swept.clear();
                }
                causes = current;
                read_at = version;
            }
            for shard in (1..=self.cluster.shards()).map(ShardId) {
                let is_done = is_swept.entry(shard).or_default();
                let leads = self.cluster.leader(shard) == Some(self.cluster.node());
                *is_done = leads
                    && (*is_done
                        || Box::pin(self.sweep(shard)).await.inspect_err(|code| round.fail(&code.name())).is_ok());
            }
            drop(round);
            // Causes change all the time during an attack, and chat comes first.
            sleep((started.elapsed() * 10).clamp(SWEEP_INTERVAL, SWEEP_INTERVAL * 60)).await;
        }
    }

    fn sweep_causes(&self) -> Result<SweepCauses, StorageError> {
        let meta = self.meta()?;
        let containments = self.containments.version();
        Ok(SweepCauses { containments, api_keys: query::api_key_marks(&meta)?, vaults: query::vaults(&meta)? })
    }

    async fn sweep(&self, shard: ShardId) -> Result<(), ErrorCode> {
        await_commits(&self.cluster, shard).await?;
        let mut after = None;
        while let Some(items) = self.next_items(shard, &mut after, u64::MAX).await? {
            for swept in join_all(items.into_iter().map(|item| Box::pin(self.sweep_item(item)))).await {
                swept?;
            }
        }
        Ok(())
    }

    async fn sweep_item(&self, item: JudgedItem) -> Result<(), ErrorCode> {
        let is_stopped = matches!(item.verdict, WorkVerdict::Stop(_)) && item.stored.stage == LaterStage::Waiting;
        if !is_stopped && !item.is_for_erased {
            return Ok(());
        }
        // To a replica that is behind, a new key looks like a revoked one.
        await_commits(&self.cluster, ShardId::META).await?;
        let mut item = self.judge(item.due, item.stored).map_err(read_failure)?;
        match item.verdict {
            _ if item.is_for_erased => self.remove_unless_held(&item).await.map(drop),
            WorkVerdict::Stop(error) => Box::pin(self.stop(&mut item, error)).await.map(drop),
            WorkVerdict::Run | WorkVerdict::Wait(_) => Ok(()),
        }
    }
}
