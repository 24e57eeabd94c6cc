//! Stores the chunks of a snapshot in transfer in a file, because a state may be larger than memory. The file is sealed
//! with a key that only this process has, so a crash leaves unreadable data. The file is removed after use, and when
//! the engine opens.

mod scratch;

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::cipher::{SealContext, ValueSealer};
use crate::error::StorageError;
use crate::limits::{SPOOL_BYTES, SPOOL_CHUNK_BYTES};
use crate::record::{self, SnapshotChunk};
use crate::secret::random_key;
pub use scratch::{Scratch, ScratchWriter};

const DIR: &str = "spool";

/// The directory of an engine's spools. Clones share it.
#[derive(Debug, Clone)]
pub struct Spools(Arc<SpoolDir>);

#[derive(Debug)]
struct SpoolDir {
    dir: PathBuf,
    next: AtomicU64,
}

impl Spools {
    /// Creates the directory in a data directory, or empties it.
    pub fn in_dir(data: &Path) -> io::Result<Self> {
        let dir = data.join(DIR);
        if dir.exists() {
            fs::remove_dir_all(&dir)?;
        }
        fs::create_dir(&dir)?;
        Ok(Self(Arc::new(SpoolDir { dir, next: AtomicU64::new(1) })))
    }

    /// Creates an empty spool.
    pub fn begin(&self) -> Result<SpoolWriter, StorageError> {
        let (file, spool_file, sealer) = self.create_file()?;
        Ok(SpoolWriter { file: BufWriter::new(file), spool_file, sealer, chunks: 0, bytes: 0 })
    }

    /// Creates an empty file and its sealer.
    pub(crate) fn create_file(&self) -> Result<(File, SpoolFile, ValueSealer), StorageError> {
        let number = self.0.next.fetch_add(1, Ordering::Relaxed);
        let path = self.0.dir.join(format!("{number}.spool"));
        let open = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&path);
        Ok((open.map_err(io_failed)?, SpoolFile { path }, ValueSealer::new(&random_key())))
    }
}

/// Removes the file when it is dropped.
pub(crate) struct SpoolFile {
    path: PathBuf,
}

impl Drop for SpoolFile {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::warn!(%error, path = %self.path.display(), "cannot remove a spool: the next start removes it");
        }
    }
}

/// Writes chunks in order.
pub struct SpoolWriter {
    file: BufWriter<File>,
    spool_file: SpoolFile,
    sealer: ValueSealer,
    chunks: u64,
    bytes: u64,
}

impl SpoolWriter {
    /// Returns the number of chunks so far.
    pub fn chunks(&self) -> u64 {
        self.chunks
    }

    /// Returns the bytes of the file so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Appends a chunk. For the blocking pool.
    pub fn add(&mut self, chunk: &SnapshotChunk) -> Result<(), StorageError> {
        self.add_item(chunk)
    }

    pub(crate) fn add_item(&mut self, chunk: &impl Serialize) -> Result<(), StorageError> {
        let sealed = self.sealer.seal(&SealContext::bytes(&self.chunks.to_be_bytes()), &record::encode(chunk));
        let len = u32::try_from(sealed.len()).map_err(|_| StorageError::TooLarge {
            what: "a snapshot chunk",
            len: sealed.len(),
            max: SPOOL_CHUNK_BYTES,
        })?;
        self.bytes += 4 + u64::from(len);
        if self.bytes > SPOOL_BYTES {
            return Err(StorageError::Source { reason: format!("more than {SPOOL_BYTES} bytes") });
        }
        self.file.write_all(&len.to_be_bytes()).and_then(|()| self.file.write_all(&sealed)).map_err(io_failed)?;
        self.chunks += 1;
        Ok(())
    }

    /// Returns a reader of the chunks, from the first one on.
    pub fn finish(self) -> Result<SpoolReader, StorageError> {
        let mut file = self.file.into_inner().map_err(|error| io_failed(error.into_error()))?;
        file.rewind().map_err(io_failed)?;
        Ok(SpoolReader {
            file: BufReader::new(file),
            _spool_file: self.spool_file,
            sealer: self.sealer,
            next: 0,
            chunks: self.chunks,
        })
    }
}

