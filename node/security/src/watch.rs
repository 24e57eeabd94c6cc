//! Detection on a node. Rules evaluate every record in clear, before it is sealed. Signals without a record go to
//! [`Detector::observe`], which is cheap and never blocks, and are evaluated a moment later. Alerts are in the incident
//! log, and [`super::response`] handles them.

pub mod gate;
pub mod node_health;
mod recent;
pub mod signals;

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use chat::ids::AppId;
use chat::limits;
use cluster::ShardLeader;
use cluster::process_clock::{judges, unix_ms};
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use self::recent::RecentCounts;
use super::Hook;
use super::detect::{
    Alert, DetectionDelta, Flag, Flags, Kind, Mute, RuleEngine, RuleStats, Ruleset, Signal, SignalFacts,
};
use super::network::Networks;
use super::record::{LoginResult, SecurityEvent, SecurityRecord};
use super::texts::NotableMessage;
use crate::addresses::Proxies;
use crate::identity::{Identity, SignedToken};

/// The key of the hashes by which passwords are compared without being kept. It lives in memory only. The coordinator
/// distributes it, so that all nodes have the same.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TagKey([u8; 32]);

impl TagKey {
    /// None if the system has no randomness. Then there are no such hashes.
    pub fn random() -> Option<Self> {
        let mut key = [0; 32];
        getrandom::fill(&mut key).ok()?;
        Some(Self(key))
    }
}

impl std::fmt::Debug for TagKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TagKey")
    }
}

/// Rules whose trial status differs from the table.
pub type Trials = BTreeMap<String, bool>;

/// The statistics of each rule.
type RuleStatistics = Vec<(Arc<str>, RuleStats)>;

struct DetectorInner {
    rules: Arc<Ruleset>,
    proxies: Proxies,
    networks: Arc<Networks>,
    engine: Mutex<RuleEngine>,
    /// The coordinator's term and its engine, which evaluates the counts of all nodes. None while another node
    /// coordinates.
    cluster_engine: Mutex<Option<(u64, RuleEngine)>>,
    /// Counts for the coordinator.
    recent_counts: Mutex<RecentCounts>,
    /// The trials and mutes of the cluster, besides those of the table.
    trials: RwLock<Trials>,
    mutes: RwLock<Vec<Mute>>,
    key: RwLock<Option<TagKey>>,
    /// Signals that are not evaluated yet.
    waiting_signals: Mutex<Vec<Signal>>,
    /// Alerts from records that are not handled yet.
    alerts: Mutex<VecDeque<Alert>>,
    wakeup: Notify,
    /// Signals that were dropped because too many were waiting.
    lost_signals: AtomicU64,
    /// The clock was unreliable at the last check.
    clock_in_doubt: AtomicBool,
}

/// Detection on a node. Clones share its state.
#[derive(Clone)]
pub struct Detector(Arc<DetectorInner>);

impl Detector {
    pub fn new(rules: Arc<Ruleset>, networks: Arc<Networks>, proxies: Proxies) -> Self {
        let engine = Mutex::new(RuleEngine::new(rules.clone()));
        Self(Arc::new(DetectorInner {
            rules,
            proxies,
            networks,
            engine,
            cluster_engine: Mutex::default(),
            recent_counts: Mutex::default(),
            trials: RwLock::default(),
            mutes: RwLock::default(),
            key: RwLock::new(TagKey::random()),
            waiting_signals: Mutex::default(),
            alerts: Mutex::default(),
            wakeup: Notify::new(),
            lost_signals: AtomicU64::new(0),
            clock_in_doubt: AtomicBool::new(false),
        }))
    }

    pub fn rules(&self) -> &Arc<Ruleset> {
        &self.0.rules
    }

    /// Evaluates every record before it is sealed.
    pub fn hook(&self) -> Hook {
        let detector = self.clone();
        Box::new(move |record: &SecurityRecord| {
            let mut events = Vec::new();
            if let SecurityEvent::Login { visit, result, .. } = &record.event {
                let accepted = *result == LoginResult::Accepted;
                detector.0.proxies.observe_login(visit.ip, (&visit.app, &visit.user), accepted);
            }
            if !judges() {
                return events;
            }
            let bait = signals::of_honeytoken(record, &detector.0.rules);
            for (visit, signal) in [signals::of_record(record), signals::of_token(record), bait].into_iter().flatten() {
                let alerts = detector.0.engine.lock().observe(&detector.with_network(signal));
                events.extend(
                    alerts.iter().map(|alert| SecurityEvent::Alert { visit: visit.clone(), alert: alert.into() }),
                );
                detector.queue_alerts(alerts);
            }
            events
        })
    }

