//! The live rooms that a session watches. The rooms write to its connection themselves.

use std::rc::Rc;

use chat::errors::ErrorCode;
use chat::ids::GroupId;
use chat::limits;

use crate::messaging::delivery::message::SessionNumber;
use crate::messaging::delivery::rooms::{RoomKey, WorkerRoom, WorkerRooms};

/// A request that needs no account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoomRequest {
    Watch(GroupId),
    Unwatch(GroupId),
    Like(GroupId, u32),
}

#[derive(Default)]
pub(super) struct SessionRooms {
    /// A room may have dismissed the session since it was added.
    rooms: Vec<Rc<WorkerRoom>>,
    /// The likes that still count in the second that ends at `likes_until_ms`.
    likes_left: u32,
    likes_until_ms: u64,
}

impl SessionRooms {
    pub(super) fn open(
        &mut self,
        all: &Rc<WorkerRooms>,
        session: SessionNumber,
        key: RoomKey,
    ) -> Result<Rc<WorkerRoom>, ErrorCode> {
        self.rooms.retain(|room| room.group() != key.group && room.has(session));
        if self.rooms.len() >= limits::WATCHED_ROOMS {
            return Err(ErrorCode::LimitReached);
        }
        let room = all.open(key);
        self.rooms.push(room.clone());
        Ok(room)
    }

    pub(super) fn unwatch(&mut self, session: SessionNumber, is_meant: impl Fn(GroupId) -> bool) {
        self.rooms.extract_if(.., |room| is_meant(room.group())).for_each(|room| room.unwatch(session));
    }

    pub(super) fn like(
        &mut self,
        now_ms: u64,
        session: SessionNumber,
        group: GroupId,
        count: u32,
    ) -> Result<(), ErrorCode> {
        let room = self.rooms.iter().find(|room| room.group() == group && room.has(session));
        let room = room.ok_or(ErrorCode::NotLive)?;
        if now_ms >= self.likes_until_ms {
            self.likes_until_ms = now_ms + 1_000;
            self.likes_left = limits::LIVE_LIKES_PER_S;
        }
        let counted = count.min(self.likes_left);
        self.likes_left -= counted;
        room.like(counted);
        Ok(())
    }
}
