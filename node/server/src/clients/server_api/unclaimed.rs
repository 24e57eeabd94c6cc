//! Imported accounts that nobody has used yet. Their owners claim them by signing up with a proved mail address.

use chat::errors::ErrorCode;
use chat::ids::{AppId, UserId};
use chat::state::query;
use chat::user::AccountKind;
use cluster::ShardView;
use node_auth::Identity;
use node_auth::directory::AppAccounts;
use node_base::fresh_read::read_fresh;

use crate::clients::services::Services;

/// The account that a mail address has.
pub(super) enum AddressAccount {
    None,
    Unclaimed(UserId),
    Deactivated(UserId),
    InUse(UserId),
}

pub(super) async fn account_of(services: &Services, app: &AppId, address: &str) -> Result<AddressAccount, ErrorCode> {
    let Services { cluster, texts, user_search, .. } = services;
    let accounts = AppAccounts { cluster, texts, app };
    let mut active = Vec::new();
    let mut inactive = None;
    for holder in user_search.address_holders(app, [address].into_iter()).await? {
        match Box::pin(accounts.facts(&holder.user)).await? {
            Some(facts) if facts.is_active => active.push(facts),
            _ => inactive = Some(holder.user),
        }
    }
    let Some(first) = active.first() else {
        return Ok(inactive.map_or(AddressAccount::None, AddressAccount::Deactivated));
    };
    let user = first.user.clone();
    // An address that somebody only typed in opens no account, and neither does one that has another way in.
    let has_no_login = !first.has_password && !first.has_factor && first.directory.is_none();
    let is_claimable = active.len() == 1 && first.has_vouched_address(address) && has_no_login;
    let is_unclaimed = is_claimable && is_unused(services, Identity { app: app.clone(), user: user.clone() }).await?;
    Ok(if is_unclaimed { AddressAccount::Unclaimed(user) } else { AddressAccount::InUse(user) })
}

async fn is_unused(services: &Services, identity: Identity) -> Result<bool, ErrorCode> {
    let Identity { app, user } = &identity;
    let read = |home: &ShardView| {
        let kind = query::account_kind(home, app, user);
        let last_seen = query::last_seen(home, app, user);
        let has_no_device = query::devices(home, app, user)?.is_empty();
        Ok(has_no_device && last_seen?.is_none() && matches!(kind?, AccountKind::Person | AccountKind::Limited))
    };
    let is_unused = read_fresh(&services.cluster, services.cluster.home_shard(app, user), read).await?;
    Ok(is_unused && !services.containments.keeps_out(&identity))
}
