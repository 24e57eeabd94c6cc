//! Frames that answer no request, and the way of each event into the views.

use std::collections::BTreeSet;

use campanile_core::delivery::Page;
use campanile_core::raw::{RawEvent, RawItem};
use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use super::waiting::Answer;
use crate::json::{Fields, LARGEST, merged};
use crate::message::{DELETED_USER, Message, message_id, removes_text};

/// The event, with the last event whose changes it shows.
fn stamped(event: &Value, as_of: u64) -> Option<RawEvent> {
    RawEvent::new(merged(event.clone(), json!({"as_of": as_of})))
}

impl Views {
    /// Takes a frame without `re`. Those that this version does not know are passed over.
    pub fn frame(&mut self, frame: &Value, now_ms: u64) {
        self.set_time(now_ms);
        match frame.text("type") {
            "items_changed" if frame.list("items").is_empty() => self.sync_items(),
            "items_changed" => {
                if self.open_syncs > 0 {
                    self.pushed_items.extend_from_slice(frame.list("items"));
                }
                self.take_items(frame.list("items"));
            }
            "presence" => self.take_presence(frame.list("users")),
            _ if frame.has("conversation") => self.conversation_frame(frame),
            _ => {}
        }
    }

    fn conversation_frame(&mut self, frame: &Value) {
        let slot = self.slot(frame.text("conversation"));
        match frame.text("type") {
            "event" => {
                self.note_restricted(frame);
                // Only on arrival: a message that fills a gap is older than the notice.
                if frame["event"] == "message" && self.places[slot].typing.iter().any(|name| frame["from"] == *name) {
                    self.update(slot).typing.retain(|name| frame["from"] != *name);
                }
                self.live_event(slot, frame);
            }
            "conversation_added" => {
                match frame.present("item") {
                    Some(item) => self.take_row(item),
                    None => self.refresh_row(slot),
                }
                self.start_after(slot, frame.number("live_after"));
            }
            "conversation_removed" => self.remove_conversation(slot),
            "must_resync" if frame["reason"] == "epoch" => {
                self.note_rollback(frame.text("conversation"));
                self.forget_events(slot);
                if self.places[slot].is_listed {
                    self.refresh_row(slot);
                }
            }
            "must_resync" => {
                let deleted = frame.number("oldest_seq").saturating_sub(1);
                self.apply_retention(slot, frame);
                if self.places[slot].held.is_some_and(|held| held < deleted) {
                    self.skip(slot, deleted);
                }
            }
            "read_moved" => self.read_by(slot, frame.text("user"), frame.number("seq")),
            "thread_moved" if self.threads.are_apart => {
                let thread = self.thread_slot(slot, frame.number("thread"));
                self.thread_moved(thread, frame.flag("following"), frame.number("read"));
            }
            "deleted_for_me" => self.delete_for_user(slot, frame.number("first")..=frame.number("last")),
            "typing" => self.show_typing(slot, frame.text("user").to_owned(), frame["for_ms"].as_u64()),
            "signal" => {
                if let Some(user) = frame["body"]["erased"].as_str().filter(|_| frame["from"] == DELETED_USER) {
                    self.user_erased(slot, user);
                }
                self.emit(
                    "signal",
                    json!({"conversation": frame["conversation"], "from": frame["from"], "body": frame["body"]}),
                );
            }
            "stream" => {
                let id = message_id(frame, &self.user);
                self.emit("stream", merged(frame.clone(), json!({"type": null, "client_msg_id": null, "id": id})));
            }
            _ => {}
        }
        self.deliver();
    }

    pub(super) fn resume(&mut self, conversations: &[Value]) {
        let mut here = BTreeSet::new();
        self.doubt_list();
        for one in conversations {
            let slot = self.slot(one.text("conversation"));
            if one.flag("gone") {
                self.remove_conversation(slot);
                continue;
            }
            here.insert(slot);
            // The new session would not end what the last one has told.
            if !self.places[slot].typing.is_empty() {
                self.update(slot).typing.clear();
            }
            if let Some(item) = one.present("item") {
                self.take_row(item);
            }
            self.places[slot].as_of = one.number("head");
            self.start_after(slot, one.number("live_after"));
            self.deliver();
        }
        // A conversation that begins on this device is in no answer yet.
        for slot in self.slots_where(|place| place.held.is_some() || place.is_restored) {
            if !here.contains(&slot) {
                self.unlist(slot);
            }
        }
        self.resume_list(conversations);
    }

    /// Live events begin after this one.
    fn start_after(&mut self, slot: Slot, live_after: u64) {
        let place = &mut self.places[slot];
        place.known = place.known.max(live_after);
        match place.held {
            Some(held) if held >= live_after => {}
            // A gap is worth filling where somebody looks, if it is short.
            Some(held) if place.timeline.is_some() && live_after - held <= self.limits.number("history_page") => {
                if let Ok(id) = place.id.parse() {
                    self.delivery.added(id, live_after);
                }
            }
            _ => self.skip(slot, live_after),
        }
    }

