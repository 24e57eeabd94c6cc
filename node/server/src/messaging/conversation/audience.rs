//! Keeps a reply to a restricted message, and a forwarded copy of one, within that message's audience (ADR 193). A reply
//! without recipients inherits them. Everything else that would reach further is refused.

use chat::app::is_system;
use chat::command::{Command, ConversationAction};
use chat::event::{EventAudience, Forwarded, Relations};
use chat::ids::{ConversationId, UserId};
use cluster::Cluster;

use super::ConversationKey;
use super::message::ActionFailure;
use crate::messaging::history::HistoryReader;

const WIDER_REPLY: &str = "only_to: a reply to a restricted message can only go to that message's readers";
const WIDER_COPY: &str = "a restricted message can only be forwarded to its readers";

/// The result does not change when the original is recalled, so a repeated reply has the same content.
pub(super) fn limit_reply(
    reply: &mut Relations,
    author: &UserId,
    audience: &EventAudience,
) -> Result<(), ActionFailure> {
    if !reply.only_to.is_empty() {
        let is_within = reply.only_to.iter().all(|user| audience.users.contains(user));
        return if is_within { Ok(()) } else { Err(ActionFailure::Refused(WIDER_REPLY.into())) };
    }
    // The author and the app read it anyway, and the list has a limited size.
    for user in audience.users.iter().filter(|user| *user != author && !is_system(user)) {
        if !reply.only_to.contains(user) {
            reply.only_to.push(user.clone());
        }
    }
    if reply.only_to.is_empty() {
        reply.only_to.push(author.clone());
    }
    Ok(())
}

/// The group message that the action forwards.
pub(super) fn forwarded_message(action: &ConversationAction) -> Option<(ConversationId, u64)> {
    let ConversationAction::Send { relations: Some(relations), .. } = action else { return None };
    let Forwarded { conversation, seq, .. } = relations.forwarded.as_ref()?;
    conversation.clone().filter(|source| matches!(source, ConversationId::Group(_))).zip(*seq)
}

pub(super) async fn check_forward(
    history: &HistoryReader,
    key: &ConversationKey,
    author: &UserId,
    action: &ConversationAction,
) -> Result<(), ActionFailure> {
    let ConversationAction::Send { relations: Some(relations), .. } = action else { return Ok(()) };
    let Some((source, seq)) = forwarded_message(action) else { return Ok(()) };
    let peer = key.conversation.peer_of(author);
    if peer == Some(author) {
        return Ok(());
    }
    let cluster = history.cluster();
    // The author may have received the message before this node has applied it.
    let shard = cluster.conversation_shard(&key.app, &source);
    super::checks::barrier(cluster, shard).await?;
    let history = history.clone();
    let app = key.app.clone();
    let read = move |cluster: &Cluster| history.with_cluster(cluster).events(&app, &source, seq, 1, usize::MAX);
    let span = cluster.reading_all(read).await.and_then(Result::ok).ok_or(ActionFailure::Unavailable)?;
    // Somebody else has no content to pass on, and a refusal would tell them who the readers are.
    let original =
        span.events.iter().find(|shown| shown.seq() == seq && shown.audience.is_some() && shown.is_for(author));
    let Some(original) = original else { return Ok(()) };
    let is_within = match peer {
        Some(peer) => original.is_for(peer),
        None => !relations.only_to.is_empty() && relations.only_to.iter().all(|user| original.is_for(user)),
    };
    if is_within { Ok(()) } else { Err(ActionFailure::Refused(WIDER_COPY.into())) }
}

/// Stores the audience of a message from before feature level 10, so that the next event about it inherits that.
pub(super) async fn record(
    cluster: &Cluster,
    key: &ConversationKey,
    seq: u64,
    audience: &EventAudience,
) -> Result<(), ActionFailure> {
    let ConversationKey { app, conversation } = key.clone();
    let shard = cluster.conversation_shard(&app, &conversation);
    let command = Command::RecordAudience { app, conversation, seq, audience: audience.clone() };
    Box::pin(cluster.submit(shard, command)).await.map(drop).map_err(|_| ActionFailure::Unavailable)
}
