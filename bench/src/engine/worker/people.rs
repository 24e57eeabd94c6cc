//! Lets users behave like people: they type before they send, read what arrives, and ping when all is silent.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::time::Duration;

use super::LoadWorker;
use super::running::LoadStage;
use crate::habits::{Habits, WritingStep};
use crate::protocol::{DriverRequest, Protocol};
use crate::random::random_below;

/// Before the load, people open their groups only while fewer requests than this are unanswered.
const REQUESTS_AT_ONCE: usize = 32;
const SECOND_US: u64 = 1_000_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    Write(WritingStep),
    Read,
    Ping,
}

pub(super) struct People {
    habits: Habits,
    /// Those who have logged in, and have not opened their group yet.
    pub(super) arriving: VecDeque<u32>,
    planned: BinaryHeap<Reverse<(u64, u32, Action)>>,
    next_pings_us: u64,
    is_measuring: bool,
    pub(super) frames: BTreeMap<String, u64>,
}

impl People {
    pub(super) fn new(habits: Habits) -> Self {
        let (arriving, planned, frames) = Default::default();
        Self { habits, arriving, planned, next_pings_us: 0, is_measuring: false, frames }
    }

    pub(super) fn next_us(&self) -> Option<u64> {
        self.planned.peek().map(|Reverse((at_us, ..))| *at_us)
    }

    /// A person has one lane, with the person's number.
    pub(super) fn begin_message(&mut self, author: u32, first_key_us: u64) {
        for (after, step) in self.habits.client.writing() {
            self.planned.push(Reverse((first_key_us + after.as_micros() as u64, author, Action::Write(step))));
        }
    }

    pub(super) fn on_delivery(&mut self, person: u32, read_us: &mut u64, now_us: u64) {
        if self.habits.is_looking(person) && *read_us <= now_us {
            *read_us =
                now_us + self.habits.client.read_delay(Duration::from_micros(now_us - *read_us)).as_micros() as u64;
            self.planned.push(Reverse((*read_us, person, Action::Read)));
        }
    }

    pub(super) fn count_frame(&mut self, frame: &[u8]) {
        if self.is_measuring {
            let kind = frame.strip_prefix(br#"{"type":""#).and_then(|rest| rest.split(|byte| *byte == b'"').next());
            *self.frames.entry(String::from_utf8_lossy(kind.unwrap_or(b"other")).into_owned()).or_default() += 1;
        }
    }

    fn take_due(&mut self, now_us: u64) -> Option<(u64, u32, Action)> {
        self.next_us().filter(|at_us| *at_us <= now_us)?;
        self.planned.pop().map(|Reverse(due)| due)
    }
}

impl<P: Protocol> LoadWorker<P> {
    pub(super) fn act_as_people(&mut self, now_us: u64) {
        let Some(mut people) = self.people.take() else { return };
        let stage = self.running.as_ref().map_or(LoadStage::Waiting, |running| running.stage);
        people.is_measuring = stage == LoadStage::Measuring;
        while (self.running.is_some() || self.asked.len() < REQUESTS_AT_ONCE)
            && let Some(person) = people.arriving.pop_front()
        {
            let group = person / people.habits.members;
            let mut step = 0;
            while self.ask(person, DriverRequest::Opening { group, step }, now_us) {
                step += 1;
            }
            self.traffic.joined += 1;
        }
        if now_us >= people.next_pings_us && stage <= LoadStage::Measuring {
            self.plan_pings(&mut people, now_us);
        }
        while let Some((due_us, person, action)) = people.take_due(now_us) {
            if self.running.as_ref().is_none_or(|running| due_us < running.until_us) {
                self.perform(person, person / people.habits.members, action, due_us);
            }
        }
        self.people = Some(people);
    }

    fn plan_pings(&self, people: &mut People, now_us: u64) {
        people.next_pings_us = now_us + SECOND_US;
        let has_choice = self.setup.connector.nodes() > 1;
        for person in &self.users {
            let patience = people.habits.client.ping_after(people.habits.is_looking(*person), has_choice);
            let link = self.links[*person as usize].as_ref();
            if link.is_some_and(|link| link.ready && now_us >= link.heard_us + patience.as_micros() as u64) {
                people.planned.push(Reverse((now_us + random_below(SECOND_US * 9 / 10), *person, Action::Ping)));
            }
        }
    }

    fn perform(&mut self, person: u32, group: u32, action: Action, due_us: u64) {
        let request = match action {
            Action::Write(WritingStep::Send) => return self.traffic.due(person, due_us),
            Action::Write(WritingStep::Typing) => DriverRequest::Typing { group },
            Action::Read => DriverRequest::Read { group, seq: self.traffic.seen(person, 0).map_or(0, |(_, seq)| seq) },
            Action::Ping => {
                // The next one waits as long again, also if the node does not answer.
                self.links[person as usize].iter_mut().for_each(|link| link.heard_us = due_us);
                DriverRequest::Ping
            }
        };
        // Without a connection, a client drops these.
        self.ask(person, request, due_us);
    }
}
