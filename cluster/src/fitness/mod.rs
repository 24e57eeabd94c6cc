//! One verdict on whether this node is fit to lead shards and to serve clients, from its progress (ADR 178). This module
//! finds the symptoms, and [`verdict`] decides.

mod lag;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{NodeId, ShardId};

use self::lag::Lag;
use self::verdict::{Others, PATIENCE, Verdict};
use crate::context::ClusterInner;
use crate::context::reach::{Reports, is_linked};
use crate::leadership::transfer;
use crate::peer::connection::HandshakeRefusal;
use crate::peer::hello::REPLACED;
use crate::peer::report::{Condition, Unfit, UnfitCause};
use crate::survey::is_majority;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The checks that a node has after its start to connect to its peers.
const CHECKS_TO_CONNECT: u32 = 20;
/// A write that takes this long is a symptom. With the verdict's patience, the disk has twice as long.
const SLOW_WRITE: Duration = Duration::from_millis(1_500);
/// Time limit for the transfer of leadership. The balance of leaders does the rest.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Checks {
    verdict: Verdict,
    lags: BTreeMap<ShardId, Lag>,
    has_caught_up: bool,
    /// Counts up to [`CHECKS_TO_CONNECT`].
    since_start: u32,
    /// For how many checks each node that runs was not reached.
    unreached: BTreeMap<NodeId, u32>,
}

pub(crate) async fn run(inner: Arc<ClusterInner>) {
    let mut checks = Checks::default();
    loop {
        let condition = checks.check(&inner);
        let before = std::mem::replace(&mut *inner.peer_reach.condition.lock(), condition.clone());
        let summary = |it: &Condition| (it.unfit.as_ref().map(|unfit| unfit.cause), it.drains);
        if summary(&before) != summary(&condition) {
            on_verdict(&inner, &condition);
        }
        let news = |it: &Condition| (summary(it), it.is_strained, it.is_catching_up);
        if news(&before) != news(&condition) {
            inner.peer_reach.announce();
        }
        inner.jobs.ticks.next(CHECK_INTERVAL).await;
    }
}

fn on_verdict(inner: &Arc<ClusterInner>, Condition { unfit, drains, .. }: &Condition) {
    match unfit {
        Some(Unfit { cause, what }) => {
            tracing::warn!(event = "node_unfit", cause = cause.name(), drains, "this node is unfit: {what}");
        }
        None => tracing::info!(event = "node_fit", "this node is fit again"),
    }
    let has_changed = inner.peer_reach.drains.send_if_modified(|old| std::mem::replace(old, *drains) != *drains);
    if has_changed && *drains {
        let inner = inner.clone();
        tokio::spawn(async move { transfer::transfer_all(&inner, TRANSFER_TIMEOUT).await });
    }
}

impl Checks {
    fn check(&mut self, inner: &ClusterInner) -> Condition {
        let reports = inner.reports();
        let voters = inner.replica(ShardId::META).map(|meta| meta.members().voters).unwrap_or_default();
        let cut_off = self.cut_off(inner, &reports, &voters);
        // A node that a copy has replaced has also lost data, but cannot catch up before it is accepted again.
        let refusal = cut_off.as_ref().and_then(|_| refusal(inner));
        let found = [
            (UnfitCause::OtherHistory, other_history(inner)),
            (UnfitCause::LostData, lost_data(inner).filter(|_| refusal.is_none())),
            (UnfitCause::Disk, hanging_disk(inner)),
            (UnfitCause::CutOff, refusal.or(cut_off)),
            (UnfitCause::Behind, self.behind(inner, &reports)),
        ];
        let symptoms = found.into_iter().filter_map(|(cause, what)| Some(Unfit { cause, what: what? }));
        self.verdict.check(symptoms.collect(), others(inner, &reports, &voters));
        let replicas = inner.replicas();
        let led = replicas.iter().filter(|replica| replica.leader() == Some(inner.node));
        Condition {
            unfit: self.verdict.unfit.clone(),
            is_strained: self.verdict.is_strained(),
            drains: self.verdict.drains,
            is_catching_up: !self.has_caught_up,
            unreached: self.unreached(inner, &reports),
            applied: replicas.iter().map(|replica| (replica.shard, replica.applied_index())).collect(),
            lags: led.map(|replica| (replica.shard, replica.lags(inner.node))).collect(),
        }
    }

    /// The voters of the metadata shard stand for the cluster: nodes that are gone for long have lost their votes.
    fn cut_off(&mut self, inner: &ClusterInner, reports: &Reports, voters: &BTreeSet<NodeId>) -> Option<String> {
        let linked = |node| is_linked(reports, inner.node, node);
        let has_majority = is_majority(voters, linked);
        self.since_start = if has_majority { CHECKS_TO_CONNECT } else { CHECKS_TO_CONNECT.min(self.since_start + 1) };
        let running: Vec<NodeId> =
            voters.iter().copied().filter(|node| !linked(*node) && may_run(inner, reports, voters, *node)).collect();
        let could_have_majority = is_majority(voters, |node| linked(node) || running.contains(&node));
        (!has_majority && could_have_majority && self.since_start == CHECKS_TO_CONNECT)
            .then(|| format!("it has no two-way connection with {}", named(running)))
    }

