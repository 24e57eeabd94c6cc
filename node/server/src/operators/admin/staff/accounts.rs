//! `/v1/staff`: the accounts of staff. `/v1/me`: the caller's own account.

use std::collections::HashMap;
use std::sync::Arc;

use actix_web::{HttpResponse, web};
use chat::command::{ClusterCommand, Command};
use chat::containment::Contained;
use chat::errors::ErrorCode;
use chat::ids::{KeyId, ShardId};
use chat::limits;
use chat::staff::{NewStaff, ROOT_NAME, StaffCommand};
use chat::state::record::StaffAccount;
use chat::state::{closed_staff, containment, provider, staff};
use cluster::{Cluster, ShardView};
use node_auth::UnknownKeys;
use node_auth::directory::is_staff_let_in;
use node_auth::factor::Factors;
use node_base::clock::unix_ms;
use node_base::metadata;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::endpoints::{ENDPOINTS, Endpoint};
use node_control::staff::{AddStaff, AssignStaff, ClosedStaffInfo, CreatedStaff, Me, RouteInfo, StaffInfo};
use parking_lot::Mutex;

use super::AdminCaller;
use super::secret::StaffToken;
use crate::clients::server_api::StaffApi;
use crate::operators::admin::server::respond;

/// The accounts of staff in the cluster's state.
pub struct StaffService {
    pub(super) cluster: Cluster,
    /// The times when this node last reported the use of an account.
    last_reported: Arc<Mutex<HashMap<KeyId, u64>>>,
    unknown_keys: UnknownKeys,
    pub(super) factors: Factors,
}

/// An account. `recently_seen` is true if its last use need not be recorded again.
pub(in crate::operators::admin) struct StaffLookup {
    pub(super) account: Option<StaffAccount>,
    pub(super) recently_seen: bool,
}

impl StaffService {
    pub(crate) fn new(cluster: Cluster, factors: Factors) -> Self {
        Self { cluster, last_reported: Arc::default(), unknown_keys: UnknownKeys::default(), factors }
    }

    /// The name under which a phone lists the second factor. A person may have accounts in several clusters.
    pub(super) fn console_name(&self) -> String {
        format!("Campanile console {}", self.cluster.cluster().chars().take(8).collect::<String>())
    }

    /// The metadata shard, as far as this node has applied it.
    pub(super) fn local_metadata(&self) -> Option<ShardView> {
        self.cluster.view(ShardId::META)
    }

    /// Proposes a command that is about no single account.
    pub(super) async fn submit(&self, command: StaffCommand) -> Result<(), OperatorRefusal> {
        metadata::submit(&self.cluster, staff_command(command), |code| code.name().to_owned()).await.map(drop)
    }

    /// The metadata shard, read linearizably: an account that was revoked on another node a moment ago is revoked here.
    pub(super) async fn metadata(&self) -> Result<ShardView, OperatorRefusal> {
        self.cluster.access_barrier(ShardId::META).await.map_err(no_majority)?;
        self.cluster.view(ShardId::META).ok_or_else(|| OperatorRefusal::internal("this node does not have the shard"))
    }

    pub(super) async fn look_up(&self, token: &StaffToken) -> Result<StaffLookup, OperatorRefusal> {
        let name = &token.name;
        let is_known = |meta: &ShardView| Ok(account_for(meta, token)?.is_some_and(|found| token.matches(&found.hash)));
        if self.unknown_keys.is_unknown(&self.cluster, is_known).await.map_err(|code| no_majority(code.name()))? {
            return Ok(StaffLookup { account: None, recently_seen: true });
        }
        let meta = self.metadata().await?;
        let suspended = Contained::StaffSuspended { name: name.clone() };
        let suspended = containment::get(&meta, &suspended)?;
        if suspended.is_some_and(|containment| containment.until_ms > unix_ms()) {
            return Ok(StaffLookup { account: None, recently_seen: true });
        }
        if !is_staff_let_in(&self.cluster, &meta, name).await.map_err(|code| no_majority(code.name()))? {
            return Ok(StaffLookup { account: None, recently_seen: true });
        }
        let account = account_for(&meta, token)?;
        let seen_ms = account.as_ref().map_or(0, |account| account.seen_ms);
        let told_ms = self.last_reported.lock().get(name).copied().unwrap_or(0);
        Ok(StaffLookup { recently_seen: seen_ms.max(told_ms) + limits::STAFF_SEEN_MS > unix_ms(), account })
    }

