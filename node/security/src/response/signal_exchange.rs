//! Exchanges the data of detection between nodes. Every second each node sends its counts to the coordinator. The
//! coordinator evaluates them when they arrive, and sends its alerts to all nodes. Counts that cannot be sent follow a
//! second later, and a new coordinator gets those of the last minute again. Nothing blocks. Every alert becomes an
//! incident, or part of one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use chat::incident::{Alarm, IncidentCommand};
use chat::limits;
use cluster::process_clock::unix_ms;
use cluster::{Cluster, ProposeError, ShardLeader};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use storage::audit::BlindIndex;
use tokio::sync::{Notify, mpsc};

use super::attacks::OpenAttacks;
use super::coordinator::incident_command;
use super::keyed_id;
use super::muting::Mutes;
use super::words::{IncidentSealer, IncidentText};
use crate::SecurityLog;
use crate::detect::alert::AlertStanding;
use crate::detect::{Alert, DetectionDelta, Flag, Kind, Ruleset};
use crate::watch::signals::of_node;
use crate::watch::{Detector, TagKey};

/// The interval between two deltas of a node.
const TICK: Duration = Duration::from_secs(1);
/// After a delta, the coordinator waits this long for those of other nodes.
const GATHER_DELAY: Duration = Duration::from_millis(100);
/// The interval between two checks that the audit logs are still signed. A node without signatures for two minutes is
/// an incident.
const LOG_CHECK_INTERVAL: Duration = Duration::from_secs(30);
/// The time limit for an alert to become an incident.
const RAISE_TIMEOUT: Duration = Duration::from_secs(600);
/// The lifetime of the key for the hashes of passwords.
const KEY_LIFETIME: Duration = Duration::from_secs(24 * 3_600);

/// Messages between nodes about detection. The order of variants is the format between nodes: add new ones at the end.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum DetectionMessage {
    /// To the coordinator.
    Counted { delta: DetectionDelta },
    /// From the coordinator.
    Found { alerts: Vec<Alert>, key: Option<TagKey> },
    /// To the coordinator: an incident has changed.
    Look,
}

/// Encodes a message for other nodes. None if it is too large.
pub type EncodeDetection = fn(DetectionMessage) -> Option<Bytes>;

/// The queue for messages from other nodes. Messages are dropped if it is full.
#[derive(Clone)]
pub struct DetectionSender(mpsc::Sender<(NodeId, DetectionMessage)>);

impl DetectionSender {
    pub fn receive(&self, from: NodeId, message: DetectionMessage) {
        if self.0.try_send((from, message)).is_err() {
            tracing::debug!(from, "queue full: message about detection dropped");
        }
    }
}

/// The other end of a [`DetectionSender`].
pub struct DetectionReceiver(mpsc::Receiver<(NodeId, DetectionMessage)>);

/// The queue between the service that receives peer messages and the exchange.
pub fn channel() -> (DetectionSender, DetectionReceiver) {
    let (sender, receiver) = mpsc::channel(limits::WATCH_NOTES);
    (DetectionSender(sender), DetectionReceiver(receiver))
}

/// Asks a user "Was it you?" about what a rule has found.
pub trait AskUser: Send + Sync + 'static {
    /// Does not block. The same alert may come from several nodes.
    fn ask(&self, alert: Alert);
}

pub(super) struct SignalExchange {
    pub(super) cluster: Cluster,
    pub(super) detector: Detector,
    pub(super) security: SecurityLog,
    pub(super) messages: DetectionReceiver,
    /// Alerts that become incidents.
    pub(super) alerts: mpsc::Sender<Alert>,
    pub(super) ask_user: Arc<dyn AskUser>,
    pub(super) changed: Arc<Notify>,
    pub(super) encode: EncodeDetection,
}

/// Deltas that the coordinator has not evaluated yet.
#[derive(Default)]
struct ReceivedDeltas {
    deltas: Vec<DetectionDelta>,
    /// The time by which they must be evaluated.
    due: Option<tokio::time::Instant>,
    /// The time since which nodes have their present key.
    key_since: Option<Instant>,
}

impl SignalExchange {
    /// Runs until the node stops.
    pub(super) async fn run(mut self) {
        let mut clock = self.cluster.jobs().ticks.every(TICK);
        let mut log_check = tokio::time::interval(LOG_CHECK_INTERVAL);
        let mut received = ReceivedDeltas::default();
        let mut signed = self.security.signed();
        loop {
            let due = received.due;
            tokio::select! {
                _ = clock.tick() => self.tick(&mut received),
                () = sleep_until(due) => self.coordinate(&mut received, false),
                () = self.detector.wait_for_work() => self.evaluate(),
                Some((from, message)) = self.messages.0.recv() => self.on_message(from, message, &mut received),
                _ = log_check.tick() => {
                    if signed.has_changed().unwrap_or(false) {
                        signed.mark_unchanged();
                        self.detector.observe(of_node(Kind::LogCheckpoint, self.cluster.node(), None, None));
                    }
                }
            }
        }
    }

