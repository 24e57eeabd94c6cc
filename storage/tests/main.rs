//! Tests of the engine from outside, on real files, also after kills and power cuts.

mod compact;
mod engine;
mod kill;
mod model;
mod power_cut;
mod segments;
mod snapshot;
mod support;

/// Not a test: the program of a child process that tests start and kill.
#[test]
fn child_role() {
    support::crash::child_role();
}
