//! The clients of a day, in one event loop.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, HashMap};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::wire::{PATH, SUBPROTOCOL};
use mio::{Events, Poll};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::DayOptions;
use super::habits::{DayClient, WritingStep};
use crate::engine::LoadConnector;
use crate::engine::connection::{Buffers, ConnectionStep, LoadConnection, wait_for_events};
use crate::protocol::Handshake;
use crate::random::random_below;
use crate::target::ClusterAccess;
use crate::times::LatencyTimes;

const TICK: Duration = Duration::from_millis(2);
const REQUESTS_AT_ONCE: usize = 32;
const ANSWER_WITHIN: Duration = Duration::from_secs(60);
/// A person follows the presence of this many others.
const CONTACTS: usize = 4;
const TEXT: &str = "Shall we have lunch at the usual place?";

#[derive(Default)]
pub(super) struct DayTally {
    pub(super) messages: u64,
    /// By their type.
    pub(super) frames: BTreeMap<String, u64>,
    pub(super) acks: LatencyTimes,
    pub(super) read_acks: LatencyTimes,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DayAct {
    Write(WritingStep),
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

struct DayDevice {
    person: usize,
    connection: LoadConnection,
    /// It is sent when the WebSocket is open.
    login: Option<Value>,
    unanswered: usize,
    heard: Instant,
    last_seq: Option<u64>,
    received: u64,
    /// The time of the last read, or of the planned one.
    read_at: Instant,
}

pub(super) struct DayPeople<'a> {
    options: DayOptions,
    connector: &'a LoadConnector,
    access: &'a ClusterAccess,
    poll: Poll,
    buffers: Buffers,
    /// A person's own device has the person's number. Those that log in later have higher ones, and soon leave.
    devices: HashMap<usize, DayDevice>,
    next_device: usize,
    /// Each with the number of its messages.
    groups: Vec<(GroupId, u64)>,
    planned: BinaryHeap<Reverse<(Instant, usize, DayAct)>>,
    /// Requests without an answer, with the time at which they were due.
    asked: HashMap<u64, (DayAct, Instant)>,
    last_id: u64,
    next_pings: Instant,
    tally: DayTally,
}

fn name(person: usize) -> String {
    format!("person{person}")
}

impl<'a> DayPeople<'a> {
    /// Returns when all are online and in their groups.
    pub(super) fn gather(connector: &'a LoadConnector, access: &'a ClusterAccess, options: DayOptions) -> Result<Self> {
        let mut day = Self {
            options,
            connector,
            access,
            poll: Poll::new()?,
            buffers: Buffers::new(),
            devices: HashMap::new(),
            next_device: 0,
            groups: (0..options.people / options.members).map(|_| (GroupId(Uuid::now_v7()), 0)).collect(),
            planned: BinaryHeap::new(),
            asked: HashMap::new(),
            last_id: 0,
            next_pings: Instant::now(),
            tally: DayTally::default(),
        };
        day.for_each("logins", options.people, Self::log_in)?;
        day.for_each("groups", day.groups.len(), |day, number| {
            let owner = number * options.members;
            let members: Vec<_> = (owner + 1..owner + options.members).map(name).collect();
            let group = day.groups[number].0;
            let create = json!({"type": "create_group", "group": group, "name": "Team", "members": members});
            day.ask(owner, create, DayAct::Other, Instant::now())
        })?;
        day.for_each("resumes", options.people, |day, person| day.arrive(person, person))?;
        Ok(day)
    }

    /// Messages and logins follow the clock, however late their answers are.
    pub(super) fn chat(&mut self, span: Duration) -> Result<()> {
        let DayOptions { people, rate, logins, client, .. } = self.options;
        let begun = Instant::now();
        let mut written = 0.0;
        let mut logged_in = 0.0;
        while begun.elapsed() < span {
            let seconds = begun.elapsed().as_secs_f64();
            while written < rate * seconds {
                let author = random_below(people as u64) as usize;
                let first_key = begun + Duration::try_from_secs_f64(written / rate)?;
                let steps = client.writing().into_iter();
                self.planned.extend(steps.map(|(at, step)| Reverse((first_key + at, author, DayAct::Write(step)))));
                written += 1.0;
            }
            while logged_in < logins * seconds {
                // In turn, so that no device replaces itself.
                self.log_in(self.next_device % people)?;
                logged_in += 1.0;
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
            let has_all = |device: &DayDevice| device.received == day.group(device.person).1;
            day.planned.is_empty() && day.asked.is_empty() && day.devices.values().all(has_all)
        })
    }

