//! Consent groups of collected data, and data protection requests. docs/operate/consent.md has the table of groups.

use serde::{Deserialize, Serialize};

use crate::limits;
use crate::text::Words;

/// Groups of data that are collected about users besides their messages. Users can refuse the optional ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Groups))]
pub enum FieldGroup {
    /// Account, address, time, session and result of logins. The operator is obliged to collect them.
    C0,
    /// The client program and its signature, because only authorised apps may use the service.
    C1,
    /// The kind of device.
    C2,
    /// Data that identifies a device.
    C3,
    /// Risks on the device. They may reveal health or beliefs.
    C4,
    /// The kind of network, and proxies.
    C5,
    /// Names of WiFi networks, as keyed hashes.
    C6,
    /// The load of the device.
    C7,
    /// The objects of the user's actions. Without this group, actions are only counted.
    C8,
}

impl FieldGroup {
    pub const ALL: [Self; 9] =
        [Self::C0, Self::C1, Self::C2, Self::C3, Self::C4, Self::C5, Self::C6, Self::C7, Self::C8];

    /// Returns true for groups that are always collected. Users are not asked for consent and cannot refuse.
    pub fn is_required(self) -> bool {
        matches!(self, Self::C0 | Self::C1)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::C0 => "C0",
            Self::C1 => "C1",
            Self::C2 => "C2",
            Self::C3 => "C3",
            Self::C4 => "C4",
            Self::C5 => "C5",
            Self::C6 => "C6",
            Self::C7 => "C7",
            Self::C8 => "C8",
        }
    }
}

/// A set of consent groups, one bit each.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldGroups(u16);

impl FieldGroups {
    pub const NONE: Self = Self(0);
    /// The groups that are collected of every user.
    pub const REQUIRED: Self = Self(0b11);
    /// The groups that users can refuse.
    pub const OPTIONAL: Self = Self(0b1_1111_1100);
    /// The groups that may be collected of a child with consent: nothing beyond the kind of device.
    pub const OF_CHILDREN: Self = Self(0b111);

    pub fn has(self, group: FieldGroup) -> bool {
        self.0 & 1 << group as u16 != 0
    }

    pub fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    pub fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub fn iter(self) -> impl Iterator<Item = FieldGroup> {
        FieldGroup::ALL.into_iter().filter(move |group| self.has(*group))
    }

    /// The bits as records store them.
    pub fn bits(self) -> u64 {
        self.0.into()
    }

    /// Reads stored bits. Unknown groups are ignored.
    pub fn from_bits(bits: u64) -> Self {
        FieldGroup::ALL.into_iter().filter(|group| bits & 1 << *group as u64 != 0).collect()
    }
}

impl FromIterator<FieldGroup> for FieldGroups {
    fn from_iter<I: IntoIterator<Item = FieldGroup>>(groups: I) -> Self {
        Self(groups.into_iter().fold(0, |bits, group| bits | 1 << group as u16))
    }
}

/// Checks a language tag such as `en` or `zh-Hans`.
pub fn is_language(text: &str) -> bool {
    (2..=limits::LANGUAGE_BYTES).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
}

/// The kinds of data protection requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Right"))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Asks))]
#[serde(rename_all = "snake_case")]
pub enum Right<T = String> {
    /// A copy of all data, in a portable format.
    #[cfg_attr(feature = "openapi", schema(title = "AccessRequest"))]
    Access,
    /// A correction that the user cannot make. The text describes it.
    #[cfg_attr(feature = "openapi", schema(title = "CorrectionRequest", value_type = String))]
    Correction(T),
    /// The withdrawal of the consent to these groups.
    #[cfg_attr(feature = "openapi", schema(title = "ScopeRequest"))]
    Scope(Vec<FieldGroup>),
    /// While this is on, no optional data is collected. Stored data stays.
    #[cfg_attr(feature = "openapi", schema(title = "RestrictionRequest"))]
    Restriction(bool),
    /// The review of an automatic decision by a person. The text names the decision.
    #[cfg_attr(feature = "openapi", schema(title = "ReviewRequest", value_type = String))]
    Review(T),
    /// The erasure of the account and all data of the user. Access ends at once, and the data is erased once the user
    /// can no longer cancel.
    #[cfg_attr(feature = "openapi", schema(title = "DeletionRequest"))]
    Deletion,
}

