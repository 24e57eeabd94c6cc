//! `campanile node remove`: a node hands over everything before it leaves. Data that only a lost node has is given up
//! only if the operator agrees.

use chat::ids::{NodeId, ShardId};
use cluster::ClusterStatus;
use node_control::client::AdminClient;
use node_control::nodes::LeavingNode;
use node_control::status::shard_name;
use serde_json::json;

use super::args::NodeRemoveArgs;
use crate::shared::cluster_nodes::{ClusterNodes, node_options};
use crate::shared::output::{confirm, eprint, pluralize, print_result};
use crate::shared::progress::{POLL_INTERVAL, Progress, Remaining};
use crate::{Code, CommandFailure, Exit};

/// The operator types this to give up data that no other node has.
const ACCEPTED: &str = "accept loss";
/// Number of unanswered requests after which the outcome of the removal is unknown.
const UNANSWERED_MAX: u32 = 20;

/// Data that is lost if the node never returns.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Loss {
    Nothing,
    Files(u64),
    Unknown,
}

impl Loss {
    fn of(leaving: &LeavingNode) -> Self {
        match (leaving.files.reached, leaving.files.only_there) {
            (true, _) | (false, Some(0)) => Self::Nothing,
            (false, Some(files)) => Self::Files(files),
            (false, None) => Self::Unknown,
        }
    }

    fn sentence(&self) -> Option<String> {
        match self {
            Self::Nothing => None,
            Self::Files(files) => Some(format!("{} on no other node", pluralize(*files, "file is", "files are"))),
            Self::Unknown => Some("it is not known whether it has files that no other node has".to_owned()),
        }
    }
}

/// The operator's consent to the removal, or the question to ask for it.
#[derive(Debug, PartialEq, Eq)]
enum Consent {
    Given,
    Ask {
        question: String,
        answer: String,
    },
    /// Data may be lost, and the operator cannot be asked.
    Missing,
}

fn consent(args: &NodeRemoveArgs, loss: &Loss) -> Consent {
    let node = args.id;
    match (loss, args.accept_loss, args.yes) {
        (Loss::Nothing, _, true) | (_, true, true) => Consent::Given,
        (Loss::Nothing, _, false) | (_, true, false) => {
            let question =
                format!("node {node} will be permanently removed from the cluster; type its number to continue: ");
            Consent::Ask { question, answer: node.to_string() }
        }
        (_, false, true) => Consent::Missing,
        (_, false, false) => {
            let question =
                format!("node {node} will be permanently removed from the cluster; type \"{ACCEPTED}\" to continue: ");
            Consent::Ask { question, answer: ACCEPTED.to_owned() }
        }
    }
}

pub(crate) async fn run(args: NodeRemoveArgs) -> Result<(), CommandFailure> {
    let node = args.id;
    let mut cluster = ClusterNodes::of(&args.node)?;
    cluster.status().await?;
    // The first answer names the node that decides.
    let (admin, status) = cluster.status().await?;
    let Some(member) = status.cluster.peers.iter().find(|peer| peer.node == node) else {
        let message = format!("there is no node {node} in the cluster");
        return Err(CommandFailure::new(Code::Argument, Exit::Refused, message)
            .next("campanile cluster status lists the nodes"));
    };
    let loss = Loss::of(&admin.leaving_node(&node).await?);
    // An operator has already agreed to the removal, so this command only waits.
    if member.state != "leaving" || loss != Loss::Nothing {
        ensure_consent(&args, &loss, &status.cluster)?;
    }
    let accepts_loss = loss != Loss::Nothing;
    let logs_left = match status.closed {
        Some(_) => Some("the cluster is closed, so other nodes may lack its audit logs"),
        None => (!member.connected).then_some("other nodes may lack its last audit records"),
    };
    admin.remove_node(node, accepts_loss).await?;
    Removal { args: &args, accepts_loss, shards: None }.wait(&mut cluster).await?;
    print_result(args.json, &json!({ "node": node, "removed": true }), || removed(node, &loss, logs_left))
}

