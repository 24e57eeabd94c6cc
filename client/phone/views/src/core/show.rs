//! The views as JSON.

use serde_json::{Value, json};

use super::Views;
use super::acts::Act;
use super::outbox::Pending;
use super::place::{Place, Row, Slot};
use crate::json::{compact, merged};
use crate::message::Line;
use crate::output::ViewKey;

impl Row {
    /// The service does not rewrite an arrangement when a message brings the conversation back.
    pub(super) fn shelf(&self, answered: u64) -> &str {
        let last = self.last.as_ref().map_or(0, |last| last.seq).max(answered);
        let is_back = self.arrangement["returns_after"].as_u64().is_some_and(|seq| last > seq);
        self.arrangement["shelf"].as_str().filter(|_| !is_back).unwrap_or("main")
    }
}

/// `json!` would copy the items.
fn with_items(items: Vec<Value>, mut list: Value) -> Value {
    list["items"] = Value::Array(items);
    compact(list)
}

impl Views {
    /// A profile or a presence is null while it is unknown. [`Self::changed`] names a place once it was viewed.
    pub fn view(&mut self, key: &ViewKey) -> Value {
        match key {
            ViewKey::Conversations => {
                let stored = self.list.is_restored.then_some(true);
                let list = json!({"hasMore": self.list.has_more, "loading": !self.list.is_loaded, "stored": stored, "full": self.list.is_full.then_some(true)});
                let mut rows = self.show_rows(&self.preview_order());
                rows.sort_by_key(|row| row["pinned"] != true);
                with_items(rows, list)
            }
            ViewKey::Conversation(id) => {
                let slot = self.slot(id);
                self.show_row(slot)
            }
            ViewKey::Messages(id) => {
                let slot = self.slot(id);
                self.show_messages(&self.places[slot])
            }
            ViewKey::Threads => self.show_threads(),
            ViewKey::Unread => {
                let total = self.unread();
                json!({
                    "messages": total.messages,
                    "mentions": total.mentions,
                    "conversations": total.conversations,
                })
            }
            ViewKey::PendingChanges => self.acts.iter().filter_map(Act::view).collect(),
            ViewKey::Profile(user) => self.preview_profile(user),
            ViewKey::Presence(user) => json!(self.people.presence.get(user)),
            ViewKey::Blocked => json!(self.people.blocked),
        }
    }

    fn pending_in<'a>(&'a self, place: &'a Place) -> impl DoubleEndedIterator<Item = &'a Pending> {
        let here = self.outbox.pending.iter().filter(|pending| pending.slot == place.parent);
        here.filter(|pending| self.belongs(&pending.unsent.frame, place.thread))
    }

    fn show_rows(&self, slots: &[Slot]) -> Vec<Value> {
        slots.iter().map(|slot| self.show_row(*slot)).collect()
    }

    fn show_row(&self, slot: Slot) -> Value {
        let place = &self.places[slot];
        let parent = self.parent(slot);
        let row = &place.row;
        let show = |message| self.preview_message(message);
        let unsent = self.pending_in(place).next_back().filter(|_| place.thread.is_none());
        let last = unsent.map(|pending| pending.view(&self.user)).or_else(|| row.last.as_ref().map(show));
        let view = json!({
            "id": place.id,
            "kind": if parent.peer.is_some() { "private" } else { "group" },
            "peer": parent.peer,
            "title": parent.row.title.as_ref().or(parent.peer.as_ref()).unwrap_or(&parent.id),
            "avatar": parent.row.avatar,
            "role": parent.row.role.as_deref().unwrap_or("member"),
            "members": parent.row.members,
            "mutedUntil": parent.row.muted_until_ms,
            "lastMessage": last,
            "activeAt": row.active_ms,
            "unread": row.unread.max(u64::from(row.marked_unread)),
            "mentions": row.mentions,
            "read": row.read,
            "peerRead": row.peer_read,
            "head": row.head,
            "attributes": Some(&row.attributes).filter(|attributes| !attributes.is_empty()),
            "others": Some(&row.others).filter(|others| !others.is_empty()),
            "readOnly": row.read_only,
            "pinned": row.pinned,
            "shelf": row.shelf(row.answered),
            "typing": place.typing,
        });
        let Some(thread) = place.thread else { return self.preview_row(place, compact(view)) };
        let of_thread = json!({
            "conversation": parent.id,
            "thread": thread,
            "first": place.first.as_ref().map(show),
            "count": place.count,
            "following": place.following,
            "error": place.error,
        });
        self.preview_row(place, merged(view, of_thread))
    }

    fn show_messages(&self, place: &Place) -> Value {
        let pending = self.pending_in(place);
        if let Some(page) = self.stand_in(place) {
            // A message may have arrived just before the app ended.
            let is_stored = |id: &str| page.lines.iter().filter_map(Line::message).any(|message| message.id == id);
            let unsent = pending.filter(|one| !is_stored(&one.unsent.id)).map(|one| one.view(&self.user));
            let list =
                json!({"hasEarlier": page.has_earlier, "hasLater": false, "loading": self.online, "stored": true});
            return with_items(page.lines.iter().map(|line| self.preview_line(line)).chain(unsent).collect(), list);
        }
        let window = place.timeline.as_ref().map(|timeline| &timeline.window);
        let has_later = window.is_some_and(|window| window.last.is_some());
        let unsent = pending.filter(|_| !has_later).map(|one| one.view(&self.user));
        let list = json!({
            "hasEarlier": window.is_some_and(|window| window.has_earlier),
            "hasLater": has_later,
            "loading": window.is_none_or(|window| window.is_fresh || window.loading.is_some()),
        });
        with_items(place.lines().iter().map(|line| self.preview_line(line)).chain(unsent).collect(), list)
    }

    fn show_threads(&self) -> Value {
        let slots = self.followed_threads();
        let unread = slots.iter().filter(|slot| self.places[**slot].row.unread > 0).count() as u64;
        let list = json!({
            "hasMore": self.threads.cursor.is_some(),
            "loading": self.threads.is_loading && slots.is_empty(),
            "unread": unread + self.threads.unread_elsewhere,
        });
        with_items(self.show_rows(&slots), list)
    }
}
