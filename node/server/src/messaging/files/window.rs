//! Moves the parts of files between nodes. Several are in flight, so that a transfer does not wait a round trip for each.
//!
//! All transfers with one node share its window. That bounds their memory, and the time for which heartbeats queue
//! behind them. The deadline of a part begins when it enters the window. Each part has a task of its own, so that a
//! slow client keeps no place there.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, OnceLock};

use chat::ids::NodeId;
use chat::limits::FILE_PARTS_AT_ONCE;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, maybe_done};
use parking_lot::Mutex;
use storage::files::{PartFor, PartWritten, SealedPart};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::JoinHandle;
use uuid::Uuid;

use super::peers::{FileRequest, FileResponse};
use super::turns::UploadTurn;

/// Parts that all readers of a node together may have requested in advance. Further readers wait for each part.
const PARTS_AHEAD: usize = 128;

/// Sends a request to one node. `None` if it does not respond.
pub(super) type SendRequest = Arc<dyn Fn(FileRequest) -> BoxFuture<'static, Option<FileResponse>> + Send + Sync>;

/// The windows of this node: one for each node, itself included.
pub(super) struct PartWindows {
    by_node: Mutex<HashMap<NodeId, Arc<PartWindow>>>,
    ahead: Arc<Semaphore>,
}

struct PartWindow {
    places: Arc<Semaphore>,
    /// Notified when a part has no response.
    silence: Notify,
}

/// The way to one node, through its window.
#[derive(Clone)]
pub(super) struct PartLink {
    node: NodeId,
    /// This node's own disk has no round trip to hide, so it gets one part of a file at a time.
    is_local: bool,
    send: SendRequest,
    window: Arc<PartWindow>,
    ahead: Arc<Semaphore>,
}

impl Default for PartWindows {
    fn default() -> Self {
        Self { by_node: Mutex::default(), ahead: Arc::new(Semaphore::new(PARTS_AHEAD)) }
    }
}

impl PartWindows {
    pub(super) fn link(&self, node: NodeId, is_local: bool, send: SendRequest) -> PartLink {
        let new =
            || Arc::new(PartWindow { places: Arc::new(Semaphore::new(FILE_PARTS_AT_ONCE)), silence: Notify::new() });
        let window = self.by_node.lock().entry(node).or_insert_with(new).clone();
        PartLink { node, is_local, send, window, ahead: self.ahead.clone() }
    }
}

impl PartLink {
    /// Waits for a place in the window, as long as the node answers the parts before.
    async fn enter(&self) -> Option<OwnedSemaphorePermit> {
        tokio::select! {
            biased;
            () = self.window.silence.notified() => None,
            place = self.window.places.clone().acquire_owned() => place.ok(),
        }
    }

    /// The caller has a place in the window.
    async fn request(self, request: FileRequest) -> Option<FileResponse> {
        let response = (self.send)(request).await;
        if response.is_none() {
            self.window.silence.notify_waiters();
        }
        response
    }

    /// Requests a part, unless the receiver is dropped before there is a place for it.
    fn fetch(&self, file: Uuid, number: u64) -> oneshot::Receiver<SealedPart> {
        let (mut sender, part) = oneshot::channel();
        let link = self.clone();
        tokio::spawn(async move {
            let _place = tokio::select! {
                biased;
                () = sender.closed() => return,
                place = link.enter() => match place {
                    Some(place) => place,
                    None => return,
                },
            };
            if let Some(FileResponse::Part(Some(part))) = link.request(FileRequest::Part { file, number }).await {
                let _ = sender.send(part);
            }
        });
        part
    }

    pub(super) fn reader(self, file: Uuid) -> ReadAhead {
        ReadAhead { link: self, file, requested: VecDeque::new() }
    }

    /// The parts keep `turn` until they are answered, also if the writer is dropped.
    pub(super) fn writer(self, file: Uuid, turn: Option<UploadTurn>) -> PartWriter {
        PartWriter { link: self, file, turn, last: None, failure: Arc::default() }
    }
}

/// Reads the parts of one file from one node.
pub(super) struct ReadAhead {
    link: PartLink,
    file: Uuid,
    /// Consecutive parts that were requested in advance.
    requested: VecDeque<RequestedPart>,
}

struct RequestedPart {
    number: u64,
    part: oneshot::Receiver<SealedPart>,
    _memory: OwnedSemaphorePermit,
}

impl ReadAhead {
    pub(super) fn node(&self) -> NodeId {
        self.link.node
    }

