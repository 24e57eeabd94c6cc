//! Requests of operators about an incident: drafts, notices, the evidence package.

use chat::command::ClusterCommand;
use chat::incident::{IncidentCommand, Initiator};
use node_control::notices::{DraftEdit, ManualStep};
use security::evidence::age::AgeRecipient;
use security::evidence::{PackedEvidence, Packer};
use security::incident::drafts::{DraftInfo, DraftText};
use security::playbook::{Action, Context, EffectKey, PlaybookEffect, Verb};
use security::response::words::IncidentText;
use security::response::{ActionError, StepResult};

use super::Notifier;
use super::drafts::{BY_HAND, fuller};

/// The period of evidence before an incident.
const EVIDENCE_BACK_MS: u64 = 24 * 3_600 * 1_000;

impl Notifier {
    /// Makes evidence packages, one at a time.
    pub(crate) fn packer(&self) -> &Packer {
        &self.0.packer
    }

    pub async fn drafts(&self, incident: u64) -> Result<Vec<DraftInfo>, ActionError> {
        Ok(self.0.load_drafts(incident).await?.list())
    }

    pub async fn draft_text(&self, incident: u64, name: &str) -> Result<Option<DraftText>, ActionError> {
        let stored = self.0.load_drafts(incident).await?.text(name);
        let text = match self.0.preview(incident, name).await? {
            Some(new) => Some(fuller(stored, new)),
            None => stored,
        };
        Ok(text.map(DraftText::with_gaps))
    }

    /// Replaces the text of notices with this form.
    pub async fn edit(&self, incident: u64, name: &str, by: &str, edit: DraftEdit) -> Result<DraftText, ActionError> {
        self.0.edit(incident, name, by, edit).await
    }

    /// Sends a notice or writes a draft, as the operator `by` requested.
    pub async fn run_manual_step(&self, incident: u64, by: &str, step: ManualStep) -> Result<StepResult, ActionError> {
        let ManualStep { id, action: verb, app, targets, args, texts } = step;
        let fuse = verb.limits();
        let is_allowed = matches!(verb, Verb::NotifyUser | Verb::NotifyController | Verb::Page | Verb::ReportDraft);
        if !is_allowed || targets.len() as u64 > fuse.automatic_targets {
            return Err(ActionError(format!(
                "{} with {} targets is only possible in a playbook, whose steps are approved by others",
                verb.name(),
                targets.len()
            )));
        }
        let key = EffectKey { incident, playbook: format!("{BY_HAND} {id}"), step: 0, attempt: 1, undo: false };
        let action = Action { verb, targets, args, verify: None };
        let values = app.map(|app| ("alert.app".to_owned(), vec![app])).into_iter().collect();
        let context = Context { incident, values, ..Context::default() };
        let effect = PlaybookEffect { key, action, drill: false, ttl_ms: None };
        let written = (!texts.is_empty()).then_some(texts);
        let result = self.run_step(&effect, &context, written).await?;
        if verb != Verb::ReportDraft {
            self.add_to_history(incident, format!("{} at the request of {by}: {}", verb.name(), result.note)).await;
        }
        Ok(result)
    }

    /// Colleagues read in the history who was told already. The notices are sent, so a failure here fails no request.
    async fn add_to_history(&self, incident: u64, text: String) {
        let text = self.0.incident_words.seal(&IncidentText::Text(text));
        let note = IncidentCommand::Note { incident, by: Initiator::Machine, text, evidence: Vec::new() };
        if let Err(error) = self.0.propose(ClusterCommand::Incident { command: Box::new(note) }).await {
            tracing::warn!(%error, incident, "cannot add a notice that was sent to the incident's history");
        }
    }

    /// Makes a package with the current evidence of the incident. These recipients can open it, besides those in the
    /// configuration.
    pub async fn evidence(
        &self,
        incident: u64,
        by: String,
        recipients: Vec<AgeRecipient>,
    ) -> Result<PackedEvidence, ActionError> {
        let indexes = self.0.indexes_of(incident).await?;
        self.0.pack(incident, EVIDENCE_BACK_MS, indexes, by, format!("incident-{incident}"), recipients).await
    }
}
