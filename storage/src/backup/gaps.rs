//! Finds the log record of every message to which a shard's state refers. A record may have been removed while the
//! backup was made. No other check detects that, because both the state and the records are as they were sent.
//!
//! The state comes before the records and is sorted by conversation; records come in the order of the log. So the
//! expected messages are stored by their location in the log, a limited number in each pass. For every further pass the
//! state is read again.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use chat::codec::{self, Kind};
use chat::command::{Command, ConversationCommand, EntryBatch};
use chat::event::{BodyKind, SealedBody};
use chat::ids::{AppId, ClientMsgId, ConversationId, ShardId, UserId};
use chat::import::ImportContent;
use chat::state::record::Slot;
use chat::state::walk::{self, EventIndexRecord};

use super::{Backup, BackupError, EntrySelection, ShardReader};
use crate::limits::BACKUP_SEARCH_MESSAGES;
use crate::record::{LogPayload, LogPosition, LogRecord, SnapshotChunk};

/// The app, the conversation and the seq of events, by log entry and position in the entry.
pub type RemovedEvents = BTreeMap<(u64, u32), (AppId, ConversationId, u64)>;

/// A message or an edit to which the state refers, and which has no log record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupGap {
    pub app: AppId,
    pub conversation: ConversationId,
    pub seq: u64,
    pub is_edit: bool,
    /// The expected location: the command at `position` in the entry `log_index`.
    pub log_index: u64,
    pub position: u32,
    pub near: Near,
}

/// The last record with a message before a gap, or the first one behind it if there is none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Near {
    pub position: LogPosition,
    /// 0 if the backup has no messages.
    pub time_ms: u64,
}

/// A message or an edit, as in its log record.
#[derive(Debug, Clone, Copy)]
pub struct FoundMessage<'a> {
    pub app: &'a AppId,
    pub conversation: &'a ConversationId,
    pub seq: u64,
    pub time_ms: u64,
    pub author: &'a UserId,
    pub client_msg_id: ClientMsgId,
    /// The id of the message that an edit changes. A message has its own id here.
    pub original: ClientMsgId,
    pub log_index: u64,
    pub body: &'a SealedBody,
    pub is_edit: bool,
}

impl FoundMessage<'_> {
    /// True for a message with a file. Backups do not contain the file.
    pub fn has_file(&self) -> bool {
        self.body.kind == BodyKind::File && !self.is_edit
    }
}

