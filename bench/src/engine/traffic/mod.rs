//! The state of a worker's groups, without sockets or clocks: decides which lanes may send, and checks acks and
//! deliveries.
//!
//! A lane is one sender's stream into one group. A message's slot is freed when its sender has the ack **and** every
//! member has the message; a closed loop then sends the lane's next one.

mod lanes;

use std::collections::{BTreeMap, BTreeSet};

use super::interval::LoadCounters;
use super::record::LatencyRecord;
use crate::check::{Broken, MessageArrival, OrderPosition, SeenMarks};
use crate::protocol::{DriverEvent, MemberOrder, MessageNumber, NUMBER_DIGITS};
use crate::summary::errors::{BACKLOG_FULL, DELIVERY_TIMEOUT, NOT_SENT};
use crate::workload::{GroupShape, Shape};
pub(crate) use lanes::LanePace;
use lanes::TrafficLane;

/// Maximum number of acks in the log.
const ACK_LOG: usize = 20_000_000;
/// Maximum number of violations that are described. Further ones are only counted.
const TOLD: usize = 20;

/// One member in one group.
struct MemberSeat {
    group: u32,
    joined: bool,
    /// The member no longer gets all events, and was told so.
    has_left: bool,
    position: OrderPosition,
    /// Index of the seat's first mark. There is one mark per lane of the group.
    marks: usize,
}

struct TrafficGroup {
    members: u32,
    private: bool,
    lanes: Vec<u32>,
    seats: Vec<u32>,
}

/// Work for the worker after events were processed.
#[derive(Default)]
pub(crate) struct Effects {
    /// Lanes that may send.
    pub(crate) lanes: Vec<u32>,
    /// Messages to send again, with the time.
    pub(crate) retries: Vec<(u64, MessageNumber)>,
    /// Users who became ready.
    pub(crate) ready: Vec<u32>,
    /// Users whose connection must be closed, with the reason.
    pub(crate) failed: Vec<(u32, String)>,
    /// Finished requests other than sends.
    pub(crate) answered: Vec<u32>,
    pub(crate) declined: Vec<u32>,
}

pub(crate) struct Traffic {
    order: MemberOrder,
    lanes: Vec<TrafficLane>,
    groups: Vec<TrafficGroup>,
    seats: Vec<MemberSeat>,
    marks: Vec<SeenMarks>,
    /// Seats of each user.
    seats_of: Vec<Vec<u32>>,
    lanes_of: Vec<Vec<u32>>,
    /// The text after the number, the same in every message.
    filler: Vec<u8>,
    pub(crate) record: LatencyRecord,
    pub(crate) counters: LoadCounters,
    pub(crate) broken: Broken,
    pub(crate) violations: Vec<String>,
    pub(crate) errors: BTreeMap<String, u64>,
    pub(crate) effects: Effects,
    /// Memberships that have begun since the worker last added them to those of all workers.
    pub(crate) joined: u64,
    /// Messages that are acked and delivered to all members, or finally refused.
    pub(crate) finished: u64,
    /// Events that the run has not caused.
    pub(crate) foreign: u64,
    /// The group and order number of each event that is none of the run's messages.
    pub(crate) passed: BTreeSet<(u32, u64)>,
    /// A refusal is final if its retry would come after this time.
    pub(crate) last_send_us: u64,
    /// If requested, the time and group of every ack.
    pub(crate) ack_log: Option<Vec<(u64, u32)>>,
}

