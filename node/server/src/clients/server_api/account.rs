//! Cancels erasures and serves erasure certificates. These requests are on the client listener, as a user in erasure
//! cannot open a session.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::wire::{Credentials, Device, FactorProof, WireError};
use node_auth::LoginPurpose;
use node_control::erasure_certificate::parse_commitment;
use security::{LoginOutcome, Visitor};
use serde::Deserialize;
use serde_json::json;
use uuid::Uuid;

use super::sessionless::{self, factor_error, login_error, refusal, respond};
use crate::clients::credentials;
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
    let cancelled = cancel_erasure(api.services(), &request, body.into_inner()).await;
    respond(cancelled.map(|()| json!({ "kept": true })))
}

/// A user without a required second factor gets through, because an account in erasure cannot add one.
async fn cancel_erasure(services: &Services, request: &HttpRequest, body: KeepAccount) -> Result<(), WireError> {
    let KeepAccount { auth, device, proof, factor } = body;
    let id = device.as_ref().map_or_else(sessionless::no_device, |device| device.id.clone());
    let mut visitor = Visitor { device, ..sessionless::visitor(request) };
    let auth = sessionless::admit(services, &visitor, auth, &id, proof.as_deref()).await?;
    let login = credentials::authenticate(services, &mut visitor, (&auth, &id), LoginPurpose::KeepAccount)
        .await
        .map_err(login_error)?;
    credentials::check_factor(services, &visitor, (&auth, &id), &login.identity, factor.as_ref())
        .await
        .map_err(factor_error)?;
    let outcome = LoginOutcome::Accepted {
        identity: &login.identity,
        session: &Uuid::now_v7().simple().to_string(),
        consented: None,
    };
    credentials::record_login(services, &visitor, &auth, outcome).await.map_err(login_error)?;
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
