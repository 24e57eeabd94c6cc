//! Accepts or rejects requests for a WebSocket. Long polling uses the same checks.

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;

use actix::{Actor, Recipient};
use actix_codec::{AsyncRead, AsyncWrite, Framed};
use actix_http::body::BodySize;
use actix_http::header::{HOST, HeaderMap, HeaderName, ORIGIN, SEC_WEBSOCKET_PROTOCOL, USER_AGENT, X_FORWARDED_HOST};
use actix_http::{HttpMessage, Request, RequestHead, Response, StatusCode, h1, ws};
use chat::app_client::is_web_view_origin;
use chat::errors::ErrorCode;
use chat::limits;
use chat::wire::{PATH, SUBPROTOCOL, SUBPROTOCOL_PACKED};
use futures_util::SinkExt;
use node_base::clock::now_ms;
use node_base::net::connection::pump::MessageFormat;
use node_base::net::connection::{ClientConnection, Inbound, OutgoingQueue, RemoteClient, serve_websocket};
use node_base::net::http::{self, AddressSlot, ConflictingHeaders};
use security::addresses::Proxies;
use security::record::Tls;

use super::refused::{self, ConnectionRefusal, RefusalCounter};
use crate::clients::page::ChatPage;
use crate::clients::server_api::Api;
use crate::clients::services::Services;
use crate::clients::session::{SessionActor, WorkerContext};
use crate::messaging::directory::ConnectionSlot;
use crate::messaging::rates::RateLimits;

type Served = Pin<Box<dyn Future<Output = Result<(), Infallible>>>>;

/// State that the connections of one worker thread share.
#[derive(Clone)]
pub(crate) struct ConnectEndpoint {
    pub(crate) services: Arc<Services>,
    pub(crate) worker: WorkerContext,
    pub(crate) page: Rc<ChatPage>,
    pub(crate) api: Arc<Api>,
    pub(crate) proxies: Proxies,
    pub(crate) refusals: RefusalCounter,
}

impl ConnectEndpoint {
    /// Answers a request for a WebSocket. The connection is served by a task of its own, so that the memory for HTTP
    /// and the handshake is freed.
    pub(crate) fn serve<Io>(self, (mut request, framed): (Request, Framed<Io, h1::Codec>)) -> Served
    where
        Io: AsyncRead + AsyncWrite + Unpin + 'static,
    {
        let mut framed = Box::new(framed);
        let refused = match self.admit(&mut request) {
            Ok(AdmittedUpgrade { response, client, slot, format }) => {
                return Box::pin(async move {
                    drop(request);
                    if framed.send((response, BodySize::None).into()).await.is_ok() {
                        actix::spawn(self.run_session(*framed, client, slot, format));
                    }
                    Ok(())
                });
            }
            Err(refused) => refused,
        };
        let origin = header(request.headers(), &ORIGIN);
        self.refusals.count(&refused, origin);
        let handshake = origin.and_then(|_| accept_for_refusal(&request));
        // The client may be gone already.
        Box::pin(async move {
            match handshake {
                Some(opened) => drop(refused::send_websocket_error(*framed, opened, refused).await),
                None => drop(refused::send_response(*framed, refused.response()).await),
            }
            Ok(())
        })
    }

    fn admit(&self, request: &mut Request) -> Result<AdmittedUpgrade, ConnectionRefusal> {
        if request.path() != PATH {
            let message = format!("the WebSocket endpoint is {PATH}");
            return Err(ConnectionRefusal::new(StatusCode::NOT_FOUND, ErrorCode::InvalidField, message));
        }
        let is_proxied = resolve_client_address(request, &self.proxies)?;
        let format = require_format(request.headers())?;
        let invalid = |error: ws::HandshakeError| {
            ConnectionRefusal::new(
                StatusCode::BAD_REQUEST,
                ErrorCode::InvalidField,
                format!("invalid WebSocket handshake: {error}"),
            )
        };
        let response = accept(request.head(), format).map_err(invalid)?;
        let (client, mut slot) = self.admit_client(request.head(), is_proxied, request.conn_data::<Tls>())?;
        slot.address_slot = request.conn_data::<Arc<AddressSlot>>().cloned();
        Ok(AdmittedUpgrade { response, client, slot, format })
    }

