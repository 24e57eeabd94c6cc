//! What moderators do with reports in the console. A backend has the general routes for files and recalls.

use std::collections::BTreeSet;

use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, X_CONTENT_TYPE_OPTIONS};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, get, post, web};
use chat::app::system_user;
use chat::command::{ConversationAction, ConversationCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::state::query::{self, StoredReview};
use chat::wire::{Body, EventContent};
use cluster::ShardView;
use futures_util::future::try_join_all;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::clients::server_api::Done;
use crate::clients::server_api::call::{ApiCall, blocking, storage_problem};
use crate::clients::server_api::messages::history_problem;
use crate::clients::server_api::problem::ApiProblem;
use crate::clients::server_api::reviews::{ReviewKey, changed_message, end, read_page, reported_event};
use crate::messaging::files::file_for;
use crate::messaging::history::{REPORTED_SEQ, Viewer};
use crate::people::privacy::readers::AffectedUser;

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
        let mut held = 0;
        // Several users may have reported one message.
        let mut reported = BTreeSet::new();
        for (_, review) in page {
            match review {
                StoredReview::Held(..) => held += 1,
                StoredReview::Reported((conversation, _, seq), _) => reported.extend([(conversation, seq)]),
            }
        }
        Ok(web::Json(ReviewCounts { held, reported: reported.len() }))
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

struct ReportedMessage {
    author: UserId,
    /// [`REPORTED_SEQ`] for the copy that the report keeps.
    seq: u64,
    body: Body,
}

/// The message as its reporter saw it. `None` if it is gone. Blocks on storage.
fn reported_message(
    call: &ApiCall,
    report: (&ConversationId, &UserId, u64),
) -> Result<Option<ReportedMessage>, ApiProblem> {
    let history = &call.services().history;
    if let Some((author, body)) = changed_message(history, &call.app, report, None)? {
        return Ok(Some(ReportedMessage { author, seq: REPORTED_SEQ, body }));
    }
    // Reports from before feature level 9 have kept no copy.
    let Some(event) = reported_event(history, &call.app, report.0, report.2)? else { return Ok(None) };
    let shown = history.encoder().show(&event, &Viewer::backend(&system_user(), unix_ms())).map_err(history_problem)?;
    let EventContent::Message { from, body: Some(body), .. } = shown.content else { return Ok(None) };
    Ok(Some(ReportedMessage { author: from, seq: event.seq(), body }))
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
        let message = reported_message(&call, (&conversation, &by, seq))?;
        let ReportedMessage { author, seq, mut body } = message.ok_or(ErrorCode::FileNotFound)?;
        call.show_people([&author]);
        let mut ids = Vec::new();
        chat::body::for_each_file(&mut body, &mut |attachment| {
            // The sender chooses the thumbnail too, and the chat shows that one first.
            ids.extend([&attachment.file].into_iter().chain(&attachment.thumbnail).flat_map(|id| id.parse::<Uuid>()));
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
pub(super) async fn remove_reported(
    call: ApiCall,
    review: web::Path<String>,
    request: HttpRequest,
) -> Result<web::Json<Done>, ApiProblem> {
    let (conversation, by, seq) = open_report(&call, &review).await?;
    let read = {
        let call = call.clone();
        let conversation = conversation.clone();
        let by = by.clone();
        move || {
            let author = reported_message(&call, (&conversation, &by, seq))?.map(|message| message.author);
            Ok((author, reported_event(&call.services().history, &call.app, &conversation, seq)?))
        }
    };
    let (author, message) = blocking(read).await?;
    if let Some(author) = author {
        request.extensions_mut().insert(AffectedUser(AppId::clone(&call.app), author));
    }
    if let Some(message) = message.filter(|message| message.annotation().is_none_or(|it| it.recalled.is_none())) {
        let recall = ConversationAction::Recall { original: message.seq() };
        call.run_action(conversation.clone(), system_user(), recall).await?;
    }
    end(&call, &conversation, &by, ConversationCommand::EndReport { seq }).await?;
    Ok(web::Json(Done { seq: None, duplicate: false }))
}
