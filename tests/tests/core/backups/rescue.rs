//! `backup rescue` makes a backup of what the disks of stopped nodes have, and changes none of them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use chat::ids::NodeId;
use node_control::init::InitOptions;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::attachments::{all_files, ask};
use tests::cli::{CommandEnd, campanile, done};
use tests::{DEADLINE, TestStage, until};
use uuid::Uuid;

use super::site::{Site, TALK, json_of, reported, text};

async fn site(nodes: u16, shards: u16) -> Result<Site> {
    let dir = tempfile::tempdir()?;
    let options = InitOptions::local(dir.path().join("cluster"), nodes, shards, LocalCluster::free_port(nodes)?);
    Site::on(TestStage::of(LocalCluster::create(&options)?, dir).await?).await
}

pub(super) async fn rescue(site: &Site, nodes: &[NodeId], to: &Path) -> Result<CommandEnd> {
    rescue_with(site, nodes, to, &[]).await
}

async fn rescue_with(site: &Site, nodes: &[NodeId], to: &Path, more: &[&str]) -> Result<CommandEnd> {
    fs::create_dir_all(to)?;
    let configs: Vec<String> = nodes.iter().map(|node| site.stage.config_file(*node)).collect();
    let to = text(to);
    let mut arguments = vec!["backup", "rescue", "--key", &site.key, "--to", &to, "--json"];
    arguments.extend(more);
    arguments.extend(configs.iter().flat_map(|config| ["--config", config]));
    campanile(&arguments).await
}

fn contents(site: &Site, node: NodeId) -> Result<BTreeMap<PathBuf, Vec<u8>>> {
    let files = all_files(&site.stage.cluster.dir().join(format!("node-{node}")))?;
    files.into_iter().map(|file| Ok((file.clone(), fs::read(file)?))).collect()
}

/// The last of these is acknowledged moments before the caller kills the nodes, so no disk knows it as committed.
async fn chat(site: &mut Site, messages: u64) -> Result<()> {
    let mut alice = site.stage.logged_in("alice", "desk", 1).await?;
    for number in 0..messages {
        let words = format!("number {number}");
        let body = json!({ "kind": "text", "text": words });
        let send = json!({ "type": "send", "to": { "user": "bob" }, "client_msg_id": Uuid::now_v7(), "body": body });
        let ack = ask(&mut alice, 1, send).await?;
        site.said.insert(ack["seq"].as_u64().with_context(|| ack.to_string())?, Ok(words));
    }
    Ok(())
}