    /// Evaluates the signals of this node.
    fn evaluate(&self) {
        // These alerts are from records, and are recorded already.
        self.detector.take_alerts().into_iter().for_each(|alert| self.raise(alert));
        self.record_alerts(self.detector.evaluate());
    }

    fn record_alerts(&self, alerts: Vec<Alert>) {
        for alert in alerts {
            self.security.record_alert(&alert);
            self.raise(alert);
        }
    }

    /// Opens an incident, or asks the user whether it was the user.
    fn raise(&self, alert: Alert) {
        if alert.standing != AlertStanding::Active {
            return;
        }
        let asks = self.detector.rules().rule(&alert.rule).is_some_and(|rule| rule.asks);
        if asks && !alert.facts.flags.has(Flag::Drill) {
            self.ask_user.ask(alert);
        } else if self.alerts.try_send(alert).is_err() {
            tracing::warn!(
                event = "alarm_dropped",
                "too many alerts: this one is in the incident log, but raises no incident"
            );
        }
    }

    fn tick(&self, received: &mut ReceivedDeltas) {
        self.record_alerts(self.detector.tick(unix_ms()));
        // Without a coordinator, all counts are kept for the next one.
        let Some(coordinator) = self.cluster.meta_leader() else { return };
        if coordinator.node == self.cluster.node() {
            received.deltas.extend(self.detector.unsent_delta(coordinator));
            self.detector.mark_sent(coordinator);
            return self.coordinate(received, true);
        }
        self.detector.set_coordinator_term(None);
        *received = ReceivedDeltas::default();
        send_delta(&self.cluster, &self.detector, coordinator, self.encode);
    }

    /// Evaluates the deltas and sends the alerts to all nodes. With `each_second` the message is sent in any case,
    /// because it also has the key.
    fn coordinate(&self, received: &mut ReceivedDeltas, each_second: bool) {
        received.due = None;
        // Other nodes may know that this node coordinates before its own tick does.
        let leadership = self.cluster.meta_leader().filter(|coordinator| coordinator.node == self.cluster.node());
        self.detector.set_coordinator_term(leadership.map(|own| own.term));
        if leadership.is_none() {
            return;
        }
        // A removed node cannot announce its stop, because it has no connections any more.
        let is_member = |node: NodeId| self.cluster.reached().iter().any(|(member, _)| *member == node);
        let alerts = self.detector.correlate(&std::mem::take(&mut received.deltas), unix_ms(), is_member);
        if alerts.is_empty() && !each_second {
            return;
        }
        if received.key_since.is_some_and(|since| since.elapsed() >= KEY_LIFETIME)
            && let Some(key) = TagKey::random()
        {
            self.detector.set_key(key);
            received.key_since = None;
        }
        received.key_since.get_or_insert_with(Instant::now);
        let message = DetectionMessage::Found { alerts: alerts.clone(), key: self.detector.key() };
        let others =
            self.cluster.reached().into_iter().filter(|(node, reached)| *reached && *node != self.cluster.node());
        send(&self.cluster, others.map(|(node, _)| node), message, self.encode);
        for alert in &alerts {
            self.record_alerts(self.detector.on_alert(alert));
        }
        self.record_alerts(alerts);
    }

    fn on_message(&self, from: NodeId, message: DetectionMessage, received: &mut ReceivedDeltas) {
        match message {
            DetectionMessage::Counted { delta } => {
                if received.deltas.len() < limits::WATCH_NOTES {
                    received.deltas.push(delta);
                }
                received.due.get_or_insert_with(|| tokio::time::Instant::now() + GATHER_DELAY);
            }
            DetectionMessage::Found { alerts, key } if self.cluster.leader(ShardId::META) == Some(from) => {
                key.into_iter().for_each(|key| self.detector.set_key(key));
                for alert in &alerts {
                    self.record_alerts(self.detector.on_alert(alert));
                }
            }
            // From a node that does not coordinate any more, as far as this node knows.
            DetectionMessage::Found { .. } => {}
            DetectionMessage::Look => self.changed.notify_one(),
        }
    }
}

/// Returns at that time; without one, never.
async fn sleep_until(due: Option<tokio::time::Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due).await,
        None => std::future::pending().await,
    }
}

/// Sends the counts that the coordinator does not have. If that fails, they follow with the next tick.
fn send_delta(cluster: &Cluster, detector: &Detector, coordinator: ShardLeader, encode: EncodeDetection) {
    let Some(delta) = detector.unsent_delta(coordinator) else { return };
    if send(cluster, [coordinator.node], DetectionMessage::Counted { delta }, encode) {
        detector.mark_sent(coordinator);
    }
}

/// Sends a message without waiting. Returns false if a node is not connected: then the message may be sent again.
fn send(
    cluster: &Cluster,
    nodes: impl IntoIterator<Item = NodeId>,
    message: DetectionMessage,
    encode: EncodeDetection,
) -> bool {
    let Some(frame) = encode(message) else {
        tracing::warn!(event = "watch_note_too_large", "message about detection dropped: too large");
        return true;
    };
    let mut reached = true;
    for node in nodes {
        if cluster.send_message(node, frame.clone()).is_err() {
            tracing::debug!(node, "message about detection not sent");
            reached = false;
        }
    }
    reached
}

