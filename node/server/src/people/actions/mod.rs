//! Carries out the steps of playbooks on every node.
//!
//! Almost every step is one entry of the metadata shard's log ([`chat::containment`]), recorded under the name of the
//! step. Repeating it changes nothing, undoing it releases only what the step alone holds, and it expires by itself.
//! `target` parses targets, `core` translates verbs, `remote` waits until the other nodes have applied a step,
//! `rehearsal` is the state of drills, and `reach` counts the users that a step would affect. `questions` asks users
//! about unusual acts before anything is done. `restricting` tells them of what was done.

mod core;
pub(crate) mod questions;
mod reach;
mod rehearsal;
pub(crate) mod remote;
mod restricting;
mod target;

use std::time::Duration;

use chat::command::{ClusterCommand, Command, Outcome, Revoked};
use chat::containment::{Contained, LoginScope, SecurityCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, NodeId, ShardId};
use chat::limits;
use cluster::Cluster;
use futures_util::future::BoxFuture;
use node_auth::Identity;
use node_auth::ways_in::AccessLoss;
use node_base::apps;
use node_base::clock::unix_ms;
use security::playbook::{Context, PlaybookEffect};
use security::response::{ActionError, Actions, StepResult};
use tokio::time::{Instant, sleep};

use self::core::{ActionWork, Check, StepPlan};
use crate::people::access::{AccountAccess, Intrusion};
use crate::people::actions::rehearsal::Rehearsal;
use crate::people::actions::remote::{RemoteRequest, RemoteResponse};
use crate::people::containment::check_quorum;

pub use self::core::unsupported_reason;
pub(crate) use self::reach::StepReach;
pub use crate::people::actions::remote::RemoteActions;

/// Limit for the nodes to apply an entry. Steps have longer deadlines of their own.
const APPLY_TIMEOUT: Duration = Duration::from_millis(limits::PEER_TIMEOUT_MS);
/// The same for shards whose voters change.
const MOVE_TIMEOUT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
/// Interval of the check whether a step has taken effect.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Carries out what playbooks do to users, networks, groups, apps, keys and nodes.
pub struct ActionRunner {
    cluster: Cluster,
    remote_actions: RemoteActions,
    access: AccountAccess,
    rehearsal: Rehearsal,
}

impl ActionRunner {
    pub fn new(cluster: Cluster, remote_actions: RemoteActions, access: AccountAccess) -> Self {
        Self { cluster, remote_actions, access, rehearsal: Rehearsal::default() }
    }

    async fn carry_out(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let StepPlan { work, reason, check } = core::plan_step(effect, context)?;
        let by = core::author_of(&effect.key);
        let undo = effect.key.undo;
        let note = match work {
            ActionWork::Contain { measures, for_ms } => {
                let nodes = match undo {
                    true => self.contain(&measures, for_ms, (&reason, &by), true).await?,
                    false => self.restrict(effect, &measures, for_ms, (&reason, &by)).await?,
                };
                if !undo {
                    self.secure_accounts(&measures, context, (&reason, &by)).await?;
                    self.verify(check, &measures).await?;
                }
                let result = if undo { "released" } else { "in force" };
                format!("{reason}: {} {result} on {nodes} nodes", measures.len())
            }
            _ if undo => format!("{reason}: this cannot be undone"),
            ActionWork::Evict(intrusions) => {
                let measures = self.devices_of(&intrusions).await?;
                // A blocked address admits known devices. So the accounts forget these first: otherwise a client that
                // reconnects at once would still be known.
                let forgotten = self.secure_accounts(&measures, context, (&reason, &by)).await;
                self.contain(&measures, 1, (&reason, &by), false).await?;
                forgotten?;
                self.verify(check, &measures).await?;
                let members = Box::pin(self.access.end_grants(&intrusions, unix_ms())).await.map_err(not_secured)?;
                let names: Vec<&str> = members.iter().map(|member| member.as_str()).collect();
                let groups = if names.is_empty() { "" } else { "; removed from groups or roles: " };
                let (devices, users) = (measures.len(), intrusions.len());
                format!(
                    "{reason}: {devices} devices of {users} users are out, and no longer known{groups}{}",
                    names.join(", ")
                )
            }
            ActionWork::Renew(nodes) => self.renew(&nodes, &by).await?,
            ActionWork::CheckReplaced(keys) => self.check_replaced(&keys)?,
            ActionWork::Remove(nodes) => self.remove(&nodes).await?,
        };
        Ok(StepResult { note, ..StepResult::default() })
    }

