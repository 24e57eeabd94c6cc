//! What a user has not read, for a badge in the app's own pages.

use actix_web::{get, web};
use chat::ids::{ConversationId, UserId};
use chat::wire::UnreadCount;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::call::ApiCall;
use super::input::Parameters;
use super::problem::{ApiProblem, Refusals};
use crate::clients::session::unread::UnreadTotals;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct UnreadQuery {
    /// `true` counts as clients that show threads do, such as the chat kit: without answers in threads.
    threads: Option<bool>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UnreadConversation {
    conversation: ConversationId,
    /// The number of the conversation's last event.
    head: u64,
    unread: u64,
    mentions: u64,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UserUnread {
    /// Unread messages in all conversations of the user's list, muted ones included.
    unread: u64,
    /// Unread messages that mention the user.
    mentions: u64,
    /// The number of conversations with unread messages.
    conversations: u64,
    /// The conversations with unread messages or mentions.
    counts: Vec<UnreadConversation>,
    /// The user's list is full, so conversations that have left it are not counted.
    full: bool,
}

/// Returns the numbers of unread messages that the user's clients show.
#[utoipa::path(tag = "messages", params(("user" = UserId, Path), UnreadQuery), responses((status = 200, description = "The totals and counts", body = UserUnread), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/users/{user}/unread")]
pub(super) async fn user_unread(
    call: ApiCall,
    user: web::Path<UserId>,
    query: Parameters<UnreadQuery>,
) -> Result<web::Json<UserUnread>, ApiProblem> {
    let (counts, full) = Box::pin(call.representing(user.clone()).unread(query.threads == Some(true))).await?;
    // The app itself has conversations and no account.
    if counts.is_empty() && !chat::app::is_system(&user) {
        call.account(&user).await?;
    }
    // Sites ask on every page view, which detection would take for a copy of their data.
    call.record_rows(counts.len());
    let shown = |UnreadCount { conversation, head, unread, mentions, .. }| UnreadConversation {
        conversation,
        head,
        unread,
        mentions,
    };
    let UnreadTotals { unread, mentions, conversations } = UnreadTotals::of(&counts);
    Ok(web::Json(UserUnread { unread, mentions, conversations, counts: counts.into_iter().map(shown).collect(), full }))
}
