//! Writes records to the four audit logs in the data directory (`storage::audit`), or to memory in tests.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;

use chat::ids::NodeId;
use chat::limits;
use cluster::process_clock::unix_ms;
use storage::audit::{
    self, AuditError, AuditLogs, AuditOptions, BlindIndex, CheckpointProposal, CosignRefusal, Day, GapCause,
    LogDirectory, LogName, PublicKey, Segment, SignedCheckpoint, SignedNote, Verifier,
};
use storage::vault::Vault;
use storage::{ClusterKey, NodeKey};

use super::consented::ConsentSource;
use super::core::LogCore;
use super::envelope::{self, Personal, RecordSkeleton, Sealable, StoredEvent};
use super::message::{MissedGap, SecurityLog};
use super::network::Networks;
use super::record::{LoggedRecord, SecurityEvent, SecurityRecord};
use super::witness::Peers;
use super::{Hook, SecurityParts, erased, start};

/// Retention of each log in days. Older records are removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordRetention {
    pub login_days: u32,
    pub usage_days: u32,
    /// Also for the incident log.
    pub admin_days: u32,
}

impl RecordRetention {
    pub fn days(self, log: LogName) -> u32 {
        match log {
            LogName::Login => self.login_days,
            LogName::Usage => self.usage_days,
            LogName::Admin | LogName::Incident => self.admin_days,
        }
    }
}

/// Append-only logs. Errors are final. They are texts because they are only shown.
pub(super) trait LogJournal: Send + 'static {
    /// Appends to a buffer. Returns the record's sequence in its log.
    fn append(&mut self, time_ms: u64, record: StoredEvent) -> Result<u64, String>;
    /// Appends a record about missing records.
    fn gap(&mut self, log: LogName, gap: MissedGap) -> Result<u64, String>;
    /// Everything appended is on disk when this returns.
    fn sync(&mut self) -> Result<(), String>;
    /// Syncs, and signs the logs where that is due.
    fn checkpoint(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, String>;
    /// Removes expired records. `sure_ms` is a time that has certainly passed. Returns the number of removed days.
    fn expire(&mut self, now_ms: u64, sure_ms: u64) -> Result<u64, String>;
    /// Like `checkpoint`, with a final record. Nothing may follow.
    fn close(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, String>;
    /// The epoch of the key that signs a log now.
    fn epoch(&self, log: LogName) -> u64;
    /// The proposal of a checkpoint to a witness that knows the log up to record `from` and key `epoch`.
    fn proposal(&self, from: u64, epoch: Option<u64>, signed: &SignedCheckpoint) -> Result<CheckpointProposal, String>;
    /// Checks another node's checkpoint and cosigns it. Returns the cosignature, the log's size and the witness's key.
    fn cosign(
        &mut self,
        node: NodeId,
        log: LogName,
        proposal: &CheckpointProposal,
        now_ms: u64,
    ) -> Result<Cosignature, CosignRefusal>;
    /// True if `line` is the node's cosignature of our checkpoint.
    fn verify_cosignature(&self, node: NodeId, log: LogName, note: &SignedNote, line: &str, key: PublicKey) -> bool;
    /// Stores a checkpoint with its cosignatures. They are durable after the next sync.
    fn store_cosigned(&mut self, log: LogName, note: &SignedNote) -> Result<(), String>;
    /// True if the key of the event's subject was destroyed, so that its stored record cannot be opened.
    fn is_erased(&self, event: &SecurityEvent) -> bool;
    /// Records in each log.
    fn sizes(&self) -> [u64; LogName::ALL.len()];
}

pub(super) type Cosignature = (String, u64, PublicKey);

struct AuditJournal {
    logs: AuditLogs,
    retention: RecordRetention,
    cluster: String,
}

impl LogJournal for AuditJournal {
    fn append(&mut self, time_ms: u64, record: StoredEvent) -> Result<u64, String> {
        let StoredEvent { log, facts, personal } = record;
        let name = |sealable: &Sealable| self.logs.vault().name(&sealable.tenant, Some(&sealable.subject));
        let personal = personal.as_ref().map(|sealable| (name(sealable), &sealable.bytes[..]));
        self.logs.append(log, time_ms, audit::RecordEntry::Event(facts), personal).map_err(|error| error_chain(&error))
    }

    fn gap(&mut self, log: LogName, gap: MissedGap) -> Result<u64, String> {
        let MissedGap { first_ms, last_ms, count } = gap;
        let entry = audit::RecordEntry::Gap { cause: GapCause::Overload, first_ms, last_ms, count };
        self.logs.append(log, last_ms, entry, None).map_err(|error| error_chain(&error))
    }

    fn sync(&mut self) -> Result<(), String> {
        self.logs.commit().map_err(|error| error_chain(&error))
    }

    fn checkpoint(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, String> {
        self.logs.checkpoint(now_ms).map_err(|error| error_chain(&error))
    }

    fn expire(&mut self, now_ms: u64, sure_ms: u64) -> Result<u64, String> {
        let uncertain_days = Day::of(now_ms).0.saturating_sub(Day::of(sure_ms).0);
        self.logs
            .expire(now_ms, |log| self.retention.days(log).saturating_add(uncertain_days))
            .map_err(|error| error_chain(&error))
    }

    fn close(&mut self, now_ms: u64) -> Result<Vec<SignedCheckpoint>, String> {
        self.logs.goodbye(now_ms).map_err(|error| error_chain(&error))
    }

    fn epoch(&self, log: LogName) -> u64 {
        self.logs.epoch(log)
    }

    fn proposal(&self, from: u64, epoch: Option<u64>, signed: &SignedCheckpoint) -> Result<CheckpointProposal, String> {
        self.logs.proposal(from, epoch, signed).map_err(|error| error_chain(&error))
    }

    fn cosign(
        &mut self,
        node: NodeId,
        log: LogName,
        proposal: &CheckpointProposal,
        now_ms: u64,
    ) -> Result<Cosignature, CosignRefusal> {
        self.logs.cosign(&audit::origin(&self.cluster, node, log), proposal, now_ms)
    }

    fn verify_cosignature(&self, node: NodeId, log: LogName, note: &SignedNote, line: &str, key: PublicKey) -> bool {
        let witness = [Verifier::of_witness(&audit::witness_name(&self.cluster, node), key)];
        self.logs.is_cosigned(log, &note.clone().with(line), &witness)
    }

    fn store_cosigned(&mut self, log: LogName, note: &SignedNote) -> Result<(), String> {
        self.logs.cosigned(log, note).map_err(|error| error_chain(&error))
    }

    fn is_erased(&self, event: &SecurityEvent) -> bool {
        erased::is_erased(event, self.logs.vault())
    }

    fn sizes(&self) -> [u64; LogName::ALL.len()] {
        LogName::ALL.map(|log| self.logs.size(log))
    }
}

/// An error with its sources, on one line.
pub(super) fn error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        source = cause.source();
    }
    text
}

