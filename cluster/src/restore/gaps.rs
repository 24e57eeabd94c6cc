//! Replaces messages that are missing in a backup by events without a body, so that their conversations can be read,
//! and the events deleted later. Clients see them as recalled messages.
//!
//! Other records may name the author of a missing message: an edit names the message, and the message its author. The
//! author matters, because the body of an edit can only be decrypted as theirs.

use std::collections::HashMap;

use chat::app::DELETED_USER;
use chat::codec::{self, Kind};
use chat::command::{Command, ConversationCommand, EntryBatch, Original};
use chat::event::BodyKind;
use chat::ids::{AppId, ClientMsgId, ConversationId, UserId};
use chat::import::{ImportCommand, ImportContent, ImportItem, split_position};
use chat::state::query::{self, Located};
use chat::state::record::Edit;
use storage::backup::BackupGap;
use storage::{BodySealer, LogPayload, LogPosition, LogRecord, LogStore, StorageError};
use uuid::Uuid;

use super::shard::{RestoredShard, ShardRestoreError};
use super::view::RestoredView;

/// Records that are written at once.
const AT_ONCE: usize = 256;

impl RestoredShard {
    /// Writes an event without a body for each missing message, in the order of the log. All nodes write the same.
    pub fn fill(&self, gaps: &[BackupGap]) -> Result<(), ShardRestoreError> {
        let stored = |source| ShardRestoreError::Storage { shard: self.shard, source };
        let log = self.engine.log(self.shard).map_err(stored)?;
        let mut filler = GapFiller { view: self.view()?, log: log.clone(), edits: HashMap::new() };
        let entries: Vec<&[BackupGap]> = gaps.chunk_by(|a, b| a.log_index == b.log_index).collect();
        for entries in entries.chunks(AT_ONCE) {
            let mut records = Vec::with_capacity(entries.len());
            for gaps in entries {
                let (position, batch) = filler.entry(gaps).map_err(stored)?;
                let payload = codec::encode(Kind::Entry, &batch);
                let payload = payload.map_err(|source| ShardRestoreError::Encode { shard: self.shard, source })?;
                records.push(LogRecord { position, payload: LogPayload::Batch(payload) });
            }
            log.fill(&records).map_err(stored)?;
        }
        Ok(())
    }
}

/// A conversation of an app.
type AppConversation = (AppId, ConversationId);

struct GapFiller {
    view: RestoredView,
    log: LogStore,
    /// The edits of each conversation with a gap: by seq, with the seq of the changed message.
    edits: HashMap<AppConversation, HashMap<u64, (u64, Edit)>>,
}

impl GapFiller {
    /// Returns the entry with the missing messages. Its other commands are never read.
    fn entry(&mut self, gaps: &[BackupGap]) -> Result<(LogPosition, EntryBatch), StorageError> {
        let BackupGap { log_index, near, .. } = gaps[0];
        let (position, mut batch) = match self.read(log_index)? {
            // The entry exists, but has another command at this position.
            Some(found) => found,
            None => {
                let position = LogPosition { index: log_index, ..near.position };
                (position, EntryBatch { time_ms: near.time_ms, commands: Vec::new() })
            }
        };
        for gap in gaps {
            let imported = split_position(gap.position);
            let position = imported.map_or(gap.position as usize, |(command, _)| command);
            if batch.commands.len() <= position {
                batch.commands.resize(position + 1, Command::Compare);
            }
            match imported {
                Some((_, item)) => put_item(&mut batch.commands[position], gap, (item, self.item(gap)?)),
                None => batch.commands[position] = self.command(gap)?,
            }
        }
        Ok((position, batch))
    }

    fn command(&mut self, gap: &BackupGap) -> Result<Command, StorageError> {
        let digest = [0; 16];
        let body = BodySealer::lost();
        let (actor, command) = match self.edit(gap)? {
            Some((target, edit)) => {
                let author = self.author(gap, target)?;
                let time_ms = edit.time_ms;
                let client_msg_id = edit.client_msg_id;
                let kind = BodyKind::Text;
                let seq = target;
                let fixed = false;
                let window_ms = 0;
                let original = Original { seq, author: author.clone(), client_msg_id, time_ms, kind, fixed, window_ms };
                (author, ConversationCommand::Edit { original: Box::new(original), client_msg_id, digest, body })
            }
            None => {
                let (author, client_msg_id) = self.find_by_edit(gap)?.unwrap_or_else(|| unknown_author(gap));
                (author, ConversationCommand::Send { client_msg_id, digest, body, relations: None })
            }
        };
        Ok(Command::Conversation { app: gap.app.clone(), conversation: gap.conversation.clone(), actor, command })
    }

    /// The same for an imported message or edit. The time of the import stands for its own.
    fn item(&self, gap: &BackupGap) -> Result<ImportItem, StorageError> {
        let body = BodySealer::lost();
        let time_ms = gap.near.time_ms;
        let (user, id) = self.find_by_edit(gap)?.unwrap_or_else(|| unknown_author(gap));
        let content = match gap.is_edit {
            true => ImportContent::Edit { message: id, edited_ms: time_ms, body },
            false => ImportContent::Message { body, relations: None, thread: None, reply_to: None },
        };
        Ok(ImportItem { id, user, time_ms, content })
    }

