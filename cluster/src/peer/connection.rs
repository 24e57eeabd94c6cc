//! The connection to one peer: one task and one queue for all shards. Waiting messages are sent together in one bundle.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use chat::limits::{PEER_FRAME_BYTES, PEER_QUEUE};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use rustls::ClientConfig;
use tokio::io::{AsyncWrite, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::heard::HeardReader;
use super::hello::{
    GREETING_BYTES, Hello, OTHER_HISTORY, REMOVED, REPLACED, Versions, Welcome, not_a_member, running_at,
};
use super::message::{ConnectionMessage, MessageBundle, PeerRequest, Response, StreamMessage, UNANSWERED};
use super::window::{Waiting, Window};
use super::{frame, link};
use crate::identity::Identity;
use crate::level::FeatureLevels;

/// Maximum number of messages in a bundle. [`BUNDLE_BYTES`] bounds its size.
const BUNDLE_MESSAGES: usize = 256;
/// A bundle is closed once it has this size.
const BUNDLE_BYTES: usize = PEER_FRAME_BYTES / 2;
/// Timeout for the connection attempt.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Another attempt begins beside one that has had no answer for this long. A host that was down drops packets, and must
/// be called soon after its start (`Timing::peer_wait`).
const NEXT_ATTEMPT_AFTER: Duration = Duration::from_millis(500);
/// Timeout for the TLS handshake and the hello together. A busy peer would only get more work from another attempt.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after a failed attempt. Short, so that a returning peer is found at once.
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
/// A peer that was asked, and from which no byte arrives for this long, is silent.
const SILENT_AFTER: Duration = Duration::from_secs(2);

/// The reason why a call to a peer has no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request was not sent.
    #[error("the peer is not connected")]
    Unreachable,
    /// Too many requests wait for the peer. The request was not sent.
    #[error("too many requests are queued for the peer")]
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
    /// nothing of a shard.
    pub(crate) applied: Option<u64>,
}

enum OutgoingMessage {
    /// With `sent`, the request waits for room in the window.
    Request {
        request: PeerRequest,
        reply: oneshot::Sender<PeerAnswer>,
        sent: Option<oneshot::Sender<()>>,
    },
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
    shared: Arc<ConnectionShared>,
}

/// Shared by the handles and the connection's task.
struct ConnectionShared {
    reset: Notify,
    peer_hello: Mutex<PeerHello>,
    heard: Arc<Mutex<Instant>>,
    is_refused: AtomicBool,
    fell_silent: AtomicBool,
    /// Set from a connection's start until the peer closes it, or its own one, in an orderly way.
    is_unclosed: AtomicBool,
    /// When the last part of a file was sent.
    part_sent: Mutex<Option<Instant>>,
}

impl ConnectionShared {
    fn on_ended(&self, error: Option<&io::Error>) {
        if error.is_none_or(|error| error.kind() == io::ErrorKind::UnexpectedEof) {
            self.is_unclosed.store(false, Ordering::Relaxed);
        }
    }
}

/// The reason why a handshake has failed.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum HandshakeRefusal {
    #[error("{OTHER_HISTORY}")]
    OtherHistory,
    #[error("the peer refused the connection: {REPLACED}")]
    Replaced,
    /// The peer is connected to another process of this node.
    #[error("the peer refused the connection: {0}")]
    Second(String),
    #[error("the peer refused the connection: {0}")]
    NotAMember(String),
    #[error("{0}")]
    Other(String),
}

/// The data that the peer has reported about itself, or the reason why one of the two nodes refuses the other.
#[derive(Debug, Clone, Default)]
pub(crate) struct PeerHello {
    /// The protocol version of the last connection.
    pub(crate) version: Option<u16>,
    pub(crate) release: Option<String>,
    pub(crate) refused: Option<HandshakeRefusal>,
    pub(crate) refused_at: Option<Instant>,
    /// The process that has answered, and its address.
    pub(crate) process: Option<u64>,
    pub(crate) address: String,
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
    pub(crate) identity: Arc<Identity>,
}

impl PeerConnection {
    pub(crate) fn start(options: ConnectionOptions) -> Self {
        let (queue, waiting) = mpsc::channel(PEER_QUEUE);
        let (connected_sender, connected) = watch::channel(false);
        let (reset, peer_hello, is_refused, fell_silent, is_unclosed, part_sent) = Default::default();
        let heard = Arc::new(Mutex::new(Instant::now()));
        let shared =
            Arc::new(ConnectionShared { reset, peer_hello, heard, is_refused, fell_silent, is_unclosed, part_sent });
        tokio::spawn(run(options, waiting, connected_sender, shared.clone()));
        Self { queue, connected, shared }
    }

