//! `campanile dev --faults` with real connections. The referee's own tests try each mistake.

use anyhow::{Context, Result, ensure};
use campanile_client::{Client, ClientOptions, Range, Tls};
use chat::ids::DeviceId;
use chat::wire::{Credentials, Target};
use futures_util::future::try_join_all;
use futures_util::{StreamExt, TryStreamExt};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tests::dev_node::{Dev, text};
use tests::raw::Raw;
use tests::{sized, user};
use uuid::Uuid;

/// Returns the verdict and the exit code.
fn finish(mut dev: Dev) -> Result<(Value, Option<i32>)> {
    drop(dev.process.stdin.take());
    Ok((dev.card()?, dev.end()?.code()))
}

async fn chat(seed: u64) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (dev, card) = Dev::for_programs(&dir.path().display().to_string(), &[&format!("--faults={seed}")])?;
    let url = text(&card, "/faults/client")?.to_owned();
    let token = Credentials::Token(text(&card, "/users/alice/token")?.to_owned());
    let options = ClientOptions::new(vec![url], Tls::unused()?, token, DeviceId::new("desk")?);
    let (client, mut events) = Client::connect(options).await?;
    tokio::spawn(async move { while events.next().await.is_some() {} });
    for round in 0..16 {
        let sends = (1..=3).map(|number| client.send_text(Target::User(user("bob")), format!("{round} {number}")));
        let seqs: Vec<u64> = try_join_all(sends).await?.iter().map(|sent| sent.seq - 3 * round).collect();
        ensure!(seqs == [1, 2, 3], "seed {seed}, round {round}: {seqs:?}\n{}", dev.errors()?);
    }
    ensure!(client.history("p:alice:bob".parse()?, Range::After(0)).await?.head == 48);
    let (verdict, code) = finish(dev)?;
    let kinds = verdict["faults"].as_object().map(serde_json::Map::len);
    ensure!(verdict["remarks"] == json!([]) && kinds == Some(7) && code == Some(0), "{verdict}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rust_client_meets_every_fault_and_gets_no_remark() -> Result<()> {
    let seeds = (0..sized(1, 20) as u64).map(|seed| async move { tokio::spawn(chat(seed)).await? });
    futures_util::stream::iter(seeds).buffer_unordered(5).try_collect().await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_without_after_is_told_so_and_fails_the_run() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (dev, card) = Dev::for_programs(&dir.path().display().to_string(), &["--faults"])?;
    let url = text(&card, "/faults/client")?;
    let mut raw = Raw::connect(url, &[]).await?;
    ensure!(raw.login(text(&card, "/users/alice/token")?, "desk").await?["type"] == "hello");
    // The node cannot answer meanwhile.
    let node = std::fs::read_to_string(format!("/proc/{0}/task/{0}/children", dev.process.id()))?;
    let node = Pid::from_raw(node.trim().parse()?).context("the node runs")?;
    kill_process(node, Signal::STOP)?;
    for id in [2, 3] {
        let body = json!({"kind": "text", "text": "hi"});
        let send =
            json!({"id": id, "type": "send", "to": {"user": "bob"}, "client_msg_id": Uuid::now_v7(), "body": body});
        raw.text(send.to_string()).await?;
    }
    let said = dev.says("MISTAKE alice (desk): a message was sent without `after`").await;
    kill_process(node, Signal::CONT)?;
    said?;
    let (verdict, code) = finish(dev)?;
    ensure!(verdict["remarks"][0]["mistake"] == "missing_after" && code == Some(1), "{verdict}");
    Ok(())
}