impl Backup {
    /// Reads a whole shard and calls `found` for every message to which its state refers, in the order of the log,
    /// until it returns false. Returns the messages without a record, in the same order.
    pub fn follow(
        &self,
        shard: ShardId,
        found: impl FnMut(FoundMessage<'_>) -> bool,
    ) -> Result<Vec<BackupGap>, BackupError> {
        self.follow_some(shard, BACKUP_SEARCH_MESSAGES, found)
    }

    /// Calls `found` for messages and edits that the index no longer has, in the order of the log.
    pub fn follow_removed(
        &self,
        shard: ShardId,
        events: &RemovedEvents,
        mut found: impl FnMut(FoundMessage<'_>),
    ) -> Result<(), BackupError> {
        // Older formats have no index of entries, so the whole shard would be read.
        if events.is_empty() {
            return Ok(());
        }
        for record in self.log_records(shard, &events.keys().map(|(index, _)| *index).collect())? {
            let Some(batch) = batch_of(&record) else { continue };
            let index = record.position.index;
            for (location, (app, conversation, seq)) in events.range((index, 0)..=(index, u32::MAX)) {
                let read = |is_edit| message(&batch, *location, (app, conversation), *seq, is_edit);
                read(false).or_else(|| read(true)).into_iter().for_each(&mut found);
            }
        }
        Ok(())
    }

    /// As [`Self::follow`], with at most `max_messages` in each pass.
    pub(super) fn follow_some(
        &self,
        shard: ShardId,
        max_messages: usize,
        mut found: impl FnMut(FoundMessage<'_>) -> bool,
    ) -> Result<Vec<BackupGap>, BackupError> {
        let Some(mut reader) = self.shard(shard) else { return Ok(Vec::new()) };
        let mut search = GapSearch::new(max_messages, reader.position());
        let mut reread = |search: &mut GapSearch| match self.shard(shard) {
            Some(reader) => search.take_state(reader),
            None => Ok(()),
        };
        while let Some(chunk) = reader.next_chunk()? {
            if !search.take_chunk(&chunk, &mut reread, &mut found)? {
                return Ok(search.gaps);
            }
        }
        search.finish(&mut reread)
    }
}

/// A message that is expected at a location of the log.
struct ExpectedMessage {
    /// The index in the conversations of the search.
    conversation: usize,
    seq: u64,
    is_edit: bool,
}

pub(super) struct GapSearch {
    max_messages: usize,
    /// Messages of other entries are not expected.
    entries: EntrySelection,
    /// The current pass covers the entries from here on and before `until`. The next pass begins there.
    from: u64,
    until: Option<u64>,
    /// By entry, and position in the entry.
    expected: BTreeMap<(u64, u32), ExpectedMessage>,
    conversations: Vec<(AppId, ConversationId)>,
    /// The first remaining event of each conversation of which events were deleted.
    oldest_seqs: HashMap<(AppId, ConversationId), u64>,
    /// The last record with a message, if there was one.
    last: Option<Near>,
    /// The position for gaps if no record has a message.
    fallback: Near,
    gaps: Vec<BackupGap>,
}

impl GapSearch {
    /// Begins a search in a shard that was cut at `cut`, with at most `max_messages` in each pass.
    pub(super) fn new(max_messages: usize, cut: LogPosition) -> Self {
        Self {
            max_messages,
            entries: EntrySelection::default(),
            from: 0,
            until: None,
            expected: BTreeMap::new(),
            conversations: Vec::new(),
            oldest_seqs: HashMap::new(),
            last: None,
            fallback: Near { position: cut, time_ms: 0 },
            gaps: Vec::new(),
        }
    }

    pub(super) fn within(self, entries: EntrySelection) -> Self {
        Self { entries, ..self }
    }

    /// Takes the next chunk of the shard: first the state, then the log. `reread` must read the state into the search
    /// again, for a further pass. Returns false if `found` did.
    pub(super) fn take_chunk(
        &mut self,
        chunk: &SnapshotChunk,
        reread: &mut impl FnMut(&mut Self) -> Result<(), BackupError>,
        found: &mut impl FnMut(FoundMessage<'_>) -> bool,
    ) -> Result<bool, BackupError> {
        let records = match chunk {
            SnapshotChunk::State(pairs) => {
                self.read_pairs(pairs);
                return Ok(true);
            }
            SnapshotChunk::Records(records) => records,
        };
        for record in records {
            self.search_through(record.position.index, reread)?;
            if !self.match_record(record, found) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Ends the search after the last chunk. Messages that were not found have no record.
    pub(super) fn finish(
        mut self,
        reread: &mut impl FnMut(&mut Self) -> Result<(), BackupError>,
    ) -> Result<Vec<BackupGap>, BackupError> {
        self.search_through(u64::MAX, reread)?;
        self.report_gaps_before(u64::MAX);
        Ok(self.gaps)
    }

    /// Begins further passes until the current one covers entry `index`.
    fn search_through(
        &mut self,
        index: u64,
        reread: &mut impl FnMut(&mut Self) -> Result<(), BackupError>,
    ) -> Result<(), BackupError> {
        while self.until.is_some_and(|until| until <= index) {
            self.begin_next_pass();
            reread(self)?;
        }
        Ok(())
    }

    /// Takes the whole state from a reader that is at its beginning.
    pub(super) fn take_state(&mut self, mut reader: ShardReader<'_>) -> Result<(), BackupError> {
        while let Some(SnapshotChunk::State(pairs)) = reader.next_chunk()? {
            self.read_pairs(&pairs);
        }
        Ok(())
    }

    fn begin_next_pass(&mut self) {
        self.report_gaps_before(u64::MAX);
        self.conversations.clear();
        self.oldest_seqs.clear();
        self.from = self.until.take().unwrap_or(u64::MAX);
    }

    /// Takes pairs of the state.
    pub(super) fn read_pairs(&mut self, pairs: &[(Bytes, Bytes)]) {
        for (key, value) in pairs {
            match walk::parse_event_index(key, value) {
                Some((app, conversation, EventIndexRecord::Slots { first_seq, slots })) => {
                    self.expect_events((app, conversation), (first_seq..).zip(slots));
                }
                Some((app, conversation, EventIndexRecord::Floor { oldest_seq })) => {
                    self.oldest_seqs.insert((app, conversation), oldest_seq);
                }
                None => {}
            }
        }
    }

    fn expect_events(&mut self, of: (AppId, ConversationId), events: impl Iterator<Item = (u64, Slot)>) {
        let mut of = Some(of);
        for (seq, slot) in events {
            let (location, is_edit) = match slot {
                Slot::Message { log_index, position } => ((log_index, position), false),
                Slot::Edit { log_index, position } => ((log_index, position), true),
                Slot::Inline => continue,
            };
            let is_in_pass = self.from <= location.0 && self.until.is_none_or(|until| location.0 < until);
            if !is_in_pass || !self.entries.has_any(location.0, location.0) {
                continue;
            }
            // A conversation is stored once, and only if it has an expected message.
            self.conversations.extend(of.take().filter(|of| self.conversations.last() != Some(of)));
            let conversation = self.conversations.len() - 1;
            self.expected.insert(location, ExpectedMessage { conversation, seq, is_edit });
            self.limit_expected();
        }
    }

    /// Leaves the last entries to the next pass if there are too many messages. Keeps at least one entry, and never
    /// divides one.
    fn limit_expected(&mut self) {
        if self.expected.len() > self.max_messages
            && let Some(((last, _), _)) = self.expected.last_key_value()
        {
            let until = (*last).max(self.from + 1);
            drop(self.expected.split_off(&(until, 0)));
            self.until = Some(until);
        }
    }

    /// Takes the next record of the log. Returns false if `found` did.
    fn match_record(&mut self, record: &LogRecord, found: &mut impl FnMut(FoundMessage<'_>) -> bool) -> bool {
        let index = record.position.index;
        self.report_gaps_before(index);
        if self.expected.first_key_value().is_none_or(|(location, _)| location.0 != index) {
            return true;
        }
        let batch = batch_of(record);
        if let Some(batch) = &batch {
            let near = Near { position: record.position, time_ms: batch.time_ms };
            if self.last.replace(near).is_none() {
                self.gaps.iter_mut().for_each(|gap| gap.near = near);
            }
        }
        while let Some(((_, position), expected)) = self.next_before(index + 1) {
            let (app, conversation) = &self.conversations[expected.conversation];
            let ExpectedMessage { seq, is_edit, .. } = expected;
            let message =
                batch.as_ref().and_then(|batch| message(batch, (index, position), (app, conversation), seq, is_edit));
            match message {
                Some(_) if self.is_deleted(&expected) => {}
                Some(message) if !found(message) => return false,
                Some(_) => {}
                None => self.report_gap((index, position), &expected),
            }
        }
        true
    }

    fn next_before(&mut self, index: u64) -> Option<((u64, u32), ExpectedMessage)> {
        self.expected.first_entry().filter(|first| first.key().0 < index).map(|first| first.remove_entry())
    }

    fn report_gaps_before(&mut self, index: u64) {
        while let Some((location, expected)) = self.next_before(index) {
            self.report_gap(location, &expected);
        }
    }

    fn is_deleted(&self, expected: &ExpectedMessage) -> bool {
        !self.oldest_seqs.is_empty()
            && self
                .oldest_seqs
                .get(&self.conversations[expected.conversation])
                .is_some_and(|oldest| expected.seq < *oldest)
    }

    fn report_gap(&mut self, (log_index, position): (u64, u32), expected: &ExpectedMessage) {
        if self.is_deleted(expected) {
            return;
        }
        let (app, conversation) = self.conversations[expected.conversation].clone();
        let near = self.last.unwrap_or(self.fallback);
        let ExpectedMessage { seq, is_edit, .. } = *expected;
        self.gaps.push(BackupGap { app, conversation, seq, is_edit, log_index, position, near });
    }
}

fn batch_of(record: &LogRecord) -> Option<EntryBatch> {
    match &record.payload {
        LogPayload::Batch(bytes) => codec::decode(Kind::Entry, bytes).ok(),
        _ => None,
    }
}

/// Returns the expected message if the entry contains it.
fn message<'a>(
    batch: &'a EntryBatch,
    (log_index, position): (u64, u32),
    of: (&AppId, &ConversationId),
    seq: u64,
    is_edit: bool,
) -> Option<FoundMessage<'a>> {
    if let Some((app, conversation, item)) = batch.imported(position).filter(|(app, at, _)| (*app, *at) == of) {
        let (original, body) = match &item.content {
            ImportContent::Message { body, .. } if !is_edit => (item.id, body),
            ImportContent::Edit { message, body, .. } if is_edit => (*message, body),
            _ => return None,
        };
        return Some(FoundMessage {
            app,
            conversation,
            seq,
            time_ms: item.time_ms,
            author: &item.user,
            client_msg_id: item.id,
            original,
            log_index,
            body,
            is_edit,
        });
    }
    let (Command::Conversation { app, conversation, actor, command }
    | Command::FromBackend { app, conversation, actor, command }) = batch.commands.get(position as usize)?
    else {
        return None;
    };
    let (client_msg_id, original, body) = match command {
        ConversationCommand::Send { client_msg_id, body, .. } if !is_edit => (client_msg_id, *client_msg_id, body),
        ConversationCommand::Edit { client_msg_id, original, body, .. }
        | ConversationCommand::EditWithMentions { client_msg_id, original, body, .. }
            if is_edit =>
        {
            (client_msg_id, original.client_msg_id, body)
        }
        _ => return None,
    };
    let time_ms = batch.time_ms;
    let client_msg_id = *client_msg_id;
    ((app, conversation) == of).then_some(FoundMessage {
        app,
        conversation,
        seq,
        time_ms,
        author: actor,
        client_msg_id,
        original,
        log_index,
        body,
        is_edit,
    })
}
