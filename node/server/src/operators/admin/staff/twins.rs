//! Two staff accounts of one person. Before feature level 7, a login at a provider whose name was taken silently got
//! `NAME-PROVIDER`, or that with a number. Nothing else shows whose they are, so neither account may approve.

use chat::errors::ErrorCode;
use chat::ids::KeyId;
use chat::state::{provider, staff};
use node_base::operator_error::OperatorRefusal;
use node_control::endpoints::Endpoint;

use super::{AdminCaller, StaffService};

/// The name that the account would have, if that had been free.
fn first_choice<'a>(name: &'a str, provider: Option<&KeyId>) -> &'a str {
    let Some(provider) = provider else { return name };
    let suffix = format!("-{}", provider.as_str().to_ascii_lowercase());
    let unnumbered = name.rsplit_once('-').filter(|(_, number)| number.parse::<u16>().is_ok()).map(|(rest, _)| rest);
    [Some(name), unnumbered].into_iter().flatten().find_map(|name| name.strip_suffix(&suffix)).unwrap_or(name)
}

impl StaffService {
    /// Refuses an approval by a caller who may have a second account.
    pub(in crate::operators::admin) async fn check_approver(
        &self,
        endpoint: &Endpoint,
        caller: &AdminCaller,
    ) -> Result<(), OperatorRefusal> {
        if !endpoint.is_approval || caller.is_root() {
            return Ok(());
        }
        let meta = self.metadata().await?;
        let mut accounts = Vec::new();
        for (name, _) in staff::all(&meta)? {
            let person = provider::staff_person(&meta, &name)?;
            let first = first_choice(name.as_str(), person.as_ref().map(|person| &person.provider)).to_owned();
            accounts.push((name, first));
        }
        let (own, others): (Vec<_>, Vec<_>) = accounts.iter().partition(|(name, _)| name.as_str() == caller.name());
        let Some((twin, _)) = others.iter().find(|(_, first)| own.iter().any(|(_, own)| own == first)) else {
            return Ok(());
        };
        let message = format!(
            "{} and {twin} may be one person, so neither can approve: revoke one of them, or give a namesake another \
             name with campanile staff assign",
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