impl<T: Words> Right<T> {
    pub fn is_valid(&self) -> bool {
        match self {
            Self::Correction(words) | Self::Review(words) => {
                !words.is_empty() && words.check_len(limits::REQUEST_WORDS_BYTES).is_ok()
            }
            Self::Scope(groups) => !groups.is_empty() && groups.iter().all(|group| !group.is_required()),
            Self::Access | Self::Restriction(_) | Self::Deletion => true,
        }
    }

    /// Replaces the texts. Returns the first error of `words`.
    pub fn try_map<U, E>(self, words: impl FnOnce(T) -> Result<U, E>) -> Result<Right<U>, E> {
        Ok(match self {
            Self::Access => Right::Access,
            Self::Correction(said) => Right::Correction(words(said)?),
            Self::Scope(groups) => Right::Scope(groups),
            Self::Restriction(on) => Right::Restriction(on),
            Self::Review(said) => Right::Review(words(said)?),
            Self::Deletion => Right::Deletion,
        })
    }

    /// The time limit for a response, in milliseconds.
    pub fn due_ms(&self) -> u64 {
        if matches!(self, Self::Review(_)) { limits::REVIEW_DUE_MS } else { limits::RIGHT_DUE_MS }
    }
}

/// The state of a data protection request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Standing))]
#[serde(rename_all = "snake_case")]
pub enum RequestState {
    Received,
    /// The identity of the user is confirmed.
    Verified,
    Running,
    Delivered,
    Refused,
    Closed,
}

impl RequestState {
    /// Returns true once the user has an answer.
    pub fn is_answered(self) -> bool {
        matches!(self, Self::Delivered | Self::Refused | Self::Closed)
    }

    /// Returns true if a request can change from this state to `next`.
    pub fn may_become(self, next: Self) -> bool {
        match (self, next) {
            (Self::Received, Self::Verified) | (Self::Verified, Self::Running) => true,
            // Data is only delivered to a caller whose identity was verified.
            (Self::Verified | Self::Running, Self::Delivered) => true,
            (Self::Received | Self::Verified | Self::Running, Self::Refused) => true,
            (Self::Delivered | Self::Refused, Self::Closed) => true,
            // An archive that did not arrive is created again.
            (Self::Running, Self::Running) => true,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn required_groups_and_optional_ones_are_all_there_are() {
        let all: FieldGroups = FieldGroup::ALL.into_iter().collect();
        assert_eq!(FieldGroups::REQUIRED.or(FieldGroups::OPTIONAL), all);
        assert_eq!(FieldGroups::REQUIRED.and(FieldGroups::OPTIONAL), FieldGroups::NONE);
        for group in FieldGroup::ALL {
            assert_eq!(FieldGroups::REQUIRED.has(group), group.is_required());
            assert_eq!(serde_json::to_value(group).unwrap(), group.name());
        }
        assert_eq!(FieldGroups::OF_CHILDREN.iter().last(), Some(FieldGroup::C2));
    }

    #[test]
    fn nothing_is_delivered_to_a_stranger_and_what_is_closed_stays_so() {
        use RequestState as S;
        assert!(!S::Received.may_become(S::Delivered) && !S::Received.may_become(S::Running));
        assert!(S::Verified.may_become(S::Delivered) && S::Received.may_become(S::Refused));
        for next in [S::Received, S::Verified, S::Running, S::Delivered, S::Refused, S::Closed] {
            assert!(!S::Closed.may_become(next));
        }
    }

    #[test]
    fn a_language_is_a_tag() {
        assert!(is_language("zh-Hans") && !is_language("e") && !is_language("en_US"));
    }
}
