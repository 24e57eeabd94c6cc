//! The task that serves a room on one worker. It reads and writes side by side, so that a long sweep over the viewers
//! does not delay the next read.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use chat::errors::ErrorCode;
use chat::ids::{GroupId, UserId};
use chat::limits;
use chat::wire::{EventContent, ServerFrame, WatchEnd, WatchedRoom, WireEvent};
use node_base::clock::now_ms;
use node_base::net::frames::encode;
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::core::{Newcomer, RoomCore, RoomFrame};
use super::names::read_names;
use super::node::SharedRoom;
use super::read::{RoomKey, RoomPosition, RoomReader, RoomReading};
use crate::messaging::delivery::message::SessionNumber;
use crate::messaging::history::HistoryReader;

const ROUND: Duration = Duration::from_millis(limits::LIVE_FLUSH_MS);
/// While one sweep follows the other without a pause, collecting events saves no write and only delays them.
const BUSY_ROUND: Duration = Duration::from_millis(80);
const COUNTS_INTERVAL: Duration = Duration::from_millis(limits::LIVE_COUNTS_MS);
/// Counts without events cost a write to every socket, so they wait one more interval for this many of the
/// worker's viewers.
const VIEWERS_PER_INTERVAL: u64 = 1_000;
/// Such counts are spread over their interval, so that they do not delay other conversations.
const COUNTS_PAUSE: Duration =
    Duration::from_millis(limits::LIVE_COUNTS_MS * WRITES_AT_ONCE as u64 / VIEWERS_PER_INTERVAL / 2);
/// Viewers are dismissed if the room cannot be read for this long.
const READ_TIMEOUT: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS);
/// Sockets that are written before the other sessions of the thread get their turn.
const WRITES_AT_ONCE: usize = 24;
/// Newcomers of one round. More of them would delay the next events.
const NEWCOMERS_AT_ONCE: usize = 2_000;
/// With this many authors on the viewers' screens, every erasure counts as that of an author.
const KNOWN_AUTHORS: usize = 50_000;

/// A session as a room sees it. Only `answered` may call the room back.
pub(crate) trait RoomClient {
    fn queued_bytes(&self) -> usize;
    fn write(&self, now_ms: u64, frame: &RoomFrame);
    /// Ends the request to watch. After a success, the room has written the answer.
    fn answered(self: Rc<Self>, re: u64, result: Result<(), ErrorCode>);
    fn reconnect(&self);
}

pub(crate) struct WorkerRoom {
    key: RoomKey,
    shared: Arc<SharedRoom>,
    history: HistoryReader,
    core: RefCell<RoomCore<Rc<dyn RoomClient>>>,
    wake_reader: Notify,
    wake_writer: Notify,
    /// The last sweep had events, and took longer than a round.
    is_busy: Cell<bool>,
}

/// The state that one round leaves for the next.
#[derive(Default)]
struct RoomProgress {
    position: Option<RoomPosition>,
    /// The room has events after the position.
    is_behind: bool,
    failing_since: Option<Instant>,
    /// The authors whose messages viewers got.
    authors: HashSet<UserId>,
    erasures: u64,
    /// This worker's part of the node's count.
    counted_viewers: u64,
    /// The counts that all viewers have, and the time when they changed.
    counts: Option<(RoomFrame, Instant)>,
}

impl WorkerRoom {
    pub(super) fn new(key: RoomKey, shared: Arc<SharedRoom>, history: HistoryReader) -> Self {
        let core = RefCell::new(RoomCore::new());
        Self {
            key,
            shared,
            history,
            core,
            wake_reader: Notify::new(),
            wake_writer: Notify::new(),
            is_busy: Cell::new(false),
        }
    }

    pub(crate) fn group(&self) -> GroupId {
        self.key.group
    }

    pub(crate) fn has(&self, session: SessionNumber) -> bool {
        self.core.borrow().has(session)
    }

    pub(crate) fn watch(&self, session: SessionNumber, user: Option<UserId>, re: u64, client: Rc<dyn RoomClient>) {
        self.core.borrow_mut().watch(session, user, re, client);
        self.wake_reader.notify_one();
    }

    pub(crate) fn unwatch(&self, session: SessionNumber) {
        self.core.borrow_mut().unwatch(session);
    }

    pub(crate) fn like(&self, count: u32) {
        self.shared.counts.lock().like(self.history.cluster().node(), count);
    }

    pub(super) fn reconnect(&self, among: impl Fn(SessionNumber) -> bool) {
        self.core.borrow().clients().filter(|(session, _)| among(*session)).for_each(|(_, client)| client.reconnect());
    }

    /// Returns as soon as it finds no viewers.
    pub(super) async fn serve(&self) {
        tokio::select! {
            () = self.keep_reading() => {}
            () = self.keep_writing() => {}
        }
    }

