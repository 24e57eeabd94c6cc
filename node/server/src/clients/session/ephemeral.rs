//! Carries out ephemeral requests of a session. This node checks the membership, and the frame goes to all nodes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::app::ProfilesBy;
use chat::command::UserCommand;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::state::record::Privacy;
use chat::state::{apps, query};
use chat::user::Profile;
use chat::wire::{ReadAudience, ReadMode, ServerFrame};
use chat::{level, limits};
use cluster::ShardView;
use node_auth::Identity;
use node_auth::directory::check_profile_change;
use node_base::clock::unix_ms;
use node_base::names::{NamedBy, profile_name};
use node_base::net::frames::encode;
use tokio::time::sleep;

use super::core::ephemeral::{EphemeralDone, EphemeralRequest, StreamLink, StreamedText};
use super::login;
use super::reads::{SessionReader, await_barriers, internal};
use super::user_data::UserDataUpdate;
use crate::messaging::filters::AppFilters;

/// Time limit until a new conversation is in its members' lists. Normally it takes moments.
const LIST_TIMEOUT: Duration = Duration::from_secs(2);
const LIST_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Carries out a request. The result goes to `ephemeral_done`.
pub(super) async fn run(reader: SessionReader, request: EphemeralRequest) -> Result<EphemeralDone, ErrorCode> {
    let Identity { app, user } = reader.caller.clone().into();
    match request {
        EphemeralRequest::Typing(conversation) => {
            let members = check_recipients(&reader, &conversation, None).await?;
            if members > limits::TYPING_GROUP_MEMBERS {
                return Err(ErrorCode::LimitReached);
            }
            let frame = ServerFrame::Typing { conversation: conversation.clone(), user: user.clone() };
            reader.services.router.broadcast_ephemeral(app, conversation, Some(user), encode(&frame));
            Ok(EphemeralDone::Sent)
        }
        EphemeralRequest::Signal(conversation, body) => {
            let frame = ServerFrame::Signal { conversation: conversation.clone(), from: user, body };
            let frame = encode(&frame);
            check_recipients(&reader, &conversation, Some(frame.len())).await?;
            reader.services.router.broadcast_ephemeral(app, conversation, None, frame);
            Ok(EphemeralDone::Sent)
        }
        EphemeralRequest::Stream(conversation, part) => Box::pin(stream(&reader, conversation, part)).await,
        EphemeralRequest::SetPrivacy(privacy, read) => set_privacy(&reader, privacy, read).await,
        EphemeralRequest::UpdateUserData(mut update) => {
            if let UserDataUpdate::Profile(profile) = &mut *update {
                let meta = reader.view(ShardId::META)?;
                if apps::profiles_by(&meta, &app).map_err(internal)? == ProfilesBy::App {
                    return Err(ErrorCode::Forbidden);
                }
                Box::pin(check_profile_changes(&reader, profile)).await?;
            }
            let marked_conversation = update.conversation().cloned();
            let command = update
                .command(&reader.services.texts, &reader.caller, &reader.device)
                .map_err(|_| ErrorCode::UserErased)?;
            submit_update(&reader, &command, marked_conversation.as_ref()).await?;
            Ok(EphemeralDone::Sent)
        }
        EphemeralRequest::Subscribe(_) | EphemeralRequest::Unsubscribe(_) | EphemeralRequest::Appear(_) => {
            Ok(EphemeralDone::Sent)
        }
        // `SessionContext` handles these, because they need data of the connection or of the request.
        EphemeralRequest::Privacy(_) | EphemeralRequest::Later(_) => Err(ErrorCode::Internal),
    }
}

