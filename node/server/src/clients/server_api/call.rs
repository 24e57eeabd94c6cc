//! Authentication, scopes and limits of a backend's request. Its actions take the same way as those of a session: the
//! conversation actor admits them, and Raft commits them.

use std::future::{Ready, ready};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{Payload, ServiceRequest, ServiceResponse};
use actix_web::error::PayloadError;
use actix_web::http::Method;
use actix_web::http::header::{HeaderValue, USER_AGENT, WARNING};
use actix_web::middleware::Next;
use actix_web::{Error, FromRequest, HttpMessage, HttpRequest, web};
use chat::access::AccessKind;
use chat::app::{AppCommand, Scope, is_system};
use chat::command::{ClusterCommand, Command, ConversationAction, Outcome, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, KeyId, ShardId, UserId};
use chat::limits;
use chat::state::record::{Account, ApiKey, App, AppRules};
use chat::state::{access, apps, query, team};
use chat::team::TeamCommand;
use cluster::outcome::propose;
use cluster::{Cluster, Proposed, ShardView};
use futures_util::future::try_join_all;
use ipnet::IpNet;
use node_auth::{AccountStatus, Tenant, UnknownKeys, account_status};
use node_base::apps::secret::ApiSecret;
use node_base::clock::unix_ms;
use node_base::fair_limit::{FairLimit, FairSlot};
use node_base::net::http::{bearer, replayed};
use parking_lot::Mutex;
use security::backend_reads::BackendUse;
use security::detect::{Kind, Signal, SignalFacts};
use security::record::{AdministrationResult, bounded};
use security::watch::signals;
use storage::StorageError;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use super::described_endpoints;
use super::problem::ApiProblem;
use super::sign_up::CodeLimiter;
use super::users::missing_user;
use super::wrong_keys::WrongKeys;
use super::{events, incoming};
use crate::clients::services::Services;
use crate::clients::session::for_backend::RepresentedUser;
use crate::clients::waits;
use crate::messaging::conversation::{ActionDone, ActionFailure, RequestOrder, new_backend_session};
use crate::messaging::router::ConversationRequest;
use crate::people::access::{StaffActor, Takeover};
use crate::people::privacy::change_watch::ChangeWatch;
use crate::people::privacy::readers::PeopleRead;

/// Number of sessions in the [`RequestOrder`]s of a node's backends. A conversation actor remembers a limited number of
/// sessions, so backends share a few rather than displace those of clients.
const ORDER_SESSIONS: u64 = 64;
const MESSAGES_KEPT: &str = "the app keeps its users' messages (--keep-messages): nobody can edit them or set \
                             an expiry, and only `system` can recall them";

/// State that all requests on a node share.
pub(crate) struct Api {
    pub(super) services: Arc<Services>,
    request_slots: FairLimit<AppId>,
    /// Requests whose bodies are being read.
    body_slots: FairLimit<AppId>,
    /// Requests that wait for events.
    waiting_slots: FairLimit<AppId>,
    /// Links for forgotten passwords that are being made and mailed.
    pub(super) reset_link_slots: Arc<Semaphore>,
    pub(super) sign_up_codes: CodeLimiter,
    unknown_keys: UnknownKeys,
    wrong_keys: WrongKeys,
    /// The first of this node's session ids for backends.
    session_base: Uuid,
    next_ticket: AtomicU64,
}

/// A request that was admitted.
#[derive(Clone)]
pub(crate) struct ApiCall {
    pub(super) api: Arc<Api>,
    pub(super) app: Tenant,
    pub(super) app_record: Arc<App>,
    pub(super) key: KeyId,
    /// `None` for a backend.
    pub(super) staff: Option<Arc<StaffActor>>,
    /// The request's slot, which [`admit`] holds.
    slot: Weak<Mutex<FairSlot<AppId>>>,
    scopes: Arc<[Scope]>,
    deadline: Instant,
    pub(super) from: (IpAddr, u16),
    pub(super) user_agent: String,
    /// Rows of personal data in the response.
    rows: Arc<AtomicU64>,
    /// The users whose data the response shows.
    people: PeopleRead,
    pub(super) changes: ChangeWatch,
    /// The reason why the key may copy all data of the app.
    pub(super) reads_all: Option<Arc<str>>,
}

