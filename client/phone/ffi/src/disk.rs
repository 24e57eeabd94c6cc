//! Reads the files that the user sends.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::time::UNIX_EPOCH;

use campanile_engine::{FileStamp, FileSystem};

pub(crate) struct PhoneDisk;

impl FileSystem for PhoneDisk {
    fn stamp(&self, path: &str) -> io::Result<FileStamp> {
        let file = fs::metadata(path)?;
        // Opening a pipe would block the client.
        if !file.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let modified = file.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        Ok(FileStamp::new(file.len(), modified.as_millis() as u64))
    }

    fn read(&self, path: &str, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::Start(offset))?;
        file.read_exact(bytes)
    }
}
