//! The working set of one entry: the writes of its earlier commands on top of the stored state.

use std::any::Any;
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::ops::{Bound, Deref};

use bytes::Bytes;

use crate::codec::{self, Kind};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Committed, SequencedEvent};
use crate::feed::AccountEvent;
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::state::key::hold::PreservedKind;
use crate::state::record::{Dedupe, DedupePage, IndexPage, Member, Record, Slot};
use crate::state::view::{Delta, View};

/// The reason why a command stopped. Commands check before they write, so that a rejected one writes nothing.
#[derive(Debug)]
pub(crate) enum ApplyError<E> {
    Rejected(ErrorCode),
    /// The storage failed: the whole entry is aborted.
    View(E),
}

/// The result of a command's handler.
pub(crate) type ApplyResult<T, V> = Result<T, ApplyError<<V as View>::Error>>;

/// Rejects the command with `code` unless `condition` is true.
pub(crate) fn require<E>(condition: bool, code: ErrorCode) -> Result<(), ApplyError<E>> {
    if condition { Ok(()) } else { Err(ApplyError::Rejected(code)) }
}

/// A record of any type.
trait AnyRecord: Any {
    fn encoded(&self) -> Bytes;
}

impl<T: Record> AnyRecord for T {
    fn encoded(&self) -> Bytes {
        self.to_bytes()
    }
}

/// A record that this entry stored. It is encoded only when its bytes are needed, because the next command of the same
/// conversation usually reads it and stores it again.
struct StoredRecord {
    record: Box<dyn AnyRecord>,
    bytes: OnceCell<Bytes>,
}

impl StoredRecord {
    fn new<T: Record>(record: &T) -> Self {
        Self { record: Box::new(record.clone()), bytes: OnceCell::new() }
    }

    fn get<T: Record>(&self) -> T {
        let record: &dyn Any = &*self.record;
        record.downcast_ref::<T>().map_or_else(|| T::from_bytes(self.bytes()), T::clone)
    }

    /// Reuses the memory if the record has the same type.
    fn replace<T: Record>(&mut self, record: &T) {
        let stored: &mut dyn Any = &mut *self.record;
        match stored.downcast_mut::<T>() {
            Some(stored) => stored.clone_from(record),
            None => self.record = Box::new(record.clone()),
        }
        self.bytes = OnceCell::new();
    }

    fn bytes(&self) -> &Bytes {
        self.bytes.get_or_init(|| self.record.encoded())
    }
}

fn encoded(written: &Option<StoredRecord>) -> Option<Bytes> {
    written.as_ref().map(|record| record.bytes().clone())
}

/// A decoded page of message ids.
#[derive(Default)]
struct Ids {
    page: DedupePage,
    changed: bool,
}

/// An index page that this entry changes. A message only appends to it, so the stored slots stay encoded.
struct ChangedPage {
    /// The slots before those of `decoded`.
    encoded: Option<Bytes>,
    /// The slots of `encoded`, once one of them was read.
    earlier: OnceCell<IndexPage>,
    decoded: IndexPage,
}

impl ChangedPage {
    fn len(&self) -> usize {
        self.encoded.as_deref().map_or(0, codec::short_list_len) + self.decoded.slots.len()
    }

    fn slot(&self, index: usize) -> Option<Slot> {
        let earlier = self.encoded.as_deref().map(|bytes| self.earlier.get_or_init(|| IndexPage::from_bytes(bytes)));
        earlier.into_iter().flat_map(|page| &page.slots).chain(&self.decoded.slots).nth(index).copied()
    }

    fn decode(&mut self) -> &mut IndexPage {
        if let Some(encoded) = self.encoded.take() {
            let appended = std::mem::replace(&mut self.decoded, IndexPage::from_bytes(&encoded));
            self.decoded.slots.extend(appended.slots);
        }
        &mut self.decoded
    }

    fn to_bytes(&self) -> Bytes {
        let Some(encoded) = &self.encoded else { return self.decoded.to_bytes() };
        codec::extend_short_list(Kind::State, encoded, &self.decoded.slots).expect("a page has 64 small slots")
    }
}

/// A key that is copied only if it is stored for the first time in this entry.
pub(crate) trait StateKey: Deref<Target = [u8]> + Into<Bytes> {}

impl<K: Deref<Target = [u8]> + Into<Bytes>> StateKey for K {}

/// A write to a record whose content a legal hold may preserve.
pub(crate) struct Overwritten {
    pub(crate) key: Bytes,
    /// What this entry had written there before, if anything. The inner value is none after a removal.
    pub(crate) in_entry: Option<Option<Bytes>>,
}

