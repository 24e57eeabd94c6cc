//! Nodes return from snapshots. The tests run the commands that `cluster status` recommends.

use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientEvent, Events};
use chat::ids::{ConversationId, DeviceId, NodeId, ShardId};
use chat::wire::{Body, EventContent, Target};
use node_control::keys::KeysStatus;
use node_control::nodes::ShardPlacement;
use node_control::reconcile::is_erased;
use serde_json::{Value, json};
use tests::attachments::ask;
use tests::cli::{campanile, done, refused};
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, sized, until, user};

use super::returns::copy_dir;

/// A copy of a node's data and user keys, made while its process was paused.
struct Snapshot {
    node: NodeId,
    /// Each directory with its copy.
    dirs: [(PathBuf, PathBuf); 2],
}

impl Snapshot {
    fn take(stage: &TestStage, node: NodeId) -> Result<Self> {
        let config = stage.cluster.config(node)?;
        let copy = |name| stage.cluster.dir().join(format!("snapshot-{node}-{name}"));
        let dirs = [(config.node.data_dir.clone(), copy("data")), (config.keys.vault.clone(), copy("vault"))];
        stage.cluster.freeze(node)?;
        dirs.iter().try_for_each(|(dir, copy)| copy_dir(dir, copy))?;
        stage.cluster.resume(node)?;
        Ok(Self { node, dirs })
    }

    /// Leaves the node stopped.
    fn put_back(&self, stage: &mut TestStage) -> Result<()> {
        stage.cluster.kill(self.node)?;
        for (dir, copy) in &self.dirs {
            std::fs::remove_dir_all(dir)?;
            copy_dir(copy, dir)?;
        }
        Ok(())
    }
}

/// A client that knows one node, and misses everything while that node is away.
struct Screen {
    _client: Client,
    events: Events,
    texts: Vec<String>,
}

impl Screen {
    async fn open(stage: &TestStage, node: NodeId) -> Result<Self> {
        let mut options = stage.options("alice", &[node])?;
        options.device.id = DeviceId::new(format!("screen-{node}"))?;
        let (client, events) = Client::connect(options).await?;
        Ok(Self { _client: client, events, texts: read(stage, node).await?.1 })
    }

