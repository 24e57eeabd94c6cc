//! Users, the tokens that they log in with, and the reasons for refused logins.

use chat::errors::ErrorCode;
use chat::ids::{AppId, KeyId, UserId};
use serde::{Deserialize, Serialize};

/// A user of an app.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Identity {
    pub app: AppId,
    pub user: UserId,
}

/// The token of a login. Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedToken {
    /// The app's key that signed it.
    pub key: KeyId,
    pub issued_ms: u64,
    pub expires_ms: u64,
    /// The token's id (`device_jti`), if only one device may use it.
    pub id: Option<Box<str>>,
}

/// The exact fault of the credentials. It goes to the audit log, never to the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("no such user")]
    UnknownUser,
    #[error("the account has no password")]
    NoPassword,
    #[error("wrong password")]
    WrongPassword,
    #[error("invalid password length")]
    PasswordLength,
    #[error(transparent)]
    Token(TokenFault),
    /// The secret of a device that stays logged in is wrong or has ended.
    #[error("the device's saved login is invalid or has expired")]
    NotKept,
    /// The app's token names a new user, whose id differs from an existing one in capitals alone.
    #[error("this id differs from an existing user's id only in letter case")]
    OtherSpelling,
    /// A login that only begins sessions cannot confirm who the user is.
    #[error("these credentials can only be used to start a session")]
    OnlyForSessions,
    /// The result of a login at a provider is made up, or was begun by another client.
    #[error("the ticket or its verifier is wrong")]
    Ticket,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    #[error("the credentials are wrong: {0}")]
    Refused(Refusal),
    #[error("the token has expired")]
    TokenExpired,
    #[error("the token is older than the revocation of the user's logins")]
    Revoked,
    #[error("too many logins at once")]
    Overloaded,
    #[error("accounts are unavailable")]
    Unavailable,
    #[error("the app's key set cannot be fetched")]
    KeySetUnavailable,
    #[error("the app's directory does not answer")]
    DirectoryUnavailable,
    #[error("an account exists that may be this person's")]
    InDoubt,
    #[error("the login could not be checked")]
    Internal,
    #[error("the app is frozen")]
    Frozen,
    #[error("the user is deactivated")]
    Deactivated,
    #[error("the user is being erased")]
    Erasing,
    #[error("the user was erased")]
    Erased,
    #[error("the app has reached its limit of users")]
    Full,
    /// Refused because of the containment of an incident.
    #[error("{}", .0.name())]
    Contained(ErrorCode),
    #[error("the user logged this device out")]
    DeviceLoggedOut,
    /// The office set the password, and the user has to replace it.
    #[error("the first password must be replaced")]
    PasswordChangeRequired,
    #[error("the first password has expired")]
    FirstPasswordExpired,
}

impl AuthError {
    /// The error code for the client.
    pub fn code(self) -> ErrorCode {
        match self {
            // The app has signed the token, so the client may know.
            Self::Refused(Refusal::Token(TokenFault::NotYetValid)) => ErrorCode::TokenNotYetValid,
            Self::Refused(_) => ErrorCode::BadCredentials,
            Self::TokenExpired => ErrorCode::TokenExpired,
            Self::Revoked => ErrorCode::LoginRevoked,
            Self::Overloaded => ErrorCode::Overloaded,
            Self::Unavailable | Self::KeySetUnavailable | Self::DirectoryUnavailable => ErrorCode::Unavailable,
            Self::InDoubt => ErrorCode::AccountExists,
            Self::Internal => ErrorCode::Internal,
            Self::Frozen => ErrorCode::AppFrozen,
            Self::Deactivated => ErrorCode::UserDeactivated,
            Self::Erasing => ErrorCode::AccountErasing,
            Self::Erased => ErrorCode::UserErased,
            Self::Full => ErrorCode::LimitReached,
            Self::Contained(code) => code,
            Self::DeviceLoggedOut => ErrorCode::DeviceLoggedOut,
            Self::PasswordChangeRequired => ErrorCode::PasswordChangeRequired,
            Self::FirstPasswordExpired => ErrorCode::PasswordResetRequired,
        }
    }
}

/// The fault of a token, for the audit log. The client gets `bad_credentials`, `token_expired` or
/// `token_not_yet_valid`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TokenFault {
    #[error("the token is too long")]
    TooLong,
    #[error("the token is not a JWT with sub, aud and exp")]
    Form,
    #[error("the token's algorithm does not match its key")]
    Algorithm,
    #[error("the token is signed with a shared secret")]
    SharedSecret,
    #[error("the token is unsigned (alg: none)")]
    Unsigned,
    #[error("the token's header names keys or extensions of its own")]
    Header,
    #[error("the token's audience is not one app id")]
    Audience,
    #[error("the token's subject is not a user id")]
    Subject,
    #[error("no such app")]
    UnknownApp,
    #[error("the app has no key of that id")]
    UnknownKey,
    #[error("the signature is not the app's")]
    Signature,
    #[error("the token has expired")]
    Expired,
    #[error("the token is not valid yet")]
    NotYetValid,
    #[error("the token is valid for longer than a day")]
    TooFarAhead,
    #[error("the token's issuer does not match its key")]
    Issuer,
}

impl TokenFault {
    pub const ALL: [Self; 15] = [
        Self::TooLong,
        Self::Form,
        Self::Algorithm,
        Self::SharedSecret,
        Self::Unsigned,
        Self::Header,
        Self::Audience,
        Self::Subject,
        Self::UnknownApp,
        Self::UnknownKey,
        Self::Signature,
        Self::Expired,
        Self::NotYetValid,
        Self::TooFarAhead,
        Self::Issuer,
    ];
}
