//! Applies one log entry. Each command is dispatched to the module of its family.

use std::cell::Cell;

use bytes::Bytes;

use crate::command::{Command, ConversationCommand, EntryBatch, Outcome};
use crate::errors::ErrorCode;
use crate::state::cluster::{self, founding, level};
use crate::state::directory::{self, DirectoryScope};
use crate::state::groups::{admission, group, joining, live, membership, moderation, pair};
use crate::state::incidents::containment;
use crate::state::messages::review::HeldContent;
use crate::state::messages::{annotate, broadcast, call, life, message, poll, read, retention, review};
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay, done};
use crate::state::privacy::erasure;
use crate::state::threads::following;
use crate::state::users::{items, list};
use crate::state::view::{Delta, View};
use crate::state::{feed, hold, import, outbox, query, rules, sequence};

/// Applies the entry at `log_index` to the state seen through `view`.
///
/// The commands of an entry see the changes of earlier ones. A command that is not possible results in
/// [`Outcome::Rejected`] and writes nothing. Only errors of the view abort the entry.
pub fn apply<V: View>(view: &V, log_index: u64, batch: &EntryBatch) -> Result<Delta, V::Error> {
    let error = Cell::new(None);
    let fail = |cause| {
        error.set(Some(cause));
        ReadFailed
    };
    let view = AnyView {
        get: &|key| view.get(key).map_err(fail),
        scan: &|prefix, after, limit| view.scan(prefix, after, limit).map_err(fail),
    };
    apply_entry(&view, log_index, batch).map_err(|ReadFailed| error.take().expect("a failed read leaves its error"))
}

/// Hides the type of a view, so that the state machine is compiled once instead of once for each view in each crate.
struct AnyView<'v> {
    get: &'v ReadOne<'v>,
    scan: &'v ReadRange<'v>,
}

type ReadOne<'v> = dyn Fn(&[u8]) -> Result<Option<Bytes>, ReadFailed> + 'v;
type ReadRange<'v> = dyn Fn(&[u8], Option<&[u8]>, usize) -> Result<Vec<(Bytes, Bytes)>, ReadFailed> + 'v;

struct ReadFailed;

impl View for AnyView<'_> {
    type Error = ReadFailed;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, ReadFailed> {
        (self.get)(key)
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, ReadFailed> {
        (self.scan)(prefix, after, limit)
    }
}

fn apply_entry(view: &AnyView<'_>, log_index: u64, batch: &EntryBatch) -> Result<Delta, ReadFailed> {
    let mut overlay = Overlay::new(view, log_index, batch.time_ms);
    overlay.level = query::level(view)?;
    let mut outcomes = Vec::with_capacity(batch.commands.len());
    for (position, command) in (0..).zip(&batch.commands) {
        overlay.position = position;
        outcomes.push(match apply_command(&mut overlay, command) {
            Ok(outcome) => outcome,
            Err(ApplyError::Rejected(code)) => Outcome::Rejected(code),
            Err(ApplyError::View(error)) => return Err(error),
        });
        hold::preserve_overwritten(&mut overlay, view)?;
    }
    match feed::record_events(&mut overlay) {
        Err(ApplyError::View(error)) => Err(error),
        // Recording events rejects nothing.
        Ok(()) | Err(ApplyError::Rejected(_)) => Ok(overlay.finish(outcomes)),
    }
}

