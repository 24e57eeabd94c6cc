//! Connects a session with the live rooms of its thread.

use std::rc::Rc;

use chat::errors::ErrorCode;
use node_base::clock::now_ms;

use super::SessionContext;
use crate::clients::session::watching::RoomRequest;
use crate::messaging::delivery::Listener;
use crate::messaging::delivery::live::LiveDelivery;
use crate::messaging::delivery::rooms::{RoomClient, RoomFrame, RoomKey};

impl SessionContext {
    pub(super) fn run_room_request(self: &Rc<Self>, re: u64, request: RoomRequest) {
        // A room would keep a session that has ended.
        let Some((app, user)) = self.viewer().filter(|_| !self.is_stopping()) else { return };
        let session = self.slot.number;
        let mut rooms = self.rooms.borrow_mut();
        let result = match request {
            RoomRequest::Watch(group) => match rooms.open(&self.delivery.rooms, session, RoomKey { app, group }) {
                Ok(room) => return room.watch(session, user, re, self.clone()),
                Err(code) => Err(code),
            },
            RoomRequest::Unwatch(group) => {
                rooms.unwatch(session, |watched| watched == group);
                Ok(())
            }
            RoomRequest::Like(group, count) => rooms.like(now_ms(), session, group, count),
        };
        drop(rooms);
        // The step starts the next request. A direct call would nest the steps of all that wait.
        self.spawn_then(async {}, move |core, _, ()| core.room_request_done(re, result));
    }
}

impl RoomClient for SessionContext {
    fn queued_bytes(&self) -> usize {
        self.connection.queue.bytes()
    }

    fn write(&self, now_ms: u64, frame: &RoomFrame) {
        if self.core.borrow_mut().accept_room_events(frame.events) {
            self.connection.queue.push(frame.text.clone(), now_ms);
        }
    }

    fn answered(self: Rc<Self>, re: u64, result: Result<(), ErrorCode>) {
        self.step(|core, _| core.room_request_done(re, result));
    }

    fn reconnect(&self) {
        self.on_delivery(now_ms(), LiveDelivery::Reconnect);
    }
}
