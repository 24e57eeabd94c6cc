//! What monitoring reads of three real nodes, with a token that is good for nothing else.

use anyhow::{Context, Result, ensure};
use chat::wire::{Body, Target};
use node_control::client::{AdminClient, AdminError};
use tests::cli::done;
use tests::{TestStage, until, user};

/// The value of a metric, its labels included in `name`.
fn value(page: &str, name: &str) -> Option<f64> {
    page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn monitoring_reads_what_people_do_and_nothing_else() -> Result<()> {
    let mut stage = TestStage::start(3, 2).await?;
    let dir = stage.cluster.dir().to_str().context("a path")?.to_owned();
    let token = done(&["cluster", "metrics-token", "--dir", &dir]).await?;
    let same = done(&["cluster", "metrics-token", "--config", &stage.config_file(3)]).await?;
    assert_eq!(token, same);
    let ca = stage.cluster.ca_pem().to_vec();
    let monitor = |url: String| AdminClient::new(&url, &ca, token.trim());
    let first = monitor(stage.cluster.admin_url(1)?)?;
    ensure!(
        matches!(first.status().await, Err(AdminError::Unauthorized { .. })),
        "the token opens more than the metrics"
    );

    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let (bob, _news) = stage.connect("bob", &[1]).await?;
    for text in ["one", "two", "three"] {
        alice.send(Target::User(user("bob")), Body::Text { text: text.into() }).await?;
    }
    until("two people and three acks are counted", async || {
        let page = first.metrics().await?;
        let acks = value(&page, "campanile_acknowledgement_seconds_count").context("acks")?;
        Ok(acks >= 3.0 && value(&page, "campanile_sessions") == Some(2.0))
    })
    .await?;
    until("files are compared", async || {
        Ok(value(&first.metrics().await?, "campanile_cluster_files_lacking") == Some(0.0))
    })
    .await?;
    let page = first.metrics().await?;
    let read = |name: &str| value(&page, name).with_context(|| format!("{name} in\n{page}"));
    assert_eq!((read("campanile_ready")?, read("campanile_connections")?), (1.0, 2.0));
    ensure!(read("campanile_deliveries_total")? >= 3.0 && read("campanile_storage_sync_seconds_count")? > 0.0);
    ensure!(read("campanile_certificate_end_timestamp_seconds{certificate=\"nodes\"}")? > 1.7e9);
    ensure!(!page.contains("alice") && !page.contains("bob"), "metrics name people");

    stage.cluster.kill(2)?;
    until("the dead node is seen", async || {
        Ok(value(&first.metrics().await?, "campanile_peer_connected{node=\"2\"}") == Some(0.0))
    })
    .await?;
    drop((alice, bob));
    Ok(())
}
