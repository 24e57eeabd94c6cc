//! Handles gaps: events of a shard that this node missed, because a snapshot replaced them or no replica had them any
//! more.
//!
//! Sessions that follow a conversation of the shard read its events from history. Sessions of users whose home is the
//! shard reconnect, a few at a time, because their logins may have been revoked meanwhile. All other sessions are not
//! affected.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use chat::event::Receipt;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::state::query;
use cluster::Cluster;
use node_base::clock::now_ms;
use storage::StorageError;
use tokio::time::sleep;

use super::core::DeliveryCore;
use super::message::SessionNumber;

/// Clients of one worker that reconnect at the same time, and the pause before the next ones.
const RECONNECTS: usize = 50;
const RECONNECT_PAUSE: Duration = Duration::from_millis(100);
/// Conversations that are read together.
const READ_AT_ONCE: usize = 1_000;
/// Pause before a failed read is repeated.
const RETRY: Duration = Duration::from_secs(1);
/// Number of attempts to read. After that, clients reconnect instead.
const ATTEMPTS: usize = 30;

/// A conversation with missed events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct MissedConversation {
    pub(super) app: AppId,
    pub(super) conversation: ConversationId,
    /// Users whose read positions matter to sessions of this worker.
    pub(super) readers: BTreeSet<UserId>,
}

/// The conversations and sessions of one worker that gaps affect.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct MissedEvents {
    pub(super) conversations: Vec<MissedConversation>,
    /// Sessions of users whose home is one of the shards.
    pub(super) sessions: Vec<SessionNumber>,
}

/// The current position of a conversation.
#[derive(Debug)]
pub(super) struct ConversationProgress {
    pub(super) head: u64,
    pub(super) receipts: Vec<(UserId, Receipt, u64)>,
    /// Read positions of members who hide theirs, with the users who see them.
    pub(super) hidden_reads: Vec<(UserId, u64, Vec<UserId>)>,
}

/// Starts the recovery of this worker's sessions from gaps in these shards.
pub(super) fn recover(core: &Rc<RefCell<DeliveryCore>>, cluster: &Cluster, gaps: &BTreeSet<ShardId>) {
    let MissedEvents { conversations, sessions } = core.borrow().missed_events(gaps, cluster.shards());
    let read = conversations.len();
    let reconnect = sessions.len();
    tracing::info!(
        event = "delivery_gap",
        ?gaps,
        read,
        reconnect,
        "events were missed: sessions read them or reconnect"
    );
    reconnect_gradually(core, sessions);
    actix::spawn(read_on(core.clone(), cluster.clone(), conversations));
    if gaps.contains(&ShardId::META) {
        actix::spawn(end_frozen(core.clone(), cluster.clone()));
    }
}

/// Asks the clients of these sessions to reconnect, a few at a time.
pub(super) fn reconnect_gradually(core: &Rc<RefCell<DeliveryCore>>, sessions: Vec<SessionNumber>) {
    if core.borrow_mut().reconnect_later(sessions) {
        let core = core.clone();
        actix::spawn(async move {
            while core.borrow_mut().reconnect_next(now_ms(), RECONNECTS) {
                sleep(RECONNECT_PAUSE).await;
            }
        });
    }
}

/// Notifies sessions of the current positions of these conversations.
async fn read_on(core: Rc<RefCell<DeliveryCore>>, cluster: Cluster, missed: Vec<MissedConversation>) {
    for chunk in missed.chunks(READ_AT_ONCE) {
        let chunk: Arc<[MissedConversation]> = chunk.into();
        let Some(progress) = progress(&cluster, &chunk).await else {
            let listeners = core.borrow().listeners_of(&chunk);
            reconnect_gradually(&core, listeners);
            continue;
        };
        let core = core.borrow();
        for (missed, progress) in chunk.iter().zip(&progress) {
            if let Some(progress) = progress {
                core.deliver_progress(now_ms(), missed, progress);
            }
        }
    }
}

/// Reads current positions. A conversation that does not exist has none. Returns `None` if no node with the shard has
/// answered for long.
async fn progress(cluster: &Cluster, missed: &Arc<[MissedConversation]>) -> Option<Vec<Option<ConversationProgress>>> {
    for _ in 0..ATTEMPTS {
        let missed = missed.clone();
        // Reads all of them before the first failure is returned, so that missing data is requested from other nodes at
        // once.
        let read = cluster.reading_all(move |cluster| missed.iter().map(|one| progress_of(cluster, one)).collect());
        let read: Vec<Result<_, StorageError>> = read.await?;
        match read.into_iter().collect() {
            Ok(progress) => return Some(progress),
            Err(error) => tracing::debug!(%error, "cannot read the missed events, will retry"),
        }
        sleep(RETRY).await;
    }
    None
}

fn progress_of(cluster: &Cluster, missed: &MissedConversation) -> Result<Option<ConversationProgress>, StorageError> {
    let MissedConversation { app, conversation, readers } = missed;
    let Some(view) = cluster.view(cluster.conversation_shard(app, conversation)) else { return Ok(None) };
    let found = query::conversation(&view, app, conversation);
    let read = |user| {
        let hidden = query::hidden_read(&view, app, conversation, user);
        (query::member(&view, app, conversation, user), hidden)
    };
    let members: Vec<_> = readers.iter().map(read).collect();
    let Some(found) = found? else { return Ok(None) };
    let mut receipts = Vec::new();
    let mut hidden_reads = Vec::new();
    for (user, (member, hidden)) in readers.iter().zip(members) {
        let Some(member) = member? else { continue };
        receipts.push((user.clone(), Receipt::Delivered, member.delivered));
        match hidden? {
            Some(hidden) => hidden_reads.push((user.clone(), member.read, hidden.viewers)),
            None => receipts.push((user.clone(), Receipt::Read, member.read)),
        }
    }
    Ok(Some(ConversationProgress { head: found.head, receipts, hidden_reads }))
}

/// Asks the clients of apps that have been frozen meanwhile to reconnect. They are rejected then.
async fn end_frozen(core: Rc<RefCell<DeliveryCore>>, cluster: Cluster) {
    let apps = core.borrow().apps();
    let is_open = |cluster: &Cluster, app: &AppId| {
        let app = cluster.view(ShardId::META).map(|meta| query::app(&meta, app));
        matches!(app, Some(Ok(Some(app))) if !app.frozen)
    };
    let read = move |cluster: &Cluster| apps.iter().filter(|app| !is_open(cluster, app)).cloned().collect::<Vec<_>>();
    let frozen = cluster.reading_all(read).await.unwrap_or_default();
    let sessions = core.borrow().sessions_of_apps(&frozen);
    reconnect_gradually(&core, sessions);
}
