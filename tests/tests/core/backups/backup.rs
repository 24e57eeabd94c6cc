//! A backup that is taken while real channel logs are replayed on three processes becomes a cluster of one node and one
//! of five: the same histories, the same digests, messages go on, and clients of the old cluster begin anew. One that lacks
//! messages says so, and becomes a cluster all the same. A drill proves either, and leaves nothing.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use anyhow::{Context, Result, bail, ensure};
use bench::logs::{ChannelLog, user_id};
use campanile_client::{Client, ClientEvent, Events, Range, Tls};
use chat::codec::{self, Kind};
use chat::command::{Command, ConversationCommand, EntryBatch};
use chat::ids::{ConversationId, GroupId, NodeId, ShardId, UserId};
use chat::wire::{Body, EventContent, ResyncReason, Target};
use node_auth::signer::TokenSigner;
use node_base::config::NodeConfig;
use node_control::local::{LocalCluster, find_binary};
use node_control::retention::{RetentionChange, RetentionLimits};
use serde_json::Value;
use storage::backup::{About, Backup, BackupKey, BackupManifest, BackupReuse, IncrementalWriter, LayerReceiver};
use storage::{LayerFrame, LogPayload, LogRecord, SnapshotChunk};
use tests::sentences::channel_logs;
use tests::{DEADLINE, TestStage, app, until, user};
use uuid::Uuid;

const GROUPS: usize = 3;
/// Those of a channel who speak in this test.
const SPEAKERS: usize = 4;

/// Runs `campanile` to its end: what it printed, or what it complained of.
async fn campanile(arguments: &[&str]) -> Result<std::result::Result<Value, String>> {
    let binary = find_binary().context("cargo build -p campanile")?;
    let arguments: Vec<String> = arguments.iter().map(|&argument| argument.to_owned()).collect();
    let output = tokio::task::spawn_blocking(move || std::process::Command::new(binary).args(arguments).output());
    let output = output.await??;
    if output.status.success() {
        return Ok(Ok(serde_json::from_slice(&output.stdout).unwrap_or(Value::Null)));
    }
    Ok(Err(String::from_utf8_lossy(&output.stderr).into_owned()))
}

async fn done(arguments: &[&str]) -> Result<Value> {
    campanile(arguments).await?.map_err(|complaint| anyhow::anyhow!("{arguments:?}: {complaint}"))
}

async fn refused(arguments: &[&str], why: &str) -> Result<()> {
    match campanile(arguments).await? {
        Ok(told) => bail!("{arguments:?} did it: {told}"),
        Err(complaint) => ensure!(complaint.contains(why), "{arguments:?} does not say {why:?}: {complaint}"),
    }
    Ok(())
}

/// The events of a conversation as one user sees them, as text.
async fn history(client: &Client, group: GroupId) -> Result<Vec<String>> {
    let mut all = Vec::new();
    loop {
        let page = client.history(ConversationId::Group(group), Range::After(all.len() as u64)).await?;
        all.extend(page.events.iter().map(|event| format!("{event:?}")));
        if !page.more {
            return Ok(all);
        }
    }
}

