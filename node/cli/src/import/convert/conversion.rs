//! The shell that all converters share: it keeps their draft, and writes the folder and the report.

use std::collections::HashSet;
use std::fs::{self, DirBuilder};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use chat::ids::UserId;
use node_interchange::{FileLine, FolderWriter, FormatLine, LineCounts, UserLine};

use super::args::ConvertOutputArgs;
use super::attachments::{self, FileSources, WantedFile};
use super::core::draft::Draft;
use super::core::lines::{self, short_id};
use super::core::people::SourcePeople;
use super::core::readers;
use super::report::{self, ConversionReport, READERS_FILE, REPORT_FILE, USER_IDS_FILE};
use super::spool::Spool;
use crate::shared::files::read_text_file;
use crate::shared::progress::Progress;
use crate::{Code, CommandFailure, Exit};

/// The progress is shown each time that so many further messages are read.
const PROGRESS_MESSAGES: usize = 10_000;

/// Keeps `--source`. The manifest cannot, because an interrupted conversion has none.
const SOURCE_FILE: &str = "source.txt";

pub(super) struct Conversion {
    pub(super) draft: Draft,
    /// Which of several servers of the service this is.
    server: Option<String>,
    reader: Option<UserId>,
    spool: Spool,
    folder: PathBuf,
    max_file_bytes: u64,
    progress: Progress,
    shown_messages: usize,
}

impl Conversion {
    /// An earlier result in the folder stays complete until the source is read to its end.
    pub(super) fn begin(source: &'static str, output: &ConvertOutputArgs) -> Result<Self, CommandFailure> {
        let folder = output.to.clone();
        let unwritable = |error: io::Error| CommandFailure::unwritable(&output.to, &error);
        DirBuilder::new().recursive(true).mode(0o700).create(&folder).map_err(unwritable)?;
        let draft = Draft::new(source, earlier_people(&folder)?);
        let kept = folder.join(SOURCE_FILE);
        let server = match &output.source {
            Some(name) => Some(name.to_string()),
            None if kept.exists() => Some(read_text_file(&kept)?.trim().to_owned()),
            None => None,
        };
        let spool = Spool::new(&folder).map_err(unwritable)?;
        let max_file_bytes = output.max_file_mib.saturating_mul(1 << 20);
        let reader = output.reader.clone();
        Ok(Self {
            draft,
            server,
            reader,
            spool,
            folder,
            max_file_bytes,
            progress: Progress::begin(),
            shown_messages: 0,
        })
    }

    /// Moves the draft's new messages out of memory.
    pub(super) fn store(&mut self) -> Result<(), CommandFailure> {
        for (chat, entry) in self.draft.entries.drain(..) {
            self.spool.add(chat, &entry).map_err(|error| CommandFailure::unwritable(&self.folder, &error))?;
        }
        if self.spool.message_count() >= self.shown_messages + PROGRESS_MESSAGES {
            self.shown_messages = self.spool.message_count();
            self.progress.write(&format!("{} messages are read", self.shown_messages), Instant::now());
        }
        Ok(())
    }

    pub(super) async fn finish(mut self, sources: FileSources<'_>) -> Result<ConversionReport, CommandFailure> {
        self.store()?;
        if self.draft.chats.is_empty() {
            let failure = CommandFailure::new(
                Code::Import,
                Exit::Configuration,
                "the source has no conversation that can be converted",
            );
            let reasons = ConversionReport::new(LineCounts::default(), &self.draft.omissions).left_out;
            let named =
                reasons.iter().map(|reason| format!("{}: {}", reason.reason.description(), reason.names.join(", ")));
            return Err(named
                .fold(failure, CommandFailure::detail)
                .next("campanile import convert --help lists the services"));
        }
        // A channel in which only the channel has written leaves nobody to choose.
        if let Some(user) = self.reader.as_ref().filter(|_| self.draft.people.lines().all(|line| line.deactivated)) {
            let line = UserLine { id: format!("reader {user}"), name: user.to_string(), ..UserLine::default() };
            self.draft.people.add(line, user.as_str());
        }
        let reader = self.reader.as_ref().map(|user| self.source_id(user)).transpose()?;
        let readers = readers::settle(&mut self.draft, reader.as_deref());
        let folder = self.folder.clone();
        self.write(sources, &readers).await.map_err(|error| CommandFailure::unwritable(&folder, &error))
    }

