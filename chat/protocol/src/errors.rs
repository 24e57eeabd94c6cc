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
    ($(
        $(#[doc = $doc:literal])+
        $variant:ident = $code:literal, $name:literal, $retryable:literal, $effect:ident, $status:literal, $message:literal;
    )*) => {
        /// Every error that a client can receive. Nodes send the variant's index to each other: new variants go last.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
        pub enum ErrorCode {
            $($(#[doc = $doc])+ $variant,)*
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

            /// The status of an HTTP response with this error.
            pub fn http_status(self) -> u16 {
                match self { $(Self::$variant => $status,)* }
            }

            /// The sentence for people, where the caller knows no better one.
            pub const fn message(self) -> &'static str {
                match self { $(Self::$variant => $message,)* }
            }

            /// The explanation in the manual, as Markdown.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$variant => concat!($($doc),+).trim_start(),)* }
            }
        }
    };
}

// A row has: number, name, whether a retry can succeed, effect, HTTP status and default sentence. Its doc comment is its
// meaning in docs/reference/errors.md. An error with several causes does not say which, so that it reveals nothing.
catalogue! {
    // 10xx: the frame
    /// Not a JSON object of a known `type`, a missing field, a repeated key, or more than 32 levels. Counts towards
    /// 4500.
    MalformedFrame = 1001, "malformed_frame", false, None, 400, "the request is not JSON of a known form";
    /// More than `frame_bytes` bytes or 64 fragments. Closes: 4501.
    FrameTooLarge = 1002, "frame_too_large", false, None, 413, "the request is too large";
    /// A value is not allowed. `message` names the field.
    InvalidField = 1003, "invalid_field", false, None, 400, "this conversation or message does not support the request";
    /// A second `login` or `resume`, a request during the login, or `subscribe_presence` before `resume`.
    OutOfOrder = 1004, "out_of_order", false, None, 409, "the request is not allowed at this point";
    /// `in_flight` requests are unanswered.
    TooManyInFlight = 1005, "too_many_in_flight", true, None, 403, "too many requests in flight: wait for answers";
    /// Binary where text is spoken, or text where MessagePack is. Counts towards 4500.
    UnsupportedFrame = 1006, "unsupported_frame", false, None, 403,
        "this subprotocol supports either text or binary messages, not both";
    // 12xx: authentication
    /// The first request must be `login`. Closes: 4503.
    NotLoggedIn = 1201, "not_logged_in", false, None, 403, "log in first";
    /// No login within 5 s. Closes: 4502.
    LoginTimeout = 1202, "login_timeout", true, None, 403, "no login in time";
    /// Wrong app, user, password or token. The node does not say which. Closes: 4503.
    BadCredentials = 1203, "bad_credentials", false, None, 403, "user, password or token are wrong";
    /// Get a new token. Closes: 4003.
    TokenExpired = 1204, "token_expired", false, None, 403, "the token has expired";
    /// The user, or the node, has too many connections. Closes: 4503.
    TooManySessions = 1205, "too_many_sessions", false, None, 403, "too many connections";
    // 13xx: permissions and state
    /// No such conversation, or you are not a member.
    NotAMember = 1301, "not_a_member", false, None, 404, "no such conversation, or you are not a member of it";
    /// Your role does not allow it.
    Forbidden = 1302, "forbidden", false, None, 403, "your role does not allow it";
    /// No such user. For `kick` and `set_role`: no such member.
    UserNotFound = 1303, "user_not_found", false, None, 404, "no such user";
    /// This `client_msg_id` was used with other content. New content needs a new id.
    IdConflict = 1304, "id_conflict", false, None, 409, "this client_msg_id was used with other content";
    /// The group id is taken, by another creator or with another name or kind.
    GroupExists = 1305, "group_exists", false, None, 409, "this group id is taken";
    /// You are, or all you named are, members already.
    AlreadyMember = 1306, "already_member", false, Applied, 409, "already a member";
    /// Make another member owner first, unless you are the last.
    OwnerMustStay = 1307, "owner_must_stay", false, None, 409, "make another member the owner first";
    /// A [limit](limits.md) is reached, such as members of a group or users named at once.
    LimitReached = 1308, "limit_reached", false, None, 409,
        "a limit of the group, the message or a user's conversations is reached";
    /// The account exists (administration only).
    AccountExists = 1309, "account_exists", false, None, 409, "the account exists already";
    /// A read position after the last event.
    SeqBeyondHead = 1310, "seq_beyond_head", false, None, 400, "the conversation has no such event yet";
    // 15xx: the service
    /// Too much load.
    Overloaded = 1501, "overloaded", true, None, 429, "too many requests at once, nothing was done";
    /// No leader or majority now, the data is being repaired, or the backend that [checks
    /// messages](../build/filters.md#ask-your-backend) does not answer.
    Unavailable = 1502, "unavailable", true, None, 503, "no leader or no majority at the moment, nothing was done";
    /// No answer in time. Repeating with the same ids is safe.
    OutcomeUnknown = 1503, "outcome_unknown", true, Unknown, 504,
        "timeout, the request may have been carried out: it is safe to repeat it";
    /// An internal error. Repeating with the same ids is safe.
    Internal = 1504, "internal", true, Unknown, 500, "internal error, the request may have been carried out";
    // 13xx, added later
    /// You may not send in this group now.
    Muted = 1311, "muted", false, None, 403, "you are muted in this group";
    /// You or a user you named is banned from the group.
    Banned = 1312, "banned", false, None, 403, "banned from this group";
    /// Too soon after your last message in this group.
    SlowMode = 1313, "slow_mode", false, None, 403, "too soon after your last message in this group";
    /// No such invite, or it has ended.
    InviteInvalid = 1314, "invite_invalid", false, None, 403, "the invite is invalid or has expired";
    /// The group is dissolved. You can only leave.
    GroupDissolved = 1315, "group_dissolved", false, None, 409, "the group is dissolved";
    // 12xx, added later
    /// The token is older than the end of the user's sessions. Closes: 4003.
    LoginRevoked = 1206, "login_revoked", false, None, 403,
        "the user's logins were revoked after the token was issued: get a new one";
    /// The cluster's feature level is too low. Operators raise it with `campanile cluster upgrade`.
    NotSwitchedOn = 1505, "not_switched_on", false, None, 409,
        "the service does not use this feature yet: its operator must finish an upgrade";
    // 13xx: messages
    /// No such event, or it is deleted or not a message.
    EventNotFound = 1321, "event_not_found", false, None, 404, "no such message, or it is deleted";
    /// The message is too old to be edited or recalled.
    TooLate = 1322, "too_late", false, None, 409, "the message is too old for that";
    /// The message was recalled.
    MessageRecalled = 1323, "message_recalled", false, None, 409, "the message was recalled";
    // 13xx: relations between users
    /// The other user blocked you, or accepts no strangers.
    NotAccepted = 1324, "not_accepted", false, None, 403, "the other user does not accept this from you";
    // 151x: apps and the server API
    /// No such app (administration only).
    AppNotFound = 1510, "app_not_found", false, None, 404, "no such app";
    /// The app's id is taken (administration only).
    AppExists = 1511, "app_exists", false, None, 403, "this app id is taken";
    /// The app refuses all logins now. Closes: 4503.
    AppFrozen = 1512, "app_frozen", false, None, 403, "the app is frozen: an operator can thaw it";
    /// The app deactivated the user. Closes: 4503.
    UserDeactivated = 1513, "user_deactivated", false, None, 403, "the user is deactivated";
    /// The key is missing, unknown, expired or revoked (API).
    BadApiKey = 1514, "bad_api_key", false, None, 401,
        "send the header `Authorization: Bearer KEY` with an API key of your app";
    /// The key lacks the scope (API).
    MissingScope = 1515, "missing_scope", false, None, 403, "the API key lacks the scope for this request";
    /// Limit of a user, device, address, conversation, app or API key.
    RateLimited = 1516, "rate_limited", true, None, 429, "rate limit exceeded";
    /// Nothing is at this address (API).
    NoSuchResource = 1517, "no_such_resource", false, None, 404, "no such resource, or it does not support this method";
    /// The app allows only registered clients. Send `app_package` and `app_signature` in `features`, or have the page's
    /// origin added. Closes: 4503.
    ClientNotRegistered = 1518, "client_not_registered", false, None, 403, "this client is not registered for the app";
    // 152x: containment during an incident
    /// The account is locked for a while. Closes: 4503.
    AccountLocked = 1520, "account_locked", false, None, 403, "the account is locked for now";
    /// The account may not send for a while; it can read.
    AccountMuted = 1521, "account_muted", false, None, 403, "your account is muted for now";
    /// The account can only read for a while.
    AccountReadOnly = 1522, "account_read_only", false, None, 403, "your account is read-only for now";
    /// The password must be reset first. Closes: 4503.
    PasswordResetRequired = 1523, "password_reset_required", false, None, 403,
        "the password is no longer accepted: the app's operator can reset it";
    /// Your address is blocked for a while. HTTP 403 instead of a WebSocket.
    AddressBlocked = 1524, "address_blocked", false, None, 403, "this address is blocked for a while";
    /// Nothing in the group may change for a while. Members can leave.
    GroupQuarantined = 1525, "group_quarantined", false, None, 403, "this group is closed to changes for now";
    /// Log in again on this connection, with the [proof of work](../build/log-in.md) in `challenge`.
    ChallengeRequired = 1526, "challenge_required", false, None, 403,
        "repeat the request with a proof of work: see the field challenge";
    /// The app's users can only read for a while.
    AppReadOnly = 1527, "app_read_only", false, None, 403, "the app is read-only for now";
    /// This client is blocked for a while. Use another or a newer one. Closes: 4503.
    ClientDenied = 1528, "client_denied", false, None, 403, "this client is blocked for now";
    // 153x: consent and data protection requests
    /// Not the newest privacy policy, or not its hash. `get_consent` has both.
    PolicyOutdated = 1530, "policy_outdated", false, None, 409,
        "not the newest version of the privacy policy, or its hash differs";
    /// No such request about personal data.
    RequestNotFound = 1531, "request_not_found", false, None, 404, "no such request about the user's data";
    /// The account will be erased and cannot log in. This can be cancelled for a while. Closes: 4503.
    AccountErasing = 1532, "account_erasing", false, None, 409, "the erasure of the user is already requested";
    /// The erasure has begun and cannot be cancelled.
    ErasureBegun = 1533, "erasure_begun", false, None, 409, "the erasure has begun and cannot be cancelled";
    /// The user was erased. The id stays taken. Closes: 4503.
    UserErased = 1534, "user_erased", false, None, 409, "the user was erased: the id cannot be used again";
    // Containment during an incident, added later
    /// The text names a blocked host. Leave it out.
    LinkBlocked = 1529, "link_blocked", false, None, 403, "links to this host are blocked for now";
    /// Copies of the user's data are paused. HTTP 503 at an archive's address.
    ExportsPaused = 1535, "exports_paused", false, None, 403, "copies of the user's data are paused for now";
    // 10xx, added later
    /// Send the message in `after` [again](../build/send.md) first.
    PredecessorMissing = 1007, "predecessor_missing", true, None, 403,
        "the message that `after` names is not stored: send that one again, then this one";
    // 13xx: files
    /// No such file, or you may not have it, or its upload is not complete or has expired. [Upload](../build/files.md)
    /// it again.
    FileNotFound = 1331, "file_not_found", false, None, 404, "file not found, incomplete or expired: upload it again";
    /// The file is larger than the app allows.
    FileTooLarge = 1332, "file_too_large", false, None, 413, "the file is larger than the app allows";
    /// Your files, or all files of the app, take as much space as allowed, or 100 of your uploads are in no message
    /// yet.
    FilesFull = 1333, "files_full", false, None, 409, "the app's limit for files is reached";
    // 13xx: message filters and moderation
    /// A [filter](../build/filters.md) refused the message. `message` says why.
    MessageRefused = 1341, "message_refused", false, None, 403, "the app refused this message";
    /// Others see the message once a moderator has approved it.
    HeldForReview = 1342, "held_for_review", false, None, 403, "the app reviews the message before it is delivered";
    // 12xx: authentication
    /// The clock of your app's server is more than five minutes ahead. Connect again later, with a new token. Closes:
    /// 4003.
    TokenNotYetValid = 1207, "token_not_yet_valid", true, None, 503,
        "the token is not valid yet: the clock of the app's server is ahead";
    /// The password is right, but has to be replaced first: [log in with a new one](../build/log-in.md). Closes: 4503.
    PasswordChangeRequired = 1208, "password_change_required", false, None, 403,
        "replace the first password: log in with new_password";
    /// The user logged this device out. Another device can [allow it again](../build/devices.md). Closes: 4503.
    DeviceLoggedOut = 1209, "device_logged_out", false, None, 403, "this device was logged out";
    /// The new password is too short, too long, too common, or the old one.
    WeakPassword = 1210, "weak_password", false, None, 403,
        "choose another password: 8 to 256 bytes, not a common one and not the old one";
    // 15xx: the service
    /// The service cannot store anything now, because its disks are full. Reading works.
    StorageFull = 1506, "storage_full", true, None, 503,
        "the service cannot store anything now, nothing was done: try again later";
    // 13xx: polls
    /// The [poll](../build/polls.md) has ended.
    PollClosed = 1361, "poll_closed", false, None, 409, "the poll has ended";
    /// You have voted, and the poll allows no change.
    AlreadyVoted = 1362, "already_voted", false, None, 409, "you have voted, and this poll allows no change";
    // 13xx: directories
    /// The organization's [directory](../operate/directory.md) owns this part of the account or the group. Change it
    /// there.
    ManagedByDirectory = 1371, "managed_by_directory", false, None, 403,
        "the organization's directory manages this: change it there";
    // 122x: the second factor
    /// Give the [second factor](../build/second-factor.md).
    FactorRequired = 1221, "factor_required", false, None, 403, "the second factor is required";
    /// Wrong, or used before.
    WrongFactor = 1222, "wrong_factor", false, None, 403, "the second factor is wrong, or was used before";
    /// Too many wrong codes: wait.
    FactorLocked = 1223, "factor_locked", false, None, 403, "too many wrong codes: wait";
    /// [Users](../build/second-factor.md) or [staff](../operate/second-factor.md) need a factor.
    FactorSetupRequired = 1224, "factor_setup_required", false, None, 403, "add a second factor first";
    // 138x: calls
    /// The conversation has a [call](../build/call-frames.md) already.
    CallInProgress = 1381, "call_in_progress", false, None, 409, "this conversation already has a call";
    /// Another seat has the call.
    CallTaken = 1382, "call_taken", false, None, 409, "another device has taken this call";
    /// The call has ended.
    CallEnded = 1383, "call_ended", false, None, 409, "the call has ended";
    /// Calls between strangers need a [relay](../operate/calls.md).
    RelayRequired = 1384, "relay_required", false, None, 409,
        "only contacts can call each other, because the service has no relay";
    // 139x: live rooms
    /// The group is no [live room](../build/live-rooms.md), or this connection does not watch it.
    NotLive = 1391, "not_live", false, None, 404, "this room is not live";
    /// A live room must have `join: open`.
    LiveNeedsOpenGroup = 1392, "live_needs_open_group", false, None, 409,
        "only a group that every user can join can be live";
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
    fn every_status_is_one_of_an_error() {
        assert!(ErrorCode::ALL.iter().all(|error| (400..600).contains(&error.http_status())));
    }

    #[test]
    fn a_request_of_unknown_outcome_is_always_safe_to_repeat() {
        for error in ErrorCode::ALL {
            assert!(error.effect() != Effect::Unknown || error.retryable(), "{error:?}");
        }
    }
}
