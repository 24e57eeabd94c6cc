//! How far users have read.

use serde_json::{Value, json};

use super::Views;
use super::place::Slot;
use super::waiting::Timer;
use crate::json::Fields;

impl Views {
    pub(super) fn mark_read(&mut self, range: Slot, seq: u64) {
        let slot = self.origin(range);
        let place = &self.places[slot];
        let marks = self.waiting_acts().filter(|frame| frame["type"] == "mark" && frame["conversation"] == place.id);
        if marks.filter_map(|frame| frame["unread"].as_bool()).last().unwrap_or(place.row.marked_unread) {
            self.update(slot).row.marked_unread = false;
            self.new_act(self.request("mark", slot, json!({"unread": false})), None);
            self.send_acts();
        }
        let row = &self.places[slot].row;
        let seq = self.read_with(range, seq).min(row.head).min(self.readable(slot));
        if seq <= row.read {
            return;
        }
        self.read_up_to(slot, seq);
        if !self.online {
            self.keep_read(self.read_request(slot));
        }
        self.throttled(Timer::Read(slot), move |views| {
            // A request that waited for a connection could arrive after a restore, when its seq means another message.
            if !views.online && views.copy.exists() {
                return views.keep_read(views.read_request(slot));
            }
            views.ask(views.read_request(slot), move |views, _| {
                // What came meanwhile was counted by a service that did not know this position.
                if views.places[slot].row.unread > 0 {
                    views.refresh_row(slot);
                }
            });
        });
    }

    fn read_request(&self, slot: Slot) -> Value {
        let place = &self.places[slot];
        self.request(if place.thread.is_some() { "read_thread" } else { "read" }, slot, json!({"seq": place.row.read}))
    }

    /// Behind the last line there are only events without one, such as reactions. They are read with it.
    fn read_with(&self, slot: Slot, seq: u64) -> u64 {
        match &self.places[slot].timeline {
            Some(timeline) if timeline.window.lines.last().is_some_and(|line| line.seq == seq) => {
                timeline.window.last.or(self.parent(slot).held).unwrap_or(0)
            }
            _ => seq,
        }
    }

    pub(super) fn read_up_to(&mut self, slot: Slot, seq: u64) {
        let place = &mut self.places[slot];
        place.sure_read = place.sure_read.max(seq);
        if seq <= place.row.read {
            return;
        }
        let left = place.row.head.saturating_sub(seq);
        let counted = self.list.elsewhere.get(&place.id).map(|count| count.head);
        if (left > 0 && place.row.unread > 0) || counted.is_some_and(|head| seq < head) {
            // Only the service knows how many of the later events are messages of others.
            self.refresh_row(slot);
        } else if counted.is_some() {
            self.list.elsewhere.remove(&place.id);
        }
        let row = &mut self.update(slot).row;
        row.read = seq;
        row.unread = row.unread.min(left);
        row.mentions = row.mentions.min(left);
    }

    pub(super) fn read_by(&mut self, slot: Slot, user: &str, seq: u64) {
        let place = &self.places[slot];
        if user == self.user {
            self.read_up_to(slot, seq);
        } else if place.peer.as_deref() == Some(user) && seq > place.row.peer_read {
            self.update(slot).row.peer_read = seq;
        }
    }

    /// Nothing else tells the other user's position before it moves.
    pub(super) fn load_peer_read(&mut self, slot: Slot, seq: u64) {
        let Some(peer) = self.places[slot].peer.clone() else { return };
        self.ask(self.request("readers", slot, json!({"seq": seq})), move |views, answer| {
            if let Some(reader) =
                answer.iter().flat_map(|answer| answer.list("readers")).find(|one| one["user"] == peer)
            {
                views.read_by(slot, &peer, reader.number("read"));
            }
        });
    }
}
