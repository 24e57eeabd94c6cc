//! A place is a conversation or a thread. A thread has its own counts and timeline, and shares the events, the seqs and
//! the outbox of its conversation. A further range of either is a place too, with nothing but a timeline.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Views;
use super::pages::StoredPage;
use super::timeline::Timeline;
use crate::command::Target;
use crate::json::merged;
use crate::message::{Line, Message};
use crate::output::{ServiceError, ViewKey};

/// The index of a place. Places are never removed, so it stays valid.
pub(super) type Slot = usize;

/// What a list shows of a place. The offline copy stores it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) title: Option<String>,
    pub(super) avatar: Option<String>,
    pub(super) role: Option<String>,
    pub(super) members: u64,
    pub(super) last: Option<Message>,
    pub(super) active_ms: u64,
    /// The counts include the events up to this one.
    pub(super) head: u64,
    pub(super) read: u64,
    pub(super) peer_read: u64,
    pub(super) unread: u64,
    pub(super) mentions: u64,
    pub(super) marked_unread: bool,
    pub(super) pinned: bool,
    pub(super) muted_until_ms: u64,
    /// As the service has it, or null until it has told.
    pub(super) arrangement: Value,
    /// An answer in a thread, which `last` does not show, may be as late as this seq.
    #[serde(default)]
    pub(super) answered: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) attributes: BTreeMap<String, String>,
    /// The other members of a small group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) others: Vec<String>,
    /// Why the user may not write, as the app sees it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) read_only: Option<Value>,
}

#[derive(Default)]
pub(super) struct Place {
    pub(super) id: String,
    /// Its conversation, which may be itself.
    pub(super) parent: Slot,
    /// The place of which it is a further range.
    pub(super) origin: Option<Slot>,
    pub(super) row: Row,
    pub(super) timeline: Option<Timeline>,
    /// The newest event that is known to exist.
    pub(super) known: u64,

    // Of a conversation.
    pub(super) peer: Option<String>,
    pub(super) is_listed: bool,
    /// The row is the offline copy's, and the service has not confirmed it.
    pub(super) is_restored: bool,
    /// The read position without the offline copy's, which the service may never have heard of.
    pub(super) sure_read: u64,
    pub(super) typing: Vec<String>,
    /// Every event up to this one has come.
    pub(super) held: Option<u64>,
    /// Events that `resume` repeats show all changes up to this one.
    pub(super) as_of: u64,
    /// Its threads and all further ranges: they follow its events.
    pub(super) threads: Vec<Slot>,
    pub(super) page: Option<StoredPage>,

    // Of a thread.
    /// The seq of its first message.
    pub(super) thread: Option<u64>,
    pub(super) first: Option<Message>,
    pub(super) count: u64,
    pub(super) following: bool,
    /// The service has told its row, and live events have kept it right.
    pub(super) is_exact: bool,
    pub(super) error: Option<ServiceError>,
}

impl Place {
    pub(super) fn is_watched(&self) -> bool {
        self.timeline.as_ref().is_some_and(|timeline| timeline.viewers > 0)
    }

    pub(super) fn lines(&self) -> &[Line] {
        self.timeline.as_ref().map_or(&[], |timeline| &timeline.window.lines)
    }

    pub(super) fn quoted(&self) -> impl Iterator<Item = &Message> {
        self.timeline.iter().flat_map(|timeline| timeline.quotes.values()).filter_map(|quote| quote.message.as_ref())
    }

    /// Its messages, wherever they are held.
    pub(super) fn messages(&self) -> impl Iterator<Item = &Message> {
        let lines = self.lines().iter().chain(self.page.iter().flat_map(|page| &page.lines));
        lines.filter_map(Line::message).chain(self.quoted()).chain(&self.row.last).chain(&self.first)
    }

    /// Removes the messages for which `stays` is false, wherever they are held.
    pub(super) fn retain_messages(&mut self, stays: impl Fn(&mut Message) -> bool) {
        let mut singles = vec![&mut self.row.last, &mut self.first];
        let mut lists = Vec::from_iter(self.page.as_mut().map(|page| &mut page.lines));
        if let Some(timeline) = &mut self.timeline {
            singles.extend(timeline.quotes.values_mut().map(|quote| &mut quote.message));
            lists.push(&mut timeline.window.lines);
        }
        for single in singles {
            single.take_if(|message| !stays(message));
        }
        for lines in lists {
            lines.retain_mut(|line| line.message_mut().is_none_or(&stays));
        }
    }
}

/// Splits the id of a place into its conversation and its thread.
fn split_id(id: &str) -> (&str, Option<u64>) {
    let parts = id.strip_prefix("t:").and_then(|rest| rest.split_once(':'));
    let parts = parts.filter(|(_, conversation)| !conversation.starts_with("t:"));
    parts.and_then(|(seq, conversation)| Some((conversation, Some(seq.parse().ok()?)))).unwrap_or((id, None))
}

