//! Delivery after `resume`: the order of events, and the events that have to be read from history first.

use std::collections::BTreeMap;

use bytestring::ByteString;
use chat::errors::{CloseCode, ErrorCode};
use chat::event::Receipt;
use chat::ids::{ConversationId, UserId};
use chat::limits;
use chat::wire::{Resumption, ResyncReason, ServerFrame};

use super::super::reads::Backfill;
use super::{AddingConversation, ConversationStatus, SessionCore, SessionEffect, SessionPhase};
use crate::messaging::delivery::live::{LiveDelivery, LiveEvent, LivePosition};

fn must_resync(conversation: ConversationId, reason: ResyncReason, oldest_seq: u64) -> ServerFrame {
    ServerFrame::MustResync { conversation, reason, oldest_seq }
}

impl ConversationStatus {
    /// The event that made the user a member, or the first stored event after it.
    fn first_seq(&self) -> u64 {
        self.joined.max(self.oldest).min(self.head + 1)
    }
}

impl SessionCore {
    /// `statuses` has all conversations of the user. The session followed them before they were read.
    pub(in crate::clients::session) fn resumed(&mut self, statuses: Result<Vec<ConversationStatus>, ErrorCode>) {
        let (re, have) = match std::mem::replace(&mut self.phase, SessionPhase::Ready) {
            SessionPhase::Resuming { re, have } => (re, have),
            other => {
                self.phase = other;
                return;
            }
        };
        let statuses = match statuses {
            Ok(statuses) => statuses,
            Err(code) => return self.send_error(Some(re), code, "the conversations cannot be read now", None),
        };
        self.phase = SessionPhase::Live;
        let mut have: BTreeMap<_, _> = have.into_iter().map(|at| (at.conversation, at.seq)).collect();
        let mut conversations = Vec::with_capacity(statuses.len());
        let mut resync = Vec::new();
        for status in statuses {
            let first = status.first_seq();
            let ConversationStatus { conversation, head, joined, oldest, item, is_new } = status;
            let client_seq = have.remove(&conversation);
            let reason = match client_seq {
                Some(seq) if seq > head => Some(ResyncReason::Epoch),
                Some(seq) if seq + 1 < oldest => Some(ResyncReason::Retention),
                _ => None,
            };
            resync.extend(reason.map(|reason| must_resync(conversation.clone(), reason, oldest)));
            let live_after = match client_seq {
                Some(seq) => seq.max(oldest - 1).min(head),
                None if is_new => first - 1,
                None => head,
            };
            let newest = self.early_heads.remove(&conversation).map_or(head, |early| early.max(head));
            self.cursors.start(conversation.clone(), joined, live_after, newest);
            conversations.push(Resumption { conversation, live_after, head, gone: false, item });
        }
        let removed = have.into_iter().map(|(conversation, live_after)| Resumption {
            conversation,
            live_after,
            head: live_after,
            gone: true,
            item: None,
        });
        conversations.extend(removed);
        self.write(&ServerFrame::Resumed { re, conversations });
        resync.iter().for_each(|frame| self.write(frame));
        self.early_heads.clear();
        for (conversation, seq) in std::mem::take(&mut self.early_listed) {
            self.on_listed(conversation, seq);
        }
    }

    /// `None`: the user is not a member, or no longer.
    pub(in crate::clients::session) fn added(
        &mut self,
        conversation: ConversationId,
        status: Result<Option<ConversationStatus>, ErrorCode>,
    ) {
        let Some(mut adding) = self.adding.remove(&conversation) else { return };
        match status {
            Ok(Some(status)) => {
                let first = status.first_seq().max(adding.first).min(status.head + 1);
                let live_after = first.saturating_sub(1);
                let newest = status.head.max(adding.head);
                self.cursors.start(conversation.clone(), status.joined, live_after, newest);
                self.write(&ServerFrame::ConversationAdded { conversation, live_after, item: status.item });
            }
            Ok(None) if adding.again => self.add(conversation, adding.first),
            Ok(None) => self.effects.push(SessionEffect::Unfollow(conversation)),
            // The client only viewed the conversation, and can do so again.
            Err(_) if adding.first == u64::MAX => self.effects.push(SessionEffect::Unfollow(conversation)),
            Err(_) => {
                adding.failed = true;
                self.adding.insert(conversation, adding);
            }
        }
    }

    pub(in crate::clients::session) fn backfilled(
        &mut self,
        now_ms: u64,
        conversation: &ConversationId,
        read: Result<Backfill, ErrorCode>,
    ) {
        self.read_in_flight = false;
        let Ok(Backfill { oldest_seq, events }) = read else { return self.close(now_ms, CloseCode::Internal) };
        // Deleted events are reported, never skipped silently.
        let first = events.first().map_or(oldest_seq, |event| event.seq);
        let mut progressed = self.cursors.skip_to(conversation, first);
        if progressed {
            self.write(&must_resync(conversation.clone(), ResyncReason::Retention, first));
        }
        for event in events {
            if !self.cursors.accept_read(conversation, event.seq) {
                continue;
            }
            progressed = true;
            if self.write_event(conversation, &event) {
                return;
            }
        }
        if !self.cursors.page_done(conversation, progressed) {
            self.close(now_ms, CloseCode::Internal);
        }
    }

