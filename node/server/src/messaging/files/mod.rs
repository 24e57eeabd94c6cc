//! Files of messages. Their sealed bytes are on the disks of two nodes, their keys in the messages that refer to them.
//!
//! - `members`, `places`: the nodes for each file. `peers`: requests between nodes. `finding`: finds a file's copies.
//! - `plan`: rules for making and removing copies.
//! - `naming`: stores the references from messages to files.
//! - `upload`, `reading`: receive and read the bytes of files, part by part. `buffers`: shares the memory for this.
//! - `window`: moves parts between nodes, several at a time.
//! - `threads`: the threads for parts. `turns`: allows one upload request for a file at a time.
//! - `limits`, `reservations`: the space that a user and an app may take.
//! - `address`: addresses for uploads and downloads. `rights`: access to files.
//! - `bucket`, `offload`: the operator's S3 store. `copying`: copies for backups. `importing`: imported files.
//! - `comparing`, `schedule`, `spreading`, `small_copies`: compare the nodes' files, make and remove copies. `figures`:
//!   statistics.
//! - `judging`, `sweeping`: remove files without a message, and repair damaged parts. `checking`, `missing`: find and
//!   list the files that no node has whole. ADR 97.

mod address;
mod bucket;
mod bucket_copies;
mod buffers;
mod checking;
mod comparing;
mod copying;
mod figures;
mod finding;
mod importing;
mod judging;
mod limits;
mod members;
mod missing;
mod naming;
mod offload;
mod peers;
mod places;
mod plan;
mod reading;
mod recent_barriers;
mod reservations;
mod rights;
mod scanning;
mod schedule;
mod small_copies;
mod spreading;
mod sweeping;
mod threads;
mod turns;
mod upload;
mod window;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::NodeId;
use chat::limits::PEER_TIMEOUT_MS;
use cluster::pending_calls::Questions;
use cluster::{CallError, Cluster};
use futures_util::FutureExt;
use futures_util::future::{OptionFuture, join_all};
use node_auth::UnknownKeys;
use node_base::started_cluster::StartedCluster;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use storage::files::FileStore;
use storage::{ClusterKey, WordSealer};

use crate::peers::Topic;
pub(crate) use address::{AddressHolder, DownloadGrant, Grant, HolderToken, OpenedAddress, UploadGrant};
pub(crate) use bucket::Bucket;
pub(crate) use buffers::BufferPermit;
use buffers::UploadBuffers;
pub(crate) use checking::run as check;
pub(crate) use copying::CopiedParts;
use figures::ComparedFigures;
use missing::MissingList;
use offload::OffloadQueue;
pub(crate) use peers::FilesMessage;
use peers::{FileRequest, FileResponse};
use recent_barriers::RecentBarriers;
use reservations::{QuotaTurns, Reservations};
pub(crate) use rights::{MessageFile, file_for, may_use};
pub(crate) use scanning::VirusScan;
use spreading::PendingBatches;
pub(crate) use spreading::spread;
use sweeping::blocking;
pub(crate) use sweeping::run as sweep;
use threads::FileThreads;
use turns::{ActiveUploads, UploadWriters};
pub(crate) use upload::Upload;
use window::{ArrivedParts, PartLink, PartWindows, SendRequest};

/// True if this node's disk has space for new files.
pub(crate) type HasSpace = Box<dyn Fn() -> bool + Send + Sync>;

const RESPONSE_TIMEOUT: Duration = Duration::from_millis(PEER_TIMEOUT_MS);

/// The reason why a file cannot be read or uploaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FileFailure {
    #[error("no such file")]
    Missing,
    /// The number of bytes that have arrived.
    #[error("the upload continues at another offset")]
    Elsewhere(u64),
    #[error("too few nodes respond or have disk space")]
    Unavailable,
    #[error("the files of the app have reached their limit")]
    Full,
}

impl From<FileFailure> for ErrorCode {
    fn from(failure: FileFailure) -> Self {
        match failure {
            FileFailure::Missing => Self::FileNotFound,
            FileFailure::Full => Self::FilesFull,
            FileFailure::Elsewhere(_) | FileFailure::Unavailable => Self::Unavailable,
        }
    }
}

/// The files of this node. Clones share their state.
#[derive(Clone)]
pub struct FileService(Arc<ServiceInner>);

