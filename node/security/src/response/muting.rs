//! Mutes and trials of rules that staff has set, from the cluster's state. The engines of each node follow within a
//! second.

use std::time::Duration;

use chat::command::{ClusterCommand, Command};
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::muting::{MuteCommand, RuleMute, RuleTrial};
use chat::state::muting;
use cluster::Cluster;
use cluster::jobs::Job;
use cluster::outcome::propose;
use cluster::process_clock::unix_ms;
use serde::{Deserialize, Serialize};
use storage::StorageError;
use storage::audit::BlindIndex;

use super::keyed_id;
use super::words::{IncidentSealer, IncidentText};
use crate::detect::Mute;
use crate::watch::Detector;

/// The interval of the check for expired mutes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Staff has decided whether a rule is on trial.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trial {
    pub rule: String,
    /// False: the rule is active, even if the table has it on trial.
    pub trial: bool,
    pub owner: String,
    pub reason: String,
    /// Unix milliseconds.
    pub since_ms: u64,
}

/// Sets and ends mutes and trials. Clones are equal.
#[derive(Clone)]
pub struct Mutes {
    cluster: Cluster,
    sealer: IncidentSealer,
    index: BlindIndex,
}

impl Mutes {
    pub fn new(cluster: Cluster, sealer: IncidentSealer, index: BlindIndex) -> Self {
        Self { cluster, sealer, index }
    }

    /// There is one mute for a rule and value. A new one replaces it.
    fn id(&self, rule: &str, value: Option<&str>) -> [u8; 16] {
        keyed_id(&self.index, "mute", &format!("{rule}|{}", value.unwrap_or_default()))
    }

    pub async fn mute(&self, mute: Mute, for_ms: u64) -> Result<(), ErrorCode> {
        let Mute { rule, value, owner, reason, .. } = mute;
        let id = self.id(&rule, value.as_deref());
        let words = self.sealer.seal(&IncidentText::Muted { value, reason });
        self.submit(MuteCommand::Mute { id, rule, owner, for_ms, words }).await.map(drop)
    }

    /// Returns false if there was none. Mutes of the table can only be changed in its file.
    pub async fn unmute(&self, rule: &str, value: Option<&str>) -> Result<bool, ErrorCode> {
        self.submit(MuteCommand::Unmute { id: self.id(rule, value) }).await.map(|duplicate| !duplicate)
    }

    /// Puts a rule on trial or makes it active, whatever the table says. Returns false if that was set already.
    pub async fn set_trial(&self, request: Trial) -> Result<bool, ErrorCode> {
        let Trial { rule, trial, owner, reason, .. } = request;
        let words = self.sealer.seal(&IncidentText::Text(reason));
        self.submit(MuteCommand::Try { rule, trial, owner, words }).await.map(|duplicate| !duplicate)
    }

    /// The rule follows the table again. Returns false if it did before.
    pub async fn end_trial(&self, rule: String) -> Result<bool, ErrorCode> {
        self.submit(MuteCommand::EndTrial { rule }).await.map(|duplicate| !duplicate)
    }

    async fn submit(&self, command: MuteCommand) -> Result<bool, ErrorCode> {
        let command = Command::Cluster(ClusterCommand::Mutes { command: Box::new(command) });
        propose(&self.cluster, ShardId::META, command).await
    }

    /// The active mutes that this node has applied.
    pub fn all(&self) -> Result<Vec<Mute>, StorageError> {
        let Some(meta) = self.cluster.view(ShardId::META) else { return Ok(Vec::new()) };
        let now_ms = unix_ms();
        let active = muting::all(&meta)?.into_iter().filter(|(_, mute)| mute.until_ms > now_ms);
        Ok(active.filter_map(|(_, mute)| self.open(mute)).collect())
    }

    /// The trials that this node has applied.
    pub fn trials(&self) -> Result<Vec<Trial>, StorageError> {
        let Some(meta) = self.cluster.view(ShardId::META) else { return Ok(Vec::new()) };
        let to_trial = |(rule, stored): (String, RuleTrial)| {
            let reason = match self.sealer.open(&stored.words) {
                Some(IncidentText::Text(reason)) => reason,
                _ => String::new(),
            };
            Trial { rule, trial: stored.trial, owner: stored.owner, reason, since_ms: stored.since_ms }
        };
        Ok(muting::trials(&meta)?.into_iter().map(to_trial).collect())
    }

    /// None if the mute cannot be opened. Then it has no effect.
    fn open(&self, mute: RuleMute) -> Option<Mute> {
        let Some(IncidentText::Muted { value, reason }) = self.sealer.open(&mute.words) else { return None };
        Some(Mute { rule: mute.rule, value, owner: mute.owner, reason, until_ms: mute.until_ms })
    }

    /// Passes the mutes and trials of the cluster's state to the engines.
    pub fn apply(&self, detector: &Detector) -> Result<(), StorageError> {
        let mutes = self.all()?;
        if mutes != detector.mutes() {
            detector.set_mutes(mutes);
        }
        let trials = self.trials()?.into_iter().map(|trial| (trial.rule, trial.trial)).collect();
        if trials != detector.trials() {
            detector.set_trials(trials);
        }
        Ok(())
    }

    /// Runs until the node stops.
    pub(super) async fn run(self, detector: Detector) {
        let mut timer = self.cluster.jobs().on_change(Job::RuleMutes, POLL_INTERVAL);
        loop {
            let mut round = timer.next().await;
            if let Err(error) = self.apply(&detector) {
                round.fail(&error);
                tracing::warn!(%error, "cannot read the mutes and trials of rules, will retry");
            }
        }
    }
}
