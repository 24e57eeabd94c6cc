//! A user's contacts and blocks, as the app's backend manages them.

use std::time::Duration;

use actix_web::{delete, get, put, web};
use chat::app::is_reserved;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::state::query;
use chat::user::{ContactState, ItemKey, ItemValue};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Done;
use super::call::{ApiCall, view};
use super::input::Parameters;
use super::problem::{ApiProblem, Refusals};
use crate::people::privacy::change_watch::Watched;

const PAGE: usize = 1_000;
/// The pauses in which a change reaches the user's list. After them, it is in force all the same.
const LIST_PAUSES_MS: [u64; 8] = [2, 5, 10, 20, 50, 100, 300, 500];

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct RelationWindow {
    /// Users after this one, in byte order of their ids.
    after: Option<UserId>,
    /// At most 1,000.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct RelatedUser {
    user: UserId,
    since_ms: u64,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct RelatedUsers {
    users: Vec<RelatedUser>,
    /// There are more entries after the last one.
    more: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Relation {
    Contact,
    Block,
}

impl Relation {
    fn key(self, other: UserId) -> ItemKey {
        match self {
            Self::Contact => ItemKey::Contact(other),
            Self::Block => ItemKey::Blocked(other),
        }
    }

    /// The time since which the item is such a relation. A contact request is none.
    fn since_ms<T>(self, value: Option<ItemValue<T>>) -> Option<u64> {
        match (self, value?) {
            (Self::Contact, ItemValue::Contact(contact)) => {
                (contact.state == ContactState::Contact).then_some(contact.since_ms)
            }
            (Self::Block, ItemValue::Blocked(since_ms)) => Some(since_ms),
            _ => None,
        }
    }
}

async fn list(
    call: &ApiCall,
    user: UserId,
    window: RelationWindow,
    relation: Relation,
) -> Result<web::Json<RelatedUsers>, ApiProblem> {
    let limit = super::page_limit(window.limit, PAGE)?;
    call.account(&user).await?;
    let all = call.gather(move |call, cluster| {
        let home = view(cluster, cluster.home_shard(&call.app, &user))?;
        let related = query::all_items(&home, &call.app, &user)?.filter_map(|item| match item.key {
            ItemKey::Contact(user) | ItemKey::Blocked(user) => {
                Some(RelatedUser { user, since_ms: relation.since_ms(item.value)? })
            }
            _ => None,
        });
        Ok(related.filter(|one| window.after.as_ref().is_none_or(|after| one.user > *after)).take(limit + 1).collect())
    });
    let mut users: Vec<RelatedUser> = all.await?;
    let more = users.len() > limit;
    users.truncate(limit);
    call.count_rows(users.len());
    Ok(web::Json(RelatedUsers { users, more }))
}

async fn change(
    call: &ApiCall,
    (user, other): (UserId, UserId),
    relation: Relation,
    on: bool,
) -> Result<web::Json<Done>, ApiProblem> {
    if user == other || is_reserved(&user) || is_reserved(&other) {
        return Err(ApiProblem::new(
            ErrorCode::InvalidField,
            "in the path: name two different users, and not `system`",
        ));
    }
    let (verb, action) = match relation {
        Relation::Contact => {
            (if on { "api.user.add_contact" } else { "api.user.remove_contact" }, ConversationAction::SetContact { on })
        }
        Relation::Block => (if on { "api.user.block" } else { "api.user.unblock" }, ConversationAction::Block { on }),
    };
    for (one, peer) in [(&user, &other), (&other, &user)] {
        call.account(one).await.map_err(|problem| problem.about_user(one))?;
        if relation == Relation::Contact && on {
            check_room(call, one, peer).await?;
        }
    }
    call.record_change(verb, &format!("user={user}"), Watched::Pair(user.clone(), other.clone())).await?;
    let done = call.run_action(ConversationId::private(user.clone(), other.clone()), user.clone(), action).await?;
    await_listed(call, &user, &other, relation, on).await;
    if relation == Relation::Contact {
        await_listed(call, &other, &user, relation, on).await;
    }
    Ok(web::Json(done.into()))
}

/// The home shard would drop a contact that does not fit.
async fn check_room(call: &ApiCall, user: &UserId, peer: &UserId) -> Result<(), ApiProblem> {
    let key = ItemKey::Contact(peer.clone());
    let has_room = call.read_home(user, |home| {
        Ok(query::item(home, &call.app, user, &key)?.is_some() || query::has_room_for_item(home, &call.app, user)?)
    });
    if has_room.await? {
        return Ok(());
    }
    let message = format!("{user} has {} contacts, blocks and marked conversations: remove one", limits::USER_ITEMS);
    Err(ApiProblem::new(ErrorCode::LimitReached, message))
}

/// The list is in another shard. Waiting for it lets the backend read what it has just changed.
async fn await_listed(call: &ApiCall, user: &UserId, other: &UserId, relation: Relation, on: bool) {
    let key = relation.key(other.clone());
    for pause_ms in LIST_PAUSES_MS {
        match call.read_home(user, |home| query::item(home, &call.app, user, &key)).await {
            Ok(value) if relation.since_ms(value.clone()).is_some() != on => {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await
            }
            _ => return,
        }
    }
}

/// Lists a user's contacts.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), RelationWindow), responses((status = 200, description = "A page of users", body = RelatedUsers), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}/contacts")]
pub(super) async fn list_contacts(
    call: ApiCall,
    user: web::Path<UserId>,
    window: Parameters<RelationWindow>,
) -> Result<web::Json<RelatedUsers>, ApiProblem> {
    list(&call, user.into_inner(), window.into_inner(), Relation::Contact).await
}

/// Lists the users whom a user has blocked.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), RelationWindow), responses((status = 200, description = "A page of users", body = RelatedUsers), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}/blocks")]
pub(super) async fn list_blocks(
    call: ApiCall,
    user: web::Path<UserId>,
    window: Parameters<RelationWindow>,
) -> Result<web::Json<RelatedUsers>, ApiProblem> {
    list(&call, user.into_inner(), window.into_inner(), Relation::Block).await
}

/// Makes two users contacts of each other. A block by either still holds.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), ("other" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/contacts/{other}")]
pub(super) async fn add_contact(
    call: ApiCall,
    users: web::Path<(UserId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    Box::pin(change(&call, users.into_inner(), Relation::Contact, true)).await
}

/// Ends the contact of two users, and any request for one.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), ("other" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[delete("/users/{user}/contacts/{other}")]
pub(super) async fn remove_contact(
    call: ApiCall,
    users: web::Path<(UserId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    Box::pin(change(&call, users.into_inner(), Relation::Contact, false)).await
}

/// Blocks `other` for `user`: no further private message of `other` arrives.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), ("other" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[put("/users/{user}/blocks/{other}")]
pub(super) async fn block_user(
    call: ApiCall,
    users: web::Path<(UserId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    Box::pin(change(&call, users.into_inner(), Relation::Block, true)).await
}

/// Ends `user`'s block of `other`.
#[utoipa::path(tag = "users", params(("user" = UserId, Path), ("other" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[delete("/users/{user}/blocks/{other}")]
pub(super) async fn unblock_user(
    call: ApiCall,
    users: web::Path<(UserId, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    Box::pin(change(&call, users.into_inner(), Relation::Block, false)).await
}
