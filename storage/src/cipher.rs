//! Encryption of everything that reaches a disk: XChaCha20-Poly1305 (draft-irtf-cfrg-xchacha-03). A nonce consists of
//! 16 random bytes, which a sealer draws when it is made, and a counter. So it never repeats and needs no system call
//! for each value.
//!
//! A sealed value is `[format u8][key id u32][nonce 24][ciphertext][tag 16]`. The associated data contains the format,
//! the key id and the context of the value, so that a value that was moved to another key does not open.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use storage_cipher::{NONCE, TAG, decrypt, encrypt};
use zeroize::Zeroizing;

use crate::error::SealError;
use crate::key::KeySpace;
use crate::limits::SEAL_BYTES;

/// The current layout of a sealed value.
pub(crate) const SEAL_FORMAT: u8 = 1;
/// Id of keys that are the only one for their values.
pub(crate) const KEY_ID: u32 = 1;

const HEADER: usize = 1 + 4;
/// The bytes with which every sealed value begins.
pub(crate) const SEAL_START: [u8; HEADER] = {
    let [first, second, third, fourth] = KEY_ID.to_be_bytes();
    [SEAL_FORMAT, first, second, third, fourth]
};

/// Binds a sealed value to its key space and its full key.
pub(crate) struct SealContext<'a> {
    space: u8,
    key: &'a [u8],
}

impl<'a> SealContext<'a> {
    pub(crate) fn record(space: KeySpace, key: &'a [u8]) -> Self {
        Self { space: space as u8, key }
    }

    /// The context of a value outside sled.
    pub(crate) fn named(name: &'a str) -> Self {
        Self { space: 0, key: name.as_bytes() }
    }

    /// The context of a value outside sled whose name is not text.
    pub(crate) fn bytes(key: &'a [u8]) -> Self {
        Self { space: 0, key }
    }

    fn associated_data(&self, key_id: u32) -> Vec<u8> {
        let mut data = Vec::with_capacity(HEADER + 1 + self.key.len());
        data.push(SEAL_FORMAT);
        data.extend_from_slice(&key_id.to_be_bytes());
        data.push(self.space);
        data.extend_from_slice(self.key);
        data
    }
}

/// Returns the id of the key that sealed a value.
pub(crate) fn key_id(sealed: &[u8]) -> Result<u32, SealError> {
    match sealed {
        [SEAL_FORMAT, a, b, c, d, ..] if sealed.len() >= SEAL_BYTES => Ok(u32::from_be_bytes([*a, *b, *c, *d])),
        [found, ..] if sealed.len() >= SEAL_BYTES => Err(SealError::Format { found: *found }),
        _ => Err(SealError::Short { len: sealed.len() }),
    }
}

/// Nonces are a random prefix and a counter, or fixed for tests that compare bytes.
#[derive(Clone)]
enum Nonces {
    Counted(Arc<NonceCounter>),
    #[cfg(test)]
    Fixed([u8; NONCE]),
}

/// Shared by a sealer and its clones.
struct NonceCounter {
    prefix: [u8; 16],
    next: AtomicU64,
}

impl Nonces {
    fn counted() -> Self {
        let mut prefix = [0; 16];
        getrandom::fill(&mut prefix).expect("the operating system gives random bytes");
        Self::Counted(Arc::new(NonceCounter { prefix, next: AtomicU64::new(0) }))
    }

    fn next(&self) -> [u8; NONCE] {
        match self {
            Self::Counted(counted) => {
                let mut nonce = [0; NONCE];
                nonce[..16].copy_from_slice(&counted.prefix);
                nonce[16..].copy_from_slice(&counted.next.fetch_add(1, Ordering::Relaxed).to_be_bytes());
                nonce
            }
            #[cfg(test)]
            Self::Fixed(nonce) => *nonce,
        }
    }
}

/// Seals and opens values with one key.
#[derive(Clone)]
pub(crate) struct ValueSealer {
    key_id: u32,
    key: Zeroizing<[u8; 32]>,
    nonces: Nonces,
}

impl ValueSealer {
    pub(crate) fn new(key: &[u8; 32]) -> Self {
        Self::with_key_id(key, KEY_ID)
    }

    /// For values that can be sealed with several keys. The key id in a sealed value tells which one was used.
    pub(crate) fn with_key_id(key: &[u8; 32], key_id: u32) -> Self {
        Self { key_id, key: Zeroizing::new(*key), nonces: Nonces::counted() }
    }

    /// Derives another key from this one.
    pub(crate) fn derive_key(&self, context: &str) -> [u8; 32] {
        blake3::derive_key(context, &*self.key)
    }

    pub(crate) fn key_id(&self) -> u32 {
        self.key_id
    }

    #[cfg(test)]
    pub(crate) fn with_fixed_nonce(key: &[u8; 32], nonce: [u8; NONCE]) -> Self {
        Self { nonces: Nonces::Fixed(nonce), ..Self::new(key) }
    }

