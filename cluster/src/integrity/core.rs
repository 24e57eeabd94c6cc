//! Decisions about damaged data: the order of repairs, and which record or state of a peer may replace a damaged one.

use std::collections::BTreeSet;
use std::ops::Bound;

use chat::limits::REPAIR_DAMAGES;
use storage::{Damage, LogPosition, LogRecord};

/// The damage of one replica and its repairs.
#[derive(Debug, Default)]
pub(super) struct DamageRegistry {
    /// Damage that is not yet repaired, in the order of repair: what a later kind needs comes first.
    pending: BTreeSet<Damage>,
    pub(super) found: u64,
    /// The segments that were lost, and how many of their records were found after each one's first.
    pub(super) lost_files: BTreeSet<String>,
    pub(super) same_file: u64,
    pub(super) repaired: u64,
    /// Records that were removed because they were no longer needed.
    pub(super) dropped: u64,
    /// The last damage found, and its location.
    pub(super) last: Option<String>,
    /// The reason for the last failed attempt, until one succeeds.
    pub(super) last_failure: Option<String>,
    /// No other node can help with it.
    pub(super) is_hopeless: bool,
    /// The damage of the last failed attempt.
    failed: Option<Damage>,
}

impl DamageRegistry {
    /// Returns whether the damage is new. Damage beyond the limit is found again by the next read.
    pub(super) fn report(&mut self, damage: Damage, what: String) -> bool {
        let is_beyond = matches!(damage, Damage::Log { .. }) && self.pending.len() >= REPAIR_DAMAGES;
        if is_beyond || !self.pending.insert(damage) {
            return false;
        }
        self.found += 1;
        self.last = Some(what);
        true
    }

    /// Returns the damage to repair next. After a failure, the log and each other damage take turns, because each repair
    /// may need the other.
    pub(super) fn next(&self) -> Option<Damage> {
        let later = |failed| match failed {
            Damage::Log { .. } => Damage::Log { index: u64::MAX },
            other => other,
        };
        let turn = self
            .failed
            .and_then(|failed| self.pending.range((Bound::Excluded(later(failed)), Bound::Unbounded)).next());
        turn.or(self.pending.first()).copied()
    }

    pub(super) fn has(&self, damage: Damage) -> bool {
        self.pending.contains(&damage)
    }

    /// True if a command may need damaged data whose repair has failed.
    pub(super) fn may_stall(&self) -> bool {
        self.last_failure.is_some() && self.pending.last().is_some_and(|last| !matches!(last, Damage::Log { .. }))
    }

    pub(super) fn pending(&self) -> usize {
        self.pending.len()
    }

    /// Returns whether the damage was pending.
    pub(super) fn repaired(&mut self, damage: Damage) -> bool {
        let was_pending = self.pending.remove(&damage);
        if was_pending {
            self.repaired += 1;
            self.last_failure = None;
        }
        was_pending
    }

    /// The damaged log records up to `through`.
    pub(super) fn records(&self, through: u64) -> BTreeSet<u64> {
        let index = |damage: &Damage| if let Damage::Log { index } = damage { Some(*index) } else { None };
        self.pending.iter().filter_map(index).filter(|index| *index <= through).collect()
    }

    /// The record is no longer needed. Returns whether it was pending.
    pub(super) fn dropped(&mut self, damage: Damage) -> bool {
        let was_pending = self.pending.remove(&damage);
        if was_pending {
            self.dropped += 1;
            self.last_failure = None;
        }
        was_pending
    }

    /// Returns whether the reason is new.
    pub(super) fn failed(&mut self, damage: Damage, why: &str, is_hopeless: bool) -> bool {
        self.failed = Some(damage);
        self.is_hopeless = is_hopeless;
        let is_news = self.last_failure.as_deref() != Some(why);
        self.last_failure = Some(why.to_owned());
        is_news
    }
}

