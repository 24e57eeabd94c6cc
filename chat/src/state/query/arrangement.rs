//! Where users have put their conversations (home shard).

use std::collections::BTreeMap;

use bytes::Bytes;

use super::user::item;
use crate::arrangement::Arrangement;
use crate::ids::{AppId, ConversationId, UserId};
use crate::limits;
use crate::state::key;
use crate::state::record::{Record, StoredItem};
use crate::state::view::View;
use crate::user::{ItemKey, ItemValue};

pub fn arrangement<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    conversation: &ConversationId,
) -> Result<Arrangement, V::Error> {
    Ok(match item(view, app, user, &ItemKey::Arrangement(conversation.clone()))? {
        Some(ItemValue::Arrangement(arrangement)) => arrangement,
        _ => Arrangement::default(),
    })
}

/// All conversations that the user has archived, hidden or put into a folder.
pub fn arrangements<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
) -> Result<BTreeMap<ConversationId, Arrangement>, V::Error> {
    let prefix = key::arrangements(app, user);
    let parse = |(key, value): &(Bytes, Bytes)| {
        let ItemValue::Arrangement(arrangement) = StoredItem::from_bytes(value).value? else { return None };
        Some((key::conversation_of(key.get(prefix.len()..)?)?, arrangement))
    };
    Ok(view.scan(&prefix, None, limits::USER_ITEMS)?.iter().filter_map(parse).collect())
}
