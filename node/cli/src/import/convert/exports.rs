//! Reads the exports that are files, and gives their records to the cores.

use std::collections::HashSet;
use std::io;
use std::path::Path;

use super::args::{
    ConvertDiscordArgs, ConvertMattermostArgs, ConvertOutputArgs, ConvertSlackArgs, ConvertTelegramArgs,
    ConvertWhatsappArgs,
};
use super::attachments::FileSources;
use super::conversion::Conversion;
use super::core::discord::{self, DiscordExport};
use super::core::draft::Draft;
use super::core::encoding::as_utf_8;
use super::core::hosts::SourceHosts;
use super::core::json::{self, JsonEntering, JsonPiece, JsonPieces};
use super::core::mattermost::{ATTACHMENTS, MattermostExport};
use super::core::names;
use super::core::omissions::Omitted;
use super::core::slack::{self, SlackExport, SlackFile};
use super::core::telegram::{self, MEDIA, TelegramExport, TimeZoneNeeded};
use super::core::whatsapp::{DateProblem, WhatsappChat, read_chat, report_namesakes};
use super::export_files::ExportFiles;
use super::report::ConversionReport;
use super::source_client::SourceClient;
use crate::{Code, CommandFailure, Exit};

pub(super) async fn convert_slack(args: &ConvertSlackArgs) -> Result<ConversionReport, CommandFailure> {
    let mut export = open(&args.export, &[], &args.output)?;
    let known = export.paths().filter_map(|path| Some((SlackFile::of(path)?, path.to_owned())));
    let mut files: Vec<(SlackFile, String)> = known.collect();
    files.sort();
    if files.iter().all(|(kind, _)| matches!(kind, SlackFile::Users | SlackFile::Day)) || export.single.is_some() {
        return Err(not_an_export(&args.export, "Slack", "a ZIP file or folder with channels.json or dms.json"));
    }
    let hosts = SourceHosts::slack(args.downloads.file_host.clone());
    let client = (!args.downloads.no_downloads).then(|| SourceClient::new(&args.downloads, hosts)).transpose()?;
    let mut conversion = Conversion::begin("slack", &args.output)?;
    if files.iter().all(|(kind, _)| *kind != SlackFile::Users) {
        conversion.draft.omit(Omitted::DamagedFile, "users.json: it is missing");
    }
    for path in export.paths().filter(|path| SlackFile::of(path).is_none() && !path.contains(slack::UPLOADS)) {
        conversion.draft.omit(Omitted::UnknownFile, path);
    }
    let mut reader = SlackExport::new(export.paths());
    let mut with_messages = HashSet::new();
    for (kind, path) in &files {
        if *kind == SlackFile::Day {
            let Some(chat) = reader.conversation_of(path) else {
                conversion.draft.omit(Omitted::UnlistedFolder, names::split(path).0);
                continue;
            };
            with_messages.insert(chat.to_owned());
        }
        read_pieces(&mut export, path, slack::enters, &mut conversion, |_, piece, draft| {
            match piece {
                JsonPiece::Value(record) => reader.add(*kind, path, record, draft),
                JsonPiece::Unreadable => draft.omit(Omitted::UnreadableRecord, path),
                JsonPiece::End => {}
            }
            Ok(())
        })?;
        reader.finish_file(&mut conversion.draft);
    }
    let draft = &mut conversion.draft;
    let silent = draft.chats.keys().filter(|chat| !with_messages.contains(*chat));
    let silent: Vec<String> = silent.map(|chat| draft.chat_name(chat)).collect();
    silent.iter().for_each(|name| draft.omit(Omitted::MissingFolder, name));
    conversion.finish(FileSources { export: Some(export), client: client.as_ref() }).await
}

