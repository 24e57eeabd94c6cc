//! Detection rules, with their mutes and trials.

use security::detect::Mute;
use security::response::{RuleView, Trial};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Rules {
    pub rules: Vec<JudgedRule>,
    pub mutes: Vec<Mute>,
    /// Trials that staff has set besides the table.
    pub trials: Vec<Trial>,
}

/// A rule with the verdicts on the incidents that it opened, in the whole cluster.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct JudgedRule {
    #[serde(flatten)]
    pub rule: RuleView,
    pub verdicts: Verdicts,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdicts {
    /// Staff confirmed the incident.
    pub right: u64,
    pub wrong: u64,
}

impl Verdicts {
    /// The share of confirmed incidents. `None` if there is no verdict yet.
    pub fn precision(self) -> Option<f64> {
        let judged = self.right + self.wrong;
        (judged > 0).then(|| self.right as f64 / judged as f64)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewMute {
    /// A rule such as `A01.burst`, or a common prefix such as `A01`.
    pub rule: String,
    /// The user or address that the rule finds. `None` mutes all its findings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    pub for_ms: u64,
    pub reason: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndMute {
    pub rule: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewTrial {
    pub rule: String,
    /// False ends a trial that the table has set.
    pub trial: bool,
    pub reason: String,
}

/// `POST /v1/security/trials/end`: the rule is used as in the table.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndTrial {
    pub rule: String,
}
