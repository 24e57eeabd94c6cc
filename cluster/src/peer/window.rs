//! Entries and copies of shards on their way to a peer (ADR 179). They leave in small parts, and only so many are on the
//! way that the queue in front of a thin link stays short. Heartbeats and other requests pass those that wait here.
//!
//! The sender puts a mark behind the parts, and the receiver returns it at once. The window grows while marks return as
//! quickly as on an empty link, and shrinks when they are late.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::limits::PEER_FRAME_BYTES;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::message::ConnectionMessage;

const PART_BYTES: usize = 32 * 1024;
/// A request up to this size is sent whole. An ordinary entry is therefore not copied once more.
const WHOLE_BYTES: usize = 64 * 1024;
/// Fewer bytes get no mark, so that light traffic costs no further packets.
const MARK_BYTES: usize = 16 * 1024;
const SMALLEST: usize = 64 * 1024;
const LARGEST: usize = 16 * 1024 * 1024;
/// The delay that the window may add to a round trip.
const QUEUE_DELAY: Duration = Duration::from_millis(100);
/// After this time without a mark, the link may be another one.
const FORGET_AFTER: Duration = Duration::from_secs(1);

/// A request that waits for room.
pub(super) struct Waiting {
    pub(super) message: ConnectionMessage,
    pub(super) bytes: usize,
    /// Dropped once the request is sent. Closed if the caller has given up.
    pub(super) sent: oneshot::Sender<()>,
}

pub(super) struct Window {
    size: usize,
    /// The bytes whose mark has not returned, and those of them that have no mark yet.
    on_the_way: usize,
    unmarked: usize,
    marks: VecDeque<(Instant, usize)>,
    quickest: Option<Duration>,
    last_mark: Instant,
    small: VecDeque<Waiting>,
    large: VecDeque<Waiting>,
    /// The rest of the large request that is being sent.
    rest: Option<(Bytes, oneshot::Sender<()>)>,
}

impl Window {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            size: SMALLEST,
            on_the_way: 0,
            unmarked: 0,
            marks: VecDeque::new(),
            quickest: None,
            last_mark: now,
            small: VecDeque::new(),
            large: VecDeque::new(),
            rest: None,
        }
    }

    pub(super) fn push(&mut self, waiting: Waiting) {
        if waiting.bytes > WHOLE_BYTES { &mut self.large } else { &mut self.small }.push_back(waiting);
    }

    fn has_waiting(&self) -> bool {
        self.rest.is_some() || !self.large.is_empty() || !self.small.is_empty()
    }

    pub(super) fn can_send(&self) -> bool {
        self.has_waiting() && self.on_the_way < self.size
    }

    /// Adds to a bundle what may leave now. Large and small requests take turns.
    pub(super) fn fill(&mut self, bundle: &mut Vec<ConnectionMessage>, now: Instant) -> io::Result<()> {
        if !self.can_send() {
            return Ok(());
        }
        if self.marks.is_empty() && now.saturating_duration_since(self.last_mark) > FORGET_AFTER {
            (self.size, self.quickest) = (SMALLEST, None);
        }
        let mut bytes = self.add_part(bundle)?;
        while bytes < WHOLE_BYTES
            && let Some(waiting) = next_wanted(&mut self.small)
        {
            bytes += waiting.bytes;
            bundle.push(waiting.message);
        }
        self.on_the_way += bytes;
        self.unmarked += bytes;
        if self.unmarked >= MARK_BYTES {
            self.marks.push_back((now, std::mem::take(&mut self.unmarked)));
            bundle.push(ConnectionMessage::Mark);
        }
        Ok(())
    }

    /// Returns the size of the part.
    fn add_part(&mut self, bundle: &mut Vec<ConnectionMessage>) -> io::Result<usize> {
        if self.rest.is_none()
            && let Some(waiting) = next_wanted(&mut self.large)
        {
            self.rest = Some((codec::encode(Kind::Peer, &waiting.message).map_err(io::Error::other)?, waiting.sent));
        }
        let Some((rest, _)) = &mut self.rest else { return Ok(0) };
        let length = rest.len().min(PART_BYTES);
        let bytes = rest.split_to(length);
        let is_last = self.rest.take_if(|(rest, _)| rest.is_empty()).is_some();
        bundle.push(ConnectionMessage::Part { bytes, is_last });
        Ok(length)
    }

    /// The oldest mark has returned.
    pub(super) fn on_mark(&mut self, now: Instant) {
        let Some((sent, bytes)) = self.marks.pop_front() else { return };
        self.on_the_way -= bytes;
        self.last_mark = now;
        let took = now.saturating_duration_since(sent);
        let quickest = self.quickest.map_or(took, |quickest| quickest.min(took));
        self.quickest = Some(quickest);
        let size = match took - quickest {
            delay if delay > QUEUE_DELAY => self.size.saturating_sub(bytes / 2),
            delay if delay < QUEUE_DELAY / 2 && self.has_waiting() => self.size + bytes,
            _ => self.size,
        };
        self.size = size.clamp(SMALLEST, LARGEST);
    }
}

