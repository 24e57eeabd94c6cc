//! The requests of long polling, for clients whose network blocks WebSockets.

use std::net::IpAddr;
use std::sync::Arc;

use actix_web::http::StatusCode;
use actix_web::http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, CACHE_CONTROL, ORIGIN};
use actix_web::{HttpMessage, HttpRequest, HttpResponse, HttpResponseBuilder, web};
use chat::errors::ErrorCode;
use chat::limits;
use node_base::clock::now_ms;
use node_base::net::connection::polled::{PollingAnswer, PollingRequest, SEND_BYTES, serve_polling};
use node_base::net::connection::{OutgoingQueue, WriteDeadline};
use node_base::net::http::AddressSlot;
use security::record::Tls;
use serde_json::json;

use super::refused::ConnectionRefusal;
use super::upgrade::{ConnectEndpoint, ViaProxy, check_request_rate};
use crate::clients::long_polling::PollingKey;

const PATH: &str = "/polling/v1";
const CONNECTION_HEADER: &str = "campanile-connection";
/// Not in the address, because browsers keep the answer to a preflight for one address.
const FIRST_HEADER: &str = "campanile-first";
/// What pages of other origins may send.
pub(super) const METHODS_AND_HEADERS: (&str, &str) = ("POST", "campanile-connection, campanile-first, content-type");
/// Ends the user agent in the audit records of the session.
const TRANSPORT_MARK: &str = " transport/long-polling";
/// One in this many of a node's connections may poll. Each keeps two HTTP connections, and pages and files need some.
const POLLING_SHARE: usize = 3;

pub(super) fn routes(config: &mut web::ServiceConfig) {
    config
        .route(&format!("{PATH}/open"), web::post().to(open))
        .route(&format!("{PATH}/{{step:send|receive|close}}"), web::post().to(exchange));
}

pub(super) fn is_polling_path(path: &str) -> bool {
    matches!(path.strip_prefix(PATH), Some("/open" | "/send" | "/receive" | "/close"))
}

async fn open(endpoint: web::Data<ConnectEndpoint>, request: HttpRequest) -> HttpResponse {
    match start_connection(&endpoint, &request) {
        Ok(key) => response(StatusCode::OK).json(json!({ "connection": key.to_string() })),
        Err(refused) => {
            endpoint.refusals.count(&refused, header(&request, ORIGIN.as_str()));
            let mut body = json!(refused.error);
            body["close"] = json!(refused.close_code() as u16);
            // As on a socket, a page of an unknown origin may read why it is refused.
            response(refused.status).insert_header((ACCESS_CONTROL_ALLOW_ORIGIN, "*")).json(body)
        }
    }
}

fn start_connection(endpoint: &ConnectEndpoint, request: &HttpRequest) -> Result<PollingKey, ConnectionRefusal> {
    let services = &endpoint.services;
    let is_proxied = request.extensions().contains::<ViaProxy>();
    let (mut client, mut slot) = endpoint.admit_client(request.head(), is_proxied, request.conn_data::<Tls>())?;
    // Until its login it needs a slot of its own, because one HTTP connection can open many.
    if let Some(guest) = request.conn_data::<Arc<AddressSlot>>() {
        let message = "too many connections without a login from your address";
        let crowded = || ConnectionRefusal::new(StatusCode::TOO_MANY_REQUESTS, ErrorCode::RateLimited, message);
        slot.address_slot = Some(Arc::new(guest.another().ok_or_else(crowded)?));
    }
    // It is ASCII, so it can be cut anywhere.
    client.user_agent.truncate(limits::USER_AGENT_BYTES - TRANSPORT_MARK.len());
    client.user_agent.push_str(TRANSPORT_MARK);
    let polling = services.long_polling.clone();
    let key =
        PollingKey::random(services.cluster.node()).ok_or_else(|| unavailable("cannot generate random numbers"))?;
    let most = services.sessions.max_connections().div_ceil(POLLING_SHARE);
    let full = || unavailable("this node has reached its limit of connections by long polling");
    let calls = polling.add(key, most).ok_or_else(full)?;
    let queue = OutgoingQueue::new(now_ms());
    let session = endpoint.start_session(client, queue.clone(), slot);
    actix::spawn(async move {
        serve_polling(queue, session, calls).await;
        polling.remove(key).await;
    });
    Ok(key)
}

