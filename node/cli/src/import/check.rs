//! `campanile import check`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Args;
use node_base::clock::unix_ms;
use node_interchange::{FolderError, FolderReader};

use super::readable::FolderReach;
use crate::shared::output::print_result;
use crate::shared::progress::Progress;
use crate::{Code, CommandFailure, Exit};

/// The progress is shown after this time, and then after this many lines.
const SHORT_CHECK: Duration = Duration::from_secs(2);
const PROGRESS_LINES: u64 = 20_000;

#[derive(Debug, Args)]
#[command(after_help = "\
Each reason to leave out or change a line is counted, with its first occurrences.
The exit code is 1 if invalid lines would be left out, or if nobody could read the history of a group.

Example:
  campanile import check history")]
pub(crate) struct ImportCheckArgs {
    /// Folder with manifest.json and .jsonl files
    folder: PathBuf,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &ImportCheckArgs) -> Result<(), CommandFailure> {
    let mut reader = open_folder(&args.folder)?;
    let started = Instant::now();
    let mut progress = Progress::begin();
    let mut lines = 0u64;
    let mut reach = FolderReach::default();
    while let Some(line) = reader.read().map_err(unreadable_folder)? {
        reach.add(&line);
        lines += 1;
        if lines.is_multiple_of(PROGRESS_LINES) && started.elapsed() >= SHORT_CHECK {
            let (read, total) = reader.progress();
            progress.write(&format!("{} % are checked", read * 100 / total.max(1)), Instant::now());
        }
    }
    drop(progress);
    let report = reader.report();
    if let Err(failure) = reach.check(reader.source()) {
        print_result(args.json, report, || report)?;
        return Err(failure);
    }
    let next = "campanile import run --config FILE FOLDER";
    match report.left_out() {
        0 => print_result(args.json, report, || format!("{report}\nnext: {next}")),
        count => {
            print_result(args.json, report, || report)?;
            let noun = if count == 1 { "line" } else { "lines" };
            Err(CommandFailure::new(Code::Import, Exit::Failed, format!("{count} {noun} would be left out"))
                .next(format!("correct the folder, or import the rest: {next}")))
        }
    }
}

pub(crate) fn open_folder(folder: &Path) -> Result<FolderReader, CommandFailure> {
    FolderReader::open(folder, unix_ms()).map_err(unreadable_folder)
}

pub(crate) fn unreadable_folder(error: FolderError) -> CommandFailure {
    let failure = CommandFailure::new(Code::Import, Exit::Configuration, error.to_string()).because(&error);
    match error {
        FolderError::NotAFolder { .. } | FolderError::NoManifest { .. } | FolderError::NoLines { .. } => {
            failure.next("campanile import convert --help shows how to make the folder from another service's export")
        }
        FolderError::Read { .. } | FolderError::Invalid { .. } => failure,
    }
}
