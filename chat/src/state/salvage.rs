//! Makes a conversation whole again after stored history was lost (ADR 158). Every seq gets an event again, and the ids of
//! messages are taken from the log, because the removal of files and the detection of repetitions rely on them.
//!
//! This is no command: it changes the only replica of a shard, or all replicas of a restore in the same way.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use uuid::Uuid;

use crate::app::deleted_user;
use crate::command::{Command, ConversationCommand, EntryBatch, RetentionCommand};
use crate::event::Event;
use crate::ids::{AppId, ClientMsgId, ConversationId, UserId};
use crate::state::key::{self, PAGE_SLOTS, Space, page_of};
use crate::state::messages::ids::first_use;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay};
use crate::state::query;
use crate::state::record::{Annotation, Conversation, ImportedId, IndexPage, InlineEvent, Record, Slot};
use crate::state::view::View;

/// Records that are read at once.
const SCAN_STEP: usize = 256;

/// The knowledge outside of the state.
pub trait SalvageSource<E> {
    /// The log entry at an index, unless it is lost.
    fn entry(&mut self, log_index: u64) -> Result<Option<Rc<EntryBatch>>, E>;

    fn is_erased(&self, app: &AppId, user: &UserId) -> bool;
}

/// The result for one index page.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SalvagedPage {
    pub writes: Vec<(Bytes, Option<Bytes>)>,
    /// The events that are lost. Each now looks like a recalled message or edit.
    pub lost_seqs: Vec<u64>,
}

/// Walks through the events of one conversation. It changes nothing in one that is whole.
pub struct Salvage<'a> {
    app: &'a AppId,
    conversation: &'a ConversationId,
    oldest_seq: u64,
    head: u64,
    next_page: u64,
    /// The time of the event before. Retention relies on times that do not decrease.
    time_ms: u64,
    /// The messages that later events change, by the seq of the edit.
    edited: BTreeMap<u64, u64>,
    /// Messages that were recalled or have expired. An older page, which stands in for a lost one, still leads to their texts.
    removed: BTreeSet<u64>,
}

/// Returns the messages that the commands of an entry would recall or let expire.
pub fn removals(batch: &EntryBatch) -> impl Iterator<Item = (&AppId, &ConversationId, u64)> {
    batch.commands.iter().filter_map(|command| match command {
        Command::Retention(RetentionCommand::Expire { app, conversation, seq, .. }) => Some((app, conversation, *seq)),
        Command::Conversation { app, conversation, command: ConversationCommand::Recall { original }, .. } => {
            Some((app, conversation, original.seq))
        }
        _ => None,
    })
}

fn scan_all<V: View>(view: &V, prefix: &[u8], mut each: impl FnMut(&Bytes, &Bytes)) -> Result<(), V::Error> {
    let mut records: Vec<(Bytes, Bytes)> = Vec::new();
    loop {
        records = view.scan(prefix, records.last().map(|(key, _)| &key[..]), SCAN_STEP)?;
        records.iter().for_each(|(key, value)| each(key, value));
        if records.len() < SCAN_STEP {
            return Ok(());
        }
    }
}

impl<'a> Salvage<'a> {
    /// `removed` has the [`removals`] of the log whose own events may be lost.
    pub fn new<V: View>(
        view: &V,
        app: &'a AppId,
        conversation: &'a ConversationId,
        record: &Conversation,
        mut removed: BTreeSet<u64>,
    ) -> Result<Self, V::Error> {
        scan_all(view, &key::all_in(app, conversation, Space::Inline), |_, value| {
            if let Event::Recalled { target, .. } | Event::Expired { target } = InlineEvent::from_bytes(value).event {
                removed.insert(target);
            }
        })?;
        let oldest_seq = query::oldest_seq(view, app, conversation)?;
        let next_page = page_of(oldest_seq).0;
        let time_ms = record.created_ms;
        Ok(Self {
            app,
            conversation,
            oldest_seq,
            head: record.head,
            next_page,
            time_ms,
            edited: BTreeMap::new(),
            removed,
        })
    }

    /// Returns none behind the last page. The view must have the writes of the earlier pages, if they are to be stored.
    pub fn next_page<V: View>(
        &mut self,
        view: &V,
        source: &mut impl SalvageSource<V::Error>,
    ) -> Result<Option<SalvagedPage>, V::Error> {
        if self.next_page * PAGE_SLOTS >= self.head {
            return Ok(None);
        }
        let mut overlay = Overlay::new(view, 0, 0);
        overlay.level = query::level(view)?;
        let lost_seqs = match self.mend_page(view, &mut overlay, source) {
            Ok(lost_seqs) => lost_seqs,
            Err(ApplyError::View(error)) => return Err(error),
            // Nothing here rejects.
            Err(ApplyError::Rejected(_)) => Vec::new(),
        };
        self.next_page += 1;
        if self.next_page * PAGE_SLOTS >= self.head {
            self.forget_erased_voters(view, &mut overlay, source)?;
        }
        Ok(Some(SalvagedPage { writes: overlay.finish(Vec::new()).writes, lost_seqs }))
    }

    /// An older segment still has the ballots whose removal is lost.
    fn forget_erased_voters<V: View>(
        &self,
        view: &V,
        overlay: &mut Overlay<'_, V>,
        source: &impl SalvageSource<V::Error>,
    ) -> Result<(), V::Error> {
        let prefix = key::all_in(self.app, self.conversation, Space::Ballot);
        scan_all(view, &prefix, |key, _| {
            let voter =
                key::split_part(&key[prefix.len()..]).and_then(|(_, id)| UserId::new(str::from_utf8(id).ok()?).ok());
            if voter.is_some_and(|voter| source.is_erased(self.app, &voter)) {
                overlay.remove(key.clone());
            }
        })
    }

