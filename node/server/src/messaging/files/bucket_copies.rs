//! The bucket as one more holder of a file. Its copy is whole, or missing, or nobody knows (ADR 185).

use bytes::Bytes;
use chat::limits::FILE_PART_BYTES;
use storage::files::{FileStore, SEALED_PART_BYTES, SealedPart, sealed_bytes};
use uuid::Uuid;

use super::FileService;
use super::bucket::{Bucket, BucketError};
use super::sweeping::blocking;

/// Number of parts that are read in one request, because each request takes time.
const PARTS_AT_ONCE: u64 = 8;

impl FileService {
    /// Why the last question to the bucket had no answer.
    pub(crate) fn bucket_error(&self) -> Option<String> {
        self.0.bucket_error.lock().clone()
    }

    /// Asks a bucket again that had no answer.
    pub(super) async fn retry_bucket(&self) {
        if self.bucket_error().is_some() {
            // No file has this id.
            let _ = self.is_in_bucket(Uuid::nil(), 1, false).await;
        }
    }

    /// As [`Self::is_in_bucket`], for checks of many files: after a failure they do not wait for the bucket again.
    pub(super) async fn bucket_has(&self, file: Uuid, size: u64, reads_parts: bool) -> Option<bool> {
        if self.bucket_error().is_some() { None } else { self.is_in_bucket(file, size, reads_parts).await.ok() }
    }

    /// Returns whether the bucket has the whole file, or the reason why that is unknown. Without `reads_parts`, only the
    /// object's length counts.
    pub(super) async fn is_in_bucket(&self, file: Uuid, size: u64, reads_parts: bool) -> Result<bool, String> {
        // Nothing can be lost of an empty file, and stores refuse to read from one.
        if size == 0 {
            return Ok(true);
        }
        let answer = match &self.0.bucket {
            Some(bucket) => {
                self.examine_object(bucket, file, size, reads_parts).await.map_err(|it| bucket.describe(&it))
            }
            None => Err("this node's configuration has no [bucket]".to_owned()),
        };
        *self.0.bucket_error.lock() = answer.clone().err();
        answer
    }

    async fn examine_object(
        &self,
        bucket: &Bucket,
        file: Uuid,
        size: u64,
        reads_parts: bool,
    ) -> Result<bool, BucketError> {
        if bucket.size(file).await? != Some(sealed_bytes(size)) {
            return Ok(false);
        }
        let mut reader = BucketReader::default();
        for number in (0..size.div_ceil(FILE_PART_BYTES as u64)).take_while(|_| reads_parts) {
            if reader.part(bucket, &self.0.store, file, number).await?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Reads the parts of one object, several in each request.
#[derive(Default)]
pub(super) struct BucketReader {
    /// The number of the first part in `bytes`.
    first: u64,
    bytes: Bytes,
}

impl BucketReader {
    /// `None` if the part is missing, damaged, or from another place.
    pub(super) async fn part(
        &mut self,
        bucket: &Bucket,
        store: &FileStore,
        file: Uuid,
        number: u64,
    ) -> Result<Option<SealedPart>, BucketError> {
        let offset = number.checked_sub(self.first).and_then(|parts| usize::try_from(parts * SEALED_PART_BYTES).ok());
        let at = match offset.filter(|at| *at < self.bytes.len()) {
            Some(at) => at,
            None => {
                let from = number * SEALED_PART_BYTES;
                self.bytes =
                    bucket.read(file, from, from + PARTS_AT_ONCE * SEALED_PART_BYTES).await?.unwrap_or_default();
                self.first = number;
                0
            }
        };
        let part = SealedPart::of_bytes(&self.bytes[at..self.bytes.len().min(at + SEALED_PART_BYTES as usize)]);
        let store = store.clone();
        let checked = move || Ok(part.filter(|part| !store.is_misplaced(file, number, part).unwrap_or(false)));
        Ok(blocking(checked).await?)
    }
}
