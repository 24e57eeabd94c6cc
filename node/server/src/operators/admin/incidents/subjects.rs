//! What an incident is about: its addresses and users. Staff merges incidents about the same attack, and frees those who
//! are innocent. They are believed for a while: detection goes on to count, but suspects them of nothing of the kind.

use std::collections::BTreeSet;

use chat::command::Command;
use chat::containment::{Contained, SecurityCommand, incident_of_step, is_playbook_step};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::incident::{IncidentCommand, Stage};
use chat::state::{containment, query};
use cluster::outcome::propose;
use ipnet::IpNet;
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::{Free, Freed, IncidentDone, IncidentInfo, Move, Reopen, Take};
use security::detect::Mute;
use security::detect::attack::{AttackKind, AttackSubjects};

use super::service::{IncidentService, not_found};
use crate::operators::admin::staff::AdminCaller;
use crate::people::privacy::readers::PeopleRead;

/// The time for which staff's judgement holds: 30 days. Addresses change hands.
const BELIEVED_MS: u64 = 30 * 24 * 3_600 * 1_000;
/// Addresses and users in a list of incidents.
pub(super) const NAMED: usize = 3;
/// The most addresses and users that one judgement frees. The list of mutes is short.
const FREED: usize = 50;

impl IncidentService {
    /// Adds the subjects to incidents for staff who may see them. The record of the request names the first `recorded`
    /// users of each.
    pub(super) async fn add_subjects(
        &self,
        incidents: &mut [IncidentInfo],
        people: &PeopleRead,
        recorded: usize,
    ) -> Result<(), OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut reader = self.subjects.lock();
        for info in incidents {
            let Some(record) = query::incident(&meta, info.id)? else { continue };
            let subjects = reader.read(&meta, &self.words, info.id, record.lines)?;
            info.app.clone_from(&subjects.app);
            info.advisory.clone_from(&subjects.advisory);
            info.address_count = subjects.addresses.len() as u64;
            info.addresses = subjects.addresses.iter().take(NAMED).cloned().collect();
            info.people_count = subjects.users.len() as u64;
            info.people = subjects.users.iter().take(NAMED).cloned().collect();
            if let Some(reported) = &subjects.reported {
                info.title.clone_from(reported);
            }
            let Some(app) = info.app.as_deref().and_then(|app| AppId::new(app).ok()) else { continue };
            let users = subjects.users.iter().take(recorded).filter_map(|user| UserId::new(user.as_str()).ok());
            users.for_each(|user| people.add(&app, &user));
        }
        Ok(())
    }

    /// Names all users of an incident in the record of the request.
    pub(in crate::operators::admin) async fn show_people(
        &self,
        id: u64,
        people: &PeopleRead,
    ) -> Result<(), OperatorRefusal> {
        let subjects = self.subjects_of(&self.metadata().await?, id)?;
        let Some(app) = subjects.app.as_deref().and_then(|app| AppId::new(app).ok()) else { return Ok(()) };
        let users = subjects.users.iter().filter_map(|user| UserId::new(user.as_str()).ok());
        users.for_each(|user| people.add(&app, &user));
        Ok(())
    }

    fn subjects_of(&self, meta: &cluster::ShardView, id: u64) -> Result<AttackSubjects, OperatorRefusal> {
        let record = query::incident(meta, id)?.ok_or_else(|| not_found(id))?;
        Ok(self.subjects.lock().read(meta, &self.words, id, record.lines)?.clone())
    }

    /// Changes the stage. A false alarm frees everybody whom the incident was about.
    pub(super) async fn advance(
        &self,
        incident: u64,
        caller: &AdminCaller,
        wanted: Move,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let Move { to, reason } = wanted;
        let words = self.seal("reason", &reason)?;
        let by = caller.initiator();
        let command = IncidentCommand::Move { incident, to, by, reason: words, evidence: Vec::new() };
        let done = self.change(incident, command).await?;
        if to == Stage::FalsePositive && done.changed && !done.incident.drill {
            let subjects = self.subjects_of(&self.metadata().await?, incident)?;
            let innocent: Vec<String> =
                subjects.addresses.iter().chain(&subjects.suspects).take(FREED).cloned().collect();
            self.believe(&subjects, &innocent, caller, &format!("incident {incident} was a false alarm: {reason}"))
                .await?;
            self.release(&innocent, Some(incident), caller).await?;
        }
        Ok(done)
    }

    /// Reopens the incident. If it was held to be a false alarm, no subject is trusted any more because of it.
    pub(super) async fn reopen(
        &self,
        incident: u64,
        caller: &AdminCaller,
        Reopen { reason }: Reopen,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let reason = self.seal("reason", &reason)?;
        let meta = self.metadata().await?;
        let was_false = query::incident(&meta, incident)?.is_some_and(|record| record.stage == Stage::FalsePositive);
        let by = caller.initiator();
        let done = self.change(incident, IncidentCommand::Reopen { incident, by, reason }).await?;
        if was_false && done.changed {
            let subjects = self.subjects_of(&meta, incident)?;
            for kind in subjects.kinds() {
                for value in subjects.addresses.iter().chain(&subjects.suspects).take(FREED) {
                    self.mutes.unmute(kind.name(), Some(value)).await.map_err(refused)?;
                }
            }
        }
        Ok(done)
    }

    /// Merges incidents into this one, all with one reason.
    pub(super) async fn take(
        &self,
        into: u64,
        caller: &AdminCaller,
        Take { incidents, reason }: Take,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let sealed = self.seal("reason", &reason)?;
        let others: BTreeSet<u64> = incidents.into_iter().filter(|one| *one != into).collect();
        if others.is_empty() {
            let message = "incidents: expected the numbers of other incidents";
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
        }
        let mut last = None;
        for incident in others {
            let by = caller.initiator();
            let merge = IncidentCommand::Merge { incident, into, by, reason: sealed.clone() };
            last = Some(self.change(incident, merge).await?);
        }
        let changed = last.is_some_and(|done| done.changed);
        self.current(into, changed).await
    }

    /// Ends what playbooks hold back of an address or user, whatever the incident. With `innocent`, it is believed too.
    pub(super) async fn free(&self, incident: u64, caller: &AdminCaller, free: Free) -> Result<Freed, OperatorRefusal> {
        let Free { whom, innocent, reason } = free;
        let sealed = self.seal("reason", &reason)?;
        let subjects = self.subjects_of(&self.metadata().await?, incident)?;
        let whom = address_text(&whom);
        let freed = vec![whom.clone()];
        if innocent {
            let why = format!("incident {incident} is not about it: {reason}");
            self.believe(&subjects, &freed, caller, &why).await?;
        }
        let ended = self.release(&freed, None, caller).await?;
        let by = caller.initiator();
        self.change(incident, IncidentCommand::Note { incident, by, text: sealed, evidence: Vec::new() }).await?;
        Ok(Freed { ended, believed_until_ms: innocent.then(|| unix_ms() + BELIEVED_MS) })
    }

    /// Mutes the rules that judged them, and all others that suspect them of the same kind of attack.
    async fn believe(
        &self,
        subjects: &AttackSubjects,
        innocent: &[String],
        caller: &AdminCaller,
        reason: &str,
    ) -> Result<(), OperatorRefusal> {
        let kinds: Vec<AttackKind> = subjects.kinds().collect();
        for value in innocent {
            for kind in &kinds {
                let mute = Mute {
                    rule: kind.name().to_owned(),
                    value: Some(value.clone()),
                    owner: caller.name().to_owned(),
                    reason: reason.to_owned(),
                    until_ms: 0,
                };
                self.mutes.mute(mute, BELIEVED_MS).await.map_err(refused)?;
            }
        }
        self.metadata().await?;
        Ok(self.security.apply_mutes(&self.mutes)?)
    }

    /// Releases what playbooks hold back of these, and of all others for this incident and those merged into it. Returns
    /// the number.
    async fn release(
        &self,
        innocent: &[String],
        incident: Option<u64>,
        caller: &AdminCaller,
    ) -> Result<usize, OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut incidents = Vec::new();
        let mut waiting: Vec<u64> = incident.into_iter().collect();
        while let Some(id) = waiting.pop().filter(|id| !incidents.contains(id)) {
            waiting.extend(merged_into(&meta, id)?);
            incidents.push(id);
        }
        let of_incident = |by: &str| incident_of_step(by).is_some_and(|id| incidents.contains(&id));
        let all = containment::all(&meta)?;
        let held = all.into_iter().filter(|(what, held)| {
            let is_innocent = held_subject(what).is_some_and(|subject| innocent.contains(&subject));
            held.until_ms > unix_ms() && is_playbook_step(&held.by) && (is_innocent || of_incident(&held.by))
        });
        let mut ended = 0;
        for (what, _) in held {
            let release = SecurityCommand::Release { what, by: caller.by().to_owned() };
            propose(&self.cluster, ShardId::META, Command::Security(release)).await.map_err(refused)?;
            ended += 1;
        }
        Ok(ended)
    }
}