    /// Queues a signal without a record. Never blocks: if too many are waiting, it is counted and dropped.
    pub fn observe(&self, signal: Signal) {
        // Signals of a node about itself go on. Otherwise its signed logs would seem silent.
        if !judges() && (signal.facts.ip.is_some() || signal.facts.subject.is_some()) {
            return;
        }
        let mut waiting = self.0.waiting_signals.lock();
        if waiting.len() >= limits::DETECT_WAITING {
            self.0.lost_signals.fetch_add(1, Ordering::Relaxed);
            return;
        }
        waiting.push(signal);
        let first = waiting.len() == 1;
        drop(waiting);
        if first {
            self.0.wakeup.notify_one();
        }
    }

    /// A keyed hash of a secret, to recognize it later. None without a key.
    pub fn tag(&self, secret: &str) -> Option<Box<str>> {
        let TagKey(key) = (*self.0.key.read())?;
        let hash = blake3::keyed_hash(&key, secret.as_bytes());
        Some(hash.to_hex()[..24].into())
    }

    /// The tag of a token, if only one device may use it.
    pub fn token_tag(&self, app: &AppId, token: &SignedToken) -> Option<Box<str>> {
        self.tag(&format!("token {app} {}", token.id.as_ref()?))
    }

    /// Queues that a member of staff has opened a user's account, or has changed a way into it.
    pub fn observe_staff(&self, staff: &str, Identity { app, user }: &Identity, is_takeover: bool) {
        let is_watched = self.0.rules.is_watched(app.as_str(), user.as_str());
        let facts = SignalFacts {
            app: Some(app.as_str().into()),
            subject: Some(user.as_str().into()),
            staff: Some(staff.into()),
            reason: is_takeover.then(|| "takeover".into()),
            flags: if is_watched { Flags::default().with(Flag::Watched) } else { Flags::default() },
            ..SignalFacts::default()
        };
        self.observe(Signal::new(unix_ms(), Kind::StaffRead, facts));
    }

    /// Queues a notable message.
    pub fn observe_message(&self, identity: &Identity, ip: IpAddr, message: NotableMessage, flags: Flags) {
        let tag = message.letters.as_ref().and_then(|letters| self.tag(&format!("text {letters}")));
        self.observe(signals::of_message(identity, ip, &message, tag, flags));
    }

    pub fn key(&self) -> Option<TagKey> {
        *self.0.key.read()
    }

    pub fn set_key(&self, key: TagKey) {
        *self.0.key.write() = Some(key);
    }

    /// Returns once there are signals or alerts to handle.
    pub(super) async fn wait_for_work(&self) {
        self.0.wakeup.notified().await;
    }

    fn queue_alerts(&self, alerts: Vec<Alert>) {
        if alerts.is_empty() {
            return;
        }
        let mut queued = self.0.alerts.lock();
        queued.extend(alerts);
        // Keep the newest ones. All of them are in the incident log.
        let excess = queued.len().saturating_sub(limits::ALERTS_WAITING);
        queued.drain(..excess);
        drop(queued);
        self.0.wakeup.notify_one();
    }

    /// Alerts from records since the last call.
    pub(super) fn take_alerts(&self) -> Vec<Alert> {
        self.0.alerts.lock().drain(..).collect()
    }

    /// Evaluates the signals since the last call.
    pub(super) fn evaluate(&self) -> Vec<Alert> {
        let waiting = std::mem::take(&mut *self.0.waiting_signals.lock());
        let waiting: Vec<Signal> = waiting.into_iter().map(|signal| self.with_network(signal)).collect();
        let mut engine = self.0.engine.lock();
        waiting.iter().flat_map(|signal| engine.observe(signal)).collect()
    }

    /// Adds the network of the signal's address, and its kind. Removes an address that stands for many clients: it says
    /// nothing about a user.
    fn with_network(&self, mut signal: Signal) -> Signal {
        let SignalFacts { ip, asn, asn_kind, .. } = &mut signal.facts;
        *ip = ip.and_then(|ip| self.0.proxies.unless_shared(ip));
        *asn = asn.or_else(|| self.0.networks.asn(*ip.as_ref()?));
        *asn_kind = asn_kind.or_else(|| self.0.rules.kind_of((*asn)?));
        signal
    }

    /// The city and country of an address, as far as the operator's databases have them: `Munich, DE`.
    pub fn place(&self, ip: IpAddr) -> Option<String> {
        let network = self.0.networks.lookup(self.0.proxies.unless_proxy(ip)?)?;
        let known: Vec<String> = [network.city, network.country].into_iter().filter(|part| !part.is_empty()).collect();
        (!known.is_empty()).then(|| known.join(", "))
    }

