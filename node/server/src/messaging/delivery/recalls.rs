//! Tracks messages that were recalled, or have expired, while their events waited for a worker. So a recalled text is
//! not delivered any more, and no storage has to be read for that.
//!
//! Each shard has a chain with a link for every log entry that recalled messages. A batch of events keeps the end of
//! the chain from before the batch was applied, and finds later recalls from there. A link is freed with the oldest
//! batch that can reach it.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use chat::event::{Committed, Event, SequencedEvent};
use chat::ids::{AppId, ConversationId, ShardId};
use parking_lot::Mutex;

/// The end of each shard's chain.
#[derive(Debug, Default)]
pub(super) struct RecallChains(Mutex<HashMap<ShardId, RecallPoint>>);

/// A point in a shard's chain.
#[derive(Debug, Clone, Default)]
pub(super) struct RecallPoint(Arc<ChainPoint>);

#[derive(Debug, Default)]
struct ChainPoint {
    /// Set once, when the chain grows.
    next: OnceLock<ChainLink>,
}

#[derive(Debug)]
struct ChainLink {
    recalled: RecalledByEntry,
    point: Arc<ChainPoint>,
}

#[derive(Debug)]
enum RecalledByEntry {
    Messages(Vec<RecalledMessage>),
    /// Events of the shard were missed: any message may have been recalled.
    Unknown,
}

#[derive(Debug)]
struct RecalledMessage {
    app: AppId,
    conversation: ConversationId,
    seq: u64,
}

/// Messages that were recalled after a point of a chain. `None` if that is unknown.
pub(super) struct RecalledSince<'c>(Option<HashSet<(&'c AppId, &'c ConversationId, u64)>>);

impl RecallChains {
    /// Adds the recalls among the events of one log entry. Returns the point before them, because a message and its
    /// recall may be in the same entry.
    pub(super) fn add(&self, shard: ShardId, events: &[Committed]) -> RecallPoint {
        let messages: Vec<RecalledMessage> = events.iter().filter_map(recalled).collect();
        let mut chains = self.0.lock();
        let end = chains.entry(shard).or_default();
        if messages.is_empty() {
            return end.clone();
        }
        end.grow(RecalledByEntry::Messages(messages))
    }

    /// Events of the shard were missed.
    pub(super) fn add_gap(&self, shard: ShardId) {
        self.0.lock().entry(shard).or_default().grow(RecalledByEntry::Unknown);
    }
}

fn recalled(event: &Committed) -> Option<RecalledMessage> {
    let Committed::Sequenced(SequencedEvent { app, conversation, event, .. }) = event else { return None };
    let (Event::Recalled { target, .. } | Event::Expired { target }) = event else { return None };
    Some(RecalledMessage { app: app.clone(), conversation: conversation.clone(), seq: *target })
}

impl RecallPoint {
    /// Moves to the new end of its chain. Returns the old end.
    fn grow(&mut self, recalled: RecalledByEntry) -> Self {
        let end = Self::default();
        let before = std::mem::replace(self, end.clone());
        // The end of a chain has no next link, because chains only grow under the lock.
        let _ = before.0.next.set(ChainLink { recalled, point: end.0 });
        before
    }

    pub(super) fn recalled_since(&self) -> RecalledSince<'_> {
        let mut found = HashSet::new();
        let mut point = &self.0;
        while let Some(link) = point.next.get() {
            match &link.recalled {
                RecalledByEntry::Messages(messages) => {
                    found.extend(messages.iter().map(|message| (&message.app, &message.conversation, message.seq)));
                }
                RecalledByEntry::Unknown => return RecalledSince(None),
            }
            point = &link.point;
        }
        RecalledSince(Some(found))
    }
}

