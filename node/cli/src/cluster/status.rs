//! `campanile cluster status`: the cluster as one node sees it, or as all nodes of a cluster directory do, side by
//! side.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::ids::{NodeId, ShardId};
use chat::limits::CLOCK_APART_MS;
use cluster::{ClusterStatus, DiskSpace, Integrity, OtherClock, Recovery, ShardDigest, ShardStatus};
use futures_util::future::join_all;
use node_control::client::{AdminClient, AdminError};
use node_control::deferred::DeferredWait;
use node_control::files::{ClusterFiles, FileCounts};
use node_control::fitness::{FaultKind, NodeFault};
use node_control::status::{NodeStatus, StorageStatus, shard_name};
use serde::Serialize;
use tokio::sync::watch;

use super::args::StatusArgs;
use crate::CommandFailure;
use crate::backup::commands::report::WITHOUT_MAJORITY;
use crate::deferred::{wait_lines, waiting_work};
use crate::shared::admin::{admin_failure, more_telling, targets};
use crate::shared::cluster_nodes::{ClusterNodes, node_options};
use crate::shared::copies::{self, files_missing};
use crate::shared::node_settings::{self, SAME_SETTINGS, SettingDifferences};
use crate::shared::output::{bytes, pluralize, print_result, table};
use crate::shared::recovery;
use crate::shared::when::span;

/// Time that the other nodes have once one has answered. That one knows what is wrong with them.
const STRAGGLER_TIMEOUT: Duration = Duration::from_secs(3);

/// The answer of one node.
#[derive(Debug, Serialize)]
struct NodeAnswer {
    /// The URL that was asked.
    admin: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<NodeStatus>,
    /// Files of the whole cluster. Only one node is asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster_files: Option<ClusterFiles>,
    /// Overdue deferred work of the whole cluster, from the same node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    deferred_waiting: BTreeMap<DeferredWait, u64>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    differing_settings: SettingDifferences,
    #[serde(skip_serializing_if = "Option::is_none")]
    digests: Option<Vec<ShardDigest>>,
    /// The reason if there is no status.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
}

pub(crate) async fn run(args: StatusArgs) -> Result<(), CommandFailure> {
    let targets = targets(&args.node)?;
    if args.wait {
        let next_hint = format!("campanile cluster status{} shows details", node_options(&args.node));
        copies::wait(&mut ClusterNodes::new(targets.clone()), &next_hint).await?;
    }
    let has_answer = watch::Sender::new(false);
    let asked = targets.iter().map(|(admin, client)| ask(admin.clone(), client, args.digests, &has_answer));
    let (mut answers, errors): (Vec<NodeAnswer>, Vec<_>) = join_all(asked).await.into_iter().unzip();
    let last_error = errors.into_iter().fold(None, more_telling);
    if let Some(index) = best_informed(&answers) {
        let client = &targets[index].1;
        let known: Vec<_> =
            answers[index..].iter().chain(&answers[..index]).filter_map(|it| it.status.as_ref()).collect();
        let (files, settings) =
            tokio::join!(async { client.cluster_files().await }, node_settings::differences(client, &known));
        let answer = &mut answers[index];
        answer.cluster_files = files.ok();
        answer.differing_settings = settings;
        // Without a majority, or on an unfit node, the request would only delay the status.
        if answer.status.as_ref().is_some_and(|status| is_fit(status) && status.cluster.stopped_writes().is_none()) {
            answer.deferred_waiting = waiting_work(client).await;
        }
    }
    if let (true, Some(error)) = (answers.iter().all(|answer| answer.status.is_none()), last_error) {
        return Err(admin_failure(&error));
    }
    print_result(args.json, &answers, || format!("{}\n{}", report(&answers), next(&args, &answers)))
}

fn is_fit(status: &NodeStatus) -> bool {
    status.cluster.own().is_none_or(|own| own.unfit.is_none())
}

