//! Imported accounts that nobody has used yet. Their owners claim them by signing up with a proved mail address.

use chat::errors::ErrorCode;
use chat::ids::{AppId, ShardId, UserId};
use chat::state::query;
use chat::user::AccountKind;
use cluster::ShardView;
use node_auth::Identity;
use node_auth::directory::AppAccounts;
use node_auth::identity::is_in_domains;
use node_base::fresh_read::read_fresh;

use crate::clients::services::Services;
use crate::people::access::reach::Sponsor;

/// The account that a mail address has.
pub(super) enum AddressAccount {
    None,
    Unclaimed(UserId, AccountKind),
    /// It is unclaimed, but would open more than an invitation for guests may.
    FullMember(UserId),
    Deactivated(UserId),
    InUse(UserId),
}

pub(super) async fn account_of(
    services: &Services,
    app: &AppId,
    address: &str,
    is_for_guest: bool,
) -> Result<AddressAccount, ErrorCode> {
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
    let identity = Identity { app: app.clone(), user: user.clone() };
    let kind = if is_claimable && allows_claims(services, app, address).await? {
        kind_if_unused(services, identity).await?
    } else {
        None
    };
    Ok(match kind {
        None => AddressAccount::InUse(user),
        Some(kind) if !Sponsor::of_link(is_for_guest).may_open(kind) => AddressAccount::FullMember(user),
        Some(kind) => AddressAccount::Unclaimed(user, kind),
    })
}

/// In the app's named domains, a directory or a provider is the way in.
async fn allows_claims(services: &Services, app: &AppId, address: &str) -> Result<bool, ErrorCode> {
    let domains = read_fresh(&services.cluster, ShardId::META, |meta| query::app_domains(meta, app)).await?;
    Ok(!is_in_domains(address, &domains))
}

async fn kind_if_unused(services: &Services, identity: Identity) -> Result<Option<AccountKind>, ErrorCode> {
    let Identity { app, user } = &identity;
    let read = |home: &ShardView| {
        let kind = query::account_kind(home, app, user);
        let is_unused = query::is_unused(home, app, user)?;
        Ok(Some(kind?).filter(|kind| is_unused && matches!(kind, AccountKind::Person | AccountKind::Limited)))
    };
    let kind = read_fresh(&services.cluster, services.cluster.home_shard(app, user), read).await?;
    Ok(kind.filter(|_| !services.containments.keeps_out(&identity)))
}