    /// The measures that end the logins of the strangers' devices.
    async fn devices_of(&self, intrusions: &[Intrusion]) -> Result<Vec<Contained>, ActionError> {
        let mut measures = Vec::new();
        for intrusion in intrusions {
            let Identity { app, user } = &intrusion.identity;
            let ended =
                |device| Contained::LoginsEnded { app: app.clone(), whose: LoginScope::Device(user.clone(), device) };
            measures.extend(self.access.devices_of(intrusion).await.map_err(not_secured)?.into_iter().map(ended));
        }
        Ok(measures)
    }

    /// A measure only refuses logins. This ends what earlier ones have left in the accounts.
    async fn secure_accounts(
        &self,
        measures: &[Contained],
        context: &Context,
        author: (&str, &str),
    ) -> Result<(), ActionError> {
        let mut intrusions = Vec::new();
        let mut ended = Vec::new();
        for measure in measures {
            let (app, user, which) = match measure.clone() {
                Contained::LoginsEnded { app, whose: LoginScope::Device(user, device) } => {
                    (app, user, Revoked::Device(device))
                }
                Contained::LoginsEnded { app, whose: LoginScope::User(user) } => (app, user, Revoked::All),
                Contained::PasswordReset { app, user } => {
                    ended.push(Contained::LoginsEnded { app: app.clone(), whose: LoginScope::User(user.clone()) });
                    intrusions.push(core::intrusion(Identity { app, user }, context));
                    continue;
                }
                _ => continue,
            };
            self.access.revoke(&Identity { app, user }, which).await.map_err(not_secured)?;
        }
        if intrusions.is_empty() {
            return Ok(());
        }
        self.contain(&ended, 1, author, false).await?;
        Box::pin(self.access.take_back(AccessLoss::Response, &intrusions)).await.map_err(not_secured)?;
        self.await_session_ends(&ended).await
    }

    /// Returns the number of nodes that apply the measures.
    async fn contain(
        &self,
        measures: &[Contained],
        for_ms: u64,
        (reason, by): (&str, &str),
        undo: bool,
    ) -> Result<usize, ActionError> {
        if !undo {
            measures.iter().try_for_each(|what| check_quorum(&self.cluster, what)).map_err(ActionError)?;
        }
        let mut index = 0;
        for measures in measures.chunks(limits::CARRIED_AT_ONCE) {
            let command = containment_command(measures.to_vec(), for_ms, (reason, by), undo);
            index = self.propose(Command::Security(command)).await?;
        }
        self.remote_actions.require_all(&RemoteRequest::Applied { index }, APPLY_TIMEOUT).await
    }

    /// Proposes a command to the metadata shard, and returns the index of its entry.
    async fn propose(&self, command: Command) -> Result<u64, ActionError> {
        let submitted = self.cluster.submit(ShardId::META, command).await;
        let proposed = submitted.map_err(|error| ActionError(format!("the entry was not committed: {error}")))?;
        match proposed.outcome {
            Outcome::Applied { .. } => Ok(proposed.index),
            Outcome::Rejected(ErrorCode::LimitReached) => {
                Err(ActionError(format!("more than {} containment measures would be in force", limits::CONTAINMENTS)))
            }
            Outcome::Rejected(code) => Err(ActionError(format!("the cluster refused: {}", code.name()))),
        }
    }

    async fn verify(&self, check: Check, measures: &[Contained]) -> Result<(), ActionError> {
        match check {
            Check::Nothing => Ok(()),
            Check::NoOpenSockets => self.await_session_ends(measures).await,
            Check::NotAMember => {
                let node =
                    |what: &Contained| if let Contained::NodeIsolated { node } = what { Some(*node) } else { None };
                self.await_vote_loss(&measures.iter().filter_map(node).collect::<Vec<_>>()).await
            }
        }
    }

