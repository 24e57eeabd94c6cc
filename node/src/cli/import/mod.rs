//! `campanile import`: history from another service, or from an export.

pub(super) mod check;
mod convert;

use clap::Subcommand;

use super::CommandFailure;
use check::ImportCheckArgs;
use convert::ConvertSubcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum ImportSubcommand {
    /// Show what a folder would import, and what not. It needs no node
    Check(ImportCheckArgs),
    /// Make such a folder from the history of Slack, Mattermost, Matrix or Telegram. It needs no node
    #[command(subcommand)]
    Convert(Box<ConvertSubcommand>),
}

pub(super) fn run(command: ImportSubcommand) -> Result<(), CommandFailure> {
    match command {
        ImportSubcommand::Check(args) => check::run(&args),
        ImportSubcommand::Convert(command) => super::block_on(convert::run(*command)),
    }
}
