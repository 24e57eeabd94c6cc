//! Limits for all requests to a listener: the body has to arrive in time, and an address with very many connections
//! cannot keep them open.

use std::sync::Arc;
use std::time::Duration;

use actix_http::ConnectionType;
use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{Payload, ServiceRequest, ServiceResponse};
use actix_web::error::PayloadError;
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage};
use bytes::Bytes;
use chat::limits;
use chat::wire::FILES_PATH;
use futures_util::{StreamExt, stream};
use tokio::time::{Instant, timeout_at};

use super::crowd::AddressSlot;

const BODY_TIMEOUT: Duration = Duration::from_millis(limits::BODY_TIMEOUT_MS);

/// Wraps all routes of an app.
pub async fn limit_requests(
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let crowded_slot = request.conn_data::<Arc<AddressSlot>>().filter(|guest| guest.is_crowded()).cloned();
    // A file may take long, and its handler checks the progress.
    let is_file = request.path().starts_with(FILES_PATH);
    match request.take_payload() {
        payload @ Payload::H1 { .. } if !is_file => request.set_payload(with_deadline(payload)),
        payload => request.set_payload(payload),
    }
    let mut response = next.call(request).await?.map_into_boxed_body();
    // The handler may have found that the connection belongs to a user.
    if crowded_slot.is_some_and(|slot| slot.is_counted()) {
        response.response_mut().head_mut().set_connection_type(ConnectionType::Close);
    }
    Ok(response)
}

fn with_deadline(payload: Payload) -> Payload {
    let deadline = Instant::now() + BODY_TIMEOUT;
    let chunks = stream::unfold(Some(payload), move |on| async move {
        let mut payload = on?;
        match timeout_at(deadline, payload.next()).await {
            Ok(piece) => piece.map(|piece: Result<Bytes, PayloadError>| (piece, Some(payload))),
            Err(_) => Some((Err(PayloadError::Io(std::io::ErrorKind::TimedOut.into())), None)),
        }
    });
    Payload::Stream { payload: Box::pin(chunks) }
}
