//! The records of the store. Each is a byte with the version of its layout, and JSON.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Views;
use super::outbox::Unsent;
use super::waiting::Timer;
use crate::output::{ServiceError, ViewEffect};

/// How the names of records begin.
pub(super) const UNSENT: &str = "views/unsent/";
pub(super) const ACT: &str = "views/act/";
pub(super) const PACE: &str = "views/pace";
const COPY: &str = "views/copy/";

const VERSION: u8 = 1;
const RETRY_WRITE_MS: u64 = 10_000;

type Batch = BTreeMap<String, Option<Vec<u8>>>;

/// A new message or change. Its call fails unless it is stored.
pub(super) struct Promise {
    pub(super) call: u64,
    pub(super) id: String,
    /// The failed message that it sends again.
    pub(super) replaced: Option<Unsent>,
}

#[derive(Default)]
pub(super) struct Records {
    next: Batch,
    pub(super) promises: Vec<Promise>,
    /// What the shell was given last, in case it cannot write that.
    given: Batch,
    given_promises: Vec<Promise>,
    /// These go with the next batch.
    failed: Batch,
    /// The records of the offline copy, as the store has them after all batches. Their names lack [`COPY`].
    copy: BTreeMap<String, Vec<u8>>,
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = vec![VERSION];
    serde_json::to_writer(&mut bytes, value).expect("records have text keys and no fallible fields");
    bytes
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    serde_json::from_slice(bytes.strip_prefix(&[VERSION])?).ok()
}

impl Records {
    pub(super) fn put(&mut self, name: String, value: &impl Serialize) {
        self.next.insert(name, Some(encode(value)));
    }

    /// Puts a record of the offline copy, unless the store has it as it is.
    pub(super) fn put_copy(&mut self, name: &str, value: &impl Serialize) {
        let bytes = encode(value);
        if self.copy.get(name) != Some(&bytes) {
            self.next.insert(format!("{COPY}{name}"), Some(bytes.clone()));
            self.copy.insert(name.to_owned(), bytes);
        }
    }

    pub(super) fn delete_copies(&mut self, is_gone: impl Fn(&str) -> bool) {
        for (name, _) in self.copy.extract_if(.., |name, _| is_gone(name)) {
            self.next.insert(format!("{COPY}{name}"), None);
        }
    }

    pub(super) fn delete(&mut self, name: String) {
        self.next.insert(name, None);
    }

    pub(super) fn has_writes(&self) -> bool {
        !self.next.is_empty()
    }
}

impl Views {
    pub(super) fn restore(&mut self, records: &[(String, Vec<u8>)]) -> Result<(), String> {
        let copy = records.iter().filter_map(|(name, bytes)| Some((name.strip_prefix(COPY)?, &bytes[..])));
        self.records.copy = copy.clone().map(|(name, bytes)| (name.to_owned(), bytes.to_vec())).collect();
        self.restore_copy(copy.collect());
        for (name, bytes) in records {
            if name.starts_with(UNSENT) {
                self.add_unsent(decode(bytes).ok_or(name)?);
            } else if name.starts_with(ACT) {
                self.add_act(decode(bytes).ok_or(name)?);
            } else if name == PACE {
                self.pace = decode(bytes).unwrap_or_default();
                self.pace.set_back(self.now_ms);
            }
        }
        self.expire();
        Ok(())
    }

    /// The records to put, or with `None` to delete, in one transaction.
    pub fn writes(&mut self) -> Vec<(String, Option<Vec<u8>>)> {
        let may_retry = self.copy.is_urgent || !self.is_planned(&Timer::RetryWrite);
        self.save_copy();
        let records = &mut self.records;
        records.given =
            if may_retry || records.has_writes() { std::mem::take(&mut records.failed) } else { Batch::new() };
        records.given.append(&mut records.next);
        records.given_promises = std::mem::take(&mut records.promises);
        records.given.clone().into_iter().collect()
    }

    /// The last [`Self::writes`] are not stored. New messages and changes among them are taken back, and their calls
    /// fail with `error`. The rest is offered again.
    pub fn write_failed(&mut self, error: ServiceError) {
        for Promise { call: failed, id, replaced } in std::mem::take(&mut self.records.given_promises) {
            self.take_back_message(&id);
            self.take_back_act(&id);
            self.effects.retain(|effect| !matches!(effect, ViewEffect::Settle { call, .. } if *call == failed));
            self.settle(failed, Err(error.clone()));
            if let Some(unsent) = replaced {
                let index = self.add_unsent(unsent);
                self.save_unsent(index);
            }
        }
        self.send_all();
        self.start_uploads();
        let Records { failed, given, next, .. } = &mut self.records;
        failed.append(given);
        failed.append(next);
        self.after(Timer::RetryWrite, RETRY_WRITE_MS, |_| {});
    }
}
