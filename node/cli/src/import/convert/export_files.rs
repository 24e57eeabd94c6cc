//! The files of an export: a ZIP file, a folder, or one file with folders beside it.
//!
//! Only files of the listing can be opened, and the listing follows no links. So no path in an export leads out of it.
//! Nothing is unpacked under its own name.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use zip::ZipArchive;

use super::core::names;

/// A ZIP file is refused if it unpacks to more than both of these. Exports reach about a tenth of the ratio.
const HARMLESS_BYTES: u64 = 256 << 20;
const UNPACK_RATIO: u64 = 200;

pub(super) struct ExportFiles {
    entries: BTreeMap<String, ExportEntry>,
    zip: Option<ZipArchive<BufReader<File>>>,
    /// The name of the file that the operator gave, unless it is a ZIP file.
    pub(super) single: Option<String>,
}

enum ExportEntry {
    Packed(usize),
    Plain(PathBuf),
}

type RawListing = Vec<(Vec<u8>, ExportEntry)>;

impl ExportFiles {
    /// Of the folder that has a single file, only the folders in `beside` belong to the export.
    pub(super) fn open(path: &Path, beside: &[&str]) -> io::Result<Self> {
        let mut export = Self { entries: BTreeMap::new(), zip: None, single: None };
        let mut listing = RawListing::new();
        if path.is_dir() {
            list_folder(path, Path::new(""), &mut listing)?;
        } else if is_zip(path)? {
            export.zip = Some(open_zip(path, &mut listing)?);
        } else {
            let name = names::normalize(&path.file_name().unwrap_or_default().to_string_lossy());
            export.entries.insert(name.clone(), ExportEntry::Plain(path.to_owned()));
            export.single = Some(name);
            let root = path.parent().unwrap_or(Path::new(""));
            let is_folder = |name: &&&str| root.join(name).symlink_metadata().is_ok_and(|found| found.is_dir());
            beside.iter().filter(is_folder).try_for_each(|name| list_folder(root, Path::new(name), &mut listing))?;
        }
        let (raw_names, entries): (Vec<Vec<u8>>, Vec<ExportEntry>) = listing.into_iter().unzip();
        let named = names::decode_all(&raw_names).into_iter().zip(entries);
        export.entries.extend(named.filter(|(name, _)| !names::is_added_by_system(name)));
        Ok(export)
    }

    /// In their order.
    pub(super) fn paths(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    /// The path of the listing that a record of the export means.
    pub(super) fn find(&self, path: &str) -> Option<String> {
        Some(names::normalize(path)).filter(|path| self.entries.contains_key(path))
    }

    /// Opens a file of the listing. Also returns its size.
    pub(super) fn read(&mut self, path: &str) -> io::Result<(Box<dyn Read + '_>, u64)> {
        match (self.entries.get(path), &mut self.zip) {
            (Some(ExportEntry::Plain(path)), _) => {
                let file = File::open(path)?;
                let size = file.metadata()?.len();
                Ok((Box::new(file), size))
            }
            (Some(ExportEntry::Packed(index)), Some(zip)) => {
                let file = zip.by_index(*index)?;
                let size = file.size();
                // The stated size may be a lie. The checksum is verified when a byte beyond it is asked for.
                Ok((Box::new(file.take(size.saturating_add(1))), size))
            }
            _ => Err(io::ErrorKind::NotFound.into()),
        }
    }
}

fn is_zip(path: &Path) -> io::Result<bool> {
    let mut start = Vec::new();
    File::open(path)?.take(2).read_to_end(&mut start)?;
    Ok(start == b"PK")
}

fn list_folder(root: &Path, below: &Path, listing: &mut RawListing) -> io::Result<()> {
    let mut entries = fs::read_dir(root.join(below))?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let path = below.join(entry.file_name());
        let kind = entry.file_type()?;
        if kind.is_dir() {
            list_folder(root, &path, listing)?;
        } else if kind.is_file() {
            listing.push((path.as_os_str().as_bytes().to_vec(), ExportEntry::Plain(entry.path())));
        }
    }
    Ok(())
}

fn open_zip(path: &Path, listing: &mut RawListing) -> io::Result<ZipArchive<BufReader<File>>> {
    let file = File::open(path)?;
    let packed_bytes = file.metadata()?.len();
    let incomplete =
        |error| io::Error::other(format!("the ZIP file is damaged or incomplete; download it again ({error})"));
    let zip = ZipArchive::new(BufReader::new(file)).map_err(incomplete)?;
    let mut bytes = 0_u64;
    for index in 0..zip.len() {
        let entry = zip.by_index_data(index)?;
        if entry.encrypted() {
            return Err(io::Error::other("the ZIP file has a password; unpack it, and give its folder"));
        }
        if entry.is_file() {
            bytes = bytes.saturating_add(entry.size());
            listing.push((entry.name_raw().to_vec(), ExportEntry::Packed(index)));
        }
    }
    // Entries that share their data count once each, so this finds that kind of bomb, too.
    if bytes > HARMLESS_BYTES.max(packed_bytes.saturating_mul(UNPACK_RATIO)) {
        let mib = bytes >> 20;
        let advice = "If you trust it, unpack it, and give its folder";
        return Err(io::Error::other(format!(
            "the ZIP file unpacks to {mib} MiB, over {UNPACK_RATIO} times its size. {advice}"
        )));
    }
    Ok(zip)
}
