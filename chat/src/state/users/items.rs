//! The items of a user, on the user's home shard.
//!
//! Every item has the version of its last change, and an index from versions to items makes it cheap to read the
//! changes since a version. A removed item leaves a mark for devices that do not know of the removal yet. At the limit
//! the oldest marks are deleted, and devices behind them start from the beginning.

use crate::command::{MarksChange, Outcome, PairNews};
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::{AppId, ConversationId, UserId};
use crate::level::since;
use crate::sealed::SealedText;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, require};
use crate::state::privacy::erasing;
use crate::state::record::{ItemPlace, ItemsHead, ItemsInUse, ListEntry, Record, StoredItem, UserPicture};
use crate::state::view::View;
use crate::state::{key, pictures};
use crate::user::{self, Contact, Item, ItemKey, ItemValue, Marks, Profile, UserSettings};
use crate::{limits, picture};

/// The number of changes to read at once while searching for a removed item.
const FORGET_STEP: usize = 16;

pub(crate) fn set_profile<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    profile: &Profile<SealedText>,
) -> ApplyResult<Outcome, V> {
    require(user::check_profile(profile).is_ok(), ErrorCode::InvalidField)?;
    let profile =
        Profile { avatar: pictures::keep_or_remove_of_user(work, app, user, &profile.avatar)?, ..profile.clone() };
    let value = (profile != Profile::default()).then_some(ItemValue::Profile(profile));
    set(work, app, user, ItemKey::Profile, value)
}

pub(crate) fn set_picture<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    picture: &SealedText,
) -> ApplyResult<Outcome, V> {
    require(picture::fits(picture), ErrorCode::InvalidField)?;
    let profile = Profile { avatar: SealedText::new(picture::reference(picture)), ..stored_profile(work, app, user)? };
    let outcome = set(work, app, user, ItemKey::Profile, Some(ItemValue::Profile(profile)))?;
    work.store(key::user_picture(app, user), &UserPicture { picture: picture.clone() });
    Ok(outcome)
}

pub(crate) fn stored_profile<V: View>(
    overlay: &Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
) -> ApplyResult<Profile<SealedText>, V> {
    Ok(match load_value(overlay, app, user, &ItemKey::Profile)? {
        Some(ItemValue::Profile(profile)) => profile,
        _ => Profile::default(),
    })
}

pub(crate) fn set_settings<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    settings: UserSettings,
) -> ApplyResult<Outcome, V> {
    // Default values are stored too, because the app may have another default for users without settings.
    set(work, app, user, ItemKey::Settings, Some(ItemValue::Settings(settings)))
}

/// Sets the user's own notes about a contact, or about a pending one.
pub(crate) fn describe_contact<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    of: &UserId,
    remark: &SealedText,
    tags: &[SealedText],
) -> ApplyResult<Outcome, V> {
    require(user::check_remark(remark, tags).is_ok(), ErrorCode::InvalidField)?;
    let key = ItemKey::Contact(of.clone());
    let Some(ItemValue::Contact(contact)) = load_value(work, app, user, &key)? else {
        return Err(ApplyError::Rejected(ErrorCode::UserNotFound));
    };
    let contact = Contact { remark: remark.clone(), tags: tags.to_vec(), ..contact };
    set(work, app, user, key, Some(ItemValue::Contact(contact)))
}

pub(crate) fn mark<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    conversation: &ConversationId,
    change: &MarksChange,
) -> ApplyResult<Outcome, V> {
    let listed = work.load::<ListEntry>(&key::list_entry(app, user, conversation))?;
    require(listed.is_some(), ErrorCode::NotAMember)?;
    let key = ItemKey::Marks(conversation.clone());
    let mut marks = match load_value(work, app, user, &key)? {
        Some(ItemValue::Marks(marks)) => marks,
        _ => Marks::default(),
    };
    let MarksChange { pinned, muted_until_ms, unread, draft } = change;
    marks.pinned = pinned.unwrap_or(marks.pinned);
    marks.muted_until_ms = muted_until_ms.unwrap_or(marks.muted_until_ms);
    marks.unread = unread.unwrap_or(marks.unread);
    if let Some(draft) = draft {
        require(user::check_draft(draft).is_ok(), ErrorCode::InvalidField)?;
        marks.draft.clone_from(draft);
    }
    let value = (marks != Marks::default()).then_some(ItemValue::Marks(marks));
    set(work, app, user, key, value)
}

