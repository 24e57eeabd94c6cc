//! Rejects connections before there is a session, and logs rejected requests. The client receives the reason, and the
//! log has it for the operator.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use actix_codec::{AsyncRead, AsyncWrite, Encoder, Framed};
use actix_http::body::{BodySize, BoxBody, MessageBody};
use actix_http::{Response, StatusCode, h1, ws};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::error::InternalError;
use actix_web::http::Method;
use actix_web::http::header::{AUTHORIZATION, HeaderMap};
use actix_web::middleware::Next;
use actix_web::{Error, HttpResponse};
use bytes::BytesMut;
use chat::errors::{CloseCode, ErrorCode};
use chat::wire::{ServerFrame, WireError};
use futures_util::SinkExt;
use node_base::apps::secret::without_api_secrets;
use node_base::net::connection::packed;
use node_base::net::connection::pump::MessageFormat;
use node_base::net::http::bearer;
use node_base::refusal_log;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::clients::server_api;

/// Interval of the log line for each reason.
const WARN_INTERVAL: Duration = Duration::from_secs(60);
/// Time that a client has to close after it has received the reason.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Reason why a connection is rejected.
pub(crate) struct ConnectionRefusal {
    pub(crate) status: StatusCode,
    pub(crate) code: ErrorCode,
    pub(crate) error: WireError,
}

impl ConnectionRefusal {
    pub(crate) fn new(status: StatusCode, code: ErrorCode, message: impl Into<String>) -> Self {
        Self { status, code, error: WireError::new(code, message, "") }
    }

    pub(crate) fn response(&self) -> Response<BoxBody> {
        let body = serde_json::to_string(&self.error).expect("an error holds text and numbers");
        Response::build(self.status).content_type("application/json").body(body).map_into_boxed_body()
    }

    /// The close code shows the client if it should connect again.
    pub(crate) fn close_code(&self) -> CloseCode {
        match self.code {
            ErrorCode::Unavailable => CloseCode::GoingAway,
            code if code.retryable() => CloseCode::Overloaded,
            _ => CloseCode::LoginFailed,
        }
    }
}

