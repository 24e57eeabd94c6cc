//! Nobody alone weakens a rule that watches staff (ADR 200). A second account would lock out an only administrator, so
//! each way opens an incident: a mute, a trial, the rules file, and ending a finding about oneself. Whoever has caused
//! that incident cannot end it, except for the root account of a cluster without officers.

use std::path::PathBuf;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::incident::{Category, Level};
use chat::limits;
use chat::staff::{ROOT_NAME, StaffRole};
use chat::state::{query, staff};
use cluster::ShardView;
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::incidents::NewIncident;
use security::detect::Ruleset;
use security::record::bounded;
use security::response::MANUAL_RULE;
use security::response::words::IncidentText;
use uuid::Uuid;

use super::incidents::IncidentService;
use super::staff::AdminCaller;

/// Pause between attempts while the cluster has no majority.
const RETRY: Duration = Duration::from_secs(5);
const PAGE_SIZE: usize = 500;

impl IncidentService {
    /// Opens an incident if the rule, family or kind of attack of this name watches staff.
    pub(super) async fn report_weakening(
        &self,
        caller: &AdminCaller,
        name: &str,
        act: &str,
        reason: &str,
    ) -> Result<(), OperatorRefusal> {
        if !self.security.tables().rules.rules.iter().any(|rule| rule.has_name(name) && rule.watches_staff()) {
            return Ok(());
        }
        let reason = format!("{} {act}, which watches staff. Reason given: {reason}", caller.name());
        self.declare_weakening(caller, Uuid::now_v7(), &reason).await
    }

    async fn declare_weakening(&self, caller: &AdminCaller, id: Uuid, reason: &str) -> Result<(), OperatorRefusal> {
        let incident = NewIncident {
            id,
            category: Category::Violation,
            level: Level::III,
            reason: bounded(reason, limits::REASON_BYTES),
            subjects: 0,
            app: None,
            users: Vec::new(),
            drill: false,
            playbook: None,
        };
        Box::pin(self.declare_about(caller, incident, Some(caller.name()))).await.map(drop)
    }

    /// Called before an incident is closed, merged or judged a false alarm.
    pub(super) async fn check_ending(
        &self,
        caller: &AdminCaller,
        id: u64,
        reason: &str,
    ) -> Result<(), OperatorRefusal> {
        let meta = self.metadata().await?;
        if query::incident(&meta, id)?.is_none_or(|incident| incident.stage.is_over() || incident.drill) {
            return Ok(());
        }
        let Some(rule) = self.alert_about(&meta, id, caller)? else { return Ok(()) };
        if rule != MANUAL_RULE {
            let act = format!("ended incident {id} about their own account, a finding of {rule}");
            return self.report_weakening(caller, &rule, &act, reason).await;
        }
        // Otherwise an officer could revoke the others first.
        let other =
            other_officer(&meta, caller)?.or_else(|| (!caller.is_root()).then(|| "the root account".to_owned()));
        let Some(name) = other else { return Ok(()) };
        let message =
            format!("you weakened a rule that watches staff, so another person must end incident {id}, such as {name}");
        Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
    }

    /// Called before a step of a playbook is refused.
    pub(super) async fn check_refusing(
        &self,
        caller: &AdminCaller,
        id: u64,
        step: &str,
    ) -> Result<(), OperatorRefusal> {
        let meta = self.metadata().await?;
        let Some(rule) = self.alert_about(&meta, id, caller)? else { return Ok(()) };
        if let Some(name) = other_officer(&meta, caller)? {
            let message =
                format!("incident {id} is about your account, so another person must refuse its steps, such as {name}");
            return Err(OperatorRefusal::new(ErrorCode::Forbidden, message));
        }
        let act = format!("refused step {step} of incident {id} about their own account, a finding of {rule}");
        self.report_weakening(caller, &rule, &act, "see that incident").await
    }

    /// The rule of an alert in the incident that is about the caller.
    fn alert_about(&self, meta: &ShardView, id: u64, caller: &AdminCaller) -> Result<Option<String>, OperatorRefusal> {
        let lines = query::incident_lines(meta, id, 0, limits::INCIDENT_LINES as usize)?;
        Ok(lines.iter().find_map(|line| match self.words.open(&line.words)? {
            IncidentText::Alert(alert) if alert.facts.staff.as_deref() == Some(caller.name()) => {
                Some(alert.rule.to_string())
            }
            _ => None,
        }))
    }

    /// Opens an incident if this node's rules file weakens a rule that watches staff, once for each version of the file.
    /// `listed_file` has the hashes of the watched users and the honeytokens at the last start.
    pub(super) async fn report_rules_file(self, listed_file: PathBuf) {
        let rules = self.security.tables().rules.clone();
        let shipped = security::response::Tables::shipped().rules;
        let mut weakened = Ruleset::weakened_staff_rules(&rules, &shipped, unix_ms());
        let listed: Vec<String> =
            rules.listed_accounts().map(|name| blake3::hash(name.as_bytes()).to_string()).collect();
        let before = std::fs::read_to_string(&listed_file).unwrap_or_default();
        if before.lines().any(|hash| !listed.iter().any(|known| known == hash)) {
            weakened.push("the list of watched users and honeytokens");
        }
        if !weakened.is_empty() {
            self.report_weakened(&weakened.join(", "), rules.digest).await;
        }
        let listed = listed.join("\n");
        if listed != before
            && let Err(error) = listed_file
                .parent()
                .map_or(Ok(()), std::fs::create_dir_all)
                .and_then(|()| std::fs::write(&listed_file, listed))
        {
            tracing::error!(event = "watched_users_not_saved", %error, "cannot store the list of watched users");
        }
    }

    async fn report_weakened(&self, weakened: &str, digest: u64) {
        let hash = blake3::hash(format!("{weakened} {digest}").as_bytes());
        let id = Uuid::from_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        let reason = format!("the rules file of node {} weakens {weakened}, which watches staff", self.cluster.node());
        let report = async || match self.has_incident(id).await? {
            true => Ok(()),
            false => self.declare_weakening(&AdminCaller::root(ROOT_NAME), id, &reason).await,
        };
        while Box::pin(report()).await.is_err() {
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Also finds one that is over.
    async fn has_incident(&self, id: Uuid) -> Result<bool, OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut after = 0;
        loop {
            let page = query::incidents(&meta, after, PAGE_SIZE)?;
            let Some((last, _)) = page.last() else { return Ok(false) };
            if page.iter().any(|(_, incident)| incident.correlation == *id.as_bytes()) {
                return Ok(true);
            }
            after = *last;
        }
    }
}

fn other_officer(meta: &ShardView, caller: &AdminCaller) -> Result<Option<String>, OperatorRefusal> {
    for (name, account) in staff::all(meta)? {
        let is_officer = account.roles.contains(&StaffRole::Security) && name.as_str() != caller.name();
        if is_officer && !staff::has_expired(meta, &name, &account, unix_ms())? {
            return Ok(Some(name.to_string()));
        }
    }
    Ok(None)
}
