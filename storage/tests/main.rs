//! Tests of the engine from outside, on real files, also after kills and power cuts.

mod compact;
mod engine;
mod kill;
#[allow(dead_code, reason = "nothing here is a text")]
#[path = "../../chat/src/mangled.rs"]
mod mangled;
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
