//! Keeps signature blocks in files, so that they outlast a restart (ADR 142). A file has the blocks of one span of a
//! conversation. It blocks on storage, so it belongs on the blocking pool.
//!
//! **Invariant:** a block from a file is compared with the replica before it is used. So applying an entry never has to
//! reach a file, and a kill at any moment hides no hit.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::ids::{AppId, ConversationId};
use chat::ledger::Subject;
use chat::state::query;
use chat::state::record::Annotation;
use storage::vault::Vault;
use storage::{DerivedFiles, NodeKey};
use zeroize::Zeroizing;

use super::signature::{SignatureBlock, SignatureKey, span_of};
use crate::messaging::history::{HistoryError, HistoryReader};

/// Annotations that are read at once.
const ANNOTATION_PAGE: usize = 256;

pub(crate) struct SignatureFiles {
    pub(super) key: SignatureKey,
    files: DerivedFiles,
    vault: Vault,
    has_space: Box<dyn Fn() -> bool + Send + Sync>,
    /// A failure was logged since the last sweep began.
    has_warned: AtomicBool,
}

impl SignatureFiles {
    /// The files get twice the room of the cache, because replaced blocks stay in them until the next sweep.
    pub(crate) fn new(
        data_dir: &Path,
        node_key: &NodeKey,
        vault: Vault,
        cache_bytes: u64,
        has_space: Box<dyn Fn() -> bool + Send + Sync>,
    ) -> Self {
        let key = SignatureKey::new(DerivedFiles::hash_key(node_key));
        let max_bytes = cache_bytes.saturating_mul(2);
        let files = DerivedFiles::new(data_dir.join("search"), node_key, vault.clone(), &key.layout(), max_bytes);
        Self { key, files, vault, has_space, has_warned: AtomicBool::new(false) }
    }

    pub(super) fn store(&self, app: &AppId, conversation: &ConversationId, block: &SignatureBlock) {
        if !(self.has_space)() {
            return;
        }
        // Messages that belong to a group are sealed with its key.
        let group = self.vault.name(app.as_str(), Some(conversation.text().as_str()));
        let authors = block.authors().iter().map(|author| Subject { app: group.app, user: Some(*author) });
        let name = file_name(app, conversation, span_of(block.first_seq));
        self.or_warn(self.files.append(&name, authors.chain([group]).collect(), &block.to_bytes()));
    }

    /// The blocks of a span that are up to date. They do not overlap.
    pub(super) fn load(
        &self,
        history: &HistoryReader,
        app: &AppId,
        conversation: &ConversationId,
        span: u64,
    ) -> Result<Vec<SignatureBlock>, HistoryError> {
        let name = file_name(app, conversation, span);
        let values = self.or_warn(self.files.read(&name));
        let current = current_blocks(history, app, conversation, &values)?;
        // Blocks of another history must not get company that vouches for them.
        if current.is_empty() && !values.is_empty() {
            self.or_warn(self.files.remove(&name));
        }
        Ok(current.into_values().collect())
    }

    /// Removes all blocks that are outdated, or that cannot be compared because their shard has left the node.
    pub(super) fn sweep(&self, history: &HistoryReader) {
        self.has_warned.store(false, Ordering::Relaxed);
        self.or_warn(self.files.sweep(|name, values| {
            let name = codec::decode::<(AppId, ConversationId, u64)>(Kind::Engine, name);
            let Ok((app, conversation, _)) = name else { return Vec::new() };
            current_blocks(history, &app, &conversation, values).unwrap_or_default().into_keys().collect()
        }));
    }

    /// Searches work without the files, too.
    fn or_warn<T: Default>(&self, result: io::Result<T>) -> T {
        if let Err(error) = &result
            && !self.has_warned.swap(true, Ordering::Relaxed)
        {
            tracing::warn!(event = "search_files_failed", %error, "cannot use the files in data/search");
        }
        result.unwrap_or_default()
    }
}

fn file_name(app: &AppId, conversation: &ConversationId, span: u64) -> Bytes {
    codec::encode(Kind::Engine, &(app, conversation, span)).expect("ids are short")
}

/// The blocks that agree with the replica, by their indexes in `values`.
fn current_blocks(
    history: &HistoryReader,
    app: &AppId,
    conversation: &ConversationId,
    values: &[Zeroizing<Vec<u8>>],
) -> Result<BTreeMap<usize, SignatureBlock>, HistoryError> {
    let blocks: Option<Vec<SignatureBlock>> = values.iter().map(|value| SignatureBlock::from_bytes(value)).collect();
    let blocks = blocks.unwrap_or_default();
    let Some((last_seq, last_ms)) = blocks.iter().map(|block| (block.last_seq, block.newest_ms)).max() else {
        return Ok(BTreeMap::new());
    };
    let cluster = history.cluster();
    let view = cluster.view_here(cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
    // A history that was set back has no event at this seq, or one of another time.
    let last = history.events(app, conversation, last_seq, 1, usize::MAX)?;
    if last.events.first().is_none_or(|shown| shown.seq() != last_seq || shown.event.time_ms != last_ms) {
        return Ok(BTreeMap::new());
    }
    let mut annotations = BTreeMap::new();
    let mut next_seq = Some(span_of(last_seq));
    while let Some(from_seq) = next_seq {
        let page = query::annotations(&view, app, conversation, (from_seq, last_seq), ANNOTATION_PAGE)?;
        next_seq = page.get(ANNOTATION_PAGE - 1).map(|(seq, _)| seq + 1);
        annotations.extend(page);
    }
    Ok(select(blocks, last.oldest_seq, &annotations))
}

/// Of blocks that overlap, the one that was written last counts.
pub(super) fn select(
    blocks: Vec<SignatureBlock>,
    oldest_seq: u64,
    annotations: &BTreeMap<u64, Annotation>,
) -> BTreeMap<usize, SignatureBlock> {
    let mut current: BTreeMap<usize, SignatureBlock> = BTreeMap::new();
    for (index, block) in blocks.into_iter().enumerate().rev() {
        let is_replaced =
            current.values().any(|later| later.first_seq <= block.last_seq && block.first_seq <= later.last_seq);
        if !is_replaced && block.first_seq >= oldest_seq && block.agrees_with(annotations) {
            current.insert(index, block);
        }
    }
    current
}
