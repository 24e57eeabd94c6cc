//! Keeps signature blocks in memory, up to a number of bytes. Entries are applied while it is locked, so each
//! conversation has a lock of its own, and it is held for moments only.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use chat::ids::{AppId, ConversationId, ShardId};
use chat::ledger::Subject;
use parking_lot::{Mutex, RwLock};

use super::signature::SignatureBlock;

/// Memory that a conversation takes besides its blocks, in bytes.
const CONVERSATION_BYTES: usize = 576;

pub(super) struct SignatureCache {
    max_bytes: usize,
    bytes: Arc<AtomicUsize>,
    conversations: RwLock<HashMap<(AppId, ConversationId), Arc<ConversationBlocks>>>,
    /// Held by the search that drops blocks to make room.
    making_room: Mutex<()>,
}

/// The blocks of one conversation. They do not overlap, and there may be gaps between them.
pub(super) struct ConversationBlocks {
    shard: ShardId,
    /// The number by which the vault knows the app.
    app: u64,
    /// The size of the whole cache.
    bytes: Arc<AtomicUsize>,
    cached: Mutex<CachedBlocks>,
}

#[derive(Default)]
struct CachedBlocks {
    by_first_seq: BTreeMap<u64, Arc<SignatureBlock>>,
    /// Grows whenever a text may have changed or ended. A block that was being built meanwhile is not kept.
    version: u64,
    /// The spans whose files were read. Each is read once, or a full cache would load and drop it without end.
    loaded: BTreeSet<u64>,
}

impl SignatureCache {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self { max_bytes, bytes: Arc::default(), conversations: RwLock::default(), making_room: Mutex::default() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// The blocks of a conversation. Its changes are noted as long as the caller holds the result.
    pub(super) fn blocks_of(&self, key: (AppId, ConversationId), shard: ShardId, app: u64) -> Arc<ConversationBlocks> {
        if let Some(known) = self.conversations.read().get(&key) {
            return known.clone();
        }
        let new = || {
            self.bytes.fetch_add(CONVERSATION_BYTES, Ordering::Relaxed);
            Arc::new(ConversationBlocks { shard, app, bytes: self.bytes.clone(), cached: Mutex::default() })
        };
        self.conversations.write().entry(key).or_insert_with(new).clone()
    }

    /// The message was edited or recalled, or has expired.
    pub(super) fn forget_message(&self, key: &(AppId, ConversationId), seq: u64) {
        if let Some(blocks) = self.conversations.read().get(key) {
            let mut cached = blocks.cached.lock();
            cached.version += 1;
            blocks.remove_overlapping(&mut cached, seq, seq);
        }
    }

    /// Changes in the shard may have been missed.
    pub(super) fn forget_shard(&self, shard: ShardId) {
        for blocks in self.all().iter().filter(|blocks| blocks.shard == shard) {
            blocks.forget(|_| true);
            blocks.cached.lock().loaded.clear();
        }
    }

    /// The keys of these users or apps are destroyed.
    pub(super) fn forget_subjects(&self, subjects: &[Subject]) {
        let destroyed: HashSet<Subject> = subjects.iter().copied().collect();
        for blocks in self.all() {
            let is_destroyed = |user| destroyed.contains(&Subject { app: blocks.app, user });
            let is_app_destroyed = is_destroyed(None);
            blocks.forget(|block| is_app_destroyed || block.authors().iter().any(|author| is_destroyed(Some(*author))));
        }
        self.remove_empty();
    }

    /// Drops the blocks that no search has used since this time.
    pub(super) fn forget_unused(&self, since_ms: u64) {
        self.all().iter().for_each(|blocks| blocks.forget(|block| block.used_ms() < since_ms));
        self.remove_empty();
    }

    /// If the cache is full, drops the blocks that were not used for longest. It frees an eighth, because it has to
    /// look at all blocks.
    pub(super) fn make_room(&self) {
        if self.bytes() <= self.max_bytes {
            return;
        }
        let Some(_alone) = self.making_room.try_lock() else { return };
        self.remove_empty();
        let all = self.all();
        let mut by_use = Vec::new();
        for (index, blocks) in all.iter().enumerate() {
            let cached = blocks.cached.lock();
            by_use.extend(cached.by_first_seq.values().map(|block| (block.used_ms(), block.first_seq, index)));
        }
        by_use.sort_unstable();
        for (_, seq, index) in by_use.into_iter().take_while(|_| self.bytes() > self.max_bytes / 8 * 7) {
            all[index].remove_overlapping(&mut all[index].cached.lock(), seq, seq);
        }
    }

    fn all(&self) -> Vec<Arc<ConversationBlocks>> {
        self.conversations.read().values().cloned().collect()
    }

    /// Removes the conversations without blocks that no search holds.
    fn remove_empty(&self) {
        let mut conversations = self.conversations.write();
        let before = conversations.len();
        conversations
            .retain(|_, blocks| Arc::strong_count(blocks) > 1 || !blocks.cached.lock().by_first_seq.is_empty());
        self.bytes.fetch_sub((before - conversations.len()) * CONVERSATION_BYTES, Ordering::Relaxed);
    }
}

impl ConversationBlocks {
    /// The block that has this event, or else the last one before it.
    pub(super) fn up_to(&self, seq: u64) -> Option<Arc<SignatureBlock>> {
        self.cached.lock().by_first_seq.range(..=seq).next_back().map(|(_, block)| block.clone())
    }

    /// To be read before the events of a new block.
    pub(super) fn version(&self) -> u64 {
        self.cached.lock().version
    }

    /// Keeps the block in place of those that it overlaps, unless something has changed since `version`.
    pub(super) fn keep(&self, block: Arc<SignatureBlock>, version: u64) {
        let mut cached = self.cached.lock();
        if cached.version == version {
            self.remove_overlapping(&mut cached, block.first_seq, block.last_seq);
            self.bytes.fetch_add(block.bytes(), Ordering::Relaxed);
            cached.by_first_seq.insert(block.first_seq, block);
        }
    }

    pub(super) fn is_loaded(&self, span: u64) -> bool {
        self.cached.lock().loaded.contains(&span)
    }

    /// Returns false, and notes nothing, if something has changed since `version`.
    pub(super) fn mark_loaded(&self, span: u64, version: u64) -> bool {
        let mut cached = self.cached.lock();
        let is_unchanged = cached.version == version;
        cached.loaded.extend(is_unchanged.then_some(span));
        is_unchanged
    }

    /// Retention has deleted the events before this one.
    pub(super) fn forget_before(&self, oldest_seq: u64) {
        self.remove_overlapping(&mut self.cached.lock(), 0, oldest_seq.saturating_sub(1));
    }

    fn forget(&self, is_outdated: impl Fn(&SignatureBlock) -> bool) {
        let mut cached = self.cached.lock();
        cached.version += 1;
        cached.by_first_seq.retain(|_, block| {
            let stays = !is_outdated(block);
            if !stays {
                self.bytes.fetch_sub(block.bytes(), Ordering::Relaxed);
            }
            stays
        });
    }

    fn remove_overlapping(&self, cached: &mut CachedBlocks, first_seq: u64, last_seq: u64) {
        while let Some((&seq, block)) = cached.by_first_seq.range(..=last_seq).next_back()
            && block.last_seq >= first_seq
        {
            self.bytes.fetch_sub(block.bytes(), Ordering::Relaxed);
            cached.by_first_seq.remove(&seq);
        }
    }
}
