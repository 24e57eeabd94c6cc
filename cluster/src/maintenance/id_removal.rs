//! Plans the removal of the ids of deleted messages.
//!
//! Ids are sorted by the time in them, so that the old ones come first, and the rest is usually skipped. Ids without a
//! time, or with a wrong one, are searched for once in a window, a part in each pass.

use std::ops::Range;

use bytes::Bytes;
use chat::command::RetentionCommand;
use chat::ids::{AppId, ConversationId};
use chat::limits;
use chat::state::record::FloorMark;
use chat::state::{View, walk};

/// Reads at once of [`limits::FORGET_PAGES`] records each.
const READS: usize = 8;

/// The place at which the removal of the ids below `due.seq` continues.
#[derive(Clone)]
pub(super) struct IdCursor {
    pub(super) due: FloorMark,
    pub(super) after: Option<Bytes>,
}

pub(super) struct IdRemoval<'a> {
    pub(super) app: &'a AppId,
    pub(super) conversation: &'a ConversationId,
    pub(super) window_ms: u64,
    /// The times of the kept events. The search skips ids with such a time, because they will come first one day.
    pub(super) kept_ms: Range<u64>,
}

impl IdRemoval<'_> {
    /// Returns the next commands, and a cursor unless they are the last. Pages without old ids need no command, except
    /// for the last one, which marks the removal as complete.
    pub(super) fn plan<V: View>(
        &self,
        view: &V,
        IdCursor { due, mut after }: IdCursor,
    ) -> Result<(Vec<RetentionCommand>, Option<IdCursor>), V::Error> {
        let mut commands = Vec::new();
        for _ in 0..READS {
            let pages = walk::ids(view, self.app, self.conversation, after.as_deref(), limits::FORGET_PAGES)?;
            let Some(through) = pages.get(limits::FORGET_PAGES - 1).map(|last| last.position.clone()) else {
                commands.push(self.command(due.seq, after, None));
                return Ok((commands, None));
            };
            if pages.iter().any(|page| page.newest_seq < due.seq) {
                commands.push(self.command(due.seq, after, Some(through.clone())));
                after = Some(through);
            } else if due.is_round(self.window_ms) {
                let start = walk::ids_like_from(&through, self.kept_ms.start);
                let end = walk::ids_like_from(&through, self.kept_ms.end);
                after = Some(if through >= start { through.max(end) } else { through });
            } else {
                after = Some(walk::end_of_ids_like(&through));
            }
        }
        Ok((commands, Some(IdCursor { due, after })))
    }

    fn command(&self, below: u64, after: Option<Bytes>, through: Option<Bytes>) -> RetentionCommand {
        let app = self.app.clone();
        let conversation = self.conversation.clone();
        match self.window_ms {
            limits::DEDUPE_WINDOW_MS => RetentionCommand::Forget { app, conversation, below, after, through },
            window_ms => RetentionCommand::ForgetWithin { app, conversation, below, after, through, window_ms },
        }
    }
}

#[cfg(test)]
mod tests {
    use chat::command::{Command, ConversationCommand, EntryBatch};
    use chat::event::{BodyKind, SealedBody};
    use chat::ids::{ClientMsgId, UserId};
    use chat::state::memory::MemoryState;
    use uuid::Uuid;

    use super::*;

    const NOW_MS: u64 = 1 << 40;

    /// Removes the ids of two deleted messages, which sort before and behind those of `kept` messages from
    /// `first_id_ms` on. Returns the number of plans, each of which has at most [`READS`] reads.
    fn plans_with(kept: u64, first_id_ms: u64) -> u64 {
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let conversation = ConversationId::private(alice.clone(), UserId::new("bob").unwrap());
        let send = |id_ms: u64| {
            let client_msg_id = ClientMsgId(Uuid::from_u128(u128::from(id_ms) << 80));
            let body = SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from_static(b"x") };
            let command = ConversationCommand::Send { client_msg_id, digest: [0; 16], body, relations: None };
            Command::Conversation {
                app: app.clone(),
                conversation: conversation.clone(),
                actor: alice.clone(),
                command,
            }
        };
        let times = [1, 9 * NOW_MS].into_iter().chain((0..kept).map(|number| first_id_ms + number * 5_000));
        let mut commands: Vec<Command> = times.map(send).collect();
        let trim = RetentionCommand::Trim { app: app.clone(), conversation: conversation.clone(), oldest_seq: 3 };
        commands.push(Command::Retention(trim));
        let mut state = MemoryState::default();
        state.apply(1, &EntryBatch { time_ms: 1, commands });

        let window_ms = limits::DEDUPE_WINDOW_MS;
        let removal = IdRemoval { app: &app, conversation: &conversation, window_ms, kept_ms: 10_000..NOW_MS };
        let mut cursor = Some(IdCursor { due: FloorMark { time_ms: 0, seq: 3 }, after: None });
        let mut plans = 0;
        while let Some(from) = cursor {
            let (planned, next) = removal.plan(&state, from).unwrap();
            let commands = planned.into_iter().map(Command::Retention).collect();
            state.apply(2 + plans, &EntryBatch { time_ms: NOW_MS, commands });
            cursor = next;
            plans += 1;
        }
        assert_eq!(walk::ids(&state, &app, &conversation, None, usize::MAX).unwrap().len() as u64, kept);
        plans
    }

    #[test]
    fn the_ids_of_kept_history_are_skipped() {
        assert_eq!((plans_with(10, 10_000), plans_with(5_000, 10_000)), (1, 1));
    }

    #[test]
    fn ids_with_a_wrong_time_are_searched_in_parts() {
        assert_eq!(plans_with(5_000, 2 * NOW_MS), 3);
    }
}