    pub(crate) fn seal(&self, context: &SealContext<'_>, plain: &[u8]) -> Vec<u8> {
        let mut header = [SEAL_FORMAT; HEADER];
        header[1..].copy_from_slice(&self.key_id.to_be_bytes());
        self.seal_with_header(self.nonces.next(), &header, &context.associated_data(self.key_id), plain)
    }

    /// Deterministic encryption: the same value in the same context gives the same bytes. The nonce is a hash of both
    /// with `key`, which is used for nothing else (a synthetic initialisation vector, as in RFC 5297).
    pub(crate) fn seal_same(&self, key: &[u8; 32], context: &SealContext<'_>, plain: &[u8]) -> Vec<u8> {
        let mut header = [SEAL_FORMAT; HEADER];
        header[1..].copy_from_slice(&self.key_id.to_be_bytes());
        let data = context.associated_data(self.key_id);
        let mut hasher = blake3::Hasher::new_keyed(key);
        hasher.update(&(data.len() as u64).to_be_bytes()).update(&data).update(plain);
        let nonce = *hasher.finalize().as_bytes().first_chunk().expect("BLAKE3 has 32 bytes");
        self.seal_with_header(nonce, &header, &data, plain)
    }

    /// Decrypts the bytes behind a header without checking that this is the right key or that the value ends there.
    pub(crate) fn read_unchecked(&self, behind_header: &[u8]) -> Vec<u8> {
        let Some((nonce, sealed)) = behind_header.split_first_chunk::<NONCE>() else { return Vec::new() };
        // Encrypting zeros gives the key stream.
        let mut read = vec![0; sealed.len()];
        encrypt(&self.key, nonce, &[], &mut read);
        read.iter_mut().zip(sealed).for_each(|(byte, sealed)| *byte ^= sealed);
        read
    }

    pub(crate) fn open(&self, context: &SealContext<'_>, sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        let key_id = key_id(sealed)?;
        if key_id != self.key_id {
            return Err(SealError::KeyId { found: key_id, expected: self.key_id });
        }
        self.open_body(&context.associated_data(key_id), &sealed[HEADER..])
    }

    /// Returns nonce, ciphertext and tag, for a container that stores the format and the key id itself.
    pub(crate) fn seal_body(&self, associated_data: &[u8], plain: &[u8]) -> Vec<u8> {
        self.seal_with_header(self.nonces.next(), &[], associated_data, plain)
    }

    /// As [`Self::seal_body`], behind a `header` that is not encrypted.
    pub(crate) fn seal_body_with_header(&self, header: &[u8], associated_data: &[u8], plain: &[u8]) -> Vec<u8> {
        self.seal_with_header(self.nonces.next(), header, associated_data, plain)
    }

    fn seal_with_header(&self, nonce: [u8; NONCE], header: &[u8], associated_data: &[u8], plain: &[u8]) -> Vec<u8> {
        let mut sealed = Vec::with_capacity(header.len() + NONCE + plain.len() + TAG);
        sealed.extend_from_slice(header);
        sealed.extend_from_slice(&nonce);
        let start = sealed.len();
        sealed.extend_from_slice(plain);
        let tag = encrypt(&self.key, &nonce, associated_data, &mut sealed[start..]);
        sealed.extend_from_slice(&tag);
        sealed
    }

    pub(crate) fn open_body(&self, associated_data: &[u8], body: &[u8]) -> Result<Vec<u8>, SealError> {
        let Some((nonce, sealed)) = body.split_first_chunk::<NONCE>() else {
            return Err(SealError::Short { len: body.len() });
        };
        decrypt(&self.key, nonce, associated_data, sealed).ok_or(SealError::Broken)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_opens_only_at_its_place_and_unchanged() {
        let sealer = ValueSealer::new(&[7; 32]);
        let context = SealContext::record(KeySpace::State, b"key");
        let sealed = sealer.seal(&context, b"plain");
        assert_eq!(sealed.len(), SEAL_BYTES + 5);
        assert_eq!(sealer.open(&context, &sealed).unwrap(), b"plain");

        assert_eq!(sealer.open(&SealContext::record(KeySpace::State, b"kez"), &sealed), Err(SealError::Broken));
        assert_eq!(sealer.open(&SealContext::record(KeySpace::Log, b"key"), &sealed), Err(SealError::Broken));
        assert_eq!(ValueSealer::new(&[8; 32]).open(&context, &sealed), Err(SealError::Broken));
        for bit in 0..sealed.len() * 8 {
            let mut changed = sealed.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(sealer.open(&context, &changed).is_err(), "bit {bit}");
        }
        assert_eq!(sealer.open(&context, &sealed[..44]), Err(SealError::Short { len: 44 }));
    }

    #[test]
    fn the_same_value_never_looks_the_same_twice() {
        let sealer = ValueSealer::new(&[7; 32]);
        let context = SealContext::named("x");
        assert_ne!(sealer.seal(&context, b"plain"), sealer.seal(&context, b"plain"));
    }
}
