//! Finds a user's events in a conversation without reading messages (ADR 144). What the index by author lacks
//! is found by a scan of the small records that name the author of each event.

use std::collections::BTreeSet;

use bytes::Bytes;
use uuid::Uuid;

use super::import::imported_history;
use super::load::load;
use super::messages::oldest_seq;
use super::reaction::reactions;
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::import::is_imported;
use crate::state::key::{self, PAGE_SLOTS, Space};
use crate::state::record::{
    Annotation, AuthorIndexing, Dedupe, DedupePage, ImportedAuthor, ImportedId, IndexPage, InlineEvent, Record, Slot,
};
use crate::state::view::View;

/// Records that are read at once.
const STEP: usize = 256;
/// The same for records that may name many users.
const LARGE_STEP: usize = 32;

/// Counts the author's messages and edits in the conversation by their ids.
pub fn count_messages_by<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
) -> Result<u64, V::Error> {
    let imported: Option<ImportedAuthor> = load(view, &key::imported_author(app, conversation, author))?;
    let mut count = imported.map_or(0, |imported| imported.messages);
    for_each_sent(view, app, conversation, author, |seq| count += u64::from(seq > 0))?;
    Ok(count)
}

/// The seqs of the kept events whose actor is the user, and of the imported messages with a reaction of the user.
/// Imported events whose author the state does not show are among them, so the caller must check each event.
pub fn seqs_of_user<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<BTreeSet<u64>, V::Error> {
    let mut seqs = imported_seqs(view, app, conversation, user)?;
    for_each_sent(view, app, conversation, user, |seq| {
        seqs.insert(seq);
    })?;
    // Inline events come last, because a recall turns a message and its edits into such events.
    for_each_candidate(view, app, conversation, user, Space::Inline, |key, value| {
        if InlineEvent::from_bytes(value).event.actor() == Some(user) {
            seqs.insert(last_number(key));
        }
        Ok(())
    })?;
    Ok(seqs.split_off(&oldest_seq(view, app, conversation)?))
}

