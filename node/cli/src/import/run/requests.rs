//! Requests to the node. Each can be repeated without harm, and is, while the node or its cluster is away.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use chat::ids::AppId;
use node_control::client::{AdminCall, AdminClient, AdminError};
use node_control::imports::{ImportCounts, ImportPeople};
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use crate::CommandFailure;
use crate::shared::retryable::{is_refused_for_now, is_temporary};

/// A request is given up after this time. It is enough for a node to restart.
const PATIENCE: Duration = Duration::from_secs(180);
const RETRY_AFTER: Duration = Duration::from_millis(250);

/// The app that the import writes to, and what it has written so far.
pub(super) struct ImportTarget {
    pub(super) admin: AdminClient,
    pub(super) app: AppId,
    counts: Mutex<ImportCounts>,
    /// The number of requests that are being repeated.
    repeated: AtomicUsize,
}

impl ImportTarget {
    /// Fails at once if the node is not there, or does not allow the import.
    pub(super) async fn connect(admin: AdminClient, app: AppId) -> Result<Self, CommandFailure> {
        let target = Self { admin: admin.patient(), app, counts: Mutex::default(), repeated: AtomicUsize::new(0) };
        match target.admin.forecast_people(&target.app, &to_json(&ImportPeople::default())).await {
            Err(error) if !is_refused_for_now(&error) => Err(error.into()),
            _ => Ok(target),
        }
    }

    pub(super) fn counts(&self) -> ImportCounts {
        *self.counts.lock()
    }

    pub(super) fn count(&self, change: impl FnOnce(&mut ImportCounts)) {
        change(&mut self.counts.lock());
    }

    pub(super) fn is_waiting(&self) -> bool {
        self.repeated.load(Ordering::Relaxed) > 0
    }

    pub(super) async fn send<T: DeserializeOwned>(&self, call: AdminCall<'_, T>) -> Result<T, AdminError> {
        let started = Instant::now();
        let mut result = call.send().await;
        if !result.as_ref().is_err_and(is_temporary) {
            return result;
        }
        self.repeated.fetch_add(1, Ordering::Relaxed);
        while result.as_ref().is_err_and(is_temporary) && started.elapsed() < PATIENCE {
            sleep(RETRY_AFTER).await;
            result = call.send().await;
        }
        self.repeated.fetch_sub(1, Ordering::Relaxed);
        result
    }
}

pub(super) fn to_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("checked lines have only texts for keys")
}
