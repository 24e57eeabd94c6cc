//! JSON types of the admin listener for incidents.

use chat::incident::{Category, Initiator, Level, Stage, StepStatus};
use chat::state::record::{Incident, Line, Lowering};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use security::playbook::Verb;
use security::playbook::file::ResponsePhase;
use security::response::words::IncidentText;

use crate::notices::StepNotice;

/// An incident without its history. It has no personal data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentInfo {
    pub id: u64,
    /// The rule of the first alert. `declared` if staff declared the incident.
    pub rule: String,
    /// The title of that rule.
    pub title: String,
    pub category: Category,
    pub drill: bool,
    pub stage: Stage,
    pub level: Level,
    /// The level according to the law. `None` if the law does not cover it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statutory: Option<Level>,
    /// Number of affected users, as far as it is known.
    pub subjects: u64,
    pub alarms: u64,
    /// Unix milliseconds, as all times here.
    pub opened_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub declared_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contained_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub over_ms: Option<u64>,
    /// The incident that it was merged into.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub into: Option<u64>,
    pub duties: Vec<DutyInfo>,
    /// Number of decisions that wait for staff: steps of playbooks, and a lower level.
    pub asking: usize,
    /// A lower level that was requested, and that another person has to approve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lowering: Option<LoweringInfo>,
    /// The earliest open deadline or decision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due_ms: Option<u64>,
    /// The name of the vulnerability that it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advisory: Option<String>,
    /// What it is about, for staff who may open it: the app, the number of addresses and users, and the first of them.
    /// Names from failed logins may not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<String>,
    pub address_count: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    pub people_count: u64,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub people: Vec<String>,
}

/// A lower level that waits for the approval of a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoweringInfo {
    /// The line of the history with the request. The approval names it.
    pub asked: u32,
    pub by: Initiator,
    pub level: Level,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statutory: Option<Level>,
}

impl From<Lowering> for LoweringInfo {
    fn from(Lowering { asked, by, to, .. }: Lowering) -> Self {
        Self { asked, by, level: to.internal, statutory: to.statutory }
    }
}

/// A duty with a deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DutyInfo {
    pub id: String,
    pub title: String,
    pub due_ms: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub done_ms: Option<u64>,
    /// The template for its text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
}

/// `GET /v1/incidents/ID`: the whole incident.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct IncidentView {
    #[serde(flatten)]
    pub incident: IncidentInfo,
    /// The stages that staff may move the incident to.
    pub next: Vec<Stage>,
    pub runs: Vec<RunInfo>,
    /// Oldest first.
    pub lines: Vec<LineInfo>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LineInfo {
    pub at_ms: u64,
    pub by: Initiator,
    pub line: Line,
    /// `None` if the line has no text, or if another cluster sealed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub words: Option<IncidentText>,
    /// SHA-256 hashes of the evidence, hexadecimal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<String>,
}

/// A playbook's run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunInfo {
    pub run: String,
    pub title: String,
    pub by: Initiator,
    pub started_ms: u64,
    pub steps: Vec<StepInfo>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepInfo {
    /// The step's id in the playbook. Its number, if this node has another version of the playbook.
    pub id: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verb: Option<Verb>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<ResponsePhase>,
    pub status: StepStatus,
    pub attempt: u8,
    pub targets: u32,
    /// For a step that waits for approval: its targets, the number of users that are affected now, and the app that it
    /// would lock out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub acts_on: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub people: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locks_out: Option<String>,
    /// For a notice that waits for approval: its whole text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice: Option<StepNotice>,
    /// The duration of its effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_ms: Option<u64>,
    /// The end of the attempt, or of the wait for approval.
    pub until_ms: u64,
    /// The number of people who have to approve it, and those who have.
    pub approvers: u8,
    pub approved: Vec<String>,
    /// The time when its effect is undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undo_ms: Option<u64>,
}

/// `POST /v1/incidents`: staff declares an incident that was reported to them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewIncident {
    /// A repeated request with the same id changes nothing.
    pub id: Uuid,
    pub category: Category,
    pub level: Level,
    /// A description of the incident.
    pub reason: String,
    /// Number of affected users, if more are affected than named.
    #[serde(default)]
    pub subjects: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<String>,
    /// The affected users, as far as they are known. The evidence is about them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<String>,
    #[serde(default)]
    pub drill: bool,
    /// A playbook that runs besides the one for all declared incidents.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub playbook: Option<String>,
}

/// The result of a change, with the incident's new state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentDone {
    pub changed: bool,
    pub incident: IncidentInfo,
    /// What a false alarm has undone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<crate::containments::Unblocked>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Move {
    pub to: Stage,
    pub reason: String,
}

/// `POST /v1/incidents/ID/grade`. Missing fields do not change. A lower level needs the approval of a second person.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GradeChange {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal: Option<Level>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statutory: Option<Level>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subjects: Option<u64>,
    pub reason: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewIncidentNote {
    pub text: String,
    /// SHA-256 hashes of the evidence, hexadecimal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MergeRequest {
    pub into: u64,
    pub reason: String,
}

