//! Information for the approval of a step: its targets, the number of affected users, its duration, and the app that it
//! would lock out.

use chat::incident::StepStatus;
use cluster::ShardView;
use node_control::incidents::{RunInfo, StepInfo};
use security::response::pending_effect;
use storage::StorageError;

use super::service::IncidentService;
use crate::people::actions::StepReach;

impl IncidentService {
    /// Adds the information to every step that waits for approval.
    pub(super) async fn add_reach(
        &self,
        meta: &ShardView,
        incident: u64,
        runs: &mut [RunInfo],
    ) -> Result<(), StorageError> {
        for RunInfo { run, steps, .. } in runs {
            for (number, step) in (0..).zip(steps).filter(|(_, step)| step.status == StepStatus::Asking) {
                self.add_step_reach(meta, incident, (run, number), step).await?;
            }
        }
        Ok(())
    }

    async fn add_step_reach(
        &self,
        meta: &ShardView,
        incident: u64,
        (run, number): (&str, u16),
        step: &mut StepInfo,
    ) -> Result<(), StorageError> {
        let tables = (&self.words, &**self.security.tables());
        let Some((effect, about)) = pending_effect(meta, tables, incident, (run, number))? else { return Ok(()) };
        let StepReach { users: people, locks_out } =
            StepReach::of((&effect, &about), &self.cluster, &self.remote_actions).await?;
        step.people = people;
        step.locks_out = locks_out;
        step.notice = self.notifier.notice_to_approve(&effect, &about).await;
        if let Some(notice) = &step.notice {
            step.approved.clone_from(&notice.approved);
        }
        step.acts_on = effect.action.targets;
        step.ttl_ms = effect.ttl_ms;
        Ok(())
    }
}
