//! Requests about live rooms. They wait in the queue of tasks, so a like or an `unwatch_room` never overtakes its
//! `watch_room`.

use chat::errors::ErrorCode;
use chat::limits;
use chat::wire::ServerFrame;

use super::SessionCore;
use super::tasks::QueuedTask;
use crate::clients::session::watching::RoomRequest;

impl SessionCore {
    pub(super) fn request_room(&mut self, re: u64, request: RoomRequest) {
        if self.in_flight() >= limits::SESSION_IN_FLIGHT {
            return self.send_error(Some(re), ErrorCode::TooManyInFlight, ErrorCode::TooManyInFlight.message(), None);
        }
        self.enqueue_task(Some(re), QueuedTask::Room(request));
    }

    pub(in crate::clients::session) fn room_request_done(&mut self, re: u64, result: Result<(), ErrorCode>) {
        let is_watch = matches!(self.tasks.pop_front(), Some((_, QueuedTask::Room(RoomRequest::Watch(_)))));
        match result {
            Ok(()) if is_watch => {}
            Ok(()) => self.write(&ServerFrame::Done { re }),
            Err(code @ ErrorCode::LimitReached) => {
                let message = format!("a connection watches at most {} rooms", limits::WATCHED_ROOMS);
                self.send_error(Some(re), code, &message, None);
            }
            Err(code) if is_watch => self.send_error(Some(re), code, code.message(), None),
            Err(code) => self.send_error(Some(re), code, "watch the room first", None),
        }
        // Most viewers never ask again, and there are many of them.
        self.tasks.shrink_to_fit();
        self.start_next_task();
    }

    /// Counts the events of a room's frame. Returns false if the client gets no more frames.
    pub(in crate::clients::session) fn accept_room_events(&mut self, events: u64) -> bool {
        let is_open = !self.is_closing();
        if is_open {
            self.counters.events += events;
        }
        is_open
    }
}
