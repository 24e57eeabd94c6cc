//! Sends and reads messages for an app's backend.

use actix_web::{get, post, web};
use chat::app::{is_system, system_user};
use chat::body::{check_body, tidy_body};
use chat::command::{ConversationAction, PlainBody};
use chat::errors::ErrorCode;
use chat::event::{InThread, Life, Mentions, Relations};
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::metadata::Metadata;
use chat::parse::recipients;
use chat::state::query;
use chat::wire::{Body, EventContent, Target, WireEvent};
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::Done;
use super::call::{ApiCall, blocking, storage_problem};
use super::input::{ConversationParameter, JsonBody, Parameters, null_as_default};
use super::problem::{ApiProblem, Refusals};
use crate::messaging::files::Grant;
use crate::messaging::history::{EventSpan, HistoryError, PageBounds, ShownEvent, Viewer};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewMessage {
    /// A user, or `system` for the app itself, which can send to a group without being a member.
    from: UserId,
    #[schema(example = json!({"user": "bob"}))]
    to: Target,
    /// The same request again has no further effect. The same id with other content is the error `id_conflict`.
    #[schema(value_type = uuid::Uuid)]
    client_msg_id: ClientMsgId,
    #[schema(example = json!({"kind": "text", "text": "hi"}))]
    body: Body,
    /// The number of the event that the message replies to.
    reply_to: Option<u64>,
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(required = false)]
    mentions: Mentions,
    /// Makes the message an answer in the thread of the message with this number.
    thread: Option<u64>,
    /// In a group, only these users and the author can read the message. A reply to such a message inherits them.
    /// An empty list is refused.
    #[schema(value_type = Vec<UserId>, required = false)]
    only_to: Option<Vec<UserId>>,
    /// The message expires after this time.
    expires_in_ms: Option<u64>,
    /// In a private conversation, the message expires once the other user has read it.
    #[serde(default, deserialize_with = "null_as_default")]
    burn: bool,
    /// The app's own data. Edits keep it.
    metadata: Option<Metadata>,
}

/// A message that is committed on the durable disks of a majority.
#[derive(Serialize, ToSchema)]
pub(crate) struct Sent {
    pub(super) conversation: ConversationId,
    pub(super) seq: u64,
    /// The message was sent before. `seq` is that of the first time.
    pub(super) duplicate: bool,
}

/// Sends a message as a user, or as the app itself.
#[utoipa::path(tag = "messages", request_body = NewMessage, responses((status = 200, description = "The message is stored", body = Sent), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/messages")]
pub(super) async fn send_message(call: ApiCall, body: JsonBody<NewMessage>) -> Result<web::Json<Sent>, ApiProblem> {
    let has_empty_list = recipients::has_empty_list(body.json());
    let NewMessage {
        from,
        to,
        client_msg_id,
        body,
        reply_to,
        mentions,
        thread,
        only_to,
        expires_in_ms,
        burn,
        metadata,
    } = body.into_inner();
    let body = tidied(body)?;
    check_metadata(metadata.as_ref())?;
    let invalid = |message: &str| ApiProblem::new(ErrorCode::InvalidField, message);
    let is_to_system = matches!(&to, Target::User(user) if is_system(user));
    if is_to_system && is_system(&from) {
        return Err(invalid("to: `system` is the app itself, which cannot write to itself: name a user or a group"));
    }
    if mentions.users.len() > limits::MENTION_USERS {
        return Err(ApiProblem::new(
            ErrorCode::InvalidField,
            format!("mentions: at most {} users", limits::MENTION_USERS),
        ));
    }
    let only_to = only_to.unwrap_or_default();
    if has_empty_list && only_to.is_empty() && matches!(to, Target::Group(_)) {
        return Err(invalid(recipients::EMPTY_LIST));
    }
    if only_to.len() > limits::TARGET_USERS {
        return Err(invalid(&format!("only_to: at most {} users", limits::TARGET_USERS)));
    }
    if expires_in_ms.is_some_and(|ms| !(limits::EXPIRY_MS_MIN..=limits::EXPIRY_MS_MAX).contains(&ms)) {
        return Err(invalid(&format!("expires_in_ms: from {} to {}", limits::EXPIRY_MS_MIN, limits::EXPIRY_MS_MAX)));
    }
    call.check_actor(&from).await?;
    let life = Life { expires_in_ms, burn };
    let relations = Relations { reply_to, mentions, only_to, life, thread: thread.map(InThread::new), forwarded: None };
    let relations = (relations != Relations::default()).then(|| Box::new(relations));
    let conversation = to.conversation(&from);
    let plain = PlainBody::from(body.clone()).with_metadata(metadata.as_ref());
    let action = ConversationAction::send(client_msg_id, plain, relations);
    match call.run_action(conversation.clone(), from.clone(), action).await {
        Ok(done) => Ok(web::Json(Sent { conversation, seq: done.seq, duplicate: done.duplicate })),
        Err(problem) if problem.is(ErrorCode::IdConflict) && body.attachment().is_some() => {
            match find_same_file(&call, &conversation, from, client_msg_id, (body, metadata)).await? {
                Some(seq) => Ok(web::Json(Sent { conversation, seq, duplicate: true })),
                None => Err(problem),
            }
        }
        Err(problem) if is_to_system && problem.is(ErrorCode::UserNotFound) => {
            let message = "users may write to the app itself (`system`) once it has written to them, or after \
                           `campanile app set --inbox open`";
            Err(ApiProblem::new(ErrorCode::UserNotFound, message))
        }
        Err(problem) => Err(match &to {
            Target::User(user) => problem.about_user(user),
            Target::Group(_) => problem,
        }),
    }
}

