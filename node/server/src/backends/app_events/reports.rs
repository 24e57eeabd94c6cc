//! The heads of apps' feeds in shards without a replica on this node. While backends poll this node for an app's
//! events, the leaders of these shards report the heads: immediately after a change, and all of them at intervals. So a
//! poll does not query every shard.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, NodeId, ShardId};
use chat::state::query;
use cluster::{CallError, Cluster};
use node_base::started_cluster::StartedCluster;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::bell::{EventListener, EventNotifier};
use super::cursor::EventCursor;
use crate::peers::Topic;

/// Interval at which full reports are requested.
const REQUEST_EVERY: Duration = Duration::from_secs(3);
/// Time for which a node reports after a request, and for which its reports are used.
const REPORT_VALID_FOR: Duration = Duration::from_secs(10);
/// Reports are requested until no backend has polled for this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum time that a backend's first request waits for reports.
const FIRST_REPORT_TIMEOUT: Duration = Duration::from_millis(100);
/// Minimum time between two reports to a node.
const REPORT_PAUSE: Duration = Duration::from_millis(20);
/// Interval at which the cursor of a waiting backend is compared with the reports, and at which shards without reports
/// are read.
const COMPARE_EVERY: Duration = Duration::from_secs(1);
/// Minimum time between two reads for a backend.
const READ_PAUSE: Duration = Duration::from_millis(20);

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FeedMessage {
    /// Requests reports of the app's feed in all shards that the receiver leads.
    Watch {
        app: AppId,
    },
    Heads {
        app: AppId,
        heads: Vec<ReportedHead>,
    },
}

/// The head of a feed in one shard.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReportedHead {
    shard: ShardId,
    /// The index of a log entry at which the shard has this head.
    index: u64,
    /// The feed is complete from this item on.
    complete_from: u64,
    next: u64,
}

pub(super) struct FeedReports {
    cluster: StartedCluster,
    /// Feeds of the apps whose backends poll this node.
    watched: Mutex<HashMap<AppId, WatchedFeed>>,
    /// Reports that this node sends to others. The value is notified when the other node renews its request.
    report_tasks: Mutex<HashMap<(NodeId, AppId), Arc<Notify>>>,
}

struct WatchedFeed {
    heads: HashMap<ShardId, (ReportedHead, Instant)>,
    since: Instant,
    /// The time of the last request by a backend.
    last_request: Instant,
    /// Waiting backends have clones of this.
    waiting: Arc<()>,
}

/// Waits for events of an app on behalf of a backend.
pub(crate) struct FeedWatch {
    notifier: EventNotifier,
    cluster: Cluster,
    app: AppId,
    listener: EventListener,
    /// The start of the reports. `None` if this node has a replica of every shard.
    watched: Option<(Instant, Arc<()>)>,
    last_read: Instant,
    /// The time at which the cursor was last compared with the reports.
    last_compared: Instant,
}

impl ReportedHead {
    fn has_news(&self, next: u64) -> bool {
        next < self.next || next < self.complete_from
    }
}

impl FeedReports {
    pub(super) fn new(cluster: StartedCluster) -> Self {
        Self { cluster, watched: Mutex::default(), report_tasks: Mutex::default() }
    }

    fn heads(&self, app: &AppId) -> HashMap<ShardId, ReportedHead> {
        let watched = self.watched.lock();
        let all = watched.get(app).into_iter().flat_map(|feed| &feed.heads);
        all.filter(|(_, (_, at))| at.elapsed() < REPORT_VALID_FOR).map(|(shard, (head, _))| (*shard, *head)).collect()
    }

    /// Requests reports at intervals, until no backend polls for the app's events any more.
    async fn request_reports(&self, cluster: &Cluster, app: &AppId) {
        loop {
            let peers = cluster.status().peers.into_iter().filter(|peer| peer.connected);
            for peer in peers {
                // Ignore errors: the request is repeated.
                let _ = cluster.send_message(peer.node, Topic::Feeds.encode(&FeedMessage::Watch { app: app.clone() }));
            }
            sleep(REQUEST_EVERY).await;
            let mut watched = self.watched.lock();
            let Some(feed) = watched.get_mut(app) else { return };
            if Arc::strong_count(&feed.waiting) > 1 {
                feed.last_request = Instant::now();
            } else if feed.last_request.elapsed() > IDLE_TIMEOUT {
                watched.remove(app);
                return;
            }
        }
    }

