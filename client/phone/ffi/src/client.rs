//! An engine with its store. What a step changes is on the disk before the app hears of it.

use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use campanile_engine::{ChatError, Engine, EngineOptions, FileSystem};
use campanile_store::{Records, Store};
use serde::Deserialize;

use crate::beside::StoreDisk;
use crate::disk::PhoneDisk;
use crate::errors::{invalid_input, store_error};

/// The engine reads the other options.
#[derive(Deserialize)]
struct OpenOptions {
    store: Option<StoreOptions>,
}

#[derive(Deserialize)]
struct StoreOptions {
    path: PathBuf,
    key: String,
}

impl StoreOptions {
    fn open(self, account: &str) -> Result<(Store, Records), ChatError> {
        let key = STANDARD.decode(self.key).ok().and_then(|key| key.try_into().ok());
        let key = key.ok_or_else(|| invalid_input("the store's key must be 32 bytes, in base64"))?;
        Store::open(&self.path, &key, account).map_err(store_error)
    }
}

pub(crate) struct Client {
    engine: Engine,
    store: Option<Store>,
}

impl Client {
    pub(crate) fn open(options: &str) -> Result<Self, ChatError> {
        let OpenOptions { store } = serde_json::from_str(options).map_err(invalid_input)?;
        let options = EngineOptions::parse(options)?;
        let (store, records) = store.map(|store| store.open(&options.account())).transpose()?.unzip();
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("the system has random numbers");
        let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let disk: Box<dyn FileSystem> = match &store {
            Some(store) => Box::new(StoreDisk::new(store)),
            None => Box::new(PhoneDisk),
        };
        Ok(Self { engine: Engine::new(options, records.unwrap_or_default(), seed, now_ms, disk)?, store })
    }

    pub(crate) fn step(&mut self, input: &str) -> Result<String, ChatError> {
        let changes = self.engine.step(input)?;
        let stored = if changes.wipe {
            self.store.take().map(Store::delete)
        } else {
            self.store.as_mut().map(|store| store.commit(changes.writes))
        };
        Ok(self.engine.finish(stored.unwrap_or(Ok(())).map_err(store_error)))
    }
}
