//! Groups: their settings, members, invites and bans.

use protocol::errors::ErrorCode;
use protocol::group::GroupChange;
use protocol::ids::{GroupId, UserId};
use protocol::wire::group::{Ban, FoundGroup, GroupInfo, JoinRequest};
use protocol::wire::{ReadMode, Request, ServerFrame};

use crate::client::{Changed, Client};
use crate::error::RequestError;

impl Client {
    /// Reads the group's settings.
    pub async fn group(&self, group: GroupId) -> Result<GroupInfo, RequestError> {
        let request = Request::Group { group, read: ReadMode::default(), outsiders: false };
        match *self.ask(&request).await? {
            ServerFrame::Group { info, .. } => Ok(info),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    pub async fn change_group(&self, group: GroupId, change: GroupChange) -> Result<Changed, RequestError> {
        self.change(Request::ChangeGroup { group, change }, group, None).await
    }

    /// Makes an open group a live room that accepts `rate` messages a second, or changes its rate.
    pub async fn set_live(&self, group: GroupId, rate: u32) -> Result<Changed, RequestError> {
        self.change(Request::SetLive { group, rate: Some(rate) }, group, None).await
    }

    /// Makes a live room an ordinary group again.
    pub async fn end_live(&self, group: GroupId) -> Result<Changed, RequestError> {
        self.change(Request::EndLive { group }, group, None).await
    }

    /// Finds groups by the beginnings of words in their names, the best match first. Only groups whose owners allow it
    /// are found ([`GroupChange::Findable`]).
    pub async fn find_groups(&self, text: impl Into<String>) -> Result<Vec<FoundGroup>, RequestError> {
        match *self.ask(&Request::FindGroups { text: text.into(), limit: None, browse: false }).await? {
            ServerFrame::Groups { groups, .. } => Ok(groups),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Joins a group with the code of an invite.
    pub async fn join_with(&self, group: GroupId, code: impl Into<String>) -> Result<Changed, RequestError> {
        let request = Request::Join { group, invite: Some(code.into()), text: String::new() };
        self.change(request, group, Some(ErrorCode::AlreadyMember)).await
    }

    /// Asks the admins for admission, with a short text.
    pub async fn ask_to_join(&self, group: GroupId, text: impl Into<String>) -> Result<Changed, RequestError> {
        let request = Request::Join { group, invite: None, text: text.into() };
        self.change(request, group, Some(ErrorCode::AlreadyMember)).await
    }

    pub async fn answer_join(&self, group: GroupId, user: UserId, accept: bool) -> Result<Changed, RequestError> {
        let done = if accept { ErrorCode::AlreadyMember } else { ErrorCode::UserNotFound };
        self.change(Request::AnswerJoin { group, user, accept }, group, Some(done)).await
    }

    /// Adds an invite. The caller chooses `code`, which must be random and have at least `INVITE_CODE_BYTES_MIN`
    /// characters.
    pub async fn add_invite(
        &self,
        group: GroupId,
        code: impl Into<String>,
        life_ms: u64,
        uses: u32,
    ) -> Result<Changed, RequestError> {
        self.change(Request::AddInvite { group, code: code.into(), life_ms, uses }, group, None).await
    }

    pub async fn revoke_invite(&self, group: GroupId, code: impl Into<String>) -> Result<Changed, RequestError> {
        self.change(Request::RevokeInvite { group, code: code.into() }, group, None).await
    }

    /// Bans a user, permanently without a duration.
    pub async fn ban(&self, group: GroupId, user: UserId, duration_ms: Option<u64>) -> Result<Changed, RequestError> {
        self.change(Request::Ban { group, user, duration_ms }, group, None).await
    }

    pub async fn unban(&self, group: GroupId, user: UserId) -> Result<Changed, RequestError> {
        self.change(Request::Unban { group, user }, group, None).await
    }

    /// Mutes a user, permanently without a duration.
    pub async fn mute(&self, group: GroupId, user: UserId, duration_ms: Option<u64>) -> Result<Changed, RequestError> {
        self.change(Request::Mute { group, user, duration_ms }, group, None).await
    }

    pub async fn unmute(&self, group: GroupId, user: UserId) -> Result<Changed, RequestError> {
        self.change(Request::Unmute { group, user }, group, None).await
    }

    /// Sets this user's own name in the group.
    pub async fn set_nickname(&self, group: GroupId, nickname: Option<String>) -> Result<Changed, RequestError> {
        self.change(Request::SetNickname { group, nickname }, group, None).await
    }

    pub async fn dissolve(&self, group: GroupId) -> Result<Changed, RequestError> {
        self.change(Request::Dissolve { group }, group, None).await
    }

    /// Returns users after `after` who ask to join, and whether there are more.
    pub async fn join_requests(
        &self,
        group: GroupId,
        after: Option<UserId>,
    ) -> Result<(Vec<JoinRequest>, bool), RequestError> {
        match *self.ask(&Request::JoinRequests { group, after, limit: None }).await? {
            ServerFrame::JoinRequests { requests, more, .. } => Ok((requests, more)),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns banned users after `after`, and whether there are more.
    pub async fn bans(&self, group: GroupId, after: Option<UserId>) -> Result<(Vec<Ban>, bool), RequestError> {
        match *self.ask(&Request::Bans { group, after, limit: None }).await? {
            ServerFrame::Bans { bans, more, .. } => Ok((bans, more)),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
