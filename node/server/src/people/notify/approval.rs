//! Approval of notices. It is bound to the text: people approve the texts that they have read, by their hash, and exactly
//! these are sent. A changed text has no approvals.
//!
//! The approvals of a text are stored with it, sealed, among the incident's drafts. The step's own approvals enter the
//! log once enough people have approved the same text (ADR 105).

use aws_lc_rs::digest::{SHA256, digest};
use chat::command::ClusterCommand;
use chat::errors::ErrorCode;
use chat::incident::{IncidentCommand, Initiator, RunCommand, Sealed};
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::notices::{StepNotice, TextToApprove};
use security::incident::facts::TextPurpose;
use security::incident::notice::{ApprovedNotice, NoticeQuestion, TextApproval, choose};
use security::playbook::{Context, EffectKey, PlaybookEffect, Verb};
use security::response::ActionError;
use security::response::words::IncidentText;

use super::content::{NamedCandidate, check};
use super::{Notifier, NotifierInner};

/// One person's approval of a notice.
pub(crate) struct NoticeApproval {
    pub(crate) by: String,
    pub(crate) reason: Sealed,
    /// The number of people who have to approve it.
    pub(crate) approvers: u8,
    /// The beginning of the hash of the text that was read, at least [`HASH_DIGITS`] digits. `None`: the present text.
    pub(crate) read: Option<String>,
}

const HASH_DIGITS: usize = 12;
/// Attempts to store an approval while others store theirs.
const ATTEMPTS: usize = 5;

/// True for steps that send a text for which people answer.
pub(crate) fn is_notice(verb: Verb) -> bool {
    matches!(verb, Verb::NotifyUser | Verb::NotifyAnnounce | Verb::NotifyController)
}

/// The name under which the approved texts of a step are stored. The names of runs can be too long for it.
pub(super) fn approval_name(key: &EffectKey) -> String {
    let step = format!("{}/{}", key.playbook, key.step);
    let hash = digest(&SHA256, step.as_bytes());
    format!("{}{}", security::incident::drafts::APPROVAL, &storage::hex(hash.as_ref())[..32])
}

impl Notifier {
    /// The notice of a step that waits for approval. `None` if it sends none, or if its text cannot be read now.
    pub(crate) async fn notice_to_approve(&self, effect: &PlaybookEffect, context: &Context) -> Option<StepNotice> {
        if !is_notice(effect.action.verb) {
            return None;
        }
        match self.0.present_notice(effect, context).await {
            Ok((_, notice)) => Some(notice),
            Err(ActionError(why)) => {
                tracing::warn!(incident = effect.key.incident, why, "cannot show the text of a notice");
                None
            }
        }
    }

    /// Approves the text of a step. Returns true if this changed anything.
    pub(crate) async fn approve(
        &self,
        effect: &PlaybookEffect,
        context: &Context,
        approval: NoticeApproval,
    ) -> Result<bool, OperatorRefusal> {
        let (question, notice) = self.0.present_notice(effect, context).await.map_err(unavailable)?;
        let is_same = |read: &String| read.len() >= HASH_DIGITS && notice.sha256.starts_with(&read.to_lowercase());
        if !approval.read.as_ref().is_none_or(is_same) {
            let why = "the text of this notice, or who gets it, has changed since you read it: read it again, then approve it";
            return Err(OperatorRefusal::new(ErrorCode::IdConflict, why));
        }
        check(&question.texts, &self.0.config.language).map_err(OperatorRefusal::invalid)?;
        let (approved, changed) =
            self.0.store_approval(&effect.key, &question, &approval).await.map_err(unavailable)?;
        if approved.approvals.len() >= usize::from(approval.approvers) {
            self.0.answer_step(&effect.key, approved.approvals).await.map_err(unavailable)?;
        }
        Ok(changed)
    }
}

fn unavailable(ActionError(why): ActionError) -> OperatorRefusal {
    OperatorRefusal::new(ErrorCode::Unavailable, why)
}

