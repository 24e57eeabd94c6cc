//! A worker: one thread, one event loop, some of the connections.

mod link;
mod links;
mod load;
mod people;
mod running;

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hdrhistogram::Histogram;
use mio::{Events, Poll, Token, Waker};

use super::connection::{Buffers, wait_for_events};
use super::ends::{EngineClock, WorkerChannels, WorkerCommand};
use super::load::Setup;
use super::outcome::LoadOutcome;
use super::record::histogram;
use super::timer::TimerAlarm;
use super::traffic::Traffic;
use crate::protocol::{DriverRequest, MessageNumber, Protocol};
use link::UserLink;
use people::People;
use running::RunningLoad;

const WAKER: Token = Token(usize::MAX - 1);
const ALARM: Token = Token(usize::MAX - 2);
const EVENTS: usize = 1_024;
/// Interval of the worker's periodic tasks.
const TICK_US: u64 = 10_000;

/// A pending request other than a send.
#[derive(Debug, Clone, Copy)]
struct AwaitedRequest {
    user: u32,
    what: DriverRequest,
    due_us: u64,
}

pub(super) struct LoadWorker<P: Protocol> {
    protocol: Arc<P>,
    setup: Arc<Setup>,
    channels: WorkerChannels,
    clock: EngineClock,
    poll: Poll,
    waker: Arc<Waker>,
    alarm: TimerAlarm,
    buffers: Buffers,
    /// This worker's users.
    users: Vec<u32>,
    /// By user. `None` for those of other workers.
    links: Vec<Option<UserLink<P::DriverSession>>>,
    to_log_in: VecDeque<u32>,
    logging_in: usize,
    ready: u64,
    reconnects: BinaryHeap<Reverse<(u64, u32)>>,
    retries: BinaryHeap<Reverse<(u64, MessageNumber)>>,
    /// Users whose connection has bytes to write.
    dirty: Vec<u32>,
    text: Vec<u8>,
    traffic: Traffic,
    /// `None` in a load of bare messages.
    people: Option<People>,
    running: Option<RunningLoad>,
    next_tick_us: u64,
    lag: Histogram<u64>,
    /// Pending requests other than sends.
    asked: HashMap<u32, AwaitedRequest>,
    next_ask: u32,
    quit: bool,
}

impl<P: Protocol> LoadWorker<P> {
    pub(super) fn new(
        protocol: Arc<P>,
        setup: Arc<Setup>,
        users: Vec<u32>,
        clock: EngineClock,
        channels: WorkerChannels,
    ) -> io::Result<Self> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
        let alarm = TimerAlarm::new(poll.registry(), ALARM)?;
        let mut links: Vec<Option<UserLink<P::DriverSession>>> = (0..setup.shape.users).map(|_| None).collect();
        for user in &users {
            links[*user as usize] = Some(UserLink::new(protocol.session(*user), *user));
        }
        let mine = |group: u32| {
            let first = setup.shape.groups[group as usize].members.first();
            first.is_some_and(|user| links[*user as usize].is_some())
        };
        let traffic = Traffic::new(&setup.shape, protocol.order(), setup.payload, mine);
        Ok(Self {
            protocol,
            channels,
            clock,
            poll,
            waker,
            alarm,
            buffers: Buffers::new(),
            users,
            links,
            to_log_in: VecDeque::new(),
            logging_in: 0,
            ready: 0,
            reconnects: BinaryHeap::new(),
            retries: BinaryHeap::new(),
            dirty: Vec::new(),
            text: Vec::new(),
            traffic,
            people: setup.habits.map(People::new),
            running: None,
            next_tick_us: 0,
            lag: histogram(),
            asked: HashMap::new(),
            next_ask: 0,
            quit: false,
            setup,
        })
    }

    pub(super) fn waker(&self) -> Arc<Waker> {
        self.waker.clone()
    }

    pub(super) fn run(mut self) -> io::Result<LoadOutcome> {
        let mut events = Events::with_capacity(EVENTS);
        while !self.quit {
            let wake_us = self.wake_us();
            self.alarm.set(wake_us, self.clock.now_us())?;
            wait_for_events(&mut self.poll, &mut events, Duration::from_secs(1))?;
            for event in &events {
                match event.token() {
                    WAKER => self.process_commands(),
                    ALARM => {}
                    Token(user) => self.on_socket_event(user as u32, event.is_writable()),
                }
            }
            self.act();
            self.flush();
            self.tick();
        }
        Ok(self.outcome())
    }

    /// The next moment at which something is due that no socket event triggers.
    fn wake_us(&self) -> u64 {
        let retry = self.retries.peek().map(|Reverse((at_us, _))| *at_us);
        let reconnect = self.reconnects.peek().map(|Reverse((at_us, _))| *at_us);
        let pace = self.running.as_ref().and_then(RunningLoad::next_us);
        [retry, reconnect, pace, self.people.as_ref().and_then(People::next_us)]
            .into_iter()
            .flatten()
            .fold(self.next_tick_us, u64::min)
    }

    fn process_commands(&mut self) {
        while let Ok(command) = self.channels.commands.try_recv() {
            match command {
                WorkerCommand::Login => {
                    let first = self.setup.first;
                    self.to_log_in.extend(self.users.iter().filter(|user| **user < first));
                }
                WorkerCommand::Join => self.join_all(),
                WorkerCommand::Begin(load, begin_us) => self.begin(load, begin_us),
                WorkerCommand::Quit => self.quit = true,
            }
        }
    }

    /// Does what is due, and processes the effects of events.
    fn act(&mut self) {
        let now_us = self.clock.now_us();
        self.process_effects(now_us);
        self.pace(now_us);
        self.act_as_people(now_us);
        self.log_in(now_us);
        while let Some(Reverse((at_us, number))) = self.retries.peek().copied().filter(|r| r.0.0 <= now_us) {
            let _ = at_us;
            self.retries.pop();
            self.send_again(number);
        }
        self.send_lanes(now_us);
    }

    fn tick(&mut self) {
        let now_us = self.clock.now_us();
        if now_us < self.next_tick_us {
            return;
        }
        if self.next_tick_us > 0 {
            self.lag.saturating_record(now_us - self.next_tick_us);
        }
        self.next_tick_us = now_us - now_us % TICK_US + TICK_US;
        let shared = &self.channels.shared;
        shared.sent.store(self.traffic.counters.sent, Ordering::Relaxed);
        shared.acked.store(self.traffic.counters.acked, Ordering::Relaxed);
        self.progress(now_us);
    }
}