async fn either_node_of_the_majority_has_every_ack() -> Result<()> {
    let mut site = site(3, 2).await?;
    site.write(3_000).await?;
    let earlier = site.back_up_on(1).await?;
    ensure!(site.stage.cluster.stop(3, DEADLINE).await?);
    site.write(300_000).await?;
    let running = rescue(&site, &[1], &site.backups()).await?;
    ensure!(running.code == Some(1) && running.err.contains("node 1 is running"), "{running:?}");
    chat(&mut site, 20).await?;
    site.stage.cluster.kill(1)?;
    site.stage.cluster.kill(2)?;

    // Node 3 is behind, and must not be chosen for being named first.
    for nodes in [&[1][..], &[3, 2, 2]] {
        let before = contents(&site, nodes[0])?;
        let ended = rescue(&site, nodes, &site.backups()).await?;
        ensure!(ended.code == Some(0) && !ended.err.contains("damaged"), "{nodes:?}: {ended:?}");
        ensure!(contents(&site, nodes[0])? == before, "the directory of node {} has changed", nodes[0]);
        let (restored, lost) = site.restore(&site.backups(), &[]).await?;
        ensure!(restored.code == Some(0) && lost.is_empty(), "{nodes:?} lacks {lost:?}: {restored:?}");
        ensure!(restored.out.contains("from the disks of stopped nodes"), "{restored:?}");
    }
    let left: BTreeSet<_> = fs::read_dir(site.backups())?.flatten().map(|entry| entry.path()).collect();
    ensure!(left.contains(&earlier) && left.iter().filter(|path| path.is_dir()).count() == 3, "{left:?}");
    done(&["backup", "drill", &text(&site.backups()), "--key", &site.key]).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_survivor_gives_every_acknowledged_message() -> Result<()> {
    Box::pin(either_node_of_the_majority_has_every_ack()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_gives_its_beginning_but_never_replaces_a_newer_backup() -> Result<()> {
    let mut site = site(3, 1).await?;
    chat(&mut site, 3).await?;
    site.stage.equal_digests().await?;
    site.stage.cluster.kill(3)?;
    chat(&mut site, 2).await?;
    site.run(&site.backups(), &[]).await?;
    site.stage.cluster.kill(2)?;
    let status = ["cluster", "status", "--config", &site.stage.config_file(1)];
    until("the status names the way out", async || Ok(campanile(&status).await?.out.contains("backup rescue"))).await?;

    let refused = rescue(&site, &[3], &site.backups()).await?;
    ensure!(refused.code == Some(1) && refused.err.contains("restore that backup"), "{refused:?}");
    let own_key = std::mem::replace(&mut site.key, text(&site.temp.path().join("other key")));
    done(&["backup", "key", "new", &site.key]).await?;
    let refused = rescue(&site, &[2], &site.backups()).await?;
    ensure!(refused.code == Some(3) && refused.err.contains("another backup key"), "{refused:?}");
    site.key = own_key;
    let elsewhere = site.temp.path().join("elsewhere");
    let ended = rescue(&site, &[3], &elsewhere).await?;
    ensure!(json_of(&ended)?["rescued"][1]["last_ms"].is_u64(), "{ended:?}");
    let (restored, lost) = site.restore(&elsewhere, &[]).await?;
    ensure!(lost == [4, 5].into(), "{lost:?}: {restored:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_come_from_earlier_backups_or_are_named_and_the_audit_log_knows_the_rescue() -> Result<()> {
    let mut site = Site::start().await?;
    site.write(3_000).await?;
    // As a slot that was fetched from another site.
    fs::rename(site.back_up_on(1).await?, site.backups().join("a"))?;
    let never_saved = site.write(3_000).await?;
    site.stage.cluster.kill(1)?;
    fs::remove_dir_all(site.stage.cluster.config(1)?.node.data_dir.join("files"))?;
    let ended = rescue(&site, &[1], &site.backups()).await?;
    ensure!(ended.code == Some(1) && ended.err.contains(&format!("{TALK}: seq {never_saved}\n")), "{ended:?}");

    let to = site.temp.path().join("restored");
    let place = ["--to", &text(&to), "--nodes", "1", "--port", &LocalCluster::free_port(1)?.to_string(), "--json"];
    let backups = text(&site.backups());
    let report: Value =
        done(&[&["backup", "restore", &backups, "--key", &site.key], &place[..]].concat()).await?.parse()?;
    fs::write(to.join("apps/main.key"), site.stage.cluster.app_key_pem())?;
    let stage = TestStage::of(LocalCluster::open(&to)?, tempfile::tempdir()?).await?;
    let lost = site.unreadable(&stage, 1).await?;
    ensure!(lost == [never_saved].into() && reported(&report) == lost, "{lost:?}: {report}");
    let config = stage.config_file(1);
    let acts = done(&["audit", "search", "--config", &config, "--log", "admin"]).await?;
    ensure!(acts.contains("node.accept_loss"), "{acts}");
    let logins = done(&["audit", "search", "--config", &config, "--user", "alice", "--all-nodes"]).await?;
    ensure!(logins.contains("authn_login"), "the logs of the old node are there: {logins}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shard_that_no_survivor_has_is_named_with_its_nodes() -> Result<()> {
    let mut site = site(5, 5).await?;
    chat(&mut site, 3).await?;
    site.back_up_on(1).await?;
    site.stage.equal_digests().await?;
    let shards = site.stage.cluster.admin(1)?.status().await?.cluster.shards;
    let survivor = *shards[0].voters.first().context("a voter of the metadata")?;
    let lacking = shards.iter().find(|shard| !shard.voters.contains(&survivor)).context("a shard elsewhere")?;
    for node in site.stage.cluster.nodes() {
        site.stage.cluster.kill(node)?;
    }
    let refused = rescue(&site, &[survivor], &site.backups()).await?;
    let names_all = lacking.voters.iter().all(|node| refused.err.contains(&format!("node {node}")));
    ensure!(refused.err.contains(&format!("has shard {}", lacking.shard)) && names_all, "{refused:?}");

    let filled = rescue_with(&site, &[survivor], &site.backups(), &["--fill-from-backup"]).await?;
    for (shard, rescued) in shards.iter().zip(json_of(&filled)?["rescued"].as_array().context("the shards")?) {
        ensure!(rescued["backup"].is_string() != shard.voters.contains(&survivor), "{filled:?}");
    }
    site.restores_whole(&site.backups()).await?;

    // Any three of five nodes have a replica of each shard.
    let ended = rescue(&site, &[3, 4, 5], &site.backups()).await?;
    ensure!(ended.code == Some(0), "{ended:?}");
    site.restores_whole(&site.backups()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recovery_warns_of_missing_audit_files() -> Result<()> {
    let mut site = site(3, 1).await?;
    let first = text(&site.back_up_on(1).await?);
    drop(site.stage.logged_in("cat", "desk", 1).await?);
    for (node, user) in [(1, "bob"), (2, "cat")] {
        done(&["user", "deactivate", user, "--config", &site.stage.config_file(node)]).await?;
    }
    // This brings node 1's copies up to date. Beside the first backup, it would be read as well.
    let elsewhere = site.temp.path().join("elsewhere");
    fs::create_dir(&elsewhere)?;
    ensure!(site.run(&elsewhere, &[]).await?.code == Some(0));
    ensure!(site.stage.cluster.stop_all(DEADLINE).await);
    let data = site.stage.cluster.config(1)?.node.data_dir.clone();
    let files = all_files(&data.join("audit-copies"))?;
    let copy = files.iter().find(|file| file.ends_with("node-2/copy")).and_then(|it| it.parent()).context("a copy")?;
    let aside = site.temp.path().join("aside");
    let to = text(&site.temp.path().join("restored"));
    let disk = text(&data);
    let restore = ["backup", "restore", &first, "--key", &site.key, "--to", &to, "--nodes", "1", "--dry-run"];

    for (lost, warning, listed) in [
        (data.join("audit/journal"), "logs of node 1 are damaged", "user=bob"),
        (data.join("audit/login"), "logs of node 1 are damaged", "user=bob"),
        (copy.join("login"), "logs of node 2 are damaged", "user=cat"),
        (copy.join("copy"), "logs of node 2 are damaged", "user=bob"),
        (copy.to_owned(), "no later audit logs of node 2", "user=bob"),
    ] {
        fs::rename(&lost, &aside)?;
        let report = done(&[&restore[..], &["--later", &disk]].concat()).await?;
        ensure!(report.contains(warning) && report.contains(listed), "{}: {report}", lost.display());
        fs::rename(&aside, &lost)?;
    }
    let report = done(&[&restore[..], &["--later", &disk]].concat()).await?;
    ensure!(!report.contains("warning"), "{report}");

    let rescued = site.temp.path().join("rescued");
    for file in all_files(&data.join("audit/login"))?.iter().filter(|file| file.extension() == Some("seg".as_ref())) {
        fs::remove_file(file)?;
    }
    let alone = rescue(&site, &[1], &rescued).await?;
    ensure!(alone.code == Some(0) && alone.err.contains("No named node has an intact version"), "{alone:?}");
    fs::remove_dir_all(data.join("audit/login"))?;
    let alone = rescue(&site, &[1], &rescued).await?;
    ensure!(alone.code == Some(0) && alone.err.contains("login") && !alone.err.contains("has none"), "{alone:?}");
    fs::remove_dir_all(data.join("audit"))?;
    let together = rescue(&site, &[1, 3], &rescued).await?;
    ensure!(together.err.contains("has no audit logs. The backup has another version"), "{together:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rescue_warns_of_a_damaged_audit_copy_or_takes_an_intact_one() -> Result<()> {
    let mut site = site(3, 1).await?;
    // Each backup brings its node's copies up to date.
    for node in [1, 3] {
        site.back_up_on(node).await?;
    }
    ensure!(site.stage.cluster.stop_all(DEADLINE).await);
    let copies = all_files(&site.stage.cluster.config(1)?.node.data_dir.join("audit-copies"))?;
    let file = copies.iter().find(|file| file.ends_with("node-2/admin/hashes.0")).context("a copy")?;
    let mut flipped = fs::read(file)?;
    flipped[0] ^= 1;
    let state = copies.iter().find(|file| file.ends_with("node-2/copy")).context("a list of files")?;
    for (file, content, outcome) in [
        (file, flipped, "No named node has an intact version"),
        (file, Vec::new(), "is cut short. The backup has none of this"),
        (state, Vec::new(), "copy is missing or damaged. The backup has none of this"),
    ] {
        fs::write(file, content)?;
        let alone = rescue(&site, &[1], &site.temp.path().join("alone")).await?;
        ensure!(alone.code == Some(0) && alone.err.contains(outcome), "{alone:?}");
        let together = rescue(&site, &[1, 3], &site.temp.path().join("together")).await?;
        ensure!(together.code == Some(0) && !together.err.contains(outcome), "{together:?}");
        let with_own = rescue(&site, &[1, 2], &site.temp.path().join("with-own")).await?;
        ensure!(with_own.code == Some(0) && !with_own.err.contains("audit log"), "{with_own:?}");
    }
    Ok(())
}
