//! Decides who reads a new message. `client/js/test/recipients.json` has the cases.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use crate::json::Fields;
use crate::message::{DELETED_USER, Message};
use crate::output::ServiceError;

/// Returns the values of `only_to` under another spelling or inside the body, where older nodes ignore them.
fn misplaced_lists(frame: &Value) -> impl Iterator<Item = &Value> {
    let beside = frame.as_object().into_iter().flatten().filter(|(name, _)| *name != "only_to");
    beside
        .chain(frame["body"].as_object().into_iter().flatten())
        .filter(|(name, value)| name.replace('_', "").eq_ignore_ascii_case("onlyto") && !value.is_null())
        .map(|(_, value)| value)
}

/// The authors and recipients of restricted messages, by conversation and seq.
type Audiences = BTreeMap<String, BTreeMap<u64, Vec<String>>>;

/// The restricted messages that the app may have shown since its start. An app names the original of a reply by its seq
/// alone, which a restore can give to a public message while the user is writing.
#[derive(Default)]
pub(super) struct SeenAudiences {
    current: Audiences,
    before_restore: Audiences,
}

impl SeenAudiences {
    pub(super) fn note(&mut self, message: &Message) {
        if let Some(users) = message.audience() {
            self.current.entry(message.conversation.clone()).or_default().insert(message.seq, users);
        }
    }

    pub(super) fn on_restore(&mut self, conversation: &str) {
        for (seq, users) in self.current.remove(conversation).unwrap_or_default() {
            self.note_before_restore(conversation, seq, users);
        }
    }

    fn note_before_restore(&mut self, conversation: &str, seq: u64, users: Vec<String>) {
        let entry = self.before_restore.entry(conversation.to_owned()).or_default().entry(seq);
        // After several restores, a reply may answer any of the messages that had this seq.
        entry.and_modify(|earlier| earlier.retain(|user| users.contains(user))).or_insert(users);
    }
}

fn find<'a>(audiences: &'a Audiences, conversation: &str, seq: u64) -> Option<&'a Vec<String>> {
    audiences.get(conversation)?.get(&seq)
}

/// The recipients of a reply to a restricted message, for a draft that outlives the app.
#[derive(Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReplyReaders {
    pub users: Vec<String>,
    /// That of the original, unless a restore is known to have followed.
    pub epoch: Option<u64>,
}

impl Views {
    /// Narrows a reply to the audience of its original, if that is known. Fails if recipients are misplaced.
    pub(super) fn set_recipients(&self, slot: Slot, frame: &mut Value) -> Result<(), ServiceError> {
        if misplaced_lists(frame).any(|list| !list.as_array().is_some_and(Vec::is_empty)) {
            return Err(ServiceError::new("invalid_field", 1003, "recipients belong in `more`, as `only_to`"));
        }
        if !frame.has("only_to") && misplaced_lists(frame).next().is_some() {
            frame["only_to"] = json!([]);
        }
        let (conversation, seq) = (&self.parent(slot).id, frame.number("reply_to"));
        // No restricted message has a thread.
        let former = find(&self.audiences.before_restore, conversation, seq).filter(|_| frame["thread"] != seq);
        let loaded = self.find_message(conversation, seq).and_then(Message::audience);
        // The node refuses a chosen list that is wider. Shortening it here would drop a recipient silently.
        if frame.present("only_to").is_none_or(|chosen| *chosen == json!([]))
            && let Some(audience) = former.or(loaded.as_ref())
        {
            frame["only_to"] = json!(self.without_self(audience));
        }
        // If a restricted message has the seq now, the reply may be meant for it, so the node must check the recipients.
        if former.is_some() && find(&self.audiences.current, conversation, seq).is_none() {
            frame.as_object_mut().map(|frame| frame.remove("reply_to"));
        }
        Ok(())
    }

    fn without_self(&self, audience: &[String]) -> Vec<String> {
        let others: Vec<String> =
            audience.iter().filter(|user| **user != self.user && *user != DELETED_USER).cloned().collect();
        if others.is_empty() { vec![self.user.clone()] } else { others }
    }

    /// Notes the restricted messages of an event, or of an answer with events.
    pub(super) fn note_audiences(&mut self, frame: &Value) {
        for event in frame.list("events").iter().chain([frame]).filter(|event| event.has("only_to")) {
            Message::of(event, &self.user).inspect(|message| self.audiences.note(message));
        }
    }

    /// Returns the recipients of a reply, if a restricted message has had this seq.
    pub fn reply_readers(&self, conversation: &str, seq: u64) -> Option<ReplyReaders> {
        let former = find(&self.audiences.before_restore, conversation, seq);
        let users = self.without_self(former.or_else(|| find(&self.audiences.current, conversation, seq))?);
        Some(ReplyReaders { users, epoch: self.epoch.filter(|_| former.is_none()) })
    }

    /// Takes what [`Self::reply_readers`] returned before the app started.
    pub fn load_readers(&mut self, conversation: &str, seq: u64, readers: ReplyReaders) {
        // A restore is followed only in conversations that have a slot.
        self.slot(conversation);
        if readers.epoch.is_some() && readers.epoch == self.epoch {
            self.audiences.current.entry(conversation.to_owned()).or_default().insert(seq, readers.users);
        } else {
            self.audiences.note_before_restore(conversation, seq, readers.users);
        }
    }
}
