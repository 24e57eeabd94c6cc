//! Reads the audit logs of all nodes for one user. Each node reads its own files for the node that asks.
//! For nodes that are gone or do not answer, the node that asks reads its copies.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, UserId};
use chat::limits;
use cluster::Cluster;
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_auth::Identity;
use node_base::started_cluster::StartedCluster;
use node_control::privacy::{Instruction, Instructions};
use security::consented::{Consented, load_consent};
use security::copies::LogKeeper;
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
use tokio::sync::Semaphore;

use super::instructions;
use super::record_search::{FoundRecord, NodeLogSearch, RecordsQuery, open_for_staff, to_found_record};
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

    /// Messages between nodes have no room for gaps. A node that gets `None` reads its copy, and names a gap itself.
    fn if_whole(self) -> Option<T> {
        self.gaps.is_empty().then_some(self.found)
    }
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
    copies: Option<Vec<(LogSource, PathBuf)>>,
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
            let read = self.service.page_with_gaps(node, self.identity, *cursor).await;
            let Ok(LogReading { found: page, gaps }) = read else { continue };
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
        let copies = self.copies.get_or_insert_with(|| {
            let other = self.service.keeper.other_logs(self.cluster, &self.answered, 0, u64::MAX);
            self.gaps.extend(other.gaps);
            other.copies
        });
        while let Some((source, dir)) = copies.pop() {
            let cursor = self.cursors.entry(source.clone()).or_default();
            let logs = self.service.copy(&source, dir.clone());
            let read = read_page(logs, self.cluster.clone(), self.identity.clone(), *cursor).await;
            let Some(LogReading { found: page, gaps }) = read else {
                self.gaps.push(source.gap(self.cluster.cluster(), 0, None));
                continue;
            };
            self.gaps.extend(gaps);
            if let Some(next) = page.next {
                *cursor = next;
                copies.push((source, dir));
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

    fn copy(&self, source: &LogSource, dir: PathBuf) -> Arc<NodeLogs> {
        Arc::new(NodeLogs { dir, copy_of: Some(source.clone()), ..NodeLogs::clone(&self.logs) })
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

    /// Joins the answers of the nodes with what `read` finds in the copies of all others, and says what is still lacking.
    async fn complete<T, F: Future<Output = Option<LogReading<Vec<T>>>>>(
        &self,
        cluster: &Cluster,
        answers: Vec<(NodeId, Option<LogReading<Vec<T>>>)>,
        since_ms: u64,
        until_ms: u64,
        read: impl Fn(Arc<NodeLogs>) -> F,
    ) -> (Vec<T>, Vec<LogGap>) {
        let answered: Vec<NodeId> =
            answers.iter().filter(|(_, found)| found.is_some()).map(|(node, _)| *node).collect();
        let mut readings: Vec<_> = answers.into_iter().filter_map(|(_, reading)| reading).collect();
        let mut other = self.keeper.other_logs(cluster, &answered, since_ms, until_ms);
        for (source, dir) in other.copies {
            match read(self.copy(&source, dir)).await {
                Some(reading) => readings.push(reading),
                None => other.gaps.push(source.gap(cluster.cluster(), 0, None)),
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
        Ok(self.page_with_gaps(node, identity, after).await?.found)
    }

    async fn page_with_gaps(
        &self,
        node: NodeId,
        identity: &Identity,
        after: RecordCursor,
    ) -> Result<LogReading<RecordsPage>, ErrorCode> {
        let Some(cluster) = self.cluster.get() else { return Err(ErrorCode::Unavailable) };
        if node == cluster.node() {
            return read_page(self.logs.clone(), cluster.clone(), identity.clone(), after)
                .await
                .ok_or(ErrorCode::Internal);
        }
        let Identity { app, user } = identity.clone();
        let send = |number| {
            cluster.send_message(node, Topic::Records.encode(&RecordsMessage::Ask { number, app, user, after }))
        };
        let within = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
        self.page_calls
            .ask(node, within, send)
            .await
            .ok()
            .flatten()
            .map(LogReading::whole)
            .ok_or(ErrorCode::Unavailable)
    }

    /// Returns the instructions of an app from all nodes.
    pub(crate) async fn instructions(&self, app: &AppId) -> Result<Instructions, ErrorCode> {
        let Some(cluster) = self.cluster.get() else { return Err(ErrorCode::Unavailable) };
        let ask_node = async |node| {
            if node == cluster.node() {
                return (node, read_instructions(self.logs.clone(), cluster, app.clone()).await);
            }
            let ask = |number| RecordsMessage::AskInstructions { number, app: app.clone() };
            let send = |number| cluster.send_message(node, Topic::Records.encode(&ask(number)));
            let within = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
            (node, self.instruction_calls.ask(node, within, send).await.ok().flatten().map(LogReading::whole))
        };
        let answers = join_all(cluster.reached().into_iter().map(|(node, _)| ask_node(node))).await;
        let read = |logs| read_instructions(logs, cluster, app.clone());
        let (mut instructions, gaps) = self.complete(cluster, answers, 0, u64::MAX, read).await;
        instructions.sort_by_key(|instruction| Reverse(instruction.time_ms));
        Ok(Instructions { instructions, missing: LogGap::nodes(&gaps), gaps })
    }

    /// Returns the newest matching records of all nodes, newest first, and what they lack.
    pub(crate) async fn find(&self, query: &RecordsQuery) -> Result<(Vec<FoundRecord>, Vec<LogGap>), ErrorCode> {
        let Some(cluster) = self.cluster.get() else { return Err(ErrorCode::Unavailable) };
        let ask_node = async |node| {
            if node == cluster.node() {
                return (node, search_logs(self.logs.clone(), cluster, query.clone()).await);
            }
            let send = |number| {
                cluster
                    .send_message(node, Topic::Records.encode(&RecordsMessage::Find { number, query: query.clone() }))
            };
            let within = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
            (node, self.search_calls.ask(node, within, send).await.ok().flatten().map(LogReading::whole))
        };
        let answers = join_all(cluster.reached().into_iter().map(|(node, _)| ask_node(node))).await;
        let read = |logs| search_logs(logs, cluster, query.clone());
        let (mut all, gaps) = self.complete(cluster, answers, query.since_ms, query.until_ms, read).await;
        all.sort_by_key(|found| Reverse(found.time_ms));
        all.truncate(query.limit);
        Ok((all, gaps))
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: RecordsMessage) {
        match message {
            RecordsMessage::Answer { number, page } => self.page_calls.answered(from, number, page),
            RecordsMessage::Instructions { number, found } => self.instruction_calls.answered(from, number, found),
            RecordsMessage::Found { number, found } => self.search_calls.answered(from, number, found),
            RecordsMessage::Find { number, query } => {
                let Some((cluster, runtime)) = self.cluster.with_runtime().cloned() else { return };
                let logs = self.logs.clone();
                let permits = self.read_permits.clone();
                runtime.spawn(async move {
                    let Ok(_permit) = permits.acquire().await else { return };
                    let found = search_logs(logs, &cluster, query).await.and_then(LogReading::if_whole);
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(from, Topic::Records.encode(&RecordsMessage::Found { number, found }));
                });
            }
            RecordsMessage::AskInstructions { number, app } => {
                let Some((cluster, runtime)) = self.cluster.with_runtime().cloned() else { return };
                let logs = self.logs.clone();
                let permits = self.read_permits.clone();
                runtime.spawn(async move {
                    let Ok(_permit) = permits.acquire().await else { return };
                    let found = read_instructions(logs, &cluster, app).await.and_then(LogReading::if_whole);
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster
                        .send_message(from, Topic::Records.encode(&RecordsMessage::Instructions { number, found }));
                });
            }
            RecordsMessage::Ask { number, app, user, after } => {
                let Some((cluster, runtime)) = self.cluster.with_runtime().cloned() else { return };
                let logs = self.logs.clone();
                let permits = self.read_permits.clone();
                runtime.spawn(async move {
                    let Ok(_permit) = permits.acquire().await else { return };
                    let page = read_page(logs, cluster.clone(), Identity { app, user }, after)
                        .await
                        .and_then(LogReading::if_whole);
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(from, Topic::Records.encode(&RecordsMessage::Answer { number, page }));
                });
            }
        }
    }
}

async fn search_logs(
    logs: Arc<NodeLogs>,
    cluster: &Cluster,
    mut query: RecordsQuery,
) -> Option<LogReading<Vec<FoundRecord>>> {
    query.limit = query.limit.min(RECORDS_FOUND);
    let wanted = query.clone();
    let reading = read_logs(logs, cluster, move |logs, source, damage| {
        let NodeLogs { dir, vault, index, .. } = logs;
        NodeLogSearch { dir, vault, index, cluster: &source.cluster, node: source.node }.find(&wanted, damage)
    });
    let LogReading { mut found, gaps } = reading.await?;
    if query.opened {
        open_for_staff(cluster, &mut found).await;
    }
    Some(LogReading { found: found.into_iter().map(|entry| to_found_record(entry, &query)).collect(), gaps })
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
