//! The part of a run that is the same for every system: from the first login to the last delivery.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::watch::{self, POLL_INTERVAL};
use super::{RunError, RunPlan};
use crate::engine::{LoadConnector, LoadEngine, LoadOutcome, Setup};
use crate::interrupt;
use crate::progress::Progress;
use crate::protocol::Protocol;
use crate::summary::{Checks, NodeCounters, SummaryMark};
use crate::usage::{Server, UsageSpan};

/// Measurements of a load.
#[derive(Debug)]
pub struct MeasuredLoad {
    pub started_unix_ms: u64,
    pub outcome: LoadOutcome,
    pub timeline: Vec<watch::Moment>,
    pub servers: Vec<UsageSpan>,
    /// Connections when the load began, and the growth of the servers' resident memory until then, if known.
    pub connections: u64,
    pub connected_bytes: Option<u64>,
    /// Growth of the servers' files, if known.
    pub disk_bytes: Option<u64>,
    pub node_counters: Option<NodeCounters>,
    pub marks: Vec<SummaryMark>,
    pub checks: Checks,
    /// The reason why the run did not go as planned, although no promise was broken.
    pub unhealthy: Option<String>,
}

/// The common part of a run, between the preparation and the final checks.
pub(crate) struct RunStage<'a> {
    pub(crate) plan: &'a RunPlan,
    pub(crate) connector: LoadConnector,
    pub(crate) processes: &'a [Server],
    /// Number of members who must get their groups before the load begins.
    pub(crate) joining: u64,
    pub(crate) progress: Progress,
    /// Called when everything is ready. The load begins when it returns.
    pub(crate) gate: fn() -> Result<(), RunError>,
}

/// A gate that lets the load begin at once.
pub(crate) fn open_gate() -> Result<(), RunError> {
    Ok(())
}

impl RunStage<'_> {
    /// Calls `make_groups` once all users are logged in, and `conductor` while the load runs.
    pub(crate) fn play<P: Protocol>(
        &self,
        protocol: &Arc<P>,
        make_groups: impl FnOnce() -> Result<(), RunError>,
        conductor: &mut dyn watch::Conductor,
    ) -> Result<MeasuredLoad, RunError> {
        let plan = self.plan;
        let started_unix_ms = crate::target::unix_ms();
        let setup = Setup {
            shape: plan.shape.clone(),
            connector: self.connector.clone(),
            payload: plan.payload,
            workers: plan.workers,
            logins: plan.logins,
            first: plan.first,
            habits: plan.habits,
        };
        let before = resident(self.processes);
        let engine = LoadEngine::start(protocol, setup)?;
        let or_interrupted =
            |error| if interrupt::is_urgent() { RunError::Unhealthy(interrupt::REASON.to_owned()) } else { error };
        self.log_in(&engine).map_err(or_interrupted)?;
        let connected = resident(self.processes);
        make_groups()?;
        self.join(&engine).map_err(or_interrupted)?;
        (self.gate)()?;
        let mut marks = Vec::new();
        let (timeline, servers) = watch::watch(&engine, plan, self.processes, self.progress, conductor, &mut marks);
        // Without groups, memory is measured at rest. If logins continue during the load, their memory cannot be
        // separated.
        let connected = match (plan.shape.groups.is_empty(), plan.first < plan.shape.users) {
            (_, true) => None,
            (true, false) => resident(self.processes),
            (false, false) => connected,
        };
        let outcome = engine.finish()?;
        Ok(MeasuredLoad {
            started_unix_ms,
            outcome,
            timeline,
            servers,
            connections: u64::from(plan.shape.users),
            connected_bytes: before.zip(connected).map(|(before, after)| after.saturating_sub(before)),
            disk_bytes: None,
            node_counters: None,
            marks,
            checks: Checks::default(),
            unhealthy: None,
        })
    }

    fn log_in(&self, engine: &LoadEngine) -> Result<(), RunError> {
        let users = u64::from(self.plan.first);
        let within = self.plan.setup_within;
        engine.login();
        let deadline = Instant::now() + within;
        wait(within, || engine.ready() >= users || engine.last_error().is_some());
        if let Some(why) = engine.last_error().map(explained) {
            self.progress.print_line(&format!("a login has failed, and is retried for up to {within:?}: {why}"));
        }
        if wait(deadline.saturating_duration_since(Instant::now()), || engine.ready() >= users) {
            return Ok(());
        }
        let ready = engine.ready();
        let why = engine.last_error().map_or("no answer".to_owned(), explained);
        let text = format!("{ready} of {users} users could log in within {within:?}; the last failure: {why}");
        Err(RunError::Unhealthy(text))
    }

    fn join(&self, engine: &LoadEngine) -> Result<(), RunError> {
        // People also open their group.
        let members = self.joining * (1 + u64::from(self.plan.habits.is_some()));
        let within = self.plan.setup_within;
        engine.join();
        if wait(within, || engine.joined() >= members) {
            return Ok(());
        }
        let joined = engine.joined();
        Err(RunError::Unhealthy(format!("{joined} of {members} members got their groups within {within:?}")))
    }
}

fn explained(error: String) -> String {
    let remedy = crate::summary::errors::remedies([&error].into_iter()).next();
    remedy.map_or(error.clone(), |remedy| format!("{error}. {remedy}"))
}

/// Resident memory of all processes. `None` if there are none, or if one cannot be read.
pub(super) fn resident(processes: &[Server]) -> Option<u64> {
    let bytes = processes.iter().map(|process| process.usage().ok().map(|usage| usage.resident_bytes));
    bytes.sum::<Option<u64>>().filter(|bytes| *bytes > 0)
}

/// Polls a condition until it holds. Returns false if it does not hold in time.
fn wait(within: Duration, holds: impl Fn() -> bool) -> bool {
    let deadline = Instant::now() + within;
    while !holds() {
        if Instant::now() >= deadline || interrupt::is_urgent() {
            return false;
        }
        std::thread::park_timeout(POLL_INTERVAL);
    }
    true
}
