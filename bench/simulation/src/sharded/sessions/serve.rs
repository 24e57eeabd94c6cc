//! The connection of a session: receives requests, sends responses and events.

use std::net::SocketAddr;
use std::sync::Arc;

use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::{ClientFrame, Credentials, ReadMode, Request, ServerFrame};
use cluster::{Cluster, Listening};
use parking_lot::Mutex;
use tokio::io::ReadHalf;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

use super::cursors::Cursors;
use super::{Session, SessionSignals, Sessions};
use crate::door::{DoorRequest, hello};
use crate::reading::{self, ConversationPart, ReadFailure};
use crate::sharded::files::{FileService, MessageName, file_of};
use crate::wire;

/// Maximum number of pending frames per session.
const FRAMES: usize = 1_024;

/// Accepts clients as long as the process lives.
pub(in crate::sharded) async fn open(
    address: SocketAddr,
    cluster: Cluster,
    sessions: Arc<Sessions>,
    files: FileService,
) {
    let Ok(listener) = TcpListener::bind(address).await else { return };
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (connection, waiting) = Connection::begin(cluster.clone(), sessions.clone(), files.clone());
            tokio::spawn(connection.serve(stream, waiting));
        }
    });
}

/// A session's connection, as its tasks use it.
#[derive(Clone)]
pub(super) struct Connection {
    pub(super) number: u64,
    pub(super) cluster: Cluster,
    pub(super) sessions: Arc<Sessions>,
    /// Subscriptions of the session, as long as it lives.
    pub(super) listening: Arc<Mutex<Vec<Listening>>>,
    files: FileService,
    frames: mpsc::Sender<ServerFrame>,
    signals: Arc<SessionSignals>,
}

impl Connection {
    fn begin(cluster: Cluster, sessions: Arc<Sessions>, files: FileService) -> (Self, mpsc::Receiver<ServerFrame>) {
        let (frames, waiting) = mpsc::channel(FRAMES);
        let signals = Arc::<SessionSignals>::default();
        let session = Session {
            frames: frames.clone(),
            signals: signals.clone(),
            user: None,
            revoked_ms: None,
            cursors: Cursors::default(),
            early: std::collections::BTreeMap::new(),
            is_over: false,
        };
        let number = {
            let mut open = sessions.open.lock();
            open.last += 1;
            let number = open.last;
            open.sessions.insert(number, session);
            number
        };
        (Self { number, cluster, sessions, listening: Arc::default(), files, frames, signals }, waiting)
    }

    async fn serve(self, stream: TcpStream, mut waiting: mpsc::Receiver<ServerFrame>) {
        let (reader, mut writer) = tokio::io::split(stream);
        let tasks = [tokio::spawn(self.clone().read(reader)), tokio::spawn(self.clone().catch_up())];
        loop {
            let frame = tokio::select! {
                () = self.signals.over.notified() => None,
                frame = waiting.recv() => frame,
            };
            match frame {
                Some(frame) if wire::write_frame(&mut writer, &frame).await.is_ok() => {}
                _ => break,
            }
        }
        tasks.iter().for_each(tokio::task::JoinHandle::abort);
        self.sessions.open.lock().sessions.remove(&self.number);
    }

    /// Reads requests until the client is gone or must be disconnected.
    async fn read(self, mut reader: ReadHalf<TcpStream>) {
        let mut user = None;
        while let Ok(ClientFrame { id, request }) = wire::read_request(&mut reader).await {
            let asked = DoorRequest { id, cluster: self.cluster.clone(), frames: self.frames.clone() };
            let goes_on = match (request, user.clone()) {
                (Request::Login { auth: Credentials::Token(name), .. }, _) => {
                    user = self.enter(&asked, name).await;
                    user.is_some()
                }
                (Request::Resume { have, .. }, Some(user)) => self.resume(id, have, &user).await.is_some(),
                (request, Some(user)) => {
                    tokio::spawn(answer(self.sessions.clone(), self.files.clone(), asked, user, request));
                    true
                }
                (_, None) => false,
            };
            if !goes_on {
                break;
            }
        }
        self.signals.over.notify_one();
    }

