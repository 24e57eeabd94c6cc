//! `campanile import`: history from another service, or from an export.

pub(super) mod check;
mod convert;
mod readable;
mod run;

use clap::Subcommand;

use super::CommandFailure;
use check::ImportCheckArgs;
use convert::ConvertSubcommand;
pub(crate) use convert::explain_unknown_service;
use run::ImportRunArgs;

#[derive(Debug, Subcommand)]
pub(crate) enum ImportSubcommand {
    /// Show what a folder would import, and what it would skip. It needs no node
    Check(ImportCheckArgs),
    /// Create an import folder from the history of Slack, Mattermost, Matrix, Telegram, WhatsApp or Discord. It needs
    /// no node
    #[command(subcommand)]
    Convert(Box<ConvertSubcommand>),
    /// Import a folder. Run it again after an interruption, or with a newer folder: it adds only what is new
    Run(ImportRunArgs),
}

pub(super) fn run(command: ImportSubcommand) -> Result<(), CommandFailure> {
    match command {
        ImportSubcommand::Check(args) => check::run(&args),
        ImportSubcommand::Convert(command) => crate::shared::runtime::block_on(convert::run(*command)),
        ImportSubcommand::Run(args) => crate::shared::runtime::block_on(run::import(args)),
    }
}
