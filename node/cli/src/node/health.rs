//! `campanile node health`: a health check for containers and scripts.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::shared::admin::client_from_config;
use crate::shared::output::{eprint, print};
use crate::{Code, CommandFailure, Exit};

/// A node that takes longer is not healthy.
const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
#[command(after_help = "\
Succeeds if the node is ready for clients, like /readyz. Otherwise exit code 4. Problems of a node that is ready are on standard
error, such as single shards that accept no writes. With --alive, it succeeds as soon as the process answers, like /healthz.

Examples:
  campanile node health --config chat/node-1/campanile.toml
  campanile node health --config chat/node-1/campanile.toml --alive")]
pub(crate) struct HealthArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Only check that the process answers
    #[arg(long)]
    alive: bool,
}

pub(crate) async fn run(args: HealthArgs) -> Result<(), CommandFailure> {
    let (url, admin) = client_from_config(&args.config, None)?;
    let readiness = tokio::time::timeout(TIMEOUT, admin.ready()).await.map_err(|_| {
        let message = format!("{url} has not answered for {} s", TIMEOUT.as_secs());
        CommandFailure::new(Code::AdminUnreachable, Exit::Unreachable, message)
    })??;
    if readiness.ready || args.alive {
        print(if readiness.ready { "ready" } else { "alive" });
        readiness.warnings.iter().for_each(|why| eprint(format!("warning: {why}")));
        return Ok(());
    }
    let failure = CommandFailure::new(Code::NotReady, Exit::Unreachable, "the node is not ready for clients");
    Err(readiness.reasons.iter().fold(failure, CommandFailure::detail))
}
