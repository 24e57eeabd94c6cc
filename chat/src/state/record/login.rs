//! Records about the ways of a user to log in.

use serde::{Deserialize, Serialize};

use crate::ids::{DeviceId, UserId};
use crate::login::{KeptLogin, LoginQuestionKind};
use crate::sealed::SealedText;
use crate::state::key::Space;
use crate::stored;
use crate::wire::ReadAudience;

/// The user has to replace the password. Other accounts have no such record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstPassword {
    /// The password is invalid from this time on.
    pub until_ms: u64,
}

/// The user in the key has claimed the account. The list of invitations finds it by this record, which only repeats the
/// usage record of the sign-up.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClaimedAccount {
    pub claimed_ms: u64,
}

/// The links for a forgotten password that were made in the day up to the newest one, the oldest first. Erasure removes
/// them with the account, and a hold does not keep them from ending. They are credentials, so neither a user's copy nor
/// an export has them. A backup has them, and a restored link still ends at its time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetLinks {
    pub links: Vec<ResetLink>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetLink {
    pub asked_ms: u64,
    /// SHA-256 of the secret. A link that was ended has none, and still counts for the limit of mails.
    pub hash: Option<[u8; 32]>,
}

/// A device that the user logged out. It cannot log in. Its id is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedOutDevice {
    pub since_ms: u64,
}

/// The city and country of a device's last login. The device is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DevicePlace {
    pub place: SealedText,
}

/// A question to the user about an unusual act. Its id is in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskedLogin {
    pub kind: LoginQuestionKind,
    pub time_ms: u64,
    pub device: Option<DeviceId>,
    pub place: SealedText,
    /// The user's answer: true for an act of the user.
    pub mine: Option<bool>,
}

/// The account whose id differs in capitals alone from the id in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spelling {
    pub user: UserId,
}

/// The hash under which the user in the key is an [`AddressHolder`]. There is none until a node has calculated it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AddressHash {
    pub hash: Option<[u8; 8]>,
}

/// Since when the user in the key has the mail address. Without a record, the account's creation counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AddressSince {
    pub since_ms: u64,
    /// The hash and the time of the previous address, until the new one has its hash. They may be the same address.
    pub replaced: Option<([u8; 8], u64)>,
}

/// An account whose mail address has the hash in the key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AddressHolder {
    pub user: UserId,
}

/// Tells whether the app's addresses from before feature level 9 are indexed. Without a record, they are not.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AppAddressIndex {
    pub is_complete: bool,
}

/// The users who learn that this user has read their messages. Without a record, everyone does.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadPrivacy {
    pub read: ReadAudience,
}

stored! {
    FirstPassword in FirstPassword: ACCOUNT { until_ms: G2 } => SECRETS;
    ClaimedAccount in ClaimedAccount: ACCOUNT { claimed_ms: G2 } => USER_INDEX;
    ResetLinks in ResetLinks: ACCOUNT { links: G2 } => SECRETS;
    KeptLogin in KeptLogin: DEVICE { hash: G1, until_ms: G2 } => SECRETS.erased(ByUserPrefix);
    LoggedOutDevice in LoggedOutDevice: DEVICE { since_ms: G2 } => DEVICES;
    DevicePlace in DevicePlace: DEVICE { place: G3 } => DEVICES.preserved();
    AskedLogin in AskedLogin: DEVICE { kind: G2, time_ms: G2, device: G3, place: G3, mine: G2 } => LOGIN_QUESTIONS;
    Spelling in Spelling: ACCOUNT { user: G3 } => USER_INDEX.erased(ByOwnRule);
    AddressHash in AddressHash: ADDRESS { hash: G2 } => USER_INDEX;
    AddressSince in AddressSince: ADDRESS { since_ms: G2, replaced: G2 } => USER_INDEX;
    AddressHolder in AddressHolder: ADDRESS { user: G3 } => USER_INDEX.erased(ByOwnRule);
    AppAddressIndex in AppAddressIndex: OPERATION { is_complete: G1 } => BOOKKEEPING;
    ReadPrivacy in ReadPrivacy: PRESENCE { read: G1 } => PREFERENCES;
}
