//! A cluster that is restored 200 days after its backup deletes nothing, by any rule, until it is allowed to. Needs
//! `faketime`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use chat::datamap::type_of;
use chat::ids::ShardId;
use chat::lifecycle::AtRestore;
use chat::state::record::FeedPage;
use node_control::local::{LocalCluster, find_binary};
use serde_json::{Value, json};
use storage::SnapshotChunk;
use storage::backup::{Backup, BackupKey};
use tests::attachments::{all_files, ask, ask_all, brought, client, content, send};
use tests::cli::done;
use tests::faketime::{ahead, library};
use tests::http::HttpBackend;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

const SETTINGS: &str = "\n[retention]\nsweep_every = \"200ms\"\n[outbound]\nproxy = \"\"\n";
const DAY_MS: u64 = 86_400_000;
/// Each job that deletes has something of this to do in the fixture.
const DUE: [&str; 9] =
    ["IndexPage", "Expiring", "Account", "HeldMessage", "MessageReport", "FeedPage", "Ballot", "files", "audit-copies"];
/// What ends by its own time, and is of no use afterwards.
const ENDED: [&str; 2] = ["Containment", "PollDue"];

async fn run(stage: &TestStage, line: &str) -> Result<String> {
    done(&line.split(' ').chain(["--config", &stage.config_file(1)]).collect::<Vec<_>>()).await
}

/// Returns an API key.
async fn fill(stage: &TestStage, dir: &Path) -> Result<String> {
    let mut bob = stage.logged_in("bob", "desk", 1).await?;
    let mut alice = stage.logged_in("alice", "desk", 1).await?;
    drop(stage.logged_in("hal", "desk", 1).await?);
    let key: Value = run(stage, "app api-key create main --name backend --all-scopes --json").await?.parse()?;
    let key = key["key"].as_str().context("a key")?.to_owned();
    HttpBackend::new(&stage.cluster.client_url(1)?, stage.cluster.ca_pem(), &key)?.get("/v1/events").await?;
    std::fs::write(dir.join("words"), "doubtful\n")?;
    run(stage, &format!("filter words main doubts {} --action hold", dir.join("words").display())).await?;
    let message = |to: &str, body: Value| json!({"type": "send", "to": {"user": to}, "client_msg_id": Uuid::now_v7(), "body": body});
    let plain = |text: &str| json!({"kind": "text", "text": text});
    let mut expiring = message("alice", plain("for a day"));
    expiring["expires_in_ms"] = json!(DAY_MS);
    let poll = json!({"kind": "poll", "question": "Tea?", "options": ["yes", "no"], "ends_in_ms": DAY_MS});
    let mut answers =
        ask_all(&mut alice, vec![message("bob", poll), expiring, message("bob", plain("doubtful"))]).await?;
    // Messages of one log entry would share an item of the feed.
    for _ in 0..2 * FeedPage::ITEMS {
        answers.push(ask(&mut alice, 1, message("bob", plain("old"))).await?);
    }
    let files = client(stage, 1)?;
    let url = brought(&files, &mut alice, &content(2_000, 1)).await?;
    send(&mut alice, &json!({"user": "bob"}), &url, json!({})).await?;
    brought(&files, &mut alice, &content(2_000, 2)).await?;
    for request in [
        json!({"type": "vote", "conversation": "p:alice:bob", "seq": 1, "choices": [0]}),
        json!({"type": "report", "conversation": "p:alice:bob", "seq": 2, "text": "rude"}),
    ] {
        answers.push(ask(&mut bob, 1, request).await?);
    }
    let refused: Vec<_> =
        answers.iter().filter(|answer| answer["type"] == "error" && answer["name"] != "held_for_review").collect();
    ensure!(refused.is_empty(), "{refused:?}");
    for line in [
        "retention set --conversation p:alice:bob --max-age 30d --yes",
        "user erase hal --yes",
        "security block --user eve --for 1d --reason spam",
    ] {
        run(stage, line).await?;
    }
    Ok(key)
}

/// The keys of the state with their stored types, without those that a restore renews.
fn records(backup: &Path, key: &Path) -> Result<BTreeSet<(&'static str, Vec<u8>)>> {
    let backup = Backup::open(backup, &BackupKey::load(key)?)?;
    let mut all = BTreeSet::new();
    for shard in [0, 1].map(ShardId) {
        let mut reader = backup.shard(shard).context("a shard")?;
        while let Some(chunk) = reader.next_chunk()? {
            let SnapshotChunk::State(pairs) = chunk else { continue };
            let typed = pairs.iter().filter_map(|(key, _)| Some((type_of(key)?, key.to_vec())));
            all.extend(
                typed.filter(|(it, _)| it.lifecycle.restore != AtRestore::Renewed).map(|(it, key)| (it.name, key)),
            );
        }
    }
    Ok(all)
}

