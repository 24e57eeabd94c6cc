//! The loaded messages of the places that the app has opened.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Views;
use super::place::{Place, Slot};
use super::quotes::Quote;
use super::waiting::Answer;
use crate::json::{Fields, LARGEST};
use crate::message::{Line, change_line};

const PAGE_EVENTS: u64 = 50;
/// With fewer lines than this, more are loaded unasked.
const SCREEN_LINES: usize = 20;
/// Timelines that nobody watches, and how many lines one of them may gather.
const IDLE_TIMELINES: usize = 10;
const IDLE_LINES: usize = 500;
/// A watched timeline loses its oldest lines beyond this.
const WATCHED_LINES: usize = 5_000;

/// Where a timeline has yet to move.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Goal {
    Seq(u64),
    End,
    Unread,
    /// To the first unread message, once the service has said where that is.
    Asked,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Way {
    Earlier,
    Later,
    Around,
}

/// All lines of the events from `first` to `last`. Behind a gap it begins anew.
#[derive(Default)]
pub(super) struct Window {
    pub(super) first: u64,
    /// Without it, the window goes on with each live event.
    pub(super) last: Option<u64>,
    pub(super) lines: Vec<Line>,
    pub(super) has_earlier: bool,
    /// No page has come yet.
    pub(super) is_fresh: bool,
    /// The number of the page that is on its way, and the events that have come since it was asked for.
    pub(super) loading: Option<u64>,
    late: Vec<Value>,
    /// Pages are loaded until this event is among them.
    needed: Option<u64>,
}

impl Window {
    fn new(first: u64, last: Option<u64>) -> Self {
        Self { first, last, has_earlier: first > 1, is_fresh: true, ..Self::default() }
    }

    fn trim(&mut self) {
        if self.lines.len() > WATCHED_LINES {
            self.lines.drain(..WATCHED_LINES / 5);
            self.first = self.lines[0].seq;
            self.has_earlier = true;
        }
    }

    /// Adds a later page. Events beyond `held` still come live, and the `late` ones may have overtaken the last page.
    fn append(&mut self, answer: &Value, lines: Vec<Line>, late: Vec<Line>, held: u64) {
        self.lines.extend(lines.into_iter().filter(|line| line.seq <= held));
        let head = answer.number("head");
        let last =
            answer.list("events").last().filter(|_| answer.flag("more")).map_or(head, |event| event.number("seq"));
        self.last = (last < head.min(held)).then_some(last);
        if self.last.is_none() {
            self.lines.extend(late.into_iter().filter(|line| line.seq > last));
        }
        self.trim();
    }
}

#[derive(Default)]
pub(super) struct Timeline {
    pub(super) window: Window,
    pub(super) quotes: BTreeMap<u64, Quote>,
    pub(super) viewers: usize,
    /// The calls that wait for a page.
    calls: Vec<(Way, u64)>,
    goal: Option<Goal>,
    /// The app knows of `hasLater`, so the window need not jump to the end after a gap.
    keeps_place: bool,
}

impl Timeline {
    fn missing(&self) -> Option<Way> {
        let window = &self.window;
        let is_short = window.is_fresh || window.lines.len() < SCREEN_LINES;
        let is_wanted = |way| is_short || self.calls.iter().any(|(wanted, _)| *wanted == way);
        if window.has_earlier && (is_wanted(Way::Earlier) || window.needed.is_some_and(|seq| seq < window.first)) {
            return Some(Way::Earlier);
        }
        // Behind a gap, the first unread message may be far from where the user has read.
        let is_reached = window.needed.is_none_or(|seq| window.lines.iter().any(|line| line.seq >= seq));
        (window.last.is_some() && (is_wanted(Way::Later) || !is_reached)).then_some(Way::Later)
    }
}

impl Views {
    /// The seq of the next live event, or one behind all events if that is unknown.
    pub(super) fn next_seq(&self, slot: Slot) -> u64 {
        self.parent(slot).held.map_or(LARGEST, |held| held + 1)
    }

    pub(super) fn open(&mut self, slot: Slot, goal: Option<Goal>) {
        let window = Window::new(self.next_seq(slot), None);
        self.places[slot].timeline.get_or_insert(Timeline { window, ..Timeline::default() }).viewers += 1;
        self.opened.retain(|one| *one != slot);
        self.opened.push(slot);
        self.messages_changed(slot);
        self.move_timeline(slot, goal);
        self.want_people_of(slot);
        self.renew_names(slot);
    }

    pub(super) fn close(&mut self, slot: Slot) {
        let Place { timeline: Some(timeline), origin, .. } = &mut self.places[slot] else { return };
        timeline.viewers = timeline.viewers.saturating_sub(1);
        if timeline.viewers == 0 {
            timeline.keeps_place = false;
            // The next `open` expects the end.
            if timeline.window.last.is_some() || timeline.goal.is_some() || origin.is_some() {
                self.drop_timeline(slot);
            }
        }
        let idle = self.opened.iter().rev().filter(|one| !self.places[**one].is_watched());
        for old in idle.skip(IDLE_TIMELINES).copied().collect::<Vec<_>>() {
            self.drop_timeline(old);
        }
    }

