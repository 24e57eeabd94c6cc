//! Accepts peers. Certificate, name, cluster and membership are checked before a request is read.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::ids::{NodeId, ShardId};
use parking_lot::RwLock;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;

use super::half_open::HalfOpen;
use super::hello::{GREETING_BYTES, Hello, OTHER_HISTORY, REMOVED, REPLACED, Versions, Welcome, running_at};
use super::message::{ConnectionMessage, MessageBundle, PeerFailure, PeerRequest, Response, StreamMessage, UNANSWERED};
use super::pool::PeerPool;
use super::rejected::{PeerRefusal, RejectedPeers, Rejection};
use super::trust::LiveAuthorities;
use super::window::ArrivingParts;
use super::{frame, link};
use crate::level::FeatureLevels;
use crate::roster::{MemberTable, NonMember};

/// Timeout for the TLS handshake and the hello together.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Requests of one peer that are served at once. With more of them the connection is not read.
const CONCURRENT: usize = 1024;
/// Responses that wait to be written.
const RESPONSES: usize = 1024;

/// Serves the messages of peers.
pub(crate) trait PeerHandler: Send + Sync + 'static {
    fn handle(self: Arc<Self>, from: NodeId, request: PeerRequest) -> Pin<Box<dyn Future<Output = Response> + Send>>;

    /// The last entry that reads of this node's replica may have shown. Must not block.
    fn applied(&self, shard: ShardId) -> Option<u64>;

    /// Receives a peer message, in the order of sending. Must not block.
    fn on_message(&self, from: NodeId, message: Bytes);

    /// Returns whether the cluster may have members that this node does not know yet, because it has lost data, or
    /// reaches no leader that it knows. Must not block.
    fn may_lack_members(&self) -> bool;

    /// The peer has connected and reports its address. Must not block.
    fn on_peer_address(&self, peer: NodeId, address: &str);

    /// The peer leads these quiet shards in these terms. Must not block.
    fn on_quiet_shards(&self, from: NodeId, quiet: &[(ShardId, u64)]);
    /// Receives a message about shards that this node does not hold, in the order of sending. Must not block.
    fn on_stream_message(&self, from: NodeId, message: StreamMessage);
}

pub(crate) struct ServerOptions {
    pub(crate) versions: Versions,
    pub(crate) feature_levels: Arc<FeatureLevels>,
    pub(crate) cluster: String,
    pub(crate) node: NodeId,
    pub(crate) member_table: Arc<RwLock<Arc<MemberTable>>>,
    pub(crate) tls: Arc<ServerConfig>,
    pub(crate) trust: Arc<LiveAuthorities>,
    /// Records refused peers.
    pub(crate) rejected_peers: Arc<RejectedPeers>,
    pub(crate) peers: Arc<PeerPool>,
}

pub(crate) async fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    TcpListener::bind(address).await
}

