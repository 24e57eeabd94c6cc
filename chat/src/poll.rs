//! Polls in the log. A poll is a message, and its votes are no events: ADR 115.

use serde::{Deserialize, Serialize};

use crate::ids::{AppId, ConversationId, UserId};

pub use protocol::poll::{Poll, PollRules};

/// Commands about the poll at `seq`. The order of variants is the format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PollCommand {
    /// Replaces the actor's vote. Without choices the vote is taken back.
    Vote {
        seq: u64,
        choices: Vec<u8>,
    },
    Close {
        seq: u64,
    },
    /// Ends a poll whose time is over, or deletes votes of a poll that was removed. Only the shard's leader proposes
    /// this.
    Due {
        seq: u64,
        at_ms: u64,
    },
}

/// The counted votes of a poll.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PollTally {
    /// One for each option.
    pub counts: Vec<u64>,
    pub voters: u64,
    /// The number of votes and changes so far.
    pub version: u64,
}

impl PollTally {
    pub(crate) fn new(options: u8) -> Self {
        Self { counts: vec![0; usize::from(options)], voters: 0, version: 0 }
    }

    /// Replaces the choices of one voter.
    pub(crate) fn change(&mut self, old: &[u8], new: &[u8]) {
        for (option, count) in (0..=u8::MAX).zip(&mut self.counts) {
            *count = (*count + u64::from(new.contains(&option))).saturating_sub(u64::from(old.contains(&option)));
        }
        self.voters = (self.voters + u64::from(!new.is_empty())).saturating_sub(u64::from(!old.is_empty()));
        self.version += 1;
    }

    /// Returns true for the versions that all members of a large group receive: the first 16, and then 8 until the
    /// version has doubled. So members lag by less than an eighth, and 100,000 votes cost each of them 116 frames.
    pub(crate) fn is_milestone(&self) -> bool {
        self.version.trailing_zeros() + 3 >= self.version.checked_ilog2().unwrap_or(0)
    }
}

/// A vote that was counted, for sessions. Only the voter's own ones learn `user` and `choices`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountedVote {
    pub app: AppId,
    pub conversation: ConversationId,
    /// The seq of the poll.
    pub seq: u64,
    pub user: UserId,
    pub choices: Vec<u8>,
    pub tally: PollTally,
    /// All members receive the counts.
    pub to_all: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_of_a_large_group_get_few_counts_and_lag_little() {
        let mut sent = Vec::new();
        for version in 1..=100_000 {
            if (PollTally { version, ..PollTally::new(2) }).is_milestone() {
                sent.push(version);
            }
            assert!((version - sent.last().unwrap()) * 8 < version, "at {version}");
        }
        assert_eq!((sent.len(), sent[15]), (116, 16));
    }
}
