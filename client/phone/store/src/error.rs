//! Why a store cannot be opened or written.

use std::io::{self, ErrorKind};

#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    #[error("the store was encrypted with another key")]
    WrongKey,
    #[error("the store belongs to another user, app or service")]
    WrongAccount,
    #[error("the store is damaged, and unsent messages in it cannot be read: {reason}")]
    Damaged { reason: String },
    #[error("the store has format {format}, which needs a newer version of the app")]
    Newer { format: u8 },
    #[error("another client has the store open")]
    InUse,
    #[error("the disk is full")]
    DiskFull,
    #[error("the store cannot be read or written: {0}")]
    Io(#[source] io::Error),
}

impl StoreError {
    pub(crate) fn damaged(reason: impl ToString) -> Self {
        Self::Damaged { reason: reason.to_string() }
    }
}

impl From<io::Error> for StoreError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge => Self::DiskFull,
            _ => Self::Io(error),
        }
    }
}

impl From<redb::Error> for StoreError {
    fn from(error: redb::Error) -> Self {
        match error {
            redb::Error::Io(error) => error.into(),
            redb::Error::Corrupted(reason) => Self::Damaged { reason },
            other => Self::Io(io::Error::other(other.to_string())),
        }
    }
}
