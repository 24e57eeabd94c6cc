//! The LDAP directories of apps and of the staff (metadata shard). Each has at most one.

use super::{app, provider};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::KeyId;
use crate::limits;
use crate::provider::{LdapDirectory, ProviderOwner, ProviderSettings};
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::Record;
use crate::state::view::View;

pub(super) fn set<V: View>(overlay: &mut Overlay<'_, V>, directory: &LdapDirectory) -> ApplyResult<Outcome, V> {
    let LdapDirectory { owner, id, settings } = directory;
    require(settings.len() <= limits::LDAP_SETTINGS_BYTES, ErrorCode::InvalidField)?;
    if let Some(id) = owner.app() {
        app::require_app(overlay, id)?;
    }
    let stored: Option<LdapDirectory> = overlay.load(&key::ldap::directory(owner))?;
    // Accounts name their directory by its id. Under another id, none of them could log in, and none would be checked.
    require(stored.as_ref().is_none_or(|stored| stored.id == *id), ErrorCode::IdConflict)?;
    let provider: Option<ProviderSettings> = overlay.load(&key::provider::settings(owner, id.as_str()))?;
    require(provider.is_none(), ErrorCode::IdConflict)?;
    overlay.store(key::ldap::directory(owner), directory);
    Ok(done(stored.as_ref() == Some(directory)))
}

pub(super) fn remove<V: View>(overlay: &mut Overlay<'_, V>, owner: &ProviderOwner) -> ApplyResult<Outcome, V> {
    let Some(stored) = overlay.load::<LdapDirectory>(&key::ldap::directory(owner))? else { return Ok(done(true)) };
    overlay.remove(key::ldap::directory(owner));
    if *owner == ProviderOwner::Staff {
        provider::revoke_staff(overlay, &stored.id)?;
    }
    Ok(done(false))
}

/// True if the owner's directory has this id.
pub(super) fn has_id<V: View>(overlay: &mut Overlay<'_, V>, owner: &ProviderOwner, id: &KeyId) -> ApplyResult<bool, V> {
    let stored: Option<LdapDirectory> = overlay.load(&key::ldap::directory(owner))?;
    Ok(stored.is_some_and(|stored| stored.id == *id))
}

pub fn get<V: View>(view: &V, owner: &ProviderOwner) -> Result<Option<LdapDirectory>, V::Error> {
    Ok(view.get(&key::ldap::directory(owner))?.map(|value| LdapDirectory::from_bytes(&value)))
}

pub fn all<V: View>(view: &V) -> Result<Vec<LdapDirectory>, V::Error> {
    let records = view.scan(&key::ldap::directories(), None, limits::APPS + 1)?;
    Ok(records.iter().map(|(_, value)| LdapDirectory::from_bytes(value)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{ClusterCommand, Command};
    use crate::incident::Sealed;
    use crate::provider::{ProvidedLogin, ProviderCommand};
    use crate::staff::StaffRole;
    use crate::state::staff;
    use crate::state::testing::{Shard, app, duplicate, ok, rejected};

    fn id(text: &str) -> KeyId {
        KeyId::new(text).unwrap()
    }

    fn ask(meta: &mut Shard, command: ProviderCommand) -> Outcome {
        meta.one(Command::Cluster(ClusterCommand::Provider { command: Box::new(command) }))
    }

    fn set(meta: &mut Shard, owner: ProviderOwner, name: &str) -> Outcome {
        let directory = LdapDirectory { owner, id: id(name), settings: Sealed::from_static(b"sealed") };
        ask(meta, ProviderCommand::SetLdap { directory })
    }

    #[test]
    fn a_directory_keeps_its_id_and_its_staff_go_with_it() {
        let mut meta = Shard::founded();
        let log_in = |meta: &mut Shard| {
            let login = ProvidedLogin { hash: [1; 32], session: None, expires_ms: 1_000_000 };
            let roles = [StaffRole::Auditor].into();
            let subject = "7".to_owned();
            let command = ProviderCommand::BeginStaffLogin {
                provider: id("bell"),
                subject,
                name: id("ann"),
                roles,
                app: None,
                login,
            };
            ask(meta, command)
        };
        assert_eq!(log_in(&mut meta), rejected(ErrorCode::NoSuchResource));
        assert_eq!(set(&mut meta, ProviderOwner::App(app()), "bell"), rejected(ErrorCode::AppNotFound));
        assert_eq!(set(&mut meta, ProviderOwner::Staff, "bell"), ok(0));
        assert_eq!(set(&mut meta, ProviderOwner::Staff, "bell"), duplicate(0));
        assert_eq!(set(&mut meta, ProviderOwner::Staff, "other"), rejected(ErrorCode::IdConflict));
        assert_eq!(all(&meta.state).unwrap().len(), 1);
        assert_eq!(log_in(&mut meta), ok(0));
        let remove = || ProviderCommand::RemoveLdap { owner: ProviderOwner::Staff };
        assert_eq!((ask(&mut meta, remove()), ask(&mut meta, remove())), (ok(0), duplicate(0)));
        assert_eq!(staff::get(&meta.state, &id("ann")).unwrap(), None);
    }
}
