//! Delivers events to the user, each exactly once and in order per conversation, whatever happens to the connection.
//! The history on the server serves as the queue: an event that cannot be delivered now is left out and read from the
//! history later, so that neither a gap nor a slow reader needs an unbounded buffer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::ids::ConversationId;
use protocol::limits;
use protocol::wire::{Position, Resumption, ResyncReason, WireEvent};

use crate::event::ClientEvent;

/// Maximum number of events that wait for the user. Further ones are left out and read again later.
pub(crate) const READY_EVENTS: usize = 512;
/// Number of waiting items at which the connection is no longer read. Leaves space for one or two notices about every
/// conversation, so that only a service that changes the user's list all the time reaches it.
pub(crate) const READY_HARD: usize = READY_EVENTS + 2 * limits::USER_CONVERSATIONS;
/// Events that are kept per conversation while the gap before them is being filled.
const STASH_EVENTS: usize = 64;

/// An event in the form in which a client holds it.
pub trait Sequenced {
    /// What the user gets: such an event, or a notice.
    type Item: From<ClientEvent> + std::fmt::Debug;

    fn conversation(&self) -> &ConversationId;
    fn seq(&self) -> u64;
    fn into_item(self) -> Self::Item;
}

impl Sequenced for WireEvent {
    type Item = ClientEvent;

    fn conversation(&self) -> &ConversationId {
        &self.conversation
    }

    fn seq(&self) -> u64 {
        self.seq
    }

    fn into_item(self) -> ClientEvent {
        ClientEvent::Event(self)
    }
}

/// The state of one conversation.
#[derive(Debug)]
struct Cursor<E> {
    /// The last delivered event. All earlier ones are delivered as well, or known to be unreadable.
    delivered_through: u64,
    /// The last event that is known to exist.
    newest_known: u64,
    /// The last event that was read from the history. A live copy of it is no error of the service.
    read_through: u64,
    /// Events after a gap.
    stash: BTreeMap<u64, E>,
    /// The number of the history page that was requested.
    pending_page: Option<u64>,
    /// Set if the history is refused. The user is then no longer a member, and a notice of that will follow. Events
    /// before the notice come after a gap that cannot be filled.
    ended: bool,
    /// Set if events were left out for lack of space, so that a gap is no error of the service.
    has_skipped: bool,
}

impl<E> Cursor<E> {
    fn at(seq: u64) -> Self {
        Self {
            delivered_through: seq,
            newest_known: seq,
            read_through: 0,
            stash: BTreeMap::new(),
            pending_page: None,
            ended: false,
            has_skipped: false,
        }
    }
}

/// A request for a history page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    pub conversation: ConversationId,
    /// The position after which the page starts.
    pub after: u64,
    /// Unique for each page, because the user may leave a conversation and join it again before the page arrives.
    number: u64,
}

#[derive(Debug)]
pub struct Delivery<E: Sequenced = WireEvent> {
    cursors: BTreeMap<ConversationId, Cursor<E>>,
    /// Conversations with missing events (`delivered_through < newest_known`) and without a pending request.
    incomplete: BTreeSet<ConversationId>,
    ready: VecDeque<E::Item>,
    /// Errors of the service: live events that arrived twice, or after a gap.
    pub duplicates: u64,
    pub gaps: u64,
    /// Requested history pages.
    pub backfills: u64,
}

impl<E: Sequenced> Delivery<E> {
    pub fn new(have: impl IntoIterator<Item = Position>) -> Self {
        let cursor = |p: Position| (p.conversation, Cursor::at(p.seq));
        Self {
            cursors: have.into_iter().map(cursor).collect(),
            incomplete: BTreeSet::new(),
            ready: VecDeque::new(),
            duplicates: 0,
            gaps: 0,
            backfills: 0,
        }
    }

    pub fn has_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    pub fn congested(&self) -> bool {
        self.ready.len() >= READY_HARD
    }

    pub fn pop(&mut self) -> Option<E::Item> {
        self.ready.pop_front()
    }

    /// Adds an item without a sequence number. Notices that only describe the current moment are left out if the reader
    /// is slow.
    pub fn add_notice(&mut self, event: ClientEvent) {
        let momentary = matches!(
            event,
            ClientEvent::ReadMoved { .. }
                | ClientEvent::ThreadMoved { .. }
                | ClientEvent::DeliveredMoved { .. }
                | ClientEvent::Stream { .. }
                | ClientEvent::Typing { .. }
                | ClientEvent::Signal { .. }
                | ClientEvent::PollChanged { .. }
                | ClientEvent::Disconnected { .. }
                | ClientEvent::Reconnected
                | ClientEvent::Goaway { .. }
        );
        if !momentary || self.ready.len() < READY_EVENTS {
            self.ready.push_back(event.into());
        }
    }

