//! The open clients. A handle is a number that is never reused, so a call after `close` is an error and not a crash.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use campanile_engine::ChatError;

use crate::client::Client;
use crate::errors::local_error;

/// It is empty once its client has closed.
type Slot = Arc<Mutex<Option<Box<Client>>>>;

static SLOTS: Mutex<BTreeMap<u64, Slot>> = Mutex::new(BTreeMap::new());
static NEXT_HANDLE: AtomicU64 = AtomicU64::new(1);

pub(crate) fn add(client: Client) -> u64 {
    let handle = NEXT_HANDLE.fetch_add(1, Ordering::Relaxed);
    lock(&SLOTS).insert(handle, Arc::new(Mutex::new(Some(Box::new(client)))));
    handle
}

pub(crate) fn with<T>(handle: u64, work: impl FnOnce(&mut Client) -> Result<T, ChatError>) -> Result<T, ChatError> {
    let closed = || local_error("closed", "the client is closed");
    let slot = lock(&SLOTS).get(&handle).cloned().ok_or_else(closed)?;
    let mut slot = lock(&slot);
    // A panic drops the client: its state may be half changed, and must never reach the store.
    let mut client = slot.take().ok_or_else(closed)?;
    let result = work(&mut client);
    *slot = Some(client);
    result
}

/// Waits for a step on another thread, so the store is free when it returns.
pub(crate) fn close(handle: u64) {
    let slot = lock(&SLOTS).remove(&handle);
    if let Some(slot) = slot {
        lock(&slot).take();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
