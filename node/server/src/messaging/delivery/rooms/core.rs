//! The viewers of a room on one worker, and the frames that each still needs. `C` is a viewer's connection.

use std::collections::{BTreeMap, VecDeque};

use bytestring::ByteString;
use chat::ids::UserId;

use crate::messaging::delivery::message::SessionNumber;

/// A viewer with more unsent bytes skips frames, and begins again with the newest messages.
const LAG_BYTES: usize = 64 * 1024;

/// A frame for all viewers.
#[derive(Debug, Clone)]
pub(crate) struct RoomFrame {
    pub(crate) text: ByteString,
    /// The number of events in it.
    pub(crate) events: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ViewerPhase {
    /// It waits for the newest messages. `re` is its request, unless it has lagged.
    Arriving { re: Option<u64> },
    /// It needs the frames from this number on.
    Watching { next: usize },
    /// It gets nothing until its client has taken all earlier frames.
    Lagging,
}

struct RoomViewer<C> {
    client: C,
    /// `None` for a guest.
    user: Option<UserId>,
    phase: ViewerPhase,
}

/// A viewer who waits for the newest messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Newcomer {
    pub(super) session: SessionNumber,
    pub(super) user: Option<UserId>,
    pub(super) re: Option<u64>,
}

pub(super) struct RoomCore<C> {
    viewers: BTreeMap<SessionNumber, RoomViewer<C>>,
    arriving: VecDeque<SessionNumber>,
    /// Frames that some viewers still need. The first one has the number `first`.
    frames: VecDeque<RoomFrame>,
    first: usize,
}

impl<C: Clone> RoomCore<C> {
    pub(super) fn new() -> Self {
        Self { viewers: BTreeMap::new(), arriving: VecDeque::new(), frames: VecDeque::new(), first: 0 }
    }

    pub(super) fn viewers(&self) -> usize {
        self.viewers.len()
    }

    pub(super) fn has(&self, session: SessionNumber) -> bool {
        self.viewers.contains_key(&session)
    }

    pub(super) fn clients(&self) -> impl Iterator<Item = (SessionNumber, &C)> {
        self.viewers.iter().map(|(session, viewer)| (*session, &viewer.client))
    }

    pub(super) fn sessions_of(&self, is_meant: impl Fn(Option<&UserId>) -> bool) -> Vec<SessionNumber> {
        self.viewers.iter().filter(|(_, viewer)| is_meant(viewer.user.as_ref())).map(|(session, _)| *session).collect()
    }

    pub(super) fn watch(&mut self, session: SessionNumber, user: Option<UserId>, re: u64, client: C) {
        self.viewers.insert(session, RoomViewer { client, user, phase: ViewerPhase::Arriving { re: Some(re) } });
        self.arriving.push_back(session);
    }

    pub(super) fn unwatch(&mut self, session: SessionNumber) {
        self.viewers.remove(&session);
    }

    pub(super) fn has_newcomers(&self) -> bool {
        !self.arriving.is_empty()
    }

    /// Each of them must be passed to [`Self::settle`] afterwards.
    pub(super) fn take_newcomers(&mut self, limit: usize) -> Vec<Newcomer> {
        let taken = self.arriving.drain(..limit.min(self.arriving.len()));
        let newcomer = |session| match self.viewers.get(&session)? {
            RoomViewer { user, phase: ViewerPhase::Arriving { re }, .. } => {
                Some(Newcomer { session, user: user.clone(), re: *re })
            }
            _ => None,
        };
        taken.filter_map(newcomer).collect()
    }

    /// Admits or removes a newcomer. Returns `None` if it has left or has asked again.
    pub(super) fn settle(&mut self, newcomer: &Newcomer, is_admitted: bool) -> Option<C> {
        let next = self.end();
        let viewer = self.viewers.get_mut(&newcomer.session)?;
        if viewer.phase != (ViewerPhase::Arriving { re: newcomer.re }) {
            return None;
        }
        if !is_admitted {
            return self.viewers.remove(&newcomer.session).map(|viewer| viewer.client);
        }
        viewer.phase = ViewerPhase::Watching { next };
        Some(viewer.client.clone())
    }

    /// Removes a viewer, and returns the frames that it still needs. A newcomer stays, because its own read decides.
    pub(super) fn dismiss(&mut self, session: SessionNumber) -> Option<(C, Vec<RoomFrame>)> {
        let next = match self.viewers.get(&session)?.phase {
            ViewerPhase::Arriving { .. } => return None,
            ViewerPhase::Watching { next } => next,
            ViewerPhase::Lagging => self.end(),
        };
        Some((self.viewers.remove(&session)?.client, self.frames.range(next - self.first..).cloned().collect()))
    }