fn next_wanted(queue: &mut VecDeque<Waiting>) -> Option<Waiting> {
    std::iter::from_fn(|| queue.pop_front()).find(|waiting| !waiting.sent.is_closed())
}

/// The parts of a large request that have arrived.
#[derive(Default)]
pub(super) struct ArrivingParts(Vec<u8>);

impl ArrivingParts {
    /// Returns the request with its last part.
    pub(super) fn add(&mut self, bytes: &[u8], is_last: bool) -> io::Result<Option<ConnectionMessage>> {
        if self.0.len() + bytes.len() > PEER_FRAME_BYTES {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "the parts of a request are larger than a frame"));
        }
        self.0.extend_from_slice(bytes);
        let whole = is_last.then(|| std::mem::take(&mut self.0));
        whole.map(|whole| codec::decode(Kind::Peer, &whole).map_err(io::Error::other)).transpose()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends 8 MiB. Returns the share of the link that was used, and the longest wait in front of it.
    fn send_over(bytes_per_s: u64, round_trip: Duration) -> (f64, Duration) {
        const MIB: usize = 1024 * 1024;
        let begun = Instant::now();
        let mut window = Window::new(begun);
        let mut callers = Vec::new();
        for _ in 0..8 {
            let (sent, caller) = oneshot::channel();
            window.push(Waiting { message: ConnectionMessage::PeerMessage(vec![7; MIB].into()), bytes: MIB, sent });
            callers.push(caller);
        }
        let (mut now, mut link_free, mut longest) = (begun, begun, Duration::ZERO);
        let (mut returning, mut parts, mut arrived) = (VecDeque::new(), ArrivingParts::default(), 0);
        loop {
            while window.can_send() {
                let mut bundle = Vec::new();
                window.fill(&mut bundle, now).unwrap();
                for message in bundle {
                    let ConnectionMessage::Part { bytes, is_last } = message else {
                        returning.push_back(link_free + round_trip);
                        continue;
                    };
                    link_free = link_free.max(now) + crate::pace::time_for(bytes.len() as u64, bytes_per_s);
                    longest = longest.max(link_free - now);
                    if let Some(ConnectionMessage::PeerMessage(whole)) = parts.add(&bytes, is_last).unwrap() {
                        arrived += whole.len();
                    }
                }
            }
            let Some(returned) = returning.pop_front() else { break };
            now = returned;
            window.on_mark(now);
        }
        assert_eq!(arrived, 8 * MIB);
        (arrived as f64 / (now - begun).as_secs_f64() / bytes_per_s as f64, longest)
    }

    #[test]
    fn a_link_is_used_and_heartbeats_do_not_wait_long() {
        for (bytes_per_s, round_trip_ms) in
            [(250_000, 20), (1_250_000, 1), (1_250_000, 80), (1_250_000, 200), (12_500_000, 40)]
        {
            let (share, wait) = send_over(bytes_per_s, Duration::from_millis(round_trip_ms));
            assert!(
                share > 0.6 && wait < Duration::from_millis(400),
                "{bytes_per_s} B/s, {round_trip_ms} ms: {share}, {wait:?}"
            );
        }
    }
}
