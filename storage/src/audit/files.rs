//! Append-only files, and the hashes of a tree in three of them.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::journal::FilePiece;
use super::merkle::{Hash, Subtrees, node_of};

/// A file that is appended to through the journal.
pub(super) struct AppendFile {
    /// Relative to the logs' directory.
    path: String,
    file: Option<File>,
    len: u64,
    pending: Vec<u8>,
    dirty: bool,
    /// The file on disk is longer than `len`.
    is_rewound: bool,
}

impl AppendFile {
    /// Opens the file at its current length. A new one is created with its first bytes.
    pub(super) fn open(dir: &Path, path: String) -> io::Result<Self> {
        let full = dir.join(&path);
        let file = match OpenOptions::new().read(true).write(true).open(&full) {
            Ok(file) => Some(file),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let len = file.as_ref().map_or(Ok(0), |file| file.metadata().map(|metadata| metadata.len()))?;
        Ok(Self { path, file, len, pending: Vec::new(), dirty: false, is_rewound: false })
    }

    pub(super) fn path(&self) -> &str {
        &self.path
    }

    /// Returns the length with the pending bytes.
    pub(super) fn len(&self) -> u64 {
        self.len + self.pending.len() as u64
    }

    pub(super) fn append(&mut self, bytes: &[u8]) {
        self.pending.extend_from_slice(bytes);
    }

    /// Gives up the bytes from `len` on. The caller must append others before the next commit.
    pub(super) fn rewind(&mut self, len: u64) {
        self.pending.truncate(len.saturating_sub(self.len) as usize);
        self.is_rewound |= len < self.len;
        self.len = self.len.min(len);
    }

    /// Returns the pending bytes for the journal.
    pub(super) fn pending_piece(&self) -> Option<FilePiece<'_>> {
        let waits = !self.pending.is_empty();
        waits.then_some(FilePiece { path: &self.path, offset: self.len, bytes: &self.pending })
    }

    /// Writes the pending bytes to the file. The journal must have them already.
    pub(super) fn write_pending(&mut self, dir: &Path) -> io::Result<()> {
        if self.pending.is_empty() {
            return Ok(());
        }
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                let full = dir.join(&self.path);
                if let Some(parent) = full.parent() {
                    fs::create_dir_all(parent)?;
                }
                let open = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(full)?;
                self.file.insert(open)
            }
        };
        file.write_all_at(&self.pending, self.len)?;
        self.len += self.pending.len() as u64;
        if std::mem::take(&mut self.is_rewound) {
            file.set_len(self.len)?;
        }
        self.pending.clear();
        self.dirty = true;
        Ok(())
    }

    /// Makes the file and its directory entry durable without the journal.
    pub(super) fn sync(&mut self, dir: &Path) -> io::Result<()> {
        if !std::mem::take(&mut self.dirty) {
            return Ok(());
        }
        if let Some(file) = &self.file {
            file.sync_data()?;
        }
        match dir.join(&self.path).parent() {
            Some(parent) => File::open(parent)?.sync_all(),
            None => Ok(()),
        }
    }
}

/// Heights of the subtrees whose hashes are stored: 1, 256 and 65,536 leaves. Any other hash is computed from a few
/// hundred of them, as with the tiles of c2sp.org/tlog-tiles.
pub(super) const HEIGHTS: [u8; 3] = [0, 8, 16];
pub(super) const HASH: u64 = 32;

/// Returns the name of a height's file within a log.
pub(super) fn hashes_name(height: u8) -> String {
    format!("hashes.{height}")
}

/// The hashes of a log that are on disk.
pub(super) struct HashFiles {
    files: Vec<File>,
}

impl HashFiles {
    pub(super) fn open(log: &Path) -> io::Result<Self> {
        let mut files = Vec::new();
        for height in HEIGHTS {
            match File::open(log.join(hashes_name(height))) {
                Ok(file) => files.push(file),
                Err(error) if error.kind() == io::ErrorKind::NotFound => break,
                Err(error) => return Err(error),
            }
        }
        Ok(Self { files })
    }

    /// Returns the number of leaves on disk.
    pub(super) fn leaves(&self) -> io::Result<u64> {
        self.files.first().map_or(Ok(0), |file| Ok(file.metadata()?.len() / HASH))
    }

    /// Returns the number of leaves of which all hashes are on disk: while a node is running, one file may be ahead of
    /// the next.
    pub(super) fn complete_leaves(&self) -> io::Result<u64> {
        let mut leaves = self.leaves()?;
        for (height, file) in HEIGHTS.iter().zip(&self.files) {
            let hashes = file.metadata()?.len() / HASH;
            leaves = leaves.min(((hashes + 1) << height) - 1);
        }
        Ok(leaves)
    }
}

impl Subtrees for HashFiles {
    type Error = io::Error;

    fn subtree(&self, height: u8, index: u64) -> io::Result<Hash> {
        let missing = || io::Error::new(io::ErrorKind::UnexpectedEof, "hashes are missing");
        let kept = HEIGHTS.iter().zip(&self.files).rev().find(|(kept, _)| **kept <= height);
        let (kept, file) = kept.ok_or_else(missing)?;
        let below = height - kept;
        let count = 1u64.checked_shl(u32::from(below)).filter(|count| *count <= 1 << 24).ok_or_else(missing)?;
        let mut bytes = vec![0; (count * HASH) as usize];
        file.read_exact_at(&mut bytes, (index << below) * HASH)?;
        let mut hashes: Vec<Hash> = bytes.chunks_exact(32).map(|hash| hash.try_into().expect("32 bytes")).collect();
        while hashes.len() > 1 {
            hashes = hashes.chunks_exact(2).map(|pair| node_of(&pair[0], &pair[1])).collect();
        }
        hashes.pop().ok_or_else(missing)
    }
}
