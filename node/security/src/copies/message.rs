//! Messages between nodes about copies of audit logs. The order of variants is the format: new ones go last.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use storage::audit::copies::LogSource;
use storage::audit::{LogCopyHead, LogCopyState, ProvisionalNotes};
use storage::backup::AuditFileStamp;

#[derive(Debug, Serialize, Deserialize)]
pub enum LogCopyMessage {
    Ask {
        number: u64,
        question: LogCopyQuestion,
    },
    /// An error is a text for people.
    Answer {
        number: u64,
        answer: Result<LogCopyAnswer, String>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub enum LogCopyQuestion {
    /// With `close`, a leaving node first ends its own logs.
    Heads {
        close: bool,
    },
    /// Keeps the numbers of the later variants.
    Retired,
    Piece {
        source: LogSource,
        path: String,
        offset: u64,
        end: u64,
    },
    StateWithNotes(LogSource),
    /// The same, with the stamp of each file.
    StateWithStamps {
        source: LogSource,
        since_ns: u64,
    },
}

#[derive(Debug, Serialize, Deserialize)]
pub enum LogCopyAnswer {
    /// The node's own logs come first.
    Heads(Vec<(LogSource, LogCopyHead)>),
    /// Keeps the numbers of the later variants.
    Retired,
    Piece(Bytes),
    StateWithNotes(LogCopyState, ProvisionalNotes),
    StateWithStamps(LogCopyState, ProvisionalNotes, BTreeMap<String, AuditFileStamp>),
}
