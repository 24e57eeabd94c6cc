//! Writes an archive while it is downloaded: a zip file, or a tar file (POSIX ustar).

use std::io;
use std::time::Duration;

use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use chat::limits;
use flate2::Crc;
use futures_util::{Stream, StreamExt};
use node_base::clock::unix_ms;
use serde::Serialize;
use storage::hex;
use tar::{EntryType, Header};
use time::OffsetDateTime;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

use super::zip::{self, DosTime, Written, ZipDirectory};
use crate::messaging::files::FileFailure;

const BLOCK: usize = 512;

/// The reason why an archive is incomplete.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ArchiveAborted {
    #[error("the client has gone or has stopped reading")]
    ReaderGone,
    #[error("copies of this data are paused")]
    Paused,
    #[error("a file cannot be read: {0}")]
    File(#[from] FileFailure),
    #[error("a file's content cannot be read to its end")]
    FileIncomplete,
    #[error("a file's path is too long for the tar format")]
    Path,
    #[error("the stored data cannot be read")]
    Data,
    #[error("the audit logs cannot be read")]
    AuditLogs,
}

/// The format of an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum ArchiveFormat {
    /// For people: every system opens it without further programs.
    Zip,
    /// For programs that have read archives since before there were zip files. Its paths stay as they were.
    Tar,
}

impl ArchiveFormat {
    pub(crate) fn content_type(self) -> &'static str {
        match self {
            Self::Zip => "application/zip",
            Self::Tar => "application/x-tar",
        }
    }

    pub(crate) fn extension(self) -> &'static str {
        match self {
            Self::Zip => "zip",
            Self::Tar => "tar",
        }
    }
}

/// A file in the archive.
#[derive(Debug, Clone, Serialize)]
pub(super) struct ArchivedFile {
    pub(super) path: String,
    pub(super) sha256: String,
    pub(super) bytes: usize,
    /// Number of records, which are lines of JSON.
    pub(super) lines: usize,
}

/// A reader that the writer has stopped waiting for.
pub(super) struct SlowReader {
    pub(super) pieces: mpsc::Sender<Bytes>,
    /// Bytes that it has got.
    pub(super) position: u64,
}

/// Gets the whole file, and a reader that is too slow.
struct CopySink {
    pieces: mpsc::Sender<Bytes>,
    slow_reader: mpsc::Sender<SlowReader>,
}

pub(crate) struct ArchiveWriter {
    format: ArchiveFormat,
    /// The files so far, for the end of a zip file.
    directory: ZipDirectory,
    /// Bytes written so far.
    position: u64,
    /// `None` after the reader has gone or has stopped reading.
    reader: Option<mpsc::Sender<Bytes>>,
    /// Maximum time that a piece waits for the reader.
    read_timeout: Duration,
    /// The time for which all pieces have waited.
    waited: Duration,
    /// Gets a copy of the whole file, even if the reader goes.
    copy: Option<CopySink>,
    /// True if nothing more may be sent.
    is_stopped: Box<dyn Fn() -> bool + Send + Sync>,
    files: Vec<ArchivedFile>,
}