    fn source_id(&self, reader: &UserId) -> Result<String, CommandFailure> {
        let line =
            self.draft.people.lines().find(|line| line.user.as_deref() == Some(reader.as_str()) && !line.deactivated);
        line.map(|line| line.id.clone()).ok_or_else(|| {
            CommandFailure::new(
                Code::Argument,
                Exit::Usage,
                format!("--reader: the source has no active user {reader}"),
            )
            .next(format!("give an id from the second column of {USER_IDS_FILE}"))
        })
    }

    async fn write(self, sources: FileSources<'_>, readers: &str) -> io::Result<ConversionReport> {
        let Self { mut draft, server, spool, folder, max_file_bytes, progress, .. } = self;
        replace(&folder, USER_IDS_FILE, &draft.people.to_text())?;
        replace(&folder, READERS_FILE, readers)?;
        let mut source = draft.source.to_owned();
        if let Some(server) = server {
            replace(&folder, SOURCE_FILE, &format!("{server}\n"))?;
            source = format!("{source}:{server}");
        }
        let mut writer = FolderWriter::create(&folder, &source)?;
        let mut counts = LineCounts::default();
        let wanted = write_lines(spool, &mut draft, &mut writer, &mut counts)?;
        drop(progress);
        attachments::bring(&wanted, sources, max_file_bytes, &mut draft).await?;
        for found in wanted.iter().filter_map(|wanted| fs::metadata(&wanted.target).ok()) {
            counts.files += 1;
            counts.file_bytes += found.len();
        }
        replace(&folder, REPORT_FILE, &report::file_text(counts, &draft.omissions))?;
        writer.finish()?;
        Ok(ConversionReport::new(counts, &draft.omissions))
    }
}

/// The user ids of an earlier conversion. Their file also shows that the folder may be written to.
fn earlier_people(folder: &Path) -> Result<SourcePeople, CommandFailure> {
    let path = folder.join(USER_IDS_FILE);
    if path.exists() {
        let invalid =
            |problem| CommandFailure::new(Code::Import, Exit::Configuration, format!("{}, {problem}", path.display()));
        return SourcePeople::from_text(&read_text_file(&path)?).map_err(invalid);
    }
    let mut entries = fs::read_dir(folder).map_err(|error| CommandFailure::unreadable(folder, &error))?.flatten();
    if entries.any(|entry| !entry.file_name().as_encoded_bytes().starts_with(b".")) {
        let message = format!("{} is not empty, and has no {USER_IDS_FILE} of an earlier conversion", folder.display());
        return Err(
            CommandFailure::new(Code::DirectoryExists, Exit::Usage, message).next("give a new folder with --to")
        );
    }
    Ok(SourcePeople::default())
}

/// An interruption leaves the old file or the new one.
fn replace(folder: &Path, name: &str, text: &str) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_data()?;
    file.persist(folder.join(name))?;
    Ok(())
}

/// Returns the files that the lines name. The lines do not depend on which of them can be had: the import shows a
/// missing file by its name.
fn write_lines(
    spool: Spool,
    draft: &mut Draft,
    writer: &mut FolderWriter,
    counts: &mut LineCounts,
) -> io::Result<Vec<WantedFile>> {
    let mut write = |writer: &mut FolderWriter, line: FormatLine| {
        report::count(counts, &line);
        writer.write(line)
    };
    for line in lines::of_users_and_groups(draft) {
        write(writer, line)?;
    }
    let mut wanted = Vec::new();
    let mut file_ids = HashSet::new();
    spool.drain(draft, |message, place, chat_name| {
        for file in &message.files {
            let id = short_id(&file.id);
            if file_ids.insert(id.clone()) {
                let (path, target) = writer.file_path(&id)?;
                let name = file.name.clone();
                writer.write(FileLine {
                    id,
                    path,
                    name,
                    media_type: file.media_type.clone(),
                    width: file.width,
                    height: file.height,
                })?;
                wanted.push(WantedFile {
                    file: file.clone(),
                    title: format!("{:.100} in {chat_name}", file.name),
                    target,
                });
            }
        }
        lines::of_message(message, place).into_iter().try_for_each(|line| write(writer, line))
    })?;
    Ok(wanted)
}