    async fn keep_writing(&self) {
        loop {
            self.wake_writer.notified().await;
            let end = self.core.borrow().end();
            let began = self.core.borrow().has_events().then(Instant::now);
            let mut next = Some(0);
            while let Some(from) = next {
                let now_ms = now_ms();
                let write = |client: &Rc<dyn RoomClient>, frame: &RoomFrame| client.write(now_ms, frame);
                next = self.core.borrow_mut().sweep(from, WRITES_AT_ONCE, |client| client.queued_bytes(), write);
                if next.is_none() || self.core.borrow().has_events() {
                    yield_now().await;
                } else {
                    sleep(COUNTS_PAUSE).await;
                }
            }
            self.is_busy.set(began.is_some_and(|began| began.elapsed() > ROUND));
            self.core.borrow_mut().swept(end);
            if self.core.borrow().has_newcomers() {
                self.wake_reader.notify_one();
            }
        }
    }

    async fn keep_reading(&self) {
        let mut changes = self.shared.changes.subscribe();
        let mut progress = RoomProgress::default();
        while self.core.borrow().viewers() > 0 {
            let began = Instant::now();
            let erasures = {
                let seen = changes.borrow_and_update();
                progress.is_behind |= seen.has_changed();
                *seen
            };
            self.check_erasures(&mut progress, erasures);
            let has_newcomers = self.core.borrow().has_newcomers();
            if progress.is_behind || has_newcomers {
                self.round(&mut progress).await;
                // A round for newcomers reads much more.
                let is_short = self.is_busy.get() && !has_newcomers;
                sleep_until(began + if is_short { BUSY_ROUND } else { ROUND }).await;
                continue;
            }
            self.publish(&mut progress, false);
            tokio::select! {
                _ = changes.changed() => progress.is_behind = true,
                () = self.wake_reader.notified() => {}
                // No event tells of a quarantine.
                () = sleep_until(began + COUNTS_INTERVAL) => progress.is_behind = self.key.is_quarantined(self.history.cluster()),
            }
        }
        self.publish(&mut progress, false);
    }

    /// No event tells of an erasure, so viewers who may show the user's messages begin again.
    fn check_erasures(&self, progress: &mut RoomProgress, erasures: u64) {
        let is_erased = |user: &UserId| self.history.encoder().texts().is_erased(&self.key.app, user);
        if std::mem::replace(&mut progress.erasures, erasures) != erasures
            && (progress.authors.len() >= KNOWN_AUTHORS || progress.authors.iter().any(is_erased))
        {
            progress.authors.clear();
            self.core.borrow_mut().reset();
        }
    }

    async fn round(&self, progress: &mut RoomProgress) {
        let began = Instant::now();
        let newcomers = self.core.borrow_mut().take_newcomers(NEWCOMERS_AT_ONCE);
        let Ok(Some(reading)) = timeout(READ_TIMEOUT, self.read(progress.position, &newcomers)).await else {
            self.settle(&newcomers, &[], |_| Err(ErrorCode::Unavailable)).await;
            progress.is_behind = true;
            if progress.failing_since.get_or_insert(began).elapsed() >= READ_TIMEOUT {
                tracing::warn!(app = %self.key.app, "a live room cannot be read: its viewers have to watch again");
                progress.position = None;
                self.dismiss(WatchEnd::Interrupted, |_| true).await;
            }
            return;
        };
        let RoomReading { position, news, banned, has_skipped, has_more, recent, admissions } = reading;
        progress.failing_since = None;
        progress.position = position;
        progress.is_behind = has_more;
        let authors: BTreeSet<UserId> = news.iter().chain(&recent).filter_map(author).cloned().collect();
        if progress.authors.len() < KNOWN_AUTHORS {
            progress.authors.extend(authors.iter().cloned());
        }
        let names = read_names(&self.history, &self.key, authors).await;
        if !banned.is_empty() {
            self.dismiss(WatchEnd::Banned, |user| user.is_some_and(|user| banned.contains(user))).await;
        }
        let has_news = !news.is_empty();
        if has_skipped {
            self.core.borrow_mut().reset();
        } else if has_news {
            self.core.borrow_mut().push(self.live_frame(news, &names, false));
        }
        if position.is_none() {
            self.dismiss(WatchEnd::Ended, |_| true).await;
        }
        self.publish(progress, has_news);
        if newcomers.is_empty() {
            return;
        }
        let mut greeting = vec![self.live_frame(recent, &names, true)];
        greeting.extend(progress.counts.iter().map(|(frame, _)| frame.clone()));
        let admission = |user: &Option<UserId>| admissions.get(user).cloned().unwrap_or(Err(ErrorCode::NotLive));
        self.settle(&newcomers, &greeting, admission).await;
    }

