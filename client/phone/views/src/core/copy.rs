//! The offline copy: the top of the list, and the pages of `pages.rs`. It only stands in until the service answers. No
//! position and no timeline is made of it, so a copy that is old or wrong can neither lose nor double a message.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Views;
use super::items::SyncedItems;
use super::list::List;
use super::pages::{PageRequest, RENEW_MS, StoredPage};
use super::people::Profile;
use super::place::{Place, Row, Slot};
use super::records::decode;
use super::waiting::Timer;
use crate::message::{Line, Message};

const STORED_ROWS: usize = 100;
const STORED_PROFILES: usize = 1_000;
/// Offline, nothing tells of retention or of a logout from elsewhere.
const LIFE_MS: u64 = 14 * 86_400_000;
/// What removes no text is saved at most once in this time.
const SAVE_MS: u64 = 1_000;
/// The record of the list. Those of pages have the ids of their conversations.
const LIST: &str = "list";
/// How the names of the other records begin. What changes alone is written alone.
const ROW: &str = "row/";
const PROFILE: &str = "profile/";
const PAGE_READ: &str = "read/";

#[derive(Serialize, Deserialize)]
struct StoredList {
    confirmed_ms: u64,
    epoch: Option<u64>,
    clock_offset_ms: i64,
    threads_are_wanted: bool,
    threads_are_apart: bool,
    has_more: bool,
    blocked: Vec<String>,
    // Older libraries wrote these here.
    #[serde(default, skip_serializing)]
    rows: Vec<(String, Row)>,
    #[serde(default, skip_serializing)]
    profiles: Vec<(String, Profile)>,
}

/// Takes the readable records whose names begin with `prefix`, each with the rest of its name.
fn take_all<T: DeserializeOwned>(records: &mut BTreeMap<&str, &[u8]>, prefix: &str) -> Vec<(String, T)> {
    let mut taken = Vec::new();
    records.retain(|name, bytes| {
        let one = name.strip_prefix(prefix).and_then(|rest| Some((rest.to_owned(), decode(bytes)?)));
        one.map(|one| taken.push(one)).is_none()
    });
    taken
}

#[derive(Default)]
pub(super) struct OfflineCopy {
    is_off: bool,
    /// When it was last known to be right. Without this there is no copy.
    confirmed_ms: Option<u64>,
    pub(super) up_at_ms: u64,
    /// Something may have changed since it was saved.
    pub(super) is_behind: bool,
    pub(super) is_urgent: bool,
    pub(super) changed_pages: BTreeSet<Slot>,
    pub(super) request: Option<PageRequest>,
}

impl OfflineCopy {
    pub(super) fn exists(&self) -> bool {
        self.confirmed_ms.is_some()
    }
}

impl Views {
    /// For a client without a store: it loads no messages in advance.
    #[must_use]
    pub fn without_copy(mut self) -> Self {
        self.copy.is_off = true;
        self
    }

    /// Forgets all that the service has told, here and in the store. Unsent messages and changes stay.
    pub fn clear_copy(&mut self, now_ms: u64) {
        self.set_time(now_ms);
        for slot in 0..self.places.len() {
            let has_unsent = self.has_unsent(slot);
            let place = self.update(slot);
            place.row = Row::default();
            place.following = false;
            place.is_restored = false;
            place.is_listed &= has_unsent;
        }
        for slot in self.conversations() {
            self.forget_events(slot);
        }
        self.forget_people();
        self.list = List::default();
        self.items = SyncedItems::default();
        self.list_changed();
        self.copy.confirmed_ms = None;
        self.records.delete_copies(|_| true);
    }

    pub(super) fn restore_copy(&mut self, mut records: BTreeMap<&str, &[u8]>) {
        let list: Option<StoredList> = records.get(LIST).and_then(|bytes| decode(bytes));
        if let Some(list) = list.filter(|list| list.threads_are_wanted == self.threads.are_wanted) {
            records.remove(LIST);
            self.copy.confirmed_ms = Some(list.confirmed_ms);
            self.epoch = list.epoch;
            self.clock_offset_ms = list.clock_offset_ms;
            self.threads.are_apart = list.threads_are_apart;
            self.people.blocked = list.blocked;
            self.list.is_loaded = true;
            self.list.is_restored = true;
            self.list.has_more = list.has_more;
            for (user, profile) in list.profiles.into_iter().chain(take_all(&mut records, PROFILE)) {
                self.take_profile(&user, profile);
            }
            for (id, row) in list.rows.into_iter().chain(take_all(&mut records, ROW)) {
                let slot = self.slot(&id);
                let page: Option<StoredPage> = records.get(id.as_str()).and_then(|bytes| decode(bytes));
                let messages = page.iter().flat_map(|page| &page.lines).filter_map(Line::message);
                messages.chain(&row.last).for_each(|message| self.note_message(message));
                let place = &mut self.places[slot];
                place.row = row;
                place.is_listed = true;
                place.is_restored = true;
                place.page = page;
                if let Some(page) = &mut place.page {
                    records.remove(id.as_str());
                    let read_ms = records.remove(format!("{PAGE_READ}{id}").as_str()).and_then(decode);
                    page.read_ms = read_ms.unwrap_or(page.read_ms);
                }
                self.plan_writing(slot);
            }
        }
        self.records.delete_copies(|name| records.contains_key(name));
        self.copy.is_behind = false;
    }