    fn behind(&mut self, inner: &ClusterInner, reports: &Reports) -> Option<String> {
        let mut committed: BTreeMap<ShardId, u64> = BTreeMap::new();
        let is_apart = |unfit: &Unfit| unfit.cause == UnfitCause::OtherHistory;
        let conditions = reports.values().map(|report| &report.condition);
        for (shard, applied) in
            conditions.filter(|it| !it.unfit.as_ref().is_some_and(is_apart)).flat_map(|it| &it.applied)
        {
            committed.entry(*shard).and_modify(|known| *known = (*applied).max(*known)).or_insert(*applied);
        }
        // A replica that is still being filled serves no client.
        let mut replicas = inner.replicas();
        replicas.retain(|replica| inner.event_streams.reads_locally(replica.shard));
        let knows_others = reports.len() > 1 || inner.member_table().members.len() == 1;
        self.lags.retain(|shard, _| knows_others && replicas.iter().any(|replica| replica.shard == *shard));
        let mut late = Vec::new();
        for replica in &replicas {
            let applied = replica.applied_index();
            let committed = committed.get(&replica.shard).copied().unwrap_or(0);
            if self.lags.entry(replica.shard).or_default().check(applied, committed) {
                late.push((committed.saturating_sub(applied), replica.shard));
            }
        }
        self.has_caught_up |= knows_others && self.lags.values().all(|lag| lag.has_caught_up);
        let (entries, shard) = late.into_iter().max()?;
        Some(format!("it has not applied the last {entries} committed entries of shard {shard}"))
    }

    fn unreached(&mut self, inner: &ClusterInner, reports: &Reports) -> BTreeSet<NodeId> {
        let runs = |node: &NodeId| reports.values().any(|report| report.reaches.contains(node));
        let table = inner.member_table();
        let unreached = table.ids().filter(|node| !inner.connected(*node)).filter(runs);
        let checks = |node| self.unreached.get(&node).map_or(1, |checks| PATIENCE.min(checks + 1));
        self.unreached = unreached.map(|node| (node, checks(node))).collect();
        self.unreached.iter().filter(|(_, checks)| **checks == PATIENCE).map(|(node, _)| *node).collect()
    }
}

fn other_history(inner: &ClusterInner) -> Option<String> {
    let mut older = inner.peers.identity.apart();
    older.retain(|_, is_younger| *is_younger);
    if !older.is_empty() {
        let older = named(older.into_keys());
        return Some(format!(
            "it has initialized the cluster a second time, and the original cluster's data is on {older}"
        ));
    }
    let shard = inner.peers.identity.first_kept_apart()?;
    Some(format!("it has committed entries of shard {shard} that other replicas lack, and keeps them"))
}

fn refusal(inner: &ClusterInner) -> Option<String> {
    let why = |refusal| match refusal {
        HandshakeRefusal::Replaced => Some(format!("its peers refuse it, because {REPLACED}")),
        HandshakeRefusal::Second(_) => {
            Some("its peers refuse it while another instance of this node is running".to_owned())
        }
        HandshakeRefusal::OtherHistory => Some("it refuses its peers, whose data has a different history".to_owned()),
        HandshakeRefusal::NotAMember(_) | HandshakeRefusal::Other(_) => None,
    };
    inner.peers.all().iter().filter(|peer| !peer.connected()).find_map(|peer| why(peer.hello().refused?))
}

fn lost_data(inner: &ClusterInner) -> Option<String> {
    let what = "its data directory is new or was rolled back, and it does not vote until it has caught up from leaders \
                that were elected without it";
    inner.peers.identity.has_lost_data().then(|| what.to_owned())
}

fn hanging_disk(inner: &ClusterInner) -> Option<String> {
    let writing = inner.disk_pace.writing_for();
    let last = inner.disk_pace.last();
    (writing >= SLOW_WRITE || last >= 2 * SLOW_WRITE)
        .then(|| format!("a write to its disk has taken {} s", writing.max(last).as_secs()))
}

/// Returns `false` if the node's process is known to have ended.
fn may_run(inner: &ClusterInner, reports: &Reports, voters: &BTreeSet<NodeId>, node: NodeId) -> bool {
    reports.contains_key(&node)
        || inner.peer_connection(node).is_some_and(|peer| !peer.has_ended() || may_be_rejected(inner, voters))
}

/// Returns whether a firewall may be the reason why this node reaches no majority. A busy process that is killed can reset
/// its connections, too, but then clients lose less by leaving than they would by staying behind a firewall.
fn may_be_rejected(inner: &ClusterInner, voters: &BTreeSet<NodeId>) -> bool {
    let is_rejected = |node: &NodeId| inner.peer_connection(*node).is_some_and(|peer| peer.may_be_rejected());
    !is_majority(voters, |node| inner.connected(node)) && voters.iter().any(is_rejected)
}

fn others(inner: &ClusterInner, reports: &Reports, voters: &BTreeSet<NodeId>) -> Others {
    let are_most = |is_good: fn(&Condition) -> bool| {
        let reports_well = |node| reports.get(&node).is_none_or(|report| is_good(&report.condition));
        is_majority(voters, |node| node != inner.node && may_run(inner, reports, voters, node) && reports_well(node))
    };
    match () {
        () if are_most(|condition| !condition.is_strained) => Others::Fine,
        () if are_most(|condition| condition.unfit.is_none()) => Others::Strained,
        () => Others::NoBetter,
    }
}

fn named(nodes: impl IntoIterator<Item = NodeId>) -> String {
    nodes.into_iter().map(|node| format!("node {node}")).collect::<Vec<_>>().join(", ")
}
