//! The admin listener. Handlers translate requests to calls of the node's parts and services.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use actix_http::{Extensions, HttpService, Protocol, Request};
use actix_service::{Service, ServiceFactoryExt, apply_fn_factory, fn_service, map_config};
use actix_tls::accept::rustls_0_23::TlsStream;
use actix_web::dev::{AppConfig, Server};
use actix_web::error::InternalError;
use actix_web::http::StatusCode;
use actix_web::http::header::HeaderValue;
use actix_web::middleware::Condition;
use actix_web::{App, Error, HttpRequest, HttpResponse, middleware, web};
use bytes::Bytes;
use chat::errors::ErrorCode;
use chat::ids::ShardId;
use chat::limits;
use node_base::config::ProxyProtocol;
use node_base::net::connection::{AcceptedStream, tls_acceptor};
use node_base::net::http::{AddressLimits, CHALLENGE, Hsts, add_hsts, get_or_head, limit_requests, read_dot_names};
use node_base::operator_error::OperatorRefusal;
use node_control::access::AccessEntry;
use node_control::backups::{AuditFilesQuery, BackupDone, CutSteps};
use node_control::status::{AdminProblem, ConfirmedTime, DrainRequest, NewUser, SPREAD_MS_MAX};
use rustls::ServerConfig;
use security::addresses::Proxies;
use security::{SecurityLog, fingerprint};
use storage::LayerRequest;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use uuid::Uuid;

use super::audit_records::RefusalCode;
use super::closed::refuse_while_closed;
use super::console::ConsoleSessions;
use super::history::FigureHistory;
use super::incidents::IncidentService;
use super::metrics::MetricsFormat;
use super::node_parts::NodeParts;
use super::opened::OpenedRecords;
use super::staff::StaffService;
use super::staff::root::RootTokens;
use super::standing::StandingAccess;
use super::{console, node_queries, usage};
use crate::backends::push::PushNotifier;
use crate::backends::webhooks::WebhookService;
use crate::clients::server_api::{self, StaffApi, WrongKeys};
use crate::ldap::LdapService;
use crate::messaging::files::CopiedParts;
use crate::messaging::filters::MessageFilters;
use crate::operators::node_reports::NodeReports;
use crate::operators::nodes::NodesService;
use crate::operators::outbound;
use crate::people::privacy::{DisclosureService, ErasureService, PrivacyService};
use crate::people::vault::KeySync;
use crate::providers::ProviderService;

/// Limit of the bytes of a request's body.
const BODY_BYTES: usize = 48 * 1024;
/// One worker is enough for the few operators.
const WORKERS: usize = 1;
const CONNECTIONS: usize = 256;

/// State for the authentication and the records of requests.
pub(super) struct AdminShared {
    /// Every change is recorded there before it is done.
    pub(super) security: SecurityLog,
    /// The name of the configuration's root token in the security log.
    pub(super) root_name: String,
    pub(super) root: RootTokens,
    pub(super) opened_records: OpenedRecords,
    pub(super) sessions: ConsoleSessions,
    pub(super) wrong_tokens: WrongKeys,
}

impl AdminShared {
    fn new(security: SecurityLog, token: &str) -> Self {
        Self {
            security,
            root_name: format!("admin token {}", fingerprint(token)),
            root: RootTokens::new(token),
            opened_records: OpenedRecords::default(),
            sessions: ConsoleSessions::default(),
            wrong_tokens: WrongKeys::default(),
        }
    }
}

/// The services that handlers use.
pub struct AdminServices {
    pub node: Arc<NodeParts>,
    pub nodes: NodesService,
    pub staff: StaffService,
    pub incidents: IncidentService,
    pub erasures: ErasureService,
    pub keys: KeySync,
    pub disclosures: DisclosureService,
    pub privacy: PrivacyService,
    pub webhooks: WebhookService,
    pub push: PushNotifier,
    pub(crate) providers: ProviderService,
    pub(crate) ldap: LdapService,
    pub filters: MessageFilters,
    pub node_reports: NodeReports,
    pub staff_api: StaffApi,
    /// The standing access in this node's configuration.
    pub(crate) configured_access: Vec<AccessEntry>,
    pub(crate) hsts: Duration,
}

