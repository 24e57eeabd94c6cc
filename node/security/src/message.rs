//! The messages of the security actor, and what happens if its mailbox is full:
//!
//! | message | from | answer | mailbox full |
//! |---|---|---|---|
//! | [`RecordDurably`] | session | once the record is durable | [`NotRecorded`]: the login is refused |
//! | [`RecordDurably`] | admin listener | once the record is durable | [`NotRecorded`]: nothing is changed |
//! | [`RecordEvent`] | session, the node | none | counted; a signed gap record follows. Queued if the node stops |
//! | [`Flush`] | tests | once all is durable | the caller waits |
//! | [`Close`] | the node, before it stops | once all is durable and signed | the caller waits |
//! | [`RecordGap`] | [`SecurityLog`] | none | dropped: the next message has the same effect |
//! | [`ReceivedAuditMessage`] | other nodes | a message | dropped: sent again a second later |
//! | [`Tail`] | admin API | the newest records | the caller waits |
//! | [`ObserveSecurity`] | admin API, tests | [`SecurityState`] | the caller waits |

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use actix::prelude::SendError;
use actix::{Addr, Message};
use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, UserId};
use chat::limits;
use chat::wire::Device;
use cluster::process_clock::unix_ms;
use parking_lot::Mutex;
use serde::Serialize;
use storage::audit::{BlindIndex, LogName};
use tokio::sync::{RwLock, oneshot, watch};
use uuid::Uuid;

use super::detect::Alert;
use super::envelope::{Index, Indexed, log_of};
use super::off::is_off;
use super::record::{
    Administration, AdministrationResult, Counters, DeviceRecord, EndReason, LoggedRecord, LoginResult, Method,
    SecurityEvent, Tls, Visit, bounded,
};
use super::syslog::LogSizes;
use super::usage::{OperationRecord, UsageWindow};
use super::watch::signals::visit_of;
use super::witness::AuditMessage;
use super::{SecurityActor, agent};
use crate::backend_reads::BackendReads;
use crate::consented::{ConsentSource, Consented};
use crate::identity::{AuthError, Identity};

/// The record is not durable. The operation that it describes must not happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotRecorded {
    #[error("too many security records are waiting to be written")]
    Overloaded,
    #[error("the security log cannot be written")]
    Failed,
}

/// A client's connection, with data from the client. It is escaped when it is recorded.
#[derive(Debug, Clone)]
pub struct Visitor {
    pub ip: IpAddr,
    pub port: u16,
    pub user_agent: String,
    /// None without TLS.
    pub tls: Option<Tls>,
    /// The origin of the page, if the client is a browser.
    pub page: Option<String>,
    /// Known once the login frame was read.
    pub device: Option<Device>,
    /// Known once it was looked up.
    pub new_device: Option<bool>,
    /// A keyed hash of the password or token that was used. Only for rules, never stored.
    pub tag: Option<Box<str>>,
}

impl Visitor {
    /// Stands for the client where the node acts by itself.
    pub fn of_node() -> Self {
        Self {
            ip: Ipv4Addr::LOCALHOST.into(),
            port: 0,
            user_agent: String::new(),
            tls: None,
            page: None,
            device: None,
            new_device: None,
            tag: None,
        }
    }
}

/// The result of a login.
#[derive(Debug)]
pub enum LoginOutcome<'a> {
    /// `consented` saves a read if the caller has read the user's consent during this login.
    Accepted { identity: &'a Identity, session: &'a str, consented: Option<Consented> },
    /// A guest was accepted. The record has neither a user nor a device.
    Guest { app: &'a AppId, session: &'a str },
    /// `claimed` is the user that the credentials name, if any. The client does not get `reason`.
    Refused { claimed: Option<&'a Identity>, code: ErrorCode, reason: String },
}

impl<'a> LoginOutcome<'a> {
    pub fn refused(claimed: Option<&'a Identity>, error: AuthError) -> Self {
        Self::Refused { claimed, code: error.code(), reason: error.to_string() }
    }
}

/// Records an event, and answers once it is durable. Only then does the client get its answer, or is a change made.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct RecordDurably {
    pub(super) time_ms: u64,
    pub(super) event: SecurityEvent,
    /// Blind indexes of users whose data was read.
    pub(super) about: Vec<Index>,
    pub(super) durable: oneshot::Sender<Result<(), NotRecorded>>,
}

