//! Asks a node for the parts that a backup lacks, and stores the answers. The caller carries both.

use std::collections::VecDeque;
use std::mem::take;

use chat::ids::{NodeId, ShardId};
use chat::state::walk;
use serde::Serialize;

use super::AUDIT_PART;
use super::error::BackupError;
use super::incremental::IncrementalWriter;
use super::log_plan::{IndexBitmap, plan_log, range_id};
use super::manifest::ShardManifest;
use super::parts::{ChunkEntry, PartRange, SharedPart, short_checksum};
use super::pool::PartPool;
use super::stream::AuditFileStamp;
use crate::audit::copies::LogPiece;
use crate::history::Change;
use crate::limits::{BACKUP_CHUNK_BYTES, BACKUP_LAYER_CHUNK_BYTES, BACKUP_REQUEST_PARTS};
use crate::record::{self, LogPosition, LogRecord};
use crate::shard::{LayerFrame, LayerRequest, change_bytes};

/// A list of chunks that is being written.
struct ChunkSeries<T> {
    shard: u16,
    items: Vec<T>,
    bytes: usize,
    chunks: Vec<ChunkEntry>,
}

impl<T: Serialize> ChunkSeries<T> {
    fn new(shard: ShardId) -> Self {
        Self { shard: shard.0, items: Vec::new(), bytes: 0, chunks: Vec::new() }
    }

    fn push(&mut self, bytes: usize, item: T) {
        self.bytes += bytes;
        self.items.push(item);
    }

    /// Writes a chunk if at least `min_bytes` have gathered.
    fn flush(&mut self, pool: &PartPool, min_bytes: usize) -> Result<(), BackupError> {
        if self.bytes >= min_bytes && !self.items.is_empty() {
            self.chunks.push(pool.write(self.shard, &self.items)?);
            self.items.clear();
            self.bytes = 0;
        }
        Ok(())
    }

    /// Returns the list, and begins another one.
    fn finish(&mut self, pool: &PartPool) -> Result<Vec<ChunkEntry>, BackupError> {
        self.flush(pool, 0)?;
        Ok(take(&mut self.chunks))
    }
}

/// One shard of a backup that is being made. Shards are added in order, from the metadata group on.
pub struct LayerReceiver<'w> {
    writer: &'w mut IncrementalWriter,
    shard: ShardId,
    node: NodeId,
    requests: VecDeque<LayerRequest>,
    position: Option<LogPosition>,
    /// The ids of the node's segments, newest first.
    segments: Vec<String>,
    stored: IndexBitmap,
    recent: Option<SharedPart>,
    /// The ids of the segments that are still to come, in order.
    awaited: VecDeque<String>,
    /// The newest reused range, until its last record was compared with the node's.
    unproven: Option<PartRange>,
    ranges: Vec<SharedPart>,
    log_records: u64,
    floors: ChunkSeries<Change>,
    pages: ChunkSeries<Change>,
    others: ChunkSeries<Change>,
    records: ChunkSeries<LogRecord>,
}

impl<'w> LayerReceiver<'w> {
    pub fn new(writer: &'w mut IncrementalWriter, shard: ShardId, node: NodeId) -> Self {
        Self {
            writer,
            shard,
            node,
            requests: [LayerRequest { outline: true, ..LayerRequest::default() }].into(),
            position: None,
            segments: Vec::new(),
            stored: IndexBitmap::default(),
            recent: None,
            awaited: VecDeque::new(),
            unproven: None,
            ranges: Vec::new(),
            log_records: 0,
            floors: ChunkSeries::new(shard),
            pages: ChunkSeries::new(shard),
            others: ChunkSeries::new(shard),
            records: ChunkSeries::new(shard),
        }
    }

    /// Returns the next request, once the whole answer to the last one was added.
    pub fn next_request(&mut self) -> Option<LayerRequest> {
        self.requests.pop_front()
    }

    /// Returns the last entry of the shard. The first answer has it.
    pub fn index(&self) -> u64 {
        self.position.map_or(0, |position| position.index)
    }

