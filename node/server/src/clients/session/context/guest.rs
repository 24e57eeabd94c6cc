//! Logs a guest in. The login record is all that is written. A session's end gets no record, because a crowd leaves at
//! once and would displace the records of users.

use std::rc::Rc;
use std::time::Duration;

use chat::access::AccessKind;
use chat::errors::{CloseCode, ErrorCode};
use chat::ids::{AppId, UserId};
use chat::limits;
use chat::wire::{Credentials, Token};
use node_auth::{AuthError, Authenticator, GuestAccess, Refusal, SignedToken, TokenFault};
use node_base::apps::{self, clients};
use node_base::clock::unix_ms;
use security::{LoginOutcome, Visitor};
use tokio::time::timeout;

use super::SessionContext;
use crate::clients::credentials::{LoginRefusal, log_refused_login, record_login, refusal_message};
use crate::clients::services::Services;
use crate::messaging::directory::{GuestSlot, SessionInfo};

const DEADLINE: Duration = Duration::from_millis(limits::REQUEST_TIMEOUT_MS / 2);

pub(super) struct LoggedInGuest {
    app: AppId,
    slot: GuestSlot,
}

impl SessionContext {
    /// The session's app and its user. A guest has no user.
    pub(in crate::clients::session) fn viewer(&self) -> Option<(AppId, Option<UserId>)> {
        match &*self.user.borrow() {
            Some(user) => Some((user.identity.app.clone(), Some(user.identity.user.clone()))),
            None => self.guest.get().map(|guest| (guest.app.clone(), None)),
        }
    }

    /// The reason why a guest's session must end, if there is one.
    pub(super) fn guest_end_code(&self) -> Option<CloseCode> {
        let guest = self.guest.get()?;
        let containments = &self.services.containments;
        let version = containments.version();
        let is_denied = self.containment_version.replace(version) != version
            && self.visitor.borrow().device.as_ref().is_some_and(|device| containments.denies(device));
        guest.slot.end_code().or(is_denied.then_some(CloseCode::Revoked))
    }

    pub(super) fn login_guest(self: &Rc<Self>, re: u64, auth: Credentials, visitor: Visitor, info: SessionInfo) {
        let services = self.services.clone();
        let context = Rc::downgrade(self);
        let entered = async move {
            let turn = timeout(DEADLINE, services.sessions.guest_login_turn()).await;
            let _turn = turn.map_err(|_| (ErrorCode::Overloaded, refusal_message(AuthError::Overloaded)))?;
            let session = info.session.simple().to_string();
            let admitted = admit(&services, &auth, &visitor, info).await;
            let (access, token, slot) = record_if_refused(&services, &auth, &visitor, admitted).await?;
            let outcome = LoginOutcome::Guest { app: &access.app, session: &session };
            record_login(&services, &visitor, &auth, outcome).await?;
            if let Some(context) = context.upgrade() {
                context.slot.mark_authenticated();
                context.connection.queue.mark_authenticated();
                context.guest.get_or_init(|| LoggedInGuest { app: access.app.clone(), slot });
            }
            Ok((access, token.expires_ms))
        };
        self.spawn_then(entered, move |core, now, entered: Result<_, LoginRefusal>| match entered {
            Ok((access, expires_ms)) => core.guest_logged_in(now, re, access, expires_ms, unix_ms()),
            Err(refused) => core.login_failed(now, re, refused, None),
        });
    }

    pub(super) fn refresh_guest(self: &Rc<Self>, re: u64, token: Token) {
        let services = self.services.clone();
        let visitor = self.visitor.borrow().clone();
        let context = Rc::downgrade(self);
        let refreshed = async move {
            // Guests who share a token all renew it at the same time.
            let _turn = services.sessions.guest_login_turn().await;
            let auth = Credentials::Token(token.0);
            let checked = verify(&services, &auth).await.and_then(|(access, token)| {
                check_admission(&services, &access.app, &token, &visitor).map(|()| (access, token))
            });
            let (access, token) = record_if_refused(&services, &auth, &visitor, checked).await?;
            let expires_ms = token.expires_ms;
            if let Some(context) = context.upgrade()
                && let Some(guest) = context.guest.get()
            {
                context.core.borrow_mut().extend_guest_access(access)?;
                guest.slot.set_token(token);
            }
            Ok::<_, LoginRefusal>(expires_ms)
        };
        self.spawn_then(refreshed, move |core, now, done| core.refreshed(now, re, done, unix_ms()));
    }
}

async fn verify(services: &Services, auth: &Credentials) -> Result<(GuestAccess, SignedToken), AuthError> {
    let token = Authenticator::guest_token(auth).ok_or(AuthError::Refused(Refusal::Token(TokenFault::Subject)))?;
    let verified = timeout(DEADLINE, services.authenticator.verify_guest(token)).await;
    let (access, token) = verified.unwrap_or(Err(AuthError::Unavailable))?;
    services.usage.last_uses.note(&access.app, AccessKind::TokenKey, token.key.as_str());
    Ok((access, token))
}

/// The session is registered before the checks. So a revocation is either visible to them, or it ends the session.
async fn admit(
    services: &Services,
    auth: &Credentials,
    visitor: &Visitor,
    info: SessionInfo,
) -> Result<(GuestAccess, SignedToken, GuestSlot), AuthError> {
    let (access, token) = verify(services, auth).await?;
    let slot = services.sessions.acquire_guest(&access.app, SessionInfo { token: Some(token.clone()), ..info });
    let slot = slot.ok_or(AuthError::Contained(ErrorCode::TooManySessions))?;
    check_admission(services, &access.app, &token, visitor)?;
    Ok((access, token, slot))
}

fn check_admission(services: &Services, app: &AppId, token: &SignedToken, visitor: &Visitor) -> Result<(), AuthError> {
    if let Some(code) = services.containments.guest_refusal(app, token) {
        return Err(AuthError::Contained(code));
    }
    if visitor.device.as_ref().is_some_and(|device| services.containments.denies(device)) {
        return Err(AuthError::Contained(ErrorCode::ClientDenied));
    }
    match apps::record(&services.cluster, app) {
        Ok(Some(app)) if app.frozen => Err(AuthError::Frozen),
        Ok(Some(app)) if clients::accepts(&app, visitor) => Ok(()),
        Ok(Some(_)) => Err(AuthError::Contained(ErrorCode::ClientNotRegistered)),
        Ok(None) | Err(_) => Err(AuthError::Internal),
    }
}

async fn record_if_refused<T>(
    services: &Services,
    auth: &Credentials,
    visitor: &Visitor,
    checked: Result<T, AuthError>,
) -> Result<T, LoginRefusal> {
    if let Err(error) = checked {
        log_refused_login(services, auth, error).await;
        let visitor = Visitor { device: None, ..visitor.clone() };
        record_login(services, &visitor, auth, LoginOutcome::refused(None, error)).await?;
    }
    checked.map_err(|error| (error.code(), refusal_message(error)))
}