/// Answered once all earlier records are durable.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct Flush {
    pub(super) durable: oneshot::Sender<Result<(), NotRecorded>>,
}

/// The node stops. No records may follow.
#[derive(Debug, Message)]
#[rtype(result = "Result<(), NotRecorded>")]
pub struct Close;

/// Records an event without an answer.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct RecordEvent {
    pub(super) time_ms: u64,
    pub(super) event: SecurityEvent,
    pub(super) about: Vec<Index>,
}

/// A message about audit logs from another node.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct ReceivedAuditMessage {
    pub(super) from: NodeId,
    pub(super) message: AuditMessage,
}

/// Writes the gap records of events that found the mailbox full.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub struct RecordGap;

/// The newest `limit` records, oldest first; at most [`limits::SECURITY_TAIL`].
#[derive(Debug, Message)]
#[rtype(result = "Vec<LoggedRecord>")]
pub struct Tail {
    pub limit: usize,
}

#[derive(Debug, Message)]
#[rtype(result = "SecurityState")]
pub struct ObserveSecurity;

/// The actor's state, for the admin API, the console and tests.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct SecurityState {
    /// Sequence of the last record written, durable or not.
    pub last_sequence: Option<u64>,
    /// Records not yet durable.
    pub waiting: usize,
    pub records: u64,
    pub syncs: u64,
    /// Events that found the mailbox full. Gap records count them.
    pub missed: u64,
    /// Device fields that were dropped because they are not in the dictionary, or have a wrong value.
    pub dropped_fields: u64,
    /// Device fields that were dropped for lack of consent.
    pub refused_fields: u64,
    /// Records in each log, including the log's own.
    pub sizes: Vec<(LogName, u64)>,
    /// The error after which no records can be written. Users cannot log in until the node is restarted.
    pub failed: Option<String>,
}

/// Events that found the mailbox full, until the actor writes a gap record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MissedGap {
    pub(super) first_ms: u64,
    pub(super) last_ms: u64,
    pub(super) count: u64,
}

/// The gap of each log.
pub(super) type SharedGap = Arc<Mutex<[Option<MissedGap>; LogName::ALL.len()]>>;
/// A number of dropped fields.
pub(super) type SharedCount = Arc<AtomicU64>;
/// Set when the log has failed, and never cleared.
pub(super) type SharedFlag = Arc<AtomicBool>;

/// State that the actor shares with all its [`SecurityLog`] handles.
#[derive(Clone)]
pub(super) struct SecurityShared {
    pub(super) gaps: SharedGap,
    pub(super) failed: SharedFlag,
    pub(super) dropped_fields: SharedCount,
    pub(super) refused_fields: SharedCount,
    /// None: users have consented to nothing optional.
    pub(super) consents: Option<Arc<dyn ConsentSource>>,
    /// Read-locked while an event waits for its user's consent from another node.
    pending_consents: Arc<RwLock<()>>,
    /// Records of each log under its newest checkpoint.
    pub(super) signed: Arc<watch::Sender<LogSizes>>,
    pub(super) index: BlindIndex,
    pub(super) backend_reads: BackendReads,
    is_stopping: Arc<AtomicBool>,
}

impl SecurityShared {
    pub(super) fn new(index: BlindIndex, consents: Option<Arc<dyn ConsentSource>>) -> Self {
        Self {
            gaps: SharedGap::default(),
            failed: SharedFlag::default(),
            dropped_fields: SharedCount::default(),
            refused_fields: SharedCount::default(),
            consents,
            pending_consents: Arc::default(),
            signed: Arc::new(watch::Sender::new(LogSizes::default())),
            index,
            backend_reads: BackendReads::default(),
            is_stopping: Arc::default(),
        }
    }

    pub(super) fn indexes(&self, people: &[(AppId, UserId)]) -> Vec<Index> {
        let of = Indexed::User;
        let value = |app: &AppId, user: &UserId| self.index.of(app.as_str(), of.as_str(), user.as_str());
        people.iter().map(|(app, user)| Index { of, value: value(app, user) }).collect()
    }
}

/// The handle of the security actor. Clones share one sender, so that the mailbox limit holds for all of them together:
/// actix allows one message beyond the limit for each clone of an address.
#[derive(Clone)]
pub struct SecurityLog {
    actor: Arc<Addr<SecurityActor>>,
    shared: SecurityShared,
}

