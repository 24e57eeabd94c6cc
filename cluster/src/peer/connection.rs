//! The connection to one peer: one task and one queue for all shards. Waiting messages are sent together in one bundle.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use chat::limits::{PEER_FRAME_BYTES, PEER_QUEUE};
use parking_lot::Mutex;
use rustls::ClientConfig;
use tokio::io::{AsyncWrite, BufReader};
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::hello::{GREETING_BYTES, Hello, REMOVED, Versions, Welcome};
use super::message::{ConnectionMessage, MessageBundle, PeerRequest, Response, StreamMessage, UNANSWERED};
use super::{frame, link};
use crate::level::FeatureLevels;

/// Maximum number of messages in a bundle. [`BUNDLE_BYTES`] bounds its size.
const BUNDLE_MESSAGES: usize = 256;
/// A bundle is closed once it has this size.
const BUNDLE_BYTES: usize = PEER_FRAME_BYTES / 2;
/// Timeout for the connection attempt.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for that, the TLS handshake and the hello together. A busy peer would only get more work from another attempt.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after a failed attempt. Short, so that a returning peer is found at once.
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);

/// The reason why a call to a peer has no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request was not sent.
    #[error("the peer is not connected")]
    Unreachable,
    /// Too many requests wait for the peer. The request was not sent.
    #[error("too many requests wait for the peer")]
    Overloaded,
    /// The connection broke or the deadline passed. The request may or may not have been served.
    #[error("no response from the peer")]
    NoAnswer,
}

/// A peer's response with the position of its replica.
#[derive(Debug)]
pub(crate) struct PeerAnswer {
    pub(crate) response: Response,
    /// A replica that has applied this entry shows everything that the response shows. `None` if the response shows
    /// nothing of a shard, or if the peer's protocol version is older than [`super::hello::PROTOCOL_5`].
    pub(crate) applied: Option<u64>,
}

/// Requests that wait for a response.
type PendingRequests = BTreeMap<u64, oneshot::Sender<PeerAnswer>>;

enum OutgoingMessage {
    Request { request: PeerRequest, reply: oneshot::Sender<PeerAnswer> },
    OneWayRequest(PeerRequest),
    PeerMessage(Bytes),
    Quiet(Vec<(ShardId, u64)>),
    Stream(StreamMessage),
}

/// A handle on the connection to one peer.
#[derive(Clone)]
pub(crate) struct PeerConnection {
    queue: mpsc::Sender<OutgoingMessage>,
    connected: watch::Receiver<bool>,
    reset: Arc<Notify>,
    peer_hello: Arc<Mutex<PeerHello>>,
}

/// The data that the peer has reported about itself, or the reason why one of the two nodes refuses the other.
#[derive(Debug, Clone, Default)]
pub(crate) struct PeerHello {
    /// The protocol version of the last connection.
    pub(crate) version: Option<u16>,
    pub(crate) release: Option<String>,
    pub(crate) refused: Option<String>,
}

pub(crate) struct ConnectionOptions {
    pub(crate) versions: Versions,
    pub(crate) cluster: String,
    pub(crate) node: NodeId,
    pub(crate) peer: NodeId,
    /// Tried one after the other.
    pub(crate) addresses: Vec<String>,
    /// The address at which peers reach this node.
    pub(crate) own_address: String,
    pub(crate) tls: Arc<ClientConfig>,
    pub(crate) feature_levels: Arc<FeatureLevels>,
    /// Set when the peer reports that this node was removed from the cluster.
    pub(crate) expelled: Arc<watch::Sender<bool>>,
}

impl PeerConnection {
    pub(crate) fn start(options: ConnectionOptions) -> Self {
        let (queue, waiting) = mpsc::channel(PEER_QUEUE);
        let (connected_sender, connected) = watch::channel(false);
        let reset = Arc::new(Notify::new());
        let peer_hello = Arc::default();
        tokio::spawn(run(options, waiting, connected_sender, reset.clone(), Arc::clone(&peer_hello)));
        Self { queue, connected, reset, peer_hello }
    }

    /// Closes the connection, if there is one, and connects again.
    pub(crate) fn reset(&self) {
        self.reset.notify_waiters();
    }

    pub(crate) fn hello(&self) -> PeerHello {
        self.peer_hello.lock().clone()
    }

    pub(crate) fn connected(&self) -> bool {
        *self.connected.borrow()
    }

    /// Changes when the connection is made or lost.
    pub(crate) fn watch_connected(&self) -> watch::Receiver<bool> {
        self.connected.clone()
    }

    /// Sends a peer message, which has no response.
    pub(crate) fn send_message(&self, message: Bytes) -> Result<(), CallError> {
        self.enqueue_if_connected(OutgoingMessage::PeerMessage(message))
    }

