//! Two staff accounts of one person. Before feature level 7, a login at a provider whose name was taken silently got
//! `NAME-PROVIDER`, or that with a number. Nothing else shows whose they are, so neither account may approve.

use actix_web::HttpMessage;
use actix_web::dev::ServiceRequest;
use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::state::{closed_staff, disclosure, provider, staff};
use cluster::ShardView;
use node_base::operator_error::OperatorRefusal;
use node_control::audit::Agree;
use node_control::endpoints::Endpoint;
use serde::Deserialize;
use storage::StorageError;

use super::{AdminCaller, StaffService};
use crate::operators::admin::audit_records::ReadBody;

/// The name that the account would have, if that had been free.
fn first_choice<'a>(name: &'a str, provider: Option<&KeyId>) -> &'a str {
    let Some(provider) = provider else { return name };
    let suffix = format!("-{}", provider.as_str().to_ascii_lowercase());
    let unnumbered = name.rsplit_once('-').filter(|(_, number)| number.parse::<u16>().is_ok()).map(|(rest, _)| rest);
    [Some(name), unnumbered].into_iter().flatten().find_map(|name| name.strip_suffix(&suffix)).unwrap_or(name)
}

/// The account for which an approval opens users' data: the one that has asked for a disclosure or an export, or the
/// reader of audit records.
fn asking_account(meta: &ShardView, request: &ServiceRequest) -> Result<Option<KeyId>, StorageError> {
    // Path and body are read as their handlers read them, so that no other spelling gets past this check.
    let path = request.match_info();
    if let Some(number) = path.get("number").and_then(|_| path.load::<u64>().ok()) {
        return Ok(disclosure::get(meta, number)?.and_then(|asked| KeyId::new(asked.asked_by).ok()));
    }
    let agree = request.extensions().get::<ReadBody>().and_then(|body| Agree::deserialize(&body.0).ok());
    Ok(agree.map(|agree| agree.reader))
}

impl StaffService {
    /// Refuses an approval by a caller who may have a second account.
    pub(in crate::operators::admin) async fn check_approver(
        &self,
        endpoint: &Endpoint,
        caller: &AdminCaller,
        request: &ServiceRequest,
    ) -> Result<(), OperatorRefusal> {
        if !endpoint.is_approval || caller.is_root() {
            return Ok(());
        }
        let meta = self.metadata().await?;
        let mut accounts = Vec::new();
        let mut names: Vec<KeyId> = staff::all(&meta)?.into_iter().map(|(name, _)| name).collect();
        // Its request outlasts a revocation, which the other account of the same person can order.
        names.extend(asking_account(&meta, request)?);
        for name in names {
            let id = match provider::staff_person(&meta, &name)? {
                Some(person) => Some(person.provider),
                None => closed_staff::get(&meta, &name)?.map(|closed| closed.provider),
            };
            let first = first_choice(name.as_str(), id.as_ref()).to_owned();
            accounts.push((name, first));
        }
        let (own, others): (Vec<_>, Vec<_>) = accounts.iter().partition(|(name, _)| name.as_str() == caller.name());
        let Some((twin, _)) = others.iter().find(|(_, first)| own.iter().any(|(_, own)| own == first)) else {
            return Ok(());
        };
        let message = format!(
            "{} and {twin} may be one person, so neither can approve: revoke one of them, or, if they are two \
             people, give one a free name with campanile staff assign. A request of the revoked one still needs another \
             person",
            caller.name()
        );
        Err(OperatorRefusal::new(ErrorCode::Forbidden, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_accounts_own_provider_is_taken_off_its_name() {
        let acme = KeyId::new("acme").unwrap();
        for (name, first) in [("ann-acme", "ann"), ("ann-acme-2", "ann"), ("ann-bell", "ann-bell"), ("ann-2", "ann-2")]
        {
            assert_eq!((first_choice(name, Some(&acme)), first_choice(name, None)), (first, name));
        }
    }
}
