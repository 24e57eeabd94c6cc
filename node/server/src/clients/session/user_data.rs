//! Changes of the data that a user stores. Their texts are sealed before they enter the log.

use std::time::{Duration, Instant};

use chat::app::ProfilesBy;
use chat::arrangement::{ArrangeCommand, ArrangementChange, Folder, Shelf};
use chat::command::{MarksChange, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::state::apps;
use chat::state::record::Privacy;
use chat::user::{Profile, UserSettings};
use chat::wire::{Audience, ReadAudience, ServerFrame};
use node_auth::Identity;
use node_auth::directory::check_profile_change;
use node_base::names::{NamedBy, profile_name};
use storage::TextKind;
use storage::vault::Destroyed;
use tokio::time::sleep;
use uuid::Uuid;

use super::ephemeral::{check_recipients, filters};
use super::login;
use super::reads::{SessionReader, await_barriers, internal};
use super::work::{Checked, RequestRefusal, SessionTask, TaskInput, answer};

/// Time limit until a new conversation is in its members' lists. Normally it takes moments.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);
const LIST_POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) fn set_profile(mut profile: Profile) -> Checked<SessionTask> {
    // Clients send the old name with each change of a profile, so it is judged where the stored one can be read.
    let name = profile_name(&profile.name, NamedBy::App);
    profile.name = name.map_err(|error| RequestRefusal::invalid(format!("profile: {error}")))?;
    let shown = serde_json::to_value(&profile).ok();
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let Identity { app, user } = &*reader.caller;
        if apps::profiles_by(&reader.view(ShardId::META)?, app).map_err(internal)? == ProfilesBy::App {
            return Err(ErrorCode::Forbidden.into());
        }
        Box::pin(check_profile_changes(&reader, &mut profile)).await?;
        let seal = |name: &str, text: String| reader.services.texts.seal(app, user, TextKind::Profile(name), &text);
        let profile = profile.try_map(seal).map_err(|_| ErrorCode::UserErased)?;
        submit_update(&reader, &UserCommand::SetProfile { profile }, None).await?;
        Ok(None)
    });
    let explain = |code| match code {
        ErrorCode::InvalidField => {
            Some("profile: the name has look-alike letters of another alphabet, or is reserved for the system")
        }
        other => explain(other),
    };
    Ok(SessionTask { explain, is_visible_to_others: true, shown, ..task })
}

pub(super) fn set_settings(settings: UserSettings) -> SessionTask {
    store(None, move |_, _| Ok(UserCommand::SetSettings { settings }))
}

pub(super) fn describe_contact(contact: UserId, remark: String, tags: Vec<String>) -> SessionTask {
    store(None, move |reader, Identity { app, user }| {
        let seal = |kind, text: &str| reader.services.texts.seal_about(app, (user, &contact), kind, text);
        let remark = seal(TextKind::Remark, &remark)?;
        let tags = tags.iter().map(|tag| seal(TextKind::Tag, tag)).collect::<Result<_, _>>()?;
        Ok(UserCommand::DescribeContact { user: contact, remark, tags })
    })
}

pub(super) fn mark(conversation: ConversationId, marks: MarksChange, draft: Option<String>) -> SessionTask {
    store(Some(conversation.clone()), move |reader, Identity { app, user }| {
        let kind = TextKind::Draft(&conversation);
        let draft = draft.map(|draft| reader.services.texts.seal(app, user, kind, &draft)).transpose()?;
        Ok(UserCommand::Mark { conversation, change: MarksChange { draft, ..marks } })
    })
}

pub(super) fn arrange(
    conversation: ConversationId,
    shelf: Option<Shelf>,
    returns_after: Option<u64>,
    folders: Option<Vec<Uuid>>,
) -> SessionTask {
    let change = ArrangementChange { shelf, returns_after, folders };
    store_arrangement(Some(conversation.clone()), ArrangeCommand::Conversation { conversation, change })
}

pub(super) fn set_folder(id: Uuid, name: String, order: u32) -> SessionTask {
    store_arrangement(None, ArrangeCommand::SetFolder { id, folder: Folder { name, order } })
}

