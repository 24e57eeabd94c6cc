//! The nodes that subscribe to a shard here, their keys, and their positions.

use std::collections::HashMap;

use bytestring::ByteString;
use chat::event::{Committed, SequencedEvent};
use chat::ids::{NodeId, ShardId};

use super::keys;
use crate::peer::message::{StreamPosition, StreamedEntry};
use crate::peer::streamed::StreamedEvents;

/// A set of nodes with one bit for each slot of [`Subscribers::nodes`]. A cluster has no more nodes than this has bits.
type SubscriberSet = u64;

#[derive(Debug, Clone, Copy)]
struct Subscriber {
    node: NodeId,
    epoch: u64,
    /// The number of the last entry that was sent to it.
    last_number: u64,
}

/// An entry that is ready to be sent.
#[derive(Debug, Default)]
pub(super) struct OutgoingEntry {
    pub(super) nodes: Vec<(NodeId, StreamedEntry)>,
    /// The client frame of each event, if it was written. Empty if no node receives any event.
    pub(super) frames: Vec<Option<ByteString>>,
}

#[derive(Debug, Default)]
pub(super) struct Subscribers {
    nodes: Vec<Option<Subscriber>>,
    keys: HashMap<u64, SubscriberSet>,
}

impl Subscribers {
    /// Adds the node with a new subscription. Returns `false` if there is no free slot.
    pub(super) fn add(&mut self, node: NodeId, epoch: u64, keys: &[u64]) -> bool {
        self.remove(node);
        let free = self.nodes.iter().position(Option::is_none).unwrap_or(self.nodes.len());
        if free >= SubscriberSet::BITS as usize {
            return false;
        }
        if free == self.nodes.len() {
            self.nodes.push(None);
        }
        self.nodes[free] = Some(Subscriber { node, epoch, last_number: 0 });
        self.add_keys(free, keys);
        true
    }

    fn add_keys(&mut self, slot: usize, keys: &[u64]) {
        for key in keys {
            *self.keys.entry(*key).or_default() |= 1 << slot;
        }
    }

    pub(super) fn remove(&mut self, node: NodeId) {
        let Some(slot) = self.slot(node) else { return };
        self.nodes[slot] = None;
        self.keys.retain(|_, subscribers| {
            *subscribers &= !(1 << slot);
            *subscribers != 0
        });
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    pub(super) fn of_key(&self, key: u64) -> impl Iterator<Item = NodeId> {
        let slots = self.keys.get(&key).copied().unwrap_or(0);
        let listening = self.nodes.iter().enumerate().filter(move |(slot, _)| slots & (1 << slot) != 0);
        listening.filter_map(|(_, subscriber)| subscriber.map(|subscriber| subscriber.node))
    }

    fn slot(&self, node: NodeId) -> Option<usize> {
        self.nodes.iter().position(|subscriber| subscriber.is_some_and(|known| known.node == node))
    }

    /// Changes the keys of a subscription. Returns `false` if the node has no subscription with this epoch.
    pub(super) fn update(&mut self, node: NodeId, epoch: u64, added: &[u64], removed: &[u64]) -> bool {
        let Some(slot) = self.slot(node).filter(|place| self.nodes[*place].is_some_and(|known| known.epoch == epoch))
        else {
            return false;
        };
        for key in removed {
            if let Some(subscribers) = self.keys.get_mut(key) {
                *subscribers &= !(1 << slot);
                if *subscribers == 0 {
                    self.keys.remove(key);
                }
            }
        }
        self.add_keys(slot, added);
        true
    }

    /// Prepares an entry for all subscribers, or for one node `only`. `write_frame` is
    /// [`crate::callbacks::ApplyListener::frame`].
    pub(super) fn prepare_entry(
        &mut self,
        shard: ShardId,
        index: u64,
        events: &[Committed],
        only: Option<NodeId>,
        write_frame: impl Fn(&SequencedEvent) -> Option<ByteString>,
    ) -> OutgoingEntry {
        if self.keys.is_empty() {
            return OutgoingEntry::default();
        }
        let allowed = only.map_or(SubscriberSet::MAX, |only| self.slot(only).map_or(0, |slot| 1 << slot));
        let recipients_of = |event: &Committed| {
            let mut recipients = 0;
            keys::for_each_key(event, |key| recipients |= self.keys.get(&key).copied().unwrap_or(0));
            recipients & allowed
        };
        let recipients: Vec<SubscriberSet> = events.iter().map(recipients_of).collect();
        let any_recipient = recipients.iter().fold(0, |all, places| all | places);
        if any_recipient == 0 {
            return OutgoingEntry::default();
        }
        let frame = |(event, event_recipients): (&Committed, &SubscriberSet)| match event {
            Committed::Sequenced(event) if *event_recipients != 0 => write_frame(event),
            _ => None,
        };
        let frames: Vec<Option<ByteString>> = events.iter().zip(&recipients).map(frame).collect();
        // Most nodes receive the same events, which are then encoded only once.
        let mut encoded: Vec<(Vec<usize>, StreamedEvents)> = Vec::new();
        let mut nodes = Vec::new();
        for (slot, subscriber) in self.nodes.iter_mut().enumerate() {
            let bit = 1 << slot;
            let Some(listening) = subscriber.as_mut().filter(|_| any_recipient & bit != 0) else { continue };
            let chosen: Vec<usize> = (0..events.len()).filter(|event| recipients[*event] & bit != 0).collect();
            let cached = encoded.iter().find(|(same, _)| *same == chosen).map(|(_, events)| events.clone());
            let events = match cached {
                Some(events) => events,
                None => {
                    let chosen_events: Vec<_> =
                        chosen.iter().map(|event| (&events[*event], frames[*event].as_ref())).collect();
                    // The events of an entry are never larger than a frame.
                    let Ok(streamed) = StreamedEvents::encode(&chosen_events) else { continue };
                    encoded.push((chosen, streamed.clone()));
                    streamed
                }
            };
            listening.last_number += 1;
            let Subscriber { node, epoch, last_number: number } = *listening;
            nodes.push((node, StreamedEntry { shard, epoch, number, index, events }));
        }
        OutgoingEntry { nodes, frames }
    }

    /// The position of each subscriber, if everything up to entry `through` was sent.
    pub(super) fn positions(&self, shard: ShardId, through: u64) -> impl Iterator<Item = (NodeId, StreamPosition)> {
        self.nodes.iter().flatten().map(move |subscriber| {
            let Subscriber { node, epoch, last_number: number } = *subscriber;
            (node, StreamPosition { shard, epoch, number, through })
        })
    }
}
