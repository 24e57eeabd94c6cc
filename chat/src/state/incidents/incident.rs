//! The life of a security incident (metadata shard): its stages, merging, reopening and duties. [`super::grade`] has
//! the severity, and [`super::run`] the playbooks.

use bytes::Bytes;

use super::history::{HistoryEntry, add_line, load, store};
use super::{grade, notice, run};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::incident::{Alarm, Category, Duty, IncidentCommand, Initiator, Sealed, Stage};
use crate::level::since;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, made, require};
use crate::state::record::{Gravity, Incident, IncidentHead, IncidentLine, IncidentOpen, Line, Owing, Record, Run};
use crate::state::view::View;

pub(crate) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &IncidentCommand) -> ApplyResult<Outcome, V> {
    match command {
        IncidentCommand::Raise { alarm } => raise(overlay, alarm),
        IncidentCommand::Move { incident, to, by, reason, evidence } => {
            advance(overlay, *incident, *to, &HistoryEntry::new(by, reason, evidence))
        }
        IncidentCommand::Grade { incident, internal, statutory, subjects, table, by, reason } => {
            let to = Gravity { internal: *internal, statutory: *statutory, subjects: *subjects };
            grade::apply(overlay, *incident, to, *table, &HistoryEntry::new(by, reason, &[]))
        }
        IncidentCommand::Merge { incident, into, by, reason } => {
            merge(overlay, *incident, *into, &HistoryEntry::new(by, reason, &[]))
        }
        IncidentCommand::Reopen { incident, by, reason } => {
            reopen(overlay, *incident, &HistoryEntry::new(by, reason, &[]))
        }
        IncidentCommand::Note { incident, by, text, evidence } => {
            let mut record = load(overlay, *incident)?;
            let entry = HistoryEntry::new(by, text, evidence);
            entry.check()?;
            add_line(overlay, *incident, &mut record, Line::Note, &entry)?;
            store(overlay, *incident, &record)
        }
        IncidentCommand::Owe { incident, duties } => add_duties(overlay, *incident, duties),
        IncidentCommand::Warn { incident, duty, percent } => warn(overlay, *incident, duty, *percent),
        IncidentCommand::Fulfil { incident, duty, by, reference } => {
            fulfil(overlay, *incident, duty, &HistoryEntry::new(by, reference, &[]))
        }
        IncidentCommand::Run { incident, playbook, command } => run::apply(overlay, *incident, playbook, command),
        IncidentCommand::AnswerLowering { incident, asked, by, approve, reason } => {
            grade::answer(overlay, *incident, *asked, *approve, &HistoryEntry::new(by, reason, &[]))
        }
        IncidentCommand::Classify { incident, category, by, reason } => {
            classify(overlay, *incident, *category, &HistoryEntry::new(by, reason, &[]))
        }
    }
}

/// Duties and playbooks depend on the category, so a change takes effect at once.
fn classify<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    category: Category,
    entry: &HistoryEntry<'_>,
) -> ApplyResult<Outcome, V> {
    entry.check()?;
    let mut record = load(overlay, incident)?;
    require(entry.by.is_person() && !record.stage.is_over(), ErrorCode::Forbidden)?;
    if record.category == category {
        return Ok(done(true));
    }
    let from = std::mem::replace(&mut record.category, category);
    add_line(overlay, incident, &mut record, Line::Classified { from, to: category }, entry)?;
    store(overlay, incident, &record)
}

fn raise<V: View>(overlay: &mut Overlay<'_, V>, alarm: &Alarm) -> ApplyResult<Outcome, V> {
    let entry = HistoryEntry::new(&Initiator::Machine, &alarm.detail, &[]);
    entry.check()?;
    require(!alarm.rule.is_empty() && alarm.rule.len() <= limits::ID_BYTES, ErrorCode::InvalidField)?;
    let mut head: IncidentHead = overlay.load(&key::incident_head())?.unwrap_or_default();
    let mut correlation = alarm.correlation;
    let mut open: Option<IncidentOpen> = overlay.load(&key::incident_open(&correlation))?;
    if open.is_none() && head.open >= limits::INCIDENTS_OPEN {
        // Too many different alerts: from now on, all alerts of a rule belong to one incident.
        let what = if alarm.drill { format!("drill {}", alarm.rule) } else { alarm.rule.clone() };
        correlation.copy_from_slice(&blake3::hash(what.as_bytes()).as_bytes()[..16]);
        open = overlay.load(&key::incident_open(&correlation))?;
    }
    let line = Line::Alarm { rule: alarm.rule.clone() };
    if let Some(IncidentOpen { id }) = open {
        let mut record = load(overlay, id)?;
        // Real alerts and drills are never mixed.
        require(record.drill == alarm.drill, ErrorCode::IdConflict)?;
        record.alarms += 1;
        record.subjects = record.subjects.max(alarm.subjects);
        record.internal = record.internal.min(alarm.level);
        add_line(overlay, id, &mut record, line, &entry)?;
        overlay.store(key::incident(id), &record);
        return Ok(Outcome::Applied { seq: id, duplicate: true });
    }
    forget_oldest(overlay, &mut head)?;
    head = IncidentHead { last: head.last + 1, kept: head.kept + 1, open: head.open + 1 };
    let id = head.last;
    let mut record = new_incident(alarm, correlation, overlay.time_ms);
    add_line(overlay, id, &mut record, line, &entry)?;
    overlay.store(key::incident_head(), &head);
    overlay.store(key::incident_open(&correlation), &IncidentOpen { id });
    overlay.store(key::incident(id), &record);
    Ok(made(id))
}

