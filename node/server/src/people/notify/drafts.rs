//! Drafts of reports, and tasks of operators: rendered, sealed, and stored in the cluster's state in parts that fit.
//! Nothing is sent.

use std::collections::BTreeMap;

use chat::command::{ClusterCommand, Command, Outcome};
use chat::ids::ShardId;
use chat::incident::{Duty, IncidentCommand};
use chat::limits;
use chat::notice::NoticeCommand;
use node_base::clock::unix_ms;
use node_control::notices::DraftEdit;
use security::data::Millis;
use security::incident::drafts::{DraftText, Drafts, PURPOSE};
use security::incident::facts::TextPurpose;
use security::incident::notice::gaps;
use security::playbook::{Context, PlaybookEffect};
use security::response::{ActionError, StepResult};

use super::NotifierInner;
use super::facts::IncidentState;

/// All forms for recipients outside of the service, first reports first.
pub const FORMS: [&str; 8] =
    ["cac_initial", "cac_continuation", "cac_30d", "controller", "gdpr33", "gdpr34", "pipl57", "cra"];
/// The languages of all forms.
pub(super) const LANGUAGES: [&str; 2] = ["en", "zh"];
/// Begins the names of steps that a person requested without a playbook.
pub(super) const BY_HAND: &str = "by hand";
/// The time for a task whose playbook names none.
const TASK_MS: u64 = 7 * 24 * 3_600 * 1_000;

/// Chooses between a stored draft and a new one. What a person has written stays, and what has fewer gaps. Otherwise the
/// new one knows more.
pub(super) fn fuller(stored: Option<DraftText>, new: DraftText) -> DraftText {
    match stored {
        Some(stored) if stored.edited_by.is_some() || gaps(&stored.body).len() < gaps(&new.body).len() => stored,
        _ => new,
    }
}

impl NotifierInner {
    /// Renders the forms that the step names, or all of them, in both languages. A playbook only drafts forms that the
    /// law of the people concerned knows.
    pub(super) async fn draft(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let named_forms =
            effect.action.args.get("forms").filter(|forms| !forms.is_empty() && !forms.contains(&"all".to_owned()));
        let is_playbook = !effect.key.playbook.starts_with(BY_HAND);
        let forms: Vec<&str> = match named_forms {
            Some(forms) => forms
                .iter()
                .map(String::as_str)
                .filter(|form| !is_playbook || self.situation.needs_form(form))
                .collect(),
            None => FORMS.to_vec(),
        };
        let incident = self.load_incident(effect.key.incident).await?;
        let drafts = self.render(effect, context, &incident, &forms).await?;
        let note = format!("{} drafts are ready for review", drafts.len());
        Ok(StepResult { values: [("drafts".to_owned(), drafts)].into(), note })
    }

    /// Keeps what people have edited, and what says more than a new draft would.
    async fn render(
        &self,
        effect: &PlaybookEffect,
        context: &Context,
        incident: &IncidentState,
        forms: &[&str],
    ) -> Result<Vec<String>, ActionError> {
        let drill = effect.drill || context.drill || incident.record.drill;
        let step = (effect.key.playbook.as_str(), context, &effect.action.args);
        let stored = self.load_drafts(incident.id).await?;
        let made_ms = unix_ms();
        let mut names = Vec::new();
        for form in forms {
            for language in LANGUAGES {
                let variables = self.variables(step, incident, language, TextPurpose::Reviewed, None);
                let name = format!("{form}.{language}");
                let draft = self.templates.render(language, form, &variables, drill);
                let text = DraftText::from(draft.map_err(|error| ActionError(error.to_string()))?);
                let before = stored.text(&name);
                let text = fuller(before.clone(), text);
                if before.as_ref() != Some(&text) {
                    self.save_draft(incident.id, &name, &text, made_ms).await?;
                }
                names.push(name);
            }
        }
        Ok(names)
    }

    /// Renders a form as it would be now, in a language: `gdpr33.en`. `None` if there is no such form.
    pub(super) async fn preview(&self, incident: u64, name: &str) -> Result<Option<DraftText>, ActionError> {
        let Some((form, language)) = name.rsplit_once('.') else { return Ok(None) };
        let state = self.load_incident(incident).await?;
        let context = Context { incident, ..Context::default() };
        let args = BTreeMap::new();
        let variables = self.variables((BY_HAND, &context, &args), &state, language, TextPurpose::Reviewed, None);
        Ok(self.templates.render(language, form, &variables, state.record.drill).ok().map(DraftText::from))
    }

