//! Operators' restrictions: enforced on every node at once, ended by time or by hand, and still there after a restart.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use campanile_client::{Client, ConnectError, SendError};
use chat::containment::Contained;
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{GroupId, NodeId};
use chat::wire::{SUBPROTOCOL, Target};
use node_control::containments::{NewContainment, Release};
use serde_json::Value;
use tests::cli::{done, refused};
use tests::figures::bound;
use tests::raw::Raw;
use tests::{DEADLINE, TestStage, app, closed, until, user};
use uuid::Uuid;

const HOUR_MS: u64 = 3_600_000;

async fn contain(stage: &TestStage, node: NodeId, what: Contained, for_ms: u64) -> Result<()> {
    let new = NewContainment { what, for_ms, reason: "a test".to_owned() };
    ensure!(stage.cluster.admin(node)?.call(&new).await?.changed, "it was not so before");
    Ok(())
}

async fn release(stage: &TestStage, node: NodeId, what: Contained) -> Result<()> {
    ensure!(stage.cluster.admin(node)?.call(&Release { what }).await?.changed, "it was so before");
    Ok(())
}

fn locked(name: &str) -> Contained {
    Contained::AccountLocked { app: app(), user: user(name) }
}

/// The reason why a login is refused.
async fn refusal(stage: &TestStage, name: &str, node: NodeId) -> Result<String> {
    match Client::connect(stage.options(name, &[node])?).await {
        Err(ConnectError::Refused(error)) => Ok(error.name),
        Err(error) => Err(error.into()),
        Ok(_) => Ok("let in".to_owned()),
    }
}

/// What came of a message: `sent`, or the name of an error.
async fn say(client: &Client, to: Target) -> Result<String> {
    match client.send_text(to, "hello").await {
        Ok(_) => Ok("sent".to_owned()),
        Err(SendError::Rejected { error }) => Ok(error.name),
        Err(error) => Err(error.into()),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_locked_is_cut_on_every_node_and_let_in_again_when_the_time_is_over() -> Result<()> {
    let mut stage = TestStage::start(3, 1).await?;
    let mut sessions = Vec::new();
    for node in 1..=3 {
        sessions.push(stage.connect("max", &[node]).await?);
    }
    let (ann, _events) = stage.connect("ann", &[1]).await?;
    contain(&stage, 2, locked("max"), HOUR_MS).await?;
    for (_, events) in &mut sessions {
        assert_eq!(closed(events).await?, CloseCode::Revoked as u16);
    }
    for node in 1..=3 {
        assert_eq!(refusal(&stage, "max", node).await?, "account_locked");
    }
    assert_eq!(say(&ann, Target::User(user("max"))).await?, "sent", "others are not concerned");

    assert_eq!(refusal(&stage, "eve", 3).await?, "let in");
    let begun = Instant::now();
    contain(&stage, 3, locked("eve"), 1_000).await?;
    until("eve is let in again by time", async || Ok(refusal(&stage, "eve", 3).await? == "let in")).await?;
    bound("until a lock of one second ends", begun.elapsed(), Duration::from_secs(1)..)?;

    // It outlives all nodes, and one that was away hears of it.
    assert!(stage.cluster.stop(3, DEADLINE).await?);
    contain(&stage, 1, locked("eve"), HOUR_MS).await?;
    for node in [1, 2] {
        assert!(stage.cluster.stop(node, DEADLINE).await?);
    }
    stage.cluster.start_all()?;
    stage.cluster.wait_all_ready(DEADLINE).await?;
    for node in 1..=3 {
        assert_eq!(refusal(&stage, "eve", node).await?, "account_locked");
    }
    release(&stage, 2, locked("eve")).await?;
    for node in 1..=3 {
        until("eve is let in again", async || Ok(refusal(&stage, "eve", node).await? == "let in")).await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn who_is_muted_reads_on_and_in_a_group_under_quarantine_no_member_speaks() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (ann, _a) = stage.connect("ann", &[1]).await?;
    let (eve, _e) = stage.connect("eve", &[1]).await?;
    let group = GroupId(Uuid::now_v7());
    ann.create_group(group, "Team", vec![user("eve")]).await?;
    assert_eq!(say(&eve, Target::Group(group)).await?, "sent");

    let one = stage.config_file(1);
    done(&[
        "security", "block", "--config", &one, "--user", "eve", "--how", "muted", "--for", "1h", "--reason", "spam",
    ])
    .await?;
    until("eve is muted", async || Ok(say(&eve, Target::Group(group)).await? == "account_muted")).await?;
    assert_eq!(say(&ann, Target::Group(group)).await?, "sent");
    eve.read(group.into(), 2).await?;
    let shown = done(&["security", "blocks", "--config", &one]).await?;
    ensure!(shown.contains("user eve of main is muted") && shown.contains("spam"), "{shown}");
    done(&["security", "unblock", "--config", &one, "--user", "eve", "--how", "muted"]).await?;
    until("eve speaks again", async || Ok(say(&eve, Target::Group(group)).await? == "sent")).await?;

    let quarantined = Contained::GroupQuarantined { app: app(), conversation: group.into() };
    contain(&stage, 1, quarantined.clone(), HOUR_MS).await?;
    for client in [&ann, &eve] {
        until("no member speaks", async || Ok(say(client, Target::Group(group)).await? == "group_quarantined")).await?;
    }
    assert_eq!(say(&eve, Target::User(user("ann"))).await?, "sent", "elsewhere all is well");
    release(&stage, 1, quarantined).await?;
    until("everybody speaks again", async || Ok(say(&eve, Target::Group(group)).await? == "sent")).await?;

    let wide = ["security", "block", "--config", &one, "--net", "10.0.0.0/8", "--for", "1h", "--reason", "too wide"];
    refused(&wide, 5, "networks no wider than /16").await?;
    let nobody =
        ["security", "block", "--config", &one, "--user", "eve", "--app", "shop", "--for", "1h", "--reason", "x"];
    refused(&nobody, 5, "there is no app shop").await?;
    let log: Value = stage.cluster.admin(1)?.get("/v1/security/log?limit=100&reason=tests").await?;
    for verb in ["\"security.block\"", "\"security.unblock\""] {
        ensure!(log.to_string().contains(verb), "{verb} is on record");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_client_is_let_in_from_a_blocked_net_nor_into_a_frozen_app() -> Result<()> {
    let stage = TestStage::start(1, 2).await?;
    let (_ann, mut events) = stage.connect("ann", &[1]).await?;
    // Operators are let in all the same: theirs is another listener.
    let net = Contained::NetBlocked { net: "127.0.0.1/32".parse()? };
    contain(&stage, 1, net.clone(), HOUR_MS).await?;
    assert_eq!(closed(&mut events).await?, CloseCode::Revoked as u16);
    let (status, _) = Raw::refused(&stage.cluster.client_url(1)?, Some(SUBPROTOCOL), stage.cluster.ca_pem()).await?;
    assert_eq!(status, 403);
    release(&stage, 1, net).await?;

    let (_ann, mut events) = stage.connect("ann", &[1]).await?;
    let frozen = Contained::AppFrozen { app: app() };
    contain(&stage, 1, frozen.clone(), HOUR_MS).await?;
    assert_eq!(closed(&mut events).await?, CloseCode::Revoked as u16);
    assert_eq!(refusal(&stage, "ann", 1).await?, ErrorCode::AppFrozen.name());
    release(&stage, 1, frozen).await?;
    until("the app is open again", async || Ok(refusal(&stage, "ann", 1).await? == "let in")).await
}
