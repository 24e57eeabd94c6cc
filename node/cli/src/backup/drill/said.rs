//! The messages of some conversations in a backup, as hashes of their bodies, to compare them with a cluster. The
//! conversations are chosen at random for each drill, and are read completely.

use std::collections::BTreeMap;
use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::body::{FileKey, files_of, open_body};
use chat::ids::{AppId, ConversationId, ShardId};
use chat::wire::Body;
use storage::backup::{Backup, BackupError, FoundMessage};
use storage::{BodyContext, BodySealer};
use uuid::Uuid;

/// A conversation and its app.
pub(super) type AppConversation = (AppId, ConversationId);

/// Hashes of messages and edits by seq, in order.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct MessageHashes(Vec<(u64, Option<u64>)>);

impl MessageHashes {
    /// Returns `None` if there is no such message. The inner value is `None` if it is unreadable.
    pub(super) fn get(&self, seq: u64) -> Option<Option<u64>> {
        let index = self.0.binary_search_by_key(&seq, |(seq, _)| *seq).ok()?;
        self.0.get(index).map(|(_, body)| *body)
    }

    /// Adds a message after all others.
    pub(super) fn push(&mut self, seq: u64, body: Option<u64>) {
        self.0.push((seq, body));
    }

    /// The seq of the last message.
    pub(super) fn last(&self) -> u64 {
        self.0.last().map_or(0, |(seq, _)| *seq)
    }
}

/// Equal bodies have equal hashes with the same hasher.
pub(super) fn hash(hasher: &RandomState, body: &Body) -> u64 {
    hasher.hash_one(serde_json::to_vec(body).expect("a body is JSON"))
}

/// Chooses the conversations whose names have the smallest hashes. So a conversation that is chosen at the end was
/// chosen from its first message on.
pub(super) struct ConversationSample {
    pub(super) hasher: RandomState,
    limit: usize,
    chosen: BTreeMap<(u64, AppConversation), ChosenConversation>,
}

#[derive(Default)]
struct ChosenConversation {
    hashes: MessageHashes,
    files: Vec<FileKey>,
}

impl ConversationSample {
    /// Reads a whole shard, unless it is `interrupted`. Blocks.
    pub(super) fn of(
        backup: &Backup,
        shard: ShardId,
        sealer: &BodySealer,
        limit: usize,
        interrupted: &AtomicBool,
    ) -> Result<Self, BackupError> {
        let mut sample = Self { hasher: RandomState::new(), limit, chosen: BTreeMap::new() };
        if limit > 0 {
            backup.follow(shard, |found| {
                sample.add(sealer, &found);
                !interrupted.load(Ordering::Relaxed)
            })?;
        }
        Ok(sample)
    }

    pub(super) fn into_conversations(self) -> impl Iterator<Item = (AppConversation, MessageHashes)> {
        self.chosen.into_iter().map(|((_, conversation), chosen)| (conversation, chosen.hashes))
    }

    /// The files of the chosen conversations, without duplicates.
    pub(super) fn files(&self) -> BTreeMap<Uuid, FileKey> {
        let files = self.chosen.values().flat_map(|conversation| &conversation.files);
        files.map(|file| (file.id, file.clone())).collect()
    }

    fn add(&mut self, sealer: &BodySealer, found: &FoundMessage<'_>) {
        let rank = self.hasher.hash_one((found.app, found.conversation));
        let is_full = self.chosen.len() >= self.limit;
        if is_full && self.chosen.last_key_value().is_some_and(|((last, _), _)| *last < rank) {
            return;
        }
        let context = BodyContext {
            app: found.app,
            conversation: found.conversation,
            author: found.author,
            client_msg_id: found.client_msg_id,
        };
        // The cluster must not show a message that cannot be decrypted.
        let plain = sealer.open(&context, found.body).ok();
        let files = plain.as_ref().filter(|_| found.has_file()).and_then(|plain| files_of(plain).ok());
        let body = plain.and_then(|plain| open_body(found.body.kind, &plain).ok());
        // History has a poll as its text.
        let body =
            body.map(|body| if let Body::Poll(poll) = body { Body::Text { text: poll.to_text() } } else { body });
        let body = body.map(|body| hash(&self.hasher, &body));
        let key = (found.app.clone(), found.conversation.clone());
        let conversation = self.chosen.entry((rank, key)).or_default();
        conversation.hashes.push(found.seq, body);
        conversation.files.extend(files.into_iter().flatten());
        if self.chosen.len() > self.limit {
            self.chosen.pop_last();
        }
    }
}