    /// Closes the connection, if there is one, and connects again.
    pub(crate) fn reset(&self) {
        self.shared.reset.notify_waiters();
    }

    pub(crate) fn hello(&self) -> PeerHello {
        self.shared.peer_hello.lock().clone()
    }

    /// Returns whether the peer's machine says that its process has ended: it has ended the connection, and refuses new
    /// ones. A firewall may refuse them too: see [`Self::may_be_rejected`].
    pub(crate) fn has_ended(&self) -> bool {
        self.shared.is_refused.load(Ordering::Relaxed) && !self.shared.fell_silent.load(Ordering::Relaxed)
    }

    /// Returns whether connections are refused, although the peer has closed none. A firewall can reset or silence them, but
    /// only the peer's machine closes them.
    pub(crate) fn may_be_rejected(&self) -> bool {
        self.shared.is_refused.load(Ordering::Relaxed) && self.shared.is_unclosed.load(Ordering::Relaxed)
    }

    /// The peer's connection to this node has ended, with this error or without one.
    pub(crate) fn on_incoming_ended(&self, error: Option<&io::Error>) {
        self.shared.on_ended(error);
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

    pub(crate) fn send_file_part(&self, message: Bytes) -> Result<(), CallError> {
        *self.shared.part_sent.lock() = Some(Instant::now());
        self.send_message(message)
    }

    /// Returns whether requests may wait behind parts of files. These have a window of their own, which no request passes.
    pub(crate) fn carries_files(&self) -> bool {
        self.shared.part_sent.lock().is_some_and(|sent| sent.elapsed() < SILENT_AFTER)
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

    /// Sends a request and waits for its response. The deadline begins once the request has left the window.
    pub(crate) async fn call(&self, request: PeerRequest, deadline: Duration) -> Result<Response, CallError> {
        self.call_with_position(request, deadline).await.map(|answer| answer.response)
    }

    /// Does the same as [`Self::call`] and also returns the position of the replica that responded.
    pub(crate) async fn call_with_position(
        &self,
        request: PeerRequest,
        deadline: Duration,
    ) -> Result<PeerAnswer, CallError> {
        let (reply, response) = oneshot::channel();
        let (sent, has_left) = request.has_data().then(oneshot::channel).unzip();
        self.enqueue_if_connected(OutgoingMessage::Request { request, reply, sent })?;
        if let Some(has_left) = has_left {
            // The sender is dropped then, or with the connection, which ends if the peer falls silent.
            let _ = has_left.await;
        }
        timeout(deadline, response).await.ok().and_then(Result::ok).ok_or(CallError::NoAnswer)
    }

    /// Sends a request that the peer answers at once, and waits as long as the peer is not silent.
    pub(crate) async fn call_while_heard(&self, request: PeerRequest) -> Result<Response, CallError> {
        let (reply, mut response) = oneshot::channel();
        self.enqueue_if_connected(OutgoingMessage::Request { request, reply, sent: None })?;
        let mut left = SILENT_AFTER;
        while !left.is_zero() {
            if let Ok(answer) = timeout(left, &mut response).await {
                return answer.map(|answer| answer.response).map_err(|_| CallError::Unreachable);
            }
            left = SILENT_AFTER.saturating_sub(self.shared.heard.lock().elapsed());
        }
        Err(CallError::NoAnswer)
    }
}

async fn run(
    options: ConnectionOptions,
    mut queue: mpsc::Receiver<OutgoingMessage>,
    connected: watch::Sender<bool>,
    shared: Arc<ConnectionShared>,
) {
    let mut is_failure_logged = false;
    let mut dials = FuturesUnordered::new();
    for address in options.addresses.iter().cycle() {
        if queue.is_closed() {
            return;
        }
        dials.push(async move { (address, timed(CONNECT_TIMEOUT, link::reach(address)).await) });
        let Ok(Some((address, dialled))) = timeout(NEXT_ATTEMPT_AFTER, dials.next()).await else { continue };
        let attempt = match dialled {
            Ok(tcp) => {
                dials.clear();
                timed(HANDSHAKE_TIMEOUT, connect(&options, tcp, address, &shared.peer_hello)).await
            }
            Err(error) => Err(error),
        };
        let is_refused = attempt.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused);
        shared.is_refused.store(is_refused, Ordering::Relaxed);
        match attempt {
            Ok(stream) => {
                tracing::info!(peer = options.peer, "peer connected");
                is_failure_logged = false;
                shared.is_unclosed.store(true, Ordering::Relaxed);
                connected.send_replace(true);
                // Also ends a write that waits for space in the socket, because a peer that is cut off never makes any.
                let ended = tokio::select! {
                    ended = serve(stream, &mut queue, &shared) => ended,
                    () = shared.reset.notified() => Err(io::ErrorKind::TimedOut.into()),
                };
                let fell_silent = ended.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::TimedOut);
                shared.fell_silent.store(fell_silent, Ordering::Relaxed);
                shared.on_ended(ended.as_ref().err());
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
        tokio::time::sleep(RECONNECT_PAUSE).await;
    }
}

async fn timed<T>(within: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(within, work).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

async fn connect(
    options: &ConnectionOptions,
    tcp: TcpStream,
    address: &str,
    peer_hello: &Mutex<PeerHello>,
) -> io::Result<link::Dialled> {
    tcp.set_nodelay(true)?;
    let mut stream = link::dial(options.tls.clone(), tcp, &options.cluster, options.peer).await?;
    let hello = Hello::new(options.versions, options.feature_levels.peer_levels(), &options.cluster, options.node);
    let introduction = Some(options.identity.introduction());
    let hello = Hello { address: options.own_address.clone(), introduction, ..hello };
    frame::write_bytes(&mut stream, &hello.encode()).await?;
    // With TLS 1.3 the connection is established before the peer has checked this node's certificate. Its first message
    // contains the decision.
    let answer = frame::read_bytes(&mut stream, GREETING_BYTES).await?.ok_or(io::ErrorKind::UnexpectedEof)?;
    let negotiated = check_welcome(&hello, options, Welcome::decode(&answer));
    *peer_hello.lock() = match &negotiated {
        Ok((version, peer)) => PeerHello {
            version: Some(*version),
            release: Some(peer.release.clone()),
            refused: None,
            refused_at: None,
            process: peer.process(),
            address: address.to_owned(),
        },
        Err(reason) => {
            PeerHello { refused: Some(reason.clone()), refused_at: Some(Instant::now()), ..PeerHello::default() }
        }
    };
    negotiated.map(|_| stream).map_err(io::Error::other)
}

/// Returns the protocol version to use and the peer's data, or the reason why the connection is refused.
fn check_welcome(
    own: &Hello,
    options: &ConnectionOptions,
    answer: Option<Welcome>,
) -> Result<(u16, Hello), HandshakeRefusal> {
    let Some(Welcome { hello: peer_hello, verdict }) = answer else {
        return Err(HandshakeRefusal::Other("the peer's handshake has an unknown format".into()));
    };
    if peer_hello.node != options.peer || peer_hello.cluster != options.cluster {
        let reason = format!("the address belongs to node {} of cluster {}", peer_hello.node, peer_hello.cluster);
        return Err(HandshakeRefusal::Other(reason));
    }
    options.feature_levels.require(peer_hello.levels.enabled);
    if let Some(reason) = own.level_conflict(&peer_hello) {
        return Err(HandshakeRefusal::Other(reason));
    }
    let introduction = peer_hello.introduction.as_ref();
    if (verdict.is_ok() || introduction.is_some()) && !options.identity.greet(options.peer, introduction, true) {
        return Err(HandshakeRefusal::OtherHistory);
    }
    let version = verdict.map_err(|reason| on_refused(options, reason))?;
    match own.versions.common(peer_hello.versions) {
        Some(common) if common == version => Ok((version, peer_hello)),
        _ => Err(HandshakeRefusal::Other(own.version_conflict(&peer_hello))),
    }
}

/// The handshake carries a reason as text, which all releases can show. This is the only place that reads it.
fn on_refused(options: &ConnectionOptions, reason: String) -> HandshakeRefusal {
    if let Some(address) = reason.strip_prefix(&running_at(options.node)) {
        options.identity.on_refused_as_second(address);
        return HandshakeRefusal::Second(reason);
    }
    if reason == REMOVED {
        options.expelled.send_replace(true);
    }
    match reason.as_str() {
        REPLACED => HandshakeRefusal::Replaced,
        OTHER_HISTORY => HandshakeRefusal::OtherHistory,
        _ if reason == not_a_member(options.node) => HandshakeRefusal::NotAMember(reason),
        _ => HandshakeRefusal::Other(format!("the peer refused the connection: {reason}")),
    }
}

/// Runs until the connection breaks, which is an error, or until every handle is dropped.
async fn serve(
    stream: link::Dialled,
    queue: &mut mpsc::Receiver<OutgoingMessage>,
    shared: &ConnectionShared,
) -> io::Result<()> {
    let (reader, mut writer) = tokio::io::split(stream);
    let reader = HeardReader { reader, heard: shared.heard.clone() };
    let mut calls = Calls { pending: BTreeMap::new(), last_id: 0, window: Window::new(Instant::now()) };
    // Reading a frame must not be cancelled half way, so it runs in its own task, which ends with this connection.
    let (bundles_sender, mut bundles) = mpsc::channel(64);
    let mut reading = JoinSet::new();
    reading.spawn(read_bundles(BufReader::with_capacity(64 * 1024, reader), bundles_sender));
    loop {
        let has_room = calls.window.can_send();
        tokio::select! {
            outgoing = queue.recv() => match outgoing {
                Some(first) => calls.send(&mut writer, Some(first), queue).await?,
                None => return Ok(()),
            },
            bundle = bundles.recv() => calls.deliver_responses(bundle.ok_or(io::ErrorKind::UnexpectedEof)??),
            () = std::future::ready(()), if has_room => calls.send(&mut writer, None, queue).await?,
        }
    }
}

/// The requests of one connection.
struct Calls {
    /// Requests that wait for a response.
    pending: BTreeMap<u64, oneshot::Sender<PeerAnswer>>,
    last_id: u64,
    window: Window,
}

impl Calls {
    async fn send(
        &mut self,
        writer: &mut (impl AsyncWrite + Unpin),
        mut first: Option<OutgoingMessage>,
        queue: &mut mpsc::Receiver<OutgoingMessage>,
    ) -> io::Result<()> {
        // Other tasks that are ready to run may add a message to the same bundle.
        tokio::task::yield_now().await;
        let mut messages = Vec::new();
        let mut bytes = 0;
        for _ in 0..BUNDLE_MESSAGES {
            let Some(outgoing) = first.take().or_else(|| queue.try_recv().ok()) else { break };
            if let Some((message, size)) = self.prepare(outgoing) {
                messages.push(message);
                bytes += size;
            }
            if bytes >= BUNDLE_BYTES {
                break;
            }
        }
        self.window.fill(&mut messages, Instant::now())?;
        if messages.is_empty() { Ok(()) } else { frame::write(writer, &MessageBundle { messages }).await }
    }

    /// Returns the message with its approximate size, unless it waits in the window.
    fn prepare(&mut self, outgoing: OutgoingMessage) -> Option<(ConnectionMessage, usize)> {
        Some(match outgoing {
            OutgoingMessage::Request { request, reply, sent } => {
                // Callers that gave up leave closed channels behind, which are removed from time to time.
                self.last_id += 1;
                if self.last_id.is_multiple_of(1024) {
                    self.pending.retain(|_, reply| !reply.is_closed());
                }
                self.pending.insert(self.last_id, reply);
                let bytes = request.size_hint();
                let message = ConnectionMessage::Request { id: self.last_id, request };
                if let Some(sent) = sent {
                    self.window.push(Waiting { message, bytes, sent });
                    return None;
                }
                (message, bytes)
            }
            OutgoingMessage::OneWayRequest(request) => {
                let bytes = request.size_hint();
                (ConnectionMessage::Request { id: UNANSWERED, request }, bytes)
            }
            OutgoingMessage::PeerMessage(message) => {
                let bytes = message.len();
                (ConnectionMessage::PeerMessage(message), bytes)
            }
            OutgoingMessage::Quiet(quiet) => (ConnectionMessage::Quiet(quiet), 0),
            OutgoingMessage::Stream(message) => {
                let bytes = if let StreamMessage::Entry(entry) = &message { entry.events.size_hint() } else { 0 };
                (ConnectionMessage::Stream(message), bytes)
            }
        })
    }

    fn deliver_responses(&mut self, bundle: MessageBundle) {
        for message in bundle.messages {
            let (id, answer) = match message {
                ConnectionMessage::Response { id, response } => (id, PeerAnswer { response, applied: None }),
                ConnectionMessage::PositionedResponse { id, applied, response } => {
                    (id, PeerAnswer { response, applied: Some(applied) })
                }
                ConnectionMessage::Mark => {
                    self.window.on_mark(Instant::now());
                    continue;
                }
                _ => continue,
            };
            if let Some(reply) = self.pending.remove(&id) {
                // Ignored if the caller has given up.
                let _ = reply.send(answer);
            }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_says_what_is_a_part_of_a_file_whatever_its_size() {
        let (queue, waiting) = mpsc::channel(2);
        let (reset, peer_hello, is_refused, fell_silent, is_unclosed, part_sent) = Default::default();
        let heard = Arc::new(Mutex::new(Instant::now()));
        let shared =
            Arc::new(ConnectionShared { reset, peer_hello, heard, is_refused, fell_silent, is_unclosed, part_sent });
        let connection = PeerConnection { queue, connected: watch::channel(true).1, shared };
        connection.send_message(vec![7; chat::limits::FILE_PART_BYTES].into()).unwrap();
        assert!(!connection.carries_files());
        connection.send_file_part(Bytes::from_static(b"a")).unwrap();
        assert!(connection.shared.part_sent.lock().is_some());
        assert_eq!(waiting.len(), 2);
    }
}
