//! Texts that go without an event: by erasure, retention, "delete for me", and expiry while there is no connection.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use super::Views;
use super::people::Profile;
use super::place::{Place, Slot};
use super::waiting::Timer;
use crate::json::Fields;
use crate::message::{DELETED_USER, Line, Message, index_of};

/// The service tells of an erasure a moment before its nodes destroy the key.
const DESTRUCTION_MS: u64 = 5_000;

impl Place {
    /// The earliest expiry of its messages, by the service's clock.
    fn next_expiry_ms(&self) -> Option<u64> {
        self.messages().filter_map(|message| message.expires_at).min()
    }
}

/// Returns whether anything named the user.
fn erase_in<'a>(lines: &mut [Line], singles: impl IntoIterator<Item = &'a mut Option<Message>>, user: &str) -> bool {
    let in_singles = singles.into_iter().flatten().map(|message| message.erase(user));
    lines.iter_mut().map(|line| line.erase(user)).chain(in_singles).fold(false, |any, this| any | this)
}

impl Views {
    fn texts_removed(&mut self, slot: Slot) {
        self.update(slot);
        self.page_changed(slot);
        self.save_at_once();
    }

    fn hide(&mut self, conversation: Slot, seqs: &RangeInclusive<u64>) {
        self.places[conversation].row.last.take_if(|last| seqs.contains(&last.seq));
        self.stop_reading(conversation);
        for slot in self.with_threads(conversation) {
            let place = &mut self.places[slot];
            if let Some(timeline) = &mut place.timeline {
                timeline.window.lines.retain(|line| !seqs.contains(&line.seq));
                timeline.quotes.retain(|seq, _| !seqs.contains(seq));
            }
            if let Some(page) = &mut place.page {
                page.lines.retain(|line| !seqs.contains(&line.seq));
            }
        }
        self.texts_removed(conversation);
    }

    pub(super) fn delete_for_user(&mut self, slot: Slot, seqs: RangeInclusive<u64>) {
        self.hide(slot, &seqs);
        for thread in self.places[slot].threads.clone() {
            self.thread_missed_events(thread);
        }
        self.refresh_row(slot);
        self.recount_threads();
    }

    /// Removes what lies before the frame's `oldest_seq`, if it has one.
    pub(super) fn apply_retention(&mut self, slot: Slot, frame: &Value) {
        let oldest @ 2.. = frame.number("oldest_seq") else { return };
        self.hide(slot, &(0..=oldest - 1));
        for thread in self.places[slot].threads.clone() {
            self.places[thread].retain_messages(|message| message.seq >= oldest);
        }
    }

    /// Removes what has expired by the device's clock, and plans the next look.
    pub(super) fn expire(&mut self) {
        if self.copy_ends_ms().is_some_and(|end_ms| end_ms <= self.now_ms) {
            self.clear_copy(self.now_ms);
        }
        let service_ms = self.now_ms.saturating_add_signed(self.clock_offset_ms);
        let is_due = |at_ms: Option<u64>| at_ms.is_some_and(|at_ms| at_ms <= service_ms);
        let expired = json!({"event": "expired"});
        for slot in 0..self.places.len() {
            if is_due(self.places[slot].next_expiry_ms()) {
                self.places[slot].retain_messages(|message| !is_due(message.expires_at) || message.apply(&expired, ""));
                self.texts_removed(slot);
            }
        }
        let pauses = self.places.iter().filter_map(|place| place.next_expiry_ms()?.checked_sub(service_ms));
        let pause_ms = pauses.chain(self.copy_ends_ms().map(|end_ms| end_ms - self.now_ms)).min();
        self.cancel(&Timer::Expiry);
        if let Some(pause_ms) = pause_ms {
            self.after(Timer::Expiry, pause_ms, Self::expire);
        }
    }

    pub(super) fn user_erased(&mut self, slot: Slot, user: &str) {
        self.take_profile(user, Profile { name: DELETED_USER.to_owned(), ..Profile::default() });
        self.reread_soon(slot);
        self.save_at_once();
    }

    pub(super) fn is_erased(&self, user: &str) -> bool {
        user != DELETED_USER && self.people.profiles.get(user).is_some_and(|profile| profile.name == DELETED_USER)
    }

    pub(super) fn forget_if_erased(&mut self, user: &str) {
        if !self.is_erased(user) {
            return;
        }
        for slot in 0..self.places.len() {
            if self.places[slot].row.others.iter().any(|other| other == user) {
                self.update(slot).row.others.retain(|other| other != user);
            }
            let place = &mut self.places[slot];
            let was_loaded = place.timeline.as_mut().is_some_and(|timeline| {
                erase_in(&mut timeline.window.lines, timeline.quotes.values_mut().map(|quote| &mut quote.message), user)
            });
            let stored = place.page.as_mut().map(|page| page.lines.as_mut_slice()).unwrap_or_default();
            if erase_in(stored, [&mut place.row.last, &mut place.first], user) || was_loaded {
                self.texts_removed(slot);
            }
            if was_loaded {
                self.reread_soon(self.places[slot].parent);
            }
        }
    }

    /// Only the service knows which messages a group keeps without their author.
    fn reread_soon(&mut self, conversation: Slot) {
        self.after(Timer::Reread(conversation), DESTRUCTION_MS, move |views| {
            if views.places[conversation].is_listed {
                views.ask_rows([views.places[conversation].id.clone()].into());
            }
            if views.places[conversation].peer.is_none() {
                for slot in views.with_threads(conversation) {
                    views.reread(slot, 0);
                }
            }
        });
    }

    fn reread(&mut self, slot: Slot, after: u64) {
        let mut messages = self.places[slot].lines().iter().filter_map(Line::message);
        let emptied =
            messages.find(|message| message.seq > after && message.recalled_by.as_deref() == Some(DELETED_USER));
        let Some(first) = emptied else { return };
        let paging = json!({"after": first.seq - 1, "limit": self.limits["history_page"]});
        self.ask_page(slot, paging, move |views, answer| {
            let Ok(answer) = answer else { return };
            let lines = views.lines_of(slot, answer);
            let Some(window) = views.window_mut(slot) else { return };
            for line in lines.into_iter().filter(|line| line.message().is_some_and(|one| one.from == DELETED_USER)) {
                if let Some(index) =
                    index_of(&window.lines, line.seq).filter(|at| window.lines[*at].as_of <= line.as_of)
                {
                    window.lines[index] = line;
                }
            }
            views.messages_changed(slot);
            if let Some(last) = answer.list("events").last().filter(|_| answer.flag("more")) {
                views.reread(slot, last.number("seq"));
            }
        });
    }
}