impl Traffic {
    /// `mine` selects the groups of this worker.
    pub(crate) fn new(shape: &Shape, order: MemberOrder, payload: usize, mine: impl Fn(u32) -> bool) -> Self {
        let mut traffic = Self {
            order,
            lanes: Vec::new(),
            groups: Vec::new(),
            seats: Vec::new(),
            marks: Vec::new(),
            seats_of: vec![Vec::new(); shape.users as usize],
            lanes_of: vec![Vec::new(); shape.users as usize],
            filler: filler(payload),
            record: LatencyRecord::default(),
            counters: LoadCounters::default(),
            broken: Broken::default(),
            violations: Vec::new(),
            errors: BTreeMap::new(),
            effects: Effects::default(),
            joined: 0,
            finished: 0,
            foreign: 0,
            passed: BTreeSet::new(),
            last_send_us: u64::MAX,
            ack_log: None,
        };
        for (number, group) in shape.groups.iter().enumerate() {
            traffic.add(number as u32, group, mine(number as u32));
        }
        traffic
    }

    fn add(&mut self, number: u32, shape: &GroupShape, mine: bool) {
        let GroupShape { members, senders, private } = shape;
        let mut group =
            TrafficGroup { members: members.len() as u32, private: *private, lanes: Vec::new(), seats: Vec::new() };
        for (position, sender) in senders.iter().enumerate() {
            let lane = self.lanes.len() as u32;
            group.lanes.push(lane);
            self.lanes.push(TrafficLane::new(*sender, number, position));
            if mine {
                self.lanes_of[*sender as usize].push(lane);
            }
        }
        for member in members.iter().filter(|_| mine) {
            let seat = self.seats.len() as u32;
            group.seats.push(seat);
            self.seats_of[*member as usize].push(seat);
            let marks = self.marks.len();
            self.marks.resize(marks + senders.len(), SeenMarks::default());
            self.seats.push(MemberSeat {
                group: number,
                joined: false,
                has_left: false,
                position: OrderPosition::default(),
                marks,
            });
        }
        self.groups.push(group);
    }

    /// Lanes of this worker's groups.
    pub(crate) fn own_lanes(&self) -> Vec<u32> {
        let own = self.groups.iter().filter(|group| !group.seats.is_empty());
        own.flat_map(|group| group.lanes.iter().copied()).collect()
    }

    pub(crate) fn groups_of(&self, user: u32) -> Vec<u32> {
        self.seats_of[user as usize].iter().map(|seat| self.seats[*seat as usize].group).collect()
    }

    /// One of the user's groups, selected by `place`, with the last order number seen there.
    pub(crate) fn seen(&self, user: u32, place: u64) -> Option<(u32, u64)> {
        let seats = self.seats_of.get(user as usize).filter(|seats| !seats.is_empty())?;
        let seat = &self.seats[seats[(place % seats.len() as u64) as usize] as usize];
        Some((seat.group, seat.position.last().filter(|seq| *seq > 0)?))
    }

    /// Positions from which a user's new connection resumes. A private conversation without deliveries so far may have
    /// begun meanwhile, and resumes from its beginning.
    pub(crate) fn resume_positions(&self, user: u32) -> Vec<(u32, u64)> {
        let seats = self.seats_of[user as usize].iter().map(|seat| &self.seats[*seat as usize]);
        let position = |seat: &MemberSeat| {
            let begun = if self.groups[seat.group as usize].private { Some(0) } else { None };
            Some((seat.group, seat.position.last().or(begun)?))
        };
        seats.filter_map(position).collect()
    }

    /// Processes an event from a user's connection.
    pub(crate) fn on_event(&mut self, user: u32, event: DriverEvent<'_>, now_us: u64) {
        match event {
            DriverEvent::Delivered { group, seq, number, text } => {
                self.delivered(user, group, seq, number, text, now_us)
            }
            DriverEvent::Acked { number, seq, duplicate } => self.acked(number, seq, duplicate, now_us),
            DriverEvent::Refused { number, retry_after_ms, unknown, why } => {
                self.refused(number, retry_after_ms, unknown, why, now_us);
            }
            DriverEvent::Passed { group, seq } => self.pass(user, group, seq),
            DriverEvent::Foreign { place } => {
                self.foreign += 1;
                place.into_iter().for_each(|(group, seq)| self.pass(user, group, seq));
            }
            DriverEvent::Left { group, why } => {
                self.error(why.to_owned());
                self.seat(user, group).into_iter().for_each(|seat| self.seats[seat].has_left = true);
            }
            DriverEvent::Joined { group, after } => self.join(user, group, after),
            DriverEvent::Ready => self.effects.ready.push(user),
            DriverEvent::Answered { ask } => self.effects.answered.push(ask),
            DriverEvent::Declined { ask, why } => {
                self.effects.declined.push(ask);
                self.error(why.to_owned());
            }
            DriverEvent::Failed(why) => self.effects.failed.push((user, why)),
            DriverEvent::Broken(what) => {
                self.broken.other += 1;
                self.describe_violation(what);
            }
        }
    }

