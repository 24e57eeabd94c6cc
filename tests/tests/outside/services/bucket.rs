//! Files of messages in a real S3 store.

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use serde_json::json;
use tests::attachments::{
    address, ask, brought, client, content, fetched, file_of, pieces, send, with_pieces, written,
};
use tests::bucket::S3Store;
use tests::cli::{campanile, done, refused};
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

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

    // A socket that has been silent for 45 seconds is closed, and the steps between can take that long.
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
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

    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let recall = json!({ "type": "recall", "conversation": talk, "seq": seq });
    ensure!(ask(&mut alice, 1, recall).await?["type"] == "ack");
    until("the store has nothing", async || Ok(store.objects().await? == 0)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_joined_node_has_the_store_and_what_the_store_loses_is_found_and_repaired() -> Result<()> {
    let store = S3Store::start()?;
    let mut stage = TestStage::configured(1, 1, &[OFTEN, &store.section()].concat()).await?;
    let config = stage.config_file(1);
    let mut alice = stage.logged_in("alice", "phone", 1).await?;
    let talk = "p:alice:alice";
    let mut sent = Vec::new();
    for seed in [2, 4] {
        let film = content(700_000, seed);
        let url = brought(&client(&stage, 1)?, &mut alice, &film).await?;
        let seq = send(&mut alice, &json!({ "user": "alice" }), &url, json!({})).await?;
        sent.push((seq, file_of(&mut alice, talk, seq).await?, film));
    }
    let is_in_store = async |stage: &TestStage| anyhow::Ok(disk(stage, 1)? == 0 && store.objects().await? == 2);
    until("they are in the store", async || is_in_store(&stage).await).await?;
    let joined = stage.cluster.join("", None).await?;
    stage.cluster.start(joined)?;
    stage.cluster.wait_ready(joined, DEADLINE).await?;
    let are_served = async |stage: &TestStage| {
        let mut alice = stage.logged_in("alice", "phone", joined).await?;
        for (seq, file, film) in &sent {
            ensure!(fetched(stage, joined, &address(&mut alice, talk, *seq, file).await?).await?.body == *film);
        }
        Ok(())
    };
    are_served(&stage).await?;
    let status = done(&["cluster", "status", "--config", &config, "--wait"]).await?;
    ensure!(!status.contains("SETTINGS"), "{status}");

    let temp = tempfile::tempdir()?;
    let [key, backups, first] = ["key", "backups", "first"].map(|name| temp.path().join(name).display().to_string());
    [&backups, &first].into_iter().try_for_each(std::fs::create_dir)?;
    done(&["backup", "key", "new", &key]).await?;
    let back_up = ["backup", "run", "--config", &config, "--key", &key, "--to"];
    done(&[&back_up[..], &[&backups]].concat()).await?;

    // One object is gone, and the other has its length but not its content.
    let wrong = vec![0; usize::try_from(storage::files::sealed_bytes(700_000))?];
    for ((_, file, _), content) in sent.iter().zip([None, Some(&wrong[..])]) {
        store.change(&file.parse::<Uuid>()?.to_string(), content).await?;
    }
    let scrub = ["cluster", "scrub", "--config", &config];
    let scrubbed = campanile(&scrub).await?;
    ensure!(scrubbed.code == Some(1) && scrubbed.out.contains("2 files of messages"), "{scrubbed:?}");
    refused(&[&back_up[..], &[&backups]].concat(), 1, "2 message files are missing on all nodes").await?;
    ensure!(stage.cluster.stop(1, DEADLINE).await?);
    done(&["node", "repair", "--config", &config, "--backup", &backups, "--key", &key]).await?;
    stage.cluster.start(1)?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    until("they are in the store again", async || is_in_store(&stage).await).await?;
    are_served(&stage).await?;
    done(&scrub).await?;

    drop(store);
    let backed_up = campanile(&[&back_up[..], &[&first]].concat()).await?;
    let says_why =
        backed_up.err.contains("the S3 store cannot be read: files at http://") && !backed_up.err.contains("damaged");
    ensure!(backed_up.code == Some(1) && says_why, "{backed_up:?}");
    let scrubbed = campanile(&scrub).await?;
    ensure!(scrubbed.code == Some(1) && scrubbed.out.contains("the S3 store cannot be read"), "{scrubbed:?}");
    ensure!(stage.cluster.admin(1)?.status().await?.files.missing == 0, "unknown is not missing");
    Ok(())
}
