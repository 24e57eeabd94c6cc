//! Decides whether deferred work runs, waits or stops.

use chat::errors::ErrorCode;
use chat::ids::{AppId, DeviceId, KeyId, UserId};
use chat::state::record::RestorePause;
use node_control::deferred::{DeferredItem, DeferredSelection, DeferredWait};
use serde::{Deserialize, Serialize};

use crate::messaging::files::HolderToken;

/// What the caller used to order the work.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum WorkCredential {
    ApiKey(KeyId),
    Login { device: DeviceId, token: Option<HolderToken> },
}

/// The origin and the time of the order. It is part of the work's sealed JSON.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WorkOrder {
    pub(crate) by: WorkCredential,
    pub(crate) at_ms: u64,
}

impl WorkOrder {
    pub(crate) fn api_key(&self) -> Option<&KeyId> {
        if let WorkCredential::ApiKey(key) = &self.by { Some(key) } else { None }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WorkVerdict {
    Run,
    Wait(DeferredWait),
    Stop(ErrorCode),
}

impl WorkVerdict {
    /// A block may be a false alarm, so it destroys nothing.
    pub(super) fn of_key(is_revoked: bool, is_blocked: bool) -> Self {
        match (is_revoked, is_blocked) {
            (true, _) => Self::Stop(ErrorCode::BadApiKey),
            (false, true) => Self::Wait(DeferredWait::BlockedKey),
            (false, false) => Self::Run,
        }
    }

    /// Adds the last restore to the verdict on the credential.
    pub(crate) fn after(self, restore: Option<RestorePause>) -> Self {
        match self {
            Self::Run | Self::Wait(_) if restore.is_some_and(|pause| pause.resumed_ms.is_none()) => {
                Self::Wait(DeferredWait::Restore)
            }
            _ => self,
        }
    }

    pub(crate) fn wait(self) -> Option<DeferredWait> {
        if let Self::Wait(wait) = self { Some(wait) } else { None }
    }
}

/// Returns true if work for the time `at_ms` came out of the backup, and was due at the restore.
pub(super) fn was_overdue(pause: &RestorePause, at_ms: u64, order: Option<&WorkOrder>) -> bool {
    at_ms <= pause.restored_ms && order.is_none_or(|order| order.at_ms <= pause.restored_ms)
}

/// The times of a node, in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct WorkClock {
    pub(crate) now_ms: u64,
    /// It stays behind for an hour after a pause or a jump that no other node confirms.
    pub(crate) sure_ms: u64,
    /// The clock has run without a jump since then. None while another node contradicts it.
    pub(super) steady_since_ms: Option<u64>,
}

impl WorkClock {
    /// The time by which work is due. A message cannot be taken back, so work from before a jump goes by the time that
    /// has certainly come. Newer work was ordered by the clock as it is now.
    pub(crate) fn time_for(self, order: Option<&WorkOrder>) -> u64 {
        let is_new = order.zip(self.steady_since_ms).is_some_and(|(order, since_ms)| order.at_ms >= since_ms);
        if is_new { self.now_ms } else { self.sure_ms }
    }
}

/// The work that staff ask about.
#[derive(Debug)]
pub(crate) struct WorkSearch {
    /// None for all apps.
    pub(crate) app: Option<AppId>,
    pub(crate) all_of: Vec<DeferredSelection>,
    /// The work that is found is stopped.
    pub(crate) stops: bool,
}

impl WorkSearch {
    /// Returns true if the search is by API key, and cannot tell whether this item of a backend is meant.
    pub(crate) fn may_miss(&self, item: &DeferredItem) -> bool {
        let is_by_key = self.all_of.iter().any(|selection| matches!(selection, DeferredSelection::ApiKey(_)));
        is_by_key && item.api_key.is_none() && self.app.as_ref().is_none_or(|app| *app == item.app)
    }

