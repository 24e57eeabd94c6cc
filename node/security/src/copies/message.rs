//! Messages between nodes about copies of audit logs. The order of variants is the format: new ones go last.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use storage::audit::copies::LogSource;
use storage::audit::{LogCopyHead, LogCopyState, ProvisionalNotes};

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
    State(LogSource),
    Piece {
        source: LogSource,
        path: String,
        offset: u64,
        end: u64,
    },
    /// Feature level 8.
    StateWithNotes(LogSource),
}

#[derive(Debug, Serialize, Deserialize)]
pub enum LogCopyAnswer {
    /// The node's own logs come first.
    Heads(Vec<(LogSource, LogCopyHead)>),
    State(LogCopyState),
    Piece(Bytes),
    StateWithNotes(LogCopyState, ProvisionalNotes),
}