/// An API key that is valid now, with its app.
struct ValidKey {
    id: KeyId,
    key: ApiKey,
    app: Tenant,
    app_record: App,
    reads_all: Option<Arc<str>>,
    networks: Vec<IpNet>,
}

impl ValidKey {
    fn check_network(&self, request: &HttpRequest) -> Result<(), ApiProblem> {
        let from = request.peer_addr().map_or(Ipv4Addr::UNSPECIFIED.into(), |from| from.ip().to_canonical());
        if self.networks.is_empty() || self.networks.iter().any(|network| network.contains(&from)) {
            return Ok(());
        }
        let message = format!("this API key does not work from {from}: campanile app api-key limit sets its networks");
        Err(ApiProblem::new(ErrorCode::Forbidden, message))
    }
}

impl Api {
    pub(crate) fn new(services: Arc<Services>) -> Self {
        let request_slots = FairLimit::in_quarters(limits::API_AT_ONCE);
        let body_slots = FairLimit::in_quarters(limits::API_BODIES_AT_ONCE);
        Self {
            services,
            request_slots,
            body_slots,
            waiting_slots: FairLimit::new(limits::API_WAITING, limits::API_WAITING_PER_APP),
            reset_link_slots: Arc::new(Semaphore::new(limits::RESET_LINKS_AT_ONCE)),
            sign_up_codes: CodeLimiter::default(),
            unknown_keys: UnknownKeys::default(),
            wrong_keys: WrongKeys::default(),
            session_base: new_backend_session(),
            next_ticket: AtomicU64::new(0),
        }
    }

    pub(crate) fn services(&self) -> &Arc<Services> {
        &self.services
    }

    /// Authenticates the caller. The error is the same for every problem with the key.
    pub(super) async fn authenticate(self: &Arc<Self>, request: &HttpRequest) -> Result<ApiCall, ApiProblem> {
        // The box keeps the futures of all requests small.
        let valid = Box::pin(self.check_key(request)).await?;
        // The network comes first, so that a thief elsewhere does not use up the key's rate.
        let admitted = valid.check_network(request).and_then(|()| self.check_rate(&valid.id));
        let admitted = admitted.and_then(|()| self.check_not_frozen(&valid));
        let ValidKey { id, key, app, app_record, reads_all, .. } = valid;
        let call = ApiCall { reads_all, ..self.new_call(request, app, app_record, id, key.scopes) };
        call.count_use(BackendUse::Request);
        if self.services.detector.rules().is_honeytoken(call.app.as_str(), call.key.as_str()) {
            let object = Some(format!("{}/{}", call.app.as_str(), call.key).into());
            self.services.detector.observe(Signal::new(
                unix_ms(),
                Kind::HoneyToken,
                SignalFacts { object, ..call.facts() },
            ));
        }
        admitted.inspect_err(|_| call.count_use(BackendUse::Refusal))?;
        let kind =
            if request.path().starts_with(incoming::PATH) { AccessKind::IncomingHook } else { AccessKind::ApiKey };
        self.services.usage.last_uses.note(&call.app, kind, call.key.as_str());
        Ok(call)
    }

    /// Does for a request that is not in the description of the API what [`admit`] does for the others. The caller keeps
    /// the slot until it has answered.
    pub(super) async fn admit_unlisted(
        self: &Arc<Self>,
        request: &HttpRequest,
    ) -> Result<(ApiCall, FairSlot<AppId>), ApiProblem> {
        let call = self.authenticate(request).await.inspect_err(|problem| self.report_bad_key(request, problem))?;
        let slot = self.request_slots.acquire_spare(&call.app).ok_or(ErrorCode::Overloaded)?;
        request.extensions_mut().insert(call.clone());
        Ok((call, slot))
    }

    fn check_not_frozen(&self, valid: &ValidKey) -> Result<(), ApiProblem> {
        let containments = &self.services.containments;
        if valid.app_record.frozen || containments.is_frozen_by_block(&valid.app) {
            return Err(ErrorCode::AppFrozen.into());
        }
        // An older key may have been revoked after the backup. With a new one, staff repeat recalls and bans.
        if containments.restore_locks().closed_since_ms.is_some_and(|since_ms| valid.key.created_ms <= since_ms) {
            let message = "the cluster was restored: only new API keys work until campanile cluster open";
            return Err(ApiProblem::new(ErrorCode::AppFrozen, message));
        }
        Ok(())
    }

