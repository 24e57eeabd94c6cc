//! Records of security incidents. Only responders are named; texts are sealed.

use serde::{Deserialize, Serialize};

use crate::incident::{Category, Duty, Initiator, Level, Sealed, SkipReason, Stage, StepStatus};
use crate::state::key::Space;
use crate::stored;

/// Counters of all incidents.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentHead {
    /// The last number. Numbers start at 1.
    pub last: u64,
    /// The number of stored incidents, and of open ones.
    pub kept: u64,
    pub open: u64,
}

/// The severity of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gravity {
    pub internal: Level,
    /// The legal level. None if it is below the lowest one.
    pub statutory: Option<Level>,
    /// The number of affected users.
    pub subjects: u64,
}

/// The open incident about a subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentOpen {
    pub id: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub correlation: [u8; 16],
    /// The rule of the first alert.
    pub rule: String,
    pub category: Category,
    pub drill: bool,
    pub stage: Stage,
    /// The incident that this one was merged into.
    pub into: Option<u64>,
    pub internal: Level,
    /// The legal level. None if it is below the lowest one.
    pub statutory: Option<Level>,
    /// The version of the table that gave the levels. 0 if they are those of the first alert.
    pub table: u32,
    pub opened_ms: u64,
    /// The time when a person first knew of the incident: the first review or the declaration.
    pub known_ms: Option<u64>,
    pub declared_ms: Option<u64>,
    pub contained_ms: Option<u64>,
    pub over_ms: Option<u64>,
    pub alarms: u64,
    /// The number of affected users, as far as it is known.
    pub subjects: u64,
    /// The number of lines in the history.
    pub lines: u32,
    pub duties: Vec<Owing>,
}

/// A duty and its progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owing {
    pub duty: Duty,
    /// The last warning, as the percentage of the time that had passed. 100 means that the deadline was missed.
    pub warned: u8,
    pub done_ms: Option<u64>,
}

/// One line of an incident's history.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentLine {
    pub at_ms: u64,
    pub by: Initiator,
    pub line: Line,
    /// A sealed text.
    pub words: Sealed,
    /// SHA-256 hashes of evidence.
    pub evidence: Vec<[u8; 32]>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Line {
    Alarm {
        rule: String,
    },
    Moved {
        from: Stage,
        to: Stage,
    },
    Graded {
        internal: Level,
        statutory: Option<Level>,
        table: u32,
    },
    Took {
        from: u64,
    },
    Merged {
        into: u64,
    },
    Note,
    Owes {
        duty: String,
        due_ms: u64,
    },
    Warned {
        duty: String,
        percent: u8,
    },
    Fulfilled {
        duty: String,
    },
    RunStarted {
        playbook: String,
        version: u32,
    },
    Step {
        playbook: String,
        step: u16,
        status: StepStatus,
        attempt: u8,
    },
    Answered {
        playbook: String,
        step: u16,
        approve: bool,
    },
    /// A request to lower the severity to these levels.
    LoweringAsked {
        internal: Level,
        statutory: Option<Level>,
    },
    LoweringRefused {
        internal: Level,
        statutory: Option<Level>,
    },
    Classified {
        from: Category,
        to: Category,
    },
}

/// A pending request to lower an incident's severity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lowering {
    /// The request's line in the history.
    pub asked: u32,
    pub by: Initiator,
    /// The severity at the time of the request. If it changes, the request lapses.
    pub from: Gravity,
    pub to: Gravity,
    pub table: u32,
}

impl Incident {
    pub fn gravity(&self) -> Gravity {
        Gravity { internal: self.internal, statutory: self.statutory, subjects: self.subjects }
    }
}

/// The run of a playbook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    pub version: u32,
    pub digest: [u8; 32],
    /// The initiator of the run, who cannot approve its steps.
    pub by: Initiator,
    pub started_ms: u64,
    pub steps: Vec<Step>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    pub status: StepStatus,
    /// The number of the current attempt. 0 before the first one.
    pub attempt: u8,
    pub targets: u32,
    pub since_ms: u64,
    /// The end of the attempt, or of the time for approval.
    pub until_ms: u64,
    pub approvers: u8,
    pub approved: Vec<String>,
    /// The time at which the action is reverted.
    pub undo_ms: Option<u64>,
}

impl Step {
    pub(crate) fn new() -> Self {
        let attempt = 0;
        let targets = 0;
        let since_ms = 0;
        let until_ms = 0;
        let approvers = 0;
        let status = StepStatus::Waiting;
        let approved = Vec::new();
        let undo_ms = None;
        Self { status, attempt, targets, since_ms, until_ms, approvers, approved, undo_ms }
    }

    /// Returns true if the step is finished, except for reverting its action.
    pub fn is_over(&self) -> bool {
        !matches!(self.status, StepStatus::Waiting | StepStatus::Asking | StepStatus::Running)
    }

    /// Returns true if the step was not approved.
    pub fn is_refused(&self) -> bool {
        self.status == StepStatus::Skipped(SkipReason::NotApproved)
    }

    /// Returns true if the step has enough approvals.
    pub fn is_approved(&self) -> bool {
        self.status == StepStatus::Asking && self.approved.len() >= usize::from(self.approvers)
    }
}

stored! {
    IncidentHead in IncidentHead: OPERATION { last: G1, kept: G1, open: G1 } => BOOKKEEPING;
    IncidentOpen in IncidentOpen: OPERATION { id: G1 } => BOOKKEEPING;
    Incident in Incident: INCIDENT {
        correlation: G1, rule: G1, category: G1, drill: G1, stage: G1, into: G1, internal: G1, statutory: G1,
        table: G1, opened_ms: G1, known_ms: G1, declared_ms: G1, contained_ms: G1, over_ms: G1, alarms: G1,
        subjects: G1, lines: G1, duties: G1,
    } => CASES;
    IncidentLine in IncidentLine: INCIDENT { at_ms: G1, by: G2, line: G1, words: G3, evidence: G1 } => CASES;
    Lowering in IncidentLowering: INCIDENT { asked: G1, by: G2, from: G1, to: G1, table: G1 } => CASES;
    Run in IncidentRun: INCIDENT { version: G1, digest: G1, by: G2, started_ms: G1, steps: G2 } => CASES;
}