struct ServiceInner {
    store: FileStore,
    cluster: StartedCluster,
    pending_calls: Questions<FileResponse>,
    addresses: WordSealer,
    windows: PartWindows,
    arrived_parts: ArrivedParts,
    upload_buffers: UploadBuffers,
    threads: FileThreads,
    has_space: HasSpace,
    active_uploads: ActiveUploads,
    writers: UploadWriters,
    reservations: Reservations,
    /// Nodes whose connection was lost, and that were not told yet. One that stood still has noticed nothing.
    bypassed: Mutex<BTreeSet<NodeId>>,
    quota_turns: QuotaTurns,
    requests_to_all: AtomicU64,
    bucket: Option<Bucket>,
    bucket_error: Mutex<Option<String>>,
    scan: Option<VirusScan>,
    /// Files that this node is to move to the bucket.
    offload_queue: OffloadQueue,
    figures: ComparedFigures,
    missing: MissingList,
    pending: PendingBatches,
    away: Mutex<BTreeSet<NodeId>>,
    unknown_keys: UnknownKeys,
    recent_barriers: RecentBarriers,
}

impl FileService {
    pub(crate) fn new(
        store: FileStore,
        data_dir: &Path,
        key: &ClusterKey,
        (has_space, bucket, scan): (HasSpace, Option<Bucket>, Option<VirusScan>),
        cluster: StartedCluster,
    ) -> std::io::Result<Self> {
        let threads = FileThreads::start()?;
        Ok(Self(Arc::new(ServiceInner {
            store,
            cluster,
            pending_calls: Questions::default(),
            addresses: WordSealer::new(key),
            windows: PartWindows::default(),
            arrived_parts: ArrivedParts::default(),
            upload_buffers: UploadBuffers::default(),
            threads,
            has_space,
            active_uploads: ActiveUploads::default(),
            writers: UploadWriters::default(),
            reservations: Reservations::default(),
            bypassed: Mutex::default(),
            quota_turns: QuotaTurns::default(),
            requests_to_all: AtomicU64::default(),
            bucket,
            scan,
            bucket_error: Mutex::default(),
            offload_queue: OffloadQueue::default(),
            figures: ComparedFigures::default(),
            missing: MissingList::open(data_dir),
            pending: PendingBatches::default(),
            away: Mutex::default(),
            unknown_keys: UnknownKeys::default(),
            recent_barriers: RecentBarriers::default(),
        })))
    }

    fn cluster(&self) -> Result<&Cluster, FileFailure> {
        self.0.cluster.get().ok_or(FileFailure::Unavailable)
    }

    /// The number of requests that this node has sent to all nodes.
    pub(crate) fn requests_to_all(&self) -> u64 {
        self.0.requests_to_all.load(Ordering::Relaxed)
    }

    /// Sends a request to a node, which may be this one. `None` if it does not respond.
    async fn request(&self, node: NodeId, request: FileRequest) -> Option<FileResponse> {
        self.request_within(node, request, RESPONSE_TIMEOUT).await
    }

    /// Like [`Self::request`], but another node has only `within` to respond.
    async fn request_within(&self, node: NodeId, request: FileRequest, within: Duration) -> Option<FileResponse> {
        let cluster = self.0.cluster.get()?;
        if node == cluster.node() {
            return Some(self.handle_request(node, request).await);
        }
        let ask = |question| {
            let send = move |number| send_to(cluster, node, &FilesMessage::Ask { number, question });
            self.0.pending_calls.ask(node, within, send)
        };
        if self.0.bypassed.lock().contains(&node) {
            ask(FileRequest::Bypassed).await.ok()?;
            self.0.bypassed.lock().remove(&node);
        }
        ask(request).await.ok()
    }

    /// Returns the way on which parts travel to and from a node, which may be this one.
    fn link(&self, node: NodeId) -> PartLink {
        let files = self.clone();
        let send: SendRequest = Arc::new(move |request| {
            let files = files.clone();
            async move { files.request(node, request).await }.boxed()
        });
        self.0.windows.link(node, self.cluster().is_ok_and(|cluster| cluster.node() == node), send)
    }

    pub(crate) fn on_lost(&self, node: NodeId) {
        self.0.bypassed.lock().insert(node);
    }

    /// Both hold only while every node sends its requests to the same nodes.
    fn forget_writers_and_sums(&self) {
        self.0.writers.clear();
        self.0.reservations.clear();
    }

    /// Sends a request to all reachable nodes, including this one. Returns the responses that arrived.
    async fn request_all(&self, request: FileRequest) -> Vec<(NodeId, FileResponse)> {
        self.request_all_within(request, RESPONSE_TIMEOUT).await
    }

