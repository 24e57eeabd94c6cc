//! A forgotten password: the user asks for a link by mail, and sets a new password with it. The rules are in
//! [`chat::state::reset_links`].
//!
//! **Invariant:** the answer to a request for a link waits for nothing that concerns the account.

use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::limits;
use chat::state::apps::logins;
use chat::wire::{Credentials, FactorProof, WireError};
use node_auth::factor::FactorOwner;
use node_auth::{AuthError, Authenticator, Caller, Identity, Login, new_password};
use node_base::apps;
use node_base::clock::unix_ms;
use node_base::fresh_read::{read_failure, read_fresh};
use security::usage::RecordedOperation;
use security::{LoginOutcome, Visitor};
use serde::Deserialize;
use serde_json::{Value, json};

use super::call::Api;
use super::passwords::page_link;
use super::sessionless::{self, attempt_error, factor_error, login_error, plain_error, respond};
use crate::clients::credentials::{self, AttemptRefusal, LoginRefusal, StatelessChallenge};
use crate::clients::services::Services;
use crate::people::notify::NoticeTo;

const NOT_OFFERED: LoginRefusal =
    (ErrorCode::Forbidden, "password reset by email is not available: the app's operator can give you a new password");
const ENDED_LINK: &str = "the link is invalid, already used or expired";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ResetLinkWish {
    app: AppId,
    /// The id, or the mail address.
    #[serde(deserialize_with = "UserId::deserialize_login")]
    user: UserId,
    proof: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ResetByLink {
    app: AppId,
    user: UserId,
    /// The secret of the link.
    reset: String,
    new: String,
    factor: Option<FactorProof>,
    proof: Option<String>,
}

/// `POST /v1/account/forgot-password`.
pub(super) async fn ask(api: web::Data<Api>, request: HttpRequest, body: web::Json<ResetLinkWish>) -> HttpResponse {
    respond(accept_wish(&api, sessionless::visitor(&request), body.into_inner()).await)
}

/// `POST /v1/account/reset-password`.
pub(super) async fn reset(api: web::Data<Api>, request: HttpRequest, body: web::Json<ResetByLink>) -> HttpResponse {
    respond(Box::pin(use_link(api.services(), sessionless::visitor(&request), body.into_inner())).await)
}

async fn accept_wish(api: &Api, visitor: Visitor, wish: ResetLinkWish) -> Result<Value, WireError> {
    let ResetLinkWish { app, user, proof } = wish;
    let services = api.services();
    let named = Credentials::Password { app: app.clone(), user, password: String::new() };
    let tried = StatelessChallenge::new(services, &named);
    // Every request needs a proof, because a challenge for some accounts would show that they exist.
    if !tried.is_met_by(proof.as_deref()) {
        return Err(attempt_error(AttemptRefusal::ProofRequired, &tried));
    }
    credentials::check_attempt(services, visitor.ip, &named, false, || true)
        .map_err(|refusal| attempt_error(refusal, &tried))?;
    if !services.notifier.sends_mail() || !is_allowed(services, &app).await? {
        return Err(login_error(NOT_OFFERED));
    }
    // Real accounts hold a slot for longer, so the client does not learn that none was free.
    let slot = api.reset_link_slots.clone().try_acquire_owned();
    let services = services.clone();
    actix_web::rt::spawn(async move {
        let sent = match &slot {
            Ok(_) => Box::pin(mail_link(&services, &visitor, named)).await,
            Err(_) => Err(plain_error(ErrorCode::Overloaded)),
        };
        if let Err(WireError { message: why, .. }) = sent {
            tracing::warn!(event = "mail_missed", %app, why, "cannot send the link for a forgotten password");
        }
    });
    Ok(json!({ "accepted": true }))
}

async fn mail_link(services: &Services, visitor: &Visitor, named: Credentials) -> Result<(), WireError> {
    let named = credentials::find_account(services, named).await.map_err(login_error)?;
    let Some(identity) = Authenticator::claimed_identity(&named) else { return Ok(()) };
    let may_get_one = new_password::may_get_reset_link(&services.cluster, &identity).await.map_err(plain_error)?;
    if !may_get_one || check_not_held_back(services, &identity).await.is_err() {
        return Ok(());
    }
    // After an incident, an address that the account has only just got may be the attacker's.
    let is_after_incident = services.access.is_secured(&identity).await.map_err(plain_error)?;
    if is_after_incident && !services.access.has_settled_address(&identity).await.map_err(plain_error)? {
        return Ok(());
    }
    sessionless::record(services, visitor, RecordedOperation::AskResetLink, &identity).await?;
    let until_ms = unix_ms() + limits::RESET_LINK_MS;
    let secret = match new_password::add_reset_link(&services.cluster, &identity).await {
        // Another request was first.
        Err(ErrorCode::Forbidden) => return Ok(()),
        added => added.map_err(plain_error)?,
    };
    let Identity { app, user } = &identity;
    let link = page_link(&services.page_url, app.as_str(), user, "reset", &secret);
    // The address is read after the link was stored, so a link that works never goes to a former address.
    let sent = services.notifier.mail_password_link("reset_link", &identity, &link, until_ms).await;
    sent.map(drop).map_err(|reason| WireError::new(ErrorCode::Unavailable, reason, ""))
}

async fn use_link(services: &Services, visitor: Visitor, body: ResetByLink) -> Result<Value, WireError> {
    let ResetByLink { app, user, reset, new, factor, proof } = body;
    let identity = Identity { app: app.clone(), user: user.clone() };
    let device = sessionless::no_device();
    // For limits, records and the second factor, the link stands for the password.
    let auth = Credentials::Password { app, user, password: reset.clone() };
    let auth = sessionless::admit(services, &visitor, auth, &device, proof.as_deref()).await?;
    if !is_allowed(services, &identity.app).await? {
        return Err(login_error(NOT_OFFERED));
    }
    if !new_password::reset_link_works(&services.cluster, &identity, &reset).await.map_err(plain_error)? {
        let code = ErrorCode::BadCredentials;
        let outcome = LoginOutcome::Refused { claimed: Some(&identity), code, reason: ENDED_LINK.to_owned() };
        credentials::record_login(services, &visitor, &auth, outcome).await.map_err(login_error)?;
        return Err(login_error((code, ENDED_LINK)));
    }
    check_not_held_back(services, &identity)
        .await
        .map_err(|code| login_error((code, credentials::refusal_message(AuthError::Contained(code)))))?;
    // Before the factor, so that a weak password does not use up a recovery code.
    let password = credentials::seal_new_password(services, &identity, &new, None).await.map_err(login_error)?;
    let proved = credentials::check_factor(services, &visitor, (&auth, &device), &identity, factor.as_ref()).await;
    let is_proved = proved.map_err(factor_error)?;
    sessionless::record(services, &visitor, RecordedOperation::ResetPassword, &identity).await?;
    let notice = services.notifier.prepare(&identity, NoticeTo::Mailbox, "password_changed", Vec::new()).await;
    let notice = notice.map_err(plain_error)?;
    new_password::use_reset_link(&services.cluster, &identity, &reset, password).await.map_err(plain_error)?;
    notice.send();
    services.containments.lift_password_reset(&services.cluster, &identity).await.map_err(plain_error)?;
    let pass = if is_proved { services.factors.pass(&FactorOwner::User(identity)).await } else { None };
    Ok(json!({ "factor": pass }))
}

async fn is_allowed(services: &Services, app: &AppId) -> Result<bool, WireError> {
    let rules = read_fresh(&services.cluster, ShardId::META, |meta| logins(meta, app)).await;
    Ok(rules.map_err(plain_error)?.password_reset)
}

/// What keeps a password out keeps a link out. But a link is the owner's way back into an account that was secured.
async fn check_not_held_back(services: &Services, identity: &Identity) -> Result<(), ErrorCode> {
    if apps::record(&services.cluster, &identity.app).map_err(read_failure)?.is_none_or(|app| app.frozen) {
        return Err(ErrorCode::AppFrozen);
    }
    let login = Login::of(Caller::new(identity.clone()));
    match services.containments.refusal(&login, &sessionless::no_device()) {
        Some(ErrorCode::PasswordResetRequired) if services.access.is_secured(identity).await? => Ok(()),
        refusal => refusal.map_or(Ok(()), Err),
    }
}
