//! Describes messages, files and audit logs that a backup refers to but does not contain.

use std::collections::BTreeMap;

use chat::ids::ShardId;
use cluster::LostEvents;
use serde_json::json;
use storage::backup::BackupGap;
use uuid::Uuid;

use crate::backup::Gaps;
use crate::shared::output::eprint;
use crate::{Code, CommandFailure, Exit};

/// Maximum number of conversations, and of files, in the output.
const LISTED_CONVERSATIONS: usize = 20;

/// Events that are lost, by shard.
pub(super) type LostByShard = BTreeMap<ShardId, Vec<LostEvents>>;

/// The missing messages, by conversation.
pub(super) fn lost_events(gaps: &Gaps) -> LostByShard {
    let of_shard = |gaps: &[BackupGap]| {
        let mut runs: BTreeMap<_, Vec<[u64; 2]>> = BTreeMap::new();
        // Gaps are in the order of the log, which is also the order of each conversation.
        for gap in gaps {
            let seqs = runs.entry((gap.app.clone(), gap.conversation.clone())).or_default();
            match seqs.last_mut() {
                Some([_, last]) if *last + 1 == gap.seq => *last = gap.seq,
                _ => seqs.push([gap.seq, gap.seq]),
            }
        }
        runs.into_iter().map(|((app, conversation), seqs)| LostEvents { app, conversation, seqs }).collect()
    };
    gaps.iter().map(|(shard, gaps)| (*shard, of_shard(gaps))).collect()
}

fn each(lost: &LostByShard) -> impl Iterator<Item = (ShardId, &LostEvents)> {
    lost.iter().flat_map(|(shard, all)| all.iter().map(|events| (*shard, events)))
}

pub(super) fn message_count(count: u64) -> String {
    if count == 1 { "1 message".to_owned() } else { format!("{count} messages") }
}

pub(super) fn missing_messages(gaps: &Gaps) -> usize {
    gaps.values().map(Vec::len).sum()
}

pub(super) fn as_json(gaps: &Gaps) -> serde_json::Value {
    events_json(&lost_events(gaps))
}

pub(crate) fn events_json(lost: &LostByShard) -> serde_json::Value {
    let one = |(shard, LostEvents { app, conversation, seqs }): (ShardId, &LostEvents)| {
        let conversation = conversation.to_string();
        json!({ "shard": shard.0, "app": app, "conversation": conversation, "seqs": seqs })
    };
    each(lost).map(one).collect()
}

/// Describes the missing messages. Returns `None` if there are none.
pub(super) fn failure(gaps: &Gaps) -> Option<CommandFailure> {
    let message = format!("the backup lacks {} of the messages that it refers to", missing_messages(gaps));
    let next = "it can be restored, with an event without text in place of each message. campanile backup create makes a complete backup";
    (!gaps.is_empty()).then(|| with_details(gaps, message).next(next))
}

/// Describes the missing messages of a new backup.
pub(super) fn failure_of_new(gaps: &Gaps) -> Option<CommandFailure> {
    let message = format!("the backup was created, but no node has the texts of {} messages", missing_messages(gaps));
    let next = "it can be restored, with an event without text in place of each message. Keep older backups: they may have the texts";
    (!gaps.is_empty()).then(|| with_details(gaps, message).next(next))
}

/// Describes missing files. Returns `None` if there are none.
pub(super) fn of_files(files: &BTreeMap<Uuid, String>) -> Option<CommandFailure> {
    let message = format!("the backup lacks {} message files, of which no node had an intact copy", files.len());
    let failure = CommandFailure::new(Code::BackupLacks, Exit::Failed, message);
    (!files.is_empty()).then(|| file_lines(files).into_iter().fold(failure, CommandFailure::detail))
}

pub(super) fn of_logs(reason: Option<&str>) -> Option<CommandFailure> {
    let failure =
        CommandFailure::new(Code::BackupLacks, Exit::Failed, "the backup lacks the audit logs").detail(reason?);
    Some(failure.next(
        "it can be restored without them. Repair the logs (campanile audit verify), or back up from another node",
    ))
}

/// Only a warning, because the rest of the backup can be restored.
pub(super) fn warn_of_damaged_logs(faults: &[String]) {
    for fault in faults {
        eprint(format_args!(
            "warning: the backup found a damaged audit log that it could not repair: {fault}\n\
             next: take the file from an earlier backup (docs/operate/verify-audit-logs.md), and repeat this command"
        ));
    }
}

/// Lists what a restore would lack.
pub(super) fn lost_lines(gaps: &Gaps, files: &BTreeMap<Uuid, String>) -> Vec<String> {
    event_lines(&lost_events(gaps)).chain(file_lines(files).into_iter().map(|line| format!("no {line}"))).collect()
}

pub(crate) fn event_lines(lost: &LostByShard) -> impl Iterator<Item = String> + use<> {
    seq_lines(lost).into_iter().map(|line| format!("no text: {line}"))
}

pub(super) fn file_lines(files: &BTreeMap<Uuid, String>) -> Vec<String> {
    let more = files.len().checked_sub(LISTED_CONVERSATIONS).filter(|more| *more > 0);
    let lines =
        files.iter().take(LISTED_CONVERSATIONS).map(|(file, message)| format!("file {}: {message}", file.simple()));
    lines.chain(more.map(|more| format!("file in {more} more cases; --json lists all"))).collect()
}

fn with_details(gaps: &Gaps, message: String) -> CommandFailure {
    seq_lines(&lost_events(gaps))
        .into_iter()
        .fold(CommandFailure::new(Code::BackupLacks, Exit::Failed, message), CommandFailure::detail)
}

fn seq_lines(lost: &LostByShard) -> Vec<String> {
    let mut lines = Vec::new();
    for (shard, LostEvents { app, conversation, seqs }) in each(lost).take(LISTED_CONVERSATIONS) {
        let seqs: Vec<String> = seqs.iter().map(|[first, last]| range_text(*first, *last)).collect();
        lines.push(format!("shard {shard}, app {app}, {conversation}: seq {}", seqs.join(", ")));
    }
    let more = each(lost).skip(LISTED_CONVERSATIONS).count();
    lines.extend((more > 0).then(|| format!("and in {more} more conversations; --json lists all")));
    lines
}

fn range_text(first: u64, last: u64) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, ConversationId, UserId};
    use storage::LogPosition;
    use storage::backup::Near;

    use super::*;

    #[test]
    fn what_is_missing_is_named_by_conversation() {
        let user = |name| UserId::new(name).unwrap();
        let gap = |peer, seq| BackupGap {
            app: AppId::new("main").unwrap(),
            conversation: ConversationId::private(user("alice"), user(peer)),
            seq,
            is_edit: false,
            log_index: seq,
            position: 0,
            near: Near { position: LogPosition { term: 1, node: 1, index: 1 }, time_ms: 1 },
        };
        let gaps = Gaps::from([(ShardId(3), vec![gap("bob", 4), gap("carol", 1), gap("bob", 5), gap("bob", 9)])]);
        let report = failure(&gaps).unwrap();
        assert_eq!(report.message, "the backup lacks 4 of the messages that it refers to");
        let details = ["shard 3, app main, p:alice:bob: seq 4-5, 9", "shard 3, app main, p:alice:carol: seq 1"];
        assert_eq!(report.details, details);
        assert_eq!(as_json(&gaps)[0]["seqs"], json!([[4, 5], [9, 9]]));
        assert!(failure(&Gaps::new()).is_none());
    }
}
