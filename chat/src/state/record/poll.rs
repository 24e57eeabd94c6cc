//! Records of polls. Their questions and options are in the log, sealed like every message.

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, ConversationId, UserId};
use crate::poll::{PollRules, PollTally};
use crate::state::key::Space;
use crate::stored;

/// A poll that was not recalled. The conversation and the seq are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredPoll {
    pub author: UserId,
    pub rules: PollRules,
    pub ends_ms: Option<u64>,
    /// The time when its message expires.
    pub expires_ms: Option<u64>,
    pub tally: PollTally,
    /// The seq of the event that closed it.
    pub closed_seq: Option<u64>,
}

impl StoredPoll {
    /// Returns true if its time is over. The event that closes it comes a little later.
    pub(crate) fn has_ended(&self, now_ms: u64) -> bool {
        self.ends_ms.is_some_and(|ends_ms| ends_ms <= now_ms)
    }

    /// Returns true if it takes no more votes.
    pub fn is_closed(&self, now_ms: u64) -> bool {
        self.closed_seq.is_some() || self.has_ended(now_ms)
    }
}

/// A user's vote. The poll and the user are in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ballot {
    /// In ascending order, at least one.
    pub choices: Vec<u8>,
    pub time_ms: u64,
}

/// A poll that ends at `at_ms`. With the time 0: a poll that was removed, and whose votes are still to be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PollDue {
    pub at_ms: u64,
    pub app: AppId,
    pub conversation: ConversationId,
    pub seq: u64,
}

stored! {
    StoredPoll in Poll: MESSAGE {
        author: G3, rules: G1, ends_ms: G1, expires_ms: G1, tally: G2, closed_seq: G1,
    } => ANNOTATIONS;
    Ballot in Ballot: VOTE { choices: G4, time_ms: G2 } => VOTES;
    PollDue in PollDue: MESSAGE { at_ms: G1, app: G1, conversation: G3, seq: G1 } => MESSAGE_TRACES;
}