impl SecurityLog {
    pub(super) fn new(actor: Addr<SecurityActor>, shared: SecurityShared) -> Self {
        Self { actor: Arc::new(actor), shared }
    }

    /// Watches the number of durable and signed records in each log.
    pub fn signed(&self) -> watch::Receiver<LogSizes> {
        self.shared.signed.subscribe()
    }

    /// The session's name in the audit logs, the same on every node.
    pub fn session_name(&self, app: &AppId, session: Uuid) -> String {
        self.shared.index.name_of(app.as_str(), "session", &session.simple().to_string())
    }

    /// A keyed name for a value. It is the same on every node of this cluster, and unknown outside.
    pub fn name_of(&self, kind: &str, value: &str) -> String {
        self.shared.index.name_of("", kind, value)
    }

    /// The consent of a session's user.
    async fn consented(&self, identity: &Identity) -> Consented {
        let Some(consents) = &self.shared.consents else { return Consented::default() };
        let (sender, receiver) = oneshot::channel();
        // The caller may have gone.
        consents.fetch(identity, Box::new(move |consented| drop(sender.send(consented))));
        receiver.await.unwrap_or_default()
    }

    /// Records an event of a session once the user's consent is known, which is mostly at once.
    fn record_with_consent(
        &self,
        visitor: &Visitor,
        identity: &Identity,
        session: &str,
        event: impl FnOnce(Visit) -> SecurityEvent + Send + 'static,
    ) {
        let log = self.clone();
        let visitor = visitor.clone();
        let session = session.to_owned();
        let user = identity.clone();
        // None if a flush is waiting already. It does not wait for this event.
        let pending = self.shared.pending_consents.clone().try_read_owned().ok();
        let on_consent = move |consented| {
            log.record(event(log.visit(&visitor, Some(&user), Some(&session), consented)));
            drop(pending);
        };
        match &self.shared.consents {
            Some(consents) => consents.fetch(identity, Box::new(on_consent)),
            None => on_consent(Consented::default()),
        }
    }

    /// Builds the visit of a record. `consented` must be empty for refused logins: such a client may not be the user
    /// who gave consent.
    fn visit(
        &self,
        visitor: &Visitor,
        identity: Option<&Identity>,
        session: Option<&str>,
        consented: Consented,
    ) -> Visit {
        let app = identity.map(|identity| identity.app.clone());
        let tenant = app.as_ref().map_or("", |app| app.as_str());
        let user_agent = bounded(&visitor.user_agent, limits::USER_AGENT_BYTES);
        let device = visitor.device.as_ref().map(|device| {
            let (device, dropped) = DeviceRecord::of(device, &consented);
            // Count them once per login.
            if session.is_none() || visitor.new_device.is_some() {
                self.shared.dropped_fields.fetch_add(dropped.unknown, Ordering::Relaxed);
                self.shared.refused_fields.fetch_add(dropped.refused, Ordering::Relaxed);
            }
            device
        });
        Visit {
            user: identity.map(|identity| identity.user.clone()),
            session: session.map(|session| self.shared.index.name_of(tenant, "session", session)),
            app,
            ip: visitor.ip,
            port: visitor.port,
            agent: agent::parse(&user_agent),
            user_agent,
            tls: visitor.tls.clone(),
            // The actor looks it up.
            network: None,
            new_device: visitor.new_device,
            device,
            consented,
        }
    }

    /// True if the log cannot be written any more. Users cannot log in on this node until it is restarted.
    pub fn has_failed(&self) -> bool {
        self.shared.failed.load(Ordering::Relaxed)
    }

    /// Returns once the login is on disk. After an error the user must not be logged in. Refused logins are recorded in
    /// the same way, so that no guess gets an answer without a trace.
    pub async fn login(&self, visitor: &Visitor, method: Method, outcome: LoginOutcome<'_>) -> Result<(), NotRecorded> {
        let (visit, result) = match outcome {
            LoginOutcome::Accepted { identity, session, consented } => {
                let consented = if let Some(known) = consented { known } else { self.consented(identity).await };
                (self.visit(visitor, Some(identity), Some(session), consented), LoginResult::Accepted)
            }
            LoginOutcome::Guest { app, session } => {
                let session = Some(self.shared.index.name_of(app.as_str(), "session", session));
                let visit = self.visit(visitor, None, None, Consented::default());
                (Visit { app: Some(app.clone()), session, device: None, ..visit }, LoginResult::Accepted)
            }
            LoginOutcome::Refused { claimed, code, reason } => {
                let reason = bounded(&reason, limits::NAME_BYTES);
                (
                    self.visit(visitor, claimed, None, Consented::default()),
                    LoginResult::Refused { code: code.number(), reason },
                )
            }
        };
        self.record_durably(SecurityEvent::Login { visit, method, result, tag: visitor.tag.clone() }, Vec::new()).await
    }

