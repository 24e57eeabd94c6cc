//! The security actor, one per node. It writes four signed, append-only audit logs (`storage::audit`): logins, usage,
//! administration and incidents. Logins and administration are durable before the client gets an answer or anything
//! changes.
//!
//! The actor has its own arbiter because it waits for the disk. Messages that arrive meanwhile become durable with the
//! next sync. After a write error nothing more is recorded, and no user can log in.
//!
//! - [`message`]: the actor's messages, and [`SecurityLog`], the handle that sessions hold.
//! - [`record`]: audit records in clear. `envelope`: their stored form. `graded`: the sensitivity of stored fields.
//!   [`lifecycle`]: what becomes of them.
//! - `witness`, `cosign`, `checkpoint_history`: nodes cosign each other's checkpoints and detect forked logs.
//! - [`copies`]: two other nodes keep copies of each node's logs.
//! - `core`: decides when to sync. `journal`: writes the logs.
//! - `usage`: counts requests. [`backend_reads`]: gathers what backends read. `texts`: selects notable messages.

pub mod action;
pub mod addresses;
pub mod agent;
pub mod backend_reads;
mod bounded;
mod checkpoint_history;
pub mod consented;
pub mod copies;
mod core;
mod cosign;
pub mod data;
pub mod detect;
pub mod envelope;
mod erased;
pub mod evidence;
pub mod features;
pub mod graded;
pub mod identity;
pub mod incident;
pub mod journal;
pub mod lifecycle;
pub mod message;
mod named;
pub mod network;
pub mod ocsf;
mod off;
pub mod playbook;
pub mod record;
mod refusals;
pub mod response;
pub mod syslog;
pub mod text_files;
pub mod texts;
pub mod usage;
pub mod watch;
pub mod witness;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use actix::{Actor, Arbiter, AsyncContext, Context, Handler, MessageResult};
use chat::errors::ErrorCode;
use chat::ids::NodeId;
use chat::limits;
/// The audit logs on disk.
pub use storage::audit;
use storage::audit::{BlindIndex, LogName};
use tokio::sync::oneshot;
use uuid::Uuid;

use crate::backend_reads::BackendRecord;
use crate::checkpoint_history::CheckpointHistory;
use cluster::process_clock::{sure_ms, unix_ms};
use consented::ConsentSource;
use core::{LogCore, LogEffect};
use detect::SignalFacts;
use envelope::Index;
use journal::LogJournal;
pub use journal::{RecordRetention, SecurityOpenError, SecurityOptions, open};
use message::{Close, Flush, ObserveSecurity, RecordDurably, RecordEvent, RecordGap, SecurityShared, Tail};
pub use message::{LoginOutcome, NotRecorded, SecurityLog, SecurityState, Visitor};
use network::Networks;
pub use record::fingerprint;
pub use record::{Administration, Counters, EndReason, LoggedRecord, Method};
use record::{AlertRecord, LoginResult, SecurityEvent, SecurityRecord};
use refusals::RefusalCounts;
use watch::signals::visit_of;
use witness::{Cosigning, Peers};

type DurableSender = oneshot::Sender<Result<(), NotRecorded>>;

/// Detection: gets every record in clear, before it is sealed. The events that it returns are recorded too. It must not
/// block.
pub type Hook = Box<dyn FnMut(&SecurityRecord) -> Vec<SecurityEvent> + Send>;

/// Dependencies of the actor besides the journal.
struct SecurityParts {
    node: NodeId,
    index: BlindIndex,
    networks: Arc<Networks>,
    hook: Hook,
    consents: Option<Arc<dyn ConsentSource>>,
    /// The other nodes, which cosign checkpoints.
    peers: Option<Box<dyn Peers>>,
}

/// The shell: appends, syncs and answers as the core decides.
pub struct SecurityActor {
    parts: SecurityParts,
    core: LogCore,
    journal: Box<dyn LogJournal>,
    /// Answered after the next sync.
    waiting: Vec<DurableSender>,
    shared: SecurityShared,
    started: Instant,
    /// The last time when expired records were removed.
    last_expiry: Option<Instant>,
    closed: bool,
    cosigning: Cosigning,
    checkpoint_history: CheckpointHistory,
    /// The nodes and logs whose forks this process has reported.
    forked_logs: BTreeSet<(NodeId, String)>,
    refusals: RefusalCounts,
}

