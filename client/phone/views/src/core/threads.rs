//! Threads: what belongs into them, their counts, and the list of those that the user follows.

use std::cmp::Reverse;

use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use super::waiting::{Answer, Timer};
use crate::json::{Fields, merged};
use crate::message::{Message, change_message, index_of, removes_text};
use crate::output::ViewKey;

const PAGE_THREADS: u64 = 30;

#[derive(Default)]
pub(super) struct Threads {
    pub(super) are_wanted: bool,
    /// Answers are kept out of their conversations in what is loaded.
    pub(super) are_apart: bool,
    /// The first page of this connection has not come yet.
    pub(super) is_loading: bool,
    pub(super) cursor: Option<String>,
    /// Threads with unread answers on pages that are not loaded.
    pub(super) unread_elsewhere: u64,
    /// The last answer in a thread that the user did not follow. It may be the one that makes them follow.
    untold: Option<Message>,
}

impl Threads {
    pub(super) fn new(are_wanted: bool) -> Self {
        Self { are_wanted, are_apart: are_wanted, is_loading: are_wanted, ..Self::default() }
    }
}

/// An answer to `thread` in the form of one to `history`. The first message stands before the first answer.
fn as_history(answer: &Value, is_backwards: bool) -> Value {
    let item = &answer["item"];
    let mut events = answer.list("events").to_vec();
    if is_backwards && item.has("first") && !answer.flag("more") {
        let answers = item.present("last").map(|last| {
            json!({"count": item["count"], "last_seq": last["seq"], "last_ms": last["time_ms"], "last_from": last["from"]})
        });
        events.insert(0, merged(item["first"].clone(), json!({"answers": answers, "begins_thread": true})));
    }
    json!({"events": events, "more": answer["more"], "head": answer["as_of_seq"], "as_of_seq": answer["as_of_seq"]})
}

impl Views {
    /// Returns whether a message stands in this thread, or without one in the conversation itself.
    pub(super) fn belongs(&self, message: &Value, thread: Option<u64>) -> bool {
        message["thread"].as_u64() == thread || (thread.is_none() && !self.threads.are_apart)
    }

    /// Returns whether an event leaves its conversation's row as it is.
    pub(super) fn is_aside(&self, slot: Slot, event: &Value) -> bool {
        let place = &self.places[slot];
        let is_in_main =
            |seq| place.row.last.as_ref().is_some_and(|last| last.seq == seq) || index_of(place.lines(), seq).is_some();
        let target = event["target"].as_u64().filter(|_| !matches!(event.text("event"), "pinned" | "unpinned"));
        self.threads.are_apart && (event.has("thread") || target.is_some_and(|seq| !is_in_main(seq)))
    }

    pub(super) fn threads_changed(&mut self) {
        self.changed.insert(ViewKey::Threads);
    }

    /// The one with the newest answer first.
    pub(super) fn followed_threads(&self) -> Vec<Slot> {
        let mut slots = self.slots_where(|place| place.following && place.count > 0);
        slots.sort_unstable_by_key(|slot| (Reverse(self.places[*slot].row.active_ms), *slot));
        slots
    }

    /// Nothing that an earlier connection has told is sure any more.
    pub(super) fn reset_threads(&mut self) {
        let are_apart = self.threads.are_wanted;
        let were_apart = std::mem::replace(&mut self.threads.are_apart, are_apart);
        self.threads.is_loading = are_apart;
        self.threads.cursor = None;
        self.threads.unread_elsewhere = 0;
        for thread in self.places.iter_mut().filter(|place| place.thread.is_some()) {
            thread.is_exact = false;
            thread.known = 0;
        }
        self.threads_changed();
        if were_apart != are_apart {
            for slot in self.conversations() {
                self.update(slot);
                self.drop_page(slot);
                self.reset_timeline(slot, self.next_seq(slot));
            }
        }
    }

    pub(super) fn reload_threads(&mut self) {
        for slot in self.slots_where(|place| place.thread.is_some() && place.is_watched()) {
            if self.window_mut(slot).is_some_and(|window| window.loading.is_none()) {
                self.refresh_thread(slot);
            }
        }
        if self.threads.are_apart {
            self.load_threads(PAGE_THREADS, None, None);
        }
    }

