//! Checks after the last delivery: compares each node's history of the groups with what was sent and acked, and the
//! replicas with each other. Deliveries to members were checked as they arrived.

use std::sync::{Arc, OnceLock};

use campanile_client::{Client, Range};
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::WireEvent;
use futures_util::StreamExt;
use futures_util::future::join_all;

use super::{MeasuredLoad, RunPlan};
use crate::check::replicas;
use crate::progress::Progress;
use crate::protocol::campanile::Campanile;
use crate::summary::Checks;
use crate::target::ClusterAccess;
use crate::{interrupt, reach};

/// Groups read at once.
const READS_AT_ONCE: usize = 16;
/// Number of groups whose histories are read, spread evenly. For the others, only deliveries are checked.
const GROUPS_READ: usize = 200;

/// A check that cannot run is added to `measured.checks.not_run`.
pub(super) async fn check(
    target: &ClusterAccess,
    protocol: &Arc<Campanile>,
    users: &[String],
    plan: &RunPlan,
    measured: &mut MeasuredLoad,
    progress: Progress,
) {
    let groups = plan.shape.groups.len();
    let step = groups.div_ceil(GROUPS_READ).max(1);
    let numbers: Vec<usize> = (0..groups).step_by(step).collect();
    if numbers.len() < groups {
        let note = format!("the histories of {} of {groups} groups were read back, spread evenly", numbers.len());
        measured.checks.notes.push(note);
    }
    let expected = expected(plan, measured);
    let histories = read_all(target, protocol, users, plan, &numbers, &mut measured.checks.not_run).await;
    let mut equal = true;
    for (number, nodes) in numbers.iter().zip(&histories) {
        let name = protocol.conversation(*number as u32);
        equal &= judge(name, &expected[*number], nodes, &mut measured.checks);
    }
    let has_all = measured.checks.not_run.is_empty();
    measured.checks.histories_equal = (!numbers.is_empty() && (has_all || !equal)).then_some(equal);
    if !has_all && measured.outcome.broken.lost > 0 {
        // The members would get them once their node is back.
        let missing = std::mem::take(&mut measured.outcome.broken.lost);
        measured.checks.not_run.push(format!("waiting for {missing} deliveries: they may be late, and not lost"));
    }
    if target.admins.len() > 1 {
        replicas::compare(target, &mut measured.checks, progress).await;
    }
}

/// Expected contents of a group's history.
struct Expected {
    /// The events of the group's creation, and those that the run has not caused.
    base: u64,
    /// Number of messages acked, and sent.
    acked: u64,
    sent: u64,
}

fn expected(plan: &RunPlan, measured: &MeasuredLoad) -> Vec<Expected> {
    let mut unanswered = vec![0u64; measured.outcome.lanes.len()];
    for number in &measured.outcome.unanswered {
        unanswered[number.lane as usize] += 1;
    }
    let mut lane = 0;
    // Silent users are members of the first group.
    let mut silent = plan.silent as usize;
    let group = |group: &crate::workload::GroupShape| {
        let lanes = lane..lane + group.senders.len();
        lane = lanes.end;
        let sent: u64 = measured.outcome.lanes[lanes.clone()].iter().map(|sent| u64::from(*sent)).sum();
        let unanswered: u64 = unanswered[lanes].iter().sum();
        let invited = group.members.len().saturating_sub(1) + std::mem::take(&mut silent);
        // One event for the creation with the first page of members, and one for each further page.
        let base = if group.private { 0 } else { invited.div_ceil(limits::INVITE_USERS).max(1) as u64 };
        Expected { base, acked: sent - unanswered, sent }
    };
    let mut expected: Vec<Expected> = plan.shape.groups.iter().map(group).collect();
    let is_later = |(group, seq): &&(u32, u64)| *seq > expected[*group as usize].base;
    for (group, _) in measured.outcome.passed.iter().filter(is_later).collect::<Vec<_>>() {
        expected[*group as usize].base += 1;
    }
    expected
}

/// A group's head and newest events, as read from one node.
struct GroupHistory {
    node: String,
    head: u64,
    events: Vec<WireEvent>,
}

impl GroupHistory {
    /// The events in the range that was also read from the other node.
    fn shared_with(&self, other: &Self) -> impl Iterator<Item = &WireEvent> {
        let range = other.events.first().map_or(u64::MAX, |event| event.seq)..=other.head;
        self.events.iter().filter(move |event| range.contains(&event.seq))
    }
}

/// Compares the nodes' histories with each other and with what was sent. Returns whether the nodes agree.
fn judge(name: &str, expected: &Expected, nodes: &[GroupHistory], checks: &mut Checks) -> bool {
    let Some(first) = nodes.first() else { return true };
    let messages = nodes.iter().map(|node| node.head.saturating_sub(expected.base));
    if let Some(lost) = expected.acked.checked_sub(messages.clone().min().unwrap_or(0)).filter(|lost| *lost > 0) {
        checks.lost += lost;
        checks.notes.push(format!("{lost} acked messages are not in the history of {name}"));
    }
    if let Some(more) = messages.max().unwrap_or(0).checked_sub(expected.sent).filter(|more| *more > 0) {
        checks.duplicated += more;
        checks.notes.push(format!("the history of {name} has {more} more messages than were sent"));
    }
    let mut equal = true;
    for other in &nodes[1..] {
        // Sends without an answer may have been applied between the two reads.
        let heads_differ = other.head != first.head && expected.acked == expected.sent;
        if heads_differ || first.shared_with(other).ne(other.shared_with(first)) {
            equal = false;
            checks.notes.push(format!("the history of {name} differs between {} and {}", first.node, other.node));
        }
    }
    let holes = first.events.windows(2).filter(|pair| pair[1].seq != pair[0].seq + 1).count() as u64;
    if holes > 0 {
        checks.gaps += holes;
        checks.notes.push(format!("the history of {name} has gaps"));
    }
    equal
}

