//! A leader stands still (SIGSTOP), the others go on without it, and it wakes up believing that it still leads.

use std::time::Duration;

use anyhow::{Context, Result};
use campanile_client::Range;
use chat::ids::{ConversationId, NodeId, ShardId};
use chat::wire::Target;
use tests::{TestStage, app, sized, until, user};

const SHARDS: u16 = 4;

async fn leader(stage: &TestStage, asked: NodeId, shard: ShardId) -> Result<Option<NodeId>> {
    let status = stage.cluster.admin(asked)?.status().await?;
    Ok(status.cluster.shards.iter().find(|seen| seen.shard == shard).and_then(|seen| seen.leader))
}

/// The same once there is one.
async fn led_by(stage: &TestStage, asked: NodeId, shard: ShardId) -> Result<NodeId> {
    let mut led = None;
    until("a node leads the shard", async || {
        led = leader(stage, asked, shard).await?;
        Ok(led.is_some())
    })
    .await?;
    led.context("a leader")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_wakes_up_shows_and_acks_nothing_stale() -> Result<()> {
    let mut stage = TestStage::start(3, SHARDS).await?;
    let conversation = ConversationId::private(user("alice"), user("bob"));
    let shard = ShardId::of_conversation(&app(), &conversation, SHARDS);
    let frozen = led_by(&stage, 1, shard).await?;
    let awake: Vec<NodeId> = stage.cluster.nodes().into_iter().filter(|node| *node != frozen).collect();

    // Bob sits on the node that will stand still, on two devices; alice does not.
    let (alice, _alices) = stage.connect("alice", &awake).await?;
    let (bob, _bobs) = stage.connect("bob", &[frozen]).await?;
    let (bob_too, _bobs_too) = stage.connect("bob", &[frozen]).await?;
    let to_bob = || Target::User(user("bob"));
    let mut last = alice.send_text(to_bob(), "before").await?.seq;

    stage.cluster.freeze(frozen)?;
    // What they ask meanwhile waits in the sockets: it is the first that the node sees when it wakes up.
    let reading = tokio::spawn({
        let bob = bob.clone();
        let conversation = conversation.clone();
        async move { bob.history(conversation, Range::After(0)).await }
    });
    let writing = tokio::spawn(async move { bob_too.send_text(Target::User(user("alice")), "from a dream").await });
    let mut pace = tokio::time::interval(Duration::from_millis(50));
    // In a journey, this outlasts the deadlines of requests and of connections between nodes.
    for _ in 0..sized(20, 300) {
        pace.tick().await;
        let sent = alice.send_text(to_bob(), format!("while you sleep, {last}")).await?;
        assert_eq!(sent.seq, last + 1, "nothing is lost and nothing comes twice");
        last = sent.seq;
    }
    let new = leader(&stage, awake[0], shard).await?;
    assert!(new.is_some_and(|leader| leader != frozen), "{new:?}");
    stage.cluster.resume(frozen)?;

    // The read was asked for before the end, but is answered after it: it must show all that was acked by then.
    let page = reading.await??;
    assert!(page.head >= last, "a stale read: {} of {last}", page.head);
    let written = writing.await??;
    assert_eq!(written.seq, last + 1);
    let sent = alice.send_text(to_bob(), "good morning").await?;
    assert_eq!(sent.seq, last + 2);
    until("bob sees it all", async || Ok(bob.history(conversation.clone(), Range::After(0)).await?.head == sent.seq))
        .await?;
    stage.equal_digests().await
}
