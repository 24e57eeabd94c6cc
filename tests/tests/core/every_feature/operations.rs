//! What operators do to a cluster. None of it may change what the APIs show.

use std::cell::Cell;

use anyhow::{Context, Result, ensure};
use node_base::clock::unix_ms;
use node_control::local::LocalCluster;
use serde_json::{Value, json};
use tests::logins::password;
use tests::{DEADLINE, TestStage, breath, until};
use uuid::Uuid;

use super::accounts::{PASSWORD, logs_in, logs_in_by_provider};
use super::census;
use super::scene::{Scene, configure, items, plain};
use super::shown::{is_unchanged, remember};

/// Messages that fall due during and after the backup.
const SCHEDULED: u64 = 24;
/// Enough conversations to have one in each shard.
const FANS: std::ops::Range<u64> = 1..7;

/// Gives the next operation running nodes and true expectations, after one that has ended halfway.
pub(super) async fn recover(scene: &mut Scene) -> Result<()> {
    let cluster = &mut scene.stage.cluster;
    for node in cluster.nodes() {
        if !cluster.is_running(node) {
            cluster.start(node)?;
        }
    }
    cluster.wait_all_ready(DEADLINE).await?;
    scene.node = 1;
    remember(scene).await
}

pub(super) async fn kill_leader(scene: &mut Scene) -> Result<()> {
    let shards = scene.stage.cluster.admin(1)?.status().await?.cluster.shards;
    let leader = shards.last().and_then(|shard| shard.leader).context("a leader")?;
    scene.stage.cluster.kill(leader)?;
    scene.node = leader % 3 + 1;
    let admin = scene.stage.cluster.admin(scene.node)?;
    let others_lead = async || {
        let shards = admin.status().await?.cluster.shards;
        Ok(shards.iter().all(|shard| shard.leader.is_some_and(|node| node != leader)))
    };
    Box::pin(until("the other nodes lead", others_lead)).await?;
    is_unchanged(scene).await?;

    // The certificate of this erasure waits for the absent node.
    scene.run("user erase gus --yes").await;
    wait_for_erasure(scene, "gus", "erased").await?;
    census::take(scene).await?;
    scene.stage.cluster.start(leader)?;
    scene.stage.cluster.wait_ready(leader, DEADLINE).await?;
    scene.node = 1;
    scene.stage.equal_digests().await?;
    remember(scene).await
}

pub(super) async fn wait_for_erasure(scene: &Scene, user: &str, stage: &str) -> Result<()> {
    let path = format!("GET /v1/users/{user}/erasure");
    let is_there = async || Ok(scene.api(&path, Value::Null).await?["stage"] == stage);
    Box::pin(until(&format!("{user} is {stage}"), is_there)).await
}

pub(super) async fn replace_node(scene: &mut Scene) -> Result<()> {
    // Node 1 copies the counts of the others now, which it otherwise does once a minute.
    let counted = counted_messages(scene).await?;
    scene.node = 3;
    scene.run("user show wren --token-file @nosy.token").await;
    the_look_is_known(scene).await;
    let joined = scene.stage.cluster.join("", None).await?;
    configure(&scene.stage.cluster, joined, &scene.settings)?;
    scene.stage.cluster.start(joined)?;
    scene.stage.cluster.wait_ready(joined, DEADLINE).await?;
    scene.node = 1;
    scene.run("node remove 3 --yes").await;
    scene.stage.cluster.forget(3);
    scene.node = joined;
    is_unchanged(scene).await?;
    the_look_is_known(scene).await;
    scene.check((1..=counted_messages(scene).await?).contains(&counted), "the daily usage has lost messages");
    scene.node = 1;
    Ok(())
}

async fn counted_messages(scene: &Scene) -> Result<u64> {
    let usage: Value = scene.stage.cluster.admin(scene.node)?.get("/v1/apps/main/usage").await?;
    Ok(items(&usage["days"]).filter_map(|day| day["messages"].as_u64()).sum())
}

async fn the_look_is_known(scene: &Scene) {
    let readers = scene.run("privacy readers wren --token-file @pia.token").await;
    scene.check(readers.contains("nosy"), format_args!("node {} does not know of the look on node 3", scene.node));
}

