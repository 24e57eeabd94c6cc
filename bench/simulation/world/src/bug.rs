//! Bugs that can be injected into the simulated code, to prove that simulations find them. The real code does not have
//! them.

use std::cell::Cell;

thread_local! {
    static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
}

/// A bug that loses, duplicates or mixes up messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A commit is reported as durable before it is.
    AckBeforeFlush,
    /// Records that should be truncated at a log's end remain.
    LostTruncation,
    /// A leader trusts its lease for longer than the others grant it.
    StaleLease,
    /// Used message ids are forgotten at a restart.
    ForgottenIds,
    /// The state is written to the disk before the log that it depends on.
    CheckpointAhead,
    /// A vote is given and not stored.
    VoteNotKept,
    /// A copy of a shard lacks its last log records.
    SnapshotCutShort,
    /// The log is purged before the state that it produced is on the disk.
    PurgeTooFar,
    /// A start skips one commit of the write-ahead log.
    ReplaySkipsAFrame,
    /// A message that is sent again is treated as a new one.
    RetryTakenAsNew,
    /// A node answers reads from its own state, without a barrier.
    ReadWithoutBarrier,
    /// One replica applies the commands of an entry in another order.
    AppliedOutOfOrder,
    /// A leaving node is forgotten, whatever files it has.
    FilesLeftBehind,
    /// A node removes its copy of a file without passing on the names of its messages.
    FileNamesDropped,
    /// A message is sent as soon as a single node has stored that it has a file.
    FileNamedOnce,
    /// Records leave the database before their segment is on the disk.
    SegmentNotSynced,
}

impl Bug {
    pub const ALL: [Self; 16] = [
        Self::AckBeforeFlush,
        Self::LostTruncation,
        Self::StaleLease,
        Self::ForgottenIds,
        Self::CheckpointAhead,
        Self::VoteNotKept,
        Self::SnapshotCutShort,
        Self::PurgeTooFar,
        Self::ReplaySkipsAFrame,
        Self::RetryTakenAsNew,
        Self::ReadWithoutBarrier,
        Self::AppliedOutOfOrder,
        Self::FilesLeftBehind,
        Self::FileNamesDropped,
        Self::FileNamedOnce,
        Self::SegmentNotSynced,
    ];
}

/// Injects a bug on this thread, from now on.
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
}

pub fn planted(bug: Bug) -> bool {
    PLANTED.get() == Some(bug)
}
