//! Applies and reads what [`crate::access`] describes (metadata shard).

use ipnet::IpNet;

use crate::access::{AccessCommand, AccessId, AccessKind, KEY_NETWORKS};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::KeyId;
use crate::limits;
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{AccessOwner, ApiKey, KeyNetworks, Record};
use crate::state::view::View;

pub(super) fn apply<V: View>(overlay: &mut Overlay<'_, V>, command: &AccessCommand) -> ApplyResult<Outcome, V> {
    match command {
        AccessCommand::SetUp { entry, by } => set_owner(overlay, entry, Some(by.clone()), by)?,
        AccessCommand::TakeOver { entry, by } => {
            let before: Option<AccessOwner> = overlay.load(&key::access_owner(entry))?;
            set_owner(overlay, entry, before.and_then(|before| before.creator), by)?;
        }
        AccessCommand::Forget { entry } => {
            require(entry.id.len() <= limits::ID_BYTES, ErrorCode::InvalidField)?;
            overlay.remove(key::access_owner(entry));
            if let (AccessKind::ApiKey, Ok(id)) = (entry.kind, KeyId::new(entry.id.as_str()))
                && overlay.load::<ApiKey>(&key::api_key(&id))?.is_none()
            {
                overlay.remove(key::key_networks(&id));
            }
        }
        AccessCommand::LimitKey { key: id, networks } => {
            require(networks.len() <= KEY_NETWORKS, ErrorCode::InvalidField)?;
            match networks.is_empty() {
                true => overlay.remove(key::key_networks(id)),
                false => overlay.store(key::key_networks(id), &KeyNetworks { networks: networks.clone() }),
            }
        }
    }
    Ok(done(false))
}

fn set_owner<V: View>(
    overlay: &mut Overlay<'_, V>,
    entry: &AccessId,
    creator: Option<KeyId>,
    owner: &KeyId,
) -> ApplyResult<(), V> {
    require(entry.kind.is_transferable() && entry.id.len() <= limits::ID_BYTES, ErrorCode::InvalidField)?;
    let record = AccessOwner { entry: entry.clone(), creator, owner: owner.clone(), since_ms: overlay.time_ms };
    overlay.store(key::access_owner(entry), &record);
    Ok(())
}

pub fn owner<V: View>(meta: &V, entry: &AccessId) -> Result<Option<AccessOwner>, V::Error> {
    Ok(meta.get(&key::access_owner(entry))?.as_deref().map(AccessOwner::from_bytes))
}

pub fn owners<V: View>(meta: &V) -> Result<Vec<AccessOwner>, V::Error> {
    let all = meta.scan(&key::access_owners(), None, usize::MAX)?;
    Ok(all.iter().map(|(_, value)| AccessOwner::from_bytes(value)).collect())
}

/// The networks from which an API key works. An empty list allows all.
pub fn key_networks<V: View>(meta: &V, id: &KeyId) -> Result<Vec<IpNet>, V::Error> {
    Ok(meta.get(&key::key_networks(id))?.as_deref().map(KeyNetworks::from_bytes).unwrap_or_default().networks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::{AppCommand, NewApiKey, Scope};
    use crate::command::{ClusterCommand, Command};
    use crate::state::testing::{Shard, app};

    #[test]
    fn forgetting_a_live_key_keeps_its_networks() {
        let id = KeyId::new("key").unwrap();
        let of_app = |command| Command::Cluster(ClusterCommand::App { app: app(), command });
        let access = |command| Command::Cluster(ClusterCommand::Access { command: Box::new(command) });
        let forget = access(AccessCommand::Forget { entry: AccessId::new(Some(&app()), AccessKind::ApiKey, &id) });
        let scopes = vec![Scope::UsersWrite];
        let key = NewApiKey { name: "a".to_owned(), scopes, hash: [1; 32], expires_ms: None, last4: String::new() };
        let mut meta = Shard::founded();
        meta.one(of_app(AppCommand::Create { name: "Main".to_owned() }));
        meta.one(access(AccessCommand::LimitKey { key: id.clone(), networks: vec!["10.0.0.0/8".parse().unwrap()] }));
        meta.one(of_app(AppCommand::AddApiKey { id: id.clone(), key }));
        meta.one(forget.clone());
        assert_eq!(key_networks(&meta.state, &id).unwrap().len(), 1);
        meta.one(of_app(AppCommand::RevokeApiKey { id: id.clone() }));
        meta.one(forget);
        assert_eq!(key_networks(&meta.state, &id).unwrap(), []);
    }
}
