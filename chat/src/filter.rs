//! Message filters of an app. Messages pass them before they are stored; some are held for review.

use serde::{Deserialize, Serialize};

use crate::incident::Sealed;
use crate::limits;

/// Commands for a filter (metadata shard).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilterCommand {
    /// Adds the filter, or replaces the one with this id.
    Set {
        rule: Box<FilterRule>,
        action: FilterAction,
    },
    Remove,
}

/// The condition of a filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FilterRule {
    Words {
        words: Vec<String>,
    },
    /// Matches links to all hosts except these.
    Links {
        allowed: Vec<String>,
    },
    /// Calls the app's backend for each message. The filter's action applies if the backend does not answer in time.
    Hook {
        url: String,
        secret: Sealed,
        timeout_ms: u64,
    },
}

/// The treatment of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FilterAction {
    Allow,
    /// Replaces the matched text.
    Mask,
    /// Holds the message for review.
    Hold,
    Refuse,
}

impl FilterCommand {
    pub(crate) fn size_bound(&self) -> usize {
        match self {
            Self::Set { rule, .. } => rule.bytes() + 32,
            Self::Remove => 16,
        }
    }
}

/// The first characters of a hook's URL, while it is enabled and while it is disabled. A disabled URL cannot be called,
/// so the filter's action applies to every message. Both have the same length, so that the URL stays within its limit.
const ENABLED_PREFIX: &str = "htt";
const DISABLED_PREFIX: &str = "off";

impl FilterRule {
    /// Returns the rule with its hook enabled or disabled. Returns none if nothing changes or the rule has no hook.
    pub fn with_hook(&self, on: bool) -> Option<Self> {
        let Self::Hook { url, secret, timeout_ms } = self else { return None };
        let (from, to) = if on { (DISABLED_PREFIX, ENABLED_PREFIX) } else { (ENABLED_PREFIX, DISABLED_PREFIX) };
        let (prefix, rest) = url.split_at_checked(from.len())?;
        let url = prefix.eq_ignore_ascii_case(from).then(|| format!("{to}{rest}"))?;
        Some(Self::Hook { url, secret: secret.clone(), timeout_ms: *timeout_ms })
    }

    fn bytes(&self) -> usize {
        let total_bytes = |texts: &[String]| texts.iter().map(|text| text.len() + 4).sum::<usize>();
        match self {
            Self::Words { words } => total_bytes(words),
            Self::Links { allowed } => total_bytes(allowed),
            Self::Hook { url, secret, .. } => url.len() + secret.len() + 16,
        }
    }

    pub(crate) fn is_valid(&self, action: FilterAction) -> bool {
        let fits = |text: &String| (1..=limits::FILTER_WORD_BYTES).contains(&text.len());
        let is_small_enough = self.bytes() <= limits::FILTER_BYTES;
        is_small_enough
            && match self {
                Self::Words { words } => !words.is_empty() && words.iter().all(fits) && action != FilterAction::Allow,
                Self::Links { allowed } => allowed.iter().all(fits) && action != FilterAction::Allow,
                Self::Hook { url, secret, timeout_ms } => {
                    url.len() <= limits::WEBHOOK_URL_BYTES
                        && secret.len() <= limits::WEBHOOK_SECRET_BYTES
                        && (1..=limits::FILTER_HOOK_MS).contains(timeout_ms)
                        && action != FilterAction::Mask
                }
            }
    }
}
