//! The list of conversations, with its unread counts and the user's marks.

use std::cmp::Reverse;

use serde_json::{Value, json};

use super::Views;
use super::people::Profile;
use super::place::{Place, Row, Slot};
use super::waiting::Timer;
use crate::json::Fields;
use crate::message::{Message, change_message, removes_text};
use crate::output::ViewKey;

const PAGE_ROWS: usize = 50;
pub(super) const LARGEST_PAGE_ROWS: usize = 500;
/// The service's list keeps this many, and its total counts no others.
const KEPT_ROWS: usize = 2_000;

/// Signed, because the service's total may be older than the rows that are subtracted from it.
#[derive(Clone, Copy, Default)]
pub(super) struct Unread {
    pub(super) messages: i64,
    pub(super) mentions: i64,
    pub(super) conversations: i64,
}

#[derive(Default)]
pub(super) struct List {
    pub(super) is_loaded: bool,
    /// The rows are those of the offline copy.
    pub(super) is_restored: bool,
    pub(super) has_more: bool,
    cursor: Option<String>,
    /// What is unread in conversations that are not loaded.
    pub(super) elsewhere: Unread,
    /// The next refresh is for a row behind the first page.
    is_deep: bool,
}

impl Row {
    /// Takes the counts of an item of the service, which may not know yet how far the user has read.
    pub(super) fn take_counts(&mut self, item: &Value, head: u64) {
        self.head = head;
        self.read = self.read.max(item.number("read"));
        let left = head.saturating_sub(self.read);
        self.unread = left.min(item.number("unread"));
        self.mentions = left.min(item.number("mentions"));
    }

    fn take_group_change(&mut self, event: &Value, user: &str) {
        let change = &event["change"];
        match event.text("event") {
            "joined" => self.members += event.list("users").len() as u64,
            "left" | "kicked" => self.members = self.members.saturating_sub(1),
            "role_changed" if event["user"] == user => self.role = event.owned("role"),
            "role_changed" if event["role"] == "owner" && event["by"] == user => self.role = Some("admin".to_owned()),
            _ if !change.text("name").is_empty() => self.title = change.owned("name"),
            _ if change["attribute"]["key"] == "avatar" => self.avatar = change["attribute"].owned("value"),
            _ => {}
        }
    }
}

impl Place {
    fn count_message(&mut self, event: &Value, user: &str) {
        let row = &mut self.row;
        row.last = Message::of(event, user);
        // One's own message, or an imported one, is read if everything before it was.
        if event["from"] == user || event.flag("imported") {
            if row.read + 1 == event.number("seq") {
                row.read += 1;
            }
            return;
        }
        self.typing.retain(|name| event["from"] != *name);
        if event.has("body") {
            let mentions = &event["mentions"];
            let names = |list: &str, name: &str| mentions.list(list).iter().any(|one| one == name);
            let is_admin = row.role.as_ref().is_some_and(|role| role != "member");
            row.unread += 1;
            row.mentions +=
                u64::from(mentions.flag("all") || names("users", user) || (is_admin && names("roles", "admin")));
        }
    }
}

impl Views {
    /// Pinned conversations first, then the most recent ones.
    pub(super) fn order(&self) -> Vec<Slot> {
        let mut slots = self.slots_where(|place| place.is_listed);
        slots.sort_unstable_by_key(|slot| {
            let Place { row, id, .. } = &self.places[*slot];
            (!row.pinned, Reverse(row.active_ms), id)
        });
        slots
    }

    pub(super) fn listed_rows(&self) -> usize {
        self.places.iter().filter(|place| place.is_listed).count()
    }

    pub(super) fn list_changed(&mut self) {
        self.changed.extend([ViewKey::Conversations, ViewKey::Unread]);
        self.copy.is_behind = true;
    }

    pub(super) fn enlist(&mut self, slot: Slot) {
        let was_listed = std::mem::replace(&mut self.update(slot).is_listed, true);
        if !was_listed && self.listed_rows() > KEPT_ROWS {
            self.unlist(self.order()[KEPT_ROWS]);
        }
    }

    pub(super) fn unlist(&mut self, slot: Slot) {
        let has_unsent = self.has_unsent(slot);
        let place = self.update(slot);
        place.is_listed = false;
        if std::mem::take(&mut place.is_restored) {
            place.row = Row { title: place.row.title.take(), ..Row::default() };
            // The user is to see what became of a message that was written offline.
            place.is_listed = has_unsent;
        }
        self.drop_page(slot);
    }

