//! Arguments of `campanile evidence`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum EvidenceCommand {
    /// Verify that the evidence package of an incident or a period is unchanged. Needs no server and no network
    #[command(after_help = "\
Checks the signature, the hash of every file, and that each log record was signed by its node. The command names the first error, and
exits with 1. Without --log-key, the keys that `campanile audit keys` printed on the nodes earlier, it does not detect a package that
was forged with other keys.

Examples:
  campanile evidence verify incident-7.tar.gz
  campanile evidence verify incident-7.tar.gz --log-key nodes.keys")]
    Verify(EvidenceVerifyArgs),
    /// Decrypt an evidence package that a playbook made and that is encrypted for the cluster itself
    #[command(after_help = "\
If [security] evidence_recipients is empty, packages are encrypted for the cluster itself. Opening them requires a node's keys.

Example:
  campanile evidence open --config chat/node-1/campanile.toml \\
    chat/node-1/data/evidence/incident-7-pb_stuffing-4.tar.gz.age --to incident-7.tar.gz")]
    Open(OpenArgs),
}

#[derive(Debug, Args)]
pub(crate) struct OpenArgs {
    /// The node's configuration
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// The package
    pub(crate) file: PathBuf,
    /// File to create
    #[arg(long, value_name = "FILE")]
    pub(crate) to: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct EvidenceVerifyArgs {
    /// The package
    pub(crate) file: PathBuf,
    /// First keys of the nodes' logs, one a line, as `audit keys` prints them
    #[arg(long, value_name = "FILE")]
    pub(crate) log_key: Option<PathBuf>,
    /// Keys of witnesses, one a line, to check cosignatures
    #[arg(long, value_name = "FILE")]
    pub(crate) witness: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