pub(super) fn remove_folder(id: Uuid) -> SessionTask {
    store_arrangement(None, ArrangeCommand::RemoveFolder { id })
}

fn store_arrangement(marked: Option<ConversationId>, command: ArrangeCommand<String>) -> SessionTask {
    store(marked, move |reader, Identity { app, user }| {
        let command = command.seal(|id, name| reader.services.texts.seal(app, user, TextKind::Folder(id), name))?;
        Ok(UserCommand::Arrange { command })
    })
}

/// Without `read`, the same users as before learn that the user has read messages.
pub(super) fn set_privacy(last_seen: Audience, online: Audience, read: Option<ReadAudience>) -> SessionTask {
    SessionTask::new(async move |TaskInput { reader, re, .. }| {
        let submit = |command| login::submit_command(reader.services.clone(), reader.caller.clone(), command);
        if let Some(read) = read {
            submit(UserCommand::SetReadPrivacy { read }).await?;
            // What this session reads from now on is reported by the new setting.
            let home = reader.cluster.home_shard(&reader.caller.app, &reader.caller.user);
            await_barriers(&reader.cluster, [home].into()).await?;
        }
        submit(UserCommand::SetPrivacy { privacy: Privacy { last_seen, online } }).await?;
        answer(&ServerFrame::Privacy { re, last_seen, online, read })
    })
}

/// Stores the command that `seal` makes. The conversation `marked` has to be in the user's list.
fn store(
    marked: Option<ConversationId>,
    seal: impl FnOnce(&SessionReader, &Identity) -> Result<UserCommand, Destroyed> + 'static,
) -> SessionTask {
    let viewed = marked.clone();
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let command = seal(&reader, &reader.caller).map_err(|_| ErrorCode::UserErased)?;
        submit_update(&reader, &command, marked.as_ref()).await?;
        Ok(None)
    });
    SessionTask { explain, viewed, ..task }
}

pub(super) fn explain(code: ErrorCode) -> Option<&'static str> {
    (code == ErrorCode::LimitReached).then_some("too many stored items")
}

/// Changes data that the user stores. A conversation can be marked once it is in the user's list. A new one is on its
/// way there, so this waits for it.
async fn submit_update(
    reader: &SessionReader,
    command: &UserCommand,
    marked_conversation: Option<&ConversationId>,
) -> Result<(), ErrorCode> {
    let started = Instant::now();
    loop {
        let result = login::submit_command(reader.services.clone(), reader.caller.clone(), command.clone()).await;
        let Some(conversation) =
            marked_conversation.filter(|_| result == Err(ErrorCode::NotAMember) && started.elapsed() < LIST_TIMEOUT)
        else {
            return result;
        };
        check_recipients(reader, conversation, None).await?;
        sleep(LIST_POLL_INTERVAL).await;
    }
}

/// Applies the rule for names and the filters to the values that differ from the stored profile. The picture is left
/// out: it is an address, which users do not read.
async fn check_profile_changes(reader: &SessionReader, profile: &mut Profile) -> Result<(), ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    check_profile_change(&reader.cluster, &reader.services.texts, app, user, profile).await?;
    let stored = reader.gather(|reader: &SessionReader| reader.profile(&reader.caller.user)).await?;
    let stored = stored.map(|stored| stored.profile);
    let stored_name = stored.as_ref().and_then(|stored| profile_name(&stored.name, NamedBy::App).ok());
    let is_name_new = stored_name.as_ref() != Some(&profile.name);
    if is_name_new && profile_name(&profile.name, NamedBy::User).is_err() {
        return Err(ErrorCode::InvalidField);
    }
    let Some(filters) = filters(reader).await? else { return Ok(()) };
    if is_name_new {
        filters.check_text(&mut profile.name).map_err(|_| ErrorCode::MessageRefused)?;
    }
    for (key, value) in &mut profile.fields {
        if stored.as_ref().and_then(|stored| stored.fields.get(key)) != Some(&*value) {
            filters.check_data(value).map_err(|_| ErrorCode::MessageRefused)?;
        }
    }
    Ok(())
}
