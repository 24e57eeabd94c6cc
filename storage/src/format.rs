//! Formats of a data directory. A directory gets a newer one only at a feature level from which no node can return to
//! a release without it.

use chat::level;

/// The numbers are stored in `identity.toml`. Each format includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DirectoryFormat {
    /// The keys of state records are plain.
    PlainKeys = 1,
    /// The keys of state records are encrypted.
    EncryptedKeys = 2,
    /// Logs can have placeholders for their next records.
    Placeholders = 3,
    /// Old history can be in segment files.
    Segments = 4,
}

impl DirectoryFormat {
    pub const NEWEST: Self = Self::Segments;

    /// Returns the newest format that all releases with this feature level can open.
    pub fn of_level(feature_level: u16) -> Self {
        match feature_level {
            level::SEGMENTS.. => Self::Segments,
            level::LOG_PLACEHOLDERS.. => Self::Placeholders,
            level::HIDDEN_KEYS.. => Self::EncryptedKeys,
            _ => Self::PlainKeys,
        }
    }

    pub(crate) fn from_number(number: u32) -> Option<Self> {
        [Self::PlainKeys, Self::EncryptedKeys, Self::Placeholders, Self::Segments]
            .into_iter()
            .find(|format| format.number() == number)
    }

    pub(crate) fn number(self) -> u32 {
        self as u32
    }
}
