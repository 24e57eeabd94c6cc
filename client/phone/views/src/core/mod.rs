//! The state of all views. Each file beside this one adds one topic's methods to [`Views`].

mod acts;
mod commands;
mod copy;
mod events;
mod items;
mod list;
mod mentions;
mod outbox;
mod pace;
mod pages;
mod people;
mod place;
mod preview;
mod queue;
mod quotes;
mod reading;
mod recipients;
mod records;
mod removal;
mod restricted;
mod show;
mod threads;
mod timeline;
mod uploads;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};

use campanile_core::delivery::Delivery;
use campanile_core::raw::RawEvent;
use serde_json::Value;
use sha2::{Digest, Sha256};

use self::place::{Place, Slot};
pub use self::restricted::ReplyReaders;
use crate::json::Fields;
use crate::output::{ServiceError, ViewEffect, ViewKey};

/// After a longer absence nobody wants to wait for all that was missed.
const ABSENCE_MS: u64 = 600_000;

/// The views of one user on one device. Every `now_ms` is the device's wall clock.
///
/// After one or more inputs, the shell commits [`Self::writes`], calls [`Self::write_failed`] if it could not, and only
/// then takes [`Self::effects`] and [`Self::changed`].
pub struct Views {
    user: String,
    now_ms: u64,
    seed: [u8; 16],
    draws: u64,
    online: bool,
    down_at_ms: u64,
    /// The number of `sync` requests without an answer, which may be older than the items that were pushed meanwhile.
    open_syncs: usize,
    pushed_items: Vec<Value>,
    epoch: Option<u64>,
    seen_readers: restricted::SeenReaders,
    /// As `hello` has them.
    limits: Value,
    /// How far the service's clock is ahead.
    clock_offset_ms: i64,
    places: Vec<Place>,
    slots: BTreeMap<String, Slot>,
    /// The places with a timeline. The one that was opened last is at the end.
    opened: Vec<Slot>,
    /// The calls that wait for each single message that is being loaded.
    quote_calls: BTreeMap<u64, Vec<u64>>,
    delivery: Delivery<RawEvent>,
    list: list::List,
    items: items::SyncedItems,
    threads: threads::Threads,
    people: people::People,
    outbox: outbox::Outbox,
    /// Oldest first.
    acts: Vec<acts::Act>,
    /// The calls of `wait_all_sent`.
    queue_calls: Vec<u64>,
    pace: pace::Pace,
    copy: copy::OfflineCopy,
    records: records::Records,
    waiting: waiting::Waiting,
    effects: Vec<ViewEffect>,
    changed: BTreeSet<ViewKey>,
}

impl Views {
    /// With `threads`, answers are kept out of their conversations. `seed` is secret, and new at each start.
    ///
    /// # Errors
    /// The name of a record with an unsent message or change that cannot be read. A bad offline copy is made anew.
    pub fn new(
        user: &str,
        threads: bool,
        seed: [u8; 16],
        records: Vec<(String, Vec<u8>)>,
        now_ms: u64,
    ) -> Result<Self, String> {
        let mut views = Self {
            user: user.to_owned(),
            now_ms,
            seed,
            draws: 0,
            online: false,
            open_syncs: 0,
            pushed_items: Vec::new(),
            down_at_ms: 0,
            epoch: None,
            seen_readers: BTreeMap::new(),
            limits: Value::Null,
            clock_offset_ms: 0,
            places: Vec::new(),
            slots: BTreeMap::new(),
            opened: Vec::new(),
            quote_calls: BTreeMap::new(),
            delivery: Delivery::new([]),
            list: list::List::default(),
            items: items::SyncedItems::default(),
            threads: threads::Threads::new(threads),
            people: people::People::default(),
            outbox: outbox::Outbox::default(),
            acts: Vec::new(),
            queue_calls: Vec::new(),
            pace: pace::Pace::default(),
            copy: copy::OfflineCopy::default(),
            records: records::Records::default(),
            waiting: waiting::Waiting::default(),
            effects: Vec::new(),
            changed: BTreeSet::new(),
        };
        views.restore(&records)?;
        Ok(views)
    }