/// The body as it is stored, if it is a valid one.
pub(super) fn tidied(mut body: Body) -> Result<Body, ApiProblem> {
    tidy_body(&mut body);
    check_body(&body).map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("body: {error}")))?;
    Ok(body)
}

pub(super) fn check_metadata(metadata: Option<&Metadata>) -> Result<(), ApiProblem> {
    let Some(metadata) = metadata else { return Ok(()) };
    metadata.check().map_err(|error| ApiProblem::new(ErrorCode::InvalidField, format!("metadata: {error}")))
}

/// Returns the seq of an earlier message or edit with this id and the same file. A backend that repeats a job uploads the file
/// again, and the new upload has another address.
async fn find_same_file(
    call: &ApiCall,
    conversation: &ConversationId,
    from: UserId,
    id: ClientMsgId,
    (body, metadata): (Body, Option<Metadata>),
) -> Result<Option<u64>, ApiProblem> {
    let view = call.fresh_conversation_view(conversation).await?;
    let conversation = conversation.clone();
    let call = call.clone();
    blocking(move || {
        let seq = query::seq_of_message(&view, &call.app, &conversation, &from, id).map_err(storage_problem)?;
        let Some(seq) = seq else { return Ok(None) };
        let reader = &call.services().history;
        let span = reader.events(&call.app, &conversation, seq, 1, usize::MAX).map_err(history_problem)?;
        let system = system_user();
        let viewer = Viewer::backend(&system, unix_ms());
        let Some(event) = span.events.first() else { return Ok(None) };
        let event = reader.encoder().show(event, &viewer).map_err(history_problem)?;
        if let EventContent::Message { metadata: sent, .. } = &event.content
            && sent.as_deref() != metadata.as_ref().filter(|metadata| !metadata.0.is_empty())
        {
            return Ok(None);
        }
        let (EventContent::Message { body: Some(sent), .. } | EventContent::Edited { body: Some(sent), .. }) =
            event.content
        else {
            return Ok(None);
        };
        let size = body.attachment().and_then(|new| match call.services().files.open_address(&new.file) {
            Some(Grant::Upload(upload)) => Some(upload.size),
            _ => None,
        });
        Ok((event.seq == seq && is_same_file(&sent, &body, size)).then_some(seq))
    })
    .await
}

