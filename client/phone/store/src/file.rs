//! The store's file: one table of redb, whose rows are bytes.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::OpenOptionsExt;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

use redb::backends::InMemoryBackend;
use redb::{Builder, Database, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition};

use crate::copies::folder_of;
use crate::error::StoreError;
use crate::lock::StoreLock;

const TABLE: TableDefinition<&[u8], &[u8]> = TableDefinition::new("campanile");
/// Rows are read only once, so redb's default of 1 GiB would be wasted.
const CACHE_BYTES: usize = 1 << 20;

pub(crate) type Rows = BTreeMap<Vec<u8>, Vec<u8>>;
/// `None` deletes a row.
pub(crate) type Batch = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

pub(crate) struct StoreFile {
    pub(crate) path: PathBuf,
    /// A commit opens it. One that fails closes it, because redb refuses all writes after an error of the disk.
    database: Option<Database>,
    /// It is the last field, so that the database closes first.
    _lock: StoreLock,
}

impl StoreFile {
    pub(crate) fn lock(path: &Path) -> Result<Self, StoreError> {
        // The program may change its working directory later.
        let path = std::path::absolute(path)?;
        fs::create_dir_all(directory(&path))?;
        Ok(Self { _lock: StoreLock::acquire(&path)?, path, database: None })
    }

    /// Returns `None` if there is no file yet.
    pub(crate) fn read(&self) -> Result<Option<Rows>, StoreError> {
        let Some(bytes) = if_found(fs::read(&self.path))? else { return Ok(None) };
        let rows = catch_unwind(|| read_copy(bytes)).map_err(|_| StoreError::damaged("its structure is invalid"))?;
        rows.map(Some).map_err(StoreError::damaged)
    }

    /// The file gets its name when it is complete. So an empty or partial one is always damage, and never a first start.
    pub(crate) fn create(&self, batch: &Batch) -> Result<(), StoreError> {
        let draft = self.draft();
        File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
        commit(&builder().create(&draft).map_err(redb::Error::from)?, batch)?;
        fs::rename(&draft, &self.path)?;
        self.sync_directory()
    }

    pub(crate) fn commit(&mut self, batch: &Batch) -> Result<(), StoreError> {
        let database = match self.database.take() {
            Some(database) => database,
            None => builder().open(&self.path).map_err(redb::Error::from)?,
        };
        commit(&database, batch)?;
        self.database = Some(database);
        Ok(())
    }

    pub(crate) fn delete(mut self) -> Result<(), StoreError> {
        self.database = None;
        if_found(fs::remove_file(&self.path))?;
        if_found(fs::remove_file(self.draft()))?;
        if_found(fs::remove_dir_all(folder_of(&self.path)))?;
        self.sync_directory()
    }

    fn draft(&self) -> PathBuf {
        self.path.with_added_extension("new")
    }

    fn sync_directory(&self) -> Result<(), StoreError> {
        Ok(File::open(directory(&self.path))?.sync_all()?)
    }
}

pub(crate) fn directory(file: &Path) -> &Path {
    file.parent().unwrap_or(file)
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

fn builder() -> Builder {
    let mut builder = Builder::new();
    builder.set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true);
    builder
}

/// redb writes to a file that it opens. With a copy in memory, a store opens on a full disk, and one that is refused stays as it is.
fn read_copy(bytes: Vec<u8>) -> Result<Rows, Box<dyn std::error::Error>> {
    let copy = InMemoryBackend::new();
    copy.set_len(bytes.len() as u64)?;
    copy.write(0, &bytes)?;
    drop(bytes);
    let database = builder().create_with_backend(copy)?;
    let table = database.begin_read()?.open_table(TABLE)?;
    let mut rows = Rows::new();
    for row in table.iter()? {
        let (key, value) = row?;
        rows.insert(key.value().to_vec(), value.value().to_vec());
    }
    Ok(rows)
}

fn commit(database: &Database, batch: &Batch) -> Result<(), redb::Error> {
    let mut transaction = database.begin_write()?;
    // Otherwise redb takes a damaged last commit for an unfinished one, and silently drops it with its unsent messages.
    transaction.set_two_phase_commit(true);
    let mut table = transaction.open_table(TABLE)?;
    for (key, value) in batch {
        match value {
            Some(value) => table.insert(&key[..], &value[..])?,
            None => table.remove(&key[..])?,
        };
    }
    drop(table);
    Ok(transaction.commit()?)
}
