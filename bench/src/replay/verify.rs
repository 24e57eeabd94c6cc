//! Checks after the last ack: compares the events that members received, the histories of all nodes, and the acks.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use campanile_client::{Client, Range};
use chat::wire::WireEvent;
use futures_util::{StreamExt, TryStreamExt};

use super::options::ReplayOptions;
use super::report::Violations;
use super::run::ReplayRun;
use super::setup::wait_until;
use crate::check::replicas;
use crate::reach;
use crate::roll::roll;
use crate::target::ClusterAccess;

/// Histories read at once.
const READS_AT_ONCE: usize = 8;
/// Deliveries have ended once nothing arrives for this long.
const DELIVERY_SILENCE: Duration = Duration::from_secs(30);

/// Returns the checks that could not run.
pub(super) async fn check(
    options: &ReplayOptions,
    target: &Arc<ClusterAccess>,
    run: &Arc<ReplayRun>,
    violations: &mut Violations,
) -> Vec<String> {
    let mut not_run = Vec::new();
    // The first node that answers, with its histories.
    let mut first: Option<(&String, Vec<NodeHistory>)> = None;
    for (node, url) in target.urls.iter().enumerate() {
        let histories = match reach::while_there(target, node, read_histories(options, target, run, node)).await {
            Ok(histories) => histories,
            Err(why) => {
                not_run.push(format!("reading the histories from {url}: {why}"));
                continue;
            }
        };
        if let Some((first_url, firsts)) = &first {
            let differing = histories.iter().zip(firsts).filter(|(a, b)| (a.head, a.hash) != (b.head, b.hash));
            for (other, first) in differing {
                let name = &run.plan.groups[other.group as usize].name;
                violations.add(format!(
                    "group {name}: the history of {url} (head {}) differs from that of {first_url} (head {})",
                    other.head, first.head
                ));
            }
            continue;
        }
        histories.iter().for_each(|history| history.report(run, violations));
        check_acks(run, &histories, violations);
        let arriving = async {
            wait_for_deliveries(options, run, &histories).await;
            Ok(())
        };
        match reach::while_there(target, node, arriving).await {
            Ok(()) => check_members(run, &histories, violations),
            Err(why) => not_run.push(format!("comparing the deliveries with the histories: {why}")),
        }
        first = Some((url, histories));
    }
    if first.is_none() {
        not_run.push("comparing the acks and deliveries with the histories: no history was read".to_owned());
        check_members(run, &[], violations);
    }
    if !target.admins.is_empty() {
        match replicas::differ(target, &not_run).await {
            Ok(None) => options.progress.print_line("the replicas' digests are equal on all nodes"),
            Ok(Some(difference)) => {
                violations.add(format!("replicas differ after {} s: {difference}", replicas::EQUAL_WITHIN.as_secs()));
            }
            Err(why) => not_run.push(why),
        }
    }
    not_run
}

/// A group's history, read from one node.
struct NodeHistory {
    group: u32,
    head: u64,
    hash: u64,
    /// The plan's messages in the history, with their seq.
    seqs: Vec<(u32, u64)>,
    /// Events that are not messages of the plan.
    unexpected: u64,
    /// Events whose seq is not the next one.
    holes: u64,
}

impl NodeHistory {
    fn add(&mut self, run: &ReplayRun, event: &WireEvent) {
        self.holes += u64::from(event.seq != self.head + 1);
        self.head = event.seq;
        self.hash = roll(self.hash, event);
        match run.planned(self.group, event) {
            Some(message) => self.seqs.push((message, event.seq)),
            None => self.unexpected += 1,
        }
    }

    fn report(&self, run: &ReplayRun, violations: &mut Violations) {
        let name = &run.plan.groups[self.group as usize].name;
        violations.count(&format!("events of group {name} were never sent"), self.unexpected);
        violations.count(&format!("seqs of group {name} are missing or repeated"), self.holes);
        // A send that ended as unknown may be applied after its sender's next one.
        let unknown: HashSet<u32> = run.failed().iter().map(|failed| failed.message).collect();
        let mut last = HashMap::new();
        let mut disorder = 0;
        for (message, _) in self.seqs.iter().filter(|(message, _)| !unknown.contains(message)) {
            // The plan keeps each sender's order: a lower index after a higher one is out of order or repeated.
            let sender = run.plan.messages[*message as usize].sender;
            disorder += u64::from(last.insert(sender, *message).is_some_and(|before| before >= *message));
        }
        violations.count(&format!("messages of group {name} are out of their sender's order"), disorder);
    }
}