    async fn check_key(&self, request: &HttpRequest) -> Result<ValidKey, ApiProblem> {
        let containments = &self.services.containments;
        if let Some(from) = request.peer_addr().filter(|from| containments.blocks(from.ip(), true)) {
            let blocked = ApiProblem::from(ErrorCode::AddressBlocked);
            return Err(blocked.with_time_left(containments.refused_for_ms(
                ErrorCode::AddressBlocked,
                from.ip(),
                None,
            )));
        }
        let bad_key = || ApiProblem::from(ErrorCode::BadApiKey);
        let secret = presented_key(request).and_then(ApiSecret::parse).ok_or_else(bad_key)?;
        let cluster = &self.services.cluster;
        if self.unknown_keys.is_unknown(cluster, |meta| Ok(Tenant::of_key(meta, &secret)?.is_some())).await? {
            return Err(bad_key());
        }
        // Another node may have revoked the key a moment ago.
        cluster.access_barrier(ShardId::META).await?;
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let (app, key) = Tenant::of_key(&meta, &secret).map_err(storage_problem)?.ok_or_else(bad_key)?;
        let record = query::app(&meta, &app).map_err(storage_problem)?.ok_or_else(bad_key)?;
        // The key of an incoming webhook works only at its address, and no other one does.
        let is_hook =
            key.scopes.is_empty() && team::incoming_hook(&meta, &secret.id).map_err(storage_problem)?.is_some();
        if self.services.containments.disables(&app, &secret.id)
            || is_hook != request.path().starts_with(incoming::PATH)
        {
            return Err(bad_key());
        }
        let reads_all = apps::reads_all(&meta, &secret.id).map_err(storage_problem)?.map(Into::into);
        let networks = access::key_networks(&meta, &secret.id).map_err(storage_problem)?;
        Ok(ValidKey { id: secret.id, key, app, app_record: record, reads_all, networks })
    }

    /// Creates the call for a member of staff, whose permission is already checked.
    pub(super) async fn staff_call(
        self: &Arc<Self>,
        app: AppId,
        staff: StaffActor,
        request: &HttpRequest,
    ) -> Result<ApiCall, ApiProblem> {
        let cluster = &self.services.cluster;
        cluster.access_barrier(ShardId::META).await?;
        let meta = cluster.view(ShardId::META).ok_or(ErrorCode::Internal)?;
        let record = query::app(&meta, &app).map_err(storage_problem)?.ok_or(ErrorCode::AppNotFound)?;
        let account = KeyId::new(&*staff.name).map_err(|_| ErrorCode::Forbidden)?;
        let call = self.new_call(request, Tenant::of_staff(app), record, account, Vec::new());
        Ok(ApiCall { staff: Some(Arc::new(staff)), ..call })
    }

    fn new_call(
        self: &Arc<Self>,
        request: &HttpRequest,
        app: Tenant,
        record: App,
        key: KeyId,
        scopes: Vec<Scope>,
    ) -> ApiCall {
        let from = request.peer_addr();
        let agent = request.headers().get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
        ApiCall {
            api: self.clone(),
            app,
            app_record: Arc::new(record),
            key,
            staff: None,
            slot: Weak::new(),
            scopes: scopes.into(),
            deadline: Instant::now() + Duration::from_millis(limits::REQUEST_TIMEOUT_MS),
            from: from.map_or((Ipv4Addr::UNSPECIFIED.into(), 0), |from| (from.ip(), from.port())),
            user_agent: bounded(agent, limits::USER_AGENT_BYTES),
            rows: Arc::default(),
            // The admin listener records what staff reads.
            people: request.extensions().get::<PeopleRead>().cloned().unwrap_or_default(),
            changes: request.extensions().get::<ChangeWatch>().cloned().unwrap_or_default(),
            reads_all: None,
        }
    }

    /// Reports unknown keys to detection: the caller may be guessing.
    fn report_bad_key(&self, request: &HttpRequest, problem: &ApiProblem) {
        let is_guess = |from: &SocketAddr| self.wrong_keys.is_guess(from.ip(), presented_key(request));
        if problem.is(ErrorCode::BadApiKey)
            && let Some(from) = request.peer_addr().filter(is_guess)
        {
            self.services.detector.observe(signals::of_address(Kind::TokenProblem, from.ip(), 0, Some("unknown_kid")));
        }
    }

