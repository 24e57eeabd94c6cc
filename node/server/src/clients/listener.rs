//! The listener for clients: the chat page over HTTP, and connections that become WebSockets or use long polling.

mod cors;
mod health;
mod mail_address;
mod mail_page;
mod my_data;
mod polling;
mod providers;
mod refused;
mod unsubscribe;
mod upgrade;

use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use actix_codec::Framed;
use actix_http::{Extensions, HttpService, Protocol, Request, h1};
use actix_service::{Service, ServiceFactoryExt, apply_fn_factory, fn_service, map_config};
use actix_tls::accept::rustls_0_23::TlsStream;
use actix_web::dev::{AppConfig, Server};
use actix_web::error::InternalError;
use actix_web::http::Method;
use actix_web::middleware::{Condition, from_fn};
use actix_web::{App, HttpResponse, web};
use anyhow::Context;
use chat::errors::ErrorCode;
use chat::limits;
use chat::wire::{PATH, WireError};
use node_base::config::NodeConfig;
use node_base::net::connection::{AcceptedStream, tls_acceptor};
use node_base::net::http::{AddressLimits, Hsts, add_hsts, limit_requests, read_dot_names};
use node_base::refusal_log;
use rustls::ServerConfig;
use security::record::Tls;
use tokio::io::AsyncBufReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::clients::listener::refused::{ConnectionRefusal, RefusalCounter};
use crate::clients::listener::upgrade::{ConnectEndpoint, check_request_rate, resolve_client_address};
use crate::clients::page::ChatPage;
use crate::clients::server_api::{self, Api};
use crate::clients::services::Services;
use crate::clients::session::WorkerContext;
use crate::clients::transfers;
use crate::messaging::rates::RateLimits;
use cors::Origins;

/// Time limits for the beginning of a request and then for its head, and for closing the connection.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Longer than proxies keep an idle connection. If the server closed first, a proxy could send a request into a closing
/// connection.
const KEEP_ALIVE: Duration = Duration::from_secs(75);

/// `connections_per_ip` limits connections and requests together. One in this many may be a new connection without a
/// delay.
const NEW_CONNECTION_SHARE: u32 = 8;

/// Connections per thread beyond its share. They are accepted so that they can be rejected with a reason.
const EXTRA_CONNECTIONS: usize = 32;

