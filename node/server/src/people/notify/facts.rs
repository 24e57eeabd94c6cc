//! The facts of notices and reports about an incident, from the cluster's state and the configuration.

use std::collections::BTreeMap;

use chat::ids::ShardId;
use chat::incident::{Initiator, StepStatus};
use chat::state::record::{Incident, IncidentLine, Run, Step};
use chat::state::{incident, query};
use node_base::clock::display_utc;
use security::incident::case::is_run_of;
use security::incident::facts::{IncidentFacts, ServiceFacts, StrangerLogin, TextPurpose};
use security::incident::template::Variable;
use security::playbook::decide::STRANGER_LOGINS;
use security::playbook::{Context, EffectKey, Verb};
use security::response::words::IncidentText;
use security::response::{ActionError, MANUAL_RULE};

use super::NotifierInner;
use super::victims::parse_login;

/// An incident in the cluster's state.
pub(super) struct IncidentState {
    pub(super) id: u64,
    pub(super) record: Incident,
    runs: Vec<(String, Run)>,
    /// What happened, in the words of the person who declared it.
    sentence: Option<String>,
    /// Logins of strangers to accounts, by user.
    pub(super) logins: BTreeMap<String, StrangerLogin>,
}

impl IncidentState {
    /// Adds what the history tells.
    fn read_line(&mut self, line: &IncidentLine, text: IncidentText) {
        match text {
            IncidentText::Text(text) => {
                let is_first = self.record.rule == MANUAL_RULE && self.sentence.is_none();
                if is_first && matches!(line.by, Initiator::Person(_)) {
                    self.sentence = Some(text);
                }
            }
            IncidentText::Alert(alert) if alert.family() == "A05" => {
                let ip = alert.facts.ip.map(|ip| ip.to_string());
                let place =
                    ip.as_deref().into_iter().chain(alert.facts.country.as_deref()).collect::<Vec<_>>().join(", ");
                for user in alert.subjects() {
                    let login = StrangerLogin { time_ms: alert.at_ms, place: place.clone(), is_certain: false };
                    self.logins.entry(user).or_insert(login);
                }
            }
            IncidentText::Given(given) => {
                let found = given.values.get(STRANGER_LOGINS).into_iter().flatten();
                self.logins.extend(found.filter_map(|login| parse_login(login)));
            }
            _ => {}
        }
    }

    /// The state of the step. `None` if it is of no playbook.
    pub(super) fn step(&self, key: &EffectKey) -> Option<&Step> {
        let (_, run) = self.runs.iter().find(|(name, _)| *name == key.playbook)?;
        run.steps.get(usize::from(key.step))
    }
}

impl NotifierInner {
    /// Reads the incident, with everything that was committed before the call.
    pub(super) async fn load_incident(&self, id: u64) -> Result<IncidentState, ActionError> {
        let read_error = |why: &dyn std::fmt::Display| ActionError(format!("cannot read incident {id}: {why}"));
        self.cluster.read_barrier(ShardId::META).await.map_err(|error| read_error(&error))?;
        let meta = self.cluster.view(ShardId::META).ok_or_else(|| read_error(&"this node has no metadata shard"))?;
        let record = incident::get(&meta, id).map_err(|error| read_error(&error))?;
        let record = record.ok_or_else(|| ActionError(format!("there is no incident {id}")))?;
        let runs = query::incident_runs(&meta, id).map_err(|error| read_error(&error))?;
        let mut state = IncidentState { id, record, runs, sentence: None, logins: BTreeMap::new() };
        for line in incident::lines(&meta, id).map_err(|error| read_error(&error))? {
            if let Some(text) = self.incident_words.open(&line.words) {
                state.read_line(&line, text);
            }
        }
        Ok(state)
    }

    /// The verbs of completed steps. Steps of playbooks that are not built in are missing.
    fn completed_verbs(&self, state: &IncidentState) -> Vec<Verb> {
        let mut done = Vec::new();
        for (id, run) in &state.runs {
            let Some(playbook) = self.playbooks.iter().find(|playbook| is_run_of(id, &playbook.id)) else { continue };
            let steps = playbook.steps.iter().zip(&run.steps);
            done.extend(steps.filter(|(_, at)| at.status == StepStatus::Done).map(|(step, _)| step.verb));
        }
        done
    }

    /// The number of affected users, as far as it is known: at least those whose accounts were restricted, or into whose
    /// accounts an attacker got.
    fn affected_users(&self, state: &IncidentState) -> u64 {
        let mut people = state.record.subjects.max(state.logins.len() as u64);
        for (id, run) in &state.runs {
            let Some(playbook) = self.playbooks.iter().find(|playbook| is_run_of(id, &playbook.id)) else { continue };
            let steps = playbook.steps.iter().zip(&run.steps);
            let done = steps.filter(|(step, at)| at.status == StepStatus::Done && step.verb.limits().affects_users);
            people = done.map(|(_, at)| u64::from(at.targets)).fold(people, u64::max);
        }
        people
    }

    /// The playbook whose texts fit: the one that acts, if it ships with the program, or else the one for the rule. So
    /// a text that a person requests says as much as one of a playbook.
    fn playbook_of<'a>(&'a self, run: &'a str, rule: &str) -> &'a str {
        if self.playbooks.iter().any(|playbook| is_run_of(run, &playbook.id)) {
            return run;
        }
        self.playbooks.iter().find(|playbook| playbook.is_triggered_by(rule)).map_or(run, |playbook| &playbook.id)
    }

    /// All variables of the templates. `login`: the stranger's login to the account of the one reader.
    pub(super) fn variables(
        &self,
        (run, context, args): (&str, &Context, &BTreeMap<String, Vec<String>>),
        state: &IncidentState,
        language: &str,
        purpose: TextPurpose,
        login: Option<&StrangerLogin>,
    ) -> BTreeMap<String, Variable> {
        let rule = context.values.get("alert.rule").and_then(|rules| rules.last()).unwrap_or(&state.record.rule);
        let done = self.completed_verbs(state);
        let facts = IncidentFacts {
            id: state.id,
            incident: &state.record,
            rule,
            run: self.playbook_of(run, rule),
            done: &done,
            people: self.affected_users(state),
            records: context.numbers.get("impact.records").map(|count| *count as u64),
            sentence: state.sentence.as_deref(),
            service: ServiceFacts {
                name: &self.config.service,
                operator: &self.config.operator,
                contact: &self.config.contact,
                place: &self.config.place,
                my_data: self.my_data.as_deref(),
            },
            args,
            display_time: display_utc,
        };
        facts.variables(&self.cases, language, purpose, login)
    }
}