    pub(in crate::clients::session) fn on_delivery(&mut self, now_ms: u64, delivery: LiveDelivery) {
        if self.is_closing() {
            return;
        }
        match delivery {
            LiveDelivery::Events { conversation, events } => self.on_events(now_ms, conversation, events),
            LiveDelivery::HeadMoved { conversation, head } => self.on_head_moved(conversation, head),
            LiveDelivery::Listed { conversation, seq } => self.on_listed(conversation.clone(), seq),
            LiveDelivery::ReadMoved(position) => self.on_read_moved(position),
            LiveDelivery::ThreadMoved { conversation, thread, read } => {
                self.on_thread_moved(conversation, thread, read)
            }
            LiveDelivery::ItemsChanged { version, frame } => self.on_items_changed(version, frame),
            LiveDelivery::DeletedForMe { conversation, first, last } => {
                self.on_deleted_for_me(conversation, first, last)
            }
            LiveDelivery::LaterChanged => self.has_later_changed = true,
            LiveDelivery::JoinAsked { conversation, user, text } => self.on_join_asked(conversation, user, text),
            LiveDelivery::PresenceChanged { user, frame } => self.presence_changed(user, frame),
            LiveDelivery::PresenceAnswer { re, frame } => self.presence_answer(re, frame),
            LiveDelivery::Ephemeral { conversation, frame } => self.on_ephemeral(now_ms, conversation, frame),
            LiveDelivery::Reconnect => self.reconnect(now_ms),
        }
    }

    fn on_events(&mut self, now_ms: u64, conversation: &ConversationId, events: &[LiveEvent]) {
        for event in events {
            // The group may hide the edited message from this user. History knows that, so the edit is read from there.
            let may_be_hidden = event.edited.is_some_and(|seq| self.cursors.is_before_join(conversation, seq));
            if self.cursors.accept(conversation, event.seq, self.has_space() && !may_be_hidden) {
                self.ack_own_message(now_ms, conversation, event);
                self.write_event(conversation, event);
            } else {
                self.record_early_head(conversation, event.seq);
            }
        }
    }

    /// The event of this session's own message proves that the message is committed. So the ack is sent with the event,
    /// without waiting for the conversation actor's answer.
    fn ack_own_message(&mut self, now_ms: u64, conversation: &ConversationId, event: &LiveEvent) {
        if self.pending.len() == 0 {
            return;
        }
        let Some((author, id)) = &event.sent else { return };
        if self.user.as_ref() == Some(author) {
            let acked = self.pending.ack_from_event(now_ms, conversation, *id, event.seq, &mut self.effects);
            self.settle(acked);
        }
    }

    fn on_head_moved(&mut self, conversation: &ConversationId, head: u64) {
        self.cursors.advance_head(conversation, head);
        self.record_early_head(conversation, head);
    }

    /// Remembers the newest seq of a conversation that has no cursor yet but may get one.
    fn record_early_head(&mut self, conversation: &ConversationId, seq: u64) {
        if let Some(adding) = self.adding.get_mut(conversation) {
            adding.head = adding.head.max(seq);
        } else if matches!(self.phase, SessionPhase::Resuming { .. }) {
            let newest = self.early_heads.entry(conversation.clone()).or_default();
            *newest = (*newest).max(seq);
        }
    }

    fn on_listed(&mut self, conversation: ConversationId, seq: u64) {
        match self.phase {
            SessionPhase::Resuming { .. } => {
                let first = self.early_listed.entry(conversation).or_insert(seq);
                *first = (*first).min(seq);
            }
            SessionPhase::Live if self.cursors.listed(&conversation, seq) => self.add(conversation, seq),
            _ => {}
        }
    }

    fn add(&mut self, conversation: ConversationId, first: u64) {
        if let Some(adding) = self.adding.get_mut(&conversation) {
            adding.first = adding.first.min(first);
            adding.again = true;
            return;
        }
        self.adding.insert(conversation.clone(), AddingConversation { first, ..AddingConversation::default() });
        self.effects.push(SessionEffect::Add(conversation));
    }

    /// Follows a conversation that the client views although the user's full list does not contain it.
    pub(super) fn follow_unlisted(&mut self, conversation: ConversationId) {
        let is_known = self.cursors.has(&conversation) || self.adding.contains_key(&conversation);
        if self.phase != SessionPhase::Live || is_known || self.cursors.len() >= limits::SESSION_CONVERSATIONS {
            return;
        }
        self.adding
            .insert(conversation.clone(), AddingConversation { first: u64::MAX, ..AddingConversation::default() });
        self.effects.push(SessionEffect::AddUnlisted(conversation));
    }

