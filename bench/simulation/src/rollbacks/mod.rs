//! Nodes lose their data or return from snapshots, after the members have changed. An operator does what the status
//! advises.

mod site;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use chat::ids::NodeId;
use cluster::{Cluster, ClusterStatus, LossRefusal, Remedy};
use storage::Engine;
use tokio::disk::Disk;
use tokio::machine::Machine;
use tokio::net;
use tokio::time::{Instant, sleep};

use self::site::{Ack, Site};
use crate::node::Ground;
use crate::outcome::SimulationResult;
use crate::story::{Options, run_in_world};

const MACHINES: u64 = 6;
const SHARDS: u16 = 3;
/// Time between two snapshots, and between two starts. An only voter has elected itself by then.
const GAP: Duration = Duration::from_secs(4);
/// After this time, a node that has started has met its peers.
const MEETING: Duration = Duration::from_millis(1_500);
/// An operator reads the advice for this long before acting on it.
const READING: Duration = Duration::from_secs(3);
/// A recovery takes at most this many commands.
const COMMANDS_MAX: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// Node 1 has its first directory again.
    Wiped,
    /// So have nodes 1 and 2.
    TwoWiped,
    /// Node 1 returns from a snapshot.
    RolledBack,
    /// All nodes do, each from another moment. Those of nodes 1 and 2 are from before the change.
    AllRolledBack,
}

/// The change of members after the first snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    None,
    GrownFromOne,
    Grown,
    Shrunk,
    Replaced,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scenario {
    pub loss: Loss,
    pub change: Change,
    /// The number of nodes after the change.
    pub nodes: u64,
    /// The order in which the nodes start, as places among them. With `None`, only those with a loss restart.
    pub order: Option<Vec<usize>>,
}

impl Loss {
    pub const ALL: [Self; 4] = [Self::Wiped, Self::TwoWiped, Self::RolledBack, Self::AllRolledBack];
}

impl Change {
    pub const ALL: [Self; 5] = [Self::None, Self::GrownFromOne, Self::Grown, Self::Shrunk, Self::Replaced];

    /// Returns `None` if the change cannot lead to that many nodes. Node 1 always stays.
    pub fn founders(self, nodes: u64) -> Option<u64> {
        match self {
            Self::None => Some(nodes),
            Self::GrownFromOne => (nodes > 1).then_some(1),
            Self::Grown => (nodes > 2).then(|| nodes - 1),
            Self::Shrunk => (nodes < 5).then_some(nodes + 1),
            Self::Replaced => (nodes > 1).then_some(nodes),
        }
    }
}

/// Returns what went wrong.
pub fn roll_back(seed: u64, scenario: &Scenario) -> Vec<String> {
    let founders = scenario.change.founders(scenario.nodes).unwrap_or(1);
    simulate(seed, founders, SHARDS, async |site| scenario.run(site, founders).await)
}

/// Two of three nodes return from snapshots, and the third, which stays stopped, has stored nothing that reveals it. The
/// two elect leaders in terms that they have forgotten, so both histories can have entries at equal positions. Returns
/// the time of the first history, which lasts as long as `run`.
async fn begin_second_history(
    site: &mut Site,
    run: impl AsyncFnOnce(&mut Site) -> Result<(), String>,
) -> Result<Range<Instant>, String> {
    site.settle().await?;
    [1, 2, 3].into_iter().for_each(|node| site.stop(node));
    let snapshots = [1, 2].map(|node| (node, Disk::snapshot(Machine(node))));
    let record = site.ground.with_engine(3, Engine::peer_record)?.unwrap_or_default();
    [1, 2, 3].into_iter().for_each(|node| site.start(node));
    let taken_at = Instant::now();
    run(site).await?;
    [1, 2, 3].into_iter().for_each(|node| site.stop(node));
    let lost_at = Instant::now();
    site.ground.with_engine(3, |engine| engine.save_peer_record(&record))?.map_err(|error| error.to_string())?;
    for (node, snapshot) in snapshots {
        snapshot.put(Machine(node));
        site.start(node);
    }
    Ok(taken_at..lost_at)
}

/// Fails if the third node has the first history of a shard, and entries of the second from after `since`.
fn require_unmixed(site: &mut Site, first: &Range<Instant>, since: Instant) -> Result<(), String> {
    let held: Vec<Ack> = site.acks().into_iter().filter(|ack| ack.at > first.start && site.has(3, ack)).collect();
    let is_mixed = |new: &&Ack| new.at > since && held.iter().any(|old| old.at <= first.end && old.shard == new.shard);
    held.iter().find(is_mixed).map_or(Ok(()), |ack| Err(format!("node 3 has both histories of shard {}", ack.shard)))
}