impl ArchiveWriter {
    pub(crate) fn new(
        format: ArchiveFormat,
        reader: mpsc::Sender<Bytes>,
        is_stopped: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Self {
        Self {
            format,
            directory: ZipDirectory::default(),
            position: 0,
            reader: Some(reader),
            read_timeout: Duration::from_millis(limits::ARCHIVE_TAKEN_MS),
            waited: Duration::ZERO,
            copy: None,
            is_stopped: Box::new(is_stopped),
            files: Vec::new(),
        }
    }

    pub(super) fn with_copy(self, pieces: mpsc::Sender<Bytes>, slow_reader: mpsc::Sender<SlowReader>) -> Self {
        Self { copy: Some(CopySink { pieces, slow_reader }), ..self }
    }

    pub(super) fn format(&self) -> ArchiveFormat {
        self.format
    }

    /// Returns the files that were written so far.
    pub(super) fn files(&self) -> &[ArchivedFile] {
        &self.files
    }

    /// Returns the path of a file for programs. In a zip file these have a folder of their own.
    pub(super) fn data_path(&self, name: &str) -> String {
        match self.format {
            ArchiveFormat::Zip => format!("data/{name}"),
            ArchiveFormat::Tar => name.to_owned(),
        }
    }

    pub(crate) async fn add_file(&mut self, path: &str, content: Vec<u8>) -> Result<(), ArchiveAborted> {
        let lines = content.iter().filter(|byte| **byte == b'\n').count();
        let bytes = content.len();
        let sha256 = hex(&storage::audit::merkle::sha256(&content));
        match self.format {
            ArchiveFormat::Tar => {
                let header = tar_header(path, bytes as u64, unix_ms())?;
                self.write(Bytes::copy_from_slice(header.as_bytes())).await?;
                self.write(content.into()).await?;
                self.write(tar_padding(bytes as u64)).await?;
            }
            ArchiveFormat::Zip => {
                let mut checksum = Crc::new();
                checksum.update(&content);
                let written = Written { checksum: checksum.sum(), size: bytes as u64, packed: bytes as u64 };
                let header = self.directory.stored(path, dos_time(unix_ms()), self.position, written);
                self.write(header.into()).await?;
                self.write(content.into()).await?;
            }
        }
        self.files.push(ArchivedFile { path: path.to_owned(), sha256, bytes, lines });
        Ok(())
    }

    /// Adds a file of `size` bytes, from `time_ms`, without holding all of it in memory.
    pub(crate) async fn stream_file(
        &mut self,
        path: &str,
        (size, time_ms): (u64, u64),
        mut pieces: impl Stream<Item = io::Result<Bytes>> + Unpin,
    ) -> Result<(), ArchiveAborted> {
        let header = match self.format {
            ArchiveFormat::Tar => tar_header(path, size, time_ms)?.as_bytes().to_vec(),
            ArchiveFormat::Zip => self.directory.streamed(path, dos_time(time_ms), self.position, size),
        };
        self.write(header.into()).await?;
        let begin = self.position;
        let mut hash = Context::new(&SHA256);
        let mut checksum = Crc::new();
        let mut bytes = 0;
        while let Some(piece) = pieces.next().await {
            let piece = piece.map_err(|_| ArchiveAborted::FileIncomplete)?;
            hash.update(&piece);
            bytes += piece.len();
            match self.format {
                ArchiveFormat::Tar => self.write(piece).await?,
                ArchiveFormat::Zip => {
                    checksum.update(&piece);
                    self.write(zip::blocks(&piece).into()).await?;
                }
            }
        }
        if bytes as u64 != size {
            return Err(ArchiveAborted::FileIncomplete);
        }
        match self.format {
            ArchiveFormat::Tar => self.write(tar_padding(size)).await?,
            ArchiveFormat::Zip => {
                self.write(zip::last_block().into()).await?;
                let written = Written { checksum: checksum.sum(), size, packed: self.position - begin };
                let descriptor = self.directory.descriptor(written);
                self.write(descriptor.into()).await?;
            }
        }
        let sha256 = hex(hash.finish().as_ref());
        self.files.push(ArchivedFile { path: path.to_owned(), sha256, bytes, lines: 0 });
        Ok(())
    }

    /// Writes the end of the format. An empty piece marks it for the sender.
    pub(crate) async fn end(mut self) -> Result<(), ArchiveAborted> {
        match self.format {
            ArchiveFormat::Tar => self.write(Bytes::from_static(&[0; 2 * BLOCK])).await?,
            ArchiveFormat::Zip => {
                for piece in std::mem::take(&mut self.directory).end(self.position) {
                    self.write(piece.into()).await?;
                }
            }
        }
        self.send_to_reader(Bytes::new()).await;
        Ok(())
    }

    async fn write(&mut self, piece: Bytes) -> Result<(), ArchiveAborted> {
        self.position += piece.len() as u64;
        match piece.is_empty() {
            true => Ok(()),
            false if (self.is_stopped)() => Err(ArchiveAborted::Paused),
            false => {
                let is_stored = match &self.copy {
                    Some(copy) => copy.pieces.send(piece.clone()).await.is_ok(),
                    None => false,
                };
                if !is_stored {
                    self.copy = None;
                }
                let is_received = self.send_to_reader(piece).await;
                if is_received || is_stored { Ok(()) } else { Err(ArchiveAborted::ReaderGone) }
            }
        }
    }

    /// Sends a piece to the reader. Returns false if the reader does not take it in time, and sends no more then,
    /// because others wait for the slot.
    async fn send_to_reader(&mut self, piece: Bytes) -> bool {
        let Some(reader) = self.reader.take() else { return false };
        let position = self.position - piece.len() as u64;
        let begun = Instant::now();
        let sent = timeout(self.time_for_reader(), reader.send(piece)).await;
        self.waited += begun.elapsed();
        match sent {
            Ok(Ok(())) => self.reader = Some(reader),
            Ok(Err(_)) => {}
            Err(_) => {
                if let Some(copy) = self.copy.as_ref() {
                    // There is room for it: an archive has one reader.
                    let _ = copy.slow_reader.try_send(SlowReader { pieces: reader, position });
                }
            }
        }
        self.reader.is_some()
    }

    /// Returns how long the next piece may wait. If there is a copy, the waits of all pieces add up, because the reader
    /// can get the rest from the copy.
    fn time_for_reader(&self) -> Duration {
        if self.copy.is_none() {
            return self.read_timeout;
        }
        let earned = Duration::from_secs(self.position / limits::ARCHIVE_BYTES_PER_S_MIN);
        (self.read_timeout + earned).saturating_sub(self.waited).min(self.read_timeout)
    }
}

fn dos_time(ms: u64) -> DosTime {
    let at = OffsetDateTime::from_unix_timestamp((ms / 1_000) as i64).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    // The format begins in 1980.
    let year = u16::try_from(at.year() - 1980).unwrap_or(0).min(127);
    DosTime {
        date: year << 9 | u16::from(u8::from(at.month())) << 5 | u16::from(at.day()),
        time: (u16::from(at.hour()) << 11) | (u16::from(at.minute()) << 5) | (u16::from(at.second()) / 2),
    }
}

fn tar_header(path: &str, size: u64, time_ms: u64) -> Result<Header, ArchiveAborted> {
    let mut header = Header::new_ustar();
    header.set_path(path).map_err(|_| ArchiveAborted::Path)?;
    header.set_size(size);
    header.set_entry_type(EntryType::Regular);
    header.set_mode(0o600);
    header.set_mtime(time_ms / 1_000);
    header.set_cksum();
    Ok(header)
}

/// Fills the last block of a file.
fn tar_padding(size: u64) -> Bytes {
    vec![0; (size.next_multiple_of(BLOCK as u64) - size) as usize].into()
}

/// A series of files. When one is full, the next one begins.
pub(super) struct NumberedFile {
    /// The beginning of the paths, up to the number.
    prefix: String,
    extension: &'static str,
    number: u32,
    content: Vec<u8>,
}

impl NumberedFile {
    /// `name` is that of a folder.
    pub(super) fn new(name: &str, extension: &'static str) -> Self {
        Self { prefix: format!("{name}/"), extension, number: 1, content: Vec::new() }
    }

