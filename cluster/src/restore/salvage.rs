//! Gives up damaged data of a shard whose node is not running, so that the rest can go on (ADR 158).

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use chat::codec::{self, CodecError, Kind};
use chat::command::EntryBatch;
use chat::ids::{AppId, ConversationId, NodeId, ShardId, UserId};
use chat::state::salvage::{Salvage, SalvageSource, removals};
use chat::state::walk;
use storage::{Engine, LogPayload, LogPosition, LogRecord, LogStore, SegmentCursor, StateStore, StorageError, Texts};

use super::view::RestoredView;
use crate::consensus::types::stored_members_from_bytes;

/// Conversations that are read at once.
const CONVERSATIONS: usize = 256;

/// Events of one conversation that are lost.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostEvents {
    pub app: AppId,
    pub conversation: ConversationId,
    /// The first and the last seq of each run.
    pub seqs: Vec<[u64; 2]>,
}

pub struct StoppedShard {
    pub state: StateStore,
    pub log: LogStore,
}

impl StoppedShard {
    pub fn open(engine: &Engine, shard: ShardId) -> Result<Self, StorageError> {
        Ok(Self { state: engine.state(shard)?, log: engine.log(shard)? })
    }

    pub fn view(&self) -> RestoredView {
        RestoredView::of(self.state.clone())
    }

    /// True unless another node votes in the shard, and so has what this one has lost.
    pub fn is_only_replica(&self, node: NodeId) -> bool {
        let members = stored_members_from_bytes(&self.state.applied().membership);
        members.is_ok_and(|members| members.membership().voter_ids().all(|voter| voter == node))
    }

    /// Reads all events, and returns those that are lost. With `stores`, they are replaced, durably.
    pub fn salvage(&self, texts: &Texts, stores: bool) -> Result<Vec<LostEvents>, StorageError> {
        let view = self.view();
        let mut source = StoredEntries { log: &self.log, texts, cursor: SegmentCursor::default(), last: None };
        let mut lost = Vec::new();
        let mut removals = None;
        let mut after = None;
        loop {
            let piece = walk::conversations(&view, after, CONVERSATIONS)?;
            for (app, conversation, record) in piece.items {
                let salvage = |removed| Salvage::new(&view, &app, &conversation, &record, removed);
                let (mut seqs, has_writes) = self.walk(salvage(BTreeSet::new())?, &view, &mut source, false)?;
                if has_writes {
                    if removals.is_none() {
                        removals = Some(source.removals(self.state.applied().index())?);
                    }
                    let asked = removals.as_mut().and_then(|all| all.remove(&(app.clone(), conversation.clone())));
                    // The log also has recalls that were refused. Only one whose event may be among the lost ones counts.
                    let last_lost = seqs.last().map_or(0, |[_, last]| *last);
                    let removed = asked.into_iter().flatten().filter(|seq| *seq < last_lost).collect();
                    (seqs, _) = self.walk(salvage(removed)?, &view, &mut source, stores)?;
                }
                lost.extend((!seqs.is_empty()).then_some(LostEvents { app, conversation, seqs }));
            }
            after = piece.next;
            if after.is_none() {
                return self.state.checkpoint().map(|()| lost);
            }
        }
    }

    /// Returns the lost runs of seqs in one conversation, and whether it needs a change.
    fn walk(
        &self,
        mut salvage: Salvage<'_>,
        view: &RestoredView,
        source: &mut StoredEntries<'_>,
        stores: bool,
    ) -> Result<(Vec<[u64; 2]>, bool), StorageError> {
        let mut seqs: Vec<[u64; 2]> = Vec::new();
        let mut has_writes = false;
        while let Some(page) = salvage.next_page(view, source)? {
            for seq in page.lost_seqs {
                match seqs.last_mut() {
                    Some([_, last]) if *last + 1 == seq => *last = seq,
                    _ => seqs.push([seq, seq]),
                }
            }
            has_writes |= !page.writes.is_empty();
            if stores && !page.writes.is_empty() {
                self.state.apply(page.writes, self.state.applied())?;
            }
        }
        Ok((seqs, has_writes))
    }

    /// Empties damaged log records. Durable on return.
    pub fn give_up(&self, indexes: &BTreeSet<u64>) -> Result<(), StorageError> {
        let applied = self.state.applied().position;
        // A node that joins must get the state, because the log no longer leads to it.
        applied.map_or(Ok(()), |applied| self.log.purge(applied))?;
        let committed = self.log.committed()?;
        for index in indexes.iter().copied() {
            let is_applied = applied.is_some_and(|applied| index <= applied.index);
            let before = if is_applied { None } else { self.log.get(index.saturating_sub(1))? };
            let exact = committed.filter(|committed| committed.index == index);
            let near = exact.or(before.map(|before| before.position)).or(applied);
            let position = LogPosition { index, ..near.unwrap_or(LogPosition { term: 0, node: 0, index }) };
            self.log.rewrite(&LogRecord { position, payload: LogPayload::Blank })?;
        }
        Ok(())
    }
}

/// The commands of a log record, if it has any.
pub(super) fn batch_of(record: &LogRecord) -> Result<Option<EntryBatch>, CodecError> {
    match &record.payload {
        LogPayload::Batch(bytes) => codec::decode(Kind::Entry, bytes).map(Some),
        LogPayload::Blank | LogPayload::Membership(_) => Ok(None),
    }
}

struct StoredEntries<'a> {
    log: &'a LogStore,
    texts: &'a Texts,
    cursor: SegmentCursor,
    /// Neighbouring events are often in the same entry.
    last: Option<(u64, Option<Rc<EntryBatch>>)>,
}

impl StoredEntries<'_> {
    /// Reads the whole log for the messages that were to be recalled or to expire.
    fn removals(&mut self, applied: u64) -> Result<BTreeMap<(AppId, ConversationId), Vec<u64>>, StorageError> {
        let mut all: BTreeMap<_, Vec<u64>> = BTreeMap::new();
        for index in 1..=applied {
            for (app, conversation, seq) in self.entry(index)?.iter().flat_map(|batch| removals(batch)) {
                all.entry((app.clone(), conversation.clone())).or_default().push(seq);
            }
        }
        Ok(all)
    }
}

impl SalvageSource<StorageError> for StoredEntries<'_> {
    fn entry(&mut self, log_index: u64) -> Result<Option<Rc<EntryBatch>>, StorageError> {
        if let Some((_, batch)) = self.last.as_ref().filter(|(index, _)| *index == log_index) {
            return Ok(batch.clone());
        }
        let record = match self.log.get_near(log_index, &mut self.cursor) {
            Err(StorageError::Corrupt { .. }) => None,
            record => record?,
        };
        let batch = record.and_then(|record| batch_of(&record).ok()?).map(Rc::new);
        self.last = Some((log_index, batch.clone()));
        Ok(batch)
    }

    fn is_erased(&self, app: &AppId, user: &UserId) -> bool {
        self.texts.is_erased(app, user)
    }
}
