//! The written form of playbooks: TOML, strictly read and checked.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use chat::incident::Level;
use chat::limits;
use serde::Deserialize;

use super::sign::{SignatureError, Signers, fingerprint};
use crate::action::Verb;
use crate::data::{self, DataError, Millis};
use crate::detect::condition::Condition;

/// The shipped playbooks, each with its file's name.
pub const SHIPPED: [(&str, &str); 13] = [
    ("account_takeover.toml", include_str!("../data/playbooks/account_takeover.toml")),
    ("stuffing.toml", include_str!("../data/playbooks/stuffing.toml")),
    ("token_leak.toml", include_str!("../data/playbooks/token_leak.toml")),
    ("exfiltration.toml", include_str!("../data/playbooks/exfiltration.toml")),
    ("insider.toml", include_str!("../data/playbooks/insider.toml")),
    ("tenant_breach.toml", include_str!("../data/playbooks/tenant_breach.toml")),
    ("spam.toml", include_str!("../data/playbooks/spam.toml")),
    ("flood.toml", include_str!("../data/playbooks/flood.toml")),
    ("node_compromise.toml", include_str!("../data/playbooks/node_compromise.toml")),
    ("ransomware.toml", include_str!("../data/playbooks/ransomware.toml")),
    ("vulnerability.toml", include_str!("../data/playbooks/vulnerability.toml")),
    ("impersonated_authority.toml", include_str!("../data/playbooks/impersonated_authority.toml")),
    ("declared.toml", include_str!("../data/playbooks/declared.toml")),
];

/// Reasons why a playbook is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PlaybookError {
    #[error(transparent)]
    Data(#[from] DataError),
    #[error("{file}: {source}")]
    Signature { file: String, source: SignatureError },
    #[error("{file}: {detail}")]
    Wrong { file: String, detail: String },
}

/// The phases of a response, in their usual order; only `needs` orders steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ResponsePhase {
    Contain,
    Collect,
    Analyse,
    Trace,
    Remediate,
    Recover,
    Notify,
    Report,
    Review,
}