impl AdminServices {
    /// Handlers get each service by its type.
    fn into_app_data(self) -> impl FnOnce(&mut web::ServiceConfig) + Clone {
        let Self { nodes, staff, incidents, erasures, keys, disclosures, privacy, webhooks, push, filters, .. } = self;
        let standing = web::Data::new(StandingAccess {
            node: self.node.clone(),
            reports: self.node_reports.clone(),
            push: push.clone(),
            ldap: self.ldap.clone(),
            disclosures: disclosures.clone(),
            configured: self.configured_access,
        });
        actix_web::rt::spawn(incidents.clone().report_rules_file(self.node.usage.watched_file()));
        let node = web::Data::from(self.node);
        let nodes = web::Data::new(nodes);
        let staff = web::Data::new(staff);
        let incidents = web::Data::new(incidents);
        let erasures = web::Data::new(erasures);
        let keys = web::Data::new(keys);
        let privacy = web::Data::new(privacy);
        let disclosures = web::Data::new(disclosures);
        let webhooks = web::Data::new(webhooks);
        let push = web::Data::new(push);
        let filters = web::Data::new(filters);
        let providers = web::Data::new(self.providers);
        let ldap = web::Data::new(self.ldap);
        // Any node returns the reports of all others.
        let history = FigureHistory::default();
        actix_web::rt::spawn(history.clone().run(node.clone()));
        self.node_reports.set_local_report(node_queries::answer_peers(node.clone(), history));
        actix_web::rt::spawn(usage::keep_saved(node.clone()));
        actix_web::rt::spawn(usage::exchange(node.clone(), self.node_reports.clone()));
        let node_reports = web::Data::new(self.node_reports);
        let staff_api = web::Data::new(self.staff_api);
        move |config| {
            config.app_data(providers).app_data(ldap).app_data(standing);
            config.app_data(nodes).app_data(staff).app_data(incidents).app_data(erasures).app_data(keys);
            config.app_data(privacy).app_data(disclosures).app_data(webhooks).app_data(push).app_data(filters);
            config.app_data(node_reports).app_data(staff_api).app_data(node);
        }
    }
}

/// Binds the listener. The returned server runs when it is awaited.
pub fn serve(
    listen: SocketAddr,
    mut tls: ServerConfig,
    token: &str,
    services: AdminServices,
) -> std::io::Result<Server> {
    let shared = web::Data::new(AdminShared::new(services.node.security.clone(), token));
    let hsts = services.hsts;
    let services = services.into_app_data();
    let app = move || {
        let app = App::new().app_data(shared.clone()).wrap(middleware::from_fn(refuse_while_closed));
        let app = app.wrap(middleware::from_fn(limit_requests));
        let app = app.app_data(Hsts::new(hsts)).wrap(Condition::new(!hsts.is_zero(), middleware::from_fn(add_hsts)));
        app.configure(services.clone()).configure(resources)
    };
    tls.alpn_protocols = vec![b"http/1.1".to_vec()];
    let address_limits = AddressLimits::new(limits::ADMIN_GUESTS_PER_ADDRESS);
    let server =
        Server::build().workers(WORKERS).max_concurrent_connections(CONNECTIONS).disable_signals().shutdown_timeout(1);
    let bound = server.bind("operators", listen, move || {
        let address_limits = address_limits.clone();
        let no_proxies = (Proxies::new(&[]), ProxyProtocol::Never);
        fn_service(move |stream: TcpStream| AcceptedStream::new(stream, no_proxies.clone(), address_limits.clone()))
            .map_err(drop)
            .and_then(fn_service(AcceptedStream::require_tls).map_err(drop))
            .and_then(tls_acceptor(tls.clone()).map_err(drop))
            .map(|io: TlsStream<AcceptedStream>| {
                let client_address = io.get_ref().0.client_address;
                (io, Protocol::Http1, Some(client_address))
            })
            .and_then(
                HttpService::build()
                    .on_connect_ext(|io: &TlsStream<AcceptedStream>, data: &mut Extensions| {
                        io.get_ref().0.insert_connection_data(data)
                    })
                    .local_addr(listen)
                    .finish(apply_fn_factory(
                        map_config(app(), |()| AppConfig::default()),
                        |mut request: Request, app| {
                            read_dot_names(request.uri_mut());
                            app.call(request)
                        },
                    ))
                    .map_err(drop),
            )
    });
    Ok(bound?.run())
}

fn resources(config: &mut web::ServiceConfig) {
    let json = web::JsonConfig::default().limit(BODY_BYTES).error_handler(|error, _| {
        let answer = refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, error.to_string()));
        InternalError::from_response(error, answer).into()
    });
    let path = web::PathConfig::default().error_handler(|error, _| {
        let answer = refusal_response(&OperatorRefusal::new(
            ErrorCode::InvalidField,
            error.to_string().trim_start_matches("Path deserialize error: "),
        ));
        InternalError::from_response(error, answer).into()
    });
    let query = web::QueryConfig::default().error_handler(|error, _| {
        let answer = refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, error.to_string()));
        InternalError::from_response(error, answer).into()
    });
    config
        .app_data(json)
        .app_data(path)
        .app_data(query)
        .app_data(web::PayloadConfig::new(BODY_BYTES))
        .route("/healthz", get_or_head().to(health))
        .route("/readyz", get_or_head().to(ready))
        .configure(console::routes)
        .configure(super::routes::configure)
        .default_service(web::to(|| async { not_found() }));
}