    pub(crate) fn finds(&self, item: &DeferredItem, owner: &UserId) -> bool {
        let fits = |selection: &DeferredSelection| match selection {
            DeferredSelection::Id(id) => item.id == *id,
            DeferredSelection::ApiKey(key) => item.api_key.as_ref() == Some(key),
            DeferredSelection::User(user) => user == owner,
            DeferredSelection::Waiting => item.waits_for.is_some(),
        };
        self.app.as_ref().is_none_or(|app| *app == item.app) && self.all_of.iter().all(fits)
    }
}

#[cfg(test)]
mod tests {
    use node_control::deferred::DeferredKind;

    use super::*;

    fn ordered(at_ms: u64) -> WorkOrder {
        WorkOrder { by: WorkCredential::ApiKey(KeyId::new("key").unwrap()), at_ms }
    }

    #[test]
    fn only_work_that_was_overdue_at_the_restore_waits_and_a_revocation_stops_it() {
        let pause = RestorePause { restored_ms: 100, resumed_ms: None };
        assert!(was_overdue(&pause, 90, None) && was_overdue(&pause, 90, Some(&ordered(50))));
        assert!(!was_overdue(&pause, 110, None) && !was_overdue(&pause, 90, Some(&ordered(101))));
        assert_eq!(WorkVerdict::Run.after(Some(pause)).wait(), Some(DeferredWait::Restore));
        assert_eq!(WorkVerdict::of_key(true, true).after(Some(pause)), WorkVerdict::Stop(ErrorCode::BadApiKey));
        let resumed = Some(RestorePause { resumed_ms: Some(200), ..pause });
        assert_eq!(WorkVerdict::of_key(false, false).after(resumed), WorkVerdict::Run);
        assert_eq!(WorkVerdict::of_key(false, true).after(resumed).wait(), Some(DeferredWait::BlockedKey));
    }

    #[test]
    fn after_a_pause_new_work_goes_by_the_clock_and_older_work_by_the_sure_time() {
        let clock = WorkClock { now_ms: 900, sure_ms: 800, steady_since_ms: Some(500) };
        let orders = [None, Some(ordered(400)), Some(ordered(500))];
        assert_eq!(orders.map(|order| clock.time_for(order.as_ref())), [800, 800, 900]);
        assert_eq!(WorkClock { steady_since_ms: None, ..clock }.time_for(Some(&ordered(600))), 800);
    }

    #[test]
    fn a_search_stays_in_its_app() {
        let alice = UserId::new("alice").unwrap();
        let app = AppId::new("main").unwrap();
        let id = uuid::Uuid::nil();
        let item = DeferredItem { kind: DeferredKind::Message, app, id, at_ms: 0, api_key: None, waits_for: None };
        let finds = |app: &str, what: DeferredSelection| {
            WorkSearch { app: AppId::new(app).ok(), all_of: vec![what], stops: true }.finds(&item, &alice)
        };
        assert!(finds("main", DeferredSelection::Id(id)) && finds("main", DeferredSelection::User(alice.clone())));
        assert!(!finds("shop", DeferredSelection::Id(id)) && !finds("main", DeferredSelection::Waiting));
        let may_miss = |app: &str| {
            let all_of = vec![DeferredSelection::ApiKey(KeyId::new("key").unwrap())];
            WorkSearch { app: AppId::new(app).ok(), all_of, stops: false }.may_miss(&item)
        };
        assert!(may_miss("main") && !may_miss("shop"));
    }

    #[test]
    fn stored_orders_stay_readable() {
        for stored in [
            r#"{"by":{"api_key":"key"},"at_ms":5}"#,
            r#"{"by":{"login":{"device":"phone","token":{"key_hash":[1,2,3,4,5,6,7,8],"issued_ms":4}}},"at_ms":5}"#,
        ] {
            assert_eq!(serde_json::to_string(&serde_json::from_str::<WorkOrder>(stored).unwrap()).unwrap(), stored);
        }
    }
}
