//! Finds messages for an app's backend.

use std::collections::BTreeMap;

use actix_web::{post, web};
use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::wire::{MessageQuery, SearchHit, WireEvent};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::call::ApiCall;
use super::input::{ConversationParameter, JsonBody, null_as_default};
use super::problem::{ApiProblem, Refusals};
use crate::messaging::search::{FoundMessages, MessageSearcher, WantedHits};

/// It needs `user`, `conversation` or both. A message has to meet all conditions.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SearchRequest {
    /// Searches the messages that this user can read. Without it, all messages of `conversation` are searched.
    user: Option<UserId>,
    /// Only messages of this conversation.
    #[schema(value_type = Option<ConversationId>)]
    conversation: Option<ConversationParameter>,
    /// Beginnings of words, and phrases in quotation marks. It can be missing if there is another condition.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(required = false, max_length = 256, example = "price list")]
    text: String,
    /// Only messages of this author.
    from: Option<UserId>,
    /// Only messages that were sent at this time or later, in Unix milliseconds.
    since_ms: Option<u64>,
    /// Only messages that were sent before this time.
    before_ms: Option<u64>,
    /// Only messages with a picture, a voice message, a video or another file.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(required = false)]
    files: bool,
    /// The cursor of the previous answer.
    cursor: Option<String>,
    /// 20 by default, at most 50.
    #[schema(minimum = 1)]
    limit: Option<usize>,
}

/// A message that was found.
#[derive(Serialize, ToSchema)]
pub(crate) struct FoundMessage {
    /// As in docs/reference/events.md.
    message: WireEvent,
    /// The matching parts of the body's texts, by field, such as `text` or `name`. Each is a start and an end in UTF-16 code units.
    #[schema(value_type = BTreeMap<String, Vec<Vec<u32>>>)]
    marks: BTreeMap<String, Vec<[u32; 2]>>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct SearchResults {
    /// The newest first.
    hits: Vec<FoundMessage>,
    /// The search is not finished, even if there are no hits: repeat the request with this cursor.
    #[serde(skip_serializing_if = "Option::is_none")]
    cursor: Option<String>,
    /// The user has too many conversations to search them all. The others are searched with `conversation`.
    partial: bool,
}

/// Finds messages, as one user or in one conversation. It changes nothing: it is a POST so that the text is in no address, and so in no proxy's log.
#[utoipa::path(tag = "messages", request_body = SearchRequest, responses((status = 200, description = "A page of messages", body = SearchResults), Refusals), security(("api_key" = ["messages:read"])))]
#[post("/messages/search")]
pub(super) async fn search_messages(
    call: ApiCall,
    body: JsonBody<SearchRequest>,
) -> Result<web::Json<SearchResults>, ApiProblem> {
    let SearchRequest { user, conversation, text, from, since_ms, before_ms, files, cursor, limit } = body.into_inner();
    let invalid = |message: String| ApiProblem::new(ErrorCode::InvalidField, message);
    let conversation = conversation.map(|ConversationParameter(conversation)| conversation);
    if user.is_none() && conversation.is_none() {
        return Err(invalid("user: name the user whose messages are searched, or a `conversation`".to_owned()));
    }
    let query = MessageQuery { text, conversation, from, since_ms, before_ms, files };
    let wanted = WantedHits::new(query, false, cursor.as_deref(), limit).map_err(invalid)?;
    // The app itself has conversations and no account.
    if let Some(user) = user.as_ref().filter(|user| !is_system(user)) {
        call.account(user).await.map_err(|problem| problem.about_user(user))?;
    }
    let searcher = match user.clone() {
        Some(user) => MessageSearcher::User(call.app.user(user)),
        None => MessageSearcher::Backend(call.app.clone()),
    };
    let FoundMessages { hits, cursor, partial } = call.services().message_search.find(searcher, wanted).await?;
    call.count_rows(hits.len());
    call.show_people(user.iter());
    let hits = hits.into_iter().map(|SearchHit { message, marks }| FoundMessage { message, marks }).collect();
    Ok(web::Json(SearchResults { hits, cursor, partial }))
}