    /// That of the seqs which the views show, if the service has told one.
    pub fn epoch(&self) -> Option<u64> {
        self.epoch
    }

    /// The positions for `resume`, those of the list's top first. Call it with the epoch of each `hello`.
    pub fn positions(&mut self, epoch: u64, now_ms: u64) -> Vec<(String, u64)> {
        self.set_time(now_ms);
        self.set_epoch(epoch);
        if !self.online && now_ms.saturating_sub(self.down_at_ms) > ABSENCE_MS {
            return Vec::new();
        }
        let listed = self.order().into_iter().map(|slot| &self.places[slot]);
        let all = listed.chain(self.places.iter().filter(|place| !place.is_listed));
        all.filter_map(|place| Some((place.id.clone(), place.held.filter(|held| *held > 0)?))).collect()
    }

    /// After a restore from a backup, a seq may be that of another message.
    fn set_epoch(&mut self, epoch: u64) {
        let old = self.epoch.replace(epoch);
        if old.is_none() {
            self.date_readers();
        }
        self.carry_messages_over(old);
        self.carry_acts_over();
        if old.is_some_and(|old| old != epoch) {
            for slot in self.conversations() {
                self.forget_events(slot);
            }
        }
    }

    /// Login and resume have succeeded.
    pub fn up(&mut self, hello: &Value, resumed: &Value, now_ms: u64) {
        self.set_time(now_ms);
        self.set_epoch(hello.number("epoch"));
        self.limits = hello["limits"].clone();
        self.clock_offset_ms = hello["time_ms"].as_i64().map_or(0, |time_ms| time_ms.saturating_sub_unsigned(now_ms));
        self.reset_threads();
        self.online = true;
        self.resume(resumed.list("conversations"));
        for slot in self.opened.clone() {
            self.fill_timeline(slot);
        }
        self.reload_threads();
        self.outbox.mark_backlog();
        self.send_acts();
        self.send_all();
        self.start_uploads();
        self.reload_people();
        self.sync_items();
        self.continue_copy();
    }

    /// The connection has ended, or the app is about to.
    pub fn down(&mut self, now_ms: u64) {
        self.set_time(now_ms);
        if self.online {
            self.down_at_ms = now_ms;
            self.confirm_copy();
        }
        self.online = false;
        self.end_single_attempts();
        self.save_at_once();
        for slot in self.opened.clone() {
            self.messages_changed(slot);
        }
    }

    pub fn effects(&mut self) -> Vec<ViewEffect> {
        self.release_queue_calls();
        std::mem::take(&mut self.effects)
    }

    /// The views that may have changed since the last call.
    pub fn changed(&mut self) -> BTreeSet<ViewKey> {
        std::mem::take(&mut self.changed)
    }

    fn settle(&mut self, call: u64, result: Result<Value, ServiceError>) {
        self.effects.push(ViewEffect::Settle { call, result });
    }

    /// Ends a command that has no result.
    fn finish(&mut self, call: u64) {
        self.settle(call, Ok(Value::Null));
    }

    fn emit(&mut self, name: &'static str, value: Value) {
        self.effects.push(ViewEffect::Emit { name, value });
    }

    /// Whoever knows a group's id may be able to join it, so one id must not reveal the next.
    fn random(&mut self) -> [u8; 10] {
        self.draws += 1;
        let hash = Sha256::new().chain_update(self.seed).chain_update(self.draws.to_be_bytes()).finalize();
        std::array::from_fn(|index| hash[index])
    }

    /// Returns a UUID that nobody can guess.
    pub fn make_id(&mut self) -> String {
        uuid::Builder::from_unix_timestamp_millis(self.now_ms, &self.random()).into_uuid().to_string()
    }
}