/// The third node of [`begin_second_history`] returns.
pub fn roll_back_unnoticed(seed: u64) -> Vec<String> {
    simulate(seed, 3, SHARDS, async |site| {
        let run = async |_: &mut Site| {
            sleep(GAP).await;
            Ok(())
        };
        let first = begin_second_history(site, run).await?;
        sleep(GAP + tokio::chance::micros(0..4_000_000)).await;
        site.start(3);
        sleep(GAP).await;
        // The reset that any other shard causes would hide a mixture.
        require_unmixed(site, &first, first.end)?;
        follow_advice(site, 3).await?;
        require_kept(site, |ack| ack.at > first.end).await
    })
}

/// The third node of [`begin_second_history`] cannot ask its leader at first, and follows it. There is one shard, because
/// a conflict in any other would have all of them compared.
pub fn roll_back_unreachable(seed: u64) -> Vec<String> {
    simulate(seed, 3, 1, async |site| {
        site.keep_logs();
        // A new leader probes every eighth position. If the log ends at one, it repeats no entry that could differ.
        let is_at_probe = |site: &mut Site| (site.statuses().get(2)?.shards.get(1)?.last >= 7).then_some(());
        let first =
            begin_second_history(site, async |site| site.until("the log has its length", is_at_probe).await).await?;
        sleep(4 * GAP).await;
        [1, 2].into_iter().for_each(|node| site.stop(node));
        [1, 2].into_iter().for_each(|node| site.start(node));
        sleep(GAP).await;
        site.start(3);
        [1, 2].into_iter().for_each(|node| net::refuse(Machine(3), Machine(node)));
        sleep(2 * GAP).await;
        net::heal_all();
        sleep(2 * GAP).await;
        let answered_at = Instant::now();
        sleep(GAP).await;
        require_unmixed(site, &first, answered_at)?;
        follow_advice(site, 3).await?;
        require_kept(site, |ack| ack.at > first.end).await
    })
}

fn simulate(
    seed: u64,
    founders: u64,
    shards: u16,
    run: impl AsyncFnOnce(&mut Site) -> Result<(), String>,
) -> Vec<String> {
    let ground = Ground::lay(MACHINES);
    let whole = async {
        let mut site = Site::found(ground, founders, shards);
        let mut wrong: Vec<String> = run(&mut site).await.err().into_iter().collect();
        if !wrong.is_empty() {
            wrong.push(format!("after {:?}", site.commands));
            wrong.extend(site.statuses().iter().map(describe));
        }
        site.ids().into_iter().for_each(|node| site.stop(node));
        SimulationResult { wrong, ..SimulationResult::default() }
    };
    run_in_world(seed, Options::default(), whole).wrong
}

fn describe(status: &ClusterStatus) -> String {
    let shards: Vec<_> = status.shards.iter().map(|it| (it.leader, &it.voters, it.term, it.applied, it.last)).collect();
    let peers: Vec<_> =
        status.peers.iter().map(|it| (it.node, it.connected, it.unfit.as_ref().map(|it| it.cause))).collect();
    format!("node {}: {peers:?}, {shards:?}, {:?}", status.node, status.recovery)
}

impl Scenario {
    async fn run(&self, site: &mut Site, founders: u64) -> Result<(), String> {
        site.settle().await?;
        let mut snapshots = BTreeMap::new();
        self.take_snapshots(&mut snapshots, 1..=founders.min(2)).await;
        self.change_members(site, founders).await?;
        self.take_snapshots(&mut snapshots, site.ids()).await;
        sleep(GAP).await;
        let lost_at = Instant::now();
        self.lose_and_restart(site, snapshots).await;
        let met_at = Instant::now() + MEETING;
        sleep(MEETING).await;
        let has_intact_majority = matches!(self.loss, Loss::Wiped | Loss::RolledBack) && self.nodes > 1;
        if has_intact_majority && self.order.is_none() && self.nodes > 2 {
            let accepted = site.on(1, async |cluster| cluster.accept_loss().await).await?;
            if !matches!(accepted, Err(LossRefusal::MajorityWorks | LossRefusal::NothingLost)) {
                return Err(format!("a loss beside a working majority: {accepted:?}"));
            }
        }
        if !follow_advice(site, self.nodes).await? {
            return Ok(());
        }
        let is_automatic = has_intact_majority && self.order.is_none();
        if is_automatic && !site.commands.is_empty() {
            return Err("a single loss has needed an operator".to_owned());
        }
        // Between the loss and the meeting, a node that no peer reaches cannot know better.
        require_kept(site, |ack| is_automatic || ack.at > met_at || has_intact_majority && ack.at <= lost_at).await
    }

