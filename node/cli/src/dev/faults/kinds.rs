//! The faults, the mistakes that they reveal, and the verdict.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde::Serialize;

/// Only what a node or a network can really do: never a gap or a repeated event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Fault {
    LostAck,
    OutcomeUnknown,
    Overloaded,
    Restart,
    TokenExpired,
    UnknownFrames,
    Silence,
}

impl Fault {
    pub(super) const ALL: [Self; 7] = [
        Self::LostAck,
        Self::OutcomeUnknown,
        Self::Overloaded,
        Self::Restart,
        Self::TokenExpired,
        Self::UnknownFrames,
        Self::Silence,
    ];

    /// Each round has every fault once. Silence ends it, because a client without timeouts is then stuck for long.
    pub(super) fn at(seed: u32, number: usize) -> Self {
        let mut round = Self::ALL;
        round.sort_by_key(|fault| {
            let mut hasher = DefaultHasher::new();
            (seed, number / Self::ALL.len(), fault).hash(&mut hasher);
            (*fault == Self::Silence, hasher.finish())
        });
        round[number % round.len()]
    }

    pub(super) fn needs_send(self) -> bool {
        matches!(self, Self::LostAck | Self::OutcomeUnknown | Self::Overloaded)
    }

    pub(super) fn text(self) -> &'static str {
        match self {
            Self::LostAck => "the message is stored, but the connection breaks before its ack",
            Self::OutcomeUnknown => "the message is stored, but the answer is the error outcome_unknown",
            Self::Overloaded => "the message is refused with the error overloaded",
            Self::Restart => "the node sends goaway, closes with 4000, and refuses logins for 2 s",
            Self::TokenExpired => "the connection closes with 4003, as if the token had expired",
            Self::UnknownFrames => "the node sends a frame and fields of a later release",
            Self::Silence => "the node stops answering, but the connection stays open",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Mistake {
    NewIdForRetry,
    SendNotRepeated,
    MissingAfter,
    OutOfOrder,
    NewDeviceId,
    NoReconnect,
    NoResume,
    ResumeSkipsEvents,
    ReconnectWithoutPause,
    StaysOnSilentConnection,
}

impl Mistake {
    /// A person may send one text twice, so one new id proves nothing.
    pub(super) fn is_warning(self) -> bool {
        self == Self::NewIdForRetry
    }

    /// Returns the description of the mistake with its remedy, and the manual's page.
    fn explanation(self) -> (&'static str, &'static str) {
        match self {
            Self::NewIdForRetry => (
                "a message whose outcome was unknown was sent again with a new client_msg_id, so it can be stored twice. \
                 Repeat it with the same id",
                "docs/build/send.md#retry-safely",
            ),
            Self::SendNotRepeated => (
                "a message got no ack and was never sent again, so it can be lost. Repeat it after a retryable error, and \
                 on each new connection",
                "docs/build/send.md#retry-safely",
            ),
            Self::MissingAfter => (
                "a message was sent without `after` while an earlier one had no ack, so it can overtake that one. Set \
                 `after`, or wait for each ack",
                "docs/build/send.md#send-without-waiting",
            ),
            Self::OutOfOrder => (
                "a message was stored after a later one. Set `after`, and repeat messages in their original order",
                "docs/build/send.md#send-without-waiting",
            ),
            Self::NewDeviceId => (
                "a message was repeated under another device id. Create the id once, and use it for every login",
                "docs/build/log-in.md",
            ),
            Self::NoReconnect => (
                "the connection was closed and the client did not come back, so it misses messages. Reconnect and resume",
                "docs/build/receive.md",
            ),
            Self::NoResume => (
                "the client logged in again without `resume`, so it receives no more messages. Resume on each connection",
                "docs/build/receive.md",
            ),
            Self::ResumeSkipsEvents => (
                "`resume` skipped events that the client never received. In `have`, name the last received event of each \
                 conversation, not the seq of an ack",
                "docs/build/receive.md",
            ),
            Self::ReconnectWithoutPause => (
                "the client reconnected many times a second while the node was down. Wait longer after each failure",
                "docs/build/receive.md",
            ),
            Self::StaysOnSilentConnection => (
                "the client stayed on a connection that was silent for 40 s. Send pings, and reconnect if nothing arrives",
                "docs/build/connect.md#leave-a-silent-node",
            ),
        }
    }
}

/// The mistakes of one kind that one client has made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(super) struct Remark {
    pub(super) client: String,
    pub(super) mistake: Mistake,
    pub(super) is_warning: bool,
    pub(super) count: u64,
    pub(super) message: &'static str,
    pub(super) manual: &'static str,
}

impl Remark {
    pub(super) fn new(client: &str, mistake: Mistake) -> Self {
        let (message, manual) = mistake.explanation();
        Self { client: client.to_owned(), mistake, is_warning: mistake.is_warning(), count: 1, message, manual }
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let label = if self.is_warning { "WARNING" } else { "MISTAKE" };
        let times = if self.count > 1 { format!(", {} times", self.count) } else { String::new() };
        write!(f, "{label} {}{times}: {}\n        see {}", self.client, self.message, self.manual)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(super) struct Verdict {
    pub(super) seed: u32,
    /// There was a fault, and no remark is more than a warning.
    pub(super) passed: bool,
    /// The number of each kind that was injected.
    pub(super) faults: BTreeMap<Fault, u64>,
    pub(super) remarks: Vec<Remark>,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.remarks.iter().try_for_each(|remark| writeln!(f, "{remark}"))?;
        let warnings = self.remarks.iter().filter(|remark| remark.is_warning).count();
        let mistakes = self.remarks.len() - warnings;
        let faults: u64 = self.faults.values().sum();
        write!(
            f,
            "verdict for seed {}: injected faults {faults}, mistakes {mistakes}, warnings {warnings}",
            self.seed
        )?;
        match Fault::ALL.len() - self.faults.len() {
            0 => Ok(()),
            untried => {
                write!(f, "\n{untried} of {} kinds of fault were not tried: send more messages", Fault::ALL.len())
            }
        }
    }
}
