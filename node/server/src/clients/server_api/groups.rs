//! Groups. The app itself acts on them, with the rights of an owner.

use std::collections::BTreeMap;

use actix_web::{delete, get, patch, post, put, web};
use chat::app::{is_system, system_user};
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::event::Role;
use chat::group::{GroupChange, GroupKind, GroupSettings, JoinMode, Rights, Visibility, invite_id};
use chat::ids::{AppId, ConversationId, GroupId, UserId};
use chat::limits;
use chat::permission::PermissionSet;
use chat::state::{apps, attributes, query};
use chat::user::AccountKind;
use chat::wire::group::GroupInfo;
use cluster::{Cluster, ShardView};
use futures_util::future::try_join_all;
use node_base::apps::group_info::group_info;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, display_name};
use serde::{Deserialize, Serialize};
use serde_json::json;
use storage::StorageError;
use utoipa::{IntoParams, ToSchema};
use uuid::Uuid;

use super::Done;
use super::call::{ApiCall, read_all, view};
use super::input::{JsonBody, Parameters, null_as_default};
use super::problem::{ApiProblem, Refusals};
use super::users::{User, existing_accounts};
use crate::messaging::history::{ErasedUsers, nickname};
use crate::people::outsiders;
use crate::people::privacy::change_watch::Watched;
use crate::people::privacy::subject::people_in;

/// Number of groups that a search reads at once.
const GROUPS_READ: usize = 500;
/// Audit records that share a write to the disk.
const RECORDS_AT_ONCE: usize = 32;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewGroup {
    /// A UUIDv7 of your choice. The same request again creates no second group. Without an id, the service chooses one.
    #[schema(value_type = Option<Uuid>)]
    group: Option<GroupId>,
    /// Without an owner, only the backend manages the group. It is then of the kind `work`, and its members only write.
    owner: Option<UserId>,
    #[schema(min_length = 1, max_length = 128)]
    name: String,
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(max_items = 500, required = false)]
    members: Vec<UserId>,
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(value_type = GroupKind, required = false)]
    kind: Option<GroupKind>,
    join: Option<JoinMode>,
    history: Option<Visibility>,
    rights: Option<Rights>,
    /// Users can find the group by its name.
    findable: Option<bool>,
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(required = false)]
    attributes: BTreeMap<String, String>,
}

