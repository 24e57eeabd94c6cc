//! Copies of user data for staff and authorities (metadata shard): [`crate::disclosure`].

use crate::command::Outcome;
use crate::disclosure::DisclosureCommand;
use crate::errors::ErrorCode;
use crate::incident::Sealed;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, made, require};
use crate::state::record::{DisclosedCopy, Disclosure, DisclosureHead, Record};
use crate::state::view::View;

impl Disclosure {
    /// Returns true if copies may be made now.
    pub fn is_open(&self, now_ms: u64) -> bool {
        let agreed = self.agreed.as_ref().is_some_and(|(_, at_ms)| now_ms < at_ms.saturating_add(self.for_ms));
        agreed && self.ended.is_none()
    }

    /// Returns true if the disclosure still waits for approval.
    pub fn awaits_approval(&self, now_ms: u64) -> bool {
        let over_ms = self.asked_ms.saturating_add(limits::DISCLOSURE_AGREE_MS);
        self.agreed.is_none() && self.ended.is_none() && now_ms < over_ms
    }
}

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &DisclosureCommand) -> ApplyResult<Outcome, V> {
    match command {
        DisclosureCommand::Ask { by, words, for_ms } => ask(overlay, by, words, *for_ms),
        DisclosureCommand::Agree { number, by } => agree(overlay, *number, by),
        DisclosureCommand::End { number, by } => end(overlay, *number, by),
        DisclosureCommand::Given { number, by, sha256, bytes } => {
            let mut disclosure = load(overlay, *number)?;
            require(disclosure.is_open(overlay.time_ms), ErrorCode::Forbidden)?;
            require(disclosure.copies.len() < limits::DISCLOSED_COPIES, ErrorCode::LimitReached)?;
            disclosure.copies.push(DisclosedCopy {
                by: by.clone(),
                at_ms: overlay.time_ms,
                sha256: *sha256,
                bytes: *bytes,
            });
            overlay.store(key::disclosure(*number), &disclosure);
            Ok(done(false))
        }
        DisclosureCommand::BeginExport { number, by } => begin_export(overlay, *number, by),
        DisclosureCommand::CompleteExport { number, sha256, bytes } => {
            let mut disclosure = load(overlay, *number)?;
            let begun = disclosure.copies.last_mut().filter(|copy| copy.bytes == 0);
            let copy = begun.ok_or(ApplyError::Rejected(ErrorCode::Forbidden))?;
            copy.sha256 = *sha256;
            copy.bytes = *bytes;
            overlay.store(key::disclosure(*number), &disclosure);
            Ok(done(false))
        }
    }
}

/// Of two downloads that begin at once, the log admits one.
fn begin_export<V: View>(overlay: &mut Overlay<'_, V>, number: u64, by: &str) -> ApplyResult<Outcome, V> {
    let mut disclosure = load(overlay, number)?;
    let at_ms = overlay.time_ms;
    require(disclosure.is_open(at_ms), ErrorCode::Forbidden)?;
    disclosure.ended = Some((by.to_owned(), at_ms));
    disclosure.copies.push(DisclosedCopy { by: by.to_owned(), at_ms, sha256: [0; 32], bytes: 0 });
    overlay.store(key::disclosure(number), &disclosure);
    Ok(done(false))
}

fn load<V: View>(overlay: &Overlay<'_, V>, number: u64) -> ApplyResult<Disclosure, V> {
    overlay.load(&key::disclosure(number))?.ok_or(ApplyError::Rejected(ErrorCode::NoSuchResource))
}

fn ask<V: View>(overlay: &mut Overlay<'_, V>, by: &str, words: &Sealed, for_ms: u64) -> ApplyResult<Outcome, V> {
    let is_valid_name = !by.is_empty() && by.len() <= limits::ID_BYTES;
    require(is_valid_name && !words.is_empty() && words.len() <= limits::INCIDENT_TEXT_BYTES, ErrorCode::InvalidField)?;
    require((1..=limits::DISCLOSURE_MS_MAX).contains(&for_ms), ErrorCode::InvalidField)?;
    let newest = overlay.scan(&key::disclosures(), limits::DISCLOSURES_OPEN)?;
    let is_live = |known: &Disclosure| known.awaits_approval(overlay.time_ms) || known.is_open(overlay.time_ms);
    let open_count = newest.iter().filter(|(_, value)| is_live(&Disclosure::from_bytes(value))).count();
    require(open_count < limits::DISCLOSURES_OPEN, ErrorCode::LimitReached)?;
    let head: DisclosureHead = overlay.load(&key::disclosure_head())?.unwrap_or_default();
    let last = head.last + 1;
    let asked_by = by.to_owned();
    let asked_ms = overlay.time_ms;
    let words = words.clone();
    let disclosure = Disclosure { asked_by, asked_ms, for_ms, words, agreed: None, ended: None, copies: Vec::new() };
    overlay.store(key::disclosure_head(), &DisclosureHead { last });
    overlay.store(key::disclosure(last), &disclosure);
    Ok(made(last))
}

/// The requester cannot approve.
fn agree<V: View>(overlay: &mut Overlay<'_, V>, number: u64, by: &str) -> ApplyResult<Outcome, V> {
    let mut disclosure = load(overlay, number)?;
    if disclosure.agreed.as_ref().is_some_and(|(agreed, _)| agreed == by) {
        return Ok(done(true));
    }
    require(disclosure.awaits_approval(overlay.time_ms) && disclosure.asked_by != by, ErrorCode::Forbidden)?;
    disclosure.agreed = Some((by.to_owned(), overlay.time_ms));
    overlay.store(key::disclosure(number), &disclosure);
    Ok(done(false))
}

