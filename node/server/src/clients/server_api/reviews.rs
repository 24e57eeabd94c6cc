//! Messages to review: held by a filter, or reported by users.

use actix_web::{delete, get, post, web};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chat::app::system_user;
use chat::command::{Command, ConversationCommand, Outcome};
use chat::errors::ErrorCode;
use chat::event::{Event, ReportedMessage};
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::query::{self, ReviewPosition, StoredReview};
use chat::state::record::HeldMessage;
use chat::wire::{Body, EventContent};
use cluster::{Cluster, Proposed, ShardView};
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use storage::StorageError;
use utoipa::{IntoParams, ToSchema};

use super::Done;
use super::call::{ApiCall, blocking, storage_problem, view};
use super::input::Parameters;
use super::messages::{Sent, history_problem};
use super::problem::{ApiProblem, Refusals};
use crate::messaging::history::{HistoryReader, ShownEvent, Viewer};

/// Identifies a review. Encoded, this is the review's id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ReviewKey {
    Held(ConversationId, UserId, ClientMsgId),
    Reported(ConversationId, UserId, u64),
}

impl ReviewKey {
    fn id(&self) -> String {
        URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).expect("ids serialize"))
    }

    pub(super) fn read(id: &str) -> Result<Self, ApiProblem> {
        let bytes = URL_SAFE_NO_PAD.decode(id).ok();
        let key = bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        key.ok_or_else(|| ApiProblem::new(ErrorCode::InvalidField, "review: not the id of a review"))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ReviewKind {
    /// A filter holds the message, and no user has seen it.
    Held,
    /// A user has reported it.
    Reported,
}

/// A message that waits for a decision.
#[derive(Serialize, ToSchema)]
pub(crate) struct Review {
    id: String,
    /// As `after`, it lists the reviews after this one, even if this one has ended.
    cursor: String,
    kind: ReviewKind,
    /// The time since which it waits, Unix milliseconds.
    time_ms: u64,
    conversation: ConversationId,
    /// The name of the conversation, if it is a group.
    #[serde(skip_serializing_if = "Option::is_none")]
    group_name: Option<String>,
    /// The author of the message. Missing if the message is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    author: Option<UserId>,
    /// Missing if the message was recalled.
    #[serde(skip_serializing_if = "Option::is_none")]
    body: Option<Body>,
    /// The message as it was when it was reported. Only if it has been changed or removed since.
    #[serde(skip_serializing_if = "Option::is_none")]
    reported_body: Option<Body>,
    /// The author has edited the reported message, before or after the report.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    edited: bool,
    /// The reported message was recalled, has expired, or is deleted.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    recalled: bool,
    /// The filter that holds the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    filter: Option<String>,
    /// The number of the reported message in its conversation.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<u64>,
    /// The user who reported the message.
    #[serde(skip_serializing_if = "Option::is_none")]
    by: Option<UserId>,
    /// The text of the report.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

/// Reviews, the oldest first.
#[derive(Serialize, ToSchema)]
pub(crate) struct Reviews {
    reviews: Vec<Review>,
    /// There are more reviews.
    more: bool,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ReviewRange {
    /// Reviews after the one with this `cursor`.
    after: Option<String>,
    /// At most 100.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

fn to_cursor(position: &ReviewPosition) -> String {
    URL_SAFE_NO_PAD.encode([&position.time_ms.to_be_bytes()[..], &position.key[..]].concat())
}

/// The key in a cursor is only compared with others. Nothing is read by it.
fn read_cursor(cursor: &str) -> Result<ReviewPosition, ApiProblem> {
    let bytes = URL_SAFE_NO_PAD.decode(cursor).unwrap_or_default();
    let Some((time, key)) = bytes.split_first_chunk::<8>() else {
        return Err(ApiProblem::new(ErrorCode::InvalidField, "after: not the cursor of a review"));
    };
    Ok(ReviewPosition { time_ms: u64::from_be_bytes(*time), key: key.to_vec().into() })
}

/// Lists messages that a filter holds, and messages that users reported. They wait for 30 days.
#[utoipa::path(tag = "reviews", params(ReviewRange), responses((status = 200, description = "The oldest reviews", body = Reviews), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/reviews")]
pub(super) async fn list_reviews(
    call: ApiCall,
    range: Parameters<ReviewRange>,
) -> Result<web::Json<Reviews>, ApiProblem> {
    let limit = super::page_limit(range.limit, limits::REVIEWS_PAGE)?;
    let after = range.after.as_deref().map(read_cursor).transpose()?;
    let shards = call.data_shards();
    let views: Vec<ShardView> = try_join_all(shards.map(|shard| call.fresh_view(shard))).await?;
    let _turn = call.services().pages.acquire(&call.app, call.services().cluster.is_pressed()).await?;
    blocking(move || {
        let (page, more) = read_page(&views, &call.app, after, limit).map_err(storage_problem)?;
        let history = &call.services().history;
        let reviews = page.into_iter().map(|(position, stored)| to_review(history, &call.app, &position, stored));
        let reviews = reviews.collect::<Result<Vec<_>, _>>()?;
        call.count_rows(reviews.len());
        Ok(web::Json(Reviews { reviews, more }))
    })
    .await
}

type PlacedReview = (ReviewPosition, StoredReview);

/// Returns the oldest reviews of all shards after `after`, and whether there are more. Blocks on storage.
pub(super) fn read_page(
    views: &[ShardView],
    app: &AppId,
    mut after: Option<ReviewPosition>,
    limit: usize,
) -> Result<(Vec<PlacedReview>, bool), StorageError> {
    loop {
        let mut positions = Vec::new();
        for view in views {
            // One more than the limit shows whether there is another page.
            let oldest = query::reviews(view, app, after.as_ref(), limit + 1)?;
            positions.extend(oldest.into_iter().map(|position| (position, view)));
        }
        positions.sort_by(|(one, _), (other, _)| one.cmp(other));
        let more = positions.len() > limit;
        positions.truncate(limit);
        let mut page = Vec::new();
        for (position, view) in &positions {
            page.extend(position.review(*view, app)?.map(|review| (position.clone(), review)));
        }
        // If all have ended meanwhile, the caller would get no cursor.
        match positions.pop() {
            Some((last, _)) if more && page.is_empty() => after = Some(last),
            _ => return Ok((page, more)),
        }
    }
}

/// Blocks on storage.
fn to_review(
    history: &HistoryReader,
    app: &AppId,
    position: &ReviewPosition,
    stored: StoredReview,
) -> Result<Review, ApiProblem> {
    let time_ms = position.time_ms;
    let cursor = to_cursor(position);
    Ok(match stored {
        StoredReview::Held((conversation, author, id), held) => {
            let body =
                history.encoder().held_body(app, &conversation, (&author, id), &held.body).map_err(history_problem)?;
            let key = ReviewKey::Held(conversation.clone(), author.clone(), id);
            let kind = ReviewKind::Held;
            let author = Some(author);
            let filter = Some(held.filter);
            Review {
                id: key.id(),
                cursor,
                kind,
                time_ms,
                group_name: group_name(history.cluster(), app, &conversation)?,
                conversation,
                author,
                body,
                filter,
                reported_body: None,
                edited: false,
                recalled: false,
                seq: None,
                by: None,
                text: None,
            }
        }
        StoredReview::Reported((conversation, by, seq), report) => {
            let shown = reported_event(history, app, &conversation, seq)?;
            let edited = shown.as_ref().and_then(ShownEvent::annotation).is_some_and(|it| !it.edits.is_empty());
            let reader = system_user();
            let event = shown.as_ref().map(|event| history.encoder().show(event, &Viewer::backend(&reader, unix_ms())));
            let (author, body) = match event.transpose().map_err(history_problem)?.map(|event| event.content) {
                Some(EventContent::Message { from, body, .. }) => (Some(from), body),
                _ => (None, None),
            };
            let recalled = body.is_none();
            let current = shown.as_ref().and_then(ShownEvent::as_reported).filter(|_| !recalled).map(|it| it.id);
            let (reported_author, reported_body) =
                changed_message(history, app, (&conversation, &by, seq), current)?.unzip();
            let author = author.or(reported_author);
            let text = history.encoder().join_text(app, &conversation, &by, &report.text);
            let key = ReviewKey::Reported(conversation.clone(), by.clone(), seq);
            let kind = ReviewKind::Reported;
            let filter = None;
            let text = Some(text).filter(|text| !text.is_empty());
            Review {
                id: key.id(),
                cursor,
                kind,
                time_ms,
                group_name: group_name(history.cluster(), app, &conversation)?,
                conversation,
                author,
                body,
                filter,
                reported_body,
                edited,
                recalled,
                seq: Some(shown.as_ref().map_or(seq, ShownEvent::seq)),
                by: Some(by),
                text,
            }
        }
    })
}

/// Blocks on storage.
fn group_name(cluster: &Cluster, app: &AppId, conversation: &ConversationId) -> Result<Option<String>, ApiProblem> {
    let view = view(cluster, cluster.conversation_shard(app, conversation)).map_err(storage_problem)?;
    Ok(query::conversation(&view, app, conversation).map_err(storage_problem)?.and_then(|record| record.name))
}

/// The message that a report is about. A report of an edit is about the edited message. Blocks on storage.
pub(super) fn reported_event(
    history: &HistoryReader,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<ShownEvent>, ApiProblem> {
    let span = history.events(app, conversation, seq, 1, usize::MAX).map_err(history_problem)?;
    let shown = span.events.into_iter().next().filter(|shown| shown.seq() == seq);
    match shown.as_ref().map(|shown| &shown.event.event) {
        Some(Event::Edited { target, .. }) => reported_event(history, app, conversation, *target),
        _ => Ok(shown),
    }
}

/// The author and the body that a report has kept, unless the message still has that body, whose id is `current`. `None`
/// once the author is erased. Blocks on storage.
pub(super) fn changed_message(
    history: &HistoryReader,
    app: &AppId,
    (conversation, by, seq): (&ConversationId, &UserId, u64),
    current: Option<ClientMsgId>,
) -> Result<Option<(UserId, Body)>, ApiProblem> {
    let cluster = history.cluster();
    let view = view(cluster, cluster.conversation_shard(app, conversation)).map_err(storage_problem)?;
    let kept = query::reported_message(&view, app, conversation, by, seq).map_err(storage_problem)?;
    let Some(ReportedMessage { author, id, body, .. }) = kept.filter(|kept| Some(kept.id) != current) else {
        return Ok(None);
    };
    let body = history.encoder().held_body(app, conversation, (&author, id), &body).map_err(history_problem)?;
    Ok(body.map(|body| (author, body)))
}

/// Sends a held message on behalf of its author.
#[utoipa::path(tag = "reviews", params(("review" = String, Path)), responses((status = 200, description = "The message is stored", body = Sent), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/reviews/{review}/approve")]
pub(super) async fn approve_message(call: ApiCall, review: web::Path<String>) -> Result<web::Json<Sent>, ApiProblem> {
    let ReviewKey::Held(conversation, author, id) = ReviewKey::read(&review)? else {
        return Err(ApiProblem::new(ErrorCode::InvalidField, "a reported message was sent already"));
    };
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    let held = call.read(shard, |view| {
        let held = query::held_message(view, &call.app, &conversation, &author, id);
        let from_backend = query::is_held_from_backend(view, &call.app, &conversation, &author, id);
        Ok(held?.zip(Some(from_backend?)))
    });
    let (held, from_backend) = held.await?.ok_or(ErrorCode::NoSuchResource)?;
    let HeldMessage { digest, body, relations, .. } = held;
    let cluster = &call.services().cluster;
    let app = AppId::clone(&call.app);
    let actor = author.clone();
    let command = ConversationCommand::Send { client_msg_id: id, digest, body, relations };
    let sent = match from_backend {
        true => Command::FromBackend { app, conversation: conversation.clone(), actor, command },
        false => Command::Conversation { app, conversation: conversation.clone(), actor, command },
    };
    let Outcome::Applied { seq, duplicate } = submit(cluster, shard, sent).await? else {
        return Err(ErrorCode::Internal.into());
    };
    end(&call, &conversation, &author, ConversationCommand::EndHold { client_msg_id: id }).await?;
    Ok(web::Json(Sent { conversation, seq, duplicate }))
}

/// Deletes a held message, or closes a report. The reported message stays until it is recalled.
#[utoipa::path(tag = "reviews", params(("review" = String, Path)), responses((status = 200, description = "The review is closed", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[delete("/reviews/{review}")]
pub(super) async fn end_review(call: ApiCall, review: web::Path<String>) -> Result<web::Json<Done>, ApiProblem> {
    let (conversation, user, command) = match ReviewKey::read(&review)? {
        ReviewKey::Held(conversation, author, id) => {
            (conversation, author, ConversationCommand::EndHold { client_msg_id: id })
        }
        ReviewKey::Reported(conversation, by, seq) => (conversation, by, ConversationCommand::EndReport { seq }),
    };
    let outcome = end(&call, &conversation, &user, command).await?;
    Ok(web::Json(Done { seq: None, duplicate: matches!(outcome, Outcome::Applied { duplicate: true, .. }) }))
}

/// Ends a review by this command of the message's author, or of the user who reported it.
pub(super) async fn end(
    call: &ApiCall,
    conversation: &ConversationId,
    user: &UserId,
    command: ConversationCommand,
) -> Result<Outcome, ApiProblem> {
    let cluster = &call.services().cluster;
    let shard = cluster.conversation_shard(&call.app, conversation);
    let app = AppId::clone(&call.app);
    let conversation = conversation.clone();
    submit(cluster, shard, Command::Conversation { app, conversation, actor: user.clone(), command }).await
}

async fn submit(cluster: &Cluster, shard: ShardId, command: Command) -> Result<Outcome, ApiProblem> {
    match cluster.submit(shard, command).await? {
        Proposed { outcome: Outcome::Rejected(code), .. } => Err(code.into()),
        Proposed { outcome, .. } => Ok(outcome),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mangled_cursor_is_refused_or_is_written_alike() {
        let intact = to_cursor(&ReviewPosition { time_ms: 1_800_000_000_000, key: b"review".to_vec().into() });
        crate::mangled::each_text(&[&intact], |text| {
            let Ok(position) = read_cursor(text) else { return false };
            assert_eq!(to_cursor(&position), text);
            true
        });
    }
}