    /// Records the use of an account in the background. The request does not wait for it.
    pub(super) fn record_seen(&self, name: KeyId) {
        let at_ms = unix_ms();
        let mut last_reported = self.last_reported.lock();
        // Only names of existing accounts are in the map, but old ones would accumulate over the years.
        last_reported.retain(|_, told_ms| *told_ms + limits::STAFF_SEEN_MS > at_ms);
        last_reported.insert(name.clone(), at_ms);
        let cluster = self.cluster.clone();
        actix_web::rt::spawn(async move {
            if let Err(error) = cluster.submit(ShardId::META, staff_command(StaffCommand::Seen { name, at_ms })).await {
                tracing::debug!(%error, "cannot record the use of a staff account");
            }
        });
    }

    pub(in crate::operators::admin) async fn all(&self) -> Result<Vec<StaffInfo>, OperatorRefusal> {
        let all = staff::all(&self.metadata().await?)?;
        Ok(all.into_iter().map(|(name, account)| info(name, account)).collect())
    }

    async fn add(&self, wanted: AddStaff, by: &AdminCaller) -> Result<CreatedStaff, OperatorRefusal> {
        let AddStaff { name, roles, of_app, lifetime_ms } = wanted;
        if name.as_str() == ROOT_NAME {
            return Err(OperatorRefusal::new(
                ErrorCode::InvalidField,
                "name: root is the account in the configuration",
            ));
        }
        if let Some(app) = &of_app {
            metadata::require_app(&self.metadata().await?, app)?;
        }
        let no_random = |_| OperatorRefusal::new(ErrorCode::Internal, "cannot get random bytes from the system");
        let token = StaffToken::generate(name.clone()).map_err(no_random)?;
        let expires_ms = unix_ms().saturating_add(lifetime_ms);
        let account = NewStaff { roles, app: of_app, hash: token.hash(), expires_ms, by: by.name().to_owned() };
        self.propose(StaffCommand::Add { name: name.clone(), account }, &name).await?;
        Ok(CreatedStaff { name, token: token.reveal(), expires_ms })
    }

    async fn revoke(&self, name: KeyId) -> Result<ContainmentChanged, OperatorRefusal> {
        self.propose(StaffCommand::Revoke { name: name.clone() }, &name).await
    }

    async fn closed(&self) -> Result<Vec<ClosedStaffInfo>, OperatorRefusal> {
        let all = closed_staff::all(&self.metadata().await?)?.into_iter();
        Ok(all
            .map(|(name, closed)| ClosedStaffInfo { name, provider: closed.provider, revoked: closed.is_revoked })
            .collect())
    }

    async fn propose(&self, command: StaffCommand, name: &KeyId) -> Result<ContainmentChanged, OperatorRefusal> {
        let explain = |code| refusal_message(code, name);
        let applied = metadata::submit(&self.cluster, staff_command(command), explain).await?;
        Ok(ContainmentChanged { changed: !applied.duplicate })
    }
}

/// The account that a token names. For the token of a login at a provider, it has the hash and the end of that login.
fn account_for(meta: &ShardView, token: &StaffToken) -> Result<Option<StaffAccount>, storage::StorageError> {
    let Some(account) = staff::get(meta, &token.name)? else { return Ok(None) };
    if token.matches(&account.hash) {
        return Ok(Some(account));
    }
    Ok(Some(match provider::staff_login(meta, &token.name, &token.hash())? {
        Some((_, login)) => StaffAccount { hash: login.hash, expires_ms: login.expires_ms, ..account },
        None => account,
    }))
}

fn no_majority(error: impl std::fmt::Display) -> OperatorRefusal {
    let why = "without a majority of nodes, staff accounts cannot be checked; the root account still works";
    OperatorRefusal::new(ErrorCode::Unavailable, format!("{error}: {why}"))
}