pub(super) async fn convert_mattermost(args: &ConvertMattermostArgs) -> Result<ConversionReport, CommandFailure> {
    let mut export = open(&args.export, &[ATTACHMENTS], &args.output)?;
    let not_found = || not_an_export(&args.export, "Mattermost", "a .jsonl file with teams, users and posts");
    // An attachment may have such a name, too, but it lies deeper.
    let with_lines = export.paths().filter(|path| path.ends_with(".jsonl") || path.ends_with(".json"));
    let nearest = with_lines.min_by_key(|path| (path.matches('/').count(), !path.ends_with(".jsonl")));
    let path = export.single.as_deref().or(nearest).ok_or_else(not_found)?.to_owned();
    let mut conversion = Conversion::begin("mattermost", &args.output)?;
    let mut reader = MattermostExport::new(&path);
    let unreadable = |error: io::Error| CommandFailure::unreadable(&args.export, &error);
    let mut input = export.read(&path).and_then(|(input, _)| as_utf_8(input)).map_err(unreadable)?;
    for number in 1_u64.. {
        let is_read = match json::read_line(&mut input) {
            Ok(Some(JsonPiece::Value(line))) => line.is_null() || reader.add(&line, &mut conversion.draft).is_some(),
            Ok(Some(_)) => false,
            Ok(None) => break,
            Err(error) => {
                conversion.draft.omit(Omitted::DamagedFile, &format!("{path}, from line {number}: {error}"));
                break;
            }
        };
        if !is_read {
            conversion.draft.omit(Omitted::UnreadableRecord, &format!("{path}, line {number}"));
        }
        conversion.store()?;
    }
    drop(input);
    if conversion.draft.people.lines().next().is_none() {
        return Err(not_found());
    }
    conversion.finish(FileSources { export: Some(export), client: None }).await
}

pub(super) async fn convert_telegram(args: &ConvertTelegramArgs) -> Result<ConversionReport, CommandFailure> {
    let mut export = open(&args.export, &MEDIA, &args.output)?;
    let is_result = |path: &&str| {
        let (folder, name) = names::split(path);
        name == "result.json" && !MEDIA.contains(&names::split(folder).1)
    };
    let paths: Vec<String> = match &export.single {
        Some(path) => vec![path.clone()],
        None => export.paths().filter(is_result).map(str::to_owned).collect(),
    };
    let mut conversion = Conversion::begin("telegram", &args.output)?;
    for path in &paths {
        let mut reader = TelegramExport::new(path, args.time_zone.clone());
        read_pieces(&mut export, path, telegram::enters, &mut conversion, |keys, piece, draft| {
            reader.add(keys, piece, draft).map_err(|TimeZoneNeeded| {
                CommandFailure::new(Code::Argument, Exit::Usage, format!("{path} has local times without a time zone"))
                    .next("give the zone of the computer that made it, for example with --time-zone Europe/Berlin")
            })
        })?;
        reader.finish_chat(&mut conversion.draft);
    }
    if conversion.draft.chats.is_empty() && conversion.draft.omissions.count(Omitted::UnsupportedChat) == 0 {
        return Err(not_an_export(
            &args.export,
            "Telegram",
            "a result.json with chats; choose the format JSON, not HTML",
        ));
    }
    conversion.finish(FileSources { export: Some(export), client: None }).await
}

pub(super) async fn convert_whatsapp(args: &ConvertWhatsappArgs) -> Result<ConversionReport, CommandFailure> {
    let mut export = open(&args.export, &[], &args.output)?;
    let mut paths: Vec<String> =
        export.paths().filter(|path| path.ends_with(".txt") || path.ends_with(".zip")).map(str::to_owned).collect();
    // Chats come before the files that were sent in them.
    paths.sort_by_key(|path| {
        let name = names::split(path).1;
        (name.ends_with(".zip"), name != "_chat.txt", !name.contains("WhatsApp"))
    });
    let whole = args.export.canonicalize().map_err(|error| CommandFailure::unreadable(&args.export, &error))?;
    let root = whole.parent().filter(|_| export.single.is_some()).unwrap_or(&whole);
    let root = names::normalize(&root.file_name().unwrap_or_default().to_string_lossy());
    let mut conversion = Conversion::begin("whatsapp", &args.output)?;
    let mut sent = HashSet::new();
    for path in &paths {
        if sent.contains(path) {
            continue;
        }
        if path.ends_with(".zip") {
            conversion.draft.omit(Omitted::UnsupportedChat, &format!("{path}: unpack it first"));
            continue;
        }
        let mut bytes = Vec::new();
        let skipped = || conversion.draft.omit(Omitted::UnreadableRecord, &format!("a line of over 16 MiB in {path}"));
        if export.read(path).and_then(|(input, _)| read_chat(as_utf_8(input)?, &mut bytes, skipped)).is_err() {
            conversion.draft.omit(Omitted::DamagedFile, path);
        }
        let title = match names::split(path) {
            ("", "_chat.txt") => root.trim_end_matches(".zip"),
            (folder, "_chat.txt") => names::split(folder).1,
            (_, name) => name.trim_end_matches(".txt"),
        };
        let has_file = &|path: &str| export.find(path).is_some();
        let chat = WhatsappChat { title, path, time_zone: &args.time_zone, choices: &args.choices, has_file };
        sent.extend(chat.add(&String::from_utf8_lossy(&bytes), &mut conversion.draft).map_err(|problem| {
            let (message, next) = match problem {
                DateProblem::OrderNeeded => (
                    format!("the dates in {path} do not show whether the day or the month comes first"),
                    "add --date-order dmy or --date-order mdy",
                ),
                DateProblem::Contradicts(date) => (
                    format!("{path} has the date {date:?}, which does not match --date-order"),
                    "leave --date-order out",
                ),
            };
            CommandFailure::new(Code::Argument, Exit::Usage, message).next(next)
        })?);
        conversion.store()?;
    }
    report_namesakes(&mut conversion.draft);
    conversion.finish(FileSources { export: Some(export), client: None }).await
}