/// The answer whose view of the cluster is shown: the first of a fit node, or else the first.
fn best_informed(answers: &[NodeAnswer]) -> Option<usize> {
    let fit = answers.iter().position(|answer| answer.status.as_ref().is_some_and(is_fit));
    fit.or_else(|| answers.iter().position(|answer| answer.status.is_some()))
}

/// A node that has another history may be the only one that knows of it.
fn recovery_of(answers: &[NodeAnswer]) -> Option<&Recovery> {
    let (before, from_best) = answers.split_at(best_informed(answers)?);
    from_best.iter().chain(before).find_map(|answer| recovery::of(&answer.status.as_ref()?.cluster))
}

async fn ask(
    admin: String,
    client: &AdminClient,
    with_digests: bool,
    has_answer: &watch::Sender<bool>,
) -> (NodeAnswer, Option<AdminError>) {
    let address = admin.trim_start_matches("https://").to_owned();
    let is_late = async {
        let _ = has_answer.subscribe().wait_for(|has_answer| *has_answer).await;
        tokio::time::sleep(STRAGGLER_TIMEOUT).await;
    };
    let mut answer = NodeAnswer {
        admin,
        status: None,
        cluster_files: None,
        deferred_waiting: BTreeMap::new(),
        differing_settings: BTreeMap::new(),
        digests: None,
        error: None,
    };
    let result = async {
        answer.status = Some(tokio::select! {
            status = client.status() => status?,
            () = is_late => return Err(AdminError::Timeout { address, within: STRAGGLER_TIMEOUT }),
        });
        has_answer.send_replace(true);
        if with_digests {
            answer.digests = Some(client.digests().await?);
        }
        Ok(())
    }
    .await;
    let error: Option<AdminError> = result.err();
    answer.error = error.as_ref().map(ToString::to_string);
    (answer, error)
}

fn report(answers: &[NodeAnswer]) -> String {
    let mut parts = Vec::new();
    let answered: Vec<(&NodeAnswer, &NodeStatus)> =
        answers.iter().filter_map(|answer| Some((answer, answer.status.as_ref()?))).collect();
    if let Some(first) = best_informed(answers).and_then(|index| answers[index].status.as_ref()) {
        let cluster = &first.cluster;
        parts.push(format!(
            "cluster {}, as node {} sees it (campanile {}), feature level {}{}{}",
            cluster.cluster,
            cluster.node,
            first.version,
            cluster.level,
            shard_copies(cluster),
            upgrade(cluster)
        ));
        parts.extend(first.closed.iter().map(|why| format!("CLOSED: {why}")));
        parts.extend(cluster.stopped_writes().map(|why| format!("NO WRITES: {why}")));
        parts.extend(match recovery_of(answers) {
            Some(found) => Some(format!("WAITING: {}", recovery::describe(found).join("\nWAITING: "))),
            None => cluster.lacks_majority().then(|| format!("next: {WITHOUT_MAJORITY}")),
        });
        let reminders = super::restored::reminders(first.restore, " --config FILE");
        parts.extend(reminders.into_iter().map(|(found, next)| format!("RESTORED: {found}\nnext: {next}")));
        parts.push(nodes(answers, first));
        parts.extend(settings(answers));
        parts.extend(fault_lines(answers));
        parts.push(shards(&answered, first));
        parts.extend(clocks(&answered));
        parts.extend(answers.iter().flat_map(|answer| wait_lines(&answer.deferred_waiting, "")));
        parts.extend(damage(&answered));
        parts.extend(compactions(&answered));
        parts.extend(files(&answered));
    }
    if answered.iter().any(|(answer, _)| answer.digests.is_some()) {
        parts.push(digests(&answered));
    }
    parts.join("\n\n")
}