fn merged_into(meta: &cluster::ShardView, id: u64) -> Result<Vec<u64>, OperatorRefusal> {
    use chat::state::record::Line;
    let lines = query::incident_lines(meta, id, 0, chat::limits::INCIDENT_LINES as usize)?;
    Ok(lines
        .into_iter()
        .filter_map(|line| if let Line::Took { from } = line.line { Some(from) } else { None })
        .collect())
}

/// The address or user that is held back, as incidents name it.
fn held_subject(what: &Contained) -> Option<String> {
    match what {
        Contained::NetBlocked { net } | Contained::NetChallenged { net } | Contained::NetThrottled { net } => {
            Some(address_text(&net.to_string()))
        }
        // A legal hold restricts no user.
        Contained::UserKept { .. } => None,
        _ => what.user().map(ToString::to_string),
    }
}

/// A network of one address is written as the address.
fn address_text(text: &str) -> String {
    match text.parse::<IpNet>() {
        Ok(net) if net.prefix_len() == net.max_prefix_len() => net.addr().to_string(),
        _ => text.to_owned(),
    }
}

fn refused(code: ErrorCode) -> OperatorRefusal {
    let message = match code {
        ErrorCode::LimitReached => "too many mutes at once: end some with campanile security unmute".to_owned(),
        code => format!("the cluster refused: {}", code.name()),
    };
    OperatorRefusal::new(code, message)
}