    async fn until_it_shows(&mut self, texts: &[String]) -> Result<()> {
        while self.texts != texts {
            let event = tokio::time::timeout(DEADLINE, self.events.next()).await.ok().flatten();
            match event.with_context(|| format!("the client shows {:?} instead of {texts:?}", self.texts))? {
                ClientEvent::MustResync { .. } => self.texts.clear(),
                ClientEvent::Event(event) => {
                    if let EventContent::Message { body: Some(Body::Text { text }), .. } = event.content {
                        self.texts.push(text);
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

async fn say(stage: &TestStage, node: NodeId, text: &str) -> Result<()> {
    let (alice, _events) = stage.connect("alice", &[node]).await?;
    alice.send_text(Target::User(user("alice")), text).await?;
    Ok(())
}

/// The epoch that a new session gets, and the texts that it reads.
async fn read(stage: &TestStage, node: NodeId) -> Result<(Value, Vec<String>)> {
    let mut alice = Raw::connect(&stage.cluster.client_url(node)?, stage.cluster.ca_pem()).await?;
    let hello = alice.login(&stage.token("alice")?, "reader").await?;
    let page = ask(&mut alice, 2, json!({ "type": "history", "conversation": "p:alice:alice", "after": 0 })).await?;
    let events = page["events"].as_array().with_context(|| page.to_string())?;
    Ok((hello["epoch"].clone(), events.iter().filter_map(|it| Some(it["body"]["text"].as_str()?.to_owned())).collect()))
}

/// Waits for a new epoch, in which all nodes show these texts.
async fn all_show(stage: &mut TestStage, old_epoch: &Value, texts: &[String]) -> Result<()> {
    stage.cluster.wait_all_ready(DEADLINE).await?;
    for node in stage.cluster.nodes() {
        let is_new = async || Ok(read(stage, node).await.is_ok_and(|(epoch, _)| epoch != *old_epoch));
        until("a new epoch begins", is_new).await?;
        assert_eq!(read(stage, node).await?.1, texts, "node {node}");
    }
    Ok(())
}

/// Waits until the status has these `facts`, and its next step these words. Earlier ones may lack a node that is starting.
async fn until_advised(stage: &TestStage, facts: &[&str], words: &str) -> Result<()> {
    let dir = stage.cluster.dir().to_string_lossy();
    let mut status = String::new();
    let advised = until(words, async || {
        status = campanile(&["cluster", "status", "--dir", &dir]).await?.out;
        let has_facts = facts.iter().all(|fact| status.contains(fact)) && !status.contains("not reached");
        Ok(has_facts && status.lines().last().is_some_and(|next| next.contains(words)))
    });
    advised.await.context(status)
}

async fn reset(stage: &mut TestStage, node: NodeId) -> Result<()> {
    let reset = ["node", "reset", "--config", &stage.config_file(node), "--yes"];
    refused(&reset, 1, "is running").await?;
    stage.cluster.kill(node)?;
    refused(&reset[..4], 2, "nothing was changed").await?;
    done(&reset).await?;
    Ok(stage.cluster.start(node)?)
}

/// Returns a snapshot of node 1 from the time when it was alone.
async fn grown_from_one() -> Result<(TestStage, Snapshot)> {
    let mut stage = TestStage::start(1, 2).await?;
    say(&stage, 1, "alone").await?;
    let snapshot = Snapshot::take(&stage, 1)?;
    for _ in 0..2 {
        let node = stage.cluster.join("", None).await?;
        stage.cluster.start(node)?;
        stage.cluster.wait_ready(node, DEADLINE).await?;
    }
    done(&["cluster", "status", "--config", &stage.config_file(1), "--wait"]).await?;
    Ok((stage, snapshot))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_node_catches_up_from_a_snapshot_without_its_peers() -> Result<()> {
    let (mut stage, snapshot) = grown_from_one().await?;
    let starts = sized(1, 30);
    for _ in 0..starts {
        snapshot.put_back(&mut stage)?;
        stage.cluster.start(1)?;
        // The client connects as soon as the node lets it.
        say(&stage, 1, "again").await?;
    }
    stage.equal_digests().await?;
    assert_eq!(read(&stage, 2).await?.1.len(), 1 + starts);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_node_that_ran_alone_is_reset_instead_of_splitting_the_cluster() -> Result<()> {
    let (mut stage, snapshot) = grown_from_one().await?;
    say(&stage, 2, "kept").await?;
    let (epoch, texts) = read(&stage, 2).await?;
    snapshot.put_back(&mut stage)?;
    [2, 3].into_iter().try_for_each(|node| stage.cluster.kill(node))?;
    stage.cluster.start(1)?;
    say(&stage, 1, "undone").await?;
    let mut screen = Screen::open(&stage, 1).await?;
    [2, 3].into_iter().try_for_each(|node| stage.cluster.start(node))?;

    let histories = ["one on nodes 2 and 3", "one on node 1"];
    until_advised(&stage, &histories, "next, for node 1: stop node 1, run campanile node reset").await?;
    stage.cluster.wait_ready(2, DEADLINE).await?;
    refused(&["node", "accept-loss", "--config", &stage.config_file(1), "--yes"], 5, "would split").await?;
    let mut connected = stage.logged_in("alice", "desk", 2).await?;
    reset(&mut stage, 1).await?;
    while connected.frame().await.is_ok() {}
    all_show(&mut stage, &epoch, &texts).await?;
    screen.until_it_shows(&texts).await
}

/// Waits until these nodes have the new generation of keys.
async fn rotate_keys(stage: &TestStage, nodes: &[NodeId]) -> Result<()> {
    done(&["keys", "rotate", "--config", &stage.config_file(1)]).await?;
    until("the nodes have the keys", async || {
        let status = keys(stage).await?;
        Ok(status.nodes.iter().all(|it| !nodes.contains(&it.node) || it.generation == Some(2)))
    })
    .await
}

async fn keys(stage: &TestStage) -> Result<KeysStatus> {
    Ok(stage.cluster.admin(1)?.get("/v1/keys").await?)
}

async fn destroy_key(stage: &TestStage, name: &str, purged: u64) -> Result<()> {
    done(&["keys", "destroy", "--config", &stage.config_file(1), "--app", "main", "--user", name, "--yes"]).await?;
    until_purged(stage, purged).await
}

async fn until_purged(stage: &TestStage, purged: u64) -> Result<()> {
    until("all nodes have destroyed the key", async || {
        Ok(keys(stage).await?.nodes.iter().all(|node| node.purged == Some(purged)))
    })
    .await
}

struct TwoHistories {
    stage: TestStage,
    epoch: Value,
    of_majority: Screen,
    of_third: Screen,
}

/// Nodes 1 and 2 return from earlier snapshots than node 3, and take a message before that one starts. Both histories
/// rotate the keys, and that of node 3 destroys those of two users.
async fn two_histories() -> Result<TwoHistories> {
    let mut stage = TestStage::start(3, 2).await?;
    say(&stage, 1, "shared").await?;
    for name in ["dave", "eve"] {
        drop(stage.connect(name, &[1]).await?);
    }
    destroy_key(&stage, "dave", 1).await?;
    stage.equal_digests().await?;
    let snapshots = [Snapshot::take(&stage, 1)?, Snapshot::take(&stage, 2)?];
    // Each start counts, so node 3 hears of later states of both.
    for node in [1, 2] {
        ensure!(stage.cluster.stop(node, DEADLINE).await?);
        stage.cluster.start(node)?;
        stage.cluster.wait_all_ready(DEADLINE).await?;
    }
    rotate_keys(&stage, &[1, 2, 3]).await?;
    destroy_key(&stage, "eve", 2).await?;
    drop(stage.connect("zed", &[1]).await?);
    destroy_key(&stage, "zed", 3).await?;
    say(&stage, 3, "only on node 3").await?;
    stage.equal_digests().await?;
    let (epoch, _) = read(&stage, 3).await?;
    let of_third = Screen::open(&stage, 3).await?;
    ensure!(stage.cluster.stop(3, DEADLINE).await?);
    snapshots.iter().try_for_each(|snapshot| snapshot.put_back(&mut stage))?;
    [1, 2].into_iter().try_for_each(|node| stage.cluster.start(node))?;
    say(&stage, 1, "of the majority").await?;
    rotate_keys(&stage, &[1, 2]).await?;
    let of_majority = Screen::open(&stage, 2).await?;
    stage.cluster.start(3)?;
    let advice = "accept-loss --config";
    until_advised(&stage, &["one on nodes 1 and 2", "one on node 3", "keeps the history of nodes 1 and 2"], advice)
        .await?;
    Ok(TwoHistories { stage, epoch, of_majority, of_third })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accepted_loss_keeps_the_history_of_the_majority() -> Result<()> {
    let TwoHistories { mut stage, epoch, mut of_majority, mut of_third } = two_histories().await?;
    refused(&["node", "accept-loss", "--config", &stage.config_file(3), "--yes"], 5, "not a majority").await?;
    let accepted = campanile(&["node", "accept-loss", "--config", &stage.config_file(1), "--yes"]).await?;
    ensure!(accepted.code == Some(0) && accepted.err.contains("discards the history of node 3"), "{accepted:?}");
    until_advised(&stage, &[], "next, for node 3: stop node 3, run campanile node reset").await?;
    reset(&mut stage, 3).await?;
    let mut texts = of_majority.texts.clone();
    all_show(&mut stage, &epoch, &texts).await?;

    // Eve is erased. Dave's account stays, because this history knows that only his key was destroyed.
    until_purged(&stage, 2).await?;
    done(&["user", "show", "--config", &stage.config_file(1), "dave"]).await?;
    let config = stage.cluster.config(1)?;
    let has_key = || anyhow::Ok(!is_erased(&config.vault_contents(&config.load_keys()?)?, &app(), &user("zed")));
    until("node 1 has destroyed a key that only node 3 knew of", async || Ok(!has_key()?)).await?;
    let is_active =
        || std::fs::read_to_string(stage.cluster.log(3)).is_ok_and(|log| log.matches("keys_active").count() > 1);
    until("node 3 encrypts with the new keys", async || Ok(is_active())).await?;
    say(&stage, 3, "after the reset").await?;
    texts.push("after the reset".to_owned());
    of_majority.until_it_shows(&texts).await?;
    of_third.until_it_shows(&texts).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reset_of_the_majority_keeps_the_other_history() -> Result<()> {
    let TwoHistories { mut stage, epoch, mut of_majority, of_third } = two_histories().await?;
    for node in [1, 2] {
        reset(&mut stage, node).await?;
    }
    for node in [1, 2] {
        super::fitness::until_unfit(&stage, node, "lost_data").await?;
    }
    until_advised(&stage, &["one history, on node 3"], "campanile node accept-loss").await?;
    done(&["node", "accept-loss", "--config", &stage.config_file(3), "--yes"]).await?;
    all_show(&mut stage, &epoch, &of_third.texts).await?;
    of_majority.until_it_shows(&of_third.texts).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accepted_loss_of_a_home_shard_repairs_its_lists() -> Result<()> {
    const SHARDS: u16 = 2;
    let mut stage = TestStage::start(5, SHARDS).await?;
    let status = ["cluster", "status", "--config", &stage.config_file(1), "--wait"];
    done(&status).await?;
    let home = ShardId::of_user(&app(), &user("alice"), SHARDS);
    let rolled_back = vec![1, 2, 3];
    // If two founders start late, both shards begin on the other three, and the conversation would be lost too.
    let admin = stage.cluster.admin(1)?;
    for shard in (1..=SHARDS).map(ShardId) {
        let voters = if shard == home { rolled_back.clone() } else { vec![3, 4, 5] };
        admin.call(&ShardPlacement { shard, voters: voters.clone() }).await?;
        let has_moved = async || Ok(admin.status().await?.cluster.shards[usize::from(shard.0)].voters == voters);
        until("the shard has moved", has_moved).await?;
    }
    done(&status).await?;
    let private = |name: &String| ConversationId::private(user("alice"), user(name));
    let mut names = (0..).map(|number| format!("friend-{number}"));
    let friend =
        names.find(|name| ShardId::of_conversation(&app(), &private(name), SHARDS) != home).context("a name")?;
    drop(stage.connect(&friend, &[1]).await?);
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let snapshots = rolled_back.iter().map(|node| Snapshot::take(&stage, *node)).collect::<Result<Vec<_>>>()?;
    alice.send_text(Target::User(user(&friend)), "survives").await?;
    let is_listed = async || Ok(alice.conversations(None).await.is_ok_and(|page| page.items.len() == 1));
    until("the conversation is listed", is_listed).await?;
    for node in &rolled_back {
        ensure!(stage.cluster.stop(*node, DEADLINE).await?);
        stage.cluster.start(*node)?;
        stage.cluster.wait_all_ready(DEADLINE).await?;
    }

    snapshots.iter().try_for_each(|snapshot| snapshot.put_back(&mut stage))?;
    for node in &rolled_back {
        stage.cluster.start(*node)?;
        super::fitness::until_unfit(&stage, *node, "lost_data").await?;
    }
    until_advised(&stage, &[], "campanile node accept-loss").await?;
    done(&["node", "accept-loss", "--config", &stage.config_file(rolled_back[0]), "--yes"]).await?;
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let mut rows = Ok(0);
    let listed = until("the conversation is listed again", async || {
        rows = alice.conversations(None).await.map(|page| page.items.len());
        Ok(matches!(rows, Ok(1)))
    });
    listed.await.with_context(|| format!("the last answer was {rows:?}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rescue_refuses_two_histories() -> Result<()> {
    let TwoHistories { mut stage, .. } = two_histories().await?;
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    let to = tempfile::tempdir()?;
    let key = stage.cluster.dir().join("backup.key").to_string_lossy().into_owned();
    done(&["backup", "key", "new", &key]).await?;
    let [one, two, three] = [1, 2, 3].map(|node| stage.config_file(node));
    let rescue =
        ["backup", "rescue", "--key", &key, "--to", &to.path().to_string_lossy(), "--config", &one, &two, &three];
    let all = campanile(&rescue).await?;
    let lists_both = all.err.contains("nodes 1 and 2: last change") && all.err.contains("node 3: last change");
    ensure!(all.code == Some(1) && lists_both, "{all:?}");
    done(&rescue[..rescue.len() - 1]).await.map(drop)
}
