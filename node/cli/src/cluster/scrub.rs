//! `campanile cluster scrub`: checks every stored record of the given nodes now, and repairs damage.

use std::time::{Duration, Instant};

use chat::ids::NodeId;
use cluster::{ScrubProgress, ShardStatus};
use serde::Serialize;

use super::args::ScrubArgs;
use crate::shared::admin::targets;
use crate::shared::output::{print_result, table};
use crate::{Code, CommandFailure, Exit};
use node_control::client::AdminClient;
use node_control::status::NodeStatus;

/// Interval of the progress check.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum time for repairs after all records were checked.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(120);

/// The result of a node's scrub.
#[derive(Debug, Serialize)]
struct NodeScrub {
    node: NodeId,
    scrub: ScrubProgress,
    /// Damaged records since the node started, by whatever means they were found: found, repaired and not yet repaired.
    found: u64,
    repaired: u64,
    pending: u64,
    /// Files of messages that no node has whole.
    missing_files: u64,
    /// The damage that is left, and the reason.
    stuck: Vec<String>,
    #[serde(skip)]
    next: Option<&'static str>,
    /// An audit log is damaged, or the S3 store was not checked.
    #[serde(skip)]
    has_other_damage: bool,
}

pub(crate) async fn run(args: ScrubArgs) -> Result<(), CommandFailure> {
    let targets = targets(&args.node)?;
    for (_, admin) in &targets {
        admin.scrub().await?;
    }
    let mut scrubbed = Vec::new();
    for (_, admin) in &targets {
        let status = if args.no_wait { status(admin).await? } else { wait_until_done(admin).await? };
        scrubbed.push(summarize(&status));
    }
    print_result(args.json, &scrubbed, || report(&scrubbed))?;
    if args.no_wait { Ok(()) } else { verdict(&scrubbed) }
}

async fn status(admin: &AdminClient) -> Result<NodeStatus, CommandFailure> {
    admin.status().await.map_err(CommandFailure::from)
}

/// Returns the status once all records are checked and repaired, or repairs take too long.
async fn wait_until_done(admin: &AdminClient) -> Result<NodeStatus, CommandFailure> {
    let mut scrub_ended: Option<Instant> = None;
    loop {
        let status = status(admin).await?;
        if status.cluster.scrub.at.is_none() && !status.files.checking && !status.audit_logs.checking {
            let waited = scrub_ended.get_or_insert_with(Instant::now).elapsed();
            let pending =
                status.cluster.shards.iter().any(|shard| shard.integrity.pending > 0 && !shard.integrity.hopeless);
            if !pending || waited > REPAIR_TIMEOUT {
                return Ok(status);
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn summarize(status: &NodeStatus) -> NodeScrub {
    let shards = &status.cluster.shards;
    let sum = |count: fn(&ShardStatus) -> u64| shards.iter().map(count).sum();
    let damage = status.damage();
    NodeScrub {
        node: status.cluster.node,
        scrub: status.cluster.scrub.clone(),
        found: sum(|shard| shard.integrity.found),
        repaired: sum(|shard| shard.integrity.repaired),
        pending: sum(|shard| shard.integrity.pending),
        missing_files: status.files.missing,
        has_other_damage: status.damage_outside_shards().next().is_some(),
        next: damage.iter().max_by_key(|damage| damage.needs_operator).map(|damage| damage.next),
        stuck: damage.into_iter().map(|damage| damage.what).collect(),
    }
}

fn report(scrubbed: &[NodeScrub]) -> String {
    let head = ["node", "shards", "records", "bytes", "damaged", "repaired", "left"];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for NodeScrub { node, scrub, repaired, pending, .. } in scrubbed {
        let numbers = [u64::from(scrub.shards_done), scrub.records, scrub.bytes, scrub.damaged, *repaired, *pending];
        rows.push([*node].into_iter().chain(numbers).map(|number| number.to_string()).collect());
    }
    let stuck = scrubbed.iter().flat_map(|node| node.stuck.iter().map(move |why| (node.node, why)));
    table(&rows) + &stuck.map(|(node, why)| format!("\nnode {node}, {why}")).collect::<String>()
}

/// Succeeds if every record was checked and no damage is left.
fn verdict(scrubbed: &[NodeScrub]) -> Result<(), CommandFailure> {
    let unfinished = scrubbed.iter().find_map(|node| Some((node.node, node.scrub.failed.as_deref()?)));
    let damaged = scrubbed.iter().filter(|node| node.pending + node.missing_files > 0 || node.has_other_damage);
    let damaged: Vec<String> = damaged.map(|node| node.node.to_string()).collect();
    let message = match unfinished {
        Some((node, why)) => format!("node {node} did not check all records: {why}"),
        None if damaged.is_empty() => return Ok(()),
        None => format!("damaged records remain on node {}", damaged.join(", ")),
    };
    let next = scrubbed.iter().find_map(|node| node.next).unwrap_or("campanile cluster status");
    Err(CommandFailure::new(Code::Damaged, Exit::Failed, message).next(next))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scrubbed(damaged: u64, repaired: u64, pending: u64, failed: Option<&str>) -> NodeScrub {
        let failed = failed.map(str::to_owned);
        let scrub =
            ScrubProgress { shards_done: 5, records: 70, bytes: 9_000, damaged, failed, ..ScrubProgress::default() };
        let stuck = if pending > 0 { vec!["shard 2: no peer answers".to_owned()] } else { Vec::new() };
        NodeScrub {
            node: 2,
            scrub,
            found: damaged,
            repaired,
            pending,
            missing_files: 0,
            stuck,
            next: None,
            has_other_damage: false,
        }
    }

    #[test]
    fn only_a_whole_scrub_without_damage_left_is_a_success() {
        let exit = |scrubbed: NodeScrub| verdict(&[scrubbed]).err().map(|failure| failure.exit);
        assert_eq!(exit(scrubbed(0, 0, 0, None)), None);
        assert_eq!(exit(scrubbed(3, 3, 0, None)), None);
        assert_eq!(exit(scrubbed(3, 2, 1, None)), Some(Exit::Failed));
        assert_eq!(exit(scrubbed(0, 0, 0, Some("storage is closed"))), Some(Exit::Failed));
    }

    #[test]
    fn what_was_found_and_what_is_left_is_shown() {
        let expected = "\
node  shards  records  bytes  damaged  repaired  left
2     5       70       9000   3        2         1
node 2, shard 2: no peer answers";
        assert_eq!(report(&[scrubbed(3, 2, 1, None)]), expected);
    }
}
