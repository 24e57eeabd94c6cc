//! Devices and sessions of users.

use std::collections::HashSet;

use actix_web::{get, post, web};
use chat::command::{Revoked, UserCommand};
use chat::ids::{DeviceId, UserId};
use chat::login::LoginCommand;
use chat::wire::DeviceItem;
use node_auth::devices::read_devices;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Done;
use super::call::ApiCall;
use super::input::JsonBody;
use super::problem::{ApiProblem, Refusals};
use super::users::existing_user;

/// The sessions to end: all, or those of one device.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RevokeLogins {
    /// Without a device, the sessions of all devices end.
    #[schema(value_type = Option<UserId>)]
    device: Option<DeviceId>,
    /// For a lost device: it cannot log in again until the user or `allow-device` allows it.
    #[serde(default)]
    keep_out: bool,
}

/// Ends sessions of a user, and refuses tokens that were issued before.
#[utoipa::path(tag = "logins", params(("user" = UserId, Path)), request_body = RevokeLogins, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["logins:write"])))]
#[post("/users/{user}/revoke-logins")]
pub(super) async fn revoke_logins(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<RevokeLogins>,
) -> Result<web::Json<Done>, ApiProblem> {
    let command = match body.into_inner() {
        RevokeLogins { device: Some(device), keep_out: true } => {
            UserCommand::Login { command: LoginCommand::LogOutDevice { device } }
        }
        RevokeLogins { device, .. } => {
            UserCommand::RevokeLogins { which: device.map_or(Revoked::All, Revoked::Device) }
        }
    };
    let user = existing_user(&call, user.into_inner()).await;
    call.record_access_change("api.user.revoke_logins", &format!("user={user}")).await?;
    let duplicate = call.change_user(user, command).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AllowDevice {
    #[schema(value_type = UserId)]
    device: DeviceId,
}

/// Lets a device log in again that was logged out as lost.
#[utoipa::path(tag = "logins", params(("user" = UserId, Path)), request_body = AllowDevice, responses((status = 200, description = "Done", body = Done), Refusals), security(("api_key" = ["logins:write"])))]
#[post("/users/{user}/allow-device")]
pub(super) async fn allow_device(
    call: ApiCall,
    user: web::Path<UserId>,
    body: JsonBody<AllowDevice>,
) -> Result<web::Json<Done>, ApiProblem> {
    let user = existing_user(&call, user.into_inner()).await;
    call.record_access_change("api.user.allow_device", &format!("user={user}")).await?;
    let command = LoginCommand::AllowDevice { device: body.into_inner().device };
    let duplicate = call.change_user(user, UserCommand::Login { command }).await?;
    Ok(web::Json(Done { seq: None, duplicate }))
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Devices {
    devices: Vec<Device>,
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Device {
    #[schema(value_type = String)]
    id: DeviceId,
    platform: String,
    name: String,
    first_seen_ms: u64,
    /// Up to ten minutes old.
    last_login_ms: u64,
    /// The device has a session now.
    online: bool,
    /// The city and country of the last login, if they are known.
    #[serde(skip_serializing_if = "Option::is_none")]
    place: Option<String>,
    /// The device was logged out as lost, and cannot log in until it is allowed again.
    logged_out: bool,
}

/// Lists a user's devices.
#[utoipa::path(tag = "users", params(("user" = UserId, Path)), responses((status = 200, description = "The devices", body = Devices), Refusals), security(("api_key" = ["users:read"])))]
#[get("/users/{user}/devices")]
pub(super) async fn user_devices(call: ApiCall, user: web::Path<UserId>) -> Result<web::Json<Devices>, ApiProblem> {
    let user = existing_user(&call, user.into_inner()).await;
    call.account(&user).await?;
    let services = call.services();
    let online = services.connected_devices.devices_of(&call.app, std::slice::from_ref(&user)).await;
    let online: HashSet<DeviceId> = online.into_values().flatten().collect();
    let items = call.read_home(&user, |home| read_devices(home, &services.texts, &call.app, &user)).await?;
    let devices = items.into_iter().map(|item| {
        let DeviceItem { id, platform, name, first_seen_ms, last_login_ms, place, logged_out, .. } = item;
        Device { online: online.contains(&id), id, platform, name, first_seen_ms, last_login_ms, place, logged_out }
    });
    Ok(web::Json(Devices { devices: devices.collect() }))
}