    /// Like [`Self::request_all`], but other nodes have only `within` to respond.
    async fn request_all_within(&self, request: FileRequest, within: Duration) -> Vec<(NodeId, FileResponse)> {
        self.0.requests_to_all.fetch_add(1, Ordering::Relaxed);
        self.request_each(self.reached_nodes(), request, within).await
    }

    fn reached_nodes(&self) -> Vec<NodeId> {
        let members = self.cluster().map(Cluster::reached).unwrap_or_default();
        members.into_iter().filter_map(|(node, is_reached)| is_reached.then_some(node)).collect()
    }

    async fn request_each(
        &self,
        nodes: impl IntoIterator<Item = NodeId>,
        request: FileRequest,
        within: Duration,
    ) -> Vec<(NodeId, FileResponse)> {
        let responses = nodes.into_iter().map(|node| {
            let request = request.clone();
            async move { Some((node, self.request_within(node, request, within).await?)) }
        });
        join_all(responses).await.into_iter().flatten().collect()
    }

    /// Handles a request for this node's files.
    async fn handle_request(&self, from: NodeId, request: FileRequest) -> FileResponse {
        let finished = if let FileRequest::Finish(file) = request { Some(file) } else { None };
        let store = self.0.store.clone();
        let result = match request {
            FileRequest::Rest(file) => {
                self.0.active_uploads.stop(file).await;
                return FileResponse::Done(true);
            }
            FileRequest::TakeTurn { file, is_new } => {
                return FileResponse::Writer(self.0.writers.replace(file, from, is_new));
            }
            FileRequest::Reserve { quota, more, limit } => {
                let due_count = self.0.reservations.reserve(quota, more, limit);
                return due_count.map_or(FileResponse::Done(true), FileResponse::CountDue);
            }
            FileRequest::Counted { quota, count, used } => {
                self.0.reservations.add_count(quota, count, used);
                return FileResponse::Done(true);
            }
            FileRequest::Bypassed => {
                self.forget_writers_and_sums();
                return FileResponse::Done(true);
            }
            FileRequest::AcceptLoss(node) => {
                self.0.figures.accept_loss(node);
                return FileResponse::Done(true);
            }
            FileRequest::Compare { from, last } => {
                let view = self.members().map_or(0, |members| members.view());
                // Does not use the threads for files, so that reads and writes of parts do not delay it.
                blocking(move || peers::list_page(&store, view, from, last)).await
            }
            request => {
                let takes_files = self.takes_files();
                let response = self.0.threads.run(move || peers::handle(&store, takes_files, request)).await;
                response.unwrap_or(Ok(FileResponse::Failed))
            }
        };
        match result {
            Ok(answer) => {
                if let Some(file) = finished {
                    self.0.writers.forget(file);
                    self.offload_soon(file);
                    self.0.missing.create().await;
                }
                answer
            }
            Err(error) => {
                tracing::error!(event = "file_unreadable", %error, "cannot read or write a file");
                FileResponse::Failed
            }
        }
    }

    /// Returns whether this node accepts new files: it has disk space and is not leaving the cluster.
    fn takes_files(&self) -> bool {
        (self.0.has_space)() && self.cluster().is_ok_and(Cluster::is_active)
    }

    /// Handles a message from another node.
    pub(crate) fn on_message(&self, from: NodeId, message: FilesMessage) {
        match message {
            FilesMessage::Answer { number, answer } => self.0.pending_calls.answered(from, number, answer),
            FilesMessage::Ask { number, question } => {
                let Some((cluster, runtime)) = self.0.cluster.with_runtime().cloned() else { return };
                let files = self.clone();
                let turn = matches!(question, FileRequest::Put { .. }).then(|| self.0.arrived_parts.next_turn(from));
                runtime.spawn(async move {
                    let _turn = OptionFuture::from(turn).await;
                    let answer = files.handle_request(from, question).await;
                    // Ignore errors: the caller has a timeout.
                    let _ = send_to(&cluster, from, &FilesMessage::Answer { number, answer });
                });
            }
        }
    }
}

fn send_to(cluster: &Cluster, node: NodeId, message: &FilesMessage) -> Result<(), CallError> {
    let encoded = Topic::Files.encode(message);
    if message.has_part() { cluster.send_file_part(node, encoded) } else { cluster.send_message(node, encoded) }
}

/// An address for an upload or a download, and its expiry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileAddress {
    pub(crate) url: String,
    pub(crate) until_ms: u64,
}
