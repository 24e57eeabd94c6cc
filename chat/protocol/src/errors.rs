//! The error catalogue of the client protocol. Numbers and names are stable; retired errors stay listed.

use serde::{Deserialize, Serialize};

use crate::limits;

/// What a failed request did.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// Nothing happened.
    None,
    /// It may or may not have happened; the same request with the same ids may be sent again.
    Unknown,
    /// It happened.
    Applied,
}

macro_rules! catalogue {
    ($($(#[$doc:meta])* $variant:ident = $code:literal, $name:literal, $retryable:literal, $effect:ident;)*) => {
        /// Every error that a client can receive. Nodes send the variant's index to each other: new variants go last.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum ErrorCode {
            $($(#[$doc])* $variant,)*
        }

        impl ErrorCode {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The stable number: `1207` in `C1207`.
            pub fn number(self) -> u16 {
                match self { $(Self::$variant => $code,)* }
            }

            /// The stable name in frames.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Returns true if the same request can succeed later.
            pub fn retryable(self) -> bool {
                match self { $(Self::$variant => $retryable,)* }
            }

            /// The effect of the failed request.
            pub fn effect(self) -> Effect {
                match self { $(Self::$variant => Effect::$effect,)* }
            }
        }
    };
}

catalogue! {
    // 10xx: the frame
    /// The frame is not JSON of a known form.
    MalformedFrame = 1001, "malformed_frame", false, None;
    /// The frame has more bytes or fragments than allowed.
    FrameTooLarge = 1002, "frame_too_large", false, None;
    /// A field's value is not allowed.
    InvalidField = 1003, "invalid_field", false, None;
    /// The frame is not allowed at this point of the connection.
    OutOfOrder = 1004, "out_of_order", false, None;
    /// More requests are unanswered than allowed.
    TooManyInFlight = 1005, "too_many_in_flight", true, None;
    /// Binary frames are not part of this subprotocol.
    UnsupportedFrame = 1006, "unsupported_frame", false, None;
    // 12xx: authentication
    /// Before a login, only `login` is allowed.
    NotLoggedIn = 1201, "not_logged_in", false, None;
    /// The client did not log in within the time limit.
    LoginTimeout = 1202, "login_timeout", true, None;
    /// The user, password or token is wrong. The error does not say which.
    BadCredentials = 1203, "bad_credentials", false, None;
    /// The token is no longer valid.
    TokenExpired = 1204, "token_expired", false, None;
    /// The user has reached the limit of connections or devices.
    TooManySessions = 1205, "too_many_sessions", false, None;
    // 13xx: permissions and state
    /// The conversation does not exist, or the user is not a member. The error does not say which.
    NotAMember = 1301, "not_a_member", false, None;
    /// The user's role does not allow it.
    Forbidden = 1302, "forbidden", false, None;
    /// The user does not exist.
    UserNotFound = 1303, "user_not_found", false, None;
    /// The same `client_msg_id` was used with other content.
    IdConflict = 1304, "id_conflict", false, None;
    /// The group id is taken.
    GroupExists = 1305, "group_exists", false, None;
    /// The user is a member already.
    AlreadyMember = 1306, "already_member", false, Applied;
    /// The owner cannot leave before the group has another owner.
    OwnerMustStay = 1307, "owner_must_stay", false, None;
    /// A limit of the service is reached; the message names it.
    LimitReached = 1308, "limit_reached", false, None;
    /// The account exists already.
    AccountExists = 1309, "account_exists", false, None;
    /// The position is beyond the conversation's last event.
    SeqBeyondHead = 1310, "seq_beyond_head", false, None;
    // 15xx: the service
    /// A queue is full or has been long for some time. Nothing was done.
    Overloaded = 1501, "overloaded", true, None;
    /// There is no leader or no majority. Nothing was done.
    Unavailable = 1502, "unavailable", true, None;
    /// The deadline passed before the outcome was known.
    OutcomeUnknown = 1503, "outcome_unknown", true, Unknown;
    /// An internal error of the service.
    Internal = 1504, "internal", true, Unknown;
    // 13xx, added later
    /// The user is muted in the group.
    Muted = 1311, "muted", false, None;
    /// The user is banned from the group.
    Banned = 1312, "banned", false, None;
    /// Slow mode: too soon after the user's last message in the group.
    SlowMode = 1313, "slow_mode", false, None;
    /// The invite is invalid or has expired.
    InviteInvalid = 1314, "invite_invalid", false, None;
    /// The group is dissolved.
    GroupDissolved = 1315, "group_dissolved", false, None;
    // 12xx, added later
    /// The token was issued before the user's logins were revoked.
    LoginRevoked = 1206, "login_revoked", false, None;
    /// The cluster's feature level does not support the request yet. An operator can raise it.
    NotSwitchedOn = 1505, "not_switched_on", false, None;
    // 13xx: messages
    /// The event does not exist, is deleted, or is not a message.
    EventNotFound = 1321, "event_not_found", false, None;
    /// The time limit for this change of the message has passed.
    TooLate = 1322, "too_late", false, None;
    /// The message was recalled.
    MessageRecalled = 1323, "message_recalled", false, None;
    // 13xx: relations between users
    /// The other user does not accept this from the caller: a block, or the settings for strangers. The error does not
    /// say which.
    NotAccepted = 1324, "not_accepted", false, None;
    // 151x: apps and the server API
    /// The app does not exist.
    AppNotFound = 1510, "app_not_found", false, None;
    /// An app with this id exists already.
    AppExists = 1511, "app_exists", false, None;
    /// The app is frozen: its users cannot log in.
    AppFrozen = 1512, "app_frozen", false, None;
    /// The user is deactivated.
    UserDeactivated = 1513, "user_deactivated", false, None;
    /// The API key is missing, unknown, expired or revoked. The error does not say which.
    BadApiKey = 1514, "bad_api_key", false, None;
    /// The API key lacks the scope for this request.
    MissingScope = 1515, "missing_scope", false, None;
    /// The rate limit of the user, device, address, conversation, app or API key is exceeded. Nothing was done.
    RateLimited = 1516, "rate_limited", true, None;
    /// The address has no resource.
    NoSuchResource = 1517, "no_such_resource", false, None;
    /// The app does not accept this client.
    ClientNotRegistered = 1518, "client_not_registered", false, None;
    // 152x: containment during an incident
    /// The account is temporarily locked.
    AccountLocked = 1520, "account_locked", false, None;
    /// The account may temporarily send no messages.
    AccountMuted = 1521, "account_muted", false, None;
    /// The account is temporarily read-only.
    AccountReadOnly = 1522, "account_read_only", false, None;
    /// The password is invalid until it is reset.
    PasswordResetRequired = 1523, "password_reset_required", false, None;
    /// Logins from this address are temporarily blocked.
    AddressBlocked = 1524, "address_blocked", false, None;
    /// The group is temporarily read-only.
    GroupQuarantined = 1525, "group_quarantined", false, None;
    /// The login needs a proof of work, described by `challenge`. The client retries on the same connection.
    ChallengeRequired = 1526, "challenge_required", false, None;
    /// The app is temporarily read-only for its users.
    AppReadOnly = 1527, "app_read_only", false, None;
    /// This client (package and signature) is temporarily blocked.
    ClientDenied = 1528, "client_denied", false, None;
    // 153x: consent and data protection requests
    /// The version or hash is not that of the app's current privacy policy. `get_consent` returns both.
    PolicyOutdated = 1530, "policy_outdated", false, None;
    /// The data protection request does not exist.
    RequestNotFound = 1531, "request_not_found", false, None;
    /// The account is going to be erased, as the user requested, and logins are refused. The user can cancel until the
    /// erasure begins.
    AccountErasing = 1532, "account_erasing", false, None;
    /// The erasure has begun and cannot be cancelled.
    ErasureBegun = 1533, "erasure_begun", false, None;
    /// The user was erased. The id is never assigned again.
    UserErased = 1534, "user_erased", false, None;
    // Containment during an incident, added later
    /// The message names a host that is temporarily blocked.
    LinkBlocked = 1529, "link_blocked", false, None;
    /// Exports of the user's data are temporarily paused.
    ExportsPaused = 1535, "exports_paused", false, None;
    // 10xx, added later
    /// The message that must come before this one was temporarily refused, or its outcome is unknown.
    PredecessorMissing = 1007, "predecessor_missing", true, None;
    // 13xx: files
    /// The file does not exist or is incomplete, or the user may not read it. The error does not say which.
    FileNotFound = 1331, "file_not_found", false, None;
    /// The file is larger than allowed.
    FileTooLarge = 1332, "file_too_large", false, None;
    /// The files of the user or of the app have reached their storage limit.
    FilesFull = 1333, "files_full", false, None;
    // 13xx: message filters and moderation
    /// A filter of the app refused the message. The error's text has the reason.
    MessageRefused = 1341, "message_refused", false, None;
    /// The message is held until a moderator of the app has reviewed it. It is then delivered as an event, or never.
    HeldForReview = 1342, "held_for_review", false, None;
    // 12xx: authentication
    /// The token is not valid yet, because the clock of the app's server is ahead. It will be valid later.
    TokenNotYetValid = 1207, "token_not_yet_valid", true, None;
    /// The password is right, but the user must replace it first, with a login that has a new one.
    PasswordChangeRequired = 1208, "password_change_required", false, None;
    /// The user logged this device out. Another device can allow it again.
    DeviceLoggedOut = 1209, "device_logged_out", false, None;
    /// The new password is too short, too long, too common, or the same as before.
    WeakPassword = 1210, "weak_password", false, None;
    // 15xx: the service
    /// The service cannot store anything now, because its disks are full. Nothing was done.
    StorageFull = 1506, "storage_full", true, None;
    // 13xx: polls
    /// The poll has ended.
    PollClosed = 1361, "poll_closed", false, None;
    /// The user has voted, and the poll allows no change.
    AlreadyVoted = 1362, "already_voted", false, None;
    // 13xx: directories
    /// The organization's directory owns this part of the account or the group. It can only be changed there.
    ManagedByDirectory = 1371, "managed_by_directory", false, None;
    // 122x: the second factor
    /// The first factor is right, and the account has a second one. `factor` has the proofs that it accepts.
    FactorRequired = 1221, "factor_required", false, None;
    /// The code or the passkey is wrong, or the proof was used before.
    WrongFactor = 1222, "wrong_factor", false, None;
    /// There were too many wrong one-time codes. Recovery codes and passkeys still work.
    FactorLocked = 1223, "factor_locked", false, None;
    /// A role of the staff account requires a second factor, and the account has none.
    FactorSetupRequired = 1224, "factor_setup_required", false, None;
}

impl ErrorCode {
    /// The default delay before a retry, in milliseconds. Callers that know a better value replace it. Returns none if
    /// waiting does not help or the time is unknown.
    pub fn usual_wait_ms(self) -> Option<u64> {
        match self {
            Self::TooManyInFlight => Some(limits::WINDOW_RETRY_MS),
            Self::Unavailable => Some(limits::LEADER_RETRY_MS),
            Self::Overloaded | Self::RateLimited | Self::Internal => Some(limits::PAGES_RETRY_MS),
            Self::StorageFull => Some(limits::STORAGE_FULL_RETRY_MS),
            Self::TokenNotYetValid => Some(limits::TOKEN_RETRY_S * 1_000),
            _ => None,
        }
    }
}

/// WebSocket close codes. After 4000 to 4499 a client reconnects and resumes. After 4500 to 4999, and the RFC 6455
/// codes for protocol errors, it stops: the same attempt would fail again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u16)]
pub enum CloseCode {
    NotWebSocket = 1002,
    NotText = 1007,
    GoingAway = 4000,
    HeartbeatTimeout = 4001,
    Overloaded = 4002,
    /// The session's token has expired. The client can log in with a new one.
    TokenExpired = 4003,
    /// The same device has connected again, and the app's login policy allows no further session.
    Reconnected = 4004,
    SlowConsumer = 4008,
    Internal = 4009,
    BadFrames = 4500,
    FrameTooLarge = 4501,
    LoginTimeout = 4502,
    LoginFailed = 4503,
    /// The user or the app revoked the session.
    Revoked = 4504,
    /// A newer session of the user replaced this one, by the app's login policy.
    Replaced = 4505,
    LoggedOut = 4507,
}

impl CloseCode {
    /// Returns true if a client should reconnect and resume.
    pub fn reconnect(code: u16) -> bool {
        // Retry after all other codes, including a lost connection, 1001, 1006 and 1012.
        !matches!(code, 1002 | 1007 | 4500..=4999)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn numbers_and_names_are_unique() {
        let numbers: BTreeSet<_> = ErrorCode::ALL.iter().map(|e| e.number()).collect();
        let names: BTreeSet<_> = ErrorCode::ALL.iter().map(|e| e.name()).collect();
        assert_eq!((numbers.len(), names.len()), (ErrorCode::ALL.len(), ErrorCode::ALL.len()));
    }

    #[test]
    fn a_request_of_unknown_outcome_is_always_safe_to_repeat() {
        for error in ErrorCode::ALL {
            assert!(error.effect() != Effect::Unknown || error.retryable(), "{error:?}");
        }
    }
}
