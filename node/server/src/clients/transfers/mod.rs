//! Uploads and downloads at the addresses of files. Uploads use tus 1.0 (creation, creation-with-upload, checksum,
//! expiration, termination), see <https://tus.io/protocols/resumable-upload>.

mod fetch;
mod types;

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use actix_web::error::PayloadError;
use actix_web::http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, HeaderMap, LOCATION, RETRY_AFTER};
use actix_web::http::{Method, StatusCode};
use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, web};
use aws_lc_rs::digest::{self, SHA1_FOR_LEGACY_USE_ONLY, SHA256};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::limits::FILE_STALL_MS;
use chat::wire::{FILES_PATH, WireError};
use futures_util::StreamExt;
use node_base::net::connection::{OnDemandConnection, ReadAhead};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout_at};

use crate::clients::file_holders;
use crate::clients::server_api::{Api, authenticate_upload, status_of};
use crate::messaging::files::{BufferPermit, FileAddress, FileFailure, FileService, Grant, Upload, UploadGrant};

const VERSION: &str = "1.0.0";
const EXTENSIONS: &str = "creation,creation-with-upload,checksum,expiration,termination";
const CHECKSUMS: &str = "sha256,sha1";
const BYTES: &str = "application/offset+octet-stream";
/// A client that sends or reads nothing for so long has disconnected.
const STALL_TIMEOUT: Duration = Duration::from_millis(FILE_STALL_MS);
/// If the client continues the upload in another request, data of this one still counts until it pauses for
/// `TAKEOVER_GAP`, but no longer than `TAKEOVER_TIMEOUT`.
const TAKEOVER_GAP: Duration = Duration::from_millis(200);
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(3);
/// An upload that pauses for so long lets waiting uploads go first.
const IDLE_TIMEOUT: Duration = Duration::from_millis(50);
/// The data does not match its checksum.
const CHECKSUM_MISMATCH: u16 = 460;

/// Adds the addresses of files to the client listener.
pub(crate) fn routes(config: &mut web::ServiceConfig) {
    config.route(FILES_PATH, web::to(create)).route(&format!("{FILES_PATH}/{{address}}"), web::to(at_address));
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok().map(str::trim)
}

fn response(status: StatusCode) -> HttpResponseBuilder {
    let mut response = HttpResponse::build(status);
    response.insert_header(("tus-resumable", VERSION)).insert_header((CACHE_CONTROL, "no-store"));
    response
}

/// A response with the service's own error, which says more than the status.
fn error_response(code: ErrorCode, message: &str) -> HttpResponse {
    let status = match code {
        ErrorCode::FilesFull => StatusCode::PAYLOAD_TOO_LARGE,
        code => status_of(code),
    };
    let mut response = response(status);
    if code.retryable() {
        response.insert_header((RETRY_AFTER, 1));
    }
    response.json(WireError::new(code, message, ""))
}

fn error_message(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::FileNotFound => "no such file, or its address has expired",
        ErrorCode::FilesFull => "the files of the user or of the app have reached their limit",
        ErrorCode::AddressBlocked => "your network address is blocked",
        ErrorCode::Unavailable => "too few nodes with the file, or with disk space for it, are available now",
        other => other.message(),
    }
}

fn failure_response(failure: FileFailure) -> HttpResponse {
    match failure {
        FileFailure::Elsewhere(offset) => {
            response(StatusCode::CONFLICT).insert_header(("upload-offset", offset)).finish()
        }
        other => error_response(other.into(), error_message(other.into())),
    }
}

fn invalid(message: &str) -> HttpResponse {
    error_response(ErrorCode::InvalidField, message)
}

/// Some networks allow only `GET` and `POST`.
fn method(request: &HttpRequest) -> Method {
    let meant = header(request.headers(), "x-http-method-override");
    meant
        .and_then(|name| Method::from_bytes(name.to_ascii_uppercase().as_bytes()).ok())
        .unwrap_or_else(|| request.method().clone())
}

fn options() -> HttpResponse {
    response(StatusCode::NO_CONTENT)
        .insert_header(("tus-version", VERSION))
        .insert_header(("tus-extension", EXTENSIONS))
        .insert_header(("tus-checksum-algorithm", CHECKSUMS))
        .finish()
}