/// `POST /v1/incidents/ID/take`: merges other incidents into this one.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Take {
    pub incidents: Vec<u64>,
    pub reason: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Classify {
    pub category: Category,
    pub reason: String,
}

/// `POST /v1/incidents/ID/free`: ends everything that playbooks hold back of one address or user.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Free {
    /// An address, a network such as `198.51.100.0/24`, or a user.
    pub whom: String,
    /// It had nothing to do with the attack, and is not suspected of one for 30 days.
    #[serde(default)]
    pub innocent: bool,
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Freed {
    /// Number of measures that ended.
    pub ended: usize,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub believed_until_ms: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reopen {
    pub reason: String,
}

/// `POST /v1/incidents/ID/fulfil`: marks a duty as done.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fulfil {
    pub duty: String,
    /// A reference that proves it: the authority's number, or the date of a letter.
    pub reference: String,
}

/// `POST /v1/incidents/ID/answer`: approves or refuses a step.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepAnswer {
    pub run: String,
    pub step: String,
    pub approve: bool,
    pub reason: String,
    /// For a notice: [`StepNotice::sha256`] of the text that was read. Another text is not approved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The targets that were read, as [`StepInfo::acts_on`]. The step is not approved for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acts_on: Option<Vec<String>>,
    /// Approves the step even if it locks out an app.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub insist: bool,
}

/// `POST /v1/incidents/ID/lower`: approves or refuses a lower level that another person has requested.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lower {
    /// The value from [`LoweringInfo`], so that only the request that was read is approved.
    pub asked: u32,
    pub approve: bool,
    pub reason: String,
}

impl IncidentInfo {
    pub fn new(id: u64, incident: Incident, title: String, duties: Vec<DutyInfo>) -> Self {
        let Incident { rule, category, drill, stage, into, internal, statutory, subjects, alarms, .. } = incident;
        let Incident { opened_ms, known_ms, declared_ms, contained_ms, over_ms, .. } = incident;
        Self {
            id,
            rule,
            title,
            category,
            drill,
            stage,
            level: internal,
            statutory,
            subjects,
            alarms,
            opened_ms,
            known_ms,
            declared_ms,
            contained_ms,
            over_ms,
            into,
            duties,
            asking: 0,
            lowering: None,
            due_ms: None,
            advisory: None,
            app: None,
            address_count: 0,
            addresses: Vec::new(),
            people_count: 0,
            people: Vec::new(),
        }
    }
}

/// `POST /v1/incidents/vulnerabilities`: reports a vulnerability in a program that runs here. It is graded like the
/// findings of rules.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Vulnerability {
    /// The name of the advisory: `CVE-2026-1234`.
    pub advisory: String,
    /// The CVSS score, 0 to 10.
    pub score: f32,
    /// The vulnerability is being exploited already.
    #[serde(default)]
    pub exploited: bool,
}

/// The drill, and this node's part of it. Each participating node gets the same request, except for `part`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Drill {
    /// Eight hexadecimal digits, new for each drill.
    pub drill: String,
    /// The playbook that should respond.
    pub playbook: String,
    /// This node's part, counted from 0.
    pub part: u16,
    pub parts: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillResult {
    /// The rule that should find the attack.
    pub rule: String,
    /// Number of signals that this node received. 0 if the alert was raised directly, because no rule starts the
    /// playbook.
    pub told: usize,
    /// The time of the last signal, Unix milliseconds.
    pub at_ms: u64,
}

/// The name of a stage in JSON and on the command line.
pub fn stage_name(stage: Stage) -> &'static str {
    match stage {
        Stage::Alert => "alert",
        Stage::Triage => "triage",
        Stage::Declared => "declared",
        Stage::Contained => "contained",
        Stage::Eradicated => "eradicated",
        Stage::Recovered => "recovered",
        Stage::Reviewed => "reviewed",
        Stage::Closed => "closed",
        Stage::FalsePositive => "false_positive",
        Stage::Merged => "merged",
        Stage::Test => "test",
        Stage::Reopened => "reopened",
    }
}

/// The status of a step, for people.
pub fn status_text(status: StepStatus) -> &'static str {
    use chat::incident::SkipReason;
    match status {
        StepStatus::Waiting => "pending",
        StepStatus::Asking => "waiting for approval",
        StepStatus::Running => "running",
        StepStatus::Done => "done",
        StepStatus::Failed => "failed",
        StepStatus::Skipped(SkipReason::Condition) => "not needed",
        StepStatus::Skipped(SkipReason::NoTargets) => "skipped: no targets",
        StepStatus::Skipped(SkipReason::Needs) => "skipped: an earlier step failed",
        StepStatus::Skipped(SkipReason::NotApproved) => "not approved",
        StepStatus::Skipped(SkipReason::Forbidden) => "skipped: a majority of nodes would be lost",
        StepStatus::Undoing => "being undone",
        StepStatus::Undone => "undone",
        StepStatus::UndoFailed => "NOT undone: an operator has to do it by hand",
    }
}

/// The author of a change, for people.
pub fn initiator_name(initiator: &Initiator) -> &str {
    match initiator {
        Initiator::Machine => "campanile",
        Initiator::Person(name) => name,
    }
}
