//! Reads a shard's state step by step, for background tasks. A walk can pause for any time between two steps. It
//! continues after the last key.

use bytes::Bytes;

use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::limits;
use crate::state::key::{self, PAGE_SLOTS, Walk};
use crate::state::record::{
    Conversation, Dedupe, DedupePage, Floor, IndexPage, Preserved, PreservedContent, Record, Slot, StoredLater,
};
use crate::state::view::View;

/// One step of a walk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Piece<T> {
    pub items: Vec<T>,
    /// The position for the next step. None at the end.
    pub next: Option<Bytes>,
}

/// Up to `limit` conversations of all apps after `after`.
pub fn conversations<V: View>(
    view: &V,
    after: Option<Bytes>,
    limit: usize,
) -> Result<Piece<(AppId, ConversationId, Conversation)>, V::Error> {
    let records = pairs(view, Walk::Conversations, after, limit)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        let conversation = key::conversation_of(key::rest_of(key)?)?;
        Some((key::app_of(key)?, conversation, Conversation::from_bytes(value)))
    };
    let next = records.last().map(|(key, _)| key.clone());
    Ok(Piece { items: records.iter().filter_map(parse).collect(), next })
}

/// Returns true if any conversation has a retention policy of its own or deleted events.
pub fn has_retention<V: View>(view: &V) -> Result<bool, V::Error> {
    Ok(!pairs(view, Walk::Retentions, None, 1)?.is_empty() || !pairs(view, Walk::Floors, None, 1)?.is_empty())
}

/// Returns true if a write to this key can make retention due earlier: a conversation has new events, another policy or
/// another floor.
pub fn concerns_retention(key: &[u8]) -> bool {
    Walk::Conversations.is_of(key) || Walk::Retentions.is_of(key) || Walk::Floors.is_of(key)
}

/// Parses a key for which [`concerns_retention`] is true.
pub fn parse_conversation(key: &[u8]) -> Option<(AppId, ConversationId)> {
    Some((key::app_of(key)?, key::conversation_of(key::rest_of(key)?)?))
}

/// Passes the log entries that messages are read from to `mark`, for up to `limit` index pages after `after`. An entry
/// may be passed several times. Returns the position for the next step, or none at the end.
pub fn entries_in_use<V: View>(
    view: &V,
    after: Option<Bytes>,
    limit: usize,
    mut mark: impl FnMut(u64),
) -> Result<Option<Bytes>, V::Error> {
    if after.as_ref().is_some_and(|key| Walk::Preserved.is_of(key)) {
        return preserved_entries(view, after, limit, mark);
    }
    let records = pairs(view, Walk::IndexPages, after, limit)?;
    // Preserved messages come last, so that one that is recalled during the walk is not missed.
    if records.is_empty() {
        return preserved_entries(view, None, limit, mark);
    }
    // The key prefix and the oldest seq of the current conversation.
    let mut floor: Option<(Bytes, u64)> = None;
    for (page_key, value) in &records {
        let Some((app, part, first_seq)) = parse_index_page_key(page_key) else { continue };
        let conversation_key = page_key.slice(..page_key.len() - size_of::<u64>());
        let oldest_seq = match &floor {
            Some((cached, oldest_seq)) if *cached == conversation_key => *oldest_seq,
            _ => {
                let oldest = view.get(&key::floor(&app, &part))?;
                let oldest_seq = oldest.map_or(1, |floor| Floor::from_bytes(&floor).oldest_seq);
                floor = Some((conversation_key, oldest_seq));
                oldest_seq
            }
        };
        for (seq, slot) in (first_seq..).zip(IndexPage::from_bytes(value).slots) {
            match slot {
                Slot::Message { log_index, .. } | Slot::Edit { log_index, .. } if seq >= oldest_seq => mark(log_index),
                _ => {}
            }
        }
    }
    Ok(records.last().map(|(key, _)| key.clone()))
}

/// The part of [`entries_in_use`] for messages that only a legal hold keeps.
fn preserved_entries<V: View>(
    view: &V,
    after: Option<Bytes>,
    limit: usize,
    mut mark: impl FnMut(u64),
) -> Result<Option<Bytes>, V::Error> {
    let records = pairs(view, Walk::Preserved, after, limit)?;
    for (_, value) in &records {
        // A version with replaced files has its slot, or else an event here.
        if let PreservedContent::Event { log_index, .. } = Preserved::from_bytes(value).content {
            mark(log_index);
        }
    }
    Ok(records.last().map(|(key, _)| key.clone()))
}

/// A pair of the state that locates events of a conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventIndexRecord {
    /// The positions of events from `first_seq` on.
    Slots { first_seq: u64, slots: Vec<Slot> },
    /// Events below this seq are deleted, even if they have a slot.
    Floor { oldest_seq: u64 },
}

/// Returns true for the key of an [`EventIndexRecord::Slots`].
pub fn is_index_page(key: &[u8]) -> bool {
    Walk::IndexPages.is_of(key)
}

/// Returns true for the key of an [`EventIndexRecord::Floor`].
pub fn is_floor(key: &[u8]) -> bool {
    Walk::Floors.is_of(key)
}

