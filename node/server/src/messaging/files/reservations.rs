//! Spares uploads the count on all nodes while they are far from a limit. One node for each user, and one for each app,
//! adds up what was asked for since the last count. Files only take less than that, because removals are not reported.

use std::collections::HashMap;
use std::time::Duration;

use chat::ids::{AppId, NodeId, UserId};
use chat::level;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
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

#[derive(Default)]
struct QuotaSum {
    used: QuotaUse,
    /// Otherwise `used` has only what was asked for since a count was due.
    has_count: bool,
}

/// The sums that this node keeps.
#[derive(Default)]
pub(super) struct Reservations(Mutex<HashMap<Uuid, QuotaSum>>);

impl Reservations {
    /// Adds `more`, and returns true if it surely fits. Otherwise the caller has to count.
    pub(super) fn reserve(&self, quota: Uuid, more: QuotaUse, limit: QuotaUse) -> bool {
        let mut sums = self.0.lock();
        if sums.len() >= SUMS_MAX {
            sums.clear();
        }
        let sum = sums.entry(quota).or_default();
        sum.used = sum.used.plus(more);
        if sum.has_count && !sum.used.fits(limit) {
            *sum = QuotaSum { used: more, has_count: false };
        }
        sum.has_count
    }

    /// Adds the result of a count, if one is due.
    pub(super) fn add_count(&self, quota: Uuid, counted: QuotaUse) {
        if let Some(sum) = self.0.lock().get_mut(&quota).filter(|sum| !sum.has_count) {
            *sum = QuotaSum { used: sum.used.plus(counted), has_count: true };
        }
    }

    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }
}

/// Names the limit of a user, or without one that of the app.
pub(super) fn quota_of(app: &AppId, user: Option<&UserId>) -> Uuid {
    let hash = blake3::hash(format!("{app}\0{}", user.map_or("", UserId::as_str)).as_bytes());
    Uuid::from_bytes(*hash.as_bytes().first_chunk().expect("BLAKE3 has 32 bytes"))
}

impl FileService {
    fn keeper_of(&self, quota: Uuid) -> Option<NodeId> {
        let members = self.members().ok().filter(|_| self.has_level(level::UPLOADS_ASK_FEW))?;
        members.ranked(quota).into_iter().find(|node| members.is_reached(*node))
    }

    /// Ends a sum while its limit is off, so that none is too low when the limit returns.
    pub(super) async fn outdate_sum(&self, quota: Uuid) {
        let more = QuotaUse { bytes: 1, unnamed: 0 };
        if let Some(keeper) = self.keeper_of(quota) {
            self.request_within(keeper, FileRequest::Reserve { quota, more, limit: QuotaUse::default() }, SUM_TIMEOUT)
                .await;
        }
    }

    /// Returns true if `more` fits into the limit. Awaits `count` only if the sum cannot tell.
    pub(super) async fn fits_quota(
        &self,
        quota: Uuid,
        more: QuotaUse,
        limit: QuotaUse,
        within: Duration,
        count: impl Future<Output = QuotaCount>,
    ) -> bool {
        let keeper = self.keeper_of(quota);
        let ask = async |request| self.request_within(keeper?, request, within.min(SUM_TIMEOUT)).await;
        let reserved = ask(FileRequest::Reserve { quota, more, limit }).await;
        if matches!(reserved, Some(FileResponse::Done(true))) {
            return true;
        }
        let QuotaCount { used, is_complete } = count.await;
        if is_complete && reserved.is_some() {
            ask(FileRequest::Counted { quota, used }).await;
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
        assert_eq!([10, 20].map(reserve), [false, false], "nothing is counted yet");
        sums.add_count(Uuid::nil(), bytes(40));
        sums.add_count(Uuid::nil(), bytes(50));
        assert_eq!([30, 1, 1].map(reserve), [true, false, false]);
        // Files were removed.
        sums.add_count(Uuid::nil(), bytes(0));
        assert_eq!([98, 1].map(reserve), [true, false]);
    }
}