/// `logs_left` says why the node could not hand over its audit logs.
fn removed(node: NodeId, loss: &Loss, logs_left: Option<&str>) -> String {
    let removed = format!("node {node} is no longer a member of the cluster");
    match (loss, logs_left) {
        (Loss::Nothing, None) => {
            format!("{removed}; its directory can be deleted, once you have saved any packages in data/evidence")
        }
        (Loss::Nothing, Some(why)) => format!("{removed}\nnext: keep its directory data/audit if you can: {why}"),
        _ => format!(
            "{removed}\nnext: if its disk can still be read, keep its directory: it may have files that no other node has \
             (docs/operate/files.md)"
        ),
    }
}

/// Informs the operator about the removal and possible losses, and asks for consent.
fn ensure_consent(args: &NodeRemoveArgs, loss: &Loss, cluster: &ClusterStatus) -> Result<(), CommandFailure> {
    let node = args.id;
    let unreached = cluster.peers.iter().any(|peer| peer.node == node && !peer.connected);
    let mut facts: Vec<String> = loss.sentence().into_iter().chain(stuck_shards(cluster, node)).collect();
    if unreached && !facts.is_empty() {
        facts.push(format!("if node {node} can be started, start it first: then it hands over everything"));
    }
    match consent(args, loss) {
        Consent::Given => Ok(()),
        Consent::Missing => {
            let message = format!("nothing was changed: files may be lost with node {node}");
            let failure = CommandFailure::new(Code::Argument, Exit::Refused, message);
            let next_command = format!("{} --yes --accept-loss removes it anyway", removal_command(args));
            Err(facts.iter().fold(failure, CommandFailure::detail).next(next_command))
        }
        Consent::Ask { question, answer } => {
            facts.iter().for_each(eprint);
            if confirm(&question, &answer) {
                return Ok(());
            }
            let flags = if *loss == Loss::Nothing { "--yes" } else { "--yes --accept-loss" };
            Err(CommandFailure::new(Code::Argument, Exit::Usage, "nothing was changed: the confirmation did not match")
                .next(format!("{flags} confirms without asking")))
        }
    }
}

fn is_member(cluster: &ClusterStatus, node: NodeId) -> bool {
    cluster.peers.iter().any(|peer| peer.node == node)
}

/// Names shards of the node whose voters have no reachable majority, so that the shards cannot move.
fn stuck_shards(cluster: &ClusterStatus, node: NodeId) -> Option<String> {
    let is_reached = |voter: &&NodeId| cluster.peers.iter().any(|peer| peer.node == **voter && peer.connected);
    let has_majority = |voters: &[NodeId]| 2 * voters.iter().filter(is_reached).count() > voters.len();
    let shards = cluster.shards.iter().filter(|shard| shard.voters.contains(&node) && !has_majority(&shard.voters));
    let names: Vec<String> = shards.map(|shard| shard_name(shard.shard)).collect();
    match names.as_slice() {
        [] => None,
        [name] => Some(format!("most voters of {name} are unreachable")),
        names => Some(format!("most voters of {} shards are unreachable", names.len())),
    }
}

/// The same command, for the operator to copy.
fn removal_command(args: &NodeRemoveArgs) -> String {
    format!("campanile node remove {}{}", args.id, node_options(&args.node))
}

/// The removal of a node.
struct Removal<'a> {
    args: &'a NodeRemoveArgs,
    accepts_loss: bool,
    /// Number of shards in which the node voted at the beginning.
    shards: Option<usize>,
}