    /// The checks of a new connection that do not depend on its transport.
    pub(super) fn admit_client(
        &self,
        request: &RequestHead,
        is_proxied: bool,
        tls: Option<&Tls>,
    ) -> Result<(RemoteClient, ConnectionSlot), ConnectionRefusal> {
        let host = header(request.headers(), &HOST);
        let is_known = |origin: &str| {
            self.page.is_allowed_origin(origin)
                || self.page.is_page_of_host(origin, host)
                || self.services.has_origin(origin)
        };
        let is_own_host = |host: &str| self.page.is_own_host(host);
        check_origin(request.headers(), is_proxied, is_known, is_own_host)?;
        let has_own_origin = comes_from_host(request.headers(), is_proxied, is_own_host)
            || header(request.headers(), &ORIGIN).is_some_and(|origin| self.page.is_allowed_origin(origin));
        let Some(address) = request.peer_addr else {
            return Err(ConnectionRefusal::new(
                StatusCode::BAD_REQUEST,
                ErrorCode::Internal,
                "the peer's address is unknown",
            ));
        };
        if self.services.sessions.is_closed() {
            let message = "this node accepts no connections now: connect to another one";
            return Err(ConnectionRefusal::new(StatusCode::SERVICE_UNAVAILABLE, ErrorCode::Unavailable, message));
        }
        self.check_blocked(address.ip())?;
        if let Err(early) = self.services.rate_limits.connection(address.ip()) {
            let message = "too many connections from your address";
            let mut refused = ConnectionRefusal::new(StatusCode::TOO_MANY_REQUESTS, ErrorCode::RateLimited, message);
            refused.error.retry_after_ms = Some(early.retry_after_ms);
            return Err(refused);
        }
        let Some(slot) = self.services.sessions.acquire_connection(address.ip()) else {
            let message = "this node has reached its limit of connections";
            return Err(ConnectionRefusal::new(StatusCode::SERVICE_UNAVAILABLE, ErrorCode::TooManySessions, message));
        };
        let tls = tls.cloned();
        let ip = address.ip();
        let port = address.port();
        let page = header(request.headers(), &ORIGIN).map(str::to_owned);
        let client =
            RemoteClient { ip, port, user_agent: user_agent(request.headers()), tls, origin: page, has_own_origin };
        Ok((client, slot))
    }

    pub(super) fn check_blocked(&self, ip: IpAddr) -> Result<(), ConnectionRefusal> {
        if self.services.containments.blocks(ip, true) {
            let message = "your address is blocked for now";
            let mut refused = ConnectionRefusal::new(StatusCode::FORBIDDEN, ErrorCode::AddressBlocked, message);
            refused.error.retry_after_ms =
                self.services.containments.refused_for_ms(ErrorCode::AddressBlocked, ip, None);
            return Err(refused);
        }
        Ok(())
    }

    pub(super) fn start_session(
        &self,
        client: RemoteClient,
        queue: OutgoingQueue,
        slot: ConnectionSlot,
    ) -> Recipient<Inbound> {
        let connection = ClientConnection { client, queue };
        SessionActor::new(self.services.clone(), &self.worker, connection, slot).start().recipient()
    }

    fn run_session<Io>(
        self,
        framed: Framed<Io, h1::Codec>,
        client: RemoteClient,
        slot: ConnectionSlot,
        format: MessageFormat,
    ) -> impl Future<Output = ()>
    where
        Io: AsyncRead + AsyncWrite + Unpin + 'static,
    {
        let queue = OutgoingQueue::new(now_ms());
        serve_websocket(framed, queue.clone(), format, Box::new(move || self.start_session(client, queue, slot)))
    }
}

/// An accepted request for a WebSocket.
struct AdmittedUpgrade {
    response: Response<()>,
    client: RemoteClient,
    slot: ConnectionSlot,
    format: MessageFormat,
}

