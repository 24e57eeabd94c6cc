//! One read of a room: its new events, and everything that newcomers need.

use std::collections::{BTreeMap, BTreeSet};

use chat::app::deleted_user;
use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::event::Event;
use chat::ids::{AppId, ConversationId, GroupId, ShardId, UserId};
use chat::state::{containment, query};
use chat::wire::{EventContent, WatchedRoom, WireEvent};
use chat::{limits, live};
use cluster::Cluster;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};

use crate::messaging::history::{HistoryError, HistoryReader, ShownEvent, Viewer};

/// A worker that is more events behind skips them.
const MAX_BEHIND: u64 = 2 * limits::HISTORY_PAGE as u64;
/// The newest messages are looked for in this many pages of [`limits::LIVE_RECENT`] events.
const RECENT_PAGES: usize = 8;
/// Every newcomer gets the newest messages, so there are fewer of them if they are long.
const RECENT_BYTES: usize = 128 * 1024;

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct RoomKey {
    pub(crate) app: AppId,
    pub(crate) group: GroupId,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct RoomPosition {
    /// The event that made the room live. Viewers see nothing from before it.
    from_seq: u64,
    /// The last event that was read.
    through: u64,
}

#[derive(Debug, Default)]
pub(super) struct RoomReading {
    /// `None` if the room is not live.
    pub(super) position: Option<RoomPosition>,
    pub(super) news: Vec<WireEvent>,
    pub(super) banned: BTreeSet<UserId>,
    /// Events after the previous position were not read.
    pub(super) has_skipped: bool,
    pub(super) has_more: bool,
    /// The newest messages up to the position, if there are newcomers.
    pub(super) recent: Vec<WireEvent>,
    pub(super) admissions: BTreeMap<Option<UserId>, Result<WatchedRoom, ErrorCode>>,
}

pub(super) struct RoomReader<'a> {
    pub(super) history: HistoryReader,
    pub(super) key: &'a RoomKey,
}

impl RoomKey {
    /// Viewers take a quarantined room for one that has ended.
    pub(super) fn is_quarantined(&self, cluster: &Cluster) -> bool {
        let what = Contained::GroupQuarantined { app: self.app.clone(), conversation: self.group.into() };
        let measure = cluster.view_here(ShardId::META).and_then(|meta| containment::get(&meta, &what).ok()?);
        measure.is_some_and(|measure| measure.until_ms > unix_ms())
    }
}

impl RoomReader<'_> {
    /// Blocks on storage. `None` among the newcomers stands for all guests.
    pub(super) fn read(
        &self,
        previous: Option<RoomPosition>,
        newcomers: &BTreeSet<Option<UserId>>,
    ) -> Result<RoomReading, HistoryError> {
        let RoomKey { app, group } = self.key;
        let conversation = ConversationId::from(*group);
        let cluster = self.history.cluster();
        let view = cluster.view(cluster.conversation_shard(app, &conversation)).ok_or(HistoryError::NoShard)?;
        if self.key.is_quarantined(cluster) {
            return Ok(RoomReading::default());
        }
        // The head is read first. If the room is live after that, no event up to the head follows its end.
        let record = query::conversation(&view, app, &conversation)?;
        // A group ends when its last member leaves.
        let Some(record) = record.filter(|record| record.members > 0) else { return Ok(RoomReading::default()) };
        let mut reading = previous.map_or(Ok(RoomReading::default()), |previous| self.news(previous, record.head))?;
        if reading.position.is_none() {
            let room = query::live_room(&view, app, &conversation)?;
            reading.position =
                room.map(|room| RoomPosition { from_seq: room.from_seq, through: record.head.max(room.from_seq) });
            reading.has_skipped = room.is_some();
        }
        if let Some(position) = reading.position.filter(|_| !newcomers.is_empty()) {
            // All reads begin before a failure is returned, so that missing data is requested from other nodes at once.
            let admit = |user: &Option<UserId>| {
                query::watched_room(&view, app, *group, user.as_ref(), unix_ms()).map(|room| (user.clone(), room))
            };
            let admissions: Vec<_> = newcomers.iter().map(admit).collect();
            reading.recent = self.recent(position)?;
            reading.admissions = admissions.into_iter().collect::<Result<_, _>>()?;
        }
        Ok(reading)
    }

    /// The result has no position if the room has ended, or if events are missing.
    fn news(&self, mut position: RoomPosition, head: u64) -> Result<RoomReading, HistoryError> {
        let mut reading = RoomReading::default();
        let behind = head.saturating_sub(position.through);
        let events = match behind {
            1..=MAX_BEHIND => self.events(position.through + 1, behind, limits::HISTORY_PAGE_BYTES)?,
            _ => Vec::new(),
        };
        if behind > 0 && events.first().is_none_or(|first| first.seq() != position.through + 1) {
            return Ok(reading);
        }
        for shown in &events {
            position.through = shown.seq();
            if is_shown(shown, position.from_seq) {
                reading.news.push(self.show(shown)?);
            }
            match &shown.event.event {
                Event::Banned { user, .. } => _ = reading.banned.insert(user.clone()),
                event if live::rate_change(event) == Some(None) => return Ok(reading),
                _ => {}
            }
        }
        Ok(RoomReading { position: Some(position), has_more: position.through < head, ..reading })
    }

    fn recent(&self, RoomPosition { from_seq, through }: RoomPosition) -> Result<Vec<WireEvent>, HistoryError> {
        let mut messages = Vec::new();
        let mut bytes = 0;
        'pages: for last in (from_seq..=through).rev().step_by(limits::LIVE_RECENT).take(RECENT_PAGES) {
            let first = (last + 1).saturating_sub(limits::LIVE_RECENT as u64).max(from_seq);
            let page = self.events(first, last + 1 - first, usize::MAX)?;
            for shown in page.iter().rev().filter(|shown| shown.seq() <= last && is_shown(shown, from_seq)) {
                let event = self.show(shown)?;
                if matches!(event.content, EventContent::Message { body: Some(_), .. }) {
                    bytes += shown.json_bound();
                    messages.push(event);
                }
                if messages.len() == limits::LIVE_RECENT || bytes >= RECENT_BYTES {
                    break 'pages;
                }
            }
        }
        messages.reverse();
        Ok(messages)
    }

    fn events(&self, first: u64, count: u64, max_bytes: usize) -> Result<Vec<ShownEvent>, HistoryError> {
        Ok(self.history.events(&self.key.app, &self.key.group.into(), first, count as usize, max_bytes)?.events)
    }

    /// Shows the event without anything that depends on its reader.
    fn show(&self, shown: &ShownEvent) -> Result<WireEvent, HistoryError> {
        let mut event = self.history.encoder().show(shown, &Viewer::backend(&deleted_user(), unix_ms()))?;
        // The source would tell guests about other users and their conversations.
        if let EventContent::Message { forwarded, .. } = &mut event.content {
            *forwarded = None;
        }
        Ok(event)
    }
}

/// An edit shows the text of its message, which may be from before the room was live.
fn is_shown(ShownEvent { event, audience, .. }: &ShownEvent, from_seq: u64) -> bool {
    let message_seq = if let Event::Edited { target, .. } = &event.event { *target } else { event.seq };
    message_seq >= from_seq && audience.is_none() && live::is_for_viewers(&event.event)
}