    pub fn add(&mut self, frame: LayerFrame) -> Result<(), BackupError> {
        match frame {
            LayerFrame::Outline { position, segments } => {
                self.position = Some(position);
                self.segments = segments.iter().map(|id| format!("{id:032x}")).collect();
            }
            LayerFrame::Indexes(words) => self.stored.0.extend(words),
            LayerFrame::Probe(found) => self.compare(found.as_ref())?,
            LayerFrame::Changes(changes) => changes.into_iter().try_for_each(|change| self.add_change(change))?,
            LayerFrame::LayerEnd => self.end_layer()?,
            LayerFrame::Records(records) => records.into_iter().try_for_each(|record| self.add_record(record))?,
            LayerFrame::RangeEnd => self.end_range()?,
        }
        Ok(())
    }

    /// Completes the shard. Fails if something of the outline is missing.
    pub fn finish(mut self) -> Result<(), BackupError> {
        let segments = self.segments.iter().map(|id| self.writer.pool.get(self.shard.0, id).cloned());
        let layers: Option<Vec<SharedPart>> = [self.recent.clone()].into_iter().chain(segments).collect();
        let has_log = self.unproven.is_none() && self.log_records == self.stored.count();
        let Some((position, mut parts)) = self.position.zip(layers).filter(|_| has_log) else {
            return Err(self.error("it did not arrive completely"));
        };
        if usize::from(self.shard.0) != self.writer.manifest.cuts.len() {
            return Err(self.error("it is out of order"));
        }
        if self.writer.manifest.round.is_some() {
            self.writer.counter.add(self.writer.pool.files.clone(), self.shard.0, parts.clone(), self.stored);
        }
        self.ranges.sort_by_key(|part| part.log.as_ref().map(|range| range.first));
        parts.append(&mut self.ranges);
        self.writer.manifest.cuts.push(ShardManifest {
            shard: self.shard.0,
            index: position.index,
            term: position.term,
            leader: position.node,
            digest: String::new(),
            records: 0,
            log_records: self.log_records,
            bytes: parts.iter().map(SharedPart::bytes).sum(),
            chunks: Vec::new(),
        });
        self.writer.manifest.parts.append(&mut parts);
        Ok(())
    }

    fn error(&self, what: &str) -> BackupError {
        BackupError::Content { shard: self.shard, what: what.to_owned() }
    }

    fn part(&self, id: String) -> SharedPart {
        SharedPart { shard: self.shard.0, node: self.node, id, ..SharedPart::default() }
    }

    fn plan_requests(&mut self) {
        let pool = &self.writer.pool;
        let is_new = |place: &usize| pool.get(self.shard.0, &self.segments[*place]).is_none();
        let places: Vec<usize> = (0..self.segments.len()).filter(is_new).collect();
        let plan = plan_log(pool.of_shard(self.shard.0), &self.stored, self.index() + 1);
        self.awaited = places.iter().map(|place| self.segments[*place].clone()).collect();
        self.unproven = plan.reused.last().and_then(|part| part.log.clone());
        for range in plan.reused.iter().filter_map(|part| part.log.as_ref()) {
            self.log_records += self.stored.within(range.first..range.last + 1).count() as u64;
        }
        self.ranges = plan.reused;
        let mut probe = self.unproven.as_ref().map(|range| range.last);
        let mut segments = places.chunks(BACKUP_REQUEST_PARTS);
        let mut log = plan.wanted.chunks(BACKUP_REQUEST_PARTS);
        let count = segments.len().max(log.len()).max(1);
        self.requests.extend((1..=count).map(|number| LayerRequest {
            outline: false,
            probe: probe.take(),
            segments: segments.next().unwrap_or_default().to_vec(),
            log: log.next().unwrap_or_default().to_vec(),
            last: number == count,
        }));
    }

    /// Finds a cluster whose disks were set back, and which has written other records at the same indexes since.
    fn compare(&mut self, found: Option<&LogRecord>) -> Result<(), BackupError> {
        if self.unproven.take().map(|range| range.last_checksum) == found.map(record_checksum) {
            return Ok(());
        }
        self.writer.pool.forget(|part| part.log.is_some())?;
        Err(self.error("its log does not continue that of the earlier backup"))
    }

    fn add_change(&mut self, change: Change) -> Result<(), BackupError> {
        let series = if walk::is_index_page(&change.0) {
            &mut self.pages
        } else if walk::is_floor(&change.0) {
            &mut self.floors
        } else {
            &mut self.others
        };
        series.push(change_bytes(&change), change);
        series.flush(&self.writer.pool, BACKUP_LAYER_CHUNK_BYTES)
    }

