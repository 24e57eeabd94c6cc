//! Files of messages in a real S3 store.

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::json;
use tests::attachments::{
    address, ask, brought, client, content, fetched, file_of, pieces, send, with_pieces, written,
};
use tests::bucket::S3Store;
use tests::cli::done;
use tests::{TestStage, until};

const OFTEN: &str = "\n[retention]\nsweep_every = \"200ms\"\n";

/// Where the parts of a node's files are.
fn disk(stage: &TestStage, node: NodeId) -> Result<u64> {
    Ok(written(&stage.cluster.config(node)?.node.data_dir.join("files")))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_store_has_files_and_can_read_none_of_them() -> Result<()> {
    let store = S3Store::start()?;
    let stage = TestStage::configured(3, 2, &[OFTEN, &store.section()].concat()).await?;
    let files = client(&stage, 2)?;
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let mut film = content(1_500_000, 5);
    film[700_000..700_006].copy_from_slice(b"canary");
    let url = brought(&files, &mut alice, &film).await?;
    let seq = send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
    until("it is in the store, and on no disk", async || {
        let left = (1..=3).map(|node| disk(&stage, node)).sum::<Result<u64>>()?;
        Ok(left == 0 && store.objects().await? == 1)
    })
    .await?;
    ensure!(with_pieces(store.dir(), &[film[699_990..700_022].to_vec()])?.is_empty(), "the store can read it");

    let talk = "p:alice:alice";
    let file = file_of(&mut alice, talk, seq).await?;
    let hers = address(&mut alice, talk, seq, &file).await?;
    for node in 1..=3 {
        ensure!(fetched(&stage, node, &hers).await?.body == film, "node {node}");
    }
    let path = hers["url"].as_str().context("a url")?;
    let part = files.ask("GET", path, &[("range", "bytes=1200000-1200099")], b"").await?;
    ensure!(part.body == film[1_200_000..1_200_100], "{}", part.status);

    // A copy has it, or names it, as is wanted.
    let temp = tempfile::tempdir()?;
    let config = stage.config_file(3);
    let to = temp.path().to_string_lossy().into_owned();
    let mirror = ["backup", "files", "--config", &config, "--to", &to];
    done(&[&mirror[..], &["--without-bucket"]].concat()).await?;
    ensure!(written(temp.path()) == 0);
    done(&mirror).await?;
    ensure!(pieces(temp.path())?.len() == 1 && written(temp.path()) > 1_500_000);

    let recall = json!({ "type": "recall", "conversation": talk, "seq": seq });
    ensure!(ask(&mut alice, 1, recall).await?["type"] == "ack");
    until("the store has nothing", async || Ok(store.objects().await? == 0)).await
}
