//! The times at which retention has to check the conversations of a shard (ADR 144). The leader has them in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chat::ids::{AppId, ConversationId};
use chat::state::{View, walk};

use super::id_removal::IdCursor;

/// Conversations that are listed at once.
const PAGE: usize = 256;

/// It is shared, because the schedule has it in two orders.
pub(super) type ScheduledConversation = Arc<(AppId, ConversationId)>;

/// When a conversation is checked again, unless it changes before.
#[derive(Default)]
pub(super) struct NextCheck {
    /// `None` if nothing becomes due by time alone.
    pub(super) at_ms: Option<u64>,
    /// The conversation is checked when the legal holds change.
    pub(super) is_held: bool,
    pub(super) id_cursor: Option<IdCursor>,
}

impl NextCheck {
    pub(super) fn no_later_than(&mut self, at_ms: u64) {
        self.at_ms = Some(self.at_ms.map_or(at_ms, |known| known.min(at_ms)));
    }
}

#[derive(Default)]
pub(super) struct RetentionSchedule {
    times: BTreeMap<ScheduledConversation, u64>,
    by_time: BTreeSet<(u64, ScheduledConversation)>,
    held: BTreeSet<ScheduledConversation>,
    id_cursors: BTreeMap<ScheduledConversation, IdCursor>,
}

impl RetentionSchedule {
    /// A schedule in which all conversations of the shard are due.
    pub(super) fn of_all<V: View>(view: &V) -> Result<Self, V::Error> {
        let mut schedule = Self::default();
        let mut after = None;
        while let walk::Piece { items, next: Some(next) } = walk::conversations(view, after, PAGE)? {
            for (app, conversation, _) in items {
                schedule.set_time(Arc::new((app, conversation)), Some(0));
            }
            after = Some(next);
        }
        Ok(schedule)
    }

    /// Makes the conversations of these keys of the state due.
    pub(super) fn wake_changed(&mut self, keys: impl IntoIterator<Item = Bytes>) {
        for conversation in keys.into_iter().filter_map(|key| walk::parse_conversation(&key)) {
            self.set_time(Arc::new(conversation), Some(0));
        }
    }

    pub(super) fn wake_held(&mut self) {
        for conversation in std::mem::take(&mut self.held) {
            self.set_time(conversation, Some(0));
        }
    }

    pub(super) fn due(&self, sure_ms: u64) -> Vec<ScheduledConversation> {
        self.by_time.iter().take_while(|(at_ms, _)| *at_ms <= sure_ms).map(|(_, due)| due.clone()).collect()
    }

    pub(super) fn with_cursors(
        &self,
        page: &[ScheduledConversation],
    ) -> Vec<(ScheduledConversation, Option<IdCursor>)> {
        page.iter().map(|conversation| (conversation.clone(), self.id_cursors.get(conversation).cloned())).collect()
    }

    pub(super) fn set(&mut self, conversation: ScheduledConversation, check: NextCheck) {
        if check.is_held {
            self.held.insert(conversation.clone());
        }
        match check.id_cursor {
            Some(cursor) => self.id_cursors.insert(conversation.clone(), cursor),
            None => self.id_cursors.remove(&conversation),
        };
        self.set_time(conversation, check.at_ms);
    }

    fn set_time(&mut self, conversation: ScheduledConversation, at_ms: Option<u64>) {
        if let Some((known, before_ms)) = self.times.remove_entry(&conversation) {
            self.by_time.remove(&(before_ms, known));
        }
        if let Some(at_ms) = at_ms {
            self.times.insert(conversation.clone(), at_ms);
            self.by_time.insert((at_ms, conversation));
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::command::{Command, ConversationCommand, EntryBatch, RetentionCommand};
    use chat::group::GroupKind;
    use chat::ids::{GroupId, UserId};
    use chat::retention::Retention;
    use chat::state::memory::MemoryState;
    use uuid::Uuid;

    use super::*;
    use crate::consensus::changed::ChangedConversations;

    fn group(number: u128) -> (AppId, ConversationId) {
        (AppId::new("main").unwrap(), ConversationId::Group(GroupId(Uuid::from_u128(number))))
    }

    fn create(number: u128) -> Command {
        let (app, conversation) = group(number);
        let command =
            ConversationCommand::CreateGroup { name: "g".to_owned(), members: Vec::new(), kind: GroupKind::Public };
        Command::Conversation { app, conversation, actor: UserId::new("alice").unwrap(), command }
    }

    #[test]
    fn only_due_changed_and_released_conversations_are_checked_however_many_there_are() {
        for count in [5, 600] {
            let mut state = MemoryState::default();
            state.apply(1, &EntryBatch { time_ms: 1, commands: (1..=count).map(create).collect() });
            let changed = ChangedConversations::default();
            assert_eq!(changed.take(), None);
            let mut schedule = RetentionSchedule::of_all(&state).unwrap();
            assert_eq!(schedule.due(0).len() as u128, count);
            for conversation in schedule.due(0) {
                let at_ms = Some(if *conversation == group(3) { 100 } else { 200 });
                let is_held = *conversation == group(2);
                schedule.set(conversation, NextCheck { at_ms, is_held, id_cursor: None });
            }
            assert!(schedule.due(99).is_empty());

            let (app, conversation) = group(1);
            let policy = RetentionCommand::SetConversation { app, conversation, retention: Some(Retention::FOR_EVER) };
            let commands = vec![create(0), Command::Retention(policy)];
            changed.note(&state.apply(2, &EntryBatch { time_ms: 2, commands }).writes);
            schedule.wake_changed(changed.take().unwrap());
            assert_eq!(schedule.due(100), [0, 1, 3].map(group).map(Arc::new));

            schedule.wake_held();
            schedule.set(Arc::new(group(1)), NextCheck::default());
            assert_eq!(schedule.due(100), [0, 2, 3].map(group).map(Arc::new));
        }
    }
}
