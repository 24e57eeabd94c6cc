//! Reads the audit logs of all nodes for one user. Each node reads its own files for the node that asks.

use std::cmp::Reverse;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{AppId, NodeId, UserId};
use chat::limits;
use chat::privacy::FieldGroup;
use cluster::Cluster;
use cluster::pending_calls::Questions;
use futures_util::future::join_all;
use node_auth::Identity;
use node_base::started_cluster::StartedCluster;
use node_control::privacy::{Instruction, Instructions};
use security::consented::{Consented, load_consent};
use security::envelope::{Index, Indexed, RecordSkeleton};
use security::features::group_of;
use security::journal;
use security::record::{ACT_OBJECT, SecurityEvent};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use storage::ClusterKey;
use storage::audit::{self, ArchiveError, AuditRecord, BlindIndex, LogDirectory, LogName, RecordEntry, Segment};
use storage::vault::Vault;
use tokio::sync::Semaphore;
use tokio::task::JoinError;

use super::instructions;
use super::record_search::{FoundRecord, NodeLogSearch, RecordsQuery};
use crate::peers::Topic;

/// Logs with the actions of users. Findings of rules are only for the security staff.
const LOGS: [LogName; 2] = [LogName::Login, LogName::Usage];

/// Maximum number of records that a node returns for one search, so that they fit into a message.
pub(crate) const RECORDS_FOUND: usize = 500;

/// A position in a node's logs. `log` is an index of `LOGS`.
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

/// The logs of this node.
struct NodeLogs {
    dir: PathBuf,
    vault: Vault,
    index: BlindIndex,
}

/// Requests records from other nodes, and answers their requests.
pub struct RecordsService {
    logs: Arc<NodeLogs>,
    cluster: StartedCluster,
    page_calls: Questions<Option<RecordsPage>>,
    instruction_calls: Questions<Option<Vec<Instruction>>>,
    search_calls: Questions<Option<Vec<FoundRecord>>>,
    /// Limits concurrent reads for other nodes, so that they do not take the whole disk.
    read_permits: Arc<Semaphore>,
}

impl RecordsService {
    pub(crate) fn new(dir: PathBuf, key: &ClusterKey, vault: Vault, cluster: StartedCluster) -> Self {
        let logs = NodeLogs { dir, vault, index: BlindIndex::new(key) };
        Self {
            logs: Arc::new(logs),
            cluster,
            page_calls: Questions::default(),
            instruction_calls: Questions::default(),
            search_calls: Questions::default(),
            read_permits: Arc::new(Semaphore::new(limits::ARCHIVES_AT_ONCE)),
        }
    }

    /// Returns a page of a node's records about the user.
    pub(crate) async fn page(
        &self,
        node: NodeId,
        identity: &Identity,
        after: RecordCursor,
    ) -> Result<RecordsPage, ErrorCode> {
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
        self.page_calls.ask(node, within, send).await.ok().flatten().ok_or(ErrorCode::Unavailable)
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
            (node, self.instruction_calls.ask(node, within, send).await.ok().flatten())
        };
        let mut instructions = Vec::new();
        let mut missing = Vec::new();
        for (node, found) in join_all(cluster.reached().into_iter().map(|(node, _)| ask_node(node))).await {
            match found {
                Some(found) => instructions.extend(found),
                None => missing.push(node),
            }
        }
        instructions.sort_by_key(|instruction| Reverse(instruction.time_ms));
        Ok(Instructions { instructions, missing })
    }

    /// Returns the newest matching records of all nodes, newest first, and the nodes that did not respond.
    pub(crate) async fn find(&self, query: &RecordsQuery) -> Result<(Vec<FoundRecord>, Vec<NodeId>), ErrorCode> {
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
            (node, self.search_calls.ask(node, within, send).await.ok().flatten())
        };
        let mut all = Vec::new();
        let mut missing = Vec::new();
        for (node, found) in join_all(cluster.reached().into_iter().map(|(node, _)| ask_node(node))).await {
            match found {
                Some(found) => all.extend(found),
                None => missing.push(node),
            }
        }
        all.sort_by_key(|found| Reverse(found.time_ms));
        all.truncate(query.limit);
        Ok((all, missing))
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
                    let found = search_logs(logs, &cluster, query).await;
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
                    let found = read_instructions(logs, &cluster, app).await;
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
                    let page = read_page(logs, cluster.clone(), Identity { app, user }, after).await;
                    // Ignore errors: the caller has a timeout.
                    let _ = cluster.send_message(from, Topic::Records.encode(&RecordsMessage::Answer { number, page }));
                });
            }
        }
    }
}

