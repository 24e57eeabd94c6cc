//! One node fails in part, while the two others can go on.

use std::time::Duration;

use chat::ids::ShardId;
use cluster::UnfitCause;
use tokio::disk::Disk;
use tokio::net;
use tokio::time::Instant;

use super::{SHARD, STEP, Scene, machine, move_away, others, seconds, tell};
use crate::node::{self, NODES, SimulatedNode, peer_address};
use crate::people::PEOPLE;
use crate::strikes::FaultTarget;

/// How long a fault lasts. Users must be served again well before its end.
const LASTS: Duration = Duration::from_secs(16);
const LONGEST_WAIT: Duration = Duration::from_secs(10);
/// The machine of a node's copy.
const OTHER_MACHINE: u64 = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    IncomingRefused,
    OutgoingRefused,
    CutOff,
    /// A firewall resets all connections with the peers.
    Rejected,
    OneLinkCut,
    SlowLinks,
    ThinLink,
    SlowDisk,
    HangingDisk,
    Frozen,
    Reinstalled,
    RolledBack,
    Cloned,
}

impl Fault {
    pub const ALL: [Self; 13] = [
        Self::IncomingRefused,
        Self::OutgoingRefused,
        Self::CutOff,
        Self::OneLinkCut,
        Self::SlowLinks,
        Self::ThinLink,
        Self::SlowDisk,
        Self::HangingDisk,
        Self::Frozen,
        Self::Reinstalled,
        Self::RolledBack,
        Self::Cloned,
        Self::Rejected,
    ];

