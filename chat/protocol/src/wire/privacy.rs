//! Privacy policies, consent and data protection requests in the form that clients receive.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::privacy::{FieldGroup, RequestState, Right};

/// A version of an app's privacy policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = PolicyForm))]
pub struct Policy {
    #[cfg_attr(feature = "openapi", schema(minimum = 1))]
    pub version: u32,
    /// The hash of the text at `url`, in hexadecimal digits.
    #[cfg_attr(feature = "openapi", schema(min_length = 64, max_length = 64))]
    pub sha256: String,
    #[cfg_attr(feature = "openapi", schema(max_length = 512, example = "https://example.org/privacy/3"))]
    pub url: String,
    /// The policy covers more data than the previous one. Optional data is only collected after a new consent.
    pub material: bool,
    /// The app is for children. Of them, only data up to group C2 is collected.
    pub children: bool,
}

/// A user's latest consent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = AgreedForm))]
pub struct Agreed {
    pub version: u32,
    pub sha256: String,
    pub language: String,
    pub time_ms: u64,
    /// The optional groups that the user agreed to.
    pub groups: Vec<FieldGroup>,
}

/// The state of a user's consent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Consents))]
pub struct ConsentState {
    /// The newest policy. Missing if the app has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agreed: Option<Agreed>,
    /// The groups that are collected now.
    pub collected: Vec<FieldGroup>,
    /// The newest policy needs a new consent. Until then, no optional data is collected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub parked: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub child: bool,
    /// The user has paused the collection of optional data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<bool>))]
    pub restricted: bool,
    /// A JWT with the content of `agreed`, signed by the service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub receipt: Option<String>,
}

/// A user's consent as a node stores it. The implementation converts it for clients.
pub trait ConsentOnRecord {
    /// The app's stored policies.
    type Policies;

    /// Converts the consent, without a receipt.
    fn shown(&self, policies: &Self::Policies) -> ConsentState;
}

impl ConsentState {
    pub fn new<C: ConsentOnRecord>(consent: &C, policies: &C::Policies, receipt: Option<String>) -> Self {
        Self { receipt, ..consent.shown(policies) }
    }
}

/// A data protection request of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = RequestForm))]
pub struct RightItem {
    /// The id, chosen by the client. A repetition with the same id creates no new request.
    pub request: Uuid,
    pub right: Right,
    pub state: RequestState,
    /// The time limit for the response.
    pub due_ms: u64,
    pub steps: Vec<Step>,
    /// In `rights`: the path of a copy of the user's data that is ready, on the same host, until `archive_until_ms`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub archive: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(ignore))]
    pub archive_until_ms: Option<u64>,
    /// The user can cancel the deletion until this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_until_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = StepForm))]
pub struct Step {
    pub state: RequestState,
    pub time_ms: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub reason: String,
}

/// A stored data protection request. The implementation converts it for clients.
pub trait RightOnRecord {
    /// The type of the stored user texts.
    type Words;

    fn shown(self, request: Uuid, open: impl Fn(&Self::Words) -> String) -> RightItem;
}

impl RightItem {
    /// `open` decrypts texts of the user.
    pub fn new<R: RightOnRecord>(request: Uuid, known: R, open: impl Fn(&R::Words) -> String) -> Self {
        known.shown(request, open)
    }
}

/// Parses 64 hexadecimal digits.
pub fn parse_hash(text: &str) -> Option<[u8; 32]> {
    blake3::Hash::from_hex(text).ok().map(|hash| *hash.as_bytes())
}