async fn stream(
    reader: &SessionReader,
    conversation: ConversationId,
    part: StreamedText,
) -> Result<EphemeralDone, ErrorCode> {
    let Identity { app, user } = reader.caller.clone().into();
    let frame = |text: String| {
        let conversation = conversation.clone();
        encode(&ServerFrame::Stream {
            conversation,
            from: user.clone(),
            client_msg_id: part.id,
            offset: part.offset,
            text,
        })
    };
    let mut encoded = frame(part.text.clone());
    check_recipients(reader, &conversation, Some(encoded.len())).await?;
    let is_self_chat = matches!(&conversation, ConversationId::Private(one, other) if one == other);
    if !is_self_chat && let Some(filters) = filters(reader).await?.filter(|filters| filters.searches_texts()) {
        // The part could complete a word that readers see. They wait for the message, as after any missed part.
        let (Some(before), Some(link)) = (&part.before, StreamLink::of(&user, &part)) else {
            return Ok(EphemeralDone::Sent);
        };
        let mut text = part.text.clone();
        filters.check_part(before, &mut text).map_err(|_| ErrorCode::MessageRefused)?;
        encoded = frame(text);
        // Older nodes would pass the link on to their clients.
        if reader.cluster.level() >= level::LINKED_STREAMS {
            encoded = link.attach(&encoded);
        }
    }
    reader.services.router.broadcast_ephemeral(app, conversation, Some(user), encoded);
    Ok(EphemeralDone::Sent)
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

async fn filters(reader: &SessionReader) -> Result<Option<Arc<AppFilters>>, ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    reader.services.filters.for_author(app, user).await.map_err(|_| ErrorCode::Unavailable)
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

/// Checks that the user may send, and returns the number of recipients. A user who is no member here may have joined a
/// moment ago, so a rejection needs a read barrier first. `bytes` is the size of a frame that is similar to a message:
/// its volume for all recipients is limited.
async fn check_recipients(
    reader: &SessionReader,
    conversation: &ConversationId,
    bytes: Option<usize>,
) -> Result<u64, ErrorCode> {
    let recipients = match local_recipients(reader, conversation, bytes.is_some()).await {
        Err(ErrorCode::NotAMember) => {
            reader.await_shards(std::slice::from_ref(conversation), ReadMode::Linearizable).await?;
            local_recipients(reader, conversation, bytes.is_some()).await
        }
        known => known,
    }?;
    if let Some(bytes) = bytes {
        let Identity { app, user } = &*reader.caller;
        reader
            .services
            .rate_limits
            .ephemeral(app, user, bytes as u64 * recipients)
            .map_err(|_| ErrorCode::RateLimited)?;
    }
    Ok(recipients)
}

/// The same with the data of this node.
async fn local_recipients(
    reader: &SessionReader,
    conversation: &ConversationId,
    is_message: bool,
) -> Result<u64, ErrorCode> {
    let conversation = conversation.clone();
    let read = move |reader: &SessionReader| {
        let view = reader.view(reader.shard(&conversation))?;
        let Identity { app, user } = &*reader.caller;
        let accepted = check_accepted_by_peer(&view, app, &conversation, user);
        let recipients =
            query::count_recipients(&view, (app, &conversation), user, is_message, unix_ms()).map_err(internal)??;
        accepted.map(|()| recipients)
    };
    reader.gather(read).await
}

/// Blocked users cannot send ephemeral messages either.
fn check_accepted_by_peer(
    view: &ShardView,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<(), ErrorCode> {
    let Some(peer) = conversation.peer_of(user) else { return Ok(()) };
    let pair = query::pair(view, app, conversation).map_err(internal)?;
    if pair.blocked_by.iter().any(|(by, _)| by == peer) { Err(ErrorCode::NotAccepted) } else { Ok(()) }
}

async fn set_privacy(
    reader: &SessionReader,
    privacy: Privacy,
    read: Option<ReadAudience>,
) -> Result<EphemeralDone, ErrorCode> {
    let submit = |command| login::submit_command(reader.services.clone(), reader.caller.clone(), command);
    if let Some(read) = read {
        submit(UserCommand::SetReadPrivacy { read }).await?;
        // What this session reads from now on is reported by the new setting.
        let home = reader.cluster.home_shard(&reader.caller.app, &reader.caller.user);
        await_barriers(&reader.cluster, [home].into()).await?;
    }
    submit(UserCommand::SetPrivacy { privacy }).await?;
    Ok(EphemeralDone::Privacy(privacy, read))
}