    /// Returns whether the status of a healthy node shows this fault of the node at `place`.
    fn is_shown(self, scene: &mut Scene, asked: usize, place: usize) -> bool {
        let Some(status) = scene.status(asked) else { return false };
        let has_fault =
            |is_slow| status.link_faults().iter().any(|link| link.to == NODES[place] && link.is_slow == is_slow);
        match self {
            Self::IncomingRefused | Self::OutgoingRefused => scene.cause(asked, place) == Some(UnfitCause::CutOff),
            Self::CutOff | Self::Rejected | Self::Frozen => !status.peers[place].connected,
            Self::OneLinkCut => has_fault(false),
            Self::SlowLinks => has_fault(true),
            Self::HangingDisk => scene.cause(asked, place) == Some(UnfitCause::Disk),
            Self::Reinstalled | Self::RolledBack => scene.cause(asked, place) == Some(UnfitCause::LostData),
            // The node makes progress.
            Self::ThinLink | Self::SlowDisk | Self::Cloned => true,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    LeadsConversations,
    LeadsMetadata,
    Follows,
}

impl Role {
    pub const ALL: [Self; 3] = [Self::LeadsConversations, Self::LeadsMetadata, Self::Follows];
}

/// With `another_lags`, a second node has missed some seconds, and returns when the fault begins.
pub fn half_fail(seed: u64, fault: Fault, role: Role, another_lags: bool) -> Vec<String> {
    tell(seed, async |scene| {
        let place = match role {
            Role::LeadsConversations => scene.leader(SHARD)?,
            Role::LeadsMetadata => scene.leader(ShardId::META)?,
            Role::Follows => others(scene.leader(SHARD)?)[seed as usize % 2],
        };
        let [lagging, healthy] = others(place);
        let snapshot = Disk::snapshot(machine(place));
        scene.nodes.run_for(seconds(4)).await;
        if another_lags {
            scene.nodes.stop(lagging);
            scene.nodes.run_for(seconds(4)).await;
            scene.nodes.restart(lagging);
        }
        if matches!(fault, Fault::Reinstalled | Fault::RolledBack) {
            scene.nodes.stop(place);
            if fault == Fault::RolledBack {
                snapshot.put(machine(place))
            } else {
                scene.nodes.ground().reinstall(NODES[place])
            }
            scene.nodes.restart(place);
            if another_lags {
                // The two could now elect a leader that lacks acked messages.
                scene.nodes.stop(healthy);
                scene.nodes.run_for(seconds(4)).await;
                scene.nodes.restart(healthy);
            }
        }
        let mut copy = begin(scene, fault, place);
        let watched = watch(scene, fault, place, another_lags.then_some(lagging)).await;
        let told = copy.as_mut().map(|copy| copy.poll_started().map(|address| address.cloned()));
        copy.iter_mut().for_each(|copy| copy.kill(false));
        scene.nodes.process(place).set_frozen(false);
        scene.nodes.process(place).slow_disk(Duration::ZERO);
        net::heal_all();
        watched?;
        match told {
            Some(told) if told != Ok(Some(peer_address(NODES[place]).to_string())) => {
                Err(format!("the copy was told {told:?}"))
            }
            _ => scene.judge().await,
        }
    })
}

/// Returns the copy of the node, if the fault is one.
fn begin(scene: &mut Scene, fault: Fault, place: usize) -> Option<SimulatedNode<String>> {
    let own = machine(place);
    let others = others(place).map(machine);
    let cut = |other| {
        net::cut(own, other);
        net::cut(other, own);
    };
    match fault {
        Fault::IncomingRefused => others.into_iter().for_each(|other| net::refuse(other, own)),
        Fault::OutgoingRefused => others.into_iter().for_each(|other| net::refuse(own, other)),
        Fault::CutOff => others.into_iter().for_each(cut),
        Fault::Rejected => {
            for other in others {
                net::refuse(own, other);
                net::refuse(other, own);
                net::reset_between(own, other);
            }
        }
        Fault::OneLinkCut => cut(others[0]),
        Fault::SlowLinks => move_away(place, Duration::from_millis(400)),
        Fault::ThinLink => {
            move_away(place, Duration::from_millis(40));
            net::limit(own, 125_000);
        }
        Fault::SlowDisk => scene.nodes.process(place).slow_disk(Duration::from_millis(500)),
        Fault::HangingDisk => scene.nodes.process(place).hang_disk(Instant::now() + LASTS),
        Fault::Frozen => scene.nodes.process(place).set_frozen(true),
        Fault::Reinstalled | Fault::RolledBack => {}
        Fault::Cloned => {
            return Some(SimulatedNode::start(
                OTHER_MACHINE,
                node::run_copy(scene.nodes.ground().clone(), NODES[place]),
            ));
        }
    }
    None
}

/// Checks while the fault lasts that no user waits long, that no other node drains, and that the status shows the fault.
async fn watch(scene: &mut Scene, fault: Fault, place: usize, lagging: Option<usize>) -> Result<(), String> {
    let begun = Instant::now();
    let mut is_shown = false;
    let mut has_led_slowly = false;
    while begun.elapsed() < LASTS {
        has_led_slowly |= fault == Fault::SlowLinks
            && [ShardId::META, SHARD].into_iter().any(|shard| scene.leader(shard) == Ok(place));
        scene.nodes.run_for(STEP).await;
        is_shown = is_shown || others(place).into_iter().any(|asked| fault.is_shown(scene, asked, place));
        // Once a leader has been behind the slow links, the lagging node may really take too long to catch up.
        let late =
            lagging.filter(|lagging| has_led_slowly && scene.cause(*lagging, *lagging) == Some(UnfitCause::Behind));
        let may_drain = |other: usize| other == place && fault != Fault::Cloned || Some(other) == late;
        let drains = |other: &usize| scene.nodes.cluster(*other).is_some_and(|cluster| cluster.drains());
        if let Some(other) = (0..NODES.len()).filter(|other| !may_drain(*other)).find(drains) {
            return Err(format!("node {} drains after {:?}", NODES[other], begun.elapsed()));
        }
        let shared = scene.shared.lock();
        let waits =
            |person: &u64| shared.served.get(person).map_or(begun, |at| begun.max(*at)).elapsed() > LONGEST_WAIT;
        if let Some(person) = (0..PEOPLE).find(waits) {
            return Err(format!(
                "person{person} waits after {:?}, node {} has the fault",
                begun.elapsed(),
                NODES[place]
            ));
        }
    }
    if is_shown { Ok(()) } else { Err("no other node's status has shown the fault".to_owned()) }
}
