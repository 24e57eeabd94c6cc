//! The clients of a day, in one event loop.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::io::ErrorKind;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::wire::{PATH, SUBPROTOCOL};
use mio::{Events, Interest, Poll, Token};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::DayOptions;
use crate::engine::LoadConnector;
use crate::engine::connection::{Buffers, ConnectionStep, LoadConnection};
use crate::protocol::Handshake;
use crate::random::random_below;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;

const TICK: Duration = Duration::from_millis(2);
const LOGINS_AT_ONCE: usize = 32;
const TYPING: Duration = Duration::from_secs(1);
const READ_WITHIN_MS: u64 = 2_000;
const ANSWER_WITHIN: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct DayTally {
    pub(super) messages: u64,
    pub(super) frames: u64,
    pub(super) acks: LatencyTimes,
    pub(super) read_acks: LatencyTimes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DayAct {
    Send,
    Read,
    Other,
}

#[derive(Deserialize)]
struct DayFrame<'a> {
    #[serde(rename = "type")]
    kind: &'a str,
    re: Option<u64>,
    #[serde(default)]
    seq: u64,
}

struct DayPerson {
    connection: LoadConnection,
    /// It is sent when the WebSocket is open.
    login: Option<Value>,
    last_seq: Option<u64>,
    received: u64,
    is_reading: bool,
}

pub(super) struct DayPeople<'a> {
    options: DayOptions,
    connector: &'a LoadConnector,
    poll: Poll,
    buffers: Buffers,
    people: Vec<DayPerson>,
    /// Each with the number of its messages.
    groups: Vec<(GroupId, u64)>,
    planned: BinaryHeap<Reverse<(Instant, usize, DayAct)>>,
    /// Requests without an answer, with the time at which they were due.
    asked: HashMap<u64, (DayAct, Instant)>,
    last_id: u64,
    tally: DayTally,
}

fn name(person: usize) -> String {
    format!("person{person}")
}

impl<'a> DayPeople<'a> {
    /// Returns when all are online and in their groups.
    pub(super) fn gather(connector: &'a LoadConnector, access: &ClusterAccess, options: DayOptions) -> Result<Self> {
        let groups = (0..options.people / options.members).map(|_| (GroupId(Uuid::now_v7()), 0)).collect();
        let (people, planned, asked, tally) = Default::default();
        let poll = Poll::new()?;
        let buffers = Buffers::new();
        let mut day = Self { options, connector, poll, buffers, people, groups, planned, asked, last_id: 0, tally };
        for person in 0..options.people {
            let mut connection = connector.connect(person)?;
            day.poll.registry().register(
                connection.socket(),
                Token(person),
                Interest::READABLE | Interest::WRITABLE,
            )?;
            let login = json!({
                "type": "login",
                "auth": access.credentials(&UserId::new(name(person))?)?,
                "device": {"id": "tab", "platform": "web"},
                "skip_group_receipts": !options.group_receipts,
            });
            let login = Some(day.numbered(login, DayAct::Other, Instant::now()));
            day.people.push(DayPerson { connection, login, last_seq: None, received: 0, is_reading: false });
            day.until("logins", |day| day.asked.len() < LOGINS_AT_ONCE)?;
        }
        day.until("logins", |day| day.asked.is_empty())?;
        for (number, (group, _)) in day.groups.clone().into_iter().enumerate() {
            let owner = number * options.members;
            let members: Vec<_> = (owner + 1..owner + options.members).map(name).collect();
            let create = json!({"type": "create_group", "group": group, "name": "Team", "members": members});
            day.ask(owner, create, DayAct::Other, Instant::now())?;
            day.until("groups", |day| day.asked.len() < LOGINS_AT_ONCE)?;
        }
        day.until("groups", |day| day.asked.is_empty())?;
        for person in 0..options.people {
            day.ask(person, json!({"type": "resume"}), DayAct::Other, Instant::now())?;
            day.until("resumes", |day| day.asked.len() < LOGINS_AT_ONCE)?;
        }
        day.until("resumes", |day| day.asked.is_empty())?;
        Ok(day)
    }

    /// Messages follow the clock, however late their acks are.
    pub(super) fn chat(&mut self, span: Duration) -> Result<()> {
        let mut due = Instant::now();
        let end = due + span;
        while Instant::now() < end {
            while due <= Instant::now() {
                let author = random_below(self.people.len() as u64) as usize;
                let typing = json!({"type": "typing", "conversation": self.conversation(author)});
                self.ask(author, typing, DayAct::Other, due)?;
                self.planned.push(Reverse((due + TYPING, author, DayAct::Send)));
                due += Duration::try_from_secs_f64(self.options.rate.recip())?;
            }
            self.turn()?;
        }
        Ok(())
    }

