//! Applies imports (ADR 125). An imported event is stored like any other, with its own time. It is in no feed, and
//! sessions read it from history.
//!
//! `progress`: one command's work on a conversation. `messages`, `groups`: its items.

mod groups;
mod messages;
mod progress;
#[cfg(test)]
mod tests;

use self::progress::ImportProgress;
use crate::command::{Original, Outcome, UserCommand};
use crate::errors::ErrorCode;
use crate::event::Committed;
use crate::ids::{AppId, ConversationId, UserId};
use crate::import::{ImportCommand, ImportContent, ImportItem, item_position};
use crate::limits;
use crate::sealed::SealedText;
use crate::state::messages::annotate;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done, require};
use crate::state::privacy::erasing;
use crate::state::record::{Account, Deactivated, ImportedHistory, ImportedId, ImportedPerson};
use crate::state::users::{account, items};
use crate::state::view::View;
use crate::state::{key, query};
use crate::user::{Profile, check_profile};

pub(crate) fn apply<V: View>(
    overlay: &mut Overlay<'_, V>,
    app: &AppId,
    command: &ImportCommand,
) -> ApplyResult<Outcome, V> {
    match command {
        ImportCommand::Account { user, profile, mail_address, is_active } => {
            create_account(overlay, (app, user), profile, mail_address.as_ref(), *is_active)
        }
        ImportCommand::AccountWithPicture { user, profile, mail_address, is_active, picture } => {
            require(crate::picture::fits(picture), ErrorCode::InvalidField)?;
            let outcome = create_account(overlay, (app, user), profile, mail_address.as_ref(), *is_active)?;
            if outcome == done(false) {
                items::set_picture(overlay, app, user, picture)?;
            }
            Ok(outcome)
        }
        ImportCommand::Person { source_id, subject, user } => {
            let key = key::imported_person(app, *source_id);
            let is_known = overlay.load::<ImportedPerson>(&key)?.is_some();
            if !is_known {
                overlay.store(key, &ImportedPerson { subject: *subject, user: user.clone() });
            }
            Ok(done(is_known))
        }
        ImportCommand::History { conversation, head, head_ms, items } => {
            require(items.len() <= limits::IMPORT_ITEMS, ErrorCode::LimitReached)?;
            // A shard gets a level a moment after the cluster. Until then it would let the member read everything.
            require(
                overlay.level >= crate::level::since::LATE_MEMBERS || !command.has_late_member(),
                ErrorCode::Unavailable,
            )?;
            let progress = ImportProgress::begin(overlay, app, conversation, (*head, *head_ms))?;
            add_items(overlay, progress, items)
        }
        ImportCommand::Expire { conversation, first, kept_from, originals } => {
            expire(overlay, (app, conversation), (*first, *kept_from), originals)
        }
    }
}

fn create_account<V: View>(
    overlay: &mut Overlay<'_, V>,
    (app, user): (&AppId, &UserId),
    profile: &Profile<SealedText>,
    mail_address: Option<&SealedText>,
    is_active: bool,
) -> ApplyResult<Outcome, V> {
    erasing::require_not_erasing(overlay, app, user)?;
    if overlay.load::<Account>(&key::account(app, user))?.is_some() {
        return Ok(done(true));
    }
    let has_valid_address = mail_address.is_none_or(|address| address.len() <= limits::SEALED_ADDRESS_BYTES);
    require(check_profile(profile).is_ok() && has_valid_address, ErrorCode::InvalidField)?;
    require(!erasing::has_begun(overlay, app, user)?, ErrorCode::UserErased)?;
    account::create(overlay, app, user, None)?;
    account::apply(overlay, app, user, &UserCommand::SetProfile { profile: profile.clone() })?;
    account::apply(overlay, app, user, &UserCommand::SetMailAddress { address: mail_address.cloned() })?;
    if !is_active {
        overlay.store(key::deactivated(app, user), &Deactivated { since_ms: overlay.time_ms });
    }
    Ok(done(false))
}

/// A refused item writes nothing, and the others are still added.
fn add_items<V: View>(
    overlay: &mut Overlay<'_, V>,
    mut progress: ImportProgress<'_>,
    items: &[ImportItem],
) -> ApplyResult<Outcome, V> {
    let command = overlay.position;
    for (number, item) in (0..).zip(items) {
        let id_key = key::imported_id(progress.app, progress.conversation, item.id);
        if overlay.load::<ImportedId>(&id_key)?.is_some() {
            continue;
        }
        if !matches!(item.content, ImportContent::Member { .. } | ImportContent::Ban { .. }) {
            progress.announce_members(overlay)?;
        }
        overlay.position = item_position(command, number);
        match add_item(overlay, &mut progress, item) {
            Ok(Some(remembered)) => overlay.store(id_key, &remembered),
            Ok(None) => {}
            Err(ApplyError::Rejected(_)) => progress.tally.refused += 1,
            Err(error) => return Err(error),
        }
    }
    overlay.position = command;
    progress.finish(overlay)
}

/// Returns what is remembered of the item. `None` if its message is unknown: a later run may bring both.
fn add_item<V: View>(
    overlay: &mut Overlay<'_, V>,
    progress: &mut ImportProgress<'_>,
    item: &ImportItem,
) -> ApplyResult<Option<ImportedId>, V> {
    let message = match &item.content {
        ImportContent::Message { .. } => return messages::add(overlay, progress, item).map(Some),
        ImportContent::Sent { seq } => return Ok(Some(ImportedId { seq: *seq, is_sent: true, editor: None })),
        ImportContent::Group { .. }
        | ImportContent::Member { .. }
        | ImportContent::Ban { .. }
        | ImportContent::Picture { .. }
        | ImportContent::Open { .. } => {
            groups::change(overlay, progress, item)?;
            return Ok(Some(ImportedId::default()));
        }
        ImportContent::JoinsLater => {
            groups::join_later(overlay, progress, &item.user)?;
            return Ok(Some(ImportedId::default()));
        }
        ImportContent::Edit { message, .. }
        | ImportContent::Reaction { message, .. }
        | ImportContent::Pin { message }
        | ImportContent::Vote { message, .. }
        | ImportContent::PollResult { message, .. } => *message,
    };
    let known = query::imported_id(&*overlay, progress.app, progress.conversation, message);
    let Some(target) = known.map_err(ApplyError::View)? else { return Ok(None) };
    if !target.is_sent {
        messages::change(overlay, progress, item, target)?;
    }
    Ok(Some(ImportedId::default()))
}

/// Like other deletions by retention, this makes no events.
fn expire<V: View>(
    overlay: &mut Overlay<'_, V>,
    (app, conversation): (&AppId, &ConversationId),
    (first, kept_from): (u64, u64),
    originals: &[Original],
) -> ApplyResult<Outcome, V> {
    let history_key = key::imported_history(app, conversation);
    let mut history: ImportedHistory = overlay.load(&history_key)?.unwrap_or_default();
    let Some(run) = history.runs.iter_mut().find(|run| run.first == first && run.kept_from < kept_from) else {
        return Ok(done(true));
    };
    run.kept_from = kept_from;
    for original in originals {
        let scope = CommandScope { app, conversation, actor: &original.author };
        annotate::remove_expired(overlay, &scope, original, original.seq)?;
    }
    overlay.store(history_key, &history);
    overlay.emit(Committed::Imported {
        app: app.clone(),
        conversation: conversation.clone(),
        head: history.last_seq,
        changed: originals.iter().map(|original| original.seq).collect(),
    });
    Ok(done(false))
}
