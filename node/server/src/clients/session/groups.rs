//! Requests about a group that need more than its actor: those with a name, and reads.

use std::collections::HashMap;

use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::group::{GroupChange, GroupKind, code_hash, invite_hash, invite_id};
use chat::ids::{ConversationId, GroupId, UserId};
use chat::limits;
use chat::permission::Permission;
use chat::state::{query, record};
use chat::wire::group::{Ban, GroupInfo, JoinRequest, ListedInvite};
use chat::wire::{Member, ReadMode, ServerFrame};
use cluster::ShardView;
use node_auth::Identity;
use node_base::apps::group_info::group_info;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, profile_name};
use node_base::net::frames::encode;
use storage::{StorageError, TextKind};

use super::reads::{SessionReader, internal};
use super::work::{Checked, PageRead, RequestRefusal, page_limit};
use crate::messaging::history::{ErasedUsers, nickname};
use crate::people::outsiders::{self, OutsiderCounts};

/// Applies the rule for names. `chat::parse` has refused empty ones.
fn clean_name(field: &str, name: &str) -> Checked<String> {
    profile_name(name, NamedBy::User).map_err(|error| RequestRefusal::invalid(format!("{field}: {error}")))
}

pub(super) fn create(name: &str, members: Vec<UserId>, kind: GroupKind) -> Checked<ConversationAction> {
    Ok(ConversationAction::CreateGroup { name: clean_name("name", name)?, members, kind })
}

pub(super) fn change(mut change: GroupChange) -> Checked<ConversationAction> {
    if let GroupChange::Name(name) = &mut change {
        *name = clean_name("change", name)?;
    }
    Ok(ConversationAction::ChangeGroup { change })
}

pub(super) fn set_nickname(nickname: Option<String>) -> Checked<ConversationAction> {
    Ok(ConversationAction::SetNickname { nickname: nickname.map(|name| clean_name("nickname", &name)).transpose()? })
}

pub(super) fn info(group: GroupId, read: ReadMode, counts_outsiders: bool) -> PageRead {
    PageRead::of_conversation(group.into(), read, move |reader, re, conversation| {
        let view = reader.view(reader.shard(conversation))?;
        let Identity { app, user } = &*reader.caller;
        let member = query::member(&view, app, conversation, user).map_err(internal)?.ok_or(ErrorCode::NotAMember)?;
        let now_ms = unix_ms();
        let stored_info = group_info(&reader.cluster, &view, app, group, now_ms).map_err(internal)?;
        let erased = ErasedUsers { texts: &reader.services.texts, app };
        let stored_info = stored_info.map(|info| erased.hide_in_group(info));
        let muted_until_ms = (member.muted_until_ms > now_ms).then_some(member.muted_until_ms);
        let info = GroupInfo { muted_until_ms, ..stored_info.ok_or(ErrorCode::NotAMember)? };
        let counts = counts_outsiders.then(|| outsiders::count(&reader.cluster, &view, app, conversation));
        let OutsiderCounts { guests, apps } = counts.transpose().map_err(internal)?.unwrap_or_default();
        Ok(encode(&ServerFrame::Group { re, info, guests, apps }))
    })
}

pub(super) fn members(
    group: GroupId,
    after: Option<UserId>,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    Ok(PageRead::of_conversation(group.into(), read, move |reader, re, conversation| {
        // Read first, so that the members are at least as new as this seq.
        let (as_of_seq, _) = reader.readable_range(conversation)?;
        let view = reader.view(reader.shard(conversation))?;
        let app = &reader.caller.app;
        let page = query::members(&view, app, conversation, after.as_ref(), limit).map_err(internal)?;
        let now_ms = unix_ms();
        let to_member = |(user, member): (UserId, record::Member)| {
            let nickname = nickname(&reader.services.texts, &view, (app, conversation, &user))?;
            let muted_until_ms = (member.muted_until_ms > now_ms).then_some(member.muted_until_ms);
            Ok(Member { user, role: member.role, joined: member.joined, nickname, muted_until_ms })
        };
        let members: Result<_, StorageError> = page.items.into_iter().map(to_member).collect();
        let members = members.map_err(internal)?;
        Ok(encode(&ServerFrame::Members { re, group, members, more: page.more, read, as_of_seq }))
    }))
}

