//! What the requests of users share who cannot open a session: the limits of a login, records, and the answer.

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, ORIGIN};
use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::wire::{Credentials, WireError};
use node_auth::Identity;
use node_auth::factor::FactorRefusal;
use security::Visitor;
use security::usage::OperationRecord;
use serde_json::Value;

use crate::clients::credentials::{self, AttemptRefusal, LoginRefusal, StatelessChallenge};
use crate::clients::services::Services;
use crate::providers::visitor_of;

/// The client, with the origin of its page, for which passkeys are made.
pub(super) fn visitor(request: &HttpRequest) -> Visitor {
    let page = request.headers().get(ORIGIN).and_then(|origin| origin.to_str().ok()).map(str::to_owned);
    Visitor { page, ..visitor_of(request) }
}

/// Stands for the device of a request that names none.
pub(super) fn no_device() -> DeviceId {
    DeviceId::new("sessionless").expect("it is a valid id")
}

/// Applies the limits of a login. Returns the credentials with the id of the account that they mean.
pub(super) async fn admit(
    services: &Services,
    visitor: &Visitor,
    auth: Credentials,
    device: &DeviceId,
    proof: Option<&str>,
) -> Result<Credentials, WireError> {
    // The client's proof is about the credentials as it sent them.
    let tried = StatelessChallenge::new(services, &auth);
    let auth = credentials::find_account(services, auth).await.map_err(login_error)?;
    let is_known = credentials::is_known(services, (&auth, device)).await;
    credentials::check_attempt(services, visitor.ip, &auth, is_known, || tried.is_met_by(proof))
        .map_err(|refusal| attempt_error(refusal, &tried))?;
    Ok(auth)
}

/// Records a step before it is taken, as an act of the user whom it concerns.
pub(super) async fn record(
    services: &Services,
    visitor: &Visitor,
    operation: impl Into<OperationRecord>,
    identity: &Identity,
) -> Result<(), WireError> {
    let recorded = services.security.own_act(visitor, identity, operation.into()).await;
    recorded.map_err(|_| login_error((ErrorCode::Unavailable, "the audit log cannot be written, nothing was done")))
}

pub(super) fn plain_error(code: ErrorCode) -> WireError {
    WireError::new(code, code.message(), "")
}

pub(super) fn login_error((code, message): LoginRefusal) -> WireError {
    WireError::new(code, message, "")
}

pub(super) fn factor_error(refusal: FactorRefusal) -> WireError {
    let mut error = WireError::new(refusal.code, refusal.message, "");
    refusal.complete(&mut error);
    error
}

pub(super) fn attempt_error(refusal: AttemptRefusal, tried: &StatelessChallenge<'_>) -> WireError {
    match refusal {
        AttemptRefusal::Refused(refused, left_ms) => {
            let error = login_error(refused);
            WireError { retry_after_ms: left_ms.or(error.retry_after_ms), ..error }
        }
        AttemptRefusal::ProofRequired => {
            let error = login_error((ErrorCode::ChallengeRequired, "a proof of work is required: see challenge"));
            WireError { challenge: Some(Box::new(tried.challenge())), ..error }
        }
    }
}

pub(super) fn respond(result: Result<Value, WireError>) -> HttpResponse {
    match result {
        Ok(body) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(body),
        Err(error) => refusal(error),
    }
}

pub(super) fn refusal(error: WireError) -> HttpResponse {
    let is = |code: ErrorCode| error.code == code.number();
    let status = match &error {
        _ if is(ErrorCode::NoSuchResource) => StatusCode::NOT_FOUND,
        _ if is(ErrorCode::ErasureBegun) || is(ErrorCode::UserErased) => StatusCode::GONE,
        _ if is(ErrorCode::RateLimited) => StatusCode::TOO_MANY_REQUESTS,
        error if error.retryable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::FORBIDDEN,
    };
    HttpResponse::build(status).json(error)
}
