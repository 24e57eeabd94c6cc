//! Requests records of audit logs from other nodes, with messages between nodes.

use std::sync::Arc;
use std::time::Duration;

use chat::ids::NodeId;
use chat::limits;
use cluster::pending_calls::Questions;
use cluster::{CallError, Cluster};
use serde::{Deserialize, Serialize};
use storage::audit::copies::LogSource;
use storage::audit::{Anchor, LogName, Proved};
use tokio::sync::Semaphore;

use super::archivist::{AuditReader, EvidenceQuery, RecordsRequest, RecordsResponse};
use crate::copies::{HeldLogs, LogKeeper, OtherLogs};

const TIMEOUT: Duration = Duration::from_millis(limits::INQUIRY_DEADLINE_MS);

/// Messages between nodes. The order of variants is the format: add new ones at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum InquiryMessage {
    Ask {
        number: u64,
        question: RecordsRequest,
    },
    /// An error is a text for people.
    Answer {
        number: u64,
        found: Result<RecordsResponse, String>,
    },
    AskCopy {
        number: u64,
        source: LogSource,
        question: RecordsRequest,
    },
}

/// Records of one log of a node, with their proofs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Records {
    pub node: NodeId,
    pub log: LogName,
    /// None: the node has signed nothing yet, or there is nothing to prove.
    pub anchor: Option<Anchor>,
    pub records: Vec<Proved>,
    /// There are more records than requested.
    pub cut: bool,
}

/// Sends a message to another node.
pub type SendInquiry = fn(&Cluster, NodeId, InquiryMessage) -> Result<(), CallError>;

/// Requests records, and answers the requests of other nodes. Clones share the state.
#[derive(Clone)]
pub struct Inquiries(Arc<InquiriesShared>);

struct InquiriesShared {
    reader: AuditReader,
    keeper: Arc<LogKeeper>,
    send: SendInquiry,
    pending: Questions<Result<RecordsResponse, String>>,
    /// Limits how many requests of other nodes are handled at once. The others are refused, and their senders try
    /// again.
    read_permits: Semaphore,
}

impl InquiriesShared {
    /// Reads this node's logs, or its copy of another node's. Blocks on the disk.
    fn read(&self, copy_of: Option<&LogSource>, request: &RecordsRequest) -> Result<RecordsResponse, String> {
        let dir = copy_of.map(|source| self.keeper.copy_dir(source)).transpose().map_err(|error| error.to_string())?;
        dir.map_or_else(|| self.reader.clone(), AuditReader::new).read(request).map_err(|error| error.to_string())
    }
}

impl Inquiries {
    pub fn new(reader: AuditReader, keeper: Arc<LogKeeper>, send: SendInquiry) -> Self {
        let pending = Questions::default();
        let read_permits = Semaphore::new(limits::INQUIRIES);
        Self(Arc::new(InquiriesShared { reader, keeper, send, pending, read_permits }))
    }

    /// Handles a message from another node. `respond` sends the response, if the node is still connected.
    pub fn receive(
        &self,
        from: NodeId,
        message: InquiryMessage,
        respond: impl FnOnce(InquiryMessage) + Send + 'static,
    ) {
        let (number, copy_of, question) = match message {
            InquiryMessage::Answer { number, found } => return self.0.pending.answered(from, number, found),
            InquiryMessage::Ask { number, question } => (number, None, question),
            InquiryMessage::AskCopy { number, source, question } => (number, Some(source), question),
        };
        let shared = self.0.clone();
        let run = move || {
            let found = match shared.read_permits.try_acquire() {
                Ok(_permit) => shared.read(copy_of.as_ref(), &question),
                Err(_) => Err(BUSY.to_owned()),
            };
            respond(InquiryMessage::Answer { number, found });
        };
        // Peers are always served on a runtime.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(run);
        }
    }

    async fn fetch_page(
        &self,
        cluster: &Cluster,
        node: NodeId,
        copy_of: Option<LogSource>,
        question: RecordsRequest,
    ) -> Result<RecordsResponse, String> {
        if node == cluster.node() {
            let shared = self.0.clone();
            let read = tokio::task::spawn_blocking(move || shared.read(copy_of.as_ref(), &question)).await;
            return read.map_err(|error| error.to_string())?;
        }
        let send = |number| match copy_of {
            None => (self.0.send)(cluster, node, InquiryMessage::Ask { number, question }),
            Some(source) => (self.0.send)(cluster, node, InquiryMessage::AskCopy { number, source, question }),
        };
        self.0.pending.ask(node, TIMEOUT, send).await.map_err(|why| why.to_string())?
    }

    /// Returns the copies to read besides the logs of the nodes that have `answered`, and what is lacking even then.
    pub async fn other_logs(&self, cluster: &Cluster, answered: &[NodeId], wanted: &EvidenceQuery) -> OtherLogs {
        self.0.keeper.other_logs(cluster, answered, wanted.since_ms, wanted.until_ms).await
    }

    /// Does the same as [`Self::records`] with a copy, at the first of its holders that can read it.
    pub async fn records_of_copy(
        &self,
        cluster: &Cluster,
        copy: &HeldLogs,
        log: LogName,
        wanted: &EvidenceQuery,
        limit: usize,
    ) -> Result<Records, String> {
        let mut failure = "no node has it".to_owned();
        for holder in &copy.holders {
            match self.records(cluster, *holder, Some(&copy.source), log, wanted, limit).await {
                Ok(found) => return Ok(found),
                Err(why) => failure = why,
            }
        }
        Err(failure)
    }

    /// All matching records of a log, up to `limit`: of a node's own, or of its copy of another node's.
    pub async fn records(
        &self,
        cluster: &Cluster,
        node: NodeId,
        copy_of: Option<&LogSource>,
        log: LogName,
        wanted: &EvidenceQuery,
        limit: usize,
    ) -> Result<Records, String> {
        let writer = copy_of.map_or(node, |source| source.node);
        let mut records = Records { node: writer, log, anchor: None, records: Vec::new(), cut: false };
        let mut from = 0;
        let mut size = None;
        let mut attempts = 0;
        loop {
            let request = RecordsRequest { log, wanted: wanted.clone(), from, size };
            let response = match self.fetch_page(cluster, node, copy_of.cloned(), request).await {
                Err(why) if why == BUSY && attempts < BUSY_RETRIES => {
                    attempts += 1;
                    tokio::time::sleep(Duration::from_millis(limits::NOTIFY_RETRY_MS)).await;
                    continue;
                }
                found => found?,
            };
            records.anchor = records.anchor.or(response.anchor);
            size = Some(response.size);
            records.records.extend(response.page.records);
            match response.page.next {
                Some(_) if records.records.len() >= limit => {
                    records.cut = true;
                    return Ok(records);
                }
                Some(next) => from = next,
                None => return Ok(records),
            }
        }
    }
}

/// Nodes compare this text with the responses of others, so it must not change.
const BUSY: &str = "it answers others";
/// The pauses between them are long enough for other requests to finish.
const BUSY_RETRIES: u32 = 40;
