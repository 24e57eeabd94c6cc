//! While both nodes with a file are slow or down, requests for it fail with `unavailable`, never with `file_not_found`.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use chat::privacy::Right;
use serde_json::{Value, json};
use tests::attachments::{address, ask, brought, client, content, fetched, file_of, message, on_disk, send};
use tests::cli::{Operator, done};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

const NODES: u16 = 5;
const TALK: &str = "p:alice:alice";
/// The public key for which exports are encrypted.
const READER: &str = "age1snvutea4dgr6zfsva88wnpu0dpczjzjyz6xeyu0722uf7mk4dapq80hagt";

/// A picture that alice has sent to herself.
struct OutagePicture {
    upload: String,
    download: Value,
    homes: BTreeSet<NodeId>,
}

fn picture_bytes() -> Vec<u8> {
    content(2_000, 3)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_picture_is_unavailable_while_its_nodes_are_and_is_there_afterwards() -> Result<()> {
    let mut stage = TestStage::start(NODES, 1).await?;
    let shards = stage.cluster.admin(1)?.status().await?.cluster.shards;
    let node = shards.last().and_then(|shard| shard.leader).context("the leader of the conversation")?;
    let mut alice = stage.logged_in("alice", "phone", node).await?;
    let are_spare = |nodes: &BTreeSet<NodeId>| {
        shards.iter().all(|shard| {
            let remaining = shard.voters.iter().filter(|voter| !nodes.contains(voter)).count();
            2 * remaining > shard.voters.len() && shard.leader.is_some_and(|leader| !nodes.contains(&leader))
        })
    };
    let picture = send_until_spare_nodes_have_one(&stage, are_spare, node, &mut alice).await?;
    let forward = || message(&json!({ "user": "alice" }), &picture.upload);

    let answer = ask_while_slow(&stage, &picture, &mut alice, forward()).await?;
    ensure!(answer["type"] == "ack" || answer["retryable"] == true, "{answer}");

    let (desk, _events) = stage.connect("alice", &[node]).await?;
    desk.ask_right(Uuid::now_v7(), Right::Access, stage.credentials("alice")?).await?;
    let link = desk.rights().await?.pop().and_then(|item| item.archive).context("a link to the copy of her data")?;
    let backend = HttpBackend::of(&stage, node).await?;
    let dir = tempfile::tempdir()?;
    let staff = ExportStaff::hired(&stage, node).await?;
    let before = back_up_files(&stage, node, dir.path()).await?;
    ensure!(before["complete"] == true && before["copied"] != 0, "{before}");
    for home in &picture.homes {
        stage.cluster.kill(*home)?;
    }
    let again = forward();
    let refused = ask(&mut alice, 2, again.clone()).await?;
    ensure!(refused["name"] == "unavailable", "{refused}");
    let download = fetched(&stage, node, &picture.download).await?;
    ensure!(download.status == 503, "{download:?}");
    for method in ["HEAD", "DELETE"] {
        let answer = client(&stage, node)?.ask(method, &picture.upload, &[], b"").await?;
        ensure!(answer.status == 503, "{method}: {answer:?}");
    }
    ensure!(pictures_in_copy(&backend, &link).await.is_err(), "a copy of her data lacks a picture");
    logs_unavailable_file(&stage, node, "archive_incomplete").await?;
    let export = dir.path().join("export").display().to_string();
    staff.approve("1").await?;
    staff.pia.is_refused(&["export", "fetch", "1", "--to", &export], 4, "campanile export ask").await?;
    logs_unavailable_file(&stage, node, "export_incomplete").await?;
    let during = back_up_files(&stage, node, dir.path()).await?;
    ensure!(during["complete"] == false && during["removed"] == 0, "{during}");

    for home in &picture.homes {
        stage.cluster.start(*home)?;
    }
    stage.cluster.wait_all_ready(DEADLINE).await?;
    until("the same message is accepted", async || Ok(ask(&mut alice, 3, again.clone()).await?["type"] == "ack"))
        .await?;
    until("she sees the picture", async || Ok(fetched(&stage, node, &picture.download).await?.body == picture_bytes()))
        .await?;
    until("the link gives her pictures", async || Ok(pictures_in_copy(&backend, &link).await.is_ok_and(|all| all > 0)))
        .await?;
    until("the backup is complete", async || Ok(back_up_files(&stage, node, dir.path()).await?["complete"] == true))
        .await?;
    staff.approve("2").await?;
    staff.pia.does(&["export", "fetch", "2", "--to", &export]).await.map(drop)
}

/// The two people that an export needs.
struct ExportStaff {
    pia: Operator,
    sam: Operator,
}

impl ExportStaff {
    async fn hired(stage: &TestStage, node: NodeId) -> Result<Self> {
        let pia = Operator::hired(stage, "pia", "privacy", node).await?;
        Ok(Self { pia, sam: Operator::hired(stage, "sam", "security", node).await? })
    }

    /// Requests the next export, which has this number, and approves it.
    async fn approve(&self, number: &str) -> Result<()> {
        self.pia.does(&["export", "ask", "--reason", "We move on", "--for-reader", READER]).await?;
        self.sam.does(&["export", "agree", number]).await.map(drop)
    }
}

/// Updates the copy of all files in `dir`, and returns the command's result.
async fn back_up_files(stage: &TestStage, node: NodeId, dir: &Path) -> Result<Value> {
    let to = dir.join("files").display().to_string();
    let printed = done(&["backup", "files", "--config", &stage.config_file(node), "--to", &to, "--json"]).await?;
    Ok(serde_json::from_str(&printed)?)
}

/// Waits until the node has logged the event, with an unavailable file as its reason.
async fn logs_unavailable_file(stage: &TestStage, node: NodeId, event: &str) -> Result<()> {
    let has_reason = |line: &str| line.contains(event) && line.contains("a file cannot be read: too few nodes respond");
    until(event, async || Ok(std::fs::read_to_string(stage.cluster.log(node))?.lines().any(has_reason))).await
}

/// Ids of files are random. Returns the first picture whose nodes no shard needs.
async fn send_until_spare_nodes_have_one(
    stage: &TestStage,
    are_spare: impl Fn(&BTreeSet<NodeId>) -> bool,
    node: NodeId,
    alice: &mut Raw,
) -> Result<OutagePicture> {
    let files = client(stage, node)?;
    for _ in 0..200 {
        let upload = brought(&files, alice, &picture_bytes()).await?;
        let seq = send(alice, &json!({ "user": "alice" }), &upload, json!({})).await?;
        let file = file_of(alice, TALK, seq).await?;
        let id = file.parse::<Uuid>()?.simple().to_string();
        let has_file = |node: &NodeId| {
            on_disk(stage, *node).is_ok_and(|files| files.iter().any(|path| path.to_string_lossy().contains(&id)))
        };
        let homes: BTreeSet<NodeId> = stage.cluster.nodes().into_iter().filter(has_file).collect();
        if homes.len() == 2 && are_spare(&homes) {
            return Ok(OutagePicture { upload, download: address(alice, TALK, seq, &file).await?, homes });
        }
    }
    anyhow::bail!("no picture is on two nodes that the shards can spare")
}

/// Sends a request while the picture's nodes stand still for two seconds.
async fn ask_while_slow(stage: &TestStage, picture: &OutagePicture, alice: &mut Raw, request: Value) -> Result<Value> {
    picture.homes.iter().try_for_each(|home| stage.cluster.freeze(*home))?;
    let frozen = Instant::now();
    let resume = async {
        until("two seconds are over", async || Ok(frozen.elapsed().as_secs() >= 2)).await?;
        Ok(picture.homes.iter().try_for_each(|home| stage.cluster.resume(*home))?)
    };
    Ok(tokio::try_join!(ask(alice, 1, request), resume)?.0)
}

/// Fails unless the link gives a whole zip file.
async fn pictures_in_copy(backend: &HttpBackend, link: &str) -> Result<usize> {
    let (status, _, archive) = backend.fetch_as("GET", link, &[("accept", "text/html")]).await?;
    ensure!(status == 200, "{status}");
    let mut archive = zip::ZipArchive::new(Cursor::new(archive))?;
    let mut pictures = 0;
    for index in 0..archive.len() {
        pictures += usize::from(archive.by_index(index)?.name()?.starts_with("files/"));
    }
    Ok(pictures)
}