fn new_incident(alarm: &Alarm, correlation: [u8; 16], opened_ms: u64) -> Incident {
    Incident {
        correlation,
        rule: alarm.rule.clone(),
        category: alarm.category,
        drill: alarm.drill,
        stage: Stage::Alert,
        into: None,
        internal: alarm.level,
        statutory: None,
        table: 0,
        opened_ms,
        known_ms: None,
        declared_ms: None,
        contained_ms: None,
        over_ms: None,
        alarms: 1,
        subjects: alarm.subjects,
        lines: 0,
        duties: Vec::new(),
    }
}

/// The number of incidents to check for one that can be removed.
const FORGET_SCAN: usize = 64;

/// Removes the oldest closed incident at the limit. The incident log still has its history.
fn forget_oldest<V: View>(overlay: &mut Overlay<'_, V>, head: &mut IncidentHead) -> ApplyResult<(), V> {
    if head.kept < limits::INCIDENTS {
        return Ok(());
    }
    let oldest = overlay.scan(&key::incidents(), FORGET_SCAN)?;
    let closed = oldest.into_iter().find(|(_, stored)| Incident::from_bytes(stored).stage.is_over());
    let (key, _) = closed.ok_or(ApplyError::Rejected(ErrorCode::LimitReached))?;
    let number = key::rest_of(&key).and_then(|rest| rest.try_into().ok()).map(u64::from_be_bytes);
    let id = number.ok_or(ApplyError::Rejected(ErrorCode::Internal))?;
    for prefix in [key::incident_lines(id), key::incident_runs(id)] {
        for (line, _) in overlay.scan(&prefix, 2 * limits::INCIDENT_LINES as usize)? {
            overlay.remove(line);
        }
    }
    notice::remove_all(overlay, id)?;
    overlay.remove(key);
    head.kept -= 1;
    Ok(())
}

fn advance<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    to: Stage,
    entry: &HistoryEntry<'_>,
) -> ApplyResult<Outcome, V> {
    entry.check()?;
    let mut record = load(overlay, incident)?;
    if record.stage == to {
        return Ok(done(true));
    }
    // Participants end a drill by setting this stage.
    let drill_over = record.drill && to == Stage::Test && !record.stage.is_over();
    require(drill_over || record.stage.next().contains(&to), ErrorCode::Forbidden)?;
    let is_known_step = to != Stage::FalsePositive || record.stage.is_early();
    require(is_known_step || overlay.level >= since::LATE_FALSE_ALARMS, ErrorCode::Forbidden)?;
    // Rules and playbooks move an incident up to containment, and back only from there. People decide when it is over.
    let is_loose = record.stage == Stage::Contained && overlay.level >= since::CONTAINED_IS_CHECKED;
    let is_backwards = to < record.stage && !is_loose;
    require(entry.by.is_person() || (to.is_automatic() && !is_backwards), ErrorCode::Forbidden)?;
    let has_open_duties = record.duties.iter().any(|owing| owing.done_ms.is_none());
    require(to != Stage::Closed || !has_open_duties, ErrorCode::Forbidden)?;
    set_stage(overlay, incident, &mut record, to, entry)?;
    store(overlay, incident, &record)
}

