//! Arguments of `campanile import convert`.

use std::ffi::OsString;
use std::path::PathBuf;

use chat::ids::{KeyId, UserId};
use chat::limits;
use clap::error::ErrorKind;
use clap::{Args, Subcommand};
use jiff::tz::TimeZone;
use reqwest::Url;
use security::data::nearest::did_you_mean;

use super::core::hosts::FileHost;
use super::core::whatsapp::WhatsappChoices;

#[derive(Debug, Subcommand)]
pub(crate) enum ConvertSubcommand {
    /// Convert Slack's export, and download its files
    Slack(ConvertSlackArgs),
    /// Convert Mattermost's bulk export
    Mattermost(ConvertMattermostArgs),
    /// Convert the users and rooms of a running Synapse
    Matrix(ConvertMatrixArgs),
    /// Convert the JSON export of Telegram Desktop
    Telegram(ConvertTelegramArgs),
    /// Convert chats that WhatsApp has exported on Android or an iPhone
    Whatsapp(ConvertWhatsappArgs),
    /// Convert the JSON files of DiscordChatExporter
    Discord(ConvertDiscordArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ConvertOutputArgs {
    /// Folder for the result: a new one, or that of an earlier conversion, whose files and user ids are kept
    #[arg(long, value_name = "FOLDER")]
    pub(super) to: PathBuf,
    /// Name of an additional server or workspace of this service, whose people and groups stay apart from those of the
    /// first. The folder keeps it
    #[arg(long, value_name = "NAME")]
    pub(super) source: Option<KeyId>,
    /// Make this user of user-ids.txt a member of the groups whose history nobody could read
    #[arg(long, value_name = "USER")]
    pub(super) reader: Option<UserId>,
    /// Leave out larger files. The default is the file limit of a new app
    #[arg(long, value_name = "MIB", default_value_t = limits::FILE_BYTES >> 20)]
    pub(super) max_file_mib: u64,
    /// Print JSON
    #[arg(long)]
    pub(super) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ConvertDownloadArgs {
    /// File with the source's token, which only you may read [default: the variable CAMPANILE_SOURCE_TOKEN]
    #[arg(long, value_name = "FILE")]
    pub(super) token_file: Option<PathBuf>,
    /// Also download from this host, which may be private. For Slack it gets the token. Can be repeated
    #[arg(long, value_name = "HOST[:PORT]")]
    pub(super) file_host: Vec<FileHost>,
    /// CA certificates (PEM) to trust besides those of the system
    #[arg(long, value_name = "FILE")]
    pub(super) ca: Option<PathBuf>,
    /// Download no files
    #[arg(long)]
    pub(super) no_downloads: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "\
The exit code is 1 if downloads failed. The same command then repeats only these.

Example:
  campanile import convert slack export.zip --to history")]
pub(crate) struct ConvertSlackArgs {
    /// ZIP file or its unpacked folder
    pub(super) export: PathBuf,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
    #[command(flatten)]
    pub(super) downloads: ConvertDownloadArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  campanile import convert mattermost export.zip --to history")]
pub(crate) struct ConvertMattermostArgs {
    /// ZIP file, its unpacked folder, or the .jsonl file
    pub(super) export: PathBuf,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
The token is that of a server admin. The command only reads. The exit code is 1 if downloads failed.

Example:
  campanile import convert matrix --server https://matrix.example.org --token-file admin.token --to history")]
pub(crate) struct ConvertMatrixArgs {
    /// Address of Synapse at which /_synapse/admin and /_matrix are reached
    #[arg(long, value_name = "URL", value_parser = parse_server)]
    pub(super) server: Url,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
    #[command(flatten)]
    pub(super) downloads: ConvertDownloadArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  campanile import convert telegram ChatExport --to history")]
pub(crate) struct ConvertTelegramArgs {
    /// Folder of the export, a ZIP file of it, or its result.json
    pub(super) export: PathBuf,
    /// Time zone of the computer that made the export, such as Europe/Berlin. Only older exports need it
    #[arg(long, value_name = "ZONE", value_parser = parse_time_zone)]
    pub(super) time_zone: Option<TimeZone>,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  campanile import convert whatsapp chats --time-zone Europe/Berlin --to history")]
pub(crate) struct ConvertWhatsappArgs {
    /// ZIP file or text file of one chat, or a folder of unpacked chats
    pub(super) export: PathBuf,
    /// Time zone of the phone that made the export, such as Europe/Berlin
    #[arg(long, value_name = "ZONE", value_parser = parse_time_zone)]
    pub(super) time_zone: TimeZone,
    #[command(flatten)]
    pub(super) choices: WhatsappChoices,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
}

#[derive(Debug, Args)]
#[command(after_help = "\
Example:
  campanile import convert discord export --to history")]
pub(crate) struct ConvertDiscordArgs {
    /// Folder of the export, a ZIP file of it, or one JSON file
    pub(super) export: PathBuf,
    #[command(flatten)]
    pub(super) output: ConvertOutputArgs,
}

/// Replaces the parser's error for a service without a converter by one that says what is possible.
pub(crate) fn explain_unknown_service(error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let is_conversion = matches!(arguments, [_, import, convert, ..] if import == "import" && convert == "convert");
    if !is_conversion || error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }
    let command = ConvertSubcommand::augment_subcommands(clap::Command::new("convert"));
    let services = command.get_subcommands().map(clap::Command::get_name).collect::<Vec<_>>().join(", ");
    let next = "for another service, write a folder in the import format: docs/reference/import-format.md";
    clap::Error::raw(error.kind(), format!("there are converters only for {services}\nnext: {next}\n"))
}

fn parse_server(text: &str) -> Result<Url, &'static str> {
    let is_plain = |url: &Url| url.username().is_empty() && url.password().is_none() && url.query().is_none();
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "https" | "http") && is_plain(url));
    url.ok_or("it must be an address such as https://matrix.example.org or http://localhost:8008")
}

fn parse_time_zone(name: &str) -> Result<TimeZone, String> {
    TimeZone::get(name).map_err(|_| {
        let zones: Vec<String> = jiff::tz::db().available().map(|zone| zone.to_string()).collect();
        let question = did_you_mean(name, &zones.iter().map(String::as_str).collect::<Vec<_>>());
        format!("it must be the name of a time zone, such as Europe/Berlin or UTC{question}")
    })
}
