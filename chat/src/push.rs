//! Carriers of push notifications, and their credentials.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::incident::Sealed;
use crate::limits;

pub use crate::wire::PushCarrier;

/// Commands for an app's push notifications (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PushCommand {
    /// Configures a carrier. The proposer seals `credentials`. `key` is the app's public key for browsers.
    Set {
        carrier: PushCarrier,
        credentials: Sealed,
        key: Option<String>,
    },
    Remove {
        carrier: PushCarrier,
    },
    /// Includes message texts in notifications. Only the device can decrypt them, or the app's backend if it sends them
    /// on to a device without keys.
    SetTexts {
        on: bool,
    },
    /// Configures mails about missed messages. None disables them.
    SetMail {
        mail: Option<AwayMail>,
    },
}

/// Mails to users who were offline for some time and missed messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AwayMail {
    pub after_ms: u64,
    /// The address of the app for the mail's text. It is omitted if empty.
    pub link: String,
}

/// Added to the delay while mails are disabled. No user is offline for this long.
const OFF_MS: u64 = 1 << 63;

impl AwayMail {
    /// Returns the disabled setting, or none if it is disabled already.
    pub fn switched_off(&self) -> Option<Self> {
        (self.after_ms < OFF_MS).then(|| Self { after_ms: self.after_ms + OFF_MS, link: self.link.clone() })
    }

    /// Returns the enabled setting, or none if it is enabled already.
    pub fn switched_on(&self) -> Option<Self> {
        Some(Self { after_ms: self.after_ms.checked_sub(OFF_MS)?, link: self.link.clone() })
    }
}

/// The push carriers of an app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppPush {
    pub carriers: BTreeMap<PushCarrier, Sealed>,
    /// The public key that browsers need for a subscription.
    pub web_key: Option<String>,
    pub texts: bool,
    pub mail: Option<AwayMail>,
}

impl PushCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Set { credentials, key, .. } => credentials.len() + key.as_ref().map_or(0, String::len) + 32,
            Self::SetMail { mail } => 32 + mail.as_ref().map_or(0, |mail| mail.link.len()),
            Self::Remove { .. } | Self::SetTexts { .. } => 16,
        }
    }

    pub(crate) fn is_valid(&self) -> bool {
        if let Self::SetMail { mail: Some(mail) } = self {
            return mail.after_ms > 0 && mail.link.len() <= limits::WEBHOOK_URL_BYTES;
        }
        let Self::Set { credentials, key, .. } = self else { return true };
        credentials.len() <= limits::PUSH_CREDENTIALS_BYTES
            && key.as_ref().is_none_or(|key| key.len() <= limits::ID_BYTES * 2)
    }
}
