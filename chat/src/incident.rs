//! Security incidents: their levels, categories, stages and commands. `state::incidents` has the rules. Nodes have the
//! tables of levels, deadlines and playbooks.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::staff::ROOT_NAME;

/// The severity of an incident. The most severe level is the first, so that `min` returns the more severe one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Level {
    /// Particularly major: red.
    I,
    /// Major: orange.
    II,
    /// Relatively large: yellow.
    III,
    /// General: blue.
    IV,
}

impl Level {
    pub const ALL: [Self; 4] = [Self::I, Self::II, Self::III, Self::IV];

    pub fn name(self) -> &'static str {
        match self {
            Self::I => "I",
            Self::II => "II",
            Self::III => "III",
            Self::IV => "IV",
        }
    }

    pub fn colour(self) -> &'static str {
        match self {
            Self::I => "red",
            Self::II => "orange",
            Self::III => "yellow",
            Self::IV => "blue",
        }
    }

    /// The next more severe level. The most severe one stays.
    #[must_use]
    pub fn graver(self) -> Self {
        match self {
            Self::I | Self::II => Self::I,
            Self::III => Self::II,
            Self::IV => Self::III,
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The category of an incident, by GB/T 20986-2023.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Category {
    /// Malware.
    #[serde(rename = "MW")]
    Malware,
    /// Network attack.
    #[serde(rename = "NA")]
    NetworkAttack,
    /// Data security.
    #[serde(rename = "DS")]
    DataSecurity,
    /// Information content.
    #[serde(rename = "IC")]
    Content,
    /// Equipment and facility fault.
    #[serde(rename = "EF")]
    Fault,
    /// Violation of operation rules.
    #[serde(rename = "VO")]
    Violation,
    /// Hidden danger.
    #[serde(rename = "HZ")]
    Hazard,
    /// Abnormal behaviour.
    #[serde(rename = "AB")]
    AbnormalBehaviour,
    /// Force majeure.
    #[serde(rename = "FM")]
    ForceMajeure,
    #[serde(rename = "OT")]
    Other,
}

/// The stage of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    /// A rule raised an alert that has not been reviewed yet.
    Alert,
    /// A person is reviewing the alert.
    Triage,
    /// The incident is declared, and deadlines run.
    Declared,
    /// The incident no longer spreads.
    Contained,
    /// The cause is removed.
    Eradicated,
    /// Normal operation is restored.
    Recovered,
    /// The lessons learned are documented.
    Reviewed,
    Closed,
    FalsePositive,
    /// The incident was merged into another one.
    Merged,
    /// The incident was a test.
    Test,
    /// The incident was closed too early.
    Reopened,
}

impl Stage {
    /// Returns true if no work on the incident remains.
    pub fn is_over(self) -> bool {
        matches!(self, Self::Closed | Self::FalsePositive | Self::Merged | Self::Test)
    }

    /// The stages that can follow, except by merging and reopening.
    pub fn next(self) -> &'static [Self] {
        match self {
            Self::Alert => &[Self::Triage, Self::Declared, Self::FalsePositive, Self::Test],
            Self::Triage | Self::Reopened => &[Self::Declared, Self::FalsePositive, Self::Test],
            Self::Declared => &[Self::Contained, Self::FalsePositive],
            // An incident may turn out not to be contained or eradicated, or to be a false alarm.
            Self::Contained => &[Self::Eradicated, Self::Declared, Self::FalsePositive],
            Self::Eradicated => &[Self::Recovered, Self::Contained, Self::FalsePositive],
            Self::Recovered => &[Self::Reviewed, Self::Eradicated, Self::FalsePositive],
            Self::Reviewed => &[Self::Closed, Self::FalsePositive],
            Self::Closed | Self::FalsePositive | Self::Merged | Self::Test => &[],
        }
    }

    /// Returns true for the stages at which clusters below level 6 accept that it was a false alarm.
    pub(crate) fn is_early(self) -> bool {
        matches!(self, Self::Alert | Self::Triage | Self::Declared | Self::Reopened)
    }

    /// Returns true if playbooks and rules may set this stage. Only people can set the others.
    pub fn is_automatic(self) -> bool {
        matches!(self, Self::Triage | Self::Declared | Self::Contained)
    }
}

/// The initiator of an action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Initiator {
    /// A rule, a playbook or a timer.
    Machine,
    /// A member of staff, by the account's name.
    Person(String),
}

impl Initiator {
    pub fn is_person(&self) -> bool {
        matches!(self, Self::Person(_))
    }

    /// Returns true for a person with a personal account. Two such initiators are two different people.
    pub fn is_named_person(&self) -> bool {
        matches!(self, Self::Person(name) if name != ROOT_NAME)
    }
}

/// Texts of staff, and details of alerts. The proposer seals them, and the state never reads them.
pub type Sealed = Bytes;

