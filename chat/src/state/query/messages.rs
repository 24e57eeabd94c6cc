//! Positions of a conversation's events, and the changes of its messages.

use super::load::load;
use crate::event::Event;
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::import::is_imported;
use crate::state::key::{self, page_of};
use crate::state::record::{Annotation, Dedupe, DedupePage, Floor, IndexPage, InlineEvent, Pins, Record, Slot};
use crate::state::view::View;

/// The position of an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Located {
    /// A message or an edit: the command at `position_in_batch` of the log entry `log_index`. The entry's `time_ms` is
    /// the time of the event, unless it is imported ([`crate::command::EntryBatch::imported`]).
    Message { seq: u64, log_index: u64, position_in_batch: u32 },
    /// The seq, the time and the event itself.
    Inline(u64, u64, Event),
}

impl Located {
    pub fn seq(&self) -> u64 {
        match self {
            Self::Message { seq, .. } | Self::Inline(seq, ..) => *seq,
        }
    }
}

/// Returns true if the author sent a message with this id to the conversation.
pub fn was_sent<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    id: ClientMsgId,
) -> Result<bool, V::Error> {
    Ok(seq_of_message(view, app, conversation, author, id)?.is_some())
}

/// The seq of the author's message or edit with this id.
pub fn seq_of_message<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    id: ClientMsgId,
) -> Result<Option<u64>, V::Error> {
    let wide: DedupePage = load(view, &key::wide_dedupe_page(app, conversation, author, id))?.unwrap_or_default();
    if let Some(used) = wide.find(id) {
        return Ok(Some(used.seq));
    }
    let narrow: DedupePage = load(view, &key::dedupe_page(app, conversation, author, id))?.unwrap_or_default();
    let used = match narrow.find(id) {
        None if narrow.is_full() => load::<V, Dedupe>(view, &key::dedupe(app, conversation, author, id))?,
        found => found,
    };
    Ok(used.map(|used| used.seq))
}

/// The oldest event of the conversation, and ids that are still to be forgotten.
pub fn floor<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<Floor, V::Error> {
    Ok(load(view, &key::floor(app, conversation))?.unwrap_or_default())
}

/// The oldest seq that is not deleted. It is one more than the head if all are.
pub fn oldest_seq<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<u64, V::Error> {
    Ok(floor(view, app, conversation)?.oldest_seq)
}

/// The positions of events from `from_seq` on, in order, at most `limit`. There are fewer only at the head. Deleted
/// events are skipped.
pub fn locate<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    from_seq: u64,
    limit: usize,
) -> Result<Vec<Located>, V::Error> {
    let mut located = Vec::new();
    let mut seq = from_seq.max(oldest_seq(view, app, conversation)?);
    while located.len() < limit {
        let (page, first) = page_of(seq);
        let page: Option<IndexPage> = load(view, &key::index_page(app, conversation, page))?;
        let Some(slots) = page.as_ref().and_then(|page| page.slots.get(first..)).filter(|slots| !slots.is_empty())
        else {
            break;
        };
        for slot in slots.iter().take(limit - located.len()) {
            let Some(event) = resolve(view, app, conversation, seq, *slot)? else { return Ok(located) };
            located.push(event);
            seq += 1;
        }
    }
    Ok(located)
}

fn resolve<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
    slot: Slot,
) -> Result<Option<Located>, V::Error> {
    match slot {
        Slot::Message { log_index, position } | Slot::Edit { log_index, position } => {
            Ok(Some(Located::Message { seq, log_index, position_in_batch: position }))
        }
        Slot::Inline => {
            let inline: Option<InlineEvent> = load(view, &key::inline(app, conversation, seq))?;
            Ok(inline.map(|inline| Located::Inline(seq, inline.time_ms, inline.event)))
        }
    }
}

