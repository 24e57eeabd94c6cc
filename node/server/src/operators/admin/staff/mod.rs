//! Staff: identifies the callers of the admin listener, and checks their rights. The token in the configuration belongs
//! to the root account. It may do everything except approve, and creates the other accounts, one for each person.

pub(super) mod accounts;
pub(super) mod factors;
pub(super) mod ldap_login;
mod pass;
pub(super) mod provider_login;
mod refused;
pub(super) mod root;
mod secret;
mod twins;

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage, HttpRequest, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId};
use chat::incident::Initiator;
use chat::staff::{ROOT_NAME, StaffRole};
use chat::state::record::StaffAccount;
use node_base::clock::unix_ms;
use node_base::net::http::{AddressSlot, bearer};
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::EndpointName;
use security::Visitor;
use security::record::secret_hash;

use super::console::session_token;
use super::server::{AdminShared, refusal_response, unauthorized};
use crate::people::access::StaffActor;
use crate::providers::visitor_of;
use accounts::StaffLookup;
pub use accounts::StaffService;
pub(super) use pass::factor_response;
use pass::split_pass;
pub(super) use refused::refuse_token;
use secret::StaffToken;

/// The roles that may do something, besides the root account.
pub(crate) type Roles = &'static [StaffRole];

/// The caller of a request, identified by a token.
#[derive(Debug, Clone)]
pub(crate) struct AdminCaller {
    name: Arc<str>,
    /// The name in audit logs.
    by: Arc<str>,
    /// `None` for the root account.
    account: Option<Arc<StaffAccount>>,
}

impl AdminCaller {
    pub(super) fn root(by: &str) -> Self {
        Self { name: ROOT_NAME.into(), by: by.into(), account: None }
    }

    /// The caller with the token that is only valid for the metrics. Other requests are refused before this.
    fn monitoring() -> Self {
        let account = StaffAccount {
            roles: [StaffRole::Operator].into(),
            app: None,
            hash: [0; 32],
            created_ms: 0,
            expires_ms: 0,
            seen_ms: 0,
            by: ROOT_NAME.to_owned(),
        };
        Self { name: "monitoring".into(), by: "metrics token".into(), account: Some(Arc::new(account)) }
    }

