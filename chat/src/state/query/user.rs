//! Items, relations and mentions of users.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::load::{Page, last_part, load, page_by_user};
use super::messages::annotation;
use crate::ids::{AppId, ConversationId, DeviceId, UserId};
use crate::sealed::SealedText;
use crate::state::key;
use crate::state::record::{
    Deleted, HiddenRead, ItemPlace, ItemsHead, KindOfAccount, MailAddress, MailedUser, Mentioned, MessageMentions,
    Pair, PushAddresses, PushOwner, PushRegistration, Record, StoredItem,
};
use crate::state::view::View;
use crate::user::{AccountKind, Item, ItemKey, ItemValue};

/// Whom the message at `seq` mentions now. Without a record, the mentions that it was sent with hold.
pub fn message_mentions<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    seq: u64,
) -> Result<Option<MessageMentions>, V::Error> {
    load(view, &key::message_mentions(app, conversation, seq))
}

/// The messages after `seen` that mention the user or all members, without recalled ones.
pub fn mentions_after<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
    seen: u64,
) -> Result<Vec<u64>, V::Error> {
    let mut unread = BTreeSet::new();
    for key in [key::mentioned(app, conversation, user), key::all_mentioned(app, conversation)] {
        let mentioned: Mentioned = load(view, &key)?.unwrap_or_default();
        unread.extend(mentioned.seqs.into_iter().filter(|seq| *seq > seen));
    }
    let mut seqs = Vec::new();
    for seq in unread {
        if annotation(view, app, conversation, seq)?.is_none_or(|annotation| annotation.recalled.is_none()) {
            seqs.push(seq);
        }
    }
    Ok(seqs)
}

/// The events that a member deleted for themselves.
pub fn deleted<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Deleted, V::Error> {
    Ok(load(view, &key::deleted(app, conversation, user))?.unwrap_or_default())
}

/// The read position of a member who hides it.
pub fn hidden_read<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    user: &UserId,
) -> Result<Option<HiddenRead>, V::Error> {
    load(view, &key::hidden_read(app, conversation, user))
}

/// The read positions of all members who hide theirs, at most `limit`.
pub fn hidden_reads<V: View>(
    view: &V,
    app: &AppId,
    conversation: &ConversationId,
    limit: usize,
) -> Result<BTreeMap<UserId, HiddenRead>, V::Error> {
    let prefix = key::hidden_reads(app, conversation);
    let records = view.scan(&prefix, None, limit)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((UserId::new(last_part(key, &prefix)?).ok()?, HiddenRead::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// Up to `limit` messages that expired by `now_ms` and still have their content, as time, conversation and seq.
pub fn expired<V: View>(
    view: &V,
    app: &AppId,
    now_ms: u64,
    limit: usize,
) -> Result<Vec<(u64, ConversationId, u64)>, V::Error> {
    let prefix = key::all_expiring(app);
    let records = view.scan(&prefix, None, limit)?;
    let expiring = records.iter().filter_map(|(key, _)| key::parse_expiring(key, &prefix));
    Ok(expiring.take_while(|(at_ms, ..)| *at_ms <= now_ms).collect())
}

/// An item of the user.
pub fn item<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    item: &ItemKey,
) -> Result<Option<ItemValue<SealedText>>, V::Error> {
    Ok(load::<V, StoredItem>(view, &key::user_item(app, user, item))?.and_then(|item| item.value))
}

/// The push targets of the user's devices.
pub fn pushes<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Vec<(DeviceId, PushRegistration)>, V::Error> {
    let prefix = key::pushes(app, user);
    let records = view.scan(&prefix, None, crate::limits::USER_DEVICES)?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        Some((DeviceId::new(super::load::last_part(key, &prefix)?).ok()?, PushRegistration::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}

/// The registrations of this shard's users, from behind `after` on.
pub fn all_pushes<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&PushOwner>,
    limit: usize,
) -> Result<Vec<(PushOwner, PushRegistration)>, V::Error> {
    let prefix = key::all_pushes(app);
    let after = after.map(|owner| key::push(app, &owner.user, &owner.device));
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let (length, rest) = key.get(prefix.len()..)?.split_first()?;
        let (user, device) = str::from_utf8(rest).ok()?.split_at_checked(usize::from(*length))?;
        Some((
            PushOwner::new(UserId::new(user).ok()?, DeviceId::new(device).ok()?),
            PushRegistration::from_bytes(value),
        ))
    };
    Ok(view.scan(&prefix, after.as_deref(), limit)?.iter().filter_map(parse).collect())
}

/// The hashes of the addresses by which the device can be found.
pub fn push_addresses<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
    device: &DeviceId,
) -> Result<Vec<[u8; 16]>, V::Error> {
    let stored: Option<PushAddresses> = load(view, &key::push_addresses(app, user, device.as_str().as_bytes()))?;
    Ok(stored.unwrap_or_default().addresses)
}

/// The devices of this shard's users that have registered the address with this hash.
pub fn push_owners<V: View>(view: &V, app: &AppId, address: &[u8; 16]) -> Result<Vec<PushOwner>, V::Error> {
    let records = view.scan(&key::push_owners(app, address), None, crate::limits::USER_DEVICES)?;
    Ok(records.iter().map(|(_, owner)| PushOwner::from_bytes(owner)).collect())
}

/// The changes of a user's items since a version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Items {
    /// Ordered by version.
    pub items: Vec<Item<SealedText>>,
    /// The items include all changes up to this version.
    pub version: u64,
    pub more: bool,
    /// True if removed items since then are no longer known. The items then start from the beginning.
    pub reset: bool,
}

