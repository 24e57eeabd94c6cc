//! Writes to every shard all the time, to measure how long writes pause and which messages are lost. The writers
//! have private chats in an app of their own, so that neither the sample users nor the list of groups shows them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use campanile_client::Client;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ClientMsgId, ConversationId, NodeId, ShardId, UserId};
use chat::wire::{Body, EventContent, Target, WireEvent};
use futures_util::future::try_join_all;
use node_control::apps::{NewApp, NewTokenKey};
use node_control::client::AdminClient;
use node_control::local::LocalCluster;
use node_control::rules::NewMute;
use node_control::status::NewUser;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use uuid::Uuid;

use super::ledger::{Acked, DemoLedger};
use super::people::{AnyError, DemoConnector, add_user, main_app};

/// Interval between two messages to a shard: normally, and while a fault is measured.
const IDLE_INTERVAL: Duration = Duration::from_millis(1_000);
const FAULT_INTERVAL: Duration = Duration::from_millis(25);
const MUTE_MS: u64 = 7 * 24 * 3_600_000;

/// Writes to one private chat per shard, one message at a time in each.
pub(super) struct ShardProbe {
    connector: DemoConnector,
    client: Client,
    shards: BTreeMap<ShardId, Arc<WatchedChat>>,
    interval_ms: Arc<AtomicU64>,
    /// Stops the writers when the probe is dropped.
    _writers: JoinSet<()>,
}

struct WatchedChat {
    peer: UserId,
    ledger: Mutex<DemoLedger>,
}

/// Result of reading the messages back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct ReadBack {
    pub(super) acked: usize,
    pub(super) lost: usize,
}

fn probe_app() -> AppId {
    AppId::new("loss-check").expect("the literal is an app id")
}

fn probe_user() -> UserId {
    UserId::new("writer").expect("the literal is a user id")
}

fn chat_with(peer: &UserId) -> ConversationId {
    ConversationId::private(probe_user(), peer.clone())
}

/// Creates the probe's app, for the tokens of the main app's key.
async fn add_app(admin: &AdminClient) -> Result<(), AnyError> {
    let app =
        match admin.call(&NewApp { app: probe_app(), name: "The demo's check for lost messages".to_owned() }).await {
            Err(error) if error.has_code(ErrorCode::AppExists) => admin.app(&probe_app()).await?,
            created => created?,
        };
    if app.token_keys.is_empty() {
        for key in admin.app(&main_app()).await?.token_keys {
            let key = NewTokenKey { id: key.id, pem: key.pem, issuer: None };
            admin.add_token_key(&app.app, &key).await?;
        }
    }
    Ok(())
}

impl ShardProbe {
    pub(super) async fn start(cluster: &LocalCluster) -> Result<Self, AnyError> {
        let first = cluster.nodes()[0];
        let admin = cluster.admin(first)?;
        add_app(&admin).await?;
        for rule in ["B01", "D01"].map(str::to_owned) {
            let reason = "the demo's check for lost messages writes and reads more than people do".to_owned();
            admin.call(&NewMute { rule, value: Some(probe_user().to_string()), for_ms: MUTE_MS, reason }).await?;
        }
        let peers = peer_per_shard(cluster.config(first)?.cluster.shards);
        let accounts: Vec<_> =
            peers.values().map(|peer| NewUser { app: probe_app(), user: peer.clone(), password: None }).collect();
        try_join_all(accounts.iter().map(|account| add_user(&admin, account))).await?;
        let connector = DemoConnector::new(cluster, probe_app())?;
        let client = connector.connect(&probe_user()).await?;
        let interval_ms = Arc::new(AtomicU64::new(millis(IDLE_INTERVAL)));
        let mut shards = BTreeMap::new();
        let mut writers = JoinSet::new();
        for (shard, peer) in peers {
            let watched = Arc::new(WatchedChat { peer, ledger: Mutex::new(DemoLedger::new(Instant::now())) });
            writers.spawn(keep_writing(client.clone(), watched.clone(), interval_ms.clone()));
            shards.insert(shard, watched);
        }
        Ok(Self { connector, client, shards, interval_ms, _writers: writers })
    }

    /// The node that the writers are connected to.
    pub(super) fn node(&self) -> Option<NodeId> {
        self.client.session().map(|session| session.node)
    }

    /// Writes more often, so that a pause is measured precisely.
    pub(super) fn write_often(&self) {
        self.interval_ms.store(millis(FAULT_INTERVAL), Ordering::Relaxed);
    }

    pub(super) fn write_slowly(&self) {
        self.interval_ms.store(millis(IDLE_INTERVAL), Ordering::Relaxed);
    }

    /// Records the start of a fault.
    pub(super) fn begin_fault(&self) {
        let now = Instant::now();
        self.shards.values().for_each(|watched| watched.ledger.lock().begin_fault(now));
    }