fn end<V: View>(overlay: &mut Overlay<'_, V>, number: u64, by: &str) -> ApplyResult<Outcome, V> {
    let mut disclosure = load(overlay, number)?;
    if !disclosure.awaits_approval(overlay.time_ms) && !disclosure.is_open(overlay.time_ms) {
        return Ok(done(true));
    }
    disclosure.ended = Some((by.to_owned(), overlay.time_ms));
    overlay.store(key::disclosure(number), &disclosure);
    Ok(done(false))
}

/// All disclosures with their numbers, the newest first.
pub fn all<V: View>(view: &V) -> Result<Vec<(u64, Disclosure)>, V::Error> {
    let records = view.scan(&key::disclosures(), None, limits::DISCLOSURES_SHOWN)?;
    Ok(records
        .iter()
        .filter_map(|(key, value)| Some((key::parse_disclosure(key)?, Disclosure::from_bytes(value))))
        .collect())
}

pub fn get<V: View>(view: &V, number: u64) -> Result<Option<Disclosure>, V::Error> {
    Ok(view.get(&key::disclosure(number))?.map(|value| Disclosure::from_bytes(&value)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    /// The clock advances by a second with each command.
    fn act(meta: &mut Shard, command: DisclosureCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Disclosure { command: Box::new(command) }))
    }

    fn asked(meta: &mut Shard, by: &str, for_ms: u64) -> Outcome {
        act(meta, DisclosureCommand::Ask { by: by.to_owned(), words: Sealed::from_static(b"sealed"), for_ms })
    }

    fn agreed(meta: &mut Shard, number: u64, by: &str) -> Outcome {
        act(meta, DisclosureCommand::Agree { number, by: by.to_owned() })
    }

    fn given(meta: &mut Shard, number: u64) -> Outcome {
        act(meta, DisclosureCommand::Given { number, by: "ann".to_owned(), sha256: [7; 32], bytes: 9 })
    }

    #[test]
    fn copies_are_made_for_a_while_once_a_second_officer_has_agreed() {
        let mut meta = Shard::founded();
        assert_eq!((asked(&mut meta, "ann", 3_000), asked(&mut meta, "ben", 3_000)), (ok(1), ok(2)));
        assert_eq!(given(&mut meta, 1), rejected(ErrorCode::Forbidden), "not approved yet");
        assert_eq!((agreed(&mut meta, 1, "ann"), agreed(&mut meta, 1, "ben")), (rejected(ErrorCode::Forbidden), ok(0)));
        assert_eq!((agreed(&mut meta, 1, "ben"), given(&mut meta, 1)), (duplicate(0), ok(0)));
        assert_eq!(given(&mut meta, 1), rejected(ErrorCode::Forbidden), "the disclosure has expired");
        let all = all(&meta.state).unwrap();
        assert_eq!(all.iter().map(|(number, one)| (*number, one.copies.len())).collect::<Vec<_>>(), [(2, 0), (1, 1)]);

        let end = |meta: &mut Shard, number| act(meta, DisclosureCommand::End { number, by: "eve".to_owned() });
        assert_eq!((end(&mut meta, 2), end(&mut meta, 2)), (ok(0), duplicate(0)));
        assert_eq!(agreed(&mut meta, 2, "ann"), rejected(ErrorCode::Forbidden), "it has ended");
        assert_eq!(
            (end(&mut meta, 9), given(&mut meta, 9)),
            (rejected(ErrorCode::NoSuchResource), rejected(ErrorCode::NoSuchResource))
        );
    }

    #[test]
    fn an_approval_is_for_one_export() {
        let mut meta = Shard::founded();
        let begin = |meta: &mut Shard| act(meta, DisclosureCommand::BeginExport { number: 1, by: "ann".to_owned() });
        let complete =
            |meta: &mut Shard| act(meta, DisclosureCommand::CompleteExport { number: 1, sha256: [7; 32], bytes: 9 });
        let forbidden = || rejected(ErrorCode::Forbidden);
        assert_eq!(asked(&mut meta, "ann", 60_000), ok(1));
        assert_eq!((begin(&mut meta), complete(&mut meta)), (forbidden(), forbidden()), "not approved yet");
        assert_eq!((agreed(&mut meta, 1, "ben"), begin(&mut meta)), (ok(0), ok(0)));
        assert_eq!((begin(&mut meta), given(&mut meta, 1)), (forbidden(), forbidden()), "the approval is used up");
        assert_eq!((complete(&mut meta), complete(&mut meta)), (ok(0), forbidden()));
        let copies = get(&meta.state, 1).unwrap().unwrap().copies;
        assert_eq!(copies.iter().map(|copy| (copy.sha256, copy.bytes)).collect::<Vec<_>>(), [([7; 32], 9)]);
    }

    #[test]
    fn what_is_asked_for_has_limits() {
        let mut meta = Shard::founded();
        for for_ms in [0, limits::DISCLOSURE_MS_MAX + 1] {
            assert_eq!(asked(&mut meta, "ann", for_ms), rejected(ErrorCode::InvalidField));
        }
        for number in 1..=limits::DISCLOSURES_OPEN as u64 {
            assert_eq!(asked(&mut meta, "ann", 9), ok(number));
        }
        assert_eq!(asked(&mut meta, "ann", 9), rejected(ErrorCode::LimitReached));
        assert_eq!(act(&mut meta, DisclosureCommand::End { number: 3, by: "ann".to_owned() }), ok(0));
        assert_eq!(asked(&mut meta, "ann", 9), ok(limits::DISCLOSURES_OPEN as u64 + 1));
    }
}