/// Reads the history of every group from one node, in the order of the groups.
async fn read_histories(
    options: &ReplayOptions,
    target: &Arc<ClusterAccess>,
    run: &Arc<ReplayRun>,
    node: usize,
) -> Result<Vec<NodeHistory>, String> {
    let groups = 0..run.plan.groups.len() as u32;
    let total = u64::from(groups.end);
    let read = std::sync::atomic::AtomicU64::new(0);
    let reading = futures_util::stream::iter(groups.map(|group| {
        let read = &read;
        async move {
            let history = read_history(target, run, node, group).await;
            read.fetch_add(1, Ordering::Relaxed);
            history
        }
    }))
    .buffered(READS_AT_ONCE)
    .try_collect();
    options.progress.follow(&format!("history {}", node + 1), total, || read.load(Ordering::Relaxed), reading).await
}

async fn read_history(target: &ClusterAccess, run: &ReplayRun, node: usize, group: u32) -> Result<NodeHistory, String> {
    let name = &run.plan.groups[group as usize].name;
    let unhealthy = |e: &dyn std::fmt::Display| format!("group {name}: {e}");
    let owner = &run.plan.users[run.plan.groups[group as usize].members[0] as usize];
    let options = target.client_of_node(owner, "bench-verify", node).map_err(|e| unhealthy(&e))?;
    let (client, _events) = Client::connect(options).await.map_err(|e| unhealthy(&e))?;
    let place = &run.groups[group as usize];
    let mut history = NodeHistory { group, head: place.base(), hash: 0, seqs: Vec::new(), unexpected: 0, holes: 0 };
    loop {
        let range = Range::After(history.head);
        let page = client.history(place.conversation.clone(), range).await.map_err(|e| unhealthy(&e))?;
        page.events.iter().for_each(|event| history.add(run, event));
        if !page.more {
            return Ok(history);
        }
        if page.events.is_empty() {
            return Err(unhealthy(&"an empty page, although more events follow"));
        }
    }
}

/// Waits until every member has received all events of its groups, or nothing arrives any more.
async fn wait_for_deliveries(options: &ReplayOptions, run: &ReplayRun, histories: &[NodeHistory]) {
    let expected: u64 = histories
        .iter()
        .map(|h| (h.head - run.groups[h.group as usize].base()) * run.views(h.group).len() as u64)
        .sum();
    let received = || run.tallies.deliveries.load(Ordering::Relaxed);
    let arriving = async {
        let mut before = u64::MAX;
        // Each round waits for the end. A round without any delivery is the last one.
        while received() < expected && received() != before {
            before = received();
            wait_until(DELIVERY_SILENCE, || received() >= expected).await;
        }
    };
    options.progress.follow("deliveries", expected, received, arriving).await;
}

/// Checks that every acked message is in the history once, at the seq of its ack.
fn check_acks(run: &ReplayRun, histories: &[NodeHistory], violations: &mut Violations) {
    let mut seq_of = vec![None; run.plan.messages.len()];
    let mut repeated = 0;
    for (message, seq) in histories.iter().flat_map(|history| &history.seqs) {
        repeated += u64::from(seq_of[*message as usize].replace(*seq).is_some());
    }
    violations.count("messages are in their history more than once", repeated);
    let mut lost = 0;
    let mut moved = 0;
    for (message, found) in seq_of.iter().enumerate() {
        match (run.ledger.acked_seq(message as u32), found) {
            (Some(_), None) => lost += 1,
            (Some(acked), Some(found)) => moved += u64::from(acked != *found),
            (None, _) => {}
        }
    }
    violations.count("acked messages are lost", lost);
    violations.count("acked messages have another seq than in their ack", moved);
    let impossible =
        run.failed().iter().filter(|failed| !failed.unknown && seq_of[failed.message as usize].is_some()).count();
    violations.count("messages exist although their send failed", impossible as u64);
}

/// Checks that every member received every message of its groups, once, in the order of the history.
fn check_members(run: &ReplayRun, histories: &[NodeHistory], violations: &mut Violations) {
    let mut short = 0;
    let mut different = 0;
    let mut disorder = 0;
    for history in histories {
        let base = run.groups[history.group as usize].base();
        for view in run.views(history.group) {
            let (seq, hash) = view.position(base);
            short += u64::from(seq < history.head);
            different += u64::from(seq >= history.head && (seq, hash) != (history.head, history.hash));
            disorder += view.disorder();
        }
    }
    violations.count("memberships did not receive everything", short);
    violations.count("memberships received events that differ from the history", different);
    violations.count("deliveries were out of their group's order", disorder);
    violations.count("deliveries were of messages never sent", run.tallies.phantoms.load(Ordering::Relaxed));
    violations.count("conversations required a resync", run.tallies.resyncs.load(Ordering::Relaxed));
    violations.count("members were removed", run.tallies.removals.load(Ordering::Relaxed));
    violations.count("clients were closed permanently", run.tallies.closed.load(Ordering::Relaxed));
}

#[cfg(test)]
mod tests;