    fn staff(name: &KeyId, account: StaffAccount) -> Self {
        Self { name: name.as_str().into(), by: format!("staff {name}").into(), account: Some(Arc::new(account)) }
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn by(&self) -> &str {
        &self.by
    }

    /// The caller in a request about this app.
    pub(crate) fn in_app(&self, app: &AppId, request: &HttpRequest) -> StaffActor {
        let Visitor { ip, port, user_agent, .. } = visitor_of(request);
        StaffActor {
            name: self.name.clone(),
            by: self.by.clone(),
            from: (ip, port),
            user_agent,
            reads_messages: self.is_allowed(&[StaffRole::AppAdmin], Some(app)),
            resets_passwords: self.has_one_of(&[StaffRole::Security]),
        }
    }

    /// The author for the history of incidents.
    pub(crate) fn initiator(&self) -> Initiator {
        Initiator::Person(self.name.as_ref().to_owned())
    }

    /// True for the root account, which is not a person.
    pub(crate) fn is_root(&self) -> bool {
        self.account.is_none()
    }

    /// True for an admin of a single app.
    pub(crate) fn is_app_admin(&self) -> bool {
        self.account.as_ref().is_some_and(|account| account.app.is_some())
    }

    /// True for the root account, too.
    pub(crate) fn has_one_of(&self, roles: Roles) -> bool {
        self.account.as_ref().is_none_or(|account| roles.iter().any(|role| account.roles.contains(role)))
    }

    pub(super) fn is_allowed(&self, roles: Roles, app: Option<&AppId>) -> bool {
        let Some(account) = &self.account else { return true };
        let mut held = roles.iter().filter(|role| account.roles.contains(role));
        held.any(|role| *role != StaffRole::AppAdmin || (app.is_some() && account.app.as_ref() == app))
    }
}

/// Identifies the owner of a token. `None` if the token is invalid.
pub(super) async fn identify_caller(
    token: &str,
    shared: &AdminShared,
    staff: Option<&StaffService>,
) -> Result<Option<AdminCaller>, OperatorRefusal> {
    if shared.root.is_root(token, staff) {
        return Ok(Some(AdminCaller::root(&root::recorded_name(secret_hash(token)))));
    }
    match staff {
        Some(service) => service.identify(split_pass(token).0).await,
        None => Ok(None),
    }
}

/// Accepts requests with a valid token. Every node accepts it.
pub(super) async fn authenticate(
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let shared = request.app_data::<web::Data<AdminShared>>().cloned();
    let Some(shared) = shared else { return Ok(request.into_response(unauthorized())) };
    let token = bearer(request.headers()).map(str::to_owned);
    let Some(token) = token.or_else(|| session_token(request.headers(), &shared)) else {
        return Ok(request.into_response(unauthorized()));
    };
    let staff = request.app_data::<web::Data<StaffService>>().cloned();
    let is_monitoring = shared.root.is_for_metrics(&token, staff.as_deref().map(AsRef::as_ref));
    let caller = match is_monitoring {
        true => {
            let for_metrics = request.path() == EndpointName::metrics_page.endpoint().path;
            Ok(for_metrics.then(AdminCaller::monitoring))
        }
        false => identify_caller(&token, &shared, staff.as_deref().map(AsRef::as_ref)).await,
    };
    match caller {
        Ok(Some(caller)) => {
            if let Some(staff) = staff.filter(|_| !is_monitoring) {
                match staff.admit(request.request(), &shared, &caller, &token).await {
                    Ok(Some(presented)) => drop(request.extensions_mut().insert(presented)),
                    Ok(None) => {}
                    Err(refusal) => return Ok(request.into_response(factor_response(refusal))),
                }
            }
            if let Some(guest) = request.conn_data::<Arc<AddressSlot>>() {
                guest.release();
            }
            request.extensions_mut().insert(caller);
            Ok(next.call(request).await?.map_into_boxed_body())
        }
        Ok(None) => {
            let response = refuse_token(request.request(), &shared, &token).await;
            Ok(request.into_response(response))
        }
        // If it is unknown whether the account was revoked, the request is refused.
        Err(refused) => Ok(request.into_response(refusal_response(&refused))),
    }
}

impl StaffService {
    /// Identifies the owner of a staff token. `None` if the token is invalid, expired or revoked.
    async fn identify(&self, text: &str) -> Result<Option<AdminCaller>, OperatorRefusal> {
        let Some(token) = StaffToken::parse(text) else { return Ok(None) };
        let StaffLookup { account, recently_seen: fresh } = self.look_up(&token).await?;
        let is_valid = |account: &StaffAccount| token.matches(&account.hash) && account.expires_ms > unix_ms();
        match account.filter(is_valid) {
            Some(account) => {
                if !fresh {
                    self.record_seen(token.name.clone());
                }
                Ok(Some(AdminCaller::staff(&token.name, account)))
            }
            None => {
                tracing::warn!(event = "staff_refused", name = %token.name, "staff token rejected: revoked or expired");
                Ok(None)
            }
        }
    }
}

/// Refuses all accounts except the root account and the admins of the app. Other roles may not open its users' data.
pub(super) fn require_app_admin(caller: &AdminCaller, app: &AppId, reason: &str) -> Result<(), OperatorRefusal> {
    if caller.is_allowed(&[StaffRole::AppAdmin], Some(app)) {
        return Ok(());
    }
    let message = format!("{reason}: it needs the role app_admin for app {app}");
    Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
}

/// Refuses the root account, since the action needs a person.
pub(crate) fn require_person(caller: &AdminCaller, what: &str) -> Result<(), OperatorRefusal> {
    if !caller.is_root() {
        return Ok(());
    }
    let hint = "make an account for yourself: campanile staff add NAME --role security";
    Err(OperatorRefusal::new(
        ErrorCode::Forbidden,
        format!("{what} needs a personal account, not the root account; {hint}"),
    ))
}