    /// Takes what the service shows of a conversation.
    pub(super) fn take_row(&mut self, item: &Value) {
        let slot = self.slot(item.text("conversation"));
        if let Some(peer) = self.places[slot].peer.clone() {
            self.take_name(&peer, item.text("name"), item.text("avatar"));
        }
        let place = &mut self.places[slot];
        let row = &mut place.row;
        // Until `sync` has answered, so that the main list does not show it for a moment.
        if row.arrangement.is_null() && item.has("shelf") {
            row.arrangement = json!({"shelf": item["shelf"]});
        }
        row.members = item.number("members");
        if place.peer.is_none() {
            row.title = Some(item.text("name").to_owned());
            row.avatar = item.owned("avatar");
            row.role = item.owned("role");
        }
        if item.number("head") >= row.head {
            if std::mem::take(&mut place.is_restored) {
                row.read = place.sure_read;
            }
            row.take_counts(item, item.number("head"));
            row.last = Message::of(&item["last_message"], &self.user);
            row.answered = if item.has("shelf") { 0 } else { item.number("head") };
            row.active_ms = item.number("active_ms");
        } else {
            // An event has overtaken the item.
            self.refresh_list();
        }
        self.enlist(slot);
        self.save_at_once();
    }

    /// The list is right up to the last item that `resumed` has.
    pub(super) fn resume_list(&mut self, conversations: &[Value]) {
        let items = conversations.iter().filter(|one| one.has("item")).count();
        if self.listed_rows() > items || (items == 0 && !conversations.is_empty()) {
            return self.load_rows(self.listed_rows(), None, |_, _| {});
        }
        self.list.has_more = items < conversations.len();
        self.list_loaded();
        self.count_elsewhere();
    }

    fn list_loaded(&mut self) {
        self.list.is_loaded = true;
        self.list.is_restored = false;
        self.list_changed();
    }

    /// Loads the newest rows, or those behind a cursor. `done` learns whether they came.
    pub(super) fn load_rows(
        &mut self,
        count: usize,
        cursor: Option<String>,
        done: impl FnOnce(&mut Self, bool) + Send + 'static,
    ) {
        let limit = count.clamp(PAGE_ROWS, LARGEST_PAGE_ROWS);
        let is_end = cursor.is_some() || limit >= self.listed_rows();
        self.ask(json!({"type": "recent_conversations", "cursor": cursor, "limit": limit}), move |views, answer| {
            views.list_loaded();
            if let Ok(answer) = answer {
                views.take_rows(answer, is_end);
            }
            done(views, answer.is_ok());
        });
    }

    fn take_rows(&mut self, answer: &Value, is_end: bool) {
        for item in answer.list("items") {
            self.take_row(item);
        }
        if is_end {
            self.list.cursor = answer.owned("cursor");
            self.list.has_more = self.list.cursor.is_some();
            // Newer rows have pushed these out of the page, and their texts may have been recalled.
            for slot in self.slots_where(|place| place.is_restored) {
                self.update(slot).row.last = None;
            }
        }
        // What has changed may have been counted with the rows that are not loaded.
        if is_end || self.list.elsewhere.messages != 0 {
            self.count_elsewhere();
        }
    }

    pub(super) fn load_more_rows(&mut self, call: u64) {
        if !self.list.has_more {
            return self.finish(call);
        }
        let count = if self.list.cursor.is_some() { PAGE_ROWS } else { self.listed_rows() + PAGE_ROWS };
        self.load_rows(count, self.list.cursor.clone(), move |views, _| views.finish(call));
    }

    pub(super) fn load_all_rows(&mut self) {
        if self.list.has_more {
            self.load_rows(LARGEST_PAGE_ROWS, self.list.cursor.clone(), |views, came| {
                if came {
                    views.load_all_rows();
                }
            });
        }
    }

    /// One of the newest rows may be out of date.
    pub(super) fn refresh_list(&mut self) {
        self.throttled(Timer::RefreshList, |views| {
            let count = if std::mem::take(&mut views.list.is_deep) { views.listed_rows() } else { PAGE_ROWS };
            views.load_rows(count, None, |_, _| {});
        });
    }

    pub(super) fn refresh_row(&mut self, slot: Slot) {
        if self.places[slot].thread.is_some() {
            return self.refresh_thread(slot);
        }
        self.list.is_deep |= self.order().iter().skip(PAGE_ROWS).any(|one| *one == slot);
        self.refresh_list();
    }

