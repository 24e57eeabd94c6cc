//! Runs the background jobs of a node, so that none fails or hangs unseen (ADR 188).
//!
//! A job works in rounds. A [`JobRound`] succeeds when it is dropped, unless it was told of a failure. Work on one of
//! several things at once, such as one erasure, is a round of a part, which fails and recovers by itself.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::ShardId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep, sleep_until};

use crate::outside::now_ms;
use crate::{Cluster, ShardView, Ticks};

/// Failures that end sooner are no trouble: a change of leader causes them.
const LASTING: Duration = Duration::from_secs(30);
const FAILING_PARTS: usize = 1_000;
/// A job may have overlooked something in a quiet shard, such as an app that this node did not know yet.
const QUIET_AT_MOST: Duration = Duration::from_secs(3_600);
const WATCH_INTERVAL: Duration = Duration::from_secs(5);
/// The longest period of jobs that share their wake-ups.
const FREQUENT: Duration = Duration::from_secs(1);
/// The period of jobs whose only reason to run is a change. It shows operators that they are alive.
pub const WITHOUT_CHANGE: Duration = Duration::from_secs(30);
/// Changes that follow each other more closely share a round.
const CHANGE_SPACING: Duration = Duration::from_millis(50);

macro_rules! jobs {
    ($($variant:ident = $name:literal, $hangs_after_min:literal;)*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Job { $($variant,)* }

        impl Job {
            pub const ALL: &[Self] = &[$(Self::$variant,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            fn hangs_after(self) -> Duration {
                Duration::from_secs(60 * match self { $(Self::$variant => $hangs_after_min,)* })
            }
        }
    };
}

impl Job {
    /// A failing part that was not tried again for this long has gone, or has moved to another node. For most jobs, this
    /// is less than the time for which the alert waits.
    fn forgets_part_after(self) -> Duration {
        match self {
            // These come back to each of their parts, however slowly.
            Self::FileSweep | Self::ReplicaComparison => Duration::MAX,
            Self::AwayMail | Self::Mail => Duration::from_secs(1_800),
            _ => Duration::from_secs(120),
        }
    }
}

// A row has the name that operators see, and the minutes after which a round counts as hanging.
jobs! {
    AddressIndex = "address_index", 360;
    AwayMail = "away_mail", 360;
    Broadcasts = "broadcasts", 5;
    CallTimeouts = "call_timeouts", 5;
    Certificate = "certificate", 5;
    Containment = "containment", 5;
    Erasures = "erasures", 60;
    Expiry = "expiry", 60;
    FeatureLevel = "feature_level", 5;
    FeedCleanup = "feed_cleanup", 60;
    FileSweep = "file_sweep", 360;
    Filters = "filters", 5;
    FormatUpgrade = "format_upgrade", 360;
    FullLists = "full_lists", 30;
    HistorySegments = "history_segments", 60;
    IdSpellings = "id_spellings", 360;
    Incidents = "incidents", 30;
    LegalHolds = "legal_holds", 360;
    LogCollection = "log_collection", 360;
    LogPurge = "log_purge", 30;
    Mail = "mail", 5;
    NoticeCopies = "notice_copies", 5;
    Outbox = "outbox", 5;
    Placement = "placement", 60;
    PrivacyClaims = "privacy_claims", 60;
    PrivacyRequests = "privacy_requests", 60;
    PushIndex = "push_index", 360;
    ReplicaComparison = "replica_comparison", 360;
    Replicas = "replicas", 60;
    ReviewNotices = "review_notices", 60;
    Retention = "retention", 360;
    RuleMutes = "rule_mutes", 5;
    Scheduled = "scheduled", 30;
    ScheduledChecks = "scheduled_checks", 60;
    UserKeys = "user_keys", 30;
    Webhooks = "webhooks", 30;
}

/// A job on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobStatus {
    pub name: String,
    /// Unix milliseconds. Zero if no round has succeeded since the node started.
    pub succeeded_ms: u64,
    /// Failed rounds in a row.
    pub failures: u64,
    /// Present if the job keeps failing, or if a round hangs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trouble: Option<String>,
}

struct JobFailure {
    first: Instant,
    last: Instant,
    count: u64,
    error: String,
}

#[derive(Default)]
struct JobState {
    succeeded_ms: u64,
    /// The beginnings of the running rounds, by their numbers. So the oldest comes first.
    running: BTreeMap<u64, Instant>,
    rounds: u64,
    /// By part.
    failing: BTreeMap<Option<u64>, JobFailure>,
    is_reported: bool,
}

impl JobState {
    fn end_round(&mut self, part: Option<u64>, error: Option<String>, now: Instant) {
        let Some(error) = error else {
            self.failing.remove(&part);
            if self.failing.is_empty() {
                self.succeeded_ms = now_ms();
            }
            return;
        };
        if let Some(failure) = self.failing.get_mut(&part) {
            *failure = JobFailure { first: failure.first, last: now, count: failure.count + 1, error };
        } else if self.failing.len() < FAILING_PARTS {
            self.failing.insert(part, JobFailure { first: now, last: now, count: 1, error });
        }
    }

    fn status(&mut self, job: Job, now: Instant) -> JobStatus {
        self.failing
            .retain(|part, failure| part.is_none() || now.duration_since(failure.last) < job.forgets_part_after());
        let oldest = self.failing.values().min_by_key(|failure| failure.first);
        let running = self.running.values().next().map_or(Duration::ZERO, |begun| now.duration_since(*begun));
        let trouble = match oldest.filter(|failure| failure.last.duration_since(failure.first) >= LASTING) {
            Some(JobFailure { count, error, .. }) => Some(format!("it has failed {count} times in a row: {error}")),
            None => (running >= job.hangs_after())
                .then(|| format!("its current run has not finished after {} minutes", running.as_secs() / 60)),
        };
        let failures = oldest.map_or(0, |failure| failure.count);
        JobStatus { name: job.name().to_owned(), succeeded_ms: self.succeeded_ms, failures, trouble }
    }
}

/// The jobs of a node. Clones share their state.
#[derive(Clone, Default)]
pub struct Jobs {
    states: Arc<Mutex<BTreeMap<Job, JobState>>>,
    /// For all frequent timers of the node.
    pub ticks: Ticks,
    changes: watch::Sender<()>,
}

impl Jobs {
    /// The first round begins at once. Frequent jobs then run together. Other rounds begin no sooner than `period` after
    /// the one before, so that long ones are spread out.
    pub fn every(&self, job: Job, period: Duration) -> JobTimer {
        if period <= FREQUENT {
            return JobTimer { jobs: self.clone(), job, clock: self.ticks.every(period), changes: None };
        }
        let mut clock = interval(period);
        clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
        JobTimer { jobs: self.clone(), job, clock, changes: None }
    }

    /// Like [`Self::every`], with a round after each of the [`Self::changes`], and one soon after a failure.
    pub fn on_change(&self, job: Job, period: Duration) -> JobTimer {
        JobTimer { changes: Some(self.changes()), ..self.every(job, period) }
    }

    /// Follows the metadata shard, this node's leaderships, and the entries of other shards that give jobs work.
    pub fn changes(&self) -> JobChanges {
        JobChanges { receiver: self.changes.subscribe(), not_before: Instant::now() }
    }

    /// Call it after the change has become visible.
    pub(crate) fn wake(&self) {
        self.changes.send_replace(());
    }

    fn is_failing(&self, job: Job) -> bool {
        self.states.lock().get(&job).is_some_and(|state| !state.failing.is_empty())
    }

    /// Begins a round of a job that waits for a signal, or sets its own pauses.
    pub fn round(&self, job: Job) -> JobRound {
        self.begin(job, None)
    }

    pub fn round_of_part(&self, job: Job, part: &impl Hash) -> JobRound {
        let mut hasher = DefaultHasher::new();
        part.hash(&mut hasher);
        self.begin(job, Some(hasher.finish()))
    }

    fn begin(&self, job: Job, part: Option<u64>) -> JobRound {
        let mut all = self.states.lock();
        let state = all.entry(job).or_default();
        state.rounds += 1;
        state.running.insert(state.rounds, Instant::now());
        JobRound { jobs: self.clone(), job, part, number: state.rounds, error: None }
    }

    /// Has every job, also one that has not run yet.
    pub fn status(&self) -> Vec<JobStatus> {
        let mut all = self.states.lock();
        Job::ALL.iter().map(|job| all.entry(*job).or_default().status(*job, Instant::now())).collect()
    }

    /// Logs once when a job gets into trouble, and once when it recovers. Runs as long as the node.
    pub async fn watch(self) {
        loop {
            sleep(WATCH_INTERVAL).await;
            for (task, trouble) in self.news(Instant::now()) {
                match trouble {
                    Some(why) => {
                        tracing::warn!(event = "job_stuck", task, why, "a background job is making no progress")
                    }
                    None => tracing::info!(event = "job_recovered", task, "a background job has recovered"),
                }
            }
        }
    }

    fn news(&self, now: Instant) -> Vec<(&'static str, Option<String>)> {
        let news = |(job, state): (&Job, &mut JobState)| {
            let trouble = state.status(*job, now).trouble;
            let was_reported = std::mem::replace(&mut state.is_reported, trouble.is_some());
            (was_reported != trouble.is_some()).then_some((job.name(), trouble))
        };
        self.states.lock().iter_mut().filter_map(news).collect()
    }
}

pub struct JobTimer {
    jobs: Jobs,
    job: Job,
    clock: Interval,
    changes: Option<JobChanges>,
}

impl JobTimer {
    /// Waits until the next round is due, and begins it. It can be cancelled.
    pub async fn next(&mut self) -> JobRound {
        match &mut self.changes {
            None => drop(self.clock.tick().await),
            Some(changes) => tokio::select! {
                biased;
                _ = self.clock.tick() => {}
                () = changes.next() => {}
                () = self.jobs.ticks.next(FREQUENT), if self.jobs.is_failing(self.job) => {}
            },
        }
        self.jobs.round(self.job)
    }
}

pub struct JobChanges {
    receiver: watch::Receiver<()>,
    not_before: Instant,
}

impl JobChanges {
    /// Waits for a change that no earlier call has returned. It can be cancelled.
    pub async fn next(&mut self) {
        sleep_until(self.not_before).await;
        if self.receiver.changed().await.is_err() {
            std::future::pending().await
        }
        self.not_before = Instant::now() + CHANGE_SPACING;
    }
}

#[must_use = "the round ends when it is dropped"]
pub struct JobRound {
    jobs: Jobs,
    job: Job,
    part: Option<u64>,
    number: u64,
    error: Option<String>,
}

impl JobRound {
    /// The round goes on, so that one failure holds up no other work. Operators see the first error.
    pub fn fail(&mut self, error: &dyn Display) {
        self.error.get_or_insert_with(|| error.to_string());
    }
}

impl Drop for JobRound {
    fn drop(&mut self) {
        let mut all = self.jobs.states.lock();
        let state = all.entry(self.job).or_default();
        state.running.remove(&self.number);
        state.end_round(self.part, self.error.take(), Instant::now());
    }
}

/// The shards in which a job has nothing to do until their log moves, or until a time.
#[derive(Default)]
pub struct QuietShards(BTreeMap<ShardId, QuietPosition>);

struct QuietPosition {
    applied: u64,
    until_ms: u64,
    since: Instant,
}

impl QuietShards {
    /// `applied` is the position of the local replica, if there is one.
    pub fn contains(&self, shard: ShardId, applied: Option<u64>, now_ms: u64) -> bool {
        self.0.get(&shard).is_some_and(|quiet| {
            Some(quiet.applied) == applied && now_ms < quiet.until_ms && quiet.since.elapsed() < QUIET_AT_MOST
        })
    }

    /// `applied` must have been read before the shard was.
    pub fn insert(&mut self, shard: ShardId, applied: Option<u64>, until_ms: u64) {
        self.0.extend(applied.map(|applied| (shard, QuietPosition { applied, until_ms, since: Instant::now() })));
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    /// Runs `read` unless the shard's log has not moved since it last succeeded.
    pub fn read_if_moved<E>(
        &mut self,
        cluster: &Cluster,
        shard: ShardId,
        read: impl FnOnce() -> Result<(), E>,
    ) -> Result<(), E> {
        let applied = cluster.applied(shard);
        if !self.contains(shard, applied, 0) {
            read()?;
            self.insert(shard, applied, u64::MAX);
        }
        Ok(())
    }

    /// The shards of users and conversations that this node leads, without the quiet ones.
    pub fn changed_led_shards(&self, cluster: &Cluster, now_ms: u64) -> Vec<ChangedShard> {
        let changed = |shard| {
            let applied = cluster.applied(shard);
            let is_changed = !self.contains(shard, applied, now_ms);
            Some(ChangedShard { shard, applied, view: is_changed.then(|| cluster.view(shard))?? })
        };
        cluster.led_shards().into_iter().filter_map(changed).collect()
    }
}

impl Cluster {
    /// The shards of users and conversations that this node leads.
    pub fn led_shards(&self) -> Vec<ShardId> {
        (1..=self.shards()).map(ShardId).filter(|shard| self.leader(*shard) == Some(self.node())).collect()
    }
}

pub struct ChangedShard {
    pub shard: ShardId,
    pub applied: Option<u64>,
    pub view: ShardView,
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;

    fn end(jobs: &Jobs, job: Job, part: Option<u64>, error: Option<&str>, at: Instant) {
        jobs.states.lock().entry(job).or_default().end_round(part, error.map(str::to_owned), at);
    }

    #[test]
    fn each_job_is_reported_once_when_it_keeps_failing_and_once_when_it_recovers() {
        for job in Job::ALL.iter().copied() {
            let jobs = Jobs::default();
            let start = Instant::now();
            let mut round = jobs.round(job);
            round.fail(&"no leader");
            drop(round);
            end(&jobs, job, None, Some("no leader"), start + LASTING / 2);
            assert_eq!(jobs.news(start + 2 * LASTING), [], "a change of leader takes less time");
            let now = start + 3 * LASTING;
            end(&jobs, job, None, Some("no disk"), now);
            assert_eq!(jobs.news(now), [(job.name(), Some("it has failed 3 times in a row: no disk".to_owned()))]);
            assert_eq!(jobs.news(now), []);
            drop(jobs.round(job));
            assert_eq!(jobs.news(now), [(job.name(), None)]);
            let succeeded = jobs.status().into_iter().filter(|status| status.succeeded_ms > 0);
            assert_eq!(succeeded.map(|status| status.name).collect::<Vec<_>>(), [job.name()]);
        }
    }

    #[tokio::test]
    async fn job_runs_after_a_change_or_a_failure_and_else_rests() {
        const DEADLINE: Duration = Duration::from_secs(180);
        let jobs = Jobs::default();
        let mut timer = jobs.on_change(Job::Filters, 2 * DEADLINE);
        let round = timer.next().await;
        jobs.wake();
        jobs.wake();
        drop(round);
        timeout(DEADLINE, timer.next()).await.expect("a change during a round is not missed").fail(&"no leader");
        drop(timeout(DEADLINE, timer.next()).await.expect("a failed round is repeated"));
        assert!(timeout(2 * CHANGE_SPACING, timer.next()).await.is_err(), "both changes have shared a round");
    }

    #[test]
    fn each_job_is_reported_when_a_round_hangs_while_others_end() {
        for job in Job::ALL.iter().copied() {
            let jobs = Jobs::default();
            let hanging = jobs.round_of_part(job, &1);
            let start = Instant::now();
            drop(jobs.round_of_part(job, &2));
            assert_eq!(jobs.news(start + job.hangs_after() / 2), []);
            assert!(
                matches!(&jobs.news(start + job.hangs_after())[..], [(_, Some(why))] if why.contains("not finished"))
            );
            drop(hanging);
            assert_eq!(jobs.news(start + job.hangs_after()), [(job.name(), None)]);
        }
    }

    #[test]
    fn a_failing_part_is_not_hidden_by_others_and_is_forgotten_when_it_has_gone() {
        let jobs = Jobs::default();
        let now = Instant::now() + LASTING;
        for at in [now - LASTING, now] {
            end(&jobs, Job::Erasures, Some(1), Some("refused"), at);
            end(&jobs, Job::Erasures, Some(2), None, at);
            end(&jobs, Job::Erasures, None, None, at);
        }
        assert!(matches!(jobs.news(now)[..], [(_, Some(_))]));
        assert_eq!(jobs.news(now + Job::Erasures.forgets_part_after()), [("erasures", None)]);
    }

    #[test]
    fn a_shard_is_quiet_until_its_log_moves_or_its_time_comes() {
        let mut quiet = QuietShards::default();
        quiet.insert(ShardId(1), Some(7), 100);
        quiet.insert(ShardId(2), None, 100);
        let asked = [(1, Some(7), 99), (1, Some(8), 99), (1, Some(7), 100), (2, None, 0)];
        let answers = asked.map(|(shard, applied, now_ms)| quiet.contains(ShardId(shard), applied, now_ms));
        assert_eq!(answers, [true, false, false, false]);
    }
}
