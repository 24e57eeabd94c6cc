//! The command line finds a cluster closed, and opens it. A new cluster begins at the newest feature level.

use anyhow::{Context, Result, ensure};
use chat::level::{NEWEST, SERVED};
use node_control::join_token::NodeJoinToken;
use node_control::local::LocalCluster;
use node_control::nodes::{NewJoinToken, NodeJoin};
use serde_json::{Value, json};
use tests::cli::{campanile, done, refused};
use tests::{DEADLINE, TestStage, until};

use super::fixture::{THREE_NODES, unpack};

/// The feature level of the fixture.
const BEFORE: u16 = 7;

fn home(cluster: &LocalCluster) -> Result<String> {
    Ok(cluster.dir().to_str().context("temporary paths are text")?.to_owned())
}

/// Each command names the way out, and none opens the cluster unless the operator agrees.
async fn look_at_the_closed(cluster: &LocalCluster) -> Result<()> {
    let home = home(cluster)?;
    let on = |words: &[&'static str]| [words, &["--dir", home.as_str()]].concat();
    // The nodes have only just started, so it has to wait for their reports.
    let shown = done(&on(&["cluster", "upgrade", "--dry-run"])).await?;
    let each = format!("3     {:<7}  level {NEWEST}", env!("CARGO_PKG_VERSION"));
    ensure!(shown.contains(&each) && shown.contains("nothing was changed"), "{shown}");

    let status = done(&on(&["cluster", "status"])).await?;
    let is_advice = |line: &str| line.starts_with("CLOSED: ") && line.contains("campanile cluster upgrade");
    ensure!(status.contains(&format!("feature level {BEFORE},")) && status.lines().any(is_advice), "{status}");
    let config = format!("{home}/node-1/campanile.toml");
    let doctor = campanile(&["doctor", "--config", &config, "--json"]).await?;
    let findings: Value = serde_json::from_str(&doctor.out)?;
    let is_remedy = |finding: &Value| {
        finding["check"] == "node" && finding["next"] == format!("campanile cluster upgrade --config {config}")
    };
    ensure!(doctor.code != Some(0), "{doctor:?}");
    ensure!(findings["findings"].as_array().is_some_and(|all| all.iter().any(is_remedy)), "{findings}");

    refused(&on(&["cluster", "join-token", "--withdraw"]), 5, "error[C1505]: not_switched_on").await?;
    refused(&on(&["cluster", "upgrade"]), 2, "nothing was changed").await?;
    for level in ["7", "9"] {
        refused(&on(&["cluster", "upgrade", "--to", level]), 5, "serves at feature levels 10 to").await?;
    }
    let beyond = (NEWEST + 1).to_string();
    let supports = format!("node 1 supports {NEWEST}");
    refused(&["cluster", "upgrade", "--to", &beyond, "--yes", "--dir", &home], 5, &supports).await?;
    assert_eq!(cluster.admin(1)?.status().await?.cluster.level, BEFORE, "nothing has changed yet");
    Ok(())
}

async fn levels(cluster: &LocalCluster) -> Result<Vec<u16>> {
    let mut levels = Vec::new();
    for node in cluster.nodes() {
        levels.push(cluster.admin(node)?.status().await?.cluster.level);
    }
    Ok(levels)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_line_names_the_upgrade_of_a_closed_cluster_and_opens_it() -> Result<()> {
    let (mut cluster, _dir) = unpack(THREE_NODES)?;
    cluster.start_all()?;
    cluster.wait_all_closed(DEADLINE).await?;
    let home = home(&cluster)?;
    let on = |words: &[&'static str]| [words, &["--dir", home.as_str()]].concat();

    let upgrade = async {
        Box::pin(look_at_the_closed(&cluster)).await?;
        let raised: Value = serde_json::from_str(&done(&on(&["cluster", "upgrade", "--yes", "--json"])).await?)?;
        let switched_on: Vec<u16> = (BEFORE + 1..=NEWEST).collect();
        let reported = json!([raised["before"], raised["level"], raised["switched_on"]]);
        assert_eq!(reported, json!([BEFORE, NEWEST, switched_on]), "{raised}");
        anyhow::Ok(())
    };
    let wait = async {
        done(&on(&["cluster", "status", "--wait"])).await?;
        ensure!(levels(&cluster).await?.contains(&NEWEST), "--wait returned while all nodes were closed");
        Ok(())
    };
    tokio::try_join!(Box::pin(upgrade), Box::pin(wait))?;
    cluster.wait_all_ready(DEADLINE).await?;
    assert_eq!(levels(&cluster).await?, [NEWEST; 3]);
    ensure!(!done(&on(&["cluster", "status"])).await?.contains("CLOSED"));
    refused(&on(&["cluster", "upgrade", "--to", "1"]), 5, "cannot be lowered").await?;
    ensure!(done(&on(&["cluster", "upgrade"])).await?.contains("nothing to switch on"));

    // The level is stored.
    cluster.kill(2)?;
    cluster.start(2)?;
    cluster.wait_ready(2, DEADLINE).await?;
    assert_eq!(cluster.admin(2)?.status().await?.cluster.level, NEWEST);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_the_newest_level_and_takes_only_nodes_that_support_it_with_a_valid_token() -> Result<()> {
    let mut stage = TestStage::start(1, 1).await?;
    let admin = stage.cluster.admin(1)?;
    assert_eq!(admin.status().await?.cluster.level, NEWEST);

    let token = admin.call(&NewJoinToken { uses: 7, lifetime_ms: 600_000 }).await?.token;
    let level = SERVED - 1;
    let join = NodeJoin {
        secret: NodeJoinToken::decode(&token)?.secret,
        request: String::new(),
        facts: chat::command::NodeFacts { peer: "127.0.0.1:1".to_owned(), ..Default::default() },
        level,
        version: "0.1.0".to_owned(),
    };
    let refusal = admin.call(&join).await.err().context("it is too old")?;
    let wanted =
        format!("the cluster is at feature level {NEWEST}, and release 0.1.0 supports {level}: install release");
    ensure!(refusal.to_string().contains(&wanted), "{refusal}");

    let home = home(&stage.cluster)?;
    done(&["cluster", "join-token", "--withdraw", "--dir", &home]).await?;
    let late = format!("{home}/late");
    refused(&["node", "join", "--dir", &late, "--token", &token], 5, "the join token is unknown").await?;
    let newcomer = stage.cluster.join("", None).await?;
    until("the newcomer supports it, too", async || {
        let peers = admin.status().await?.cluster.peers;
        Ok(peers.iter().any(|peer| peer.node == newcomer && peer.supports == Some(NEWEST)))
    })
    .await
}