/// Applies changes of relations from the conversations' shards. The newest change of each pair counts, in any order of
/// arrival. If the user has no space for another item, the change is dropped.
pub(crate) fn apply_pair_news<V: View>(work: &mut Overlay<'_, V>, news: &[PairNews]) -> ApplyResult<Outcome, V> {
    let mut changed = false;
    for PairNews { app, user, peer, stamp, contact, blocked_ms } in news {
        if erasing::has_begun(work, app, user)? {
            continue;
        }
        let key = ItemKey::Contact(peer.clone());
        let contact = match contact {
            Some(news) => {
                let (remark, tags) = match load_value(work, app, user, &key)? {
                    Some(ItemValue::Contact(known)) => (known.remark, known.tags),
                    _ => Default::default(),
                };
                Some(ItemValue::Contact(Contact { remark, tags, ..news.clone() }))
            }
            None => None,
        };
        for (key, value) in [(key, contact), (ItemKey::Blocked(peer.clone()), blocked_ms.map(ItemValue::Blocked))] {
            match store_item(work, app, user, key, value, Some(*stamp)) {
                Ok(put) => changed |= put,
                Err(ApplyError::Rejected(_)) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(done(!changed))
}

pub(crate) fn load_value<V: View>(
    work: &Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    key: &ItemKey,
) -> ApplyResult<Option<ItemValue<SealedText>>, V> {
    Ok(work.load::<StoredItem>(&key::user_item(app, user, key))?.and_then(|item| item.value))
}

pub(super) fn set<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    key: ItemKey,
    value: Option<ItemValue<SealedText>>,
) -> ApplyResult<Outcome, V> {
    store_item(work, app, user, key, value, None).map(|changed| done(!changed))
}

/// `stamp` belongs to changes that may arrive twice or late.
fn store_item<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    key: ItemKey,
    value: Option<ItemValue<SealedText>>,
    stamp: Option<u64>,
) -> ApplyResult<bool, V> {
    let record_key = key::user_item(app, user, &key);
    let stored: Option<StoredItem> = work.load(&record_key)?;
    let known_stamp = stored.as_ref().map_or(0, |known| known.stamp);
    if stamp.is_some_and(|stamp| stored.is_some() && stamp <= known_stamp) {
        return Ok(false);
    }
    let stamp = stamp.unwrap_or(known_stamp);
    let head_key = key::user_items_head(app, user);
    let mut head: ItemsHead = work.load(&head_key)?.unwrap_or_default();
    let is_block = matches!(key, ItemKey::Blocked(_)) && work.level >= since::ITEMS_MAKE_ROOM;
    match stored {
        Some(known) if known.value == value => {
            work.store(record_key, &StoredItem { stamp, ..known });
            return Ok(false);
        }
        None if value.is_none() => return Ok(false),
        Some(known) => work.remove(key::user_change(app, user, known.version)),
        None => {
            if head.items as usize >= limits::USER_ITEMS {
                match remove_oldest_deleted(work, app, user, &mut head) {
                    // The block is in force already, and its user must be able to find and end it.
                    Err(ApplyError::Rejected(_)) if is_block && (head.items as usize) < 2 * limits::USER_ITEMS => {}
                    made_room => made_room?,
                }
            }
            head.items += 1;
        }
    }
    head.version += 1;
    let version = head.version;
    work.store(head_key, &head);
    work.store(key::user_change(app, user, version), &ItemPlace { key: key.clone() });
    work.store(record_key, &StoredItem { version, stamp, value: value.clone() });
    if head.items as usize >= limits::USER_ITEMS
        && work.level >= since::ITEMS_MAKE_ROOM
        && !has_found_room(work, app, user)?
    {
        // A refusal stores nothing, so the search is done ahead of it.
        let in_use = oldest_deleted(work, app, user)?.map_or(version, |(_, deleted)| deleted - 1);
        work.store(key::user_items_in_use(app, user), &ItemsInUse { version: in_use });
    }
    let item = Item { version, key, value };
    work.emit(Committed::ItemChanged { app: app.clone(), user: user.clone(), item: Box::new(item) });
    Ok(true)
}

/// True if the last search has stopped before a removed item that is still there.
fn has_found_room<V: View>(work: &Overlay<'_, V>, app: &AppId, user: &UserId) -> ApplyResult<bool, V> {
    let Some(in_use) = work.load::<ItemsInUse>(&key::user_items_in_use(app, user))? else { return Ok(false) };
    let Some(next) = work.load::<ItemPlace>(&key::user_change(app, user, in_use.version + 1))? else {
        return Ok(false);
    };
    Ok(load_value(work, app, user, &next.key)?.is_none())
}

/// True if the item only archives a conversation until its next message, and the conversation has left the list.
fn is_spent<V: View>(work: &Overlay<'_, V>, app: &AppId, user: &UserId, key: &ItemKey) -> ApplyResult<bool, V> {
    let (ItemKey::Arrangement(conversation), true) = (key, work.level >= since::ITEMS_MAKE_ROOM) else {
        return Ok(false);
    };
    let Some(ItemValue::Arrangement(arranged)) = load_value(work, app, user, key)? else { return Ok(false) };
    let entry = work.load::<ListEntry>(&key::list_entry(app, user, conversation))?;
    Ok(arranged.returns_after.is_some() && arranged.folders.is_empty() && entry.is_none_or(|it| it.order.is_none()))
}

/// Called when the conversation has left the user's list.
pub(super) fn remove_if_spent<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    conversation: &ConversationId,
) -> ApplyResult<(), V> {
    let key = ItemKey::Arrangement(conversation.clone());
    if is_spent(work, app, user, &key)? {
        set(work, app, user, key, None)?;
    }
    Ok(())
}

