//! Reads the files of a package one after the other, in little memory. Strict: each file appears once, with nothing
//! between or behind them, packed as this product packs.

use std::collections::BTreeSet;
use std::io::{self, BufRead, Read, Write};

use aws_lc_rs::digest::{Context, SHA256};
use chat::limits;
use flate2::bufread::GzDecoder;

use super::InvalidPackage;
use crate::evidence::package;

/// Bytes of the header of a gzip file.
const GZIP_HEADER: usize = 10;
/// The most files. This product packs fewer.
const FILES: usize = 10_000;

/// Receives the files while they are read.
pub(super) trait PackageReader {
    fn begin(&mut self, name: &str) -> Result<(), InvalidPackage>;
    fn take(&mut self, part: &[u8]) -> Result<(), InvalidPackage>;
    fn end(&mut self) -> Result<(), InvalidPackage>;
}

/// Hashes the bytes that pass through.
struct Hashed<T> {
    inner: T,
    hash: Context,
}

impl<T> Hashed<T> {
    fn new(inner: T) -> Self {
        Self { inner, hash: Context::new(&SHA256) }
    }
}

impl<T: Read> Read for Hashed<T> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(to)?;
        self.hash.update(&to[..read]);
        Ok(read)
    }
}

impl<T: Write> Write for Hashed<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        self.hash.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

/// Passes the bytes to a [`PackageReader`] too.
struct TeeReader<'r, T> {
    inner: T,
    reader: &'r mut dyn PackageReader,
    error: &'r mut Option<InvalidPackage>,
}

impl<T: Read> Read for TeeReader<'_, T> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(to)?;
        self.reader.take(&to[..read]).map_err(|wrong| {
            *self.error = Some(wrong);
            io::Error::other("the reader has stopped")
        })?;
        Ok(read)
    }
}

fn invalid_data(what: &str) -> InvalidPackage {
    InvalidPackage::Unreadable(io::Error::new(io::ErrorKind::InvalidData, what.to_owned()))
}

/// Passes every file to `reader`. It also packs the files again and compares the hashes.
pub(super) fn read_files(mut package: impl BufRead, reader: &mut dyn PackageReader) -> Result<(), InvalidPackage> {
    let header = package::gzip(Vec::new()).finish()?;
    if package.fill_buf()?.get(..GZIP_HEADER) != header.get(..GZIP_HEADER) {
        return Err(invalid_data("unknown header"));
    }
    let mut archive = tar::Archive::new(Hashed::new(GzDecoder::new(package).take(limits::EVIDENCE_BYTES)));
    let mut repacked = tar::Builder::new(Hashed::new(io::sink()));
    let mut names = BTreeSet::new();
    // Otherwise the library reads long names and extensions into memory, whatever their size. Packages have none.
    for entry in archive.entries()?.raw(true) {
        let entry = entry?;
        let name = entry.path()?.to_string_lossy().into_owned();
        if names.len() == FILES || !names.insert(name.clone()) {
            return Err(invalid_data("a duplicate file, or too many files"));
        }
        reader.begin(&name)?;
        let bytes = entry.size();
        let mut error = None;
        let packed =
            package::append(&mut repacked, &name, bytes, TeeReader { inner: entry, reader, error: &mut error });
        match error {
            Some(wrong) => return Err(wrong),
            None => packed?,
        }
        reader.end()?;
    }
    let repacked_hash = repacked.into_inner()?.hash.finish();
    let mut rest = archive.into_inner();
    io::copy(&mut rest, &mut io::sink())?;
    let Hashed { inner, hash } = rest;
    if inner.limit() == 0 || !inner.into_inner().into_inner().fill_buf()?.is_empty() {
        return Err(invalid_data("too long, or followed by other data"));
    }
    if hash.finish().as_ref() != repacked_hash.as_ref() {
        return Err(invalid_data("it contains more than plain files, or was packed by another program"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Sizes(Vec<(String, u64)>);

    impl PackageReader for Sizes {
        fn begin(&mut self, name: &str) -> Result<(), InvalidPackage> {
            self.0.push((name.to_owned(), 0));
            Ok(())
        }

        fn take(&mut self, part: &[u8]) -> Result<(), InvalidPackage> {
            if let Some((_, bytes)) = self.0.last_mut() {
                *bytes += part.len() as u64;
            }
            Ok(())
        }

        fn end(&mut self) -> Result<(), InvalidPackage> {
            Ok(())
        }
    }

    fn packed(files: &[(&str, u64)]) -> Vec<u8> {
        let mut tar = tar::Builder::new(package::gzip(Vec::new()));
        for (name, bytes) in files {
            package::append(&mut tar, name, *bytes, io::repeat(0).take(*bytes)).unwrap();
        }
        tar.into_inner().unwrap().finish().unwrap()
    }

    #[test]
    fn files_are_shown_in_their_order_and_nothing_else_is_taken() {
        let package = packed(&[("a", 70_000), ("b", 0)]);
        let mut sizes = Sizes::default();
        read_files(&package[..], &mut sizes).unwrap();
        assert_eq!(sizes.0, [("a".to_owned(), 70_000), ("b".to_owned(), 0)]);
        let refused = |package: &[u8]| read_files(package, &mut Sizes::default()).is_err();
        assert!(refused(&packed(&[("a", 1), ("a", 1)])) && refused(&[&package[..], b"more"].concat()));
        assert!(refused(&package[..package.len() - 9]) && refused(b"") && refused(b"PK"));
        let plain = tar::Builder::new(package::gzip(Vec::new()));
        let mut other = plain;
        let mut header = tar::Header::new_gnu();
        header.set_size(1);
        other.append_data(&mut header, "a", &b"x"[..]).unwrap();
        assert!(refused(&other.into_inner().unwrap().finish().unwrap()), "packed by another program");
    }

    #[test]
    fn a_long_name_is_not_collected_in_memory() {
        let name = "n".repeat(100_000);
        let mut sizes = Sizes::default();
        assert!(read_files(&packed(&[(name.as_str(), 1)])[..], &mut sizes).is_err());
        assert!(sizes.0.iter().all(|(name, _)| name.len() <= 256));
    }

    #[test]
    fn a_package_is_read_through_a_small_buffer() {
        let package = packed(&[("a", 70_000), ("b", 0)]);
        let read = |bytes: &[u8]| read_files(io::BufReader::with_capacity(16, bytes), &mut Sizes::default());
        assert!(read(&package).is_ok() && read(&[&package[..], b"more"].concat()).is_err());
    }
}
