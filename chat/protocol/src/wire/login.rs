//! Credentials, devices, and the sessions that a revocation ends.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::{AppId, DeviceId, UserId};

/// The credentials of a user. `Debug` shows no secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Credentials {
    Password {
        app: AppId,
        /// The user's id, or the mail address of the account.
        #[serde(deserialize_with = "UserId::deserialize_login")]
        #[cfg_attr(test, schemars(with = "String"))]
        user: UserId,
        password: String,
    },
    /// A JWT that the app has signed (EdDSA, ES256 or RS256). `sub` is the user and `aud` the app. `exp` is at most a day ahead.
    Token(String),
    /// The secret from `stay` in an earlier `hello`, from the same device.
    Stay { app: AppId, user: UserId, secret: String },
    /// Logs in with the old password and replaces it by a new one.
    NewPassword {
        app: AppId,
        /// The user's id, or the mail address of the account.
        #[serde(deserialize_with = "UserId::deserialize_login")]
        #[cfg_attr(test, schemars(with = "String"))]
        user: UserId,
        password: String,
        new: String,
    },
    /// The result of a login at one of the app's OpenID Connect providers, and the secret with which it was begun.
    Provider { app: AppId, user: UserId, ticket: String, verifier: String },
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Password { app, user, .. } => write!(f, "Password({app}/{user})"),
            Self::Token(_) => f.write_str("Token"),
            Self::Stay { app, user, .. } => write!(f, "Stay({app}/{user})"),
            Self::NewPassword { app, user, .. } => write!(f, "NewPassword({app}/{user})"),
            Self::Provider { app, user, .. } => write!(f, "Provider({app}/{user})"),
        }
    }
}

/// A token on its own. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct Token(pub String);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token")
    }
}

/// A password on its own. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct Password(pub String);

impl std::fmt::Debug for Password {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Password")
    }
}

/// The device of a connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Device {
    pub id: DeviceId,
    /// `web`, `ios`, `android`, `desktop`, `server` or a name that the app chooses.
    pub platform: String,
    #[serde(default)]
    pub name: String,
    /// The client's data about its hardware and software, for the audit log. docs/build/devices.md has the names.
    /// Others are ignored.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub features: BTreeMap<String, String>,
}

/// One of a user's devices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeviceItem {
    pub id: DeviceId,
    pub platform: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    pub first_seen_ms: u64,
    /// The value can be up to ten minutes old.
    pub last_login_ms: u64,
    /// True for the device that sent the request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub this: bool,
    /// True if the device has a session now.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub online: bool,
    /// The city and country of the last login, if they are known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// True if the user logged the device out. It cannot log in until the user allows it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub logged_out: bool,
}

/// An unusual act in the user's account. The service asks the user: "Was it you?"
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LoginQuestion {
    pub id: Uuid,
    pub kind: LoginQuestionKind,
    pub time_ms: u64,
    /// The device that did it, if it is known. `devices` has its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<DeviceId>,
    /// The city and country of the device, if they are known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
}

/// The act that a question is about. The order of variants is the stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LoginQuestionKind {
    /// An unusual login.
    Login,
    /// Other devices were logged out.
    DevicesLoggedOut,
    PasswordChanged,
    /// A data protection request, such as one for a copy of all data.
    DataRequested,
}

/// The sessions that a revocation ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Revoked {
    /// All sessions of the user.
    All,
    /// The sessions of one device.
    Device(DeviceId),
    /// The sessions of all other devices.
    Others(DeviceId),
}

impl Revoked {
    /// Returns true if sessions of this device end.
    pub fn ends(&self, device: &DeviceId) -> bool {
        match self {
            Self::All => true,
            Self::Device(revoked) => revoked == device,
            Self::Others(kept) => kept != device,
        }
    }
}