    /// Writes the next event. Returns true if it removed the user: then it is the last one of the conversation.
    fn write_event(&mut self, conversation: &ConversationId, event: &LiveEvent) -> bool {
        self.counters.events += 1;
        if let (ConversationId::Private(..), Some((author, _))) = (conversation, &event.sent)
            && self.user.as_ref() != Some(author)
        {
            self.usage.record_sender(author);
        }
        if self.pending.has_missing()
            && let Some((author, id)) = &event.sent
            && self.user.as_ref() == Some(author)
        {
            self.pending.mark_stored(*id);
        }
        // A client cannot tell whose message is hidden from it, so it needs the usual end of that member's typing.
        if let Some((author, _)) = event.sent.as_ref().filter(|_| event.is_shown_to(self.user.as_ref())) {
            self.ephemeral.typists.on_message(conversation, author);
        }
        self.write_encoded(event.frame_for(self.user.as_ref()).clone());
        let removed = event.removed.is_some() && event.removed == self.user;
        if !removed || !self.cursors.ends_at(conversation, event.seq) {
            return false;
        }
        self.write(&ServerFrame::ConversationRemoved { conversation: conversation.clone() });
        match self.cursors.end(conversation, event.seq) {
            Some(listed) => self.add(conversation.clone(), listed),
            None => self.effects.push(SessionEffect::Unfollow(conversation.clone())),
        }
        true
    }

    /// If the client is slow, only the newest position of each member is kept.
    fn on_read_moved(&mut self, position: &LivePosition<'_>) {
        let &LivePosition { conversation, user, receipt, seq, .. } = position;
        let is_skipped = self.skips_group_receipts
            && matches!(conversation, ConversationId::Group(_))
            && self.user.as_ref() != Some(user);
        let is_own = receipt == Receipt::Read && self.user.as_ref() == Some(user);
        let is_echo =
            is_own && self.own_read.take_if(|(read_in, read)| read_in == conversation && *read == seq).is_some();
        if is_skipped || is_echo || self.phase != SessionPhase::Live {
            return;
        }
        if self.pending_receipts.is_empty() && self.has_space() && self.cursors.has(conversation) {
            self.write_encoded(position.frame().clone());
        } else {
            self.pending_receipts.insert((conversation.clone(), user.clone(), receipt), seq);
        }
    }

    /// Dropped if the client is slow: the list of threads shows it.
    fn on_thread_moved(&mut self, conversation: &ConversationId, thread: u64, read: Option<u64>) {
        if self.knows_threads && self.phase == SessionPhase::Live && self.has_space() {
            let conversation = conversation.clone();
            let following = read.is_some();
            self.write(&ServerFrame::ThreadMoved { conversation, thread, following, read: read.unwrap_or(0) });
        }
    }

    /// Dropped if the client is slow: history shows the deletion.
    fn on_deleted_for_me(&mut self, conversation: &ConversationId, first: u64, last: u64) {
        if self.phase == SessionPhase::Live && self.cursors.has(conversation) && self.has_space() {
            self.write(&ServerFrame::DeletedForMe { conversation: conversation.clone(), first, last });
        }
    }

    /// If the client is slow or `resume` is not answered yet, only the version is kept. The client then fetches the
    /// items.
    fn on_items_changed(&mut self, version: u64, frame: Option<&ByteString>) {
        let now = self.phase == SessionPhase::Live && self.has_space() && self.pending_items_version.is_none();
        match frame {
            Some(frame) if now => self.write_encoded(frame.clone()),
            _ => self.pending_items_version = self.pending_items_version.max(Some(version)),
        }
    }

    /// Dropped if the client is slow: the list of join requests shows it.
    fn on_join_asked(&mut self, conversation: &ConversationId, user: &UserId, text: &str) {
        if let ConversationId::Group(group) = conversation
            && self.phase == SessionPhase::Live
            && self.has_space()
        {
            self.write(&ServerFrame::JoinAsked { group: *group, user: user.clone(), text: text.to_owned() });
        }
    }

    fn reconnect(&mut self, now_ms: u64) {
        if !self.is_closing() {
            // Sessions are notified one after the other, so each client may reconnect at once.
            self.write(&ServerFrame::Goaway { reconnect_after_ms: 0 });
            self.close(now_ms, CloseCode::GoingAway);
        }
    }

    pub(super) fn flush_receipts(&mut self) {
        while self.has_space() && self.phase == SessionPhase::Live {
            if std::mem::take(&mut self.has_later_changed) {
                self.write(&ServerFrame::LaterChanged);
                continue;
            }
            if let Some(version) = self.pending_items_version.take() {
                self.write(&ServerFrame::ItemsChanged { items: Vec::new(), version });
                continue;
            }
            let Some(((conversation, user, receipt), seq)) = self.pending_receipts.pop_first() else { return };
            if self.cursors.has(&conversation) {
                self.write_encoded(LivePosition::new(&conversation, &user, receipt, seq).frame().clone());
            }
        }
    }
}

#[cfg(test)]
#[path = "unlisted_tests.rs"]
mod tests;
