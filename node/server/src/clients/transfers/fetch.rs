//! Serves the download of a file, whole or in part.

use std::sync::Arc;

use actix_web::body::SizedStream;
use actix_web::http::StatusCode;
use actix_web::http::header::{
    ACCEPT_RANGES, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_RANGE, CONTENT_SECURITY_POLICY, ETAG, HeaderValue,
    IF_NONE_MATCH, X_CONTENT_TYPE_OPTIONS,
};
use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use node_auth::Identity;
use node_base::clock::unix_ms;
use node_base::net::connection::WriteDeadline;
use node_base::net::http::{RequestedRange, requested_range};

use super::{error_message, error_response, types};
use crate::clients::services::Services;
use crate::messaging::files::{DownloadGrant, MessageFile, file_for};

/// Browsers run nothing in the file. They play a film that is opened by its address in a page of their own, which has
/// this policy, too.
const POLICY: &str = "default-src 'none'; media-src 'self'; sandbox";

/// Checks again that the user may read the file, so that a recall or a removal ends the download's address at once.
pub(super) async fn serve_file(
    services: &Arc<Services>,
    grant: DownloadGrant,
    request: &HttpRequest,
    head: bool,
) -> HttpResponse {
    match response(services, grant, request, head).await {
        Ok(answer) => answer,
        Err(code) => error_response(code, error_message(code)),
    }
}

async fn response(
    services: &Arc<Services>,
    grant: DownloadGrant,
    request: &HttpRequest,
    head: bool,
) -> Result<HttpResponse, ErrorCode> {
    let DownloadGrant { file, app, user, conversation, seq, until_ms } = grant;
    let history = services.history.clone();
    let who = Identity { app, user };
    let find = move || file_for(&history, &who, (&conversation, seq), file);
    let MessageFile { key, attachment: about } =
        tokio::task::spawn_blocking(find).await.unwrap_or(Err(ErrorCode::Internal))?;
    let tag = HeaderValue::try_from(format!("\"{}\"", file.simple())).map_err(|_| ErrorCode::Internal)?;
    if request.headers().get(IF_NONE_MATCH) == Some(&tag) {
        return Ok(HttpResponse::NotModified().insert_header((ETAG, tag)).finish());
    }
    let size = key.size;
    let mut reader = services.files.reader(key).await?;
    let inline_type = if about.file == file.to_string() {
        types::inline_type(&about.media_type)
    } else {
        types::picture_type(&reader.first_part().await?)
    };
    let is_download = request.query_string().split('&').any(|part| part == "download" || part.starts_with("download="));
    let disposition = if inline_type.is_some() && !is_download { "inline" } else { "attachment" };
    let mut response = HttpResponse::Ok();
    response
        .content_type(inline_type.unwrap_or("application/octet-stream"))
        .insert_header((CONTENT_DISPOSITION, types::disposition(disposition, &about.name)))
        .insert_header((X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .insert_header((CONTENT_SECURITY_POLICY, POLICY))
        // Pages on other hosts of the app display the file, too.
        .insert_header(("cross-origin-resource-policy", "cross-origin"))
        // The response is valid as long as the address, and only for this client.
        .insert_header((CACHE_CONTROL, format!("private, max-age={}", until_ms.saturating_sub(unix_ms()) / 1_000)))
        .insert_header((ACCEPT_RANGES, "bytes"))
        .insert_header((ETAG, tag.clone()));
    let (from, to) = match requested_range(request.headers(), &tag, size) {
        RequestedRange::Whole => (0, size),
        RequestedRange::Part(from, to) => {
            response.status(StatusCode::PARTIAL_CONTENT);
            response.insert_header((CONTENT_RANGE, format!("bytes {from}-{}/{size}", to - 1)));
            (from, to)
        }
        RequestedRange::OutOfBounds => {
            let range = (CONTENT_RANGE, format!("bytes */{size}"));
            return Ok(HttpResponse::RangeNotSatisfiable().insert_header(range).finish());
        }
    };
    if head {
        return Ok(response.no_chunking(to - from).finish());
    }
    WriteDeadline::start(request);
    Ok(response.body(SizedStream::new(to - from, Box::pin(reader.bytes(from, to)))))
}
