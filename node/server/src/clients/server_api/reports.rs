//! What moderators do with reports in the console. Only staff have these routes: a backend has the general ones.

use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, X_CONTENT_TYPE_OPTIONS};
use actix_web::{HttpResponse, get, post, web};
use chat::app::system_user;
use chat::command::{ConversationAction, ConversationCommand};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::state::query::{self, StoredReview};
use cluster::ShardView;
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::Done;
use super::call::{ApiCall, blocking, storage_problem};
use super::messages::history_problem;
use super::problem::ApiProblem;
use super::reviews::{ReviewKey, changed_message, end, read_page, reported_event};
use crate::messaging::files::file_for;
use crate::messaging::history::{REPORTED_SEQ, Viewer};

#[derive(Serialize)]
pub(super) struct ReviewCounts {
    held: usize,
    reported: usize,
}

/// Counts the first page of reviews. It shows no content, so the console can ask without an audit record.
#[get("/reviews/count")]
pub(super) async fn count_reviews(call: ApiCall) -> Result<web::Json<ReviewCounts>, ApiProblem> {
    let views: Vec<ShardView> = try_join_all(call.data_shards().map(|shard| call.fresh_view(shard))).await?;
    blocking(move || {
        let (page, _) = read_page(&views, &call.app, None, limits::REVIEWS_PAGE).map_err(storage_problem)?;
        let held = page.iter().filter(|(_, review)| matches!(review, StoredReview::Held(..))).count();
        Ok(web::Json(ReviewCounts { held, reported: page.len() - held }))
    })
    .await
}

/// Anybody can compose the id of a review. Only a report that is still open gives access to its message.
async fn open_report(call: &ApiCall, review: &str) -> Result<(ConversationId, UserId, u64), ApiProblem> {
    let ReviewKey::Reported(conversation, by, seq) = ReviewKey::read(review)? else {
        return Err(ApiProblem::new(ErrorCode::InvalidField, "review: this message is held, and not reported"));
    };
    let shard = call.services().cluster.conversation_shard(&call.app, &conversation);
    let is_open = call.read(shard, |view| query::is_reported(view, &call.app, &conversation, &by, seq)).await?;
    if is_open { Ok((conversation, by, seq)) } else { Err(ErrorCode::NoSuchResource.into()) }
}

#[derive(Deserialize)]
pub(super) struct WantedFile {
    file: Option<Uuid>,
}

/// Sends a file of the message as its reporter saw it.
#[get("/reviews/{review}/file")]
pub(super) async fn reported_file(
    call: ApiCall,
    review: web::Path<String>,
    wanted: web::Query<WantedFile>,
) -> Result<HttpResponse, ApiProblem> {
    let (conversation, by, seq) = open_report(&call, &review).await?;
    let files = call.services().files.clone();
    let found = blocking(move || {
        let history = &call.services().history;
        let reader = call.app.user(system_user());
        let (seq, mut body) = match changed_message(history, &call.app, (&conversation, &by, seq), None)? {
            Some((_, body)) => (REPORTED_SEQ, body),
            // Reports from before feature level 9 have kept no copy.
            None => {
                let event = reported_event(history, &call.app, &conversation, seq)?.ok_or(ErrorCode::FileNotFound)?;
                let shown = history.encoder().show(&event, &Viewer::backend(&reader.user, unix_ms()));
                match shown.map_err(history_problem)?.content {
                    chat::wire::EventContent::Message { body: Some(body), .. } => (event.seq(), body),
                    _ => return Err(ErrorCode::FileNotFound.into()),
                }
            }
        };
        let mut ids = Vec::new();
        chat::body::for_each_file(&mut body, &mut |attachment| {
            ids.extend(attachment.file.parse::<Uuid>());
            Ok::<_, ErrorCode>(())
        })?;
        let file = ids.into_iter().find(|id| wanted.file.is_none_or(|wanted| wanted == *id));
        call.count_rows(1);
        Ok(file_for(history, &reader, (&conversation, seq), file.ok_or(ErrorCode::FileNotFound)?)?)
    });
    let key = found.await?.key;
    let size = key.size;
    let reader = files.reader(key).await.map_err(ErrorCode::from)?;
    // Users chose these bytes, so the browser must not run them in the console's origin.
    Ok(HttpResponse::Ok()
        .content_type("application/octet-stream")
        .insert_header((CONTENT_DISPOSITION, "attachment"))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((CACHE_CONTROL, "no-store"))
        .no_chunking(size)
        .streaming(reader.bytes(0, size)))
}

/// Recalls the reported message, and ends the report. A message that is already gone is no error.
#[post("/reviews/{review}/remove")]
pub(super) async fn remove_reported(call: ApiCall, review: web::Path<String>) -> Result<web::Json<Done>, ApiProblem> {
    let (conversation, by, seq) = open_report(&call, &review).await?;
    let (history, app, reported_in) = (call.services().history.clone(), call.app.clone(), conversation.clone());
    let message = blocking(move || reported_event(&history, &app, &reported_in, seq)).await?;
    if let Some(message) = message.filter(|message| message.annotation().is_none_or(|it| it.recalled.is_none())) {
        let recall = ConversationAction::Recall { original: message.seq() };
        call.run_action(conversation.clone(), system_user(), recall).await?;
    }
    end(&call, &conversation, &by, ConversationCommand::EndReport { seq }).await?;
    Ok(web::Json(Done { seq: None, duplicate: false }))
}
