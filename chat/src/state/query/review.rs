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

/// The oldest reviews of this shard after `after`, in order. Keys are not in the order of time, so this reads all
/// reviews of the app. It keeps only `limit` of them in memory.
pub fn reviews<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&ReviewPosition>,
    limit: usize,
) -> Result<Vec<(ReviewPosition, StoredReview)>, V::Error> {
    let held = key::all_held(app);
    let reports = key::all_reports(app);
    let parse = |key: &[u8], value: &[u8]| match key.starts_with(&held) {
        true => Some(StoredReview::Held(key::parse_held(key, &held)?, HeldMessage::from_bytes(value))),
        false => Some(StoredReview::Reported(key::parse_report(key, &reports)?, MessageReport::from_bytes(value))),
    };
    let mut oldest = BTreeMap::new();
    for prefix in [&held, &reports] {
        let mut last: Option<Bytes> = None;
        loop {
            let records = view.scan(prefix, last.as_deref(), SCAN_STEP)?;
            for (key, value) in &records {
                let Some(review) = parse(key, value) else { continue };
                let position = ReviewPosition { time_ms: review.time_ms(), key: key.clone() };
                if after.is_none_or(|after| position > *after) {
                    oldest.insert(position, review);
                }
                if oldest.len() > limit {
                    oldest.pop_last();
                }
            }
            if records.len() < SCAN_STEP {
                break;
            }
            last = records.last().map(|(key, _)| key.clone());
        }
    }
    Ok(oldest.into_iter().collect())
}
