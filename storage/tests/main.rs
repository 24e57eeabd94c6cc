//! Tests of the engine from outside, on real files, also after kills.

mod compact;
mod engine;
mod kill;
#[allow(dead_code, reason = "only `sample` is used here")]
#[path = "../../chat/src/mangled.rs"]
mod mangled;
mod mending;
mod model;
mod segments;
mod snapshot;
#[allow(dead_code, reason = "the power cuts use the rest")]
mod support;

/// The test that a child process runs to become a writer.
const CHILD_TEST: &str = "kill::no_acknowledged_record_is_lost_by_a_kill";