    fn group(&self, person: usize) -> (GroupId, u64) {
        self.groups[person / self.options.members]
    }

    fn device(&mut self, device: usize) -> Result<&mut DayDevice> {
        self.devices.get_mut(&device).context("a device has left too early")
    }

    fn for_each(&mut self, what: &str, count: usize, ask: impl Fn(&mut Self, usize) -> Result<()>) -> Result<()> {
        for number in 0..count {
            ask(self, number)?;
            self.until(what, |day| day.asked.len() < REQUESTS_AT_ONCE)?;
        }
        self.until(what, |day| day.asked.is_empty())
    }

    fn until(&mut self, what: &str, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        let deadline = Instant::now() + ANSWER_WITHIN;
        while !is_done(self) {
            ensure!(Instant::now() < deadline, "{what} are missing after {ANSWER_WITHIN:?}");
            self.turn()?;
        }
        Ok(())
    }

    fn log_in(&mut self, person: usize) -> Result<()> {
        let device = self.next_device;
        self.next_device += 1;
        let mut connection = self.connector.connect(device)?;
        connection.register(&self.poll, device)?;
        let login = json!({
            "type": "login",
            "auth": self.access.credentials(&UserId::new(name(person))?)?,
            "device": {"id": if device == person { "desk" } else { "laptop" }, "platform": "web"},
            "threads": self.options.client.is_page(),
            "skip_repeats": matches!(self.options.client, DayClient::Page | DayClient::Phone),
            "skip_group_receipts": !self.options.group_receipts,
        });
        let now = Instant::now();
        let login = Some(self.numbered(login, DayAct::Other, now));
        let state = DayDevice {
            person,
            connection,
            login,
            unanswered: 1,
            heard: now,
            last_seq: None,
            received: 0,
            read_at: now,
        };
        self.devices.insert(device, state);
        Ok(())
    }

    fn arrive(&mut self, device: usize, person: usize) -> Result<()> {
        let members = self.options.members;
        let first = person - person % members;
        let others: Vec<_> = (1..members).take(CONTACTS).map(|next| name(first + (person + next) % members)).collect();
        let requests = self.options.client.arrival(self.group(person).0, &others, self.options.is_looking(person));
        requests.into_iter().try_for_each(|request| self.ask(device, request, DayAct::Other, Instant::now()))
    }

    fn numbered(&mut self, mut request: Value, act: DayAct, due: Instant) -> Value {
        self.last_id += 1;
        self.asked.insert(self.last_id, (act, due));
        request["id"] = self.last_id.into();
        request
    }

    fn ask(&mut self, device: usize, request: Value, act: DayAct, due: Instant) -> Result<()> {
        let request = self.numbered(request, act, due).to_string();
        let DayDevice { connection, unanswered, .. } = self.device(device)?;
        *unanswered += 1;
        connection.outbox().text(|frame| frame.extend_from_slice(request.as_bytes()));
        Ok(connection.write().map(drop)?)
    }

    fn act(&mut self, person: usize, act: DayAct, due: Instant) -> Result<()> {
        let (group, _) = self.group(person);
        let conversation = ConversationId::Group(group);
        let request = match act {
            DayAct::Write(WritingStep::Typing) => json!({"type": "typing", "conversation": conversation}),
            // Each draft differs from the one before.
            DayAct::Write(WritingStep::Draft) => {
                json!({"type": "mark", "conversation": conversation, "draft": format!("Shall we {}", self.last_id)})
            }
            DayAct::Write(WritingStep::EmptyDraft) => {
                json!({"type": "mark", "conversation": conversation, "draft": ""})
            }
            DayAct::Write(WritingStep::Send) => {
                self.groups[person / self.options.members].1 += 1;
                let body = json!({"kind": "text", "text": TEXT});
                json!({"type": "send", "to": {"group": group}, "client_msg_id": Uuid::now_v7(), "body": body})
            }
            DayAct::Read => json!({"type": "read", "conversation": conversation, "seq": self.device(person)?.last_seq}),
            DayAct::Other => json!({"type": "ping"}),
        };
        self.ask(person, request, act, due)
    }