pub(super) fn not_found() -> HttpResponse {
    problem(StatusCode::NOT_FOUND, 404, "not_found", "no such resource")
}

pub(super) fn unauthorized() -> HttpResponse {
    let mut answer = problem(
        StatusCode::UNAUTHORIZED,
        ErrorCode::BadCredentials.number(),
        "unauthorized",
        "send the header `Authorization: Bearer TOKEN` with the token of [admin] token_file, or with a token of staff that is \
         neither revoked nor expired",
    );
    let (name, value) = CHALLENGE;
    answer.headers_mut().insert(name, HeaderValue::from_static(value));
    answer
}

/// The process runs and responds. `/readyz` shows whether it should get traffic.
async fn health() -> HttpResponse {
    HttpResponse::Ok().json(serde_json::json!({ "status": "ok" }))
}

async fn ready(node: web::Data<NodeParts>) -> HttpResponse {
    let readiness = node.readiness();
    let status = if readiness.ready { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    HttpResponse::build(status).json(readiness)
}

pub(super) async fn status(node: web::Data<NodeParts>) -> HttpResponse {
    HttpResponse::Ok().json(node.status())
}

pub(super) async fn metrics(request: HttpRequest, node: web::Data<NodeParts>) -> HttpResponse {
    let format = MetricsFormat::from_headers(request.headers());
    match node.metrics(format).await {
        Ok(page) => HttpResponse::Ok().content_type(format.content_type()).body(page),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn digests(node: web::Data<NodeParts>) -> HttpResponse {
    respond(node.digests().await)
}

pub(super) async fn verify(node: web::Data<NodeParts>, shard: web::Path<u16>) -> HttpResponse {
    respond(node.verify(ShardId(shard.into_inner())).await)
}

/// Tries the services that the node calls.
pub(super) async fn try_outbound(
    webhooks: web::Data<WebhookService>,
    push: web::Data<PushNotifier>,
    filters: web::Data<MessageFilters>,
    providers: web::Data<ProviderService>,
    ldap: web::Data<LdapService>,
) -> HttpResponse {
    HttpResponse::Ok().json(outbound::try_all(&webhooks, &push, &filters, &providers, &ldap).await)
}

/// Starts to check every stored record. The status shows the progress.
pub(super) async fn scrub(node: web::Data<NodeParts>) -> HttpResponse {
    node.cluster.scrub();
    node.files.request_check();
    node.log_keeper.request_check();
    HttpResponse::NoContent().finish()
}

/// Confirms that the machine's clock is right.
pub(super) async fn confirm_time(node: web::Data<NodeParts>) -> HttpResponse {
    HttpResponse::Ok().json(ConfirmedTime { unix_ms: node.cluster.clock().confirm() })
}

pub(super) async fn cut_shards(
    node: web::Data<NodeParts>,
    backup: web::Path<Uuid>,
    steps: web::Json<CutSteps>,
) -> HttpResponse {
    respond(Box::pin(node.backups.cuts.take_steps(&node.cluster, &node.engine, backup.into_inner(), &steps)).await)
}

pub(super) async fn keeps_cut(node: web::Data<NodeParts>, backup: web::Path<Uuid>) -> HttpResponse {
    HttpResponse::Ok().json(node.backups.cuts.renew(backup.into_inner()))
}

pub(super) async fn backup(node: web::Data<NodeParts>, asked: web::Path<(Uuid, u16)>) -> HttpResponse {
    let (backup, shard) = asked.into_inner();
    match node.backup(backup, ShardId(shard)).await {
        Ok(frames) => stream_response(frames),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn backup_layers(
    node: web::Data<NodeParts>,
    asked: web::Path<(Uuid, u16)>,
    request: web::Json<LayerRequest>,
) -> HttpResponse {
    let (backup, shard) = asked.into_inner();
    match node.backups.copy_layers(backup, ShardId(shard), request.into_inner()) {
        Ok(frames) => stream_response(frames),
        Err(refused) => refusal_response(&refused),
    }
}

pub(super) async fn backup_logs(
    node: web::Data<NodeParts>,
    privacy: web::Data<PrivacyService>,
    backup: web::Path<Uuid>,
    query: web::Query<AuditFilesQuery>,
) -> HttpResponse {
    match node
        .backups
        .copy_logs(privacy.records().keeper().clone(), node.cluster.clone(), *backup, query.into_inner())
        .await
    {
        Ok(frames) => stream_response(frames),
        Err(refused) => refusal_response(&refused),
    }
}

/// Remembers the time for monitoring.
pub(super) async fn backup_done(node: web::Data<NodeParts>, done: web::Json<BackupDone>) -> HttpResponse {
    node.backups.note(&done);
    HttpResponse::NoContent().finish()
}

fn stream_response(frames: mpsc::Receiver<Bytes>) -> HttpResponse {
    let frames = futures_util::stream::unfold(frames, async |mut frames: mpsc::Receiver<Bytes>| {
        Some((Ok::<_, Error>(frames.recv().await?), frames))
    });
    HttpResponse::Ok().content_type("application/octet-stream").streaming(Box::pin(frames))
}

pub(super) async fn cluster_files(node: web::Data<NodeParts>) -> HttpResponse {
    HttpResponse::Ok().json(node.files.cluster_counts().await)
}

/// Files whose ids end with these two digits, for a backup of all files.
pub(super) async fn list_files(node: web::Data<NodeParts>, batch: web::Path<String>) -> HttpResponse {
    let Ok(batch) = u8::from_str_radix(&batch, 16) else {
        return refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, "expected two hexadecimal digits"));
    };
    respond(node.files.list(batch).await.map_err(OperatorRefusal::from))
}

#[derive(serde::Deserialize)]
pub(super) struct CopyQuery {
    /// Files in the bucket are not copied.
    #[serde(default)]
    without_bucket: bool,
    /// Only the file's metadata is copied.
    #[serde(default)]
    without_parts: bool,
}

pub(super) async fn copy_file(
    node: web::Data<NodeParts>,
    file: web::Path<Uuid>,
    query: web::Query<CopyQuery>,
) -> HttpResponse {
    let copied = match (query.without_parts, query.without_bucket) {
        (true, _) => CopiedParts::None,
        (false, true) => CopiedParts::OnNodes,
        (false, false) => CopiedParts::All,
    };
    match node.files.copy_out(file.into_inner(), copied).await {
        Ok(frames) => stream_response(frames),
        Err(refusal) => refusal_response(&refusal),
    }
}

/// Starts to hand over leaderships and clients. The status shows the progress.
pub(super) async fn drain(node: web::Data<NodeParts>, drain: web::Json<DrainRequest>) -> HttpResponse {
    if drain.spread_ms > SPREAD_MS_MAX {
        let message = format!("spread_ms: at most {SPREAD_MS_MAX}");
        return refusal_response(&OperatorRefusal::new(ErrorCode::InvalidField, message));
    }
    let drain_control = node.drain_control.clone();
    let spread = Duration::from_millis(drain.spread_ms);
    actix_web::rt::spawn(async move { drain_control.drain(spread).await });
    HttpResponse::Accepted().json(serde_json::json!({ "draining": true }))
}

pub(super) async fn resume(node: web::Data<NodeParts>) -> HttpResponse {
    node.drain_control.resume().await;
    HttpResponse::Ok().json(serde_json::json!({ "draining": false }))
}

pub(super) async fn add_user(
    node: web::Data<NodeParts>,
    caller: web::ReqData<super::staff::AdminCaller>,
    user: web::Json<NewUser>,
) -> HttpResponse {
    let warning = "the account is a guest: only an app_admin adds users who see the team's groups and directory";
    respond(node.add_user(user.into_inner(), &caller).await.map(|kind| match kind.is_outsider() {
        true => serde_json::json!({ "created": true, "warning": warning }),
        false => serde_json::json!({ "created": true }),
    }))
}

/// The state of this node's audit logs.
pub(super) async fn security_state(shared: web::Data<AdminShared>) -> HttpResponse {
    let state = shared.security.observe().await;
    respond(state.map_err(OperatorRefusal::internal))
}

pub(crate) fn respond<T: serde::Serialize>(result: Result<T, OperatorRefusal>) -> HttpResponse {
    match result {
        Ok(value) => HttpResponse::Ok().json(value),
        Err(refused) => refusal_response(&refused),
    }
}

pub(crate) fn refusal_response(refused: &OperatorRefusal) -> HttpResponse {
    let code = refused.code;
    let mut answer = problem(http_status(code), code.number(), code.name(), &refused.message);
    answer.extensions_mut().insert(RefusalCode(code));
    answer
}

fn problem(status: StatusCode, code: u16, name: &str, message: &str) -> HttpResponse {
    HttpResponse::build(status).json(AdminProblem { code, name: name.to_owned(), message: message.to_owned() })
}

/// As in the server API, except for two codes where the admin listener has always used other ones.
fn http_status(code: ErrorCode) -> StatusCode {
    match code {
        ErrorCode::AppExists => StatusCode::CONFLICT,
        ErrorCode::LimitReached => StatusCode::TOO_MANY_REQUESTS,
        other => server_api::status_of(other),
    }
}

#[cfg(test)]
#[path = "server_tests.rs"]
mod tests;