/// One page of the changes after a client's version. [`ItemPages`] reads the pages that follow it.
pub fn items<V: View>(view: &V, app: &AppId, user: &UserId, after: u64, limit: usize) -> Result<Items, V::Error> {
    ItemPages::default().read(view, app, user, after, limit)
}

/// Listings that one connection can continue side by side.
const OPEN_LISTINGS: usize = 16;

/// Reads the pages of one connection. A client continues a listing with the version of the last page. That may lie
/// before a forgotten removal, just as an outdated version does, so only the connection can tell the two apart.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ItemPages {
    open: VecDeque<OpenListing>,
}

/// A listing of all items that has more pages.
#[derive(Debug)]
struct OpenListing {
    /// The version of its last page.
    reached: u64,
    /// The user's version at its first page. The client has no item that was removed up to then.
    begun_at: u64,
}

impl ItemPages {
    pub fn read<V: View>(
        &mut self,
        view: &V,
        app: &AppId,
        user: &UserId,
        after: u64,
        limit: usize,
    ) -> Result<Items, V::Error> {
        let head: ItemsHead = load(view, &key::user_items_head(app, user))?.unwrap_or_default();
        let continued = self.open.iter().position(|listing| listing.reached == after);
        // A version above the current one is from before a restore.
        let reset = after > 0 && continued.is_none() && (after < head.forgotten || after > head.version);
        let after = if reset { 0 } else { after };
        let begun_at = if after == 0 { Some(head.version) } else { continued.map(|index| self.open[index].begun_at) };
        let from = key::user_change(app, user, after);
        let mut records = view.scan(&key::user_changes(app, user), Some(&from), limit.saturating_add(1))?;
        let more = records.len() > limit;
        records.truncate(limit);
        let mut items = Vec::with_capacity(records.len());
        for (_, place) in &records {
            let ItemPlace { key } = ItemPlace::from_bytes(place);
            if let Some(StoredItem { version, value, .. }) = load(view, &key::user_item(app, user, &key))? {
                items.push(Item { version, key, value });
            }
        }
        // A read that fails is repeated, so the listing stays until here.
        if let Some(index) = continued {
            self.open.remove(index);
        }
        if !more {
            // A removal may have been forgotten during the listing. Then the next request gets `reset`.
            let version = begun_at.filter(|begun_at| *begun_at < head.forgotten).unwrap_or(head.version);
            self.open.retain(|listing| listing.reached != version);
            return Ok(Items { items, version, more, reset });
        }
        let version = items.last().map_or(after, |item| item.version);
        if let Some(begun_at) = begun_at {
            self.open.truncate(OPEN_LISTINGS - 1);
            self.open.push_front(OpenListing { reached: version, begun_at });
        }
        Ok(Items { items, version, more, reset })
    }
}

/// All items of the user in the order of their keys, also the marks of removed ones.
pub fn all_items<V: View>(
    view: &V,
    app: &AppId,
    user: &UserId,
) -> Result<impl Iterator<Item = Item<SealedText>> + use<V>, V::Error> {
    let prefix = key::user_items(app, user);
    let records = view.scan(&prefix, None, crate::limits::USER_ITEMS)?;
    Ok(records.into_iter().filter_map(move |(record_key, record)| {
        let key = key::parse_user_item(record_key.get(prefix.len()..)?)?;
        let StoredItem { version, value, .. } = StoredItem::from_bytes(&record);
        Some(Item { version, key, value })
    }))
}

/// False if the user's items are at their limit, so that a new contact would be dropped.
pub fn has_room_for_item<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<bool, V::Error> {
    let head = load::<V, ItemsHead>(view, &key::user_items_head(app, user))?.unwrap_or_default();
    Ok((head.items as usize) < crate::limits::USER_ITEMS
        || all_items(view, app, user)?.any(|item| item.value.is_none()))
}

/// The relation between two users.
pub fn pair<V: View>(view: &V, app: &AppId, conversation: &ConversationId) -> Result<Pair, V::Error> {
    Ok(load(view, &key::pair(app, conversation))?.unwrap_or_default())
}

/// The kind of the account. It is a person's unless the app set another kind.
pub fn account_kind<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<AccountKind, V::Error> {
    Ok(load::<V, KindOfAccount>(view, &key::account_kind(app, user))?.map_or(AccountKind::Person, |known| known.kind))
}

/// Users with a mail address after `after`, in byte order of their ids.
pub fn mail_addresses<V: View>(
    view: &V,
    app: &AppId,
    after: Option<&UserId>,
    limit: usize,
) -> Result<Page<(UserId, SealedText)>, V::Error> {
    let after = after.map(|user| key::mail_address(app, user));
    let page = page_by_user::<V, MailAddress>(view, &key::mail_addresses(app), after, limit)?;
    let items = page.items.into_iter().map(|(user, kept)| (user, kept.address)).collect();
    Ok(Page { items, more: page.more })
}

/// The time when the user last got a mail about missed messages.
pub fn mailed_ms<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<u64>, V::Error> {
    Ok(load::<V, MailedUser>(view, &key::mailed(app, user))?.map(|mailed| mailed.at_ms))
}

/// The user's sealed mail address.
pub fn mail_address<V: View>(view: &V, app: &AppId, user: &UserId) -> Result<Option<SealedText>, V::Error> {
    Ok(load::<V, MailAddress>(view, &key::mail_address(app, user))?.map(|kept| kept.address))
}
