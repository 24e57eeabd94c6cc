//! A run: logs in all users, creates the groups, runs the load, and checks everything.
//!
//! [`subject`]: the system under test, Campanile or a rival. [`watch`]: monitors the load. [`verify`]: checks histories
//! and replicas afterwards. [`summarize`]: turns the run into a summary.

pub mod campanile;
mod counters;
pub mod failover;
pub mod generator;
pub mod growth;
pub mod machine;
mod merge;
pub mod processes;
pub mod rival;
mod stage;
pub mod subject;
pub mod summarize;
pub mod verify;
pub mod watch;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::engine::Load;
use crate::habits::Habits;
use crate::workload::Shape;
pub use stage::MeasuredLoad;
pub(crate) use stage::{RunStage, open_gate};

/// Errors because of which a run has no result.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    #[error("{0}")]
    Usage(String),
    #[error(transparent)]
    Target(#[from] crate::target::TargetError),
    #[error(transparent)]
    Connector(#[from] crate::engine::ConnectorError),
    #[error("the spawned cluster failed")]
    Spawn(#[from] crate::spawn::SpawnError),
    #[error("the system to compare with failed")]
    System(#[from] crate::systems::SystemError),
    #[error("the load generator failed")]
    Engine(#[from] std::io::Error),
    /// The system does not work as it should, whether or not it keeps its promises.
    #[error("{0}")]
    Unhealthy(String),
}

impl RunError {
    /// Returns whether the options are wrong, rather than the system.
    pub(crate) fn is_usage(&self) -> bool {
        match self {
            Self::Usage(_) | Self::Target(_) | Self::Connector(_) => true,
            Self::Spawn(_) | Self::System(_) | Self::Unhealthy(_) | Self::Engine(_) => false,
        }
    }
}

/// The plan of a run, for any scenario.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RunPlan {
    /// The scenario's name, such as `group`, and its parameters, for the summary.
    pub scenario: String,
    pub parameters: BTreeMap<String, Value>,
    pub shape: Shape,
    pub load: Load,
    /// Names of the load's phases.
    pub phase_names: Vec<String>,
    pub payload: usize,
    pub workers: usize,
    pub logins: usize,
    /// Users below this number log in before the load begins.
    pub first: u32,
    /// Creates accounts before any user connects, so that their memory does not count as that of connections.
    pub accounts_first: bool,
    /// Additional members of the first group who never connect.
    pub silent: u32,
    /// Time limit for all logins, and for all users to get their groups.
    pub setup_within: Duration,
    /// Number of newest events of each group to read back from every node at the end.
    pub read_back: usize,
    /// With failures: the measured window ends soon after the last failed node is back.
    #[serde(default)]
    pub ends_with_failures: bool,
    /// The addresses to connect from. Empty if the system chooses.
    pub sources: Vec<IpAddr>,
    /// `None` if users send bare messages.
    pub habits: Option<Habits>,
}

impl RunPlan {
    /// A plan with defaults for everything else.
    pub fn new(scenario: &str, shape: Shape, load: Load) -> Self {
        Self {
            scenario: scenario.to_owned(),
            parameters: BTreeMap::new(),
            load,
            phase_names: Vec::new(),
            payload: 200,
            workers: 1,
            logins: 64,
            first: shape.users,
            accounts_first: false,
            silent: 0,
            setup_within: Duration::from_secs(180),
            read_back: 400,
            ends_with_failures: false,
            sources: Vec::new(),
            habits: None,
            shape,
        }
    }
}
