//! Keys of threads. A thread is named by the seq of its first message.

use bytes::Bytes;

use super::space::{ConversationPart, Space, of_app};
use crate::ids::{AppId, ConversationId, UserId};

/// The order of an index by seq. A view only scans forward, so each index that is read in both directions is stored in
/// both orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SeqOrder {
    Oldest = 0,
    Newest = 1,
}

impl SeqOrder {
    pub(crate) const BOTH: [Self; 2] = [Self::Oldest, Self::Newest];

    /// Converts a seq to its place in this order, and back.
    fn place(self, number: u64) -> u64 {
        if self == Self::Newest { !number } else { number }
    }

    /// The key of `seq` in the index with this prefix.
    pub(crate) fn key(self, prefix: &[u8], seq: u64) -> Bytes {
        [prefix, &self.place(seq).to_be_bytes()].concat().into()
    }

    /// The seq at the end of a key.
    pub(crate) fn seq(self, key: &[u8]) -> Option<u64> {
        key.last_chunk().map(|place| self.place(u64::from_be_bytes(*place)))
    }
}

pub(crate) fn threads(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Thread, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn thread(app: &AppId, conversation: &ConversationId, thread: u64) -> Bytes {
    of_app(app, Space::Thread, &[ConversationPart::new(conversation).get()], &thread.to_be_bytes())
}

/// The thread of the answer at `seq`.
pub(crate) fn thread_answer(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::ThreadAnswer, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// The prefix of the index of a thread's answers.
pub(crate) fn thread_order(app: &AppId, conversation: &ConversationId, thread: u64, order: SeqOrder) -> Bytes {
    let conversation = ConversationPart::new(conversation);
    of_app(app, Space::ThreadOrder, &[conversation.get(), &thread.to_be_bytes(), &[order as u8]], b"")
}

/// The prefix of the index of a conversation's runs.
pub(crate) fn thread_runs(app: &AppId, conversation: &ConversationId, order: SeqOrder) -> Bytes {
    of_app(app, Space::ThreadRun, &[ConversationPart::new(conversation).get(), &[order as u8]], b"")
}

/// The run that begins at `first`.
pub(crate) fn thread_run(app: &AppId, conversation: &ConversationId, order: SeqOrder, first: u64) -> Bytes {
    order.key(&thread_runs(app, conversation, order), first)
}

pub(crate) fn last_thread_run(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::LastThreadRun, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn followed_threads(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::FollowedThreads, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn thread_followers(app: &AppId, conversation: &ConversationId, thread: u64) -> Bytes {
    of_app(app, Space::ThreadFollower, &[ConversationPart::new(conversation).get(), &thread.to_be_bytes()], b"")
}

pub(crate) fn thread_follower(app: &AppId, conversation: &ConversationId, thread: u64, user: &UserId) -> Bytes {
    [&thread_followers(app, conversation, thread)[..], user.as_str().as_bytes()].concat().into()
}
