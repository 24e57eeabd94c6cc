//! Keys of apps' feeds, consumers and webhooks.

use bytes::Bytes;

use super::space::{Space, of_app};
use crate::ids::{AppId, KeyId, UserId};

pub(crate) fn feed_head(app: &AppId) -> Bytes {
    of_app(app, Space::FeedHead, &[], b"")
}

pub(crate) fn feed_page(app: &AppId, page: u64) -> Bytes {
    of_app(app, Space::FeedPage, &[], &page.to_be_bytes())
}

/// The events of a user's account.
pub(crate) fn account_events(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::AccountEvent, &[user.as_str().as_bytes()], b"")
}

/// `number` is that of the event's item in the feed.
pub(crate) fn account_event(app: &AppId, user: &UserId, number: u64) -> Bytes {
    of_app(app, Space::AccountEvent, &[user.as_str().as_bytes()], &number.to_be_bytes())
}

pub(crate) fn consumers(app: &AppId) -> Bytes {
    of_app(app, Space::Consumer, &[], b"")
}

pub(crate) fn consumer(app: &AppId, consumer: &KeyId) -> Bytes {
    of_app(app, Space::Consumer, &[], consumer.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn webhooks(app: &AppId) -> Bytes {
    of_app(app, Space::Webhook, &[], b"")
}

/// Metadata shard.
pub(crate) fn webhook(app: &AppId, id: &KeyId) -> Bytes {
    of_app(app, Space::Webhook, &[], id.as_str().as_bytes())
}

/// Metadata shard.
pub(crate) fn webhook_options(app: &AppId, id: &KeyId) -> Bytes {
    of_app(app, Space::WebhookOptions, &[], id.as_str().as_bytes())
}
