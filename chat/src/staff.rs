//! Staff accounts. Each administrator has a personal account, so that logs and incidents name a person, and two
//! accounts are two people. The metadata shard stores the accounts. Nodes map resources to roles.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::factor::FactorCommand;
use crate::ids::{AppId, KeyId};

/// The name of the root account, whose token is in the configuration. It does not stand for a person.
pub const ROOT_NAME: &str = "root";

/// The role of an account. Only the root account has all permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StaffRole {
    /// Nodes, shards, backups and apps, without access to user data.
    Operator,
    /// Incidents, detection rules and containment.
    Security,
    /// Data protection requests.
    Privacy,
    /// Reads and verifies, without changes.
    Auditor,
    /// One app: its users, keys and settings.
    AppAdmin,
}

impl StaffRole {
    pub const ALL: [Self; 5] = [Self::Operator, Self::Security, Self::Privacy, Self::Auditor, Self::AppAdmin];

    pub fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Security => "security",
            Self::Privacy => "privacy",
            Self::Auditor => "auditor",
            Self::AppAdmin => "app_admin",
        }
    }
}

impl fmt::Display for StaffRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl std::str::FromStr for StaffRole {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names = || Self::ALL.map(Self::name).join(", ");
        Self::ALL.into_iter().find(|role| role.name() == text).ok_or_else(|| format!("expected one of {}", names()))
    }
}

/// A new account. The secret itself is never stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewStaff {
    pub roles: BTreeSet<StaffRole>,
    /// The app of an app admin. Other roles have none.
    pub app: Option<AppId>,
    /// SHA-256 of the secret. The secret is random and 32 bytes long, so a slower hash would add no protection.
    pub hash: [u8; 32],
    pub expires_ms: u64,
    /// The creator of the account.
    pub by: String,
}

/// Commands for staff accounts (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum StaffCommand {
    /// Adding the same account again changes nothing. Another one with the same name is rejected.
    Add { name: KeyId, account: NewStaff },
    /// Deletes the account.
    Revoke { name: KeyId },
    /// Updates the time of the last use, Unix milliseconds. Nodes report it only occasionally.
    Seen { name: KeyId, at_ms: u64 },
    /// Feature level 6: uses or changes the account's second factor.
    Factor { name: KeyId, command: Box<FactorCommand> },
    /// Feature level 6: sets the roles whose accounts must have a second factor.
    RequireFactor { roles: BTreeSet<StaffRole> },
}

impl StaffCommand {
    pub(crate) fn is_about_factor(&self) -> bool {
        matches!(self, Self::Factor { .. } | Self::RequireFactor { .. })
    }

    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Factor { command, .. } => command.size_bound(),
            _ => 64,
        }
    }
}
