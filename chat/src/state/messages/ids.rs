//! Deduplication: each id of a message or an edit takes effect once.
//!
//! An id is stored in the first of three places that has room: the wide page of its four seconds, the page of its
//! quarter of a second, or a record of its own (ADR 9). Both pages are always read. The second one may be from before
//! [`since::WIDE_ID_PAGES`], or may have outlived the first.

use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::ids::ClientMsgId;
use crate::level::since;
use crate::state::authors;
use crate::state::key::{self, StackKey};
use crate::state::overlay::{ApplyResult, CommandScope, Overlay, require};
use crate::state::record::Dedupe;
use crate::state::view::View;

/// An id that its author uses for the first time, and the place where it will be stored.
pub(crate) struct FirstUse {
    id: ClientMsgId,
    digest: [u8; 16],
    /// `None` if its pages are full, so that the id gets a record of its own.
    page_key: Option<StackKey>,
    is_page_new: bool,
}

/// Looks up an id among those that the actor used in this conversation. A repetition returns the first outcome.
pub(crate) fn first_use<V: View>(
    overlay: &mut Overlay<'_, V>,
    scope: &CommandScope<'_>,
    id: ClientMsgId,
    digest: [u8; 16],
) -> ApplyResult<Result<FirstUse, Outcome>, V> {
    let CommandScope { app, conversation, actor } = scope;
    let wide_key = key::wide_dedupe_page(app, conversation, actor, id);
    let narrow_key = key::dedupe_page(app, conversation, actor, id);
    let fills_wide_pages = overlay.level >= since::WIDE_ID_PAGES;
    let wide = overlay.ids(&wide_key)?;
    let in_wide = wide.find(id);
    let wide_has_room = fills_wide_pages && !wide.is_full();
    let is_wide_new = wide.seqs().next().is_none();
    let narrow = overlay.ids(&narrow_key)?;
    let narrow_has_room = !narrow.is_full();
    let is_page_new = if wide_has_room { is_wide_new } else { narrow.seqs().next().is_none() };
    let stored = match in_wide.or_else(|| narrow.find(id)) {
        None if !narrow_has_room => overlay.load::<Dedupe>(&key::dedupe(app, conversation, actor, id))?,
        known => known,
    };
    let Some(stored) = stored else {
        let page_key = if wide_has_room { Some(wide_key) } else { narrow_has_room.then_some(narrow_key) };
        return Ok(Ok(FirstUse { id, digest, page_key, is_page_new }));
    };
    require(stored.digest == digest, ErrorCode::IdConflict)?;
    Ok(Err(Outcome::Applied { seq: stored.seq, duplicate: true }))
}

