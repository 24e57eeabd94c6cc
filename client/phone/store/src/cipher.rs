//! Encrypts records. A row's key is a keyed BLAKE3 hash of the record's name. Its value is a random nonce, and then
//! `[length of the name, u64 little-endian][name][value]` sealed with XChaCha20-Poly1305.

use std::io;

use chacha20poly1305::XChaCha20Poly1305;
use chacha20poly1305::aead::{Aead, KeyInit};

const NONCE_BYTES: usize = 24;
const TAG_BYTES: usize = 16;

#[derive(Clone)]
pub(crate) struct Cipher {
    names: [u8; 32],
    values: XChaCha20Poly1305,
}

impl Cipher {
    pub(crate) fn new(key: &[u8; 32]) -> Self {
        Self {
            names: blake3::derive_key("campanile phone store 1 names", key),
            values: XChaCha20Poly1305::new(&blake3::derive_key("campanile phone store 1 values", key).into()),
        }
    }

    pub(crate) fn row_key(&self, name: &str) -> Vec<u8> {
        blake3::keyed_hash(&self.names, name.as_bytes()).as_bytes().to_vec()
    }

    /// How much longer a sealed value is.
    pub(crate) fn overhead_bytes(name: &str) -> usize {
        NONCE_BYTES + size_of::<u64>() + name.len() + TAG_BYTES
    }

    pub(crate) fn seal(&self, name: &str, value: &[u8]) -> io::Result<Vec<u8>> {
        let mut nonce = [0; NONCE_BYTES];
        getrandom::fill(&mut nonce).map_err(io::Error::other)?;
        let plain = [&(name.len() as u64).to_le_bytes(), name.as_bytes(), value].concat();
        let sealed = self.values.encrypt(&nonce.into(), &plain[..]).expect("a record is smaller than 256 GiB");
        Ok([&nonce[..], &sealed].concat())
    }

    /// Returns the name and the value, unless another key has sealed them or they were changed.
    pub(crate) fn open(&self, row: &[u8]) -> Option<(String, Vec<u8>)> {
        let (nonce, sealed) = row.split_first_chunk::<NONCE_BYTES>()?;
        let plain = self.values.decrypt(nonce.into(), sealed).ok()?;
        let (length, rest) = plain.split_first_chunk()?;
        let (name, value) = rest.split_at_checked(u64::from_le_bytes(*length).try_into().ok()?)?;
        Some((str::from_utf8(name).ok()?.to_owned(), value.to_vec()))
    }
}

/// Encrypts what must outlive a store and its key, with a key of its own.
pub struct NoteCipher(Cipher);

impl NoteCipher {
    pub fn new(key: &[u8; 32]) -> Self {
        Self(Cipher::new(key))
    }

    pub fn seal(&self, note: &[u8]) -> io::Result<Vec<u8>> {
        self.0.seal("note", note)
    }

    /// Returns the note, unless another key has sealed it or it was changed.
    pub fn open(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        self.0.open(sealed).map(|(_, note)| note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_row_does_not_open() {
        let cipher = Cipher::new(&[1; 32]);
        let rows = [cipher.seal("name", b"value").unwrap()];
        crate::mangled::each(&rows, |row| {
            let row = &row[..row.len().min(100)];
            assert_eq!(cipher.open(row).is_some(), row == rows[0]);
            row == rows[0]
        });
    }
}
