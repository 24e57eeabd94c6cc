//! User texts in the log and the state. They are sealed with the user's key before they are proposed, and opened when
//! they are displayed. Once the key is destroyed, they are unreadable in all entries, records and copies.
//! ADR 76.

use serde::{Deserialize, Serialize};

use crate::limits;
use crate::text::TextError;

pub use crate::text::Words;

/// A sealed text. It is empty if the original text is empty.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SealedText(String);

impl SealedText {
    /// `sealed` is the result of sealing with the user's key.
    pub fn new(sealed: impl Into<String>) -> Self {
        Self(sealed.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }
}

impl std::fmt::Debug for SealedText {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SealedText({} bytes)", self.len())
    }
}

/// The length of a text of `plain` bytes after it was sealed `times` times: a header, a nonce and a tag, as base64.
pub const fn sealed_len(plain: usize, times: usize) -> usize {
    let mut len = plain;
    let mut left = times;
    while left > 0 {
        len = (len + limits::TEXT_SEAL_BYTES).div_ceil(3) * 4;
        left -= 1;
    }
    len
}

impl Words for SealedText {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The name that a user gives to another one is sealed with the keys of both.
    fn check_label(&self) -> Result<(), TextError> {
        self.0.check_len(sealed_len(limits::NAME_BYTES, 2))
    }

    fn check_len(&self, max: usize) -> Result<(), TextError> {
        self.0.check_len(sealed_len(max, 1))
    }
}
