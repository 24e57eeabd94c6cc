//! Data that users store in the service: profile, settings, contacts, marks on conversations.
//!
//! Texts are `String` in the protocol and sealed texts on nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::limits;
use crate::text::{TextError, Words};

/// The profile of a user, which other users of the app can see.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(
    test,
    derive(schemars::JsonSchema),
    schemars(rename = "Profile", bound = "T: schemars::JsonSchema + Default + Serialize")
)]
pub struct Profile<T = String> {
    /// The display name, one line.
    #[serde(default)]
    pub name: T,
    /// The address of a picture, in a form that the app defines.
    #[serde(default)]
    pub avatar: T,
    /// Fields that the app defines.
    #[serde(default)]
    pub fields: BTreeMap<String, T>,
}

impl<T> Profile<T> {
    /// Replaces all texts. `text` also receives the name of each, which is unique.
    pub fn map<U>(self, mut text: impl FnMut(&str, T) -> U) -> Profile<U> {
        let Ok(profile) = self.try_map(|name, it| Ok::<_, std::convert::Infallible>(text(name, it)));
        profile
    }

    /// Replaces all texts. Returns the first error of `text`.
    pub fn try_map<U, E>(self, mut text: impl FnMut(&str, T) -> Result<U, E>) -> Result<Profile<U>, E> {
        let Self { name, avatar, fields } = self;
        let name = text("name", name)?;
        let avatar = text("avatar", avatar)?;
        let field = |(key, value)| text(&format!("field {key}"), value).map(|value| (key, value));
        let fields = fields.into_iter().map(field).collect::<Result<_, E>>()?;
        Ok(Profile { name, avatar, fields })
    }
}

/// The rule for conversations and contact requests from users who are not contacts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Strangers {
    #[default]
    Welcome,
    /// They can send a contact request, and start a conversation once it is accepted.
    MayAsk,
    Refused,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserSettings {
    #[serde(default)]
    pub strangers: Strangers,
}

/// The state of a contact, from the view of one of the two users.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ContactState {
    /// The user has sent a request.
    Asked,
    /// The other user has sent a request.
    Asking,
    Contact,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(
    test,
    derive(schemars::JsonSchema),
    schemars(rename = "Contact", bound = "T: schemars::JsonSchema + Default + Serialize")
)]
pub struct Contact<T = String> {
    pub state: ContactState,
    pub since_ms: u64,
    /// The text of the contact request.
    #[serde(default)]
    pub text: T,
    /// The user's own name and tags for the contact. Only the user can see them.
    #[serde(default)]
    pub remark: T,
    #[serde(default)]
    pub tags: Vec<T>,
}

/// This value of [`Marks::muted_until_ms`] mutes mentions too.
pub const SILENT_UNTIL_MS: u64 = 9_007_199_254_740_990;

/// A user's marks on a conversation, the same on all devices.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(
    test,
    derive(schemars::JsonSchema),
    schemars(rename = "Marks", bound = "T: schemars::JsonSchema + Default + Serialize")
)]
pub struct Marks<T = String> {
    #[serde(default)]
    pub pinned: bool,
    /// Notifications are muted until this time, in Unix milliseconds. 0 if they are not.
    #[serde(default)]
    pub muted_until_ms: u64,
    /// The conversation is shown as unread although the user has read it.
    #[serde(default)]
    pub unread: bool,
    /// A message that is not sent yet.
    #[serde(default)]
    pub draft: T,
}

pub fn check_profile<T: Words>(profile: &Profile<T>) -> Result<(), TextError> {
    profile.name.check_label()?;
    profile.avatar.check_len(limits::PROFILE_AVATAR_BYTES)?;
    let len = profile.fields.len();
    let max = limits::PROFILE_FIELDS;
    if len > max {
        return Err(TextError::TooLong { len, max });
    }
    for (key, value) in &profile.fields {
        if key.is_empty() {
            return Err(TextError::Empty);
        }
        key.check_len(limits::ATTRIBUTE_KEY_BYTES)?;
        value.check_len(limits::ATTRIBUTE_VALUE_BYTES)?;
    }
    Ok(())
}

/// Checks the user's own notes about a contact.
pub fn check_remark<T: Words>(remark: &T, tags: &[T]) -> Result<(), TextError> {
    let len = tags.len();
    let max = limits::CONTACT_TAGS;
    if len > max {
        return Err(TextError::TooLong { len, max });
    }
    remark.check_label()?;
    tags.iter().try_for_each(|tag| if tag.is_empty() { Err(TextError::Empty) } else { tag.check_label() })
}

pub fn check_contact_text(text: &impl Words) -> Result<(), TextError> {
    text.check_len(limits::REQUEST_TEXT_BYTES)
}

pub fn check_draft(draft: &impl Words) -> Result<(), TextError> {
    draft.check_len(limits::DRAFT_BYTES)
}
