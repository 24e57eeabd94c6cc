//! A node stands still for so long that the others purge a part of one shard's log. It gets a copy of that shard, and lacks its events. The
//! clients of that shard's conversations read them, and stay connected. Only users at home in the shard connect again.

use anyhow::{Context, Result, ensure};
use chat::ids::{ConversationId, NodeId, ShardId};
use chat::wire::Target;
use futures_util::future::try_join_all;
use serde_json::json;
use tests::figures::figure;
use tests::raw::{Raw, RawHeard};
use tests::{TestStage, app, sized, until, user};

const SHARDS: u16 = 4;
/// The shard whose log is purged.
const MISSED: ShardId = ShardId(1);
/// The node that stands still.
const FROZEN: NodeId = 3;
/// Nodes purge at least 64 entries at once.
const ENTRIES: usize = 200;
const PURGE_SOON: &str = "\n[retention]\npurge_every = \"200ms\"\nlog_keep_entries = 10\n";

/// A user on the frozen node, to whom alice writes.
struct Reader {
    name: String,
    socket: Raw,
    /// Messages of alice so far.
    written: u64,
}

impl Reader {
    async fn connect(stage: &TestStage, name: String) -> Result<Self> {
        let mut socket = stage.logged_in(&name, "phone", FROZEN).await?;
        let have = json!([{ "conversation": talk(&name), "seq": 1 }]);
        socket.text(json!({ "id": 2, "type": "resume", "have": have }).to_string()).await?;
        let resumed = socket.frame().await?;
        ensure!(resumed["conversations"][0]["head"] == 1, "{resumed}");
        Ok(Self { name, socket, written: 1 })
    }

    fn misses_events(&self) -> bool {
        ShardId::of_conversation(&app(), &talk(&self.name), SHARDS) == MISSED
    }

    fn is_at_home(&self) -> bool {
        ShardId::of_user(&app(), &user(&self.name), SHARDS) == MISSED
    }

    /// Reads every message once and in order. Fails if the node ends the connection.
    async fn read_all(&mut self) -> Result<()> {
        let mut seen = 1;
        while seen < self.written {
            let frame = self.socket.frame().await.with_context(|| format!("{} stays connected", self.name))?;
            ensure!(frame["type"] != "goaway", "{} has to connect again: {frame}", self.name);
            if frame["type"] == "event" {
                seen += 1;
                ensure!(frame["seq"] == seen, "{} gets this instead of event {seen}: {frame}", self.name);
            }
        }
        Ok(())
    }

    /// Reads until the node asks the client to connect again.
    async fn ends(&mut self) -> Result<()> {
        while let RawHeard::Frame(frame) = self.socket.hear().await? {
            if frame["type"] == "goaway" {
                break;
            }
        }
        Ok(())
    }
}

fn talk(name: &str) -> ConversationId {
    ConversationId::private(user("alice"), user(name))
}

/// The last purged entry of the shard on a node, and the number of copies that it has received.
async fn purged(stage: &TestStage, node: NodeId, shard: ShardId) -> Result<(u64, u64)> {
    let shards = stage.cluster.admin(node)?.status().await?.cluster.shards;
    let shard = shards.into_iter().find(|status| status.shard == shard).context("every node has it")?;
    Ok((shard.purged, shard.snapshots))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gap_in_one_shard_is_noticed_by_its_clients_alone() -> Result<()> {
    let stage = TestStage::configured(3, SHARDS, PURGE_SOON).await?;
    let (alice, _events) = stage.connect("alice", &[1, 2]).await?;
    let names: Vec<String> = (0..sized(24, 500)).map(|number| format!("reader{number}")).collect();
    for some in names.chunks(50) {
        try_join_all(some.iter().map(|name| stage.logged_in(name, "desk", 1))).await?;
        try_join_all(some.iter().map(|name| alice.send_text(Target::User(user(name)), "hello"))).await?;
    }
    // Readers answer no heartbeat while they wait, so they connect as late as possible.
    let mut readers = Vec::new();
    for some in names.chunks(50) {
        readers.extend(try_join_all(some.iter().map(|name| Reader::connect(&stage, name.clone()))).await?);
    }
    let applied = stage.cluster.admin(FROZEN)?.status().await?.cluster.shards[usize::from(MISSED.0)].applied;

    stage.cluster.freeze(FROZEN)?;
    let missing: Vec<usize> = (0..readers.len()).filter(|number| readers[*number].misses_events()).collect();
    for number in missing.iter().cycle().take(ENTRIES) {
        let reader = &mut readers[*number];
        alice.send_text(Target::User(user(&reader.name)), "while the node stands still").await?;
        reader.written += 1;
    }
    until("the others have purged what the frozen node lacks", async || {
        Ok(purged(&stage, 1, MISSED).await?.0 > applied && purged(&stage, 2, MISSED).await?.0 > applied)
    })
    .await?;
    stage.cluster.resume(FROZEN)?;
    until("the node has a copy of the shard", async || Ok(purged(&stage, FROZEN, MISSED).await?.1 == 1)).await?;
    let (mut at_home, mut others): (Vec<_>, Vec<_>) = readers.into_iter().partition(Reader::is_at_home);
    for reader in &mut at_home {
        reader.ends().await?;
    }
    for reader in &mut others {
        alice.send_text(Target::User(user(&reader.name)), "after that").await?;
        reader.written += 1;
        reader.read_all().await?;
    }
    for shard in (0..=SHARDS).map(ShardId).filter(|shard| *shard != MISSED) {
        ensure!(purged(&stage, FROZEN, shard).await?.1 == 0, "{shard} was copied, too");
    }
    let name = |what| format!("A gap in one of {SHARDS} shards, {} clients: {what}", names.len());
    let read = others.iter().filter(|reader| reader.misses_events()).count();
    figure(name("clients that read the missed events and stay connected"), read)?;
    figure(name("clients that connect again, because they are at home in the shard"), at_home.len())?;
    figure(name("all others, which notice nothing"), others.len() - read)
}
