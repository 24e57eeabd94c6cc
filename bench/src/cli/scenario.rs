//! `campanile-bench scenario`: a load from a file, phase by phase.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Args;

use super::common::CommonArgs;
use super::outcome::BenchFailure;
use crate::engine::{Load, LoadPhase};
use crate::run::failover::{FailureKind, KillVictim, Kills, PlannedKill};
use crate::slo::Slo;
use crate::workload::scenario::{self, LoadScenario};

#[derive(Args)]
pub(super) struct ScenarioArgs {
    /// A scenario (TOML); bench/scenarios has examples.
    file: PathBuf,
    #[command(flatten)]
    common: CommonArgs,
}

impl ScenarioArgs {
    pub(super) fn run(self) -> Result<u8, BenchFailure> {
        let text =
            std::fs::read_to_string(&self.file).with_context(|| format!("cannot read {}", self.file.display()))?;
        let scenario =
            LoadScenario::parse(&text).with_context(|| format!("{} is not a scenario", self.file.display()))?;
        let asks = scenario.phases.iter().any(|phase| phase.reads_per_s > 0.0 || phase.history_per_s > 0.0);
        if asks && self.common.system.is_some() {
            return Err(anyhow::anyhow!("the scenario contains reads, which the other systems do not support").into());
        }
        let kills = kills(&scenario);
        let shape = scenario.shape.clone();
        let parameters = scenario.parameters.clone();
        let load = load(&scenario, kills.is_some());
        let mut plan = self.common.plan_of(&scenario.name, parameters, shape, load, scenario.payload_bytes);
        plan.phase_names = scenario.phases.iter().map(|phase| phase.name.clone()).collect();
        if kills.is_some() || scenario.phases.iter().any(|phase| phase.cut > 0.0) {
            // All users reconnect at once, without a queue.
            plan.logins = plan.shape.users as usize;
        }
        let mut slos: Vec<Slo> = scenario.slos.clone();
        slos.extend(self.common.load.slo.iter().cloned());
        self.common.run_judged(&plan, kills.as_ref(), &slos)
    }
}

fn load(scenario: &LoadScenario, log_acks: bool) -> Load {
    let phase = |(begin, phase): (Duration, &scenario::ScenarioPhase)| LoadPhase {
        begin,
        ramp: phase.pace.map_or(0.0, |pace| pace.ramp(phase.ramp_to, phase.duration)),
        reads_per_s: phase.reads_per_s,
        history_per_s: phase.history_per_s,
        cut: phase.cut,
        ..LoadPhase::of(phase.pace)
    };
    Load {
        phases: scenario.begins().into_iter().zip(&scenario.phases).map(phase).collect(),
        warmup: scenario.warmup,
        measured: scenario.duration(),
        drain: scenario.drain,
        logins_per_s: None,
        log_acks,
    }
}

fn kills(scenario: &LoadScenario) -> Option<Kills> {
    let phases = scenario.begins().into_iter().zip(&scenario.phases);
    let kill = |(at, phase): (Duration, &scenario::ScenarioPhase)| {
        let kill = phase.kill.as_ref()?;
        let victim = match kill.victim {
            scenario::ScenarioVictim::Leader => KillVictim::Leader,
            scenario::ScenarioVictim::Node(node) => KillVictim::Node(node.into()),
        };
        Some(PlannedKill { at, victim, how: FailureKind::Kill, restart_after: kill.restart_after })
    };
    let kills: Kills = phases.filter_map(kill).collect();
    (!kills.is_empty()).then_some(kills)
}
