//! Standing access: the keys, tokens, links, webhooks and providers that staff have set up (ADR 200). Each has its own
//! record. This module names them alike, and adds who is responsible for them. Its commands need feature level 10.

use std::fmt;
use std::str::FromStr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::ids::{AppId, KeyId};
use crate::limits;

/// Limit of the networks from which one API key works.
pub const KEY_NETWORKS: usize = 32;

/// The order of the variants is part of the format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum AccessKind {
    /// A credential or a recipient in a node's configuration.
    Setting,
    Staff,
    JoinToken,
    /// Also the keys for SCIM.
    ApiKey,
    TokenKey,
    Provider,
    Ldap,
    Webhook,
    FilterHook,
    Push,
    IncomingHook,
    Invitation,
    /// The passwords, mail addresses and identities that one staff member has set for users. The id is that member's.
    UserLogins,
    /// The same for the guests that an operator has added.
    GuestLogins,
    /// A disclosure or an export that can be fetched, or waits for approval.
    Export,
}

impl AccessKind {
    pub const ALL: [Self; 15] = [
        Self::Setting,
        Self::Staff,
        Self::JoinToken,
        Self::ApiKey,
        Self::TokenKey,
        Self::Provider,
        Self::Ldap,
        Self::Webhook,
        Self::FilterHook,
        Self::Push,
        Self::IncomingHook,
        Self::Invitation,
        Self::UserLogins,
        Self::GuestLogins,
        Self::Export,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Setting => "setting",
            Self::Staff => "staff",
            Self::JoinToken => "join_token",
            Self::ApiKey => "api_key",
            Self::TokenKey => "token_key",
            Self::Provider => "provider",
            Self::Ldap => "ldap",
            Self::Webhook => "webhook",
            Self::FilterHook => "filter_hook",
            Self::Push => "push",
            Self::IncomingHook => "incoming_hook",
            Self::Invitation => "invitation",
            Self::UserLogins => "user_logins",
            Self::GuestLogins => "guest_logins",
            Self::Export => "export",
        }
    }

    /// True if the entry is only a reminder to review accounts, and has no record besides its owner's.
    pub fn is_logins(self) -> bool {
        matches!(self, Self::UserLogins | Self::GuestLogins)
    }

    /// True if its owner is stored apart, and can change. Other kinds name their creators in their own records.
    pub fn is_transferable(self) -> bool {
        use AccessKind::{ApiKey, FilterHook, Ldap, Provider, Push, TokenKey, Webhook};
        matches!(self, ApiKey | TokenKey | Provider | Ldap | Webhook | FilterHook | Push) || self.is_logins()
    }
}

/// The name of an entry: `APP/KIND/ID`, or `KIND/ID` if it belongs to the cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AccessId {
    pub app: Option<AppId>,
    pub kind: AccessKind,
    pub id: String,
}

impl AccessId {
    pub fn new(app: Option<&AppId>, kind: AccessKind, id: impl fmt::Display) -> Self {
        Self { app: app.cloned(), kind, id: id.to_string() }
    }
}

impl fmt::Display for AccessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(app) = &self.app {
            write!(f, "{app}/")?;
        }
        write!(f, "{}/{}", self.kind.name(), self.id)
    }
}

impl FromStr for AccessId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "expected an entry as campanile access list shows it, such as main/webhook/orders";
        let (app, kind, id) = match text.trim().split('/').collect::<Vec<_>>()[..] {
            [kind, id] => (None, kind, id),
            [app, kind, id] => (Some(AppId::new(app).map_err(|_| EXPECTED)?), kind, id),
            _ => return Err(EXPECTED),
        };
        let kind = AccessKind::ALL.into_iter().find(|known| known.name() == kind).ok_or(EXPECTED)?;
        Ok(Self { app, kind, id: id.to_owned() })
    }
}

/// Commands for the metadata shard. `by` is a staff account, or the root account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AccessCommand {
    /// Makes `by` the creator and the owner.
    SetUp { entry: AccessId, by: KeyId },
    /// Makes `by` the owner.
    TakeOver { entry: AccessId, by: KeyId },
    /// Deletes what is stored about an entry that has ended. The networks of an API key stay while the key exists.
    Forget { entry: AccessId },
    /// Sets the networks from which an API key works. An empty list allows all. The key may be added afterwards.
    LimitKey { key: KeyId, networks: Vec<IpNet> },
}

impl AccessCommand {
    /// An upper bound of the encoded size of each command.
    pub(crate) const BYTES: usize = 3 * limits::ID_BYTES + KEY_NETWORKS * 20;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entry_name_is_read_as_written() {
        for kind in AccessKind::ALL {
            assert_eq!(serde_json::json!(kind), kind.name());
            for app in [None, Some(&AppId::new("staff").unwrap())] {
                let entry = AccessId::new(app, kind, "one");
                assert_eq!(entry.to_string().parse(), Ok(entry));
            }
        }
        assert!(["", "main", "main/key/one", "a/b/webhook/c"].iter().all(|text| text.parse::<AccessId>().is_err()));
    }
}