    fn end_layer(&mut self) -> Result<(), BackupError> {
        let id = self.awaited.pop_front().unwrap_or_default();
        let mut part = self.part(id);
        let pool = &self.writer.pool;
        part.floors = self.floors.finish(pool)?;
        part.pages = self.pages.finish(pool)?;
        part.chunks = self.others.finish(pool)?;
        if self.recent.is_some() {
            return self.writer.pool.add(&part);
        }
        self.recent = Some(part);
        self.plan_requests();
        Ok(())
    }

    fn add_record(&mut self, record: LogRecord) -> Result<(), BackupError> {
        if !self.stored.contains(record.position.index) {
            return Err(self.error("its log changed while it was copied"));
        }
        self.records.push(record.size_hint(), record);
        if self.records.bytes < BACKUP_CHUNK_BYTES { Ok(()) } else { self.end_range() }
    }

    fn end_range(&mut self) -> Result<(), BackupError> {
        let records = &self.records.items;
        let Some((first, last)) = records.first().zip(records.last()) else { return Ok(()) };
        let mut part = self.part(range_id(records.iter().map(|record| record.position.index)));
        let last_checksum = record_checksum(last);
        part.log = Some(PartRange { first: first.position.index, last: last.position.index, last_checksum });
        self.log_records += records.len() as u64;
        part.chunks = self.records.finish(&self.writer.pool)?;
        self.writer.pool.add(&part)?;
        self.ranges.push(part);
        Ok(())
    }
}

fn record_checksum(record: &LogRecord) -> String {
    record::encode_with(record, short_checksum)
}

/// The audit logs of a backup that is being made. A node names all files, and sends those changed since some time.
pub struct AuditFileReceiver<'w> {
    writer: &'w mut IncrementalWriter,
    node: NodeId,
    /// The file whose pieces come next. The list of a node's files has no stamp.
    stamp: Option<AuditFileStamp>,
    /// The backup has that file already.
    is_known: bool,
    pieces: ChunkSeries<LogPiece>,
    parts: Vec<SharedPart>,
    /// The times of the files that were not sent, and that the backup lacks.
    lacking_ns: Vec<u64>,
}

impl<'w> AuditFileReceiver<'w> {
    pub fn new(writer: &'w mut IncrementalWriter, node: NodeId) -> Self {
        let pieces = ChunkSeries::new(AUDIT_PART);
        Self { writer, node, stamp: None, is_known: false, pieces, parts: Vec::new(), lacking_ns: Vec::new() }
    }

    /// Returns the time before which the backup probably has all files.
    pub fn since_ns(&self) -> u64 {
        let known = self.writer.pool.of_shard(AUDIT_PART.0).filter(|part| part.node == self.node);
        known.filter_map(|part| part.changed_ns).max().unwrap_or(0)
    }

    pub fn begin_file(&mut self, stamp: AuditFileStamp) {
        let known = self.writer.pool.get(AUDIT_PART.0, &stamp.id);
        self.parts.extend(known.cloned());
        if stamp.follows {
            self.is_known = known.is_some();
            self.stamp = Some(stamp);
        } else if known.is_none() {
            self.lacking_ns.push(stamp.changed_ns);
        }
    }

    pub fn add(&mut self, piece: LogPiece) -> Result<(), BackupError> {
        let is_last = piece.is_last;
        if !self.is_known {
            self.pieces.push(piece.bytes.len(), piece);
            self.pieces.flush(&self.writer.pool, BACKUP_CHUNK_BYTES)?;
        }
        if is_last { self.end_file() } else { Ok(()) }
    }

    fn end_file(&mut self) -> Result<(), BackupError> {
        let stamp = self.stamp.take();
        if take(&mut self.is_known) {
            return Ok(());
        }
        let part = SharedPart {
            shard: AUDIT_PART.0,
            node: self.node,
            changed_ns: stamp.as_ref().map(|stamp| stamp.changed_ns),
            id: stamp.map(|stamp| stamp.id).unwrap_or_default(),
            chunks: self.pieces.finish(&self.writer.pool)?,
            ..SharedPart::default()
        };
        self.writer.pool.add(&part)?;
        self.parts.push(part);
        Ok(())
    }

    /// Adds the logs to the backup, or returns an earlier time with which the node must be asked again.
    pub fn finish(self) -> Option<u64> {
        if self.lacking_ns.is_empty() {
            self.writer.manifest.parts.extend(self.parts);
        }
        self.lacking_ns.into_iter().min()
    }
}