/// Starts the actor over an open journal whose newest entries are in `core`.
fn start(parts: SecurityParts, core: LogCore, journal: Box<dyn LogJournal>, mailbox: usize) -> SecurityLog {
    let shared = SecurityShared::new(parts.index.clone(), parts.consents.clone());
    let actor_shared = shared.clone();
    let (running, started) = std::sync::mpsc::sync_channel(1);
    let actor =
        SecurityActor::start_in_arbiter(&Arbiter::new().handle(), move |context: &mut Context<SecurityActor>| {
            context.set_mailbox_capacity(mailbox);
            // The receiver waits below.
            let _ = running.send(());
            SecurityActor {
                parts,
                core,
                journal,
                waiting: Vec::new(),
                shared: actor_shared,
                started: Instant::now(),
                last_expiry: None,
                closed: false,
                cosigning: Cosigning::default(),
                checkpoint_history: CheckpointHistory::default(),
                forked_logs: BTreeSet::new(),
                refusals: RefusalCounts::default(),
            }
        });
    // Wait for the actor: until it runs, the mailbox has actix's small default capacity and would refuse the first
    // logins.
    started.recv().expect("the new arbiter runs what it is given");
    SecurityLog::new(actor, shared)
}

impl Actor for SecurityActor {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.run_interval(Duration::from_millis(limits::AUDIT_CHECKPOINT_MS), |actor, _| actor.checkpoint());
    }

    fn stopped(&mut self, _context: &mut Self::Context) {
        self.sync();
    }
}

impl SecurityActor {
    /// Appends an event and the alerts that detection returns for it. Returns false for a refused login that was only
    /// counted. Returns true after a failure too: `schedule_sync` then answers with the error. `about` has the blind
    /// indexes of users whose data was read.
    fn append(&mut self, time_ms: u64, mut event: SecurityEvent, about: Vec<Index>) -> bool {
        if self.core.has_failed() || self.closed {
            return true;
        }
        if let SecurityEvent::Alert { alert, .. } = &event {
            log_alert(alert);
        }
        if let Some(visit) = event.visit_mut() {
            visit.network = self.parts.networks.lookup(visit.ip);
        }
        let record = SecurityRecord { time_ms, node: self.parts.node, event };
        let findings = (self.parts.hook)(&record);
        let recorded = match &record.event {
            SecurityEvent::Login { visit, method, result: LoginResult::Refused { .. }, .. }
                if *method != Method::None =>
            {
                self.refusals.record_or_count(time_ms, visit.ip)
            }
            _ => true,
        };
        if recorded {
            self.store(time_ms, record, about);
        }
        // Rules do not evaluate alerts, so this recursion is one level deep.
        for event in findings {
            self.append(time_ms, event, Vec::new());
        }
        recorded
    }

    fn store(&mut self, time_ms: u64, mut record: SecurityRecord, about: Vec<Index>) {
        let log = envelope::log_of(&record.event);
        if let SecurityEvent::Login { tag, .. } = &mut record.event {
            *tag = None;
        }
        let record = SecurityRecord { event: record.event.apply_consent(), ..record };
        let monotonic_ms = self.started.elapsed().as_millis() as u64;
        let id = Uuid::now_v7();
        let stored = envelope::split((self.parts.node, monotonic_ms, id), &record.event, about, &self.parts.index);
        let appended =
            stored.map_err(|error| error.to_string()).and_then(|stored| self.journal.append(time_ms, stored));
        match appended {
            Ok(sequence) => self.core.appended(LoggedRecord { log, sequence, record }),
            Err(why) => self.fail(why),
        }
    }

