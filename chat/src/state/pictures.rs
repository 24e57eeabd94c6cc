//! Reads and writes the records of [`crate::picture`]. There are none below feature level 7, so that older commands are
//! applied as before.

use crate::group::{GroupChange, GroupSettings};
use crate::ids::{AppId, ConversationId, UserId};
use crate::picture::{AVATAR, is_reference, reference};
use crate::sealed::SealedText;
use crate::state::key;
use crate::state::overlay::{ApplyResult, CommandScope, Overlay};
use crate::state::record::{GroupPicture, Record, UserPicture};
use crate::state::view::View;

pub fn of_user<V: View>(home: &V, app: &AppId, user: &UserId) -> Result<Option<SealedText>, V::Error> {
    Ok(home.get(&key::user_picture(app, user))?.map(|value| UserPicture::from_bytes(&value).picture))
}

pub fn of_group<V: View>(view: &V, app: &AppId, group: &ConversationId) -> Result<Option<GroupPicture>, V::Error> {
    Ok(view.get(&key::group_picture(app, group))?.map(|value| GroupPicture::from_bytes(&value)))
}

/// The change that members see.
pub(crate) fn change_to(picture: &SealedText) -> GroupChange {
    GroupChange::Attribute { key: AVATAR.to_owned(), value: Some(reference(picture)) }
}

pub(crate) fn store_of_group<V: View>(overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, picture: &SealedText) {
    let record = GroupPicture { by: scope.actor.clone(), picture: picture.clone() };
    overlay.store(key::group_picture(scope.app, scope.conversation), &record);
}

/// Removes the group's picture, and the attribute if it still refers to it. The caller stores `settings`.
pub(crate) fn remove_of_group<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    settings: &mut GroupSettings,
) -> ApplyResult<(), V> {
    let key = key::group_picture(scope.app, scope.conversation);
    let Some(stored) = overlay.load::<GroupPicture>(&key)? else { return Ok(()) };
    overlay.remove(key);
    if settings.attributes.get(AVATAR) == Some(&reference(&stored.picture)) {
        settings.attributes.remove(AVATAR);
    }
    Ok(())
}

/// Returns the `avatar` of a new profile. Any reference keeps the user's picture, because a device may not know the
/// newest one. Every other value removes it.
pub(crate) fn keep_or_remove_of_user<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    avatar: &SealedText,
) -> ApplyResult<SealedText, V> {
    let key = key::user_picture(app, user);
    match overlay.load::<UserPicture>(&key)? {
        Some(stored) if is_reference(avatar.as_str()) => return Ok(SealedText::new(reference(&stored.picture))),
        Some(_) => overlay.remove(key),
        None => {}
    }
    Ok(avatar.clone())
}

#[cfg(test)]
#[path = "pictures_tests.rs"]
mod tests;