/// The first offered subprotocol that the server knows. Tools for the terminal offer none.
fn offered_format(headers: &HeaderMap) -> Option<MessageFormat> {
    if !headers.contains_key(SEC_WEBSOCKET_PROTOCOL) {
        return Some(MessageFormat::Json);
    }
    // The list may be spread over several lines (RFC 6455, section 11.3.4).
    let lines = headers.get_all(SEC_WEBSOCKET_PROTOCOL).filter_map(|line| line.to_str().ok());
    let known = |one: &str| {
        [MessageFormat::Json, MessageFormat::MessagePack].into_iter().find(|speech| speech.subprotocol() == one.trim())
    };
    lines.flat_map(|line| line.split(',')).find_map(known)
}

fn require_format(headers: &HeaderMap) -> Result<MessageFormat, ConnectionRefusal> {
    offered_format(headers).ok_or_else(|| {
        let message = format!("offer the WebSocket subprotocol {SUBPROTOCOL} or {SUBPROTOCOL_PACKED}");
        ConnectionRefusal::new(StatusCode::BAD_REQUEST, ErrorCode::InvalidField, message)
    })
}

/// A browser's page must come from this host, from the chat page of another node
/// of the cluster, which connects here if its own node fails, or from an origin that is registered for an app. The web
/// view of an installed app is judged at its login. `is_proxied`: the request came through a proxy, which knows the host's public name.
fn check_origin(
    headers: &HeaderMap,
    is_proxied: bool,
    is_known: impl Fn(&str) -> bool,
    is_own_host: impl Fn(&str) -> bool,
) -> Result<(), ConnectionRefusal> {
    let Some(origin) = header(headers, &ORIGIN) else { return Ok(()) };
    if comes_from_host(headers, is_proxied, is_own_host) || is_web_view_origin(origin) || is_known(origin) {
        return Ok(());
    }
    let message = "this origin is not registered for an app: use `campanile app client add`, or set [client] url if it is the \
                   service's own";
    Err(ConnectionRefusal::new(StatusCode::BAD_REQUEST, ErrorCode::Forbidden, message))
}

/// True if the request's origin is the web address at which it has reached the service.
fn comes_from_host(headers: &HeaderMap, is_proxied: bool, is_own_host: impl Fn(&str) -> bool) -> bool {
    let origin = header(headers, &ORIGIN).filter(|origin| !is_web_view_origin(origin));
    let page = origin.and_then(|origin| origin.split_once("://")).map(|(_, host)| host);
    let forwarded = header(headers, &X_FORWARDED_HOST).filter(|_| is_proxied);
    let host = header(headers, &HOST).filter(|host| is_own_host(host));
    page.is_some() && (page == host || page == forwarded)
}

/// Marks a request that a proxy has sent.
pub(super) struct ViaProxy;

/// Replaces the request's peer address by that of the client, if a proxy has sent the request. Returns true if one has.
pub(crate) fn resolve_client_address(request: &mut Request, proxies: &Proxies) -> Result<bool, ConnectionRefusal> {
    let Some(peer) = request.peer_addr() else { return Ok(false) };
    proxies.observe_request(peer.ip(), http::names_client(request.headers()));
    let client_address = http::client_address(proxies, peer, request.headers()).map_err(|ConflictingHeaders| {
        let message = "Forwarded and X-Forwarded-For name different clients: the proxy has to remove the one that it does not write";
        ConnectionRefusal::new(StatusCode::BAD_REQUEST, ErrorCode::InvalidField, message)
    })?;
    request.head_mut().peer_addr = Some(client_address);
    let is_proxied = proxies.contains(peer.ip());
    if is_proxied {
        request.extensions_mut().insert(ViaProxy);
    }
    Ok(is_proxied)
}

/// Counts requests of an address like its connections, because each request may open one.
pub(super) fn check_request_rate(ip: IpAddr, rates: &RateLimits) -> Result<(), ConnectionRefusal> {
    rates.http_request(ip).map_err(|early| {
        let message = "too many requests from your address";
        let mut refused = ConnectionRefusal::new(StatusCode::TOO_MANY_REQUESTS, ErrorCode::RateLimited, message);
        refused.error.retry_after_ms = Some(early.retry_after_ms);
        refused
    })
}

/// The handshake for a rejected client, so that it can receive the reason.
fn accept_for_refusal(request: &Request) -> Option<(Response<()>, MessageFormat)> {
    let format = offered_format(request.headers())?;
    Some((accept(request.head(), format).ok()?, format))
}

