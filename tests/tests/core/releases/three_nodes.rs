//! Replicas that were killed at different entries end with the same state. The entries that node 3 has not applied
//! include acknowledged commands of a muted member, which the rules from level 8 on would reject.

use anyhow::{Context, Result, ensure};
use serde_json::{Map, Value, json};
use tests::attachments::ask;
use tests::cli::done;
use tests::{DEADLINE, TestStage};

use super::fixture::{THREE_NODES, config_file, connected, read, rescued, unpack, upgrade, upgraded};
use super::recorded::is_kept;

/// Every acknowledged command has its event and its effect, and the muted member now falls under the new rules.
async fn all_that_was_acknowledged_is_there(stage: &TestStage) -> Result<()> {
    let acknowledged: Map<String, Value> = serde_json::from_slice(&read(&format!("{THREE_NODES}.json"))?)?;
    let mut bob = connected(stage, "bob").await?;
    for (conversation, before) in &acknowledged {
        let history = json!({"type": "history", "conversation": conversation, "after": 0, "limit": 200});
        let page = ask(&mut bob, 2, history).await?;
        let now = page["events"].as_array().with_context(|| page.to_string())?;
        for event in before.as_array().context("events")? {
            ensure!(now.iter().any(|now| is_kept(event, now)), "{event} is not in {page}");
        }

        let group = conversation.strip_prefix("g:").context("a group")?;
        let rename = json!({"type": "set_nickname", "group": group, "nickname": "Bob today"});
        let refusal = ask(&mut bob, 2, rename).await?;
        ensure!(refusal["name"] == "muted", "{refusal}");
        let list = ask(&mut bob, 2, json!({"type": "members", "group": group})).await?;
        let users = ["alice", "bob", "cara", "dan", "erik", "fay", "gus"].map(|user| json!({"user": user}));
        ensure!(is_kept(&json!(users), &list["members"]), "{list}");
        ensure!(list["members"][1]["nickname"] == "Bob at last", "{list}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_killed_nodes_have_equal_digests_and_every_acknowledged_command_after_the_upgrade() -> Result<()> {
    let mut stage = upgraded(THREE_NODES).await?;
    stage.equal_digests().await?;
    all_that_was_acknowledged_is_there(&stage).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dead_node_is_removed_from_a_closed_cluster_and_the_other_two_are_upgraded() -> Result<()> {
    let (mut cluster, dir) = unpack(THREE_NODES)?;
    cluster.forget(2);
    cluster.start_all()?;
    cluster.wait_all_closed(DEADLINE).await?;
    done(&["node", "remove", "2", "--config", &config_file(&cluster, 1), "--yes", "--accept-loss"]).await?;
    let status = cluster.admin(1)?.status().await?;
    ensure!(status.closed.is_some(), "the removal has opened the cluster");
    ensure!(status.cluster.shards.iter().all(|shard| !shard.voters.contains(&2)), "{:?}", status.cluster.shards);

    let mut stage = upgrade(cluster, dir).await?;
    stage.equal_digests().await?;
    all_that_was_acknowledged_is_there(&stage).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rescue_of_two_killed_nodes_has_every_acknowledged_command() -> Result<()> {
    let (cluster, _dir) = unpack(THREE_NODES)?;
    let stage = rescued(&cluster, &[3, 2]).await?;
    all_that_was_acknowledged_is_there(&stage).await
}