    fn pass(&mut self, user: u32, group: u32, seq: u64) {
        if let Some(seat) = self.seat(user, group).filter(|seat| !self.seats[*seat].has_left) {
            self.seats[seat].position.pass(self.order, Some(seq), &mut self.broken);
            self.passed.insert((group, seq));
        }
    }

    fn join(&mut self, user: u32, group: u32, after: Option<u64>) {
        let Some(seat) = self.seat(user, group).filter(|seat| !self.seats[*seat].has_left) else { return };
        let seat = &mut self.seats[seat];
        seat.position.joined(after, &mut self.broken);
        self.joined += u64::from(!std::mem::replace(&mut seat.joined, true));
    }

    fn delivered(&mut self, user: u32, group: u32, seq: Option<u64>, number: MessageNumber, text: &[u8], now_us: u64) {
        self.counters.delivered += 1;
        let Some(seat) = self.seat(user, group) else {
            return self.phantom(number, "was delivered to a user who is not a member");
        };
        let lane = self.lanes.get_mut(number.lane as usize).filter(|lane| lane.group == group);
        let Some(lane) = lane.filter(|lane| number.place > 0 && number.place <= lane.sent) else {
            return self.phantom(number, "was never sent to this group");
        };
        let seat = &mut self.seats[seat];
        if seat.has_left {
            return;
        }
        let in_order = seat.position.pass(self.order, seq, &mut self.broken);
        let duplicates = u64::from(!in_order);
        let marks = &mut self.marks[seat.marks + lane.position];
        while lane.refused.contains(&marks.awaited()) {
            marks.arrive(marks.awaited());
        }
        match marks.arrive(number.place) {
            MessageArrival::Next => {}
            MessageArrival::OutOfOrder => self.broken.reordered += u64::from(lane.out_of_order(number.place)),
            // Counted once, whichever check found it.
            MessageArrival::Again => return self.broken.duplicated += 1 - duplicates,
            MessageArrival::TooFar => self.broken.gaps += 1,
        }
        if text.len() != self.filler.len() || text[NUMBER_DIGITS..] != self.filler[NUMBER_DIGITS..] {
            return self.phantom(number, "was altered in transit");
        }
        let members = self.groups[group as usize].members;
        let Some(slot) = lane.slot(number.place) else { return self.phantom(number, "arrived too late or too often") };
        if !slot.agrees(seq) {
            self.broken.disagreed += 1;
        }
        slot.arrived += 1;
        self.record.delivery(slot.due_us, now_us);
        if slot.arrived == members {
            self.record.completion(slot.due_us, now_us);
            if slot.acked {
                self.free(number);
            }
        }
    }

    fn acked(&mut self, number: MessageNumber, seq: Option<u64>, duplicate: bool, now_us: u64) {
        let lane = self.lanes.get_mut(number.lane as usize);
        let Some((lane, members)) = lane.map(|lane| {
            let members = self.groups[lane.group as usize].members;
            (lane, members)
        }) else {
            return self.phantom(number, "was acked and never sent");
        };
        let Some(slot) = lane.slot(number.place).filter(|slot| !slot.acked) else {
            // After a retry both attempts may be acked.
            if !lane.retried {
                self.phantom(number, "was acked twice");
            }
            return;
        };
        slot.acked = true;
        let agrees = slot.agrees(seq);
        let due_us = slot.due_us;
        let complete = slot.arrived == members;
        let group = lane.group;
        lane.acked();
        if let Some(log) = self.ack_log.as_mut().filter(|log| log.len() < ACK_LOG) {
            log.push((now_us, group));
        }
        self.broken.disagreed += u64::from(!agrees);
        self.counters.acked += 1;
        self.counters.duplicate_acks += u64::from(duplicate);
        self.record.ack(due_us, now_us, members);
        if complete {
            self.free(number);
        } else {
            self.effects.lanes.push(number.lane);
        }
    }

