//! The chat list: a user's conversations, the newest first, each with its last message.

use chat::arrangement::Shelf;
use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::picture::AVATAR;
use chat::state::query;
use chat::wire::{ReadMode, RecentConversation, ServerFrame};
use cluster::Cluster;
use node_auth::Identity;
use node_base::net::frames::encode;
use uuid::Uuid;

use super::reads::{SessionReader, internal, read_all};
use super::shelves::ListFilter;
use super::work::{Checked, PageRead, page_limit, page_start};
use crate::messaging::history::{HistoryError, ShownEvent};
use crate::messaging::lists::{ListPosition, newest, read_listed, read_listed_without_threads};

/// Encodes the position after which the next page begins.
fn cursor(position: &ListPosition) -> String {
    format!("{}.{}", position.active_ms, position.conversation)
}

/// `None` if the text is not a cursor.
fn parse_cursor(cursor: &str) -> Option<ListPosition> {
    let (active_ms, conversation) = cursor.split_once('.')?;
    Some(ListPosition { active_ms: active_ms.parse().ok()?, conversation: conversation.parse().ok()? })
}

fn time_of(cluster: &Cluster, shard: ShardId, index: u64) -> Result<u64, HistoryError> {
    // An entry that was removed is old.
    Ok(cluster.entry(shard, index)?.map_or(0, |entry| entry.time_ms))
}

pub(super) fn list(
    cursor: Option<String>,
    shelf: Option<Shelf>,
    folder: Option<Uuid>,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let after = page_start(cursor, parse_cursor)?;
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    Ok(PageRead::new(async move |reader, re| {
        let listed = reader.kept_list(read).await?;
        reader.await_shards(&listed, read).await?;
        let page = reader.gather(move |reader| {
            let listed = reader.filter_list(&listed, ListFilter { shelf, folder })?;
            let (items, cursor) = reader.recent_items(&listed, after.as_ref(), limit)?;
            Ok(encode(&ServerFrame::RecentConversations { re, items, cursor, read }))
        });
        page.await
    }))
}

impl SessionReader {
    /// The items after a position, and the cursor of the next page if there is one.
    pub(super) fn recent_items(
        &self,
        listed: &[ConversationId],
        after: Option<&ListPosition>,
        limit: usize,
    ) -> Result<(Vec<RecentConversation>, Option<String>), ErrorCode> {
        let app = &self.caller.app;
        let cluster = &self.cluster;
        let read_activity = if self.knows_threads { read_listed_without_threads } else { read_listed };
        let all = read_all(listed, |conversation| {
            let shard = self.shard(conversation);
            read_activity(&self.view(shard)?, shard, app, conversation.clone()).map_err(internal)
        })?;
        let all = all.into_iter().flatten().collect();
        // A conversation that cannot be read counts as the newest until the others are read, too.
        let mut missed = None;
        let mut unknown_ms = u64::MAX;
        let time_of = |shard, index| {
            time_of(cluster, shard, index).or_else(|error| {
                missed.get_or_insert(error);
                unknown_ms -= 1;
                Ok::<_, HistoryError>(unknown_ms)
            })
        };
        // One more than the limit shows whether there is another page.
        let positions = newest(all, after, limit + 1, time_of).map_err(internal)?;
        if let Some(error) = missed {
            return Err(internal(error));
        }
        let mut read_items = read_all(&positions, |position| self.recent_item(position))?.into_iter();
        let mut positions = positions.into_iter().peekable();
        let mut items = Vec::new();
        let mut last = None;
        let mut bytes = 0;
        while items.len() < limit
            && bytes < limits::HISTORY_PAGE_BYTES
            && let Some(position) = positions.next()
        {
            if let Some((item, size)) = read_items.next().flatten() {
                bytes += size;
                items.push(item);
            }
            last = Some(position);
        }
        Ok((items, positions.peek().and(last.as_ref()).map(cursor)))
    }

    /// The item of one conversation, and an upper bound for the size of its last message. `None` if the user is no
    /// longer a member.
    fn recent_item(&self, position: &ListPosition) -> Result<Option<(RecentConversation, usize)>, ErrorCode> {
        let ListPosition { active_ms, conversation } = position.clone();
        let Some(item) = self.item(conversation.clone())? else { return Ok(None) };
        let Identity { app, user } = &*self.caller;
        let (head, visible) = self.readable_range(&conversation)?;
        let history = &self.history;
        let viewer = self.viewer(&conversation)?;
        let last = history.last_message(app, &conversation, &viewer, (visible, head)).map_err(internal)?;
        let bytes = last.as_ref().map_or(0, ShownEvent::json_bound);
        let shelf = self.shelf(&conversation)?;
        let last_message = last.map(|last| history.encoder().show(&last, &viewer)).transpose().map_err(internal)?;
        let (name, avatar) = match conversation.peer_of(user) {
            Some(peer) => self.name_and_avatar(peer)?,
            None => (item.name, self.group_avatar(app, &conversation)?),
        };
        let recent = RecentConversation {
            name,
            avatar,
            active_ms,
            last_message,
            conversation,
            unread: item.unread,
            mentions: item.mentions,
            head: item.head,
            read: item.read,
            role: item.role,
            members: item.members,
            shelf,
        };
        Ok(Some((recent, bytes)))
    }

    /// The name and avatar from a user's profile.
    fn name_and_avatar(&self, user: &UserId) -> Result<(Option<String>, Option<String>), ErrorCode> {
        let profile = self.profile(user)?.map(|known| known.profile).unwrap_or_default();
        let non_empty = |text: String| (!text.is_empty()).then_some(text);
        Ok((non_empty(profile.name), non_empty(profile.avatar)))
    }

    fn group_avatar(&self, app: &AppId, group: &ConversationId) -> Result<Option<String>, ErrorCode> {
        let settings = query::group_settings(&self.view(self.shard(group))?, app, group).map_err(internal)?;
        Ok(settings.and_then(|mut settings| settings.attributes.remove(AVATAR)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_is_read_as_it_was_written() {
        let conversation: ConversationId = "p:a.b:c".parse().unwrap();
        let place = ListPosition { active_ms: 1_732_400_000_000, conversation };
        assert_eq!(parse_cursor(&cursor(&place)), Some(place));
        for bad in ["", "7", "x.p:a:b", "7.p:a"] {
            assert_eq!(parse_cursor(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_mangled_cursor_is_refused_or_means_the_same_again() {
        crate::mangled::each_text(&["1732400000000.p:a.b:c"], |text| {
            let Some(place) = parse_cursor(text) else { return false };
            assert_eq!(parse_cursor(&cursor(&place)), Some(place));
            true
        });
    }
}