/// Forgets the oldest removed item, to free space.
fn remove_oldest_deleted<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    head: &mut ItemsHead,
) -> ApplyResult<(), V> {
    let (key, version) = oldest_deleted(work, app, user)?.ok_or(ApplyError::Rejected(ErrorCode::LimitReached))?;
    work.remove(key::user_item(app, user, &key));
    work.remove(key::user_change(app, user, version));
    head.items -= 1;
    head.forgotten = version;
    Ok(())
}

/// The item that was removed first, or that was spent before feature level 9, with its version.
fn oldest_deleted<V: View>(
    work: &Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
) -> ApplyResult<Option<(ItemKey, u64)>, V> {
    let prefix = key::user_changes(app, user);
    let in_use: Option<ItemsInUse> = work.load(&key::user_items_in_use(app, user))?;
    let mut after = in_use.map(|in_use| key::user_change(app, user, in_use.version));
    loop {
        let changes = View::scan(work, &prefix, after.as_deref(), FORGET_STEP).map_err(ApplyError::View)?;
        for (_, place) in &changes {
            let ItemPlace { key } = Record::from_bytes(place);
            let Some(item) = work.load::<StoredItem>(&key::user_item(app, user, &key))? else { continue };
            if item.value.is_none() || is_spent(work, app, user, &key)? {
                return Ok(Some((key, item.version)));
            }
        }
        match changes.last() {
            Some((last, _)) if changes.len() == FORGET_STEP => after = Some(last.clone()),
            _ => return Ok(None),
        }
    }
}

#[cfg(test)]
#[path = "items_tests.rs"]
mod tests;