async fn exchange(endpoint: web::Data<ConnectEndpoint>, request: HttpRequest, body: web::Payload) -> HttpResponse {
    let refused = match call(&endpoint, &request, body).await {
        Ok(PollingAnswer::Frames(frames)) => {
            WriteDeadline::start(&request);
            return response(StatusCode::OK).content_type("application/json").body(frames);
        }
        Ok(PollingAnswer::Done | PollingAnswer::Open { .. }) => return response(StatusCode::NO_CONTENT).finish(),
        Ok(PollingAnswer::Gone) => gone(),
        Err(refused) => refused,
    };
    response(refused.status).json(&refused.error)
}

async fn call(
    endpoint: &ConnectEndpoint,
    request: &HttpRequest,
    body: web::Payload,
) -> Result<PollingAnswer, ConnectionRefusal> {
    let services = &endpoint.services;
    let ip = request.peer_addr().ok_or_else(gone)?.ip();
    let key = admit_request(endpoint, request, ip).await?;
    let first = header(request, FIRST_HEADER).and_then(|first| first.parse::<u64>().ok());
    let asked = match (request.match_info().query("step"), first) {
        ("close", _) => PollingRequest::Close,
        (_, None) => {
            check_request_rate(ip, &services.rate_limits)?;
            return Err(invalid("the header Campanile-First needs the number of a frame"));
        }
        ("receive", Some(first)) => PollingRequest::Receive { first },
        (_, Some(first)) => match body.to_bytes_limited(SEND_BYTES).await {
            Ok(Ok(lines)) => PollingRequest::Send { first, lines },
            Ok(Err(_)) => return Err(invalid("the body did not arrive")),
            Err(_) => PollingRequest::TooLarge,
        },
    };
    services.metrics.polled(key.node != services.cluster.node());
    Ok(services.long_polling.call(key, asked).await)
}

/// A request counts for its address until this node knows that a user has logged in on its connection. From then on the
/// session's own limits apply, so that a whole office fits behind one address.
async fn admit_request(
    endpoint: &ConnectEndpoint,
    request: &HttpRequest,
    ip: IpAddr,
) -> Result<PollingKey, ConnectionRefusal> {
    let services = &endpoint.services;
    let polling = &services.long_polling;
    let slot = request.conn_data::<Arc<AddressSlot>>();
    let key = header(request, CONNECTION_HEADER).and_then(PollingKey::parse);
    let is_known = key.is_some_and(|key| polling.exempt(key, slot));
    if !is_known {
        check_request_rate(ip, &services.rate_limits)?;
    }
    endpoint.check_blocked(ip)?;
    let key = key.ok_or_else(|| invalid("the header Campanile-Connection needs the value that `open` has returned"))?;
    // A node that is about to stop would cut the request, and an isolated one must not see frames.
    if services.sessions.is_closed() && key.node != services.cluster.node() {
        return Err(unavailable("this node serves no clients now: repeat the request at another one"));
    }
    if !is_known {
        if polling.call(key, PollingRequest::Check).await == PollingAnswer::Gone {
            return Err(gone());
        }
        polling.exempt(key, slot);
    }
    Ok(key)
}

fn header<'r>(request: &'r HttpRequest, name: &str) -> Option<&'r str> {
    request.headers().get(name)?.to_str().ok()
}

fn response(status: StatusCode) -> HttpResponseBuilder {
    let mut response = HttpResponse::build(status);
    response.insert_header((CACHE_CONTROL, "no-store"));
    response
}

fn gone() -> ConnectionRefusal {
    ConnectionRefusal::new(StatusCode::GONE, ErrorCode::NoSuchResource, "the connection has ended: open a new one")
}

fn invalid(message: &str) -> ConnectionRefusal {
    ConnectionRefusal::new(StatusCode::BAD_REQUEST, ErrorCode::InvalidField, message)
}

fn unavailable(message: &str) -> ConnectionRefusal {
    ConnectionRefusal::new(StatusCode::SERVICE_UNAVAILABLE, ErrorCode::Unavailable, message)
}
