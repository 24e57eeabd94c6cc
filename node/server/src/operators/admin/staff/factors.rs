//! `/v1/me/login` and `/v1/me/factors`: the caller's own second factors. `/v1/security/factors`: the roles that need one.

use std::collections::BTreeSet;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::limits;
use chat::staff::{StaffCommand, StaffRole};
use chat::state::{factors, staff};
use chat::wire::{FactorChange, FactorKind, FactorProof, Password};
use node_auth::factor::{FactorAttempt, FactorOwner, FactorRefusal, FactorsChanged};
use node_base::clock::unix_ms;
use node_base::operator_error::OperatorRefusal;
use node_control::containments::ContainmentChanged;
use node_control::staff::{FactorPolicy, OwnFactors, StaffPass};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::pass::{PresentedToken, factor_response, origin_of};
use super::{AdminCaller, StaffService};
use crate::operators::admin::console::replace_session_token;
use crate::operators::admin::server::{AdminShared, respond};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FactorLoginBody {
    factor: FactorProof,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FactorSetupBody {
    kind: FactorKind,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FactorChangeBody {
    change: FactorChange,
    factor: Option<FactorProof>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FactorRolesBody {
    roles: BTreeSet<StaffRole>,
}

fn presented(request: &HttpRequest) -> Result<PresentedToken, FactorRefusal> {
    let message = "the root account has no second factor: make an account for yourself with campanile staff add";
    request.extensions().get::<PresentedToken>().cloned().ok_or_else(|| (ErrorCode::Forbidden, message).into())
}

/// Responses have secrets, so no cache may keep them.
fn respond_privately(result: Result<impl Serialize, FactorRefusal>) -> HttpResponse {
    match result {
        Ok(body) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(body),
        Err(refusal) => factor_response(refusal),
    }
}

/// Returns the token, unless a session of the console keeps it: its page must not learn it.
fn hand_over(request: &HttpRequest, shared: &AdminShared, token: &Zeroizing<String>) -> Option<Password> {
    (!replace_session_token(request.headers(), shared, token)).then(|| Password(token.to_string()))
}

pub(crate) async fn log_in(
    request: HttpRequest,
    service: web::Data<StaffService>,
    shared: web::Data<AdminShared>,
    body: web::Json<FactorLoginBody>,
) -> HttpResponse {
    let work = async {
        let presented = presented(&request)?;
        if !presented.stored.is_set() {
            return Err(FactorRefusal::from(ErrorCode::NoSuchResource));
        }
        let now_ms = unix_ms();
        let token = service.prove(&request, &presented, Some(&body.factor), now_ms).await?;
        Ok(StaffPass { token: hand_over(&request, &shared, &token), expires_ms: now_ms + limits::FACTOR_STAFF_MS })
    };
    respond_privately(work.await)
}

pub(crate) async fn list(request: HttpRequest, service: web::Data<StaffService>) -> HttpResponse {
    respond_privately(presented(&request).map(|presented| OwnFactors {
        factors: service.factors.list(&presented.owner(), &presented.stored, origin_of(&request).as_deref()),
        required: presented.is_required,
        recovery_codes: Vec::new(),
        token: None,
    }))
}

pub(crate) async fn prepare(
    request: HttpRequest,
    service: web::Data<StaffService>,
    body: web::Json<FactorSetupBody>,
) -> HttpResponse {
    let work = async {
        let owner = presented(&request)?.owner();
        service.factors.prepare(&owner, body.kind, &service.console_name(), origin_of(&request).as_deref()).await
    };
    respond_privately(work.await)
}

pub(crate) async fn change(
    request: HttpRequest,
    service: web::Data<StaffService>,
    shared: web::Data<AdminShared>,
    body: web::Json<FactorChangeBody>,
) -> HttpResponse {
    let work = async {
        let presented = presented(&request)?;
        let origin = origin_of(&request);
        let attempt = FactorAttempt { proof: body.factor.as_ref(), origin: origin.as_deref(), device: None };
        let FactorsChanged { factors, recovery_codes, changed_ms } =
            service.factors.change(&presented.owner(), &body.change, &attempt, |_| presented.proved_ms).await?;
        // A change without a proof does not make the last one newer. The first factor counts as a proof.
        let keeps_proof = body.factor.is_none() && presented.stored.is_set();
        let proved_ms = presented.proved_ms.filter(|_| keeps_proof).unwrap_or_else(unix_ms);
        let token = hand_over(&request, &shared, &service.with_pass(&presented, changed_ms, proved_ms));
        Ok::<_, FactorRefusal>(OwnFactors { factors, required: presented.is_required, recovery_codes, token })
    };
    respond_privately(work.await)
}

pub(crate) async fn reset(
    service: web::Data<StaffService>,
    caller: web::ReqData<AdminCaller>,
    name: web::Path<KeyId>,
) -> HttpResponse {
    let name = name.into_inner();
    // This request needs no fresh proof.
    if name.as_str() == caller.name() {
        let message =
            "another account must reset yours: to remove a factor that you have, use campanile staff factor remove";
        return factor_response((ErrorCode::Forbidden, message).into());
    }
    let changed = service.factors.reset(&FactorOwner::Staff(name)).await;
    respond_privately(changed.map(|changed| ContainmentChanged { changed }).map_err(FactorRefusal::from))
}

pub(crate) async fn policy(service: web::Data<StaffService>) -> HttpResponse {
    respond(service.factor_policy().await)
}

pub(crate) async fn require(service: web::Data<StaffService>, body: web::Json<FactorRolesBody>) -> HttpResponse {
    let command = StaffCommand::RequireFactor { roles: body.into_inner().roles };
    let work = async {
        service.submit(command).await?;
        service.factor_policy().await
    };
    respond(work.await)
}

impl StaffService {
    async fn factor_policy(&self) -> Result<FactorPolicy, OperatorRefusal> {
        let meta = self.metadata().await?;
        let mut policy =
            FactorPolicy { roles: factors::required_roles(&meta)?, enrolled: Vec::new(), waiting: Vec::new() };
        for (name, account) in staff::all(&meta)? {
            if factors::of_staff(&meta, &name)?.is_set() {
                policy.enrolled.push(name);
            } else if !policy.roles.is_disjoint(&account.roles) {
                policy.waiting.push(name);
            }
        }
        Ok(policy)
    }
}
