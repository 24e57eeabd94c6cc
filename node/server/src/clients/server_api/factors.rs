//! Second factors of users. Only users add them.

use actix_web::{delete, get, web};
use chat::ids::UserId;
use chat::wire::{FactorList, PasskeyItem};
use node_auth::factor::FactorOwner;
use serde::Serialize;
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::problem::{ApiProblem, Refusals};
use super::users::existing_user;
use crate::people::access::Takeover;

#[derive(Serialize, ToSchema)]
pub(crate) struct UserFactors {
    /// The user has an authenticator app.
    code: bool,
    /// The number of unused recovery codes.
    recovery_codes: usize,
    passkeys: Vec<UserPasskey>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct UserPasskey {
    id: String,
    name: String,
    /// The passkey only works on pages of this origin.
    origin: String,
    created_ms: u64,
    /// The time of its last use, or of its creation.
    used_ms: u64,
}

/// Lists a user's second factors, without their secrets.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "The second factors", body = UserFactors), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}/factors")]
pub(super) async fn user_factors(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<UserFactors>, ApiProblem> {
    let user = existing_user(&call, user.into_inner()).await;
    call.account(&user).await?;
    let service = &call.services().factors;
    let owner = FactorOwner::User(call.app.user(user).into());
    let FactorList { code, recovery_codes, passkeys, .. } = service.list(&owner, &service.read(&owner).await?, None);
    let passkeys = passkeys.into_iter().map(|PasskeyItem { id, name, origin, created_ms, used_ms }| UserPasskey {
        id,
        name,
        origin,
        created_ms,
        used_ms,
    });
    Ok(web::Json(UserFactors { code, recovery_codes, passkeys: passkeys.collect() }))
}

/// Removes all second factors of a user who has lost them and the recovery codes. The user's sessions end, and the password alone logs in again.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["users:write"])))]
#[delete("/users/{user}/factors")]
pub(super) async fn reset_factors(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<Done>, ApiProblem> {
    let user = existing_user(&call, user.into_inner()).await;
    call.account(&user).await?;
    call.record_access_change("api.user.reset_factors", &format!("user={user}")).await?;
    let factors = &call.services().factors;
    let owner = FactorOwner::User(call.app.user(user.clone()).into());
    let changed = factors.read(&owner).await?.is_set()
        && call.change_way_in(&user, Takeover::Factors, factors.reset(&owner)).await?;
    Ok(web::Json(Done { seq: None, duplicate: !changed }))
}
