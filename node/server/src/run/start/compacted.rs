//! Restarts the program: same process id, same arguments, empty memory. A node restarts when its turn to compact has
//! come, since a database is compacted while it opens. It restarts again after the compaction, since only a new process
//! gives back the memory that the old database used.

use std::ffi::OsStr;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use actix_web::web;
use anyhow::Context;
use node_base::log_output;
use storage::{Compaction, Engine, EngineOptions};

/// The environment variable with the reason of the restart.
const COMPACTION_VARIABLE: &str = "CAMPANILE_COMPACTION";
/// The node has its turn: it compacts, whatever the share of dead data is after the database was reopened.
const TURN: &str = "turn";
/// The node has compacted: it does not do so a second time.
const DONE: &str = "done";

/// The compaction that this process does with its database before it serves.
pub(super) fn compaction_mode(configured: Compaction) -> Compaction {
    decide(std::env::var_os(COMPACTION_VARIABLE).as_deref(), configured)
}

fn decide(value: Option<&OsStr>, configured: Compaction) -> Compaction {
    match value.and_then(OsStr::to_str) {
        Some(TURN) => Compaction::Attempt,
        Some(DONE) => Compaction::Never,
        _ => configured,
    }
}

/// Restarts the program to compact. Everything must be closed. Returns only on failure.
pub(super) fn restart_to_compact() -> io::Error {
    restart(TURN)
}

/// Restarts the program after a compaction. Returns only on failure, with the engine open again.
pub(super) async fn restart_after_compaction(engine: Engine, options: EngineOptions) -> anyhow::Result<Engine> {
    web::block(move || {
        engine.close();
        let error = restart(DONE);
        tracing::warn!(%error, "cannot restart after the compaction: memory use stays higher");
        Engine::open(options)
    })
    .await?
    .context("cannot reopen the data directory")
}

fn restart(reason: &str) -> io::Error {
    log_output::flush();
    match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).env(COMPACTION_VARIABLE, reason).exec(),
        Err(error) => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_had_its_turn_compacts_and_any_other_as_it_is_configured() {
        let configured = Compaction::WhenDead { percent: 80, min_bytes: 1 };
        let told = |told: Option<&str>| decide(told.map(OsStr::new), configured);
        assert_eq!(told(Some(TURN)), Compaction::Attempt);
        assert_eq!(told(Some(DONE)), Compaction::Never, "it would restart over and over");
        assert_eq!([told(None), told(Some("else"))], [configured; 2]);
    }
}