pub(crate) struct Overlay<'v, V> {
    view: &'v V,
    writes: BTreeMap<Bytes, Option<StoredRecord>>,
    /// Index pages. Hundreds of messages of one entry may append to the same page.
    pages: BTreeMap<Bytes, ChangedPage>,
    /// Decoded pages of message ids, for the same reason.
    ids: BTreeMap<Bytes, Ids>,
    events: Vec<Committed>,
    /// For the feeds of apps.
    account_events: Vec<(AppId, UserId, AccountEvent)>,
    /// The writes of the current command that legal holds must see.
    pub(crate) overwritten: Vec<Overwritten>,
    pub(crate) time_ms: u64,
    pub(crate) log_index: u64,
    /// The shard's feature level.
    pub(crate) level: u16,
    /// The index of the current command in the entry.
    pub(crate) position: u32,
    /// Set while a message of a broadcast is applied whose conversation must not enter the app's list.
    pub(crate) keeps_actor_unlisted: bool,
    /// The membership that a live room gives the actor if the current command succeeds.
    pub(crate) newcomer: Option<Member>,
}

impl<'v, V: View> Overlay<'v, V> {
    pub(crate) fn new(view: &'v V, log_index: u64, time_ms: u64) -> Self {
        let (writes, pages, ids, events, account_events) = Default::default();
        let level = crate::level::OLDEST;
        Self {
            view,
            writes,
            pages,
            ids,
            events,
            account_events,
            overwritten: Vec::new(),
            time_ms,
            log_index,
            level,
            position: 0,
            keeps_actor_unlisted: false,
            newcomer: None,
        }
    }

    pub(crate) fn load<T: Record>(&self, key: &[u8]) -> ApplyResult<Option<T>, V> {
        match self.writes.get(key) {
            Some(written) => Ok(written.as_ref().map(StoredRecord::get)),
            None => Ok(self.view.get(key).map_err(ApplyError::View)?.as_deref().map(T::from_bytes)),
        }
    }

    pub(crate) fn store<T: Record>(&mut self, key: impl StateKey, record: &T) {
        debug_assert!(T::MAP.has_key(&key[..]), "{} has not declared this key space", T::MAP.name);
        self.note_write(&key);
        match self.writes.get_mut(&key[..]) {
            Some(Some(stored)) => stored.replace(record),
            _ => drop(self.writes.insert(key.into(), Some(StoredRecord::new(record)))),
        }
    }

    pub(crate) fn remove(&mut self, key: impl StateKey) {
        self.note_write(&key);
        self.writes.insert(key.into(), None);
    }

    fn note_write(&mut self, key: &[u8]) {
        if PreservedKind::of(key).is_some() {
            let in_entry = self.writes.get(key).map(encoded);
            self.overwritten.push(Overwritten { key: Bytes::copy_from_slice(key), in_entry });
        }
    }

    /// Appends a slot to the index page under `key`, which is created if it does not exist. Returns the slot's index.
    pub(crate) fn push_slot(&mut self, key: &[u8], slot: Slot) -> ApplyResult<usize, V> {
        let page = self.changed_page(key)?;
        page.decoded.slots.push(slot);
        Ok(page.len() - 1)
    }

    /// The index page under `key`, for changing its slots. It is created if it does not exist.
    pub(crate) fn page(&mut self, key: &[u8]) -> ApplyResult<&mut IndexPage, V> {
        self.changed_page(key).map(ChangedPage::decode)
    }

    fn changed_page(&mut self, key: &[u8]) -> ApplyResult<&mut ChangedPage, V> {
        if self.pages.contains_key(key) {
            return Ok(self.pages.get_mut(key).expect("it was found just now"));
        }
        let encoded = self.get(key).map_err(ApplyError::View)?;
        let page = ChangedPage { encoded, earlier: OnceCell::new(), decoded: IndexPage::default() };
        Ok(self.pages.entry(Bytes::copy_from_slice(key)).or_insert(page))
    }

    /// Reads a slot of the index page under `key`.
    pub(crate) fn slot(&self, key: &[u8], index: usize) -> ApplyResult<Option<Slot>, V> {
        match self.pages.get(key) {
            Some(page) => Ok(page.slot(index)),
            None => Ok(self.load::<IndexPage>(key)?.and_then(|page| page.slots.get(index).copied())),
        }
    }

    /// The page of message ids under `key`, for reading. It is empty if it does not exist.
    pub(crate) fn ids(&mut self, key: &[u8]) -> ApplyResult<&DedupePage, V> {
        if self.ids.contains_key(key) {
            return Ok(&self.ids[key].page);
        }
        let ids = Ids { page: self.load(key)?.unwrap_or_default(), changed: false };
        Ok(&self.ids.entry(Bytes::copy_from_slice(key)).or_insert(ids).page)
    }

