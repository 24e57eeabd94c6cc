//! One sender's stream into one group: messages in flight, and those that wait.

use std::collections::{BTreeSet, VecDeque};

use crate::check::marks::AHEAD;

/// Maximum number of waiting messages in a lane of an open loop. More are dropped and counted as errors.
const BACKLOG: usize = 100_000;
/// Maximum distance from a lane's first unanswered message. Up to there, members can distinguish late messages from
/// repeated ones. It is also the limit of a Campanile session for messages in flight.
const UNANSWERED: u32 = AHEAD;
/// Maximum number of slots for an open loop's lane: messages that are not acked or not yet delivered to all members.
const IN_FLIGHT_SLOTS: usize = 512;

/// Maximum number of out-of-order arrivals to remember. Further ones always count as violations.
const SUSPECTS: usize = 4_096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LanePace {
    /// Sends as soon as one of this many messages is complete.
    Window(u32),
    /// Sends messages that are due.
    Open,
}

/// A message in flight. The slot is free while `place` is 0.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct LaneSlot {
    place: u32,
    pub(crate) arrived: u32,
    /// The scheduled time of sending.
    pub(crate) due_us: u64,
    seq: u64,
    pub(crate) acked: bool,
    /// An attempt may have been applied without an answer, so a refusal of a later one proves nothing.
    pub(crate) is_uncertain: bool,
}

impl LaneSlot {
    /// Checks that this order number is the one that all others received.
    pub(crate) fn agrees(&mut self, seq: Option<u64>) -> bool {
        match seq {
            Some(seq) if self.seq == 0 => self.seq = seq,
            Some(seq) => return self.seq == seq,
            None => {}
        }
        true
    }
}

pub(crate) struct TrafficLane {
    pub(crate) sender: u32,
    pub(crate) group: u32,
    /// Index among the lanes of its group.
    pub(crate) position: usize,
    /// Number of messages sent. The last one has this number.
    pub(crate) sent: u32,
    pub(crate) unacked: u32,
    /// All messages up to this number are acked.
    settled: u32,
    in_flight: u32,
    /// A message was sent again, so acks may arrive twice.
    pub(crate) retried: bool,
    /// Messages up to this number may have overtaken one that was refused or sent again.
    excused: u32,
    /// Messages that arrived out of order, which a refusal in flight may still excuse.
    suspects: Vec<u32>,
    /// Messages that were refused and are not sent again.
    pub(crate) refused: BTreeSet<u32>,
    pace: LanePace,
    waiting: VecDeque<u64>,
    /// A ring: message n is at n modulo its length, which is a power of two.
    slots: Vec<LaneSlot>,
}

impl TrafficLane {
    pub(crate) fn new(sender: u32, group: u32, position: usize) -> Self {
        let waiting = VecDeque::new();
        let slots = Vec::new();
        Self {
            sender,
            group,
            position,
            sent: 0,
            unacked: 0,
            settled: 0,
            in_flight: 0,
            retried: false,
            excused: 0,
            suspects: Vec::new(),
            refused: BTreeSet::new(),
            pace: LanePace::Open,
            waiting,
            slots,
        }
    }

    /// Records an arrival out of order. Returns true if it is a violation, as far as is known.
    pub(crate) fn out_of_order(&mut self, place: u32) -> bool {
        let breaks = place > self.excused;
        if breaks && self.suspects.len() < SUSPECTS {
            self.suspects.push(place);
        }
        breaks
    }

    /// Called when a message is refused or sent again: those sent after it so far may arrive before it. Returns the
    /// number of recorded violations that this excuses.
    pub(crate) fn excuse(&mut self, place: u32) -> u64 {
        self.excused = self.sent;
        let before = self.suspects.len();
        self.suspects.retain(|suspect| *suspect < place);
        (before - self.suspects.len()) as u64
    }

    pub(crate) fn open(&mut self, pace: LanePace) {
        self.pace = pace;
        if let LanePace::Window(window) = pace {
            // A message may be complete long before the one before it.
            self.grow((window * 4).next_power_of_two() as usize);
        }
    }

    /// Sends only what already waits.
    pub(crate) fn close(&mut self) {
        self.pace = LanePace::Open;
    }

    /// Enlarges the ring. Messages in flight keep their numbers.
    fn grow(&mut self, slots: usize) {
        if slots <= self.slots.len() {
            return;
        }
        let mut grown = vec![LaneSlot::default(); slots];
        for slot in self.slots.iter().filter(|slot| slot.place > 0) {
            grown[slot.place as usize & (slots - 1)] = *slot;
        }
        self.slots = grown;
    }

    pub(crate) fn slot(&mut self, place: u32) -> Option<&mut LaneSlot> {
        let mask = self.slots.len().wrapping_sub(1);
        self.slots.get_mut(place as usize & mask).filter(|slot| slot.place == place && place > 0)
    }

    pub(crate) fn slots(&self) -> impl Iterator<Item = &LaneSlot> {
        self.slots.iter().filter(|slot| slot.place > 0)
    }

    pub(crate) fn unacked_places(&self) -> impl Iterator<Item = u32> {
        let mut places: Vec<u32> = self.slots().filter(|slot| !slot.acked).map(|slot| slot.place).collect();
        places.sort_unstable();
        places.into_iter()
    }

    /// Queues a due message. Returns false if too many wait.
    pub(crate) fn queue(&mut self, due_us: u64) -> bool {
        let room = self.waiting.len() < BACKLOG;
        if room {
            self.waiting.push_back(due_us);
        }
        room
    }

    pub(crate) fn backlog(&self) -> usize {
        self.waiting.len()
    }

    /// Drops the messages that wait, and returns their number.
    pub(crate) fn drop_backlog(&mut self) -> usize {
        std::mem::take(&mut self.waiting).len()
    }

    fn is_taken(&self, place: u32) -> bool {
        self.slots.get(place as usize & self.slots.len().wrapping_sub(1)).is_none_or(|slot| slot.place > 0)
    }

    /// Reserves the number of the next message, if the lane may send now.
    pub(crate) fn next(&mut self, now_us: u64) -> Option<u32> {
        let place = self.sent + 1;
        // Most lanes of a large load need few slots.
        while self.is_taken(place) && !self.waiting.is_empty() && self.slots.len() < IN_FLIGHT_SLOTS {
            self.grow(self.slots.len().max(1) * 2);
        }
        if self.is_taken(place) || place - self.settled > UNANSWERED {
            return None;
        }
        let due_us = match self.pace {
            LanePace::Window(window) => (self.in_flight < window).then_some(now_us)?,
            LanePace::Open => self.waiting.pop_front()?,
        };
        self.sent = place;
        self.unacked += 1;
        self.in_flight += 1;
        let at = place as usize & (self.slots.len() - 1);
        self.slots[at] = LaneSlot { place, due_us, ..LaneSlot::default() };
        Some(place)
    }

    /// Records the first ack of a message.
    pub(crate) fn acked(&mut self) {
        self.unacked -= 1;
        while self.settled < self.sent && self.slot(self.settled + 1).is_none_or(|slot| slot.acked) {
            self.settled += 1;
        }
    }

    /// The message keeps its place in a closed loop's window, which would otherwise flood the system with refused sends.
    pub(crate) fn give_up(&mut self, place: u32) {
        if let Some(slot) = self.slot(place) {
            *slot = LaneSlot::default();
            self.refused.insert(place);
            self.acked();
        }
    }

    pub(crate) fn free(&mut self, place: u32) {
        if let Some(slot) = self.slot(place) {
            *slot = LaneSlot::default();
            self.in_flight -= 1;
        }
    }
}
