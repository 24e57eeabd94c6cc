//! Users' own changes of their mail addresses, from the usage logs of all nodes. They are sealed with the user's key
//! there, and nobody can remove them, so they tell what an intruder has replaced.

use std::collections::BTreeMap;

use chat::errors::ErrorCode;
use node_auth::Identity;
use security::envelope::ADDRESS_HISTORY;
use security::usage::{OperationRecord, RecordedOperation};
use serde::Deserialize;
use serde_json::{Value, json};
use storage::audit::LogName;

use crate::people::privacy::RecordsService;
use crate::people::privacy::readers::next_page;
use crate::people::privacy::record_search::{FoundRecord, RecordsQuery};
use crate::people::privacy::records::RECORDS_FOUND;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct AddressChange {
    pub(super) at_ms: u64,
    pub(super) former: Option<String>,
    pub(super) new: Option<String>,
}

impl AddressChange {
    pub(super) fn record(&self) -> OperationRecord {
        let object = json!([self.former, self.new]).to_string();
        OperationRecord { operation: RecordedOperation::ChangeMailAddress, object, amount: self.at_ms }
    }
}

#[derive(Debug, Default)]
pub(super) struct AddressHistory {
    /// The changes that were not undone, by `app/user`, oldest first.
    changes: BTreeMap<String, Vec<AddressChange>>,
    /// Records of a node are missing.
    pub(super) has_gaps: bool,
}

impl AddressHistory {
    /// Reads the changes of one user, or of all.
    pub(super) async fn read(
        records: &RecordsService,
        of: Option<&Identity>,
        since_ms: u64,
    ) -> Result<Self, ErrorCode> {
        let mut query = RecordsQuery {
            user: of.map(|Identity { app, user }| (app.clone(), user.clone())),
            ip: None,
            by: Some(ADDRESS_HISTORY.to_owned()),
            log: Some(LogName::Usage),
            since_ms,
            until_ms: u64::MAX,
            limit: RECORDS_FOUND,
            opened: true,
        };
        let mut history = Self::default();
        let mut newest_first = Vec::new();
        loop {
            let (mut found, gaps) = records.find(&query).await?;
            history.has_gaps |= !gaps.is_empty();
            let more_until_ms = next_page(&mut found, RECORDS_FOUND);
            newest_first.extend(found);
            let Some(until_ms) = more_until_ms else { break };
            query.until_ms = until_ms;
        }
        for (person, record) in newest_first.iter().rev().filter_map(parse_record) {
            history.add(person, &record);
        }
        Ok(history)
    }

    fn add(&mut self, person: String, record: &OperationRecord) {
        let changes = self.changes.entry(person).or_default();
        match serde_json::from_str(&record.object) {
            Ok((former, new)) => changes.push(AddressChange { at_ms: record.amount, former, new }),
            Err(_) => changes.retain(|change| change.at_ms < record.amount),
        }
    }

    /// The user's own changes that have led to the `current` address, oldest first. There are none if the app or staff
    /// has set it.
    pub(super) fn leading_to(&self, Identity { app, user }: &Identity, current: Option<&str>) -> Vec<&AddressChange> {
        let mut address = current;
        let mut chain = Vec::new();
        for change in self.changes.get(&format!("{app}/{user}")).into_iter().flatten().rev() {
            if change.new.as_deref() == address {
                address = change.former.as_deref();
                chain.push(change);
            }
        }
        chain.reverse();
        chain
    }
}

fn parse_record(found: &FoundRecord) -> Option<(String, OperationRecord)> {
    let line: Value = serde_json::from_str(&found.line).ok()?;
    let act = &line["event"]["act"];
    let operation = RecordedOperation::deserialize(&act["operation"]).ok()?;
    let record =
        OperationRecord { operation, object: act["object"].as_str()?.to_owned(), amount: act["amount"].as_u64()? };
    Some((found.person.clone()?, record))
}

#[cfg(test)]
mod tests {
    use chat::ids::{AppId, UserId};

    use super::*;

    #[test]
    fn a_change_counts_until_it_is_undone_or_the_app_sets_another_address() {
        let vic = Identity { app: AppId::new("main").unwrap(), user: UserId::new("vic").unwrap() };
        let mut history = AddressHistory::default();
        for (at_ms, former, new) in [(1, "old", "own"), (2, "own", "thief"), (3, "thief", "own")] {
            let change = AddressChange { at_ms, former: Some(former.to_owned()), new: Some(new.to_owned()) };
            history.add("main/vic".to_owned(), &change.record());
        }
        let times = |history: &AddressHistory, current| {
            history.leading_to(&vic, Some(current)).iter().map(|change| change.at_ms).collect::<Vec<_>>()
        };
        assert_eq!((times(&history, "own"), times(&history, "of the app")), (vec![1, 2, 3], vec![]));
        let undone = OperationRecord { amount: 2, ..RecordedOperation::RestoreMailAddress.into() };
        history.add("main/vic".to_owned(), &undone);
        assert_eq!(times(&history, "own"), [1], "the thief's mailbox cannot undo the last change any more");
    }
}