/// Counts rejected connections by reason. Clones share the counts.
#[derive(Clone, Default)]
pub(crate) struct RefusalCounter(Arc<Mutex<HashMap<&'static str, (Instant, u64)>>>);

impl RefusalCounter {
    /// Logs one line a minute for each reason. A line for each rejection could overload the log.
    pub(crate) fn count(&self, refused: &ConnectionRefusal, origin: Option<&str>) {
        refusal_log::connection(origin, refused.code, &refused.error.message);
        let name = refused.code.name();
        let mut counts = self.0.lock();
        let (last_warning, count) = counts.entry(name).or_insert_with(|| (Instant::now(), 0));
        *count += 1;
        if *count > 1 && last_warning.elapsed() < WARN_INTERVAL {
            return;
        }
        let count = std::mem::replace(count, 1);
        let message = &refused.error.message;
        *last_warning = Instant::now();
        tracing::warn!(event = "connections_refused", name, count, origin, "connections are being refused: {message}");
    }
}

/// Sends the reason as an HTTP response, which programs can read.
pub(crate) async fn send_response<Io>(
    mut framed: Framed<Io, h1::Codec>,
    response: Response<BoxBody>,
) -> std::io::Result<()>
where
    Io: AsyncRead + AsyncWrite + Unpin,
{
    let mut body = None;
    let head = response.map_body(|_, whole: BoxBody| body = Some(whole));
    let Some(body) = body else { return Ok(()) };
    framed.feed((head, body.size()).into()).await?;
    if let Ok(bytes) = body.try_into_bytes() {
        framed.feed(h1::Message::Chunk(Some(bytes))).await?;
    }
    // Closing alone would not write the buffered output.
    framed.flush().await?;
    framed.close().await
}

/// Sends the reason as the only frame of a WebSocket. A browser hides an HTTP response to such a request from its page.
pub(crate) async fn send_websocket_error<Io>(
    mut framed: Framed<Io, h1::Codec>,
    (handshake, format): (Response<()>, MessageFormat),
    refused: ConnectionRefusal,
) -> std::io::Result<()>
where
    Io: AsyncRead + AsyncWrite + Unpin,
{
    framed.send((handshake, BodySize::None).into()).await?;
    let code = refused.close_code();
    let reason = refused.error.name.clone();
    let frame = node_base::net::frames::encode(&ServerFrame::Error { re: None, error: refused.error });
    let message = match (format == MessageFormat::MessagePack).then(|| packed::pack(&frame)).flatten() {
        Some(packed) => ws::Message::Binary(packed),
        None => ws::Message::Text(frame),
    };
    let mut codec = ws::Codec::new();
    let mut bytes = BytesMut::new();
    let close = ws::CloseReason { code: ws::CloseCode::Other(code as u16), description: Some(reason) };
    for message in [message, ws::Message::Close(Some(close))] {
        codec.encode(message, &mut bytes).map_err(std::io::Error::other)?;
    }
    let mut io = framed.into_parts().io;
    io.write_all(&bytes).await?;
    io.flush().await?;
    // Unread input would reset the connection, and the client would not receive the reason.
    let mut rest = [0; 256];
    let closed = async { while io.read(&mut rest).await.is_ok_and(|read| read > 0) {} };
    let _ = timeout(CLOSE_TIMEOUT, closed).await;
    io.shutdown().await
}

/// The body of an error response.
#[derive(Deserialize)]
struct RefusalBody {
    name: String,
    message: String,
}

/// Logs refused requests for `campanile dev`, with what a wrong API key is. Its caller only learns that it is wrong.
pub(super) async fn log_refused_requests(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let asked = format!("{} {}", request.method(), without_api_secrets(request.path()));
    let key_fault = api_key_fault(request.headers());
    // Browsers ask for icons that do not exist.
    let is_by_browser = request.method() == Method::GET && !request.headers().contains_key(AUTHORIZATION);
    let log = |app: Option<&str>, answer: HttpResponse<BoxBody>| {
        let (head, body) = answer.into_parts();
        let status = head.status();
        let body = match body.try_into_bytes() {
            Ok(body) => body,
            Err(body) => return head.set_body(body),
        };
        match serde_json::from_slice::<RefusalBody>(&body) {
            Ok(RefusalBody { name, .. }) if name == ErrorCode::BadApiKey.name() => {
                refusal_log::api_call(app, &asked, &name, key_fault);
            }
            Ok(RefusalBody { name, .. }) if is_by_browser && name == ErrorCode::NoSuchResource.name() => {}
            Ok(RefusalBody { name, message }) => refusal_log::api_call(app, &asked, &name, &message),
            Err(_) => refusal_log::api_call(app, &asked, status.as_str(), "no reason is known"),
        }
        head.set_body(BoxBody::new(body))
    };
    match next.call(request).await {
        Ok(answer) if answer.status().is_client_error() || answer.status().is_server_error() => {
            let (request, answer) = answer.map_into_boxed_body().into_parts();
            let app = server_api::app_of(&request);
            Ok(ServiceResponse::new(request, log(app.as_ref().map(|app| app.as_str()), answer)))
        }
        Ok(answer) => Ok(answer.map_into_boxed_body()),
        Err(error) => Err(InternalError::from_response("refused", log(None, error.error_response())).into()),
    }
}

/// What is wrong with the key of a request that was refused because of it.
fn api_key_fault(headers: &HeaderMap) -> &'static str {
    match bearer(headers) {
        Some(key) if key.starts_with("cak_") => "the API key is unknown here, has expired or was revoked",
        Some(key) if key.starts_with("eyJ") => "the request has a token of a user; it needs an API key",
        Some(_) => "the request has no API key, which begins with cak_",
        None => "the request has no header `Authorization: Bearer KEY`",
    }
}
