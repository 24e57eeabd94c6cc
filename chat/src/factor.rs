//! The second factor of users and staff. A node checks a proof, and the log decides whether it counts. So a proof works
//! once in the whole cluster, and guesses on all nodes count together. ADR 123.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::ids::DeviceId;
use crate::limits;
use crate::sealed::SealedText;

/// The second factors of one account. The default stands for an account without any, which has no record.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFactors {
    /// The time of the last change. It serves as a version: each change raises it.
    pub changed_ms: u64,
    /// The secret of the authenticator app.
    pub code: Option<SealedText>,
    /// The time step of the last accepted one-time code. Only later steps are accepted.
    pub last_step: u64,
    pub passkeys: Vec<StoredPasskey>,
    /// SHA-256 of the unused recovery codes. They are random and long, so a slower hash would add no protection.
    pub recovery: Vec<[u8; 32]>,
    /// The number of accepted proofs. A passkey's challenge is valid for one value of it.
    pub proofs: u64,
    /// The user's device that gave the last proof, and the time of it.
    pub proved_by: Option<DeviceId>,
    pub proved_ms: u64,
    /// Wrong one-time codes since the last accepted proof.
    pub failures: u32,
    /// No one-time code is accepted before this time.
    pub locked_until_ms: u64,
    /// The id of the last command, which may be proposed again after an unknown outcome.
    pub last_command: Uuid,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredPasskey {
    /// The credential's id, in base64url.
    pub id: String,
    pub name: SealedText,
    pub origin: String,
    /// The COSE number.
    pub algorithm: i32,
    pub public_key: Vec<u8>,
    /// The signature counter. It stays 0 for passkeys that are copied between devices.
    pub counter: u32,
    pub created_ms: u64,
    pub used_ms: u64,
}

/// Feature level 6. The user's home shard, or the metadata shard for staff.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FactorCommand {
    pub id: Uuid,
    /// The device on which a user acts.
    pub device: Option<DeviceId>,
    pub action: FactorAction,
}

/// `changed_ms` and `proofs` are the values that the node saw when it checked the request. New variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FactorAction {
    /// `step` is the time step that the code belongs to, or none for a wrong code, which is then counted. Both are
    /// rejected alike during a lock, so guesses that were checked at the same time reveal nothing.
    TryCode {
        changed_ms: u64,
        step: Option<u64>,
    },
    UseRecoveryCode {
        hash: [u8; 32],
    },
    UsePasskey {
        id: String,
        proofs: u64,
        counter: u32,
    },
    /// `recovery` replaces the recovery codes, unless it is empty. The outcome's seq is the new `changed_ms`.
    Change {
        changed_ms: u64,
        edit: FactorEdit,
        recovery: Vec<[u8; 32]>,
    },
    /// The office removes all factors.
    Reset,
    /// Feature level 7: the login that follows a proof outside a session. `proofs` makes it work once.
    UsePass {
        proofs: u64,
    },
}

/// New variants go last.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FactorEdit {
    /// `step` is that of the first code, which confirmed the secret.
    SetCode {
        secret: SealedText,
        step: u64,
    },
    AddPasskey(StoredPasskey),
    RemoveCode,
    RemovePasskey {
        id: String,
    },
    RenewRecoveryCodes,
}

impl StoredFactors {
    /// Returns true if logins need a second factor.
    pub fn is_set(&self) -> bool {
        self.code.is_some() || !self.passkeys.is_empty()
    }
}

impl FactorCommand {
    pub(crate) fn size_bound(&self) -> usize {
        const LABELS: usize = 1_024;
        LABELS + limits::PASSKEY_ID_BYTES + limits::PASSKEY_KEY_BYTES + 32 * limits::RECOVERY_CODES
    }
}
