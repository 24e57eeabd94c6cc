//! Events of accounts, such as a changed password. They have a place in the feed next to conversations, and backends get
//! them in the same way.

use chat::feed::{AccountEvent, FeedItem, account_feed_key};
use chat::ids::{AppId, ConversationId, DeviceId, UserId};
use chat::state::query;
use chat::state::record::StoredAccountEvent;
use node_base::clock::rfc3339;
use serde::Serialize;

use super::{AppEvent, AppEvents, EventData, ItemEvents, event_id, kind, next_to_read};
use crate::messaging::history::HistoryError;

/// The account that an event is about.
#[derive(Debug, Clone, PartialEq, Serialize, utoipa::ToSchema)]
#[schema(as = AccountEventData)]
pub(crate) struct AccountData {
    pub(super) user: UserId,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    device: Option<DeviceId>,
    pub(super) time_ms: u64,
    #[serde(skip)]
    pub(super) feed_key: ConversationId,
    #[serde(skip)]
    pub(super) seq: u64,
}

impl AppEvents {
    /// Like [`AppEvents::read`], for an item with events of the user's account.
    pub(super) fn read_account(
        &self,
        app: &AppId,
        user: &UserId,
        item: &FeedItem,
        limit: usize,
    ) -> Result<ItemEvents, HistoryError> {
        let view = self.cluster().view(self.cluster().home_shard(app, user)).ok_or(HistoryError::NoShard)?;
        let epoch = self.epoch()?;
        // Read this first: events up to here are either stored or erased.
        let next = query::feed_head(&view, app)?.unwrap_or_default().next;
        let stored = query::account_events(&view, app, user, item.first, limit)?;
        let wanted = stored.into_iter().take_while(|(seq, _)| *seq <= item.last);
        let events: Vec<AppEvent> = wanted.map(|(seq, stored)| to_app_event(epoch, app, user, seq, stored)).collect();
        let oldest = if next > item.last { item.last + 1 } else { item.first };
        let next = next_to_read(item, oldest, events.last().map(AppEvent::seq));
        Ok(ItemEvents { events, next })
    }
}

pub(super) fn to_app_event(
    epoch: u32,
    app: &AppId,
    user: &UserId,
    seq: u64,
    StoredAccountEvent { time_ms, event }: StoredAccountEvent,
) -> AppEvent {
    let feed_key = account_feed_key(user);
    let id = event_id(epoch, app, &feed_key, seq);
    let kind = kind::of_account(&event);
    let device = match event {
        AccountEvent::DeviceLoggedOut { device } | AccountEvent::DeviceAllowed { device } => Some(device),
        _ => None,
    };
    let data = EventData::Account(AccountData { user: user.clone(), device, time_ms, feed_key, seq });
    AppEvent { id, kind, timestamp: rfc3339(time_ms), from_backend: false, audience: Vec::new(), data }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_backend_learns_whose_account_it_is_and_when() {
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let event = AccountEvent::DeviceLoggedOut { device: DeviceId::new("phone-1").unwrap() };
        let shown = to_app_event(1, &app, &alice, 7, StoredAccountEvent { time_ms: 1_000, event });
        let shown = serde_json::to_value(shown).unwrap();
        let data = json!({ "user": "alice", "device": "phone-1", "time_ms": 1_000 });
        let expected = json!({
            "id": shown["id"], "type": "device.logged_out", "timestamp": "1970-01-01T00:00:01.000Z", "data": data,
        });
        assert_eq!(shown, expected);
    }
}