    pub(super) fn set_position(&mut self, slot: Slot, held: Option<u64>) {
        self.places[slot].held = held;
        let Ok(id) = self.places[slot].id.parse() else { return };
        match held {
            Some(seq) => self.delivery.skip_to(id, seq),
            None => self.delivery.removed(&id),
        }
    }

    /// The events up to `seq` will not come.
    fn skip(&mut self, slot: Slot, seq: u64) {
        self.set_position(slot, Some(seq));
        self.skipped(slot, seq);
    }

    fn skipped(&mut self, slot: Slot, seq: u64) {
        self.places[slot].held = Some(seq);
        self.drop_delivered(slot);
        self.reset_timeline(slot, seq + 1);
    }

    /// Nothing counts that is held of the conversation.
    pub(super) fn forget_events(&mut self, slot: Slot) {
        self.set_position(slot, None);
        self.drop_page(slot);
        for one in self.with_threads(slot) {
            let place = self.update(one);
            place.known = 0;
            place.as_of = 0;
            place.sure_read = 0;
            place.first = None;
            place.row.last = None;
            place.row.head = 0;
            place.row.read = 0;
            place.row.peer_read = 0;
        }
        self.outbox.pending.retain(|pending| pending.slot != slot || pending.seq.is_none());
        self.reset_timeline(slot, LARGEST);
    }

    fn remove_conversation(&mut self, slot: Slot) {
        self.set_position(slot, None);
        for thread in self.places[slot].threads.clone() {
            self.unfollow(thread);
        }
        self.recount_threads();
        self.list.elsewhere.remove(&self.places[slot].id);
        self.unlist(slot);
    }

    fn live_event(&mut self, slot: Slot, event: &Value) {
        let seq = event.number("seq");
        // Nobody has announced the conversation, so earlier events were never promised.
        if self.places[slot].held.is_none() {
            self.skip(slot, seq.saturating_sub(1));
        }
        let place = &mut self.places[slot];
        place.known = place.known.max(seq);
        if let Some(event) = stamped(event, place.as_of) {
            self.delivery.on_event(event);
        }
    }

    /// Takes the events that are in order, and asks for those that are missing.
    fn deliver(&mut self) {
        while let Some(item) = self.delivery.pop() {
            match item {
                RawItem::Event(event) => self.next_event(&event),
                RawItem::Skipped { conversation, through } => {
                    let slot = self.slot(&conversation.to_string());
                    self.skipped(slot, through);
                }
                _ => {}
            }
        }
        while self.online
            && let Some(page) = self.delivery.next_backfill()
        {
            let slot = self.slot(&page.conversation.to_string());
            let frame =
                self.request("history", slot, json!({"after": page.after, "limit": self.limits["history_page"]}));
            let epoch = self.epoch;
            self.ask(frame, move |views, answer| {
                if views.epoch == epoch {
                    views.gap_read(slot, &page, answer);
                }
            });
        }
    }

    fn gap_read(&mut self, slot: Slot, page: &Page, answer: Answer) {
        let Some(held) = self.places[slot].held else { return };
        match answer.map(|answer| (answer, answer.list("events").last())) {
            // What has happened since comes live, so the page's own end stands for the head.
            Ok((answer, Some(last))) => {
                let events =
                    answer.list("events").iter().filter_map(|event| stamped(event, answer.number("as_of_seq")));
                self.delivery.on_page(page, events.collect(), last.number("seq"));
            }
            Ok((answer, None)) => {
                self.set_position(slot, None);
                self.skip(slot, held.max(answer.number("head")));
            }
            Err(refusal) if refusal.retryable => self.set_position(slot, Some(held)),
            // The user is no member any more, for example.
            Err(_) => self.skip(slot, held.max(self.places[slot].known)),
        }
        self.deliver();
    }

    fn next_event(&mut self, event: &Value) {
        let slot = self.slot(event.text("conversation"));
        self.places[slot].held = Some(event.number("seq"));
        self.list_event(slot, event);
        self.timeline_event(slot, event);
        self.thread_event(slot, event);
        for thread in self.places[slot].threads.clone() {
            self.timeline_event(thread, event);
        }
        self.page_event(slot, event);
        self.own_message_seen(event);
        self.drop_delivered(slot);
        self.ask_mentions(slot, event);
        if removes_text(event) {
            self.save_at_once();
        }
        if self.is_news(event)
            && self.belongs(event, None)
            && let Some(message) = Message::of(event, &self.user)
        {
            self.emit("message", message.view());
        }
    }

    pub(super) fn is_news(&self, message: &Value) -> bool {
        message.has("body") && message["from"] != self.user && !message.flag("imported")
    }
}
