//! A chat moves to other machines, as the manual says: one node with messages and pictures, two more join, the first is removed and its
//! directory deleted. Backups made on the way, also while a node joins, restore whole. Everything is there two days later, too.

use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use campanile_client::Range;
use chat::ids::{ConversationId, NodeId};
use chat::wire::{Body, EventContent, Target};
use node_control::local::{LocalCluster, find_binary};
use serde_json::json;
use sha2::{Digest, Sha256};
use tempfile::TempDir;
use tests::attachments::{address, brought, client, content, fetched, file_of, send};
use tests::cli::done;
use tests::faketime::{ahead, library};
use tests::{DEADLINE, TestStage, sized, until, user};

const PICTURE_BYTES: usize = 100_000;
/// How often nodes check their files in the two days that last seconds here.
const OFTEN: &str = "\n[retention]\nsweep_every = \"200ms\"\n";

/// Everything that was acknowledged.
struct Said {
    texts: Vec<String>,
    /// Each with its place in the conversation.
    pictures: Vec<(u64, [u8; 32])>,
}

fn talk() -> ConversationId {
    ConversationId::private(user("alice"), user("bob"))
}

async fn say_everything(stage: &TestStage) -> Result<Said> {
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (_bob, _his) = stage.connect("bob", &[1]).await?;
    let texts: Vec<String> = (0..sized(60, 2_000)).map(|number| format!("message {number}")).collect();
    for text in &texts {
        alice.send_text(Target::User(user("bob")), text.clone()).await?;
    }
    let files = client(stage, 1)?;
    let mut phone = stage.logged_in("alice", "phone", 1).await?;
    let mut pictures = Vec::new();
    for number in 0..sized(8, 200) as u64 {
        let picture = content(PICTURE_BYTES, 2 * number + 1);
        let url = brought(&files, &mut phone, &picture).await?;
        let seq = send(&mut phone, &json!({ "user": "bob" }), &url, json!({})).await?;
        pictures.push((seq, Sha256::digest(&picture).into()));
    }
    Ok(Said { texts, pictures })
}

impl Said {
    /// Bob reads all of it on this node.
    async fn is_on(&self, stage: &TestStage, node: NodeId) -> Result<()> {
        let (bob, _events) = stage.connect("bob", &[node]).await?;
        let mut texts = Vec::new();
        let mut after = 0;
        loop {
            let page = bob.history(talk(), Range::After(after)).await?;
            for event in &page.events {
                if let EventContent::Message { body: Some(Body::Text { text }), .. } = &event.content {
                    texts.push(text.clone());
                }
            }
            after = page.events.last().map_or(after, |event| event.seq);
            if !page.more {
                break;
            }
        }
        ensure!(texts == self.texts, "node {node} has {} of {} texts", texts.len(), self.texts.len());
        let mut phone = stage.logged_in("bob", "phone", node).await?;
        let mut missing = Vec::new();
        for (seq, digest) in &self.pictures {
            let file = file_of(&mut phone, "p:alice:bob", *seq).await?;
            let address = address(&mut phone, "p:alice:bob", *seq, &file).await?;
            if address["url"].is_null() || Sha256::digest(&fetched(stage, node, &address).await?.body)[..] != digest[..]
            {
                missing.push(*seq);
            }
        }
        ensure!(missing.is_empty(), "node {node} lacks {} of {} pictures", missing.len(), self.pictures.len());
        Ok(())
    }
}

/// What an operator keeps apart from the cluster.
struct Copies {
    home: TempDir,
    cluster: String,
    app_key: String,
}

impl Copies {
    fn path(&self, name: &str) -> String {
        self.home.path().join(name).to_string_lossy().into_owned()
    }

    async fn begin(stage: &TestStage) -> Result<Self> {
        let cluster = stage.cluster.dir().to_string_lossy().into_owned();
        let copies = Self { home: tempfile::tempdir()?, cluster, app_key: stage.cluster.app_key_pem().to_owned() };
        done(&["backup", "key", "new", &copies.path("key")]).await?;
        Ok(copies)
    }