    /// The positions for `resume`.
    pub fn positions(&self) -> impl Iterator<Item = Position> {
        self.cursors
            .iter()
            .map(|(conversation, c)| Position { conversation: conversation.clone(), seq: c.delivered_through })
    }

    /// Receives a live event.
    pub fn on_event(&mut self, event: E) {
        let has_space = self.ready.len() < READY_EVENTS;
        let Some(cursor) = self.cursors.get_mut(event.conversation()) else {
            // The conversation was not announced. Events before its first one are not expected.
            let held = event.seq().saturating_sub(1);
            self.cursors.insert(event.conversation().clone(), Cursor::at(held));
            return self.on_event(event);
        };
        if cursor.ended {
            return;
        }
        cursor.newest_known = cursor.newest_known.max(event.seq());
        if event.seq() <= cursor.delivered_through {
            self.duplicates += u64::from(event.seq() > cursor.read_through);
        } else if event.seq() == cursor.delivered_through + 1 && has_space {
            cursor.delivered_through = event.seq();
            let stashed = (!cursor.stash.is_empty()).then(|| event.conversation().clone());
            self.ready.push_back(event.into_item());
            if let Some(conversation) = stashed {
                self.deliver_stashed(&conversation);
            }
        } else {
            self.hold_back(event);
        }
    }

    /// Handles an event that cannot be delivered now, because it follows a gap or the reader is slow.
    fn hold_back(&mut self, event: E) {
        let Some(cursor) = self.cursors.get_mut(event.conversation()) else { return };
        let gap = event.seq() > cursor.delivered_through + 1;
        self.gaps += u64::from(gap && cursor.pending_page.is_none() && !cursor.has_skipped && cursor.stash.is_empty());
        cursor.has_skipped |= !gap;
        if cursor.pending_page.is_none() {
            self.incomplete.insert(event.conversation().clone());
        }
        if gap && !cursor.has_skipped && cursor.stash.len() < STASH_EVENTS {
            cursor.stash.insert(event.seq(), event);
        }
    }

    /// Delivers stored events that follow without a gap.
    fn deliver_stashed(&mut self, conversation: &ConversationId) {
        let Some(cursor) = self.cursors.get_mut(conversation) else { return };
        while let Some(entry) = cursor.stash.first_entry() {
            if *entry.key() > cursor.delivered_through + 1 || self.ready.len() >= READY_EVENTS {
                break;
            }
            let event = entry.remove();
            if event.seq() == cursor.delivered_through + 1 {
                cursor.delivered_through = event.seq();
                self.ready.push_back(event.into_item());
            }
        }
        if cursor.delivered_through >= cursor.newest_known {
            cursor.has_skipped = false;
            self.incomplete.remove(conversation);
        }
    }

    /// Returns the next history page to request.
    pub fn next_backfill(&mut self) -> Option<Page> {
        if self.ready.len() > READY_EVENTS / 2 {
            return None;
        }
        let conversation = self.incomplete.pop_first()?;
        let cursor = self.cursors.get_mut(&conversation)?;
        self.backfills += 1;
        cursor.pending_page = Some(self.backfills);
        Some(Page { conversation, after: cursor.delivered_through, number: self.backfills })
    }

    /// Returns the state of the conversation that waits for this page.
    fn take_pending(&mut self, page: &Page) -> Option<&mut Cursor<E>> {
        let cursor = self.cursors.get_mut(&page.conversation)?;
        cursor.pending_page.take_if(|number| *number == page.number).map(|_| cursor)
    }

    /// Receives a page that was requested by [`Self::next_backfill`].
    pub fn on_page(&mut self, page: &Page, events: Vec<E>, head: u64) {
        if self.take_pending(page).is_none() {
            return;
        }
        let conversation = &page.conversation;
        let Some(cursor) = self.cursors.get_mut(conversation) else { return };
        cursor.newest_known = cursor.newest_known.max(head);
        let first_readable = events.first().map_or(head + 1, |event| event.seq());
        if first_readable > cursor.delivered_through + 1 {
            // The events in between are no longer available to this user, who must be told.
            cursor.delivered_through = first_readable - 1;
            cursor.newest_known = cursor.newest_known.max(cursor.delivered_through);
            let conversation = conversation.clone();
            let next_seq = first_readable;
            self.ready
                .push_back(ClientEvent::MustResync { conversation, reason: ResyncReason::Retention, next_seq }.into());
        }
        for event in events {
            cursor.read_through = cursor.read_through.max(event.seq());
            if event.seq() == cursor.delivered_through + 1 && self.ready.len() < READY_EVENTS {
                cursor.delivered_through = event.seq();
                self.ready.push_back(event.into_item());
            }
        }
        if cursor.delivered_through < cursor.newest_known {
            self.incomplete.insert(conversation.clone());
        }
        self.deliver_stashed(conversation);
    }