    /// Adds an id to the page under `key`.
    pub(crate) fn push_id(&mut self, key: &[u8], id: ClientMsgId, used: &Dedupe) {
        let ids = match self.ids.get_mut(key) {
            Some(ids) => ids,
            None => self.ids.entry(Bytes::copy_from_slice(key)).or_default(),
        };
        ids.page.push(id, used);
        ids.changed = true;
    }

    /// Removes the index page under `key` and its pending changes.
    pub(crate) fn remove_page(&mut self, key: impl StateKey) {
        self.pages.remove(&key[..]);
        self.remove(key);
    }

    /// Removes the page of message ids under `key` and its pending changes.
    pub(crate) fn remove_ids(&mut self, key: Bytes) {
        self.ids.remove(&key);
        self.remove(key);
    }

    /// The newest seq in the page of message ids under `key`, including changes of this entry.
    pub(crate) fn newest_id(&mut self, key: &[u8]) -> ApplyResult<u64, V> {
        Ok(self.ids(key)?.newest_seq())
    }

    /// Works like [`View::scan`], including writes of this entry.
    pub(crate) fn scan(&self, prefix: &[u8], limit: usize) -> ApplyResult<Vec<(Bytes, Bytes)>, V> {
        View::scan(self, prefix, None, limit).map_err(ApplyError::View)
    }

    pub(crate) fn emit(&mut self, event: Committed) {
        self.events.push(event);
    }

    pub(crate) fn count_events(&self) -> usize {
        self.events.len()
    }

    /// Takes back the events that were emitted after the first `count`. They reach no session and no feed.
    pub(crate) fn discard_events_from(&mut self, count: usize) {
        self.events.truncate(count);
    }

    /// Runs `work` as if the entry had this time.
    pub(crate) fn at_time<T>(&mut self, time_ms: u64, work: impl FnOnce(&mut Self) -> T) -> T {
        let entry_ms = std::mem::replace(&mut self.time_ms, time_ms);
        let result = work(self);
        self.time_ms = entry_ms;
        result
    }

    /// Records something that happened to the account, for the app's backend.
    pub(crate) fn queue_account_event(&mut self, app: &AppId, user: &UserId, event: AccountEvent) {
        if self.level >= crate::level::since::ACCOUNT_EVENTS {
            self.account_events.push((app.clone(), user.clone(), event));
        }
    }

    /// The account events of this entry. Nothing else takes them.
    pub(crate) fn take_account_events(&mut self) -> Vec<(AppId, UserId, AccountEvent)> {
        std::mem::take(&mut self.account_events)
    }

    /// The events of this entry so far.
    pub(crate) fn sequenced(&self) -> impl Iterator<Item = &SequencedEvent> {
        self.events.iter().filter_map(|event| if let Committed::Sequenced(event) = event { Some(event) } else { None })
    }

    pub(crate) fn finish(self, outcomes: Vec<Outcome>) -> Delta {
        let encode = |written: StoredRecord| written.bytes.into_inner().unwrap_or_else(|| written.record.encoded());
        let mut writes = Vec::with_capacity(self.writes.len() + self.pages.len() + self.ids.len());
        writes.extend(self.writes.into_iter().map(|(key, written)| (key, written.map(encode))));
        // Pages come last: one that was removed and then written again exists.
        writes.extend(self.pages.into_iter().map(|(key, page)| (key, Some(page.to_bytes()))));
        let ids = self.ids.into_iter().filter(|(_, ids)| ids.changed);
        writes.extend(ids.map(|(key, ids)| (key, Some(ids.page.to_bytes()))));
        Delta { writes, events: self.events, outcomes }
    }
}

/// Shows the state with this entry's writes, except for the decoded pages.
impl<V: View> View for Overlay<'_, V> {
    type Error = V::Error;

    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, V::Error> {
        self.writes.get(key).map_or_else(|| self.view.get(key), |written| Ok(encoded(written)))
    }

    fn scan(&self, prefix: &[u8], after: Option<&[u8]>, limit: usize) -> Result<Vec<(Bytes, Bytes)>, V::Error> {
        let start = match after {
            Some(after) if after >= prefix => Bound::Excluded(after),
            _ => Bound::Included(prefix),
        };
        let written = self.writes.range::<[u8], _>((start, Bound::Unbounded));
        let written: Vec<_> = written.take_while(|(key, _)| key.starts_with(prefix)).collect();
        let removed = written.iter().filter(|(_, value)| value.is_none()).count();
        // Removed keys are skipped, so as many additional pairs are read.
        let below = self.view.scan(prefix, after, limit.saturating_add(removed))?;
        let mut merged: BTreeMap<Bytes, Option<Bytes>> = below.into_iter().map(|(k, v)| (k, Some(v))).collect();
        merged.extend(written.into_iter().map(|(key, written)| (key.clone(), encoded(written))));
        Ok(merged.into_iter().filter_map(|(key, value)| value.map(|value| (key, value))).take(limit).collect())
    }
}