pub struct SecurityOptions {
    /// `audit/` in the node's data directory; made if missing.
    pub dir: PathBuf,
    pub cluster: String,
    pub node: NodeId,
    pub node_key: NodeKey,
    /// Blind indexes are derived from it, so that they are the same on every node.
    pub cluster_key: ClusterKey,
    pub vault: Vault,
    pub retention: RecordRetention,
    pub networks: Arc<Networks>,
    /// Sees every record before it is sealed.
    pub hook: Hook,
    /// Looks up users' consent. None: nothing optional is recorded.
    pub consents: Option<Arc<dyn ConsentSource>>,
    /// The other nodes, which cosign checkpoints. None: no cosignatures.
    pub peers: Option<Box<dyn Peers>>,
}

/// Reasons why the audit logs cannot be opened. The node does not start without them.
#[derive(Debug, thiserror::Error)]
pub enum SecurityOpenError {
    #[error("cannot open the audit logs in {}", dir.display())]
    Logs { dir: PathBuf, source: AuditError },
    #[error("cannot read the newest records of the audit logs in {}: {why}", dir.display())]
    Read { dir: PathBuf, why: String },
    #[error("cannot record the start of the node: {why}")]
    Start { why: String },
}

impl SecurityOpenError {
    /// True if files are changed or missing, and false if the system refuses to read or write them.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Logs { source: AuditError::Io { source, .. }, .. } => {
                source.raw_os_error().is_none() || source.kind() == std::io::ErrorKind::NotFound
            }
            Self::Logs { source, .. } => matches!(source, AuditError::Broken { .. }),
            Self::Read { .. } => true,
            Self::Start { .. } => false,
        }
    }
}

/// Opens and closes the logs of a stopped node, to see whether it can start with them. The logs record both.
pub fn try_open(options: AuditOptions) -> Result<(), SecurityOpenError> {
    let dir = options.dir.clone();
    let failed = |source| SecurityOpenError::Logs { dir: dir.clone(), source };
    let (mut logs, _) = AuditLogs::open(options, unix_ms()).map_err(failed)?;
    read_newest(&logs).map_err(|why| SecurityOpenError::Read { dir: dir.clone(), why })?;
    logs.goodbye(unix_ms()).map(drop).map_err(failed)
}