fn refusal_message(code: ErrorCode, name: &KeyId) -> String {
    match code {
        ErrorCode::AccountExists => {
            format!(
                "there is an account {name} already: if its token was lost, revoke the account first; if it is closed, \
                     campanile staff forget frees the name"
            )
        }
        ErrorCode::IdConflict => "this person has another account: revoke and forget that one first".to_owned(),
        ErrorCode::NoSuchResource => "the staff has no such provider or LDAP directory".to_owned(),
        ErrorCode::LimitReached => {
            format!("the limit is {} staff accounts: revoke some, or forget closed ones", limits::STAFF)
        }
        ErrorCode::InvalidField => format!(
            "an account needs at least one role, app_admin only alone and with an app, and is valid for at most {} days",
            limits::STAFF_LIFETIME_MS / 86_400_000
        ),
        other => other.name().to_owned(),
    }
}

pub(super) fn staff_command(command: StaffCommand) -> Command {
    Command::Cluster(ClusterCommand::Staff { command: Box::new(command) })
}

fn info(name: KeyId, account: StaffAccount) -> StaffInfo {
    let StaffAccount { roles, app, created_ms, expires_ms, seen_ms, by, .. } = account;
    StaffInfo { name, roles, app, created_ms, expires_ms, seen_ms: Some(seen_ms).filter(|at_ms| *at_ms > 0), by }
}

pub(crate) async fn me(caller: web::ReqData<AdminCaller>, api: Option<web::Data<StaffApi>>) -> HttpResponse {
    let caller = caller.into_inner();
    let account = caller.account.as_deref().cloned();
    let may = ENDPOINTS.iter().filter_map(|Endpoint { method, path, access, .. }| {
        let roles = access.roles()?.to_vec();
        let is_allowed = account.as_ref().is_none_or(|account| roles.iter().any(|role| account.roles.contains(role)));
        is_allowed.then(|| RouteInfo { method: (*method).to_owned(), path: (*path).to_owned(), roles })
    });
    let may = may.collect();
    let named = KeyId::new(caller.name()).ok().zip(account);
    let account = named.map(|(name, account)| info(name, account));
    let page_url = api.as_ref().and_then(|api| api.page_url());
    let sends_mail = api.and_then(|api| api.sends_mail());
    let me = Me { name: caller.name().to_owned(), account, may, page_url, sends_mail };
    respond(Ok::<_, OperatorRefusal>(me))
}

pub(crate) async fn list(service: web::Data<StaffService>) -> HttpResponse {
    respond(service.all().await)
}

pub(crate) async fn add(
    service: web::Data<StaffService>,
    caller: web::ReqData<AdminCaller>,
    wanted: web::Json<AddStaff>,
) -> HttpResponse {
    respond(service.add(wanted.into_inner(), &caller).await)
}

pub(crate) async fn revoke(service: web::Data<StaffService>, name: web::Path<KeyId>) -> HttpResponse {
    respond(Box::pin(service.revoke(name.into_inner())).await)
}

pub(crate) async fn list_closed(service: web::Data<StaffService>) -> HttpResponse {
    respond(service.closed().await)
}

pub(crate) async fn allow(service: web::Data<StaffService>, name: web::Path<KeyId>) -> HttpResponse {
    let name = name.into_inner();
    respond(service.propose(StaffCommand::Allow { name: name.clone() }, &name).await)
}

pub(crate) async fn forget(service: web::Data<StaffService>, name: web::Path<KeyId>) -> HttpResponse {
    let name = name.into_inner();
    respond(service.propose(StaffCommand::Forget { name: name.clone() }, &name).await)
}

pub(crate) async fn assign(
    service: web::Data<StaffService>,
    name: web::Path<KeyId>,
    person: web::Json<AssignStaff>,
) -> HttpResponse {
    let name = name.into_inner();
    let AssignStaff { provider, subject } = person.into_inner();
    if name.as_str() == ROOT_NAME || subject.is_empty() {
        return respond::<()>(Err(OperatorRefusal::invalid("expected a subject, and a name other than root")));
    }
    respond(service.propose(StaffCommand::Assign { name: name.clone(), provider, subject }, &name).await)
}
