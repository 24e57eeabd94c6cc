//! Tries a command's targets and the places of its results before it begins, so that no long run is in vain.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use clap::{ArgMatches, FromArgMatches};
use futures_util::future::{join, join_all};

use super::cluster::ClusterArgs;
use super::outcome::BenchFailure;
use crate::progress::Progress;
use crate::reach::{self, ReachError};
use crate::report;
use crate::target::ClusterAccess;

type PlaceCheck = fn(&Path) -> io::Result<()>;

/// The options that name a place for results, in all commands.
const OUTPUTS: [(&str, PlaceCheck); 4] =
    [("out", try_directory), ("dir", try_directory), ("json", try_file), ("html", try_file)];

pub(super) fn check(command: &str, arguments: &ArgMatches) -> Result<(), BenchFailure> {
    for (option, try_place) in OUTPUTS {
        // In most commands `--json` is a switch.
        if let Ok(Some(path)) = arguments.try_get_one::<PathBuf>(option) {
            try_place(path).with_context(|| format!("--{option}: cannot write to {}", path.display()))?;
        }
    }
    if !matches!(arguments.try_get_many::<String>("target"), Ok(Some(_))) {
        return Ok(());
    }
    let cluster = ClusterArgs::from_arg_matches(arguments).context("cannot read the targets")?;
    if let Some(gone) = cluster.server_pid.iter().find(|server| !Path::new(&format!("/proc/{}", server.pid)).exists()) {
        return Err(anyhow!("--server-pid: there is no process {} on this machine", gone.pid).into());
    }
    let target = ClusterAccess::new(cluster.target()?).map_err(anyhow::Error::from)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(anyhow::Error::from)?;
    let mut errors = runtime.block_on(try_nodes(&target));
    // Idle connections need no client of the library, so they may also go to another machine without TLS.
    errors.retain(|error| !(command == "connect" && matches!(error, ReachError::Url(_))));
    let code = errors.iter().map(|error| if matches!(error, ReachError::Node(_)) { 3 } else { 2 }).min();
    let reasons: Vec<String> = errors.iter().map(ToString::to_string).collect();
    code.map_or(Ok(()), |code| Err(BenchFailure { code, error: anyhow!("{}", reasons.join("\nerror: ")) }))
}

async fn try_nodes(target: &ClusterAccess) -> Vec<ReachError> {
    let logins = join_all((0..target.urls.len()).map(|node| reach::log_in(target, node, Progress::Lines)));
    let (logins, admins) = join(logins, join_all(target.admins.iter().map(reach::ask_admin))).await;
    logins.into_iter().filter_map(Result::err).chain(admins.into_iter().filter_map(Result::err)).collect()
}

/// Leaves nothing behind. A directory that is missing will be created, so the nearest one above it is tried.
fn try_directory(dir: &Path) -> io::Result<()> {
    let dir = std::path::absolute(dir)?;
    let is_missing = |path: &Path| path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
    let nearest = dir.ancestors().find(|path| !is_missing(path)).unwrap_or(&dir);
    // A full disk still creates empty files.
    tempfile::tempfile_in(nearest)?.write_all(b"\n")?;
    let files = report::FILE_NAMES.iter().map(|name| dir.join(name));
    files.filter(|file| file.exists()).try_for_each(|file| try_file(&file))
}

/// Changes no file that exists.
fn try_file(path: &Path) -> io::Result<()> {
    match fs::metadata(path) {
        Ok(found) if found.is_file() || found.is_dir() => OpenOptions::new().write(true).open(path).map(drop),
        // Closing a named pipe would end its reader.
        Ok(_) => Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let path = std::path::absolute(path)?;
            tempfile::tempfile_in(path.parent().unwrap_or(&path))?.write_all(b"\n")
        }
        Err(error) => Err(error),
    }
}
