//! The newest messages of conversations, as the offline copy has them, and how they are kept up to date.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::place::{Place, Slot};
use super::records::encode;
use super::waiting::{Answer, Timer};
use crate::json::{Fields, LARGEST};
use crate::message::{Line, Message, change_line, removes_text};

/// The first conversations of the list have a page, opened or not. Some more keep the one that they have.
const TOP_PAGES: usize = 20;
const MORE_PAGES: usize = 30;
const PAGE_LINES: usize = 30;
const PAGE_BYTES: usize = 150_000;
/// Some deletions leave no event, so pages are read again after a time without a connection. Not each time: the service
/// takes 3,000 messages in ten minutes for a theft (rule D01).
const RECHECK_MS: u64 = 600_000;
/// Not even a connected client is told of retention.
pub(super) const RENEW_MS: u64 = 6 * 3_600_000;
const REVIEW_MS: u64 = 1_000;
const REFUSED_PAUSE_MS: u64 = 60_000;

/// All lines of the events from `first` to `head`.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredPage {
    pub(super) lines: Vec<Line>,
    first: u64,
    head: u64,
    pub(super) has_earlier: bool,
    /// When the service last showed all of them. It has a record of its own, but older libraries wrote it here.
    #[serde(default, skip_serializing)]
    pub(super) read_ms: u64,
}

/// The page that is on its way, and the events that may have overtaken it.
pub(super) struct PageRequest {
    slot: Slot,
    ticket: u64,
    late: Vec<Value>,
}

impl StoredPage {
    fn extend(&mut self, lines: Vec<Line>) {
        self.lines.extend(lines);
        self.keep_last(PAGE_LINES);
        self.lines.iter_mut().filter_map(Line::message_mut).for_each(Message::make_storable);
    }

    fn keep_last(&mut self, count: usize) {
        if self.lines.len() > count {
            self.lines.drain(..self.lines.len() - count);
            self.first = self.lines.first().map_or(self.head + 1, |line| line.seq);
            self.has_earlier = true;
        }
    }

    /// Drops the oldest lines of a page that is too large to store.
    pub(super) fn fit(&mut self) -> &Self {
        let mut bytes = 0;
        let fitting = self.lines.iter().rev().take_while(|line| {
            bytes += encode(line).len();
            bytes <= PAGE_BYTES
        });
        self.keep_last(fitting.count());
        self
    }
}

impl Views {
    /// The page that stands in for a timeline that has nothing yet.
    pub(super) fn stand_in<'a>(&'a self, place: &'a Place) -> Option<&'a StoredPage> {
        let is_empty = place.timeline.as_ref().is_none_or(|timeline| {
            // A window on its way to older messages does not show the newest ones first.
            timeline.window.is_fresh && (!self.online || timeline.window.last.is_none())
        });
        place.origin.map_or(place, |origin| &self.places[origin]).page.as_ref().filter(|_| is_empty)
    }

    /// How far the user can have read. What the copy lacks was not seen, and stays unread.
    pub(super) fn readable(&self, slot: Slot) -> u64 {
        let place = &self.places[slot];
        let read = place.row.read;
        match self.stand_in(place) {
            _ if self.online => LARGEST,
            None if place.is_restored => read,
            None => LARGEST,
            Some(page) if page.has_earlier && page.first > read + 1 => read,
            Some(page) => {
                let mut messages = page.lines.iter().filter_map(Line::message);
                let unseen =
                    messages.find(|message| message.not_stored && message.seq > read && message.from != self.user);
                unseen.map_or(page.head, |message| message.seq - 1)
            }
        }
    }

    pub(super) fn page_changed(&mut self, slot: Slot) {
        if self.places[slot].page.is_some() {
            self.copy.changed_pages.insert(slot);
        }
        self.messages_changed(slot);
    }

    pub(super) fn drop_page(&mut self, slot: Slot) {
        self.stop_reading(slot);
        self.page_changed(slot);
        self.places[slot].page = None;
        self.save_at_once();
    }

    /// The page on its way may have what has just been removed.
    pub(super) fn stop_reading(&mut self, slot: Slot) {
        let request = self.copy.request.take_if(|request| request.slot == slot);
        self.withdraw(request.map(|request| request.ticket));
    }

    pub(super) fn drop_surplus_pages(&mut self, stored: &[Slot]) {
        let (top, rest) = stored.split_at(stored.len().min(TOP_PAGES));
        let with_page = rest.iter().copied().filter(|slot| self.places[*slot].page.is_some());
        let (mut more, unopened): (Vec<Slot>, Vec<Slot>) = with_page.partition(|slot| self.opened.contains(slot));
        more.extend(unopened);
        more.truncate(MORE_PAGES);
        for slot in self.slots_where(|place| place.page.is_some()) {
            if !top.contains(&slot) && !more.contains(&slot) {
                self.drop_page(slot);
            }
        }
    }