    fn refused(&mut self, number: MessageNumber, retry_after_ms: Option<u64>, unknown: bool, why: &str, now_us: u64) {
        self.excuse(number);
        let Some(lane) = self.lanes.get_mut(number.lane as usize) else { return };
        let Some(slot) = lane.slot(number.place).filter(|slot| !slot.acked) else { return };
        slot.is_uncertain |= unknown || slot.arrived > 0;
        let retry_us = retry_after_ms.map(|after_ms| now_us.saturating_add(after_ms.saturating_mul(1_000)));
        match retry_us.filter(|at_us| *at_us <= self.last_send_us) {
            Some(at_us) => self.effects.retries.push((at_us, number)),
            // It counts among the sends without an answer.
            None if slot.is_uncertain => return,
            None => {
                lane.give_up(number.place);
                self.finished += 1;
                self.effects.lanes.push(number.lane);
            }
        }
        self.error(if unknown { format!("{why}, unknown") } else { why.to_owned() });
    }

    /// Frees the slot of a message that is acked and delivered to all members.
    fn free(&mut self, number: MessageNumber) {
        self.finished += 1;
        self.lanes[number.lane as usize].free(number.place);
        self.effects.lanes.push(number.lane);
    }

    fn phantom(&mut self, number: MessageNumber, what: &str) {
        self.broken.phantom += 1;
        self.describe_violation(format!("message {number} {what}"));
    }

    pub(crate) fn error(&mut self, what: String) {
        self.count_errors(what, 1);
    }

    fn count_errors(&mut self, what: String, count: u64) {
        if count > 0 {
            *self.errors.entry(what).or_default() += count;
            self.counters.errors += count;
        }
    }

    pub(crate) fn describe_violation(&mut self, what: String) {
        if self.violations.len() < TOLD {
            self.violations.push(what);
        }
    }

    fn seat(&self, user: u32, group: u32) -> Option<usize> {
        let seats = self.seats_of.get(user as usize)?;
        seats.iter().map(|seat| *seat as usize).find(|seat| self.seats[*seat].group == group)
    }

    // --- sending -------------------------------------------------------------------------------------------------

    pub(crate) fn open_lanes(&mut self, lanes: &[u32], pace: LanePace) {
        for lane in lanes {
            self.lanes[*lane as usize].open(pace);
        }
    }

    /// Closed loops stop. Open loops still send what waits.
    pub(crate) fn close_windows(&mut self, lanes: &[u32]) {
        for lane in lanes {
            self.lanes[*lane as usize].close();
        }
    }

    /// Queues a due message in a lane of an open loop.
    pub(crate) fn due(&mut self, lane: u32, due_us: u64) {
        if self.lanes[lane as usize].queue(due_us) {
            self.effects.lanes.push(lane);
        } else {
            self.error(BACKLOG_FULL.to_owned());
        }
    }

    pub(crate) fn backlog(&self) -> u64 {
        self.lanes.iter().map(|lane| lane.backlog() as u64).sum()
    }

    pub(crate) fn drop_backlog(&mut self) {
        let dropped: usize = self.lanes.iter_mut().map(TrafficLane::drop_backlog).sum();
        self.count_errors(NOT_SENT.to_owned(), dropped as u64);
    }