    /// Makes all viewers begin again with the newest messages.
    pub(super) fn reset(&mut self) {
        let watching = self.viewers.values_mut().filter(|viewer| matches!(viewer.phase, ViewerPhase::Watching { .. }));
        watching.for_each(|viewer| viewer.phase = ViewerPhase::Lagging);
    }

    pub(super) fn push(&mut self, frame: RoomFrame) {
        self.frames.push_back(frame);
    }

    /// Returns false if viewers need nothing but counts.
    pub(super) fn has_events(&self) -> bool {
        self.frames.iter().any(|frame| frame.events > 0)
    }

    /// The number of the next frame.
    pub(super) fn end(&self) -> usize {
        self.first + self.frames.len()
    }

    /// Writes to up to `count` viewers, beginning at `from`. Returns the viewer after them.
    pub(super) fn sweep(
        &mut self,
        from: SessionNumber,
        count: usize,
        queued_bytes: impl Fn(&C) -> usize,
        mut write: impl FnMut(&C, &RoomFrame),
    ) -> Option<SessionNumber> {
        let end = self.end();
        let mut written = 0;
        for (session, RoomViewer { client, phase, .. }) in self.viewers.range_mut(from..) {
            match *phase {
                _ if written == count => return Some(*session),
                ViewerPhase::Watching { next } if next == end => {}
                ViewerPhase::Watching { .. } if queued_bytes(client) > LAG_BYTES => *phase = ViewerPhase::Lagging,
                ViewerPhase::Watching { next } => {
                    self.frames.range(next - self.first..).for_each(|frame| write(client, frame));
                    *phase = ViewerPhase::Watching { next: end };
                    written += 1;
                }
                ViewerPhase::Lagging if queued_bytes(client) == 0 => {
                    *phase = ViewerPhase::Arriving { re: None };
                    self.arriving.push_back(*session);
                }
                ViewerPhase::Lagging | ViewerPhase::Arriving { .. } => {}
            }
        }
        None
    }

    /// Drops the frames before `end`, after a whole sweep that began there.
    pub(super) fn swept(&mut self, end: usize) {
        self.frames.drain(..end - self.first);
        self.first = end;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn room(viewers: u64) -> RoomCore<u64> {
        let mut room = RoomCore::new();
        (0..viewers).for_each(|session| room.watch(session, None, 1, session));
        assert!(room.take_newcomers(9).iter().all(|newcomer| room.settle(newcomer, true).is_some()));
        room
    }

    fn frame(text: &str) -> RoomFrame {
        RoomFrame { text: text.into(), events: 1 }
    }

    fn written(room: &mut RoomCore<u64>, from: u64, count: usize, queued: usize) -> String {
        let mut all = Vec::new();
        room.sweep(from, count, |_| queued, |client, frame| all.push(format!("{client}{}", frame.text)));
        all.join(" ")
    }

    #[test]
    fn a_frame_that_arrives_during_a_sweep_reaches_every_viewer_once() {
        let mut room = room(2);
        room.push(frame("a"));
        assert_eq!(written(&mut room, 0, 1, 0), "0a");
        room.push(frame("b"));
        assert_eq!(written(&mut room, 1, 1, 0), "1a 1b");
        room.swept(1);
        assert_eq!(written(&mut room, 0, 9, 0), "0b");
        room.push(frame("c"));
        assert_eq!(room.dismiss(1).unwrap().1.len(), 1);
    }

    #[test]
    fn a_slow_viewer_skips_frames_and_arrives_again_when_its_queue_is_empty() {
        let mut room = room(1);
        room.push(frame("a"));
        assert_eq!(written(&mut room, 0, 9, LAG_BYTES + 1), "");
        room.swept(1);
        assert!(written(&mut room, 0, 9, 1).is_empty() && !room.has_newcomers());
        assert_eq!(written(&mut room, 0, 9, 0), "");
        let lagged = room.take_newcomers(9);
        assert_eq!(lagged, [Newcomer { session: 0, user: None, re: None }]);
        room.watch(0, None, 2, 0);
        assert_eq!(room.settle(&lagged[0], true), None, "a new request needs a new read");
        assert!(room.dismiss(0).is_none() && room.has_newcomers());
    }
}
