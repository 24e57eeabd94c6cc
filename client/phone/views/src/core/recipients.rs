//! Decides who reads a new message. `client/js/test/recipients.json` has the cases.

use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use crate::json::Fields;
use crate::output::ServiceError;

/// Returns the values of `only_to` under another spelling or inside the body.
fn misplaced_lists(frame: &Value) -> impl Iterator<Item = &Value> {
    let beside = frame.as_object().into_iter().flatten().filter(|(name, _)| *name != "only_to");
    beside
        .chain(frame["body"].as_object().into_iter().flatten())
        .filter(|(name, value)| name.replace('_', "").eq_ignore_ascii_case("onlyto") && !value.is_null())
        .map(|(_, value)| value)
}

impl Views {
    /// Narrows a reply to the audience of its original, if that is known. Fails if recipients are misplaced, or were lost.
    pub(super) fn set_recipients(&self, slot: Slot, frame: &mut Value) -> Result<(), ServiceError> {
        if misplaced_lists(frame).any(|list| !list.as_array().is_some_and(Vec::is_empty)) {
            return Err(ServiceError::new("invalid_field", 1003, "recipients belong in `more`, as `only_to`"));
        }
        if !frame.has("only_to") && misplaced_lists(frame).next().is_some() {
            frame["only_to"] = json!([]);
        }
        let (conversation, seq) = (&self.parent(slot).id, frame.number("reply_to"));
        // No thread has a restricted message.
        let former = self.former_readers(conversation, seq).filter(|_| !frame.has("thread"));
        let current = self.current_readers(conversation, seq);
        let readers = match &former {
            Some(former) => Some(former.users.clone()),
            // Without an epoch, the outbox cannot tell that a restore has come between.
            None if self.epoch.is_none() => current.map(|current| current.users.clone()),
            None => self.find_message(conversation, seq).and_then(|original| original.reply_readers(&self.user)),
        };
        // The node refuses a chosen list that is wider. Shortening it here would drop a recipient silently.
        if let Some(readers) = readers.filter(|_| frame.present("only_to").is_none_or(|chosen| *chosen == json!([]))) {
            if readers.is_empty() {
                return Err(ServiceError::unknown_readers());
            }
            frame["only_to"] = json!(readers);
        }
        // If a restricted message has the seq now, the reply may be meant for it, so the node must check the recipients.
        if former.is_some() && current.is_none() {
            frame.as_object_mut().and_then(|frame| frame.remove("reply_to"));
        }
        Ok(())
    }
}