    /// Returns once the record is on disk. After an error the requested change must not be made.
    pub async fn administration(&self, administration: Administration) -> Result<(), NotRecorded> {
        self.record_durably(SecurityEvent::Administration(administration), Vec::new()).await
    }

    /// Does something that a directory or a provider has caused. It is recorded before, and again with its result.
    pub async fn record_act<T, E: From<ErrorCode>>(
        &self,
        by: String,
        verb: &str,
        subject: String,
        act: impl Future<Output = Result<T, E>>,
        code_of: fn(&E) -> ErrorCode,
    ) -> Result<T, E> {
        let asked = Administration {
            act: Uuid::now_v7(),
            by,
            ip: Ipv4Addr::UNSPECIFIED.into(),
            port: 0,
            user_agent: String::new(),
            verb: verb.to_owned(),
            subject,
            result: AdministrationResult::Asked,
        };
        self.administration(asked.clone()).await.map_err(|_| ErrorCode::Unavailable)?;
        let done = act.await;
        let result = match done.as_ref().map_err(code_of) {
            Ok(_) => AdministrationResult::Done,
            Err(code) => AdministrationResult::Refused { code: code.number(), name: code.name().to_owned() },
        };
        self.administered(Administration { result, ..asked });
        done
    }

    /// Records a change that was made, without waiting.
    pub fn administered(&self, administration: Administration) {
        self.record(SecurityEvent::Administration(administration));
    }

    /// The same for a record that is found by each of these users.
    pub fn administered_for(&self, administration: Administration, people: &[(AppId, UserId)]) {
        self.record_about(SecurityEvent::Administration(administration), self.shared.indexes(people));
    }

    /// Returns once it is on disk that data of these users was read or changed. The record is found by each of them.
    pub async fn data_read(
        &self,
        administration: Administration,
        people: &[(AppId, UserId)],
    ) -> Result<(), NotRecorded> {
        self.record_durably(SecurityEvent::Administration(administration), self.shared.indexes(people)).await
    }

    /// Counts what backends read. The actor writes the records.
    pub fn backend_reads(&self) -> &BackendReads {
        &self.shared.backend_reads
    }

    /// Records a node's new state in the cluster.
    pub fn membership(&self, node: NodeId, state: String) {
        self.record(SecurityEvent::Membership { node, state });
    }

    async fn record_durably(&self, event: SecurityEvent, about: Vec<Index>) -> Result<(), NotRecorded> {
        if is_off() {
            return Ok(());
        }
        let (durable, answer) = oneshot::channel();
        let message = RecordDurably { time_ms: unix_ms(), event, about, durable };
        self.actor.try_send(message).map_err(|error| match error {
            SendError::Full(_) => NotRecorded::Overloaded,
            SendError::Closed(_) => NotRecorded::Failed,
        })?;
        answer.await.unwrap_or(Err(NotRecorded::Failed))
    }

    /// Returns once everything recorded before is on disk.
    pub async fn flush(&self) -> Result<(), NotRecorded> {
        drop(self.shared.pending_consents.write().await);
        let (durable, answer) = oneshot::channel();
        self.actor.send(Flush { durable }).await.map_err(|_| NotRecorded::Failed)?;
        answer.await.unwrap_or(Err(NotRecorded::Failed))
    }

    /// Lets events exceed the mailbox from now on. All sessions end at once when the node stops, and their number limits
    /// these events.
    pub fn begin_stop(&self) {
        self.shared.is_stopping.store(true, Ordering::Relaxed);
    }

    /// Ends the logs before a planned stop: all records are on disk and signed, and the last one marks the end.
    pub async fn close(&self) -> Result<(), NotRecorded> {
        drop(self.shared.pending_consents.write().await);
        self.actor.send(Close).await.unwrap_or(Err(NotRecorded::Failed))
    }

    /// Handles a message about audit logs from another node.
    pub fn receive(&self, from: NodeId, message: AuditMessage) {
        if self.actor.try_send(ReceivedAuditMessage { from, message }).is_err() {
            tracing::debug!(from, "mailbox full: message about audit logs dropped");
        }
    }