/// An alert as the state stores it, without personal data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// Identifies alerts about the same subject: a keyed hash of rule and key.
    pub correlation: [u8; 16],
    pub rule: String,
    pub category: Category,
    /// The severity by the table of levels, from what is known now.
    pub level: Level,
    /// The time of the signal that triggered the alert, Unix milliseconds.
    pub at_ms: u64,
    /// The number of affected users, as far as it is known.
    pub subjects: u64,
    /// True for a drill. No notices leave the organization.
    pub drill: bool,
    pub detail: Sealed,
}

/// An obligation with a deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duty {
    /// Its name in the table of deadlines.
    pub id: String,
    /// Unix milliseconds.
    pub since_ms: u64,
    pub due_ms: u64,
}

/// Commands for incidents (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum IncidentCommand {
    /// Opens an incident, or adds the alert to the open one about the same subject. The outcome's seq is the incident's
    /// number.
    Raise {
        alarm: Alarm,
    },
    /// Changes the stage. Legal deadlines start when a person knows of the incident, at the latest when it is declared.
    Move {
        incident: u64,
        to: Stage,
        by: Initiator,
        reason: Sealed,
        evidence: Vec<[u8; 32]>,
    },
    /// Changes the severity. It can be raised at once, by rules and by people. To lower it, a person gives a reason,
    /// and another person must approve ([`Self::AnswerLowering`]).
    Grade {
        incident: u64,
        internal: Level,
        statutory: Option<Level>,
        subjects: u64,
        table: u32,
        by: Initiator,
        reason: Sealed,
    },
    /// Merges the incident into another one, which takes over its alerts and open duties.
    Merge {
        incident: u64,
        into: u64,
        by: Initiator,
        reason: Sealed,
    },
    Reopen {
        incident: u64,
        by: Initiator,
        reason: Sealed,
    },
    Note {
        incident: u64,
        by: Initiator,
        text: Sealed,
        evidence: Vec<[u8; 32]>,
    },
    /// Adds duties from the table of deadlines. Existing ones stay unchanged.
    Owe {
        incident: u64,
        duties: Vec<Duty>,
    },
    /// Records a warning that this percentage of a duty's time has passed.
    Warn {
        incident: u64,
        duty: String,
        percent: u8,
    },
    /// Marks a duty as fulfilled. Only a person can do this.
    Fulfil {
        incident: u64,
        duty: String,
        by: Initiator,
        reference: Sealed,
    },
    /// Changes the run of a playbook.
    Run {
        incident: u64,
        playbook: String,
        command: RunCommand,
    },
    /// Approves or refuses a request to lower the severity. Another person must approve; anybody may refuse. `asked` is
    /// the request's line in the history, so that the answer belongs to the request that was read.
    AnswerLowering {
        incident: u64,
        asked: u32,
        by: Initiator,
        approve: bool,
        reason: Sealed,
    },
    /// Changes the category. Only a person can do this.
    Classify {
        incident: u64,
        category: Category,
        by: Initiator,
        reason: Sealed,
    },
}

/// Commands for the run of a playbook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunCommand {
    /// Starts a run with the current version of the playbook. The run keeps this version.
    Start {
        version: u32,
        digest: [u8; 32],
        steps: u16,
        by: Initiator,
    },
    /// Starts a step's action. The proposer carries it out only if the outcome is no duplicate, so that of two
    /// coordinators only one does.
    Begin {
        step: u16,
        attempt: u8,
        targets: u32,
        timeout_ms: u64,
    },
    /// Ends a step's action. `undo_ms` is the time at which it is reverted, Unix milliseconds.
    End {
        step: u16,
        attempt: u8,
        done: bool,
        undo_ms: Option<u64>,
        detail: Sealed,
    },
    /// Requests approval of the step.
    Ask {
        step: u16,
        approvers: u8,
        targets: u32,
        until_ms: u64,
    },
    Answer {
        step: u16,
        by: Initiator,
        approve: bool,
        reason: Sealed,
    },
    Skip {
        step: u16,
        why: SkipReason,
    },
    /// Starts to revert the step's action.
    BeginUndo {
        step: u16,
        attempt: u8,
    },
    EndUndo {
        step: u16,
        attempt: u8,
        done: bool,
    },
    /// More alerts have joined the incident: the step is decided again, for what it has not acted on yet. What it did
    /// stays in force, and so does the approval.
    Widen {
        step: u16,
    },
}

/// The reason why a step was skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SkipReason {
    /// The step's condition is false.
    Condition,
    /// The step has no targets.
    NoTargets,
    /// A required step failed.
    Needs,
    /// The step was refused, or not approved in time.
    NotApproved,
    /// The step is not allowed because the cluster would lose its quorum.
    Forbidden,
}

/// The status of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    Waiting,
    Asking,
    Running,
    Done,
    Failed,
    Skipped(SkipReason),
    Undoing,
    Undone,
    /// The action could not be reverted automatically. A person must do it.
    UndoFailed,
}