    async fn read(&self, previous: Option<RoomPosition>, newcomers: &[Newcomer]) -> Option<RoomReading> {
        let cluster = self.history.cluster();
        let key = self.key.clone();
        if !newcomers.is_empty() {
            // After the barrier, this node knows every recall and ban from before their arrival.
            cluster.read_barrier(cluster.conversation_shard(&key.app, &key.group.into())).await.ok()?;
        }
        let users: BTreeSet<_> = newcomers.iter().map(|newcomer| newcomer.user.clone()).collect();
        let history = self.history.clone();
        let read = cluster.reading_all(move |cluster| {
            RoomReader { history: history.with_cluster(cluster), key: &key }.read(previous, &users)
        });
        read.await?.inspect_err(|error| tracing::debug!(%error, "cannot read a live room, will retry")).ok()
    }

    fn live_frame(&self, events: Vec<WireEvent>, names: &BTreeMap<UserId, String>, reset: bool) -> RoomFrame {
        let named = |user: &UserId| Some((user.clone(), names.get(user)?.clone()));
        let names = events.iter().filter_map(author).filter_map(named).collect();
        RoomFrame {
            events: events.len() as u64,
            text: encode(&ServerFrame::Live { group: self.key.group, events, names, reset }),
        }
    }

    /// Starts a sweep. Counts that are due go with it, so that in a busy room they cost no write of their own.
    fn publish(&self, progress: &mut RoomProgress, has_news: bool) {
        self.wake_writer.notify_one();
        let own = progress.position.map_or(0, |_| self.core.borrow().viewers() as u64);
        let mut counts = self.shared.counts.lock();
        counts.own_viewers += own;
        counts.own_viewers -= std::mem::replace(&mut progress.counted_viewers, own);
        let intervals = if has_news { 1 } else { 1 + (own / VIEWERS_PER_INTERVAL) as u32 };
        let group = self.key.group;
        let frame = notice(&ServerFrame::LiveCounts { group, viewers: counts.viewers(), likes: counts.likes() });
        let is_due = |changed: &Instant| changed.elapsed() >= COUNTS_INTERVAL * intervals;
        if progress.counts.as_ref().is_none_or(|(known, changed)| known.text != frame.text && is_due(changed)) {
            progress.counts = Some((frame.clone(), Instant::now()));
            self.core.borrow_mut().push(frame);
        }
    }

    async fn settle(
        &self,
        newcomers: &[Newcomer],
        greeting: &[RoomFrame],
        admission: impl Fn(&Option<UserId>) -> Result<WatchedRoom, ErrorCode>,
    ) {
        for part in newcomers.chunks(WRITES_AT_ONCE) {
            part.iter().for_each(|newcomer| self.settle_one(newcomer, greeting, admission(&newcomer.user)));
            yield_now().await;
        }
    }

    fn settle_one(&self, newcomer: &Newcomer, greeting: &[RoomFrame], admission: Result<WatchedRoom, ErrorCode>) {
        let Some(client) = self.core.borrow_mut().settle(newcomer, admission.is_ok()) else { return };
        let now_ms = now_ms();
        let result = admission.map(|room| {
            let answer = newcomer.re.map(|re| notice(&ServerFrame::Watching { re, room }));
            answer.iter().chain(greeting).for_each(|frame| client.write(now_ms, frame));
        });
        let reason = match (newcomer.re, result) {
            (Some(re), _) => return client.answered(re, result),
            (None, Ok(())) => return,
            (None, Err(ErrorCode::NotLive)) => WatchEnd::Ended,
            (None, Err(ErrorCode::Banned)) => WatchEnd::Banned,
            (None, Err(_)) => WatchEnd::Interrupted,
        };
        client.write(now_ms, &notice(&ServerFrame::Unwatched { group: self.key.group, reason }));
    }

    async fn dismiss(&self, reason: WatchEnd, is_meant: impl Fn(Option<&UserId>) -> bool) {
        let last = notice(&ServerFrame::Unwatched { group: self.key.group, reason });
        let sessions = self.core.borrow().sessions_of(is_meant);
        for part in sessions.chunks(WRITES_AT_ONCE) {
            for (client, frames) in part.iter().filter_map(|session| self.core.borrow_mut().dismiss(*session)) {
                frames.iter().chain([&last]).for_each(|frame| client.write(now_ms(), frame));
            }
            yield_now().await;
        }
    }
}

fn notice(frame: &ServerFrame) -> RoomFrame {
    RoomFrame { text: encode(frame), events: 0 }
}

fn author(event: &WireEvent) -> Option<&UserId> {
    match &event.content {
        EventContent::Message { from: author, .. } | EventContent::Edited { by: author, .. } => Some(author),
        _ => None,
    }
}