    /// Duration of the write pause of each shard since the fault. `None` if the shard still does not accept writes.
    pub(super) fn pauses(&self) -> BTreeMap<ShardId, Option<Duration>> {
        self.shards.iter().map(|(shard, watched)| (*shard, watched.ledger.lock().pause())).collect()
    }

    /// Acknowledged messages that were not counted yet.
    pub(super) fn acked(&self) -> AckedSnapshot {
        let of = |watched: &Arc<WatchedChat>| (chat_with(&watched.peer), watched.ledger.lock().acked());
        AckedSnapshot(self.shards.iter().map(|(shard, watched)| (*shard, of(watched))).collect())
    }

    /// Removes messages that were counted.
    pub(super) fn forget_counted(&self, counted: &AckedSnapshot) {
        for (shard, (_, acked)) in &counted.0 {
            if let (Some(watched), Some(last)) = (self.shards.get(shard), acked.last()) {
                watched.ledger.lock().forget_through(last.seq);
            }
        }
    }
}

/// Messages that were acknowledged up to a moment, in order of seq.
pub(super) struct AckedSnapshot(BTreeMap<ShardId, (ConversationId, Vec<Acked>)>);

impl AckedSnapshot {
    /// Reads the history from the node at `url`, and counts acknowledged messages that are missing or changed there.
    pub(super) async fn count(&self, probe: &ShardProbe, url: String) -> Result<ReadBack, AnyError> {
        let client = probe.connector.only(url).connect(&probe_user()).await?;
        let mut counted = ReadBack::default();
        for (chat, acked) in self.0.values() {
            let Some(first) = acked.first() else { continue };
            let stored = client.events_after(chat, first.seq - 1).await?;
            counted.acked += acked.len();
            counted.lost += lost(acked, &stored);
        }
        Ok(counted)
    }
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis() as u64
}

/// Finds a user for each shard, whose chat with the writer is on that shard.
fn peer_per_shard(shards: u16) -> BTreeMap<ShardId, UserId> {
    let mut peers = BTreeMap::new();
    for number in 1.. {
        if peers.len() == usize::from(shards) {
            break;
        }
        let peer = UserId::new(format!("reader-{number}")).expect("the text is a user id");
        peers.entry(ShardId::of_conversation(&probe_app(), &chat_with(&peer), shards)).or_insert(peer);
    }
    peers
}

async fn keep_writing(client: Client, watched: Arc<WatchedChat>, interval_ms: Arc<AtomicU64>) {
    loop {
        let id = ClientMsgId(Uuid::now_v7());
        let began = Instant::now();
        let body = Body::Text { text: "ding".to_owned() };
        // A send without an acknowledgement is not counted. The next one shows whether writes work again.
        if let Ok(sent) = client.send_with_id(Target::User(watched.peer.clone()), id, body).await {
            watched.ledger.lock().ack(Acked { seq: sent.seq, id }, began, Instant::now());
        }
        wait_for_turn(&interval_ms, began).await;
    }
}

/// Waits until the next message is due. A shorter interval takes effect at once.
async fn wait_for_turn(interval_ms: &AtomicU64, began: Instant) {
    while began.elapsed() < Duration::from_millis(interval_ms.load(Ordering::Relaxed)) {
        tokio::time::sleep(FAULT_INTERVAL).await;
    }
}

/// Counts acknowledged messages that are not stored with their seq and id. Both lists are in order of seq.
fn lost(acked: &[Acked], stored: &[WireEvent]) -> usize {
    let stored: BTreeMap<u64, ClientMsgId> = stored
        .iter()
        .filter_map(|event| match &event.content {
            EventContent::Message { client_msg_id, .. } => Some((event.seq, *client_msg_id)),
            _ => None,
        })
        .collect();
    acked.iter().filter(|acked| stored.get(&acked.seq) != Some(&acked.id)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shard_has_a_chat_of_its_own() {
        let peers = peer_per_shard(16);
        assert_eq!(peers.keys().map(|shard| shard.0).collect::<Vec<_>>(), (1..=16).collect::<Vec<_>>());
        assert!(
            peers.iter().all(|(shard, peer)| ShardId::of_conversation(&probe_app(), &chat_with(peer), 16) == *shard)
        );
    }

    #[test]
    fn a_missing_message_and_one_with_another_id_are_lost() {
        let id = |n| ClientMsgId(Uuid::from_u128(n));
        let event = |seq, n| WireEvent {
            conversation: chat_with(&probe_user()),
            seq,
            time_ms: 0,
            content: EventContent::message(probe_user(), id(n), Body::Text { text: String::new() }),
        };
        let acked: Vec<_> = (1..=4).map(|n| Acked { seq: n, id: id(u128::from(n)) }).collect();
        let stored = [event(1, 1), event(2, 99), event(4, 4), event(5, 5)];
        assert_eq!(lost(&acked, &stored), 2);
        assert_eq!(lost(&acked, &[1, 2, 3, 4].map(|n| event(n, n.into()))), 0);
    }
}