/// The number of copies of each shard, if the node knows it.
fn shard_copies(cluster: &ClusterStatus) -> String {
    let present = cluster.present_copies();
    match usize::from(cluster.copies) {
        0 => String::new(),
        wanted if wanted == present => format!(", {present} copies of each shard"),
        wanted => format!(", {} of each shard ({wanted} with more nodes)", pluralize(present as u64, "copy", "copies")),
    }
}

/// Features that all nodes support, but that are not enabled.
fn upgrade(cluster: &ClusterStatus) -> String {
    if cluster.supported <= cluster.level {
        return String::new();
    }
    format!("\nupgrade available, to feature level {}: run campanile cluster upgrade", cluster.supported)
}

fn nodes(answers: &[NodeAnswer], seen_by: &NodeStatus) -> String {
    let mut rows = vec![
        ["node", "peers at", "zone", "state", "reachable", "sessions", "on disk", "up"].map(str::to_owned).to_vec(),
    ];
    for peer in &seen_by.cluster.peers {
        let own_status =
            answers.iter().filter_map(|a| a.status.as_ref()).find(|status| status.cluster.node == peer.node);
        let disk_space = own_status.map_or(DiskSpace::Ample, |status| status.storage.room);
        let reachable = match (peer.connected, disk_space, peer.leaving) {
            (true, DiskSpace::Ample | DiskSpace::Low, _) if peer.unfit.is_some() => "yes, unfit",
            (true, DiskSpace::Full, _) => "yes, disk full",
            (true, DiskSpace::Tight, _) => "yes, disk nearly full",
            (true, _, true) => "yes, drained",
            (true, DiskSpace::Low, false) => "yes, disk low",
            (true, DiskSpace::Ample, false) => "yes",
            (false, ..) => "no",
        };
        let zone = if peer.zone.is_empty() { "-" } else { &peer.zone };
        let mut row: Vec<String> = vec![peer.node.to_string(), peer.address.clone()];
        row.extend([zone, &peer.state, reachable].map(str::to_owned));
        row.extend(own_status.map_or_else(Vec::new, |status| {
            vec![status.sessions.to_string(), on_disk(&status.storage), uptime(status.uptime_ms)]
        }));
        rows.push(row);
    }
    let silent = answers.iter().filter(|answer| answer.status.is_none());
    let silent =
        silent.map(|answer| format!("\nno status from {}: {}", answer.admin, answer.error.as_deref().unwrap_or("")));
    let refused = seen_by.cluster.peers.iter().filter_map(|peer| {
        let why = peer.refused.as_ref().filter(|_| !peer.connected)?;
        Some(format!("\nconnection to node {} refused: {why}", peer.node))
    });
    table(&rows) + &refused.collect::<String>() + &silent.collect::<String>()
}

/// The faults that any of the nodes knows of, the most severe first. A node that was asked speaks for itself.
fn faults(answers: &[NodeAnswer]) -> Vec<NodeFault> {
    let views = || answers.iter().filter_map(|answer| Some(&answer.status.as_ref()?.cluster));
    let mut faults = BTreeMap::new();
    for view in views() {
        let is_told = |fault: &NodeFault| fault.node == view.node || views().all(|other| other.node != fault.node);
        for fault in NodeFault::all(view).into_iter().filter(is_told) {
            faults.entry((fault.kind, fault.node)).or_insert(fault);
        }
    }
    faults.into_values().collect()
}