    /// Evaluates the rules that follow from another node's alert.
    pub(super) fn on_alert(&self, alert: &Alert) -> Vec<Alert> {
        self.0.engine.lock().on_alert(alert)
    }

    /// Keeps the counts since the last call for the coordinator. Returns alerts about silence.
    pub(super) fn tick(&self, now_ms: u64) -> Vec<Alert> {
        self.check_clock(!judges());
        let mut engine = self.0.engine.lock();
        self.0.recent_counts.lock().add(now_ms, engine.take_delta());
        engine.tick(now_ms)
    }

    /// Recent counts that the coordinator does not have. None if it has all.
    pub(super) fn unsent_delta(&self, coordinator: ShardLeader) -> Option<DetectionDelta> {
        self.0.recent_counts.lock().unsent(coordinator)
    }

    /// The coordinator has all counts of this node until now.
    pub(super) fn mark_sent(&self, coordinator: ShardLeader) {
        self.0.recent_counts.lock().mark_sent(coordinator);
    }

    /// Drops all counts when the clock becomes unreliable, and when it is right again: they belong to another time.
    fn check_clock(&self, in_doubt: bool) {
        if self.0.clock_in_doubt.swap(in_doubt, Ordering::Relaxed) == in_doubt {
            return;
        }
        let mut engine = RuleEngine::new(self.0.rules.clone());
        engine.set_trials(self.trials());
        engine.set_mutes(self.mutes());
        *self.0.engine.lock() = engine;
        *self.0.recent_counts.lock() = RecentCounts::default();
        // The next tick creates it again if this node still coordinates.
        *self.0.cluster_engine.lock() = None;
    }

    /// Sets the term in which this node coordinates. None if it does not.
    pub(super) fn set_coordinator_term(&self, term: Option<u64>) {
        let mut cluster = self.0.cluster_engine.lock();
        if term == cluster.as_ref().map(|(term, _)| *term) {
            return;
        }
        *cluster = term.map(|term| (term, RuleEngine::correlator(self.0.rules.clone())));
        if let Some((_, engine)) = &mut *cluster {
            engine.set_trials(self.0.trials.read().clone());
            engine.set_mutes(self.0.mutes.read().iter().cloned());
        }
    }

    pub(super) fn mutes(&self) -> Vec<Mute> {
        self.0.mutes.read().clone()
    }

    /// Sets the mutes of the cluster.
    pub(super) fn set_mutes(&self, mutes: Vec<Mute>) {
        self.0.engine.lock().set_mutes(mutes.iter().cloned());
        if let Some((_, engine)) = &mut *self.0.cluster_engine.lock() {
            engine.set_mutes(mutes.iter().cloned());
        }
        *self.0.mutes.write() = mutes;
    }

    /// On the coordinator: evaluates the counts of all nodes together.
    pub(super) fn correlate(
        &self,
        deltas: &[DetectionDelta],
        now_ms: u64,
        is_member: impl Fn(u64) -> bool,
    ) -> Vec<Alert> {
        let mut cluster = self.0.cluster_engine.lock();
        let Some((_, engine)) = &mut *cluster else { return Vec::new() };
        let (mut alerts, merged) = engine.merge(deltas);
        if merged.is_err() {
            tracing::debug!("a node has another rule table: its counts are ignored");
        }
        alerts.extend(engine.tick_for_members(now_ms, is_member));
        alerts
    }

    pub(super) fn trials(&self) -> Trials {
        self.0.trials.read().clone()
    }

    /// Sets the trials of the cluster.
    pub(super) fn set_trials(&self, trials: Trials) {
        self.0.engine.lock().set_trials(trials.clone());
        if let Some((_, engine)) = &mut *self.0.cluster_engine.lock() {
            engine.set_trials(trials.clone());
        }
        *self.0.trials.write() = trials;
    }

    /// Staff has confirmed or refuted an alert of the rule.
    pub(super) fn record_verdict(&self, rule: &str, right: bool) {
        self.0.engine.lock().record_verdict(rule, right);
    }

    /// The statistics of each rule on this node, and those of the whole cluster if this node coordinates.
    pub(super) fn stats(&self) -> (RuleStatistics, Option<RuleStatistics>) {
        let own = self.0.engine.lock().stats();
        (own, self.0.cluster_engine.lock().as_ref().map(|(_, engine)| engine.stats()))
    }

    /// Signals that were not evaluated because there were too many.
    pub fn lost_signals(&self) -> u64 {
        self.0.lost_signals.load(Ordering::Relaxed) + self.0.engine.lock().lost_signals()
    }
}

#[cfg(test)]
mod tests;