    fn check_rate(&self, key: &KeyId) -> Result<(), ApiProblem> {
        let checked = self.services.rate_limits.api_key(key);
        checked.map_err(|early| ApiProblem::from(ErrorCode::RateLimited).with_retry_after(early.retry_after_ms))
    }
}

/// Middleware that authenticates a request before its body is read, and limits its duration. Apps share the slots
/// fairly, so that one app's backend cannot starve the others.
pub(super) async fn admit(
    api: web::Data<Api>,
    mut request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let api = api.into_inner();
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let timeout_ms = match request.path() {
        // An import hashes many passwords in sequence.
        path if path.ends_with("/users/import") => limits::IMPORT_TIMEOUT_MS,
        path if path.ends_with(events::PATH) => limits::EVENTS_WAIT_MS + limits::REQUEST_TIMEOUT_MS,
        _ => limits::REQUEST_TIMEOUT_MS + limits::PEER_TIMEOUT_MS,
    };
    let deadline = Instant::now() + Duration::from_millis(timeout_ms);
    let handling = async {
        let mut call = api
            .authenticate(request.request())
            .await
            .inspect_err(|problem| api.report_bad_key(request.request(), problem))?;
        let endpoint = described_endpoints().of(request.request())?;
        let unknown = match endpoint {
            Some(endpoint) => {
                endpoint.check_scope(&call.scopes).inspect_err(|_| call.count_use(BackendUse::Refusal))?;
                endpoint.unknown_parameters(request.request())?
            }
            None => None,
        };
        let body = {
            let _body_slot =
                api.body_slots.acquire_spare(&call.app).ok_or_else(|| ApiProblem::from(ErrorCode::Overloaded))?;
            request.extract::<web::Bytes>().await.map_err(|error| body_problem(&error))?
        };
        let unknown_fields = endpoint.and_then(|endpoint| endpoint.unknown_fields(&body));
        request.set_payload(replayed(body));
        let request_slot =
            api.request_slots.acquire_spare(&call.app).ok_or_else(|| ApiProblem::from(ErrorCode::Overloaded))?;
        let request_slot = Arc::new(Mutex::new(request_slot));
        call.slot = Arc::downgrade(&request_slot);
        request.extensions_mut().insert(call.clone());
        let response = match endpoint.is_some_and(|endpoint| endpoint.only_confirms) {
            true => next.call(request).await,
            false => Box::pin(call.show(async { next.call(request).await })).await,
        };
        call.record_results(|| result_of(&response)).await;
        if !response.as_ref().is_ok_and(|answer| answer.status().is_success()) {
            call.count_use(BackendUse::Refusal);
        }
        let mut response = response?.map_into_boxed_body();
        if let Some(unknown) = unknown {
            tracing::info!(event = "api_unknown_parameter", app = %call.app.as_str(), key = %call.key, unknown, "ignored a query parameter");
            warn(&mut response, &format!("there is no parameter {unknown}"));
        }
        if let Some(unknown) = unknown_fields.filter(|_| response.status().is_success()) {
            tracing::info!(event = "api_unknown_field", app = %call.app.as_str(), key = %call.key, unknown, "ignored a field");
            warn(&mut response, &format!("there is no field {unknown}"));
        }
        Ok(response)
    };
    match timeout_at(deadline, handling).await {
        Ok(result) => result,
        Err(_) if is_read => Err(ApiProblem::from(ErrorCode::Unavailable).into()),
        Err(_) => Err(ApiProblem::from(ErrorCode::OutcomeUnknown).into()),
    }
}

fn warn(response: &mut ServiceResponse<BoxBody>, why: &str) {
    if let Ok(warning) = HeaderValue::from_str(&format!("299 - \"ignored: {why}\"")) {
        response.headers_mut().append(WARNING, warning);
    }
}

fn result_of<B>(response: &Result<ServiceResponse<B>, Error>) -> AdministrationResult {
    match response.as_ref().map(|response| response.response().error()) {
        Ok(None) => AdministrationResult::Done,
        Ok(Some(error)) | Err(error) => {
            let code = error.as_error().map_or(ErrorCode::Internal, ApiProblem::code);
            AdministrationResult::Refused { code: code.number(), name: code.name().to_owned() }
        }
    }
}