    /// A backup of everything, by this node's configuration.
    async fn back_up(&self, stage: &TestStage, node: NodeId, name: &str) -> Result<()> {
        let key = self.path("key");
        let config = stage.config_file(node);
        done(&["backup", "create", "--config", &config, "--key", &key, "--to", &self.path(name)]).await?;
        done(&["backup", "files", "--config", &config, "--to", &self.path("files")]).await?;
        done(&["keys", "copy", "--config", &config, "--key", &key, &self.path("people")]).await?;
        Ok(())
    }

    /// It becomes a cluster of one node that has everything.
    async fn restores(&self, name: &str, said: &Said) -> Result<()> {
        let key = self.path("key");
        let files = self.path("files");
        let people = self.path("people");
        let to = self.path(&format!("{name}.restored"));
        let port = LocalCluster::free_port(1)?.to_string();
        let from = ["backup", "restore", &self.path(name), "--key", &key, "--people", &people, "--files", &files];
        done(&[&from[..], &["--to", &to, "--nodes", "1", "--port", &port]].concat()).await?;
        std::fs::create_dir_all(Path::new(&to).join("apps"))?;
        std::fs::write(Path::new(&to).join("apps/main.key"), &self.app_key)?;
        let restored = TestStage::of(LocalCluster::open(Path::new(&to))?, tempfile::tempdir()?).await?;
        said.is_on(&restored, 1).await.with_context(|| format!("restored from {name}"))
    }
}

/// One more node joins, and a backup is made meanwhile.
async fn grow(stage: &mut TestStage, copies: &Copies, name: &str) -> Result<NodeId> {
    let node = stage.cluster.join("", None).await?;
    stage.cluster.start(node)?;
    copies.back_up(stage, 1, name).await?;
    stage.cluster.wait_ready(node, DEADLINE).await?;
    Ok(node)
}

/// Two days go by, in which the nodes look through their files again and again.
async fn two_days_pass(stage: &mut TestStage, library: &str) -> Result<()> {
    let binary = find_binary().context("the program is built")?;
    for node in stage.cluster.nodes() {
        OpenOptions::new().append(true).open(stage.config_file(node))?.write_all(OFTEN.as_bytes())?;
    }
    let later = ahead(stage.cluster.dir(), library, &binary, "2d")?;
    restart(stage, later).await?;
    for node in stage.cluster.nodes() {
        done(&["node", "confirm-time", "--config", &stage.config_file(node), "--yes"]).await?;
    }
    for node in stage.cluster.nodes() {
        let admin = stage.cluster.admin(node)?;
        until("all files were checked", async || Ok(admin.status().await?.uptime_ms > 8_000)).await?;
    }
    restart(stage, binary).await
}

async fn restart(stage: &mut TestStage, program: PathBuf) -> Result<()> {
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    stage.cluster.use_binary(program);
    stage.cluster.start_all()?;
    Ok(stage.cluster.wait_all_ready(DEADLINE).await?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_chat_moves_to_new_machines_with_every_text_and_picture() -> Result<()> {
    let mut stage = TestStage::start(1, 4).await?;
    let said = say_everything(&stage).await?;
    let copies = Copies::begin(&stage).await?;
    copies.back_up(&stage, 1, "alone").await?;
    let second = grow(&mut stage, &copies, "joining").await?;
    let third = grow(&mut stage, &copies, "growing").await?;

    done(&["node", "remove", "1", "--dir", &copies.cluster, "--yes"]).await?;
    stage.cluster.forget(1);
    std::fs::remove_dir_all(stage.cluster.dir().join("node-1"))?;
    for node in [second, third] {
        said.is_on(&stage, node).await?;
    }
    copies.back_up(&stage, second, "moved").await?;
    two_days_pass(&mut stage, &library()?).await?;
    for node in [second, third] {
        said.is_on(&stage, node).await.context("two days later")?;
    }
    ensure!(stage.cluster.stop_all(DEADLINE).await);
    for name in ["alone", "joining", "growing", "moved"] {
        copies.restores(name, &said).await?;
    }
    Ok(())
}
