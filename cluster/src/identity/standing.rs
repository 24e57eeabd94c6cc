//! The state machine that says how far the cluster may rely on this node in each shard (ADR 177). Pure.
//! `docs/internals/recovery.md` has its table.

use std::collections::{BTreeMap, BTreeSet};

use chat::ids::{NodeId, ShardId};
use serde::{Deserialize, Serialize};

/// The order of the variants is the format of a survey.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Standing {
    /// The replica has all that it has ever acknowledged.
    Intact,
    /// It has forgotten votes and entries. Its list of voters may be outdated, too.
    Lost,
    /// It takes entries from `leader` and votes for it, and for no other node. `target` is known once a majority has
    /// confirmed that leader.
    Following { leader: NodeId, target: Option<CommitPoint> },
    /// It has committed entries that other replicas lack. Nothing may replace them.
    Apart,
}

/// The last entry that a leader had committed in its term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitPoint {
    pub(crate) term: u64,
    pub(crate) index: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StandingEvent {
    /// A peer remembers a later state of this node's directory.
    LossRevealed,
    /// Another log contradicts an applied entry.
    ConflictFound,
    LeaderConfirmed {
        leader: NodeId,
        target: CommitPoint,
    },
    /// The replica has applied its target, or the node has no part in the shard.
    CaughtUp,
    /// Every majority includes an intact voter, so the longest log has all committed entries. It is on `head`.
    HeadFound {
        head: NodeId,
    },
    /// An operator has decided to continue with the log of `head`.
    LossAccepted {
        head: NodeId,
    },
}

impl Standing {
    fn after(self, event: StandingEvent, own: NodeId) -> Self {
        use StandingEvent as Event;
        match (self, event) {
            (_, Event::ConflictFound) => Self::Apart,
            (Self::Intact | Self::Lost | Self::Following { .. }, Event::LossRevealed) => Self::Lost,
            (Self::Intact, _) => Self::Intact,
            (_, Event::LossAccepted { head }) | (Self::Lost | Self::Following { .. }, Event::HeadFound { head }) => {
                if head == own {
                    Self::Intact
                } else {
                    Self::Following { leader: head, target: None }
                }
            }
            (Self::Apart, _) => Self::Apart,
            (_, Event::LeaderConfirmed { leader, target }) => Self::Following { leader, target: Some(target) },
            (_, Event::CaughtUp) => Self::Intact,
        }
    }

    /// Returns whether the replica votes for `node`, and acknowledges its entries and heartbeats.
    pub(crate) fn supports(self, node: NodeId) -> bool {
        match self {
            Self::Intact => true,
            Self::Following { leader, .. } => leader == node,
            Self::Lost | Self::Apart => false,
        }
    }

    /// Returns whether the replica needs to know the state of the others before it can go on.
    pub(crate) fn is_undecided(self) -> bool {
        matches!(self, Self::Lost | Self::Following { target: None, .. } | Self::Apart)
    }
}

/// The standings of all shards. Only the loss and the shards that are apart are stored, so a restart repeats a catch-up.
#[derive(Debug)]
pub(crate) struct Standings {
    own: NodeId,
    has_lost_data: bool,
    /// The other shards are lost after a loss, and intact otherwise.
    shards: BTreeMap<ShardId, Standing>,
}

impl Standings {
    pub(super) fn new(own: NodeId, has_lost_data: bool, apart: BTreeSet<ShardId>) -> Self {
        Self { own, has_lost_data, shards: apart.into_iter().map(|shard| (shard, Standing::Apart)).collect() }
    }

    pub(super) fn of(&self, shard: ShardId) -> Standing {
        self.shards.get(&shard).copied().unwrap_or(if self.has_lost_data { Standing::Lost } else { Standing::Intact })
    }

    /// Returns whether the standing has changed.
    pub(super) fn apply(&mut self, shard: ShardId, event: StandingEvent) -> bool {
        let before = self.of(shard);
        let after = before.after(event, self.own);
        self.shards.insert(shard, after);
        after != before
    }

    pub(super) fn reveal_loss(&mut self) {
        self.has_lost_data = true;
        self.shards.values_mut().for_each(|it| *it = it.after(StandingEvent::LossRevealed, self.own));
    }

    /// Ends a loss once the shards up to `last` are intact. Returns whether it has ended now.
    pub(super) fn end_loss(&mut self, last: ShardId) -> bool {
        let has_ended = self.has_lost_data && (0..=last.0).all(|shard| self.of(ShardId(shard)) == Standing::Intact);
        self.has_lost_data &= !has_ended;
        has_ended
    }

    pub(super) fn has_lost_data(&self) -> bool {
        self.has_lost_data
    }

    pub(super) fn apart(&self) -> impl Iterator<Item = ShardId> {
        self.shards.iter().filter(|(_, standing)| **standing == Standing::Apart).map(|(shard, _)| *shard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rows of the table in the manual, without their first cell.
    #[test]
    fn transitions_match_the_documented_table() {
        let target = CommitPoint { term: 1, index: 1 };
        let states =
            [Standing::Intact, Standing::Lost, Standing::Following { leader: 3, target: None }, Standing::Apart];
        let events = [
            StandingEvent::LossRevealed,
            StandingEvent::ConflictFound,
            StandingEvent::LeaderConfirmed { leader: 2, target },
            StandingEvent::CaughtUp,
            StandingEvent::HeadFound { head: 2 },
            StandingEvent::HeadFound { head: 1 },
            StandingEvent::LossAccepted { head: 2 },
            StandingEvent::LossAccepted { head: 1 },
        ];
        let name = |standing: Standing| format!("{standing:?}").split(' ').next().unwrap().to_lowercase();
        let actual = events.map(|event| states.map(|state| name(state.after(event, 1))).join(" | "));
        let page = include_str!("../../../docs/internals/recovery.md");
        let rows = page.lines().skip_while(|line| !line.starts_with("| event |")).skip(2).take(events.len());
        let documented: Vec<&str> = rows.map(|row| row.split_once(" | ").unwrap().1.trim_end_matches(" |")).collect();
        assert_eq!(documented, actual);
    }

    #[test]
    fn a_loss_ends_only_when_every_shard_is_intact() {
        let mut standings = Standings::new(1, true, BTreeSet::from([ShardId(1)]));
        for shard in [0, 1] {
            standings.apply(ShardId(shard), StandingEvent::CaughtUp);
        }
        assert!(!standings.end_loss(ShardId(1)));
        standings.apply(ShardId(1), StandingEvent::LossAccepted { head: 1 });
        assert!(standings.end_loss(ShardId(1)) && !standings.has_lost_data());
        standings.reveal_loss();
        assert_eq!(standings.of(ShardId(0)), Standing::Lost);
    }
}
