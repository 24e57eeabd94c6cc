//! The ways of a user to log in: passwords, devices that stay logged in or logged out, and the spelling of the user's id.
//! Also questions to the user about unusual acts in the account.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::factor::FactorCommand;
use crate::ids::{DeviceId, UserId};
use crate::provider::ProviderSession;
use crate::sealed::SealedText;

pub use crate::wire::LoginQuestionKind;

/// Feature level 6, the user's home shard. New variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoginCommand {
    /// Replaces the password, a sealed PHC string. Ends the sessions and the kept logins of all devices but `device`.
    ChangePassword {
        password: SealedText,
        device: Option<DeviceId>,
    },
    /// Sets a password that the user has to replace before `until_ms`. Ends all sessions and kept logins.
    SetFirstPassword {
        password: SealedText,
        until_ms: u64,
    },
    /// Lets the device log in with a secret, or no longer.
    KeepLogin {
        device: DeviceId,
        login: Option<KeptLogin>,
    },
    /// Ends the sessions and the kept login of the device, and refuses its logins until `AllowDevice`.
    LogOutDevice {
        device: DeviceId,
    },
    AllowDevice {
        device: DeviceId,
    },
    /// Stores the sealed city and country of the device's last login. An empty text removes them.
    SetPlace {
        device: DeviceId,
        place: SealedText,
    },
    /// Asks the user about an unusual act. The same id again changes nothing.
    Ask {
        id: Uuid,
        kind: LoginQuestionKind,
        device: Option<DeviceId>,
        place: SealedText,
    },
    /// The user's answer to a question: true for an act of the user. A "no" is final, because the "yes" may be from
    /// another person who uses the account.
    Answer {
        id: Uuid,
        mine: bool,
    },
    /// The home shard of an id without capital letters: reserves it for an account that differs in capitals alone.
    /// Rejected with `AccountExists` if there is another account.
    ClaimSpelling {
        spelling: UserId,
    },
    /// The same shard: ends the claim, because the account does not exist any more.
    ReleaseSpelling {
        spelling: UserId,
    },
    /// Uses or changes the second factor.
    Factor {
        command: Box<FactorCommand>,
    },
    /// Stores the provider through which the device logged in, so that a logout there finds it. Or removes it.
    SetProviderSession {
        device: DeviceId,
        session: Option<ProviderSession>,
    },
    /// Feature level 7: stores the SHA-256 of the secret in a link for a forgotten password. Earlier links go on working.
    AddResetLink {
        hash: [u8; 32],
    },
    /// Feature level 7: sets the password if this link works. Ends all links, sessions and kept logins.
    UseResetLink {
        hash: [u8; 32],
        password: SealedText,
    },
}

/// A device that stays logged in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptLogin {
    /// SHA-256 of the secret. The secret is random and long, so a slower hash would add no protection.
    pub hash: [u8; 32],
    /// It ends at this time, unless the device is used before.
    pub until_ms: u64,
}

impl LoginCommand {
    pub(crate) fn size_bound(&self) -> usize {
        const IDS: usize = 2 * crate::limits::ID_BYTES + 64;
        IDS + match self {
            Self::ChangePassword { password: text, .. }
            | Self::SetFirstPassword { password: text, .. }
            | Self::UseResetLink { password: text, .. }
            | Self::SetPlace { place: text, .. }
            | Self::Ask { place: text, .. } => text.len(),
            Self::Factor { command } => command.size_bound(),
            Self::SetProviderSession { .. } => crate::limits::ID_BYTES,
            Self::KeepLogin { .. }
            | Self::AddResetLink { .. }
            | Self::LogOutDevice { .. }
            | Self::AllowDevice { .. }
            | Self::Answer { .. }
            | Self::ClaimSpelling { .. }
            | Self::ReleaseSpelling { .. } => 0,
        }
    }
}

/// The id without capital letters. Ids that differ in capitals alone mean the same person at a login, and only one of
/// them can be a new account.
pub fn folded_id(user: &UserId) -> UserId {
    UserId::new(user.as_str().to_ascii_lowercase()).expect("the small letters of an id are allowed as well")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capitals_alone_do_not_make_another_person() {
        let user = |id: &str| UserId::new(id).unwrap();
        assert_eq!(folded_id(&user("Alice.B-1")), user("alice.b-1"));
        assert_eq!(folded_id(&user("alice")), user("alice"));
    }
}
