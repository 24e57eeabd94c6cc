//! Scheduled messages and reminders, on their owner's home shard. The log decides between the owner's change and the
//! step of the leader that carries an item out: the one that comes second is rejected.

use crate::app::is_system;
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::{AppId, ClientMsgId, UserId};
use crate::later::{LaterCommand, LaterStage};
use crate::limits;
use crate::sealed::{SealedText, Words};
use crate::state::key;
use crate::state::overlay::{ApplyError, ApplyResult, Overlay, done, made, require};
use crate::state::record::{Account, LaterCount, LaterDue, Record, StoredLater};
use crate::state::view::View;

/// Identifies an item.
#[derive(Clone, Copy)]
struct LaterKey<'a> {
    app: &'a AppId,
    user: &'a UserId,
    id: ClientMsgId,
}

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    user: &UserId,
    command: &LaterCommand,
) -> ApplyResult<Outcome, V> {
    let (LaterCommand::Set { id, .. }
    | LaterCommand::Withdraw { id, .. }
    | LaterCommand::Advance { id, .. }
    | LaterCommand::Remove { id, .. }) = *command;
    let item = LaterKey { app, user, id };
    let stored: Option<StoredLater> = overlay.load(&key::later::item(app, user, id))?;
    let too_late = || ApplyError::Rejected(ErrorCode::TooLate);
    match command {
        LaterCommand::Set { at_ms, content, from_backend, replace, .. } => {
            let new = waiting(overlay, *at_ms, content, *from_backend);
            set(overlay, item, stored, new, *replace)
        }
        LaterCommand::Withdraw { from_backend, .. } => {
            let stored = stored.filter(|stored| stored.from_backend || !from_backend).ok_or_else(too_late)?;
            require(!matches!(stored.stage, LaterStage::Sending { .. }), ErrorCode::TooLate)?;
            remove(overlay, item, &stored)
        }
        LaterCommand::Advance { version, stage, due_ms, .. } => {
            let stored = stored.filter(|stored| stored.version == *version).ok_or_else(too_late)?;
            overlay.remove(key::later::due(stored.due_ms, app, user, id));
            if stored.stage.state() != stage.state() {
                announce(overlay, item);
            }
            let version = overlay.log_index;
            store(overlay, item, &StoredLater { version, due_ms: *due_ms, stage: *stage, ..stored });
            Ok(made(version))
        }
        LaterCommand::Remove { version, .. } => {
            let stored = stored.filter(|stored| stored.version == *version).ok_or_else(too_late)?;
            remove(overlay, item, &stored)
        }
    }
}

fn waiting<V: View>(overlay: &Overlay<'_, V>, at_ms: u64, content: &SealedText, from_backend: bool) -> StoredLater {
    let version = overlay.log_index;
    StoredLater { version, at_ms, due_ms: at_ms, stage: LaterStage::Waiting, from_backend, content: content.clone() }
}

fn set<V: View>(
    overlay: &mut Overlay<'_, V>,
    item: LaterKey<'_>,
    stored: Option<StoredLater>,
    new: StoredLater,
    replace: bool,
) -> ApplyResult<Outcome, V> {
    let LaterKey { app, user, id } = item;
    require(new.content.check_len(limits::LATER_BYTES).is_ok(), ErrorCode::LimitReached)?;
    match stored {
        Some(stored) => {
            require(stored.from_backend || !new.from_backend, ErrorCode::IdConflict)?;
            if !replace {
                return Ok(done(true));
            }
            require(stored.stage == LaterStage::Waiting, ErrorCode::TooLate)?;
            overlay.remove(key::later::due(stored.due_ms, app, user, id));
        }
        None => {
            require(!replace, ErrorCode::TooLate)?;
            let exists = is_system(user) || overlay.load::<Account>(&key::account(app, user))?.is_some();
            require(exists, ErrorCode::UserNotFound)?;
            let LaterCount { items } = overlay.load(&key::later::count(app, user))?.unwrap_or_default();
            let max = if is_system(user) { limits::LATER_ITEMS_OF_APP } else { limits::LATER_ITEMS };
            require(items < max, ErrorCode::LimitReached)?;
            overlay.store(key::later::count(app, user), &LaterCount { items: items + 1 });
        }
    }
    store(overlay, item, &new);
    announce(overlay, item);
    Ok(done(false))
}

fn store<V: View>(overlay: &mut Overlay<'_, V>, LaterKey { app, user, id }: LaterKey<'_>, stored: &StoredLater) {
    let due = LaterDue { due_ms: stored.due_ms, app: app.clone(), user: user.clone(), id };
    overlay.store(key::later::due(stored.due_ms, app, user, id), &due);
    overlay.store(key::later::item(app, user, id), stored);
}

fn remove<V: View>(overlay: &mut Overlay<'_, V>, item: LaterKey<'_>, stored: &StoredLater) -> ApplyResult<Outcome, V> {
    let LaterKey { app, user, id } = item;
    let count = key::later::count(app, user);
    match overlay.load::<LaterCount>(&count)? {
        Some(LaterCount { items }) if items > 1 => overlay.store(count, &LaterCount { items: items - 1 }),
        _ => overlay.remove(count),
    }
    overlay.remove(key::later::due(stored.due_ms, app, user, id));
    overlay.remove(key::later::item(app, user, id));
    announce(overlay, item);
    Ok(done(false))
}

fn announce<V: View>(overlay: &mut Overlay<'_, V>, LaterKey { app, user, .. }: LaterKey<'_>) {
    overlay.emit(Committed::LaterChanged { app: app.clone(), user: user.clone() });
}

/// Takes an item of an erased user out of the order of time. `item` is its key and its record.
pub(crate) fn remove_due<V: View>(overlay: &mut Overlay<'_, V>, app: &AppId, user: &UserId, item: (&[u8], &[u8])) {
    let (item_key, record) = item;
    if let Some(id) = key::later::parse_id(item_key) {
        overlay.remove(key::later::due(StoredLater::from_bytes(record).due_ms, app, user, ClientMsgId(id)));
    }
}

#[cfg(test)]
#[path = "later_tests.rs"]
mod tests;
