//! The key of a file, and the parts that it seals.

use bytes::Bytes;
use chat::limits::FILE_PART_BYTES;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use zeroize::Zeroizing;

use crate::cipher::ValueSealer;
use crate::error::SealError;
use crate::secret::random_key;

/// The bytes of the checksum in front of a part. It detects damage without the file's key.
pub(super) const CHECKSUM_BYTES: usize = 8;
/// The checksum, the nonce and the tag.
pub(super) const PART_OVERHEAD: usize = CHECKSUM_BYTES + 24 + 16;

/// A part of a file as it is stored and sent between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedPart(Bytes);

impl SealedPart {
    /// Returns none if the part is damaged.
    pub(super) fn from_vec(bytes: Vec<u8>) -> Option<Self> {
        let (check, sealed) = bytes.split_at_checked(CHECKSUM_BYTES)?;
        (bytes.len() >= PART_OVERHEAD && checksum(sealed) == *check).then(|| Self(bytes.into()))
    }

    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the number of plain bytes.
    pub fn unsealed(&self) -> usize {
        self.0.len().saturating_sub(PART_OVERHEAD)
    }

    /// Reads the result of [`Self::bytes`]. Returns none if the part is damaged.
    pub fn of_bytes(bytes: &[u8]) -> Option<Self> {
        Self::from_vec(bytes.to_vec())
    }
}

pub(super) fn checksum(sealed: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut check = [0; CHECKSUM_BYTES];
    check.copy_from_slice(&blake3::hash(sealed).as_bytes()[..CHECKSUM_BYTES]);
    check
}

/// Seals and opens the parts of one file.
#[derive(Clone)]
pub struct FileSealer {
    file: Uuid,
    sealer: ValueSealer,
}

impl FileSealer {
    pub fn new(file: Uuid, key: &[u8; 32]) -> Self {
        Self { file, sealer: ValueSealer::new(key) }
    }

    /// Creates the key of a new file.
    pub fn random_key() -> Zeroizing<[u8; 32]> {
        Zeroizing::new(random_key())
    }

    /// Binds a part to its file and its number.
    fn associated_data(&self, number: u64) -> [u8; 24] {
        let mut data = [0; 24];
        data[..16].copy_from_slice(self.file.as_bytes());
        data[16..].copy_from_slice(&number.to_be_bytes());
        data
    }

    pub fn seal(&self, number: u64, plain: &[u8]) -> SealedPart {
        debug_assert!(plain.len() <= FILE_PART_BYTES);
        let mut part = self.sealer.seal_body_with_header(&[0; CHECKSUM_BYTES], &self.associated_data(number), plain);
        let (check, sealed) = part.split_at_mut(CHECKSUM_BYTES);
        check.copy_from_slice(&checksum(sealed));
        SealedPart(part.into())
    }

    pub fn open(&self, number: u64, part: &SealedPart) -> Result<Vec<u8>, SealError> {
        let sealed = part.0.get(CHECKSUM_BYTES..).ok_or(SealError::Short { len: part.0.len() })?;
        self.sealer.open_body(&self.associated_data(number), sealed)
    }
}
