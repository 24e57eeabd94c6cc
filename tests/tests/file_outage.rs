//! While both nodes with a file are slow or down, requests for it fail with `unavailable`, never with `file_not_found`.

use std::collections::BTreeSet;
use std::io::Cursor;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use chat::privacy::Right;
use serde_json::{Value, json};
use tests::attachments::{address, ask, brought, client, content, fetched, file_of, message, on_disk, send};
use tests::http::HttpBackend;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

const NODES: u16 = 5;
const TALK: &str = "p:alice:alice";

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
    stage.settled().await?;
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

    for home in &picture.homes {
        stage.cluster.start(*home)?;
    }
    stage.cluster.wait_all_ready(DEADLINE).await?;
    until("the same message is accepted", async || Ok(ask(&mut alice, 3, again.clone()).await?["type"] == "ack"))
        .await?;
    until("she sees the picture", async || Ok(fetched(&stage, node, &picture.download).await?.body == picture_bytes()))
        .await?;
    until("the link gives her pictures", async || Ok(pictures_in_copy(&backend, &link).await.is_ok_and(|all| all > 0)))
        .await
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
