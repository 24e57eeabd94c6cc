//! The requests of a guest. They never reach the routes of users, so a new type of request is refused unless it is added
//! here.

use chat::errors::{CloseCode, ErrorCode};
use chat::ids::UserId;
use chat::wire::{Limits, Request, ServerFrame};
use node_auth::GuestAccess;

use super::{LoginInfo, SessionCore, SessionEffect};
use crate::clients::credentials::LoginRefusal;
use crate::clients::session::watching::RoomRequest;

/// Requests in a second that cause work. The rates of users would be too high for clients without an account.
const REQUESTS_PER_S: u32 = 32;

pub(super) struct GuestState {
    access: GuestAccess,
    second_ends_ms: u64,
    requests: u32,
}

impl GuestState {
    /// Returns false above the rate.
    fn count_request(&mut self, now_ms: u64) -> bool {
        if now_ms >= self.second_ends_ms {
            self.second_ends_ms = now_ms + 1_000;
            self.requests = 0;
        }
        self.requests += 1;
        self.requests <= REQUESTS_PER_S
    }
}

impl SessionCore {
    /// `expires_ms` and `time_ms` are in Unix milliseconds.
    pub(in crate::clients::session) fn guest_logged_in(
        &mut self,
        now_ms: u64,
        re: u64,
        access: GuestAccess,
        expires_ms: u64,
        time_ms: u64,
    ) {
        let login_info = LoginInfo {
            app: access.app.clone(),
            user: UserId::new("guest").expect("a valid id"),
            expires_ms: Some(expires_ms),
            ends_ms: None,
            limits: Limits::default(),
            push_key: None,
            calls: None,
            stay: None,
        };
        self.guest = Some(GuestState { access, second_ends_ms: 0, requests: 0 });
        self.logged_in(now_ms, re, login_info, time_ms);
    }

    /// A newer token must cover the old one. Otherwise a token for one room would prolong the watching of another.
    pub(in crate::clients::session) fn extend_guest_access(&mut self, new: GuestAccess) -> Result<(), LoginRefusal> {
        let covers = |old: &GuestAccess| old.app == new.app && old.rooms.iter().all(|room| new.rooms.contains(room));
        let guest = self.guest.as_mut().filter(|guest| covers(&guest.access));
        guest.ok_or((ErrorCode::Forbidden, "the new token must name all rooms of the old one"))?.access = new;
        Ok(())
    }

    pub(super) fn on_guest_request(&mut self, now_ms: u64, re: u64, request: Request) {
        let Some(guest) = &mut self.guest else { return };
        match request {
            Request::WatchRoom { .. } | Request::LikeRoom { .. } | Request::Refresh { .. }
                if !guest.count_request(now_ms) =>
            {
                self.send_error(Some(re), ErrorCode::RateLimited, "too many requests", Some(1_000));
            }
            Request::WatchRoom { group } if !guest.access.rooms.contains(&group) => {
                self.send_error(
                    Some(re),
                    ErrorCode::Forbidden,
                    "the token's `watch` claim does not include this room",
                    None,
                );
            }
            Request::WatchRoom { group } => self.request_room(re, RoomRequest::Watch(group)),
            Request::UnwatchRoom { group } => self.request_room(re, RoomRequest::Unwatch(group)),
            Request::LikeRoom { group, count } => self.request_room(re, RoomRequest::Like(group, count.unwrap_or(1))),
            Request::Refresh { token } => self.request_login_change(re, SessionEffect::Refresh { re, token }),
            Request::Ping => self.write(&ServerFrame::Pong { re }),
            Request::Logout => self.close(now_ms, CloseCode::LoggedOut),
            _ => {
                self.send_error(Some(re), ErrorCode::Forbidden, "guests only watch live rooms: log in as a user", None)
            }
        }
    }
}