fn set_stage<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    record: &mut Incident,
    to: Stage,
    entry: &HistoryEntry<'_>,
) -> ApplyResult<(), V> {
    let now_ms = overlay.time_ms;
    add_line(overlay, incident, record, Line::Moved { from: record.stage, to }, entry)?;
    match to {
        Stage::Triage if entry.by.is_person() => record.known_ms = record.known_ms.or(Some(now_ms)),
        Stage::Declared => {
            record.known_ms = record.known_ms.or(Some(now_ms));
            record.declared_ms = record.declared_ms.or(Some(now_ms));
        }
        Stage::Contained => record.contained_ms = record.contained_ms.or(Some(now_ms)),
        _ => {}
    }
    let was_over = record.stage.is_over();
    let is_over = to.is_over();
    record.stage = to;
    record.over_ms = is_over.then_some(now_ms);
    if is_over {
        overlay.remove(key::incident_lowering(incident));
    }
    let mut head: IncidentHead = overlay.load(&key::incident_head())?.unwrap_or_default();
    let key = key::incident_open(&record.correlation);
    let open: Option<IncidentOpen> = overlay.load(&key)?;
    match (was_over, is_over) {
        (false, true) => {
            head.open = head.open.saturating_sub(1);
            if open.is_some_and(|open| open.id == incident) {
                overlay.remove(key);
            }
        }
        (true, false) => {
            head.open += 1;
            if open.is_none() {
                overlay.store(key, &IncidentOpen { id: incident });
            }
        }
        _ => {}
    }
    overlay.store(key::incident_head(), &head);
    Ok(())
}

fn merge<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    into: u64,
    entry: &HistoryEntry<'_>,
) -> ApplyResult<Outcome, V> {
    entry.check()?;
    require(incident != into && entry.by.is_person(), ErrorCode::InvalidField)?;
    let mut record = load(overlay, incident)?;
    if record.into == Some(into) {
        return Ok(done(true));
    }
    let mut other = load(overlay, into)?;
    let both_open = !record.stage.is_over() && !other.stage.is_over();
    // Real incidents and drills are never merged.
    require(both_open && record.drill == other.drill, ErrorCode::Forbidden)?;
    let open: Vec<_> = record.duties.iter().filter(|owing| owing.done_ms.is_none()).cloned().collect();
    for owing in open {
        merge_duty(&mut other, owing)?;
    }
    other.alarms += record.alarms;
    other.subjects = other.subjects.max(record.subjects);
    other.internal = other.internal.min(record.internal);
    other.statutory = grade::most_severe(other.statutory, record.statutory);
    other.known_ms = other.known_ms.into_iter().chain(record.known_ms).min();
    add_line(overlay, into, &mut other, Line::Took { from: incident }, entry)?;
    overlay.store(key::incident(into), &other);
    record.into = Some(into);
    record.duties.retain(|owing| owing.done_ms.is_some());
    add_line(overlay, incident, &mut record, Line::Merged { into }, entry)?;
    set_stage(overlay, incident, &mut record, Stage::Merged, entry)?;
    // New alerts about the merged incident belong to the other one.
    overlay.store(key::incident_open(&record.correlation), &IncidentOpen { id: into });
    store(overlay, incident, &record)
}

/// Adds a duty of the merged incident. If both have it, the earlier deadline applies.
fn merge_duty<E>(other: &mut Incident, owing: Owing) -> Result<(), ApplyError<E>> {
    match other.duties.iter_mut().find(|one| one.duty.id == owing.duty.id) {
        Some(stored) if stored.done_ms.is_none() && owing.duty.due_ms < stored.duty.due_ms => *stored = owing,
        Some(_) => {}
        None => {
            require(other.duties.len() < limits::INCIDENT_DUTIES, ErrorCode::LimitReached)?;
            other.duties.push(owing);
        }
    }
    Ok(())
}

fn reopen<V: View>(overlay: &mut Overlay<'_, V>, incident: u64, entry: &HistoryEntry<'_>) -> ApplyResult<Outcome, V> {
    entry.check()?;
    require(entry.by.is_person(), ErrorCode::Forbidden)?;
    let mut record = load(overlay, incident)?;
    if record.stage == Stage::Reopened {
        return Ok(done(true));
    }
    // A merged incident continues as a part of the other one.
    require(record.stage.is_over() && record.stage != Stage::Merged, ErrorCode::Forbidden)?;
    set_stage(overlay, incident, &mut record, Stage::Reopened, entry)?;
    store(overlay, incident, &record)
}

