//! Checks that only a running node can answer: peers, replicas, backups and the feature level.

use cluster::PeerStatus;
use node_control::damage::KnownDamage;
use node_control::fitness::{FaultKind, NodeFault};
use node_control::status::{NodeStatus, Readiness};

use super::backups;
use super::finding::Finding;
use crate::cluster::restored::reminders;
use crate::shared::recovery;
use crate::shared::when::span;
use crate::top::answers::NodeAnswers;

const NODE: &str = "node";
const PEERS: &str = "other nodes";
const LINKS: &str = "links";
const WRITES: &str = "writes";
const DATA: &str = "stored data";
const JOBS: &str = "background jobs";
const LEVEL: &str = "feature level";

/// `config` is the configuration's path for suggested commands.
pub(crate) fn judge(answers: &NodeAnswers, config: &str, now_ms: u64) -> Vec<Finding> {
    let status = &answers.status;
    let mut findings = readiness(&answers.readiness, status, config);
    findings.extend(fitness(status, config));
    findings.extend(waiting_shards(status, config));
    findings.push(writes(status, config));
    findings.extend(peers(status, config));
    findings.extend(damage(status, config));
    findings.extend(jobs(status));
    findings.push(backups::judge(&answers.page, status.uptime_ms, config, now_ms));
    findings.push(level(status, config));
    let reminders = reminders(status.restore, &format!(" --config {config}"));
    findings.extend(reminders.into_iter().map(|(found, next)| Finding::warning("restore", found, next)));
    findings
}

fn readiness(readiness: &Readiness, status: &NodeStatus, config: &str) -> Vec<Finding> {
    let next = |why: &String| {
        let command = if status.closed.as_ref() == Some(why) { "upgrade" } else { "status" };
        format!("campanile cluster {command} --config {config}")
    };
    let faults = NodeFault::all(&status.cluster);
    // An unfit node has a finding of its own, with a better next step.
    let reasons = readiness.reasons.iter().filter(|why| faults.iter().all(|fault| fault.advice() != **why));
    let mut findings: Vec<Finding> =
        reasons.map(|why| Finding::problem(NODE, "not ready for clients", next(why)).about(why)).collect();
    if readiness.ready {
        let found = format!("ready for clients, up {}, {} connections", span(status.uptime_ms), status.sessions);
        findings.push(Finding::ok(NODE, found));
    }
    findings
}

fn fitness(status: &NodeStatus, config: &str) -> Vec<Finding> {
    let finding = |fault: NodeFault| {
        let is_own = fault.node == status.cluster.node;
        let check = if is_own { NODE } else { PEERS };
        let next = match is_own {
            true => fault.next.replace("--config FILE", &format!("--config {config}")),
            false => format!("on node {}: {}", fault.node, fault.next),
        };
        match fault.kind {
            FaultKind::Unfit(_) => Finding::problem(check, fault.what, next),
            FaultKind::BrokenLink { .. } => Finding::problem(LINKS, fault.what, fault.next),
            FaultKind::SlowLink { .. } => Finding::warning(LINKS, fault.what, fault.next),
            FaultKind::CatchingUp => Finding::warning(check, fault.what, next),
        }
    };
    NodeFault::all(&status.cluster).into_iter().map(finding).collect()
}

fn waiting_shards(status: &NodeStatus, config: &str) -> Option<Finding> {
    let found = recovery::of(&status.cluster)?;
    let next = match recovery::next_step(found) {
        (Some(node), step) if node == status.cluster.node => {
            step.replace("--config FILE", &format!("--config {config}"))
        }
        (Some(node), step) => format!("on node {node}: {step}"),
        (None, step) => step,
    };
    Some(Finding::problem(DATA, recovery::describe(found).join(". "), next))
}

fn writes(status: &NodeStatus, config: &str) -> Finding {
    let next = format!("start the nodes that are down; then run campanile cluster status --config {config}");
    match status.cluster.stopped_writes() {
        Some(why) => Finding::problem(WRITES, why, next),
        None => Finding::ok(WRITES, format!("all {} shards accept writes", status.cluster.shards.len())),
    }
}

fn peers(status: &NodeStatus, config: &str) -> Vec<Finding> {
    let others = || status.cluster.peers.iter().filter(|peer| peer.node != status.cluster.node);
    let away = |peer: &PeerStatus| {
        let next =
            format!("check whether it is running, and its log; then run campanile cluster status --config {config}");
        let finding = Finding::problem(PEERS, format!("node {} is unreachable", peer.node), next);
        match &peer.refused {
            Some(why) => finding.about(why),
            None => finding,
        }
    };
    let mut findings: Vec<Finding> = others().filter(|peer| !peer.connected).map(away).collect();
    if findings.is_empty() {
        findings.push(Finding::ok(
            PEERS,
            match others().count() {
                0 => "none: a failure of this node stops the service".to_owned(),
                count => format!("{count} of {count} are reachable"),
            },
        ));
    }
    findings
}

fn jobs(status: &NodeStatus) -> Vec<Finding> {
    let next = "fix the cause, or restart the node if the job hangs; the node's log has more under job_stuck";
    let stuck = status.jobs.iter().filter_map(|job| {
        Some(Finding::problem(JOBS, format!("{} makes no progress", job.name), next).about(job.trouble.as_ref()?))
    });
    let mut findings: Vec<Finding> = stuck.collect();
    if findings.is_empty() && !status.jobs.is_empty() {
        findings.push(Finding::ok(JOBS, "none is failing or stuck"));
    }
    findings
}

fn damage(status: &NodeStatus, config: &str) -> Vec<Finding> {
    let finding = |damage: KnownDamage| {
        Finding::problem(DATA, damage.what, damage.next.replace("--config FILE", &format!("--config {config}")))
    };
    let mut findings: Vec<Finding> = status.damage().into_iter().map(finding).collect();
    if findings.is_empty() {
        findings.push(Finding::ok(DATA, "no damage is known"));
    }
    findings
}

fn level(status: &NodeStatus, config: &str) -> Finding {
    let level = status.cluster.level;
    let supported = status.cluster.supported;
    let releases: Vec<&str> = status.cluster.peers.iter().filter_map(|peer| peer.release.as_deref()).collect();
    if releases.iter().any(|release| *release != status.version) {
        let next = "install the same release on every node, one after the other";
        return Finding::warning(LEVEL, format!("{level}, and the nodes run different releases"), next);
    }
    if supported > level {
        let next = format!("campanile cluster upgrade --config {config}");
        return Finding::warning(LEVEL, format!("{level}, and every node supports {supported}"), next);
    }
    Finding::ok(LEVEL, format!("{level}, the newest that every node supports"))
}

#[cfg(test)]
mod tests {
    use super::super::finding::Severity;
    use super::*;
    use crate::shared::sample_status::sample_status;

    #[test]
    fn a_node_that_is_away_is_a_problem() {
        let peer = |node, connected| PeerStatus { node, connected, ..PeerStatus::default() };
        let status = |peers| sample_status(serde_json::json!({ "cluster": "c", "peers": peers, "shards": [] }));
        let judge = |others: Vec<PeerStatus>| peers(&status(others), "c")[0].clone();
        assert_eq!(judge(vec![peer(1, true), peer(2, true)]).found, "1 of 1 are reachable");
        assert_eq!(judge(vec![peer(1, true), peer(2, false)]).severity, Severity::Problem);
    }
}
