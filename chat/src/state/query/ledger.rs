//! The ledger of destroyed keys (metadata shard).

use super::load::load;
use super::nodes::roster;
use crate::ids::NodeId;
use crate::ledger::Subject;
use crate::state::key;
use crate::state::record::{DestroyedSubject, LedgerHead, LedgerPlace, NodeVault, Record};
use crate::state::view::View;

pub fn ledger_head<V: View>(view: &V) -> Result<LedgerHead, V::Error> {
    Ok(load(view, &key::ledger_head())?.unwrap_or_default())
}

/// Consecutive entries of the ledger by their kind, each kind in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LedgerPage {
    /// Users and apps.
    pub erased: Vec<Subject>,
    /// Keys of withdrawn consents. They have sealed nothing.
    pub withdrawn: Vec<Subject>,
}

impl LedgerPage {
    /// The subjects of both kinds.
    pub fn subjects(&self) -> Vec<Subject> {
        [&self.erased[..], &self.withdrawn].concat()
    }
}

/// Up to `limit` entries after the entry number `after`.
pub fn ledger<V: View>(view: &V, after: u64, limit: usize) -> Result<LedgerPage, V::Error> {
    let records = view.scan(&key::ledger_entries(), Some(&key::ledger_entry(after)), limit)?;
    let subjects = records.iter().map(|(_, value)| DestroyedSubject::from_bytes(value).subject);
    let (withdrawn, erased) = subjects.partition(|subject| subject.app == Subject::WITHDRAWALS);
    Ok(LedgerPage { erased, withdrawn })
}

/// The last `limit` users and apps that were erased, the newest first.
///
/// Neither of its two ways is enough alone. The index is not ordered by time, so it would have to be read for all
/// erasures. The ledger would be read to its beginning, with all withdrawals, if it has fewer than `limit` erasures.
pub fn last_erased<V: View>(view: &V, limit: usize) -> Result<Vec<Subject>, V::Error> {
    // The index by subject begins with the withdrawals. A few erasures are found there without reading any of those.
    let last_withdrawal = key::ledger_place(Subject { app: Subject::WITHDRAWALS, user: Some(u64::MAX) });
    let places = view.scan(&key::ledger_places(), Some(&last_withdrawal), limit + 1)?;
    let mut newest = Vec::new();
    if places.len() <= limit {
        let mut numbers: Vec<u64> = places.iter().map(|(_, value)| LedgerPlace::from_bytes(value).number).collect();
        numbers.sort_unstable();
        for number in numbers.into_iter().rev() {
            let entry: Option<DestroyedSubject> = load(view, &key::ledger_entry(number))?;
            newest.extend(entry.map(|entry| entry.subject));
        }
        return Ok(newest);
    }
    let mut unread = ledger_head(view)?.length;
    while unread > 0 && newest.len() < limit {
        let count = unread.min(limit as u64);
        unread -= count;
        newest.extend(ledger(view, unread, count as usize)?.erased.into_iter().rev());
    }
    newest.truncate(limit);
    Ok(newest)
}

/// The reported state of each node's vault, ordered by node.
pub fn vaults<V: View>(view: &V) -> Result<Vec<(NodeId, NodeVault)>, V::Error> {
    let Some(roster) = roster(view)? else { return Ok(Vec::new()) };
    let prefix = key::node_vaults();
    let records = view.scan(&prefix, None, usize::try_from(roster.next).unwrap_or(usize::MAX))?;
    let parse = |(key, value): &(bytes::Bytes, bytes::Bytes)| {
        let id = key.strip_prefix(&prefix[..])?.try_into().ok().map(NodeId::from_be_bytes)?;
        Some((id, NodeVault::from_bytes(value)))
    };
    Ok(records.iter().filter_map(parse).collect())
}
