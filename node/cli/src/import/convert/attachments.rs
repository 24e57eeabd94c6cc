//! Brings the files of messages into the folder: from the export, or by download.

use std::cell::Cell;
use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Instant;

use futures_util::StreamExt;
use node_interchange::SKIPPED_SUFFIX;

use super::core::draft::{Draft, DraftFile};
use super::core::omissions::Omitted;
use super::export_files::ExportFiles;
use super::source_client::{FetchError, SourceClient};
use crate::shared::progress::Progress;

/// So many files are copied too quickly for a line of progress.
const QUIET_COPIES: usize = 100;
const DOWNLOADS_AT_ONCE: usize = 4;
/// After so many downloads in a row that reach no server, the others are left for the next run.
const UNREACHED_DOWNLOADS: u32 = 8;

pub(super) struct WantedFile {
    pub(super) file: DraftFile,
    /// For the report.
    pub(super) title: String,
    pub(super) target: PathBuf,
}

impl WantedFile {
    fn skip_marker(&self) -> PathBuf {
        let mut path = self.target.clone().into_os_string();
        path.push(SKIPPED_SUFFIX);
        PathBuf::from(path)
    }

    /// Leaves out a file that an option excludes. `import check` takes that for no fault.
    fn skip(&self, why: Omitted, draft: &mut Draft) -> io::Result<()> {
        draft.omit(why, &self.title);
        fs::write(self.skip_marker(), "")
    }
}

/// Where the files of a source are.
pub(super) struct FileSources<'a> {
    pub(super) export: Option<ExportFiles>,
    /// None if downloads are off.
    pub(super) client: Option<&'a SourceClient>,
}

/// Fails only if the folder cannot be written. Files that cannot be had go into the report.
pub(super) async fn bring(
    wanted: &[WantedFile],
    mut sources: FileSources<'_>,
    max_bytes: u64,
    draft: &mut Draft,
) -> io::Result<()> {
    let mut progress = Progress::begin();
    let mut downloads = Vec::new();
    let mut copied: HashMap<String, &Path> = HashMap::new();
    for (number, wanted_file) in wanted.iter().enumerate() {
        let WantedFile { file, title, target } = wanted_file;
        if target.exists() {
            continue;
        }
        // This run may have other options than the one that skipped it.
        if wanted_file.skip_marker().exists() {
            fs::remove_file(wanted_file.skip_marker())?;
        }
        let path = sources.export.as_ref().and_then(|export| file.paths.iter().find_map(|path| export.find(path)));
        match (path.zip(sources.export.as_mut()), &file.url, sources.client) {
            // Many messages may name one file, which must not fill the disk.
            (Some((path, _)), ..) if copied.get(&path).is_some_and(|first| fs::hard_link(first, target).is_ok()) => {}
            (Some((path, export)), ..) => {
                if number >= QUIET_COPIES {
                    progress.write(&format!("{number} of {} files are copied", wanted.len()), Instant::now());
                }
                match copy(export, &path, target, max_bytes)? {
                    Ok(()) => drop(copied.insert(path, target)),
                    Err(Omitted::LargeFile) => wanted_file.skip(Omitted::LargeFile, draft)?,
                    Err(why) => draft.omit(why, title),
                }
            }
            (None, Some(_), Some(_)) => downloads.push(wanted_file),
            (None, Some(_), None) => wanted_file.skip(Omitted::DownloadsOff, draft)?,
            (None, None, _) => draft.omit(Omitted::MissingFile, title),
        }
    }
    drop(progress);
    match sources.client {
        Some(client) => download_all(&downloads, client, max_bytes, draft).await,
        None => Ok(()),
    }
}

/// The outer error is one of writing.
fn copy(export: &mut ExportFiles, path: &str, target: &Path, max_bytes: u64) -> io::Result<Result<(), Omitted>> {
    let Ok((mut input, size)) = export.read(path) else { return Ok(Err(Omitted::DamagedFile)) };
    if size > max_bytes {
        return Ok(Err(Omitted::LargeFile));
    }
    let part = target.with_extension("part");
    let mut output = File::create(&part)?;
    let mut buffer = vec![0; 64 << 10];
    let mut bytes = 0;
    loop {
        match input.read(&mut buffer) {
            Ok(0) if bytes == size => break,
            Ok(0) | Err(_) => return fs::remove_file(&part).map(|()| Err(Omitted::DamagedFile)),
            Ok(read) => {
                output.write_all(&buffer[..read])?;
                bytes += read as u64;
            }
        }
    }
    output.sync_data()?;
    fs::rename(&part, target).map(Ok)
}

async fn download_all(
    wanted: &[&WantedFile],
    client: &SourceClient,
    max_bytes: u64,
    draft: &mut Draft,
) -> io::Result<()> {
    let mut progress = Progress::begin();
    let unreached = Cell::new(0);
    let downloads = wanted.iter().map(|wanted| download(wanted, client, max_bytes, &unreached));
    let mut results = futures_util::stream::iter(downloads).buffer_unordered(DOWNLOADS_AT_ONCE).enumerate();
    while let Some((number, (file, result))) = results.next().await {
        let title = &file.title;
        progress.write(&format!("{} of {} downloads have finished", number + 1, wanted.len()), Instant::now());
        match result {
            Ok(()) => {}
            Err(FetchError::Write(error)) => return Err(error),
            Err(FetchError::ForeignHost(host)) => draft.omit(Omitted::ForeignHost, &format!("{host}: {title}")),
            Err(FetchError::Missing) => draft.omit(Omitted::MissingFile, title),
            Err(FetchError::TooLarge) => file.skip(Omitted::LargeFile, draft)?,
            Err(error) => draft.omit(Omitted::FailedDownload, &format!("{title}: {error}")),
        }
    }
    Ok(())
}

/// Also returns the file, because downloads end in any order.
async fn download<'a>(
    wanted: &'a WantedFile,
    client: &SourceClient,
    max_bytes: u64,
    unreached: &Cell<u32>,
) -> (&'a WantedFile, Result<(), FetchError>) {
    let WantedFile { file, target, .. } = wanted;
    if unreached.get() >= UNREACHED_DOWNLOADS {
        return (wanted, Err(FetchError::Unreachable("not tried, because the server is unreachable".to_owned())));
    }
    let is_html = file.media_type.contains("html") || file.name.to_lowercase().contains(".htm");
    let result = client.download(file.url.as_deref().unwrap_or_default(), is_html, target, max_bytes).await;
    unreached.set(if matches!(result, Err(FetchError::Unreachable(_))) { unreached.get() + 1 } else { 0 });
    (wanted, result)
}
