//! Keeps the answers of a thread together if its first message is not converted: the first answer takes its place.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};

use super::draft::{Draft, DraftMessage};
use super::omissions::Omitted;

/// Gets the messages of one conversation in their order.
#[derive(Default)]
pub(crate) struct ThreadMender {
    hasher: RandomState,
    /// Hashes of ids, so that millions fit into memory.
    written: HashSet<u64>,
    first_answers: HashMap<String, String>,
}

impl ThreadMender {
    pub(crate) fn mend(&mut self, message: &mut DraftMessage, chat_name: &str, draft: &mut Draft) {
        let is_missing = |id: &str| !self.written.contains(&self.hasher.hash_one(id));
        if message.reply_to.as_deref().is_some_and(is_missing) {
            draft.omit(Omitted::ReplyWithoutMessage, chat_name);
        }
        if let Some(root) = message.thread.take_if(|root| is_missing(root)) {
            message.thread = self.first_answers.get(&root).cloned();
            if message.thread.is_none() {
                self.first_answers.insert(root, message.id.clone());
                draft.omit(Omitted::ThreadWithoutStart, chat_name);
            }
        }
        self.written.insert(self.hasher.hash_one(message.id.as_str()));
    }
}