pub(super) fn join_requests(group: GroupId, after: Option<UserId>, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    let page = PageRead::of_conversation(group.into(), ReadMode::Linearizable, move |reader, re, conversation| {
        let view = moderated_group(reader, conversation)?;
        let page = query::join_requests(&view, &reader.caller.app, conversation, after.as_ref(), limit);
        let page = page.map_err(internal)?;
        let requests = page.items.into_iter().map(|(user, request)| {
            let text =
                reader.services.texts.open(&reader.caller.app, &user, TextKind::Asked(conversation), &request.text);
            JoinRequest { user, time_ms: request.time_ms, text }
        });
        Ok(encode(&ServerFrame::JoinRequests { re, group, requests: requests.collect(), more: page.more }))
    });
    Ok(PageRead { viewed: None, ..page })
}

pub(super) fn bans(group: GroupId, after: Option<UserId>, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    let page = PageRead::of_conversation(group.into(), ReadMode::Linearizable, move |reader, re, conversation| {
        let view = moderated_group(reader, conversation)?;
        let page = query::bans(&view, &reader.caller.app, conversation, after.as_ref(), limit).map_err(internal)?;
        let now_ms = unix_ms();
        let active = page.items.into_iter().filter(|(_, ban)| ban.until_ms > now_ms);
        let bans = active.map(|(user, ban)| {
            let until_ms = (ban.until_ms != u64::MAX).then_some(ban.until_ms);
            Ban { user, until_ms, by: reader.services.texts.shown_id(&reader.caller.app, ban.by) }
        });
        Ok(encode(&ServerFrame::Bans { re, group, bans: bans.collect(), more: page.more }))
    });
    Ok(PageRead { viewed: None, ..page })
}

pub(super) fn invites(group: GroupId, codes: Vec<String>) -> PageRead {
    let page = PageRead::of_conversation(group.into(), ReadMode::Linearizable, move |reader, re, conversation| {
        let Identity { app, user } = &*reader.caller;
        let view = reader.view(reader.shard(conversation))?;
        let role = query::role(&view, app, conversation, user).map_err(internal)?.ok_or(ErrorCode::NotAMember)?;
        let codes: HashMap<_, _> = codes.iter().map(|code| (code_hash(code), code)).collect();
        let mut invites = Vec::new();
        for (hash, invite) in query::invites(&view, app, conversation, unix_ms()).map_err(internal)? {
            if role >= Role::Admin || invite.by == *user {
                let by = reader.services.texts.shown_id(app, invite.by);
                let mut listed = ListedInvite::new(invite_id(&hash), by, invite.expires_ms, invite.uses);
                listed.code = codes.get(&hash).copied().cloned();
                invites.push(listed);
            }
        }
        Ok(encode(&ServerFrame::Invites { re, group, invites }))
    });
    PageRead { viewed: None, ..page }
}

pub(super) fn end_invite(id: &str) -> Checked<ConversationAction> {
    let code =
        invite_hash(id).ok_or_else(|| RequestRefusal::invalid("invite: expected an id from the list of invites"))?;
    Ok(ConversationAction::RevokeInvite { code })
}

/// The view of the group, if the user may moderate it.
fn moderated_group(reader: &SessionReader, group: &ConversationId) -> Result<ShardView, ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    let view = reader.view(reader.shard(group))?;
    if query::role(&view, app, group, user).map_err(internal)?.ok_or(ErrorCode::NotAMember)? >= Role::Admin {
        return Ok(view);
    }
    let settings = query::group_settings(&view, app, group).map_err(internal)?;
    let permitted = settings.is_some_and(|settings| settings.grants(user, Permission::Moderate));
    if permitted { Ok(view) } else { Err(ErrorCode::Forbidden) }
}