/// Reads the history of each group from each node. A node that fails is not asked again, and is added to `not_run`.
async fn read_all(
    target: &ClusterAccess,
    protocol: &Campanile,
    users: &[String],
    plan: &RunPlan,
    numbers: &[usize],
    not_run: &mut Vec<String>,
) -> Vec<Vec<GroupHistory>> {
    let failures = &vec![OnceLock::<String>::new(); target.urls.len()];
    let read_one = |number: usize, node: usize| async move {
        let reader = UserId::new(users[plan.shape.groups[number].members[0] as usize].as_str())?;
        let (client, _events) = Client::connect(target.client_of_node(&reader, "bench-verify", node)?).await?;
        let conversation: ConversationId = protocol.conversation(number as u32).parse()?;
        anyhow::Ok(read(&client, conversation, &target.urls[node], plan.read_back).await?)
    };
    // A group is read from all nodes in a row, because sends without an answer may still be applied.
    let reading = numbers.iter().map(|number| async move {
        let mut histories = Vec::new();
        for (node, failure) in failures.iter().enumerate() {
            let has_ended = || failure.get().is_some() || interrupt::is_urgent();
            let read = interrupt::unless(has_ended, Box::pin(read_one(*number, node))).await;
            match read.and_then(|read| read.map_err(|error| error.to_string())) {
                Ok(history) => histories.push(history),
                Err(why) => drop(failure.set(why)),
            }
        }
        histories
    });
    let watches = failures.iter().enumerate().map(|(node, failure)| async move {
        drop(failure.set(reach::lost(target, node).await.to_string()));
    });
    let watching = async {
        join_all(watches).await;
        std::future::pending::<Vec<Vec<GroupHistory>>>().await
    };
    let histories = tokio::select! {
        histories = futures_util::stream::iter(reading).buffered(READS_AT_ONCE).collect::<Vec<_>>() => histories,
        never = watching => never,
    };
    let failed = target.urls.iter().zip(failures).filter_map(|(url, failure)| Some((url, failure.get()?)));
    not_run.extend(failed.map(|(url, why)| format!("reading the histories from {url}: {why}")));
    histories
}

/// Reads the newest events of a conversation. One without messages may not exist, and has an empty history.
async fn read(
    client: &Client,
    conversation: ConversationId,
    node: &str,
    events_at_most: usize,
) -> Result<GroupHistory, campanile_client::RequestError> {
    let mut history = GroupHistory { node: node.to_owned(), head: 0, events: Vec::new() };
    let mut before = u64::MAX;
    // The first page is always read, because it has the head.
    while history.events.len() < events_at_most.max(1) {
        let page = match client.history(conversation.clone(), Range::Before(before)).await {
            Ok(page) => page,
            Err(campanile_client::RequestError::Rejected { error, .. }) if error.name == "not_a_member" => break,
            Err(error) => return Err(error),
        };
        if before == u64::MAX {
            // The head may grow while the page is read.
            history.head = page.events.last().map_or(page.head, |event| event.seq);
        }
        before = page.events.first().map_or(0, |event| event.seq);
        history.events.splice(0..0, page.events);
        if !page.more || before <= 1 {
            break;
        }
    }
    Ok(history)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(acked: u64, sent: u64, nodes: &[&[u64]]) -> (bool, u64, u64, u64) {
        let event = |seq: &u64| {
            let event = serde_json::json!({"conversation": "p:a:b", "seq": seq, "time_ms": 1, "event": "other"});
            serde_json::from_value(event).unwrap()
        };
        let history = |seqs: &&[u64]| GroupHistory {
            node: String::new(),
            head: seqs.last().copied().unwrap_or(0),
            events: seqs.iter().map(event).collect(),
        };
        let mut checks = Checks::default();
        let nodes: Vec<_> = nodes.iter().map(history).collect();
        let equal = judge("", &Expected { base: 0, acked, sent }, &nodes, &mut checks);
        (equal, checks.lost, checks.duplicated, checks.gaps)
    }

    #[test]
    fn histories_may_differ_only_by_unanswered_sends() {
        assert_eq!(judged(2, 4, &[&[1, 2], &[2, 3], &[3, 4]]), (true, 0, 0, 0));
        assert_eq!(judged(3, 4, &[&[2, 3], &[1, 2]]), (true, 1, 0, 0));
        assert_eq!(judged(2, 2, &[&[1, 2], &[2, 3]]), (false, 0, 1, 0));
        assert_eq!(judged(3, 4, &[&[1, 3], &[1, 2, 3]]), (false, 0, 0, 1));
    }
}
