//! Temporary restrictions during an incident (metadata shard): [`crate::containment`].

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::codec::{self, Kind};
use crate::command::Outcome;
use crate::containment::{Contained, Containment, SecurityCommand};
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::hold::{LegalHold, LegalHolds};
use crate::ids::NodeId;
use crate::level::since;
use crate::limits;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::record::{ContainmentCount, HoldEnded, NodeState, Record};
use crate::state::view::View;
use crate::state::{key, query};

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &SecurityCommand) -> ApplyResult<Outcome, V> {
    match command {
        SecurityCommand::Contain { what, for_ms, reason, by } => contain(overlay, what, *for_ms, (reason, by), false),
        SecurityCommand::Release { what, .. } => release(overlay, what, None),
        SecurityCommand::SweepContainments => sweep(overlay),
        SecurityCommand::Carry { what, for_ms, reason, by } => {
            apply_to_all::<V>(what, |what| contain(overlay, what, *for_ms, (reason, by), true))
        }
        SecurityCommand::TakeBack { what, by } => apply_to_all::<V>(what, |what| release(overlay, what, Some(by))),
    }
}

/// Applies a command to each restriction. The outcome is a duplicate if all of them are.
fn apply_to_all<V: View>(
    what: &[Contained],
    mut each: impl FnMut(&Contained) -> ApplyResult<Outcome, V>,
) -> ApplyResult<Outcome, V> {
    require((1..=limits::CARRIED_AT_ONCE).contains(&what.len()), ErrorCode::InvalidField)?;
    let mut repeated = true;
    for what in what {
        repeated &= each(what)? == done(true);
    }
    Ok(done(repeated))
}

fn record_key(what: &Contained) -> Bytes {
    key::containment(&codec::encode(Kind::State, what).expect("ids and a net are far smaller than the codec's limit"))
}

fn contain<V: View>(
    overlay: &mut Overlay<'_, V>,
    what: &Contained,
    for_ms: u64,
    (reason, by): (&str, &str),
    is_repeatable: bool,
) -> ApplyResult<Outcome, V> {
    require(what.is_valid() && (1..=limits::CONTAINMENT_MS_MAX).contains(&for_ms), ErrorCode::InvalidField)?;
    require(reason.len() <= limits::REASON_BYTES && by.len() <= limits::REASON_BYTES, ErrorCode::InvalidField)?;
    if let Contained::NodeIsolated { node } = what {
        require(has_majority_without(overlay, *node)?, ErrorCode::Forbidden)?;
    }
    let what = what.clone().canonical();
    let key = record_key(&what);
    let now_ms = overlay.time_ms;
    let until_ms = match what.ends_by_itself() {
        true => now_ms.saturating_add(for_ms.max(what.min_duration_ms())),
        false => u64::MAX,
    };
    let before: Option<Containment> = overlay.load(&key)?;
    let since_ms = match &before {
        None => {
            let ContainmentCount { count } = overlay.load(&key::containment_count())?.unwrap_or_default();
            require(count < limits::CONTAINMENTS, ErrorCode::LimitReached)?;
            overlay.store(key::containment_count(), &ContainmentCount { count: count + 1 });
            now_ms
        }
        Some(expired) if expired.until_ms <= now_ms => now_ms,
        Some(stored) if is_repeatable && stored.by == by => return Ok(done(true)),
        Some(_) if what.ends_earlier_logins() => now_ms,
        Some(stored) if stored.until_ms >= until_ms => return Ok(done(true)),
        Some(stored) => stored.since_ms,
    };
    let containment = Containment { since_ms, until_ms, reason: reason.to_owned(), by: by.to_owned() };
    let by_step = containment.spares_known(&what);
    overlay.store(key, &containment);
    overlay.emit(Committed::Contained { what, since_ms, until_ms, by_step });
    Ok(done(false))
}

/// Returns true if a majority of the voting nodes remains without this one.
fn has_majority_without<V: View>(overlay: &Overlay<'_, V>, node: NodeId) -> ApplyResult<bool, V> {
    let nodes = query::nodes(overlay).map_err(ApplyError::View)?;
    let active: BTreeSet<NodeId> =
        nodes.into_iter().filter(|(_, node)| node.state == NodeState::Active).map(|(id, _)| id).collect();
    let mut isolated = isolated_nodes(overlay).map_err(ApplyError::View)?;
    isolated.insert(node);
    Ok(active.contains(&node) && active.difference(&isolated).count() > active.len() / 2)
}

/// The duration and reason of a restriction, which may have expired.
pub fn get<V: View>(view: &V, what: &Contained) -> Result<Option<Containment>, V::Error> {
    Ok(view.get(&record_key(what))?.map(|stored| Containment::from_bytes(&stored)))
}

