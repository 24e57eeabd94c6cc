//! Remembers who reads the restricted messages that the app has seen since its start. An app names the original of a
//! reply by its seq alone, which a restore can give to a public message while the user is writing.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Views;
use crate::json::Fields;
use crate::message::Message;

/// The recipients of a reply to a message that is restricted, or may be.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ReplyReaders {
    /// It is empty if only the service knows them.
    pub users: Vec<String>,
    epoch: Option<u64>,
    /// The conversation has lost its last events, without a new epoch.
    is_rolled_back: bool,
}

impl ReplyReaders {
    /// Returns whether the original's seq may belong to another message in this epoch.
    pub fn is_before(&self, epoch: Option<u64>) -> bool {
        self.is_rolled_back || self.epoch.zip(epoch).is_some_and(|(then, now)| then != now)
    }
}

/// By conversation and seq, with one entry for each message that has had that seq.
pub(super) type SeenReaders = BTreeMap<(String, u64), Vec<ReplyReaders>>;

impl Views {
    /// Notes the restricted messages of an event or an answer.
    pub fn note_restricted(&mut self, frame: &Value) {
        let hits = frame.list("hits").iter().map(|hit| &hit["message"]);
        for event in frame.list("events").iter().chain(hits).chain([frame]).filter(|it| it["event"] == "message") {
            // Most messages are public, and need not be parsed here.
            if event.has("body") && !event.has("recalled") && event.list("only_to").is_empty() {
                self.note_public(event.text("conversation"), event.number("seq"));
            } else {
                self.note_message(&Message::read(event, &self.user));
            }
        }
    }

    /// Forgets that the readers of this message were unknown.
    fn note_public(&mut self, conversation: &str, seq: u64) {
        if let Some(seen) = self.seen_readers.get_mut(&(conversation.to_owned(), seq)) {
            seen.retain(|it| !it.users.is_empty() || it.is_before(self.epoch));
        }
    }

    pub(super) fn note_message(&mut self, message: &Message) {
        let Message { conversation, seq, .. } = message;
        // A recalled message may have lost its recipients.
        let unknown = (message.recalled_by.is_some() && conversation.starts_with("g:")).then(Vec::new);
        if let Some(users) = message.reply_readers(&self.user).or(unknown) {
            self.note_readers(conversation, *seq, ReplyReaders { users, epoch: self.epoch, is_rolled_back: false });
        }
    }

    /// Also takes what [`Self::reply_readers`] has returned, in this run of the app or an earlier one.
    pub fn note_readers(&mut self, conversation: &str, seq: u64, readers: ReplyReaders) {
        let seen = self.seen_readers.entry((conversation.to_owned(), seq)).or_default();
        match seen.iter_mut().find(|it| (it.epoch, it.is_rolled_back) == (readers.epoch, readers.is_rolled_back)) {
            Some(_) if readers.users.is_empty() => {}
            Some(known) => *known = readers,
            None => seen.push(readers),
        }
    }

    pub(super) fn note_rollback(&mut self, conversation: &str) {
        let seen = self.seen_readers.iter_mut().filter(|((other, _), _)| other == conversation);
        seen.flat_map(|(_, seen)| seen).for_each(|readers| readers.is_rolled_back = true);
    }

    /// Gives the first epoch to replies that were begun without one, so that a later restore is noticed.
    pub(super) fn date_readers(&mut self) {
        self.seen_readers.values_mut().flatten().for_each(|readers| readers.epoch = readers.epoch.or(self.epoch));
    }

    /// The epoch of a reply's seq. A saved draft knows it even if the offline copy is lost.
    pub(super) fn reply_epoch(&self, conversation: &str, seq: u64) -> Option<u64> {
        self.epoch.or_else(|| self.seen(conversation, seq).rev().find_map(|it| it.epoch))
    }

    fn seen(&self, conversation: &str, seq: u64) -> impl DoubleEndedIterator<Item = &ReplyReaders> {
        self.seen_readers.get(&(conversation.to_owned(), seq)).into_iter().flatten()
    }

    /// The readers of the message that has this seq, as far as the phone knows.
    pub(super) fn current_readers(&self, conversation: &str, seq: u64) -> Option<&ReplyReaders> {
        self.seen(conversation, seq).rfind(|it| !it.is_before(self.epoch) && !it.users.is_empty())
    }

    /// The readers of the message that had this seq before a restore. They are unknown if several differ.
    pub(super) fn former_readers(&self, conversation: &str, seq: u64) -> Option<ReplyReaders> {
        let mut former = self.seen(conversation, seq).filter(|it| it.is_before(self.epoch));
        let mut readers = former.next()?.clone();
        if former.any(|other| other.users != readers.users) {
            readers.users.clear();
        }
        Some(readers)
    }

    /// Returns the recipients of a reply, unless its original is known to be public.
    pub fn reply_readers(&self, conversation: &str, seq: u64) -> Option<ReplyReaders> {
        // A recalled original may have lost its recipients.
        let is_public =
            !conversation.starts_with("g:") || self.find_message(conversation, seq).is_some_and(|it| it.body.is_some());
        let epoch = self.reply_epoch(conversation, seq);
        self.former_readers(conversation, seq)
            .or_else(|| self.current_readers(conversation, seq).cloned())
            .or_else(|| (!is_public).then(|| ReplyReaders { epoch, ..ReplyReaders::default() }))
    }
}