async fn search_logs(logs: Arc<NodeLogs>, cluster: &Cluster, mut query: RecordsQuery) -> Option<Vec<FoundRecord>> {
    query.limit = query.limit.min(RECORDS_FOUND);
    let name = cluster.cluster().to_owned();
    let node = cluster.node();
    let read = move || {
        let dir = &logs.dir;
        let vault = &logs.vault;
        let index = &logs.index;
        NodeLogSearch { dir, vault, index, cluster: &name, node }.find(&query)
    };
    ok_or_log(tokio::task::spawn_blocking(read).await)
}

async fn read_instructions(logs: Arc<NodeLogs>, cluster: &Cluster, app: AppId) -> Option<Vec<Instruction>> {
    let name = cluster.cluster().to_owned();
    let node = cluster.node();
    let read = move || instructions::read_instructions(&logs.dir, &logs.vault, &name, node, &app);
    ok_or_log(tokio::task::spawn_blocking(read).await)
}

/// Logs an error and returns `None` for it.
fn ok_or_log<T>(read: Result<Result<T, ArchiveError>, JoinError>) -> Option<T> {
    match read {
        Ok(Ok(found)) => Some(found),
        Ok(Err(error)) => {
            tracing::error!(event = "audit_read_failed", %error, "cannot read the audit logs for a user or an app");
            None
        }
        Err(_) => None,
    }
}

async fn read_page(
    logs: Arc<NodeLogs>,
    cluster: Cluster,
    identity: Identity,
    after: RecordCursor,
) -> Option<RecordsPage> {
    let consented = load_consent(&cluster, &identity).await;
    let read =
        tokio::task::spawn_blocking(move || logs.page(cluster.cluster(), cluster.node(), &identity, &consented, after));
    ok_or_log(read.await)
}

impl NodeLogs {
    /// Blocks on the disk.
    fn page(
        &self,
        cluster: &str,
        node: NodeId,
        identity: &Identity,
        consented: &Consented,
        after: RecordCursor,
    ) -> Result<RecordsPage, ArchiveError> {
        let value = self.index.of(identity.app.as_str(), Indexed::User.as_str(), identity.user.as_str());
        let index = Index { of: Indexed::User, value };
        let mut page = RecordsPage::default();
        let mut bytes = 0;
        for (number, log) in (0..).zip(LOGS).filter(|(number, _)| *number >= after.log) {
            if !self.dir.join(log.as_str()).is_dir() {
                continue;
            }
            let from = if number == after.log { after.sequence } else { 0 };
            let directory = LogDirectory::of_node(&self.dir, log.as_str())?;
            let origin = audit::origin(cluster, node, log);
            for name in segments_from(&directory, from)? {
                let mut segment = Segment::open(&directory, &name)?;
                while let Some(read) = segment.read()? {
                    let record = &read.record;
                    if record.sequence < from || !is_about(record, &index) {
                        continue;
                    }
                    let Some(line) =
                        journal::open_record(log, &origin, record, &self.vault).map(|it| to_json(it, consented))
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

/// Returns the segments with records from `sequence` on, oldest first.
fn segments_from(directory: &LogDirectory, sequence: u64) -> Result<Vec<String>, ArchiveError> {
    let mut names: Vec<String> = audit::segments(directory)?.into_iter().map(|(_, name)| name).collect();
    let mut first = 0;
    for (index, name) in names.iter().enumerate() {
        if Segment::open(directory, name)?.first() <= sequence {
            first = index;
        }
    }
    Ok(names.split_off(first))
}

fn is_about(record: &AuditRecord, index: &Index) -> bool {
    let RecordEntry::Event(facts) = &record.entry else { return false };
    RecordSkeleton::decode(facts).is_ok_and(|facts| facts.indexes.contains(index))
}

/// Returns a record as JSON, opened with the user's keys.
fn to_json(mut entry: security::LoggedRecord, consented: &Consented) -> String {
    let open = |group, field: &str, value: &str| consented.open(group, field, value).unwrap_or_default();
    if let SecurityEvent::Act { object, .. } = &mut entry.record.event {
        *object = open(FieldGroup::C8, ACT_OBJECT, object);
    }
    if let Some(device) = entry.record.event.visit_mut().and_then(|visit| visit.device.as_mut()) {
        device.features.retain_mut(|feature| {
            let group = group_of(&feature.name).unwrap_or(FieldGroup::C0);
            feature.value = open(group, &feature.name, &feature.value);
            !feature.value.is_empty()
        });
    }
    serde_json::to_value(&entry).unwrap_or(Value::Null).to_string()
}