    /// Adds reported heads. Returns the shards with new events.
    fn add_heads(&self, app: &AppId, heads: Vec<ReportedHead>) -> Vec<ShardId> {
        let mut watched = self.watched.lock();
        let Some(feed) = watched.get_mut(app) else { return Vec::new() };
        let now = Instant::now();
        let is_new = |head: &ReportedHead| {
            let before = feed.heads.get(&head.shard).map(|(before, _)| *before);
            // A former leader may still send reports.
            if before.is_some_and(|before| before.index > head.index) {
                return false;
            }
            feed.heads.insert(head.shard, (*head, now));
            before.is_none_or(|before| (before.complete_from, before.next) != (head.complete_from, head.next))
        };
        heads.into_iter().filter(is_new).map(|head| head.shard).collect()
    }
}

impl EventNotifier {
    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: FeedMessage) {
        match message {
            FeedMessage::Heads { app, heads } => self.notify(&app, &self.reports.add_heads(&app, heads)),
            FeedMessage::Watch { app } => self.report_to(from, app),
        }
    }

    fn report_to(&self, node: NodeId, app: AppId) {
        let Some((cluster, runtime)) = self.reports.cluster.with_runtime().cloned() else { return };
        let key = (node, app);
        let renewed = Arc::<Notify>::default();
        let mut report_tasks = self.reports.report_tasks.lock();
        if let Some(again) = report_tasks.get(&key) {
            return again.notify_one();
        }
        report_tasks.insert(key.clone(), renewed.clone());
        let notifier = self.clone();
        runtime.spawn(async move {
            notifier.report(&cluster, &key, &renewed).await;
            notifier.reports.report_tasks.lock().remove(&key);
        });
    }

    async fn report(&self, cluster: &Cluster, (node, app): &(NodeId, AppId), renewed: &Notify) {
        let listener = self.listen(app);
        let all = || (1..=cluster.shards()).map(ShardId).collect::<BTreeSet<_>>();
        let mut shards = all();
        let mut deadline = Instant::now() + REPORT_VALID_FOR;
        loop {
            let heads = led_heads(cluster, app, &shards).await;
            if !heads.is_empty() {
                let report = FeedMessage::Heads { app: app.clone(), heads };
                let sent = cluster.send_message(*node, Topic::Feeds.encode(&report));
                sleep(REPORT_PAUSE).await;
                match sent {
                    Ok(()) => {}
                    // The queue to the node will have room soon.
                    Err(CallError::Overloaded) => continue,
                    Err(CallError::Unreachable | CallError::NoAnswer) => return,
                }
            }
            shards.clear();
            tokio::select! {
                () = listener.wait() => {}
                () = renewed.notified() => (shards, deadline) = (all(), Instant::now() + REPORT_VALID_FOR),
                () = sleep_until(deadline) => return,
            }
            shards.extend(listener.take_shards());
        }
    }

    /// Starts to watch the app's feed for a backend.
    pub(crate) fn watch(&self, cluster: &Cluster, app: &AppId) -> FeedWatch {
        let watched = if cluster.holds_all() { None } else { self.watch_feed(cluster, app) };
        let listener = self.listen(app);
        let now = Instant::now();
        let notifier = self.clone();
        let cluster = cluster.clone();
        let app = app.clone();
        FeedWatch { notifier, cluster, app, listener, watched, last_read: now, last_compared: now }
    }

    fn watch_feed(&self, cluster: &Cluster, app: &AppId) -> Option<(Instant, Arc<()>)> {
        let (_, runtime) = self.reports.cluster.with_runtime()?;
        let now = Instant::now();
        let mut watched = self.reports.watched.lock();
        let feed = watched.entry(app.clone()).or_insert_with(|| {
            let reports = self.reports.clone();
            let cluster = cluster.clone();
            let app = app.clone();
            runtime.spawn(async move { reports.request_reports(&cluster, &app).await });
            WatchedFeed { heads: HashMap::new(), since: now, last_request: now, waiting: Arc::default() }
        });
        feed.last_request = now;
        Some((feed.since, feed.waiting.clone()))
    }
}