    /// Returns a part. The caller will want the following ones too, up to but without `end`.
    pub(super) async fn part(&mut self, number: u64, end: u64) -> Option<SealedPart> {
        let part = match self.requested.pop_front() {
            Some(first) if first.number == number => first.part,
            _ => {
                self.requested.clear();
                self.link.fetch(self.file, number)
            }
        };
        let depth = if self.link.is_local { 1 } else { FILE_PARTS_AT_ONCE as u64 };
        for number in number + 1 + self.requested.len() as u64..end.min(number + depth) {
            let Ok(memory) = self.link.ahead.clone().try_acquire_owned() else { break };
            let part = self.link.fetch(self.file, number);
            self.requested.push_back(RequestedPart { number, part, _memory: memory });
        }
        part.await.ok()
    }
}

/// The reason why a node has not written a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PutFailure {
    /// Another request writes the file. It has this many bytes.
    Elsewhere(u64),
    /// The node does not respond, or cannot store the file.
    Stopped,
}

/// Writes the parts of one file to one node, in order. After a failure it writes no more.
pub(super) struct PartWriter {
    link: PartLink,
    file: Uuid,
    turn: Option<UploadTurn>,
    /// The task of the last part. It ends after those of all earlier parts.
    last: Option<JoinHandle<()>>,
    failure: Arc<OnceLock<PutFailure>>,
}

impl PartWriter {
    pub(super) fn node(&self) -> NodeId {
        self.link.node
    }

    /// Returns when the part that begins at byte `at` is on its way. Only [`Self::settle`] shows that it is written.
    pub(super) async fn put(&mut self, at: u64, part: SealedPart, why: PartFor) -> Result<(), PutFailure> {
        self.check()?;
        let place = self.link.enter().await.ok_or_else(|| *self.failure.get_or_init(|| PutFailure::Stopped))?;
        self.check()?;
        let request = FileRequest::Put { file: self.file, at, part, why };
        // The first poll sends it. Tasks may start in any order.
        let mut response = Box::pin(maybe_done(self.link.clone().request(request.clone())));
        response.as_mut().now_or_never();
        let link = self.link.clone();
        let turn = self.turn.clone();
        let before = self.last.take();
        let failure = self.failure.clone();
        self.last = Some(tokio::spawn(async move {
            let _held = (place, turn);
            response.as_mut().await;
            let mut written = put_result(response.as_mut().take_output().flatten());
            if let Some(before) = before {
                let _ = before.await;
                // Parts that wait for `FileRequest::Bypassed` can overtake each other, and an early one is refused.
                if failure.get().is_none() && matches!(written, Err(PutFailure::Elsewhere(stored)) if stored < at) {
                    written = put_result(link.request(request).await);
                }
            }
            if let Err(reason) = written {
                failure.get_or_init(|| reason);
            }
        }));
        if self.link.is_local { self.settle().await } else { Ok(()) }
    }

    /// Waits until all parts are written.
    pub(super) async fn settle(&mut self) -> Result<(), PutFailure> {
        if let Some(last) = self.last.take()
            && last.await.is_err()
        {
            self.failure.get_or_init(|| PutFailure::Stopped);
        }
        self.check()
    }

    fn check(&self) -> Result<(), PutFailure> {
        self.failure.get().copied().map_or(Ok(()), Err)
    }
}

fn put_result(response: Option<FileResponse>) -> Result<(), PutFailure> {
    match response {
        Some(FileResponse::Written(PartWritten::Until(_))) => Ok(()),
        Some(FileResponse::Written(PartWritten::Elsewhere(stored))) => Err(PutFailure::Elsewhere(stored)),
        _ => Err(PutFailure::Stopped),
    }
}

/// Lets the parts from each node be written in the order of their arrival. It has the end of each node's last turn.
#[derive(Default)]
pub(super) struct ArrivedParts(Mutex<HashMap<NodeId, oneshot::Receiver<()>>>);

impl ArrivedParts {
    /// Takes the next turn at once. The future waits for it, and it lasts until the result is dropped.
    pub(super) fn next_turn(&self, from: NodeId) -> impl Future<Output = oneshot::Sender<()>> + use<> {
        let (turn, end) = oneshot::channel();
        let before = self.0.lock().insert(from, end);
        async move {
            if let Some(before) = before {
                let _ = before.await;
            }
            turn
        }
    }
}

#[cfg(test)]
#[path = "window_tests.rs"]
mod tests;
