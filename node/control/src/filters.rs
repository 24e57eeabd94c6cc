//! An app's message filters, as the admin API shows and changes them.

use chat::filter::FilterAction;
use chat::ids::KeyId;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

/// The body of `PUT /v1/apps/APP/filters/ID`, and the description of a filter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
pub enum FilterConfig {
    Words {
        words: Vec<String>,
        action: FilterAction,
    },
    /// Matches links to other hosts than these.
    Links {
        allowed: Vec<String>,
        action: FilterAction,
    },
    /// `action` applies if the backend does not answer in time.
    Hook {
        url: String,
        timeout_ms: u64,
        action: FilterAction,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterInfo {
    pub id: KeyId,
    #[serde(flatten)]
    pub filter: FilterConfig,
    /// The hook is disabled since the cluster was restored from a backup: `action` applies to every message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub off: bool,
}

/// The secret that signs a new hook's calls. It is shown only once.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct CreatedFilter {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Zeroizing<String>>,
}

/// `POST /v1/apps/APP/filters`: tests the filters with a text.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FilterTest {
    pub text: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterTested {
    pub action: FilterAction,
    /// The text as others would see it, or the reason for its refusal.
    pub text: String,
    /// Hooks that did not decide. If one of them refuses, messages wait until it decides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<SilentHook>,
}

/// A hook that did not decide about a message. Its own action applied instead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentHook {
    pub filter: KeyId,
    pub reason: String,
    pub action: FilterAction,
}