/// Announces a planned stop, so that the silence of this node's logs is no incident.
pub fn announce_stop(cluster: &Cluster, detector: &Detector, encode: EncodeDetection) {
    detector.observe(of_node(Kind::LogGoodbye, cluster.node(), None, None));
    detector.evaluate();
    detector.tick(unix_ms());
    if let Some(coordinator) = cluster.meta_leader().filter(|coordinator| coordinator.node != cluster.node()) {
        send_delta(cluster, detector, coordinator, encode);
    }
}

/// Raises incidents for alerts.
pub(super) struct IncidentRaiser {
    pub(super) cluster: Cluster,
    pub(super) rules: Arc<Ruleset>,
    pub(super) mutes: Mutes,
    pub(super) sealer: IncidentSealer,
    pub(super) index: BlindIndex,
    pub(super) alerts: mpsc::Receiver<Alert>,
    pub(super) changed: Arc<Notify>,
    pub(super) encode: EncodeDetection,
}

impl IncidentRaiser {
    /// Runs until the node stops.
    pub(super) async fn run(mut self) {
        // A closed node records its alerts, and they wait in the queue.
        self.cluster.opened().await;
        let mut batch = Vec::new();
        let mut attacks = OpenAttacks::default();
        while self.alerts.recv_many(&mut batch, limits::INCIDENT_PROPOSALS).await > 0 {
            if !self.read_attacks(&mut attacks) {
                attacks = OpenAttacks::default();
            }
            // The engines follow a new mute within a second. Until then they may suspect whom staff has just freed.
            let mutes = self.mutes.all().unwrap_or_default();
            batch.retain(|alert| !self.rules.is_muted(alert, &mutes));
            // Several alerts about the same thing are one alarm. The last one has the most data.
            let alerts: BTreeMap<String, Alert> = batch.drain(..).map(|alert| (alert.correlation(), alert)).collect();
            let alarms: Vec<Alarm> = alerts.into_values().map(|alert| self.to_alarm(alert, &mut attacks)).collect();
            let raised = join_all(alarms.into_iter().map(|alarm| self.raise(alarm))).await;
            if raised.contains(&true) {
                self.notify_coordinator();
            }
        }
    }

    /// Reads the open incidents. Returns false if they are unknown: then each alert is an incident of its own, as far as
    /// the log does not know a similar one.
    fn read_attacks(&self, attacks: &mut OpenAttacks) -> bool {
        let Some(meta) = self.cluster.view(ShardId::META) else { return false };
        let read = attacks.update(&meta, &self.sealer);
        if let Err(error) = &read {
            tracing::warn!(%error, "cannot read the open incidents: an alert may open a duplicate");
        }
        read.is_ok()
    }

    fn to_alarm(&self, alert: Alert, attacks: &mut OpenAttacks) -> Alarm {
        let drill = alert.facts.flags.has(Flag::Drill);
        // Rules may group by facts that drills do not rename. Even then a drill must not join a real incident.
        let own = || keyed_id(&self.index, if drill { "drill" } else { "incident" }, &alert.correlation());
        let affected = if alert.reaches_users() { alert.subjects().len() as u64 } else { 0 };
        let placed = if drill { None } else { attacks.place(&self.index, &alert, unix_ms()) };
        let (correlation, subjects) = placed.unwrap_or_else(|| (own(), affected));
        Alarm {
            correlation,
            rule: alert.rule.clone(),
            category: alert.category,
            level: alert.level,
            at_ms: alert.at_ms,
            subjects,
            drill,
            detail: self.sealer.seal(&IncidentText::Alert(Box::new(alert))),
        }
    }

    /// Retries while the cluster accepts no writes, which may be due to an attack.
    async fn raise(&self, alarm: Alarm) -> bool {
        let since = Instant::now();
        loop {
            let raise = IncidentCommand::Raise { alarm: alarm.clone() };
            let error = match self.cluster.submit(ShardId::META, incident_command(raise)).await {
                Ok(_) => return true,
                Err(error) => error,
            };
            let is_permanent = matches!(error, ProposeError::Storage);
            if is_permanent || since.elapsed() >= RAISE_TIMEOUT {
                let rule = alarm.rule;
                tracing::warn!(event = "alarm_not_raised", rule, %error, "cannot raise an incident: the alert is only in this node's incident log");
                return false;
            }
            tokio::time::sleep(TICK).await;
        }
    }

    /// Notifies the coordinator.
    fn notify_coordinator(&self) {
        match self.cluster.leader(ShardId::META) {
            Some(node) if node == self.cluster.node() => self.changed.notify_one(),
            Some(node) => {
                // Without the message, the coordinator checks within a second.
                send(&self.cluster, [node], DetectionMessage::Look, self.encode);
            }
            None => {}
        }
    }
}