/// Says a channel's lines in a group again and again, each by who said it.
async fn replay(log: ChannelLog, clients: Vec<(UserId, Client)>, group: GroupId, shared: Arc<Load>) -> Result<()> {
    for said in log.messages.iter().cycle() {
        if shared.stop.load(Ordering::Relaxed) {
            return Ok(());
        }
        let speaker = clients.iter().find(|(user, _)| user_id(&said.nick) == *user);
        let (_, client) = speaker.unwrap_or(&clients[said.text.len() % clients.len()]);
        let text = said.text.chars().take(300).collect();
        client.send(Target::Group(group), Body::Text { text }).await?;
        shared.acked.fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}

#[derive(Default)]
struct Load {
    stop: AtomicBool,
    acked: AtomicUsize,
}

/// Groups with the name of one member of each.
type Groups = Vec<(GroupId, UserId)>;

struct Channels {
    load: Arc<Load>,
    groups: Groups,
    replays: Vec<tokio::task::JoinHandle<Result<()>>>,
    _events: Vec<Events>,
}

async fn speak(stage: &TestStage) -> Result<Channels> {
    let load = Arc::new(Load::default());
    let mut groups = Vec::new();
    let mut replays = Vec::new();
    let mut kept = Vec::new();
    for (number, log) in channel_logs(GROUPS)?.into_iter().cycle().take(GROUPS).enumerate() {
        let mut clients: Vec<(UserId, Client)> = Vec::new();
        for said in &log.messages {
            let user = user_id(&said.nick);
            if clients.len() < SPEAKERS && clients.iter().all(|(known, _)| *known != user) {
                let (client, events) = stage.connect(user.as_str(), &[1, 2, 3]).await?;
                clients.push((user, client));
                kept.push(events);
            }
        }
        let group = GroupId(Uuid::now_v7());
        let users = clients.iter().skip(1).map(|(user, _)| user.clone()).collect();
        clients[0].1.create_group(group, format!("channel {number}"), users).await?;
        groups.push((group, clients[0].0.clone()));
        replays.push(tokio::spawn(replay(log, clients, group, load.clone())));
    }
    Ok(Channels { load, groups, replays, _events: kept })
}

impl Channels {
    async fn acked(&self, more: usize) -> Result<()> {
        let before = self.load.acked.load(Ordering::Relaxed);
        until("messages are acked", async || Ok(self.load.acked.load(Ordering::Relaxed) >= before + more)).await
    }

    /// Stops and says what each group's history is.
    async fn end(self, stage: &TestStage) -> Result<BTreeMap<GroupId, Vec<String>>> {
        self.load.stop.store(true, Ordering::Relaxed);
        for replay in self.replays {
            replay.await??;
        }
        let mut histories = BTreeMap::new();
        for (group, user) in &self.groups {
            let (client, _events) = stage.connect(user.as_str(), &[1, 2, 3]).await?;
            histories.insert(*group, history(&client, *group).await?);
        }
        Ok(histories)
    }
}

/// The restored cluster, its nodes running.
async fn open(dir: &Path, app_key: &str) -> Result<LocalCluster> {
    std::fs::write(dir.join("apps/main.key"), app_key)?;
    let mut cluster = LocalCluster::open(dir)?;
    cluster.start_all()?;
    cluster.wait_all_ready(DEADLINE).await?;
    Ok(cluster)
}

async fn connect(cluster: &LocalCluster, user: &UserId, urls: Vec<String>, ca: &[u8]) -> Result<(Client, Events)> {
    let credentials = TokenSigner::new(app(), cluster.app_key_pem())?.credentials(user)?;
    let device = chat::ids::DeviceId::new(format!("{user}-1"))?;
    let mut options = campanile_client::ClientOptions::new(urls, Tls::from_ca_pem(ca)?, credentials, device);
    options.connect_timeout = DEADLINE;
    options.request_timeout = DEADLINE;
    Ok(Client::connect(options).await?)
}

/// All nodes have what the manifest says, all histories are beginnings of what they became, and messages go on.
async fn check(
    stage: LocalCluster,
    made: &Value,
    groups: &Groups,
    old: &BTreeMap<GroupId, Vec<String>>,
    acked_before: usize,
) -> Result<()> {
    let nodes: Vec<NodeId> = stage.nodes();
    let cuts = made["backup"]["shards"].as_array().context("the cuts")?;
    for node in &nodes {
        for digest in stage.admin(*node)?.digests().await? {
            let cut = cuts.iter().find(|cut| cut["shard"] == digest.shard.0).context("the cut")?;
            // The metadata group has learnt that it is restored.
            ensure!(digest.shard == ShardId::META || cut["digest"] == digest.digest, "{node}: {digest:?} is not {cut}");
        }
    }
    let mut restored = 0;
    for (group, user) in groups {
        let url = stage.client_url(*nodes.last().context("a node")?)?;
        let (client, _events) = connect(&stage, user, vec![url], stage.ca_pem()).await?;
        let session = client.session().context("a session")?;
        ensure!(made["epoch"] == session.epoch && made["cluster"] == *session.cluster, "{session:?}, {made}");
        let listed = client.conversations(None).await?;
        ensure!(format!("{listed:?}").contains(&group.0.to_string()), "{user}'s list lacks {group:?}: {listed:?}");
        let found = history(&client, *group).await?;
        ensure!(old[group].starts_with(&found), "the history of {group:?} became another one");
        restored += found.len() - 1;
        let sent = client.send_text(Target::Group(*group), "on we go").await?;
        ensure!(sent.seq == found.len() as u64 + 1, "{sent:?} after {} events", found.len());
    }
    ensure!(restored >= acked_before, "{restored} messages of {acked_before} that were acked before the backup");
    for shard in 0..cuts.len() as u16 {
        let compared = stage.admin(1)?.verify(ShardId(shard)).await?;
        ensure!(compared.agreed.is_some() && compared.divergent().is_empty(), "{compared:?}");
    }
    compacted(stage, &groups[0], cuts.len() as u16).await
}

/// A node that is stopped is compacted, and comes back as it was.
async fn compacted(mut stage: LocalCluster, (group, user): &(GroupId, UserId), shards: u16) -> Result<()> {
    let config = stage.dir().join("node-1/campanile.toml").to_string_lossy().into_owned();
    let url = stage.client_url(1)?;
    let (client, events) = connect(&stage, user, vec![url.clone()], stage.ca_pem()).await?;
    let before = history(&client, *group).await?;
    drop((client, events));
    refused(&["node", "compact", "--config", &config], "stop the node first").await?;
    ensure!(stage.stop_all(DEADLINE).await, "a node did not stop by itself");
    let done = done(&["node", "compact", "--config", &config, "--json"]).await?;
    ensure!(done["after_bytes"].as_u64() <= done["before_bytes"].as_u64(), "{done}");
    stage.start_all()?;
    stage.wait_all_ready(DEADLINE).await?;
    let storage = stage.admin(1)?.status().await?.storage;
    ensure!(storage.live_bytes > 0 && storage.live_bytes < storage.database_bytes, "{storage:?}");
    let (client, _events) = connect(&stage, user, vec![url], stage.ca_pem()).await?;
    ensure!(history(&client, *group).await? == before, "the history is another one");
    for shard in 0..shards {
        let compared = stage.admin(1)?.verify(ShardId(shard)).await?;
        ensure!(compared.agreed.is_some() && compared.divergent().is_empty(), "{compared:?}");
    }
    ensure!(stage.stop_all(DEADLINE).await, "a node did not stop by itself");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_under_load_becomes_clusters_of_other_sizes() -> Result<()> {
    let mut stage = TestStage::start(3, 4).await?;
    let temp = tempfile::tempdir()?;
    let _logs = tests::logs::NodeLogs::below(temp.path());
    let path = |name: &str| temp.path().join(name).to_string_lossy().into_owned();
    let key = path("key");
    let backup = path("backup");
    let dir = stage.cluster.dir().to_string_lossy().into_owned();
    let channels = speak(&stage).await?;
    channels.acked(200).await?;
    let acked_before = channels.load.acked.load(Ordering::Relaxed);
    refused(&["backup", "create", "--dir", &dir, "--key", &key, "--to", &backup], "backup key new").await?;
    done(&["backup", "key", "new", &key]).await?;
    let created = done(&["backup", "create", "--dir", &dir, "--key", &key, "--to", &backup, "--json"]).await?;
    ensure!(created["one_moment"] == true, "{created}");
    let people = path("people.keys");
    let config = stage.config_file(1);
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    channels.acked(100).await?;
    let groups = channels.groups.clone();
    let old = channels.end(&stage).await?;
    stage.equal_digests().await?;

    let other = path("other.key");
    done(&["backup", "key", "new", &other]).await?;
    refused(&["backup", "verify", &backup, "--key", &other], "not the key").await?;
    done(&["backup", "verify", &backup, "--key", &key]).await?;
    let one = path("one");
    let five = path("five");
    let port = LocalCluster::free_port(1)?.to_string();
    let bare = ["backup", "restore", &backup, "--key", &key, "--to", &one, "--nodes", "1", "--port", &port, "--json"];
    refused(&bare, "--people").await?;
    refused(&[&bare[..], &["--people", &key]].concat(), "campanile keys copy").await?;
    let restore = [&bare[..], &["--people", &people]].concat();
    refused(&[&restore[..], &["--shards", "8"]].concat(), "has 4 shards").await?;
    done(&[&restore[..], &["--dry-run"]].concat()).await?;
    ensure!(!Path::new(&one).exists(), "a dry run makes nothing");
    let made = done(&restore).await?;
    refused(&restore, "not empty").await?;

    // A user who was online when the old cluster went away, and knows both.
    let (_, watcher) = &groups[0];
    let single = LocalCluster::open(Path::new(&one))?;
    let app_key = stage.cluster.app_key_pem().to_owned();
    let urls = vec![stage.cluster.client_url(1)?, single.client_url(1)?];
    let both = [stage.cluster.ca_pem(), single.ca_pem()].concat();
    let (_client, mut events) = connect(&stage.cluster, watcher, urls, &both).await?;
    for node in stage.cluster.nodes() {
        stage.cluster.kill(node)?;
    }
    let single = open(Path::new(&one), &app_key).await?;
    let resynced = async {
        loop {
            match events.next().await.context("the client ended")? {
                ClientEvent::MustResync { reason: ResyncReason::Epoch, .. } => return Ok::<_, anyhow::Error>(()),
                _ => continue,
            }
        }
    };
    tokio::time::timeout(DEADLINE, resynced).await.context("the watcher begins anew")??;
    check(single, &made, &groups, &old, acked_before).await?;

    let port = LocalCluster::free_port(5)?.to_string();
    let restore = ["backup", "restore", &backup, "--key", &key, "--people", &people, "--to", &five, "--nodes", "5"];
    let made = done(&[&restore[..], &["--port", &port, "--json"]].concat()).await?;
    let cluster = open(Path::new(&five), &app_key).await?;
    check(cluster, &made, &groups, &old, acked_before).await?;
    Ok(())
}

/// Alice talks to bob: these are messages and edits alone, so that the nth of them has seq n.
async fn talk(stage: &TestStage) -> Result<ConversationId> {
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    // The recipient must exist.
    drop(stage.connect("bob", &[1]).await?);
    let (bob, talk) = (Target::User(user("bob")), ConversationId::private(user("alice"), user("bob")));
    let text = |text: &str| Body::Text { text: text.to_owned() };
    alice.send(bob.clone(), text("one")).await?;
    alice.edit(talk.clone(), 1, text("one, edited")).await?;
    alice.send(bob.clone(), text("three")).await?;
    alice.edit(talk.clone(), 3, text("three, edited")).await?;
    for said in ["five", "six", "seven", "eight"] {
        alice.send(bob.clone(), text(said)).await?;
    }
    Ok(talk)
}

/// A copy of a backup without the log records of some of a conversation's messages: so it came out when those were deleted
/// while it was made.
fn without(lost: &[u64], talk: &ConversationId, (from, to): (&str, &str), key: &str) -> Result<()> {
    let key = BackupKey::load(Path::new(key))?;
    let backup = Backup::open(Path::new(from), &key)?;
    let BackupManifest { cluster, campanile, created, node, shards, .. } = backup.manifest().clone();
    let about = About { backup: Uuid::now_v7(), cluster, campanile, created, node, shards };
    let mut writer =
        IncrementalWriter::begin(Path::new(to), &key, &backup.cluster_key()?, about, BackupReuse::Nothing)?;
    let mut seq = 0;
    let mut is_kept = |record: &LogRecord| {
        let LogPayload::Batch(bytes) = &record.payload else { return true };
        let batch: EntryBatch = codec::decode(Kind::Entry, bytes).expect("an entry");
        let of_talk = |command: &Command| match command {
            Command::Conversation { conversation, command, .. } if conversation == talk => {
                matches!(
                    command,
                    ConversationCommand::Send { .. }
                        | ConversationCommand::Edit { .. }
                        | ConversationCommand::EditWithMentions { .. }
                )
            }
            _ => false,
        };
        let said = batch.commands.iter().filter(|command| of_talk(command)).count() as u64;
        seq += said;
        said == 0 || !lost.contains(&seq)
    };
    for shard in (0..=shards).map(ShardId) {
        let mut reader = backup.shard(shard).context("a shard")?;
        let position = reader.position();
        let mut into = LayerReceiver::new(&mut writer, shard, node);
        into.add(LayerFrame::Outline { position, segments: Vec::new() })?;
        let mut kept = Vec::new();
        while let Some(chunk) = reader.next_chunk()? {
            match chunk {
                SnapshotChunk::State(pairs) => {
                    into.add(LayerFrame::Changes(pairs.into_iter().map(|(key, value)| (key, Some(value))).collect()))?;
                }
                SnapshotChunk::Records(records) => kept.extend(records.into_iter().filter(&mut is_kept)),
            }
        }
        let mut words = vec![0u64; position.index as usize / 64 + 1];
        kept.iter().for_each(|record| words[record.position.index as usize / 64] |= 1 << (record.position.index % 64));
        for frame in [LayerFrame::Indexes(words), LayerFrame::LayerEnd, LayerFrame::Records(kept), LayerFrame::RangeEnd]
        {
            into.add(frame)?;
        }
        into.finish()?;
    }
    writer.check()?;
    writer.finish()?;
    Ok(())
}

/// What is shown of each message: author, text, the edit that it is of.
async fn shown(client: &Client, talk: &ConversationId) -> Result<Vec<String>> {
    let page = client.history(talk.clone(), Range::After(0)).await?;
    let mut shown = Vec::new();
    for event in page.events {
        ensure!(event.time_ms > 0, "it would never be old: {event:?}");
        match event.content {
            EventContent::Message { from, body, edited_seq, recalled, .. } => {
                ensure!(body.is_some() != recalled.is_some(), "{} has a text, or was taken back", event.seq);
                let Some(Body::Text { text }) = body else {
                    shown.push(format!("{} {from}", event.seq));
                    continue;
                };
                let by = edited_seq.map(|by| format!(" by {by}")).unwrap_or_default();
                shown.push(format!("{} {from}: {text}{by}", event.seq));
            }
            EventContent::Edited { .. } => {}
            other => bail!("{other:?}"),
        }
    }
    Ok(shown)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_that_lacks_messages_says_which_and_is_restored_around_them() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let talk = talk(&stage).await?;
    let temp = tempfile::tempdir()?;
    let _logs = tests::logs::NodeLogs::below(temp.path());
    let path = |name: &str| temp.path().join(name).to_string_lossy().into_owned();
    let key = path("key");
    let people = path("people");
    let scratch = path("scratch");
    let config = stage.config_file(1);
    let whole = path("backups/whole");
    let holed = path("backups/holed");
    done(&["backup", "key", "new", &key]).await?;
    done(&["keys", "copy", "--config", &config, "--key", &key, &people]).await?;
    done(&["backup", "create", "--config", &config, "--key", &key, "--to", &whole]).await?;
    let verified = done(&["backup", "verify", &whole, "--key", &key, "--json"]).await?;
    ensure!(verified["messages"] == 8 && verified["missing"] == serde_json::json!([]), "{verified}");

    nightly(&config, &key, temp.path()).await?;

    // The newest of a directory: for now it is the only one.
    let backups = path("backups");
    let drill = ["backup", "drill", &backups, "--key", &key, "--people", &people, "--scratch", &scratch];
    let drilled = done(&[&drill[..], &["--nodes", "2", "--json"]].concat()).await?;
    ensure!(drilled["conversations"] == 1 && drilled["messages"] == 8 && drilled["without_text"] == 0, "{drilled}");
    ensure!(drilled["differences"] == serde_json::json!([]), "{drilled}");
    ensure!(std::fs::read_dir(&scratch)?.next().is_none(), "a drill leaves nothing");
    interrupted(&drill, Path::new(&scratch)).await?;

    // A user's first message, an edit, and a message of which nothing else is known.
    let from = whole.clone();
    let to = holed.clone();
    let keys = key.clone();
    let of = talk.clone();
    tokio::task::spawn_blocking(move || without(&[1, 4, 5], &of, (&from, &to), &keys)).await??;
    refused(&["backup", "verify", &holed, "--key", &key], "p:alice:bob: seq 1, 4-5").await?;
    refused(&drill, "lacks 3 of the messages").await?;
    ensure!(std::fs::read_dir(&scratch)?.next().is_none(), "a drill leaves nothing");
    let to = path("restored");
    let port = LocalCluster::free_port(1)?.to_string();
    let restore = ["backup", "restore", &holed, "--key", &key, "--people", &people, "--to", &to, "--nodes", "1"];
    let made = done(&[&restore[..], &["--port", &port, "--json"]].concat()).await?;
    ensure!(made["messages_missing"] == 3, "{made}");
    ensure!(made["left_to_do"].to_string().contains("not a point-in-time"), "the copy has no mark: {made}");

    let file = Path::new(&to).join("node-1/campanile.toml");
    let hurried = std::fs::read_to_string(&file)? + "\n[retention]\nsweep_every = \"300ms\"\n";
    std::fs::write(&file, hurried)?;
    let restored = open(Path::new(&to), stage.cluster.app_key_pem()).await?;
    let (alice, _events) = connect(&restored, &user("alice"), vec![restored.client_url(1)?], restored.ca_pem()).await?;
    let expected =
        ["1 alice: one, edited by 2", "3 alice", "5 deleted-user", "6 alice: six", "7 alice: seven", "8 alice: eight"];
    let found = shown(&alice, &talk).await?;
    ensure!(found == expected, "{found:?}");
    ensure!(alice.send_text(Target::User(user("bob")), "nine").await?.seq == 9);
    // Deleting goes over them.
    done(&["cluster", "allow-deletion", "--config", &file.to_string_lossy()]).await?;
    let policy = Some(RetentionLimits { max_age_ms: None, max_count: Some(3) });
    restored.admin(1)?.call(&RetentionChange { app: app(), conversation: None, policy }).await?;
    until("what is old is deleted", async || Ok(shown(&alice, &talk).await?.len() == 3)).await
}

/// The backup of every night has all that a restore needs, besides the key.
async fn nightly(config: &str, key: &str, temp: &Path) -> Result<()> {
    let path = |name: &str| temp.join(name).to_string_lossy().into_owned();
    let to = path("nightly");
    let run = ["backup", "run", "--config", config, "--key", key, "--to", &to, "--json"];
    refused(&run, "there is no directory").await?;
    std::fs::create_dir_all(Path::new(&to).join("2026-01-01T000000Z.partial/messages"))?;
    let settings = std::fs::read_to_string(config)? + "\n[rates]\nlogins_per_ip = 7 # an office\n";
    std::fs::write(config, settings)?;
    let first = done(&run).await?;
    ensure!(first["messages"] == 8 && first["kept"] == 1 && first["files"]["complete"] == true, "{first}");
    let hourly = done(&run).await?;
    ensure!(hourly["kept"] == 2, "a backup after a mistake leaves the one before it: {hourly}");
    let second = done(&[&run[..], &["--keep", "1"]].concat()).await?;
    ensure!(second["kept"] == 1 && second["removed"][1] == first["dir"], "{second}");
    ensure!(first["reused_bytes"] == 0 && second["reused_bytes"].as_u64() > Some(0), "{first}, {second}");
    ensure!(second["messages"] == 8, "{second}");
    let left = std::fs::read_dir(&to)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    ensure!(left.iter().filter(|path| path.is_dir()).count() == 1, "{left:?}");

    done(&["backup", "verify", &to, "--key", key]).await?;
    let (copy, port) = (path("copy"), LocalCluster::free_port(1)?.to_string());
    let restore = ["backup", "restore", &to, "--key", key, "--to", &copy, "--nodes", "1", "--port", &port, "--json"];
    let made = done(&restore).await?;
    ensure!(made["left_to_do"].as_array().is_some_and(|left| left.len() > 2), "{made}");
    let restored = NodeConfig::load(&Path::new(&copy).join("node-1/campanile.toml"))?;
    ensure!(restored.rates.logins_per_ip == 7 && restored.check_files().is_empty(), "{:?}", restored.check_files());
    Ok(())
}

/// A drill that is told to end while its node runs takes everything with it.
async fn interrupted(drill: &[&str], scratch: &Path) -> Result<()> {
    let mut command = tokio::process::Command::new(find_binary().context("cargo build -p campanile")?);
    let mut running = command.args(drill).stderr(std::process::Stdio::null()).spawn()?;
    let started = || {
        let dirs = std::fs::read_dir(scratch).into_iter().flatten().flatten();
        dirs.map(|dir| dir.path().join("cluster/node-1/node.log")).any(|log| log.exists())
    };
    until("the drill's node runs", async || Ok(started())).await?;
    let pid = running.id().and_then(|id| rustix::process::Pid::from_raw(id as i32)).context("it runs")?;
    rustix::process::kill_process(pid, rustix::process::Signal::TERM)?;
    let status = tokio::time::timeout(DEADLINE, running.wait()).await??;
    ensure!(status.code() == Some(1), "{status}");
    ensure!(std::fs::read_dir(scratch)?.next().is_none(), "its directory is still there");
    let place = scratch.to_string_lossy().into_owned();
    for process in std::fs::read_dir("/proc")?.flatten() {
        let line = std::fs::read(process.path().join("cmdline")).unwrap_or_default();
        ensure!(!String::from_utf8_lossy(&line).contains(&place), "{:?} is still there", process.path());
    }
    Ok(())
}