    /// The lane's next message, if it may send one: sender, group and number.
    pub(crate) fn next(&mut self, lane: u32, now_us: u64) -> Option<(u32, u32, MessageNumber)> {
        let number = lane;
        let lane = &mut self.lanes[lane as usize];
        let place = lane.next(now_us)?;
        self.counters.sent += 1;
        self.record.send(lane.slot(place).map_or(now_us, |slot| slot.due_us));
        Some((lane.sender, lane.group, MessageNumber { lane: number, place }))
    }

    /// Prepares to send a message again. Returns `None` if it was acked meanwhile.
    pub(crate) fn prepare_retry(&mut self, number: MessageNumber) -> Option<(u32, u32)> {
        let lane = self.lanes.get_mut(number.lane as usize)?;
        lane.slot(number.place).filter(|slot| !slot.acked)?;
        lane.retried = true;
        let sender = lane.sender;
        let group = lane.group;
        self.excuse(number);
        Some((sender, group))
    }

    fn excuse(&mut self, number: MessageNumber) {
        if let Some(lane) = self.lanes.get_mut(number.lane as usize) {
            self.broken.reordered -= lane.excuse(number.place);
        }
    }

    /// A user's unacked messages, to send again over a new connection.
    pub(crate) fn unacked(&mut self, user: u32) -> Vec<MessageNumber> {
        let lanes = self.lanes_of[user as usize].clone();
        let unacked = lanes.iter().flat_map(|lane| {
            self.lanes[*lane as usize].unacked_places().map(|place| MessageNumber { lane: *lane, place })
        });
        let unacked: Vec<MessageNumber> = unacked.collect();
        for number in &unacked {
            self.lanes[number.lane as usize].slot(number.place).into_iter().for_each(|slot| slot.is_uncertain = true);
        }
        unacked
    }

    pub(crate) fn text(&self, number: MessageNumber, text: &mut Vec<u8>) {
        text.clear();
        text.extend_from_slice(&self.filler);
        if let Some(digits) = text.first_chunk_mut() {
            number.write(digits);
        }
    }

    // --- the end -------------------------------------------------------------------------------------------------

    /// Messages sent and not yet complete.
    pub(crate) fn outstanding(&self) -> u64 {
        self.counters.sent - self.finished
    }

    /// The messages that were sent and not finally refused, and those that were.
    pub(crate) fn sent(&self, lane: u32) -> (u32, u32) {
        let lane = &self.lanes[lane as usize];
        let refused = lane.refused.len() as u32;
        (lane.sent - refused, refused)
    }

    pub(crate) fn has_unanswered(&self) -> bool {
        self.lanes.iter().any(|lane| lane.unacked > 0)
    }

    /// Counts missing deliveries of acked messages. They are lost only if the system `is_settled`: it has answered
    /// everything, and sends nothing more over open connections. Otherwise they may be late.
    pub(crate) fn count_losses(&mut self, is_settled: bool) {
        let mut lost = 0;
        let mut late = 0;
        for group in self.groups.iter().filter(|group| !group.seats.is_empty()) {
            let is_whole = group.seats.iter().all(|seat| !self.seats[*seat as usize].has_left);
            let slots = group.lanes.iter().flat_map(|lane| self.lanes[*lane as usize].slots());
            let missing: u64 = slots.filter(|slot| slot.acked).map(|it| u64::from(group.members - it.arrived)).sum();
            *if is_settled && is_whole { &mut lost } else { &mut late } += missing;
        }
        self.count_errors(DELIVERY_TIMEOUT.to_owned(), late);
        self.broken.lost += lost;
        if lost > 0 {
            self.describe_violation(format!("{lost} deliveries of acked messages are missing"));
        }
    }
}

/// Text that is varied enough to resist compression, and plain in every protocol.
fn filler(payload: usize) -> Vec<u8> {
    let text = b"the quick brown fox jumps over the lazy dog. ";
    (0..payload.max(NUMBER_DIGITS)).map(|at| text[at % text.len()]).collect()
}

#[cfg(test)]
mod tests;
