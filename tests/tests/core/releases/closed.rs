//! A node whose cluster is below the level that is served starts closed, and names the command that opens it.

use anyhow::{Result, ensure};
use chat::level::NEWEST;
use serde_json::json;
use tests::attachments::ask;
use tests::cli::{done, refused};
use tests::files::FileClient;
use tests::raw::Raw;
use tests::until;
use uuid::Uuid;

use super::fixture::{config_file, connected, started_closed, upgrade};
use super::recorded::{BELL_RINGERS, LEVEL_9};

const COMMAND: &str = "campanile cluster upgrade";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_of_level_9_serves_nobody_until_the_upgrade_and_then_has_the_guards() -> Result<()> {
    let (cluster, dir) = started_closed(LEVEL_9.name).await?;
    let probe = FileClient::new(&cluster.admin_url(1)?, cluster.ca_pem())?;
    let readiness = probe.ask("GET", "/readyz", &[], b"").await?;
    let reasons = String::from_utf8_lossy(&readiness.body);
    ensure!(readiness.status == 503 && reasons.contains(COMMAND), "{}: {reasons}", readiness.status);
    until("the log names the command", async || {
        let log = std::fs::read_to_string(cluster.log(1))?;
        Ok(log.lines().any(|line| line.contains("node_closed") && line.contains(COMMAND)))
    })
    .await?;
    ensure!(Raw::connect(&cluster.client_url(1)?, cluster.ca_pem()).await.is_err(), "a client is served");
    let config = config_file(&cluster, 1);
    refused(&["user", "list", "--config", &config], 5, COMMAND).await?;
    let status = done(&["cluster", "status", "--config", &config]).await?;
    ensure!(status.contains("feature level 9"), "{status}");

    let stage = upgrade(cluster, dir).await?;
    assert_eq!(stage.cluster.admin(1)?.status().await?.cluster.level, NEWEST);
    assert_eq!(probe.ask("GET", "/readyz", &[], b"").await?.status, 200);
    done(&["user", "list", "--config", &config]).await?;
    // The configuration of this release does not ask for the guard.
    let to = json!({"group": BELL_RINGERS});
    let body = json!({"kind": "text", "text": "for nobody"});
    let send = json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body, "only_to": []});
    let answer = ask(&mut connected(&stage, "alice").await?, 2, send).await?;
    ensure!(answer["name"] == "invalid_field" && answer.to_string().contains("only_to"), "{answer}");
    Ok(())
}
