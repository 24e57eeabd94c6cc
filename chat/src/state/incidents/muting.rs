//! Mutes and trials of detection rules (metadata shard): [`crate::muting`].

use bytes::Bytes;

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::incident::Sealed;
use crate::limits;
use crate::muting::{MuteCommand, RuleMute, RuleTrial};
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::Record;
use crate::state::view::View;

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &MuteCommand) -> ApplyResult<Outcome, V> {
    match command {
        MuteCommand::Mute { id, rule, owner, for_ms, words } => {
            require(is_valid(rule, owner, words), ErrorCode::InvalidField)?;
            require((1..=limits::RULE_MUTE_MS_MAX).contains(for_ms), ErrorCode::InvalidField)?;
            remove_expired(overlay, id)?;
            let since_ms = overlay.time_ms;
            let until_ms = overlay.time_ms.saturating_add(*for_ms);
            let rule = rule.clone();
            let owner = owner.clone();
            let words = words.clone();
            overlay.store(key::mute(id), &RuleMute { rule, owner, since_ms, until_ms, words });
            Ok(done(false))
        }
        MuteCommand::Unmute { id } => {
            let exists = overlay.load::<RuleMute>(&key::mute(id))?.is_some();
            if exists {
                overlay.remove(key::mute(id));
            }
            Ok(done(!exists))
        }
        MuteCommand::Try { rule, trial, owner, words } => {
            require(is_valid(rule, owner, words), ErrorCode::InvalidField)?;
            let before = overlay.load::<RuleTrial>(&key::trial(rule))?;
            if before.as_ref().is_some_and(|before| before.trial == *trial) {
                return Ok(done(true));
            }
            let has_room =
                before.is_some() || overlay.scan(&key::trials(), limits::DETECT_RULES)?.len() < limits::DETECT_RULES;
            require(has_room, ErrorCode::LimitReached)?;
            let since_ms = overlay.time_ms;
            let owner = owner.clone();
            let words = words.clone();
            overlay.store(key::trial(rule), &RuleTrial { trial: *trial, owner, since_ms, words });
            Ok(done(false))
        }
        MuteCommand::EndTrial { rule } => {
            let exists = overlay.load::<RuleTrial>(&key::trial(rule))?.is_some();
            if exists {
                overlay.remove(key::trial(rule));
            }
            Ok(done(!exists))
        }
    }
}

/// Checks the rule, the owner and the reason.
fn is_valid(rule: &str, owner: &str, words: &Sealed) -> bool {
    let is_name = |text: &str| !text.is_empty() && text.len() <= limits::ID_BYTES;
    is_name(rule) && is_name(owner) && !words.is_empty() && words.len() <= limits::INCIDENT_TEXT_BYTES
}

/// Removes expired mutes, and checks the limit for a new one.
fn remove_expired<V: View>(overlay: &mut Overlay<'_, V>, id: &[u8; 16]) -> ApplyResult<(), V> {
    let now_ms = overlay.time_ms;
    let all = overlay.scan(&key::mutes(), limits::RULE_MUTES)?;
    let (expired, active): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|(_, stored)| RuleMute::from_bytes(stored).until_ms <= now_ms);
    let exists = active.iter().any(|(place, _)| *place == key::mute(id));
    require(exists || active.len() < limits::RULE_MUTES, ErrorCode::LimitReached)?;
    expired.into_iter().for_each(|(place, _)| overlay.remove(place));
    Ok(())
}