    /// Reports that this node leads these quiet shards. Best effort: the next heartbeat interval repeats it.
    pub(crate) fn send_quiet_shards(&self, quiet: Vec<(ShardId, u64)>) {
        let _ = self.enqueue_if_connected(OutgoingMessage::Quiet(quiet));
    }

    /// Sends a message about a shard that the peer does not hold. Messages arrive in order, or the connection is lost.
    pub(crate) fn send_stream_message(&self, message: StreamMessage) -> Result<(), CallError> {
        self.enqueue_if_connected(OutgoingMessage::Stream(message))
    }

    /// Sends a request and ignores its response. It may be lost with the connection.
    pub(crate) fn post(&self, request: PeerRequest) -> Result<(), CallError> {
        self.enqueue_if_connected(OutgoingMessage::OneWayRequest(request))
    }

    /// Fails without a connection, because nothing is kept for the next one.
    fn enqueue_if_connected(&self, outgoing: OutgoingMessage) -> Result<(), CallError> {
        if self.connected() { self.enqueue(outgoing) } else { Err(CallError::Unreachable) }
    }

    fn enqueue(&self, outgoing: OutgoingMessage) -> Result<(), CallError> {
        self.queue.try_send(outgoing).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => CallError::Overloaded,
            mpsc::error::TrySendError::Closed(_) => CallError::Unreachable,
        })
    }

    /// Sends a request and waits for its response.
    pub(crate) async fn call(&self, request: PeerRequest, deadline: Duration) -> Result<Response, CallError> {
        self.call_with_position(request, deadline).await.map(|answer| answer.response)
    }

    /// Does the same as [`Self::call`] and also returns the position of the replica that responded.
    pub(crate) async fn call_with_position(
        &self,
        request: PeerRequest,
        deadline: Duration,
    ) -> Result<PeerAnswer, CallError> {
        if !self.connected() {
            return Err(CallError::Unreachable);
        }
        let (reply, response) = oneshot::channel();
        self.enqueue(OutgoingMessage::Request { request, reply })?;
        match timeout(deadline, response).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(_)) | Err(_) => Err(CallError::NoAnswer),
        }
    }
}

async fn run(
    options: ConnectionOptions,
    mut queue: mpsc::Receiver<OutgoingMessage>,
    connected: watch::Sender<bool>,
    reset: Arc<Notify>,
    peer_hello: Arc<Mutex<PeerHello>>,
) {
    let mut is_failure_logged = false;
    for address in options.addresses.iter().cycle() {
        match timeout(HANDSHAKE_TIMEOUT, connect(&options, address, &peer_hello))
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
        {
            Ok(stream) => {
                tracing::info!(peer = options.peer, "peer connected");
                is_failure_logged = false;
                connected.send_replace(true);
                // Also ends a write that waits for space in the socket, because a peer that is cut off never makes any.
                let ended = tokio::select! {
                    ended = serve(stream, &mut queue) => ended,
                    () = reset.notified() => Err(io::ErrorKind::TimedOut.into()),
                };
                connected.send_replace(false);
                // The senders see a closed channel. The result of requests that were already sent is unknown.
                while queue.try_recv().is_ok() {}
                match ended {
                    Ok(()) => return,
                    Err(error) => tracing::info!(peer = options.peer, %error, "peer disconnected"),
                }
            }
            Err(error) if !is_failure_logged => {
                tracing::info!(peer = options.peer, %error, "cannot connect to the peer, will retry");
                is_failure_logged = true;
            }
            Err(_) => {}
        }
        if queue.is_closed() {
            return;
        }
        tokio::time::sleep(RECONNECT_PAUSE).await;
    }
}

async fn connect(
    options: &ConnectionOptions,
    address: &str,
    peer_hello: &Mutex<PeerHello>,
) -> io::Result<link::Dialled> {
    let tcp = timeout(CONNECT_TIMEOUT, link::reach(address)).await.map_err(|_| io::ErrorKind::TimedOut)??;
    tcp.set_nodelay(true)?;
    let mut stream = link::dial(options.tls.clone(), tcp, &options.cluster, options.peer).await?;
    let hello = Hello::new(options.versions, options.feature_levels.peer_levels(), &options.cluster, options.node);
    let hello = Hello { address: options.own_address.clone(), ..hello };
    frame::write_bytes(&mut stream, &hello.encode()).await?;
    // With TLS 1.3 the connection is established before the peer has checked this node's certificate. Its first message
    // contains the decision.
    let answer = frame::read_bytes(&mut stream, GREETING_BYTES).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
    let negotiated = check_welcome(&hello, options, Welcome::decode(&answer));
    let refused = negotiated.as_ref().err().cloned();
    let (version, release) =
        negotiated.clone().map_or((None, None), |(version, release)| (Some(version), Some(release)));
    *peer_hello.lock() = PeerHello { version, release, refused };
    negotiated.map(|_| stream).map_err(io::Error::other)
}

