//! Delivers events to one consumer, from the shards that this node leads.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::command::{Command, Outcome};
use chat::errors::ErrorCode;
use chat::feed::{FeedCommand, FeedItem, FeedPosition};
use chat::ids::{AppId, KeyId, ShardId};
use chat::state::query;
use cluster::{Cluster, ShardView};
use futures_util::StreamExt;
use futures_util::future::{BoxFuture, join_all};
use futures_util::stream::FuturesUnordered;
use node_base::clock::unix_ms;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::follow;
use super::plan::{Job, JobFailure, JobResult, Plan};
use crate::backends::app_events::EventNotifier;

/// Interval at which the shards' leaders are checked and positions are stored.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The same while no log moves and nothing is being delivered. It only repeats reads that have failed.
const IDLE_INTERVAL: Duration = Duration::from_secs(30);
/// The shortest pause between two reads of new events.
const MIN_PAUSE: Duration = Duration::from_millis(5);

/// Processes the events of a consumer.
pub(crate) trait EventSink {
    /// Processes events of one conversation in order, and returns where it stopped.
    fn deliver(&self, item: &FeedItem) -> impl Future<Output = JobResult>;

    /// Until then, some delivered events are only in the sink's memory. Their position is stored afterwards, so that
    /// they are delivered again if the node stops before.
    fn settled_at(&self) -> Option<Instant> {
        None
    }

    /// True while the consumer is to receive events. Called often.
    fn is_active(&self) -> bool;
}

/// The reason why a consumer receives nothing more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FollowEnd {
    Inactive,
    /// The receiver no longer exists.
    Gone,
    /// An event has failed for longer than the limit.
    Failing,
}

/// The result of storing a position.
struct SaveResult {
    shard: ShardId,
    position: FeedPosition,
    is_moved: bool,
    is_saved: bool,
}

pub(crate) struct Consumer {
    cluster: Cluster,
    event_notifier: EventNotifier,
    app: AppId,
    id: KeyId,
    plan: Plan,
    saving: BTreeSet<ShardId>,
    /// For each shard, the log index at which its position was checked and it had no further event.
    read_to: BTreeMap<ShardId, Option<u64>>,
}

impl Consumer {
    pub(crate) fn new(cluster: Cluster, event_notifier: EventNotifier, app: AppId, id: KeyId) -> Self {
        Self {
            cluster,
            event_notifier,
            app,
            id,
            plan: Plan::default(),
            saving: BTreeSet::new(),
            read_to: BTreeMap::new(),
        }
    }

    pub(crate) async fn run(mut self, sink: &impl EventSink) -> FollowEnd {
        if let Err(error) = follow(&self.cluster, &self.app, &self.id).await {
            tracing::debug!(app = %self.app, follower = %self.id, %error, "cannot register the consumer, will retry");
            return FollowEnd::Inactive;
        }
        let listener = self.event_notifier.listen(&self.app);
        let mut jobs = FuturesUnordered::new();
        let mut saves = FuturesUnordered::new();
        let mut clock = self.cluster.jobs().ticks.every(CHECK_INTERVAL);
        let mut changed_shards = BTreeSet::new();
        let mut shards = self.event_notifier.watch_shards();
        let mut was_check = false;
        let end = loop {
            changed_shards = self.read_events(changed_shards);
            // Checked before the new events are delivered.
            if !sink.is_active() {
                break FollowEnd::Inactive;
            }
            while let Some(job) = self.plan.start_job(unix_ms()) {
                jobs.push(async {
                    let end = sink.deliver(&job.item).await;
                    (job, end)
                });
            }
            let now_ms = unix_ms();
            let pause = self.plan.next_start_ms().map(|at_ms| Duration::from_millis(at_ms.saturating_sub(now_ms)));
            let has_work = !(jobs.is_empty() && saves.is_empty() && changed_shards.is_empty() && pause.is_none());
            let is_idle = std::mem::take(&mut was_check) && !has_work;
            let next_check = async {
                if is_idle {
                    drop(timeout(IDLE_INTERVAL, shards.changed()).await);
                }
                clock.tick().await
            };
            tokio::select! {
                Some((job, end)) = jobs.next() => {
                    if let Some(end) = self.finish_job(&job, &end) {
                        break end;
                    }
                }
                Some(result) = saves.next() => self.finish_save(result),
                () = sleep(pause.unwrap_or(CHECK_INTERVAL).max(MIN_PAUSE)), if pause.is_some() => {}
                () = async { listener.wait().await; sleep(MIN_PAUSE).await } => changed_shards.extend(listener.take_shards()),
                _ = next_check => {
                    was_check = true;
                    changed_shards = (1..=self.cluster.shards()).map(ShardId).filter(|it| !self.is_quiet(*it)).collect();
                    self.update_shards(&changed_shards);
                    saves.extend(self.save_positions(sink.settled_at()));
                }
            }
        };
        // The next run, here or on another node, continues from these positions.
        join_all(self.save_positions(None)).await;
        end
    }

