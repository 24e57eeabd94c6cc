//! XChaCha20-Poly1305 for `storage`. The library is generic, so it is compiled in the crate that calls it. This crate is
//! small enough to be optimised in every build.
//!
//! Each call makes a cipher from the key, at the cost of a copy: a stored cipher would not be wiped when it is dropped.

use chacha20poly1305::XChaCha20Poly1305;
use chacha20poly1305::aead::{Aead, AeadInOut, KeyInit, Payload};

pub const NONCE: usize = 24;
pub const TAG: usize = 16;

/// Encrypts `text` in place, and returns its tag.
pub fn encrypt(key: &[u8; 32], nonce: &[u8; NONCE], associated_data: &[u8], text: &mut [u8]) -> [u8; TAG] {
    XChaCha20Poly1305::new(key.into())
        .encrypt_inout_detached(nonce.into(), associated_data, text.into())
        .expect("a value is far below the cipher's 256 GiB")
        .into()
}

/// `sealed` is the encrypted text and its tag. Returns `None` if the tag does not match.
pub fn decrypt(key: &[u8; 32], nonce: &[u8; NONCE], associated_data: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    XChaCha20Poly1305::new(key.into()).decrypt(nonce.into(), Payload { msg: sealed, aad: associated_data }).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_opens_only_with_its_key_nonce_and_associated_data() {
        let mut sealed = b"plain".to_vec();
        let tag = encrypt(&[1; 32], &[2; NONCE], b"data", &mut sealed);
        assert_ne!(sealed, b"plain");
        sealed.extend(tag);
        assert_eq!(decrypt(&[1; 32], &[2; NONCE], b"data", &sealed).unwrap(), b"plain");
        assert_eq!(decrypt(&[0; 32], &[2; NONCE], b"data", &sealed), None);
        assert_eq!(decrypt(&[1; 32], &[0; NONCE], b"data", &sealed), None);
        assert_eq!(decrypt(&[1; 32], &[2; NONCE], b"date", &sealed), None);
    }
}