    /// Pages that are in one folder with others.
    pub(super) fn pages(name: &str) -> Self {
        Self { prefix: format!("more/{name}-"), extension: "html", number: 1, content: Vec::new() }
    }

    /// True if the next piece begins a file.
    pub(super) fn is_empty(&self) -> bool {
        self.content.is_empty()
    }

    /// Returns the path of the file for the next piece.
    pub(super) fn path(&self) -> String {
        format!("{}{:04}.{}", self.prefix, self.number, self.extension)
    }

    pub(super) async fn add(&mut self, archive: &mut ArchiveWriter, lines: Vec<u8>) -> Result<(), ArchiveAborted> {
        self.content.extend(lines);
        if self.content.len() >= limits::ARCHIVE_PART_BYTES {
            self.write(archive).await?;
        }
        Ok(())
    }

    async fn write(&mut self, archive: &mut ArchiveWriter) -> Result<(), ArchiveAborted> {
        let path = match self.extension {
            "ndjson" => archive.data_path(&self.path()),
            _ => self.path(),
        };
        self.number += 1;
        archive.add_file(&path, std::mem::take(&mut self.content)).await
    }

    /// Writes what there is, so that the next piece begins a file.
    pub(super) async fn flush(&mut self, archive: &mut ArchiveWriter) -> Result<(), ArchiveAborted> {
        if self.content.is_empty() { Ok(()) } else { self.write(archive).await }
    }

