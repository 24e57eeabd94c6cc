//! Shows live rooms to their viewers.
//!
//! Each worker reads a room's new events a few times a second, and writes the same frame to all its viewers. The
//! newcomers of that time share one read of the newest messages. So reads do not grow with the crowd, and no copy of a
//! message can outlive its recall, expiry or erasure.
//!
//! - `core`: the viewers of a room on one worker, and the frames that each still needs. `room`: the task that serves
//!   them.
//! - `read`: one read of a room. `names`: the names of authors.
//! - `node`: the rooms that this node watches. `counts`: viewers and likes on all nodes.

mod core;
mod counts;
mod names;
mod node;
mod read;
mod room;

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;

pub(crate) use node::NodeRooms;
pub(crate) use read::RoomKey;
pub(crate) use room::{RoomClient, WorkerRoom};

pub(crate) use self::core::RoomFrame;
use super::message::SessionNumber;
use crate::messaging::history::HistoryReader;

/// The rooms that the sessions of one worker thread watch.
pub(crate) struct WorkerRooms {
    node: NodeRooms,
    history: HistoryReader,
    rooms: RefCell<HashMap<RoomKey, Rc<WorkerRoom>>>,
}

impl WorkerRooms {
    pub(super) fn new(node: NodeRooms, history: HistoryReader) -> Self {
        Self { node, history, rooms: RefCell::default() }
    }

    /// The caller must add a viewer at once, because a room without viewers ends.
    pub(crate) fn open(self: &Rc<Self>, key: RoomKey) -> Rc<WorkerRoom> {
        if let Some(room) = self.rooms.borrow().get(&key) {
            return room.clone();
        }
        let shared = self.node.open(self.history.cluster(), &key);
        let room = Rc::new(WorkerRoom::new(key.clone(), shared, self.history.clone()));
        self.rooms.borrow_mut().insert(key.clone(), room.clone());
        let served = room.clone();
        let this = self.clone();
        actix::spawn(async move {
            served.serve().await;
            this.rooms.borrow_mut().remove(&key);
        });
        room
    }

    /// Asks the clients of some viewers to reconnect.
    pub(super) fn reconnect(&self, among: impl Fn(SessionNumber) -> bool) {
        self.rooms.borrow().values().for_each(|room| room.reconnect(&among));
    }
}
