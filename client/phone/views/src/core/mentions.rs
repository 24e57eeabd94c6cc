//! Reads the mentions of an edited message, which the event of the edit does not have.

use serde_json::Value;

use super::Views;
use super::place::Slot;
use super::waiting::Timer;
use crate::json::Fields;
use crate::message::Message;

/// A page that is on its way may be older than the edit, so the message is read once more after this time.
const PAGE_MS: u64 = 250;

impl Views {
    pub(super) fn ask_mentions(&mut self, slot: Slot, event: &Value) {
        let ("edited", seq @ 1..) = (event.text("event"), event.number("target")) else { return };
        // Most edits concern no mention, and all members would ask about each.
        let has_sign = event["body"].text("text").contains(['@', '＠']);
        if has_sign || self.may_hold(slot, |message| message.seq == seq && message.mentions.is_some()) {
            self.reread_mentions(slot, seq);
        }
    }

    fn is_loading_a_page(&self, conversation: Slot) -> bool {
        let mut timelines = self.with_threads(conversation).into_iter().flat_map(|slot| &self.places[slot].timeline);
        timelines.any(|timeline| timeline.window.loading.is_some())
    }

    fn may_hold(&self, conversation: Slot, is_wanted: impl Fn(&Message) -> bool) -> bool {
        let mut held = self.with_threads(conversation).into_iter().flat_map(|slot| self.places[slot].messages());
        self.is_loading_a_page(conversation) || held.any(is_wanted)
    }

    fn reread_mentions(&mut self, slot: Slot, seq: u64) {
        if !self.may_hold(slot, |message| message.seq == seq) {
            return;
        }
        let frame = self.message_request(slot, seq);
        self.ask(frame, move |views, answer| {
            if let Some(current) = answer.ok().and_then(|answer| Message::of(&answer["events"][0], &views.user)) {
                views.take_mentions(slot, &current);
                if views.is_loading_a_page(slot) {
                    views.after(Timer::Mentions(slot, seq), PAGE_MS, move |views| views.reread_mentions(slot, seq));
                }
            }
        });
    }

    fn take_mentions(&mut self, conversation: Slot, current: &Message) {
        for slot in self.with_threads(conversation) {
            self.update(slot).retain_messages(|message| {
                // A copy with another text is that of another edit, which has its own answer.
                if message.seq == current.seq && message.body.is_some() && message.body == current.body {
                    message.mentions.clone_from(&current.mentions);
                }
                true
            });
            self.page_changed(slot);
            self.messages_changed(slot);
        }
        self.want_profiles(current.mentions.iter().flat_map(|mentions| mentions.texts("users")).collect(), false);
    }
}