impl Removal<'_> {
    /// Returns once the node is no longer a member.
    async fn wait(&mut self, cluster: &mut ClusterNodes) -> Result<(), CommandFailure> {
        let node = self.args.id;
        let mut progress = Progress::begin();
        let mut removal_status = RemovalStatus::default();
        // The removed node may be the only one that is reachable from here, until it ends.
        let mut answered_by = node;
        let mut unanswered = 0;
        loop {
            if let Some((admin, status)) = cluster.status_if_reached().await? {
                // A starting node knows no members until it has read their record.
                if status.cluster.node != node && !is_member(&status.cluster, node) {
                    return Ok(());
                }
                answered_by = status.cluster.node;
                unanswered = 0;
                removal_status = self.removal_status(&admin, &status.cluster, &mut progress).await?;
            } else {
                unanswered += 1;
                if answered_by == node && unanswered >= UNANSWERED_MAX {
                    return Err(self.unknown());
                }
            }
            let remaining = (unanswered == 0).then_some(removal_status.remaining);
            if let Err(waited) = progress.show(remaining, &removal_status.text) {
                return Err(self.stalled(&waited, &removal_status.text));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    async fn removal_status(
        &mut self,
        admin: &AdminClient,
        cluster: &ClusterStatus,
        progress: &mut Progress,
    ) -> Result<RemovalStatus, CommandFailure> {
        let node = self.args.id;
        if self.shards.is_none()
            && let Ok(plan) = admin.plan().await
        {
            progress.allow_for(&plan);
        }
        let shards = *self.shards.get_or_insert_with(|| shard_votes(cluster, node));
        let leaving = admin.leaving_node(&node).await.ok();
        if self.accepts_loss && leaving.as_ref().is_some_and(|leaving| !leaving.loss_accepted) {
            // Another node answers now, or the asked one was restarted, so the consent is sent again. The next status
            // shows whether it arrived.
            let _ = admin.remove_node(node, true).await;
        }
        Ok(RemovalStatus::of(node, cluster, leaving.as_ref(), shards))
    }

    fn stalled(&self, waited: &str, text: &str) -> CommandFailure {
        let message = format!("no progress for {waited}; node {} continues to leave", self.args.id);
        CommandFailure::new(Code::Node, Exit::Unreachable, message)
            .detail(text)
            .detail("its audit logs are handed over last; other nodes log audit_copy_failed if they cannot store them")
            .next(format!("{} continues to wait", removal_command(self.args)))
    }

    fn unknown(&self) -> CommandFailure {
        let message = format!("node {} no longer answers, and no other node can be asked from here", self.args.id);
        CommandFailure::new(Code::AdminUnreachable, Exit::Unknown, message)
            .next("ask another node whether it is still a member: campanile cluster status")
    }
}

/// Progress of a removal.
#[derive(Debug, Default, PartialEq, Eq)]
struct RemovalStatus {
    remaining: Remaining,
    text: String,
}

impl RemovalStatus {
    /// `shards` is the number of shards in which the node voted at the beginning.
    fn of(node: NodeId, cluster: &ClusterStatus, leaving: Option<&LeavingNode>, shards: usize) -> Self {
        let votes = shard_votes(cluster, node);
        let left = leaving.map_or(0, |leaving| leaving.files.left);
        let mut text = format!("{} of {shards} shards moved", shards.saturating_sub(votes));
        if let Some(total) = leaving.map(|leaving| leaving.files.total).filter(|total| *total > 0) {
            text = format!("{} of {total} files copied, {text}", total.saturating_sub(left));
        }
        if let Some(reason) = waits_for(node, cluster, leaving) {
            text = format!("{text}; {reason}");
        }
        Self { remaining: Remaining { nodes: 1, shards: votes, files: left, lag: 0 }, text }
    }
}

/// The reason why the node has not left yet.
fn waits_for(node: NodeId, cluster: &ClusterStatus, leaving: Option<&LeavingNode>) -> Option<String> {
    let Some(LeavingNode { files, loss_accepted }) = leaving else { return stuck_shards(cluster, node) };
    let count_files = |files| pluralize(files, "file is", "files are");
    match files.only_there {
        Some(only) if files.reached && only > 0 => Some(format!("{} on node {node} alone", count_files(only))),
        _ if files.reached && !files.known => Some("nodes compare their files".to_owned()),
        Some(only) if !files.reached && only > 0 && !loss_accepted => {
            Some(format!("node {node} is unreachable, and {} there alone", count_files(only)))
        }
        None if !files.reached && !loss_accepted => {
            Some(format!("node {node} is unreachable, and may have files that no other node has"))
        }
        _ => stuck_shards(cluster, node),
    }
}

/// Number of shards in which the node votes, without the metadata shard.
fn shard_votes(cluster: &ClusterStatus, node: NodeId) -> usize {
    cluster.shards.iter().filter(|shard| shard.shard != ShardId::META && shard.voters.contains(&node)).count()
}

#[cfg(test)]
#[path = "removal_tests.rs"]
mod tests;
