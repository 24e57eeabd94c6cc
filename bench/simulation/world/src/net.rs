//! The network: connections deliver in order, late, or not at all.
//!
//! A blocked link holds all data back until it is healed, like an unplugged cable under TCP. A connection that is reset
//! loses the data in flight. A machine without power does not respond, and resets its old connections once it is back.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;

use crate::chance;
use crate::machine::{Machine, Process};
use crate::time::{Instant, Sleep, sleep, sleep_until};

/// Maximum number of connections that wait to be accepted.
const BACKLOG: usize = 64;
/// On a thin link, the bytes of one write arrive in pieces of this size.
const PIECE_BYTES: usize = 16 * 1024;

thread_local! {
    static NET: RefCell<SimulatedNet> = RefCell::default();
}

#[derive(Default)]
struct SimulatedNet {
    listeners: BTreeMap<SocketAddr, Listening>,
    /// Blocked links, from one machine to another.
    cut: BTreeSet<(Machine, Machine)>,
    /// Slow links, with their additional latency.
    slow: BTreeMap<(Machine, Machine), Duration>,
    /// A firewall refuses the first machine's connections to the second, and silences those that are open.
    refused: BTreeSet<(Machine, Machine)>,
    /// Machines with a thin link to all others.
    thin: BTreeMap<Machine, ThinLink>,
    pipes: Vec<Weak<OneWay>>,
}

/// Its queue has no limit.
struct ThinLink {
    bytes_per_s: u64,
    /// The times at which everything has passed that was sent to the machine, and from it.
    free_at: [Instant; 2],
    received: u64,
}

struct Listening {
    process: Process,
    incoming: mpsc::Sender<(TcpStream, SocketAddr)>,
}

/// Replaces the network with an empty one.
pub(crate) fn reset() {
    let old = NET.take();
    drop(old);
}

fn is_cut(link: (Machine, Machine)) -> bool {
    NET.with_borrow(|net| net.cut.contains(&link))
}

fn is_refused(dialled: (Machine, Machine)) -> bool {
    NET.with_borrow(|net| net.refused.contains(&dialled))
}

/// Returns the time at which the bytes have passed a thin link, if there is one on the way.
fn pass_thin((from, to): (Machine, Machine), bytes: usize) -> Option<Instant> {
    NET.with_borrow_mut(|net| {
        let is_incoming = net.thin.contains_key(&to);
        let link = net.thin.get_mut(if is_incoming { &to } else { &from })?;
        link.received += if is_incoming { bytes as u64 } else { 0 };
        let free_at = &mut link.free_at[usize::from(!is_incoming)];
        *free_at = Instant::now().max(*free_at) + Duration::from_nanos(bytes as u64 * 1_000_000_000 / link.bytes_per_s);
        Some(*free_at)
    })
}

fn latency(link: (Machine, Machine)) -> Duration {
    let usual = if chance::percent(1) { chance::micros(2_000..30_000) } else { chance::micros(80..600) };
    usual + NET.with_borrow(|net| net.slow.get(&link).copied().unwrap_or_default())
}

/// Interval at which code without a connection checks a blocked link.
const RETRY: Duration = Duration::from_millis(20);

/// Returns when something that is sent now has arrived. On a blocked link, this takes until it is healed.
pub async fn pass_link(from: Machine, to: Machine) {
    sleep(latency((from, to))).await;
    while is_cut((from, to)) {
        sleep(RETRY).await;
    }
}

/// Blocks the link from one machine to the other, until it is healed.
pub fn cut(from: Machine, to: Machine) {
    NET.with_borrow_mut(|net| net.cut.insert((from, to)));
}

/// Restores all links, with their usual latency.
pub fn heal_all() {
    let pipes = NET.with_borrow_mut(|net| {
        net.cut.clear();
        net.slow.clear();
        net.refused.clear();
        net.thin.clear();
        net.pipes.clone()
    });
    pipes.iter().filter_map(Weak::upgrade).for_each(|pipe| pipe.wake());
}

pub fn slow_down(from: Machine, to: Machine, by: Duration) {
    NET.with_borrow_mut(|net| net.slow.insert((from, to), by));
}

/// Refuses the connections that one machine makes to the other, until it is healed. The other's own ones work.
pub fn refuse(from: Machine, to: Machine) {
    NET.with_borrow_mut(|net| net.refused.insert((from, to)));
}

/// Limits the bandwidth of a machine in each direction, until it is healed.
pub fn limit(machine: Machine, bytes_per_s: u64) {
    let link = ThinLink { bytes_per_s, free_at: [Instant::now(); 2], received: 0 };
    NET.with_borrow_mut(|net| net.thin.insert(machine, link));
}

/// The bytes that were sent to a machine since its bandwidth was limited.
pub fn received(machine: Machine) -> u64 {
    NET.with_borrow(|net| net.thin.get(&machine).map_or(0, |link| link.received))
}

/// Resets the connections between two machines, which loses the data in flight. Returns their number.
pub fn reset_between(one: Machine, other: Machine) -> u64 {
    let pipes = NET.with_borrow_mut(|net| {
        net.pipes.retain(|pipe| pipe.strong_count() > 0);
        net.pipes.clone()
    });
    let between = |pipe: &Arc<OneWay>| pipe.link == (one, other) || pipe.link == (other, one);
    let mut ended = 0;
    for pipe in pipes.iter().filter_map(Weak::upgrade).filter(between) {
        ended += u64::from(pipe.end(End::Reset));
    }
    ended
}