    /// The history of the conversation is refused. The node will announce the end of the conversation.
    pub fn on_page_refused(&mut self, page: &Page) {
        if let Some(cursor) = self.take_pending(page) {
            cursor.ended = true;
            cursor.stash.clear();
        }
        self.incomplete.remove(&page.conversation);
    }

    /// Receives the result of `resume` for one conversation.
    pub fn resumed(&mut self, resumption: Resumption) {
        let Resumption { conversation, live_after, head, gone, .. } = resumption;
        if gone {
            return self.removed(&conversation);
        }
        let Some(cursor) = self.cursors.get_mut(&conversation) else {
            return self.added(conversation, live_after);
        };
        if head < cursor.delivered_through {
            return self.must_resync(conversation, ResyncReason::Epoch, 1);
        }
        // The node does not send events up to `live_after` itself, so they are read from the history.
        cursor.newest_known = cursor.newest_known.max(live_after);
        if cursor.delivered_through < cursor.newest_known {
            self.incomplete.insert(conversation);
        }
    }

    pub fn added(&mut self, conversation: ConversationId, live_after: u64) {
        if let Some(cursor) = self.cursors.get_mut(&conversation) {
            cursor.newest_known = cursor.newest_known.max(live_after);
            if cursor.delivered_through < cursor.newest_known && cursor.pending_page.is_none() && !cursor.ended {
                self.incomplete.insert(conversation);
            }
            return;
        }
        self.cursors.insert(conversation.clone(), Cursor::at(live_after));
        self.add_notice(ClientEvent::ConversationAdded { conversation, live_after });
    }

    /// Continues after `seq`. A screen skips a long gap in this way, where a program would read every event.
    pub fn skip_to(&mut self, conversation: ConversationId, seq: u64) {
        let cursor = self.cursors.entry(conversation.clone()).or_insert_with(|| Cursor::at(seq));
        let stash = std::mem::take(&mut cursor.stash);
        *cursor = Cursor { newest_known: cursor.newest_known.max(seq), stash, ..Cursor::at(seq) };
        self.incomplete.insert(conversation.clone());
        self.deliver_stashed(&conversation);
    }

    pub fn removed(&mut self, conversation: &ConversationId) {
        self.incomplete.remove(conversation);
        if self.cursors.remove(conversation).is_some() {
            self.add_notice(ClientEvent::ConversationRemoved { conversation: conversation.clone() });
        }
    }

    /// Events below `oldest_seq` are deleted, and the node continues with that one. If the previous event was
    /// delivered, none is missing.
    pub fn trimmed(&mut self, conversation: ConversationId, oldest_seq: u64) {
        let Some(cursor) =
            self.cursors.get_mut(&conversation).filter(|cursor| cursor.delivered_through + 1 < oldest_seq)
        else {
            return;
        };
        cursor.delivered_through = oldest_seq - 1;
        cursor.newest_known = cursor.newest_known.max(cursor.delivered_through);
        cursor.stash = cursor.stash.split_off(&oldest_seq);
        if cursor.delivered_through == cursor.newest_known {
            self.incomplete.remove(&conversation);
        }
        let id = conversation.clone();
        let reason = ResyncReason::Retention;
        self.add_notice(ClientEvent::MustResync { conversation: id, reason, next_seq: oldest_seq });
        self.deliver_stashed(&conversation);
    }

    pub fn must_resync(&mut self, conversation: ConversationId, reason: ResyncReason, next_seq: u64) {
        let held = next_seq.saturating_sub(1);
        // Expects at least one event, so that the first page returns the real last event.
        let cursor = Cursor { newest_known: next_seq.max(1), read_through: u64::MAX, ..Cursor::at(held) };
        self.cursors.insert(conversation.clone(), cursor);
        self.incomplete.insert(conversation.clone());
        self.add_notice(ClientEvent::MustResync { conversation, reason, next_seq: held + 1 });
    }

    /// The service was restored from a backup, so all positions are invalid.
    pub fn epoch_changed(&mut self) {
        let conversations: Vec<ConversationId> = self.cursors.keys().cloned().collect();
        for conversation in conversations {
            self.must_resync(conversation, ResyncReason::Epoch, 1);
        }
        // The next `resume` requests everything again.
        self.disconnected();
    }

    /// The connection is lost, together with all pending requests. The next one starts after `delivered_through`.
    pub fn disconnected(&mut self) {
        self.incomplete.clear();
        for cursor in self.cursors.values_mut() {
            let Cursor { delivered_through: held, read_through: covered, .. } = *cursor;
            *cursor = Cursor { read_through: covered, ..Cursor::at(held) };
        }
    }
}

#[cfg(test)]
mod tests;
