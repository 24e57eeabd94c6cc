//! Transfers over a thin link, and elections on slow disks.

use std::time::Duration;

use bytes::Bytes;
use chat::command::{Command, ConversationCommand};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{ClientMsgId, ConversationId};
use cluster::Cluster;
use tokio::net;
use tokio::time::Instant;
use uuid::Uuid;

use super::{SHARD, Scene, machine, move_away, others, seconds, tell};
use crate::node::NODES;
use crate::people::name;
use crate::reading::app;
use crate::strikes::FaultTarget;

/// 10 Mbit/s.
const LINK_BYTES_PER_S: u64 = 1_250_000;
const MESSAGE_BYTES: usize = 16_000;

/// The way in which a node gets what it has missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CatchUp {
    /// From a new leader, which must first find the end of its log.
    Entries,
    Copy,
}

async fn write(cluster: Cluster, messages: u128) {
    for number in 0..messages {
        let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from(vec![b'a'; MESSAGE_BYTES]) };
        let client_msg_id = ClientMsgId(Uuid::from_u128(number));
        let command = ConversationCommand::Send { client_msg_id, digest: [0; 16], body, relations: None };
        let conversation = ConversationId::private(name(8), name(9));
        let command = Command::Conversation { app: app(), conversation, actor: name(8), command };
        assert!(cluster.submit(SHARD, command).await.is_ok());
    }
}

/// A node that was down catches up at 10 Mbit/s and 80 ms. It must use half of the link, and get at most twice the bytes.
pub fn catch_up(seed: u64, way: CatchUp) -> Vec<String> {
    tell(seed, async |scene| {
        // The log keeps 100 entries.
        let messages = if way == CatchUp::Copy { 250 } else { 90 };
        scene.stop_users();
        let place = scene.leader(SHARD)?;
        let [writer, _] = others(place);
        scene.nodes.stop(place);
        scene.nodes.spawn(writer, |cluster| write(cluster, messages));
        scene.nodes.run_for(seconds(8)).await;
        if way == CatchUp::Copy {
            others(place).into_iter().for_each(|other| scene.nodes.compact(other));
        }
        scene.nodes.run_for(seconds(1)).await;
        move_away(place, Duration::from_millis(40));
        net::limit(machine(place), LINK_BYTES_PER_S);
        scene.nodes.restart(place);
        let bytes = messages as u64 * MESSAGE_BYTES as u64;
        scene.until(seconds(5), "the transfer begins", |_| net::received(machine(place)) > 10_000).await?;
        let shard =
            |scene: &mut Scene, place| scene.status(place).map(|mut status| status.shards.remove(SHARD.0.into()));
        let written = shard(scene, writer).map(|shard| shard.applied);
        let has_all = |scene: &mut Scene| shard(scene, place).map(|shard| shard.applied) >= written;
        scene.until(Duration::from_millis(2_000 * bytes / LINK_BYTES_PER_S), "it has caught up", has_all).await?;
        let received = net::received(machine(place));
        let copies = shard(scene, place).map(|shard| shard.snapshots);
        let is_right = (bytes..2 * bytes).contains(&received) && copies == Some(u64::from(way == CatchUp::Copy));
        if is_right { Ok(()) } else { Err(format!("{received} bytes and {copies:?} copies for {bytes} bytes")) }
    })
}

/// Each sync takes half a second on all nodes, and the leader is killed. With odd seeds it also waits for another sync.
pub fn elect_on_slow_disks(seed: u64) -> Vec<String> {
    tell(seed, async |scene| {
        let sync = Duration::from_millis(500 * (1 + seed % 2));
        (0..NODES.len()).for_each(|place| scene.nodes.process(place).slow_disk(sync));
        scene.nodes.run_for(seconds(3)).await;
        scene.all_are_served(seconds(10)).await?;
        let leader = scene.leader(SHARD)?;
        scene.nodes.stop(leader);
        let begun = Instant::now();
        let is_led = |scene: &mut Scene| {
            scene.status(others(leader)[0]).is_some_and(|status| status.stopped_writes().is_none())
                && begun.elapsed() > seconds(1)
        };
        scene.until(seconds(8), "all shards have a leader", is_led).await?;
        let terms = |scene: &mut Scene| Some(scene.status(others(leader)[0])?.shards[SHARD.0 as usize].term);
        let elected = terms(scene);
        scene.all_are_served(seconds(10)).await?;
        if terms(scene) != elected {
            return Err("the new leader was deposed while its followers wrote to their disks".to_owned());
        }
        scene.nodes.restart(leader);
        scene.judge().await
    })
}