/// Called when a machine has power again: resets its old connections, which their peers may still use.
pub fn powered_on(machine: Machine) {
    let pipes = NET.with_borrow(|net| net.pipes.clone());
    let old = |pipe: &Arc<OneWay>| pipe.link.0 == machine || pipe.link.1 == machine;
    pipes.iter().filter_map(Weak::upgrade).filter(old).for_each(|pipe| _ = pipe.end(End::Reset));
}

/// One direction of a connection.
struct OneWay {
    link: (Machine, Machine),
    /// The machine that has made the connection, and the one that has accepted it.
    dialled: (Machine, Machine),
    state: Mutex<Flow>,
}

#[derive(Default)]
struct Flow {
    chunks: VecDeque<(Instant, Vec<u8>)>,
    /// Bytes of the first chunk that were read.
    read: usize,
    end: Option<End>,
    reader: Option<Waker>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum End {
    /// After the data in flight.
    Closed,
    Reset,
}

impl OneWay {
    fn between(from: Machine, to: Machine, dialled: (Machine, Machine)) -> Arc<Self> {
        let pipe = Arc::new(Self { link: (from, to), dialled, state: Mutex::default() });
        NET.with_borrow_mut(|net| net.pipes.push(Arc::downgrade(&pipe)));
        pipe
    }

    fn wake(&self) {
        let reader = self.state.lock().reader.take();
        if let Some(reader) = reader {
            reader.wake();
        }
    }

    /// Returns false if it had already ended.
    fn end(&self, end: End) -> bool {
        let mut state = self.state.lock();
        let lives = state.end.is_none();
        if end == End::Reset {
            state.chunks.clear();
            state.end = Some(end);
        } else {
            state.end.get_or_insert(end);
        }
        drop(state);
        self.wake();
        lives
    }
}

pub struct TcpListener {
    incoming: tokio::sync::Mutex<mpsc::Receiver<(TcpStream, SocketAddr)>>,
}

impl TcpListener {
    pub async fn bind(address: SocketAddr) -> io::Result<Self> {
        let (incoming, waiting) = mpsc::channel(BACKLOG);
        let listening = Listening { process: Process::current(), incoming };
        let before = NET.with_borrow_mut(|net| net.listeners.insert(address, listening));
        drop(before);
        Ok(Self { incoming: tokio::sync::Mutex::new(waiting) })
    }

    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        self.incoming.lock().await.recv().await.ok_or_else(|| io::ErrorKind::NotConnected.into())
    }
}

pub struct TcpStream {
    process: Process,
    reading: Arc<OneWay>,
    writing: Arc<OneWay>,
    /// Set until the next chunk arrives.
    alarm: Option<Sleep>,
}

impl TcpStream {
    pub async fn connect(address: SocketAddr) -> io::Result<Self> {
        let process = Process::current();
        let from = process.machine();
        let there = NET.with_borrow(|net| {
            net.listeners.get(&address).map(|there| (there.process.clone(), there.incoming.clone()))
        });
        let Some((there, incoming)) = there else { return Err(io::ErrorKind::ConnectionRefused.into()) };
        let to = there.machine();
        sleep(latency((from, to)) + latency((to, from))).await;
        if is_cut((from, to)) || is_cut((to, from)) || there.is_dark() {
            // The caller has a timeout.
            std::future::pending::<()>().await;
        }
        if is_refused((from, to)) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let here = OneWay::between(to, from, (from, to));
        let back = OneWay::between(from, to, (from, to));
        let far = Self { process: there, reading: back.clone(), writing: here.clone(), alarm: None };
        let near = Self { process, reading: here, writing: back, alarm: None };
        let refused = |_| io::Error::from(io::ErrorKind::ConnectionRefused);
        incoming.try_send((far, SocketAddr::from(([127, 0, 0, 1], from.0 as u16)))).map_err(refused)?;
        Ok(near)
    }

    pub fn set_nodelay(&self, _: bool) -> io::Result<()> {
        Ok(())
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        loop {
            let mut state = this.reading.state.lock();
            state.reader = Some(context.waker().clone());
            if state.end == Some(End::Reset) {
                return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
            }
            if is_cut(this.reading.link) || is_refused(this.reading.dialled) {
                return Poll::Pending;
            }
            let Some((due, chunk)) = state.chunks.front() else {
                return if state.end.is_some() { Poll::Ready(Ok(())) } else { Poll::Pending };
            };
            let due = *due;
            if due <= Instant::now() {
                let rest = &chunk[state.read..];
                let taken = rest.len().min(to.remaining());
                to.put_slice(&rest[..taken]);
                let all = taken == rest.len();
                state.read = if all { 0 } else { state.read + taken };
                if all {
                    state.chunks.pop_front();
                }
                return Poll::Ready(Ok(()));
            }
            drop(state);
            let mut alarm = sleep_until(due);
            let rings = Pin::new(&mut alarm).poll(context);
            this.alarm = Some(alarm);
            if rings.is_pending() {
                return Poll::Pending;
            }
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if !self.process.is_alive() {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let takes = latency(self.writing.link);
        let mut state = self.writing.state.lock();
        if state.end.is_some() && !is_refused(self.writing.dialled) {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        for piece in bytes.chunks(PIECE_BYTES) {
            let due = pass_thin(self.writing.link, piece.len()).unwrap_or_else(Instant::now) + takes;
            // Chunks stay in order.
            let due = state.chunks.back().map_or(due, |(last, _)| due.max(*last));
            state.chunks.push_back((due, piece.to_vec()));
        }
        drop(state);
        self.writing.wake();
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.writing.end(End::Closed);
        Poll::Ready(Ok(()))
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        if !self.process.is_dark() {
            self.writing.end(End::Closed);
            self.reading.end(End::Reset);
        }
    }
}