/// All mutes with their ids. Expired ones are included.
pub fn all<V: View>(view: &V) -> Result<Vec<([u8; 16], RuleMute)>, V::Error> {
    let prefix = key::mutes();
    let records = view.scan(&prefix, None, limits::RULE_MUTES)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        Some((key.strip_prefix(&prefix[..])?.try_into().ok()?, RuleMute::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// All rules with an override of their trial status.
pub fn trials<V: View>(view: &V) -> Result<Vec<(String, RuleTrial)>, V::Error> {
    let prefix = key::trials();
    let records = view.scan(&prefix, None, limits::DETECT_RULES)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        Some((String::from_utf8(key.strip_prefix(&prefix[..])?.to_vec()).ok()?, RuleTrial::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn ask(meta: &mut Shard, command: MuteCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Mutes { command: Box::new(command) }))
    }

    #[test]
    fn a_rule_is_on_trial_or_not_until_an_officer_says_otherwise() {
        let mut meta = Shard::founded();
        let owner = "ann".to_owned();
        let words = Bytes::from_static(b"sealed");
        let say = |rule: &str, trial| MuteCommand::Try {
            rule: rule.to_owned(),
            trial,
            owner: owner.clone(),
            words: words.clone(),
        };
        let there = |meta: &Shard| {
            let trials = trials(&meta.state).unwrap();
            trials.into_iter().map(|(rule, said)| (rule, said.trial)).collect::<Vec<_>>()
        };
        assert_eq!((ask(&mut meta, say("A02", true)), ask(&mut meta, say("A02", true))), (ok(0), duplicate(0)));
        assert_eq!(
            (ask(&mut meta, say("B03.first", false)), ask(&mut meta, say("", true))),
            (ok(0), rejected(ErrorCode::InvalidField))
        );
        assert_eq!(there(&meta), [("A02".to_owned(), true), ("B03.first".to_owned(), false)]);
        assert_eq!(ask(&mut meta, say("A02", false)), ok(0));
        let end = |rule: &str| MuteCommand::EndTrial { rule: rule.to_owned() };
        assert_eq!((ask(&mut meta, end("B03.first")), ask(&mut meta, end("B03.first"))), (ok(0), duplicate(0)));
        assert_eq!(there(&meta), [("A02".to_owned(), false)]);
        for n in 1..limits::DETECT_RULES {
            assert_eq!(ask(&mut meta, say(&format!("X{n}"), true)), ok(0));
        }
        assert_eq!(ask(&mut meta, say("one-more", true)), rejected(ErrorCode::LimitReached));
        assert_eq!(ask(&mut meta, say("A02", true)), ok(0), "it has its place");
    }

    fn mute(id: u8, for_ms: u64) -> MuteCommand {
        let rule = "A01".to_owned();
        let owner = "ann".to_owned();
        MuteCommand::Mute { id: [id; 16], rule, owner, for_ms, words: Bytes::from_static(b"sealed") }
    }

    #[test]
    fn a_mute_has_an_end_and_one_that_is_over_makes_room() {
        let mut meta = Shard::founded();
        assert_eq!(ask(&mut meta, mute(1, 0)), rejected(ErrorCode::InvalidField));
        assert_eq!(ask(&mut meta, mute(1, limits::RULE_MUTE_MS_MAX + 1)), rejected(ErrorCode::InvalidField));
        assert_eq!(ask(&mut meta, mute(1, 1)), ok(0));
        assert_eq!(ask(&mut meta, mute(2, 3_600_000)), ok(0));
        let there: Vec<_> = all(&meta.state).unwrap().into_iter().map(|(id, mute)| (id[0], mute.owner)).collect();
        assert_eq!(there, [(2, "ann".to_owned())]);
        let unmute = || MuteCommand::Unmute { id: [2; 16] };
        assert_eq!((ask(&mut meta, unmute()), ask(&mut meta, unmute())), (ok(0), duplicate(0)));
        for n in 0..limits::RULE_MUTES {
            assert_eq!(ask(&mut meta, mute(u8::try_from(n).unwrap(), 3_600_000)), ok(0));
        }
        assert_eq!(ask(&mut meta, mute(255, 3_600_000)), rejected(ErrorCode::LimitReached));
        assert_eq!(ask(&mut meta, mute(0, 7_200_000)), ok(0), "a later end for one that is there");
    }
}
