//! The second factor of a login: one-time codes (RFC 6238), recovery codes, and passkeys (WebAuthn). Bytes are base64url
//! without padding.

use serde::{Deserialize, Serialize};

use super::login::Password;

/// Proves the second factor. It works once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FactorProof {
    /// A one-time code or a recovery code, as the user typed it.
    Code(Password),
    Passkey(PasskeyAssertion),
}

/// The result of `navigator.credentials.get`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PasskeyAssertion {
    pub id: String,
    pub client_data: String,
    pub authenticator_data: String,
    pub signature: String,
}

/// The proofs that the account accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FactorOffer {
    /// The account has an authenticator app.
    pub code: bool,
    /// The account has recovery codes left.
    pub recovery: bool,
    /// Only if the account has a passkey for the origin of the client's page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passkey: Option<PasskeyRequest>,
}

/// The options for `navigator.credentials.get`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PasskeyRequest {
    pub challenge: String,
    pub rp_id: String,
    pub ids: Vec<String>,
}

/// The second factors of an account, without their secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FactorList {
    /// The account has an authenticator app.
    pub code: bool,
    /// The number of unused recovery codes.
    pub recovery_codes: usize,
    pub passkeys: Vec<PasskeyItem>,
    /// The client's page has an origin on which browsers make passkeys.
    pub may_add_passkey: bool,
    /// The account can have a second factor.
    pub available: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PasskeyItem {
    pub id: String,
    pub name: String,
    /// The passkey only works on pages of this origin.
    pub origin: String,
    pub created_ms: u64,
    /// The time of its last use, or of its creation.
    pub used_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FactorKind {
    Code,
    Passkey,
}

/// The data that a new factor is made with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FactorSetup {
    /// The same secret three times: in base32, as an `otpauth:` address, and as the `data:` address of a QR code.
    Code { secret: Password, uri: Password, qr: Password },
    /// The options for `navigator.credentials.create`.
    Passkey {
        challenge: String,
        rp_id: String,
        rp_name: String,
        user_id: String,
        user_name: String,
        /// COSE numbers, the preferred one first.
        algorithms: Vec<i32>,
        /// The ids of the passkeys that the account has.
        exclude: Vec<String>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum FactorChange {
    /// Adds an authenticator app, or replaces the present one. `code` is its first code for `secret`.
    AddCode {
        secret: Password,
        code: Password,
    },
    AddPasskey(NewPasskey),
    RemoveCode,
    RemovePasskey {
        id: String,
    },
    /// Replaces all recovery codes.
    RenewRecoveryCodes,
}

impl FactorChange {
    /// The name in frames and in audit records.
    pub fn name(&self) -> &'static str {
        match self {
            Self::AddCode { .. } => "add_code",
            Self::AddPasskey(_) => "add_passkey",
            Self::RemoveCode => "remove_code",
            Self::RemovePasskey { .. } => "remove_passkey",
            Self::RenewRecoveryCodes => "renew_recovery_codes",
        }
    }
}

/// The result of `navigator.credentials.create`, with a name that the user chooses.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NewPasskey {
    pub name: String,
    pub id: String,
    pub client_data: String,
    pub authenticator_data: String,
    /// A SubjectPublicKeyInfo in DER, as `getPublicKey()` returns it.
    pub public_key: String,
    pub algorithm: i32,
}
