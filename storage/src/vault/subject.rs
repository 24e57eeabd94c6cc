//! Seals and opens data of one subject.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use chat::ledger::Subject;
use zeroize::Zeroizing;

use super::contents::{self, VaultContents};
use super::tree::TreeKey;
use crate::cipher::{self, SealContext, ValueSealer};
use crate::error::SealError;

const SEAL: &str = "campanile 2026 subject seal v1";
const DIGEST: &str = "campanile 2026 subject digest v1";
const NONCE: &str = "campanile 2026 subject nonce v1";

/// The keys of one subject. They open all of its data, so callers get them from the vault each time.
pub struct SubjectKeys {
    /// By generation. A subject has keys of all generations or of none.
    sealers: Vec<(u32, ValueSealer)>,
    /// The index of the generation that seals new data.
    active: usize,
    /// Derived from the first generation, so that it never changes.
    digest: TreeKey,
    open_failures: OpenFailures,
}

/// Counts values that did not open although they should: they were changed or moved.
#[derive(Clone, Default)]
pub(super) struct OpenFailures(Arc<AtomicU64>);

impl OpenFailures {
    pub(super) fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl SubjectKeys {
    /// Derives the keys. Returns none if they are destroyed.
    pub(super) fn derive(
        contents: &VaultContents,
        active: u32,
        subject: Subject,
        open_failures: &OpenFailures,
    ) -> Option<Self> {
        let node = contents::tree_node(subject);
        let mut digest = None;
        let mut sealers = Vec::with_capacity(contents.generations.len());
        for (generation, tree) in &contents.generations {
            let key = tree.key(node)?;
            digest.get_or_insert_with(|| Zeroizing::new(blake3::derive_key(DIGEST, &*key)));
            let key = Zeroizing::new(blake3::derive_key(SEAL, &*key));
            sealers.push((*generation, ValueSealer::with_key_id(&key, *generation)));
        }
        let active = sealers.iter().position(|(generation, _)| *generation == active)?;
        Some(Self { sealers, active, digest: digest?, open_failures: open_failures.clone() })
    }

    /// Seals data of the subject, which opens only for the same `purpose`.
    pub fn seal(&self, purpose: &str, plain: &[u8]) -> Vec<u8> {
        self.sealer().seal(&SealContext::named(purpose), plain)
    }

    /// As [`SubjectKeys::seal`], but the same data gives the same bytes as long as the same generation seals.
    pub(crate) fn seal_same(&self, purpose: &str, plain: &[u8]) -> Vec<u8> {
        let key = Zeroizing::new(blake3::derive_key(NONCE, &*self.digest));
        self.sealer().seal_same(&key, &SealContext::named(purpose), plain)
    }

    /// Returns the sealers of all generations.
    pub(crate) fn sealers(&self) -> impl Iterator<Item = &ValueSealer> {
        self.sealers.iter().map(|(_, sealer)| sealer)
    }

    pub fn open(&self, purpose: &str, sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        self.open_at(&SealContext::named(purpose), sealed)
    }

    /// True if these keys open the value. A failure is not counted, because it may be expected.
    pub(crate) fn can_open(&self, purpose: &str, sealed: &[u8]) -> bool {
        let opened = cipher::key_id(sealed)
            .and_then(|generation| self.sealer_of(generation)?.open(&SealContext::named(purpose), sealed));
        opened.is_ok()
    }

    pub(crate) fn open_at(&self, context: &SealContext<'_>, sealed: &[u8]) -> Result<Vec<u8>, SealError> {
        self.count_failure(
            cipher::key_id(sealed).and_then(|generation| self.sealer_of(generation)?.open(context, sealed)),
        )
    }

    /// Opens a body. Its container names the generation that sealed it.
    pub(crate) fn open_body(&self, generation: u32, data: &[u8], body: &[u8]) -> Result<Vec<u8>, SealError> {
        self.count_failure(self.sealer_of(generation).and_then(|sealer| sealer.open_body(data, body)))
    }

    fn count_failure(&self, opened: Result<Vec<u8>, SealError>) -> Result<Vec<u8>, SealError> {
        if opened.is_err() {
            self.open_failures.0.fetch_add(1, Ordering::Relaxed);
        }
        opened
    }

    /// Returns the sealer of the active generation.
    pub(crate) fn sealer(&self) -> &ValueSealer {
        &self.sealers[self.active].1
    }

    fn sealer_of(&self, generation: u32) -> Result<&ValueSealer, SealError> {
        let sealer = self.sealers.iter().rev().find(|(known, _)| *known == generation);
        let newest = self.sealers.last().map_or(0, |(newest, _)| *newest);
        sealer.map(|(_, sealer)| sealer).ok_or(SealError::KeyId { found: generation, expected: newest })
    }

    /// The key of digests that reveal nothing once the subject's keys are destroyed.
    pub(crate) fn digest_key(&self) -> &[u8; 32] {
        &self.digest
    }
}
