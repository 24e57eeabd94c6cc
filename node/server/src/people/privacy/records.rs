//! Reads the audit logs of all nodes for one user. Each node reads its own files for the node that asks.
//! For nodes that are gone or do not answer, the holders of their copies do that.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, UserId};
use chat::limits;
use chat::sealed::SealedText;
use cluster::Cluster;
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_auth::Identity;
use node_base::started_cluster::StartedCluster;
use node_control::privacy::{Instruction, Instructions};
use security::consented::{Consented, load_consent};
use security::copies::{HeldLogs, LogKeeper};
use security::envelope::{Index, Indexed, RecordSkeleton};
use security::journal;
use security::lifecycle::RecordLifecycle;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use storage::ClusterKey;
use storage::audit::copies::{LogGap, LogSource};
use storage::audit::{
    self, ArchiveError, AuditRecord, BlindIndex, Day, IntactRecords, LogDamage, LogDirectory, LogName, RecordEntry,
    Segment,
};
use storage::vault::Vault;
use storage::{TextKind, Texts};
use tokio::sync::Semaphore;

use super::instructions;
use super::record_search::{FoundRecord, NodeLogSearch, RecordsQuery, hidden_address, open_for_staff, to_found_record};
use crate::peers::Topic;

/// Maximum number of records that a node returns for one search, so that they fit into a message.
pub(crate) const RECORDS_FOUND: usize = 500;

/// A position in a node's logs. `log` is an index of [`RecordLifecycle::IN_COPY`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordCursor {
    log: u8,
    /// The next record to read.
    sequence: u64,
}

impl RecordCursor {
    /// Returns the position after a record in the log of logins.
    pub(crate) fn after(sequence: u64) -> Self {
        Self { log: 0, sequence: sequence + 1 }
    }
}

/// A page of records, each as a line of JSON.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct RecordsPage {
    /// The log, and the record.
    pub(crate) lines: Vec<(LogName, String)>,
    /// `None` if there are no more records.
    pub(crate) next: Option<RecordCursor>,
}

/// Messages between nodes. The order of variants is the format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum RecordsMessage {
    Ask {
        number: u64,
        app: AppId,
        user: UserId,
        after: RecordCursor,
    },
    /// `None` if the logs cannot be read.
    Answer {
        number: u64,
        page: Option<RecordsPage>,
    },
    /// Requests the instructions of an app.
    AskInstructions {
        number: u64,
        app: AppId,
    },
    Instructions {
        number: u64,
        found: Option<Vec<Instruction>>,
    },
    /// Searches for matching records.
    Find {
        number: u64,
        query: RecordsQuery,
    },
    Found {
        number: u64,
        found: Option<Vec<FoundRecord>>,
    },
}

/// The logs of one node on this node's disk.
#[derive(Clone)]
struct NodeLogs {
    dir: PathBuf,
    /// `None` for this node's own logs.
    copy_of: Option<LogSource>,
    vault: Vault,
    index: Arc<BlindIndex>,
}

/// What was found in the logs of one node, and the periods of the damaged records that were met.
struct LogReading<T> {
    found: T,
    gaps: Vec<LogGap>,
}

impl<T> LogReading<T> {
    fn whole(found: T) -> Self {
        Self { found, gaps: Vec::new() }
    }

    /// Messages between nodes have no room for gaps. A node that gets `None` tries a copy, or names a gap itself.
    fn if_whole(self) -> Option<T> {
        self.gaps.is_empty().then_some(self.found)
    }
}

/// A node, and whose logs it is to read if not its own.
type LogPlace = (NodeId, Option<LogSource>);

/// Reads a copy at the first of its holders that has it intact, or else as much as this node can read of its own.
async fn read_copy<T, F: Future<Output = Option<LogReading<T>>>>(
    copy: &HeldLogs,
    read: impl Fn(LogPlace) -> F,
) -> Option<LogReading<T>> {
    let mut damaged = None;
    for holder in &copy.holders {
        match read((*holder, Some(copy.source.clone()))).await {
            Some(reading) if reading.gaps.is_empty() => return Some(reading),
            reading => damaged = damaged.or(reading),
        }
    }
    damaged
}