    /// Records that the node has started.
    pub(super) fn record_start(&self, event: SecurityEvent) {
        self.record(event);
    }

    /// Records how many requests of each kind a session sent in a time window.
    pub fn usage(&self, visitor: &Visitor, identity: &Identity, session: &str, windows: Vec<UsageWindow>) {
        for UsageWindow { group, window_ms, requests, errors } in windows {
            let usage = move |visit| SecurityEvent::Usage { visit, group, window_ms, requests, errors };
            self.record_with_consent(visitor, identity, session, usage);
        }
    }

    /// Records a single operation of a session.
    pub fn act(&self, visitor: &Visitor, identity: &Identity, session: &str, record: OperationRecord) {
        let OperationRecord { operation, object, amount } = record;
        let object = bounded(&object, limits::ACT_SUBJECT_BYTES);
        self.record_with_consent(visitor, identity, session, move |visit| SecurityEvent::Act {
            visit,
            operation,
            object,
            amount,
        });
    }

    /// Returns once it is on disk that a user does something outside a session, or something that must not go without
    /// a record. After an error it must not be done.
    pub async fn own_act(
        &self,
        visitor: &Visitor,
        user: &Identity,
        record: OperationRecord,
    ) -> Result<(), NotRecorded> {
        let OperationRecord { operation, object, amount } = record;
        // The visitor may not be the user who gave consent.
        let visit = self.visit(visitor, Some(user), None, Consented::default());
        self.record_durably(SecurityEvent::Act { visit, operation, object, amount }, Vec::new()).await
    }

    /// Records that a claim of the privacy policy is false on this node.
    pub fn claim_false(&self, claim: String) {
        let visitor = Visitor::of_node();
        self.record(SecurityEvent::ClaimFalse { visit: self.visit(&visitor, None, None, Consented::default()), claim });
    }

    /// Records that the client logged out.
    pub fn logout(&self, visitor: &Visitor, identity: &Identity, session: &str) {
        self.record_with_consent(visitor, identity, session, |visit| SecurityEvent::Logout { visit });
    }

    /// Records the end of a session.
    pub fn session_ended(
        &self,
        visitor: &Visitor,
        identity: &Identity,
        session: &str,
        reason: EndReason,
        duration_ms: u64,
        counters: Counters,
    ) {
        let ended = move |visit| SecurityEvent::SessionEnded { visit, reason, duration_ms, counters };
        self.record_with_consent(visitor, identity, session, ended);
    }

    /// The newest records, for the admin API.
    pub async fn tail(&self, limit: usize) -> Result<Vec<LoggedRecord>, NotRecorded> {
        self.actor.send(Tail { limit }).await.map_err(|_| NotRecorded::Failed)
    }

    pub async fn observe(&self) -> Result<SecurityState, NotRecorded> {
        self.actor.send(ObserveSecurity).await.map_err(|_| NotRecorded::Failed)
    }

    /// Records an alert about signals that have no records of their own.
    pub(super) fn record_alert(&self, alert: &Alert) {
        self.record(SecurityEvent::Alert { visit: visit_of(&alert.facts), alert: alert.into() });
    }

    fn record(&self, event: SecurityEvent) {
        self.record_about(event, Vec::new());
    }

    fn record_about(&self, event: SecurityEvent, about: Vec<Index>) {
        if is_off() {
            return;
        }
        let time_ms = unix_ms();
        let log = log_of(&event);
        match self.actor.try_send(RecordEvent { time_ms, event, about }) {
            Ok(()) => return,
            Err(SendError::Full(message)) if self.shared.is_stopping.load(Ordering::Relaxed) => {
                return self.actor.do_send(message);
            }
            Err(_) => {}
        }
        self.count_missed(log, time_ms);
        // Notify the actor, in case the mailbox was emptied meanwhile. If it is still full, its next message does the
        // same.
        if self.actor.try_send(RecordGap).is_err() {
            tracing::debug!("mailbox full: event counted, not recorded");
        }
    }

    fn count_missed(&self, log: LogName, time_ms: u64) {
        let mut gaps = self.shared.gaps.lock();
        let counted = gaps[log as usize].get_or_insert(MissedGap { first_ms: time_ms, last_ms: time_ms, count: 0 });
        counted.last_ms = time_ms;
        counted.count += 1;
    }
}
