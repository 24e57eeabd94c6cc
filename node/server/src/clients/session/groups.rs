//! Reads a group's settings, join requests and bans.

use bytestring::ByteString;
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::ids::{ConversationId, GroupId, UserId};
use chat::permission::Permission;
use chat::state::query;
use chat::wire::ServerFrame;
use chat::wire::group::{Ban, GroupInfo, JoinRequest};
use cluster::ShardView;
use node_auth::Identity;
use node_base::apps::group_info::group_info;
use node_base::clock::unix_ms;
use node_base::net::frames::encode;
use storage::TextKind;

use super::reads::{SessionReader, internal};

impl SessionReader {
    pub(super) fn group(&self, re: u64, group: GroupId) -> Result<ByteString, ErrorCode> {
        let conversation = ConversationId::from(group);
        let view = self.view(self.shard(&conversation))?;
        let Identity { app, user } = &*self.caller;
        let member = query::member(&view, app, &conversation, user).map_err(internal)?.ok_or(ErrorCode::NotAMember)?;
        let now_ms = unix_ms();
        let stored_info = group_info(&self.cluster, &view, app, group, now_ms).map_err(internal)?;
        let muted_until_ms = (member.muted_until_ms > now_ms).then_some(member.muted_until_ms);
        let info = GroupInfo { muted_until_ms, ..stored_info.ok_or(ErrorCode::NotAMember)? };
        Ok(encode(&ServerFrame::Group { re, info }))
    }

    pub(super) fn join_requests(
        &self,
        re: u64,
        group: GroupId,
        after: Option<&UserId>,
        limit: usize,
    ) -> Result<ByteString, ErrorCode> {
        let (view, conversation) = self.moderated_group(group)?;
        let page = query::join_requests(&view, &self.caller.app, &conversation, after, limit);
        let page = page.map_err(internal)?;
        let requests = page.items.into_iter().map(|(user, request)| {
            let text = self.services.texts.open(&self.caller.app, &user, TextKind::Asked(&conversation), &request.text);
            JoinRequest { user, time_ms: request.time_ms, text }
        });
        Ok(encode(&ServerFrame::JoinRequests { re, group, requests: requests.collect(), more: page.more }))
    }

    pub(super) fn bans(
        &self,
        re: u64,
        group: GroupId,
        after: Option<&UserId>,
        limit: usize,
    ) -> Result<ByteString, ErrorCode> {
        let (view, conversation) = self.moderated_group(group)?;
        let page = query::bans(&view, &self.caller.app, &conversation, after, limit).map_err(internal)?;
        let now_ms = unix_ms();
        let active = page.items.into_iter().filter(|(_, ban)| ban.until_ms > now_ms);
        let bans = active.map(|(user, ban)| {
            let until_ms = (ban.until_ms != u64::MAX).then_some(ban.until_ms);
            Ban { user, until_ms, by: ban.by }
        });
        Ok(encode(&ServerFrame::Bans { re, group, bans: bans.collect(), more: page.more }))
    }

    /// The group, if the user may moderate it.
    fn moderated_group(&self, group: GroupId) -> Result<(ShardView, ConversationId), ErrorCode> {
        let conversation = ConversationId::from(group);
        let view = self.view(self.shard(&conversation))?;
        let role = query::role(&view, &self.caller.app, &conversation, &self.caller.user).map_err(internal)?;
        match role {
            Some(role) if role >= Role::Admin => return Ok((view, conversation)),
            Some(_) => {}
            None => return Err(ErrorCode::NotAMember),
        }
        let settings = query::group_settings(&view, &self.caller.app, &conversation).map_err(internal)?;
        let permitted = settings.is_some_and(|settings| settings.grants(&self.caller.user, Permission::Moderate));
        if permitted { Ok((view, conversation)) } else { Err(ErrorCode::Forbidden) }
    }
}
