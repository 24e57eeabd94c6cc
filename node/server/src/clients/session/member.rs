//! Reads what a member sees of conversations. It needs no session, so the node that holds a shard can make the same reads
//! for another one ([`super::question`]).

use chat::errors::ErrorCode;
use chat::ids::{AppId, ConversationId, ShardId, UserId};
use chat::limits;
use chat::state::{query, record};
use chat::wire::{ConversationItem, WireEvent};
use cluster::ShardView;
use node_base::clock::unix_ms;
use serde::{Deserialize, Serialize};

use crate::messaging::history::{EventSpan, HistoryError, HistoryReader, ShownEvent, Viewer};

#[derive(Clone, Copy)]
pub(super) struct MemberReader<'a> {
    pub(super) history: &'a HistoryReader,
    pub(super) app: &'a AppId,
    pub(super) user: &'a UserId,
    pub(super) knows_threads: bool,
}

/// The events that a client asks for. Sent between nodes.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct RequestedEvents {
    pub(super) after: u64,
    pub(super) before: Option<u64>,
    pub(super) limit: usize,
}

pub(super) struct HistoryPage {
    pub(super) events: Vec<WireEvent>,
    pub(super) head: u64,
    pub(super) more: bool,
    pub(super) oldest_seq: u64,
    /// Events between the client's last one and this page are deleted.
    pub(super) gap: bool,
}

/// Reads all items, also those after one that cannot be read. So missing data is requested from other nodes at once.
pub(super) fn read_all<I, T>(
    all: impl IntoIterator<Item = I>,
    read: impl FnMut(I) -> Result<T, ErrorCode>,
) -> Result<Vec<T>, ErrorCode> {
    let all: Vec<_> = all.into_iter().map(read).collect();
    all.into_iter().collect()
}

/// Converts an error of a read. The reason is for the log, not for the client. Data that is being repaired is
/// unavailable, because it can be read soon.
pub(super) fn internal(error: impl Into<HistoryError>) -> ErrorCode {
    let error = error.into();
    if error.is_elsewhere() {
        // Reads that do not wait miss remote data once.
        tracing::debug!(target: "node::clients::session::reads", %error, "session read needs data of another node");
        return ErrorCode::Unavailable;
    }
    if error.is_repairable() {
        tracing::warn!(target: "node::clients::session::reads", %error, "session read failed: the replica is being repaired");
        return ErrorCode::Unavailable;
    }
    tracing::error!(target: "node::clients::session::reads", %error, "session read failed");
    ErrorCode::Internal
}

impl<'a> MemberReader<'a> {
    pub(super) fn shard(&self, conversation: &ConversationId) -> ShardId {
        self.history.cluster().conversation_shard(self.app, conversation)
    }

    pub(super) fn view(&self, shard: ShardId) -> Result<ShardView, ErrorCode> {
        self.history.cluster().view(shard).ok_or(ErrorCode::Internal)
    }

    /// The user's list, and whether it is being cut.
    pub(super) fn list(&self) -> Result<(Vec<ConversationId>, bool), ErrorCode> {
        let Self { app, user, .. } = *self;
        let home = self.view(self.history.cluster().home_shard(app, user))?;
        let is_crowded = query::is_crowded(&home, app, user);
        Ok((query::shown_list(&home, app, user).map_err(internal)?, is_crowded.map_err(internal)?))
    }