    fn turn(&mut self) -> Result<()> {
        let now = Instant::now();
        if now >= self.next_pings {
            self.next_pings = now + Duration::from_secs(1);
            let options = self.options;
            let has_choice = self.connector.host(0) != self.connector.host(1);
            let ping_after = |person| options.client.ping_after(options.is_looking(person), has_choice);
            let is_silent =
                |device: &DayDevice| device.unanswered == 0 && now - device.heard >= ping_after(device.person);
            let silent = self.devices.values().filter(|device| is_silent(device));
            let within_a_second = || now + Duration::from_millis(random_below(900));
            self.planned.extend(silent.map(|device| Reverse((within_a_second(), device.person, DayAct::Other))));
        }
        while let Some(&Reverse((due, person, act))) = self.planned.peek().filter(|next| next.0.0 <= now) {
            self.planned.pop();
            self.act(person, act, due)?;
        }
        let mut events = Events::with_capacity(1_024);
        wait_for_events(&mut self.poll, &mut events, TICK)?;
        let mut devices = events.iter().map(|event| event.token().0);
        devices.try_for_each(|device| self.exchange(device).with_context(|| format!("device {device}")))
    }

    fn exchange(&mut self, device: usize) -> Result<()> {
        let Some(DayDevice { connection, login, .. }) = self.devices.get_mut(&device) else { return Ok(()) };
        let handshake = Handshake { path: PATH.to_owned(), subprotocol: Some(SUBPROTOCOL.to_owned()) };
        connection.connected(self.connector.host(device), &handshake)?;
        let mut frames = Vec::new();
        let read = connection.read(&mut self.buffers, |step, out| match step {
            ConnectionStep::Opened => {
                out.text(|frame| frame.extend_from_slice(json!(login.take()).to_string().as_bytes()));
            }
            ConnectionStep::Message(bytes) => frames.push(bytes.to_vec()),
        });
        let written = connection.write();
        // The last frame says why a connection has ended.
        frames.iter().try_for_each(|frame| self.receive(device, frame))?;
        if device >= self.options.people && self.device(device)?.unanswered == 0 {
            self.devices.remove(&device);
        }
        Ok(read.and(written.map(drop))?)
    }

    fn receive(&mut self, device: usize, bytes: &[u8]) -> Result<()> {
        let DayFrame { kind, re, seq } = serde_json::from_slice(bytes)?;
        *self.tally.frames.entry(kind.to_owned()).or_default() += 1;
        let text = || String::from_utf8_lossy(bytes);
        ensure!(kind != "error", "a request was refused; try a lower --rate, or more --people: {}", text());
        let answered = re.and_then(|re| self.asked.remove(&re));
        match answered {
            Some((DayAct::Write(WritingStep::Send), due)) => {
                self.tally.messages += 1;
                self.tally.acks.record(due.elapsed());
            }
            Some((DayAct::Read, due)) => self.tally.read_acks.record(due.elapsed()),
            _ => {}
        }
        let options @ DayOptions { people, client, .. } = self.options;
        let now = Instant::now();
        let state = self.device(device)?;
        state.unanswered -= usize::from(answered.is_some());
        state.heard = now;
        let person = state.person;
        if device >= people {
            return if kind == "hello" { self.arrive(device, person) } else { Ok(()) };
        }
        // The first event of a group is its creation.
        if kind != "event" || seq == 1 {
            return Ok(());
        }
        ensure!(state.last_seq.is_none_or(|last| seq == last + 1), "event {seq} came after {:?}", state.last_seq);
        state.last_seq = Some(seq);
        state.received += 1;
        if options.is_looking(person) && state.read_at <= now {
            state.read_at = now + client.read_delay(now - state.read_at);
            let due = state.read_at;
            self.planned.push(Reverse((due, person, DayAct::Read)));
        }
        Ok(())
    }
}
