//! Detection for operators, while nodes run.

use std::sync::Arc;

use chat::incident::{Category, Level};
use serde::{Deserialize, Serialize};
use storage::StorageError;
use tokio::sync::Notify;

use super::muting::Mutes;
use super::tables::Tables;
use crate::detect::attack::AttackKind;
use crate::detect::file::names_retired_rule;
use crate::detect::{Mute, Rule, RuleScope, RuleStats, Signal};
use crate::watch::{Detector, Trials};

/// A rule with its statistics.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RuleView {
    pub id: String,
    pub title: String,
    pub category: Category,
    pub level: Level,
    /// The coordinator also evaluates the rule over all nodes.
    pub whole_cluster: bool,
    /// The rule is on trial: its alerts are counted and shown, without consequences.
    pub shadow: bool,
    /// Statistics of this node since it started.
    pub here: RuleStats,
    /// Statistics over all nodes, since this node coordinates. None if another one does.
    pub cluster: Option<RuleStats>,
    /// The share of its judged alerts that were right.
    pub precision: Option<f64>,
}

/// Access to detection for operators. Clones share the state.
#[derive(Clone)]
pub struct SecurityService {
    detector: Detector,
    tables: Arc<Tables>,
    /// Notified after a change of an incident.
    pub(super) changed: Arc<Notify>,
}

impl SecurityService {
    pub fn new(detector: Detector, tables: Arc<Tables>) -> Self {
        Self { detector, tables, changed: Arc::default() }
    }

    /// Levels, deadlines and playbooks of this node.
    pub fn tables(&self) -> &Arc<Tables> {
        &self.tables
    }

    /// `trials`: rules whose trial status differs from the table.
    pub fn rules(&self, trials: &Trials) -> Vec<RuleView> {
        let (here, cluster) = self.detector.stats();
        let view = |(index, (rule, (_, here))): (usize, (&Rule, (Arc<str>, RuleStats)))| RuleView {
            id: rule.id.to_string(),
            title: rule.title.clone(),
            category: rule.category,
            level: rule.level,
            whole_cluster: rule.scope == RuleScope::Cluster,
            shadow: trials.get(&*rule.id).copied().unwrap_or(rule.shadow),
            here,
            cluster: cluster.as_ref().map(|cluster| cluster[index].1),
            precision: here.precision(),
        };
        self.tables.rules.rules.iter().zip(here).enumerate().map(view).collect()
    }

    /// The mutes of the table, and those that staff has set.
    pub fn mutes(&self) -> Vec<Mute> {
        self.tables.rules.mutes.iter().cloned().chain(self.detector.mutes()).collect()
    }

    /// Applies the mutes on this node now. Other nodes follow within a second.
    pub fn apply_mutes(&self, mutes: &Mutes) -> Result<(), StorageError> {
        mutes.apply(&self.detector)
    }

    /// True if mutes may have this name: that of a rule, of a family of rules, or of a kind of attack.
    pub fn is_rule(&self, name: &str) -> bool {
        AttackKind::parse(name).is_some()
            || names_retired_rule(name)
            || self.tables.rules.rules.iter().any(|rule| *rule.id == *name || rule.family() == name)
    }

    /// True if there is a rule with exactly this id. Families cannot be put on trial.
    pub fn has_rule(&self, id: &str) -> bool {
        self.tables.rules.rule(id).is_some() || (names_retired_rule(id) && !self.is_family(id))
    }

    fn is_family(&self, name: &str) -> bool {
        self.tables.rules.rules.iter().any(|rule| rule.family() == name)
    }

    /// Queues a signal that has no record: one of a drill, or of what staff does.
    pub fn observe(&self, signal: Signal) {
        self.detector.observe(signal);
    }

    /// Staff has confirmed or refuted an alert of the rule.
    pub fn record_verdict(&self, rule: &str, right: bool) {
        self.detector.record_verdict(rule, right);
    }

    /// Must be called after a person has changed an incident. The coordinator reacts at once if it is on this node, and
    /// within a second otherwise.
    pub fn notify_changed(&self) {
        self.changed.notify_one();
    }
}
