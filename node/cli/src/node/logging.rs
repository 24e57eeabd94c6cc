//! The node's log on standard error: as text on a terminal, otherwise as JSON.

use std::io::{self, IsTerminal};

use tracing_subscriber::EnvFilter;

use crate::{Code, CommandFailure, Exit};
use node_base::config::{LogFormat, LogSection};
use node_base::log_level;
use node_base::log_output::{self, LogWriter};

pub(super) fn start(config: &LogSection) -> Result<(), CommandFailure> {
    log_output::start()
        .map_err(|error| CommandFailure::new(Code::Node, Exit::Failed, "cannot start the log").because(&error))?;
    // The configuration was checked, so the filter is valid.
    let filter = EnvFilter::try_new(&config.level).unwrap_or_else(|_| EnvFilter::new("info"));
    let json = match config.format {
        LogFormat::Json => true,
        LogFormat::Text => false,
        LogFormat::Auto => !io::stderr().is_terminal(),
    };
    let log = tracing_subscriber::fmt().with_env_filter(filter).with_writer(|| LogWriter);
    // A second start in the same process (tests) keeps the first log.
    if json {
        let log = log.json().with_filter_reloading();
        log_level::init(&config.level, log.reload_handle());
        drop(log.try_init());
    } else {
        let log = log.with_filter_reloading();
        log_level::init(&config.level, log.reload_handle());
        drop(log.try_init());
    }
    Ok(())
}