    fn count_elsewhere(&mut self) {
        if !self.list.has_more {
            self.list.elsewhere = Unread::default();
            return;
        }
        self.ask(json!({"type": "unread_total"}), |views, answer| {
            let Some(total) = answer.ok().filter(|_| views.list.has_more) else { return };
            let here = views.add_unread(Unread::default());
            views.list.elsewhere = Unread {
                messages: total.number("unread") as i64 - here.messages,
                mentions: total.number("mentions") as i64 - here.mentions,
                conversations: total.number("conversations") as i64 - here.conversations,
            };
            views.changed.insert(ViewKey::Unread);
        });
    }

    /// Adds the counts of the loaded rows.
    pub(super) fn add_unread(&self, mut total: Unread) -> Unread {
        for Place { row, .. } in self.places.iter().filter(|place| place.is_listed) {
            total.messages += row.unread as i64;
            total.mentions += row.mentions as i64;
            total.conversations += i64::from(row.unread > 0);
        }
        total
    }

    pub(super) fn list_event(&mut self, slot: Slot, event: &Value) {
        let seq = event.number("seq");
        let kind = event.text("event");
        if seq <= self.places[slot].row.head {
            return;
        }
        let is_aside = self.is_aside(slot, event);
        if is_aside && !self.places[slot].is_listed {
            if removes_text(event) {
                self.refresh_list();
            }
            return;
        }
        let row = &mut self.places[slot].row;
        let is_about_last = change_message(&mut row.last, event, &self.user);
        let is_about_unread = event.number("target") > row.read;
        let needs_service = match kind {
            "recalled" | "expired" => is_about_unread || is_about_last,
            // An edit does not say whom its message mentions now.
            "edited" => is_about_unread && event["by"] != self.user,
            // A ban does not say whether the user was a member, nor a role who has it.
            "banned" => true,
            _ => !event["mentions"].list("roles").is_empty(),
        };
        if needs_service || seq != row.head + 1 {
            self.refresh_list();
        }
        self.update(slot).row.head = seq;
        if is_aside {
            if kind == "message" {
                self.places[slot].row.answered = seq;
            }
            return;
        }
        let place = &mut self.places[slot];
        match kind {
            "message" => place.count_message(event, &self.user),
            _ => place.row.take_group_change(event, &self.user),
        }
        // The events of an import may be older than those before them.
        let may_be_old =
            event.flag("imported") || matches!(kind, "edited" | "reacted" | "pinned" | "joined" | "poll_closed");
        place.row.active_ms = event.number("time_ms").max(if may_be_old { place.row.active_ms } else { 0 });
        self.enlist(slot);
    }

    /// Loads what the service keeps the same on all devices of the user.
    pub(super) fn sync_items(&mut self, after: u64) {
        self.open_syncs += 1;
        let pushed_before = self.pushed_items.len();
        self.ask(json!({"type": "sync", "after": after, "limit": 200, "list": true}), move |views, answer| {
            let pushed = views.pushed_items[pushed_before..].to_vec();
            views.open_syncs -= 1;
            if views.open_syncs == 0 {
                views.pushed_items.clear();
            }
            let Ok(answer) = answer else { return };
            // The service forgets old removals.
            if after == 0 {
                for user in views.people.blocked.clone() {
                    views.set_blocked(&user, false);
                }
            }
            views.take_items(&[answer.list("items"), &pushed].concat());
            if answer.flag("more") {
                views.sync_items(answer.number("version"));
            }
        });
    }

    pub(super) fn take_items(&mut self, items: &[Value]) {
        let mut lacks_pinned = false;
        for item in items {
            match item.text("item") {
                "blocked" => self.set_blocked(item.text("user"), item.number("since_ms") > 0),
                "profile" => self.take_profile(&self.user.clone(), Profile::of(&item["profile"])),
                "arrangement" => {
                    let slot = self.slot(item.text("conversation"));
                    let row = &mut self.update(slot).row;
                    row.arrangement = item.present("arrangement").cloned().unwrap_or(json!({}));
                    // Only the service knows whether those later events are answers.
                    if row.shelf(row.answered) != row.shelf(0) {
                        self.refresh_row(slot);
                    }
                }
                "marks" => {
                    let slot = self.slot(item.text("conversation"));
                    let place = self.update(slot);
                    place.row.pinned = item["marks"].flag("pinned");
                    place.row.marked_unread = item["marks"].flag("unread");
                    place.row.muted_until_ms = item["marks"].number("muted_until_ms");
                    lacks_pinned |= place.row.pinned && !place.is_listed;
                }
                _ => {}
            }
        }
        // They belong on top, however long nothing has happened in them.
        if lacks_pinned {
            self.load_all_rows();
        }
    }
}