    pub(super) fn continue_copy(&mut self) {
        if !self.copy.is_off {
            self.copy.confirmed_ms = Some(self.now_ms);
            self.copy.up_at_ms = self.now_ms;
            self.save_at_once();
            self.renew_list_later();
            self.review_pages();
        }
    }

    /// Retention may have deleted the last messages of rows.
    fn renew_list_later(&mut self) {
        self.after(Timer::RenewList, RENEW_MS, |views| {
            if views.online {
                views.load_rows(STORED_ROWS, None, Self::confirm_copy);
                views.renew_list_later();
            }
        });
    }

    pub(super) fn confirm_copy(&mut self) {
        // An app that was suspended learns only much later that its connection has ended.
        if let Some(confirmed_ms) = &mut self.copy.confirmed_ms {
            *confirmed_ms = self.now_ms.min(*confirmed_ms + 2 * RENEW_MS);
        }
    }

    pub(super) fn copy_ends_ms(&self) -> Option<u64> {
        self.copy.confirmed_ms.filter(|_| !self.online).map(|confirmed_ms| confirmed_ms + LIFE_MS)
    }

    pub(super) fn save_at_once(&mut self) {
        self.copy.is_urgent = true;
    }

    pub(super) fn stored_slots(&self) -> Vec<Slot> {
        self.order().into_iter().filter(|slot| self.places[*slot].row.head > 0).take(STORED_ROWS).collect()
    }

    /// The users whom the stored rows and pages name.
    pub(super) fn stored_people(&self, slots: &[Slot]) -> BTreeSet<String> {
        let mut users = BTreeSet::from([self.user.clone()]);
        for place in slots.iter().map(|slot| &self.places[*slot]) {
            users.extend(place.peer.clone());
            users.extend(place.row.last.iter().flat_map(Message::people));
            users.extend(place.page.iter().flat_map(|page| &page.lines).flat_map(Line::people));
        }
        users
    }

    pub(super) fn save_copy(&mut self) {
        let is_due = self.records.has_writes() || !self.is_planned(&Timer::Save);
        if !(self.copy.is_urgent || (self.copy.is_behind && is_due)) {
            return;
        }
        self.expire();
        if let Some(confirmed_ms) = self.copy.confirmed_ms.filter(|_| self.list.is_loaded) {
            let slots = self.stored_slots();
            self.drop_surplus_pages(&slots);
            self.save_list(&slots, confirmed_ms);
            self.review_pages_soon();
        }
        for slot in std::mem::take(&mut self.copy.changed_pages) {
            let Place { id, page, .. } = &mut self.places[slot];
            let read = format!("{PAGE_READ}{id}");
            if let Some(page) = page {
                self.records.put_copy(id, page.fit());
                self.records.put_copy(&read, &page.read_ms);
            } else {
                self.records.delete_copies(|name| name == id || name == read);
            }
        }
        self.copy.is_behind = false;
        self.copy.is_urgent = false;
        self.after(Timer::Save, SAVE_MS, |_| {});
    }

    fn save_list(&mut self, slots: &[Slot], confirmed_ms: u64) {
        let users = self.stored_people(slots);
        // A row or a page may have been read before an erasure, and have arrived after its notice.
        for user in &users {
            self.forget_if_erased(user);
        }
        let rows = slots.iter().map(|slot| {
            let mut row = self.places[*slot].row.clone();
            row.last.iter_mut().for_each(Message::make_storable);
            (format!("{ROW}{}", self.places[*slot].id), row)
        });
        let profiles = users.into_iter().filter_map(|user| {
            let mut profile = self.people.profiles.get(&user)?.clone();
            if user != self.user {
                profile.fields.clear();
            }
            Some((format!("{PROFILE}{user}"), profile))
        });
        let mut names = BTreeSet::new();
        for (name, row) in rows {
            self.records.put_copy(&name, &row);
            names.insert(name);
        }
        for (name, profile) in profiles.take(STORED_PROFILES) {
            self.records.put_copy(&name, &profile);
            names.insert(name);
        }
        self.records
            .delete_copies(|name| (name.starts_with(ROW) || name.starts_with(PROFILE)) && !names.contains(name));
        let list = StoredList {
            confirmed_ms,
            epoch: self.epoch,
            clock_offset_ms: self.clock_offset_ms,
            threads_are_wanted: self.threads.are_wanted,
            threads_are_apart: self.threads.are_apart,
            has_more: self.list.has_more || self.listed_rows() > STORED_ROWS,
            blocked: self.people.blocked.clone(),
            rows: Vec::new(),
            profiles: Vec::new(),
        };
        self.records.put_copy(LIST, &list);
    }
}
