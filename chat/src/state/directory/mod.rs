//! Directories ([`crate::directory`]): their lists, and the accounts and groups that they own.

mod accounts;
mod groups;
mod index;
mod lists;
#[cfg(test)]
mod tests;

use crate::command::Outcome;
use crate::directory::DirectoryCommand;
use crate::errors::ErrorCode;
use crate::ids::{AppId, KeyId};
use crate::state::cluster::app::{require_app, store_api_key};
use crate::state::key;
use crate::state::overlay::{ApplyResult, Overlay, done, require};
use crate::state::record::{LinkedStaff, ScimKey, StaffAccount};
use crate::state::view::View;

pub(crate) use accounts::apply_local_command;
pub(crate) use groups::require_not_owned;

/// The directory of a command.
#[derive(Clone, Copy)]
pub(crate) struct DirectoryScope<'a> {
    pub(crate) app: &'a AppId,
    pub(crate) name: &'a KeyId,
}

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    directory: DirectoryScope<'_>,
    command: &DirectoryCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        DirectoryCommand::StorePerson { user, person } => lists::store_person(overlay, directory, user, person),
        DirectoryCommand::ForgetPerson { user } => lists::forget_person(overlay, directory, user),
        DirectoryCommand::StoreGroup { group, entry } => lists::store_group(overlay, directory, *group, entry),
        DirectoryCommand::ForgetGroup { group } => lists::forget_group(overlay, directory, *group),
        DirectoryCommand::LinkAccount { user, takes_over } => accounts::link(overlay, directory, user, *takes_over),
        DirectoryCommand::DescribeAccount { user, profile } => accounts::describe(overlay, directory, user, profile),
        DirectoryCommand::SetEnabled { user, is_enabled } => {
            accounts::set_enabled(overlay, directory, user, *is_enabled)
        }
        DirectoryCommand::UpdateGroup { group, name, joining, leaving, members_max } => {
            let update = groups::GroupUpdate { name, joining, leaving, members_max: *members_max };
            groups::update(overlay, directory, *group, &update)
        }
        DirectoryCommand::DissolveGroup { group } => groups::dissolve(overlay, directory, *group),
        DirectoryCommand::AddKey { id, key: new, takes_over, covers_staff } => {
            let outcome = store_api_key(overlay, directory.app, id, new, None, None)?;
            let scim_key = ScimKey {
                app: directory.app.clone(),
                directory: directory.name.clone(),
                takes_over: *takes_over,
                covers_staff: *covers_staff,
            };
            overlay.store(key::directory::scim_key(id), &scim_key);
            Ok(outcome)
        }
        DirectoryCommand::SetDomains { domains } => {
            require_app(overlay, directory.app)?;
            overlay.store(key::directory::domains(directory.app, directory.name.as_str()), domains);
            Ok(done(false))
        }
        DirectoryCommand::UnlinkAccount { user } => accounts::unlink(overlay, directory, user),
        DirectoryCommand::Index { user, change } => index::change(overlay, directory.app, user, change),
        DirectoryCommand::LinkStaff { staff, user } => {
            require(overlay.load::<StaffAccount>(&key::staff(staff))?.is_some(), ErrorCode::NoSuchResource)?;
            let key = key::directory::linked_staff(staff);
            let link = LinkedStaff { app: directory.app.clone(), user: user.clone() };
            let is_same = overlay.load::<LinkedStaff>(&key)?.as_ref() == Some(&link);
            overlay.store(key, &link);
            Ok(done(is_same))
        }
    }
}
