//! `campanile node compact`.

use std::path::Path;

use serde_json::json;
use storage::{Compaction, Engine, OpenError};

use super::logging;
use crate::shared::files::{load_config, load_keys};
use crate::shared::output::{mebibytes, print_result};
use crate::{Code, CommandFailure, Exit};
use node_base::quoting::shell_quoted;

pub(crate) fn run(path: &Path, as_json: bool) -> Result<(), CommandFailure> {
    let config = load_config(path)?;
    logging::start(&config.log)?;
    let opened = Engine::open_compacted(config.storage_options(&load_keys(&config)?), Compaction::Now);
    let (engine, compacted) = opened.map_err(|error| failure(&error))?;
    engine.close();
    node_base::log_output::flush();
    let Some(done) = compacted else {
        return Err(CommandFailure::new(Code::Node, Exit::Failed, "the database was not compacted"));
    };
    let seconds = done.elapsed.as_secs_f64();
    let result = json!({
        "before_bytes": done.before.disk_bytes, "after_bytes": done.after.disk_bytes,
        "live_bytes": done.after.live_bytes, "records": done.records, "seconds": seconds,
    });
    print_result(as_json, &result, || {
        format!(
            "{:.1} MiB became {:.1} MiB: {} records, {:.1} MiB, in {seconds:.1} s\n\
             next: campanile node start --config {}",
            mebibytes(done.before.disk_bytes),
            mebibytes(done.after.disk_bytes),
            done.records,
            mebibytes(done.after.live_bytes),
            shell_quoted(path.display())
        )
    })
}

fn failure(error: &OpenError) -> CommandFailure {
    let failure = CommandFailure::new(Code::Node, Exit::Failed, "the database cannot be compacted").because(error);
    match error {
        OpenError::InUse { .. } => failure.next("stop the node first"),
        _ => failure.detail("it was not changed"),
    }
}
