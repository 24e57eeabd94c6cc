//! The stored form of [`Relations`]. It begins with an enum whose first two variants have the bytes of an optional
//! number. So a message outside of threads has the same bytes as before feature level 6 (ADR 113).

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::body::{Forwarded, InThread, Life, Mentions, Relations};
use crate::ids::UserId;

/// Borrows when it is written, and owns when it is read.
#[derive(Serialize, Deserialize)]
struct StoredRelations<T, M, F, U> {
    reply: StoredReply<T>,
    mentions: M,
    forwarded: F,
    only_to: U,
    life: Life,
}

#[derive(Serialize, Deserialize)]
enum StoredReply<T> {
    None,
    To(u64),
    /// Feature level 6.
    InThread {
        thread: T,
        to: Option<u64>,
    },
}

impl Serialize for Relations {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { reply_to, mentions, forwarded, only_to, life, thread } = self;
        let reply = match (thread, *reply_to) {
            (None, None) => StoredReply::None,
            (None, Some(seq)) => StoredReply::To(seq),
            (Some(thread), to) => StoredReply::InThread { thread, to },
        };
        StoredRelations { reply, mentions, forwarded, only_to, life: *life }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Relations {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let stored = StoredRelations::<InThread, Mentions, Option<Forwarded>, Vec<UserId>>::deserialize(deserializer)?;
        let StoredRelations { reply, mentions, forwarded, only_to, life } = stored;
        let (thread, reply_to) = match reply {
            StoredReply::None => (None, None),
            StoredReply::To(seq) => (None, Some(seq)),
            StoredReply::InThread { thread, to } => (Some(thread), to),
        };
        Ok(Self { reply_to, mentions, forwarded, only_to, life, thread })
    }
}