/// A group's own id, also from that of its conversation.
pub(super) fn group_of(id: &str) -> &str {
    id.strip_prefix("g:").unwrap_or(id)
}

impl Views {
    /// Returns `p:alice:bob`, `g:…`, or for a thread `t:SEQ:CONVERSATION`.
    pub fn place_id(&self, target: &Target) -> String {
        match target {
            Target::Group { group } => format!("g:{}", group_of(group)),
            Target::User { user } => format!("p:{}:{}", user.min(&self.user), user.max(&self.user)),
            Target::Conversation { conversation, thread: Some(seq @ 1..) } => {
                format!("t:{seq}:{}", split_id(conversation).0)
            }
            Target::Conversation { conversation: id, .. } | Target::Id(id) => id.clone(),
        }
    }

    /// The id of one of a place's ranges, each of which has its own loaded messages. Range 0 is the place itself.
    pub fn range_id(place: &str, number: usize) -> String {
        if number == 0 { place.to_owned() } else { format!("r:{number}:{place}") }
    }

    fn add_range(&mut self, id: &str, origin: Slot) -> Slot {
        let slot = self.places.len();
        let Place { parent, thread, .. } = self.places[origin];
        self.places.push(Place { id: id.to_owned(), parent, thread, origin: Some(origin), ..Place::default() });
        self.slots.insert(id.to_owned(), slot);
        self.places[parent].threads.push(slot);
        slot
    }

    /// The place that has the row of a range.
    pub(super) fn origin(&self, slot: Slot) -> Slot {
        self.places[slot].origin.unwrap_or(slot)
    }

    /// A place of which the service has told nothing yet.
    fn blank(&self, id: &str) -> Place {
        let users = id.strip_prefix("p:").and_then(|users| users.split_once(':'));
        let peer = users.map(|(first, second)| if first == self.user { second } else { first }.to_owned());
        let mut place = Place { id: id.to_owned(), peer, thread: split_id(id).1, ..Place::default() };
        if let Some(profile) = place.peer.as_ref().and_then(|peer| self.people.profiles.get(peer)) {
            profile.name_row(&mut place.row);
        }
        place
    }

    /// Finds or makes a place.
    pub(super) fn slot(&mut self, id: &str) -> Slot {
        if let Some(slot) = self.slots.get(id) {
            return *slot;
        }
        if let Some((_, place)) = id.strip_prefix("r:").and_then(|rest| rest.split_once(':')) {
            let origin = self.slot(place);
            return self.add_range(id, origin);
        }
        let (conversation, thread) = split_id(id);
        let parent = thread.map(|_| self.slot(conversation));
        let slot = self.places.len();
        self.places.push(Place { parent: parent.unwrap_or(slot), ..self.blank(id) });
        self.slots.insert(id.to_owned(), slot);
        if let Some(parent) = parent {
            self.places[parent].threads.push(slot);
        }
        slot
    }

    pub(super) fn slot_of(&mut self, target: &Target) -> Slot {
        self.slot(&self.place_id(target))
    }

    pub(super) fn thread_slot(&mut self, parent: Slot, seq: u64) -> Slot {
        self.slot(&format!("t:{seq}:{}", self.places[parent].id))
    }

    pub(super) fn parent(&self, slot: Slot) -> &Place {
        &self.places[self.places[slot].parent]
    }

    pub(super) fn slots_where(&self, wanted: fn(&Place) -> bool) -> Vec<Slot> {
        (0..self.places.len()).filter(|slot| wanted(&self.places[*slot])).collect()
    }

    pub(super) fn conversations(&self) -> Vec<Slot> {
        self.slots_where(|place| place.thread.is_none() && place.origin.is_none())
    }

    pub(super) fn with_threads(&self, slot: Slot) -> Vec<Slot> {
        [&[slot][..], &self.places[slot].threads].concat()
    }

    /// A request about a place.
    pub(super) fn request(&self, kind: &str, slot: Slot, fields: Value) -> Value {
        merged(json!({"type": kind, "conversation": self.parent(slot).id, "thread": self.places[slot].thread}), fields)
    }

    /// The request for one message of the place's conversation.
    pub(super) fn message_request(&self, slot: Slot, seq: u64) -> Value {
        self.request("history", self.places[slot].parent, json!({"after": seq - 1, "before": seq + 1, "limit": 1}))
    }

    /// Returns the place for a change of what lists show of it.
    pub(super) fn update(&mut self, slot: Slot) -> &mut Place {
        for one in self.with_threads(slot) {
            self.changed.insert(ViewKey::Conversation(self.places[one].id.clone()));
            match self.places[one].thread {
                Some(_) => self.threads_changed(),
                None => self.list_changed(),
            }
        }
        &mut self.places[slot]
    }

    pub(super) fn messages_changed(&mut self, slot: Slot) {
        for one in self.with_threads(slot) {
            self.changed.insert(ViewKey::Messages(self.places[one].id.clone()));
        }
        self.copy.is_behind = true;
    }
}