    async fn enter(&self, asked: &DoorRequest, name: String) -> Option<UserId> {
        let user = UserId::new(name).ok()?;
        self.log_in(&user).await?;
        asked.answer(hello(asked.id, &self.cluster, user.clone())).await;
        Some(user)
    }

    /// Reads conversations in which events are missing.
    async fn catch_up(self) {
        loop {
            self.signals.lagging.notified().await;
            while let Some((conversation, after)) = self.next_to_read() {
                let page = self.sessions.page(&self.cluster, conversation.clone(), after + 1, limits::HISTORY_PAGE);
                let read = page.await;
                let goes_on = read.is_some_and(|part| self.sessions.backfilled(self.number, &conversation, part));
                if !goes_on {
                    return self.signals.over.notify_one();
                }
            }
        }
    }

    fn next_to_read(&self) -> Option<(ConversationId, u64)> {
        self.sessions.of(self.number, |session| session.cursors.next_to_read())?
    }
}

impl Sessions {
    /// Returns `None` if the page cannot be read now.
    async fn page(
        &self,
        cluster: &Cluster,
        conversation: ConversationId,
        from: u64,
        limit: usize,
    ) -> Option<ConversationPart> {
        let of = conversation.clone();
        let read = cluster.reading_all(move |cluster| reading::read(cluster, &of, from, limit)).await?;
        if let Err(why @ (ReadFailure::Missing { .. } | ReadFailure::Other(_))) = &read {
            self.report(format!("node {} cannot read {conversation} from event {from} on: {why:?}", cluster.node()));
        }
        read.ok()
    }
}

async fn answer(sessions: Arc<Sessions>, files: FileService, asked: DoorRequest, user: UserId, request: Request) {
    let answer = match request {
        Request::Send { .. } => send(&files, &asked, user, request).await,
        Request::History { conversation, after, limit, read, .. } => {
            history(&sessions, &asked, (conversation, after, limit), read).await
        }
        Request::Ping => Ok(ServerFrame::Pong { re: asked.id }),
        _ => Err(ErrorCode::InvalidField),
    };
    asked.conclude(answer).await;
}

/// Sends a text message, after its file if it has one.
async fn send(
    files: &FileService,
    asked: &DoorRequest,
    user: UserId,
    request: Request,
) -> Result<ServerFrame, ErrorCode> {
    if let Request::Send { to, client_msg_id, .. } = &request
        && let Some(file) = file_of(*client_msg_id)
    {
        let name = MessageName { conversation: to.conversation(&user), author: user.clone(), message: *client_msg_id };
        if !files.attach(file, name).await {
            return Err(ErrorCode::Unavailable);
        }
    }
    asked.send(user, request).await
}

async fn history(
    sessions: &Sessions,
    asked: &DoorRequest,
    (conversation, after, limit): (ConversationId, u64, Option<usize>),
    read: ReadMode,
) -> Result<ServerFrame, ErrorCode> {
    if read == ReadMode::Linearizable {
        let shard = asked.cluster.conversation_shard(&reading::app(), &conversation);
        asked.cluster.read_barrier(shard).await.map_err(|_| ErrorCode::Unavailable)?;
    }
    let limit = limit.unwrap_or(limits::HISTORY_PAGE);
    let part = sessions.page(&asked.cluster, conversation.clone(), after + 1, limit).await;
    let ConversationPart { events, head, oldest_seq } = part.ok_or(ErrorCode::Unavailable)?;
    let more = events.last().is_some_and(|event| event.seq < head);
    Ok(ServerFrame::History { re: asked.id, conversation, events, head, more, oldest_seq, read, as_of_seq: head })
}