    /// Records the refused logins that were only counted.
    fn append_refusals(&mut self, now_ms: u64, counts: Vec<(Option<IpAddr>, u64)>) {
        for (ip, count) in counts {
            let facts = SignalFacts { ip, ..SignalFacts::default() };
            let reason = format!("{count} more refused logins within a minute");
            let result = LoginResult::Refused { code: ErrorCode::BadCredentials.number(), reason };
            self.append(
                now_ms,
                SecurityEvent::Login { visit: visit_of(&facts), method: Method::None, result, tag: None },
                Vec::new(),
            );
        }
    }

    fn append_reads(&mut self, records: Vec<BackendRecord>) {
        for (read, people) in records {
            let about = self.shared.indexes(&people);
            self.append(unix_ms(), SecurityEvent::Administration(read), about);
        }
    }

    /// Writes gap records for events that found the mailbox full. They come before the next event.
    fn append_gap(&mut self) {
        let gaps = std::mem::take(&mut *self.shared.gaps.lock());
        for (log, gap) in LogName::ALL.into_iter().zip(gaps) {
            let Some(gap) = gap.filter(|_| !self.core.has_failed() && !self.closed) else { continue };
            self.core.missed(gap.count);
            let event = SecurityEvent::Gap { first_ms: gap.first_ms, last_ms: gap.last_ms, count: gap.count };
            let record = SecurityRecord { time_ms: gap.last_ms, node: self.parts.node, event };
            match self.journal.gap(log, gap) {
                Ok(sequence) => self.core.appended(LoggedRecord { log, sequence, record }),
                Err(why) => self.fail(why),
            }
        }
    }

    /// Runs every second. Signs new records, and once a minute signs even if there are none.
    fn checkpoint(&mut self) {
        // They are taken after a failure too, so that they do not pile up.
        let reads = self.shared.backend_reads.take_due(self.started.elapsed().as_millis() as u64);
        self.append_reads(reads);
        if self.core.has_failed() || self.closed || off::is_off() {
            return;
        }
        self.append_gap();
        let now_ms = unix_ms();
        let refusals = self.refusals.take_counts(now_ms);
        self.append_refusals(now_ms, refusals);
        let due = self.last_expiry.is_none_or(|last| last.elapsed() >= Duration::from_millis(limits::AUDIT_EXPIRE_MS));
        let is_held = || self.parts.peers.as_ref().map_or(Some(false), |peers| peers.has_legal_holds());
        let is_held = due.then(is_held).flatten();
        let expired = match sure_ms().zip(is_held) {
            Some((sure_ms, is_held)) => {
                self.last_expiry = Some(Instant::now());
                self.core.remove_erased(|event| self.journal.is_erased(event));
                if is_held { Ok(0) } else { self.journal.expire(now_ms, sure_ms) }
            }
            None => Ok(0),
        };
        match expired.and_then(|days| Ok((days, self.journal.checkpoint(now_ms)?))) {
            Ok((days, signed)) => {
                if days > 0 {
                    tracing::info!(event = "audit_log_expired", days, "expired audit records removed");
                }
                self.core.synced();
                self.publish_signed();
                self.answer(Ok(()));
                self.propose_checkpoints(signed);
            }
            Err(why) => self.fail(why),
        }
    }

    /// Publishes how many records are signed: these may be exported.
    fn publish_signed(&self) {
        self.shared.signed.send_replace(self.journal.sizes());
    }

    /// Syncs at once or arms the timer, as the core decides.
    fn schedule_sync(&mut self, context: &mut Context<Self>) {
        if self.core.has_failed() {
            return self.answer(Err(NotRecorded::Failed));
        }
        match self.core.request_sync(self.started.elapsed().as_millis() as u64) {
            LogEffect::Nothing => {}
            LogEffect::SyncNow => self.sync(),
            LogEffect::ArmTimer => {
                context.run_later(Duration::from_millis(limits::SECURITY_SYNC_MS), |actor, _| {
                    if actor.core.timer_fired() {
                        actor.sync();
                    }
                });
            }
        }
    }

    fn sync(&mut self) {
        if self.core.has_failed() || self.closed {
            return self.answer(Err(NotRecorded::Failed));
        }
        match self.journal.sync() {
            Ok(()) => {
                self.core.synced();
                self.answer(Ok(()));
            }
            Err(why) => self.fail(why),
        }
    }

