//! Reads and changes incidents for staff. The cluster's state decides which changes are possible. This module explains
//! refusals.

use std::sync::Arc;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId};
use chat::incident::{Alarm, IncidentCommand, RunCommand, Sealed, Stage, StepStatus};
use chat::limits;
use chat::state::record::{Incident, Run};
use chat::state::{query, staff};
use cluster::{Cluster, ShardView};
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::{
    DutyInfo, IncidentDone, IncidentInfo, IncidentView, LineInfo, LoweringInfo, NewIncident, RunInfo, StepAnswer,
    StepInfo, stage_name, status_text,
};
use parking_lot::Mutex;
use security::data::nearest::did_you_mean;
use security::detect::alert::{AlertStanding, Severity};
use security::detect::{Alert, Field, SignalFacts};
use security::response::words::{IncidentSealer, IncidentText};
use security::response::{MANUAL_RULE, Mutes, SecurityService, SubjectReader, pending_effect};
use storage::{StorageError, hex};

use crate::operators::admin::staff::{AdminCaller, require_person};
use crate::people::actions::{RemoteActions, StepReach};
use crate::people::notify::Notifier;
use crate::people::notify::approval::{NoticeApproval, is_notice};

/// Number of incidents that are read at once.
const PAGE_SIZE: usize = 500;

#[derive(Clone)]
pub struct IncidentService {
    pub(in crate::operators::admin) cluster: Cluster,
    pub(in crate::operators::admin) words: IncidentSealer,
    pub(in crate::operators::admin) security: SecurityService,
    pub(in crate::operators::admin) mutes: Mutes,
    /// Counts the users on other nodes that a step would affect.
    pub(super) remote_actions: RemoteActions,
    /// Has the texts of notices.
    pub(super) notifier: Notifier,
    /// What incidents are about, as far as it was read.
    pub(super) subjects: Arc<Mutex<SubjectReader>>,
}

impl IncidentService {
    pub fn new(
        cluster: Cluster,
        words: IncidentSealer,
        security: SecurityService,
        mutes: Mutes,
        remote_actions: RemoteActions,
        notifier: Notifier,
    ) -> Self {
        Self { cluster, words, security, mutes, remote_actions, notifier, subjects: Arc::default() }
    }

    /// The metadata shard, with everything that was committed before the call.
    pub(in crate::operators::admin) async fn metadata(&self) -> Result<ShardView, OperatorRefusal> {
        metadata::read(&self.cluster).await
    }

