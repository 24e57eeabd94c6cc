//! `campanile import`: history from another service, or from an export.

pub(super) mod check;

use clap::Subcommand;

use super::CommandFailure;
use check::ImportCheckArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum ImportSubcommand {
    /// Show what a folder would import, and what not. It needs no node
    Check(ImportCheckArgs),
}

pub(super) fn run(command: ImportSubcommand) -> Result<(), CommandFailure> {
    match command {
        ImportSubcommand::Check(args) => check::run(&args),
    }
}
