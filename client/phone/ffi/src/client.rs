//! An engine with its store. What a step changes is on the disk before the app hears of it.

use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use campanile_engine::{ChatError, Engine, EngineOptions, FileSystem};
use campanile_store::{NoteCipher, Records, Store};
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
#[serde(rename_all = "camelCase")]
struct StoreOptions {
    path: PathBuf,
    key: String,
    logout_key: Option<String>,
}

fn decode_key(key: &str, name: &str) -> Result<[u8; 32], ChatError> {
    let key = STANDARD.decode(key).ok().and_then(|key| key.try_into().ok());
    key.ok_or_else(|| invalid_input(format!("the store's {name} must be 32 bytes, in base64")))
}

impl StoreOptions {
    fn open(&self, account: &str) -> Result<(Store, Records), ChatError> {
        Store::open(&self.path, &decode_key(&self.key, "key")?, account).map_err(store_error)
    }

    fn logout_cipher(&self) -> Option<Result<NoteCipher, ChatError>> {
        Some(decode_key(self.logout_key.as_ref()?, "logoutKey").map(|key| NoteCipher::new(&key)))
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
        let logout_cipher = options.store.as_ref().and_then(StoreOptions::logout_cipher).transpose()?;
        let (store, records) = options.store.as_ref().map(|store| store.open(&options.account)).transpose()?.unzip();
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).expect("the system has random numbers");
        let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64;
        let disk: Box<dyn FileSystem> = match &store {
            Some(store) => Box::new(StoreDisk::new(store, logout_cipher)),
            None => Box::new(PhoneDisk),
        };
        Ok(Self { engine: Engine::new(engine, records.unwrap_or_default(), seed, now_ms, disk)?, store, options })
    }

    /// Its owner, for a caller that would open the same store and has its keys.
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
