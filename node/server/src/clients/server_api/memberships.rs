//! The groups and conversations of a user.

use actix_web::{get, web};
use chat::app::is_system;
use chat::arrangement::{Arrangement, Shelf};
use chat::event::Role;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::state::query::{self, Page};
use chat::state::record;
use cluster::Cluster;
use serde::{Deserialize, Serialize};
use storage::StorageError;
use utoipa::{IntoParams, ToSchema};

use super::call::{ApiCall, read_all, view};
use super::groups::{Group, GroupWindow};
use super::input::{ConversationParameter, Parameters};
use super::problem::{ApiProblem, Refusals};

/// A group of a user.
#[derive(Serialize, ToSchema)]
pub(crate) struct UserGroup {
    #[serde(flatten)]
    group: Group,
    /// The user's role.
    role: Role,
    /// The seq of the event that made the user a member.
    joined: u64,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UserGroups {
    groups: Vec<UserGroup>,
    /// There are more entries after the last one.
    more: bool,
}

/// Lists the groups of a user in the order of their ids, dissolved ones included.
#[utoipa::path(tag = "groups", params(("user" = UserId, Path), GroupWindow), responses((status = 200, description = "A page of groups", body = UserGroups), Refusals), security(("api_key" = ["groups:read"])))]
#[get("/users/{user}/groups")]
pub(super) async fn user_groups(
    call: ApiCall,
    user: web::Path<UserId>,
    window: Parameters<GroupWindow>,
) -> Result<web::Json<UserGroups>, ApiProblem> {
    let GroupWindow { after, limit } = window.into_inner();
    let limit = super::page_limit(limit, limits::API_GROUPS)?;
    let wanted = Wanted { user: user.into_inner(), after: after.map(Into::into), limit, only_groups: true };
    let to_group = |call: &ApiCall, cluster: &Cluster, membership: Membership| {
        let ConversationId::Group(group) = membership.conversation else { return Ok(None) };
        let record::Member { role, joined, .. } = membership.member;
        Ok(Group::read(call, cluster, group)?.map(|group| UserGroup { group, role, joined }))
    };
    let Page { items: groups, more } = read_memberships(&call, wanted, to_group).await?;
    Ok(web::Json(UserGroups { groups, more }))
}

/// A conversation of a user.
#[derive(Serialize, ToSchema)]
pub(crate) struct UserConversation {
    conversation: ConversationId,
    /// The name of the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    members: u64,
    /// The number of the conversation's last event.
    head: u64,
    /// The user has read all events up to this one.
    read: u64,
    /// The seq of the event that made the user a member.
    joined: u64,
    /// Where the conversation was put. Missing for the main list.
    #[serde(skip_serializing_if = "Option::is_none")]
    shelf: Option<Shelf>,
    /// The user sees it in the main list again once it has a message after this seq.
    #[serde(skip_serializing_if = "Option::is_none")]
    returns_after: Option<u64>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UserConversations {
    conversations: Vec<UserConversation>,
    /// There are more entries after the last one.
    more: bool,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ConversationWindow {
    /// Conversations after this one, in the order of their ids.
    #[param(value_type = Option<ConversationId>)]
    after: Option<ConversationParameter>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

/// Lists the conversations of a user, or of the app itself (`system`), in the order of their ids: first groups, then
/// private ones.
#[utoipa::path(tag = "messages", params(("user" = UserId, Path), ConversationWindow), responses((status = 200, description = "A page of conversations", body = UserConversations), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/users/{user}/conversations")]
pub(super) async fn user_conversations(
    call: ApiCall,
    user: web::Path<UserId>,
    window: Parameters<ConversationWindow>,
) -> Result<web::Json<UserConversations>, ApiProblem> {
    let ConversationWindow { after, limit } = window.into_inner();
    let limit = super::page_limit(limit, limits::API_GROUPS)?;
    let after = after.map(|ConversationParameter(after)| after);
    let user = user.into_inner();
    let wanted = Wanted { user: user.clone(), after, limit, only_groups: false };
    let to_conversation = move |call: &ApiCall, cluster: &Cluster, membership: Membership| {
        let Membership { conversation, member, record } = membership;
        let record::Conversation { name, members, head, .. } = record;
        let record::Member { read, joined, .. } = member;
        let home = view(cluster, cluster.home_shard(&call.app, &user))?;
        let Arrangement { shelf, returns_after, .. } = query::arrangement(&home, &call.app, &user, &conversation)?;
        let shelf = (shelf != Shelf::Main).then_some(shelf);
        Ok(Some(UserConversation { conversation, name, members, head, read, joined, shelf, returns_after }))
    };
    let Page { items: conversations, more } = read_memberships(&call, wanted, to_conversation).await?;
    Ok(web::Json(UserConversations { conversations, more }))
}

struct Wanted {
    user: UserId,
    after: Option<ConversationId>,
    limit: usize,
    only_groups: bool,
}

struct Membership {
    conversation: ConversationId,
    member: record::Member,
    record: record::Conversation,
}

/// Reads a page of what the user is a member of, up to the moment of the request.
async fn read_memberships<T: Send + 'static>(
    call: &ApiCall,
    wanted: Wanted,
    show: impl Fn(&ApiCall, &Cluster, Membership) -> Result<Option<T>, StorageError> + Send + Sync + 'static,
) -> Result<Page<T>, ApiProblem> {
    // The app itself has conversations and no account.
    if !is_system(&wanted.user) {
        call.account(&wanted.user).await?;
    }
    let _turn = call.services().pages.acquire(&call.app, call.services().cluster.is_pressed()).await?;
    call.await_shards(call.data_shards()).await?;
    let user = wanted.user.clone();
    let joining = call.gather(move |call, cluster| {
        let joining = |shard| query::joining_conversations(&view(cluster, shard)?, &call.app, &user);
        read_all(call.data_shards(), joining)
    });
    let joining: Vec<ConversationId> = joining.await?.into_iter().flatten().collect();
    // Conversations that are not joining any more have reached the home shard by now.
    call.await_shards([call.services().cluster.home_shard(&call.app, &wanted.user)]).await?;
    let page = call.gather(move |call, cluster| {
        let Page { items, more } = find_memberships(call, cluster, &wanted, &joining)?;
        let items = read_all(items, |membership| show(call, cluster, membership))?;
        Ok(Page { items: items.into_iter().flatten().collect(), more })
    });
    let page = page.await?;
    call.count_rows(page.items.len());
    Ok(page)
}

/// `joining`: conversations that the user's home shard may not know yet.
fn find_memberships(
    call: &ApiCall,
    cluster: &Cluster,
    wanted: &Wanted,
    joining: &[ConversationId],
) -> Result<Page<Membership>, StorageError> {
    let Wanted { user, limit, only_groups, .. } = wanted;
    let home = view(cluster, cluster.home_shard(&call.app, user))?;
    let mut found = Vec::new();
    let mut after = wanted.after.clone();
    loop {
        let known = query::joined_conversations(&home, &call.app, user, after.as_ref(), limit + 1)?;
        let last = known.items.last().filter(|_| known.more).cloned();
        let mut next = known.items;
        next.extend(joining.iter().filter(|one| is_between(one, after.as_ref(), last.as_ref())).cloned());
        next.sort_by_cached_key(ToString::to_string);
        next.dedup();
        // Groups come first.
        let is_end = last.is_none() || *only_groups && next.last().is_some_and(|last| !is_group(last));
        next.retain(|conversation| !only_groups || is_group(conversation));
        let memberships = read_all(next, |conversation| read_membership(call, cluster, user, conversation))?;
        found.extend(memberships.into_iter().flatten());
        if is_end || found.len() > *limit {
            let more = found.len() > *limit;
            found.truncate(*limit);
            return Ok(Page { items: found, more });
        }
        after = last;
    }
}

fn is_group(conversation: &ConversationId) -> bool {
    matches!(conversation, ConversationId::Group(_))
}

/// Compares the text forms: the lists have their order.
fn is_between(one: &ConversationId, after: Option<&ConversationId>, last: Option<&ConversationId>) -> bool {
    let text = one.text();
    after.is_none_or(|after| text.as_str() > after.text().as_str())
        && last.is_none_or(|last| text.as_str() <= last.text().as_str())
}

/// Returns `None` if the user has left the conversation.
fn read_membership(
    call: &ApiCall,
    cluster: &Cluster,
    user: &UserId,
    conversation: ConversationId,
) -> Result<Option<Membership>, StorageError> {
    let view = view(cluster, cluster.conversation_shard(&call.app, &conversation))?;
    let member = query::member(&view, &call.app, &conversation, user);
    let record = query::conversation(&view, &call.app, &conversation)?;
    Ok(member?.zip(record).map(|(member, record)| Membership { conversation, member, record }))
}