/// Returns the chunks in order, each unchanged or an error.
pub struct SpoolReader {
    file: BufReader<File>,
    _spool_file: SpoolFile,
    sealer: ValueSealer,
    next: u64,
    chunks: u64,
}

impl SpoolReader {
    /// Returns the next chunk, or none after the last one. For the blocking pool.
    pub fn next_chunk(&mut self) -> Result<Option<SnapshotChunk>, StorageError> {
        self.next_item()
    }

    pub(crate) fn next_item<T: DeserializeOwned>(&mut self) -> Result<Option<T>, StorageError> {
        if self.next == self.chunks {
            return Ok(None);
        }
        let mut len = [0; 4];
        self.file.read_exact(&mut len).map_err(io_failed)?;
        let len = u32::from_be_bytes(len) as usize;
        if len > SPOOL_CHUNK_BYTES {
            return Err(damaged(self.next, &format!("{len} bytes, at most {SPOOL_CHUNK_BYTES} are possible")));
        }
        let mut sealed = vec![0; len];
        self.file.read_exact(&mut sealed).map_err(io_failed)?;
        let number = self.next.to_be_bytes();
        let plain =
            self.sealer.open(&SealContext::bytes(&number), &sealed).map_err(|error| damaged(self.next, &error))?;
        let chunk = record::decode(&plain).map_err(|error| damaged(self.next, &error))?;
        self.next += 1;
        Ok(Some(chunk))
    }
}

pub(crate) fn io_failed(error: io::Error) -> StorageError {
    StorageError::Source { reason: format!("spool: {error}") }
}

pub(crate) fn damaged(chunk: u64, what: &dyn std::fmt::Display) -> StorageError {
    StorageError::Source { reason: format!("spool, chunk {chunk}: {what}") }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;

    fn chunk(number: u8) -> SnapshotChunk {
        SnapshotChunk::State(vec![(Bytes::from(vec![number]), Bytes::from(vec![number; 100_000]))])
    }

    fn files(dir: &Path) -> Vec<PathBuf> {
        fs::read_dir(dir.join(DIR)).unwrap().map(|entry| entry.unwrap().path()).collect()
    }

    #[test]
    fn chunks_come_back_in_order_and_the_file_goes_with_its_reader() {
        let dir = tempfile::tempdir().unwrap();
        let spools = Spools::in_dir(dir.path()).unwrap();
        let mut writer = spools.begin().unwrap();
        (0..20).for_each(|number| writer.add(&chunk(number)).unwrap());
        assert_eq!((writer.chunks(), files(dir.path()).len()), (20, 1));
        let mut reader = writer.finish().unwrap();
        for number in 0..20 {
            assert_eq!(reader.next_chunk().unwrap(), Some(chunk(number)));
        }
        assert!(reader.next_chunk().unwrap().is_none());
        drop(reader);
        assert_eq!(files(dir.path()), Vec::<PathBuf>::new());
    }

    #[test]
    fn what_a_crash_left_is_removed_and_shows_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let mut writer = Spools::in_dir(dir.path()).unwrap().begin().unwrap();
        writer.add(&chunk(7)).unwrap();
        writer.file.flush().unwrap();
        let bytes = fs::read(&files(dir.path())[0]).unwrap();
        assert!(!bytes.windows(8).any(|window| window == [7; 8]));
        std::mem::forget(writer);
        Spools::in_dir(dir.path()).unwrap();
        assert_eq!(files(dir.path()), Vec::<PathBuf>::new());
    }

    #[test]
    fn a_changed_or_short_file_is_an_error() {
        let dir = tempfile::tempdir().unwrap();
        let spools = Spools::in_dir(dir.path()).unwrap();
        for damage in [
            |bytes: &mut Vec<u8>| bytes[50] ^= 1,
            |bytes: &mut Vec<u8>| bytes[0] = 255,
            |bytes: &mut Vec<u8>| bytes.truncate(70_000),
        ] {
            let mut writer = spools.begin().unwrap();
            writer.add(&chunk(1)).unwrap();
            let mut reader = writer.finish().unwrap();
            let path = files(dir.path()).pop().unwrap();
            let mut bytes = fs::read(&path).unwrap();
            damage(&mut bytes);
            fs::write(&path, bytes).unwrap();
            assert!(matches!(reader.next_chunk(), Err(StorageError::Source { .. })));
        }
    }
}