fn presented_key(request: &HttpRequest) -> Option<&str> {
    let in_path = request.path().strip_prefix(incoming::PATH).map(|key| key.trim_end_matches('/'));
    in_path.or_else(|| bearer(request.headers()))
}

fn body_problem(error: &Error) -> ApiProblem {
    match error.as_error::<PayloadError>() {
        Some(PayloadError::Overflow) => super::too_large(limits::API_BODY_BYTES),
        _ => ApiProblem::new(ErrorCode::InvalidField, "the request body was incomplete or took too long"),
    }
}

/// The app whose key admitted the request.
pub(crate) fn app_of(request: &HttpRequest) -> Option<AppId> {
    request.extensions().get::<ApiCall>().map(|call| AppId::clone(&call.app))
}

impl FromRequest for ApiCall {
    type Error = ApiProblem;
    type Future = Ready<Result<Self, ApiProblem>>;

    fn from_request(request: &HttpRequest, _: &mut Payload) -> Self::Future {
        // `admit` adds the call to every request.
        ready(request.extensions().get::<Self>().cloned().ok_or_else(|| ErrorCode::BadApiKey.into()))
    }
}

/// Logs a storage error and hides its details from the client. A record under repair will be readable soon, so the
/// client may retry.
pub(super) fn storage_problem(error: StorageError) -> ApiProblem {
    if error.is_repairable() {
        return ErrorCode::Unavailable.into();
    }
    tracing::error!(event = "api_read_failed", %error, "cannot read storage for the server API");
    ErrorCode::Internal.into()
}

pub(super) fn view(cluster: &Cluster, shard: ShardId) -> Result<ShardView, StorageError> {
    cluster.view(shard).ok_or(StorageError::Elsewhere { shard })
}

/// Reads all items, also those after one that cannot be read. So missing data is requested from other nodes at once.
pub(super) fn read_all<I, T, E>(
    all: impl IntoIterator<Item = I>,
    read: impl FnMut(I) -> Result<T, E>,
) -> Result<Vec<T>, E> {
    let all: Vec<_> = all.into_iter().map(read).collect();
    all.into_iter().collect()
}

/// Runs a storage read on the blocking pool.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ApiProblem> + Send + 'static,
) -> Result<T, ApiProblem> {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|_| Err(ErrorCode::Internal.into()))
}

impl ApiCall {
    pub(super) fn scopes(&self) -> &[Scope] {
        &self.scopes
    }

    pub(super) fn services(&self) -> &Services {
        &self.api.services
    }

    pub(super) fn representing(&self, user: UserId) -> RepresentedUser {
        RepresentedUser::new(self.api.services.clone(), self.app.user(user), self.from.0)
    }

    pub(super) fn rules(&self) -> Result<AppRules, ApiProblem> {
        Ok(node_base::apps::rules(&self.services().cluster, &self.app)?)
    }

    /// Counts the rows and the users of a response for the audit record of its key.
    pub(super) fn count_shown(&self) {
        let people = self.people.take().into_iter().map(|(_, user)| user).collect();
        self.count_use(BackendUse::Shown { rows: self.rows.load(Ordering::Relaxed), people });
    }

    /// Runs a handler, and counts whose data its response shows.
    async fn show<B>(
        &self,
        handler: impl Future<Output = Result<ServiceResponse<B>, Error>>,
    ) -> Result<ServiceResponse<B>, Error> {
        self.check_recordable()?;
        let response = self.people.watch(Some(AppId::clone(&self.app)), handler).await?;
        if response.status().is_success() {
            self.show_people_of_path(response.request()).await?;
            self.count_shown();
        }
        Ok(response)
    }

    /// Exchanges the request's slot for one of the requests that wait, so that waiting keeps no other request out.
    pub(super) fn start_waiting(&self) -> Result<(), ApiProblem> {
        let too_many = || ApiProblem::new(ErrorCode::Overloaded, "too many requests wait for events on this node");
        let waiting_slot = self.api.waiting_slots.acquire(&self.app).ok_or_else(too_many)?;
        if let Some(slot) = self.slot.upgrade() {
            *slot.lock() = waiting_slot;
        }
        Ok(())
    }

    /// Checks the request's key again. It may have been revoked, or its app frozen, while the request waited.
    pub(super) async fn check_key_again(&self, request: &HttpRequest) -> Result<(), ApiProblem> {
        let valid = Box::pin(self.api.check_key(request)).await?;
        valid.check_network(request).and_then(|()| self.api.check_not_frozen(&valid))
    }

