//! The people and groups of a directory with the indexes of their names (the directory's shard).

use super::DirectoryScope;
use crate::command::Outcome;
use crate::directory::{DirectoryGroup, DirectoryPerson, NameHash, PersonStatus};
use crate::errors::ErrorCode;
use crate::ids::{GroupId, UserId};
use crate::sealed::Words;
use crate::state::key::directory as key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::query::DirectoryView;
use crate::state::record::{GroupOfName, PersonOfName};
use crate::state::view::View;
use crate::{limits, text};

pub(super) fn store_person<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    user: &UserId,
    person: &DirectoryPerson,
) -> ApplyResult<Outcome, V> {
    let DirectoryScope { app, name } = directory;
    require(person.details.check_len(limits::DIRECTORY_PERSON_BYTES).is_ok(), ErrorCode::InvalidField)?;
    // While they change, the groups are the old and the new ones.
    require(person.groups.len() <= 4 * limits::DIRECTORY_LOGIN_GROUPS, ErrorCode::LimitReached)?;
    let stored: Option<DirectoryPerson> = overlay.load(&key::person(app, name, user))?;
    if stored.as_ref() == Some(person) {
        return Ok(done(true));
    }
    require(person.version == stored.map_or(0, |stored| stored.version) + 1, ErrorCode::IdConflict)?;
    if person.status != PersonStatus::Deleted {
        if let Some(subject) = &person.subject {
            require(namesakes(overlay, directory, user, subject)?.is_empty(), ErrorCode::AccountExists)?;
        }
        let others = namesakes(overlay, directory, user, &person.login)?;
        require(!person.is_provisioned || !others.iter().any(|other| other.is_provisioned), ErrorCode::AccountExists)?;
    }
    forget_person(overlay, directory, user)?;
    for hash in person.names() {
        overlay.store(key::person_of_name(app, name, &hash, user), &PersonOfName { user: user.clone() });
    }
    overlay.store(key::person(app, name, user), person);
    Ok(done(false))
}

/// The other people with this name who are not deleted.
fn namesakes<V: View>(
    overlay: &Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    user: &UserId,
    hash: &NameHash,
) -> ApplyResult<Vec<DirectoryPerson>, V> {
    let people = DirectoryView { view: overlay, app, name }.people_of_name(hash).map_err(ApplyError::View)?;
    let others = people.into_iter().filter(|(other, person)| other != user && person.status != PersonStatus::Deleted);
    Ok(others.map(|(_, person)| person).collect())
}

pub(super) fn forget_person<V: View>(
    overlay: &mut Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    user: &UserId,
) -> ApplyResult<Outcome, V> {
    let Some(stored) = overlay.load::<DirectoryPerson>(&key::person(app, name, user))? else { return Ok(done(true)) };
    for hash in stored.names() {
        overlay.remove(key::person_of_name(app, name, &hash, user));
    }
    overlay.remove(key::person(app, name, user));
    Ok(done(false))
}

pub(super) fn store_group<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    group: GroupId,
    entry: &DirectoryGroup,
) -> ApplyResult<Outcome, V> {
    let DirectoryScope { app, name } = directory;
    let is_id_valid = entry.external_id.as_ref().is_none_or(|id| id.len() <= limits::DIRECTORY_NAME_BYTES);
    require(text::check_name(&entry.name).is_ok() && is_id_valid, ErrorCode::InvalidField)?;
    let name_key = key::group_of_name(app, name, &entry.name_hash);
    require(overlay.load::<GroupOfName>(&name_key)?.is_none_or(|named| named.group == group), ErrorCode::GroupExists)?;
    forget_group(overlay, directory, group)?;
    overlay.store(name_key, &GroupOfName { group });
    overlay.store(key::group(app, name, group), entry);
    Ok(done(false))
}

pub(super) fn forget_group<V: View>(
    overlay: &mut Overlay<'_, V>,
    DirectoryScope { app, name }: DirectoryScope<'_>,
    group: GroupId,
) -> ApplyResult<Outcome, V> {
    let Some(stored) = overlay.load::<DirectoryGroup>(&key::group(app, name, group))? else { return Ok(done(true)) };
    overlay.remove(key::group_of_name(app, name, &stored.name_hash));
    overlay.remove(key::group(app, name, group));
    Ok(done(false))
}