/// Opens the logs, verifies their newest part, starts the actor and records the start of the node. Needs a running
/// actix system.
pub fn open(options: SecurityOptions) -> Result<SecurityLog, SecurityOpenError> {
    open_with_lengths(options).map(|(log, _)| log)
}

/// As [`open`]. Also returns how much of each file other nodes may copy.
pub fn open_with_lengths(
    options: SecurityOptions,
) -> Result<(SecurityLog, audit::CommittedLengths), SecurityOpenError> {
    let SecurityOptions {
        dir,
        cluster,
        node,
        node_key,
        cluster_key,
        vault,
        retention,
        networks,
        hook,
        consents,
        peers,
    } = options;
    let index = BlindIndex::new(&cluster_key);
    let audit_options = AuditOptions { dir: dir.clone(), cluster: cluster.clone(), node, key: node_key, vault };
    let opened = AuditLogs::open(audit_options, unix_ms());
    let (mut logs, opened) = opened.map_err(|source| SecurityOpenError::Logs { dir: dir.clone(), source })?;
    logs.keep_fewer_checkpoints();
    if opened.torn_bytes > 0 {
        let torn_bytes = opened.torn_bytes;
        tracing::warn!(event = "audit_log_torn", torn_bytes, "removed the incomplete end of the audit logs");
    }
    let mut core = LogCore::default();
    for entry in read_newest(&logs).map_err(|why| SecurityOpenError::Read { dir, why })? {
        core.add_to_tail(entry);
    }
    let parts = SecurityParts { node, index, networks, hook, consents, peers };
    let lengths = logs.lengths();
    let log = start(parts, core, Box::new(AuditJournal { logs, retention, cluster }), limits::SECURITY_MAILBOX);
    let version = env!("CARGO_PKG_VERSION").to_owned();
    log.record_start(SecurityEvent::Opened { version, torn_bytes: opened.torn_bytes });
    Ok((log, lengths))
}

/// The newest records of all logs, in the order of their times.
fn read_newest(logs: &AuditLogs) -> Result<Vec<LoggedRecord>, String> {
    let mut all = Vec::new();
    for log in LogName::ALL {
        let mut kept = VecDeque::new();
        let directory = LogDirectory::of_node(logs.dir(), log.as_str()).map_err(|error| error_chain(&error))?;
        let Some(name) = audit::newest_segment(&directory).map_err(|error| error_chain(&error))? else { continue };
        let mut segment = Segment::open(&directory, &name).map_err(|error| error_chain(&error))?;
        while let Some(read) = segment.read().map_err(|error| error_chain(&error))? {
            if kept.len() == limits::SECURITY_TAIL {
                kept.pop_front();
            }
            kept.push_back(read.record);
        }
        let origin = logs.origin(log);
        all.extend(kept.iter().filter_map(|record| open_record(log, origin, record, logs.vault())));
    }
    all.sort_by_key(|entry| (entry.record.time_ms, entry.sequence));
    all.drain(..all.len().saturating_sub(limits::SECURITY_TAIL));
    Ok(all)
}

/// Opens a stored record. None for the log's own records, and if the subject's key was destroyed.
pub fn open_record(log: LogName, origin: &str, record: &audit::AuditRecord, vault: &Vault) -> Option<LoggedRecord> {
    let audit::AuditRecord { sequence, time_ms, entry, .. } = record;
    let opened = match entry {
        audit::RecordEntry::Event(bytes) => {
            let facts = RecordSkeleton::decode(bytes).ok()?;
            envelope::join(&facts, open_personal(origin, record, vault), *time_ms)?
        }
        audit::RecordEntry::Gap { first_ms, last_ms, count, .. } => {
            let event = SecurityEvent::Gap { first_ms: *first_ms, last_ms: *last_ms, count: *count };
            SecurityRecord { time_ms: *time_ms, node: 0, event }
        }
        _ => return None,
    };
    Some(LoggedRecord { log, sequence: *sequence, record: opened })
}

/// Opens the sealed part of a record.
pub fn open_personal(origin: &str, record: &audit::AuditRecord, vault: &Vault) -> Option<Personal> {
    let personal = Personal::decode(&audit::open_blob(vault, origin, record).ok()?).ok()?;
    (!erased::is_erased_visitor(&personal.by, &personal.object, vault)).then_some(personal)
}

#[cfg(test)]
#[path = "journal_tests.rs"]
mod tests;
