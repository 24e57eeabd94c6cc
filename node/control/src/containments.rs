//! Blocks and other containments, as the admin API shows and changes them.

use chat::containment::{Contained, Containment};
use serde::{Deserialize, Serialize};

/// `POST /v1/containments`: starts a measure for a limited time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewContainment {
    pub what: Contained,
    pub for_ms: u64,
    /// The reason, for operators.
    pub reason: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    pub what: Contained,
}

/// A measure that is in force.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveContainment {
    pub what: Contained,
    #[serde(flatten)]
    pub containment: Containment,
}

/// The result of a change. `changed` is false if the state was the same before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainmentChanged {
    pub changed: bool,
}

/// The result of starting a measure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blocked {
    pub changed: bool,
    /// Present if the measure names a user, a group or a token key that does not exist. It is in force all the same.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// The result of ending a block, or of a false alarm.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unblocked {
    pub changed: bool,
    /// The measures of playbooks that have ended.
    pub ended: Vec<Contained>,
    /// The measures that stay, because they protect the victims of an address that is not trusted.
    pub kept: Vec<Contained>,
    /// The addresses and users that rules of the same kind do not suspect for 30 days.
    pub trusted: Vec<String>,
    /// Further addresses of a false alarm. They may be those of a real attack.
    pub not_trusted: Vec<String>,
    /// Users whose passwords stay void.
    pub void_passwords: Vec<String>,
    /// The number of users who were told that a notice was a false alarm.
    pub corrected: usize,
    pub incidents: Vec<u64>,
}
