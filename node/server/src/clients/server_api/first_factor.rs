//! The first second factor of a user whose app requires one. Such a user gets no session, so no frame and no delivery
//! has to know about the requirement.

use actix_web::{HttpRequest, HttpResponse, web};
use chat::errors::ErrorCode;
use chat::wire::{Credentials, FactorChange, FactorKind, WireError};
use node_auth::factor::{FactorAttempt, FactorOwner};
use node_auth::{Identity, LoginPurpose};
use node_base::apps;
use security::Visitor;
use security::usage::RecordedOperation;
use serde::Deserialize;
use serde_json::{Value, json};

use super::call::Api;
use super::sessionless::{self, factor_error, login_error, plain_error, respond};
use crate::clients::credentials;
use crate::clients::services::Services;

/// With `kind` it is a `prepare_factor`, and with `change` a `change_factors`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FirstFactor {
    auth: Credentials,
    proof: Option<String>,
    kind: Option<FactorKind>,
    change: Option<FactorChange>,
}

/// `POST /v1/account/factor`.
pub(super) async fn set_up(api: web::Data<Api>, request: HttpRequest, body: web::Json<FirstFactor>) -> HttpResponse {
    respond(Box::pin(take_step(api.services(), sessionless::visitor(&request), body.into_inner())).await)
}

async fn take_step(services: &Services, mut visitor: Visitor, body: FirstFactor) -> Result<Value, WireError> {
    let FirstFactor { auth, proof, kind, change } = body;
    match (kind, change) {
        (Some(kind), None) => {
            let identity =
                Box::pin(identify(services, &mut visitor, auth, proof, RecordedOperation::PrepareFactor)).await?;
            let name = apps::name(&services.cluster, &identity.app);
            let owner = FactorOwner::User(identity);
            let setup =
                services.factors.prepare(&owner, kind, &name, visitor.page.as_deref()).await.map_err(factor_error)?;
            Ok(json!({ "setup": setup }))
        }
        (None, Some(change @ (FactorChange::AddCode { .. } | FactorChange::AddPasskey(_)))) => {
            let identity =
                Box::pin(identify(services, &mut visitor, auth, proof, RecordedOperation::AddFactor)).await?;
            let owner = FactorOwner::User(identity);
            let attempt = FactorAttempt { proof: None, origin: visitor.page.as_deref(), device: None };
            let changed = services.factors.change(&owner, &change, &attempt, |_| None).await.map_err(factor_error)?;
            let pass = services.factors.pass(&owner).await;
            Ok(json!({ "recovery_codes": changed.recovery_codes, "factor": pass }))
        }
        _ => Err(login_error((ErrorCode::InvalidField, "give either kind, or a change that adds a factor"))),
    }
}

/// The user with this password, if the user needs a factor and has none. The step is recorded as `operation`.
async fn identify(
    services: &Services,
    visitor: &mut Visitor,
    auth: Credentials,
    proof: Option<String>,
    operation: RecordedOperation,
) -> Result<Identity, WireError> {
    if !matches!(auth, Credentials::Password { .. } | Credentials::NewPassword { .. }) {
        return Err(login_error((ErrorCode::InvalidField, "auth: a password is needed")));
    }
    let device = sessionless::no_device();
    let auth = sessionless::admit(services, visitor, auth, &device, proof.as_deref()).await?;
    let login = credentials::authenticate(services, visitor, (&auth, &device), LoginPurpose::NewSession).await;
    let identity: Identity = login.map_err(login_error)?.identity.into();
    credentials::check_factor(services, visitor, (&auth, &device), &identity, None).await.map_err(factor_error)?;
    // Before the last check, whose answer shows that the password was right.
    sessionless::record(services, visitor, operation, &identity).await?;
    if !services.factors.is_required(&identity.app).map_err(plain_error)? {
        return Err(login_error((ErrorCode::Forbidden, "the app requires no second factor: log in, and add it there")));
    }
    Ok(identity)
}
