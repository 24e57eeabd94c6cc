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
pub(crate) struct OpenOptions {
    #[serde(skip)]
    account: String,
    store: Option<StoreOptions>,
    owner: Option<String>,
}

#[derive(Deserialize, PartialEq)]
struct StoreOptions {
    path: PathBuf,
    key: String,
}

impl StoreOptions {
    fn open(&self, account: &str) -> Result<(Store, Records), ChatError> {
        let key = STANDARD.decode(&self.key).ok().and_then(|key| key.try_into().ok());
        let key = key.ok_or_else(|| invalid_input("the store's key must be 32 bytes, in base64"))?;
        Store::open(&self.path, &key, account).map_err(store_error)
    }
}

pub(crate) struct Client {
    engine: Engine,
    store: Option<Store>,
    options: OpenOptions,
}

impl OpenOptions {
    pub(crate) fn parse(json: &str) -> Result<(Self, EngineOptions), ChatError> {
        let options = serde_json::from_str(json).map_err(invalid_input)?;
        let engine = EngineOptions::parse(json)?;
        Ok((Self { account: engine.account(), ..options }, engine))
    }
}

impl Client {
    pub(crate) fn open(options: OpenOptions, engine: EngineOptions) -> Result<Self, ChatError> {
        let (store, records) = options.store.as_ref().map(|store| store.open(&options.account)).transpose()?.unzip();
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("the system has random numbers");
        let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let disk: Box<dyn FileSystem> = match &store {
            Some(store) => Box::new(StoreDisk::new(store)),
            None => Box::new(PhoneDisk),
        };
        Ok(Self { engine: Engine::new(engine, records.unwrap_or_default(), seed, now_ms, disk)?, store, options })
    }

    /// Its owner, for a caller that would open the same store and has its key.
    pub(crate) fn owner_for(&self, caller: &OpenOptions) -> Option<String> {
        let is_same =
            self.store.is_some() && self.options.store == caller.store && self.options.account == caller.account;
        self.options.owner.clone().filter(|_| is_same && caller.owner.is_some())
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