/// Starts the listener with `workers` threads. `worker` makes the state that the sessions of one worker thread share.
/// Long because the services with and without TLS have types that no function can return.
pub(crate) fn serve_clients(
    config: &NodeConfig,
    workers: usize,
    services: Arc<Services>,
    tls: ServerConfig,
    worker: impl Fn() -> WorkerContext + Clone + Send + 'static,
) -> anyhow::Result<Server> {
    let page = ChatPage::new(config).following(services.cluster.clone());
    let api = Arc::new(Api::new(services.clone()));
    let listen: SocketAddr = config.client.listen;
    let hsts = config.client.hsts;
    // Connections above the limit are rejected with a reason. If there are many more, the rest waits in the socket's
    // backlog.
    let max_connections = services.sessions.max_connections().div_ceil(workers) + EXTRA_CONNECTIONS;
    let proxies = services.rate_limits.proxies.clone();
    let refusals = RefusalCounter::default();
    let per_second = config.rates.connections_per_ip.div_ceil(NEW_CONNECTION_SHARE);
    let accepting_proxies = (proxies.clone(), config.client.proxy_protocol);
    let address_limits = AddressLimits::paced(limits::GUESTS_PER_ADDRESS, per_second);
    // Called once on each worker thread.
    let endpoint = move || ConnectEndpoint {
        services: services.clone(),
        worker: worker(),
        page: Rc::new(page.clone()),
        api: api.clone(),
        proxies: proxies.clone(),
        refusals: refusals.clone(),
    };
    macro_rules! http {
        ($endpoint:expr, $connected:expr) => {{
            let endpoint: ConnectEndpoint = $endpoint;
            let origins = Origins { page: ChatPage::clone(&endpoint.page), services: endpoint.services.clone() };
            let app = App::new()
                .app_data(web::Data::new(origins))
                .app_data(web::Data::new(endpoint.clone()))
                .wrap(from_fn(cors::add_cors_headers))
                .wrap(Condition::new(refusal_log::is_enabled(), from_fn(refused::log_refused_requests)))
                .wrap(from_fn(limit_requests))
                .app_data(Hsts::new(hsts))
                .wrap(Condition::new(!hsts.is_zero(), from_fn(add_hsts)))
                .route(PATH, web::get().to(not_a_websocket))
                .configure(polling::routes)
                .configure(endpoint.page.routes())
                .configure(my_data::routes)
                .configure(providers::routes)
                .configure(health::routes(&endpoint.services))
                .configure(unsubscribe::routes(&endpoint.services))
                .configure(mail_address::routes(&endpoint.services))
                .configure(transfers::routes)
                .configure(server_api::routes(endpoint.api.clone()));
            let proxies = endpoint.proxies.clone();
            let rates = endpoint.services.rate_limits.clone();
            let app = apply_fn_factory(map_config(app, |()| AppConfig::default()), move |mut request: Request, app| {
                read_dot_names(request.uri_mut());
                let admitted =
                    resolve_client_address(&mut request, &proxies).and_then(|_| count_request(&request, &rates));
                let answer = admitted.map(|()| app.call(request));
                async move {
                    match answer {
                        Ok(answer) => answer.await,
                        Err(refused) => Err(refusal_error(refused)),
                    }
                }
            });
            HttpService::build()
                .on_connect_ext($connected)
                .keep_alive(KEEP_ALIVE)
                .client_request_timeout(REQUEST_TIMEOUT)
                .client_disconnect_timeout(DISCONNECT_TIMEOUT)
                .local_addr(listen)
                .upgrade(fn_service(move |upgrade: (Request, Framed<_, h1::Codec>)| endpoint.clone().serve(upgrade)))
                .finish(app)
                .map_err(drop)
        }};
    }
    let accepted = move || {
        let proxies = accepting_proxies.clone();
        let address_limits = address_limits.clone();
        fn_service(move |stream: TcpStream| AcceptedStream::new(stream, proxies.clone(), address_limits.clone()))
            .map_err(drop)
    };
    let server = Server::build()
        .workers(workers)
        .max_concurrent_connections(max_connections)
        .disable_signals()
        .shutdown_timeout(1);
    let bound = if config.client.tls {
        server.bind("clients", listen, move || {
            accepted()
                .and_then(fn_service(AcceptedStream::require_tls).map_err(drop))
                .and_then(tls_acceptor(tls.clone()).map_err(drop))
                .and_then(fn_service(async |mut io: TlsStream<AcceptedStream>| {
                    await_request(io.fill_buf()).await;
                    let client_address = io.get_ref().0.client_address;
                    Ok((io, Protocol::Http1, Some(client_address)))
                }))
                .and_then(http!(endpoint(), insert_tls))
        })
    } else {
        server.bind("clients", listen, move || {
            accepted()
                .and_then(fn_service(async |io: AcceptedStream| {
                    await_request(io.first_byte()).await;
                    let client_address = io.client_address;
                    Ok((io, Protocol::Http1, Some(client_address)))
                }))
                .and_then(http!(endpoint(), AcceptedStream::insert_connection_data))
        })
    };
    Ok(bound.with_context(|| format!("cannot listen for clients on {listen}"))?.run())
}

/// actix checks its timer for the first request before it reads the socket, so an overloaded worker would answer 408 to
/// a request that has arrived in time. A request that is there when actix starts never meets that timer. Errors and
/// silence are left to actix.
async fn await_request(first_bytes: impl Future) {
    let _ = timeout(REQUEST_TIMEOUT, first_bytes).await;
}

/// Stores the parameters of the connection's TLS, for its requests.
fn insert_tls(stream: &TlsStream<AcceptedStream>, data: &mut Extensions) {
    let (accepted, tls) = stream.get_ref();
    accepted.insert_connection_data(data);
    let version = tls.protocol_version();
    let suite = tls.negotiated_cipher_suite();
    let name = |name: Option<String>| name.unwrap_or_default();
    let version = name(version.map(|version| format!("{version:?}")));
    data.insert(Tls { version, suite: name(suite.map(|suite| format!("{:?}", suite.suite()))) });
}

/// Requests of long polling are counted by their handlers, which know whether a user has logged in.
fn count_request(request: &Request, rates: &RateLimits) -> Result<(), ConnectionRefusal> {
    let is_polling = request.method() == Method::POST && polling::is_polling_path(request.path());
    request.peer_addr().filter(|_| !is_polling).map_or(Ok(()), |from| check_request_rate(from.ip(), rates))
}

/// The error response, in the same form as those of other resources.
fn refusal_error(refused: ConnectionRefusal) -> actix_web::Error {
    let answer = HttpResponse::build(refused.status).json(&refused.error);
    InternalError::from_response("request rejected", answer).into()
}

/// Requests for a WebSocket do not get here.
async fn not_a_websocket() -> HttpResponse {
    let message = "this is a WebSocket endpoint: send Connection: Upgrade and Upgrade: websocket";
    HttpResponse::BadRequest().json(WireError::new(ErrorCode::InvalidField, message, ""))
}