    /// Returns once no node has a session left that the measures end.
    async fn await_session_ends(&self, measures: &[Contained]) -> Result<(), ActionError> {
        let deadline = Instant::now() + APPLY_TIMEOUT;
        loop {
            let answers = self
                .remote_actions
                .call_all(&RemoteRequest::Lingering { what: measures.to_vec() }, APPLY_TIMEOUT)
                .await;
            let remaining: usize = answers.iter().map(|(_, answer)| remaining_sessions(answer.as_ref())).sum();
            if remaining == 0 {
                return Ok(());
            }
            if Instant::now() >= deadline {
                return Err(ActionError(format!("{remaining} sessions are still open")));
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Returns once the nodes are voters of no shard.
    async fn await_vote_loss(&self, nodes: &[NodeId]) -> Result<(), ActionError> {
        let deadline = Instant::now() + MOVE_TIMEOUT;
        loop {
            let shards = self.cluster.status().shards;
            let remaining =
                shards.iter().filter(|shard| shard.voters.iter().any(|voter| nodes.contains(voter))).count();
            if remaining == 0 {
                return Ok(());
            }
            if Instant::now() >= deadline {
                return Err(ActionError(format!("still a voter of {remaining} shards")));
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    async fn renew(&self, nodes: &[NodeId], by: &str) -> Result<String, ActionError> {
        for node in nodes {
            let request = RemoteRequest::Renew { by: by.to_owned() };
            match self.remote_actions.call(*node, &request, APPLY_TIMEOUT).await {
                Some(RemoteResponse::NotDone(reason)) => return Err(ActionError(format!("node {node}: {reason}"))),
                Some(_) => {}
                None => return Err(ActionError(format!("node {node} did not answer in time"))),
            }
        }
        Ok(format!("{} nodes have a new key and certificate", nodes.len()))
    }

    fn check_replaced(&self, keys: &[(AppId, KeyId)]) -> Result<String, ActionError> {
        for (app, _) in keys {
            let record = apps::record(&self.cluster, app).map_err(|error| ActionError(error.to_string()))?;
            let record = record.ok_or_else(|| ActionError(format!("there is no app {app}")))?;
            let is_replaced = |key: &KeyId| keys.iter().any(|(of, known)| of == app && known == key);
            if record.token_keys.iter().all(|key| is_replaced(&key.id)) {
                let next_step = "generate one on its backend, and add it: campanile app key add";
                return Err(ActionError(format!("app {app} has no other key: {next_step}")));
            }
        }
        Ok("another key signs tokens; the old one is valid until its tokens are revoked".to_owned())
    }

    async fn remove(&self, nodes: &[NodeId]) -> Result<String, ActionError> {
        for node in nodes {
            self.propose(Command::Cluster(ClusterCommand::RemoveNode { node: *node })).await?;
        }
        Ok(format!("{} nodes leave the cluster permanently", nodes.len()))
    }
}

fn not_secured(code: ErrorCode) -> ActionError {
    ActionError(format!("it cannot be checked that the stranger is out of every account: {}", code.name()))
}

/// A node that does not answer may still have one.
fn remaining_sessions(answer: Option<&RemoteResponse>) -> usize {
    match answer {
        Some(RemoteResponse::Lingering { sessions }) => *sessions as usize,
        _ => 1,
    }
}

fn containment_command(
    measures: Vec<Contained>,
    for_ms: u64,
    (reason, by): (&str, &str),
    undo: bool,
) -> SecurityCommand {
    let for_ms = measures.iter().map(|what| what.duration_ms(for_ms)).max().unwrap_or(for_ms);
    match undo {
        true => SecurityCommand::TakeBack { what: measures, by: by.to_owned() },
        false => SecurityCommand::Carry { what: measures, for_ms, reason: reason.to_owned(), by: by.to_owned() },
    }
}

impl Actions for ActionRunner {
    fn execute<'a>(
        &'a self,
        effect: &'a PlaybookEffect,
        context: &'a Context,
    ) -> BoxFuture<'a, Result<StepResult, ActionError>> {
        // A drill does not touch the cluster.
        if effect.drill || context.drill {
            return Box::pin(std::future::ready(self.rehearsal.carry(effect, context)));
        }
        Box::pin(self.carry_out(effect, context))
    }
}

#[cfg(test)]
mod tests;
