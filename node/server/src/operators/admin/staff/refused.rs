//! Records refused tokens as refused logins. So the same limit for their records applies, and detection counts them.

use actix_web::{HttpRequest, HttpResponse};
use chat::errors::ErrorCode;
use security::watch::signals::{STAFF_TOKEN_REPEATED, STAFF_TOKEN_WRONG};
use security::{LoginOutcome, Method};

use crate::operators::admin::server::{AdminShared, unauthorized};
use crate::providers::visitor_of;

/// Records that the token was refused, and returns the response.
pub(in crate::operators::admin) async fn refuse_token(
    request: &HttpRequest,
    shared: &AdminShared,
    token: &str,
) -> HttpResponse {
    let Some(from) = request.peer_addr() else { return unauthorized() };
    // A script that goes on with an expired token must not get the address of its office blocked.
    let is_guess = shared.wrong_tokens.is_guess(from.ip(), Some(token));
    let reason = if is_guess { STAFF_TOKEN_WRONG } else { STAFF_TOKEN_REPEATED };
    record_refusal(request, shared, ErrorCode::BadCredentials, reason.to_owned()).await;
    unauthorized()
}

pub(super) async fn record_refusal(request: &HttpRequest, shared: &AdminShared, code: ErrorCode, reason: String) {
    if request.peer_addr().is_none() {
        return;
    }
    let outcome = LoginOutcome::Refused { claimed: None, code, reason };
    // The request is refused without a record, too.
    let _ = shared.security.login(&visitor_of(request), Method::Token, outcome).await;
}
