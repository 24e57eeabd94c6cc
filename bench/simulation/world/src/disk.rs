//! Simulated files. Writes that were not synced can be lost in a power cut, or torn: each sector may have reached the
//! disk or not.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::bug::{Bug, planted};
use crate::chance;
use crate::machine::{Machine, Process};
use crate::table::SimulatedTable;

const SECTOR: usize = 512;

thread_local! {
    static DISKS: RefCell<BTreeMap<Machine, Disk>> = RefCell::default();
}

/// Contents of a machine's disk.
#[derive(Default)]
pub struct Disk {
    files: BTreeMap<PathBuf, Arc<Mutex<FileContent>>>,
    tables: BTreeMap<PathBuf, Arc<Mutex<SimulatedTable>>>,
}

/// Data that was lost in a crash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Lost {
    pub sectors: u64,
    /// Changes of the database.
    pub changes: u64,
}

impl Disk {
    /// Removes and returns the machine's disk.
    pub fn take(machine: Machine) -> Self {
        DISKS.with_borrow_mut(|disks| disks.remove(&machine)).unwrap_or_default()
    }

    pub fn put(self, machine: Machine) {
        let before = DISKS.with_borrow_mut(|disks| disks.insert(machine, self));
        drop(before);
    }

    /// A new disk with the same contents.
    pub fn copy(&self) -> Self {
        let files = self.files.iter().map(|(path, file)| (path.clone(), Arc::new(Mutex::new(file.lock().clone()))));
        let tables = self.tables.iter().map(|(path, table)| (path.clone(), Arc::new(Mutex::new(table.lock().clone()))));
        Self { files: files.collect(), tables: tables.collect() }
    }

    /// A copy of a machine's disk, which stays in use.
    pub fn snapshot(machine: Machine) -> Self {
        DISKS.with_borrow(|disks| disks.get(&machine).map(Self::copy)).unwrap_or_default()
    }

    /// The same contents in another directory.
    pub fn moved(self, from: &Path, to: &Path) -> Self {
        let moved = |path: PathBuf| path.strip_prefix(from).map(|rest| to.join(rest)).unwrap_or(path);
        Self {
            files: self.files.into_iter().map(|(path, file)| (moved(path), file)).collect(),
            tables: self.tables.into_iter().map(|(path, table)| (moved(path), table)).collect(),
        }
    }

    /// Moves the database from `from` to `to`.
    pub fn rename(&mut self, from: &Path, to: &Path) {
        if let Some(table) = self.tables.remove(from) {
            self.tables.insert(to.to_owned(), table);
        }
    }

    /// Applies the end of the machine's process, or a power cut, to its disk.
    pub fn crash(machine: Machine, power_cut: bool) -> Lost {
        DISKS.with_borrow(|disks| {
            let Some(disk) = disks.get(&machine) else { return Lost::default() };
            let mut lost = Lost::default();
            if power_cut {
                lost.sectors = disk.files.values().map(|file| file.lock().cut()).sum();
            }
            lost.changes = disk.tables.values().map(|table| table.lock().crash(power_cut)).sum();
            lost
        })
    }
}

fn of_current<T>(find: impl FnOnce(&mut Disk) -> T) -> T {
    let machine = Process::current().machine();
    DISKS.with_borrow_mut(|disks| find(disks.entry(machine).or_default()))
}

pub(crate) fn table(path: &Path) -> Arc<Mutex<SimulatedTable>> {
    of_current(|disk| disk.tables.entry(path.to_owned()).or_default().clone())
}

#[derive(Debug, Clone, Default)]
struct FileContent {
    bytes: Vec<u8>,
    /// The length that is certainly on the disk.
    synced_len: usize,
    /// Previous contents of the sectors that were written since the last sync.
    before: BTreeMap<usize, Vec<u8>>,
}

impl FileContent {
    fn write(&mut self, bytes: &[u8], offset: usize) {
        let end = offset + bytes.len();
        for sector in offset / SECTOR..end.div_ceil(SECTOR) {
            let old = sector * SECTOR..((sector + 1) * SECTOR).min(self.bytes.len());
            let present = &self.bytes;
            self.before.entry(sector).or_insert_with(|| present.get(old).unwrap_or_default().to_vec());
        }
        if self.bytes.len() < end {
            self.bytes.resize(end, 0);
        }
        self.bytes[offset..end].copy_from_slice(bytes);
    }

    fn sync(&mut self) {
        self.before.clear();
        self.synced_len = self.bytes.len();
    }

