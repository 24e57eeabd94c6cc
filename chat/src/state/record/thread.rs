//! Records of threads (ADR 113). The conversation is in every key.

use serde::{Deserialize, Serialize};

use crate::state::key::Space;
use crate::stored;

/// A thread with at least one answer. The seq of its first message is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadHead {
    /// The number of answers that retention has not deleted.
    pub count: u64,
    /// The seq and the time of the last answer.
    pub last: u64,
    pub last_ms: u64,
}

/// An answer. Its seq is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadAnswer {
    pub thread: u64,
}

/// Consecutive events that are answers in any threads, or changes of answers. The main stream lies between the runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadRun {
    pub first: u64,
    pub last: u64,
    /// The time of the last event.
    pub last_ms: u64,
}

/// The threads that a member follows, the one that the member used last at the end. At most
/// [`crate::limits::FOLLOWED_THREADS`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedThreads {
    pub threads: Vec<FollowedThread>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowedThread {
    pub thread: u64,
    /// The member has read the answers up to this seq.
    pub read: u64,
}

impl FollowedThreads {
    /// The read position in the thread, if the member follows it.
    pub fn read(&self, thread: u64) -> Option<u64> {
        self.threads.iter().find(|followed| followed.thread == thread).map(|followed| followed.read)
    }
}

/// An entry of [`FollowedThreads`], found by its thread. The thread and the member are in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadFollower {
    pub since_ms: u64,
}

stored! {
    ThreadHead in Thread: OPERATION { count: G1, last: G1, last_ms: G1 } => MESSAGE_INDEX;
    ThreadAnswer in ThreadAnswer, ThreadOrder: OPERATION { thread: G1 } => MESSAGE_INDEX;
    ThreadRun in ThreadRun, LastThreadRun: OPERATION { first: G1, last: G1, last_ms: G1 } => MESSAGE_INDEX;
    FollowedThreads in FollowedThreads: MEMBERSHIP { threads: G2 } => MEMBERS;
    ThreadFollower in ThreadFollower: MEMBERSHIP { since_ms: G2 } => MEMBERS;
}
