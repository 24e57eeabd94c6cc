//! The chat list: a user's conversations, the newest first, each with its last message.

use std::collections::BTreeSet;

use chat::errors::ErrorCode;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::{ReadMode, RecentConversation, ServerFrame};
use node_auth::Identity;
use node_base::net::frames::encode;

use super::question::ReadPart;
use super::reads::{SessionReader, read_all};
use super::shelves::ListFilter;
use super::work::{Checked, PageRead, page_limit, page_start};
use crate::messaging::lists::{ListPosition, is_full};

/// Encodes the position after which the next page begins.
fn cursor(position: &ListPosition) -> String {
    format!("{}.{}", position.active_ms, position.conversation)
}

/// `None` if the text is not a cursor.
fn parse_cursor(cursor: &str) -> Option<ListPosition> {
    let (active_ms, conversation) = cursor.split_once('.')?;
    Some(ListPosition { active_ms: active_ms.parse().ok()?, conversation: conversation.parse().ok()? })
}

/// With `only`, the list itself is not read.
pub(super) fn list(
    cursor: Option<String>,
    only: Option<Vec<ConversationId>>,
    filter: ListFilter,
    limit: Option<usize>,
    read: ReadMode,
) -> Checked<PageRead> {
    let after = page_start(cursor, parse_cursor)?;
    let limit = page_limit(limit, limits::LIST_PAGE)?;
    Ok(PageRead::new(async move |reader, re| {
        let is_named = only.is_some();
        let listed = match only {
            Some(only) => BTreeSet::from_iter(only).into_iter().collect(),
            None => reader.kept_list(read).await?,
        };
        // A shard is asked for twice its share of the page, and a few more rows.
        let rows = |conversations: Vec<ConversationId>| {
            let count = (2 * (limit + 1) * conversations.len() / listed.len() + 4).min(limit + 1);
            ReadPart::Rows { conversations, after: after.clone(), count }
        };
        let mut parts = reader.by_shard(&listed, rows);
        if is_named {
            let home = reader.cluster.home_shard(&reader.caller.app, &reader.caller.user);
            parts.entry(home).or_insert(ReadPart::Items(Vec::new()));
        }
        let ahead = reader.read_ahead(parts, read).await?;
        let page = reader.gather_after(ahead, move |reader| {
            let full = is_full(&listed);
            // A cursor tells when a conversation was active, so those of other people must not get that far.
            let is_own = |conversation: &ConversationId| {
                Ok::<_, ErrorCode>(!is_named || reader.is_in(conversation, &reader.caller.user)?)
            };
            let own = read_all(&listed, |conversation| Ok(is_own(conversation)?.then(|| conversation.clone())))?;
            let listed = reader.filter_list(&own.into_iter().flatten().collect::<Vec<_>>(), filter)?;
            let (items, cursor) = reader.recent_items(&listed, after.as_ref(), limit)?;
            Ok(encode(&ServerFrame::RecentConversations { re, items, cursor, read, full }))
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
        // One more than the limit shows whether there is another page.
        let positions = self.member().newest(listed, after, limit + 1)?;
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

    /// Adds to a row what the shards of users know.
    fn recent_item(&self, position: &ListPosition) -> Result<Option<(RecentConversation, usize)>, ErrorCode> {
        let Some((mut row, bytes)) = self.member().row(position)? else { return Ok(None) };
        let Identity { app, user } = &*self.caller;
        // Both are read before the first failure is returned, so that missing data is requested at once.
        let shelf = self.shelf(&row.conversation);
        if let Some(peer) = position.conversation.peer_of(user) {
            (row.name, row.avatar) = self.name_and_avatar(peer)?;
        }
        row.shelf = shelf?;
        row.others.retain(|other| !self.services.texts.is_erased(app, other));
        Ok(Some((row, bytes)))
    }

    /// The name and avatar from a user's profile.
    fn name_and_avatar(&self, user: &UserId) -> Result<(Option<String>, Option<String>), ErrorCode> {
        let profile = self.profile(user)?.map(|known| known.profile).unwrap_or_default();
        let non_empty = |text: String| (!text.is_empty()).then_some(text);
        Ok((non_empty(profile.name), non_empty(profile.avatar)))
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
