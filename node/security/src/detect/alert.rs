//! Alerts: the findings of rules.

use chat::incident::{Category, Level};
use serde::{Deserialize, Serialize};

use super::signal::{Field, SignalFacts};
use crate::named::named;

named! {
    /// The importance for the staff on call. The legal level is separate.
    Severity {
        Low = "low",
        Medium = "medium",
        High = "high",
        Critical = "critical",
    }
}

/// A containment action that the rule suggests to the playbook.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertContainment {
    /// The action's name in playbooks.
    pub action: String,
    /// Its duration in milliseconds; none: until it is undone. Doubled with each repetition, to a day at most.
    pub ttl_ms: Option<u64>,
}

/// The result of a test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MeasuredTest {
    /// The test's type, as rules write it.
    pub test: String,
    pub value: f64,
    pub threshold: f64,
}

/// The status of an alert. Only active ones have consequences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlertStanding {
    Active,
    /// The rule is on trial: the alert is counted and shown, without consequences.
    Shadow,
    /// Staff has muted the rule until a given day.
    Muted,
}

/// A rule's finding. It has clear values, so it is sealed before it is stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    pub rule: String,
    /// Version of the rule table.
    pub version: u32,
    /// Unix milliseconds of the signal that triggered it.
    pub at_ms: u64,
    pub standing: AlertStanding,
    pub category: Category,
    pub level: Level,
    pub severity: Severity,
    /// Thousandths.
    pub confidence: u16,
    /// The facts that the rule groups by, with their values.
    pub key: Vec<(Field, String)>,
    pub measured: Vec<MeasuredTest>,
    /// The different values that were counted, sorted, at most [`chat::limits::DETECT_ALERT_VALUES`].
    pub values: Vec<String>,
    /// The fact that has these values.
    pub values_of: Option<Field>,
    /// The facts of the signal that triggered it.
    pub facts: SignalFacts,
    pub contain: Vec<AlertContainment>,
    /// Earlier alerts of the rule for this key. Containment lasts longer with each.
    pub repeats: u32,
}

impl Alert {
    /// The rule's family, as in the reference: its id up to the first point.
    pub fn family(&self) -> &str {
        self.rule.split('.').next().unwrap_or_default()
    }

    /// The value of a fact that the rule groups by.
    pub fn key_value(&self, field: Field) -> Option<&str> {
        self.key.iter().find(|(one, _)| *one == field).map(|(_, value)| value.as_str())
    }

    /// The values of a fact: the one of the key, else the counted ones, else that of the last signal.
    pub fn field_values(&self, field: Field, last: Option<&str>) -> Vec<String> {
        if let Some(value) = self.key_value(field) {
            return vec![value.to_owned()];
        }
        if self.values_of == Some(field) && !self.values.is_empty() {
            return self.values.clone();
        }
        last.map(str::to_owned).into_iter().collect()
    }

    /// The users of the alert. Names from failed logins may not exist.
    pub fn subjects(&self) -> Vec<String> {
        self.field_values(Field::Subject, self.facts.subject.as_deref())
    }

    /// True if accounts or data of its users are affected. Tried passwords alone do not count.
    pub fn reaches_users(&self) -> bool {
        ["A05", "A06", "A07", "A08"].contains(&self.family()) || self.category == Category::DataSecurity
    }

    /// A text that is equal for alerts about the same thing, on all nodes.
    pub fn correlation(&self) -> String {
        let mut text = self.rule.clone();
        for (field, value) in &self.key {
            text.push('|');
            text.push_str(field.name());
            text.push('=');
            text.push_str(value);
        }
        text
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// An alert of the rule, without a subject yet.
    pub(crate) fn alert(rule: &str) -> Alert {
        Alert {
            rule: rule.to_owned(),
            version: 1,
            at_ms: 1,
            standing: AlertStanding::Active,
            category: Category::NetworkAttack,
            level: Level::III,
            severity: Severity::Medium,
            confidence: 900,
            key: Vec::new(),
            measured: Vec::new(),
            values: Vec::new(),
            values_of: None,
            facts: SignalFacts::default(),
            contain: Vec::new(),
            repeats: 0,
        }
    }
}
