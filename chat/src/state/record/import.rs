//! What imports remember (ADR 125).

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::ids::{ClientMsgId, UserId};
use crate::import::item_id;
use crate::ledger::Subject;
use crate::state::key::Space;
use crate::{limits, stored};

/// The imported events of a conversation. The conversation is in the key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedHistory {
    /// Oldest first, at most [`limits::IMPORT_RUNS`]. Times can only go back where a run begins.
    pub runs: Vec<ImportedRun>,
    /// The last imported event, and the latest time in its run.
    pub last_seq: u64,
    pub last_ms: u64,
    /// The latest time of all events up to `last_seq`, imported or not.
    pub latest_ms: u64,
    /// Some events before `last_seq` are not imported.
    pub has_others: bool,
    /// An import created the group. Others get no members from an import.
    pub is_created: bool,
    /// The first import of the group is complete.
    pub is_open: bool,
}

/// Consecutive imported events in the order of their times.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedRun {
    pub first: u64,
    pub last: u64,
    /// Retention has removed the run's messages below this seq.
    pub kept_from: u64,
}

impl ImportedHistory {
    pub fn contains(&self, seq: u64) -> bool {
        self.runs.iter().any(|run| (run.first..=run.last).contains(&seq))
    }

    /// Returns true if the conversation has events that no import added.
    pub fn has_others_up_to(&self, head: u64) -> bool {
        self.has_others || head > self.last_seq
    }

    /// The first event from which times may go back within a run: the last run that fits takes all later events.
    /// Retention may have dropped runs since, but not more than there were events before the first run.
    pub fn unordered_from(&self) -> Option<u64> {
        let dropped = self.runs.first()?.first.saturating_sub(1) as usize;
        self.runs.get((limits::IMPORT_RUNS - 1).saturating_sub(dropped)).map(|run| run.first)
    }

    /// Adds the next imported event. Times that go back by less than clocks may differ do not begin a run.
    pub(crate) fn push(&mut self, seq: u64, time_ms: u64) {
        let follows = seq == self.last_seq + 1;
        let is_in_order = follows && time_ms.saturating_add(limits::CLOCK_APART_MS) >= self.last_ms;
        let is_full = self.runs.len() >= limits::IMPORT_RUNS;
        match self.runs.last_mut() {
            Some(run) if is_in_order || is_full => run.last = seq,
            _ => self.runs.push(ImportedRun { first: seq, last: seq, kept_from: seq }),
        }
        self.has_others |= !follows;
        self.last_seq = seq;
        self.last_ms = if is_in_order { self.last_ms.max(time_ms) } else { time_ms };
        self.latest_ms = self.latest_ms.max(time_ms);
    }
}

/// An item that an import has seen. Its conversation and its id are in the key. It outlives its message, so that no
/// later run brings that back.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedId {
    /// The seq of a message, or the first event of a member who joins later. 0 for other items.
    pub seq: u64,
    /// The message was sent here.
    pub is_sent: bool,
    /// Recognises the author of a message that can be edited.
    pub editor: Option<u32>,
}

impl ImportedId {
    /// Short enough to be equal for many users, so that it does not identify one.
    pub(crate) fn editor_of(message: ClientMsgId, author: &UserId) -> u32 {
        item_id(message.0, &[author.as_str().as_bytes()]).0.as_fields().0 >> 12
    }

    /// The body of an edit only opens for the author of its message.
    pub fn may_be_edited_by(&self, message: ClientMsgId, user: &UserId) -> bool {
        self.editor == Some(Self::editor_of(message, user))
    }
}

/// A user of whom an import added something to a conversation. Both are in the key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedAuthor {
    /// The number of messages and edits, for the certificate of an erasure.
    pub messages: u64,
}

/// The account of a person of the source. A hash of the person's id there is in the key.
///
/// Under ids that are derived from it, the node also keeps notes on the person, which are sealed in the same way.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedPerson {
    pub subject: Subject,
    /// The id of the account, sealed with the subject's key. Unreadable once the person is erased.
    pub user: Bytes,
}

stored! {
    ImportedHistory in ImportedHistory: OPERATION {
        runs: G1, last_seq: G1, last_ms: G1, latest_ms: G1, has_others: G1, is_created: G1, is_open: G1,
    } => MESSAGE_INDEX;
    ImportedId in ImportedId: IMPORT { seq: G1, is_sent: G1, editor: G1 } => MESSAGE_INDEX;
    ImportedAuthor in ImportedAuthor: MEMBERSHIP { messages: G2 } => MESSAGE_TRACES;
    ImportedPerson in ImportedPerson: IMPORT { subject: G2, user: G3 } => USER_INDEX.erased(Unreadable);
}