fn apply_command<V: View>(overlay: &mut Overlay<'_, V>, command: &Command) -> ApplyResult<Outcome, V> {
    match command {
        Command::Cluster(command) => founding::apply(overlay, command),
        Command::User { app, user, command } => directory::apply_local_command(overlay, app, user, command),
        Command::Conversation { app, conversation, actor, command } => {
            apply_to_conversation(overlay, &CommandScope { app, conversation, actor }, command)
        }
        Command::OutboxDelivered { through } => outbox::mark_delivered(overlay, *through),
        Command::ListChanges { changes } => list::change(overlay, changes),
        Command::Compare => Ok(done(false)),
        Command::Retention(command) => retention::apply(overlay, command),
        Command::ListsRestored { entries } => list::restore(overlay, entries),
        Command::PairNews { news } => items::apply_pair_news(overlay, news),
        Command::Security(command) => containment::apply(overlay, command),
        Command::LegalHold(command) => hold::apply(overlay, command),
        Command::RecordAudience { app, conversation, seq, audience } => {
            crate::state::audience::record_late(overlay, app, conversation, *seq, audience)
        }
        Command::SetRules { app, rules } => {
            overlay.store(crate::state::key::app_rules(app), rules);
            Ok(done(false))
        }
        Command::IndexAttributes { app, after, groups, is_last } => {
            crate::state::attributes::index(overlay, app, *after, groups, *is_last)
        }
        Command::Broadcast { app, id, command } => cluster::broadcast::apply(overlay, app, *id, command),
        Command::Directory { app, directory: name, command } => {
            directory::apply(overlay, DirectoryScope { app, name }, command)
        }
        Command::Import { app, command } => import::apply(overlay, app, command),
        Command::Upgrade { level } => level::upgrade(overlay, *level),
        Command::Feed { app, command } => feed::apply(overlay, app, command),
        Command::FromBackend { app, conversation, actor, command } => {
            apply_from_backend(overlay, &CommandScope { app, conversation, actor }, command)
        }
    }
}

/// A backend's messages have the same effects as those of users.
fn apply_from_backend<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<Outcome, V> {
    if broadcast::is_message(scope, command) {
        return broadcast::send(overlay, scope, |overlay| apply_to_conversation(overlay, scope, command));
    }
    let outcome = apply_to_conversation(overlay, scope, command)?;
    if let (ConversationCommand::Hold { client_msg_id, .. }, true) = (command, outcome == done(false)) {
        review::mark_from_backend(overlay, scope, *client_msg_id);
    }
    Ok(outcome)
}

/// Live rooms are looked up only after a refusal, so that the messages of members need no further read.
fn apply_to_conversation<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<Outcome, V> {
    moderation::require_not_muted(overlay, scope, command)?;
    if let Some(first_outcome) = rules::check(overlay, scope, command)? {
        return Ok(first_outcome);
    }
    match dispatch(overlay, scope, command) {
        Err(ApplyError::Rejected(ErrorCode::NotAMember)) if command.admits_to_live_room() => {
            live::admit(overlay, scope, command.is_report(), |overlay| dispatch(overlay, scope, command))
        }
        result => result,
    }
}

