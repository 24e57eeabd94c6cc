//! The list of conversations, with its unread counts.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::Views;
use super::place::{Place, Row, Slot};
use super::waiting::{Action, Timer};
use crate::json::{Fields, compact};
use crate::message::{Message, change_message, removes_text};
use crate::output::ViewKey;

const PAGE_ROWS: usize = 50;
const LARGEST_PAGE_ROWS: usize = 500;
/// The service cuts a list that grows beyond this, and does not say which rows have left.
const KEPT_ROWS: usize = 2_200;
/// A row names the other members of a group of at most this size.
const SMALL_GROUP: u64 = 5;

#[derive(Clone, Copy, Default)]
pub(super) struct Unread {
    pub(super) messages: u64,
    pub(super) mentions: u64,
    pub(super) conversations: u64,
    /// The counts of one conversation include the events up to this one.
    pub(super) head: u64,
}

#[derive(Default)]
pub(super) struct List {
    pub(super) is_loaded: bool,
    /// The rows are those of the offline copy.
    pub(super) is_restored: bool,
    pub(super) has_more: bool,
    cursor: Option<String>,
    /// Quiet conversations have left the service's list.
    pub(super) is_full: bool,
    /// What is unread in the conversations that are not loaded, by their ids.
    pub(super) elsewhere: BTreeMap<String, Unread>,
    /// The ids of the rows to ask for.
    doubtful: BTreeSet<String>,
    /// The rows that the service has not shown on this connection.
    stale: Vec<Slot>,
    /// This connection began with more rows than it renews.
    is_long: bool,
    /// The counts were asked for on this connection.
    is_counted: bool,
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
            _ if change.has("attribute") => self.take_attribute(&change["attribute"]),
            _ => {}
        }
    }

    fn take_attribute(&mut self, attribute: &Value) {
        let key = attribute.text("key");
        if key == "avatar" {
            self.avatar = attribute.owned("value");
        }
        match attribute.owned("value") {
            Some(value) => self.attributes.insert(key.to_owned(), value),
            None => self.attributes.remove(key),
        };
    }

    /// Whether the event may change who the others are, or whether the user can write.
    fn is_outdated_by(&self, event: &Value, user: &str) -> bool {
        let change = event["change"].as_object().and_then(|change| change.keys().next());
        match change.map_or(event.text("event"), String::as_str) {
            "joined" | "left" | "kicked" => self.members <= SMALL_GROUP + 1,
            // A new owner takes the role from the old one.
            "muted" | "unmuted" | "role_changed" => event["user"] == user || event["role"] == "owner",
            "dissolved" | "mute_all" | "mute_all_for_ms" | "rights" | "permissions" => true,
            _ => false,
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
            self.list.is_full = true;
            // As in the service, what is unread or pinned leaves last.
            let order = self.order();
            let is_quiet = |row: &Row| row.unread == 0 && !row.marked_unread && !row.pinned;
            let quiet = order.iter().rfind(|one| **one != slot && is_quiet(&self.places[**one].row));
            self.unlist(*quiet.unwrap_or(&order[KEPT_ROWS]));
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
        self.note_restricted(&item["last_message"]);
        let slot = self.slot(item.text("conversation"));
        if let Some(peer) = self.places[slot].peer.clone() {
            self.take_name(&peer, item.text("name"), item.text("avatar"));
        }
        self.list.stale.retain(|stale| *stale != slot);
        let service_ms = self.now_ms.saturating_add_signed(self.clock_offset_ms);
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
            row.attributes = serde_json::from_value(item["attributes"].clone()).unwrap_or_default();
            row.others = item.texts("others");
            // A device whose clock is ahead would otherwise ask again and again.
            let lasts = |why: &&Value| why["until_ms"].as_u64().is_none_or(|until_ms| until_ms > service_ms);
            let read_only = item.present("read_only").filter(lasts);
            row.read_only = read_only.map(|why| compact(json!({"reason": why["reason"], "until": why["until_ms"]})));
        }
        row.peer_read = row.peer_read.max(item.number("peer_read"));
        if item.number("head") >= row.head {
            if std::mem::take(&mut place.is_restored) {
                row.read = place.sure_read;
            }
            row.take_counts(item, item.number("head"));
            row.last = Message::of(&item["last_message"], &self.user);
            row.answered = if item.has("shelf") { 0 } else { item.number("head") };
            row.active_ms = item.number("active_ms");
            self.list.elsewhere.remove(&place.id);
        } else {
            // An event has overtaken the item.
            self.refresh_row(slot);
        }
        self.plan_writing(slot);
        self.enlist(slot);
        self.save_at_once();
    }

    /// No event tells that a mute has run out. Another reason may remain.
    pub(super) fn plan_writing(&mut self, slot: Slot) {
        self.cancel(&Timer::Writing(slot));
        let Some(until_ms) = self.places[slot].row.read_only.as_ref().and_then(|why| why["until"].as_u64()) else {
            return;
        };
        let pause_ms = until_ms.saturating_sub(self.now_ms.saturating_add_signed(self.clock_offset_ms));
        self.after(Timer::Writing(slot), pause_ms, move |views| {
            views.update(slot).row.read_only = None;
            views.ask_rows([views.places[slot].id.clone()].into());
        });
    }

    /// A connection begins. The rows that it brings follow.
    pub(super) fn doubt_list(&mut self) {
        self.list.is_counted = false;
        self.list.stale = self.order();
        self.list.is_long = self.list.stale.len() > LARGEST_PAGE_ROWS;
        self.list.stale.truncate(LARGEST_PAGE_ROWS);
    }

    fn stale_rows(&self) -> impl Iterator<Item = &Place> {
        self.list.stale.iter().map(|slot| &self.places[*slot]).filter(|place| place.is_listed)
    }

    fn renew_stale_rows(&mut self) {
        // A row without events may have an invalid id, for which the service would refuse the whole request.
        let rows = self.stale_rows().filter(|place| place.row.head > 0);
        self.ask_rows(rows.map(|place| place.id.clone()).collect());
    }

    /// The list is right up to the last item that `resumed` has.
    pub(super) fn resume_list(&mut self, conversations: &[Value]) {
        let items = conversations.iter().filter(|one| one.has("item")).count();
        // Rows that were never loaded may belong between the others, but not between pinned ones.
        if self.stale_rows().any(|place| !place.row.pinned) || (items == 0 && !conversations.is_empty()) {
            return self.load_rows(self.listed_rows(), None, Self::renew_stale_rows);
        }
        self.list.has_more = items < conversations.len();
        self.list.is_full &= self.list.has_more;
        self.list_loaded();
        self.count_elsewhere();
        self.renew_stale_rows();
    }

    fn list_loaded(&mut self) {
        self.list.is_loaded = true;
        self.list.is_restored = false;
        self.list_changed();
    }

    /// Loads the newest rows, or those behind a cursor.
    pub(super) fn load_rows(
        &mut self,
        count: usize,
        cursor: Option<String>,
        done: impl FnOnce(&mut Self) + Send + 'static,
    ) {
        let limit = count.clamp(PAGE_ROWS, LARGEST_PAGE_ROWS);
        let is_end = cursor.is_some() || limit >= self.listed_rows();
        self.ask(json!({"type": "recent_conversations", "cursor": cursor, "limit": limit}), move |views, answer| {
            views.list_loaded();
            if let Ok(answer) = answer {
                views.take_rows(answer, is_end);
            }
            done(views);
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
        self.list.is_full = answer.flag("full");
        self.count_elsewhere();
    }

    pub(super) fn load_more_rows(&mut self, call: u64) {
        if !self.list.has_more {
            return self.finish(call);
        }
        let count = if self.list.cursor.is_some() { PAGE_ROWS } else { self.listed_rows() + PAGE_ROWS };
        self.load_rows(count, self.list.cursor.clone(), move |views| views.finish(call));
    }

    pub(super) fn ask_rows(&mut self, ids: BTreeSet<String>) {
        let most = Some(self.limits.number("rows_at_once") as usize).filter(|most| *most > 0).unwrap_or(PAGE_ROWS);
        for only in Vec::from_iter(ids).chunks(most) {
            self.ask_some_rows(only.to_vec(), None, Box::new(|_| {}));
        }
    }

    /// Large rows may need several pages.
    pub(super) fn ask_some_rows(&mut self, mut only: Vec<String>, cursor: Option<String>, done: Action) {
        let frame = json!({"type": "recent_conversations", "only": only, "cursor": cursor, "limit": PAGE_ROWS});
        self.ask(frame, move |views, answer| {
            let Ok(answer) = answer else { return done(views) };
            for item in answer.list("items") {
                views.take_row(item);
                only.retain(|id| item["conversation"] != *id);
            }
            if !only.is_empty() && answer.has("cursor") {
                return views.ask_some_rows(only, answer.owned("cursor"), done);
            }
            views.list.elsewhere.retain(|id, _| !only.contains(id));
            views.count_elsewhere();
            done(views);
        });
    }

    /// This row or thread may be out of date.
    pub(super) fn refresh_row(&mut self, slot: Slot) {
        if self.places[slot].thread.is_some() {
            return self.refresh_thread(slot);
        }
        self.list.doubtful.insert(self.places[slot].id.clone());
        self.throttled(Timer::RefreshRows, |views| {
            let ids = std::mem::take(&mut views.list.doubtful);
            views.ask_rows(ids);
        });
    }

    fn count_elsewhere(&mut self) {
        self.changed.insert(ViewKey::Unread);
        if !self.list.has_more {
            self.list.elsewhere.clear();
        }
        if self.list.is_counted || !(self.list.has_more || self.list.is_long) {
            return;
        }
        self.list.is_counted = true;
        self.ask(json!({"type": "unread_counts"}), |views, answer| {
            let Ok(answer) = answer else {
                views.list.is_counted = false;
                return;
            };
            views.check_rows(answer.list("counts"));
            if views.list.has_more {
                views.take_elsewhere(answer);
            }
        });
    }

    /// A connection renews only the first rows. The counts show which of the others have changed meanwhile.
    fn check_rows(&mut self, counts: &[Value]) {
        let numbers = |count: &Value| (count.number("unread"), count.number("mentions"));
        let by_id = BTreeMap::from_iter(counts.iter().map(|count| (count.text("conversation"), numbers(count))));
        for slot in self.order() {
            let Place { row, id, .. } = &self.places[slot];
            let differs = by_id.get(id.as_str()).copied().unwrap_or_default() != (row.unread, row.mentions);
            // A stale row is asked for anyway.
            if differs && !self.list.stale.contains(&slot) {
                self.refresh_row(slot);
            }
        }
    }

    fn take_elsewhere(&mut self, answer: &Value) {
        self.list.is_full = answer.flag("full");
        self.list.elsewhere.clear();
        for count in answer.list("counts") {
            let slot = self.slot(count.text("conversation"));
            let place = &self.places[slot];
            let head = count.number("head");
            if !place.is_listed && place.row.read < head {
                let messages = count.number("unread");
                let mentions = count.number("mentions");
                let unread = Unread { messages, mentions, conversations: u64::from(messages > 0), head };
                self.list.elsewhere.insert(place.id.clone(), unread);
            }
        }
        self.changed.extend([ViewKey::Conversations, ViewKey::Unread]);
    }

    pub(super) fn unread(&self) -> Unread {
        let mut total = Unread::default();
        for count in self.list.elsewhere.values() {
            total.messages = total.messages.saturating_add(count.messages);
            total.mentions = total.mentions.saturating_add(count.mentions);
            total.conversations += count.conversations;
        }
        // A row that an event has brought does not know its counts yet.
        let knows_counts = |place: &&Place| place.is_listed && !self.list.elsewhere.contains_key(&place.id);
        for Place { row, .. } in self.places.iter().filter(knows_counts) {
            total.messages = total.messages.saturating_add(row.unread);
            total.mentions = total.mentions.saturating_add(row.mentions);
            total.conversations += u64::from(row.unread > 0);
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
        // The comings and goings of other people are no activity.
        let is_quiet = matches!(kind, "joined" | "left" | "kicked" | "banned")
            && !event.list("users").iter().any(|user| *user == self.user);
        if (is_aside || is_quiet) && !self.places[slot].is_listed {
            if removes_text(event) {
                self.refresh_row(slot);
            }
            return;
        }
        let is_outdated = self.places[slot].row.is_outdated_by(event, &self.user);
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
        if needs_service || is_outdated || seq != row.head + 1 {
            self.refresh_row(slot);
        } else if kind == "message" {
            self.renew_author(slot, event.text("from"));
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
        if !is_quiet {
            place.row.active_ms = event.number("time_ms").max(if may_be_old { place.row.active_ms } else { 0 });
        }
        self.enlist(slot);
    }
}
