//! What the store keeps of this device, and what the device may report about itself.

use serde::{Deserialize, Serialize};

pub(crate) const DEVICE_RECORD: &str = "device/1";

/// The fields of each consent group (docs/operate/consent.md).
const FIELDS: [(&str, &str); 7] = [
    ("C1", "app_package app_signature app_version app_install_date app_install_path attestation"),
    ("C2", "architecture brand cpu kernel manufacturer memory model os os_edition os_version screen"),
    ("C3", "baseband font_hash hostname input storage"),
    ("C4", "process_risk accessibility_risk"),
    ("C5", "network proxy"),
    ("C6", "wifi_ssid wifi_bssid"),
    ("C7", "perf_cpu perf_memory brightness"),
];

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct DeviceRecord {
    pub(crate) id: String,
    /// With this the device logs in again after a password or a provider.
    pub(crate) secret: Option<String>,
    /// The last token that the service accepted. It serves only for an inquiry, and never for a session.
    pub(crate) token: Option<String>,
    /// The consent groups that the service last said it collects.
    pub(crate) groups: Vec<String>,
}

impl DeviceRecord {
    pub(crate) fn new(random: u128) -> Self {
        Self { id: format!("{random:032x}"), secret: None, token: None, groups: Vec::new() }
    }

    /// The fields about the app need no consent.
    pub(crate) fn allowed_fields(&self) -> Vec<&'static str> {
        let is_allowed = |group: &str| group == "C1" || self.groups.iter().any(|agreed| agreed == group);
        FIELDS.iter().filter(|(group, _)| is_allowed(group)).flat_map(|(_, fields)| fields.split(' ')).collect()
    }
}
