//! Identity providers, as the admin API shows and changes them.

use chat::ids::{AppId, KeyId};
use chat::provider::{ClaimNames, ProviderRules, RoleRule};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// What a login page shows of a provider.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProviderButton {
    pub id: KeyId,
    pub name: String,
}

/// `GET /v1/providers`, and `GET /v1/login/providers` for staff.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProviderButtons {
    pub providers: Vec<ProviderButton>,
}

/// The page of a provider to which the browser has to go. `None` if there is none for a logout.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProviderPage {
    pub url: Option<String>,
}

/// `PUT /v1/apps/APP/providers/ID`, and `PUT /v1/staff-providers/ID`.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewProvider {
    /// The issuer, or the address of its discovery document.
    pub issuer: String,
    pub client_id: String,
    /// Without one, a provider that is replaced keeps its secret, if issuer and client stay the same.
    pub client_secret: Option<Zeroizing<String>>,
    /// The id by default.
    pub name: Option<String>,
    /// The public address of the client listener. That of this node by default.
    pub address: Option<String>,
    #[serde(default)]
    pub scopes: Vec<String>,
    #[serde(default)]
    pub claims: ClaimNames,
    #[serde(default)]
    pub roles: Vec<RoleRule>,
    #[serde(default)]
    pub take_over: bool,
    /// A provider with this id may exist.
    #[serde(default)]
    pub replace: bool,
    #[serde(default)]
    pub rules: ProviderRules,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subjects: Option<Subjects>,
}

/// The operator's word on whether people keep their subjects with another issuer or client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subjects {
    Same,
    New,
}

/// A provider without its secret.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProviderInfo {
    pub id: KeyId,
    /// `None` for a provider of the staff.
    pub app: Option<AppId>,
    pub name: String,
    pub issuer: String,
    pub client_id: String,
    pub has_secret: bool,
    pub scopes: Vec<String>,
    pub claims: ClaimNames,
    pub roles: Vec<RoleRule>,
    pub take_over: bool,
    pub rules: ProviderRules,
    /// The addresses to register at the provider, for logins and logouts.
    pub redirect_urls: Vec<String>,
    pub backchannel_url: String,
    /// The result of a check just now. Lists have none.
    pub problem: Option<String>,
}
