//! Cancels erasures and serves erasure certificates. These requests are on the client listener, as a user in erasure
//! cannot open a session.

use std::net::{IpAddr, Ipv4Addr};

use actix_web::http::StatusCode;
use actix_web::http::header::{CACHE_CONTROL, USER_AGENT};
use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::DeviceId;
use chat::wire::{Credentials, Device, FactorProof, WireError};
use node_auth::LoginPurpose;
use node_control::erasure_certificate::parse_commitment;
use security::{LoginOutcome, Visitor};
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

use crate::clients::credentials::{self, AttemptRefusal, LoginRefusal, StatelessChallenge};
use crate::clients::server_api::Api;
use crate::clients::services::Services;

/// Path of the request that cancels an erasure.
pub(crate) const KEEP: &str = "/v1/account/keep";

/// The body of `POST /v1/account/keep`, with the fields of a login frame.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct KeepAccount {
    auth: Credentials,
    device: Option<Device>,
    proof: Option<String>,
    factor: Option<FactorProof>,
}

/// Cancels the erasure of an account. The credentials are checked as at a login.
pub(crate) async fn keep(api: web::Data<Api>, request: HttpRequest, body: web::Json<KeepAccount>) -> HttpResponse {
    let services = api.services();
    match cancel_erasure(services, &request, body.into_inner()).await {
        Ok(()) => HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(json!({ "kept": true })),
        Err(error) => refusal(error),
    }
}

async fn cancel_erasure(services: &Services, request: &HttpRequest, body: KeepAccount) -> Result<(), WireError> {
    let KeepAccount { auth, device, proof, factor } = body;
    let from = request.peer_addr();
    let (ip, port) = from.map_or((IpAddr::from(Ipv4Addr::UNSPECIFIED), 0), |from| (from.ip(), from.port()));
    let id =
        device.as_ref().map_or_else(|| DeviceId::new("keep").expect("it is a valid id"), |device| device.id.clone());
    let tried = StatelessChallenge::new(services, &auth);
    let wire_error = |(code, message): LoginRefusal| WireError::new(code, message, "");
    // The client's proof is about the credentials as it sent them.
    let auth = credentials::find_account(services, auth).await.map_err(wire_error)?;
    let is_known = credentials::is_known(services, (&auth, &id)).await;
    match credentials::check_attempt(services, ip, &auth, is_known, || tried.is_met_by(proof.as_deref())) {
        Ok(()) => {}
        Err(AttemptRefusal::Refused(refused, left_ms)) => {
            let error = wire_error(refused);
            return Err(WireError { retry_after_ms: left_ms.or(error.retry_after_ms), ..error });
        }
        Err(AttemptRefusal::ProofRequired) => {
            let message = "a proof of work is required: see challenge";
            let mut error = WireError::new(ErrorCode::ChallengeRequired, message, "");
            error.challenge = Some(Box::new(tried.challenge()));
            return Err(error);
        }
    }
    let agent = request.headers().get(USER_AGENT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let user_agent = agent.to_owned();
    let mut visitor = Visitor { ip, port, user_agent, tls: None, page: None, device, new_device: None, tag: None };
    let login = credentials::authenticate(services, &mut visitor, (&auth, &id), LoginPurpose::KeepAccount)
        .await
        .map_err(wire_error)?;
    if let Err(refusal) =
        credentials::check_factor(services, &visitor, (&auth, &id), &login.identity, factor.as_ref()).await
    {
        let mut error = wire_error((refusal.code, refusal.message));
        refusal.complete(&mut error);
        return Err(error);
    }
    let outcome = LoginOutcome::Accepted { identity: &login.identity, session: &Uuid::now_v7().simple().to_string() };
    credentials::record_login(services, &visitor, &auth, outcome).await.map_err(wire_error)?;
    let erasure = services.erasures.cancel(&login.identity).await;
    erasure.map(drop).map_err(|code| WireError::new(code, "the erasure cannot be cancelled", ""))
}

/// `GET /v1/erasures/COMMITMENT`: the certificate of an erasure, which names no user. The commitment is the only
/// credential.
pub(crate) async fn certificate(api: web::Data<Api>, commitment: web::Path<String>) -> HttpResponse {
    let certificate = match parse_commitment(&commitment) {
        Some(subject) => api.services().erasures.certificate(subject).await,
        None => Err(ErrorCode::NoSuchResource),
    };
    match certificate {
        Ok(certificate) => HttpResponse::Ok()
            .content_type("application/jwt")
            .insert_header((CACHE_CONTROL, "no-store"))
            .body(certificate),
        Err(code) => refusal(WireError::new(code, "no such certificate, or not available yet: try again later", "")),
    }
}

fn refusal(error: WireError) -> HttpResponse {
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