    /// Names users whose data the response shows without their ids. The ids in a response are recorded anyway.
    pub(super) fn show_people<'a>(&self, users: impl IntoIterator<Item = &'a UserId>) {
        users.into_iter().for_each(|user| self.people.add(&self.app, user));
    }

    /// Counts rows of personal data in the response, for the audit log.
    pub(super) fn record_rows(&self, rows: usize) {
        self.rows.fetch_add(rows as u64, Ordering::Relaxed);
    }

    /// The same for data that may be copied in bulk. Detection counts it, too, unless the key is there for that.
    pub(super) fn count_rows(&self, rows: usize) {
        self.record_rows(rows);
        if self.reads_all.is_some() {
            return;
        }
        let facts = SignalFacts { amount: rows as u64, ..self.facts() };
        self.services().detector.observe(Signal::new(unix_ms(), Kind::ExportRows, facts));
    }

    /// The caller, for detection.
    fn facts(&self) -> SignalFacts {
        let name = Some(self.key.as_str().into());
        let app = Some(self.app.as_str().into());
        let facts = SignalFacts { app, ip: Some(self.from.0.to_canonical()), ..SignalFacts::default() };
        if self.staff.is_some() { SignalFacts { staff: name, ..facts } } else { SignalFacts { tag: name, ..facts } }
    }

    /// Returns a view of the shard that includes everything committed before the request. Read it on the blocking pool.
    pub(super) async fn fresh_view(&self, shard: ShardId) -> Result<ShardView, ApiProblem> {
        let cluster = &self.services().cluster;
        cluster.read_barrier(shard).await?;
        cluster.view(shard).ok_or_else(|| ErrorCode::Internal.into())
    }

    /// All shards that hold users and conversations.
    pub(super) fn data_shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        (1..=self.services().cluster.shards()).map(ShardId)
    }

    /// Waits until this node shows everything that was committed in these shards before now.
    pub(super) async fn await_shards(&self, shards: impl IntoIterator<Item = ShardId>) -> Result<(), ApiProblem> {
        let cluster = &self.services().cluster;
        try_join_all(shards.into_iter().map(|shard| cluster.read_barrier(shard))).await?;
        Ok(())
    }

    /// Reads shards of any node on the blocking pool. `read` is called again until no data of other nodes is missing. So
    /// it must not change anything, and it continues after missing data ([`read_all`]).
    pub(super) async fn gather<T: Send + 'static>(
        &self,
        read: impl Fn(&Self, &Cluster) -> Result<T, StorageError> + Send + Sync + 'static,
    ) -> Result<T, ApiProblem> {
        let call = self.clone();
        let reading = self.services().cluster.reading_all(move |cluster| read(&call, cluster));
        reading.await.ok_or(ErrorCode::Internal)?.map_err(storage_problem)
    }

    /// Reads the shard, including everything committed before the request, without blocking this thread.
    pub(super) async fn read<T>(
        &self,
        shard: ShardId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ApiProblem> {
        let cluster = &self.services().cluster;
        cluster.read_barrier(shard).await?;
        cluster.reading(shard, read).await.ok_or(ErrorCode::Internal)?.map_err(storage_problem)
    }

    pub(super) async fn read_home<T>(
        &self,
        user: &UserId,
        read: impl Fn(&ShardView) -> Result<T, StorageError>,
    ) -> Result<T, ApiProblem> {
        self.read(self.services().cluster.home_shard(&self.app, user), read).await
    }

    pub(super) async fn fresh_conversation_view(&self, conversation: &ConversationId) -> Result<ShardView, ApiProblem> {
        self.fresh_view(self.services().cluster.conversation_shard(&self.app, conversation)).await
    }

    /// Returns the user's account, and true if the account is active.
    pub(super) async fn account(&self, user: &UserId) -> Result<(Account, bool), ApiProblem> {
        let (account, standing) = self
            .read_home(user, |view| {
                let standing = account_status(view, &self.app, user);
                Ok((query::account(view, &self.app, user)?, standing?))
            })
            .await?;
        match account {
            Some(account) => Ok((account, standing == AccountStatus::Active)),
            None => Err(missing_user(self, user).await),
        }
    }

    /// Checks that a request may act as this user: the app itself, or an active user.
    pub(super) async fn check_actor(&self, user: &UserId) -> Result<(), ApiProblem> {
        if is_system(user) {
            return Ok(());
        }
        match self.account(user).await.map_err(|problem| problem.about_user(user))? {
            (_, true) => Ok(()),
            (_, false) => Err(ErrorCode::UserDeactivated.into()),
        }
    }

    /// Sends the action to the conversation's actor, like a session of `actor`.
    pub(super) async fn run_action(
        &self,
        conversation: ConversationId,
        actor: UserId,
        action: ConversationAction,
    ) -> Result<ActionDone, ApiProblem> {
        let ticket = self.api.next_ticket.fetch_add(1, Ordering::Relaxed);
        let session =
            Uuid::from_u128(self.api.session_base.as_u128().wrapping_add(u128::from(ticket % ORDER_SESSIONS)));
        let order = RequestOrder { session, ticket, after: None };
        let user = self.app.user(actor);
        // A user's restriction also applies when a backend acts for the user.
        if !chat::app::is_system(&user.user)
            && let Some(code) = self.services().containments.restraint(&user, 0).forbids(&conversation, &action)
        {
            return Err(code.into());
        }
        let removes_content = chat::state::rules::removes_content(&action);
        let request = ConversationRequest { caller: user.clone(), conversation: conversation.clone(), action, order };
        let failure = match self.services().router.request(request, self.deadline).await {
            Ok(done) => {
                self.count_acting_as(&user.user);
                return Ok(done);
            }
            Err(failure) => failure,
        };
        if removes_content && failure.code() == ErrorCode::Forbidden && self.rules()?.keep_messages {
            return Err(ApiProblem::new(ErrorCode::Forbidden, MESSAGES_KEPT));
        }
        let left_ms = match failure {
            ActionFailure::Rejected(code) if waits::is_temporary(code) => {
                waits::remaining_ms(self.services().cluster.clone(), user.into(), conversation, code).await
            }
            _ => None,
        };
        Err(ApiProblem::from(failure).with_time_left(left_ms))
    }

    /// Submits a command about a user's account. Returns true if it changed nothing.
    pub(super) async fn change_user(&self, user: UserId, command: UserCommand) -> Result<bool, ApiProblem> {
        let cluster = &self.services().cluster;
        let shard = cluster.home_shard(&self.app, &user);
        let command = Command::User { app: AppId::clone(&self.app), user: user.clone(), command };
        match cluster.submit(shard, command).await? {
            Proposed { outcome: Outcome::Applied { duplicate, .. }, .. } => Ok(duplicate),
            Proposed { outcome: Outcome::Rejected(ErrorCode::UserNotFound), .. } => {
                Err(missing_user(self, &user).await)
            }
            Proposed { outcome: Outcome::Rejected(code), .. } => Err(code.into()),
        }
    }

    /// Submits a command about the app. Returns true if it changed nothing.
    pub(super) async fn change_app(&self, command: AppCommand) -> Result<bool, ErrorCode> {
        let command = Command::Cluster(ClusterCommand::App { app: AppId::clone(&self.app), command });
        propose(&self.services().cluster, ShardId::META, command).await
    }

    pub(super) async fn change_team(&self, command: TeamCommand) -> Result<bool, ErrorCode> {
        self.change_app(AppCommand::Team { command }).await
    }

    /// Carries out a change that opens the account. The app's backend owns its accounts, but staff does not.
    pub(super) async fn change_way_in<T, E: Into<ApiProblem>>(
        &self,
        user: &UserId,
        what: Takeover,
        change: impl Future<Output = Result<T, E>>,
    ) -> Result<T, ApiProblem> {
        let change = Box::pin(async { change.await.map_err(Into::into) });
        match &self.staff {
            Some(staff) => {
                Box::pin(self.services().access.take_over(staff, &self.app.user(user.clone()), what, change)).await
            }
            None => change.await,
        }
    }

    /// True if the caller must not get a user's login alone.
    pub(super) fn is_guarded_against(&self) -> bool {
        self.staff.as_ref().is_some_and(|staff| !staff.reads_messages)
    }

    /// Ends a required password reset, as the user has a new password.
    pub(super) async fn on_password_set(&self, user: UserId) -> Result<(), ApiProblem> {
        Ok(self.services().containments.lift_password_reset(&self.services().cluster, &self.app.user(user)).await?)
    }
}