pub(crate) async fn accept<H: PeerHandler>(listener: TcpListener, options: ServerOptions, handler: Arc<H>) {
    let options = Arc::new(options);
    let half_open = Arc::new(HalfOpen::default());
    loop {
        match listener.accept().await {
            Ok((tcp, address)) => {
                let options = options.clone();
                let handler = handler.clone();
                let (slot, evicted) = half_open.add(address.ip());
                tokio::spawn(async move {
                    let handshake = tokio::select! {
                        biased;
                        accepted = timeout(HELLO_TIMEOUT, handshake(tcp, &options, &*handler)) => accepted,
                        _ = evicted => return tracing::warn!(event = "peer_refused", %address, "handshake too slow: closed to make room for other connections"),
                    };
                    drop(slot);
                    match handshake {
                        Ok(Ok(accepted)) => {
                            let hello = &accepted.hello;
                            if !hello.address.is_empty() {
                                handler.on_peer_address(hello.node, &hello.address);
                            }
                            serve(accepted, &options, handler).await;
                        }
                        Ok(Err(denied)) => {
                            options.rejected_peers.record(address.ip(), &denied);
                            tracing::warn!(event = "peer_refused", %address, error = %denied.error, "peer refused");
                        }
                        Err(_) => tracing::warn!(event = "peer_refused", %address, "peer refused: handshake timed out"),
                    }
                });
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a peer connection");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// A peer that has completed the handshake.
struct AcceptedPeer {
    stream: link::Accepted,
    hello: Hello,
}

/// Returns why this node does not serve the peer. A newer node with a valid certificate is served as long as this node
/// may lack members. Otherwise a node that was down while all others were replaced could never return: the new ones
/// would have to send it the entries that name them.
fn membership_problem(members: &MemberTable, peer: NodeId, handler: &impl PeerHandler) -> Option<NonMember> {
    members.non_member(peer).filter(|_| !members.is_newer(peer) || !handler.may_lack_members())
}

async fn handshake(
    tcp: TcpStream,
    options: &ServerOptions,
    handler: &impl PeerHandler,
) -> Result<AcceptedPeer, Rejection> {
    tcp.set_nodelay(true)?;
    let mut stream = link::accept(options.tls.clone(), tcp).await?;
    let eof = || io::Error::from(io::ErrorKind::UnexpectedEof);
    let hello_bytes = frame::read_bytes(&mut stream, GREETING_BYTES).await?.ok_or_else(eof)?;
    let mut own = Hello::new(options.versions, options.feature_levels.peer_levels(), &options.cluster, options.node);
    let unknown = || io::Error::new(io::ErrorKind::InvalidData, "the peer's handshake has an unknown format");
    let hello = Hello::decode(&hello_bytes).ok_or_else(unknown)?;
    let certificate_matches = link::is_named(&stream, &options.cluster, hello.node);
    let members = options.member_table.read().clone();
    let non_member = membership_problem(&members, hello.node, handler);
    let replaced =
        certificate_matches && non_member.is_none() && members.has_renewed(hello.node, link::since_s(&stream));
    let mut verdict = match replaced {
        true => Err(REPLACED.to_owned()),
        false => check_hello(&hello, certificate_matches, non_member, options, &own),
    };
    if let Ok(version) = verdict {
        verdict = check_identity(&hello, &options.peers, &mut own).await.map(|()| version);
    } else if certificate_matches && hello.cluster == options.cluster && non_member == Some(NonMember::Unknown) {
        // A founder that was deployed again knows none of the nodes that have joined the first founding.
        verdict = check_identity(&hello, &options.peers, &mut own).await.and(verdict);
    }
    frame::write_bytes(&mut stream, &Welcome { hello: own, verdict: verdict.clone() }.encode()).await?;
    match verdict {
        Ok(_) => Ok(AcceptedPeer { stream, hello }),
        // The peer is no intruder.
        Err(reason) if reason == OTHER_HISTORY => Err(io::Error::other(reason).into()),
        Err(reason) => Err(Rejection {
            error: io::Error::new(io::ErrorKind::PermissionDenied, reason),
            reason: if replaced {
                Some(PeerRefusal::Replaced)
            } else {
                refusal_reason(&hello, certificate_matches, non_member, options)
            },
            node: Some(hello.node),
            expected: certificate_matches && members.is_newer(hello.node),
        }),
    }
}

/// Refuses a second process of the node, and a node with another history. Adds this node's introduction to `own`.
async fn check_identity(hello: &Hello, peers: &PeerPool, own: &mut Hello) -> Result<(), String> {
    if let Some(address) = peers.other_process(hello).await {
        return Err(running_at(hello.node) + &address);
    }
    let has_same_history = peers.identity.greet(hello.node, hello.introduction.as_ref(), false);
    own.introduction = Some(peers.identity.introduction());
    if has_same_history { Ok(()) } else { Err(OTHER_HISTORY.to_owned()) }
}

/// Returns the reason to record for a refusal by [`check_hello`]. `None` if the peer is a member that runs another
/// release.
fn refusal_reason(
    hello: &Hello,
    certificate_matches: bool,
    non_member: Option<NonMember>,
    options: &ServerOptions,
) -> Option<PeerRefusal> {
    match non_member {
        _ if !certificate_matches => Some(PeerRefusal::WrongNode),
        Some(NonMember::Removed) => Some(PeerRefusal::Removed),
        Some(NonMember::Unknown) => Some(PeerRefusal::NotAMember),
        None => (hello.cluster != options.cluster || hello.node == options.node).then_some(PeerRefusal::NotAMember),
    }
}

/// Returns the protocol version to use with a peer, or the reason for refusing it.
fn check_hello(
    hello: &Hello,
    certificate_matches: bool,
    non_member: Option<NonMember>,
    options: &ServerOptions,
    own: &Hello,
) -> Result<u16, String> {
    if hello.cluster != options.cluster {
        return Err(format!(
            "wrong cluster: the connecting node belongs to {}, this one to {}",
            hello.cluster, options.cluster
        ));
    }
    if certificate_matches && non_member == Some(NonMember::Removed) {
        return Err(REMOVED.to_owned());
    }
    if non_member.is_some() || hello.node == options.node {
        return Err(super::hello::not_a_member(hello.node));
    }
    if !certificate_matches {
        return Err(format!("the certificate does not name node {}", hello.node));
    }
    options.feature_levels.require(hello.levels.enabled);
    if let Some(why) = own.level_conflict(hello) {
        return Err(why);
    }
    own.versions.common(hello.versions).ok_or_else(|| own.version_conflict(hello))
}

async fn serve<H: PeerHandler>(accepted: AcceptedPeer, options: &ServerOptions, handler: Arc<H>) {
    let AcceptedPeer { stream, hello } = accepted;
    let peer = hello.node;
    let since_s = link::since_s(&stream);
    let ended = options.trust.removals();
    let (reader, writer) = tokio::io::split(stream);
    let mut reader = BufReader::with_capacity(64 * 1024, reader);
    let (responses, written) = mpsc::channel(RESPONSES);
    let writing = tokio::spawn(write_responses(writer, written));
    let request_slots = Arc::new(Semaphore::new(CONCURRENT));
    let mut parts = ArrivingParts::default();
    loop {
        let messages = match read_messages(&mut reader, &mut parts).await {
            Ok(Some(messages)) => messages,
            ended => {
                let error = ended.err().inspect(|error| tracing::info!(peer, %error, "connection from peer ended"));
                if let Some(connection) = options.peers.get(peer) {
                    connection.on_incoming_ended(error.as_ref());
                }
                break;
            }
        };
        // Peers that are still trusted reconnect at once.
        if options.trust.removals() != ended {
            tracing::info!(peer, "a certificate authority was removed: the peer must authenticate again");
            break;
        }
        let members = options.member_table.read().clone();
        if membership_problem(&members, peer, &*handler).is_some() || members.has_renewed(peer, since_s) {
            tracing::info!(peer, "connection closed: the peer is no longer a member, or its certificate was replaced");
            break;
        }
        if !options.peers.identity.admits(peer, hello.process()) {
            tracing::info!(
                peer,
                "connection closed: the peer is now a different process, or its data has a different history"
            );
            break;
        }
        let is_listed = members.non_member(peer).is_none();
        for message in messages {
            if matches!(message, ConnectionMessage::Mark) {
                let _ = responses.send(message).await;
                continue;
            }
            if !is_listed && !brings_metadata(&message) {
                if let ConnectionMessage::Request { id, .. } = message
                    && id != UNANSWERED
                {
                    let refused = Response::Failed(PeerFailure::Unavailable);
                    let _ = responses.send(ConnectionMessage::respond(id, refused, None)).await;
                }
                continue;
            }
            let Some((id, request)) = dispatch(&*handler, peer, message) else { continue };
            let Ok(permit) = request_slots.clone().acquire_owned().await else { return };
            let handler = handler.clone();
            let responses = responses.clone();
            tokio::spawn(async move {
                let read = request.reads();
                let response = handler.clone().handle(peer, request).await;
                if id != UNANSWERED {
                    // Read after the request was served, so that it covers everything that the response shows.
                    let applied = read.and_then(|shard| handler.applied(shard));
                    // Unsent responses are lost with the connection, and the peer repeats its requests.
                    let _ = responses.send(ConnectionMessage::respond(id, response, applied)).await;
                }
                drop(permit);
            });
        }
    }
    writing.abort();
}

/// Reads a bundle. Parts are collected, and their request takes the place of the last one.
async fn read_messages(
    reader: &mut (impl AsyncRead + Unpin),
    parts: &mut ArrivingParts,
) -> io::Result<Option<Vec<ConnectionMessage>>> {
    let whole = |message| match message {
        ConnectionMessage::Part { bytes, is_last } => parts.add(&bytes, is_last).transpose(),
        message => Some(Ok(message)),
    };
    let bundle: Option<MessageBundle> = frame::read(reader).await?;
    bundle.map(|bundle| bundle.messages.into_iter().filter_map(whole).collect()).transpose()
}

/// Returns true for messages that a peer may send before this node's metadata lists it. The metadata will show whether
/// it is a member or was removed. A node that has lost data may need the others before it gets any metadata.
fn brings_metadata(message: &ConnectionMessage) -> bool {
    let ConnectionMessage::Request { request, .. } = message else { return false };
    request.shard() == Some(ShardId::META) && request.reads().is_none()
        || matches!(request, PeerRequest::Report(_) | PeerRequest::Survey | PeerRequest::AcceptLoss(_))
}

/// Returns the request, if the message is one. Messages without a response are handled here.
fn dispatch(handler: &impl PeerHandler, peer: NodeId, message: ConnectionMessage) -> Option<(u64, PeerRequest)> {
    match message {
        ConnectionMessage::Request { id, request } => return Some((id, request)),
        ConnectionMessage::PeerMessage(message) => handler.on_message(peer, message),
        ConnectionMessage::Quiet(quiet) => handler.on_quiet_shards(peer, &quiet),
        ConnectionMessage::Stream(message) => handler.on_stream_message(peer, message),
        ConnectionMessage::Response { .. }
        | ConnectionMessage::PositionedResponse { .. }
        | ConnectionMessage::Part { .. }
        | ConnectionMessage::Mark => {}
    }
    None
}

/// Runs until the connection breaks or all senders are dropped.
async fn write_responses(mut writer: impl AsyncWrite + Unpin, mut responses: mpsc::Receiver<ConnectionMessage>) {
    while let Some(first) = responses.recv().await {
        // Other tasks that are ready to run may add a response to the same bundle.
        tokio::task::yield_now().await;
        let mut messages = vec![first];
        while messages.len() < 256 {
            let Ok(next) = responses.try_recv() else { break };
            messages.push(next);
        }
        if frame::write(&mut writer, &MessageBundle { messages }).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::level::PeerLevels;

    #[test]
    fn only_a_named_member_of_this_cluster_and_version_is_let_in() {
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(rustls::server::ResolvesServerCertUsingSni::new()));
        let versions = Versions { oldest: 3, newest: 4 };
        let cluster = "c".to_owned();
        let members = Arc::default();
        let level = Arc::new(FeatureLevels::new(2));
        let rejected_peers = Arc::default();
        level.raise(2);
        let levels = level.peer_levels();
        let key = rcgen::KeyPair::generate().unwrap();
        let authority = rcgen::CertificateParams::default().self_signed(&key).unwrap();
        let trust = LiveAuthorities::new(vec![authority.der().clone()]).unwrap();
        let options = ServerOptions {
            versions,
            feature_levels: level,
            cluster,
            node: 1,
            member_table: members,
            tls: Arc::new(tls),
            trust,
            rejected_peers,
            peers: Arc::new(PeerPool::empty()),
        };
        let own = Hello::new(versions, levels, "c", 1);
        let hello = |newest, cluster, node| Hello::new(Versions { oldest: newest, newest }, levels, cluster, node);
        let behind = Hello { levels: PeerLevels { supports: 1, enabled: 1 }, ..hello(4, "c", 2) };
        assert_eq!(check_hello(&hello(4, "c", 2), true, None, &options, &own), Ok(4));
        assert_eq!(check_hello(&hello(3, "c", 2), true, None, &options, &own), Ok(3));
        let removed = check_hello(&hello(3, "c", 4), true, Some(NonMember::Removed), &options, &own);
        assert_eq!(removed, Err(REMOVED.to_owned()));
        for (bad, named, non_member) in [
            (behind, true, None),
            (hello(5, "c", 2), true, None),
            (hello(2, "c", 2), true, None),
            (hello(3, "d", 2), true, None),
            (hello(3, "c", 4), true, Some(NonMember::Unknown)),
            (hello(3, "c", 4), false, Some(NonMember::Removed)),
            (hello(3, "c", 1), true, None),
            (hello(3, "c", 2), false, None),
        ] {
            assert!(check_hello(&bad, named, non_member, &options, &own).is_err(), "{bad:?}");
        }
        let looks =
            |cluster, node, named, non_member| refusal_reason(&hello(3, cluster, node), named, non_member, &options);
        assert_eq!(looks("c", 2, true, None), None, "another release");
        assert_eq!(looks("c", 2, false, None), Some(PeerRefusal::WrongNode));
        assert_eq!(looks("c", 4, true, Some(NonMember::Removed)), Some(PeerRefusal::Removed));
        assert_eq!(looks("c", 4, true, Some(NonMember::Unknown)), Some(PeerRefusal::NotAMember));
        assert_eq!(
            (looks("d", 2, true, None), looks("c", 1, true, None)),
            (Some(PeerRefusal::NotAMember), Some(PeerRefusal::NotAMember))
        );
    }
}
