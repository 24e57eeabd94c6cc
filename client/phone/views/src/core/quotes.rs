//! Single messages outside a timeline's window, such as quoted ones. They follow changes while the timeline lasts.

use serde_json::Value;

use super::Views;
use super::place::Slot;
use super::waiting::Answer;
use crate::json::{Fields, LARGEST};
use crate::message::{Message, change_message, index_of};

/// Of one timeline.
const QUOTES: usize = 500;

#[derive(Default)]
pub(super) struct Quote {
    pub(super) message: Option<Message>,
    /// Of its request.
    number: u64,
    /// It shows all changes up to this event. Until it is loaded, changes wait in `late`.
    as_of: Option<u64>,
    late: Vec<Value>,
}

impl Quote {
    pub(super) fn apply(&mut self, event: &Value, user: &str) {
        let Some(as_of) = self.as_of else { return self.late.push(event.clone()) };
        if event.number("seq") > as_of {
            change_message(&mut self.message, event, user);
        }
    }
}

impl Views {
    /// A message that is loaded in the conversation or in one of its threads, or null.
    pub fn message(&self, conversation: &str, seq: u64) -> Value {
        self.find_message(conversation, seq).map_or(Value::Null, Message::view)
    }

    pub(super) fn find_message(&self, conversation: &str, seq: u64) -> Option<&Message> {
        let mut slots = self.slots.get(conversation).into_iter().flat_map(|slot| self.with_threads(*slot));
        slots.find_map(|slot| self.loaded_message(slot, seq))
    }

    fn loaded_message(&self, slot: Slot, seq: u64) -> Option<&Message> {
        let place = &self.places[slot];
        let lines = self.stand_in(place).map_or(place.lines(), |page| &page.lines);
        let in_window = index_of(lines, seq).and_then(|index| lines[index].message());
        in_window.or_else(|| place.timeline.as_ref()?.quotes.get(&seq)?.message.as_ref())
    }

    pub(super) fn load_message(&mut self, call: u64, slot: Slot, seq: u64) {
        if let Some(message) = self.loaded_message(slot, seq) {
            return self.settle(call, Ok(message.view()));
        }
        if !(1..LARGEST).contains(&seq) {
            return self.finish(call);
        }
        let number = self.unique_number();
        if let Some(quotes) = self.places[slot].timeline.as_mut().map(|timeline| &mut timeline.quotes) {
            if let Some(known) = quotes.get(&seq) {
                return match self.quote_calls.get_mut(&known.number) {
                    Some(calls) => calls.push(call),
                    None => self.finish(call),
                };
            }
            if quotes.len() >= QUOTES {
                let oldest = quotes.values().map(|quote| quote.number).min();
                quotes.retain(|_, quote| Some(quote.number) != oldest);
            }
            quotes.insert(seq, Quote { number, ..Quote::default() });
        }
        self.quote_calls.insert(number, vec![call]);
        let frame = self.message_request(slot, seq);
        self.ask(frame, move |views, answer| views.quote_loaded(slot, seq, number, answer));
    }

    fn quote_loaded(&mut self, slot: Slot, seq: u64, number: u64, answer: Answer) {
        let mut message = answer.ok().and_then(|answer| Message::of(&answer["events"][0], &self.user));
        let author = message.as_ref().map(|message| message.from.clone());
        if let Some(timeline) = &mut self.places[slot].timeline
            && let Some(quote) = timeline.quotes.get_mut(&seq).filter(|quote| quote.number == number)
        {
            quote.message = message;
            quote.as_of = answer.ok().map(|answer| answer.number("as_of_seq"));
            for event in std::mem::take(&mut quote.late) {
                quote.apply(&event, &self.user);
            }
            message = quote.message.clone();
            if answer.is_err() {
                timeline.quotes.remove(&seq);
            }
        }
        self.want_profiles(Vec::from_iter(author), false);
        self.messages_changed(slot);
        if let Some(message) = &mut message {
            for user in message.people().iter().filter(|user| self.is_erased(user)) {
                message.erase(user);
            }
        }
        let view = message.map_or(Value::Null, |message| message.view());
        for call in self.quote_calls.remove(&number).unwrap_or_default() {
            self.settle_with(call, answer, view.clone());
        }
    }
}
