//! Notices about incidents, each of which is sent once by one coordinator; and draft reports (metadata shard):
//! [`crate::notice`].

use bytes::Bytes;
use uuid::Uuid;

use super::history::load;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::limits;
use crate::notice::NoticeCommand;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{DraftPart, Notice, NoticeCount, Record};
use crate::state::view::View;
use crate::state::{key, query};

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    command: &NoticeCommand,
) -> ApplyResult<Outcome, V> {
    load(overlay, incident)?;
    require(command.is_valid(), ErrorCode::InvalidField)?;
    match command {
        NoticeCommand::Begin { key, by } => begin(overlay, incident, key, *by),
        NoticeCommand::End { key, by, left } => end(overlay, incident, key, *by, *left),
        NoticeCommand::Draft { name, part, parts, made_ms, text } => {
            let kept = DraftPart { parts: *parts, made_ms: *made_ms, text: text.clone() };
            store_draft_part(overlay, incident, &key::draft_part(incident, name, *part), &kept)
        }
    }
}

fn begin<V: View>(overlay: &mut Overlay<'_, V>, incident: u64, key: &[u8; 16], by: Uuid) -> ApplyResult<Outcome, V> {
    let record_key = key::notice(incident, key);
    match overlay.load::<Notice>(&record_key)? {
        // The same attempt was proposed again, and the notice is not sent yet.
        Some(stored) if stored.by == by && stored.left_ms.is_none() => Ok(done(false)),
        Some(stored) => Ok(Outcome::Applied { seq: u64::from(stored.left_ms.is_some()), duplicate: true }),
        None => {
            increment(overlay, incident, |count| &mut count.notices, limits::INCIDENT_NOTICES)?;
            overlay.store(record_key, &Notice { by, begun_ms: overlay.time_ms, left_ms: None });
            Ok(done(false))
        }
    }
}

fn end<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    key: &[u8; 16],
    by: Uuid,
    left: bool,
) -> ApplyResult<Outcome, V> {
    let record_key = key::notice(incident, key);
    let stored = overlay.load::<Notice>(&record_key)?.filter(|known| known.by == by || left);
    match stored {
        Some(stored) if stored.left_ms.is_none() && left => {
            overlay.store(record_key, &Notice { left_ms: Some(overlay.time_ms), ..stored });
            Ok(done(false))
        }
        Some(stored) if stored.left_ms.is_none() => {
            let mut head: NoticeCount = overlay.load(&key::notice_count(incident))?.unwrap_or_default();
            head.notices = head.notices.saturating_sub(1);
            overlay.store(key::notice_count(incident), &head);
            overlay.remove(record_key);
            Ok(done(false))
        }
        _ => Ok(done(true)),
    }
}

fn store_draft_part<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    key: &Bytes,
    part: &DraftPart,
) -> ApplyResult<Outcome, V> {
    let stored: Option<DraftPart> = overlay.load(key)?;
    if stored.as_ref() == Some(part) {
        return Ok(done(true));
    }
    if stored.is_none() {
        increment(overlay, incident, |count| &mut count.drafts, limits::INCIDENT_DRAFT_PARTS)?;
    }
    overlay.store(key.clone(), part);
    Ok(done(false))
}

fn increment<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    counter: impl Fn(&mut NoticeCount) -> &mut u32,
    max: u32,
) -> ApplyResult<(), V> {
    let mut head: NoticeCount = overlay.load(&key::notice_count(incident))?.unwrap_or_default();
    let count = counter(&mut head);
    require(*count < max, ErrorCode::LimitReached)?;
    *count += 1;
    overlay.store(key::notice_count(incident), &head);
    Ok(())
}

/// Removes all notices and drafts of an incident.
pub(crate) fn remove_all<V: View>(overlay: &mut Overlay<'_, V>, incident: u64) -> ApplyResult<(), V> {
    for prefix in [key::notices(incident), key::drafts(incident)] {
        let most = (limits::INCIDENT_NOTICES + limits::INCIDENT_DRAFT_PARTS) as usize;
        for (key, _) in overlay.scan(&prefix, most)? {
            overlay.remove(key);
        }
    }
    overlay.remove(key::notice_count(incident));
    Ok(())
}

/// The former name of [`KeptDraft`].
pub use KeptDraft as Kept;

/// A complete draft.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptDraft {
    pub name: String,
    pub made_ms: u64,
    /// The sealed parts in order.
    pub parts: Vec<Bytes>,
}