impl FirstUse {
    /// Stores the id with the seq of its event.
    pub(crate) fn keep<V: View>(self, overlay: &mut Overlay<'_, V>, scope: &CommandScope<'_>, seq: u64) {
        let used = Dedupe { seq, digest: self.digest };
        match &self.page_key {
            Some(page_key) => {
                if self.is_page_new {
                    authors::add_ids(overlay, scope, page_key);
                }
                overlay.push_id(page_key, self.id, &used);
            }
            None => {
                let key = key::dedupe(scope.app, scope.conversation, scope.actor, self.id);
                authors::add_ids(overlay, scope, &key);
                overlay.store(key, &used);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::command::{Command, RetentionCommand};
    use crate::ids::ConversationId;
    use crate::state::testing::{Shard, app, duplicate, ok, private, rejected, send, user};
    use crate::state::{query, walk};
    use crate::{level, limits};

    fn talk() -> ConversationId {
        private("alice", "bob")
    }

    fn made_at(time_ms: u64, number: u64) -> u128 {
        u128::from(time_ms) << 80 | u128::from(number)
    }

    fn records(shard: &Shard) -> usize {
        walk::ids(&shard.state, &app(), &talk(), None, 1_000).unwrap().len()
    }

    fn assert_known(shard: &mut Shard, id: u128, seq: u64) {
        assert_eq!(shard.act("alice", &talk(), send(id, "x")), duplicate(seq));
        assert_eq!(shard.act("alice", &talk(), send(id, "y")), rejected(ErrorCode::IdConflict));
        let id = ClientMsgId(Uuid::from_u128(id));
        assert_eq!(query::seq_of_message(&shard.state, &app(), &talk(), &user("alice"), id).unwrap(), Some(seq));
    }

    /// Deletes the events below `below`, and forgets their ids after the window.
    fn forget_below(shard: &mut Shard, below: u64) {
        let trim = RetentionCommand::Trim { app: app(), conversation: talk(), oldest_seq: below };
        assert_eq!(shard.one(Command::Retention(trim)), ok(below));
        let forget = RetentionCommand::Forget { app: app(), conversation: talk(), below, after: None, through: None };
        assert_eq!(shard.at(2 * limits::DEDUPE_WINDOW_MS, Command::Retention(forget)), ok(0));
    }

    #[test]
    fn the_ids_of_four_seconds_share_a_record_after_the_upgrade() {
        for (mut shard, expected) in [(Shard::at_level(5), 32), (Shard::default(), 2)] {
            for number in 0..32 {
                shard.act("alice", &talk(), send(made_at(256 * number, number), "x"));
            }
            assert_eq!(records(&shard), expected);
            assert_eq!(query::count_messages_by(&shard.state, &app(), &talk(), &user("alice")).unwrap(), 32);
        }
    }

    #[test]
    fn a_retry_after_the_upgrade_finds_an_id_from_before_it() {
        let mut shard = Shard::at_level(5);
        assert_eq!(shard.act("alice", &talk(), send(made_at(1_000, 1), "x")), ok(1));
        assert_eq!(shard.one(Command::Upgrade { level: level::NEWEST }), ok(0));
        assert_eq!(shard.act("alice", &talk(), send(made_at(1_000, 2), "x")), ok(2));
        assert_known(&mut shard, made_at(1_000, 1), 1);
        assert_known(&mut shard, made_at(1_000, 2), 2);
    }

    #[test]
    fn ids_are_known_in_each_place_also_when_their_wide_page_is_forgotten_first() {
        let mut shard = Shard::default();
        for seq in 1..=130 {
            assert_eq!(shard.act("alice", &talk(), send(made_at(1_000, seq), "x")), ok(seq));
        }
        assert_eq!(records(&shard), 4, "two full pages, and two ids with a record each");
        (1..=130).for_each(|seq| assert_known(&mut shard, made_at(1_000, seq), seq));
        forget_below(&mut shard, 65);
        assert_eq!(records(&shard), 3);
        assert_eq!(shard.act("alice", &talk(), send(made_at(1_000, 131), "x")), ok(131));
        (65..=131).for_each(|seq| assert_known(&mut shard, made_at(1_000, seq), seq));
    }

    #[test]
    fn the_id_of_every_kept_message_is_known_whatever_its_time_and_the_moment_of_the_upgrade() {
        for seed in 1..=12_u64 {
            let mut state = seed;
            let mut below = |end: u64| {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                (state >> 33) % end
            };
            let mut shard = Shard::at_level(5);
            let upgrade_at = 1 + below(250);
            let span_ms = [300, 600, 9_000][seed as usize % 3];
            let ids: Vec<u128> = (0..250).map(|number| made_at(below(span_ms), number)).collect();
            for (seq, id) in (1..).zip(&ids) {
                if seq == upgrade_at {
                    shard.one(Command::Upgrade { level: level::NEWEST });
                }
                assert_eq!(shard.act("alice", &talk(), send(*id, "x")), ok(seq), "seed {seed}");
            }
            let oldest = 2 + below(248);
            forget_below(&mut shard, oldest);
            for (seq, id) in (1..).zip(&ids).filter(|(seq, _)| *seq >= oldest) {
                assert_known(&mut shard, *id, seq);
            }
        }
    }
}