impl NewGroup {
    /// The settings that differ from those of the kind.
    fn settings(&self) -> Result<Vec<GroupChange>, ApiProblem> {
        let invalid = |message: String| ApiProblem::new(ErrorCode::InvalidField, message);
        if self.attributes.len() > limits::ATTRIBUTES {
            return Err(invalid(format!("attributes: at most {}", limits::ATTRIBUTES)));
        }
        let is_findable = self.findable == Some(true);
        if is_findable && self.owner.is_none() && self.members.is_empty() {
            return Err(invalid("findable: the group needs an owner or a member".to_owned()));
        }
        let send = GroupSettings::new(self.kind.unwrap_or_default()).rights.send;
        let of_backend = self.owner.is_none().then_some(Rights { send, invite: Role::Owner, change_info: Role::Owner });
        let chosen = [
            self.join.map(GroupChange::Join),
            self.history.map(GroupChange::History),
            self.rights.or(of_backend).map(GroupChange::Rights),
            is_findable.then_some(GroupChange::Findable(true)),
        ];
        let mut settings: Vec<GroupChange> = chosen.into_iter().flatten().collect();
        for (key, value) in &self.attributes {
            let attribute = GroupChange::Attribute { key: key.clone(), value: Some(value.clone()) };
            attribute.check().map_err(|error| invalid(format!("attributes: {error}")))?;
            settings.push(attribute);
        }
        Ok(settings)
    }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct CreatedGroup {
    #[schema(value_type = Uuid)]
    group: GroupId,
    conversation: ConversationId,
    /// The group existed already.
    duplicate: bool,
}

/// Creates a group, with its settings.
#[utoipa::path(tag = "groups", request_body = NewGroup, responses((status = 200, description = "The group exists", body = CreatedGroup), Refusals), security(("api_key" = ["groups:write"])))]
#[post("/groups")]
pub(super) async fn create_group(
    call: ApiCall,
    body: JsonBody<NewGroup>,
) -> Result<web::Json<CreatedGroup>, ApiProblem> {
    let new = body.into_inner();
    let settings = new.settings()?;
    let NewGroup { group, owner, name, members, kind, .. } = new;
    let invalid = |message: String| ApiProblem::new(ErrorCode::InvalidField, message);
    let name = display_name(&name, NamedBy::App).map_err(|error| invalid(format!("name: {error}")))?;
    check_user_count(&members)?;
    if let Some(owner) = &owner {
        if is_system(owner) {
            return Err(ApiProblem::new(ErrorCode::UserNotFound, "owner: leave it out for a group of the backend"));
        }
        let (_, active) = call.account(owner).await.map_err(|problem| problem.about_user(owner))?;
        if !active {
            return Err(ErrorCode::UserDeactivated.into());
        }
    }
    let group = group.unwrap_or_else(|| GroupId(Uuid::now_v7()));
    let conversation = ConversationId::from(group);
    // A backend's group with an owner has the protocol's default, which is open to all.
    let is_open = call.staff.is_none() && owner.is_some();
    let kind = kind.unwrap_or(if is_open { GroupKind::Public } else { GroupKind::Work });
    record_new_members(&call, "api.group.create", group, &[owner.as_slice(), members.as_slice()].concat()).await?;
    let action = match settings.is_empty() {
        true => ConversationAction::CreateGroup { name, members: members.clone(), kind },
        false => ConversationAction::CreateGroupWith { name, members: members.clone(), kind, settings },
    };
    let done = call.run_action(conversation.clone(), owner.unwrap_or_else(system_user), action).await;
    let done = name_unknown_users(&call, members, done).await?;
    Ok(web::Json(CreatedGroup { group, conversation, duplicate: done.duplicate }))
}

/// Records the users to whom a group is about to be opened. Staff's request has a record with the result, but without names.
async fn record_new_members(call: &ApiCall, verb: &str, group: GroupId, users: &[UserId]) -> Result<(), ApiProblem> {
    let app: &AppId = &call.app;
    let subject = format!("group={} users={}", group.0, users.len());
    call.record_for_key(verb, &subject, Watched::Group(group, users.to_vec())).await?;
    if call.staff.is_none() {
        return Ok(());
    }
    let subjects: Vec<String> = users.iter().map(|user| format!("app={app} group={} user={user}", group.0)).collect();
    for subjects in subjects.chunks(RECORDS_AT_ONCE) {
        let record = async |subject: &String| call.record_request("group.member", subject, &people_in(subject)).await;
        try_join_all(subjects.iter().map(record)).await?;
    }
    Ok(())
}

/// Adds to the error which of the users do not exist.
async fn name_unknown_users<T>(
    call: &ApiCall,
    users: Vec<UserId>,
    result: Result<T, ApiProblem>,
) -> Result<T, ApiProblem> {
    let Err(problem) = result else { return result };
    if !problem.is(ErrorCode::UserNotFound) {
        return Err(problem);
    }
    let accounts = existing_accounts(call, users.clone()).await?;
    let unknown = users.iter().zip(accounts).filter(|(_, account)| account.is_none()).map(|(user, _)| user.as_str());
    let unknown: Vec<&str> = unknown.collect();
    if unknown.is_empty() {
        return Err(problem);
    }
    Err(ApiProblem::new(ErrorCode::UserNotFound, format!("there is no user {}", unknown.join(", "))))
}

fn check_user_count(users: &[UserId]) -> Result<(), ApiProblem> {
    if users.len() <= limits::INVITE_USERS {
        return Ok(());
    }
    Err(ApiProblem::new(ErrorCode::InvalidField, format!("at most {} users at once", limits::INVITE_USERS)))
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Group {
    #[schema(value_type = Uuid)]
    group: GroupId,
    name: String,
    kind: GroupKind,
    members: u64,
    members_max: u64,
    /// Missing if the backend manages the group, or if all members have left.
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<UserId>,
    /// The name in the owner's profile. Only in lists of all groups, for the console.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    owner_name: Option<String>,
    /// The members who are bots or incoming webhooks. Only for one group, for the console.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    apps: Option<u64>,
    created_by: UserId,
    created_ms: u64,
    /// The owner and the admins.
    admins: Vec<UserId>,
    join: JoinMode,
    history: Visibility,
    /// The lowest role that may `send`, `invite`, `change_info`.
    rights: Rights,
    mute_all: bool,
    /// The time when `mute_all` ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    mute_all_until_ms: Option<u64>,
    /// The sets of permissions that members have beyond their role, by name.
    permissions: BTreeMap<String, PermissionSet>,
    slow_mode_ms: u64,
    announcement: String,
    attributes: BTreeMap<String, String>,
    dissolved: bool,
    /// The owner allows users to find the group by its name.
    findable: bool,
    /// The organization's directory that owns the group's name and members.
    #[serde(skip_serializing_if = "Option::is_none")]
    directory: Option<String>,
}

impl Group {
    /// Returns `None` if there is no such group.
    pub(super) fn read(call: &ApiCall, cluster: &Cluster, group: GroupId) -> Result<Option<Self>, StorageError> {
        let app: &AppId = &call.app;
        let conversation = ConversationId::from(group);
        let view = view(cluster, cluster.conversation_shard(app, &conversation))?;
        let Some(info) = group_info(cluster, &view, app, group, unix_ms())? else { return Ok(None) };
        let info = ErasedUsers { texts: &call.services().texts, app }.hide_in_group(info);
        let roles = read_all(&info.admins, |admin| query::role(&view, app, &conversation, admin))?;
        let mut admins = info.admins.iter().zip(roles);
        let owner = admins.find(|(_, role)| *role == Some(Role::Owner)).map(|(owner, _)| owner.clone());
        Ok(Some(Self::new(info, owner)))
    }

    fn new(info: GroupInfo, owner: Option<UserId>) -> Self {
        Self {
            owner,
            owner_name: None,
            apps: None,
            group: info.group,
            name: info.name,
            kind: info.kind,
            members: info.members,
            members_max: info.members_max,
            created_by: info.created_by,
            created_ms: info.created_ms,
            admins: info.admins,
            join: info.join,
            history: info.history,
            rights: info.rights,
            mute_all: info.mute_all,
            mute_all_until_ms: info.mute_all_until_ms,
            permissions: info.permissions,
            slow_mode_ms: info.slow_mode_ms,
            announcement: info.announcement,
            attributes: info.attributes,
            dissolved: info.dissolved,
            findable: info.findable,
            directory: info.directory,
        }
    }
}

/// Shows a group.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), responses((status = 200, description = "The group", body = Group), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/groups/{group}")]
pub(super) async fn get_group(call: ApiCall, group: web::Path<GroupId>) -> Result<web::Json<Group>, ApiProblem> {
    let group = group.into_inner();
    call.await_shards([call.services().cluster.conversation_shard(&call.app, &group.into())]).await?;
    let group = call.gather(move |call, cluster| {
        let mut found = Group::read(call, cluster, group)?;
        if let Some(found) = found.as_mut().filter(|_| call.staff.is_some()) {
            let view = view(cluster, cluster.conversation_shard(&call.app, &group.into()))?;
            found.apps = Some(outsiders::count(cluster, &view, &call.app, &group.into())?.apps);
        }
        Ok::<_, StorageError>(found)
    });
    Ok(web::Json(group.await?.ok_or(ErrorCode::NotAMember)?))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct GroupWindow {
    /// Groups after this one, in the order of their ids.
    #[param(value_type = Option<Uuid>)]
    pub(super) after: Option<GroupId>,
    /// At most 100.
    #[param(minimum = 1)]
    pub(super) limit: Option<usize>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct GroupSearch {
    /// Groups after this one, in the order of their ids.
    #[param(value_type = Option<Uuid>)]
    after: Option<GroupId>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
    /// Groups whose name contains this text, in capital or small letters, or whose id begins with it.
    search: Option<String>,
    /// Groups whose attribute of this name has exactly `value`.
    attribute: Option<String>,
    value: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct GroupPage {
    groups: Vec<Group>,
    /// There are more entries after the last one.
    more: bool,
}

/// Lists all groups of the app in the order of their ids, dissolved ones included.
#[utoipa::path(tag = "groups", params(GroupSearch), responses((status = 200, description = "A page of groups", body = GroupPage), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/groups")]
pub(super) async fn list_groups(
    call: ApiCall,
    window: Parameters<GroupSearch>,
) -> Result<web::Json<GroupPage>, ApiProblem> {
    let GroupSearch { after, limit, search, attribute, value } = window.into_inner();
    let limit = super::page_limit(limit, limits::API_GROUPS)?;
    let search = search.map(|text| text.trim().to_lowercase()).filter(|text| !text.is_empty());
    let attribute = super::found_groups::prepare(&call, attribute, value, search.is_some()).await?;
    let _turn = call.services().pages.acquire(&call.app, call.services().cluster.is_pressed()).await?;
    call.await_shards(call.data_shards()).await?;
    let page = call.gather(move |call, cluster| {
        // The page is within the first entries of the shards.
        let ids = read_all(call.data_shards(), |shard| {
            let view = view(cluster, shard)?;
            match (&search, &attribute) {
                (Some(text), _) => find_groups(&view, &call.app, after, limit + 1, text),
                (None, Some((name, value))) => {
                    Ok(attributes::groups_with(&view, &call.app, (name, value), after, limit + 1)?.items)
                }
                (None, None) => Ok(apps::groups(&view, &call.app, after, limit + 1)?.items),
            }
        })?;
        let mut ids: Vec<GroupId> = ids.into_iter().flatten().collect();
        ids.sort_unstable();
        let more = ids.len() > limit;
        ids.truncate(limit);
        let groups = read_all(ids, |group| {
            let mut found = Group::read(call, cluster, group)?;
            if let Some(group) = &mut found
                && let Some(owner) = &group.owner
            {
                group.owner_name = profile_name(call, cluster, owner)?;
            }
            Ok::<_, StorageError>(found)
        })?;
        Ok(GroupPage { groups: groups.into_iter().flatten().collect(), more })
    });
    let page = page.await?;
    call.count_rows(page.groups.len());
    Ok(web::Json(page))
}

/// Returns the first groups of a shard whose name has the text, or whose id begins with it. `text` is in small letters.
fn find_groups(
    view: &ShardView,
    app: &AppId,
    mut after: Option<GroupId>,
    limit: usize,
    text: &str,
) -> Result<Vec<GroupId>, StorageError> {
    let mut found = Vec::new();
    loop {
        let page = apps::groups(view, app, after, GROUPS_READ)?;
        after = page.items.last().copied();
        for group in page.items {
            let record = query::conversation(view, app, &group.into())?;
            let name = record.and_then(|record| record.name).unwrap_or_default().to_lowercase();
            if name.contains(text) || group.0.to_string().starts_with(text) {
                found.push(group);
            }
        }
        if !page.more || found.len() >= limit {
            found.truncate(limit);
            return Ok(found);
        }
    }
}

/// Runs an action on a group as the app itself.
pub(super) async fn run_as_app(
    call: &ApiCall,
    group: GroupId,
    action: ConversationAction,
) -> Result<web::Json<Done>, ApiProblem> {
    if let Some((verb, mut users, details)) = change_of_access(&action) {
        users.extend(Box::pin(former_holders(call, group, &action)).await?);
        let subject = format!("group={} {details}", group.0);
        Box::pin(call.record_for_key(verb, subject.trim_end(), Watched::Group(group, users))).await?;
    }
    match call.run_action(group.into(), system_user(), action).await {
        Ok(done) => Ok(web::Json(done.into())),
        // The app has the rights of an owner, and an owner cannot be moderated.
        Err(problem) if problem.is(ErrorCode::Forbidden) => {
            let message = "this user owns the group: make another member the owner first";
            Err(ApiProblem::new(ErrorCode::Forbidden, message))
        }
        Err(problem) => Err(problem),
    }
}

/// The name, the users and the details of a backend's record. A user is only a search key, so that no id outlasts an
/// erasure. Other changes may hold texts, and new members have their own record.
fn change_of_access(action: &ConversationAction) -> Option<(&'static str, Vec<UserId>, String)> {
    let of_user = |verb, user: &UserId| (verb, vec![user.clone()], String::new());
    let of_group = |verb| (verb, Vec::new(), String::new());
    Some(match action {
        ConversationAction::Kick { user } => of_user("api.group.remove", user),
        ConversationAction::Ban { user, .. } => of_user("api.group.ban", user),
        ConversationAction::Unban { user } => of_user("api.group.unban", user),
        ConversationAction::Mute { user, .. } => of_user("api.group.mute", user),
        ConversationAction::Unmute { user } => of_user("api.group.unmute", user),
        ConversationAction::SetRole { user, role } => {
            ("api.group.role", vec![user.clone()], format!("role={}", json!(role).as_str()?))
        }
        ConversationAction::ChangeGroup { change } => match change {
            GroupChange::Name(_) | GroupChange::Announcement(_) | GroupChange::Attribute { .. } => return None,
            GroupChange::SlowModeMs(_) => return None,
            GroupChange::Permissions { users, .. } => {
                ("api.group.change", users.iter().cloned().collect(), String::new())
            }
            _ => ("api.group.change", Vec::new(), format!("change={}", json!(change))),
        },
        ConversationAction::SetLive { .. } => of_group("api.group.live"),
        ConversationAction::RevokeInvite { code } => {
            ("api.group.revoke", Vec::new(), format!("invite={}", invite_id(code)))
        }
        ConversationAction::Dissolve => of_group("api.group.dissolve"),
        ConversationAction::Restore => of_group("api.group.restore"),
        _ => return None,
    })
}

/// The users who lose the ownership or a permission, although the action does not name them.
async fn former_holders(
    call: &ApiCall,
    group: GroupId,
    action: &ConversationAction,
) -> Result<Vec<UserId>, ApiProblem> {
    let set = match action {
        ConversationAction::SetRole { role: Role::Owner, .. } => None,
        ConversationAction::ChangeGroup { change: GroupChange::Permissions { set, .. } } => Some(set),
        _ => return Ok(Vec::new()),
    };
    let group = ConversationId::from(group);
    let read = |view: &ShardView| {
        let Some(mut settings) = query::group_settings(view, &call.app, &group)? else { return Ok(Vec::new()) };
        if let Some(set) = set {
            return Ok(settings.permissions.remove(set).into_iter().flat_map(|set| set.users).collect());
        }
        let roles = read_all(&settings.admins, |admin| query::role(view, &call.app, &group, admin))?;
        let admins = settings.admins.into_iter().zip(roles);
        Ok(admins.filter(|(_, role)| *role == Some(Role::Owner)).map(|(owner, _)| owner).collect())
    };
    call.read(call.services().cluster.conversation_shard(&call.app, &group), read).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeGroup {
    /// One change, as in docs/build/groups.md: `{"name": "New"}`, `{"mute_all": true}`, `{"join": "approval"}`.
    #[schema(example = json!({"name": "New"}))]
    change: GroupChange,
}

/// Changes one property of a group.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), request_body = ChangeGroup, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[patch("/groups/{group}")]
pub(super) async fn change_group(
    call: ApiCall,
    group: web::Path<GroupId>,
    body: JsonBody<ChangeGroup>,
) -> Result<web::Json<Done>, ApiProblem> {
    let ChangeGroup { mut change } = body.into_inner();
    if let GroupChange::Name(name) = &mut change {
        let checked = display_name(name, NamedBy::App);
        *name = checked.map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("change: {error}")))?;
    }
    change.check().map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("change: {error}")))?;
    run_as_app(&call, group.into_inner(), ConversationAction::ChangeGroup { change }).await
}

/// Dissolves a group. It accepts no more messages. Its members can still read the earlier ones.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), responses((status = 200, description = "The group is dissolved", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}")]
pub(super) async fn dissolve_group(call: ApiCall, group: web::Path<GroupId>) -> Result<web::Json<Done>, ApiProblem> {
    run_as_app(&call, group.into_inner(), ConversationAction::Dissolve).await
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct MemberWindow {
    /// Members after this user, in byte order.
    pub(super) after: Option<UserId>,
    /// At most 500.
    #[param(minimum = 1)]
    pub(super) limit: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Members {
    members: Vec<Member>,
    /// There are more entries after the last one.
    more: bool,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Member {
    user: UserId,
    role: Role,
    /// The seq of the event that made the user a member.
    joined: u64,
    /// The name in the user's profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nickname: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    muted_until_ms: Option<u64>,
    /// For the console, like the next two.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore, value_type = Option<String>)]
    kind: Option<AccountKind>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    active: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    mail_address: Option<String>,
}

/// Lists members in byte order of their ids.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), MemberWindow), responses((status = 200, description = "A page of members", body = Members), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/groups/{group}/members")]
pub(super) async fn list_members(
    call: ApiCall,
    group: web::Path<GroupId>,
    window: Parameters<MemberWindow>,
) -> Result<web::Json<Members>, ApiProblem> {
    let MemberWindow { after, limit } = window.into_inner();
    let limit = super::page_limit(limit, limits::LIST_PAGE)?;
    let conversation = ConversationId::from(group.into_inner());
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    call.await_shards([shard]).await?;
    let page = call.gather(move |call, cluster| {
        let app = &call.app;
        let view = view(cluster, shard)?;
        if query::conversation(&view, app, &conversation)?.is_none() {
            return Ok(None);
        }
        let page = query::members(&view, app, &conversation, after.as_ref(), limit)?;
        let now_ms = unix_ms();
        let members = read_all(page.items, |(user, member)| {
            let nickname = nickname(&call.services().texts, &view, (app, &conversation, &user))?;
            let muted_until_ms = (member.muted_until_ms > now_ms).then_some(member.muted_until_ms);
            let name = profile_name(call, cluster, &user);
            let account = if call.staff.is_some() { User::find(call, cluster, &user, "")? } else { None };
            Ok::<_, StorageError>(Member {
                user,
                role: member.role,
                joined: member.joined,
                name: name?,
                nickname,
                muted_until_ms,
                kind: account.as_ref().map(|account| account.kind),
                active: account.as_ref().map(|account| account.active),
                mail_address: account.and_then(|account| account.mail_address),
            })
        })?;
        Ok(Some(Members { members, more: page.more }))
    });
    let page = page.await?.ok_or(ErrorCode::NotAMember)?;
    call.count_rows(page.members.len());
    Ok(web::Json(page))
}

/// Returns the name in a user's profile, if the user has one.
fn profile_name(call: &ApiCall, cluster: &Cluster, user: &UserId) -> Result<Option<String>, StorageError> {
    let home = view(cluster, cluster.home_shard(&call.app, user))?;
    call.services().texts.profile_name(&home, &call.app, user)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewMembers {
    #[schema(min_items = 1, max_items = 500)]
    users: Vec<UserId>,
}

/// Adds members. Existing members are ignored. If all of the users are members already, the error is `already_member`.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path)), request_body = NewMembers, responses((status = 200, description = "The users are members", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[post("/groups/{group}/members")]
pub(super) async fn add_members(
    call: ApiCall,
    group: web::Path<GroupId>,
    body: JsonBody<NewMembers>,
) -> Result<web::Json<Done>, ApiProblem> {
    let NewMembers { users } = body.into_inner();
    check_user_count(&users)?;
    record_new_members(&call, "api.group.add", *group, &users).await?;
    let done = run_as_app(&call, group.into_inner(), ConversationAction::Invite { users: users.clone() }).await;
    name_unknown_users(&call, users, done).await
}

/// Removes a member, who gets no later events. The owner cannot be removed.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), responses((status = 200, description = "The user is not a member", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[delete("/groups/{group}/members/{user}")]
pub(super) async fn remove_member(
    call: ApiCall,
    at: web::Path<(GroupId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    let removed = run_as_app(&call, group, ConversationAction::Kick { user: user.clone() }).await;
    removed.map_err(|problem| problem.about_member(&user))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SetRole {
    /// With `owner`, the previous owner becomes an admin.
    role: Role,
}

/// Gives a member a role.
#[utoipa::path(tag = "groups", params(("group" = Uuid, Path), ("user" = UserId, Path)), request_body = SetRole, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["groups:write"])))]
#[put("/groups/{group}/members/{user}/role")]
pub(super) async fn set_role(
    call: ApiCall,
    at: web::Path<(GroupId, UserId)>,
    body: JsonBody<SetRole>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (group, user) = at.into_inner();
    let action = ConversationAction::SetRole { user: user.clone(), role: body.into_inner().role };
    run_as_app(&call, group, action).await.map_err(|problem| problem.about_member(&user))
}
