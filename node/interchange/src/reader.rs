//! Reads a folder line by line. It blocks on the disk.

use std::fs::{self, File};
use std::io;
use std::path::{Component, Path, PathBuf};

use chat::ids::UserId;
use chat::limits;
use security::text_files::{read_text, with_line_feeds};

use super::checked::CheckedLine;
use super::core::{FoundFile, LineChecker};
use super::lines::{ERASED_FILE, FORMAT_VERSION, FolderManifest, MANIFEST_FILE, SKIPPED_SUFFIX};
use super::report::CheckReport;
use super::text_lines::{TextLine, TextLines};

/// The reason why a folder cannot be read at all. Faults of single lines are in the report instead.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    #[error("cannot read {}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("{} is a file, not a folder: unpack or convert it first", path.display())]
    NotAFolder { path: PathBuf },
    #[error("{} has no {MANIFEST_FILE}: the folder is incomplete, or is not in the import format", path.display())]
    NoManifest { path: PathBuf },
    #[error("{} has no file whose name ends in .jsonl", path.display())]
    NoLines { path: PathBuf },
    #[error("{}: {problem}", path.display())]
    Invalid { path: PathBuf, problem: String },
}

pub struct FolderReader {
    /// Without symbolic links.
    folder: PathBuf,
    source: String,
    origin: Option<String>,
    /// Files that are not begun yet, the next one last.
    waiting: Vec<PathBuf>,
    current: Option<(PathBuf, TextLines)>,
    finished_bytes: u64,
    total_bytes: u64,
    checker: LineChecker,
}

impl FolderReader {
    /// Messages that have expired by `now_ms` are withheld.
    pub fn open(folder: &Path, now_ms: u64) -> Result<Self, FolderError> {
        let root = folder.canonicalize().map_err(unreadable(folder))?;
        if !root.is_dir() {
            return Err(FolderError::NotAFolder { path: folder.to_owned() });
        }
        let FolderManifest { source, origin, .. } = read_manifest(folder)?;
        let mut checker = LineChecker::new(&source, now_ms);
        read_erased(folder)?.into_iter().for_each(|user| checker.leave_out(user));
        let mut waiting = Vec::new();
        let mut total_bytes = 0;
        for entry in fs::read_dir(folder).map_err(unreadable(folder))? {
            let path = entry.map_err(unreadable(folder))?.path();
            let name = file_name(&path).to_lowercase();
            // macOS adds a hidden companion to each file in archives and on memory sticks.
            if name.ends_with(".jsonl") && !name.starts_with('.') && path.is_file() {
                total_bytes += path.metadata().map_err(unreadable(&path))?.len();
                waiting.push(path);
            }
        }
        if waiting.is_empty() {
            return Err(FolderError::NoLines { path: folder.to_owned() });
        }
        waiting.sort_by_cached_key(|path| (natural_key(&file_name(path)), path.clone()));
        waiting.reverse();
        Ok(Self { folder: root, source, origin, waiting, current: None, finished_bytes: 0, total_bytes, checker })
    }

    /// Returns the next line that can be imported, or none at the end.
    pub fn read(&mut self) -> Result<Option<CheckedLine>, FolderError> {
        loop {
            if let Some(line) = self.checker.pop() {
                return Ok(Some(line));
            }
            let Some((path, lines)) = &mut self.current else {
                let Some(path) = self.waiting.pop() else { return Ok(None) };
                let lines = File::open(&path).and_then(|file| TextLines::new(Box::new(file)));
                let lines = lines.map_err(unreadable(&path))?;
                self.checker.begin_file(file_name(&path));
                self.current = Some((path, lines));
                continue;
            };
            match lines.read().map_err(unreadable(path))? {
                Some(TextLine::Text(json)) => self.checker.take(json, |path| find_file(&self.folder, path)),
                Some(TextLine::TooLong) => self.checker.skip("the line is longer than 16 MiB"),
                Some(TextLine::NotUtf8) => self.checker.skip("the line is not UTF-8: save the file as UTF-8"),
                None => {
                    self.finished_bytes += lines.position;
                    self.current = None;
                }
            }
        }
    }