/// Compares everything but the address and the preview. `size`: that of the repeated upload.
fn is_same_file(sent: &Body, repeated: &Body, size: Option<u64>) -> bool {
    let (Some(old), Some(new)) = (sent.attachment(), repeated.attachment()) else { return false };
    std::mem::discriminant(sent) == std::mem::discriminant(repeated)
        && size == Some(old.size)
        && (&old.name, &old.media_type, &old.text) == (&new.name, &new.media_type, &new.text)
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct HistoryRange {
    /// Events after this seq, oldest first.
    after: Option<u64>,
    /// Instead: the last events before this seq.
    before: Option<u64>,
    /// At most 200.
    #[param(minimum = 1)]
    limit: Option<usize>,
}

impl HistoryRange {
    pub(super) fn bounds(self) -> Result<PageBounds, ApiProblem> {
        let limit = super::page_limit(self.limit, limits::HISTORY_PAGE)?;
        Ok(PageBounds { after: self.after.unwrap_or(0), before: self.before, limit })
    }
}

#[derive(Serialize, ToSchema)]
pub(crate) struct History {
    pub(super) conversation: ConversationId,
    /// As in docs/reference/events.md.
    pub(super) events: Vec<WireEvent>,
    /// The number of the conversation's last event.
    pub(super) head: u64,
    /// Events below it are deleted.
    pub(super) oldest_seq: u64,
    /// There are more events in the requested direction.
    pub(super) more: bool,
}

/// Returns events of a conversation. Messages have their current content.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), HistoryRange), responses((status = 200, description = "A page of events", body = History), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/conversations/{conversation}/messages")]
pub(super) async fn history(
    call: ApiCall,
    conversation: web::Path<ConversationParameter>,
    span: Parameters<HistoryRange>,
) -> Result<web::Json<History>, ApiProblem> {
    let PageBounds { after, before, limit } = span.into_inner().bounds()?;
    let ConversationParameter(conversation) = conversation.into_inner();
    let view = call.fresh_conversation_view(&conversation).await?;
    let _turn = call.services().pages.acquire(&call.app, call.services().cluster.is_pressed()).await?;
    blocking(move || {
        let record = query::conversation(&view, &call.app, &conversation).map_err(storage_problem)?;
        let head = record.ok_or(ErrorCode::NotAMember)?.head;
        let after = after.min(head);
        let (from, limit) = match before {
            None => (after + 1, limit),
            Some(before) => {
                let end = before.min(head + 1);
                let from = end.saturating_sub(limit as u64).max(after + 1);
                (from, end.saturating_sub(from) as usize)
            }
        };
        let history = &call.services().history;
        // A backward page ends at `before`, so it must not be cut by size.
        let max_bytes = if before.is_some() { usize::MAX } else { limits::HISTORY_PAGE_BYTES };
        let read = history.events(&call.app, &conversation, from, limit, max_bytes);
        let EventSpan { oldest_seq, mut events } = read.map_err(history_problem)?;
        events.retain(|event| before.is_none_or(|before| event.seq() < before));
        let more = match before {
            Some(_) => events.first().map_or(from, ShownEvent::seq) > oldest_seq.max(after + 1),
            None => events.last().map_or(from.max(oldest_seq) - 1, ShownEvent::seq) < head,
        };
        let reader = system_user();
        let viewer = Viewer::backend(&reader, unix_ms());
        let events = history.show_with_answers(&call.app, &conversation, &viewer, &events).map_err(history_problem)?;
        call.count_rows(events.len());
        Ok(web::Json(History { conversation, events, head, oldest_seq, more }))
    })
    .await
}

pub(super) fn history_problem(error: HistoryError) -> ApiProblem {
    if error.is_repairable() {
        return ErrorCode::Unavailable.into();
    }
    tracing::error!(event = "api_read_failed", %error, "cannot read history for the server API");
    ErrorCode::Internal.into()
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edit {
    /// The author of the message. Missing for a message of the app itself.
    by: Option<UserId>,
    /// A new id for each edit. The same request again has no further effect. The same id with other content is the error `id_conflict`.
    #[schema(value_type = uuid::Uuid)]
    client_msg_id: ClientMsgId,
    /// The new content, of the same kind as before.
    #[schema(example = json!({"kind": "text", "text": "hi all"}))]
    body: Body,
    /// Replaces the message's mentions. They stay if this is missing.
    mentions: Option<Mentions>,
}

/// Changes the content of a message, on behalf of its author. This is possible for a day, or for the time that the app allows.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = Edit, responses((status = 200, description = "The message is edited", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/edit")]
pub(super) async fn edit_message(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<Edit>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), original) = at.into_inner();
    let Edit { by, client_msg_id, body, mentions } = body.into_inner();
    let body = tidied(body)?;
    let by = by.unwrap_or_else(system_user);
    call.check_actor(&by).await?;
    if mentions.as_ref().is_some_and(|mentions| mentions.users.len() > limits::MENTION_USERS) {
        return Err(ApiProblem::new(
            ErrorCode::InvalidField,
            format!("mentions: at most {} users", limits::MENTION_USERS),
        ));
    }
    let action = ConversationAction::Edit { original, client_msg_id, digest: (), body: body.clone().into() };
    let action = action.replacing_mentions(mentions);
    match call.run_action(conversation.clone(), by.clone(), action).await {
        Ok(done) => Ok(web::Json(done.into())),
        Err(problem) if problem.is(ErrorCode::IdConflict) && body.attachment().is_some() => {
            match find_same_file(&call, &conversation, by, client_msg_id, (body, None)).await? {
                Some(seq) => Ok(web::Json(Done { seq: Some(seq), duplicate: true })),
                None => Err(problem),
            }
        }
        Err(problem) => {
            let message = "only the author edits a message: set `by` to the user who wrote it";
            Err(problem.or_explain(ErrorCode::Forbidden, message))
        }
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Recall {
    /// A user who is allowed to recall the message. Missing for the app itself, which can recall any message at any time.
    by: Option<UserId>,
}

/// Recalls a message for all members.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("seq" = u64, Path)), request_body = Recall, responses((status = 200, description = "The message is recalled", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[post("/conversations/{conversation}/messages/{seq}/recall")]
pub(super) async fn recall_message(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    body: JsonBody<Recall>,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), seq) = at.into_inner();
    let by = body.into_inner().by.unwrap_or_else(system_user);
    call.check_actor(&by).await?;
    let done = call.run_action(conversation, by, ConversationAction::Recall { original: seq }).await?;
    Ok(web::Json(done.into()))
}