    /// Reverts random sectors that were not synced, and possibly the growth of the file. Returns the number of reverted
    /// sectors.
    fn cut(&mut self) -> u64 {
        let mut lost = 0;
        for (sector, old) in std::mem::take(&mut self.before) {
            if chance::percent(50) {
                let place = sector * SECTOR..((sector + 1) * SECTOR).min(self.bytes.len());
                let place = &mut self.bytes[place];
                place.fill(0);
                place[..old.len()].copy_from_slice(&old);
                lost += 1;
            }
        }
        if self.bytes.len() > self.synced_len && chance::percent(50) {
            self.bytes.truncate(self.synced_len);
        }
        self.sync();
        lost
    }
}

/// An open file. Directories and databases can only be synced.
pub struct File {
    process: Process,
    what: OpenedWhat,
}

enum OpenedWhat {
    File(Arc<Mutex<FileContent>>),
    Table(Arc<Mutex<SimulatedTable>>),
    Directory,
}

/// Like the standard library's.
pub struct OpenOptions;

impl OpenOptions {
    #[expect(clippy::new_without_default, reason = "the interface is the standard library's")]
    pub fn new() -> Self {
        Self
    }

    pub fn read(self, _: bool) -> Self {
        self
    }

    pub fn write(self, _: bool) -> Self {
        self
    }

    pub fn open(self, path: impl AsRef<Path>) -> io::Result<File> {
        File::open(path)
    }
}

/// All bytes of a file.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let content = of_current(|disk| disk.files.get(path.as_ref()).cloned());
    content.map(|content| content.lock().bytes.clone()).ok_or_else(|| io::ErrorKind::NotFound.into())
}

/// Directories exist only in the names of files.
pub fn create_dir_all(_: impl AsRef<Path>) -> io::Result<()> {
    Ok(())
}

pub fn files_in(dir: &Path) -> io::Result<Vec<PathBuf>> {
    Ok(of_current(|disk| disk.files.keys().filter(|path| path.parent() == Some(dir)).cloned().collect()))
}

/// The removal is durable at once, which is the worst case for a file that is still needed.
pub fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    if !Process::current().step()? {
        return Err(io::Error::other("the process died before it removed the file"));
    }
    of_current(|disk| disk.files.remove(path.as_ref())).map(drop).ok_or_else(|| io::ErrorKind::NotFound.into())
}

impl File {
    pub fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        let content = Arc::new(Mutex::new(FileContent::default()));
        of_current(|disk| disk.files.insert(path.as_ref().to_owned(), content.clone()));
        Ok(Self { process: Process::current(), what: OpenedWhat::File(content) })
    }

    pub fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        let path = path.as_ref();
        let what = of_current(|disk| {
            let file = disk.files.get(path).cloned().map(OpenedWhat::File);
            // The database's data file is in its directory.
            let table = || path.parent().and_then(|parent| disk.tables.get(parent)).cloned().map(OpenedWhat::Table);
            file.or_else(table).unwrap_or(OpenedWhat::Directory)
        });
        Ok(Self { process: Process::current(), what })
    }

    pub fn sync_data(&self) -> io::Result<()> {
        if !self.process.step()? {
            return Err(io::Error::other("the process died while it waited for the disk"));
        }
        match &self.what {
            OpenedWhat::File(_) if planted(Bug::AckBeforeFlush) => {}
            OpenedWhat::File(content) => content.lock().sync(),
            OpenedWhat::Table(table) => table.lock().sync(),
            OpenedWhat::Directory => {}
        }
        Ok(())
    }

    pub fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }
}

/// Like the standard library's for Unix.
pub trait FileExt {
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()>;
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
}

impl FileExt for File {
    fn read_exact_at(&self, bytes: &mut [u8], offset: u64) -> io::Result<()> {
        let OpenedWhat::File(content) = &self.what else { return Err(io::ErrorKind::NotFound.into()) };
        let part = offset as usize..offset as usize + bytes.len();
        bytes.copy_from_slice(content.lock().bytes.get(part).ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let OpenedWhat::File(content) = &self.what else { return Err(io::ErrorKind::InvalidInput.into()) };
        let whole = self.process.step()?;
        // The system ends a write early if the process is being killed.
        let written = if whole { bytes.len() } else { chance::within(0..bytes.len() as u64) as usize };
        content.lock().write(&bytes[..written], offset as usize);
        if whole { Ok(()) } else { Err(io::Error::other("the process died while it wrote")) }
    }
}