fn add_duties<V: View>(overlay: &mut Overlay<'_, V>, incident: u64, duties: &[Duty]) -> ApplyResult<Outcome, V> {
    let valid = |duty: &Duty| !duty.id.is_empty() && duty.id.len() <= limits::ID_BYTES && duty.due_ms > duty.since_ms;
    require(duties.len() <= limits::INCIDENT_DUTIES && duties.iter().all(valid), ErrorCode::InvalidField)?;
    let mut record = load(overlay, incident)?;
    require(!record.stage.is_over(), ErrorCode::Forbidden)?;
    let known_ids: Vec<String> = record.duties.iter().map(|owing| owing.duty.id.clone()).collect();
    let new: Vec<&Duty> = duties.iter().filter(|duty| !known_ids.contains(&duty.id)).collect();
    require(known_ids.len() + new.len() <= limits::INCIDENT_DUTIES, ErrorCode::LimitReached)?;
    if new.is_empty() {
        return Ok(done(true));
    }
    for duty in new {
        record.duties.push(Owing { duty: duty.clone(), warned: 0, done_ms: None });
        let line = Line::Owes { duty: duty.id.clone(), due_ms: duty.due_ms };
        add_line(overlay, incident, &mut record, line, &HistoryEntry::new(&Initiator::Machine, &Sealed::new(), &[]))?;
    }
    store(overlay, incident, &record)
}

fn find_duty<'r, E>(record: &'r mut Incident, duty: &str) -> Result<&'r mut Owing, ApplyError<E>> {
    let owing = record.duties.iter_mut().find(|owing| owing.duty.id == *duty);
    owing.ok_or(ApplyError::Rejected(ErrorCode::NoSuchResource))
}

/// Each warning is stored once. Earlier ones are not stored after later ones.
fn warn<V: View>(overlay: &mut Overlay<'_, V>, incident: u64, duty: &str, percent: u8) -> ApplyResult<Outcome, V> {
    require((1..=100).contains(&percent), ErrorCode::InvalidField)?;
    let mut record = load(overlay, incident)?;
    let owing = find_duty(&mut record, duty)?;
    if owing.warned >= percent || owing.done_ms.is_some() {
        return Ok(done(true));
    }
    owing.warned = percent;
    let line = Line::Warned { duty: duty.to_owned(), percent };
    add_line(overlay, incident, &mut record, line, &HistoryEntry::new(&Initiator::Machine, &Sealed::new(), &[]))?;
    store(overlay, incident, &record)
}

fn fulfil<V: View>(
    overlay: &mut Overlay<'_, V>,
    incident: u64,
    duty: &str,
    entry: &HistoryEntry<'_>,
) -> ApplyResult<Outcome, V> {
    entry.check()?;
    require(entry.by.is_person(), ErrorCode::Forbidden)?;
    let mut record = load(overlay, incident)?;
    let now_ms = overlay.time_ms;
    let owing = find_duty(&mut record, duty)?;
    if owing.done_ms.is_some() {
        return Ok(done(true));
    }
    owing.done_ms = Some(now_ms);
    add_line(overlay, incident, &mut record, Line::Fulfilled { duty: duty.to_owned() }, entry)?;
    store(overlay, incident, &record)
}

/// The incident with this number.
pub fn get<V: View>(view: &V, incident: u64) -> Result<Option<Incident>, V::Error> {
    Ok(view.get(&key::incident(incident))?.map(|value| Incident::from_bytes(&value)))
}

/// Up to `limit` incidents with numbers above `after`, in order.
pub fn list<V: View>(view: &V, after: u64, limit: usize) -> Result<Vec<(u64, Incident)>, V::Error> {
    let prefix = key::incidents();
    let records = view.scan(&prefix, Some(&key::incident(after)), limit)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        Some((u64::from_be_bytes(key[prefix.len()..].try_into().ok()?), Incident::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The number of incidents, and the last number.
pub fn head<V: View>(view: &V) -> Result<IncidentHead, V::Error> {
    Ok(view.get(&key::incident_head())?.map(|value| IncidentHead::from_bytes(&value)).unwrap_or_default())
}

/// The incident's history, oldest first.
pub fn lines<V: View>(view: &V, incident: u64) -> Result<Vec<IncidentLine>, V::Error> {
    let records = view.scan(&key::incident_lines(incident), None, limits::INCIDENT_LINES as usize)?;
    Ok(records.iter().map(|(_, value)| IncidentLine::from_bytes(value)).collect())
}

/// Current and finished runs of playbooks for the incident.
pub fn runs<V: View>(view: &V, incident: u64) -> Result<Vec<(String, Run)>, V::Error> {
    let prefix = key::incident_runs(incident);
    let records = view.scan(&prefix, None, limits::INCIDENT_RUNS)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        Some((str::from_utf8(&key[prefix.len()..]).ok()?.to_owned(), Run::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

#[cfg(test)]
#[path = "incident_tests.rs"]
pub(crate) mod tests;
