//! Response to alerts: they become incidents, the incidents are graded, and playbooks handle them.
//!
//! - `signal_exchange`: exchanges signals and alerts between nodes.
//! - `coordinator`: drives incidents, as `planner` decides for each `case`.
//! - [`SecurityService`]: detection for operators. [`tables`]: rules, levels, deadlines and playbooks.
//! - [`ActionDispatcher`]: selects the executor of each verb.
//! - [`words`]: texts about users in incidents, which are sealed before the cluster stores them.
//! - [`Actions`]: executes the actions of playbooks. Every change goes through it.

mod asked;
mod attacks;
mod case;
mod coordinator;
pub mod crew;
#[cfg(test)]
mod innocent_tests;
mod muting;
mod planner;
pub mod service;
mod signal_exchange;
pub mod tables;
pub mod words;

use std::collections::BTreeMap;
use std::sync::Arc;

use chat::ids::AppId;
use chat::limits;
use cluster::Cluster;
use futures_util::future::BoxFuture;
use serde::{Deserialize, Serialize};
use storage::StorageError;
use storage::audit::BlindIndex;
use tokio::sync::mpsc;

use super::SecurityLog;
use super::playbook::{Context, PlaybookEffect};
use super::watch::Detector;
pub use crate::response::planner::MANUAL_RULE;
pub use asked::pending_effect;
pub use attacks::SubjectReader;
pub use case::{COVERED, TOLD, automatic_steps};
use coordinator::Coordinator;
pub use crew::ActionDispatcher;
pub use muting::{Mutes, Trial};
pub use service::{RuleView, SecurityService};
pub use signal_exchange::{
    AskUser, DetectionMessage, DetectionReceiver, DetectionSender, EncodeDetection, announce_stop, channel,
};
use signal_exchange::{IncidentRaiser, SignalExchange};
pub use tables::{TableFiles, Tables, TablesError};
use words::IncidentSealer;

/// The result of a step, for later steps (`$trace.cidrs`) and for people.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepResult {
    /// Names without the step's id: `cidrs` of the step `trace` is `$trace.cidrs`.
    pub values: BTreeMap<String, Vec<String>>,
    /// A summary for people.
    pub note: String,
}

/// An action has failed, or was done only in part. The text is for people. The step is tried again as often as its
/// playbook allows.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ActionError(pub String);

/// Executes effects, on the nodes concerned.
pub trait Actions: Send + Sync + 'static {
    /// Executes the effect, or undoes it (`effect.key.undo`). Returns once it holds, and so does `verify`. Further
    /// calls with the same key change nothing more.
    fn execute<'a>(
        &'a self,
        effect: &'a PlaybookEffect,
        context: &'a Context,
    ) -> BoxFuture<'a, Result<StepResult, ActionError>>;
}

/// Dependencies of the response.
pub struct ResponseParts {
    pub cluster: Cluster,
    pub detector: Detector,
    pub security: SecurityLog,
    pub messages: DetectionReceiver,
    pub sealer: IncidentSealer,
    pub index: BlindIndex,
    pub actions: Arc<dyn Actions>,
    /// Playbooks start by themselves after an alert.
    pub automatic: bool,
    pub service: SecurityService,
    pub mutes: Mutes,
    pub encode: EncodeDetection,
    pub count_users: CountUsers,
    pub ask_user: Arc<dyn AskUser>,
}

/// The number of users of an app, as this node has applied it.
pub type CountUsers = fn(&Cluster, &AppId) -> Result<u64, StorageError>;

/// Starts all tasks of the response on the calling thread, which must be that of an arbiter.
pub fn start(parts: ResponseParts) {
    let ResponseParts {
        cluster,
        detector,
        security,
        messages,
        sealer,
        index,
        actions,
        automatic,
        service,
        mutes,
        encode,
        count_users,
        ask_user,
    } = parts;
    actix::spawn(mutes.clone().run(detector.clone()));
    let (alert_sender, alerts) = mpsc::channel(limits::ALERTS_WAITING);
    let changed = service.changed.clone();
    let raiser = IncidentRaiser {
        cluster: cluster.clone(),
        rules: detector.rules().clone(),
        mutes: mutes.clone(),
        sealer: sealer.clone(),
        index,
        alerts,
        changed: changed.clone(),
        encode,
    };
    actix::spawn(raiser.run());
    let exchange = SignalExchange {
        cluster: cluster.clone(),
        detector,
        security,
        messages,
        alerts: alert_sender,
        ask_user,
        changed: changed.clone(),
        encode,
    };
    actix::spawn(exchange.run());
    let tables = service.tables().clone();
    actix::spawn(Coordinator { cluster, tables, sealer, mutes, actions, automatic, changed, count_users }.run());
}

/// An id for the cluster's state. Only nodes can derive it from the text.
fn keyed_id(index: &BlindIndex, kind: &str, text: &str) -> [u8; 16] {
    let hash = blake3::hash(index.name_of("", kind, text).as_bytes());
    *hash.as_bytes().first_chunk().expect("BLAKE3 has 32 bytes")
}
