//! Shows changes that wait as if the service had made them. They are laid over copies, so one that is refused or
//! discarded leaves no trace, and the offline copy has only what the service has told.

use serde_json::{Value, json};

use super::Views;
use super::acts::conversation_of;
use super::people::Profile;
use super::place::{Place, Slot};
use crate::json::{Fields, compact, merged};
use crate::message::{Line, Message};
use crate::output::ViewKey;

impl Views {
    /// Announces the views that a change shows in.
    pub(super) fn preview_changed(&mut self, frame: &Value) {
        self.changed.insert(ViewKey::PendingChanges);
        if frame["type"] == "set_profile" {
            self.changed.insert(ViewKey::Profile(self.user.clone()));
        } else if let Some(conversation) = conversation_of(frame) {
            let slot = self.slot(&conversation);
            self.outbox_changed(slot);
        }
    }

    pub(super) fn preview_message(&self, message: &Message) -> Value {
        let mut changed = None;
        let is_about = |frame: &&Value| frame["seq"] == message.seq && frame["conversation"] == message.conversation;
        for frame in self.waiting_acts().filter(is_about) {
            let event = match frame.text("type") {
                "edit" => "edited",
                "recall" => "recalled",
                "react" => "reacted",
                "pin" if frame.flag("on") => "pinned",
                "pin" => "unpinned",
                _ => continue,
            };
            let event = merged(frame.clone(), json!({"event": event, "by": self.user}));
            changed.get_or_insert_with(|| message.clone()).apply(&event, &self.user);
        }
        changed.as_ref().unwrap_or(message).view()
    }

    pub(super) fn preview_line(&self, line: &Line) -> Value {
        line.message().map_or_else(|| line.view(), |message| self.preview_message(message))
    }

    pub(super) fn preview_row(&self, place: &Place, mut row: Value) -> Value {
        let conversation = &self.places[place.parent].id;
        for frame in self.waiting_acts().filter(|frame| conversation_of(frame).as_ref() == Some(conversation)) {
            let changes = match frame.text("type") {
                "follow_thread" if frame["thread"].as_u64() == place.thread => json!({"following": frame["on"]}),
                "create_group" => json!({"title": frame["name"], "role": "owner"}),
                "mark" if place.thread.is_none() => {
                    let unread = frame["unread"].as_bool().map(|unread| place.row.unread.max(u64::from(unread)));
                    json!({"pinned": frame["pinned"], "mutedUntil": frame["muted_until_ms"], "unread": unread})
                }
                _ => continue,
            };
            row = merged(row, compact(changes));
        }
        row
    }

    /// The list with the groups that are being created, and without those that are being left.
    pub(super) fn preview_order(&self) -> Vec<Slot> {
        let mut slots = self.order();
        for frame in self.waiting_acts() {
            let Some(&slot) = conversation_of(frame).and_then(|id| self.slots.get(&id)) else { continue };
            match frame.text("type") {
                "create_group" if !slots.contains(&slot) => slots.insert(0, slot),
                "leave" => slots.retain(|one| *one != slot),
                _ => {}
            }
        }
        slots
    }

    pub(super) fn preview_profile(&self, user: &str) -> Value {
        let changes = self.waiting_acts().filter(|frame| frame["type"] == "set_profile" && user == self.user);
        changes.fold(json!(self.people.profiles.get(user)), |profile, frame| {
            merged(json!(Profile::of(&profile)), frame["changes"].clone())
        })
    }
}
