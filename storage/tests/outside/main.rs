//! Tests of the engine that need root and loop devices: `tests/run system`.

#[allow(dead_code, reason = "the core uses the rest")]
#[path = "../support/mod.rs"]
mod support;
mod system {
    mod power_cut;
}

/// The test that a child process runs to become a writer.
const CHILD_TEST: &str = "system::power_cut::no_acknowledged_record_is_lost_by_a_power_cut";
