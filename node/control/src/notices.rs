//! Notices and drafts about an incident.

use std::collections::BTreeMap;

use security::incident::NoticeTexts;
use security::playbook::Verb;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A step of the kind that playbooks have, requested by an operator. Only steps that need no approval are possible.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManualStep {
    /// A repeated request with the same id has one effect.
    pub id: Uuid,
    pub action: Verb,
    #[serde(default)]
    pub app: Option<String>,
    #[serde(default)]
    pub targets: Vec<String>,
    #[serde(default)]
    pub args: BTreeMap<String, Vec<String>>,
    /// The text of a notice, as it is sent: one for each language. Without any, the drafts are sent.
    #[serde(default, skip_serializing_if = "NoticeTexts::is_empty")]
    pub texts: NoticeTexts,
}

/// The result of a step that an operator requested.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManualStepResult {
    pub note: String,
}

/// The notice of a step that waits for approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepNotice {
    /// The hash of all texts and recipients, hexadecimal. The approval names it.
    pub sha256: String,
    /// The whole texts, as they will be sent: one for each language.
    pub texts: Vec<TextToApprove>,
    /// Drafts of other languages. They are sent once a person has written them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub others: Vec<String>,
    /// The people who have approved exactly these texts.
    pub approved: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TextToApprove {
    /// The draft to edit: `PUT /v1/incidents/ID/drafts/NAME`.
    pub draft: String,
    pub language: String,
    pub subject: String,
    pub body: String,
    /// The last editor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_by: Option<String>,
    /// The lines where words are missing. Such a text cannot be sent.
    pub gaps: Vec<String>,
}

/// `PUT /v1/incidents/ID/drafts/NAME`: an edited text of a notice or report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DraftEdit {
    pub subject: String,
    pub body: String,
}
