//! The copies of files that wait to be sent, in a folder beside the store. Each is sealed in pieces, so that any part
//! can be read alone.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use crate::cipher::Cipher;

const PIECE_BYTES: u64 = 1 << 16;

/// A name is that of a file in the folder.
pub struct FileCopies {
    folder: PathBuf,
    cipher: Cipher,
    /// The last piece that was read, by its label. The search for metadata reads a few bytes at a time.
    last: RefCell<(String, Vec<u8>)>,
}

pub(crate) fn folder_of(store: &Path) -> PathBuf {
    store.with_added_extension("files")
}

/// It is sealed with a piece, which then fits nowhere else. All labels of a file are equally long.
fn label(name: &str, index: u64) -> String {
    format!("{name}/{index:016x}")
}

fn overhead_bytes(name: &str) -> u64 {
    Cipher::overhead_bytes(&label(name, 0)) as u64
}

impl FileCopies {
    pub(crate) fn new(store: &Path, cipher: Cipher) -> Self {
        Self { folder: folder_of(store), cipher, last: RefCell::default() }
    }

    /// Returns when the copy is on the disk.
    pub fn add(&self, name: &str, mut source: impl Read) -> io::Result<()> {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let mut copy = File::create(self.folder.join(name))?;
        for index in 0.. {
            let mut piece = Vec::new();
            if source.by_ref().take(PIECE_BYTES).read_to_end(&mut piece)? == 0 {
                break;
            }
            copy.write_all(&self.cipher.seal(&label(name, index), &piece)?)?;
        }
        copy.sync_all()?;
        self.folder.ancestors().take(2).try_for_each(|folder| File::open(folder)?.sync_all())
    }

    pub fn size(&self, name: &str) -> io::Result<u64> {
        let sealed = fs::metadata(self.folder.join(name))?.len();
        let pieces = sealed.div_ceil(PIECE_BYTES + overhead_bytes(name));
        Ok(sealed.saturating_sub(pieces * overhead_bytes(name)))
    }

    /// Fills all of `bytes`, or fails.
    pub fn read(&self, name: &str, mut offset: u64, mut bytes: &mut [u8]) -> io::Result<()> {
        let mut last = self.last.borrow_mut();
        while !bytes.is_empty() {
            let index = offset / PIECE_BYTES;
            if last.0 != label(name, index) {
                *last = self.open_piece(name, index)?;
            }
            let rest = last.1.get((offset % PIECE_BYTES) as usize..).filter(|rest| !rest.is_empty());
            offset += bytes.write(rest.ok_or(io::ErrorKind::UnexpectedEof)?)? as u64;
        }
        Ok(())
    }

    fn open_piece(&self, name: &str, index: u64) -> io::Result<(String, Vec<u8>)> {
        let sealed_bytes = PIECE_BYTES + overhead_bytes(name);
        let mut file = File::open(self.folder.join(name))?;
        file.seek(SeekFrom::Start(index * sealed_bytes))?;
        let mut sealed = Vec::new();
        file.take(sealed_bytes).read_to_end(&mut sealed)?;
        let piece = self.cipher.open(&sealed).filter(|(found, _)| *found == label(name, index));
        piece.ok_or_else(|| io::Error::other("its copy is damaged"))
    }

    /// Deletes the others. What cannot be deleted now goes with a later call.
    pub fn retain(&self, is_needed: impl Fn(&str) -> bool) {
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            if !is_needed(&entry.file_name().to_string_lossy()) {
                let _ = fs::remove_file(entry.path());
            }
        }
    }
}
