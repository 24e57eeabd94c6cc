//! `campanile import run`. It keeps no record of its own: after an interruption it reads the folder again, and the
//! cluster knows what it has (ADR 125).
//!
//! - `survey`: reads the folder first, and stops if a person or the readers of a group are in doubt.
//! - `core`: collects lines in parts, each of one conversation. `sending`: sends them. `uploads`: their files.
//! - `requests`: repeats what failed for a moment. `people`: accounts. `report`: what the command prints.

mod core;
mod people;
mod report;
mod requests;
mod sending;
mod survey;
mod uploads;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use chat::ids::{AppId, UserId};
use clap::Args;
use node_auth::identity::read_domain;
use node_control::imports::ImportPeople;
use node_interchange::{CheckReport, CheckedLine, FolderError, FolderReader};
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval_at};
use uuid::Uuid;

use self::core::PartCollector;
use self::people::PeopleImport;
use self::report::RunReport;
use self::requests::ImportTarget;
use self::sending::PartSender;
use super::check::{open_folder, unreadable_folder};
use crate::shared::at::AdminTarget;
use crate::shared::progress::Progress;
use crate::{Code, CommandFailure, Exit};

/// The reader hands over this many lines at once, and is at most this many times ahead.
const LINES_AT_ONCE: usize = 256;
const READ_AHEAD: usize = 4;
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
#[command(after_help = "\
No user is notified, and nothing is unread. A group gets its members after its history. Where people chat already, the history follows
their messages. What was recalled, has expired or was erased here does not return.

Examples:
  campanile import run --config chat/node-1/campanile.toml history --people people.csv
  campanile user import --config chat/node-1/campanile.toml people.csv --passwords passwords.csv")]
pub(crate) struct ImportRunArgs {
    #[command(flatten)]
    at: AdminTarget,
    /// Id of the app
    #[arg(long, default_value = "main")]
    app: AppId,
    /// Folder with manifest.json and .jsonl files
    folder: PathBuf,
    /// Write the active people to this CSV file, for which `campanile user import` makes first passwords
    #[arg(long, value_name = "FILE")]
    people: Option<PathBuf>,
    /// A person with a mail address in this domain gets the account that has this address from a directory, an import
    /// or an administrator. Can be repeated
    #[arg(long = "domain", value_name = "DOMAIN", value_parser = read_domain)]
    domains: Vec<String>,
    /// Accept the uncertain matches with existing accounts that the import lists without this option. The audit log
    /// records each
    #[arg(long)]
    accept_existing: bool,
    /// Give the person with this id in the folder a new account, although another has the mail address. Can be repeated
    #[arg(long, value_name = "USER")]
    keep_apart: Vec<UserId>,
    /// Import although more people can read the messages here than at the source. The audit log records it
    #[arg(long)]
    accept_readers: bool,
    /// Import although nobody can read the history of some groups
    #[arg(long)]
    accept_unreadable: bool,
}

pub(super) async fn import(args: ImportRunArgs) -> Result<(), CommandFailure> {
    let reader = open_folder(&args.folder)?;
    let target = Arc::new(ImportTarget::connect(args.at.client()?, args.app.clone()).await?);
    let started = Instant::now();
    let percent = Arc::new(AtomicU64::new(0));
    let mut work = Box::pin(import_folder(&args, reader, target.clone(), percent.clone()));
    let mut progress = Progress::begin();
    let mut clock = interval_at((started + PROGRESS_EVERY).into(), PROGRESS_EVERY);
    clock.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let ended = loop {
        tokio::select! {
            ended = &mut work => break ended,
            _ = clock.tick() => {
                let text = report::progress(percent.load(Ordering::Relaxed), &target.counts(), target.is_waiting());
                progress.write(&text, Instant::now());
            }
        }
    };
    drop(progress);
    let report = ended?;
    args.at.print(&report, || report.text(started.elapsed(), &args))
}

async fn import_folder(
    args: &ImportRunArgs,
    reader: FolderReader,
    target: Arc<ImportTarget>,
    percent: Arc<AtomicU64>,
) -> Result<RunReport, CommandFailure> {
    let rules = ImportPeople {
        users: Vec::new(),
        accept_existing: args.accept_existing,
        keep_apart: args.keep_apart.clone(),
        domains: args.domains.clone(),
        source: reader.source().to_owned(),
        origin: reader.origin().map(str::to_owned),
    };
    let people = PeopleImport::new(target.clone(), args, rules.clone())?;
    let other_ids = Box::pin(survey::check(args, &target, &rules)).await?;
    let written = Box::pin(write_folder(reader, people, target.clone(), percent)).await;
    let folder = written
        .map_err(|failure| failure.detail("what was imported so far stays, and the same command resumes the import"))?;
    Ok(RunReport { counts: target.counts(), folder, other_ids })
}

async fn write_folder(
    reader: FolderReader,
    mut people: PeopleImport,
    target: Arc<ImportTarget>,
    percent: Arc<AtomicU64>,
) -> Result<CheckReport, CommandFailure> {
    let (sender, mut lines) = mpsc::channel(READ_AHEAD);
    let reading = tokio::task::spawn_blocking(move || read_lines(reader, &sender, &percent));
    let mut collector = PartCollector::new(Uuid::new_v4());
    let mut parts = PartSender::start(target);
    while let Some(read) = lines.recv().await {
        for line in read {
            if let CheckedLine::User(user) = line {
                people.add(user, &mut collector).await?;
                continue;
            }
            // The line may name those people.
            people.flush(&mut collector).await?;
            collector.add(line);
            while let Some(part) = collector.next_part() {
                parts.send(part).await?;
            }
        }
    }
    // A folder that was not read to its end opens no group.
    let report = reading.await.map_err(interrupted)?.map_err(unreadable_folder)?;
    people.finish(&mut collector).await?;
    collector.finish();
    while let Some(part) = collector.next_part() {
        parts.send(part).await?;
    }
    parts.finish().await?;
    Ok(report)
}

/// Ends early if the lines are no longer wanted.
fn read_lines(
    mut reader: FolderReader,
    to: &mpsc::Sender<Vec<CheckedLine>>,
    percent: &AtomicU64,
) -> Result<CheckReport, FolderError> {
    loop {
        let lines =
            std::iter::from_fn(|| reader.read().transpose()).take(LINES_AT_ONCE).collect::<Result<Vec<_>, _>>()?;
        let (read, total) = reader.progress();
        percent.store(read * 100 / total.max(1), Ordering::Relaxed);
        let is_last = lines.len() < LINES_AT_ONCE;
        if to.blocking_send(lines).is_err() || is_last {
            return Ok(reader.report().clone());
        }
    }
}

fn interrupted(error: tokio::task::JoinError) -> CommandFailure {
    CommandFailure::new(Code::Import, Exit::Failed, "the import was interrupted").because(&error)
}