    /// The user as a viewer of the conversation.
    pub(super) fn viewer(&self, conversation: &ConversationId) -> Result<Viewer<'a>, ErrorCode> {
        let view = self.view(self.shard(conversation))?;
        let Self { app, user, .. } = *self;
        // Both are read before a failure is returned, so that missing data is requested at once.
        let deleted = query::deleted(&view, app, conversation, user);
        let hidden_before = if query::hides_history(&view, app, conversation).map_err(internal)? {
            // A removed member still catches up with the events until the removal.
            query::member(&view, app, conversation, user).map_err(internal)?.map_or(u64::MAX, |member| member.joined)
        } else {
            0
        };
        Ok(Viewer::member(user, hidden_before, deleted.map_err(internal)?, unix_ms()).with_threads(self.knows_threads))
    }

    /// The user's membership, and the conversation. `None` if the user is not a member.
    pub(super) fn membership(
        &self,
        view: &ShardView,
        conversation: &ConversationId,
    ) -> Result<Option<(record::Member, record::Conversation)>, ErrorCode> {
        let Self { app, user, .. } = *self;
        let member = query::member(view, app, conversation, user);
        let record = query::conversation(view, app, conversation);
        if view.is_elsewhere() {
            // `visible_from` reads these next. Reading them here requests all missing data together.
            let _ = (query::oldest_seq(view, app, conversation), query::group_settings(view, app, conversation));
        }
        Ok(member.map_err(internal)?.zip(record.map_err(internal)?))
    }

    /// The conversation's head, and the first event that the user may read.
    pub(super) fn readable_range(&self, conversation: &ConversationId) -> Result<(u64, u64), ErrorCode> {
        let view = self.view(self.shard(conversation))?;
        let app = self.app;
        let (member, record) = self.membership(&view, conversation)?.ok_or(ErrorCode::NotAMember)?;
        let visible = query::visible_from(&view, app, conversation, &member).map_err(internal)?;
        Ok((record.head, visible))
    }

    pub(super) fn item(&self, conversation: ConversationId) -> Result<Option<ConversationItem>, ErrorCode> {
        Ok(self.item_and_viewer(conversation)?.map(|(item, _)| item))
    }

    /// The item, and the viewer for whom it was counted. All before the first readable event is hidden from that one.
    pub(super) fn item_and_viewer(
        &self,
        conversation: ConversationId,
    ) -> Result<Option<(ConversationItem, Viewer<'a>)>, ErrorCode> {
        let view = self.view(self.shard(&conversation))?;
        let Self { app, user, .. } = *self;
        let Some((member, record)) = self.membership(&view, &conversation)? else { return Ok(None) };
        let oldest_seq = query::visible_from(&view, app, &conversation, &member).map_err(internal)?;
        let deleted = query::deleted(&view, app, &conversation, user).map_err(internal)?;
        let viewer = Viewer::member(user, oldest_seq, deleted, unix_ms()).with_threads(self.knows_threads);
        let seen = member.seen(oldest_seq);
        // Most conversations of a list are read, and need no count.
        let mut unread = 0;
        let mut mentions = 0;
        if seen < record.head {
            let mentioned = self.history.unread_mentions(app, &conversation, &viewer, None, seen);
            unread = self.history.unread(app, &conversation, &viewer, seen + 1).map_err(internal)?;
            mentions = mentioned.map_err(internal)?;
        }
        let item = ConversationItem {
            mentions,
            conversation,
            name: record.name,
            head: record.head,
            read: member.read,
            unread,
            joined: member.joined,
            role: member.role,
            members: record.members,
        };
        Ok(Some((item, viewer)))
    }

    pub(super) fn history(
        &self,
        conversation: &ConversationId,
        range: RequestedEvents,
    ) -> Result<HistoryPage, ErrorCode> {
        self.page(conversation, range, self.readable_range(conversation)?)
    }

    /// The caller has checked that the user may read from `visible` to `head`.
    pub(super) fn page(
        &self,
        conversation: &ConversationId,
        range: RequestedEvents,
        (head, visible): (u64, u64),
    ) -> Result<HistoryPage, ErrorCode> {
        let RequestedEvents { after, before, limit } = range;
        let (from, limit) = match before {
            None => ((after + 1).max(visible), limit),
            Some(before) => {
                let end = before.min(head + 1);
                let from = end.saturating_sub(limit as u64).max(after + 1).max(visible);
                (from, end.saturating_sub(from) as usize)
            }
        };
        let history = self.history;
        // Backwards the page ends at `before`, so a page that is too large is cut at its beginning.
        let max_bytes = if before.is_some() { usize::MAX } else { limits::HISTORY_PAGE_BYTES };
        let span = history.events(self.app, conversation, from, limit, max_bytes).map_err(internal)?;
        let EventSpan { oldest_seq, mut events } = span;
        let oldest_seq = oldest_seq.max(visible);
        // The page ends before `before`, even if the stored events begin after it.
        events.retain(|event| before.is_none_or(|before| event.seq() < before));
        if before.is_some() {
            cut_front(&mut events, limits::HISTORY_PAGE_BYTES);
        }
        let first = events.first().map_or(from, ShownEvent::seq);
        let more = match before {
            Some(_) => first > oldest_seq.max(after + 1),
            None => events.last().map_or(from.max(oldest_seq) - 1, ShownEvent::seq) < head,
        };
        // Without a notice, a client that continues from its last event would not see the gap.
        let gap =
            before.is_none() && after > 0 && after + 1 < oldest_seq && events.first().is_none_or(|e| e.seq() > from);
        let viewer = self.viewer(conversation)?;
        let events = history.show_with_answers(self.app, conversation, &viewer, &events).map_err(internal)?;
        Ok(HistoryPage { events, head, more, oldest_seq, gap })
    }
}

/// Drops events at the front until the rest fits into `max_bytes`. At least the last one stays.
fn cut_front(events: &mut Vec<ShownEvent>, max_bytes: usize) {
    let mut bytes = 0;
    let fitting = events.iter().rev().take_while(|event| {
        bytes += event.json_bound();
        bytes <= max_bytes
    });
    let keep = fitting.count().max(1).min(events.len());
    events.drain(..events.len() - keep);
}
