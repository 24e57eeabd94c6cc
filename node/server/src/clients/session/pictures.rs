//! Uploads and reads the pictures of users and groups.

use chat::app::ProfilesBy;
use chat::command::{ConversationAction, UserCommand};
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, GroupId, ShardId, UserId};
use chat::state::{apps, query};
use chat::wire::{ServerFrame, Target};
use node_auth::Identity;
use node_base::net::frames::encode;
use storage::TextKind;

use super::login;
use super::reads::{SessionReader, await_barriers, internal};
use super::work::{Checked, PageRead, RequestRefusal, SessionTask, TaskInput};

fn cleaned(url: &str) -> Checked<String> {
    node_base::picture::cleaned(url).map_err(|error| RequestRefusal::invalid(format!("picture: {error}")))
}

pub(super) fn set_own(url: String) -> Checked<SessionTask> {
    let url = cleaned(&url)?;
    let task = SessionTask::new(async move |TaskInput { reader, .. }| {
        let Identity { app, user } = &*reader.caller;
        if apps::profiles_by(&reader.view(ShardId::META)?, app).map_err(internal)? == ProfilesBy::App {
            return Err(ErrorCode::Forbidden.into());
        }
        reader.services.rate_limits.picture(app, user).map_err(|_| ErrorCode::RateLimited)?;
        let sealed = reader.services.texts.seal(app, user, TextKind::Picture(None), &url);
        let command = UserCommand::SetPicture { picture: sealed.map_err(|_| ErrorCode::UserErased)? };
        login::submit_command(reader.services.clone(), reader.caller.clone(), command).await?;
        Ok(None)
    });
    let explain = |code| (code == ErrorCode::RateLimited).then_some("too many pictures in a minute");
    Ok(SessionTask { explain, is_visible_to_others: true, ..task })
}

pub(super) fn set_of_group(picture: String) -> Checked<ConversationAction> {
    Ok(ConversationAction::SetPicture { picture: cleaned(&picture)? })
}

pub(super) fn get(of: Target) -> PageRead {
    PageRead::new(async move |reader, re| {
        let picture = match of {
            Target::User(user) => of_user(&reader, user).await?,
            Target::Group(group) => of_group(&reader, group).await?,
        };
        Ok(encode(&ServerFrame::Picture { re, picture }))
    })
}

/// Like a profile, it is hidden during an erasure, and detection counts the reads of strangers.
async fn of_user(reader: &SessionReader, user: UserId) -> Result<Option<String>, ErrorCode> {
    let home = reader.cluster.home_shard(&reader.caller.app, &user);
    await_barriers(&reader.cluster, [home].into()).await?;
    let read = move |reader: &SessionReader| {
        let app = &reader.caller.app;
        let view = reader.view(home)?;
        let erasure = query::erasure(&view, app, &user);
        let picture = reader.services.texts.user_picture(&view, app, &user).map_err(internal)?;
        let is_shown = erasure.map_err(internal)?.is_none();
        let (strangers, _) = reader.strangers_and_unchecked(std::slice::from_ref(&user)).unwrap_or_default();
        Ok((picture.filter(|_| is_shown), strangers))
    };
    let (picture, strangers) = reader.gather(read).await?;
    strangers.iter().for_each(|stranger| reader.report_stranger(stranger));
    Ok(picture)
}

/// It is for members, and for those who can find the group.
async fn of_group(reader: &SessionReader, group: GroupId) -> Result<Option<String>, ErrorCode> {
    let conversation = ConversationId::from(group);
    let shard = reader.shard(&conversation);
    await_barriers(&reader.cluster, [shard].into()).await?;
    let is_quarantined = reader.services.containments.restraint(&reader.caller, 0).quarantines(&conversation);
    let read = move |reader: &SessionReader| {
        let Identity { app, user } = &*reader.caller;
        let view = reader.view(shard)?;
        let is_member = query::member(&view, app, &conversation, user).map_err(internal)?.is_some();
        if !is_member && (is_quarantined || reader.found_group(group)?.is_none()) {
            return Ok(None);
        }
        reader.services.texts.group_picture(&view, app, &conversation).map_err(internal)
    };
    reader.gather(read).await
}
