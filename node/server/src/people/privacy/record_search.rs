//! Searches a node's audit logs by the subject of the records. Only matching records are opened.

use std::collections::{HashMap, VecDeque};
use std::net::IpAddr;
use std::path::Path;

use chat::ids::{AppId, NodeId, UserId};
use chat::sealed::SealedText;
use cluster::Cluster;
use node_auth::Identity;
use security::LoggedRecord;
use security::consented::load_consent;
use security::envelope::{Index, Indexed, RecordSkeleton};
use security::journal;
use security::record::SecurityEvent;
use serde::{Deserialize, Serialize};
use storage::audit::{
    self, ArchiveError, AuditRecord, BlindIndex, IntactRecords, LogDamage, LogDirectory, LogName, RecordEntry,
};
use storage::vault::Vault;

use super::differences::open_sealed;
use super::named_users::with_keys;
use super::subject::without_people;

/// Search criteria. All that are given must match.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecordsQuery {
    /// The user, with its app.
    pub user: Option<(AppId, UserId)>,
    pub ip: Option<IpAddr>,
    /// The actor of an administrative operation, as in the records: `staff ann`.
    pub by: Option<String>,
    pub log: Option<LogName>,
    /// Unix milliseconds.
    pub since_ms: u64,
    pub until_ms: u64,
    /// Returns only this many of the newest records.
    pub limit: usize,
    /// Includes the identity of the user in the results.
    pub opened: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FoundRecord {
    pub time_ms: u64,
    /// The user whom the record concerns, `app/user`, if identities were requested.
    pub person: Option<String>,
    /// The record as the admin API shows it, as JSON.
    pub line: String,
}

/// Returns the user whom a record concerns.
pub(crate) fn person(entry: &mut LoggedRecord) -> Option<String> {
    let visit = entry.record.event.visit_mut()?;
    Some(format!("{}/{}", visit.app.as_ref()?, visit.user.as_ref()?))
}

/// Opens the fields that the users of these records have consented to, and still do.
/// `open_address` decides what a change shows of a mail address.
pub(crate) async fn open_for_staff(
    cluster: &Cluster,
    entries: &mut [LoggedRecord],
    open_address: impl Fn(&SealedText) -> String,
) {
    let mut consents = HashMap::new();
    for event in entries.iter_mut().map(|entry| &mut entry.record.event) {
        if let SecurityEvent::Administration(act) = event {
            act.subject = open_sealed(&act.subject, &open_address);
        }
        let Some((app, user)) = event.visit_mut().and_then(|visit| visit.app.clone().zip(visit.user.clone())) else {
            continue;
        };
        let identity = Identity { app, user };
        if !consents.contains_key(&identity) {
            consents.insert(identity.clone(), load_consent(cluster, &identity).await);
        }
        event.open_consented(&consents[&identity], "(withdrawn)");
    }
}

/// Only a search for its user opens an address.
pub(crate) fn hidden_address(_: &SealedText) -> String {
    "(hidden)".to_owned()
}

/// Removes the identity of the user from a record.
pub(crate) fn redact(entry: &mut LoggedRecord) {
    if let Some(visit) = entry.record.event.visit_mut() {
        visit.anonymize();
    }
    match &mut entry.record.event {
        SecurityEvent::Act { object, .. } => object.clear(),
        SecurityEvent::Administration(act) => act.subject = open_sealed(&without_people(&act.subject), hidden_address),
        _ => {}
    }
}

/// A record, and the search keys of the users whom it concerns.
pub(super) type IndexedRecord = (LoggedRecord, Vec<u64>);

/// A node's logs, with the keys to open them.
pub(super) struct NodeLogSearch<'a> {
    pub(super) dir: &'a Path,
    pub(super) vault: &'a Vault,
    pub(super) index: &'a BlindIndex,
    pub(super) cluster: &'a str,
    pub(super) node: NodeId,
}

impl NodeLogSearch<'_> {
    /// Returns the newest matching records of all logs, unordered. Blocks on the disk.
    pub(super) fn find(
        &self,
        query: &RecordsQuery,
        damage: &mut LogDamage,
    ) -> Result<Vec<IndexedRecord>, ArchiveError> {
        let indexes = self.required_indexes(query);
        let mut found = Vec::new();
        for log in LogName::ALL.into_iter().filter(|log| query.log.is_none_or(|selected| selected == *log)) {
            found.extend(self.search_log(log, query, &indexes, damage)?);
        }
        damage.keep_within(query.since_ms, query.until_ms);
        Ok(found)
    }

    fn required_indexes(&self, query: &RecordsQuery) -> Vec<Index> {
        let index =
            |of: Indexed, scope: &str, value: &str| Index { of, value: self.index.of(scope, of.as_str(), value) };
        let user = query.user.as_ref().map(|(app, user)| index(Indexed::User, app.as_str(), user.as_str()));
        let ip = query.ip.map(|ip| index(Indexed::Ip, "", &ip.to_string()));
        let by = query.by.as_ref().map(|by| index(Indexed::By, "", by));
        user.into_iter().chain(ip).chain(by).collect()
    }

    fn search_log(
        &self,
        log: LogName,
        query: &RecordsQuery,
        indexes: &[Index],
        damage: &mut LogDamage,
    ) -> Result<Vec<IndexedRecord>, ArchiveError> {
        let directory = LogDirectory::of_node(self.dir, log.as_str())?;
        let origin = audit::origin(self.cluster, self.node, log);
        let mut found = Vec::new();
        for (day, _) in audit::segments(&directory)?.into_iter().rev() {
            let mut newest = VecDeque::new();
            let mut last_ms = day.start_ms();
            for record in IntactRecords::of_day(&directory, day, damage) {
                last_ms = record.time_ms;
                let is_in_time = (query.since_ms..=query.until_ms).contains(&last_ms);
                if !is_in_time || !is_about(&record, indexes) {
                    continue;
                }
                if newest.len() + found.len() >= query.limit {
                    newest.pop_front();
                }
                newest.push_back(record);
            }
            let open = |record: &AuditRecord| {
                Some((journal::open_record(log, &origin, record, self.vault)?, user_keys(record)))
            };
            found.extend(newest.iter().rev().filter_map(open));
            if found.len() >= query.limit || last_ms < query.since_ms {
                break;
            }
        }
        Ok(found)
    }
}

fn is_about(record: &AuditRecord, indexes: &[Index]) -> bool {
    let RecordEntry::Event(facts) = &record.entry else { return false };
    let matches = |facts: RecordSkeleton| indexes.iter().all(|index| facts.indexes.contains(index));
    indexes.is_empty() || RecordSkeleton::decode(facts).is_ok_and(matches)
}

fn user_keys(record: &AuditRecord) -> Vec<u64> {
    let RecordEntry::Event(facts) = &record.entry else { return Vec::new() };
    let indexes = RecordSkeleton::decode(facts).map(|facts| facts.indexes).unwrap_or_default();
    indexes.into_iter().filter(|index| index.of == Indexed::User).map(|index| index.value).collect()
}

pub(super) fn to_found_record((mut entry, keys): IndexedRecord, query: &RecordsQuery) -> FoundRecord {
    let person = person(&mut entry).filter(|_| query.opened);
    if !query.opened {
        redact(&mut entry);
    }
    let line = match query.opened && query.by.is_some() && !keys.is_empty() {
        true => with_keys(&entry, &keys),
        false => serde_json::to_string(&entry).unwrap_or_default(),
    };
    FoundRecord { time_ms: entry.record.time_ms, person, line }
}
