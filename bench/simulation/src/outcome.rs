//! The result of a simulation.

use crate::faults::InjectedFaults;
use history_check::Broken;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SimulationResult {
    pub faults: InjectedFaults,
    /// Number of acked messages.
    pub acked: u64,
    /// Number of shards that were backed up.
    pub backups: u64,
    pub broken: Broken,
    /// Descriptions of all problems.
    pub wrong: Vec<String>,
    /// A trace of all steps, if requested.
    pub trace: Vec<String>,
}
