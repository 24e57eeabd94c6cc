//! The treatment of a stored type by erasure, legal hold, a user's copy, export, backup and restore. Each type declares it
//! in [`stored!`](crate::stored!), usually by naming one of the [`kinds`]. Texts in here are shown to people. ADR 132.

use serde::Serialize;

pub mod kinds;

/// There is no default, so that each field is a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Lifecycle {
    pub erasure: OnErasure,
    pub remains: Remainder,
    pub hold: UnderHold,
    pub copy: InCopy,
    pub export: InExport,
    pub backup: InBackup,
    pub restore: AtRestore,
}

/// The way in which an erasure reaches the records. The first three need no code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum OnErasure {
    /// One record on the user's home shard, whose key is the user.
    ByUserKey,
    /// Records on the user's home shard, whose keys have the user as their first part.
    ByUserPrefix,
    /// One record in each of the user's conversations, whose key is the conversation and the user.
    ByMemberKey,
    /// The feature's own code removes them during the erasure.
    ByOwnRule,
    /// The personal data is sealed with the user's key, which is destroyed.
    Unreadable,
    Stays,
}

/// The data of an erased user that can still be read. The certificate lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Remainder {
    Nothing,
    UserId,
    Content(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum UnderHold {
    /// The content stays until the hold ends, whoever acts.
    Kept,
    /// Users can replace or remove it, and the earlier content is set aside for staff.
    Preserved,
    /// No erasure removes it, but ordinary use changes it.
    Changes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum InCopy {
    /// It says nothing about a user, or only repeats other records.
    Impersonal,
    /// The name of the part that has it.
    Part(&'static str),
    Partly {
        part: &'static str,
        left_out: &'static str,
    },
    LeftOut(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum InExport {
    Carried,
    /// The cluster that imports makes its own.
    Rebuilt,
    /// All of it or a part is missing, as the text says.
    Lacks(&'static str),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum InBackup {
    WithShard,
    WithFiles,
    WithAuditLogs,
    Absent,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum AtRestore {
    AsItWas,
    /// The restore replaces it, or brings it up to date.
    Renewed,
    /// It returns as it was, which can undo a protective act. The text tells the operator what to do.
    Repeat(&'static str),
    NotRestored,
}

impl Lifecycle {
    /// The same kind of data under another form of key.
    pub const fn erased(self, erasure: OnErasure) -> Self {
        Self { erasure, ..self }
    }

    /// The same kind of data, in a type that has texts of the user.
    pub const fn preserved(self) -> Self {
        Self { hold: UnderHold::Preserved, ..self }
    }
}

impl Remainder {
    pub fn description(self) -> Option<&'static str> {
        match self {
            Self::Nothing => None,
            Self::UserId => Some("the user's id in records of others"),
            Self::Content(what) => Some(what),
        }
    }
}

impl InCopy {
    pub fn part(self) -> Option<&'static str> {
        match self {
            Self::Part(part) | Self::Partly { part, .. } => Some(part),
            Self::Impersonal | Self::LeftOut(_) => None,
        }
    }

    pub fn left_out(self) -> Option<&'static str> {
        match self {
            Self::LeftOut(left_out) | Self::Partly { left_out, .. } => Some(left_out),
            Self::Impersonal | Self::Part(_) => None,
        }
    }
}