    async fn take_snapshots(&self, snapshots: &mut BTreeMap<NodeId, Disk>, nodes: impl IntoIterator<Item = NodeId>) {
        for node in nodes {
            let is_affected = self.loss == Loss::AllRolledBack || self.loss == Loss::RolledBack && node == 1;
            if is_affected && !snapshots.contains_key(&node) {
                snapshots.insert(node, Disk::snapshot(Machine(node)));
                sleep(GAP).await;
            }
        }
    }

    async fn change_members(&self, site: &mut Site, founders: u64) -> Result<(), String> {
        let is_replaced = self.change == Change::Replaced;
        for node in founders + 1..=self.nodes + u64::from(is_replaced) {
            site.join(node).await?;
        }
        if is_replaced || self.change == Change::Shrunk { site.remove(founders).await } else { Ok(()) }
    }

    async fn lose_and_restart(&self, site: &mut Site, mut snapshots: BTreeMap<NodeId, Disk>) {
        let ids = site.ids();
        let affected = match self.loss {
            Loss::Wiped | Loss::RolledBack => 1,
            Loss::TwoWiped => ids.len().min(2),
            Loss::AllRolledBack => ids.len(),
        };
        let restarted: Vec<NodeId> = match &self.order {
            Some(order) => order.iter().map(|place| ids[*place]).collect(),
            None => ids[..affected].to_vec(),
        };
        restarted.iter().for_each(|node| site.stop(*node));
        for node in ids[..affected].iter().copied() {
            match snapshots.remove(&node) {
                Some(snapshot) => snapshot.put(Machine(node)),
                None => site.ground.reinstall(node),
            }
        }
        for (place, node) in restarted.into_iter().enumerate() {
            if place == 0 || self.order.is_some() {
                // Its peers are somewhere in an attempt to connect.
                sleep(GAP + tokio::chance::micros(0..2_000_000)).await;
            }
            site.start(node);
        }
    }
}

async fn require_kept(site: &mut Site, must_stay: impl Fn(&Ack) -> bool) -> Result<(), String> {
    let acks: Vec<Ack> = site.acks().into_iter().filter(must_stay).collect();
    let lost = site.lost(&acks).await?;
    if lost.is_empty() { Ok(()) } else { Err(format!("{} acks are lost: {}", lost.len(), lost[0])) }
}

/// Returns `false` if only a rescue is left, and rightly so.
async fn follow_advice(site: &mut Site, members: u64) -> Result<bool, String> {
    while let Some(remedy) = next_advice(site).await? {
        site.commands.push(remedy.clone());
        match remedy {
            _ if site.commands.len() > COMMANDS_MAX => return Err("the advice does not end".to_owned()),
            Remedy::AcceptLoss { node } => accept_loss(site, node).await?,
            Remedy::Reset { nodes } => {
                nodes.iter().for_each(|node| site.stop(*node));
                nodes.iter().for_each(|node| site.ground.reinstall(*node));
                nodes.iter().for_each(|node| site.start(*node));
            }
            Remedy::Join { node } => {
                site.retire(node);
                site.ground.reinstall(node);
                site.join(node).await?;
            }
            // The old directory needs a node for its majority that was removed, and is gone.
            Remedy::Start { nodes } if members == 1 && !nodes.contains(&1) => return Ok(false),
            Remedy::Start { .. } | Remedy::Rescue => return Err("the advice ignores running nodes".to_owned()),
        }
    }
    Ok(true)
}

/// Waits for advice that lasts. Returns `None` once the cluster has worked for as long. After an accepted loss the operator
/// expects a reset, and runs it at once.
async fn next_advice(site: &mut Site) -> Result<Option<Remedy>, String> {
    let begun = Instant::now();
    let mut seen = None;
    let mut since = begun;
    let lasting = |site: &mut Site| {
        let advice = site.statuses().into_iter().find_map(|status| Some(status.recovery?.remedy));
        let state = (advice.is_some() || site.works(begun)).then_some(advice);
        if std::mem::replace(&mut seen, state.clone()) != state {
            since = Instant::now();
        }
        let is_expected = matches!(
            (site.commands.last(), &state),
            (Some(Remedy::AcceptLoss { .. }), Some(Some(Remedy::Reset { .. })))
        );
        state.filter(|_| is_expected || since.elapsed() >= READING)
    };
    site.until("writes work, or the status has advice", lasting).await
}

async fn accept_loss(site: &mut Site, node: NodeId) -> Result<(), String> {
    let accept = async |cluster: Cluster| {
        cluster.accept_loss().await?;
        let begin = cluster.clone();
        tokio::spawn(async move { begin.begin_epoch().await });
        Ok::<_, LossRefusal>(())
    };
    site.on(node, accept).await?.map_err(|refusal| format!("the advised command was refused: {refusal}"))
}
