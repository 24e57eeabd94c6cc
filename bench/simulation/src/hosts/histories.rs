//! A majority loses its data, and one node has the only copy of acked messages.

use chat::ids::ConversationId;
use cluster::UnfitCause;
use parking_lot::Mutex;
use tokio::disk::Disk;

use super::{SHARD, Scene, machine, others, seconds, tell};
use crate::judge;
use crate::node::NODES;
use crate::people::{PEOPLE, SharedState, name};
use crate::strikes::FaultTarget;

/// Checks that a node still has all these acked messages, after a comparison of the replicas.
async fn keeps_all(scene: &mut Scene, place: usize, seen: &Mutex<SharedState>) -> Result<(), String> {
    for node in 0..NODES.len() {
        scene.nodes.spawn(node, |cluster| async move { drop(cluster.verify(SHARD).await) });
    }
    scene.nodes.run_for(seconds(15)).await;
    let cluster = scene.nodes.cluster(place).ok_or("the node does not run")?;
    let pairs =
        (0..PEOPLE).flat_map(|one| (one + 1..PEOPLE).map(move |other| ConversationId::private(name(one), name(other))));
    let wrong: Vec<String> =
        pairs.flat_map(|conversation| judge::missing(&cluster, &conversation, &seen.lock())).collect();
    if wrong.is_empty() { Ok(()) } else { Err(wrong.join("\n")) }
}

fn reinstall(scene: &mut Scene, places: [usize; 2]) {
    for place in places {
        scene.nodes.stop(place);
        scene.nodes.ground().reinstall(NODES[place]);
    }
}

/// Two nodes begin with their first directories again while the third is away, and are used.
pub fn deploy_twice(seed: u64) -> Vec<String> {
    tell(seed, async |scene| {
        let survivor = seed as usize % NODES.len();
        scene.nodes.run_for(seconds(3)).await;
        let first = scene.stop_users();
        scene.nodes.run_for(seconds(1)).await;
        scene.nodes.process(survivor).set_frozen(true);
        reinstall(scene, others(survivor));
        others(survivor).into_iter().for_each(|place| scene.nodes.restart(place));
        scene.nodes.run_for(seconds(3)).await;
        scene.start_users();
        scene.all_are_served(seconds(20)).await?;
        let second = scene.stop_users();
        scene.nodes.run_for(seconds(1)).await;
        scene.nodes.process(survivor).set_frozen(false);
        for place in others(survivor) {
            let is_named = |scene: &mut Scene| {
                [survivor, place].into_iter().all(|asked| scene.cause(asked, place) == Some(UnfitCause::OtherHistory))
                    && scene.nodes.cluster(place).is_some_and(|cluster| cluster.drains())
            };
            scene.until(seconds(8), "the second founding serves no user", is_named).await?;
        }
        keeps_all(scene, survivor, &first).await?;
        keeps_all(scene, others(survivor)[0], &second).await
    })
}

/// Two nodes come back empty, and meet the third. They wait until the operator accepts the loss, on any node.
pub fn lose_two_disks(seed: u64) -> Vec<String> {
    tell(seed, async |scene| {
        let survivor = scene.leader(SHARD)?;
        let [first, second] = others(survivor);
        scene.nodes.run_for(seconds(3)).await;
        reinstall(scene, [first, second]);
        for place in [first, second] {
            scene.nodes.restart(place);
            let is_named = |scene: &mut Scene| scene.cause(survivor, place) == Some(UnfitCause::LostData);
            scene.until(seconds(5), "the loss is named", is_named).await?;
        }
        if scene.all_are_served(seconds(15)).await.is_ok() {
            return Err("nodes that have lost their data made a majority".to_owned());
        }
        let place = [first, survivor][seed as usize % 2];
        scene.nodes.spawn(place, |cluster| async move { assert_eq!(cluster.accept_loss().await.err(), None) });
        scene.all_are_served(seconds(30)).await?;
        scene.judge().await
    })
}

/// A node goes back in time, and meets only a node that was away since then. No node can know that, so the two go on.
pub fn roll_back_unnoticed(seed: u64) -> Vec<String> {
    tell(seed, async |scene| {
        let survivor = scene.leader(SHARD)?;
        let [lagging, rolled_back] = others(survivor);
        scene.nodes.stop(lagging);
        let snapshot = Disk::snapshot(machine(rolled_back));
        scene.nodes.run_for(seconds(5)).await;
        let seen = scene.stop_users();
        scene.nodes.run_for(seconds(1)).await;
        scene.nodes.process(survivor).set_frozen(true);
        scene.nodes.stop(rolled_back);
        snapshot.put(machine(rolled_back));
        [lagging, rolled_back].into_iter().for_each(|place| scene.nodes.restart(place));
        scene.nodes.run_for(seconds(3)).await;
        scene.start_users();
        // With an odd seed the others get so far that they purge their logs, and send a copy instead of entries.
        scene.nodes.run_for(seconds(if seed % 2 == 1 { 30 } else { 3 })).await;
        scene.stop_users();
        scene.nodes.process(survivor).set_frozen(false);
        // Either side may win the next election.
        let is_named = |scene: &mut Scene| {
            (0..NODES.len()).any(|place| scene.cause(lagging, place) == Some(UnfitCause::OtherHistory))
        };
        scene.until(seconds(20), "the other history is named", is_named).await?;
        scene.nodes.run_for(seconds(2)).await;
        (0..NODES.len()).for_each(|place| scene.nodes.crash(place, false));
        scene.nodes.run_for(seconds(5)).await;
        scene.until(seconds(5), "it is named after a restart", is_named).await?;
        keeps_all(scene, survivor, &seen).await
    })
}

/// All nodes stop, and two go back to an earlier stop. Both histories then begin with the same term.
pub fn roll_back_two(seed: u64) -> Vec<String> {
    tell(seed, async |scene| {
        let survivor = seed as usize % NODES.len();
        let all = || 0..NODES.len();
        let run = async |scene: &mut Scene, places: Vec<usize>| {
            places.into_iter().for_each(|place| scene.nodes.restart(place));
            scene.start_users();
            scene.nodes.run_for(seconds(6)).await;
            scene.stop_users()
        };
        scene.stop_users();
        all().for_each(|place| scene.nodes.stop(place));
        let snapshots = others(survivor).map(|place| (machine(place), Disk::snapshot(machine(place))));
        let first = run(scene, all().collect()).await;
        // A replica stores how far the log is committed with a later entry, and will have no leader to tell it.
        for _ in 0..3 {
            scene.nodes.spawn(survivor, |cluster| async move { drop(cluster.verify(SHARD).await) });
            scene.nodes.run_for(seconds(1)).await;
        }
        all().for_each(|place| scene.nodes.stop(place));
        snapshots.into_iter().for_each(|(machine, disk)| disk.put(machine));
        let second = run(scene, others(survivor).into()).await;
        scene.nodes.restart(survivor);
        let is_named =
            |scene: &mut Scene| all().any(|place| scene.cause(survivor, place) == Some(UnfitCause::OtherHistory));
        scene.until(seconds(10), "the other history is named", is_named).await?;
        keeps_all(scene, survivor, &first).await?;
        keeps_all(scene, others(survivor)[0], &second).await
    })
}