/// The response to a client that uses another version of tus. The version is optional, because curl sends none.
fn unsupported_version(request: &HttpRequest) -> Option<HttpResponse> {
    let named = header(request.headers(), "tus-resumable").filter(|version| *version != VERSION);
    named.map(|_| response(StatusCode::PRECONDITION_FAILED).insert_header(("tus-version", VERSION)).finish())
}

/// `POST /v1/files`: creates an upload, with a user's token or an app's key. The request may contain the data.
async fn create(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> HttpResponse {
    let result = match method(&request) {
        Method::OPTIONS => return options(),
        Method::POST => create_upload(api.into_inner(), &request, payload).await,
        _ => return response(StatusCode::METHOD_NOT_ALLOWED).finish(),
    };
    result.unwrap_or_else(|refused| refused)
}

async fn create_upload(
    api: Arc<Api>,
    request: &HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, HttpResponse> {
    let body = Body::of(request, payload);
    if let Some(refused) = unsupported_version(request) {
        return Err(refused);
    }
    let headers = request.headers();
    let size = header(headers, "upload-length").and_then(|length| length.parse().ok());
    let size: u64 = size.ok_or_else(|| invalid("Upload-Length: the size of the file in bytes"))?;
    let (caller, holder) = authenticate_upload(&api, request).await?;
    let files = &api.services().files;
    let FileAddress { url, until_ms } =
        files.begin_upload(&caller, &holder, size).await.map_err(|code| error_response(code, error_message(code)))?;
    let mut response = response(StatusCode::CREATED);
    response
        .insert_header((LOCATION, format!("{}{url}", path_prefix(headers))))
        .insert_header(("upload-expires", date(until_ms)));
    if header(headers, CONTENT_TYPE.as_str()) == Some(BYTES)
        && let Some(Grant::Upload(grant)) = files.open_address(&url)
    {
        let upload = files.upload(grant.clone()).await.map_err(failure_response)?;
        response.insert_header(("upload-offset", receive(upload, &grant, headers, body).await?));
    }
    Ok(response.finish())
}

/// The path below which a proxy offers the service, such as `/chat`. It only affects the response to its own request.
fn path_prefix(headers: &HeaderMap) -> &str {
    let prefix = header(headers, "x-forwarded-prefix").unwrap_or_default().trim_end_matches('/');
    let is_plain = prefix.chars().all(|c| c.is_ascii_alphanumeric() || "/-._~%".contains(c));
    if is_plain && prefix.starts_with('/') && !prefix.starts_with("//") { prefix } else { "" }
}

/// The date in the format of HTTP.
fn date(ms: u64) -> String {
    let at = OffsetDateTime::from_unix_timestamp((ms / 1_000) as i64).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    at.format(&Rfc2822).unwrap_or_default().replace("+0000", "GMT")
}

/// `/v1/files/ADDRESS`.
async fn at_address(
    api: web::Data<Api>,
    request: HttpRequest,
    address: web::Path<String>,
    payload: web::Payload,
) -> HttpResponse {
    let files = &api.services().files;
    let method = method(&request);
    let body = Body::of(&request, payload);
    if method == Method::OPTIONS {
        return options();
    }
    let Some(opened) = files.open_with_holder(&address) else {
        return error_response(ErrorCode::FileNotFound, error_message(ErrorCode::FileNotFound));
    };
    if let Err(code) = file_holders::check(api.services(), &opened, request.peer_addr().map(|from| from.ip())).await {
        return error_response(code, error_message(code));
    }
    match opened.grant {
        Grant::Download(grant) if matches!(method, Method::GET | Method::HEAD) => {
            fetch::serve_file(api.services(), grant, &request, method == Method::HEAD).await
        }
        Grant::Upload(grant) => {
            let done = match method {
                Method::HEAD => read_offset(files, &grant).await,
                Method::PATCH => append(files, grant, &request, body).await,
                Method::DELETE => delete_upload(files, &grant).await,
                _ => Err(response(StatusCode::METHOD_NOT_ALLOWED).finish()),
            };
            done.unwrap_or_else(|refused| refused)
        }
        Grant::Download(_) => response(StatusCode::METHOD_NOT_ALLOWED).finish(),
    }
}

async fn read_offset(files: &FileService, grant: &UploadGrant) -> Result<HttpResponse, HttpResponse> {
    let offset = files.offset(grant).await.map_err(failure_response)?;
    if offset == grant.size {
        // A client that receives this response takes the file for stored, so it has to be.
        let upload = files.upload(grant.clone()).await.map_err(failure_response)?;
        if !upload.is_whole() {
            upload.finish().await.map_err(failure_response)?;
        }
    }
    let mut response = response(StatusCode::OK);
    response.insert_header(("upload-offset", offset)).insert_header(("upload-length", grant.size));
    Ok(response.insert_header(("upload-expires", date(grant.until_ms))).finish())
}

async fn delete_upload(files: &FileService, grant: &UploadGrant) -> Result<HttpResponse, HttpResponse> {
    if files.is_named(grant.file).await.map_err(failure_response)? {
        return Err(error_response(ErrorCode::Forbidden, "a message uses the file: recall the message"));
    }
    files.delete_upload(grant.file).await.map_err(failure_response)?;
    Ok(response(StatusCode::NO_CONTENT).finish())
}

async fn append(
    files: &FileService,
    grant: UploadGrant,
    request: &HttpRequest,
    body: Body,
) -> Result<HttpResponse, HttpResponse> {
    if let Some(refused) = unsupported_version(request) {
        return Err(refused);
    }
    let headers = request.headers();
    if header(headers, CONTENT_TYPE.as_str()) != Some(BYTES) {
        return Err(response(StatusCode::UNSUPPORTED_MEDIA_TYPE).body(format!("Content-Type: {BYTES}")));
    }
    let offset = header(headers, "upload-offset").and_then(|offset| offset.parse().ok());
    let from: u64 = offset.ok_or_else(|| invalid("Upload-Offset: the position of the first byte"))?;
    let upload = files.upload(grant.clone()).await.map_err(failure_response)?;
    if from != upload.offset() {
        return Err(failure_response(FileFailure::Elsewhere(upload.offset())));
    }
    upload.check_space().await.map_err(failure_response)?;
    let offset = receive(upload, &grant, headers, body).await?;
    let mut response = response(StatusCode::NO_CONTENT);
    Ok(response
        .insert_header(("upload-offset", offset))
        .insert_header(("upload-expires", date(grant.until_ms)))
        .finish())
}

/// Stores the data of a request, and returns the size of the file so far. Data that has arrived stays, even if the
/// client disconnects.
async fn receive(upload: Upload, grant: &UploadGrant, headers: &HeaderMap, body: Body) -> Result<u64, HttpResponse> {
    if upload.is_whole() {
        return Ok(grant.size);
    }
    let from = upload.offset();
    let size = grant.size;
    let length = header(headers, CONTENT_LENGTH.as_str()).and_then(|length| length.parse().ok()).unwrap_or(0);
    if from + length > size {
        return Err(error_response(ErrorCode::FileTooLarge, "the data is longer than Upload-Length"));
    }
    let checksum = match header(headers, "upload-checksum") {
        Some(text) => {
            Some(Checksum::parse(text).ok_or_else(|| invalid("Upload-Checksum: sha256 or sha1, and base64"))?)
        }
        None => None,
    };
    let (sender, result) = oneshot::channel();
    // Runs in a task of its own, because the handler is dropped when the connection breaks.
    actix_web::rt::spawn(async move {
        let _ = sender.send(receive_body(upload, size, checksum, body).await);
    });
    result.await.unwrap_or(Err(ReceiveError::Failed(FileFailure::Unavailable))).map_err(|broken| match broken {
        ReceiveError::Checksum => {
            let status = StatusCode::from_u16(CHECKSUM_MISMATCH).unwrap_or(StatusCode::BAD_REQUEST);
            response(status).body("the data does not match Upload-Checksum")
        }
        ReceiveError::TooMany => error_response(ErrorCode::FileTooLarge, "the data is longer than Upload-Length"),
        ReceiveError::Failed(failure) => failure_response(failure),
    })
}

/// The body of a request. It is read only as fast as it is stored.
struct Body {
    payload: web::Payload,
    connection: Option<OnDemandConnection>,
}

impl Body {
    fn of(request: &HttpRequest, payload: web::Payload) -> Self {
        Self { payload, connection: request.conn_data::<Rc<ReadAhead>>().map(ReadAhead::read_on_demand) }
    }

    async fn next(&mut self) -> Option<Result<Bytes, PayloadError>> {
        match &self.connection {
            Some(connection) => connection.next(self.payload.next()).await,
            None => self.payload.next().await,
        }
    }
}

/// Reason why the data of a request was not stored.
enum ReceiveError {
    Checksum,
    TooMany,
    Failed(FileFailure),
}

impl From<FileFailure> for ReceiveError {
    fn from(failure: FileFailure) -> Self {
        Self::Failed(failure)
    }
}

async fn receive_body(
    mut upload: Upload,
    size: u64,
    mut checksum: Option<Checksum>,
    mut body: Body,
) -> Result<u64, ReceiveError> {
    let from = upload.offset();
    let end = match &checksum {
        Some(_) => Some(upload.incomplete_part().await?),
        None => None,
    };
    let mut takeover_deadline = None;
    let mut last_received = Instant::now();
    let mut hand: Option<BufferPermit> = None;
    loop {
        let wait = takeover_deadline
            .map_or(last_received + STALL_TIMEOUT, |last: Instant| last.min(last_received + TAKEOVER_GAP));
        let chunk = tokio::select! {
            biased;
            piece = timeout_at(wait, body.next()) => piece,
            () = upload.interrupted(), if takeover_deadline.is_none() => {
                last_received = Instant::now();
                takeover_deadline = Some(last_received + TAKEOVER_TIMEOUT);
                continue;
            }
            () = sleep(IDLE_TIMEOUT), if hand.is_some() => {
                if let Some(hand) = hand.take_if(|hand| hand.is_needed()) {
                    upload.release_buffer(hand).await?;
                }
                continue;
            }
        };
        let Ok(Some(Ok(bytes))) = chunk else { break };
        if upload.offset() + bytes.len() as u64 > size {
            return Err(ReceiveError::TooMany);
        }
        if let Some(checksum) = &mut checksum {
            checksum.context.update(&bytes);
        }
        let held = match hand.take() {
            Some(held) => held,
            None => upload.acquire_buffer().await,
        };
        // A part of the file is full, so another upload gets its turn.
        hand = (!upload.write(&held, &bytes).await?).then_some(held);
        if let Some(hand) = hand.take_if(|hand| hand.is_overdue()) {
            upload.release_buffer(hand).await?;
        }
        last_received = Instant::now();
    }
    drop(hand);
    if let (Some(checksum), Some(end)) = (checksum, end)
        && !checksum.matches()
    {
        upload.truncate(from, end).await?;
        return Err(ReceiveError::Checksum);
    }
    upload.flush().await?;
    let offset = upload.offset();
    if offset == size {
        upload.finish().await?;
    }
    Ok(offset)
}

struct Checksum {
    context: digest::Context,
    expected: Vec<u8>,
}

impl Checksum {
    /// `sha1 BASE64`.
    fn parse(text: &str) -> Option<Self> {
        let (name, sum) = text.split_once(' ')?;
        let algorithm = match name.to_ascii_lowercase().as_str() {
            "sha1" => &SHA1_FOR_LEGACY_USE_ONLY,
            "sha256" => &SHA256,
            _ => return None,
        };
        Some(Self { context: digest::Context::new(algorithm), expected: STANDARD.decode(sum.trim()).ok()? })
    }

    fn matches(self) -> bool {
        self.context.finish().as_ref() == self.expected
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_is_read_as_the_protocol_has_it() {
        // The example from the text of the protocol.
        let mut checksum = Checksum::parse("sha1 Kq5sNclPz7QV2+lfQIuc6R7oRu0=").unwrap();
        checksum.context.update(b"hello world");
        assert!(checksum.matches());
        let other = Checksum::parse("SHA256 Kq5sNclPz7QV2+lfQIuc6R7oRu0=").unwrap();
        assert!(!other.matches());
        assert!(Checksum::parse("md5 Kq5sNclPz7QV2+lfQIuc6R7oRu0=").is_none() && Checksum::parse("sha1").is_none());
    }

    #[test]
    fn a_date_is_as_http_has_it() {
        assert_eq!(date(1_766_400_305_000), "Mon, 22 Dec 2025 10:45:05 GMT");
    }

    #[test]
    fn a_mangled_checksum_is_refused_or_does_not_match() {
        let sum = "Kq5sNclPz7QV2+lfQIuc6R7oRu0=";
        crate::mangled::each_text(&[&format!("sha1 {sum}")], |text| {
            let Some(mut checksum) = Checksum::parse(text) else { return false };
            checksum.context.update(b"hello world");
            let is_right = checksum.matches();
            assert!(!is_right || text.contains(sum));
            is_right
        });
    }
}
