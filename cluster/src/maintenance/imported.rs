//! Retention of imported messages that follow younger events. A conversation is deleted from its beginning, which would
//! keep them as long as those events. So they expire where they are (ADR 125).

use chat::codec::{self, Kind};
use chat::command::{Command, EntryBatch, Original};
use chat::ids::{AppId, ConversationId};
use chat::import::{ImportCommand, ImportContent, ImportItem, is_imported};
use chat::state::query::{self, Located};
use chat::state::record::ImportedRun;
use storage::{LogPayload, LogStore, StorageError};

use crate::integrity::ShardView;

/// Events of one run, and runs of one conversation, that are checked at once.
const EVENTS: usize = 128;
const RUNS: usize = 4;

/// Reads imported items from the log.
pub(super) struct ImportedItems<'l> {
    log: &'l LogStore,
    /// The last entry that was read. Neighbours are usually in the same one.
    entry: (u64, Option<EntryBatch>),
}

impl<'l> ImportedItems<'l> {
    pub(super) fn new(log: &'l LogStore) -> Self {
        Self { log, entry: (0, None) }
    }

    /// `None` if the entry cannot be read. It must be repaired before its messages are deleted for their age.
    pub(super) fn at(&mut self, log_index: u64, position: u32) -> Option<&ImportItem> {
        if self.entry.0 != log_index {
            let batch = self.log.get(log_index).ok().flatten().and_then(|record| match &record.payload {
                LogPayload::Batch(bytes) => codec::decode(Kind::Entry, bytes).ok(),
                LogPayload::Blank | LogPayload::Membership(_) => None,
            });
            self.entry = (log_index, batch);
        }
        self.entry.1.as_ref()?.imported(position).map(|(_, _, item)| item)
    }
}

/// Returns commands that remove some of the runs' messages from before `old_before_ms`. `on_kept` gets the time of
/// the first message that stays in each run, or `None` if it cannot be read.
pub(super) fn expire<'r>(
    view: &ShardView,
    log: &LogStore,
    (app, conversation): (&AppId, &ConversationId),
    runs: impl Iterator<Item = &'r ImportedRun>,
    old_before_ms: u64,
    mut on_kept: impl FnMut(Option<u64>),
) -> Result<Vec<Command>, StorageError> {
    let mut items = ImportedItems::new(log);
    let mut commands = Vec::new();
    for run in runs.filter(|run| run.kept_from <= run.last) {
        let mut kept_from = run.kept_from;
        let mut originals = Vec::new();
        let events = query::locate(view, app, conversation, kept_from, EVENTS)?;
        for located in events.into_iter().take_while(|located| located.seq() <= run.last) {
            if let Located::Message { seq, log_index, position_in_batch } = located
                && is_imported(position_in_batch)
            {
                let read = items.at(log_index, position_in_batch);
                let Some(item) = read.filter(|item| item.time_ms < old_before_ms) else {
                    on_kept(read.map(|item| item.time_ms));
                    break;
                };
                originals.extend(original(seq, item));
            }
            kept_from = located.seq() + 1;
        }
        if kept_from > run.kept_from {
            let conversation = conversation.clone();
            let command = ImportCommand::Expire { conversation, first: run.first, kept_from, originals };
            commands.push(Command::Import { app: app.clone(), command });
        }
        if commands.len() == RUNS {
            break;
        }
    }
    Ok(commands)
}

/// `None` for an edit: it is removed with its message.
fn original(seq: u64, ImportItem { id, user, time_ms, content }: &ImportItem) -> Option<Original> {
    let ImportContent::Message { body, .. } = content else { return None };
    let author = user.clone();
    Some(Original { seq, author, client_msg_id: *id, time_ms: *time_ms, kind: body.kind, fixed: true, window_ms: 0 })
}
