//! Runs a simulation in a world of its own, and collects its result and all failures.

use std::cell::RefCell;
use std::panic::AssertUnwindSafe;

use tokio::bug::{self, Bug};
use tokio::machine::{Machine, Process};

use crate::node::{Ground, NODES};
use crate::outcome::SimulationResult;
use crate::{cluster_of_three, sharded};

/// The cluster to simulate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ClusterKind {
    /// Three nodes, each with a replica of everything.
    #[default]
    OfThree,
    /// Up to nine nodes that join and leave, with several shards, each of which three nodes hold.
    Sharded,
}

#[derive(Debug, Clone, Copy)]
pub struct Options {
    pub kind: ClusterKind,
    /// Length as a multiple of the usual one. A long simulation has more faults for the time that it takes.
    pub length: u64,
    /// A bug to inject into the nodes.
    pub planted: Option<Bug>,
    /// Records every step.
    pub traced: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self { kind: ClusterKind::default(), length: 1, planted: None, traced: false }
    }
}

thread_local! {
    /// Panics of tasks. The executor ignores them, but a node that panics has a bug.
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Runs the simulation of `seed`. Its result is always the same.
pub fn simulate(seed: u64, options: Options) -> SimulationResult {
    match options.kind {
        ClusterKind::OfThree => {
            let ground = Ground::lay(NODES.len() as u64);
            run_in_world(seed, options, cluster_of_three::run(ground, options.length))
        }
        ClusterKind::Sharded => {
            let ground = Ground::lay(sharded::MACHINES);
            run_in_world(seed, options, sharded::run(ground, options.length))
        }
    }
}

pub(crate) fn run_in_world(
    seed: u64,
    options: Options,
    story: impl Future<Output = SimulationResult>,
) -> SimulationResult {
    static HOOK: std::sync::Once = std::sync::Once::new();
    HOOK.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            // If panics end the program, this is the last chance to report them.
            if Process::current().machine() == Machine(0) || cfg!(panic = "abort") {
                return before(panic);
            }
            PANICS.with_borrow_mut(|panics| panics.push(panic.to_string()));
        }));
    });
    bug::plant(options.planted);
    // Nodes may also panic while they end.
    let outcome = AssertUnwindSafe(|| tokio::runtime::run(seed, options.traced, story));
    let (mut story, trace) = std::panic::catch_unwind(outcome).unwrap_or_default();
    bug::plant(None);
    let panics = PANICS.take();
    story.broken.other += panics.len() as u64;
    story.wrong.extend(panics);
    story.trace = trace;
    story
}