    fn drop_timeline(&mut self, slot: Slot) {
        self.release(slot, None);
        self.places[slot].timeline = None;
        self.opened.retain(|one| *one != slot);
        self.messages_changed(slot);
    }

    /// Ends the calls that wait for one way, or all of them.
    fn release(&mut self, slot: Slot, way: Option<Way>) {
        let Some(timeline) = &mut self.places[slot].timeline else { return };
        let ended: Vec<_> = timeline.calls.extract_if(.., |(wanted, _)| way.is_none_or(|way| way == *wanted)).collect();
        for (_, call) in ended {
            self.finish(call);
        }
    }

    pub(super) fn load(&mut self, call: u64, slot: Slot, way: Way, goal: Option<Goal>) {
        let Some(timeline) = &mut self.places[slot].timeline else { return self.finish(call) };
        timeline.calls.push((way, call));
        self.move_timeline(slot, goal);
    }

    pub(super) fn move_timeline(&mut self, slot: Slot, goal: Option<Goal>) {
        if let (Some(timeline), Some(goal)) = (&mut self.places[slot].timeline, goal) {
            timeline.goal = Some(goal);
            timeline.keeps_place |= goal != Goal::End;
        }
        self.fill_timeline(slot);
    }

    /// Loads what is missing on a screen, and what the app waits for.
    pub(super) fn fill_timeline(&mut self, slot: Slot) {
        let Some(timeline) = &self.places[slot].timeline else { return };
        if timeline.viewers == 0 && timeline.calls.is_empty() {
            return;
        }
        // Without a connection, what is on the screen stays. But unsent messages stand at the end.
        if let Some(goal) = timeline.goal.filter(|goal| self.online || *goal == Goal::End) {
            self.reach(slot, goal);
        }
        let Some(timeline) = &mut self.places[slot].timeline else { return };
        if !self.online || timeline.window.loading.is_some() || timeline.goal.is_some() {
            return;
        }
        if let Some(way) = timeline.missing() {
            return self.load_page(slot, way);
        }
        timeline.window.needed = None;
        if std::mem::take(&mut timeline.window.is_fresh) {
            self.page_from_timeline(slot);
            self.messages_changed(slot);
        }
        self.release(slot, None);
    }

    fn reach(&mut self, slot: Slot, goal: Goal) {
        let place = &self.places[self.origin(slot)];
        let held = self.parent(slot).held.unwrap_or(place.row.head);
        let knows_read = if place.thread.is_some() { place.is_exact } else { held == 0 || place.row.head > 0 };
        let seq = match goal {
            Goal::Asked => return,
            Goal::Unread if knows_read => return self.reach(slot, self.first_unread(slot)),
            Goal::Unread => return self.ask_first_unread(slot),
            Goal::Seq(seq) => seq.min(LARGEST),
            Goal::End => LARGEST,
        };
        let Some(timeline) = &mut self.places[slot].timeline else { return };
        timeline.goal = None;
        let window = &mut timeline.window;
        let is_far = seq + PAGE_EVENTS < window.first || window.last.is_some_and(|last| seq > last);
        let last = Some(seq + PAGE_EVENTS / 2).filter(|last| *last < held);
        if is_far && (last.is_some() || window.last.is_some()) {
            *window = Window::new(last.unwrap_or(held) + 1, last);
        }
        window.needed = (goal != Goal::End).then_some(seq);
        self.messages_changed(slot);
    }

    fn first_unread(&self, slot: Slot) -> Goal {
        let place = &self.places[self.origin(slot)];
        let may_have_unread = place.row.unread > 0 || place.held.is_some_and(|held| place.row.head < held);
        if place.row.head > 0 && may_have_unread { Goal::Seq(place.row.read + 1) } else { Goal::End }
    }

    fn ask_first_unread(&mut self, slot: Slot) {
        let Some(timeline) = &mut self.places[slot].timeline else { return };
        timeline.goal = Some(Goal::Asked);
        let done = move |views: &mut Self| {
            let goal = views.first_unread(slot);
            if let Some(timeline) = views.places[slot].timeline.as_mut().filter(|one| one.goal == Some(Goal::Asked)) {
                timeline.goal = Some(goal);
            }
            views.fill_timeline(slot);
        };
        match self.places[slot].thread {
            Some(_) => self.ask_page(slot, json!({"limit": 1}), move |views, _| done(views)),
            None => self.ask_some_rows(vec![self.places[slot].id.clone()], None, Box::new(done)),
        }
    }