/// Reads a user's records page by page: first from the nodes, then from the copies of all others.
pub(crate) struct UserRecords<'a> {
    service: &'a RecordsService,
    cluster: &'a Cluster,
    identity: &'a Identity,
    /// The nodes that are still to be asked, the next one last.
    nodes: Vec<NodeId>,
    answered: Vec<NodeId>,
    /// `None` until all nodes were asked.
    copies: Option<Vec<HeldLogs>>,
    /// A copy goes on where its node stopped answering.
    cursors: BTreeMap<LogSource, RecordCursor>,
    /// What the pages lack. It is complete after the last one.
    pub(crate) gaps: Vec<LogGap>,
}

impl UserRecords<'_> {
    pub(crate) async fn next_page(&mut self) -> Option<RecordsPage> {
        while let Some(node) = self.nodes.pop() {
            let cursor =
                self.cursors.entry(LogSource { cluster: self.cluster.cluster().to_owned(), node }).or_default();
            let read = self.service.page_at(self.cluster, (node, None), self.identity, *cursor).await;
            let Some(LogReading { found: page, gaps }) = read else { continue };
            self.gaps.extend(gaps);
            match page.next {
                Some(next) => {
                    *cursor = next;
                    self.nodes.push(node);
                }
                None => self.answered.push(node),
            }
            return Some(page);
        }
        if self.copies.is_none() {
            let other = self.service.keeper.other_logs(self.cluster, &self.answered, 0, u64::MAX).await;
            self.gaps.extend(other.gaps);
            self.copies = Some(other.copies);
        }
        let copies = self.copies.as_mut()?;
        while let Some(copy) = copies.pop() {
            let cursor = self.cursors.entry(copy.source.clone()).or_default();
            let read = read_copy(&copy, |place| self.service.page_at(self.cluster, place, self.identity, *cursor));
            let Some(LogReading { found: page, gaps }) = read.await else {
                self.gaps.push(copy.source.gap(self.cluster.cluster(), 0, None));
                continue;
            };
            self.gaps.extend(gaps);
            if let Some(next) = page.next {
                *cursor = next;
                copies.push(copy);
            }
            return Some(page);
        }
        None
    }
}

/// Requests records from other nodes, and answers their requests.
pub struct RecordsService {
    logs: Arc<NodeLogs>,
    keeper: Arc<LogKeeper>,
    cluster: StartedCluster,
    page_calls: Questions<Option<RecordsPage>>,
    instruction_calls: Questions<Option<Vec<Instruction>>>,
    search_calls: Questions<Option<Vec<FoundRecord>>>,
    /// Limits concurrent reads for other nodes, so that they do not take the whole disk.
    read_permits: Arc<Semaphore>,
}

impl RecordsService {
    pub(crate) fn new(
        dir: PathBuf,
        keeper: Arc<LogKeeper>,
        key: &ClusterKey,
        vault: Vault,
        cluster: StartedCluster,
    ) -> Self {
        let logs = NodeLogs { dir, copy_of: None, vault, index: Arc::new(BlindIndex::new(key)) };
        Self {
            logs: Arc::new(logs),
            keeper,
            cluster,
            page_calls: Questions::default(),
            instruction_calls: Questions::default(),
            search_calls: Questions::default(),
            read_permits: Arc::new(Semaphore::new(limits::ARCHIVES_AT_ONCE)),
        }
    }

    pub(crate) fn keeper(&self) -> &Arc<LogKeeper> {
        &self.keeper
    }

    fn logs_here(&self, copy_of: Option<LogSource>) -> Option<Arc<NodeLogs>> {
        let Some(source) = &copy_of else { return Some(self.logs.clone()) };
        Some(Arc::new(NodeLogs { dir: self.keeper.copy_dir(source).ok()?, copy_of, ..NodeLogs::clone(&self.logs) }))
    }