/// The story goes on in the restored cluster.
pub(super) async fn back_up_drill_and_restore(scene: &mut Scene) -> Result<()> {
    Box::pin(back_up_during_traffic(scene)).await?;
    is_unchanged(scene).await?;
    census::take(scene).await?;
    scene.stage.cluster.stop_all(DEADLINE).await;
    scene.note(scene.command("backup drill @backups --key @backup.key").await);

    restore(scene, "backups", "restored").await?;
    census::take(scene).await?;
    scene.check(counted_messages(scene).await? == 0, "a backup has the daily usage");
    scene.run("deferred resume").await;
    is_unchanged(scene).await?;
    the_look_is_known(scene).await;
    logs_in(scene, password("lena", PASSWORD)).await?;
    logs_in_by_provider(scene, "otto").await?;

    let mut tina = scene.user("tina").await?;
    let is_sent = async || Ok(tina.does(json!({"type": "later"})).await?["items"] == json!([]));
    Box::pin(until("no scheduled message waits", is_sent)).await?;
    let mut sent = String::new();
    for fan in FANS {
        sent += &tina.tries(json!({"type": "history", "conversation": format!("p:fan{fan}:tina")})).await?.to_string();
    }
    let wrong = (0..SCHEDULED).filter(|number| sent.matches(&format!("\"due {number}\"")).count() != 1);
    scene.check_none("scheduled messages are not there once", wrong);
    Ok(())
}

async fn restore(scene: &mut Scene, backups: &str, to: &str) -> Result<()> {
    let place = format!("--to @{to} --nodes 1 --port {}", LocalCluster::free_port(1)?);
    scene.command(&format!("backup restore @{backups} --key @backup.key --old-is-gone {place}")).await?;
    std::fs::write(scene.path(to).join("apps/main.key"), scene.stage.cluster.app_key_pem())?;
    // No backup has the database of places.
    let config = scene.path(to).join("node-1/campanile.toml");
    let places = format!("\n[security]\ngeoip_city = {:?}\n", scene.path("city.mmdb"));
    std::fs::write(&config, std::fs::read_to_string(&config)? + &places)?;
    scene.stage = TestStage::of(LocalCluster::open(&scene.path(to))?, tempfile::tempdir()?).await?;
    Ok(())
}

/// The story goes on in a cluster that is made from the disk of a killed node.
pub(super) async fn rescue_and_restore(scene: &mut Scene) -> Result<()> {
    remember(scene).await?;
    scene.stage.cluster.kill(1)?;
    std::fs::create_dir(scene.path("rescued"))?;
    scene.run("backup rescue --key @backup.key --to @rescued").await;
    restore(scene, "rescued", "after-rescue").await?;
    scene.run("deferred resume").await;
    scene.run("cluster allow-deletion").await;
    is_unchanged(scene).await?;
    the_look_is_known(scene).await;
    Ok(())
}

async fn back_up_during_traffic(scene: &Scene) -> Result<()> {
    std::fs::create_dir(scene.path("backups"))?;
    let mut tina = scene.user("tina").await?;
    for (number, fan) in (0..SCHEDULED).zip(FANS.cycle()) {
        let message = json!({"to": {"user": format!("fan{fan}")}, "body": plain(&format!("due {number}"))});
        let when = json!({"at_ms": unix_ms() + 300 + number * 80});
        tina.does(json!({"type": "schedule", "later_id": Uuid::now_v7(), "when": when, "message": message})).await?;
    }
    let is_done = Cell::new(false);
    let backup = async {
        scene.run("backup run --key @backup.key --to @backups").await;
        is_done.set(true);
    };
    let traffic = async {
        while !is_done.get() {
            tina.sends(json!({"to": {"user": "fan0"}, "body": plain("Dong")})).await?;
            breath().await;
        }
        Ok(())
    };
    tokio::join!(backup, traffic).1
}

pub(super) async fn compact(scene: &mut Scene) -> Result<()> {
    ensure!(scene.stage.cluster.stop(1, DEADLINE).await?, "the node stops by itself");
    scene.run("node compact").await;
    scene.stage.cluster.start(1)?;
    scene.stage.cluster.wait_ready(1, DEADLINE).await?;
    is_unchanged(scene).await
}

/// It deletes in the conversations that have the policy, and nowhere else.
pub(super) async fn retention(scene: &mut Scene) -> Result<()> {
    for fan in FANS {
        scene.run(&format!("retention set --conversation p:fan{fan}:tina --max-age 1s --yes")).await;
    }
    wait_for_sweep(scene).await?;
    is_unchanged(scene).await
}

/// Returns once retention has deleted, in every shard, a message that is sent now and kept for a second.
pub(super) async fn wait_for_sweep(scene: &Scene) -> Result<()> {
    let mut tina = scene.user("tina").await?;
    for fan in FANS {
        tina.sends(json!({"to": {"user": format!("fan{fan}")}, "body": plain("Soon gone")})).await?;
    }
    for fan in FANS {
        let history = json!({"type": "history", "conversation": format!("p:fan{fan}:tina")});
        let is_empty = async || Ok(items(&tina.does(history.clone()).await?["events"]).count() == 0);
        Box::pin(until("retention deletes", is_empty)).await?;
    }
    Ok(())
}

pub(super) async fn verify_policy(scene: &Scene) -> Result<()> {
    scene.run("cluster verify").await;
    scene.run("policy verify").await;
    Ok(())
}