    /// Returns the message that a missing edit changed, as long as it is kept.
    fn edit(&mut self, gap: &BackupGap) -> Result<Option<(u64, Edit)>, StorageError> {
        if !gap.is_edit {
            return Ok(None);
        }
        let conversation = (gap.app.clone(), gap.conversation.clone());
        if !self.edits.contains_key(&conversation) {
            let all = query::annotations(&self.view, &gap.app, &gap.conversation, (1, u64::MAX), usize::MAX)?;
            let edits = all.into_iter().flat_map(|(target, annotation)| {
                annotation.edits.into_iter().map(move |edit| (edit.seq, (target, edit)))
            });
            self.edits.insert(conversation.clone(), edits.collect());
        }
        Ok(self.edits[&conversation].get(&gap.seq).copied())
    }

    /// Returns the author of the message at `seq`.
    fn author(&self, gap: &BackupGap, seq: u64) -> Result<UserId, StorageError> {
        Ok(self.command_at(gap, seq)?.map_or_else(|| unknown_author(gap).0, |(author, _)| author))
    }

    /// Returns the author and the id of a missing message, if an edit of it exists.
    fn find_by_edit(&self, gap: &BackupGap) -> Result<Option<(UserId, ClientMsgId)>, StorageError> {
        let annotation = query::annotation(&self.view, &gap.app, &gap.conversation, gap.seq)?;
        for edit in annotation.into_iter().flat_map(|annotation| annotation.edits) {
            if let Some((
                _,
                ConversationCommand::Edit { original, .. } | ConversationCommand::EditWithMentions { original, .. },
            )) = self.command_at(gap, edit.seq)?
            {
                return Ok(Some((original.author, original.client_msg_id)));
            }
        }
        Ok(None)
    }

    /// Returns the author and the command at `seq` of the gap's conversation, if the log has it.
    fn command_at(&self, gap: &BackupGap, seq: u64) -> Result<Option<(UserId, ConversationCommand)>, StorageError> {
        let located = query::locate(&self.view, &gap.app, &gap.conversation, seq, 1)?;
        let Some(Located::Message { seq: found, log_index, position_in_batch }) = located.into_iter().next() else {
            return Ok(None);
        };
        let Some((_, mut batch)) = self.read(log_index)?.filter(|_| found == seq) else { return Ok(None) };
        if let Some((_, _, ImportItem { id, user, time_ms, content })) = batch.imported(position_in_batch) {
            return Ok(Some((user.clone(), as_sent(*id, (user, *time_ms), content))));
        }
        let at = position_in_batch as usize;
        match (at < batch.commands.len()).then(|| batch.commands.swap_remove(at)) {
            Some(Command::Conversation { actor, command, .. } | Command::FromBackend { actor, command, .. }) => {
                Ok(Some((actor, command)))
            }
            _ => Ok(None),
        }
    }

    fn read(&self, log_index: u64) -> Result<Option<(LogPosition, EntryBatch)>, StorageError> {
        let Some(record) = self.log.get(log_index)? else { return Ok(None) };
        let LogPayload::Batch(bytes) = &record.payload else { return Ok(None) };
        Ok(codec::decode(Kind::Entry, bytes).ok().map(|batch| (record.position, batch)))
    }
}

/// Puts an item at its place in a command of an import. Items before it that are not missing themselves are never read.
fn put_item(command: &mut Command, gap: &BackupGap, (place, item): (usize, ImportItem)) {
    let mut items = match std::mem::replace(command, Command::Compare) {
        Command::Import { command: ImportCommand::History { items, .. }, .. } => items,
        _ => Vec::new(),
    };
    items.resize(items.len().max(place + 1), item.clone());
    items[place] = item;
    let history = ImportCommand::History { conversation: gap.conversation.clone(), head: 0, head_ms: 0, items };
    *command = Command::Import { app: gap.app.clone(), command: history };
}

/// Returns a command that names the same author and message as an imported item.
fn as_sent(
    client_msg_id: ClientMsgId,
    (author, time_ms): (&UserId, u64),
    content: &ImportContent,
) -> ConversationCommand {
    let digest = [0; 16];
    let body = BodySealer::lost();
    let ImportContent::Edit { message, .. } = content else {
        return ConversationCommand::Send { client_msg_id, digest, body, relations: None };
    };
    let author = author.clone();
    let kind = BodyKind::Text;
    let original = Original { seq: 0, author, client_msg_id: *message, time_ms, kind, fixed: false, window_ms: 0 };
    ConversationCommand::Edit { original: Box::new(original), client_msg_id, digest, body }
}

/// Returns a placeholder for an unknown author, with an id that no other message has.
fn unknown_author(gap: &BackupGap) -> (UserId, ClientMsgId) {
    let author = UserId::new(DELETED_USER).expect("it is a valid id");
    (author, ClientMsgId(Uuid::from_u64_pair(gap.log_index, u64::from(gap.position))))
}