    /// Begins to read all records about the user.
    pub(crate) fn of_user<'a>(&'a self, cluster: &'a Cluster, identity: &'a Identity) -> UserRecords<'a> {
        let nodes = cluster.reached().into_iter().rev().map(|(node, _)| node).collect();
        UserRecords {
            service: self,
            cluster,
            identity,
            nodes,
            answered: Vec::new(),
            copies: None,
            cursors: BTreeMap::new(),
            gaps: Vec::new(),
        }
    }

    /// Joins what `read` finds at the nodes and in the copies of all others, and says what is still lacking.
    async fn read_everywhere<T, F: Future<Output = Option<LogReading<Vec<T>>>>>(
        &self,
        cluster: &Cluster,
        since_ms: u64,
        until_ms: u64,
        read: impl Fn(LogPlace) -> F,
    ) -> (Vec<T>, Vec<LogGap>) {
        let nodes: Vec<NodeId> = cluster.reached().into_iter().map(|(node, _)| node).collect();
        let answers = join_all(nodes.iter().map(|node| read((*node, None)))).await;
        let (answered, mut readings): (Vec<NodeId>, Vec<_>) =
            nodes.into_iter().zip(answers).filter_map(|(node, reading)| Some((node, reading?))).unzip();
        let mut other = self.keeper.other_logs(cluster, &answered, since_ms, until_ms).await;
        for copy in other.copies {
            match read_copy(&copy, &read).await {
                Some(reading) => readings.push(reading),
                None => other.gaps.push(copy.source.gap(cluster.cluster(), 0, None)),
            }
        }
        let mut all = Vec::new();
        for LogReading { found, gaps } in readings {
            all.extend(found);
            other.gaps.extend(gaps);
        }
        (all, other.gaps)
    }

    /// Returns a page of a node's records about the user. It does not say what it lacks, so answers use [`Self::of_user`].
    pub(crate) async fn page(
        &self,
        node: NodeId,
        identity: &Identity,
        after: RecordCursor,
    ) -> Result<RecordsPage, ErrorCode> {
        let cluster = self.cluster.get().ok_or(ErrorCode::Unavailable)?;
        let failure = if node == cluster.node() { ErrorCode::Internal } else { ErrorCode::Unavailable };
        Ok(self.page_at(cluster, (node, None), identity, after).await.ok_or(failure)?.found)
    }

    async fn page_at(
        &self,
        cluster: &Cluster,
        place: LogPlace,
        identity: &Identity,
        after: RecordCursor,
    ) -> Option<LogReading<RecordsPage>> {
        if place.0 == cluster.node() {
            return read_page(self.logs_here(place.1)?, cluster.clone(), identity.clone(), after).await;
        }
        let Identity { app, user } = identity.clone();
        ask(cluster, &self.page_calls, place, |number| RecordsMessage::Ask { number, app, user, after }).await
    }

    /// Returns the instructions of an app from all nodes.
    pub(crate) async fn instructions(&self, app: &AppId) -> Result<Instructions, ErrorCode> {
        let Some(cluster) = self.cluster.get() else { return Err(ErrorCode::Unavailable) };
        let read = |place: LogPlace| async move {
            let app = app.clone();
            if place.0 == cluster.node() {
                return read_instructions(self.logs_here(place.1)?, cluster, app).await;
            }
            ask(cluster, &self.instruction_calls, place, |number| RecordsMessage::AskInstructions { number, app }).await
        };
        let (mut instructions, gaps) = self.read_everywhere(cluster, 0, u64::MAX, read).await;
        instructions.sort_by_key(|instruction| Reverse(instruction.time_ms));
        Ok(Instructions { instructions, missing: LogGap::nodes(&gaps), gaps })
    }

    /// Returns the newest matching records of all nodes, newest first, and what they lack.
    pub(crate) async fn find(&self, query: &RecordsQuery) -> Result<(Vec<FoundRecord>, Vec<LogGap>), ErrorCode> {
        let Some(cluster) = self.cluster.get() else { return Err(ErrorCode::Unavailable) };
        let read = |place: LogPlace| async move {
            let query = query.clone();
            if place.0 == cluster.node() {
                return search_logs(self.logs_here(place.1)?, cluster, query).await;
            }
            ask(cluster, &self.search_calls, place, |number| RecordsMessage::Find { number, query }).await
        };
        let (mut all, gaps) = self.read_everywhere(cluster, query.since_ms, query.until_ms, read).await;
        all.sort_by_key(|found| Reverse(found.time_ms));
        all.truncate(query.limit);
        if query.opened && query.by.is_some() {
            Box::pin(super::named_users::name_users(cluster, &self.logs.index, &mut all)).await?;
        }
        Ok((all, gaps))
    }

    /// Handles a message from another node, about this node's logs or about its copy of another node's.
    pub(crate) fn on_message(&self, from: NodeId, copy_of: Option<LogSource>, message: RecordsMessage) {
        match message {
            RecordsMessage::Answer { number, page } => self.page_calls.answered(from, number, page),
            RecordsMessage::Instructions { number, found } => self.instruction_calls.answered(from, number, found),
            RecordsMessage::Found { number, found } => self.search_calls.answered(from, number, found),
            RecordsMessage::Find { number, query } => self.serve(from, copy_of, move |logs, cluster| async move {
                let found = search_logs(logs, &cluster, query).await.and_then(LogReading::if_whole);
                RecordsMessage::Found { number, found }
            }),
            RecordsMessage::AskInstructions { number, app } => {
                self.serve(from, copy_of, move |logs, cluster| async move {
                    let found = read_instructions(logs, &cluster, app).await.and_then(LogReading::if_whole);
                    RecordsMessage::Instructions { number, found }
                })
            }
            RecordsMessage::Ask { number, app, user, after } => {
                self.serve(from, copy_of, move |logs, cluster| async move {
                    let page = read_page(logs, cluster, Identity { app, user }, after).await;
                    RecordsMessage::Answer { number, page: page.and_then(LogReading::if_whole) }
                })
            }
        }
    }

    fn serve<F: Future<Output = RecordsMessage> + Send + 'static>(
        &self,
        from: NodeId,
        copy_of: Option<LogSource>,
        answer: impl FnOnce(Arc<NodeLogs>, Cluster) -> F,
    ) {
        let Some(((cluster, runtime), logs)) = self.cluster.with_runtime().cloned().zip(self.logs_here(copy_of)) else {
            return;
        };
        let permits = self.read_permits.clone();
        let answer = answer(logs, cluster.clone());
        runtime.spawn(async move {
            let Ok(_permit) = permits.acquire().await else { return };
            // Ignore errors: the caller has a timeout.
            let _ = cluster.send_message(from, Topic::Records.encode(&answer.await));
        });
    }
}