    /// Replaces the form's text by an edited one.
    pub(super) async fn edit(
        &self,
        incident: u64,
        name: &str,
        by: &str,
        edit: DraftEdit,
    ) -> Result<DraftText, ActionError> {
        let Some(form) = self.preview(incident, name).await? else {
            return Err(ActionError(format!("there is no form {name}. The forms are {}.en", FORMS.join(".en, "))));
        };
        let DraftEdit { subject, body } = edit;
        let one_line = !subject.trim().is_empty() && !subject.contains(char::is_control);
        if !one_line || body.trim().is_empty() || subject.len() + body.len() > limits::DRAFT_REPORT_BYTES {
            return Err(ActionError("expected a subject of one line, and a text within the limit".to_owned()));
        }
        let edited_by = Some(by.to_owned());
        let text = DraftText { subject, body, version: form.version, edited_by, gaps: Vec::new() };
        self.save_draft(incident, name, &text, unix_ms()).await?;
        Ok(text.with_gaps())
    }

    pub(super) async fn load_drafts(&self, incident: u64) -> Result<Drafts, ActionError> {
        Drafts::load(&self.cluster, self.words.clone(), incident).await.map_err(ActionError)
    }

    async fn save_draft(&self, incident: u64, name: &str, text: &DraftText, made_ms: u64) -> Result<(), ActionError> {
        let plain = serde_json::to_vec(text).expect("a draft has only texts");
        self.save_sealed(incident, name, &plain, made_ms).await
    }

    /// Seals a text and stores it among the incident's drafts.
    pub(super) async fn save_sealed(
        &self,
        incident: u64,
        name: &str,
        plain: &[u8],
        made_ms: u64,
    ) -> Result<(), ActionError> {
        let sealed = self.words.seal(PURPOSE, plain);
        let pieces: Vec<&[u8]> = sealed.chunks(limits::DRAFT_PART_BYTES).collect();
        let parts = u8::try_from(pieces.len()).map_err(|_| ActionError(format!("draft {name} is too long")))?;
        for (part, piece) in (0..).zip(pieces) {
            let name = name.to_owned();
            let text = piece.to_vec().into();
            let command = Box::new(NoticeCommand::Draft { name, part, parts, made_ms, text });
            self.propose(ClusterCommand::Notice { incident, command }).await?;
        }
        Ok(())
    }

    /// Creates a task. A task is a duty of the incident: operators are reminded of it, and only an operator can mark it
    /// as done. A draft describes the work.
    pub(super) async fn task(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let arg = |name: &str| effect.action.args.get(name).and_then(|values| values.first());
        let template = arg("template").map_or("review", String::as_str);
        let due_in = arg("due").map(|due| Millis::parse(due).map_err(ActionError)).transpose()?;
        let incident = effect.key.incident;
        let state = self.load_incident(incident).await?;
        let drafts = self.render(effect, context, &state, &[template]).await?;
        let since_ms = unix_ms();
        let id = format!("task.{template}");
        let due_ms = since_ms + due_in.map_or(TASK_MS, |span| span.0);
        let duties = vec![Duty { id: id.clone(), since_ms, due_ms }];
        self.propose(ClusterCommand::Incident { command: Box::new(IncidentCommand::Owe { incident, duties }) }).await?;
        let values = [("task".to_owned(), vec![id.clone()]), ("drafts".to_owned(), drafts)].into();
        Ok(StepResult { values, note: format!("an operator has to do {id}") })
    }

    pub(super) async fn propose(&self, command: ClusterCommand) -> Result<(), ActionError> {
        let proposed = self.cluster.submit(ShardId::META, Command::Cluster(command)).await;
        match proposed.map_err(|error| ActionError(error.to_string()))?.outcome {
            Outcome::Applied { .. } => Ok(()),
            Outcome::Rejected(code) => Err(ActionError(format!("the cluster refused: {}", code.name()))),
        }
    }
}