fn dispatch<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    command: &ConversationCommand,
) -> ApplyResult<Outcome, V> {
    sequence::require_allowed_for_app(scope, command, overlay.level)?;
    directory::require_not_owned(overlay, scope, command)?;
    match command {
        ConversationCommand::Send { client_msg_id, digest, body, relations } => {
            message::send(overlay, scope, *client_msg_id, *digest, body, relations.as_deref())
        }
        ConversationCommand::CreateGroup { name, members, kind } => {
            group::create(overlay, scope, name, members, *kind, &[])
        }
        ConversationCommand::CreateGroupWith { name, members, kind, settings } => {
            group::create(overlay, scope, name, members, *kind, settings)
        }
        ConversationCommand::Join { invite, text } => joining::join(overlay, scope, invite.as_ref(), text),
        ConversationCommand::Leave => membership::leave(overlay, scope),
        ConversationCommand::Invite { users } => membership::invite(overlay, scope, users),
        ConversationCommand::Kick { user } => membership::kick(overlay, scope, user),
        ConversationCommand::SetRole { user, role } => {
            let outcome = group::set_role(overlay, scope, user, *role)?;
            admission::remove_ended_invites(overlay, scope, outcome)
        }
        ConversationCommand::MarkRead { seq } => read::mark(overlay, scope, *seq),
        ConversationCommand::MarkReadFor { seq, viewers } => read::mark_for(overlay, scope, *seq, viewers),
        ConversationCommand::Thread { thread, change } => following::change(overlay, scope, *thread, *change),
        ConversationCommand::ChangeGroup { change } => {
            let outcome = group::change(overlay, scope, change)?;
            admission::remove_ended_invites(overlay, scope, outcome)
        }
        ConversationCommand::SetPicture { picture } => group::set_picture(overlay, scope, picture),
        ConversationCommand::SetLive { rate } => live::set(overlay, scope, *rate),
        ConversationCommand::Ban { user, duration_ms } => moderation::ban(overlay, scope, user, *duration_ms),
        ConversationCommand::Unban { user } => moderation::unban(overlay, scope, user),
        ConversationCommand::Mute { user, duration_ms } => moderation::mute(overlay, scope, user, *duration_ms),
        ConversationCommand::Unmute { user } => moderation::unmute(overlay, scope, user),
        ConversationCommand::SetNickname { nickname } => membership::set_nickname(overlay, scope, nickname.as_ref()),
        ConversationCommand::AnswerJoin { user, accept } => joining::answer(overlay, scope, user, *accept),
        ConversationCommand::AddInvite { code, life_ms, uses } => {
            joining::add_invite(overlay, scope, code, *life_ms, *uses)
        }
        ConversationCommand::RevokeInvite { code } => joining::revoke_invite(overlay, scope, code),
        ConversationCommand::Dissolve => group::dissolve(overlay, scope),
        ConversationCommand::Restore => group::restore(overlay, scope),
        ConversationCommand::Edit { original, client_msg_id, digest, body } => {
            annotate::edit(overlay, scope, original, *client_msg_id, *digest, body, None)
        }
        ConversationCommand::EditWithMentions { original, client_msg_id, digest, body, mentions } => {
            annotate::edit(overlay, scope, original, *client_msg_id, *digest, body, Some(mentions.as_ref()))
        }
        ConversationCommand::Recall { original } => annotate::recall(overlay, scope, original),
        ConversationCommand::React { seq, reaction, on } => annotate::react(overlay, scope, *seq, reaction, *on),
        ConversationCommand::Pin { seq, on } => annotate::pin(overlay, scope, *seq, *on),
        ConversationCommand::Poll { command } => poll::apply(overlay, scope, command),
        ConversationCommand::Call { command } => call::apply(overlay, scope, *command),
        ConversationCommand::AskContact { text } => pair::ask(overlay, scope, text),
        ConversationCommand::AnswerContact { accept } => pair::answer(overlay, scope, *accept),
        ConversationCommand::RemoveContact => pair::remove_contact(overlay, scope),
        ConversationCommand::SetContact { on } => {
            let outcome = pair::set_contact(overlay, scope, *on)?;
            if !*on && rules::stored(overlay, scope.app)?.contacts_by_app {
                call::end_open(overlay, scope)?;
            }
            Ok(outcome)
        }
        ConversationCommand::Block { on } => {
            let outcome = pair::block(overlay, scope, *on)?;
            if *on && outcome == done(false) {
                call::end_open(overlay, scope)?;
            }
            Ok(outcome)
        }
        ConversationCommand::MarkDelivered { seq } => read::mark_delivered(overlay, scope, *seq),
        ConversationCommand::DeleteForMe { first, last } => life::delete_for_me(overlay, scope, *first, *last),
        ConversationCommand::ForgetMember => erasure::forget_member(overlay, scope),
        ConversationCommand::Unlist { head } => outbox::unlist(overlay, scope, *head),
        ConversationCommand::Hold { client_msg_id, digest, body, relations, filter } => {
            let content = HeldContent { digest: *digest, body, relations: relations.as_deref(), filter };
            review::hold(overlay, scope, *client_msg_id, &content)
        }
        ConversationCommand::Report { seq, text } => review::report(overlay, scope, *seq, text, None),
        ConversationCommand::ReportWith { seq, text, message } => {
            review::report(overlay, scope, *seq, text, Some(message))
        }
        ConversationCommand::EndHold { client_msg_id } => review::end_hold(overlay, scope, *client_msg_id),
        ConversationCommand::EndReport { seq } => review::end_report(overlay, scope, *seq),
    }
}