async fn ask<T>(
    cluster: &Cluster,
    calls: &Questions<Option<T>>,
    (node, copy_of): LogPlace,
    question: impl FnOnce(u64) -> RecordsMessage,
) -> Option<LogReading<T>> {
    let send = |number| match copy_of {
        None => cluster.send_message(node, Topic::Records.encode(&question(number))),
        Some(source) => cluster.send_message(node, Topic::CopyRecords.encode(&(source, question(number)))),
    };
    let within = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
    calls.ask(node, within, send).await.ok().flatten().map(LogReading::whole)
}

async fn search_logs(
    logs: Arc<NodeLogs>,
    cluster: &Cluster,
    mut query: RecordsQuery,
) -> Option<LogReading<Vec<FoundRecord>>> {
    query.limit = query.limit.min(RECORDS_FOUND);
    let wanted = query.clone();
    let texts = Texts::new(logs.vault.clone());
    let reading = read_logs(logs, cluster, move |logs, source, damage| {
        let NodeLogs { dir, vault, index, .. } = logs;
        NodeLogSearch { dir, vault, index, cluster: &source.cluster, node: source.node }.find(&wanted, damage)
    });
    let LogReading { found, gaps } = reading.await?;
    let (mut found, keys): (Vec<_>, Vec<_>) = found.into_iter().unzip();
    if query.opened {
        let open_address = |sealed: &SealedText| match &query.user {
            Some((app, user)) => texts.open(app, user, TextKind::MailAddress, sealed),
            None => hidden_address(sealed),
        };
        open_for_staff(cluster, &mut found, open_address).await;
    }
    Some(LogReading { found: found.into_iter().zip(keys).map(|entry| to_found_record(entry, &query)).collect(), gaps })
}

async fn read_instructions(logs: Arc<NodeLogs>, cluster: &Cluster, app: AppId) -> Option<LogReading<Vec<Instruction>>> {
    read_logs(logs, cluster, move |logs, source, damage| {
        instructions::read_instructions(&logs.dir, &logs.vault, &source.cluster, source.node, &app, damage)
    })
    .await
}

