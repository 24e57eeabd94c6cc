//! Filters of apps, and messages that wait for review.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::load::load;
use crate::ids::{AppId, ClientMsgId, ConversationId, KeyId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{AppFilter, HeldFromBackend, HeldMessage, MessageReport, Record};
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
        let review = match key.starts_with(&held) {
            true => StoredReview::Held(key::parse_held(&key, &held)?, HeldMessage::from_bytes(&value)),
            false => StoredReview::Reported(key::parse_report(&key, &reports)?, MessageReport::from_bytes(&value)),
        };
        Some((ReviewPosition { time_ms: review.time_ms(), key }, review))
    };
    Ok(ScannedReviews { reviews: records.into_iter().filter_map(parse).collect(), next })
}

/// The oldest reviews of this shard after `after`, in order. Keys are not in the order of time, so this reads all
/// reviews of the app. It keeps only `limit` of them in memory.
pub fn reviews<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&ReviewPosition>,
    limit: usize,
) -> Result<Vec<(ReviewPosition, StoredReview)>, V::Error> {
    let mut oldest = BTreeMap::new();
    let mut last: Option<Bytes> = None;
    loop {
        let ScannedReviews { reviews, next } = scan_reviews(view, app, last.as_deref(), SCAN_STEP)?;
        oldest.extend(reviews.into_iter().filter(|(position, _)| after.is_none_or(|after| position > after)));
        while oldest.len() > limit {
            oldest.pop_last();
        }
        if next.is_none() {
            return Ok(oldest.into_iter().collect());
        }
        last = next;
    }
}
