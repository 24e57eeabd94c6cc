//! A process that holds a share of the viewers in one event loop. It reads a job and then orders from its standard
//! input, one on a line, and answers each order with its tally. It ends when that input does.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io::Write;
use std::sync::mpsc::{TryRecvError, sync_channel};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use mio::event::Event;
use mio::{Events, Poll};
use serde::{Deserialize, Serialize};

use super::frames::{RoomReader, RoomSource, ViewerSession};
use super::tally::CrowdTally;
use crate::engine::LoadConnector;
use crate::engine::connection::{Buffers, ConnectionStep, LoadConnection, wait_for_events};
use crate::protocol::Handshake;
use crate::random::random_below;
use crate::target::unix_ms;

const TICK: Duration = Duration::from_millis(10);
/// Newcomers wait while this many connections have no login. Viewers who return do not.
const LOGINS_AT_ONCE: usize = 64;
/// As in the JavaScript client, a crowd spreads its return over a millisecond for two viewers, up to this time.
const SPREAD_MAX_MS: u64 = 15_000;
/// The longest random pause before any new attempt.
const RETRY_MS: u64 = 1_000;

#[derive(Serialize, Deserialize)]
pub(super) struct ViewersJob {
    pub(super) urls: Vec<String>,
    pub(super) ca_pem: Vec<u8>,
    pub(super) source: RoomSource,
    pub(super) arrivals_per_s: f64,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct ViewersOrder {
    pub(super) viewers: u32,
    /// The recall of the insult has its ack.
    pub(super) recalled: bool,
}

struct LiveViewer {
    node: usize,
    connection: Option<LoadConnection>,
    session: ViewerSession,
}

struct ViewerLoop {
    poll: Poll,
    connector: LoadConnector,
    handshake: Handshake,
    buffers: Buffers,
    reader: RoomReader,
    order: ViewersOrder,
    viewers: Vec<LiveViewer>,
    logging_in: usize,
    arrival_interval: Duration,
    next_arrival: Instant,
    returning: BinaryHeap<Reverse<(Instant, usize)>>,
}

pub fn serve() -> Result<()> {
    let (sender, lines) = sync_channel(1);
    std::thread::spawn(move || std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
    let mut viewers = ViewerLoop::new(serde_json::from_str(&lines.recv()?)?)?;
    let mut events = Events::with_capacity(1_024);
    loop {
        viewers.turn(&mut events)?;
        match lines.try_recv() {
            Ok(line) => viewers.obey(serde_json::from_str(&line)?)?,
            Err(TryRecvError::Empty) => {}
            Err(TryRecvError::Disconnected) => return Ok(()),
        }
    }
}

impl ViewerLoop {
    fn new(job: ViewersJob) -> Result<Self> {
        Ok(Self {
            poll: Poll::new()?,
            connector: LoadConnector::new(&job.urls, &job.ca_pem)?.without_resumption(),
            handshake: job.source.handshake(),
            buffers: Buffers::new(),
            reader: RoomReader::new(job.source),
            order: ViewersOrder::default(),
            viewers: Vec::new(),
            logging_in: 0,
            arrival_interval: Duration::try_from_secs_f64(job.arrivals_per_s.recip())?,
            next_arrival: Instant::now(),
            returning: BinaryHeap::new(),
        })
    }

    fn obey(&mut self, order: ViewersOrder) -> Result<()> {
        self.order = order;
        Ok(writeln!(std::io::stdout(), "{}", serde_json::to_string(&self.tally())?)?)
    }

    fn tally(&self) -> CrowdTally {
        let mut tally = self.reader.tally.clone();
        for LiveViewer { node, session: ViewerSession { screen, .. }, .. } in &self.viewers {
            let Some(span) = screen.span else { continue };
            *tally.by_node.entry(*node).or_default() += 1;
            *tally.by_last.entry(span.last).or_default() += 1;
            *tally.by_count.entry(screen.count).or_default() += 1;
            tally.showing_insult += u64::from(screen.shows_insult);
            screen.count_span(&mut tally);
        }
        tally
    }

    fn turn(&mut self, events: &mut Events) -> Result<()> {
        let now = Instant::now();
        while let Some(index) = self.next_due(now) {
            if let Err(error) = self.connect(index) {
                self.lose(index, &error);
            }
        }
        wait_for_events(&mut self.poll, events, TICK)?;
        for event in events.iter() {
            if let Err(error) = self.exchange(event) {
                self.lose(event.token().0, &error);
            }
        }
        Ok(())
    }

    /// The next viewer who returns or arrives.
    fn next_due(&mut self, now: Instant) -> Option<usize> {
        if self.returning.peek().is_some_and(|Reverse((due, _))| *due <= now) {
            return self.returning.pop().map(|Reverse((_, index))| index);
        }
        let index = self.viewers.len();
        if index >= self.order.viewers as usize || self.logging_in >= LOGINS_AT_ONCE || now < self.next_arrival {
            return None;
        }
        self.next_arrival += self.arrival_interval;
        let node = index % self.connector.nodes();
        self.viewers.push(LiveViewer { node, connection: None, session: ViewerSession::default() });
        Some(index)
    }

    fn connect(&mut self, index: usize) -> Result<()> {
        self.logging_in += 1;
        let viewer = &mut self.viewers[index];
        viewer.session.screen.came_after_recall = self.order.recalled;
        let connection = viewer.connection.insert(self.connector.connect(viewer.node)?);
        Ok(connection.register(&self.poll, index)?)
    }

    fn exchange(&mut self, event: &Event) -> Result<()> {
        let LiveViewer { node, connection: Some(connection), session } = &mut self.viewers[event.token().0] else {
            return Ok(());
        };
        connection.connected(self.connector.host(*node), &self.handshake)?;
        let was_logged_in = session.logged_in;
        let mut received = Ok(());
        let read = connection.read(&mut self.buffers, |step, out| match step {
            ConnectionStep::Opened => self.reader.log_in(out),
            ConnectionStep::Message(_) if received.is_err() => {}
            ConnectionStep::Message(bytes) => received = self.reader.receive(session, bytes, unix_ms(), out),
        });
        self.logging_in -= usize::from(session.logged_in && !was_logged_in);
        received?;
        read?;
        // An end that arrives together with data raises no event of its own.
        ensure!(!event.is_read_closed(), "closed");
        connection.write()?;
        connection.shrink();
        Ok(())
    }

    /// Ends the connection. The viewer tries another node later.
    fn lose(&mut self, index: usize, error: &anyhow::Error) {
        let viewer = &mut self.viewers[index];
        viewer.connection = None;
        let mut session = std::mem::take(&mut viewer.session);
        self.logging_in -= usize::from(!session.logged_in);
        session.screen.clear(&mut self.reader.tally);
        *self.reader.tally.losses.entry(error.to_string()).or_default() += 1;
        let nodes = self.connector.nodes();
        viewer.node = (viewer.node + 1 + random_below(nodes as u64 - 1) as usize) % nodes;
        let pause_ms = random_below((session.screen.count / 2).min(SPREAD_MAX_MS)) + random_below(RETRY_MS);
        self.returning.push(Reverse((Instant::now() + Duration::from_millis(pause_ms), index)));
    }
}