    fn fail(&mut self, why: String) {
        tracing::error!(event = "security_log_failed", why, "the audit logs cannot be written; logins are refused");
        self.core.fail(why);
        self.shared.failed.store(true, Ordering::Relaxed);
        self.answer(Err(NotRecorded::Failed));
    }

    fn answer(&mut self, result: Result<(), NotRecorded>) {
        for durable in self.waiting.drain(..) {
            // The session may have ended.
            let _ = durable.send(result);
        }
    }
}

fn log_alert(alert: &AlertRecord) {
    let AlertRecord { rule, level, confidence, .. } = alert;
    tracing::warn!(
        event = "security_alert",
        rule,
        ?level,
        confidence,
        "security alert: see campanile audit search --event detection_finding"
    );
}

impl Handler<RecordDurably> for SecurityActor {
    type Result = ();

    fn handle(&mut self, message: RecordDurably, context: &mut Self::Context) {
        self.append_gap();
        // A backup makes many requests, one after the other, so waiting for further records only slows it down.
        let is_urgent = matches!(&message.event, SecurityEvent::Administration(act) if act.verb.starts_with("backup."));
        if !self.append(message.time_ms, message.event, message.about) {
            // The caller may have gone.
            let _ = message.durable.send(Ok(()));
            return;
        }
        self.waiting.push(message.durable);
        if is_urgent { self.sync() } else { self.schedule_sync(context) }
    }
}

impl Handler<RecordEvent> for SecurityActor {
    type Result = ();

    fn handle(&mut self, message: RecordEvent, context: &mut Self::Context) {
        self.append_gap();
        self.append(message.time_ms, message.event, message.about);
        self.schedule_sync(context);
    }
}

impl Handler<RecordGap> for SecurityActor {
    type Result = ();

    fn handle(&mut self, _message: RecordGap, context: &mut Self::Context) {
        self.append_gap();
        self.schedule_sync(context);
    }
}

impl Handler<Flush> for SecurityActor {
    type Result = ();

    fn handle(&mut self, message: Flush, _context: &mut Self::Context) {
        self.append_gap();
        self.waiting.push(message.durable);
        self.sync();
    }
}

impl Handler<Close> for SecurityActor {
    type Result = Result<(), NotRecorded>;

    fn handle(&mut self, _message: Close, _context: &mut Self::Context) -> Self::Result {
        if self.core.has_failed() || self.closed {
            return Err(NotRecorded::Failed);
        }
        self.append_gap();
        let refusals = self.refusals.take_all();
        self.append_refusals(unix_ms(), refusals);
        let reads = self.shared.backend_reads.close();
        self.append_reads(reads);
        let closed = self.journal.close(unix_ms());
        self.closed = true;
        match closed {
            Ok(_signed) => {
                self.core.synced();
                self.publish_signed();
                self.answer(Ok(()));
                Ok(())
            }
            Err(why) => {
                self.fail(why);
                Err(NotRecorded::Failed)
            }
        }
    }
}

impl Handler<Tail> for SecurityActor {
    type Result = MessageResult<Tail>;

    fn handle(&mut self, message: Tail, _context: &mut Self::Context) -> Self::Result {
        self.core.remove_erased(|event| self.journal.is_erased(event));
        MessageResult(self.core.tail(message.limit))
    }
}

impl Handler<ObserveSecurity> for SecurityActor {
    type Result = MessageResult<ObserveSecurity>;

    fn handle(&mut self, _message: ObserveSecurity, _context: &mut Self::Context) -> Self::Result {
        let dropped_fields = self.shared.dropped_fields.load(Ordering::Relaxed);
        let refused_fields = self.shared.refused_fields.load(Ordering::Relaxed);
        let sizes = LogName::ALL.into_iter().zip(self.journal.sizes()).collect();
        MessageResult(SecurityState { dropped_fields, refused_fields, sizes, ..self.core.observable_state() })
    }
}

#[cfg(test)]
#[path = "../../../chat/src/mangled.rs"]
mod mangled;
#[cfg(test)]
#[path = "actor_tests.rs"]
mod tests;