    fn set_page(&mut self, slot: Slot, lines: Vec<Line>, first: u64, head: u64, has_earlier: bool) {
        let page = StoredPage { lines: Vec::new(), first, head, has_earlier, read_ms: self.now_ms };
        self.places[slot].page.insert(page).extend(lines);
        self.page_changed(slot);
        self.save_at_once();
    }

    /// What the user has just loaded need not be read a second time.
    pub(super) fn page_from_timeline(&mut self, slot: Slot) {
        let Place { timeline: Some(timeline), held: Some(held), .. } = &self.places[slot] else { return };
        let window = &timeline.window;
        if self.copy.exists() && window.last.is_none() {
            self.set_page(slot, window.lines.clone(), window.first, *held, window.has_earlier);
        }
    }

    pub(super) fn page_event(&mut self, slot: Slot, event: &Value) {
        if let Some(request) = self.copy.request.as_mut().filter(|request| request.slot == slot) {
            request.late.push(event.clone());
        }
        self.continue_page(slot, event, event.number("as_of"));
    }

    fn continue_page(&mut self, slot: Slot, event: &Value, as_of: u64) {
        let line = self.places[slot].page.as_ref().and_then(|_| self.line_of(slot, event, as_of));
        let Some(page) = &mut self.places[slot].page else { return };
        let seq = event.number("seq");
        if seq == page.head + 1 {
            page.head = seq;
            page.extend(Vec::from_iter(line));
        } else if seq > page.head && removes_text(event) {
            // This does not wait for the events before it. The line would then ignore these, so all is read again.
            page.read_ms = 0;
        } else {
            return;
        }
        change_line(&mut page.lines, event, &self.user, self.threads.are_apart);
        self.page_changed(slot);
    }

    pub(super) fn review_pages_soon(&mut self) {
        if self.online {
            self.after(Timer::Review, REVIEW_MS, Self::review_pages);
        }
    }

    /// Reads the next page that is missing, old or behind. One at a time, so that the user's own requests do not wait.
    pub(super) fn review_pages(&mut self) {
        if !self.online || !self.copy.exists() || self.copy.request.is_some() {
            return;
        }
        let slots = self.stored_slots();
        // Their profiles also tell who was erased meanwhile.
        self.want_profiles(Vec::from_iter(self.stored_people(&slots)), false);
        let mut pause_ms = RENEW_MS;
        for (index, slot) in slots.into_iter().enumerate() {
            let place = &self.places[slot];
            if self.is_planned(&Timer::PagePause(slot)) || (index >= TOP_PAGES && place.page.is_none()) {
                continue;
            }
            let Some(page) = &place.page else { return self.read_page(slot, None) };
            let life_ms = if page.read_ms < self.copy.up_at_ms { RECHECK_MS } else { RENEW_MS };
            let age_ms = self.now_ms.abs_diff(page.read_ms);
            let missed = place.held.unwrap_or(0).saturating_sub(page.head);
            if age_ms >= life_ms || missed > PAGE_LINES as u64 {
                return self.read_page(slot, None);
            }
            if missed > 0 {
                return self.read_page(slot, Some(page.head));
            }
            pause_ms = pause_ms.min(life_ms - age_ms);
        }
        self.cancel(&Timer::PageDue);
        self.after(Timer::PageDue, pause_ms, Self::review_pages);
    }

    /// Reads the whole page, or what has happened after an event.
    fn read_page(&mut self, slot: Slot, after: Option<u64>) {
        let frame = match after {
            Some(after) => self.request("history", slot, json!({"after": after, "limit": PAGE_LINES})),
            None => self.request(self.main_history(), slot, json!({"before": LARGEST, "limit": PAGE_LINES})),
        };
        let ticket = self.ask_once(frame, move |views, answer| views.page_read(slot, after, answer));
        self.copy.request = Some(PageRequest { slot, ticket, late: Vec::new() });
    }

    fn page_read(&mut self, slot: Slot, after: Option<u64>, answer: Answer) {
        let Some(request) = self.copy.request.take().filter(|_| self.online) else { return };
        match answer {
            Ok(answer) => {
                self.take_stored_page(slot, after, answer);
                for event in &request.late {
                    self.page_event(slot, event);
                }
                self.apply_retention(slot, answer);
                self.save_at_once();
            }
            Err(refusal) if refusal.retryable => {}
            Err(_) => self.drop_page(slot),
        }
        self.after(
            Timer::PagePause(slot),
            if answer.is_ok() { REVIEW_MS } else { REFUSED_PAUSE_MS },
            Self::review_pages,
        );
        self.review_pages();
    }

    fn take_stored_page(&mut self, slot: Slot, after: Option<u64>, answer: &Value) {
        let as_of = answer.number("as_of_seq");
        let first = answer["events"][0]["seq"].as_u64();
        match after {
            None => self.set_page(slot, self.lines_of(slot, answer), first.unwrap_or(1), as_of, answer.flag("more")),
            Some(after) if first == Some(after + 1) => {
                for event in answer.list("events") {
                    self.continue_page(slot, event, as_of);
                }
            }
            // Retention has left a gap.
            Some(_) => self.drop_page(slot),
        }
    }
}