/// Nodes that may not vote.
pub fn isolated_nodes<V: View>(view: &V) -> Result<BTreeSet<NodeId>, V::Error> {
    let isolated = |(what, _)| if let Contained::NodeIsolated { node } = what { Some(node) } else { None };
    Ok(all(view)?.into_iter().filter_map(isolated).collect())
}

/// The legal holds of the metadata shard, or another shard's copy of them.
pub fn legal_holds<V: View>(view: &V) -> Result<LegalHolds, V::Error> {
    // Most shards have none, and one record is cheaper to read than a range.
    if view.get(&key::containment_count())?.is_none_or(|value| ContainmentCount::from_bytes(&value).count == 0) {
        return Ok(LegalHolds::default());
    }
    let mut holds = Vec::new();
    for (what, Containment { since_ms, reason, .. }) in all(view)? {
        if what.is_legal_hold() {
            holds.push(LegalHold { what, since_ms, reason, conversations: BTreeSet::new() });
        }
    }
    Ok(LegalHolds(holds))
}

/// Stores a hold in another shard than the metadata shard, which alone has its reason and initiator.
pub(crate) fn copy_hold<V: View>(
    overlay: &mut Overlay<'_, V>,
    what: &Contained,
    since_ms: u64,
) -> ApplyResult<Outcome, V> {
    require(what.is_legal_hold(), ErrorCode::InvalidField)?;
    let key = record_key(what);
    let before: Option<Containment> = overlay.load(&key)?;
    if before.is_none() {
        let ContainmentCount { count } = overlay.load(&key::containment_count())?.unwrap_or_default();
        overlay.store(key::containment_count(), &ContainmentCount { count: count + 1 });
    }
    overlay.store(key, &Containment { since_ms, until_ms: u64::MAX, reason: String::new(), by: String::new() });
    Ok(done(before.is_some_and(|before| before.since_ms == since_ms)))
}

pub(crate) fn end_copied_hold<V: View>(
    overlay: &mut Overlay<'_, V>,
    what: &Contained,
    since_ms: u64,
) -> ApplyResult<Outcome, V> {
    let key = record_key(what);
    let is_there = overlay.load::<Containment>(&key)?.is_some_and(|copy| copy.since_ms == since_ms);
    if is_there {
        remove(overlay, &[key])?;
    }
    Ok(done(!is_there))
}

/// With `by`, only ends restrictions of this initiator.
fn release<V: View>(overlay: &mut Overlay<'_, V>, what: &Contained, by: Option<&str>) -> ApplyResult<Outcome, V> {
    let what = what.clone().canonical();
    let key = record_key(&what);
    let stored: Option<Containment> = overlay.load(&key)?;
    if stored.is_none_or(|there| by.is_some_and(|by| there.by != by)) {
        return Ok(done(true));
    }
    remove(overlay, &[key])?;
    if what.is_legal_hold() && overlay.level >= since::PROMISES {
        let at_ms = overlay.time_ms;
        overlay.store(key::hold::ended(), &HoldEnded { at_ms });
    }
    overlay.emit(Committed::Released { what });
    Ok(done(false))
}

/// Removes expired restrictions. No event is needed, because nodes check the end time themselves.
fn sweep<V: View>(overlay: &mut Overlay<'_, V>) -> ApplyResult<Outcome, V> {
    let now_ms = overlay.time_ms;
    let all = overlay.scan(&key::containments(), limits::CONTAINMENTS as usize)?;
    let expired = all.into_iter().filter(|(_, value)| Containment::from_bytes(value).until_ms <= now_ms);
    let expired: Vec<Bytes> = expired.map(|(place, _)| place).take(limits::CONTAINMENTS_SWEPT).collect();
    remove(overlay, &expired)?;
    Ok(done(expired.is_empty()))
}

fn remove<V: View>(overlay: &mut Overlay<'_, V>, keys: &[Bytes]) -> ApplyResult<(), V> {
    let ContainmentCount { count } = overlay.load(&key::containment_count())?.unwrap_or_default();
    for key in keys {
        overlay.remove(key.clone());
    }
    let count = count.saturating_sub(keys.len() as u32);
    overlay.store(key::containment_count(), &ContainmentCount { count });
    Ok(())
}