    /// Incidents, the newest first. `all` includes those that are over. `app` selects those of one app.
    pub(in crate::operators::admin) async fn list(
        &self,
        all: bool,
        limit: usize,
        app: Option<&AppId>,
    ) -> Result<Vec<IncidentInfo>, OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut after = 0;
        let mut found = Vec::new();
        loop {
            let page = query::incidents(&meta, after, PAGE_SIZE)?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            found.extend(page.into_iter().filter(|(_, incident)| all || !incident.stage.is_over()));
        }
        if let Some(app) = app {
            let mut of_app = Vec::new();
            for (id, incident) in found {
                if self.is_about(&meta, id, app)? {
                    of_app.push((id, incident));
                }
            }
            found = of_app;
        }
        let newest = found.into_iter().rev().take(limit);
        newest.map(|(id, incident)| self.with_open_questions(&meta, id, incident)).collect()
    }

    /// True if the first alert of the incident was about the app.
    fn is_about(&self, meta: &ShardView, id: u64, app: &AppId) -> Result<bool, StorageError> {
        let alarm = query::incident_lines(meta, id, 0, 1)?.first().and_then(|line| self.words.open(&line.words));
        let Some(IncidentText::Alert(alert)) = alarm else { return Ok(false) };
        let mut named = alert.key.iter().filter(|(field, _)| *field == Field::App).map(|(_, value)| value.as_str());
        Ok(named.next().or(alert.facts.app.as_deref()) == Some(app.as_str()))
    }

    /// An incident of another app is reported as missing.
    pub(super) async fn require_app(&self, id: u64, app: &AppId) -> Result<(), OperatorRefusal> {
        let about = self.is_about(&self.metadata().await?, id, app)?;
        if about { Ok(()) } else { Err(not_found(id)) }
    }

    fn with_open_questions(
        &self,
        meta: &ShardView,
        id: u64,
        incident: Incident,
    ) -> Result<IncidentInfo, OperatorRefusal> {
        let runs = query::incident_runs(meta, id)?;
        let steps = runs.iter().flat_map(|(_, run)| &run.steps);
        // An incident that is over, or part of another one, needs no decision.
        let steps = steps.filter(|step| step.status == StepStatus::Asking && !incident.stage.is_over());
        let decisions_ms: Vec<u64> = steps.map(|step| step.until_ms).collect();
        let lowering = query::lowering(meta, id, &incident)?.map(LoweringInfo::from);
        let asking = decisions_ms.len() + usize::from(lowering.is_some());
        let duties = incident.duties.iter().filter(|owing| owing.done_ms.is_none()).map(|owing| owing.duty.due_ms);
        let due_ms = duties.chain(decisions_ms).min().filter(|_| !incident.stage.is_over());
        Ok(IncidentInfo { asking, lowering, due_ms, ..self.info(id, incident) })
    }

    fn info(&self, id: u64, incident: Incident) -> IncidentInfo {
        let tables = self.security.tables();
        let duty = |owing: &chat::state::record::Owing| {
            let about = tables.deadlines.describe(&owing.duty.id);
            DutyInfo {
                id: owing.duty.id.clone(),
                title: about.map_or_else(|| owing.duty.id.clone(), |(title, _)| title.to_owned()),
                due_ms: owing.duty.due_ms,
                done_ms: owing.done_ms,
                template: about.and_then(|(_, template)| template.map(str::to_owned)),
            }
        };
        let duties = incident.duties.iter().map(duty).collect();
        let title = match tables.rules.rule(&incident.rule) {
            Some(rule) => rule.title.clone(),
            None => "declared by staff".to_owned(),
        };
        IncidentInfo::new(id, incident, title, duties)
    }

    pub(super) async fn show(&self, id: u64) -> Result<IncidentView, OperatorRefusal> {
        let meta = self.metadata().await?;
        let incident = query::incident(&meta, id)?.ok_or_else(|| not_found(id))?;
        let next = incident.stage.next().to_vec();
        let lines = query::incident_lines(&meta, id, 0, limits::INCIDENT_LINES as usize)?;
        let lines = lines.into_iter().map(|line| LineInfo {
            at_ms: line.at_ms,
            by: line.by,
            line: line.line,
            words: self.words.open(&line.words).map(for_clients),
            evidence: line.evidence.iter().map(|hash| hex(hash)).collect(),
        });
        let runs = query::incident_runs(&meta, id)?;
        let mut runs: Vec<RunInfo> = runs.into_iter().map(|(name, run)| self.run(name, run)).collect();
        self.add_reach(&meta, id, &mut runs).await?;
        let incident = self.with_open_questions(&meta, id, incident)?;
        Ok(IncidentView { incident, next, runs, lines: lines.collect() })
    }

    fn run(&self, name: String, run: Run) -> RunInfo {
        let tables = self.security.tables();
        // Another version of the playbook has other steps.
        let playbook = tables.playbook(&name).filter(|playbook| playbook.digest == run.digest);
        let step = |(number, step): (usize, chat::state::record::Step)| {
            let known = playbook.as_ref().and_then(|playbook| playbook.steps.get(number));
            StepInfo {
                id: known.map_or_else(|| number.to_string(), |known| known.id.clone()),
                verb: known.map(|known| known.verb),
                phase: known.map(|known| known.phase),
                status: step.status,
                attempt: step.attempt,
                targets: step.targets,
                acts_on: Vec::new(),
                people: None,
                locks_out: None,
                notice: None,
                ttl_ms: None,
                until_ms: step.until_ms,
                approvers: step.approvers,
                approved: step.approved,
                undo_ms: step.undo_ms,
            }
        };
        let title = playbook.as_ref().map_or_else(|| name.clone(), |playbook| playbook.title.clone());
        let steps = run.steps.into_iter().enumerate().map(step).collect();
        RunInfo { run: name, title, by: run.by, started_ms: run.started_ms, steps }
    }

    /// Seals a text of staff. It must not be empty.
    pub(super) fn seal(&self, field: &str, text: &str) -> Result<Sealed, OperatorRefusal> {
        let text = text.trim();
        if text.is_empty() || text.len() > limits::INCIDENT_TEXT_BYTES / 2 {
            let message = format!("{field}: expected a text of 1 to {} bytes", limits::INCIDENT_TEXT_BYTES / 2);
            return Err(OperatorRefusal::new(ErrorCode::InvalidField, message));
        }
        Ok(self.words.seal(&IncidentText::Text(text.to_owned())))
    }

    /// Raises and declares an incident. The deadlines of the law start now.
    pub(crate) async fn declare(
        &self,
        caller: &AdminCaller,
        new: NewIncident,
    ) -> Result<IncidentDone, OperatorRefusal> {
        self.declare_about(caller, new, None).await
    }

    /// `staff` is the staff member who has caused it.
    pub(in crate::operators::admin) async fn declare_about(
        &self,
        caller: &AdminCaller,
        new: NewIncident,
        staff: Option<&str>,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let reason = self.seal("reason", &new.reason)?;
        let category = new.category;
        let level = new.level;
        let drill = new.drill;
        let subjects = new.subjects.max(new.users.len() as u64);
        let correlation = *new.id.as_bytes();
        let rule = MANUAL_RULE.to_owned();
        let playbook = new.playbook.as_deref().map(|id| self.declarable(id)).transpose()?;
        let mut alert = manual_alert(new);
        alert.facts.staff = staff.map(Into::into);
        let at_ms = alert.at_ms;
        let detail = self.words.seal(&IncidentText::Alert(Box::new(alert)));
        let alarm = Alarm { correlation, rule, category, level, at_ms, subjects, drill, detail };
        let (incident, new) = self.propose(0, IncidentCommand::Raise { alarm: alarm.clone() }).await?;
        if let Some(rule) = playbook {
            self.propose(0, IncidentCommand::Raise { alarm: Alarm { rule, ..alarm } }).await?;
        }
        let to = Stage::Declared;
        let by = caller.initiator();
        let evidence = Vec::new();
        let declare = IncidentCommand::Move { incident, to, by: by.clone(), reason: reason.clone(), evidence };
        let done = self.change(incident, declare).await?;
        if done.changed || !new {
            return Ok(done);
        }
        // The coordinator has declared the incident in between. The reason is added to its history anyway.
        let evidence = Vec::new();
        self.change(incident, IncidentCommand::Note { incident, by, text: reason, evidence }).await
    }

    fn declarable(&self, id: &str) -> Result<String, OperatorRefusal> {
        let all = self.security.tables().playbooks.iter().filter(|playbook| playbook.can_be_declared());
        let all: Vec<&str> = all.map(|playbook| playbook.id.as_str()).collect();
        let found = all.contains(&id).then(|| id.to_owned());
        found.ok_or_else(|| {
            OperatorRefusal::invalid(format!("playbook: expected one of {}{}", all.join(", "), did_you_mean(id, &all)))
        })
    }

    pub(super) async fn answer(
        &self,
        incident: u64,
        caller: &AdminCaller,
        answer: StepAnswer,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let StepAnswer { run, step, approve, reason, text, acts_on, insist } = answer;
        let reason = self.seal("reason", &reason)?;
        let meta = self.metadata().await?;
        // An operator who works alone has only the root account.
        if staff::officers(&meta, unix_ms())? > 0 {
            require_person(caller, "approving a step")?;
        }
        let runs = query::incident_runs(&meta, incident)?;
        let found = runs.into_iter().find(|(name, _)| *name == run).map(|(name, run)| self.run(name, run));
        let mut found = found.ok_or_else(|| {
            OperatorRefusal::new(
                ErrorCode::NoSuchResource,
                format!("playbook {run} is not running for incident {incident}"),
            )
        })?;
        let index = found.steps.iter().position(|one| one.id == step);
        let place = index.and_then(|place| Some((u16::try_from(place).ok()?, place)));
        let (number, place) = place.ok_or_else(|| {
            let all: Vec<&str> = found.steps.iter().map(|step| step.id.as_str()).collect();
            OperatorRefusal::new(
                ErrorCode::NoSuchResource,
                format!("{run} has no step {step}. The steps are {}", all.join(", ")),
            )
        })?;
        if approve && found.by == caller.initiator() {
            let message = "the person who started a playbook cannot approve its steps: another person has to";
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        let info = &mut found.steps[place];
        if info.status != StepStatus::Asking {
            let message =
                format!("step {step} of {run} is not waiting for approval: it is {}", status_text(info.status));
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        if !approve {
            Box::pin(self.check_refusing(caller, incident, &step)).await?;
        }
        let tables = (&self.words, &**self.security.tables());
        let effect = pending_effect(&meta, tables, incident, (&run, number))?;
        if approve
            && !insist
            && let Some((effect, about)) = &effect
            && let Some(why) = StepReach::of((effect, about), &self.cluster, &self.remote_actions).await?.locks_out
        {
            let message = format!("{why}: use --insist to approve it anyway");
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        let is_other = |read: &Vec<String>| effect.as_ref().is_some_and(|(effect, _)| effect.action.targets != *read);
        if approve && acts_on.as_ref().is_some_and(is_other) {
            let message = "the step's targets have changed since you read it: read it again, then approve it";
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, message));
        }
        if let Some((effect, about)) = effect.filter(|(effect, _)| approve && is_notice(effect.action.verb)) {
            let by = caller.name().to_owned();
            let approval = NoticeApproval { by, reason, approvers: info.approvers, read: text };
            let changed = self.notifier.approve(&effect, &about, approval).await?;
            return self.current(incident, changed).await;
        }
        let command = RunCommand::Answer { step: number, by: caller.initiator(), approve, reason };
        self.change(incident, IncidentCommand::Run { incident, playbook: run, command }).await
    }

    /// Proposes a change, and returns the incident's new state.
    pub(super) async fn change(
        &self,
        incident: u64,
        command: IncidentCommand,
    ) -> Result<IncidentDone, OperatorRefusal> {
        let (_, changed) = self.propose(incident, command).await?;
        self.current(incident, changed).await
    }

    /// The incident's state after a change.
    pub(super) async fn current(&self, incident: u64, changed: bool) -> Result<IncidentDone, OperatorRefusal> {
        let meta = self.metadata().await?;
        let record = query::incident(&meta, incident)?.ok_or_else(|| not_found(incident))?;
        Ok(IncidentDone { changed, incident: self.with_open_questions(&meta, incident, record)?, undone: None })
    }

    /// Returns the number in the outcome, and true if the command changed anything.
    async fn propose(&self, incident: u64, command: IncidentCommand) -> Result<(u64, bool), OperatorRefusal> {
        let command_entry = Command::Cluster(ClusterCommand::Incident { command: Box::new(command.clone()) });
        match self.cluster.submit(ShardId::META, command_entry).await?.outcome {
            Outcome::Applied { seq, duplicate } => {
                self.security.notify_changed();
                Ok((seq, !duplicate))
            }
            Outcome::Rejected(ErrorCode::NoSuchResource)
                if !matches!(command, IncidentCommand::Fulfil { .. } | IncidentCommand::AnswerLowering { .. }) =>
            {
                Err(not_found(incident))
            }
            Outcome::Rejected(code) => {
                Err(OperatorRefusal::new(code, self.refusal_message(incident, &command, code).await))
            }
        }
    }

    /// Explains a refusal to the caller.
    async fn refusal_message(&self, incident: u64, command: &IncidentCommand, code: ErrorCode) -> String {
        let incident_record = match self.metadata().await {
            Ok(meta) => query::incident(&meta, incident).ok().flatten(),
            Err(_) => None,
        };
        let Some(record) = incident_record else { return code.name().to_owned() };
        let state = format!("incident {incident} is {}", stage_name(record.stage));
        match (command, code) {
            (IncidentCommand::Move { to: Stage::Closed, .. }, _) if record.stage.next().contains(&Stage::Closed) => {
                let owed: Vec<&str> =
                    record.duties.iter().filter(|owing| owing.done_ms.is_none()).map(|o| &*o.duty.id).collect();
                format!("{state} and has open duties: {}. Mark them as done with campanile incident fulfil", owed.join(", "))
            }
            (IncidentCommand::Move { .. }, _) if record.stage.is_over() => {
                format!("{state}: use campanile incident reopen first")
            }
            (IncidentCommand::Move { .. }, _) => {
                let next: Vec<&str> = record.stage.next().iter().map(|stage| stage_name(*stage)).collect();
                format!("{state}: the next stage can be {}", next.join(" or "))
            }
            (IncidentCommand::Fulfil { duty, .. }, ErrorCode::NoSuchResource) => {
                let all: Vec<&str> = record.duties.iter().map(|owing| owing.duty.id.as_str()).collect();
                let all = if all.is_empty() { "none".to_owned() } else { all.join(", ") };
                format!("incident {incident} has no duty {duty}. Its duties: {all}")
            }
            (IncidentCommand::Merge { into, .. }, _) => format!(
                "{state}; both incidents must be open and different, and a drill can only be merged with a drill: \
                 campanile incident show {into}"
            ),
            (IncidentCommand::Reopen { .. }, _) => format!("{state}: only incidents that are over, and were not merged, can be reopened"),
            (IncidentCommand::Grade { .. }, ErrorCode::InvalidField) => {
                "one level would rise and the other fall: raise the one first, then request lowering the other"
                    .to_owned()
            }
            (IncidentCommand::Grade { .. }, _) if !record.stage.is_over() => {
                "lowering a level needs two people with personal accounts: campanile staff add NAME --role security"
                    .to_owned()
            }
            (IncidentCommand::AnswerLowering { .. }, ErrorCode::NoSuchResource) => format!(
                "this request for a lower level is no longer open: it was answered, or the level has changed; campanile \
                 incident show {incident}"
            ),
            (IncidentCommand::AnswerLowering { .. }, _) => {
                "neither the person who requested a lower level nor the root account can approve it: another person has to"
                    .to_owned()
            }
            (IncidentCommand::Classify { .. }, _) => format!("{state}: use campanile incident reopen first"),
            (IncidentCommand::Run { .. }, _) => "a person can approve a step only once, and not if they started the playbook".to_owned(),
            _ => format!("{}: {state}", code.name()),
        }
    }
}

/// The API shows paging as a sentence, which the console translates.
fn for_clients(words: IncidentText) -> IncidentText {
    match words {
        IncidentText::Paged { level } => {
            IncidentText::Text(format!("People on call were told that the level is {level} now"))
        }
        words => words,
    }
}

/// An alert as a rule would have raised it. Evidence and notices depend on it.
pub(super) fn manual_alert(new: NewIncident) -> Alert {
    let NewIncident { category, level, app, users, reason, .. } = new;
    let subject = users.first().map(|user| user.as_str().into());
    Alert {
        rule: MANUAL_RULE.to_owned(),
        version: 0,
        at_ms: unix_ms(),
        standing: AlertStanding::Active,
        category,
        level,
        severity: Severity::High,
        confidence: 1_000,
        key: Vec::new(),
        measured: Vec::new(),
        values: users,
        values_of: Some(Field::Subject),
        facts: SignalFacts {
            app: app.map(Into::into),
            subject,
            reason: Some(reason.trim().to_owned().into()),
            ..SignalFacts::default()
        },
        contain: Vec::new(),
        repeats: 0,
    }
}

pub(super) fn not_found(id: u64) -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::NoSuchResource, format!("there is no incident {id}: campanile incident list --all"))
}