    pub(super) fn main_history(&self) -> &'static str {
        if self.threads.are_apart { "main_history" } else { "history" }
    }

    /// Asks for a page of a conversation or a thread.
    pub(super) fn ask_page(
        &mut self,
        slot: Slot,
        paging: Value,
        done: impl FnOnce(&mut Self, Answer) + Send + 'static,
    ) {
        let slot = self.origin(slot);
        if self.places[slot].thread.is_none() {
            return self.ask(self.request(self.main_history(), slot, paging), done);
        }
        let is_backwards = paging.has("before");
        self.ask(self.request("thread", slot, paging), move |views, answer| match answer {
            Ok(answer) => {
                views.take_thread(slot, &answer["item"], answer["as_of_seq"].as_u64());
                done(views, Ok(&as_history(answer, is_backwards)));
            }
            Err(refusal) => {
                if !refusal.retryable {
                    views.unfollow(slot);
                    views.update(slot).error = Some(refusal.error.clone());
                }
                done(views, answer);
            }
        });
    }

    pub(super) fn refresh_thread(&mut self, slot: Slot) {
        self.throttled(Timer::RefreshThread(slot), move |views| views.ask_page(slot, json!({"limit": 1}), |_, _| {}));
    }

    pub(super) fn thread_missed_events(&mut self, slot: Slot) {
        if std::mem::take(&mut self.places[slot].is_exact) && self.places[slot].following {
            self.refresh_thread(slot);
        }
    }

    /// A thread on a page that is not loaded may have nothing unread any more.
    pub(super) fn recount_threads(&mut self) {
        if self.threads.unread_elsewhere > 0 {
            self.throttled(Timer::CountThreads, |views| views.load_threads(1, None, None));
        }
    }

    pub(super) fn unfollow(&mut self, slot: Slot) {
        let thread = self.update(slot);
        thread.following = false;
        thread.row.unread = 0;
        thread.row.mentions = 0;
    }

    fn take_thread(&mut self, slot: Slot, item: &Value, as_of: Option<u64>) {
        let head = item["last"]["seq"].as_u64().unwrap_or(item.number("thread"));
        let was_exact = self.places[slot].is_exact;
        if as_of.unwrap_or(head) < self.places[slot].known {
            // An event has overtaken the item.
            self.refresh_thread(slot);
            if was_exact {
                return;
            }
        } else {
            self.places[slot].known = 0;
        }
        let first = Message::of(&item["first"], &self.user);
        let last = Message::of(&item["last"], &self.user);
        let authors = first.iter().chain(&last).map(|message| message.from.clone()).collect();
        let thread = self.update(slot);
        thread.is_exact = true;
        thread.error = None;
        thread.first = first;
        thread.count = item.number("count");
        thread.following = item.flag("following");
        thread.row.last = last;
        thread.row.active_ms = item["last"].number("time_ms");
        thread.row.take_counts(item, head);
        self.want_profiles(authors, false);
        // It may have been counted with the pages that are not loaded.
        if as_of.is_some() && item.flag("following") && !was_exact && self.threads.unread_elsewhere > 0 {
            self.load_threads(1, None, None);
        }
        self.tell_answer(slot);
    }

    /// The service has accepted this `follow_thread`.
    pub(super) fn thread_followed(&mut self, frame: &Value) {
        let parent = self.slot(frame.text("conversation"));
        let slot = self.thread_slot(parent, frame.number("thread"));
        self.thread_moved(slot, frame.flag("on"), 0);
    }

    pub(super) fn thread_moved(&mut self, slot: Slot, following: bool, read: u64) {
        let is_exact = self.places[slot].is_exact;
        if !following {
            if !is_exact {
                self.recount_threads();
            }
            return self.unfollow(slot);
        }
        let was_following = std::mem::replace(&mut self.update(slot).following, true);
        self.read_up_to(slot, read);
        if !was_following || !is_exact {
            self.refresh_thread(slot);
        }
    }

    pub(super) fn thread_event(&mut self, parent: Slot, event: &Value) {
        if self.threads.untold.as_ref().is_some_and(|untold| event["conversation"] == untold.conversation) {
            change_message(&mut self.threads.untold, event, &self.user);
        }
        if let Some(thread) = event["thread"].as_u64() {
            self.take_answer(parent, thread, event);
        }
        if removes_text(event) {
            self.recount_threads();
        }
        let Some(target) = event["target"].as_u64() else { return };
        for slot in self.places[parent].threads.clone() {
            let row = &self.places[slot].row;
            // It may have been one of the unread answers.
            if removes_text(event) && row.unread > 0 && target > row.read && target <= row.head {
                self.refresh_thread(slot);
            }
            let thread = &mut self.places[slot];
            if change_message(&mut thread.first, event, &self.user)
                || change_message(&mut thread.row.last, event, &self.user)
            {
                self.update(slot).known = event.number("seq");
            }
        }
    }

    fn take_answer(&mut self, parent: Slot, first: u64, event: &Value) {
        let seq = event.number("seq");
        let message = Message::of(event, &self.user);
        let is_news = self.is_news(event);
        if self.threads.are_apart && is_news {
            self.threads.untold = message.clone();
        }
        // If the whole list is here, the user does not follow the others.
        let may_be_followed = self.threads.are_apart && (self.threads.is_loading || self.threads.cursor.is_some());
        if !may_be_followed && self.places[parent].threads.iter().all(|slot| self.places[*slot].thread != Some(first)) {
            return;
        }
        let slot = self.thread_slot(parent, first);
        let thread = &mut self.places[slot];
        thread.known = seq;
        if !thread.is_exact || (thread.following && event.has("mentions")) {
            self.refresh_thread(slot);
        }
        if is_news {
            self.tell_answer(slot);
        }
        let thread = self.update(slot);
        if thread.is_exact && seq > thread.row.head {
            thread.count += 1;
            thread.row.unread += u64::from(is_news && thread.following && seq > thread.row.read);
            thread.row.last = message;
            thread.row.head = seq;
            thread.row.active_ms = event.number("time_ms");
            self.want_profiles(Vec::from_iter(event.owned("from")), false);
        }
    }

    /// Only those who follow a thread hear of its answers.
    fn tell_answer(&mut self, slot: Slot) {
        let thread = &self.places[slot];
        let conversation = &self.places[thread.parent].id;
        let is_here = |answer: &Message| answer.thread == thread.thread && answer.conversation == *conversation;
        let answer = self.threads.untold.take_if(|answer| thread.following && is_here(answer));
        if let Some(answer) = answer.filter(|answer| answer.body.is_some() && answer.seq > thread.row.read) {
            self.emit("message", answer.view());
        }
    }

    pub(super) fn load_more_threads(&mut self, call: u64) {
        match self.threads.cursor.clone() {
            None => self.finish(call),
            cursor => self.load_threads(PAGE_THREADS, cursor, Some(call)),
        }
    }

    /// A limit of 1 only counts.
    fn load_threads(&mut self, limit: u64, cursor: Option<String>, call: Option<u64>) {
        self.ask(json!({"type": "threads", "limit": limit, "cursor": cursor}), move |views, answer| {
            if let Ok(answer) = answer {
                views.take_threads(answer, limit > 1 && cursor == views.threads.cursor);
            }
            views.threads.is_loading = false;
            views.threads_changed();
            if let Some(call) = call {
                views.finish(call);
            }
        });
    }

    fn take_threads(&mut self, answer: &Value, is_next_page: bool) {
        for item in answer.list("items") {
            let parent = self.slot(item.text("conversation"));
            let slot = self.thread_slot(parent, item.number("thread"));
            self.take_thread(slot, item, None);
        }
        if is_next_page {
            self.threads.cursor = answer.owned("cursor");
            // What an earlier connection knew comes again with its page.
            for slot in self.slots_where(|place| place.thread.is_some() && !place.is_exact && !place.is_watched()) {
                self.unfollow(slot);
            }
            // Answers move no conversation up, so the list may not reach their names.
            let parents = self.followed_threads().into_iter().map(|slot| self.parent(slot));
            self.ask_rows(parents.filter(|parent| !parent.is_listed).map(|parent| parent.id.clone()).collect());
        }
        let here = self.slots_where(|place| place.thread.is_some() && place.row.unread > 0).len() as u64;
        let total = if self.threads.cursor.is_some() { answer.number("unread_threads") } else { 0 };
        self.threads.unread_elsewhere = total.saturating_sub(here);
    }
}
