//! Sends the ephemeral messages of a session. This node checks the membership, and the frame goes to all nodes.

use std::sync::Arc;

use chat::app::is_system;
use chat::errors::ErrorCode;
use chat::hold::Holdable;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::{containment, query, rules};
use chat::wire::{ReadMode, ServerFrame};
use cluster::ShardView;
use node_auth::Identity;
use node_base::apps;
use node_base::clock::unix_ms;
use node_base::net::frames::encode;
use tokio::time::Instant;

use super::calls;
use super::core::ephemeral::{EphemeralMessage, StreamLink, StreamedText};
use super::reads::{SessionReader, internal};
use crate::messaging::filters::AppFilters;

pub(super) async fn send(reader: SessionReader, message: EphemeralMessage) -> Result<(), ErrorCode> {
    let Identity { app, user } = reader.caller.clone().into();
    match message {
        EphemeralMessage::Typing(conversation) => {
            let arrived = Instant::now();
            let members = check_recipients(&reader, &conversation, None).await?;
            if members > limits::TYPING_GROUP_MEMBERS {
                return Err(ErrorCode::LimitReached);
            }
            let frame = ServerFrame::Typing { conversation: conversation.clone(), user: user.clone(), for_ms: None };
            reader.services.router.broadcast_typing(app, conversation, user, &encode(&frame), arrived);
            Ok(())
        }
        EphemeralMessage::Signal(conversation, body) => {
            let frame = ServerFrame::Signal { conversation: conversation.clone(), from: user, body };
            let frame = encode(&frame);
            check_recipients(&reader, &conversation, Some(frame.len())).await?;
            reader.services.router.broadcast_ephemeral(app, conversation, None, frame);
            Ok(())
        }
        EphemeralMessage::CallSignal(conversation, signal) => {
            Box::pin(calls::signal(&reader, conversation, signal)).await
        }
        EphemeralMessage::Stream(conversation, part) => {
            Box::pin(stream(&reader, conversation, part, StreamMode::Appending)).await
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StreamMode {
    /// Each part continues the one before it.
    Appending,
    /// Each part is the whole text, which replaces what readers show.
    Replacing,
}

pub(super) async fn stream(
    reader: &SessionReader,
    conversation: ConversationId,
    part: StreamedText,
    mode: StreamMode,
) -> Result<(), ErrorCode> {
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
    let filters = if is_self_chat { None } else { filters(reader).await? };
    let holds = containment::legal_holds(&reader.view(ShardId::META)?).map_err(internal)?;
    let is_held =
        holds.covering(&app, Holdable::Content { author: &user, conversation: Some(&conversation) }).is_some();
    let is_too_long = part.offset.saturating_add(part.text.len() as u64) > limits::TEXT_BYTES as u64;
    // A hook judges, and a hold keeps, only whole messages. Readers wait for the message.
    let waits = is_held || is_too_long || filters.as_ref().is_some_and(|filters| filters.has_hook());
    let filters = filters.filter(|filters| filters.searches_texts());
    let restraint = reader.services.containments.restraint(&reader.caller, 0);
    if filters.is_some() || !restraint.blocked_hosts().is_empty() {
        // The part could complete a word that readers see. They wait for the message, as after any missed part.
        let (Some(before), Some(link)) = (&part.before, StreamLink::of(&user, &part)) else {
            return Ok(());
        };
        let mut text = part.text.clone();
        if restraint.blocked_hosts().in_text(&[before.as_str(), &text].concat()) {
            return Err(ErrorCode::LinkBlocked);
        }
        let checked = filters.map_or(Ok(()), |filters| filters.check_part(before, &mut text));
        checked.map_err(|_| ErrorCode::MessageRefused)?;
        encoded = frame(text);
        if mode == StreamMode::Appending {
            encoded = link.attach(&encoded);
        }
    }
    if !waits {
        reader.services.router.broadcast_ephemeral(app, conversation, Some(user), encoded);
    }
    Ok(())
}

pub(super) async fn filters(reader: &SessionReader) -> Result<Option<Arc<AppFilters>>, ErrorCode> {
    let Identity { app, user } = &*reader.caller;
    reader.services.filters.for_author(app, user).await.map_err(|_| ErrorCode::Unavailable)
}

/// Checks that the user may send, and returns the number of recipients. A user who is no member here may have joined a
/// moment ago, so a rejection needs a read barrier first. `bytes` is the size of a frame that is similar to a message:
/// its volume for all recipients is limited.
pub(super) async fn check_recipients(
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
        if is_system(user) && matches!(conversation, ConversationId::Group(_)) {
            let group = query::conversation(&view, app, &conversation).map_err(internal)?;
            return group.map(|group| group.members).ok_or(ErrorCode::NotAMember);
        }
        let needs_contact =
            rules::is_between_users(&conversation) && apps::rules(&reader.cluster, app)?.contacts_by_app;
        let accepted = check_accepted_by_peer(&view, app, &conversation, user, needs_contact);
        // A live room takes messages of strangers, but nothing ephemeral.
        query::member(&view, app, &conversation, user).map_err(internal)?.ok_or(ErrorCode::NotAMember)?;
        let recipients =
            query::count_recipients(&view, (app, &conversation), user, is_message, unix_ms()).map_err(internal)??;
        accepted.map(|()| recipients)
    };
    reader.gather(read).await
}

/// Users who may not write to the peer cannot send ephemeral messages either.
fn check_accepted_by_peer(
    view: &ShardView,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
    needs_contact: bool,
) -> Result<(), ErrorCode> {
    let Some(peer) = conversation.peer_of(user) else { return Ok(()) };
    let pair = query::pair(view, app, conversation).map_err(internal)?;
    let is_refused = pair.blocked_by.iter().any(|(by, _)| by == peer) || needs_contact && pair.since_ms.is_none();
    if is_refused { Err(ErrorCode::NotAccepted) } else { Ok(()) }
}