/// Parses a pair without a view of the whole state. Returns none for pairs of other types.
pub fn parse_event_index(key: &[u8], value: &[u8]) -> Option<(AppId, ConversationId, EventIndexRecord)> {
    if Walk::IndexPages.is_of(key) {
        let (app, conversation, first_seq) = parse_index_page_key(key)?;
        let slots = IndexPage::from_bytes(value).slots;
        return Some((app, conversation, EventIndexRecord::Slots { first_seq, slots }));
    }
    let conversation = key::rest_of(key).filter(|_| Walk::Floors.is_of(key)).and_then(key::conversation_of)?;
    Some((key::app_of(key)?, conversation, EventIndexRecord::Floor { oldest_seq: Floor::from_bytes(value).oldest_seq }))
}

/// Parses a pair of the state if it is a scheduled message or a reminder, with its owner and its id.
pub fn parse_later_item(item_key: &[u8], value: &[u8]) -> Option<(AppId, UserId, ClientMsgId, StoredLater)> {
    key::later::parse_item(item_key).map(|(app, user, id)| (app, user, id, StoredLater::from_bytes(value)))
}

/// Parses the app, the conversation and the first seq of the page.
pub(super) fn parse_index_page_key(page_key: &[u8]) -> Option<(AppId, ConversationId, u64)> {
    let (part, page) = key::rest_of(page_key).and_then(key::split_part)?;
    let page = u64::from_be_bytes(page.try_into().ok()?);
    Some((key::app_of(page_key)?, key::conversation_of(part)?, page.checked_mul(PAGE_SLOTS)? + 1))
}

/// A record of used message ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdPage {
    /// The position of the record among those of the conversation. It defines their order.
    pub position: Bytes,
    /// The newest seq of the messages with these ids.
    pub newest_seq: u64,
}

/// Up to `limit` id records of a conversation after the position `after`.
pub fn ids<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<Vec<IdPage>, V::Error> {
    let mut pages = Vec::new();
    for space in key::ID_SPACES {
        let prefix = key::ids(app, conversation, space);
        let start = match after.and_then(<[u8]>::split_first) {
            Some((at, _)) if *at > space => continue,
            Some((at, rest)) if *at == space => Some([&prefix[..], rest].concat()),
            _ => None,
        };
        for (key, value) in view.scan(&prefix, start.as_deref(), limit - pages.len())? {
            let position = [&[space], key.get(prefix.len()..).unwrap_or_default()].concat().into();
            pages.push(IdPage { position, newest_seq: newest_seq(space, &value) });
        }
        if pages.len() == limit {
            break;
        }
    }
    Ok(pages)
}

/// A position behind all id records of the same kind as the one at `position`.
pub fn end_of_ids_like(position: &[u8]) -> Bytes {
    // Longer than any time and author.
    [position.get(..1).unwrap_or_default(), &[u8::MAX; 16 + limits::ID_BYTES + 1]].concat().into()
}

/// The position at which the ids from `time_ms` on begin, among the records of the same kind as the one at `position`.
pub fn ids_like_from(position: &[u8], time_ms: u64) -> Bytes {
    // An id begins with six bytes of milliseconds.
    [position.get(..1).unwrap_or_default(), &time_ms.to_be_bytes()[2..2 + key::ID_TIME]].concat().into()
}

/// The key of the id record at `position`. None for an invalid position.
pub(crate) fn id_key(app: &AppId, conversation: &ConversationId, position: &[u8]) -> Option<(u8, Bytes)> {
    let (space, rest) = position.split_first()?;
    key::ID_SPACES.contains(space).then(|| (*space, [&key::ids(app, conversation, *space)[..], rest].concat().into()))
}

/// For the page of ids at `position`: the key prefix of ids with a record of their own because the page was full, and
/// their author. Returns none for other positions.
pub(crate) fn overflow_ids_of_page<'a>(
    app: &AppId,
    conversation: &ConversationId,
    position: &'a [u8],
) -> Option<(Bytes, &'a str)> {
    let (space, rest) = position.split_first()?;
    let (time, author) = rest.split_at_checked(key::ID_TIME)?;
    let prefix = [&key::ids(app, conversation, key::OWN_IDS)[..], time].concat();
    (*space == key::ID_PAGES).then_some((prefix.into(), std::str::from_utf8(author).ok()?))
}

fn newest_seq(space: u8, value: &[u8]) -> u64 {
    if space == key::ID_PAGES { DedupePage::from_bytes(value).newest_seq() } else { Dedupe::from_bytes(value).seq }
}

/// Up to `limit` pairs of one kind after `after`. There are fewer only at the end of an app, and none at the end of the
/// state.
pub(crate) fn pairs<V: View>(
    view: &V,
    walk: Walk,
    after: Option<Bytes>,
    limit: usize,
) -> Result<Vec<(Bytes, Bytes)>, V::Error> {
    let mut position = after;
    loop {
        // Continues within the current app, or finds the next app by its first key of any kind.
        let (prefix, from) = match &position {
            Some(key) if walk.is_of(key) => (walk.prefix(key), Some(key.clone())),
            _ => match view.scan(&[], position.as_deref(), 1)?.pop() {
                None => return Ok(Vec::new()),
                Some((key, _)) => (walk.prefix(&key), None),
            },
        };
        let Some(prefix) = prefix else { return Ok(Vec::new()) };
        let records = view.scan(&prefix, from.as_deref(), limit)?;
        if !records.is_empty() {
            return Ok(records);
        }
        position = key::end_of_app(&prefix);
    }
}