/// Returns the heads in those of the shards that this node leads.
async fn led_heads(cluster: &Cluster, app: &AppId, shards: &BTreeSet<ShardId>) -> Vec<ReportedHead> {
    let own = Some(cluster.node());
    let led: Vec<ShardId> = shards.iter().copied().filter(|shard| cluster.leader(*shard) == own).collect();
    if led.is_empty() {
        return Vec::new();
    }
    let app = app.clone();
    let head = move |cluster: &Cluster, shard: ShardId| {
        // Read the index first: the view then includes at least this entry.
        let index = cluster.applied(shard)?;
        let head = query::feed_head(&cluster.view(shard)?, &app).ok()?.unwrap_or_default();
        Some(ReportedHead { shard, index, complete_from: head.oldest.max(head.since), next: head.next })
    };
    let read = move |cluster: &Cluster| led.iter().filter_map(|shard| head(cluster, *shard)).collect();
    cluster.reading_all(read).await.unwrap_or_default()
}

impl FeedWatch {
    /// Returns the shards without a replica here that have events after the cursor, or no recent report.
    fn shards_to_read(&self, cursor: &EventCursor) -> BTreeSet<ShardId> {
        let heads = self.notifier.reports.heads(&self.app);
        let shards = (1..).map(ShardId).zip(&cursor.shards).filter(|(shard, _)| !self.cluster.holds(*shard));
        let unread = shards.filter(|(shard, at)| heads.get(shard).is_none_or(|head| head.has_news(at.next)));
        unread.map(|(shard, _)| shard).collect()
    }

    /// True if every shard has a replica here or a recent report.
    fn is_complete(&self) -> bool {
        let heads = self.notifier.reports.heads(&self.app);
        let mut shards = (1..=self.cluster.shards()).map(ShardId);
        shards.all(|shard| heads.contains_key(&shard) || self.cluster.holds(shard))
    }

    /// Returns the shards that may have events after the cursor.
    pub(crate) async fn first_shards(&mut self, cursor: &EventCursor) -> BTreeSet<ShardId> {
        if let Some((since, _)) = self.watched {
            let reported = async {
                while !self.is_complete() {
                    self.listener.wait().await;
                    self.listener.take_shards();
                }
            };
            // Shards without a report by then are read.
            let _ = timeout_at(since + FIRST_REPORT_TIMEOUT, reported).await;
        }
        self.last_read = Instant::now();
        // The caller reads all of these shards now.
        self.listener.take_shards();
        let held = (1..=self.cluster.shards()).map(ShardId).filter(|shard| self.cluster.holds(*shard));
        held.chain(self.shards_to_read(cursor)).collect()
    }

    /// Waits until there may be new events after the cursor. Returns their shards.
    pub(crate) async fn next_shards(&mut self, cursor: &EventCursor) -> BTreeSet<ShardId> {
        let unread = loop {
            let is_rung = timeout_at(self.last_compared + COMPARE_EVERY, self.listener.wait()).await.is_ok();
            let mut unread = BTreeSet::new();
            if self.last_compared.elapsed() >= COMPARE_EVERY {
                self.last_compared = Instant::now();
                unread = self.shards_to_read(cursor);
            }
            if is_rung || !unread.is_empty() {
                break unread;
            }
        };
        sleep_until(self.last_read + READ_PAUSE).await;
        self.last_read = Instant::now();
        self.listener.take_shards().into_iter().chain(unread).collect()
    }

    /// Waits until reads of these shards include everything that was reported of them.
    pub(crate) async fn catch_up(&self, shards: &BTreeSet<ShardId>) {
        let heads = self.notifier.reports.heads(&self.app);
        for head in shards.iter().filter_map(|shard| heads.get(shard)) {
            // After a timeout the shard is read again later.
            let _ = self.cluster.wait_applied(head.shard, head.index).await;
        }
    }
}
