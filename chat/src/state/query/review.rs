//! Filters of apps, and messages that wait for review.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::load::load;
use crate::event::ReportedMessage;
use crate::ids::{AppId, ClientMsgId, ConversationId, KeyId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{AppFilter, HeldFromBackend, HeldMessage, MessageReport, Record, ReviewIndexing};
use crate::state::view::View;

/// Reviews that are read at once.
const SCAN_STEP: usize = 500;

/// A message that waits for a moderator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoredReview {
    /// With the conversation, the author and the id of the message.
    Held((ConversationId, UserId, ClientMsgId), HeldMessage),
    /// With the conversation, the reporting user and the seq of the message.
    Reported((ConversationId, UserId, u64), MessageReport),
}

impl StoredReview {
    fn parse(app: &AppId, key: &[u8], value: &[u8]) -> Option<Self> {
        Some(match key::parse_held(key, &key::all_held(app)) {
            Some(held) => Self::Held(held, HeldMessage::from_bytes(value)),
            None => Self::Reported(key::parse_report(key, &key::all_reports(app))?, MessageReport::from_bytes(value)),
        })
    }

    pub fn time_ms(&self) -> u64 {
        match self {
            Self::Held(_, held) => held.time_ms,
            Self::Reported(_, report) => report.time_ms,
        }
    }
}

/// The place of a review among those of all shards. It remains valid after the review has ended.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ReviewPosition {
    pub time_ms: u64,
    /// Orders the reviews of one millisecond.
    pub key: Bytes,
}

impl ReviewPosition {
    /// Reads the review at a position from [`reviews`]. `None` if it has ended since.
    pub fn review<V: View>(&self, view: &V, app: &AppId) -> Result<Option<StoredReview>, V::Error> {
        let review = view.get(&self.key)?.and_then(|value| StoredReview::parse(app, &self.key, &value));
        Ok(review.filter(|review| review.time_ms() == self.time_ms))
    }
}

/// One step of a scan of all reviews.
pub struct ScannedReviews {
    pub reviews: Vec<(ReviewPosition, StoredReview)>,
    /// The key after which the scan goes on. `None` at the end.
    pub next: Option<Bytes>,
}

/// The app's filters (metadata shard), in byte order of their ids.
pub fn filters<V: View>(view: &V, app: &AppId) -> Result<Vec<(KeyId, AppFilter)>, V::Error> {
    super::feed::load_by_id(view, &key::filters(app), limits::FILTERS)
}

pub fn held_message<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    id: ClientMsgId,
) -> Result<Option<HeldMessage>, V::Error> {
    load(view, &key::held(app, conversation, author, id))
}

/// Returns true if the user's report of the event at `seq` is open.
pub fn is_reported<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    by: &UserId,
    seq: u64,
) -> Result<bool, V::Error> {
    Ok(view.get(&key::report(app, conversation, by, seq))?.is_some())
}

/// The message as it was when the user reported it. Reports from before feature level 9 have none.
pub fn reported_message<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    by: &UserId,
    seq: u64,
) -> Result<Option<ReportedMessage>, V::Error> {
    load(view, &key::reported_message(app, conversation, by, seq))
}

/// The wanted ones among the messages that the open reports of a conversation keep, each once.
pub fn reported_messages<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    is_wanted: impl Fn(&ReportedMessage) -> bool,
) -> Result<Vec<ReportedMessage>, V::Error> {
    let prefix = key::reported_in(app, conversation);
    let mut found = BTreeMap::new();
    let mut after: Option<Bytes> = None;
    loop {
        let records = view.scan(&prefix, after.as_deref(), SCAN_STEP)?;
        let messages = records.iter().map(|(_, value)| ReportedMessage::from_bytes(value)).filter(&is_wanted);
        found.extend(messages.map(|message| ((message.id.0, message.author.clone()), message)));
        if records.len() < SCAN_STEP {
            return Ok(found.into_values().collect());
        }
        after = records.last().map(|(key, _)| key.clone());
    }
}

/// A user's open reports in a conversation, with the seqs of the messages.
pub fn reports_of<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    by: &UserId,
) -> Result<Vec<(u64, MessageReport)>, V::Error> {
    let records = view.scan(&key::reports_of(app, conversation, by), None, limits::REVIEWS_OF_USER)?;
    let parse = |(key, value): &(Bytes, Bytes)| {
        Some((u64::from_be_bytes(*key.last_chunk()?), MessageReport::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// Returns true if the held message came from the app's backend.
pub fn is_held_from_backend<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    author: &UserId,
    id: ClientMsgId,
) -> Result<bool, V::Error> {
    Ok(load::<V, HeldFromBackend>(view, &key::held_from_backend(app, conversation, author, id))?.is_some())
}

/// Up to `limit` reviews after the one with the key `after`: held messages by key, then reports by key.
pub fn scan_reviews<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&[u8]>,
    limit: usize,
) -> Result<ScannedReviews, V::Error> {
    let held = key::all_held(app);
    let reports = key::all_reports(app);
    let after_report = after.filter(|key| key.starts_with(&reports));
    let mut records = if after_report.is_none() { view.scan(&held, after, limit)? } else { Vec::new() };
    if records.len() < limit {
        records.extend(view.scan(&reports, after_report, limit - records.len())?);
    }
    let next = records.last().filter(|_| records.len() == limit).map(|(key, _)| key.clone());
    let parse = |(key, value): (Bytes, Bytes)| {
        let review = StoredReview::parse(app, &key, &value)?;
        Some((ReviewPosition { time_ms: review.time_ms(), key }, review))
    };
    Ok(ScannedReviews { reviews: records.into_iter().filter_map(parse).collect(), next })
}

/// The positions of the oldest reviews of this shard after `after`, in order. With a complete index, this reads only
/// `limit` records.
pub fn reviews<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&ReviewPosition>,
    limit: usize,
) -> Result<Vec<ReviewPosition>, V::Error> {
    if load::<V, ReviewIndexing>(view, &key::review_indexing(app))? != Some(ReviewIndexing::Complete) {
        return reviews_without_index(view, app, after, limit);
    }
    let prefix = key::review_orders(app);
    let after = after.map(|after| key::review_order(app, after.time_ms, &after.key));
    let position = |(entry, _): &(Bytes, Bytes)| {
        let (time_ms, review) = key::parse_review_order(entry, &prefix)?;
        Some(ReviewPosition { time_ms, key: Bytes::copy_from_slice(review) })
    };
    Ok(view.scan(&prefix, after.as_deref(), limit)?.iter().filter_map(position).collect())
}

/// Reads all reviews of the app, and keeps only `limit` positions in memory.
fn reviews_without_index<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&ReviewPosition>,
    limit: usize,
) -> Result<Vec<ReviewPosition>, V::Error> {
    let mut oldest = BTreeSet::new();
    let mut last: Option<Bytes> = None;
    loop {
        let ScannedReviews { reviews, next } = scan_reviews(view, app, last.as_deref(), SCAN_STEP)?;
        let positions = reviews.into_iter().map(|(position, _)| position);
        oldest.extend(positions.filter(|position| after.is_none_or(|after| position > after)));
        while oldest.len() > limit {
            oldest.pop_last();
        }
        if next.is_none() {
            return Ok(oldest.into_iter().collect());
        }
        last = next;
    }
}
