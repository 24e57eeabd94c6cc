//! Reads threads and the main stream for an app's backend, and sets who follows a thread.

use actix_web::{delete, get, put, web};
use chat::app::system_user;
use chat::command::{ConversationAction, ThreadChange};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, UserId};
use chat::state::query::{self, Page};
use chat::wire::{EventContent, WireEvent};
use node_base::clock::unix_ms;
use serde::Serialize;
use utoipa::ToSchema;

use super::Done;
use super::call::{ApiCall, view};
use super::input::{ConversationParameter, Parameters};
use super::messages::{History, HistoryRange, history_problem};
use super::problem::{ApiProblem, Refusals};
use crate::messaging::history::{AnswerPage, HistoryError, HistoryReader, Viewer};

/// A conversation as its app's backend reads it.
struct BackendView<'a> {
    history: HistoryReader,
    app: &'a AppId,
    conversation: &'a ConversationId,
    viewer: Viewer<'a>,
    oldest_seq: u64,
    head: u64,
}

/// Reads from a conversation, including everything that was committed before the request.
async fn read_conversation<T: Send + 'static>(
    call: &ApiCall,
    conversation: &ConversationId,
    read: impl Fn(&BackendView<'_>) -> Result<T, HistoryError> + Send + Sync + 'static,
) -> Result<T, ApiProblem> {
    let services = call.services();
    let shard = services.cluster.conversation_shard(&call.app, conversation);
    call.await_shards([shard]).await?;
    let _turn = services.pages.acquire(&call.app, services.cluster.is_pressed()).await?;
    let conversation = conversation.clone();
    let found = call.gather(move |call, cluster| {
        let view = view(cluster, shard)?;
        let oldest_seq = query::oldest_seq(&view, &call.app, &conversation);
        let Some(record) = query::conversation(&view, &call.app, &conversation)? else { return Ok(None) };
        let system = system_user();
        let backend = BackendView {
            history: call.services().history.with_cluster(cluster),
            app: &call.app,
            conversation: &conversation,
            viewer: Viewer::backend(&system, unix_ms()),
            oldest_seq: oldest_seq?,
            head: record.head,
        };
        Ok(Some(read(&backend)))
    });
    found.await?.ok_or(ErrorCode::NotAMember)?.map_err(history_problem)
}

/// Returns events of a conversation, without the answers in threads and without the changes of those.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), HistoryRange), responses((status = 200, description = "A page of events", body = History), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/conversations/{conversation}/main-messages")]
pub(super) async fn main_history(
    call: ApiCall,
    conversation: web::Path<ConversationParameter>,
    span: Parameters<HistoryRange>,
) -> Result<web::Json<History>, ApiProblem> {
    let bounds = span.into_inner().bounds()?;
    let ConversationParameter(conversation) = conversation.into_inner();
    let page = read_conversation(&call, &conversation, move |backend| {
        let BackendView { history, app, conversation, viewer, oldest_seq, head } = backend;
        let Page { items, more } = history.main_page(app, conversation, viewer, bounds.within(*oldest_seq, *head))?;
        let conversation = ConversationId::clone(conversation);
        Ok(History { conversation, events: items, head: *head, oldest_seq: *oldest_seq, more })
    });
    let page = page.await?;
    call.count_rows(page.events.len());
    Ok(web::Json(page))
}

/// A thread with a page of its answers.
#[derive(Serialize, ToSchema)]
pub(crate) struct ThreadHistory {
    conversation: ConversationId,
    /// The number of the thread's first message.
    thread: u64,
    /// The first message, unless it is deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    first: Option<WireEvent>,
    /// The number of all answers.
    count: u64,
    /// Answers, oldest first, as in docs/reference/events.md.
    events: Vec<WireEvent>,
    /// There are more answers in the requested direction.
    more: bool,
}

/// Returns the answers to a message, with their current content.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("thread" = u64, Path), HistoryRange), responses((status = 200, description = "A page of answers", body = ThreadHistory), Refusals), security(("api_key" = ["messages:read"])))]
#[get("/conversations/{conversation}/threads/{thread}")]
pub(super) async fn thread_history(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64)>,
    span: Parameters<HistoryRange>,
) -> Result<web::Json<ThreadHistory>, ApiProblem> {
    let bounds = span.into_inner().bounds()?;
    let (ConversationParameter(conversation), thread) = at.into_inner();
    let page = read_conversation(&call, &conversation, move |backend| {
        let BackendView { history, app, conversation, viewer, oldest_seq, head } = backend;
        history.answer_page((*app, *conversation), viewer, thread, (*oldest_seq, *head), bounds)
    });
    let AnswerPage { head, first, answers } = page.await?.ok_or(ErrorCode::EventNotFound)?;
    if matches!(first, Some(WireEvent { content: EventContent::Message { thread: Some(_), .. }, .. })) {
        return Err(ApiProblem::new(ErrorCode::InvalidField, "thread: this message is a reply in another thread"));
    }
    let Page { items: events, more } = answers;
    call.count_rows(events.len() + usize::from(first.is_some()));
    let count = head.map_or(0, |head| head.count);
    Ok(web::Json(ThreadHistory { conversation, thread, first, count, events, more }))
}

/// Makes a member follow a thread.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("thread" = u64, Path), ("user" = UserId, Path)), responses((status = 200, description = "The user follows the thread", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[put("/conversations/{conversation}/threads/{thread}/followers/{user}")]
pub(super) async fn follow_thread(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    change_follower(&call, at.into_inner(), ThreadChange::Follow).await
}

/// Makes a member leave a thread.
#[utoipa::path(tag = "messages", params(("conversation" = ConversationId, Path), ("thread" = u64, Path), ("user" = UserId, Path)), responses((status = 200, description = "The user does not follow the thread", body = Done), Refusals), security(("api_key" = ["messages:send"])))]
#[delete("/conversations/{conversation}/threads/{thread}/followers/{user}")]
pub(super) async fn leave_thread(
    call: ApiCall,
    at: web::Path<(ConversationParameter, u64, UserId)>,
) -> Result<web::Json<Done>, ApiProblem> {
    change_follower(&call, at.into_inner(), ThreadChange::Leave).await
}

async fn change_follower(
    call: &ApiCall,
    at: (ConversationParameter, u64, UserId),
    change: ThreadChange,
) -> Result<web::Json<Done>, ApiProblem> {
    let (ConversationParameter(conversation), thread, user) = at;
    call.check_actor(&user).await?;
    let done = call.run_action(conversation, user, ConversationAction::Thread { thread, change }).await?;
    Ok(web::Json(done.into()))
}
