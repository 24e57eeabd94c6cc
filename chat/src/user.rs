//! Data that a user stores in the service: profile, settings, contacts, blocked users and marks on conversations. Each
//! is an item with its own version, so that a device can request the changes since a version.
//!
//! Texts are `String` for clients and [`SealedText`](crate::sealed::SealedText) in the log and the state.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::arrangement::{Arrangement, Folder};
use crate::ids::{ConversationId, UserId};
use crate::wire::Audience;

pub use protocol::user::{
    Contact, ContactState, Marks, Profile, SILENT_UNTIL_MS, Strangers, UserSettings, check_contact_text, check_draft,
    check_profile, check_remark,
};

/// The kind of an account, as the app's backend set it. Accounts of staff and bots are exempt from spam detection and
/// from the settings for strangers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccountKind {
    #[default]
    Person,
    /// An employee of the app, for example in support or moderation.
    Staff,
    /// An automated account.
    Bot,
    /// Feature level 8: a client or a visitor, who reaches only the members of its groups, and staff and bots.
    Limited,
    /// Feature level 8: the author of an incoming webhook. Its texts come from outside, so filters apply.
    Webhook,
}

impl AccountKind {
    pub fn works_for_app(self) -> bool {
        matches!(self, Self::Staff | Self::Bot)
    }

    /// True for the kinds that users are not offered as colleagues. They need feature level 8.
    pub fn is_outsider(self) -> bool {
        !matches!(self, Self::Person | Self::Staff | Self::Bot)
    }
}

/// Identifies an item.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ItemKey {
    Profile,
    Settings,
    Contact(UserId),
    Blocked(UserId),
    Marks(ConversationId),
    /// Feature level 6.
    Folder(Uuid),
    /// Feature level 6.
    Arrangement(ConversationId),
}

impl ItemKey {
    /// Returns true for the items that arrange the list. `sync` has them only for clients that ask for them.
    pub fn is_of_list(&self) -> bool {
        matches!(self, Self::Folder(_) | Self::Arrangement(_))
    }
}

/// The value of an item. It is stored: new variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "T: Deserialize<'de> + Default"))]
pub enum ItemValue<T = String> {
    Profile(Profile<T>),
    Settings(UserSettings),
    Contact(Contact<T>),
    /// The start of the block, Unix milliseconds.
    Blocked(u64),
    Marks(Marks<T>),
    Folder(Folder<T>),
    Arrangement(Arrangement),
}

/// The role of a text within an item, which determines the user that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ItemText<'a> {
    /// The text with this name.
    Profile(&'a str),
    /// The text of a contact request. It is from the other user, unless the user sent the request.
    Asked {
        by_other: bool,
    },
    /// The user's note about a contact.
    Remark,
    Tag,
    Draft,
    FolderName,
}

/// The current state of an item. The value is none if it was removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound(deserialize = "T: Deserialize<'de> + Default"))]
pub struct Item<T = String> {
    pub version: u64,
    pub key: ItemKey,
    pub value: Option<ItemValue<T>>,
}

impl<T> ItemValue<T> {
    /// Replaces the texts.
    pub fn map<U>(self, mut text: impl FnMut(ItemText<'_>, T) -> U) -> ItemValue<U> {
        match self {
            Self::Profile(profile) => ItemValue::Profile(profile.map(|name, it| text(ItemText::Profile(name), it))),
            Self::Settings(settings) => ItemValue::Settings(settings),
            Self::Blocked(since_ms) => ItemValue::Blocked(since_ms),
            Self::Folder(Folder { name, order }) => {
                ItemValue::Folder(Folder { name: text(ItemText::FolderName, name), order })
            }
            Self::Arrangement(arrangement) => ItemValue::Arrangement(arrangement),
            Self::Contact(Contact { state, since_ms, text: asked, remark, tags }) => {
                let asked = text(ItemText::Asked { by_other: state != ContactState::Asked }, asked);
                let remark = text(ItemText::Remark, remark);
                let tags = tags.into_iter().map(|tag| text(ItemText::Tag, tag)).collect();
                ItemValue::Contact(Contact { state, since_ms, text: asked, remark, tags })
            }
            Self::Marks(Marks { pinned, muted_until_ms, unread, draft }) => {
                ItemValue::Marks(Marks { pinned, muted_until_ms, unread, draft: text(ItemText::Draft, draft) })
            }
        }
    }
}

/// The visibility of a user's presence. Without a record, everyone can see it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Privacy {
    pub last_seen: Audience,
    pub online: Audience,
}

/// A change of some parts of a profile. `None` keeps the name or the picture, and removes a field.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProfileChange<T = String> {
    pub name: Option<T>,
    pub avatar: Option<T>,
    pub fields: std::collections::BTreeMap<String, Option<T>>,
}

impl<T: Clone> ProfileChange<T> {
    pub fn applied_to(&self, mut profile: Profile<T>) -> Profile<T> {
        profile.name = self.name.clone().unwrap_or(profile.name);
        profile.avatar = self.avatar.clone().unwrap_or(profile.avatar);
        for (key, value) in &self.fields {
            match value {
                Some(value) => profile.fields.insert(key.clone(), value.clone()),
                None => profile.fields.remove(key),
            };
        }
        profile
    }
}

impl ProfileChange<crate::sealed::SealedText> {
    pub(crate) fn size_bound(&self) -> usize {
        let len = |text: &Option<crate::sealed::SealedText>| text.as_ref().map_or(0, |text| text.len()) + 8;
        len(&self.name)
            + len(&self.avatar)
            + self.fields.iter().map(|(key, value)| key.len() + len(value)).sum::<usize>()
    }
}
