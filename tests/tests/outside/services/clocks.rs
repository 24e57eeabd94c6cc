//! A node alone whose machine shows a time 400 days ahead for a moment, with `faketime` around the real binary: nothing is deleted,
//! until an operator says that the time is right. Needs `faketime`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use campanile_client::Range;
use chat::ids::ConversationId;
use chat::wire::Target;
use node_control::local::find_binary;
use node_control::retention::{RetentionChange, RetentionLimits, RetentionTarget};
use tests::cli::done;
use tests::faketime::{ahead, library};
use tests::{DEADLINE, TestStage, app, until, user};

const HURRIED: &str = "\n[retention]\nsweep_every = \"300ms\"\n";
const DAY_MS: u64 = 86_400_000;
const MESSAGES: u64 = 20;

/// The node's audit logs, by day.
fn audit_days(stage: &TestStage) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for log in ["login", "usage", "admin"] {
        for entry in fs::read_dir(stage.cluster.dir().join("node-1/data/audit").join(log))? {
            names.push(format!("{log}/{}", entry?.file_name().to_string_lossy()));
        }
    }
    names.sort();
    Ok(names)
}

/// Starts the node again, by this program.
async fn restart(stage: &mut TestStage, program: &Path) -> Result<()> {
    stage.cluster.stop(1, DEADLINE).await?;
    stage.cluster.use_binary(program.to_owned());
    stage.cluster.start(1)?;
    Ok(stage.cluster.wait_ready(1, DEADLINE).await?)
}

async fn keep(stage: &TestStage, conversation: Option<ConversationId>, policy: RetentionLimits) -> Result<()> {
    let change = RetentionChange { app: app(), conversation, policy: Some(policy) };
    stage.cluster.admin(1)?.call(&change).await?;
    Ok(())
}

async fn oldest(stage: &TestStage, conversation: &ConversationId) -> Result<u64> {
    let of = RetentionTarget { app: app(), conversation: Some(conversation.clone()) };
    stage.cluster.admin(1)?.retention(&of).await?.oldest_seq.context("the conversation exists")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_moment_400_days_ahead_deletes_nothing_until_an_operator_confirms_the_time() -> Result<()> {
    let library = library()?;
    let mut stage = TestStage::configured(1, 1, HURRIED).await?;
    let binary = find_binary().context("the program is built")?;
    let ahead = ahead(stage.cluster.dir(), &library, &binary, "400d")?;
    let with = |peer: &str| ConversationId::private(user("alice"), user(peer));
    let bob = with("bob");
    let carol = with("carol");
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    let _others = (stage.connect("bob", &[1]).await?, stage.connect("carol", &[1]).await?);
    for n in 0..MESSAGES {
        alice.send_text(Target::User(user("bob")), format!("message {n}")).await?;
        alice.send_text(Target::User(user("carol")), format!("message {n}")).await?;
    }
    keep(&stage, None, RetentionLimits { max_age_ms: Some(30 * DAY_MS), max_count: None }).await?;
    let days = audit_days(&stage)?;

    restart(&mut stage, &ahead).await?;
    let admin = stage.cluster.admin(1)?;
    until("the jump is seen", async || Ok(admin.status().await?.cluster.clock.settles_in_ms.is_some())).await?;
    ensure!(admin.ready().await?.warnings.iter().any(|warning| warning.contains("confirm-time")));
    // That retention is at work is seen by what goes for another reason.
    keep(&stage, Some(carol.clone()), RetentionLimits { max_age_ms: None, max_count: Some(5) }).await?;
    until("retention", async || Ok(oldest(&stage, &carol).await? == MESSAGES - 4)).await?;
    until("a look at the audit logs", async || Ok(admin.status().await?.uptime_ms > 5_000)).await?;

    restart(&mut stage, &binary).await?;
    assert_eq!(oldest(&stage, &bob).await?, 1);
    let there = audit_days(&stage)?;
    ensure!(days.iter().all(|day| there.contains(day)), "{days:?} {there:?}");
    let (alice, _events) = stage.connect("alice", &[1]).await?;
    assert_eq!(alice.history(bob.clone(), Range::After(0)).await?.events.len() as u64, MESSAGES);
    ensure!(admin.ready().await?.warnings.is_empty());

    // An operator confirms the time.
    restart(&mut stage, &ahead).await?;
    done(&["node", "confirm-time", "--config", &stage.config_file(1), "--yes"]).await?;
    until("what is 400 days old goes", async || Ok(oldest(&stage, &bob).await? == MESSAGES + 1)).await
}