async fn read_page(
    logs: Arc<NodeLogs>,
    cluster: Cluster,
    identity: Identity,
    after: RecordCursor,
) -> Option<LogReading<RecordsPage>> {
    let consented = load_consent(&cluster, &identity).await;
    read_logs(logs, &cluster, move |logs, source, damage| logs.page(source, &identity, &consented, after, damage)).await
}

/// Reads on the blocking pool. Logs an error and returns `None` for it.
async fn read_logs<T: Send + 'static>(
    logs: Arc<NodeLogs>,
    cluster: &Cluster,
    read: impl FnOnce(&NodeLogs, &LogSource, &mut LogDamage) -> Result<T, ArchiveError> + Send + 'static,
) -> Option<LogReading<T>> {
    let source = logs.source(cluster);
    let name = cluster.cluster().to_owned();
    let reading = tokio::task::spawn_blocking(move || {
        let mut damage = LogDamage::default();
        let found = read(&logs, &source, &mut damage);
        if !damage.is_empty() {
            tracing::error!(event = "audit_read_failed", dir = %logs.dir.display(), "audit records are damaged");
        }
        found.map(|found| LogReading { found, gaps: source.damaged(&name, &damage) })
    });
    match reading.await.ok()? {
        Ok(reading) => Some(reading),
        Err(error) => {
            tracing::error!(event = "audit_read_failed", %error, "cannot read the audit logs for a user or an app");
            None
        }
    }
}

impl NodeLogs {
    fn source(&self, cluster: &Cluster) -> LogSource {
        self.copy_of
            .clone()
            .unwrap_or_else(|| LogSource { cluster: cluster.cluster().to_owned(), node: cluster.node() })
    }

    /// Blocks on the disk.
    fn page(
        &self,
        source: &LogSource,
        identity: &Identity,
        consented: &Consented,
        after: RecordCursor,
        damage: &mut LogDamage,
    ) -> Result<RecordsPage, ArchiveError> {
        let value = self.index.of(identity.app.as_str(), Indexed::User.as_str(), identity.user.as_str());
        let index = Index { of: Indexed::User, value };
        let mut page = RecordsPage::default();
        let mut bytes = 0;
        for (number, log) in
            (0..).zip(RecordLifecycle::IN_COPY.map(RecordLifecycle::log)).filter(|(number, _)| *number >= after.log)
        {
            let from = if number == after.log { after.sequence } else { 0 };
            let directory = LogDirectory::of_node(&self.dir, log.as_str())?;
            let origin = audit::origin(&source.cluster, source.node, log);
            for day in days_from(&directory, from)? {
                for record in IntactRecords::of_day(&directory, day, damage) {
                    if record.sequence < from || !is_about(&record, &index) {
                        continue;
                    }
                    let Some(line) =
                        journal::open_record(log, &origin, &record, &self.vault).map(|it| to_json(it, consented))
                    else {
                        continue;
                    };
                    bytes += line.len();
                    page.lines.push((log, line));
                    if bytes >= limits::ARCHIVE_PART_BYTES {
                        page.next = Some(RecordCursor { log: number, sequence: record.sequence + 1 });
                        return Ok(page);
                    }
                }
            }
        }
        Ok(page)
    }
}

/// Returns the days that may have records from `sequence` on, oldest first.
fn days_from(directory: &LogDirectory, sequence: u64) -> Result<Vec<Day>, ArchiveError> {
    let segments = audit::segments(directory)?;
    let begins_before = |name: &str| Segment::open(directory, name).is_ok_and(|segment| segment.first() < sequence);
    let first = segments.iter().rposition(|(_, name)| begins_before(name)).unwrap_or(0);
    Ok(segments[first..].iter().map(|(day, _)| *day).collect())
}

fn is_about(record: &AuditRecord, index: &Index) -> bool {
    let RecordEntry::Event(facts) = &record.entry else { return false };
    RecordSkeleton::decode(facts).is_ok_and(|facts| facts.indexes.contains(index))
}

/// Returns a record as JSON, opened with the user's keys.
fn to_json(mut entry: security::LoggedRecord, consented: &Consented) -> String {
    entry.record.event.open_consented(consented, "");
    serde_json::to_value(&entry).unwrap_or(Value::Null).to_string()
}