    /// Writes the last file. There is always at least one, even if it is empty.
    pub(super) async fn finish(mut self, archive: &mut ArchiveWriter) -> Result<(), ArchiveAborted> {
        if self.number == 1 || !self.content.is_empty() { self.write(archive).await } else { Ok(()) }
    }
}

/// Returns everything that a writer has sent, after its end.
#[cfg(test)]
pub(super) async fn sent(mut pieces: mpsc::Receiver<Bytes>) -> Vec<u8> {
    let mut whole = Vec::new();
    while let Some(piece) = pieces.recv().await {
        whole.extend_from_slice(&piece);
    }
    whole
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use futures_util::stream;

    use super::*;

    async fn written(format: ArchiveFormat) -> Vec<u8> {
        let (sender, pieces) = mpsc::channel(64);
        let mut archive = ArchiveWriter::new(format, sender, || false);
        archive.add_file("messages/0001.ndjson", b"{}\n{}\n".to_vec()).await.unwrap();
        let pictures = stream::iter(["a pic", "ture"].map(|part| Ok(Bytes::from_static(part.as_bytes()))));
        archive.stream_file("files/Zoë.jpg", (9, 1_764_510_305_123), pictures).await.unwrap();
        archive.add_file("empty.ndjson", Vec::new()).await.unwrap();
        assert_eq!((archive.files()[0].lines, archive.files()[0].bytes), (2, 6));
        archive.end().await.unwrap();
        sent(pieces).await
    }

    const EXPECTED: [(&str, &str); 3] =
        [("messages/0001.ndjson", "{}\n{}\n"), ("files/Zoë.jpg", "a picture"), ("empty.ndjson", "")];

    #[actix_web::test]
    async fn programs_get_a_tar_file() {
        let whole = written(ArchiveFormat::Tar).await;
        let mut archive = tar::Archive::new(&whole[..]);
        let read = archive.entries().unwrap().map(|entry| {
            let mut entry = entry.unwrap();
            let mut text = String::new();
            entry.read_to_string(&mut text).unwrap();
            (entry.path().unwrap().display().to_string(), text)
        });
        assert_eq!(read.collect::<Vec<_>>(), EXPECTED.map(|(path, text)| (path.to_owned(), text.to_owned())));
    }

    #[actix_web::test]
    async fn people_get_a_zip_file() {
        let whole = written(ArchiveFormat::Zip).await;
        let mut archive = ::zip::ZipArchive::new(io::Cursor::new(&whole)).unwrap();
        let read = (0..archive.len()).map(|index| {
            let mut entry = archive.by_index(index).unwrap();
            let mut text = String::new();
            // Fails if the checksum is wrong.
            entry.read_to_string(&mut text).unwrap();
            (entry.name().unwrap().into_owned(), text)
        });
        assert_eq!(read.collect::<Vec<_>>(), EXPECTED.map(|(path, text)| (path.to_owned(), text.to_owned())));
    }

    #[actix_web::test]
    async fn who_reads_nothing_is_not_waited_for() {
        let (sender, mut pieces) = mpsc::channel(1);
        let (keeper, mut kept) = mpsc::channel(64);
        let (on_slow, _) = mpsc::channel(1);
        let mut archive = ArchiveWriter {
            read_timeout: Duration::from_millis(1),
            ..ArchiveWriter::new(ArchiveFormat::Tar, sender, || false).with_copy(keeper, on_slow)
        };
        archive.add_file("profile.ndjson", b"{}\n".to_vec()).await.unwrap();
        archive.end().await.unwrap();
        assert!(pieces.recv().await.is_some() && pieces.recv().await.is_none(), "the first piece, and no end");
        let mut whole = 0;
        while let Some(piece) = kept.recv().await {
            whole += piece.len();
        }
        assert_eq!(whole, 4 * BLOCK);
    }

    #[actix_web::test]
    async fn a_reader_that_takes_each_piece_just_in_time_is_handed_over_to_the_copy() {
        let (sender, pieces) = mpsc::channel(1);
        let (keeper, kept) = mpsc::channel(64);
        let (on_slow, mut slow) = mpsc::channel(1);
        let alone = ArchiveWriter::new(ArchiveFormat::Tar, sender, || false);
        let limit = alone.read_timeout;
        let alone = ArchiveWriter { waited: 2 * limit, ..alone };
        assert_eq!(alone.time_for_reader(), limit, "without a copy the reader would lose the archive");
        let mut archive = alone.with_copy(keeper, on_slow);
        assert_eq!(archive.time_for_reader(), Duration::ZERO);
        archive.position = 3_600 * limits::ARCHIVE_BYTES_PER_S_MIN;
        assert_eq!(archive.time_for_reader(), limit, "this reader is fast enough");
        archive.position = 0;

        archive.add_file("profile.ndjson", b"{}\n".to_vec()).await.unwrap();
        archive.end().await.unwrap();
        let position = slow.try_recv().unwrap().position;
        let received = sent(pieces).await;
        assert_eq!((position, received.len()), (BLOCK as u64, BLOCK));
        assert!(sent(kept).await.starts_with(&received));
    }

    #[actix_web::test]
    async fn nothing_more_leaves_once_it_is_stopped() {
        let (sender, mut pieces) = mpsc::channel(64);
        let mut archive = ArchiveWriter::new(ArchiveFormat::Tar, sender, || true);
        assert_eq!(archive.add_file("profile.ndjson", b"{}\n".to_vec()).await, Err(ArchiveAborted::Paused));
        drop(archive);
        assert!(pieces.recv().await.is_none());
    }
}