/// The app, conversation and actor of a command.
pub(crate) struct CommandScope<'a> {
    pub(crate) app: &'a AppId,
    pub(crate) conversation: &'a ConversationId,
    pub(crate) actor: &'a UserId,
}

/// The outcome of a command that makes no event.
pub(crate) fn done(duplicate: bool) -> Outcome {
    Outcome::Applied { seq: 0, duplicate }
}

/// The outcome of a command that made the event `seq`.
pub(crate) fn made(seq: u64) -> Outcome {
    Outcome::Applied { seq, duplicate: false }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::memory::MemoryState;
    use crate::state::record::Account;

    fn account(created_ms: u64) -> Account {
        Account { created_ms, password: None, revoked_ms: 0 }
    }

    fn below(keys: &[&'static [u8]]) -> MemoryState {
        let mut state = MemoryState::default();
        state.write(keys.iter().map(|key| (Bytes::from_static(key), Some(account(1).to_bytes()))));
        state
    }

    #[test]
    fn a_scan_sees_this_entrys_writes_and_removals() {
        let state = below(&[b"a1", b"a2", b"a3", b"a4", b"b1"]);
        let mut overlay = Overlay::new(&state, 1, 0);
        overlay.remove(Bytes::from_static(b"a1"));
        overlay.remove(Bytes::from_static(b"a3"));
        overlay.store(Bytes::from_static(b"a0"), &account(2));
        let keys = |limit| {
            let pairs = Overlay::scan(&overlay, b"a", limit).unwrap();
            pairs.into_iter().map(|(key, _)| key).collect::<Vec<_>>()
        };
        assert_eq!(keys(9), [b"a0".as_slice(), b"a2", b"a4"]);
        assert_eq!(keys(2), [b"a0".as_slice(), b"a2"]);
        assert_eq!(overlay.load::<Account>(b"a0").unwrap(), Some(account(2)));
        assert_eq!(overlay.load::<Account>(b"a1").unwrap(), None);
    }

    #[test]
    fn slots_that_are_appended_without_decoding_give_the_same_page() {
        let slots: Vec<Slot> = (0..64).map(|n| Slot::Message { log_index: 1 << n, position: n * 5 }).collect();
        for stored in 0..slots.len() {
            let mut state = MemoryState::default();
            let page = IndexPage { slots: slots[..stored].to_vec() };
            state.write([(Bytes::from_static(b"page"), Some(page.to_bytes()))]);
            for is_decoded in [false, true] {
                let mut overlay = Overlay::new(&state, 1, 0);
                for (index, slot) in slots.iter().enumerate().skip(stored) {
                    assert_eq!(overlay.push_slot(b"page", *slot).unwrap(), index);
                }
                assert_eq!(overlay.slot(b"page", 40).unwrap(), Some(slots[40]));
                if is_decoded {
                    assert_eq!(overlay.page(b"page").unwrap().slots, slots);
                }
                let written = (Bytes::from_static(b"page"), Some(IndexPage { slots: slots.clone() }.to_bytes()));
                assert_eq!(overlay.finish(Vec::new()).writes, [written]);
            }
        }
    }

    #[test]
    fn a_key_is_written_once_however_often_it_was_stored() {
        let state = below(&[b"a1"]);
        let mut overlay = Overlay::new(&state, 1, 0);
        overlay.store(Bytes::from_static(b"a1"), &account(2));
        overlay.store(Bytes::from_static(b"a1"), &account(3));
        let delta = overlay.finish(Vec::new());
        assert_eq!(delta.writes, [(Bytes::from_static(b"a1"), Some(account(3).to_bytes()))]);
    }

    #[test]
    fn a_page_that_is_removed_and_written_again_exists() {
        let mut state = MemoryState::default();
        let mut overlay = Overlay::new(&state, 1, 0);
        overlay.remove_page(Bytes::from_static(b"page"));
        overlay.push_slot(b"page", Slot::Inline).unwrap();
        let delta = overlay.finish(Vec::new());
        state.write(delta.writes);
        assert_eq!(state.get(b"page"), Ok(Some(IndexPage { slots: vec![Slot::Inline] }.to_bytes())));
    }
}
