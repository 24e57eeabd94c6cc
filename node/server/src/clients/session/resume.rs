//! Adds conversations to a session without a gap. The session follows a conversation first, and then reads its status.
//! The result includes every event that was committed before the read. Later events arrive live.

use std::collections::{BTreeMap, BTreeSet};

use chat::errors::ErrorCode;
use chat::ids::ConversationId;
use chat::limits;
use chat::state::query;
use chat::wire::ReadMode;
use node_auth::Identity;
use node_base::clock::unix_ms;

use super::core::ConversationStatus;
use super::reads::{SessionReader, internal, read_all};
use crate::messaging::delivery::LocalDelivery;
use crate::messaging::delivery::message::SessionNumber;

/// Reads the status of the conversations in the user's list and of those that the client names, because a full list
/// does not have all of them. The session is registered before the list is read, so it is notified of conversations
/// that enter the list in the meantime.
pub(super) async fn resume(
    reader: SessionReader,
    delivery: LocalDelivery,
    session: SessionNumber,
    client_conversations: Vec<ConversationId>,
    since_ms: Option<u64>,
) -> Result<Vec<ConversationStatus>, ErrorCode> {
    let mut unresolved: BTreeSet<ConversationId> = reader.listed().await?.into_iter().collect();
    unresolved.extend(client_conversations);
    let statuses =
        read_statuses(reader, delivery.clone(), session, unresolved.iter().cloned().collect(), since_ms).await?;
    for status in &statuses {
        unresolved.remove(&status.conversation);
    }
    // The user is not a member of the rest.
    unresolved.iter().for_each(|conversation| delivery.unfollow(session, conversation));
    Ok(statuses)
}

/// The status of a conversation that has left the user's list. `None` if it has not, or the user is not a member.
pub(super) async fn add_unlisted(
    reader: SessionReader,
    delivery: LocalDelivery,
    session: SessionNumber,
    conversation: ConversationId,
) -> Result<Option<ConversationStatus>, ErrorCode> {
    let candidate = conversation.clone();
    let has_left = move |reader: &SessionReader| {
        let Identity { app, user } = &*reader.caller;
        query::has_left_list(&reader.view(reader.cluster.home_shard(app, user))?, app, user, &candidate)
            .map_err(internal)
    };
    match reader.gather(has_left).await? {
        true => add(reader, delivery, session, conversation).await,
        false => Ok(None),
    }
}

/// The status of one conversation. `None` if the user is not a member.
pub(super) async fn add(
    reader: SessionReader,
    delivery: LocalDelivery,
    session: SessionNumber,
    conversation: ConversationId,
) -> Result<Option<ConversationStatus>, ErrorCode> {
    Ok(read_statuses(reader, delivery, session, vec![conversation], None).await?.pop())
}

async fn read_statuses(
    reader: SessionReader,
    delivery: LocalDelivery,
    session: SessionNumber,
    conversations: Vec<ConversationId>,
    since_ms: Option<u64>,
) -> Result<Vec<ConversationStatus>, ErrorCode> {
    delivery.follow(session, &conversations);
    reader.await_shards(&conversations, ReadMode::Linearizable).await?;
    let read = move |reader: &SessionReader| {
        let statuses = read_all(&conversations, |conversation| read_status(reader, conversation.clone(), since_ms))?;
        let mut statuses: Vec<_> = statuses.into_iter().flatten().collect();
        if reader.with_items {
            let all: Vec<_> = statuses.iter().map(|status| status.conversation.clone()).collect();
            let (items, _) = reader.recent_items(&all, None, limits::RESUMED_ITEMS)?;
            let mut items: BTreeMap<_, _> =
                items.into_iter().map(|line| (line.conversation.clone(), Box::new(line))).collect();
            statuses.iter_mut().for_each(|status| status.item = items.remove(&status.conversation));
        }
        Ok(statuses)
    };
    reader.gather(read).await
}

/// The conversation's own shard decides about membership. The list only names candidates.
fn read_status(
    reader: &SessionReader,
    conversation: ConversationId,
    since_ms: Option<u64>,
) -> Result<Option<ConversationStatus>, ErrorCode> {
    let view = reader.view(reader.shard(&conversation))?;
    let app = &reader.caller.app;
    let Some((member, record)) = reader.member().membership(&view, &conversation)? else { return Ok(None) };
    let oldest = query::visible_from(&view, app, &conversation, &member).map_err(internal)?;
    let is_new = match since_ms {
        None => false,
        Some(since_ms) => {
            let member_since_ms =
                query::member_since_ms(&view, (app, &conversation), &record, &member).map_err(internal)?;
            is_new_since(since_ms, member_since_ms, unix_ms())
        }
    };
    let head = record.head;
    let joined = member.joined;
    Ok(Some(ConversationStatus { conversation, head, joined, oldest, item: None, is_new }))
}

/// The times are from the clocks of different nodes, so a conversation that began shortly before also counts as new.
/// `began_ms` is `None` if that was so long ago that even message ids are forgotten.
fn is_new_since(since_ms: u64, began_ms: Option<u64>, now_ms: u64) -> bool {
    let began_ms = began_ms.unwrap_or(now_ms.saturating_sub(limits::DEDUPE_WINDOW_MS_MIN));
    began_ms.saturating_add(limits::CLOCK_APART_MS) > since_ms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_began_a_little_before_is_new_too() {
        const HOUR_MS: u64 = 3_600_000;
        assert!(is_new_since(HOUR_MS, Some(HOUR_MS + 1), 9 * HOUR_MS));
        assert!(is_new_since(HOUR_MS, Some(HOUR_MS - limits::CLOCK_APART_MS + 1), 9 * HOUR_MS));
        assert!(!is_new_since(HOUR_MS, Some(HOUR_MS - limits::CLOCK_APART_MS), 9 * HOUR_MS));
        assert!(is_new_since(0, None, 9 * HOUR_MS) && !is_new_since(9 * HOUR_MS, None, 9 * HOUR_MS));
    }
}