/// Visits the seqs of the messages and edits that the author sent here. An id is only forgotten after its event.
fn for_each_sent<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    mut visit: impl FnMut(u64),
) -> Result<(), V::Error> {
    for space in [Space::Dedupe, Space::DedupePage] {
        let prefix = key::all_in(app, conversation, space);
        for_each_candidate(view, app, conversation, author, space, |key, value| {
            if key::author_of_ids(key, &prefix, space as u8) == Some(author.as_str()) {
                match space {
                    Space::DedupePage => DedupePage::from_bytes(value).seqs().for_each(&mut visit),
                    _ => visit(Dedupe::from_bytes(value).seq),
                }
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Visits each of the user's records in `space` once. Where the index is incomplete, it also visits those of others.
fn for_each_candidate<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
    space: Space,
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), V::Error>,
) -> Result<(), V::Error> {
    let indexing: AuthorIndexing = load(view, &key::authors::indexing(app, conversation))?.unwrap_or_default();
    let is_complete = key::authors::SPACES[..usize::from(indexing.spaces_done)].contains(&space);
    let prefix = key::all_in(app, conversation, space);
    let last_indexed = indexing.after.filter(|after| after.starts_with(&prefix));
    let entries = key::authors::entry(app, conversation, user.as_str(), space as u8, &[]);
    scan_all(view, &entries, STEP, |entry, _| {
        let key = [&prefix[..], &entry[entries.len()..]].concat();
        let is_covered = is_complete || last_indexed.as_deref().is_some_and(|last| key.as_slice() <= last);
        if is_covered && let Some(value) = view.get(&key)? {
            visit(&key, &value)?;
        }
        Ok(())
    })?;
    if is_complete {
        return Ok(());
    }
    let step = if space == Space::Inline { LARGE_STEP } else { STEP };
    scan_after(view, &prefix, last_indexed, step, visit)
}

fn imported_seqs<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<BTreeSet<u64>, V::Error> {
    let mut seqs = BTreeSet::new();
    let Some(history) = imported_history(view, app, conversation)? else { return Ok(seqs) };
    scan_all(view, &key::all_in(app, conversation, Space::ImportedId), STEP, |key, value| {
        let known = ImportedId::from_bytes(value);
        let id = ClientMsgId(Uuid::from_bytes(key.last_chunk::<16>().copied().unwrap_or_default()));
        if !known.is_sent && (known.editor.is_none() || known.may_be_edited_by(id, user)) {
            seqs.insert(known.seq);
        }
        Ok(())
    })?;
    // An edit can outlive its message. So all are taken, and those of the messages of others are removed again.
    scan_all(view, &key::all_in(app, conversation, Space::IndexPage), STEP, |key, value| {
        let first_seq = last_number(key) * PAGE_SLOTS + 1;
        for (seq, slot) in (first_seq..).zip(IndexPage::from_bytes(value).slots) {
            if matches!(slot, Slot::Edit { position, .. } if is_imported(position)) {
                seqs.insert(seq);
            }
        }
        Ok(())
    })?;
    scan_all(view, &key::annotations(app, conversation), LARGE_STEP, |key, value| {
        let seq = last_number(key);
        if history.contains(seq) && !seqs.contains(&seq) {
            let annotation = Annotation::from_bytes(value);
            for edit in &annotation.edits {
                seqs.remove(&edit.seq);
            }
            if reactions(view, app, conversation, (seq, &annotation), user)?.iter().any(|reaction| reaction.mine) {
                seqs.insert(seq);
            }
        }
        Ok(())
    })?;
    Ok(seqs)
}

/// The seq or the page number at the end of a key.
fn last_number(key: &[u8]) -> u64 {
    key.last_chunk::<8>().copied().map_or(0, u64::from_be_bytes)
}

fn scan_all<V: View>(
    view: &V,
    prefix: &[u8],
    step: usize,
    visit: impl FnMut(&[u8], &[u8]) -> Result<(), V::Error>,
) -> Result<(), V::Error> {
    scan_after(view, prefix, None, step, visit)
}

fn scan_after<V: View>(
    view: &V,
    prefix: &[u8],
    mut after: Option<Bytes>,
    step: usize,
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), V::Error>,
) -> Result<(), V::Error> {
    loop {
        let records = view.scan(prefix, after.as_deref(), step)?;
        for (key, value) in &records {
            visit(key, value)?;
        }
        match records.last() {
            Some((last, _)) if records.len() == step => after = Some(last.clone()),
            _ => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::command::{Command, ConversationCommand, RetentionCommand};
    use crate::state::memory::MemoryState;
    use crate::state::testing::{Shard, app, create, group, ok, send, user};
    use crate::{level, limits};

    struct RecordCounter<'a> {
        state: &'a MemoryState,
        reads: Cell<usize>,
    }

    impl View for RecordCounter<'_> {
        type Error = <MemoryState as View>::Error;

        fn get(&self, key: &[u8]) -> Result<Option<Bytes>, Self::Error> {
            self.reads.set(self.reads.get() + 1);
            View::get(self.state, key)
        }

        fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, Self::Error> {
            let records = View::scan(self.state, prefix, after, limit)?;
            self.reads.set(self.reads.get() + 1 + records.len());
            Ok(records)
        }
    }

    /// Checks the answers for Bob after each of his messages, and returns the reads of the last check.
    fn reads_among(shard: &mut Shard, others: u64) -> usize {
        let g = group(1);
        let react = |seq| ConversationCommand::React { seq, reaction: "+1".to_owned(), on: true };
        shard.act("alice", &g, create("g", &["bob"]));
        shard.act("bob", &g, send(1, "x"));
        shard.act("bob", &g, react(2));
        for number in 1..=others {
            shard.act("alice", &g, send(u128::from(number) << 96, "x"));
            shard.act("alice", &g, react(2 * number + 2));
        }
        shard.one(Command::Upgrade { level: level::NEWEST });
        let mut expected = BTreeSet::from([2, 3]);
        let mut reads = 0;
        for number in 1..=60_u64 {
            shard.act("bob", &g, send(u128::from(number) << 101, "x"));
            expected.insert(shard.head(&g));
            let view = RecordCounter { state: &shard.state, reads: Cell::new(0) };
            assert_eq!(seqs_of_user(&view, &app(), &g, &user("bob")).unwrap(), expected);
            assert_eq!(count_messages_by(&view, &app(), &g, &user("bob")).unwrap(), number + 1);
            reads = view.reads.get();
        }
        reads
    }

    #[test]
    fn reads_do_not_grow_with_the_messages_of_others() {
        let few = reads_among(&mut Shard::default(), 3);
        assert_eq!(reads_among(&mut Shard::default(), 300), few);
        assert_eq!(reads_among(&mut Shard::at_level(6), 300), few, "old history is indexed too");
    }

    #[test]
    fn retention_empties_the_index() {
        let mut shard = Shard::default();
        reads_among(&mut shard, 3);
        let prefix = key::all_in(&app(), &group(1), Space::AuthorEntry);
        assert!(!View::scan(&shard.state, &prefix, None, 1).unwrap().is_empty());
        let below = shard.head(&group(1)) + 1;
        shard.one(Command::Retention(RetentionCommand::Trim { app: app(), conversation: group(1), oldest_seq: below }));
        let forget = RetentionCommand::Forget { app: app(), conversation: group(1), below, after: None, through: None };
        assert_eq!(shard.at(2 * limits::DEDUPE_WINDOW_MS, Command::Retention(forget)), ok(0));
        assert!(View::scan(&shard.state, &prefix, None, 1).unwrap().is_empty());
    }

    #[test]
    fn only_the_users_events_are_found_however_much_others_wrote() {
        for (mut shard, others) in [(Shard::at_level(5), 3_u64), (Shard::default(), 3), (Shard::default(), 600)] {
            let g = group(1);
            let react = |seq| ConversationCommand::React { seq, reaction: "+1".to_owned(), on: true };
            shard.act("alice", &g, create("g", &["bob"]));
            for number in 1..=others {
                assert_eq!(shard.act("alice", &g, send(u128::from(number) << 96, "x")), ok(2 * number));
                shard.act("alice", &g, react(2 * number));
            }
            let first = shard.head(&g) + 1;
            // These ids fill their pages, so that some get a record of their own.
            for number in 0..130 {
                shard.act("bob", &g, send(u128::MAX - number, "x"));
            }
            shard.act("bob", &g, react(2));
            shard.act("bob", &g, ConversationCommand::Leave);
            let found = seqs_of_user(&shard.state, &app(), &g, &user("bob")).unwrap();
            assert_eq!(found, (first..first + 132).collect::<BTreeSet<u64>>());
        }
    }
}
