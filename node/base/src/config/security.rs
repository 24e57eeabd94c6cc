//! `[security]`: data about addresses, the retention and forwarding of audit records, and the tables of detection and
//! incidents.

use std::collections::BTreeMap;
use std::path::PathBuf;

use security::RecordRetention;
use security::evidence::age::AgeRecipient;
use security::incident::duty::Situation;
use security::response::TableFiles;
use security::syslog::SyslogSection;
use serde::Deserialize;

use super::values;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SecuritySection {
    /// How long the records of each log are kept.
    pub login_days: u32,
    pub usage_days: u32,
    pub admin_days: u32,
    /// Databases in MaxMind's format. Without them, records have no provider and city.
    pub geoip_city: Option<PathBuf>,
    pub geoip_asn: Option<PathBuf>,
    /// Files that replace the built-in tables.
    pub rules: Option<PathBuf>,
    pub levels: Option<PathBuf>,
    pub deadlines: Option<PathBuf>,
    pub playbooks: Option<PathBuf>,
    /// Names, each with the public key that signs playbooks.
    #[serde(default)]
    pub signers: BTreeMap<String, String>,
    /// Playbooks respond to alerts by themselves.
    pub automatic_playbooks: bool,
    /// Facts about the service that decide which duties it has after an incident.
    pub critical_infrastructure: bool,
    pub state_organ: bool,
    pub european_users: bool,
    /// `None`: true, unless there are European users.
    pub chinese_users: Option<bool>,
    /// Recipients who can open evidence packages. Without any, the packages are sealed to the cluster.
    #[serde(default, deserialize_with = "values::age_recipients")]
    pub evidence_recipients: Vec<AgeRecipient>,
    pub syslog: Option<SyslogSection>,
}

impl SecuritySection {
    pub fn retention(&self) -> RecordRetention {
        RecordRetention { login_days: self.login_days, usage_days: self.usage_days, admin_days: self.admin_days }
    }

    pub fn tables(&self) -> TableFiles {
        TableFiles {
            rules: self.rules.clone(),
            levels: self.levels.clone(),
            deadlines: self.deadlines.clone(),
            playbooks: self.playbooks.clone(),
            signers: self.signers.clone().into_iter().collect(),
        }
    }

    pub fn situation(&self) -> Situation {
        Situation {
            critical_infrastructure: self.critical_infrastructure,
            state_organ: self.state_organ,
            european_users: self.european_users,
            chinese_users: self.chinese_users,
            ..Situation::default()
        }
    }
}