/// The consequence if a step is not approved in time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnTimeout {
    #[default]
    Skip,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PlaybookFile {
    playbook: PlaybookHead,
    #[serde(default)]
    limits: LimitsFile,
    step: Vec<StepFile>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PlaybookHead {
    id: String,
    version: u32,
    title: String,
    triggers: Vec<String>,
    /// In graver incidents, every step that changes something needs approval, unless it is urgent.
    max_level_auto: Level,
    owners: Vec<String>,
    /// Verified together with the whole text, not here.
    #[expect(dead_code, reason = "its line is verified before the text is parsed")]
    signature: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LimitsFile {
    #[serde(default = "unlimited")]
    max_users: u64,
    #[serde(default = "whole")]
    max_share_of_tenant: f64,
    #[serde(default)]
    cool_down: Millis,
}

impl Default for LimitsFile {
    fn default() -> Self {
        Self { max_users: unlimited(), max_share_of_tenant: whole(), cool_down: Millis(0) }
    }
}

fn unlimited() -> u64 {
    u64::MAX
}

fn whole() -> f64 {
    1.0
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StepFile {
    id: String,
    phase: ResponsePhase,
    action: Verb,
    /// Texts, or `$name` for a variable of the context.
    #[serde(default)]
    targets: Vec<String>,
    #[serde(default)]
    args: BTreeMap<String, OneOrMany>,
    #[serde(default)]
    needs: Vec<String>,
    when: Option<String>,
    timeout: Millis,
    #[serde(default)]
    retry: u8,
    verify: Option<String>,
    ttl: Option<Millis>,
    gate: Option<GateFile>,
    #[serde(default)]
    urgent: bool,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct GateFile {
    approvers: u8,
    timeout: Millis,
    #[serde(default)]
    on_timeout: OnTimeout,
}

/// A playbook, checked.
#[derive(Debug, Clone, PartialEq)]
pub struct Playbook {
    pub id: String,
    pub version: u32,
    pub title: String,
    /// Rules, or families of rules.
    pub triggers: Vec<String>,
    pub max_level_auto: Level,
    pub owners: Vec<String>,
    pub max_users: u64,
    /// The largest share of the app's users.
    pub max_share: f64,
    pub cool_down_ms: u64,
    pub steps: Vec<PlaybookStep>,
    /// SHA-256 of its text.
    pub digest: [u8; 32],
    /// The signer. None for a shipped playbook.
    pub signer: Option<String>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct PlaybookStep {
    pub id: String,
    pub phase: ResponsePhase,
    pub verb: Verb,
    pub targets: Vec<String>,
    pub args: BTreeMap<String, Vec<String>>,
    /// Indexes of the steps that must be over before.
    pub needs: Vec<usize>,
    pub when: Vec<Condition<String>>,
    pub timeout_ms: u64,
    pub attempts: u8,
    pub verify: Option<String>,
    pub ttl_ms: Option<u64>,
    /// Approvals that the step always needs, and the time limit for them.
    pub approvers: u8,
    pub approval_timeout_ms: u64,
    /// Neither the share of the app's users nor the incident's level makes the step wait for approval. The level counts
    /// as a share, too: ten victims make an incident grave in a small app.
    pub is_urgent: bool,
}

/// The time limit for approvals if the playbook has none, in milliseconds.
const APPROVAL_TIMEOUT_MS: u64 = 30 * 60 * 1_000;

/// The shipped playbooks.
pub fn shipped() -> Vec<Playbook> {
    static PARSED: LazyLock<Vec<Playbook>> = LazyLock::new(|| {
        let parsed = SHIPPED.iter().map(|(file, text)| Playbook::built_in(file, text));
        parsed.collect::<Result<_, _>>().expect("the shipped playbooks are tested")
    });
    PARSED.clone()
}

impl Playbook {
    /// Reads an operator's playbook. It needs the signature of a known signer.
    pub fn signed(file: &str, text: &str, signers: &Signers) -> Result<Self, PlaybookError> {
        let signature = |source| PlaybookError::Signature { file: file.to_owned(), source };
        let signer = signers.verify(text).map_err(signature)?.to_owned();
        Ok(Self { signer: Some(signer), ..Self::read(file, text)? })
    }

    /// Reads a shipped playbook.
    pub fn built_in(file: &str, text: &str) -> Result<Self, PlaybookError> {
        Self::read(file, text)
    }

    fn read(file: &str, text: &str) -> Result<Self, PlaybookError> {
        let read: PlaybookFile = data::read(file, text)?;
        let wrong = |detail: String| PlaybookError::Wrong { file: file.to_owned(), detail };
        let ids: Vec<String> = read.step.iter().map(|step| step.id.clone()).collect();
        if ids.is_empty() || ids.len() > limits::PLAYBOOK_STEPS {
            return Err(wrong(format!("{} steps, between 1 and {} are allowed", ids.len(), limits::PLAYBOOK_STEPS)));
        }
        if let Some(duplicate) = ids.iter().find(|id| ids.iter().filter(|one| one == id).count() > 1) {
            return Err(wrong(format!("there are two steps {duplicate:?}")));
        }
        let check = |step: StepFile| step.check(&ids);
        let steps = read.step.into_iter().map(check).collect::<Result<Vec<_>, _>>().map_err(wrong)?;
        if let Some(at) = find_cycle(&steps) {
            return Err(wrong(format!("step {:?} has a circular dependency", steps[at].id)));
        }
        let PlaybookHead { id, version, title, triggers, max_level_auto, owners, .. } = read.playbook;
        if id.is_empty() || id.len() > limits::ID_BYTES || owners.is_empty() || triggers.is_empty() {
            return Err(wrong("it needs an `id`, `owners` and `triggers`".to_owned()));
        }
        let LimitsFile { max_users, max_share_of_tenant: max_share, cool_down } = read.limits;
        let digest = fingerprint(text);
        let cool_down_ms = cool_down.0;
        Ok(Self {
            id,
            version,
            title,
            triggers,
            max_level_auto,
            owners,
            max_users,
            max_share,
            cool_down_ms,
            steps,
            digest,
            signer: None,
        })
    }

    /// True if a person can start it with an incident that no rule has found: its own id is among its triggers.
    pub fn can_be_declared(&self) -> bool {
        self.is_triggered_by(&self.id)
    }

    /// True if the playbook handles alerts of the rule.
    pub fn is_triggered_by(&self, rule: &str) -> bool {
        let family = rule.split('.').next().unwrap_or_default();
        self.triggers.iter().any(|trigger| trigger == rule || trigger == family)
    }
}

impl PlaybookStep {
    /// True if the step acts on accounts or addresses, and their owners go on as before on their own devices.
    pub fn costs_owner_nothing(&self) -> bool {
        let argument = |name: &str| self.args.get(name).and_then(|values| values.first()).map(String::as_str);
        match self.verb {
            Verb::NetChallenge | Verb::AccountChallenge | Verb::NotifyUser => true,
            Verb::AccountLock | Verb::AccountThrottle => argument("devices") == Some("new"),
            Verb::SessionKill => matches!(argument("scope"), Some("intruder" | "token_family")),
            _ => false,
        }
    }
}

impl StepFile {
    fn check(self, ids: &[String]) -> Result<PlaybookStep, String> {
        let name = self.id.clone();
        let fail = |detail: &str| Err(format!("step {name:?}: {detail}"));
        if self.action.is_manual() {
            return fail("its action is never automatic: only a person can do it");
        }
        let action_limits = self.action.limits();
        if action_limits.reversible && self.ttl.is_none() {
            return fail("a reversible action needs a `ttl`");
        }
        if !action_limits.reversible && self.ttl.is_some() {
            return fail("an action that cannot be undone must not have a `ttl`");
        }
        if self.targets.is_empty() && !self.action.works_without_targets() {
            return fail("it needs `targets`");
        }
        if !(1..=limits::PLAYBOOK_TIMEOUT_MS).contains(&self.timeout.0) || self.retry >= limits::PLAYBOOK_ATTEMPTS {
            return fail("its `timeout` must be 1 ms to 1 hour, and its `retry` below 10");
        }
        let (approvers, approval_timeout_ms) = match &self.gate {
            Some(GateFile { approvers, timeout, on_timeout: OnTimeout::Skip }) => (*approvers, timeout.0),
            None => (0, APPROVAL_TIMEOUT_MS),
        };
        if usize::from(approvers) > limits::PLAYBOOK_APPROVERS
            || !(1..=limits::PLAYBOOK_GATE_MS).contains(&approval_timeout_ms)
        {
            return fail("its gate has too many approvers, or too long a timeout");
        }
        let index_of = |need: &String| {
            ids.iter().position(|id| id == need).ok_or(format!("step {name:?} needs unknown step {need:?}"))
        };
        let needs = self.needs.iter().map(index_of).collect::<Result<_, _>>()?;
        let when = self
            .when
            .as_deref()
            .map(Condition::parse_all)
            .transpose()
            .map_err(|error| format!("step {name:?}: {error}"))?;
        let many = |value| match value {
            OneOrMany::One(one) => vec![one],
            OneOrMany::Many(many) => many,
        };
        Ok(PlaybookStep {
            id: self.id,
            phase: self.phase,
            verb: self.action,
            targets: self.targets,
            args: self.args.into_iter().map(|(key, value)| (key, many(value))).collect(),
            needs,
            when: when.unwrap_or_default(),
            timeout_ms: self.timeout.0,
            attempts: self.retry + 1,
            verify: self.verify,
            ttl_ms: self.ttl.map(|ttl| ttl.0),
            approvers,
            approval_timeout_ms,
            is_urgent: self.urgent,
        })
    }
}

/// Finds a step that can never begin, because it waits for itself.
fn find_cycle(steps: &[PlaybookStep]) -> Option<usize> {
    let mut startable = vec![false; steps.len()];
    loop {
        let next = (0..steps.len()).find(|at| !startable[*at] && steps[*at].needs.iter().all(|need| startable[*need]));
        match next {
            Some(at) => startable[at] = true,
            None => return startable.iter().position(|free| !free),
        }
    }
}
