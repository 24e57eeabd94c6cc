//! Files in memory.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use campanile_engine::{FileStamp, FileSystem};

pub(crate) const CAT_BYTES: u64 = 1_500_000;

/// Each path has all its versions, whose number stands for the time.
#[derive(Clone)]
pub(crate) struct PhoneFiles(Arc<Mutex<BTreeMap<String, Vec<Vec<u8>>>>>);

impl PhoneFiles {
    pub(crate) fn new() -> Self {
        let files = [("/cat", vec![0; CAT_BYTES as usize]), ("/small", b"small cat".to_vec())];
        Self(Arc::new(Mutex::new(files.map(|(path, bytes)| (path.to_owned(), vec![bytes])).into())))
    }

    pub(crate) fn write(&self, path: &str, bytes: &[u8]) {
        self.0.lock().unwrap().entry(path.to_owned()).or_default().push(bytes.to_vec());
    }

    pub(crate) fn remove(&self, path: &str) {
        self.0.lock().unwrap().remove(path);
    }
}

impl FileSystem for PhoneFiles {
    fn stamp(&self, path: &str) -> io::Result<FileStamp> {
        let files = self.0.lock().unwrap();
        let versions = files.get(path).ok_or(io::ErrorKind::NotFound)?;
        Ok(FileStamp::new(versions.last().unwrap().len() as u64, versions.len() as u64))
    }

    fn read(&self, path: &str, offset: u64, bytes: &mut [u8]) -> io::Result<()> {
        let files = self.0.lock().unwrap();
        let file = files.get(path).ok_or(io::ErrorKind::NotFound)?.last().unwrap();
        io::Read::read_exact(&mut file.get(offset as usize..).unwrap_or_default(), bytes)
    }

    fn logouts(&self) -> Vec<Vec<u8>> {
        let files = self.0.lock().unwrap();
        files
            .iter()
            .filter(|(path, _)| path.starts_with("logout/"))
            .map(|(_, all)| all[all.len() - 1].clone())
            .collect()
    }

    fn set_logout(&self, name: &str, note: Option<&[u8]>) -> io::Result<()> {
        match note {
            Some(note) => self.write(&format!("logout/{name}"), note),
            None => self.remove(&format!("logout/{name}")),
        }
        Ok(())
    }
}