/// A restored node whose clock is ahead.
struct LateNode {
    stage: TestStage,
    /// The files of messages and of audit logs as the restore has left them, by the name of their directory.
    files: Vec<(&'static str, PathBuf)>,
}

impl LateNode {
    async fn restore(dir: &Path, app_key: &str) -> Result<Self> {
        let temp = tempfile::tempdir()?;
        let to = temp.path().join("restored");
        let dir = dir.display();
        let port = LocalCluster::free_port(1)?;
        let line =
            format!("backup restore {dir}/backups --key {dir}/key --to {} --nodes 1 --port {port}", to.display());
        done(&line.split(' ').collect::<Vec<_>>()).await?;
        std::fs::write(to.join("apps/main.key"), app_key)?;
        let mut files = Vec::new();
        for name in ["files", "audit-copies"] {
            files.extend(all_files(&to.join("node-1/data").join(name))?.into_iter().map(|file| (name, file)));
        }
        let mut cluster = LocalCluster::open(&to)?;
        cluster.use_binary(ahead(&to, &library()?, &find_binary().context("the program is built")?, "200d")?);
        let stage = TestStage::of(cluster, temp).await?;
        run(&stage, "node confirm-time --yes").await?;
        Ok(Self { stage, files })
    }

    /// Jobs with long intervals run at each start.
    async fn restart(&mut self) -> Result<()> {
        ensure!(self.stage.cluster.stop(1, DEADLINE).await?);
        self.stage.cluster.start(1)?;
        Ok(self.stage.cluster.wait_ready(1, DEADLINE).await?)
    }

    /// The stored types and directories of which something is gone.
    async fn lost(&self, before: &BTreeSet<(&'static str, Vec<u8>)>, key: &Path) -> Result<BTreeSet<&'static str>> {
        let temp = tempfile::tempdir()?;
        let to = temp.path().join("census");
        run(&self.stage, &format!("backup create --key {} --to {}", key.display(), to.display())).await?;
        let files = self.files.iter().filter(|(_, file)| !file.exists()).map(|(name, _)| *name);
        Ok(before.difference(&records(&to, key)?).map(|(name, _)| *name).chain(files).collect())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_stored_type_loses_a_record_after_a_restore_until_deletion_is_allowed() -> Result<()> {
    let temp = tempfile::tempdir()?;
    let dir = temp.path();
    let key = dir.join("key");
    let stage = TestStage::configured(1, 1, SETTINGS).await?;
    let api_key = fill(&stage, dir).await?;
    done(&["backup", "key", "new", &key.display().to_string()]).await?;
    std::fs::create_dir(dir.join("backups"))?;
    let made: Value =
        run(&stage, &format!("backup run --key {0}/key --to {0}/backups --json", dir.display())).await?.parse()?;
    let before = records(&Path::new(made["dir"].as_str().context("its directory")?).join("messages"), &key)?;
    let app_key = stage.cluster.app_key_pem().to_owned();
    drop(stage);

    // The twin starts later, and shows when all jobs have had their turn.
    let mut waiting = LateNode::restore(dir, &app_key).await?;
    let mut twin = LateNode::restore(dir, &app_key).await?;
    run(&twin.stage, "cluster allow-deletion").await?;
    waiting.restart().await?;
    twin.restart().await?;
    let mut lost = BTreeSet::new();
    let is_done = async || {
        lost = twin.lost(&before, &key).await?;
        Ok(DUE.iter().all(|name| lost.contains(name)))
    };
    until("the twin deletes", is_done).await.with_context(|| format!("only {lost:?}"))?;
    let lost = waiting.lost(&before, &key).await?;
    ensure!(lost.iter().all(|name| ENDED.contains(name)), "deleted before it was allowed: {lost:?}");

    let cluster = &waiting.stage.cluster;
    let backend = HttpBackend::new(&cluster.client_url(1)?, cluster.ca_pem(), &api_key)?;
    let history = backend.get("/v1/conversations/p:alice:alice/messages").await?.to_string();
    ensure!(!history.contains("for a day"), "an expired message shows: {history}");
    run(&waiting.stage, "user keep hal").await.map(drop)
}