impl NotifierInner {
    /// The texts that an approval sends now.
    async fn present_notice(
        &self,
        effect: &PlaybookEffect,
        context: &Context,
    ) -> Result<(NoticeQuestion, StepNotice), ActionError> {
        let state = self.load_incident(effect.key.incident).await?;
        let drafts = self.load_drafts(state.id).await?;
        let found = self.candidates((effect, context), &state, &drafts, TextPurpose::Reviewed)?;
        let all = found.iter().map(|one| one.candidate.clone()).collect();
        let texts = choose(all, &self.required_languages());
        let texts = if effect.drill || state.record.drill { self.mark_drill(texts) } else { texts };
        let named = |language: &str| found.iter().find(|one| one.candidate.text.language == language);
        let shown = texts.0.iter().filter_map(|text| {
            let NamedCandidate { draft, edited_by, .. } = named(&text.language)?;
            Some(TextToApprove {
                draft: draft.clone(),
                language: text.language.clone(),
                subject: text.subject.clone(),
                body: text.body.clone(),
                edited_by: edited_by.clone(),
                gaps: text.gaps(),
            })
        });
        let is_left_out =
            |one: &&NamedCandidate| !texts.0.iter().any(|text| text.language == one.candidate.text.language);
        let approved = drafts.approved(&approval_name(&effect.key)).unwrap_or_default();
        let question = NoticeQuestion {
            texts: texts.clone(),
            targets: effect.action.targets.iter().cloned().collect(),
            until_ms: state.step(&effect.key).map_or(0, |step| step.until_ms),
        };
        let notice = StepNotice {
            sha256: storage::hex(&question.sha256()),
            texts: shown.collect(),
            others: found.iter().filter(is_left_out).map(|one| one.draft.clone()).collect(),
            approved: approved.names(&question),
        };
        Ok((question, notice))
    }

    /// Stores the texts with the approval. If another person does the same at this moment, one of them repeats it.
    async fn store_approval(
        &self,
        key: &EffectKey,
        question: &NoticeQuestion,
        approval: &NoticeApproval,
    ) -> Result<(ApprovedNotice, bool), ActionError> {
        let name = approval_name(key);
        let has_approved = |approved: &ApprovedNotice| approved.names(question).contains(&approval.by);
        let mut changed = false;
        for _ in 0..ATTEMPTS {
            let before = self.load_drafts(key.incident).await?.approved(&name).unwrap_or_default();
            if has_approved(&before) {
                return Ok((before, changed));
            }
            let own = TextApproval { by: approval.by.clone(), reason: approval.reason.clone() };
            let after = before.approve(question, own);
            let plain = serde_json::to_vec(&after).expect("it has only texts");
            self.save_sealed(key.incident, &name, &plain, unix_ms()).await?;
            if !changed {
                self.record_approval(key, question, approval, after.approvals.len()).await?;
            }
            changed = true;
        }
        Err(ActionError("someone else is approving at the same time: try again".to_owned()))
    }

    /// The history names the hash of the text that the person has approved.
    async fn record_approval(
        &self,
        key: &EffectKey,
        question: &NoticeQuestion,
        approval: &NoticeApproval,
        count: usize,
    ) -> Result<(), ActionError> {
        let subject = question.texts.0.first().map_or("", |text| &text.subject);
        let text = format!("approved the text of the notice \"{subject}\", {count} of {}", approval.approvers);
        let note = IncidentCommand::Note {
            incident: key.incident,
            by: Initiator::Person(approval.by.clone()),
            text: self.incident_words.seal(&IncidentText::Text(text)),
            evidence: vec![question.sha256()],
        };
        self.propose(ClusterCommand::Incident { command: Box::new(note) }).await
    }

    /// Approves the step in the log, in the name of everybody who has approved its text.
    async fn answer_step(&self, key: &EffectKey, approvals: Vec<TextApproval>) -> Result<(), ActionError> {
        for TextApproval { by, reason } in approvals {
            let answer = RunCommand::Answer { step: key.step, by: Initiator::Person(by), approve: true, reason };
            let command =
                IncidentCommand::Run { incident: key.incident, playbook: key.playbook.clone(), command: answer };
            self.propose(ClusterCommand::Incident { command: Box::new(command) }).await?;
        }
        Ok(())
    }
}