/// Returns the protocol version to use and the peer's release, or the reason why the connection is refused.
fn check_welcome(own: &Hello, options: &ConnectionOptions, answer: Option<Welcome>) -> Result<(u16, String), String> {
    let Welcome { hello: peer_hello, verdict } =
        answer.ok_or("unsupported handshake: one of the two nodes runs an older release")?;
    if peer_hello.node != options.peer || peer_hello.cluster != options.cluster {
        return Err(format!("the address belongs to node {} of cluster {}", peer_hello.node, peer_hello.cluster));
    }
    options.feature_levels.require(peer_hello.levels.enabled);
    if let Some(reason) = own.level_conflict(&peer_hello) {
        return Err(reason);
    }
    let version = verdict.map_err(|reason| {
        if reason == REMOVED {
            options.expelled.send_replace(true);
        }
        format!("the peer refused the connection: {reason}")
    })?;
    match own.versions.common(peer_hello.versions) {
        Some(common) if common == version => Ok((version, peer_hello.release)),
        _ => Err(own.version_conflict(&peer_hello)),
    }
}

/// Runs until the connection breaks, which is an error, or until every handle is dropped.
async fn serve(stream: link::Dialled, queue: &mut mpsc::Receiver<OutgoingMessage>) -> io::Result<()> {
    let (reader, mut writer) = tokio::io::split(stream);
    let mut pending = PendingRequests::new();
    let mut next_id = 0;
    // Reading a frame must not be cancelled half way, so it runs in its own task, which ends with this connection.
    let (bundles_sender, mut bundles) = mpsc::channel(64);
    let mut reading = JoinSet::new();
    reading.spawn(read_bundles(BufReader::with_capacity(64 * 1024, reader), bundles_sender));
    loop {
        tokio::select! {
            outgoing = queue.recv() => match outgoing {
                Some(first) => {
                    if let Err(error) = send(&mut writer, first, queue, &mut pending, &mut next_id).await {
                        break Err(error);
                    }
                }
                None => break Ok(()),
            },
            bundle = bundles.recv() => match bundle {
                Some(bundle) => deliver_responses(bundle?, &mut pending),
                None => break Err(io::ErrorKind::UnexpectedEof.into()),
            },
        }
    }
}

async fn send(
    writer: &mut (impl AsyncWrite + Unpin),
    first: OutgoingMessage,
    queue: &mut mpsc::Receiver<OutgoingMessage>,
    pending: &mut PendingRequests,
    next_id: &mut u64,
) -> io::Result<()> {
    // Other tasks that are ready to run may add a message to the same bundle.
    tokio::task::yield_now().await;
    let mut messages = Vec::new();
    let mut bytes = 0;
    let mut next = Some(first);
    while let Some(outgoing) = next {
        messages.push(match outgoing {
            OutgoingMessage::Request { request, reply } => {
                // Callers that gave up leave closed channels behind, which are removed from time to time.
                *next_id += 1;
                if next_id.is_multiple_of(1024) {
                    pending.retain(|_, reply| !reply.is_closed());
                }
                bytes += request.size_hint();
                pending.insert(*next_id, reply);
                ConnectionMessage::Request { id: *next_id, request }
            }
            OutgoingMessage::OneWayRequest(request) => {
                bytes += request.size_hint();
                ConnectionMessage::Request { id: UNANSWERED, request }
            }
            OutgoingMessage::PeerMessage(message) => {
                bytes += message.len();
                ConnectionMessage::PeerMessage(message)
            }
            OutgoingMessage::Quiet(quiet) => ConnectionMessage::Quiet(quiet),
            OutgoingMessage::Stream(message) => {
                bytes += if let StreamMessage::Entry(entry) = &message { entry.events.size_hint() } else { 0 };
                ConnectionMessage::Stream(message)
            }
        });
        next = if messages.len() < BUNDLE_MESSAGES && bytes < BUNDLE_BYTES { queue.try_recv().ok() } else { None };
    }
    frame::write(writer, &MessageBundle { messages }).await
}

fn deliver_responses(bundle: MessageBundle, pending: &mut PendingRequests) {
    for message in bundle.messages {
        let (id, answer) = match message {
            ConnectionMessage::Response { id, response } => (id, PeerAnswer { response, applied: None }),
            ConnectionMessage::PositionedResponse { id, applied, response } => {
                (id, PeerAnswer { response, applied: Some(applied) })
            }
            _ => continue,
        };
        if let Some(reply) = pending.remove(&id) {
            // Ignored if the caller has given up.
            let _ = reply.send(answer);
        }
    }
}

async fn read_bundles(mut reader: impl tokio::io::AsyncRead + Unpin, to: mpsc::Sender<io::Result<MessageBundle>>) {
    loop {
        let next = match frame::read(&mut reader).await {
            Ok(Some(bundle)) => Ok(bundle),
            Ok(None) => return,
            Err(error) => Err(error),
        };
        let failed = next.is_err();
        if to.send(next).await.is_err() || failed {
            return;
        }
    }
}