    /// From now on, withholds this erased user, all that the user wrote, and the user's private conversations.
    pub fn leave_out(&mut self, user: UserId) {
        self.checker.leave_out(user);
    }

    /// The bytes of lines that were read, and of all lines.
    pub fn progress(&self) -> (u64, u64) {
        let current = self.current.as_ref().map_or(0, |(_, lines)| lines.position);
        (self.finished_bytes + current, self.total_bytes)
    }

    pub fn source(&self) -> &str {
        &self.source
    }

    pub fn origin(&self) -> Option<&str> {
        self.origin.as_deref()
    }

    /// The report of the lines so far.
    pub fn report(&self) -> &CheckReport {
        self.checker.report()
    }
}

fn unreadable(path: &Path) -> impl FnOnce(io::Error) -> FolderError {
    move |source| FolderError::Read { path: path.to_owned(), source }
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Pads numbers, so that `2.jsonl` comes before `10.jsonl`.
fn natural_key(name: &str) -> Vec<u8> {
    let parts = name.as_bytes().chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    let padding = |part: &[u8]| if part[0].is_ascii_digit() { 20usize.saturating_sub(part.len()) } else { 0 };
    parts.flat_map(|part| std::iter::repeat_n(b'0', padding(part)).chain(part.iter().copied())).collect()
}

/// Reads a file that is needed as a whole. Returns none if it does not exist.
fn read_small(path: &Path) -> Result<Option<String>, FolderError> {
    match path.metadata() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Ok(about) if !about.is_file() || about.len() > limits::IMPORT_LINE_BYTES as u64 => {
            Err(FolderError::Invalid { path: path.to_owned(), problem: "it is not a file of up to 16 MiB".to_owned() })
        }
        _ => read_text(path).map(Some).map_err(unreadable(path)),
    }
}

fn read_manifest(folder: &Path) -> Result<FolderManifest, FolderError> {
    let path = folder.join(MANIFEST_FILE);
    let text = read_small(&path)?.ok_or_else(|| FolderError::NoManifest { path: folder.to_owned() })?;
    let problem = match serde_json::from_str::<FolderManifest>(&text) {
        Err(error) => error.to_string(),
        Ok(manifest) if manifest.format != FORMAT_VERSION => {
            format!("it has format {}, and this version reads format {FORMAT_VERSION}", manifest.format)
        }
        Ok(manifest) => match chat::text::check_name(&manifest.source) {
            Ok(()) => return Ok(manifest),
            Err(error) => format!("source: {error}"),
        },
    };
    Err(FolderError::Invalid { path, problem })
}

/// A line that is not an id stops the import, because the user whom it means would return.
fn read_erased(folder: &Path) -> Result<Vec<UserId>, FolderError> {
    let path = folder.join(ERASED_FILE);
    let text = with_line_feeds(&read_small(&path)?.unwrap_or_default());
    let listed = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'));
    let invalid =
        |number: u64, error| FolderError::Invalid { path: path.clone(), problem: format!("line {number}: {error}") };
    // A semicolon may be part of an id. It may also be left from a spreadsheet, so both readings are withheld.
    let readings = listed.flat_map(|(number, line)| {
        let parts = line.split(';').filter(move |part| !part.trim().is_empty() && *part != line);
        std::iter::once(line).chain(parts).map(move |id| (number, id.trim()))
    });
    readings.map(|(number, id)| id.parse::<UserId>().map_err(|error| invalid(number, error))).collect()
}

/// Finds a file. Neither `..` nor a symbolic link may lead out of the folder: the import would publish any file of this
/// machine in a conversation.
fn find_file(folder: &Path, path: &str) -> FoundFile {
    let relative = PathBuf::from(path.replace('\\', "/"));
    if !relative.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
        return FoundFile::Outside;
    }
    let Ok(path) = folder.join(&relative).canonicalize() else {
        let is_skipped = folder.join(format!("{}{SKIPPED_SUFFIX}", relative.display())).exists();
        return if is_skipped { FoundFile::Skipped } else { FoundFile::Missing };
    };
    match path.metadata() {
        _ if !path.starts_with(folder) => FoundFile::Outside,
        Ok(about) if about.is_file() => FoundFile::Found { path, size: about.len() },
        _ => FoundFile::Missing,
    }
}