/// Facts about a damaged log record of this node.
#[derive(Debug, Clone, Default)]
pub(super) struct KnownRecord {
    pub(super) index: u64,
    /// The positions of its neighbours, as far as they are known.
    pub(super) before: Option<LogPosition>,
    pub(super) after: Option<LogPosition>,
    /// Its own position, if other stored data contains it.
    pub(super) exact: Option<LogPosition>,
    /// The record follows all records with a known position.
    pub(super) ends_log: bool,
}

/// Another member's record at that index.
#[derive(Debug, Clone)]
pub(super) struct HeldRecord {
    pub(super) record: Option<LogRecord>,
    /// The position of the record before it.
    pub(super) before: Option<LogPosition>,
    /// The last entry that the member knows to be committed.
    pub(super) committed: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum RepairVerdict {
    /// This record replaces the damaged one.
    Take(LogRecord),
    /// The record never counted and is not needed. The log ends before it.
    Drop,
    /// More members have to respond.
    Wait,
    /// No decision is possible.
    Refuse(String),
}

/// Decides which record belongs at `known.index`, from the records of the members that responded.
///
/// A committed entry is the same on all members that have it, so one of them is enough. Above the last known committed
/// entry, all other members must respond, voters or not. If this node's record ever counted towards a majority, one of
/// them has it, and none has one of a later term. If it did not, any record that follows the one before is valid, as if
/// the leader had sent it. At the end of the log there may also be none.
pub(super) fn decide(known: &KnownRecord, answers: &[HeldRecord], members: usize) -> RepairVerdict {
    let committed = answers.iter().filter(|held| held.committed >= known.index && held.record.is_some());
    let committed: Vec<&HeldRecord> = committed.collect();
    if let Some(first) = committed.first() {
        if committed.iter().any(|held| position(held) != position(first)) {
            return RepairVerdict::Refuse(format!("members have different committed entries at {}", known.index));
        }
        return check(known, first);
    }
    if let Some(exact) = known.exact {
        let same = answers.iter().find(|held| position(held) == Some(exact));
        return same.map_or(RepairVerdict::Wait, |held| check(known, held));
    }
    if answers.len() + 1 < members || members < 2 {
        return RepairVerdict::Wait;
    }
    let newest = answers.iter().filter(|held| held.record.is_some()).max_by_key(|held| position(held));
    match newest {
        Some(held) => check(known, held),
        None if known.ends_log => RepairVerdict::Drop,
        None => RepairVerdict::Refuse(format!("no other member has a record at {}", known.index)),
    }
}

fn position(held: &HeldRecord) -> Option<LogPosition> {
    held.record.as_ref().map(|record| record.position)
}

/// Checks that the record fits in the place of the damaged one.
fn check(known: &KnownRecord, held: &HeldRecord) -> RepairVerdict {
    let Some(record) = &held.record else { return RepairVerdict::Wait };
    let found = record.position;
    let refuse =
        |what: &str| RepairVerdict::Refuse(format!("the record of term {} at {} {what}", found.term, found.index));
    if found.index != known.index {
        return refuse("has a different index from the damaged one");
    }
    if known.exact.is_some_and(|exact| exact != found) {
        return refuse("is not the one that was applied");
    }
    if known.before.zip(held.before).is_some_and(|(ours, theirs)| ours != theirs) {
        return refuse("has a different predecessor from the damaged one");
    }
    if known.before.is_some_and(|before| before.term > found.term) {
        return refuse("is older than the one before it");
    }
    if known.after.is_some_and(|after| after.term < found.term) {
        return refuse("is newer than the one after it");
    }
    RepairVerdict::Take(record.clone())
}

/// Returns whether a state may replace this node's, judged by the digests of the other replicas after the same entry.
/// More than half of all members must have it, or every member that responded.
pub(crate) fn is_trusted(offered: [u8; 32], others: &[[u8; 32]], members: usize) -> bool {
    let same = others.iter().filter(|digest| **digest == offered).count();
    same * 2 > members || (same > 0 && same == others.len())
}

#[cfg(test)]
#[path = "core_tests.rs"]
mod tests;
