//! Spares uploads the count on all nodes while they are far from a limit. One node for each user, and one for each app,
//! adds up what was asked for since the last count. Files only take less than that, because removals are not reported.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use chat::ids::{AppId, NodeId, UserId};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedMutexGuard;
use uuid::Uuid;

use super::FileService;
use super::peers::{FileRequest, FileResponse};

/// A node that has this many sums begins anew.
const SUMS_MAX: usize = 200_000;
/// Time limit for the node with the sum. A count can replace it.
const SUM_TIMEOUT: Duration = Duration::from_secs(1);

/// What files take of a limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct QuotaUse {
    pub(super) bytes: u64,
    /// Uploads that are in no message.
    pub(super) unnamed: u64,
}

impl QuotaUse {
    fn plus(self, other: Self) -> Self {
        Self { bytes: self.bytes.saturating_add(other.bytes), unnamed: self.unnamed.saturating_add(other.unnamed) }
    }

    fn fits(self, limit: Self) -> bool {
        self.bytes <= limit.bytes && self.unnamed <= limit.unnamed
    }
}

/// The result of asking all nodes.
pub(super) struct QuotaCount {
    pub(super) used: QuotaUse,
    /// Every connected node has counted all of its files.
    pub(super) is_complete: bool,
}

struct QuotaSum {
    used: QuotaUse,
    /// Names the count that is due. Until it is added, `used` has only what was asked for since. A count that began
    /// earlier can lack files.
    due_count: Option<Uuid>,
}

impl QuotaSum {
    fn uncounted(used: QuotaUse) -> Self {
        Self { used, due_count: Some(Uuid::new_v4()) }
    }
}

/// The sums that this node keeps.
#[derive(Default)]
pub(super) struct Reservations(Mutex<HashMap<Uuid, QuotaSum>>);

impl Reservations {
    /// Adds `more`. Unless it surely fits, returns the name of the count that the caller has to make.
    pub(super) fn reserve(&self, quota: Uuid, more: QuotaUse, limit: QuotaUse) -> Option<Uuid> {
        let mut sums = self.0.lock();
        if sums.len() >= SUMS_MAX {
            sums.clear();
        }
        let sum = sums.entry(quota).or_insert_with(|| QuotaSum::uncounted(QuotaUse::default()));
        sum.used = sum.used.plus(more);
        if sum.due_count.is_none() && !sum.used.fits(limit) {
            *sum = QuotaSum::uncounted(more);
        }
        sum.due_count
    }

    /// Adds the result of a count, if it is still due.
    pub(super) fn add_count(&self, quota: Uuid, count: Uuid, counted: QuotaUse) {
        if let Some(sum) = self.0.lock().get_mut(&quota).filter(|sum| sum.due_count == Some(count)) {
            *sum = QuotaSum { used: sum.used.plus(counted), due_count: None };
        }
    }

    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

/// Lets the uploads of one user on this node begin one after the other.
#[derive(Default)]
pub(super) struct QuotaTurns(Mutex<HashMap<Uuid, Arc<tokio::sync::Mutex<()>>>>);

impl QuotaTurns {
    pub(super) fn wait(&self, quota: Uuid) -> impl Future<Output = OwnedMutexGuard<()>> {
        let mut turns = self.0.lock();
        turns.retain(|_, turn| Arc::strong_count(turn) > 1);
        turns.entry(quota).or_default().clone().lock_owned()
    }
}

/// Names the limit of a user, or without one that of the app.
pub(super) fn quota_of(app: &AppId, user: Option<&UserId>) -> Uuid {
    let hash = blake3::hash(format!("{app}\0{}", user.map_or("", UserId::as_str)).as_bytes());
    Uuid::from_bytes(*hash.as_bytes().first_chunk().expect("BLAKE3 has 32 bytes"))
}

impl FileService {
    fn keeper_of(&self, quota: Uuid) -> Option<NodeId> {
        let members = self.members().ok()?;
        members.ranked(quota).into_iter().find(|node| members.is_reached(*node))
    }

    /// Ends the sum of an app before it gets a limit: uploads are not added while it has none.
    /// Returns false if its keeper does not respond.
    pub(crate) async fn outdate_sum(&self, app: &AppId) -> bool {
        let quota = quota_of(app, None);
        let Some(keeper) = self.keeper_of(quota) else { return true };
        let more = QuotaUse { bytes: 1, unnamed: 0 };
        self.request(keeper, FileRequest::Reserve { quota, more, limit: QuotaUse::default() }).await.is_some()
    }

    /// Returns true if `more` fits into the limit. Awaits `counting` only if the sum cannot tell.
    pub(super) async fn fits_quota(
        &self,
        quota: Uuid,
        more: QuotaUse,
        limit: QuotaUse,
        within: Duration,
        counting: impl Future<Output = QuotaCount>,
    ) -> bool {
        let keeper = self.keeper_of(quota);
        let ask = async |request| self.request_within(keeper?, request, within.min(SUM_TIMEOUT)).await;
        let reserved = ask(FileRequest::Reserve { quota, more, limit }).await;
        if matches!(reserved, Some(FileResponse::Done(true))) {
            return true;
        }
        let QuotaCount { used, is_complete } = counting.await;
        if is_complete && let Some(FileResponse::CountDue(count)) = reserved {
            ask(FileRequest::Counted { quota, count, used }).await;
        }
        used.plus(more).fits(limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_answers_until_it_reaches_the_limit_and_loses_nothing_during_a_count() {
        let sums = Reservations::default();
        let bytes = |bytes| QuotaUse { bytes, unnamed: 0 };
        let reserve = |more| sums.reserve(Uuid::nil(), bytes(more), bytes(100));
        let add = |count, counted| sums.add_count(Uuid::nil(), count, bytes(counted));
        let first = reserve(10).expect("nothing is counted yet");
        assert_eq!(reserve(20), Some(first));
        add(first, 40);
        add(first, 50);
        assert_eq!(reserve(30), None);
        let second = reserve(1).expect("the limit is reached");
        add(first, 0);
        assert_eq!(reserve(1), Some(second), "a late result of the first count lacks files");
        // Files were removed.
        add(second, 0);
        assert_eq!([98, 1].map(|more| reserve(more).is_none()), [true, false]);
    }
}
