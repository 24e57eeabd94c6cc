//! What operators change is in the admin log of the node that was asked: who, from where, what, and what came of it.

use anyhow::{Context, Result, ensure};
use chat::ids::ShardId;
use node_control::client::AdminClient;
use node_control::nodes::{NewJoinToken, RaiseLevel, Rebalance, ShardPlacement};
use node_control::retention::{RetentionChange, RetentionLimits, RetentionTarget};
use node_control::status::DrainRequest;
use serde_json::Value;
use tests::cli::done;
use tests::{DEADLINE, TestStage, app, until};

/// The events of one kind in a node's security log, oldest first.
async fn events(admin: &AdminClient, kind: &str) -> Result<Vec<Value>> {
    let entries: Vec<Value> = admin.get("/v1/security/log?limit=1000&reason=tests").await?;
    Ok(entries.into_iter().filter_map(|mut entry| Some(entry["event"].get_mut(kind)?.take())).collect())
}

/// `verb subject result`, each act once, with what came of it. Reading the log is one, too, but not a change.
async fn acts(admin: &AdminClient) -> Result<Vec<String>> {
    let mut records = events(admin, "administration").await?;
    records.retain(|record| record["verb"] != "log.read");
    let (asked, ended): (Vec<_>, Vec<_>) = records.into_iter().partition(|record| record["result"] == "asked");
    ensure!(asked.len() == ended.len(), "an act without an end: {asked:?} {ended:?}");
    let mut acts = Vec::new();
    for (asked, ended) in asked.iter().zip(&ended) {
        let subject = ended["subject"].as_str().and_then(|subject| subject.split("before=").next()).map(str::trim_end);
        ensure!(asked["act"] == ended["act"] && asked["subject"].as_str() == subject, "{asked} {ended}");
        ensure!(ended["ip"] == "127.0.0.1" && ended["by"].as_str().is_some_and(|by| by.contains(" token ")), "{ended}");
        let verb = ended["verb"].as_str();
        let result = match &ended["result"] {
            Value::String(result) => result.clone(),
            refused => format!("refused {}", refused["refused"]["code"]),
        };
        acts.push(format!("{} {} {result}", verb.context("a verb")?, subject.context("a subject")?));
    }
    Ok(acts)
}

/// Long because every kind of act has its turn in it.
#[tokio::test(flavor = "multi_thread")]
async fn what_operators_change_is_in_the_security_log() -> Result<()> {
    let mut stage = TestStage::start(1, 2).await?;
    let admin = stage.cluster.admin(1)?;
    let home = stage.cluster.dir().to_str().context("temporary paths are text")?.to_owned();
    ensure!(acts(&admin).await?.is_empty());

    let newcomer = stage.cluster.join("", None).await?;
    stage.cluster.start(newcomer)?;
    stage.cluster.wait_ready(newcomer, DEADLINE).await?;
    admin.call(&NewJoinToken { uses: 0, lifetime_ms: 1 }).await.err().context("no node may join with it")?;
    done(&["cluster", "join-token", "--withdraw", "--dir", &home]).await?;
    until("both vote", async || Ok(admin.status().await?.cluster.shards.iter().all(|shard| shard.voters == [1, 2])))
        .await?;
    admin.call(&ShardPlacement { shard: ShardId(1), voters: vec![2, 1] }).await?;
    admin.call(&Rebalance { replicas: 3 }).await?;
    let policy = Some(RetentionLimits { max_age_ms: None, max_count: Some(9) });
    admin.call(&RetentionChange { app: app(), conversation: None, policy }).await?;
    admin.retention(&RetentionTarget { app: app(), conversation: None }).await?;
    admin.call(&RaiseLevel { level: 1 }).await.err().context("there is no way back")?;
    admin.post::<Value>("/v1/scrub", &()).await?;
    admin.verify(ShardId(2)).await?;
    admin.call(&DrainRequest { spread_ms: 0 }).await?;
    until("it is drained", async || {
        let status = admin.status().await?;
        Ok(status.draining && status.leads() == 0)
    })
    .await?;
    admin.delete::<Value>("/v1/drain").await?;
    admin.remove_node(newcomer, false).await?;
    until("it is gone", async || Ok(admin.status().await?.cluster.peers.len() == 1)).await?;

    let done_here = acts(&admin).await?;
    let expected = [
        "join_token.make uses=1 lifetime_ms=600000 done",
        "node.join facts=",
        "join_token.make uses=0 lifetime_ms=1 refused 1003",
        "join_token.withdraw  done",
        "shard.place shard=1 voters=[2,1] done",
        "shard.rebalance replicas=3 done",
        r#"retention.set app=main policy={"max_age_ms":null,"max_count":9} done"#,
        "level.raise level=1 refused 1302",
        "node.scrub  done",
        "shard.verify shard=2 done",
        "node.drain spread_ms=0 done",
        "node.resume  done",
        "node.remove node=2 done",
    ];
    ensure!(done_here.len() == expected.len(), "{done_here:#?}");
    for (act, expected) in done_here.iter().zip(expected) {
        ensure!(act.starts_with(expected), "{act:?} is not {expected:?}");
    }
    // The log is sealed: what was written is not in the file for all to see.
    let dir = stage.cluster.config(1)?.audit_dir().join("admin");
    for file in std::fs::read_dir(dir)? {
        let bytes = std::fs::read(file?.path())?;
        ensure!(!bytes.windows(6).any(|window| window == b"node=2"), "what it was about is there in the clear");
        ensure!(!bytes.windows(9).any(|window| window == b"127.0.0.1"), "where it came from is there in the clear");
    }

    // The cluster did the rest, and the node heard of it. It looks once a second: a state of less than that may be missed.
    until("the membership's changes are recorded", async || {
        let heard = events(&admin, "membership").await?;
        let heard: Vec<_> = heard.iter().filter_map(|event| event["state"].as_str()).collect();
        Ok(heard.last() == Some(&"removed"))
    })
    .await?;
    // It outlives the process.
    let before = acts(&admin).await?;
    stage.cluster.kill(1)?;
    stage.cluster.start(1)?;
    stage.cluster.wait_ready(1, DEADLINE).await?;
    ensure!(acts(&admin).await? == before);
    Ok(())
}
