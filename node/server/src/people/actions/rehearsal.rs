//! The state of drills: it is in memory, takes the same commands as the cluster's state, and has no effect.

use chat::command::{ClusterCommand, Command, EntryBatch, Outcome};
use chat::state::memory::MemoryState;
use node_base::clock::unix_ms;
use parking_lot::Mutex;
use security::playbook::{Context, PlaybookEffect};
use security::response::{ActionError, StepResult};

use super::containment_command;
use super::core::{self, ActionWork, StepPlan};

#[derive(Default)]
pub(super) struct Rehearsal(Mutex<DrillCluster>);

#[derive(Default)]
struct DrillCluster {
    state: MemoryState,
    index: u64,
}

impl DrillCluster {
    fn apply(&mut self, command: Command) -> Outcome {
        self.index += 1;
        let mut delta = self.state.apply(self.index, &EntryBatch { time_ms: unix_ms(), commands: vec![command] });
        delta.outcomes.remove(0)
    }

    /// Creates a cluster of three nodes.
    fn create(&mut self) {
        let nodes = (1..=3).map(|node| (node, format!("drill:{node}"))).collect();
        let cluster = "drill".to_owned();
        let level = chat::level::NEWEST;
        self.apply(Command::Cluster(ClusterCommand::FoundAt { cluster, shards: 1, stream_epoch: 1, nodes, level }));
    }
}

impl Rehearsal {
    pub(super) fn carry(&self, effect: &PlaybookEffect, context: &Context) -> Result<StepResult, ActionError> {
        let StepPlan { work, .. } = core::plan_step(effect, context)?;
        let result =
            |count| StepResult { note: format!("drill: {count}, no user was affected"), ..StepResult::default() };
        let (measures, for_ms) = match work {
            ActionWork::Contain { measures, for_ms } => (measures, for_ms),
            // The state has nothing to record for these.
            ActionWork::Renew(nodes) | ActionWork::Remove(nodes) => return Ok(result(nodes.len())),
            ActionWork::Evict(intrusions) => return Ok(result(intrusions.len())),
            ActionWork::CheckReplaced(keys) => return Ok(result(keys.len())),
        };
        let by = core::author_of(&effect.key);
        let count = measures.len();
        let mut cluster = self.0.lock();
        if cluster.index == 0 {
            cluster.create();
        }
        for what in measures.chunks(chat::limits::CARRIED_AT_ONCE) {
            let command = containment_command(what.to_vec(), for_ms, ("drill", &by), effect.key.undo);
            if let Outcome::Rejected(code) = cluster.apply(Command::Security(command)) {
                return Err(ActionError(format!("the drill's state refused: {}", code.name())));
            }
        }
        Ok(result(count))
    }

    /// The measures in force in drills, with their authors.
    #[cfg(test)]
    pub(super) fn containments(&self) -> Vec<(chat::containment::Contained, String)> {
        let Ok(all) = chat::state::containment::all(&self.0.lock().state);
        all.into_iter().map(|(what, record)| (what, record.by)).collect()
    }
}
