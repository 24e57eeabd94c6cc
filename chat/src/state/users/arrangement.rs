//! The archive, hidden conversations and folders of a user, as items on the home shard.
//!
//! A message changes nothing here. An archived conversation has the seq after which it returns, and readers compare that
//! with its last message.

use uuid::Uuid;

use super::items::{load_value, set};
use crate::arrangement::{ArrangeCommand, Arrangement, ArrangementChange, Folder, is_valid_move};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;
use crate::sealed::{SealedText, Words};
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, require};
use crate::state::record::{ListEntry, Record, StoredItem};
use crate::state::view::View;
use crate::state::{key, query};
use crate::user::{ItemKey, ItemValue};

pub(crate) fn apply<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    command: &ArrangeCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        ArrangeCommand::Conversation { conversation, change } => arrange(work, app, user, conversation, change),
        ArrangeCommand::SetFolder { id, folder } => set_folder(work, app, user, *id, folder),
        // Arrangements keep the id until they change: there may be thousands of them.
        ArrangeCommand::RemoveFolder { id } => set(work, app, user, ItemKey::Folder(*id), None),
    }
}

fn arrange<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    conversation: &ConversationId,
    ArrangementChange { shelf, returns_after, folders }: &ArrangementChange,
) -> ApplyResult<Outcome, V> {
    require(is_valid_move(*shelf, *returns_after), ErrorCode::InvalidField)?;
    let listed = work.load::<ListEntry>(&key::list_entry(app, user, conversation))?;
    require(listed.is_some(), ErrorCode::NotAMember)?;
    let mut arrangement = query::arrangement(&*work, app, user, conversation).map_err(ApplyError::View)?;
    if let Some(shelf) = *shelf {
        arrangement.shelf = shelf;
        arrangement.returns_after = *returns_after;
    }
    let wanted = std::mem::take(&mut arrangement.folders);
    // Another device may have removed one of the folders a moment ago.
    for id in folders.as_ref().unwrap_or(&wanted) {
        if !arrangement.folders.contains(id) && load_value(work, app, user, &ItemKey::Folder(*id))?.is_some() {
            arrangement.folders.push(*id);
        }
    }
    let value = (arrangement != Arrangement::default()).then_some(ItemValue::Arrangement(arrangement));
    set(work, app, user, ItemKey::Arrangement(conversation.clone()), value)
}

fn set_folder<V: View>(
    work: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    id: Uuid,
    folder: &Folder<SealedText>,
) -> ApplyResult<Outcome, V> {
    require(!folder.name.is_empty() && folder.name.check_label().is_ok(), ErrorCode::InvalidField)?;
    let key = ItemKey::Folder(id);
    if load_value(work, app, user, &key)?.is_none() {
        let records = work.scan(&key::folders(app, user), limits::USER_ITEMS)?;
        let folders = records.iter().filter(|(_, item)| StoredItem::from_bytes(item).value.is_some());
        require(folders.count() < limits::FOLDERS, ErrorCode::LimitReached)?;
    }
    set(work, app, user, key, Some(ItemValue::Folder(folder.clone())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::arrangement::Shelf;
    use crate::command::{Command, ListChange, UserCommand};
    use crate::state::testing::{Shard, app, duplicate, group, ok, rejected, user};

    fn alice(command: ArrangeCommand) -> Command {
        Command::User { app: app(), user: user("alice"), command: UserCommand::Arrange { command } }
    }

    fn folder(id: u128, name: &str) -> Command {
        let folder = Folder { name: SealedText::new(name), order: 0 };
        alice(ArrangeCommand::SetFolder { id: Uuid::from_u128(id), folder })
    }

    fn remove_folder(id: u128) -> Command {
        alice(ArrangeCommand::RemoveFolder { id: Uuid::from_u128(id) })
    }

    fn shelve(shelf: Shelf, returns_after: Option<u64>) -> Command {
        let change = ArrangementChange { shelf: Some(shelf), returns_after, folders: None };
        alice(ArrangeCommand::Conversation { conversation: group(1), change })
    }

    fn put_into(ids: &[u128]) -> Command {
        let folders = Some(ids.iter().copied().map(Uuid::from_u128).collect());
        let change = ArrangementChange { folders, ..ArrangementChange::default() };
        alice(ArrangeCommand::Conversation { conversation: group(1), change })
    }

    fn stored(shard: &Shard) -> Option<Arrangement> {
        query::arrangements(&shard.state, &app(), &user("alice")).unwrap().remove(&group(1))
    }

    #[test]
    fn shelf_and_folders_change_independently_and_the_default_is_not_stored() {
        let mut shard = Shard::default();
        assert_eq!(shard.one(shelve(Shelf::Archive, None)), rejected(ErrorCode::NotAMember));
        let change = ListChange { app: app(), user: user("alice"), conversation: group(1), seq: 1, listed: true };
        shard.one(Command::ListChanges { changes: vec![change] });
        assert_eq!(shard.one(shelve(Shelf::Main, Some(7))), rejected(ErrorCode::InvalidField));
        assert_eq!(shard.one(shelve(Shelf::Archive, Some(7))), ok(0));
        assert_eq!(shard.one(shelve(Shelf::Archive, Some(7))), duplicate(0));
        shard.one(folder(1, "Work"));
        assert_eq!(shard.one(put_into(&[1, 2, 1])), ok(0));
        let folders = vec![Uuid::from_u128(1)];
        let archived = Arrangement { shelf: Shelf::Archive, returns_after: Some(7), folders: folders.clone() };
        assert_eq!(stored(&shard), Some(archived));
        shard.one(shelve(Shelf::Hidden, None));
        assert_eq!(stored(&shard), Some(Arrangement { shelf: Shelf::Hidden, returns_after: None, folders }));
        shard.one(remove_folder(1));
        shard.one(shelve(Shelf::Main, None));
        assert_eq!(stored(&shard), None);
    }

    #[test]
    fn at_the_limit_folders_can_be_renamed_and_a_removed_one_makes_room() {
        let mut shard = Shard::default();
        assert_eq!(shard.one(folder(0, "")), rejected(ErrorCode::InvalidField));
        for id in 0..limits::FOLDERS as u128 {
            assert_eq!(shard.one(folder(id, "Work")), ok(0));
        }
        assert_eq!(shard.one(folder(99, "More")), rejected(ErrorCode::LimitReached));
        assert_eq!(shard.one(folder(3, "Family")), ok(0));
        assert_eq!((shard.one(remove_folder(3)), shard.one(remove_folder(3))), (ok(0), duplicate(0)));
        assert_eq!(shard.one(folder(99, "More")), ok(0));
    }
}