/// The annotations of messages from `from_seq` to `through_seq`, in order, at most `limit`. Unchanged messages have
/// none.
pub fn annotations<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    (from_seq, through_seq): (u64, u64),
    limit: usize,
) -> Result<Vec<(u64, Annotation)>, V::Error> {
    // Even a scan that finds nothing decrypts a bucket of neighbours (ADR 93), which costs more than this many keys.
    const READ_BY_KEY: u64 = 16;
    if through_seq.saturating_sub(from_seq) < READ_BY_KEY {
        let read = |seq| Ok(annotation(view, app, conversation, seq)?.map(|found| (seq, found)));
        // All are read before the first failure is returned, so that missing data is requested at once.
        let all: Vec<_> = (from_seq..=through_seq).map(read).collect();
        return all.into_iter().filter_map(Result::transpose).take(limit).collect();
    }
    let prefix = key::annotations(app, conversation);
    let before = from_seq.checked_sub(1).map(|seq| key::annotation(app, conversation, seq));
    let records = view.scan(&prefix, before.as_deref(), limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let seq = key::parse_annotation(key, &prefix).filter(|seq| *seq <= through_seq)?;
        Some((seq, Annotation::from_bytes(value)))
    };
    Ok(records.iter().map_while(parse).collect())
}

/// The annotation of one message.
pub fn annotation<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<Annotation>, V::Error> {
    load(view, &key::annotation(app, conversation, seq))
}

/// The pinned messages, in the order of pinning.
pub fn pins<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<Vec<u64>, V::Error> {
    Ok(load::<V, Pins>(view, &key::pins(app, conversation))?.unwrap_or_default().seqs)
}

/// The number of index pages that are searched for the last message.
const PAGES_BACK: usize = 8;

/// Counts the messages of all authors from `from_seq` on, without recalled and imported ones.
pub fn count_messages_from<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    from_seq: u64,
) -> Result<u64, V::Error> {
    let mut seq = from_seq.max(oldest_seq(view, app, conversation)?);
    let mut count = 0;
    loop {
        let (page, first) = page_of(seq);
        let page: Option<IndexPage> = load(view, &key::index_page(app, conversation, page))?;
        let Some(slots) = page.as_ref().and_then(|page| page.slots.get(first..)).filter(|slots| !slots.is_empty())
        else {
            return Ok(count);
        };
        count += slots.iter().filter(|slot| is_news(slot)).count() as u64;
        seq += slots.len() as u64;
    }
}

/// The last message before `before_seq` that was not recalled. Searches a limited number of events.
pub fn last_message<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    before_seq: u64,
) -> Result<Option<u64>, V::Error> {
    let oldest = oldest_seq(view, app, conversation)?;
    let mut seq = before_seq.saturating_sub(1);
    for _ in 0..PAGES_BACK {
        if seq < oldest.max(1) {
            return Ok(None);
        }
        let (page, last) = page_of(seq);
        let page: IndexPage = load(view, &key::index_page(app, conversation, page))?.unwrap_or_default();
        let slots = page.slots.get(..=last).unwrap_or(&page.slots);
        if let Some(index) = slots.iter().rposition(is_message) {
            let seq = seq - (last - index) as u64;
            return Ok((seq >= oldest).then_some(seq));
        }
        seq -= last as u64 + 1;
    }
    Ok(None)
}

pub(super) fn is_message(slot: &Slot) -> bool {
    matches!(slot, Slot::Message { .. })
}

/// Returns true for a message that can be unread.
pub(super) fn is_news(slot: &Slot) -> bool {
    matches!(slot, Slot::Message { position, .. } if !is_imported(*position))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::ConversationCommand;
    use crate::state::testing::{Shard, app, create, group, send};

    #[test]
    fn messages_are_told_from_what_else_happens() {
        let mut shard = Shard::default();
        let g = group(1);
        shard.act("alice", &g, create("g", &["bob"]));
        let of = |shard: &Shard, from| count_messages_from(&shard.state, &app(), &g, from).unwrap();
        let last = |shard: &Shard, before| last_message(&shard.state, &app(), &g, before).unwrap();
        assert_eq!((of(&shard, 1), last(&shard, 9)), (0, None));
        for n in 0..150 {
            shard.act("alice", &g, send(n, "hi"));
        }
        for n in 0..100 {
            let reaction = ConversationCommand::React { seq: 2 + n, reaction: "+1".to_owned(), on: true };
            shard.act("bob", &g, reaction);
        }
        assert_eq!((of(&shard, 1), of(&shard, 100), of(&shard, 152)), (150, 52, 0));
        assert_eq!((last(&shard, 252), last(&shard, 151), last(&shard, 2)), (Some(151), Some(150), None));
    }
}
