//! Decides who reads a new message. `client/js/test/recipients.json` has the cases.

use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use crate::json::Fields;
use crate::message::DELETED_USER;
use crate::output::ServiceError;

/// Returns the values of `only_to` under another spelling or inside the body, where older nodes ignore them.
fn misplaced_lists(frame: &Value) -> impl Iterator<Item = &Value> {
    let beside = frame.as_object().into_iter().flatten().filter(|(name, _)| *name != "only_to");
    beside
        .chain(frame["body"].as_object().into_iter().flatten())
        .filter(|(name, value)| name.replace('_', "").eq_ignore_ascii_case("onlyto") && !value.is_null())
        .map(|(_, value)| value)
}

impl Views {
    /// Narrows a reply to the audience of its original, if that is loaded. Fails if recipients are misplaced.
    pub(super) fn set_recipients(&self, slot: Slot, frame: &mut Value) -> Result<(), ServiceError> {
        if misplaced_lists(frame).any(|list| !list.as_array().is_some_and(Vec::is_empty)) {
            return Err(ServiceError::new("invalid_field", 1003, "recipients belong in `more`, as `only_to`"));
        }
        if !frame.has("only_to") && misplaced_lists(frame).next().is_some() {
            frame["only_to"] = json!([]);
        }
        // The node refuses a chosen list that is wider. Shortening it here would drop a recipient silently.
        if frame.present("only_to").is_none_or(|chosen| *chosen == json!([]))
            && let Some(readers) = self.reply_readers(&self.parent(slot).id, frame.number("reply_to"))
        {
            frame["only_to"] = readers;
        }
        Ok(())
    }

    /// Notes who reads the loaded restricted messages, before a restore gives their seqs to other messages.
    pub(super) fn note_former_readers(&mut self, slot: Slot) {
        let conversation = self.places[slot].id.clone();
        for seq in self.loaded_seqs(slot) {
            if let Some(users) = self.reply_readers(&conversation, seq) {
                self.former_readers.insert((conversation.clone(), seq), users);
            }
        }
    }

    /// Returns `only_to` for a reply to this message, if it is loaded and restricted.
    pub fn reply_readers(&self, conversation: &str, seq: u64) -> Option<Value> {
        // The reply may have been begun before a restore. If it was not, too few read it instead of too many.
        if let Some(users) = self.former_readers.get(&(conversation.to_owned(), seq)) {
            return Some(users.clone());
        }
        let original = Some(self.message(conversation, seq)).filter(|original| original.has("onlyTo"))?;
        let author = &original["from"];
        let readers: Vec<&Value> = std::iter::once(author)
            .chain(original.list("onlyTo").iter().filter(|user| *user != author))
            .filter(|user| **user != self.user && **user != DELETED_USER)
            .collect();
        Some(if readers.is_empty() { json!([self.user]) } else { json!(readers) })
    }
}
