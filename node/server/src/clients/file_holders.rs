//! Ends the address of a file with the login or the API key that got it. The checks are those of a login, but they
//! read this node's replicas without asking a majority each time, because a page shows many pictures at once.

use std::net::IpAddr;

use chat::errors::ErrorCode;
use chat::ids::{DeviceId, ShardId};
use chat::state::query;
use node_auth::{AccountStatus, Identity, account_status};

use crate::clients::services::Services;
use crate::messaging::files::{AddressHolder, Grant, HolderToken, OpenedAddress};

/// Returns the holder of the addresses that a logged-in device gets now.
pub(crate) async fn of_login(
    services: &Services,
    identity: &Identity,
    device: &DeviceId,
    token: Option<HolderToken>,
) -> Result<AddressHolder, ErrorCode> {
    let revoked_ms = last_revoked_ms(services, identity, device).await?;
    Ok(AddressHolder::Login { device: device.clone(), revoked_ms, token })
}

async fn last_revoked_ms(services: &Services, identity: &Identity, device: &DeviceId) -> Result<u64, ErrorCode> {
    let Identity { app, user } = identity;
    let home = services.cluster.home_shard(app, user);
    let stored = services.cluster.reading(home, |view| {
        // Both reads begin before a result is checked, so that missing records are requested together.
        let account = query::account(view, app, user);
        let device = query::device(view, app, user, device);
        let of_account = account.ok()?.map_or(0, |account| account.revoked_ms);
        Some(of_account.max(device.ok()?.map_or(0, |device| device.revoked_ms)))
    });
    let stored_ms = stored.await.flatten().ok_or(ErrorCode::Unavailable)?;
    Ok(stored_ms.max(services.containments.logins_ended_ms(identity, device)))
}

/// Checks that an address may still be used, from this IP address. An address that has ended looks like one that never
/// existed.
pub(crate) async fn check(services: &Services, address: &OpenedAddress, ip: Option<IpAddr>) -> Result<(), ErrorCode> {
    if ip.is_some_and(|ip| services.containments.blocks(ip, true)) {
        return Err(ErrorCode::AddressBlocked);
    }
    if let Grant::Download(grant) = &address.grant {
        services.files.await_recent_rights(grant).await?;
    }
    let identity = address.grant.identity();
    if !is_admitted(services, &identity).await? {
        return Err(ErrorCode::FileNotFound);
    }
    let is_valid = match &address.holder {
        Some(AddressHolder::Login { device, revoked_ms, token }) => {
            let is_token_revoked = token.is_some_and(|token| {
                services.containments.revokes_tokens(&identity.app, token.issued_ms, |key| token.is_signed_by(key))
            });
            !is_token_revoked && last_revoked_ms(services, &identity, device).await? <= *revoked_ms
        }
        Some(AddressHolder::ApiKey(key)) => {
            !services.containments.disables(&identity.app, key) && services.files.is_key_valid(key).await?
        }
        None => true,
    };
    if is_valid { Ok(()) } else { Err(ErrorCode::FileNotFound) }
}

/// True if the state of the app and of the account allows access.
async fn is_admitted(services: &Services, identity: &Identity) -> Result<bool, ErrorCode> {
    let Identity { app, user } = identity;
    let cluster = &services.cluster;
    let record = cluster.reading(ShardId::META, |view| query::app(view, app).ok()).await;
    let is_frozen = record.flatten().ok_or(ErrorCode::Unavailable)?.is_some_and(|record| record.frozen);
    if is_frozen || services.containments.freezes(app) {
        return Ok(false);
    }
    if chat::app::is_system(user) {
        return Ok(true);
    }
    let status = cluster.reading(cluster.home_shard(app, user), |view| account_status(view, app, user).ok()).await;
    let is_active = status.flatten().ok_or(ErrorCode::Unavailable)? == AccountStatus::Active;
    Ok(is_active && !services.containments.keeps_out(identity))
}
