//! Reads the acts that protect somebody from copies of audit logs.

use std::collections::BTreeMap;
use std::path::PathBuf;

use node_control::restore::protective_acts;
use security::envelope::{RecordSkeleton, RecordedEvent};
use security::journal::open_record;
use security::record::{AdministrationResult, SecurityEvent, SecurityRecord};
use security::usage::RecordedOperation;
use serde::Serialize;
use serde_json::json;
use storage::audit::copies::LogSource;
use storage::audit::{
    self, AuditRecord, Day, IntactRecords, LogCopyHead, LogDamage, LogDirectory, LogName, RecordEntry,
};
use storage::vault::{Vault, VaultContents};
use uuid::Uuid;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct LaterAct {
    pub(crate) time_ms: u64,
    pub(crate) by: String,
    /// Its name in the audit logs.
    pub(crate) act: String,
    pub(crate) subject: String,
}

/// Returns the acts from `since_ms` on, oldest first. Until `compared_ms`, a comparison of the states has what users did
/// in groups and to contacts, with the names that their records lack.
pub(super) fn read_acts(
    logs: &BTreeMap<LogSource, (LogCopyHead, PathBuf)>,
    vault: &VaultContents,
    since_ms: u64,
    compared_ms: u64,
    warnings: &mut Vec<String>,
) -> Vec<LaterAct> {
    let mut acts =
        LaterActs { vault: Vault::for_reading(vault.clone()), compared_ms, found: BTreeMap::new(), sealed: 0 };
    for (source, (_, dir)) in logs {
        for log in LogName::ALL {
            let origin = audit::origin(&source.cluster, source.node, log);
            let mut damage = LogDamage::default();
            let read = LogDirectory::of_node(dir, log.as_str()).and_then(|directory| {
                for (day, _) in audit::segments(&directory)?.into_iter().filter(|(day, _)| *day >= Day::of(since_ms)) {
                    let records = IntactRecords::of_day(&directory, day, &mut damage);
                    records
                        .filter(|record| record.time_ms >= since_ms)
                        .for_each(|record| acts.add(log, &origin, &record));
                }
                Ok(())
            });
            damage.keep_within(since_ms, u64::MAX);
            if read.is_err() || !damage.is_empty() {
                warnings.push(format!(
                    "the {} log of node {} is damaged, so admin actions may be missing",
                    log.as_str(),
                    source.node
                ));
            }
        }
    }
    if acts.sealed > 0 {
        warnings.push(format!(
            "{} records of admin actions cannot be decrypted: specify newer user keys with --people",
            acts.sealed
        ));
    }
    let mut found: Vec<LaterAct> = acts.found.into_values().flatten().collect();
    found.sort();
    found
}

struct LaterActs {
    vault: Vault,
    compared_ms: u64,
    /// The records of one act have the same id. `None` for an act that was refused.
    found: BTreeMap<Uuid, Option<LaterAct>>,
    /// The number of administrative records whose key is missing.
    sealed: u64,
}

impl LaterActs {
    fn add(&mut self, log: LogName, origin: &str, record: &AuditRecord) {
        let RecordEntry::Event(bytes) = &record.entry else { return };
        let Ok(facts) = RecordSkeleton::decode(bytes) else { return };
        let id = facts.correlation.unwrap_or(facts.id);
        match &facts.what {
            RecordedEvent::Administration { result: AdministrationResult::Refused { .. }, .. } => {
                self.found.insert(id, None);
            }
            RecordedEvent::Administration { verb, .. } if protective_acts().any(|act| act == verb) => {
                let opened = open_record(log, origin, record, &self.vault);
                self.sealed += u64::from(opened.is_none());
                self.found.entry(id).or_insert_with(|| describe(opened?.record));
            }
            RecordedEvent::Act { operation, .. } if operation.is_protective() => {
                use RecordedOperation::{AdministerGroup, ChangeContact, LeaveGroup};
                if record.time_ms >= self.compared_ms
                    || ![AdministerGroup, ChangeContact, LeaveGroup].contains(operation)
                {
                    // The records of erased users stay sealed.
                    self.found
                        .insert(id, open_record(log, origin, record, &self.vault).and_then(|it| describe(it.record)));
                }
            }
            _ => {}
        }
    }
}

fn describe(SecurityRecord { time_ms, event, .. }: SecurityRecord) -> Option<LaterAct> {
    match event {
        // What staff does through the code of the backends' API has a second record.
        SecurityEvent::Administration(act) if act.verb.starts_with("api.") && !act.by.starts_with("api key ") => None,
        SecurityEvent::Administration(act) => {
            Some(LaterAct { time_ms, by: act.by, act: act.verb, subject: act.subject })
        }
        SecurityEvent::Act { visit, operation, .. } => {
            let act = json!(operation).as_str()?.to_owned();
            let subject = format!("app={} user={}", visit.app?, visit.user?);
            Some(LaterAct { time_ms, by: "the user".to_owned(), act, subject })
        }
        _ => None,
    }
}
