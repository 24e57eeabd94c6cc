//! What a phone keeps of one account: named records in one encrypted file (ADR 150). All are read when it opens.

mod cipher;
mod copies;
mod error;
mod file;
mod lock;
#[cfg(test)]
#[allow(dead_code, reason = "nothing here is a text")]
#[path = "../../../../chat/src/mangled.rs"]
mod mangled;

use std::collections::BTreeMap;
use std::path::Path;

use cipher::Cipher;
pub use cipher::NoteCipher;
pub use copies::FileCopies;
pub use error::StoreError;
use file::{Batch, Rows, StoreFile};

/// Raise it when older versions would misread the rows or the records in them. Each format has a file in `ffi/golden`.
const FORMAT: u8 = 1;
/// The only row that is not encrypted.
const FORMAT_ROW: &[u8] = b"format";
/// It holds a record whose name is the account.
const ACCOUNT_ROW: &[u8] = b"account";

/// Values by their names.
pub type Records = BTreeMap<String, Vec<u8>>;

pub struct Store {
    file: StoreFile,
    cipher: Cipher,
}

impl Store {
    /// Opens or creates the store of `account`. An error leaves an existing file as it is.
    pub fn open(path: &Path, key: &[u8; 32], account: &str) -> Result<(Self, Records), StoreError> {
        let file = StoreFile::lock(path)?;
        let cipher = Cipher::new(key);
        let records = if let Some(rows) = file.read()? {
            decrypt(rows, &cipher, account)?
        } else {
            let rows = [(FORMAT_ROW, vec![FORMAT]), (ACCOUNT_ROW, cipher.seal(account, &[])?)];
            file.create(&rows.map(|(key, value)| (key.to_vec(), Some(value))).into())?;
            Records::new()
        };
        Ok((Self { file, cipher }, records))
    }

    /// Writes all of `writes` or none, and waits for the disk. `None` deletes a record. After an error, the store stays usable.
    pub fn commit(&mut self, writes: impl IntoIterator<Item = (String, Option<Vec<u8>>)>) -> Result<(), StoreError> {
        let mut batch = Batch::new();
        for (name, value) in writes {
            let sealed = value.map(|value| self.cipher.seal(&name, &value)).transpose()?;
            batch.insert(self.cipher.row_key(&name), sealed);
        }
        if batch.is_empty() { Ok(()) } else { self.file.commit(&batch) }
    }

    /// The folder that holds the store.
    pub fn folder(&self) -> &Path {
        file::directory(&self.file.path)
    }

    pub fn copies(&self) -> FileCopies {
        FileCopies::new(&self.file.path, self.cipher.clone())
    }

    /// Deletes this store's file, and its copies of files.
    pub fn delete(self) -> Result<(), StoreError> {
        self.file.delete()
    }

    /// Deletes a store that is not open, if there is one. That needs no key.
    pub fn delete_at(path: &Path) -> Result<(), StoreError> {
        StoreFile::lock(path)?.delete()
    }
}

fn decrypt(mut rows: Rows, cipher: &Cipher, account: &str) -> Result<Records, StoreError> {
    match rows.remove(FORMAT_ROW).as_deref() {
        Some([FORMAT]) => {}
        Some(&[format]) if format > FORMAT => return Err(StoreError::Newer { format }),
        _ => return Err(StoreError::damaged("it names no format")),
    }
    let owner = rows.remove(ACCOUNT_ROW).ok_or_else(|| StoreError::damaged("it names no account"))?;
    // The file's checksums are right, so the fault is the key's.
    let (owner, _) = cipher.open(&owner).ok_or(StoreError::WrongKey)?;
    if owner != account {
        return Err(StoreError::WrongAccount);
    }
    let records = rows.into_iter().map(|(key, row)| cipher.open(&row).filter(|(name, _)| cipher.row_key(name) == key));
    records.collect::<Option<_>>().ok_or_else(|| StoreError::damaged("a record was changed"))
}