/// A client that has offered no subprotocol fails if the answer names one.
fn accept(request: &RequestHead, format: MessageFormat) -> Result<Response<()>, ws::HandshakeError> {
    let mut response = ws::handshake(request)?;
    if request.headers().contains_key(SEC_WEBSOCKET_PROTOCOL) {
        response.insert_header((SEC_WEBSOCKET_PROTOCOL, format.subprotocol()));
    }
    Ok(response.finish().drop_body())
}

fn header<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

fn user_agent(headers: &HeaderMap) -> String {
    header(headers, &USER_AGENT).unwrap_or_default().chars().take(limits::USER_AGENT_BYTES).collect()
}

#[cfg(test)]
mod tests {
    use actix_http::header::HeaderValue;

    use super::*;
    use node_base::config::NodeConfig;

    fn headers(pairs: &[(HeaderName, &str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        pairs.iter().for_each(|(name, value)| headers.append(name.clone(), HeaderValue::from_str(value).unwrap()));
        headers
    }

    #[test]
    fn an_offered_subprotocol_must_be_known() {
        let offered =
            |text| require_format(&headers(&[(SEC_WEBSOCKET_PROTOCOL, text)])).map_err(|refused| refused.code);
        assert_eq!(offered("campanile.v1.json"), Ok(MessageFormat::Json));
        assert_eq!(offered("mqtt, campanile.v1.json"), Ok(MessageFormat::Json));
        assert_eq!(offered("campanile.v1.msgpack, campanile.v1.json"), Ok(MessageFormat::MessagePack));
        assert_eq!(offered("campanile.v2.json"), Err(ErrorCode::InvalidField));
        assert_eq!(offered_format(&HeaderMap::new()), Some(MessageFormat::Json));
        let lines = ["mqtt", SUBPROTOCOL_PACKED, SUBPROTOCOL].map(|line| (SEC_WEBSOCKET_PROTOCOL, line));
        assert_eq!(offered_format(&headers(&lines)), Some(MessageFormat::MessagePack));
    }

    #[test]
    fn a_page_of_another_host_is_refused() {
        let lines = |origin| [(SEC_WEBSOCKET_PROTOCOL, SUBPROTOCOL), (HOST, "chat.example:7411"), (ORIGIN, origin)];
        let from = |origin| {
            check_origin(&headers(&lines(origin)), false, |origin| origin == "https://app.example", |_| true).is_ok()
        };
        assert!(from("https://chat.example:7411") && from("https://app.example"));
        assert!(from("capacitor://localhost") && from("file://"));
        for bad in ["https://evil.example", "https://chat.example:7411.evil.example", "https://chat.example", "null"] {
            assert!(!from(bad), "{bad}");
        }
        // A proxy that uses another name for this host also sends the name that the page uses.
        let is_accepted = |brought| {
            let [subprotocol, host, origin] = lines("https://www.example");
            check_origin(
                &headers(&[subprotocol, host, origin, (X_FORWARDED_HOST, "www.example")]),
                brought,
                |_| false,
                |_| true,
            )
            .is_ok()
        };
        assert!(is_accepted(true) && !is_accepted(false));
    }

    #[test]
    fn a_developers_node_refuses_a_page_whose_name_was_turned_to_it() {
        let is_accepted = |local_pages, host: &str| {
            let mut config = NodeConfig::default();
            config.client.local_pages = local_pages;
            let page = ChatPage::new(&config);
            let origin = format!("http://{host}");
            let lines = [(SEC_WEBSOCKET_PROTOCOL, SUBPROTOCOL), (HOST, host), (ORIGIN, origin.as_str())];
            check_origin(&headers(&lines), false, |_| false, |host| page.is_own_host(host)).is_ok()
        };
        for host in ["localhost:7411", "shop.localhost:7411", "127.0.0.1:7411", "[::1]:7411", "192.168.1.5:7411"] {
            assert!(is_accepted(true, host), "{host}");
        }
        for host in ["evil.example:7411", "localhost.evil.example:7411", "127.0.0.1.evil.example"] {
            assert!(!is_accepted(true, host) && is_accepted(false, host), "{host}");
        }
    }
}