    pub(super) fn take_tally(&mut self) -> DayTally {
        std::mem::take(&mut self.tally)
    }

    pub(super) fn finish(&mut self) -> Result<()> {
        self.until("messages and answers", |day| {
            let has_all = |(person, state): (usize, &DayPerson)| state.received == day.groups[day.group(person)].1;
            day.planned.is_empty() && day.asked.is_empty() && day.people.iter().enumerate().all(has_all)
        })
    }

    fn group(&self, person: usize) -> usize {
        person / self.options.members
    }

    fn conversation(&self, person: usize) -> String {
        ConversationId::Group(self.groups[self.group(person)].0).to_string()
    }

    fn until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        let deadline = Instant::now() + ANSWER_WITHIN;
        while !is_done(self) {
            ensure!(Instant::now() < deadline, "{what} are missing after {ANSWER_WITHIN:?}");
            self.turn()?;
        }
        Ok(())
    }

    fn numbered(&mut self, mut request: Value, act: DayAct, due: Instant) -> Value {
        self.last_id += 1;
        self.asked.insert(self.last_id, (act, due));
        request["id"] = self.last_id.into();
        request
    }

    fn ask(&mut self, person: usize, request: Value, act: DayAct, due: Instant) -> Result<()> {
        let request = self.numbered(request, act, due).to_string();
        let connection = &mut self.people[person].connection;
        connection.outbox().text(|frame| frame.extend_from_slice(request.as_bytes()));
        Ok(connection.write().map(drop)?)
    }

    fn turn(&mut self) -> Result<()> {
        while let Some(&Reverse((due, person, act))) = self.planned.peek().filter(|next| next.0.0 <= Instant::now()) {
            self.planned.pop();
            let request = if act == DayAct::Send {
                let group = self.group(person);
                self.groups[group].1 += 1;
                self.tally.messages += 1;
                let to = json!({"group": self.groups[group].0});
                let body = json!({"kind": "text", "text": "Lunch?"});
                json!({"type": "send", "to": to, "client_msg_id": Uuid::now_v7(), "body": body})
            } else {
                self.people[person].is_reading = false;
                json!({"type": "read", "conversation": self.conversation(person), "seq": self.people[person].last_seq})
            };
            self.ask(person, request, act, due)?;
        }
        let mut events = Events::with_capacity(1_024);
        match self.poll.poll(&mut events, Some(TICK)) {
            Err(error) if error.kind() == ErrorKind::Interrupted => return Ok(()),
            polled => polled?,
        }
        events.iter().try_for_each(|event| self.exchange(event.token().0).with_context(|| name(event.token().0)))
    }

    fn exchange(&mut self, person: usize) -> Result<()> {
        let DayPerson { connection, login, .. } = &mut self.people[person];
        let handshake = Handshake { path: PATH.to_owned(), subprotocol: Some(SUBPROTOCOL.to_owned()) };
        connection.connected(self.connector.host(person), &handshake)?;
        let mut frames = Vec::new();
        let read = connection.read(&mut self.buffers, |step, out| match step {
            ConnectionStep::Opened => {
                out.text(|frame| frame.extend_from_slice(json!(login.take()).to_string().as_bytes()));
            }
            ConnectionStep::Message(bytes) => frames.push(bytes.to_vec()),
        });
        let written = connection.write();
        // The last frame says why a connection has ended.
        frames.iter().try_for_each(|frame| self.receive(person, frame))?;
        Ok(read.and(written.map(drop))?)
    }

    fn receive(&mut self, person: usize, bytes: &[u8]) -> Result<()> {
        self.tally.frames += 1;
        let DayFrame { kind, re, seq } = serde_json::from_slice(bytes)?;
        if kind == "error" {
            bail!("{}", String::from_utf8_lossy(bytes));
        }
        match re.and_then(|re| self.asked.remove(&re)) {
            Some((DayAct::Send, due)) => self.tally.acks.record(due.elapsed()),
            Some((DayAct::Read, due)) => self.tally.read_acks.record(due.elapsed()),
            Some((DayAct::Other, _)) | None => {}
        }
        // The first event of a group is its creation.
        if kind != "event" || seq == 1 {
            return Ok(());
        }
        let DayOptions { members, looking, .. } = self.options;
        let state = &mut self.people[person];
        ensure!(state.last_seq.is_none_or(|last| seq == last + 1), "event {seq} came after {:?}", state.last_seq);
        state.last_seq = Some(seq);
        state.received += 1;
        let is_looking = ((person % members) as f64) < looking * members as f64;
        if is_looking && !std::mem::replace(&mut state.is_reading, true) {
            let due = Instant::now() + Duration::from_millis(random_below(READ_WITHIN_MS));
            self.planned.push(Reverse((due, person, DayAct::Read)));
        }
        Ok(())
    }
}