    /// What is held does not continue: the event `first` comes next.
    pub(super) fn reset_timeline(&mut self, slot: Slot, first: u64) {
        for thread in self.places[slot].threads.clone() {
            self.thread_missed_events(thread);
            self.reset_timeline(thread, first);
        }
        let read = self.places[self.origin(slot)].row.read;
        let Some(timeline) = &mut self.places[slot].timeline else { return };
        if timeline.viewers == 0 {
            return self.drop_timeline(slot);
        }
        let old = std::mem::replace(&mut timeline.window, Window::new(first, None));
        if timeline.keeps_place {
            let near = old.needed.or(old.last.map(|last| (read + 1).max(old.first).min(last)));
            timeline.goal.get_or_insert(near.map_or(Goal::Unread, Goal::Seq));
        }
        timeline.quotes.clear();
        self.messages_changed(slot);
        self.fill_timeline(slot);
    }

    pub(super) fn window_mut(&mut self, slot: Slot) -> Option<&mut Window> {
        self.places[slot].timeline.as_mut().map(|timeline| &mut timeline.window)
    }

    fn load_page(&mut self, slot: Slot, way: Way) {
        let number = self.unique_number();
        let Some(window) = self.window_mut(slot) else { return };
        window.loading = Some(number);
        let paging = match way {
            Way::Earlier => json!({"before": window.first, "limit": PAGE_EVENTS}),
            _ => json!({"after": window.last, "limit": PAGE_EVENTS}),
        };
        self.messages_changed(slot);
        self.ask_page(slot, paging, move |views, answer| views.page_loaded(slot, number, way, answer));
    }

    fn page_loaded(&mut self, slot: Slot, number: u64, way: Way, answer: Answer) {
        let is_unreadable = self.places[self.origin(slot)].error.is_some();
        // The window may have begun anew meanwhile.
        let Some(window) = self.window_mut(slot).filter(|window| window.loading == Some(number)) else { return };
        window.loading = None;
        let was_fresh = std::mem::take(&mut window.is_fresh);
        let late = std::mem::take(&mut window.late);
        if answer.is_err_and(|refusal| is_unreadable || refusal.error.name == "not_a_member") {
            window.has_earlier = false;
            window.last = None;
        }
        self.messages_changed(slot);
        let Ok(answer) = answer else { return self.release(slot, None) };
        if let Some(event) = answer.list("events").first().filter(|_| was_fresh) {
            self.load_peer_read(self.origin(slot), event.number("seq"));
        }
        self.take_page(slot, way, answer, &late);
        for event in answer.list("events") {
            self.own_message_seen(event);
        }
        self.want_people_of(slot);
        if was_fresh {
            self.page_from_timeline(slot);
        }
        self.release(slot, Some(way));
        self.fill_timeline(slot);
    }

    fn take_page(&mut self, slot: Slot, way: Way, answer: &Value, late: &[Value]) {
        if self.parent(slot).held.is_none() {
            self.set_position(self.places[slot].parent, Some(answer.number("head")));
        }
        let held = self.parent(slot).held.unwrap_or(0);
        let lines = self.lines_of(slot, answer);
        let late_lines = late.iter().filter_map(|event| self.line_of(slot, event, event.number("as_of"))).collect();
        let Some(Timeline { window, .. }) = &mut self.places[slot].timeline else { return };
        if way == Way::Earlier {
            let first = answer.list("events").first();
            window.lines.splice(..0, lines);
            window.first = first.map_or(1, |event| event.number("seq"));
            window.has_earlier = answer.flag("more") && first.is_some();
        } else {
            window.append(answer, lines, late_lines, held);
        }
        for event in late {
            change_line(&mut window.lines, event, &self.user, self.threads.are_apart);
        }
    }

    pub(super) fn lines_of(&self, slot: Slot, page: &Value) -> Vec<Line> {
        page.list("events").iter().filter_map(|event| self.line_of(slot, event, page.number("as_of_seq"))).collect()
    }

    pub(super) fn line_of(&self, slot: Slot, event: &Value, as_of: u64) -> Option<Line> {
        let is_here = event.flag("begins_thread") || self.belongs(event, self.places[slot].thread);
        is_here.then(|| Line::of(event, as_of, &self.user, self.threads.are_apart))?
    }

    pub(super) fn timeline_event(&mut self, slot: Slot, event: &Value) {
        let line = self.places[slot].timeline.as_ref().and_then(|_| self.line_of(slot, event, event.number("as_of")));
        let Some(Timeline { window, quotes, viewers, .. }) = &mut self.places[slot].timeline else { return };
        change_line(&mut window.lines, event, &self.user, self.threads.are_apart);
        if let Some(quote) = quotes.get_mut(&event.number("target")) {
            quote.apply(event, &self.user);
        }
        if window.last.is_none() {
            window.lines.extend(line);
        }
        if *viewers == 0 && window.lines.len() > IDLE_LINES {
            return self.drop_timeline(slot);
        }
        match window.loading {
            Some(_) => window.late.push(event.clone()),
            None => window.trim(),
        }
        self.messages_changed(slot);
    }
}