/// All restrictions, ordered by kind. Expired ones are included.
pub fn all<V: View>(view: &V) -> Result<Vec<(Contained, Containment)>, V::Error> {
    let prefix = key::containments();
    let records = view.scan(&prefix, None, limits::CONTAINMENTS as usize)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        let what = codec::decode(Kind::State, key.strip_prefix(&prefix[..])?).ok()?;
        Some((what, Containment::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::containment::LoginScope;
    use crate::state::testing::{Shard, app, duplicate, group, ok, rejected, user};

    const HOUR: u64 = 3_600_000;

    fn locked(name: &str) -> Contained {
        Contained::AccountLocked { app: app(), user: user(name) }
    }

    fn contain(what: Contained, for_ms: u64) -> Command {
        let reason = "guessed passwords".to_owned();
        let by = "ann".to_owned();
        Command::Security(SecurityCommand::Contain { what, for_ms, reason, by })
    }

    fn release(what: Contained) -> Command {
        Command::Security(SecurityCommand::Release { what, by: "ann".to_owned() })
    }

    /// Applies a command at the given time. Returns the outcome and the events.
    fn at(shard: &mut Shard, time_ms: u64, command: Command) -> (Outcome, Vec<Committed>) {
        let mut delta = shard.entry_at(time_ms, vec![command]);
        (delta.outcomes.remove(0), delta.events)
    }

    #[test]
    fn what_is_held_back_is_told_to_every_node_and_so_is_its_end() {
        let mut meta = Shard::founded();
        let told =
            vec![Committed::Contained { what: locked("eve"), since_ms: 10, until_ms: 10 + HOUR, by_step: false }];
        assert_eq!(at(&mut meta, 10, contain(locked("eve"), HOUR)), (ok(0), told));
        assert_eq!(
            at(&mut meta, 11, contain(locked("eve"), HOUR / 2)),
            (duplicate(0), vec![]),
            "it holds for longer already"
        );
        let longer =
            vec![Committed::Contained { what: locked("eve"), since_ms: 10, until_ms: 20 + 2 * HOUR, by_step: false }];
        assert_eq!(at(&mut meta, 20, contain(locked("eve"), 2 * HOUR)), (ok(0), longer));
        let reason = "guessed passwords".to_owned();
        let by = "ann".to_owned();
        let kept = Containment { since_ms: 10, until_ms: 20 + 2 * HOUR, reason, by };
        assert_eq!(all(&meta.state).unwrap(), [(locked("eve"), kept)]);
        let told = vec![Committed::Released { what: locked("eve") }];
        assert_eq!(at(&mut meta, 30, release(locked("eve"))), (ok(0), told));
        assert_eq!(at(&mut meta, 31, release(locked("eve"))), (duplicate(0), vec![]));
        assert_eq!(all(&meta.state).unwrap(), []);
    }

    #[test]
    fn a_step_that_is_carried_out_again_holds_for_no_longer_and_takes_back_only_its_own() {
        let mut meta = Shard::founded();
        let what = vec![locked("eve"), locked("mallory")];
        let reason = "stuffing".to_owned();
        let step = |for_ms| {
            let what = what.clone();
            let reason = reason.clone();
            let by = "incident 1, pb.stuffing, step 2".to_owned();
            Command::Security(SecurityCommand::Carry { what, for_ms, reason, by })
        };
        let back = |by: &str| Command::Security(SecurityCommand::TakeBack { what: what.clone(), by: by.to_owned() });
        assert_eq!(at(&mut meta, 10, step(HOUR)).0, ok(0));
        assert_eq!(at(&mut meta, 5_000, step(HOUR)), (duplicate(0), vec![]));
        at(&mut meta, 6_000, contain(locked("eve"), 2 * HOUR));
        assert_eq!(at(&mut meta, 7_000, back("somebody else")), (duplicate(0), vec![]));
        let told = vec![Committed::Released { what: locked("mallory") }];
        assert_eq!(at(&mut meta, 8_000, back("incident 1, pb.stuffing, step 2")), (ok(0), told));
        let left: Vec<Contained> = all(&meta.state).unwrap().into_iter().map(|(what, _)| what).collect();
        assert_eq!(left, [locked("eve")], "a person extended it");
        let none = SecurityCommand::Carry { what: vec![], for_ms: 1, reason: String::new(), by: String::new() };
        assert_eq!(at(&mut meta, 9_000, Command::Security(none)).0, rejected(ErrorCode::InvalidField));
    }

    #[test]
    fn logins_that_are_ended_again_are_those_from_before_now() {
        let mut meta = Shard::founded();
        let ended = Contained::LoginsEnded { app: app(), whose: LoginScope::User(user("eve")) };
        let step = |by: &str| {
            let what = vec![ended.clone()];
            let reason = String::new();
            let by = by.to_owned();
            Command::Security(SecurityCommand::Carry { what, for_ms: 1, reason, by })
        };
        assert_eq!(at(&mut meta, 10, step("one")).0, ok(0));
        assert_eq!(at(&mut meta, 20, step("one")).0, duplicate(0), "newer logins remain");
        assert_eq!(at(&mut meta, 30, step("another")).0, ok(0));
        let kept = &all(&meta.state).unwrap()[0].1;
        assert_eq!((kept.since_ms, kept.until_ms), (30, 30 + ended.min_duration_ms()));
    }

    #[test]
    fn a_node_is_isolated_only_if_a_majority_is_left() {
        let mut meta = Shard::default();
        let nodes = (1..=3).map(|node| (node, format!("node:{node}"))).collect();
        let cluster = "c".to_owned();
        let level = crate::level::NEWEST;
        meta.one(Command::Cluster(ClusterCommand::FoundAt { cluster, shards: 1, stream_epoch: 1, nodes, level }));
        let isolate = |node| contain(Contained::NodeIsolated { node }, HOUR);
        assert_eq!(at(&mut meta, 0, isolate(9)).0, rejected(ErrorCode::Forbidden), "there is none");
        assert_eq!(at(&mut meta, 0, isolate(3)).0, ok(0));
        assert_eq!(at(&mut meta, 0, isolate(2)).0, rejected(ErrorCode::Forbidden));
        assert_eq!(
            (at(&mut meta, 0, isolate(3)).0, isolated_nodes(&meta.state).unwrap()),
            (duplicate(0), BTreeSet::from([3]))
        );
        at(&mut meta, 1, release(Contained::NodeIsolated { node: 3 }));
        assert_eq!(at(&mut meta, 1, isolate(2)).0, ok(0));
    }

    #[test]
    fn what_is_kept_for_a_court_ends_by_nobody_but_a_person() {
        let mut meta = Shard::founded();
        let kept = Contained::UserKept { app: app(), user: user("eve") };
        assert_eq!(at(&mut meta, 0, contain(kept.clone(), HOUR)).0, ok(0));
        let sweep = Command::Security(SecurityCommand::SweepContainments);
        assert_eq!(at(&mut meta, limits::CONTAINMENT_MS_MAX, sweep).0, duplicate(0));
        assert_eq!(at(&mut meta, limits::CONTAINMENT_MS_MAX, release(kept)).0, ok(0));
    }

    #[test]
    fn what_is_over_makes_room_and_begins_anew() {
        let mut meta = Shard::founded();
        at(&mut meta, 0, contain(locked("eve"), HOUR));
        at(&mut meta, 0, contain(locked("mallory"), 3 * HOUR));
        assert_eq!(at(&mut meta, HOUR, contain(locked("eve"), 1)).0, ok(0));
        assert_eq!(all(&meta.state).unwrap()[0].1.since_ms, HOUR, "another one");
        let sweep = || Command::Security(SecurityCommand::SweepContainments);
        assert_eq!(at(&mut meta, HOUR, sweep()), (duplicate(0), vec![]));
        assert_eq!(at(&mut meta, 2 * HOUR, sweep()), (ok(0), vec![]));
        let left: Vec<Contained> = all(&meta.state).unwrap().into_iter().map(|(what, _)| what).collect();
        assert_eq!(left, [locked("mallory")]);
        let count = View::get(&meta.state, &key::containment_count()).unwrap().unwrap();
        assert_eq!(ContainmentCount::from_bytes(&count), ContainmentCount { count: 1 });
    }

    #[test]
    fn what_is_too_wide_too_long_or_no_group_is_refused() {
        let mut meta = Shard::founded();
        let net = |text: &str| Contained::NetBlocked { net: text.parse().unwrap() };
        assert_eq!(at(&mut meta, 0, contain(net("10.0.0.0/8"), HOUR)).0, rejected(ErrorCode::InvalidField));
        assert_eq!(at(&mut meta, 0, contain(net("10.1.0.0/16"), 0)).0, rejected(ErrorCode::InvalidField));
        let long = limits::CONTAINMENT_MS_MAX + 1;
        assert_eq!(at(&mut meta, 0, contain(net("10.1.0.0/16"), long)).0, rejected(ErrorCode::InvalidField));
        assert_eq!(at(&mut meta, 0, contain(net("10.1.2.3/16"), HOUR)).0, ok(0));
        assert_eq!(at(&mut meta, 0, release(net("10.1.9.9/16"))).0, ok(0), "the same net");
        let quarantined = Contained::GroupQuarantined { app: app(), conversation: group(1) };
        assert_eq!(at(&mut meta, 0, contain(quarantined, HOUR)).0, ok(0));
    }
}
