//! Keys of users' items and relations, and of messages with selected recipients or a limited lifetime.

use std::borrow::Cow;

use bytes::Bytes;
use uuid::Uuid;

use super::space::{ConversationPart, Space, StackKey, conversation_of, of_app};
use crate::ids::{AppId, ConversationId, DeviceId, UserId};
use crate::user::ItemKey;

pub(crate) fn mentioned(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::Mentioned, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

/// Messages that mention all members.
pub(crate) fn all_mentioned(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::AllMentioned, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn mentions_by_message(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::MessageMentions, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn audiences(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::EventAudience, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn audience(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::EventAudience, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

pub(crate) fn message_mentions(app: &AppId, conversation: &ConversationId, seq: u64) -> Bytes {
    of_app(app, Space::MessageMentions, &[ConversationPart::new(conversation).get()], &seq.to_be_bytes())
}

/// Expiring messages of an app, ordered by time.
pub(crate) fn all_expiring(app: &AppId) -> Bytes {
    of_app(app, Space::Expiring, &[], b"")
}

pub(crate) fn expiring(app: &AppId, at_ms: u64, conversation: &ConversationId, seq: u64) -> Bytes {
    let conversation = ConversationPart::new(conversation);
    of_app(app, Space::Expiring, &[], &[&at_ms.to_be_bytes(), conversation.get(), &seq.to_be_bytes()].concat())
}

/// The time, conversation and seq in a key that begins with `prefix`.
pub(crate) fn parse_expiring(key: &[u8], prefix: &[u8]) -> Option<(u64, ConversationId, u64)> {
    let (at_ms, rest) = key.strip_prefix(prefix)?.split_first_chunk::<8>()?;
    let (conversation, seq) = rest.split_last_chunk::<8>()?;
    Some((u64::from_be_bytes(*at_ms), conversation_of(conversation)?, u64::from_be_bytes(*seq)))
}

pub(crate) fn burning(app: &AppId, conversation: &ConversationId) -> StackKey {
    StackKey::of_conversation(app, Space::Burning, conversation)
}

pub(crate) fn deleted(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::Deleted, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn hidden_reads(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::HiddenRead, &[ConversationPart::new(conversation).get()], b"")
}

pub(crate) fn hidden_read(app: &AppId, conversation: &ConversationId, user: &UserId) -> Bytes {
    of_app(app, Space::HiddenRead, &[ConversationPart::new(conversation).get()], user.as_str().as_bytes())
}

pub(crate) fn pair(app: &AppId, conversation: &ConversationId) -> Bytes {
    of_app(app, Space::Pair, &[], ConversationPart::new(conversation).get())
}

pub(crate) fn user_items_head(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserItemsHead, &[], user.as_str().as_bytes())
}

pub(crate) fn user_items_in_use(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::ItemsInUse, &[], user.as_str().as_bytes())
}

pub(crate) fn user_items(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserItem, &[user.as_str().as_bytes()], &[])
}

/// The first byte of these kinds of items.
const FOLDER: &[u8] = b"f";
const ARRANGEMENT: &[u8] = b"a";

pub(crate) fn folders(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserItem, &[user.as_str().as_bytes()], FOLDER)
}

pub(crate) fn arrangements(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserItem, &[user.as_str().as_bytes()], ARRANGEMENT)
}

pub(crate) fn user_item(app: &AppId, user: &UserId, item: &ItemKey) -> Bytes {
    let item: Cow<'_, [u8]> = match item {
        ItemKey::Profile => Cow::Borrowed(b"p"),
        ItemKey::Settings => Cow::Borrowed(b"s"),
        ItemKey::Contact(of) => Cow::Owned([b"c", of.as_str().as_bytes()].concat()),
        ItemKey::Blocked(of) => Cow::Owned([b"b", of.as_str().as_bytes()].concat()),
        ItemKey::Marks(of) => Cow::Owned([b"m", ConversationPart::new(of).get()].concat()),
        ItemKey::Folder(id) => Cow::Owned([FOLDER, &id.as_bytes()[..]].concat()),
        ItemKey::Arrangement(of) => Cow::Owned([ARRANGEMENT, ConversationPart::new(of).get()].concat()),
    };
    of_app(app, Space::UserItem, &[user.as_str().as_bytes()], &item)
}

/// Parses the last part of a [`user_item`].
pub(crate) fn parse_user_item(last: &[u8]) -> Option<ItemKey> {
    let (kind, of) = last.split_at_checked(1)?;
    let user = || UserId::new(std::str::from_utf8(of).ok()?).ok();
    match kind {
        b"p" => Some(ItemKey::Profile),
        b"s" => Some(ItemKey::Settings),
        b"c" => user().map(ItemKey::Contact),
        b"b" => user().map(ItemKey::Blocked),
        b"m" => conversation_of(of).map(ItemKey::Marks),
        FOLDER => Uuid::from_slice(of).ok().map(ItemKey::Folder),
        ARRANGEMENT => conversation_of(of).map(ItemKey::Arrangement),
        _ => None,
    }
}

pub(crate) fn user_changes(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::UserChange, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn user_change(app: &AppId, user: &UserId, version: u64) -> Bytes {
    of_app(app, Space::UserChange, &[user.as_str().as_bytes()], &version.to_be_bytes())
}

pub(crate) fn all_pushes(app: &AppId) -> Bytes {
    of_app(app, Space::Push, &[], b"")
}

/// The push targets of a user's devices.
pub(crate) fn pushes(app: &AppId, user: &UserId) -> Bytes {
    of_app(app, Space::Push, &[user.as_str().as_bytes()], b"")
}

pub(crate) fn push(app: &AppId, user: &UserId, device: &DeviceId) -> Bytes {
    of_app(app, Space::Push, &[user.as_str().as_bytes()], device.as_str().as_bytes())
}

/// Without a device, the prefix of all.
pub(crate) fn push_addresses(app: &AppId, user: &UserId, device: &[u8]) -> Bytes {
    of_app(app, Space::PushAddresses, &[user.as_str().as_bytes()], device)
}

pub(crate) fn push_owners(app: &AppId, address: &[u8; 16]) -> Bytes {
    of_app(app, Space::PushOwner, &[address], b"")
}

pub(crate) fn push_owner(app: &AppId, address: &[u8; 16], user: &UserId, device: &[u8]) -> Bytes {
    of_app(app, Space::PushOwner, &[address, user.as_str().as_bytes()], device)
}

/// Metadata shard.
pub(crate) fn app_push(app: &AppId) -> Bytes {
    of_app(app, Space::AppPush, &[], b"")
}