    /// True if this node follows the shard, and its log has not moved since the last check.
    fn is_quiet(&self, shard: ShardId) -> bool {
        self.cluster.leader(shard) == Some(self.cluster.node())
            && self.plan.moves(shard).is_some()
            && self.read_to.get(&shard) == Some(&self.cluster.applied(shard))
    }

    /// Starts and stops shards when leaders or positions have changed.
    fn update_shards(&mut self, shards: &BTreeSet<ShardId>) {
        let cluster = &self.cluster;
        for shard in shards.iter().copied() {
            self.read_to.insert(shard, cluster.applied(shard));
            let leads = cluster.leader(shard) == Some(cluster.node());
            let position = leads.then(|| self.local_view(shard)).flatten();
            let position = position.and_then(|view| query::consumer(&view, &self.app, &self.id).ok().flatten());
            match position {
                Some(position) if self.plan.moves(shard).is_none_or(|moves| moves < position.moves) => {
                    self.plan.start_shard(shard, position);
                }
                Some(_) => {}
                None => self.plan.stop_shard(shard),
            }
        }
    }

    /// Returns a view of this node's own replica, which never waits for other nodes.
    fn local_view(&self, shard: ShardId) -> Option<ShardView> {
        self.cluster.view(shard).filter(|view| !view.is_elsewhere())
    }

    /// Reads new events of these shards. Returns the shards that had some, as they may have more.
    fn read_events(&mut self, shards: BTreeSet<ShardId>) -> BTreeSet<ShardId> {
        let mut with_more = BTreeSet::new();
        for shard in shards {
            // Unless the feed is read to its end, the next check looks again.
            let checked_at = self.read_to.remove(&shard);
            let Some((from, limit)) = self.plan.next_read(shard) else { continue };
            let Some(view) = self.local_view(shard) else { continue };
            match query::feed(&view, &self.app, from, limit) {
                Ok(items) if items.is_empty() => self.read_to.extend(checked_at.map(|index| (shard, index))),
                Ok(items) => {
                    with_more.insert(shard);
                    self.plan.add_events(shard, items, unix_ms());
                }
                Err(error) => tracing::debug!(%shard, %error, "cannot read events for a consumer, will retry"),
            }
        }
        with_more
    }

    /// Records the result of a job. Returns the reason if the consumer is to end.
    fn finish_job(&mut self, job: &Job, end: &JobResult) -> Option<FollowEnd> {
        let now_ms = unix_ms();
        self.plan.finish_job(job, end, now_ms);
        let failure = end.failure.as_ref()?;
        let app = &self.app;
        let consumer = &self.id;
        let why = &failure.reason;
        tracing::info!(event = "event_not_taken", %app, follower = %consumer, why, "delivery failed, will retry");
        match failure {
            JobFailure { is_gone: true, .. } => Some(FollowEnd::Gone),
            _ if self.plan.has_expired(now_ms) => Some(FollowEnd::Failing),
            _ => None,
        }
    }

    /// Stores the positions that have changed.
    fn save_positions(&mut self, not_before: Option<Instant>) -> Vec<BoxFuture<'static, SaveResult>> {
        let cluster = self.cluster.clone();
        let mut saves: Vec<BoxFuture<'static, SaveResult>> = Vec::new();
        for shard in (1..=cluster.shards()).map(ShardId) {
            let Some(position) = self.plan.unsaved_position(shard).filter(|_| !self.saving.contains(&shard)) else {
                continue;
            };
            self.saving.insert(shard);
            let command = FeedCommand::Move { consumer: self.id.clone(), position: position.clone() };
            let cluster = cluster.clone();
            let command = Command::Feed { app: self.app.clone(), command };
            saves.push(Box::pin(async move {
                if let Some(time) = not_before {
                    sleep_until(time).await;
                }
                let outcome = cluster.propose(shard, command).await.map(|proposed| proposed.outcome);
                let is_moved = matches!(outcome, Ok(Outcome::Rejected(ErrorCode::IdConflict)));
                let is_saved = matches!(outcome, Ok(Outcome::Applied { .. }));
                SaveResult { shard, position, is_moved, is_saved }
            }));
        }
        saves
    }

    fn finish_save(&mut self, result: SaveResult) {
        self.saving.remove(&result.shard);
        if result.is_moved {
            // The next check reads the new position, which an operator has set.
            self.plan.reset_failures();
            self.plan.stop_shard(result.shard);
        } else if result.is_saved {
            self.plan.mark_saved(result.shard, result.position);
        }
    }
}