fn fault_lines(answers: &[NodeAnswer]) -> Option<String> {
    let line = |fault: NodeFault| match fault.kind {
        FaultKind::Unfit(_) => format!("UNFIT: {}", fault.what),
        FaultKind::BrokenLink { .. } | FaultKind::SlowLink { .. } => format!("LINK: {}", fault.what),
        FaultKind::CatchingUp => fault.what,
    };
    let lines: Vec<String> = faults(answers).into_iter().map(line).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn settings(answers: &[NodeAnswer]) -> Option<String> {
    let lines = answers.iter().flat_map(|answer| node_settings::describe(&answer.differing_settings));
    let lines: String = lines.map(|line| format!("SETTINGS: {line}\n")).collect();
    (!lines.is_empty()).then(|| format!("{lines}next: {SAME_SETTINGS}"))
}

/// Shards as one node sees them, and the lag of each replica.
fn shards(answered: &[(&NodeAnswer, &NodeStatus)], seen_by: &NodeStatus) -> String {
    let shards = &seen_by.cluster.shards;
    let asked: BTreeMap<NodeId, &NodeStatus> =
        answered.iter().map(|(_, status)| (status.cluster.node, *status)).collect();
    let reported = shards.iter().flat_map(|shard| &shard.lag).map(|lag| lag.node);
    let nodes: BTreeSet<NodeId> = reported.chain(asked.keys().copied()).collect();
    let mut head = ["shard", "leader", "term", "applied"].map(str::to_owned).to_vec();
    head.extend(nodes.iter().map(|node| format!("lag on {node}")));
    let mut rows = vec![head];
    for shard in shards {
        let applied_on = |node: &NodeId| applied(asked.get(node)?, shard.shard);
        let furthest = asked.keys().filter_map(applied_on).max().unwrap_or(0).max(shard.last);
        let leader = shard.leader.map_or_else(|| "none".to_owned(), |node| node.to_string());
        let mut row = vec![shard.shard.to_string(), leader, shard.term.to_string(), furthest.to_string()];
        row.extend(nodes.iter().map(|node| lag_cell(shard, *node, applied_on(node).map(|at| furthest - at))));
        rows.push(row);
    }
    table(&rows)
}

/// The leader knows the lag. Without its report, there is only the one that was `compared` among the asked nodes.
fn lag_cell(shard: &ShardStatus, node: NodeId, compared: Option<u64>) -> String {
    let entries = match shard.lag.iter().find(|lag| lag.node == node) {
        Some(lag) => lag.entries,
        None if shard.lag.is_empty() => compared,
        None => return "-".to_owned(),
    };
    entries.map_or_else(|| "?".to_owned(), |entries| entries.to_string())
}

/// Wrong clocks, as their own nodes report them. For nodes that were not asked, other nodes report.
fn clocks(answered: &[(&NodeAnswer, &NodeStatus)]) -> Option<String> {
    let mut lines = Vec::new();
    let asked: BTreeSet<NodeId> = answered.iter().map(|(_, status)| status.cluster.node).collect();
    let mut seen = BTreeSet::new();
    for (_, status) in answered {
        let node = status.cluster.node;
        let clock = &status.cluster.clock;
        lines.extend(clock.complaint().map(|why| format!("CLOCK of node {node}: {why}")));
        let is_apart =
            |other: &&OtherClock| other.ahead_ms.unsigned_abs() > CLOCK_APART_MS && !asked.contains(&other.node);
        for other in clock.others.iter().filter(is_apart).filter(|other| seen.insert(other.node)) {
            let direction = if other.ahead_ms < 0 { "behind" } else { "ahead of" };
            let difference = span(other.ahead_ms.unsigned_abs());
            lines.push(format!("CLOCK of node {}: {difference} {direction} that of node {node}", other.node));
        }
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// Damage, its repair, and scrubs. Returns `None` if there are none.
fn damage(answered: &[(&NodeAnswer, &NodeStatus)]) -> Option<String> {
    let mut lines = Vec::new();
    for (_, status) in answered {
        let node = status.cluster.node;
        for shard in &status.cluster.shards {
            let Integrity { found, repaired, dropped, pending, quarantined, last, stuck, .. } = &shard.integrity;
            let name = shard_name(shard.shard);
            lines.extend(shard.integrity.copy_failure.iter().map(|why| format!("COPY on node {node}, {name}: {why}")));
            if *found == 0 {
                continue;
            }
            let state = match (quarantined, pending) {
                (true, _) => ", its state is quarantined and being rebuilt".to_owned(),
                (false, 0) => String::new(),
                (false, pending) if shard.integrity.stalled => {
                    format!(", it applies no entries until {pending} are repaired")
                }
                (false, pending) if shard.integrity.hopeless => format!(", {pending} that no node can repair"),
                (false, pending) => format!(", {pending} being repaired"),
            };
            let removed = match dropped {
                0 => String::new(),
                dropped => format!(", {dropped} removed that no node needed"),
            };
            let last = last.as_ref().map_or_else(String::new, |last| format!("; last: {last}"));
            let stuck = stuck.as_ref().map_or_else(String::new, |why| format!("; not repaired yet: {why}"));
            lines.push(format!(
                "DAMAGE on node {node}, {name}: {found} found, {repaired} repaired{removed}{state}{last}{stuck}"
            ));
        }
        lines.extend(status.damage_outside_shards().map(|damage| format!("DAMAGE on node {node}: {}", damage.what)));
        let scrub = &status.cluster.scrub;
        if scrub.began_ms > 0 {
            let progress = scrub.at.map_or_else(|| "ended".to_owned(), |shard| format!("at {}", shard_name(shard)));
            let records = scrub.records;
            let bytes = bytes(scrub.bytes);
            let damaged = scrub.damaged;
            let failed = scrub.failed.as_ref().map_or_else(String::new, |why| format!(", early: {why}"));
            lines.push(format!(
                "scrub on node {node}: {progress}{failed}, {records} records ({bytes}), {damaged} damaged"
            ));
        }
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn applied(status: &NodeStatus, shard: ShardId) -> Option<u64> {
    status.cluster.shards.iter().find(|replica| replica.shard == shard && replica.held).map(|replica| replica.applied)
}

/// Digests must be equal at the same applied index. At different ones they cannot be compared.
fn digests(answered: &[(&NodeAnswer, &NodeStatus)]) -> String {
    let mut by_shard: BTreeMap<ShardId, Vec<(NodeId, &ShardDigest)>> = BTreeMap::new();
    for (answer, status) in answered {
        for digest in answer.digests.iter().flatten() {
            by_shard.entry(digest.shard).or_default().push((status.cluster.node, digest));
        }
    }
    let mut rows = vec![["shard", "applied", "records", "digest", "replicas"].map(str::to_owned).to_vec()];
    for (shard, replicas) in by_shard {
        let first = replicas[0].1;
        let verdict = verdict(&replicas);
        let digest = first.digest.get(..16).unwrap_or(&first.digest).to_owned();
        rows.push(vec![shard.to_string(), first.applied.to_string(), first.records.to_string(), digest, verdict]);
    }
    table(&rows)
}

fn verdict(replicas: &[(NodeId, &ShardDigest)]) -> String {
    let indexes: BTreeSet<u64> = replicas.iter().map(|(_, digest)| digest.applied).collect();
    let states: BTreeSet<&str> = replicas.iter().map(|(_, digest)| digest.digest.as_str()).collect();
    match (replicas.len(), indexes.len(), states.len()) {
        (1, ..) => "only one queried".to_owned(),
        (count, 1, 1) => format!("{count} equal"),
        (_, 1, _) => {
            let each = replicas.iter().map(|(node, digest)| format!("{node}: {}", digest.digest));
            format!("DIFFERENT at the same index: {}", each.collect::<Vec<_>>().join(", "))
        }
        _ => "at different indexes; ask again when writes are quiet".to_owned(),
    }
}

/// Files of messages on each node, and whether all of them have their copies in the cluster.
fn files(answered: &[(&NodeAnswer, &NodeStatus)]) -> Option<String> {
    let line = |(_, status): &(&NodeAnswer, &NodeStatus)| {
        let FileCounts { files, bytes: size, .. } = status.files;
        (files > 0).then(|| format!("node {} has {files} files of messages, {}", status.cluster.node, bytes(size)))
    };
    let mut lines: Vec<String> = answered.iter().filter_map(line).collect();
    match answered.iter().find_map(|(answer, _)| answer.cluster_files.as_ref()) {
        Some(all) => match files_missing(all) {
            Some(missing) => lines.push(missing),
            None if all.files > 0 => lines.push(format!("all {} files have their copies", all.files)),
            None => {}
        },
        None => lines.push("it is unknown whether files lack a copy: the queried node did not say".to_owned()),
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn on_disk(storage: &StorageStatus) -> String {
    match storage.compaction_due {
        true => format!("{}, {} % dead", bytes(storage.bytes_on_disk), storage.dead_percent),
        false => bytes(storage.bytes_on_disk),
    }
}

/// Databases that need a compaction, and what their nodes wait for.
fn compactions(answered: &[(&NodeAnswer, &NodeStatus)]) -> Option<String> {
    let overdue = answered.iter().filter(|(_, status)| status.storage.compaction_due);
    let lines: Vec<String> = overdue
        .map(|(_, status)| {
            let node = status.cluster.node;
            let reason = status.storage.compaction_waits.as_deref();
            let next_step = reason.map_or_else(|| "will do so next".to_owned(), |waits| format!("is waiting: {waits}"));
            format!("node {node} needs to compact its database, and {next_step}")
        })
        .collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn uptime(uptime_ms: u64) -> String {
    match uptime_ms / 1_000 {
        s @ 0..120 => format!("{s} s"),
        s @ 120..7_200 => format!("{} min", s / 60),
        s => format!("{} h", s / 3_600),
    }
}

fn next(args: &StatusArgs, answers: &[NodeAnswer]) -> String {
    let nodes = node_options(&args.node);
    match recovery_of(answers).map(recovery::next_step) {
        Some((Some(node), step)) => return format!("\nnext, for node {node}: {step}"),
        Some((None, step)) => return format!("\nnext: {step}"),
        None => {}
    }
    let damage = |status: &NodeStatus| {
        Some((status.cluster.node, status.damage().into_iter().max_by_key(|damage| damage.needs_operator)?))
    };
    if let Some((node, damage)) = answers.iter().filter_map(|answer| answer.status.as_ref()).find_map(damage) {
        return format!("\nnext, for node {node}: {}", damage.next);
    }
    let faults = faults(answers);
    if let Some(fault) = faults.iter().find(|fault| fault.kind != FaultKind::CatchingUp) {
        return format!("\nnext, for node {}: {}", fault.node, fault.next);
    }
    let seen_by = best_informed(answers).and_then(|index| answers[index].status.as_ref());
    if seen_by.is_some_and(|status| status.closed.is_some()) {
        return format!("\nnext: campanile cluster upgrade{nodes}");
    }
    let is_settled = |answer: &NodeAnswer| {
        let peers = answer.status.iter().flat_map(|status| &status.cluster.peers);
        let files = answer.cluster_files.as_ref();
        peers.into_iter().all(|peer| peer.state == "active") && files.and_then(files_missing).is_none()
    };
    if !faults.is_empty() || !answers.iter().all(is_settled) {
        return format!("\nnext: campanile cluster status{nodes} --wait returns once all copies are complete");
    }
    let with_majority = seen_by.map(|status| &status.cluster).filter(|cluster| !cluster.lacks_majority());
    if let Some(away) = with_majority.and_then(|cluster| cluster.peers.iter().find(|peer| !peer.connected)) {
        return format!(
            "\nnext: start node {0}. If its machine is lost, run campanile node remove {0}{nodes}, and add a new node",
            away.node
        );
    }
    match &args.node.dir {
        Some(_) if !args.digests => format!("\nnext: campanile cluster status{nodes} --digests compares the replicas"),
        _ => "\nnext: campanile send --help, campanile tail --help".to_owned(),
    }
}

#[cfg(test)]
#[path = "status_tests.rs"]
mod tests;
