//! An app's push notifications, as the admin API shows and changes them.

use chat::ids::DeviceId;
use chat::push::{AwayMail, PushCarrier};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushInfo {
    pub carriers: Vec<PushCarrier>,
    /// The app's public key for browsers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_key: Option<String>,
    /// Notifications contain message texts, encrypted for the device.
    pub texts: bool,
    /// Mail to users who were away for a while and missed messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<AwayMail>,
    #[serde(default, skip_serializing_if = "SwitchedOffPush::is_empty")]
    pub off: SwitchedOffPush,
}

/// Settings that are disabled since the cluster was restored from a backup: the original cluster may be notifying the
/// same users.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SwitchedOffPush {
    pub carriers: Vec<PushCarrier>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mail: Option<AwayMail>,
}

impl SwitchedOffPush {
    pub fn is_empty(&self) -> bool {
        self.carriers.is_empty() && self.mail.is_none()
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PushMail {
    pub mail: Option<AwayMail>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PushTexts {
    pub on: bool,
}

/// The result of a test on one device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushTested {
    pub device: DeviceId,
    pub carrier: PushCarrier,
    pub taken: bool,
    pub answer: String,
}
