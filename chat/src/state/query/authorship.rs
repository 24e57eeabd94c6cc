//! Finds a user's events in a conversation without reading messages (ADR 144). No record is sorted by user, so this
//! scans the small records that name the author of each event.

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
    Annotation, Dedupe, DedupePage, ImportedAuthor, ImportedId, IndexPage, InlineEvent, Record, Slot,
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
    scan_all(view, &key::all_in(app, conversation, Space::Inline), LARGE_STEP, |key, value| {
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
    for space in key::ID_SPACES {
        let prefix = key::ids(app, conversation, space);
        scan_all(view, &prefix, STEP, |key, value| {
            if key::author_of_ids(key, &prefix, space) == Some(author.as_str()) {
                match space {
                    key::ID_PAGES => DedupePage::from_bytes(value).seqs().for_each(&mut visit),
                    _ => visit(Dedupe::from_bytes(value).seq),
                }
            }
            Ok(())
        })?;
    }
    Ok(())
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
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), V::Error>,
) -> Result<(), V::Error> {
    let mut after = None::<Bytes>;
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
    use super::*;
    use crate::command::ConversationCommand;
    use crate::state::testing::{Shard, app, create, group, ok, send, user};

    #[test]
    fn only_the_users_events_are_found_however_much_others_wrote() {
        for (mut shard, others) in [(Shard::default(), 3_u64), (Shard::upgraded(), 3), (Shard::upgraded(), 600)] {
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
