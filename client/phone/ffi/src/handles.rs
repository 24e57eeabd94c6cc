//! The open clients. A handle is a number that is never reused, so a call after `close` is an error and not a crash.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use campanile_engine::ChatError;
use serde_json::{Value, json};

use crate::client::{Client, OpenOptions};
use crate::errors::local_error;

/// It is empty once its client has closed.
type Slot = Arc<Mutex<Option<Box<Client>>>>;

static SLOTS: Mutex<BTreeMap<u64, Slot>> = Mutex::new(BTreeMap::new());
static NEXT_HANDLE: AtomicU64 = AtomicU64::new(1);
/// Held while a store opens or closes, so that each store that this process has locked is found in `SLOTS`.
static DOOR: Mutex<()> = Mutex::new(());

/// Opens a client, or names the one that has the store already.
pub(crate) fn open(options: &str) -> Result<Value, ChatError> {
    let (options, engine) = OpenOptions::parse(options)?;
    let _door = lock(&DOOR);
    let slots = lock(&SLOTS).clone();
    for (handle, slot) in slots {
        if let Some(owner) = lock(&slot).as_ref().and_then(|client| client.owner_for(&options)) {
            return Ok(json!({ "handle": handle, "owner": owner }));
        }
    }
    let client = Client::open(options, engine)?;
    let handle = NEXT_HANDLE.fetch_add(1, Ordering::Relaxed);
    lock(&SLOTS).insert(handle, Arc::new(Mutex::new(Some(Box::new(client)))));
    Ok(json!({ "handle": handle }))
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
    let _door = lock(&DOOR);
    let slot = lock(&SLOTS).remove(&handle);
    if let Some(slot) = slot {
        lock(&slot).take();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