impl RecalledSince<'_> {
    /// Returns true if the event is a recalled message, or an edit of one. `None` if that is unknown.
    pub(super) fn has(&self, event: &SequencedEvent) -> Option<bool> {
        let target = match &event.event {
            Event::Message { .. } => event.seq,
            Event::Edited { target, .. } => *target,
            _ => return Some(false),
        };
        self.0.as_ref().map(|recalled| recalled.contains(&(&event.app, &event.conversation, target)))
    }

    /// Returns true if no message was recalled.
    pub(super) fn is_empty(&self) -> bool {
        self.0.as_ref().is_some_and(HashSet::is_empty)
    }
}

impl Drop for ChainPoint {
    fn drop(&mut self) {
        // Frees the links one by one. Links that free each other would overflow the stack in a long chain.
        let mut next = self.next.take();
        while let Some(link) = next {
            next = Arc::into_inner(link.point).and_then(|mut point| point.next.take());
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::event::SealedBody;
    use chat::ids::{ClientMsgId, GroupId, UserId};
    use uuid::Uuid;

    use super::*;

    const SHARD: ShardId = ShardId(3);

    fn event(seq: u64, event: Event) -> SequencedEvent {
        let conversation = ConversationId::Group(GroupId(Uuid::from_u128(1)));
        SequencedEvent { app: AppId::new("main").unwrap(), conversation, seq, time_ms: 0, event }
    }

    fn alice() -> UserId {
        UserId::new("alice").unwrap()
    }

    fn message(seq: u64) -> SequencedEvent {
        let client_msg_id = ClientMsgId(Uuid::from_u128(1));
        let body = None::<SealedBody>;
        event(seq, Event::Message { author: alice(), client_msg_id, body, relations: None })
    }

    fn edit(seq: u64, target: u64) -> SequencedEvent {
        event(seq, Event::Edited { target, by: alice(), client_msg_id: ClientMsgId(Uuid::from_u128(2)), body: None })
    }

    fn recall(target: u64) -> Committed {
        Committed::Sequenced(event(99, Event::Recalled { target, by: alice() }))
    }

    #[test]
    fn a_message_is_known_to_be_recalled_by_whatever_came_after_it() {
        let chains = RecallChains::default();
        chains.add(SHARD, &[recall(4)]);
        let point = chains.add(SHARD, &[Committed::Sequenced(message(5)), recall(5)]);
        assert_eq!(point.recalled_since().has(&message(5)), Some(true), "its recall is in the same entry");
        assert_eq!(point.recalled_since().has(&message(4)), Some(false), "that was before");
        chains.add(ShardId(4), &[recall(6)]);
        assert_eq!(point.recalled_since().has(&edit(7, 6)), Some(false), "that is another shard's");
        chains.add(SHARD, &[Committed::Sequenced(event(98, Event::Expired { target: 6 }))]);
        let since = point.recalled_since();
        let found = (since.has(&message(6)), since.has(&edit(7, 6)), since.has(&edit(6, 3)));
        assert_eq!(found, (Some(true), Some(true), Some(false)));
        assert!(!since.is_empty() && chains.add(SHARD, &[]).recalled_since().is_empty());
    }

    #[test]
    fn after_a_gap_nothing_is_known_of_the_messages_before_it() {
        let chains = RecallChains::default();
        let before = chains.add(SHARD, &[]);
        chains.add_gap(SHARD);
        assert_eq!(before.recalled_since().has(&message(1)), None);
        assert_eq!(before.recalled_since().has(&event(1, Event::Left { user: alice() })), Some(false));
        assert!(!before.recalled_since().is_empty() && chains.add(SHARD, &[]).recalled_since().is_empty());
    }

    #[test]
    fn a_long_chain_is_freed_with_its_oldest_point() {
        let chains = RecallChains::default();
        let oldest = chains.add(SHARD, &[]);
        let second = {
            chains.add(SHARD, &[recall(1)]);
            Arc::downgrade(&chains.add(SHARD, &[recall(2)]).0)
        };
        (0..200_000).for_each(|seq| drop(chains.add(SHARD, &[recall(seq)])));
        assert!(second.upgrade().is_some());
        drop(oldest);
        assert!(second.upgrade().is_none());
    }
}