pub(super) async fn convert_discord(args: &ConvertDiscordArgs) -> Result<ConversionReport, CommandFailure> {
    let media = format!("{}_Files", args.export.file_name().unwrap_or_default().to_string_lossy());
    let mut export = open(&args.export, &[&media], &args.output)?;
    let channels = export.paths().filter(|path| path.ends_with(".json") && !path.contains("_Files/"));
    let mut paths: Vec<String> = channels.map(str::to_owned).collect();
    // The later parts of a channel have longer names.
    paths.sort_by_key(String::len);
    let mut conversion = Conversion::begin("discord", &args.output)?;
    let mut reader = DiscordExport::default();
    for path in &paths {
        read_pieces(&mut export, path, discord::enters, &mut conversion, |keys, piece, draft| {
            reader.add(path, keys, piece, draft);
            Ok(())
        })?;
        reader.finish_file(path, &mut conversion.draft);
    }
    reader.finish(&mut conversion.draft);
    conversion.finish(FileSources { export: Some(export), client: None }).await
}

fn open(export: &Path, beside: &[&str], output: &ConvertOutputArgs) -> Result<ExportFiles, CommandFailure> {
    let both = std::path::absolute(export).ok().zip(std::path::absolute(&output.to).ok());
    if both.is_some_and(|(export, to)| to.starts_with(export)) {
        // The next run would take the result for a part of the export.
        return Err(CommandFailure::new(Code::Argument, Exit::Usage, "--to must be outside of the export"));
    }
    ExportFiles::open(export, beside).map_err(|error| CommandFailure::unreadable(export, &error))
}

fn not_an_export(export: &Path, service: &str, expected: &str) -> CommandFailure {
    CommandFailure::new(
        Code::Import,
        Exit::Configuration,
        format!("{} is not an export of {service}", export.display()),
    )
    .detail(format!("expected: {expected}"))
}

/// Gives the pieces of a file to `each`, up to its end or its damage.
fn read_pieces(
    export: &mut ExportFiles,
    path: &str,
    enters: JsonEntering,
    conversion: &mut Conversion,
    mut each: impl FnMut(&[String], &JsonPiece, &mut Draft) -> Result<(), CommandFailure>,
) -> Result<(), CommandFailure> {
    let damage = match export.read(path).and_then(|(input, _)| as_utf_8(input)) {
        Ok(input) => {
            let mut pieces = JsonPieces::new(input, enters);
            loop {
                match pieces.read() {
                    Ok(Some(piece)) => each(pieces.path(), &piece, &mut conversion.draft)?,
                    Ok(None) => return Ok(()),
                    Err(damage) => break damage,
                }
                conversion.store()?;
            }
        }
        Err(error) => error.into(),
    };
    conversion.draft.omit(Omitted::DamagedFile, &format!("{path}: {damage}"));
    Ok(())
}
