//! Accounts of staff, and their logins.

use std::collections::BTreeSet;

use chat::ids::{AppId, KeyId, UserId};
use chat::staff::StaffRole;
use chat::wire::{FactorList, Password};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StaffPerson {
    /// It is not called `app`, since that field names the app that a request is about.
    pub of_app: AppId,
    pub user: UserId,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddStaff {
    pub name: KeyId,
    pub roles: BTreeSet<StaffRole>,
    /// The app of an app admin. It is not called `app`, since that field names the app that a request is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub of_app: Option<AppId>,
    pub lifetime_ms: u64,
}

/// A person of a provider or of an LDAP directory, as the refusal of the login names them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AssignStaff {
    pub provider: KeyId,
    pub subject: String,
}

/// An account that waits for its person at a provider.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClosedStaffInfo {
    pub name: KeyId,
    pub provider: KeyId,
    /// The person is refused until staff allow the return.
    pub revoked: bool,
}

/// The caller makes the token, so that a lost response does not lose it.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewRootToken {
    pub token: Zeroizing<String>,
}

/// A new account. The token is only in this response. `Debug` does not show it.
#[derive(Clone, Serialize, Deserialize)]
pub struct CreatedStaff {
    pub name: KeyId,
    pub token: Zeroizing<String>,
    pub expires_ms: u64,
}

impl std::fmt::Debug for CreatedStaff {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "CreatedStaff({})", self.name)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StaffInfo {
    pub name: KeyId,
    pub roles: BTreeSet<StaffRole>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub app: Option<AppId>,
    pub created_ms: u64,
    pub expires_ms: u64,
    /// Accurate to a few minutes. `None` if the account was never used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seen_ms: Option<u64>,
    /// The account that created it.
    pub by: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Me {
    pub name: String,
    /// `None` for the root account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<StaffInfo>,
    pub may: Vec<RouteInfo>,
    /// The address of this node's chat page. `None` until the node serves clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub page_url: Option<String>,
    /// This is true if the node has a mail server, and `None` until the node serves clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sends_mail: Option<bool>,
}

/// A resource, for staff who want to know what their role allows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteInfo {
    pub method: String,
    pub path: String,
    pub roles: Vec<StaffRole>,
}

/// The caller's second factors.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OwnFactors {
    pub factors: FactorList,
    /// A role of the account requires a second factor.
    pub required: bool,
    /// New recovery codes. They are shown only once.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recovery_codes: Vec<Password>,
    /// After a change, which ends all passes: the caller's token with a new one. A session of the console keeps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Password>,
}

/// The response to `POST /v1/me/login`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StaffPass {
    /// The caller's token with a pass. A session of the console keeps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<Password>,
    pub expires_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactorPolicy {
    /// The roles whose accounts must have a second factor.
    pub roles: BTreeSet<StaffRole>,
    /// The accounts that have one.
    pub enrolled: Vec<KeyId>,
    /// The accounts that can do nothing until they have one.
    pub waiting: Vec<KeyId>,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LdapStaffLogin {
    pub user: UserId,
    pub password: Zeroizing<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BeginProviderLogin {
    pub provider: KeyId,
    /// SHA-256 of the verifier, in base64url.
    pub challenge: String,
    pub to: TicketReceiver,
}

/// Where the browser brings the ticket.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TicketReceiver {
    Console,
    /// A program that listens on this port of the browser's machine.
    Port(u16),
    /// The browser shows the ticket, and the person copies it.
    Person,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FinishProviderLogin {
    pub ticket: String,
    pub verifier: String,
}

/// The response to `POST /v1/login/end`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EndedProviderLogin {
    /// False for other tokens, and for one that has ended before.
    pub ended: bool,
    pub url: Option<String>,
}
