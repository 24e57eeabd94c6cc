//! What a finished backup tells the nodes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// What a restore needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum BackupPart {
    Messages,
    /// The files of messages.
    Files,
    /// The user keys.
    Keys,
    Settings,
}

impl BackupPart {
    const ALL: [Self; 4] = [Self::Messages, Self::Files, Self::Keys, Self::Settings];

    /// As in requests and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Messages => "messages",
            Self::Files => "files",
            Self::Keys => "keys",
            Self::Settings => "settings",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|part| part.name() == name)
    }
}

/// Tells a node that these parts were backed up completely.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupDone {
    pub parts: BTreeSet<BackupPart>,
}
