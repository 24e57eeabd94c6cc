//! The one file that touches bincode.
//!
//! Everything stored or sent between nodes is an envelope `[format u8][kind u8][payload]`. The payload is bincode 2
//! (standard configuration, serde) under a byte limit: without one, nine forged bytes can claim a length that aborts
//! the process. Enum order and field order are the format: new variants go last, a changed struct gets a new format
//! number and keeps its old decoder, and golden files hold every layout that was ever written.

use std::cell::RefCell;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The current layout of every envelope.
pub const FORMAT: u8 = 1;

/// The content of an envelope. Numbers are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// A log entry: [`crate::command::EntryBatch`].
    Entry = 1,
    /// A value of the replicated state.
    State = 2,
    /// A message between nodes.
    Peer = 3,
    /// A record of the storage engine itself: vote, markers, identity, snapshot metadata.
    Engine = 4,
    /// A membership of a Raft group.
    Membership = 5,
    /// A record of the security log.
    Security = 6,
}

#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    #[error("{len} bytes are too few for an envelope")]
    Short { len: usize },
    #[error("unknown format {found}: this build supports formats up to {FORMAT}")]
    Format { found: u8 },
    #[error("kind {found} where {expected:?} was expected")]
    Kind { found: u8, expected: Kind },
    #[error("{len} bytes are over the limit of {max}")]
    TooLarge { len: usize, max: usize },
    #[error("{rest} bytes are left over after the value")]
    Trailing { rest: usize },
    #[error("the payload does not decode")]
    Decode(#[source] Box<dyn std::error::Error + Send + Sync>),
    #[error("the value does not encode")]
    Encode(#[source] Box<dyn std::error::Error + Send + Sync>),
}

/// The maximum size of an envelope: that of a frame between nodes.
const MAX_BYTES: usize = crate::limits::PEER_FRAME_BYTES;
/// A larger buffer is freed after use.
const KEPT_CAPACITY: usize = 256 * 1024;

/// The longest list whose length bincode writes as one byte, and the position of that byte in an envelope.
const SHORT_LIST_ITEMS: usize = 250;
const LIST_LEN_AT: usize = 2;

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<MAX_BYTES>()
}

/// Encodes `value` in an envelope.
pub fn encode<T: Serialize>(kind: Kind, value: &T) -> Result<Bytes, CodecError> {
    encode_with(kind, value, Bytes::copy_from_slice)
}

/// Encodes `value` in an envelope and passes the bytes to `read`. The buffer is reused afterwards.
pub fn encode_with<T: Serialize, R>(kind: Kind, value: &T, read: impl FnOnce(&[u8]) -> R) -> Result<R, CodecError> {
    thread_local! {
        // A reused buffer avoids reallocations while the value is written, and results without spare capacity.
        static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    }
    // The buffer is taken and not borrowed: a value that encodes another value while it is written gets a buffer of its
    // own.
    let mut buffer = BUFFER.take();
    buffer.clear();
    buffer.extend_from_slice(&[FORMAT, kind as u8]);
    let written = bincode::serde::encode_into_std_write(value, &mut buffer, config());
    let result = match written {
        Err(error) => Err(CodecError::Encode(Box::new(error))),
        Ok(_) if buffer.len() > MAX_BYTES => Err(CodecError::TooLarge { len: buffer.len(), max: MAX_BYTES }),
        Ok(_) => Ok(read(&buffer)),
    };
    if buffer.capacity() <= KEPT_CAPACITY {
        BUFFER.set(buffer);
    }
    result
}

/// The number of items in an envelope with a list of at most [`SHORT_LIST_ITEMS`].
pub(crate) fn short_list_len(envelope: &[u8]) -> usize {
    usize::from(envelope[LIST_LEN_AT])
}

/// Appends items to the list in an envelope without decoding it. It may have [`SHORT_LIST_ITEMS`] afterwards.
pub(crate) fn extend_short_list<T: Serialize>(kind: Kind, envelope: &[u8], items: &[T]) -> Result<Bytes, CodecError> {
    let len = short_list_len(envelope) + items.len();
    if len > SHORT_LIST_ITEMS {
        return Err(CodecError::TooLarge { len, max: SHORT_LIST_ITEMS });
    }
    encode_with(kind, &items, |appended| {
        let mut joined = [envelope, &appended[LIST_LEN_AT + 1..]].concat();
        joined[LIST_LEN_AT] = len as u8;
        joined.into()
    })
}

/// Decodes an envelope of `kind`; every byte must be used.
pub fn decode<T: DeserializeOwned>(kind: Kind, bytes: &[u8]) -> Result<T, CodecError> {
    let [format, found, payload @ ..] = bytes else {
        return Err(CodecError::Short { len: bytes.len() });
    };
    if bytes.len() > MAX_BYTES {
        return Err(CodecError::TooLarge { len: bytes.len(), max: MAX_BYTES });
    }
    if *format != FORMAT {
        return Err(CodecError::Format { found: *format });
    }
    if *found != kind as u8 {
        return Err(CodecError::Kind { found: *found, expected: kind });
    }
    let (value, used) =
        bincode::serde::decode_from_slice(payload, config()).map_err(|error| CodecError::Decode(Box::new(error)))?;
    match payload.len() - used {
        0 => Ok(value),
        rest => Err(CodecError::Trailing { rest }),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::command::EntryBatch;
    use crate::mangled;

    fn golden() -> Vec<Vec<u8>> {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/records");
        let mut paths: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
        paths.retain(|path| path.file_name().unwrap().to_string_lossy().starts_with("entry_"));
        // The same inputs on every file system.
        paths.sort();
        paths.into_iter().map(|path| fs::read(path).unwrap()).collect()
    }

    #[test]
    fn a_value_comes_back_and_nothing_else_does() {
        let bytes = encode(Kind::State, &("hello", 7u64)).unwrap();
        assert_eq!(decode::<(String, u64)>(Kind::State, &bytes).unwrap(), ("hello".to_owned(), 7));
        assert!(matches!(decode::<(String, u64)>(Kind::Entry, &bytes), Err(CodecError::Kind { found: 2, .. })));
        let mut longer = bytes.to_vec();
        longer.push(0);
        assert!(matches!(decode::<(String, u64)>(Kind::State, &longer), Err(CodecError::Trailing { rest: 1 })));
        longer[0] = 9;
        assert!(matches!(decode::<(String, u64)>(Kind::State, &longer), Err(CodecError::Format { found: 9 })));
        assert!(matches!(decode::<()>(Kind::State, &[1]), Err(CodecError::Short { len: 1 })));
    }

    #[test]
    fn a_forged_length_is_an_error() {
        let forged = [FORMAT, Kind::State as u8, 253, 255, 255, 255, 255, 255, 255, 255, 255];
        assert!(matches!(decode::<Vec<u8>>(Kind::State, &forged), Err(CodecError::Decode(_))));
        assert!(matches!(decode::<String>(Kind::State, &forged), Err(CodecError::Decode(_))));
    }

    #[test]
    fn a_mangled_entry_of_the_log_is_refused_and_takes_no_memory_that_it_does_not_have() {
        mangled::each(&golden(), |input| decode::<EntryBatch>(Kind::Entry, input).is_ok());
    }
}
