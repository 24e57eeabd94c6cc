//! What an incident is about: its addresses and users. Staff merges incidents about the same attack, and frees those who
//! are innocent.

use std::collections::BTreeSet;

use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::incident::{IncidentCommand, Stage};
use chat::state::query;
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::{Free, Freed, IncidentDone, IncidentInfo, Move, Reopen, Take};
use security::detect::attack::source_name;

use super::service::IncidentService;
use super::undo::{TRUSTED_MS, automatic_measures, refused};
use crate::operators::admin::staff::AdminCaller;
use crate::people::privacy::readers::PeopleRead;

/// Addresses and users in a list of incidents.
pub(super) const NAMED: usize = 3;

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

    /// Changes the stage. A false alarm is undone.
    pub(super) async fn advance(
        &self,
        incident: u64,
        caller: &AdminCaller,
        wanted: Move,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let Move { to, reason } = wanted;
        let words = self.seal("reason", &reason)?;
        if to.is_over() {
            Box::pin(self.check_ending(caller, incident, &reason)).await?;
        }
        let by = caller.initiator();
        let command = IncidentCommand::Move { incident, to, by, reason: words, evidence: Vec::new() };
        let held = automatic_measures(&self.metadata().await?)?;
        let mut done = self.change(incident, command).await?;
        if to == Stage::FalsePositive && done.changed && !done.incident.drill {
            done.undone = Some(Box::pin(self.undo_false_alarm(incident, held, caller, &reason)).await?);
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
                let named = subjects.addresses.iter().chain(&subjects.suspects).map(|value| source_name(value));
                let named: BTreeSet<String> = named.collect();
                let mutes = self.mutes.all()?.into_iter().filter(|mute| mute.rule == kind.name());
                for value in mutes.filter_map(|mute| mute.value).filter(|value| named.contains(&source_name(value))) {
                    self.mutes.unmute(kind.name(), Some(&value)).await.map_err(refused)?;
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
            Box::pin(self.check_ending(caller, incident, &reason)).await?;
            let by = caller.initiator();
            let merge = IncidentCommand::Merge { incident, into, by, reason: sealed.clone() };
            last = Some(self.change(incident, merge).await?);
        }
        let changed = last.is_some_and(|done| done.changed);
        self.current(into, changed).await
    }

    /// Ends what playbooks hold back of an address or user, whatever the incident. With `innocent`, it is trusted too.
    pub(super) async fn free(&self, incident: u64, caller: &AdminCaller, free: Free) -> Result<Freed, OperatorRefusal> {
        let Free { whom, innocent, reason } = free;
        let sealed = self.seal("reason", &reason)?;
        let trust = innocent.then_some((incident, reason.as_str()));
        let undone = Box::pin(self.free_source(&source_name(&whom), trust, caller)).await?;
        let by = caller.initiator();
        self.change(incident, IncidentCommand::Note { incident, by, text: sealed, evidence: Vec::new() }).await?;
        let believed_until_ms = (!undone.trusted.is_empty()).then(|| unix_ms() + TRUSTED_MS);
        Ok(Freed { ended: undone.ended.len(), believed_until_ms })
    }
}