/// The complete drafts of an incident, ordered by name.
pub fn drafts<V: View>(view: &V, incident: u64) -> Result<Vec<KeptDraft>, V::Error> {
    let prefix = key::drafts(incident);
    let records = view.scan(&prefix, None, limits::INCIDENT_DRAFT_PARTS as usize)?;
    let mut drafts: Vec<(KeptDraft, u8)> = Vec::new();
    for (key, value) in &records {
        let Some((part, name)) = key[prefix.len()..].split_last() else { continue };
        let name = String::from_utf8_lossy(name).into_owned();
        let kept = DraftPart::from_bytes(value);
        match drafts.last_mut() {
            Some((draft, of)) if draft.name == name => {
                if draft.made_ms == kept.made_ms && draft.parts.len() == usize::from(*part) && *part < *of {
                    draft.parts.push(kept.text);
                }
            }
            _ => drafts.push((KeptDraft { name, made_ms: kept.made_ms, parts: vec![kept.text] }, kept.parts)),
        }
    }
    Ok(drafts.into_iter().filter(|(draft, of)| draft.parts.len() == usize::from(*of)).map(|(draft, _)| draft).collect())
}

/// The notices of an incident: sent ones, and those with an unknown result.
pub fn notices<V: View>(view: &V, incident: u64) -> Result<Vec<Notice>, V::Error> {
    let records = view.scan(&key::notices(incident), None, limits::INCIDENT_NOTICES as usize)?;
    Ok(records.iter().map(|(_, value)| Notice::from_bytes(value)).collect())
}

/// The record of a notice that was sent, or that an attempt has reserved.
pub fn find<V: View>(view: &V, incident: u64, key: &[u8; 16]) -> Result<Option<Notice>, V::Error> {
    query::load(view, &key::notice(incident, key))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::state::incidents::incident::tests::{founded, raise};
    use crate::state::testing::{Shard, duplicate, ok, rejected};

    fn act(meta: &mut Shard, command: NoticeCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Notice { incident: 1, command: Box::new(command) }))
    }

    fn begin(by: u128) -> NoticeCommand {
        NoticeCommand::Begin { key: [7; 16], by: Uuid::from_u128(by) }
    }

    fn end(by: u128, left: bool) -> NoticeCommand {
        NoticeCommand::End { key: [7; 16], by: Uuid::from_u128(by), left }
    }

    #[test]
    fn of_two_who_want_to_send_one_does() {
        let mut meta = founded();
        assert_eq!(act(&mut meta, begin(1)), rejected(ErrorCode::NoSuchResource), "about no incident");
        raise(&mut meta, 1);
        assert_eq!(act(&mut meta, begin(1)), ok(0));
        assert_eq!(act(&mut meta, begin(1)), ok(0), "its own try, proposed again");
        assert_eq!(act(&mut meta, begin(2)), duplicate(0), "it is unknown whether it was sent");
        assert_eq!(act(&mut meta, end(2, false)), duplicate(0), "another attempt cannot report a failure");
        assert_eq!(act(&mut meta, end(1, false)), ok(0));
        assert_eq!(act(&mut meta, begin(2)), ok(0), "it was definitely not sent");
        assert_eq!(act(&mut meta, end(2, true)), ok(0));
        assert_eq!(act(&mut meta, begin(3)), duplicate(1));
        assert_eq!(act(&mut meta, begin(2)), duplicate(1), "it was sent");
        assert_eq!(notices(&meta.state, 1).unwrap().len(), 1);
    }

    #[test]
    fn a_draft_is_there_when_all_of_it_is_and_a_later_one_takes_its_place() {
        let mut meta = founded();
        raise(&mut meta, 1);
        let part = |part, made_ms| {
            let name = "gdpr33.en".to_owned();
            let text = Bytes::copy_from_slice(&[part, made_ms as u8]);
            NoticeCommand::Draft { name, part, parts: 2, made_ms, text }
        };
        let said = |meta: &Shard| drafts(&meta.state, 1).unwrap().iter().map(|draft| draft.made_ms).collect::<Vec<_>>();
        assert_eq!((act(&mut meta, part(0, 5)), said(&meta)), (ok(0), vec![]));
        assert_eq!((act(&mut meta, part(1, 5)), said(&meta)), (ok(0), vec![5]));
        assert_eq!(act(&mut meta, part(1, 5)), duplicate(0));
        assert_eq!((act(&mut meta, part(0, 6)), said(&meta)), (ok(0), vec![]));
        assert_eq!((act(&mut meta, part(1, 6)), said(&meta)), (ok(0), vec![6]));
        assert_eq!(act(&mut meta, part(2, 6)), rejected(ErrorCode::InvalidField));
    }
}
