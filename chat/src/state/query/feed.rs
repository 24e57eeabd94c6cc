//! Feeds of apps: new items, the positions of consumers, and webhooks.

use super::load::load;
use crate::feed::{FeedItem, FeedPosition};
use crate::ids::{AppId, KeyId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{FeedHead, FeedPage, Record, StoredAccountEvent, Webhook};
use crate::state::view::View;
use crate::webhook::WebhookOptions;

/// The range of stored items of the app's feed. None if the feed never had a consumer.
pub fn feed_head<V: View>(view: &V, app: &AppId) -> Result<Option<FeedHead>, V::Error> {
    load(view, &key::feed_head(app))
}

/// Up to `limit` items from number `from` on, with their numbers. Removed items are skipped.
pub fn feed<V: View>(view: &V, app: &AppId, from: u64, limit: usize) -> Result<Vec<(u64, FeedItem)>, V::Error> {
    let mut items = Vec::new();
    let Some(head) = feed_head(view, app)? else { return Ok(items) };
    let mut next = from.max(head.oldest);
    while next < head.next && items.len() < limit {
        let number = next / FeedPage::ITEMS;
        let first = number * FeedPage::ITEMS;
        let page: Option<FeedPage> = load(view, &key::feed_page(app, number))?;
        let page_items = (first..).zip(page.unwrap_or_default().items()).filter(|(number, _)| *number >= next);
        items.extend(page_items.take(limit - items.len()));
        next = first + FeedPage::ITEMS;
    }
    Ok(items)
}

/// The first item of the page with the first event that is not older than `time_ms`.
pub fn feed_since<V: View>(view: &V, app: &AppId, time_ms: u64) -> Result<u64, V::Error> {
    let Some(head) = feed_head(view, app)? else { return Ok(0) };
    let mut low = head.oldest / FeedPage::ITEMS;
    let mut high = head.next.div_ceil(FeedPage::ITEMS);
    while low < high {
        let middle = low + (high - low) / 2;
        let page: Option<FeedPage> = load(view, &key::feed_page(app, middle))?;
        if page.is_some_and(|page| page.newest_ms >= time_ms) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    Ok((low * FeedPage::ITEMS).min(head.next))
}

/// Up to `limit` events of the account from item `from` of the feed on, with the numbers of their items.
pub fn account_events<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    from: u64,
    limit: usize,
) -> Result<Vec<(u64, StoredAccountEvent)>, V::Error> {
    let prefix = key::account_events(app, user);
    let after = from.checked_sub(1).map(|before| key::account_event(app, user, before));
    let records = view.scan(&prefix, after.as_deref(), limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let number = key.strip_prefix(&prefix[..])?.try_into().ok().map(u64::from_be_bytes)?;
        Some((number, StoredAccountEvent::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

pub fn consumer<V: View>(view: &V, app: &AppId, consumer: &KeyId) -> Result<Option<FeedPosition>, V::Error> {
    load(view, &key::consumer(app, consumer))
}

/// All consumers of the app, in byte order of their ids.
pub fn consumers<V: View>(view: &V, app: &AppId) -> Result<Vec<(KeyId, FeedPosition)>, V::Error> {
    load_by_id(view, &key::consumers(app), limits::CONSUMERS)
}

/// A webhook of the app (metadata shard).
pub fn webhook<V: View>(view: &V, app: &AppId, id: &KeyId) -> Result<Option<Webhook>, V::Error> {
    load(view, &key::webhook(app, id))
}

/// The app's webhooks (metadata shard), in byte order of their ids.
pub fn webhooks<V: View>(view: &V, app: &AppId) -> Result<Vec<(KeyId, Webhook)>, V::Error> {
    load_by_id(view, &key::webhooks(app), limits::WEBHOOKS)
}

/// The options of a webhook (metadata shard).
pub fn webhook_options<V: View>(view: &V, app: &AppId, id: &KeyId) -> Result<WebhookOptions, V::Error> {
    Ok(load(view, &key::webhook_options(app, id))?.unwrap_or_default())
}

pub(super) fn load_by_id<V: View, T: Record>(
    view: &V,
    prefix: &[u8],
    limit: usize,
) -> Result<Vec<(KeyId, T)>, V::Error> {
    let records = view.scan(prefix, None, limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((KeyId::new(super::load::last_part(key, prefix)?).ok()?, T::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}