    fn mend_page<V: View>(
        &mut self,
        view: &V,
        overlay: &mut Overlay<'_, V>,
        source: &mut impl SalvageSource<V::Error>,
    ) -> ApplyResult<Vec<u64>, V> {
        let page_key = key::index_page(self.app, self.conversation, self.next_page);
        let stored = overlay.load::<IndexPage>(&page_key)?.unwrap_or_default().slots;
        let first = self.next_page * PAGE_SLOTS + 1;
        let last = self.head.min(first + PAGE_SLOTS - 1);
        let annotations = query::annotations(view, self.app, self.conversation, (first, last), PAGE_SLOTS as usize);
        let mut annotations: BTreeMap<u64, Annotation> = annotations.map_err(ApplyError::View)?.into_iter().collect();
        let mut slots = stored.clone();
        slots.resize((last + 1 - first) as usize, Slot::Inline);
        let mut lost_seqs = Vec::new();
        for (seq, slot) in (first..).zip(&mut slots).skip(self.oldest_seq.saturating_sub(first) as usize) {
            let annotation = annotations.remove(&seq);
            self.edited.extend(annotation.iter().flat_map(|annotation| &annotation.edits).map(|edit| (edit.seq, seq)));
            let target = self.edited.remove(&seq);
            self.removed.extend(annotation.as_ref().and_then(|annotation| annotation.recalled.as_ref()).map(|_| seq));
            // This comes first, because an older version of the page still has the slot of a recalled message.
            if let Some(inline) = overlay.load::<InlineEvent>(&key::inline(self.app, self.conversation, seq))? {
                *slot = Slot::Inline;
                self.time_ms = inline.time_ms;
            } else if self.removed.contains(&seq) || !self.find_in_log(overlay, seq, *slot, source)? {
                *slot = Slot::Inline;
                self.replace(overlay, seq, target, annotation);
                lost_seqs.push(seq);
            }
        }
        if slots != stored {
            overlay.page(&page_key)?.slots = slots;
        }
        Ok(lost_seqs)
    }

    /// Returns true if the log has the event of a slot. Stores its id unless that is known.
    fn find_in_log<V: View>(
        &mut self,
        overlay: &mut Overlay<'_, V>,
        seq: u64,
        slot: Slot,
        source: &mut impl SalvageSource<V::Error>,
    ) -> ApplyResult<bool, V> {
        let (Slot::Message { log_index, position } | Slot::Edit { log_index, position }) = slot else {
            return Ok(false);
        };
        let Some(batch) = source.entry(log_index).map_err(ApplyError::View)? else { return Ok(false) };
        if let Some((_, _, item)) = batch.imported(position) {
            self.time_ms = item.time_ms;
            let id_key = key::imported_id(self.app, self.conversation, item.id);
            if matches!(slot, Slot::Message { .. }) && overlay.load::<ImportedId>(&id_key)?.is_none() {
                overlay.store(id_key, &ImportedId { seq, is_sent: false, editor: None });
            }
            return Ok(true);
        }
        let Some(Command::Conversation { actor, command, .. } | Command::FromBackend { actor, command, .. }) =
            batch.commands.get(position as usize)
        else {
            return Ok(false);
        };
        if let ConversationCommand::Edit { original, .. } | ConversationCommand::EditWithMentions { original, .. } =
            command
            && self.removed.contains(&original.seq)
        {
            return Ok(false);
        }
        let (ConversationCommand::Send { client_msg_id, digest, .. }
        | ConversationCommand::Edit { client_msg_id, digest, .. }
        | ConversationCommand::EditWithMentions { client_msg_id, digest, .. }) = command
        else {
            return Ok(false);
        };
        self.time_ms = batch.time_ms;
        let scope = CommandScope { app: self.app, conversation: self.conversation, actor };
        // The key of an id has the name of its author.
        if source.is_erased(self.app, actor) {
            return Ok(true);
        }
        match first_use(overlay, &scope, *client_msg_id, *digest) {
            Ok(Ok(unknown)) => unknown.keep(overlay, &scope, seq),
            Ok(Err(_)) | Err(ApplyError::Rejected(_)) => {}
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Stores an event without author and body. `target` is the message that a lost edit has changed.
    fn replace<V: View>(&self, overlay: &mut Overlay<'_, V>, seq: u64, target: Option<u64>, own: Option<Annotation>) {
        let client_msg_id = ClientMsgId(Uuid::from_u64_pair(0, seq));
        let event = match target {
            Some(target) => Event::Edited { target, by: deleted_user(), client_msg_id, body: None },
            None => Event::Message { author: deleted_user(), client_msg_id, body: None, relations: None },
        };
        overlay.store(key::inline(self.app, self.conversation, seq), &InlineEvent { time_ms: self.time_ms, event });
        // The body of an edit can only be decrypted as that of the author, who is unknown now.
        if let Some(annotation) = own.filter(|annotation| !annotation.edits.is_empty()) {
            let annotation = Annotation { edits: Vec::new(), ..annotation };
            overlay.store(key::annotation(self.app, self.conversation, seq), &annotation);
        }
    }
}

#[cfg(test)]
#[path = "salvage_tests.rs"]
mod tests;
