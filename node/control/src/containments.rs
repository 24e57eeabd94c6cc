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
