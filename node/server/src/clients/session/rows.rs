//! Reads the rows of a list from the shards of their conversations.

use std::collections::BTreeMap;

use chat::arrangement::Shelf;
use chat::errors::ErrorCode;
use chat::ids::{ConversationId, ShardId, UserId};
use chat::limits;
use chat::picture::AVATAR;
use chat::state::{apps, query};
use chat::wire::{ReadOnly, RecentConversation};
use cluster::Cluster;
use node_base::clock::unix_ms;

use super::member::{MemberReader, internal, read_all};
use crate::messaging::history::{HistoryError, ShownEvent};
use crate::messaging::lists::{ListPosition, newest, read_listed};

fn time_of(cluster: &Cluster, shard: ShardId, index: u64) -> Result<u64, HistoryError> {
    // An entry that was removed is old.
    Ok(cluster.entry(shard, index)?.map_or(0, |entry| entry.time_ms))
}

impl MemberReader<'_> {
    /// The `count` conversations after a position, the newest first.
    pub(super) fn newest(
        &self,
        listed: &[ConversationId],
        after: Option<&ListPosition>,
        count: usize,
    ) -> Result<Vec<ListPosition>, ErrorCode> {
        let Self { app, user, .. } = *self;
        let cluster = self.history.cluster();
        let all = read_all(listed, |conversation| {
            let shard = self.shard(conversation);
            read_listed(&self.view(shard)?, shard, (app, conversation, user), self.knows_threads).map_err(internal)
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
        let positions = newest(all, after, count, time_of).map_err(internal)?;
        missed.map_or(Ok(positions), |error| Err(internal(error)))
    }

    /// The row of one conversation without its shelf and the profile of a peer, and an upper bound for the size of its last message. `None` if the user is no
    /// longer a member.
    pub(super) fn row(&self, position: &ListPosition) -> Result<Option<(RecentConversation, usize)>, ErrorCode> {
        let ListPosition { active_ms, conversation } = position.clone();
        let Some((item, viewer)) = self.item_and_viewer(conversation.clone())? else { return Ok(None) };
        let Self { app, user, .. } = *self;
        let history = self.history;
        let readable = (viewer.hidden_before, item.head);
        let last = history.last_message(app, &conversation, &viewer, readable).map_err(internal)?;
        let mut bytes = last.as_ref().map_or(0, ShownEvent::json_bound);
        let last_message = last.map(|last| history.encoder().show(&last, &viewer)).transpose().map_err(internal)?;
        let mut recent = RecentConversation {
            name: item.name,
            avatar: None,
            active_ms,
            last_message,
            conversation: conversation.clone(),
            unread: item.unread,
            mentions: item.mentions,
            head: item.head,
            read: item.read,
            role: item.role,
            members: item.members,
            shelf: Shelf::Main,
            attributes: BTreeMap::new(),
            others: Vec::new(),
            read_only: None,
            peer_read: 0,
        };
        if let Some(peer) = conversation.peer_of(user) {
            recent.peer_read = self.shown_read(&conversation, peer)?;
        } else {
            self.describe_group(&mut recent).map_err(internal)?;
            // JSON may need two bytes for one.
            bytes += recent.attributes.iter().map(|(key, value)| 2 * (key.len() + value.len())).sum::<usize>();
        }
        Ok(Some((recent, bytes)))
    }

    /// The read position of another member, as the user may see it.
    fn shown_read(&self, conversation: &ConversationId, other: &UserId) -> Result<u64, ErrorCode> {
        let Self { app, user, .. } = *self;
        let view = self.view(self.shard(conversation))?;
        let hidden = query::hidden_read(&view, app, conversation, other);
        let read = query::member(&view, app, conversation, other).map_err(internal)?.map_or(0, |member| member.read);
        let shown = hidden.map_err(internal)?.map_or(read, |hidden| hidden.shown_to(user, read));
        let is_shown = other != user && apps::shows_receipts(&self.view(ShardId::META)?, app).map_err(internal)?;
        Ok(if is_shown { shown } else { 0 })
    }

    fn describe_group(&self, row: &mut RecentConversation) -> Result<(), HistoryError> {
        let Self { app, user, .. } = *self;
        let group = &row.conversation;
        let view = self.history.cluster().view(self.shard(group)).ok_or(HistoryError::NoShard)?;
        if row.members <= limits::ROW_MEMBERS {
            let members = query::members(&view, app, group, None, limits::ROW_MEMBERS as usize)?.items.into_iter();
            row.others = members.map(|(member, _)| member).filter(|member| member != user).collect();
        }
        let Some(settings) = query::group_settings(&view, app, group)? else { return Ok(()) };
        let refusal = query::count_recipients(&view, (app, group), user, false, unix_ms())?.err();
        if let Some(reason) = settings.dissolved.then_some(ErrorCode::GroupDissolved).or(refusal) {
            row.read_only = Some(ReadOnly::new(reason, query::refused_until_ms(&view, (app, group), user, reason)?));
        }
        row.avatar = settings.attributes.get(AVATAR).cloned();
        row.attributes = settings.attributes;
        Ok(())
    }
}
