//! `campanile import convert`: makes a folder in the import format from the history of another service. ADR 126.
//!
//! - `exports`, `synapse`: read a source, with `export_files` and `source_client`. `core`: converts its records.
//! - `conversion`: writes the folder, with `spool` for the order and `attachments` for the files.
//! - `report`: what was written, and what was left out.

mod args;
mod attachments;
mod conversion;
mod core;
mod export_files;
mod exports;
#[cfg(test)]
mod exports_tests;
mod report;
mod source_client;
mod spool;
mod synapse;

use self::core::omissions::Omitted;
pub(crate) use args::{ConvertSubcommand, explain_unknown_service};

use crate::shared::output::print_result;
use crate::{Code, CommandFailure, Exit};

pub(super) async fn run(command: ConvertSubcommand) -> Result<(), CommandFailure> {
    let (report, output) = match &command {
        ConvertSubcommand::Slack(args) => (Box::pin(exports::convert_slack(args)).await?, &args.output),
        ConvertSubcommand::Mattermost(args) => (Box::pin(exports::convert_mattermost(args)).await?, &args.output),
        ConvertSubcommand::Matrix(args) => (Box::pin(synapse::convert(args)).await?, &args.output),
        ConvertSubcommand::Telegram(args) => (Box::pin(exports::convert_telegram(args)).await?, &args.output),
        ConvertSubcommand::Whatsapp(args) => (Box::pin(exports::convert_whatsapp(args)).await?, &args.output),
        ConvertSubcommand::Discord(args) => (Box::pin(exports::convert_discord(args)).await?, &args.output),
    };
    let text = report.screen_text(&output.to);
    if let Some(unreadable) = report.left_out.iter().find(|omission| omission.reason == Omitted::NoReader) {
        print_result(output.json, &report, || text)?;
        return Err(super::readable::failure(&unreadable.names));
    }
    let Some(failed) = report.left_out.iter().find(|omission| omission.reason == Omitted::FailedDownload) else {
        let next = format!("campanile import check {}", output.to.display());
        return print_result(output.json, &report, || format!("{text}\nnext: {next}"));
    };
    print_result(output.json, &report, || text)?;
    let noun = if failed.count == 1 { "download" } else { "downloads" };
    Err(CommandFailure::new(Code::Import, Exit::Failed, format!("{} {noun} failed", failed.count))
        .detail(
            "the folder is complete otherwise, but a message that is imported without its file does not get it later",
        )
        .next("run the command again: it keeps the files that it has"))
}
