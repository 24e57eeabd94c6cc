//! The work of one command on a conversation: its events, and what follows from all of them together.

use std::collections::BTreeMap;

use crate::app::{is_reserved, system_user};
use crate::command::Outcome;
use crate::errors::ErrorCode;
use crate::event::{Committed, Event};
use crate::ids::{AppId, ConversationId, UserId};
use crate::import::ImportTally;
use crate::limits;
use crate::state::overlay::{ApplyError, ApplyResult, CommandScope, Overlay};
use crate::state::record::{Conversation, Floor, ImportedAuthor, ImportedHistory, Member};
use crate::state::view::View;
use crate::state::{key, outbox, query, sequence};

pub(super) struct ImportProgress<'a> {
    pub(super) app: &'a AppId,
    pub(super) conversation: &'a ConversationId,
    pub(super) history: ImportedHistory,
    pub(super) tally: ImportTally,
    /// New members, whose event is not appended yet.
    pub(super) joined: Vec<UserId>,
    /// Messages with a new text.
    pub(super) edited: Vec<u64>,
    /// The users of the added items, with their numbers of messages and edits.
    pub(super) authors: BTreeMap<UserId, u64>,
    /// The last event before the command.
    head_before: u64,
    /// The number of the entry's events before the command.
    events_before: usize,
}

impl<'a> ImportProgress<'a> {
    /// `seen` is the last event that the proposer saw, with its time.
    pub(super) fn begin<V: View>(
        overlay: &Overlay<'_, V>,
        app: &'a AppId,
        conversation: &'a ConversationId,
        (seen, seen_ms): (u64, u64),
    ) -> ApplyResult<Self, V> {
        let stored: Option<Conversation> = overlay.load(&key::conversation(app, conversation))?;
        let head_before = stored.map_or(0, |stored| stored.head);
        let floor: Floor = overlay.load(&key::floor(app, conversation))?.unwrap_or_default();
        let mut history: ImportedHistory = overlay.load(&key::imported_history(app, conversation))?.unwrap_or_default();
        history.runs.retain(|run| run.last >= floor.oldest_seq);
        if head_before > history.last_seq {
            // An event that the proposer did not see was added a moment ago.
            history.latest_ms = history.latest_ms.max(if head_before == seen { seen_ms } else { overlay.time_ms });
        }
        Ok(Self {
            app,
            conversation,
            history,
            tally: ImportTally::default(),
            joined: Vec::new(),
            edited: Vec::new(),
            authors: BTreeMap::new(),
            head_before,
            events_before: overlay.count_events(),
        })
    }

    pub(super) fn scope<'s>(&self, actor: &'s UserId) -> CommandScope<'s>
    where
        'a: 's,
    {
        CommandScope { app: self.app, conversation: self.conversation, actor }
    }

    pub(super) fn stored<V: View>(&self, overlay: &Overlay<'_, V>) -> ApplyResult<Conversation, V> {
        let stored = overlay.load(&key::conversation(self.app, self.conversation))?;
        stored.ok_or(ApplyError::Rejected(ErrorCode::NotAMember))
    }

    /// Appends an event that happened at `time_ms`.
    pub(super) fn append<V: View>(
        &mut self,
        overlay: &mut Overlay<'_, V>,
        conversation: Conversation,
        (actor, time_ms): (&UserId, u64),
        event: Event,
    ) -> ApplyResult<u64, V> {
        let scope = self.scope(actor);
        let seq = overlay.at_time(time_ms, |overlay| sequence::append(overlay, &scope, conversation, event))?;
        self.history.push(seq, time_ms);
        Ok(seq)
    }

    /// Appends an event whose time the source does not have. It gets that of the imported event before it.
    pub(super) fn append_undated<V: View>(
        &mut self,
        overlay: &mut Overlay<'_, V>,
        actor: &UserId,
        event: Event,
    ) -> ApplyResult<u64, V> {
        let conversation = self.stored(overlay)?;
        let time_ms = self.history.last_ms;
        self.append(overlay, conversation, (actor, time_ms), event)
    }

    /// Appends the event of a reaction or a pin, if a client may have the message already. Others read it with them.
    pub(super) fn announce_change<V: View>(
        &mut self,
        overlay: &mut Overlay<'_, V>,
        (actor, target): (&UserId, u64),
        event: Event,
    ) -> ApplyResult<(), V> {
        if target <= self.head_before && self.stored(overlay)?.members > 0 {
            self.append_undated(overlay, actor, event)?;
        }
        Ok(())
    }

    /// Appends one event for the members that were added since the last event.
    pub(super) fn announce_members<V: View>(&mut self, overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
        if !self.joined.is_empty() {
            let by = system_user();
            let event = Event::Joined { users: std::mem::take(&mut self.joined), by: by.clone() };
            self.append_undated(overlay, &by, event)?;
        }
        Ok(())
    }

    pub(super) fn finish<V: View>(mut self, overlay: &mut Overlay<'_, V>) -> ApplyResult<Outcome, V> {
        self.announce_members(overlay)?;
        overlay.discard_events_from(self.events_before);
        let outcome = Outcome::Applied { seq: self.tally.to_seq(), duplicate: false };
        let Some(stored) = overlay.load::<Conversation>(&key::conversation(self.app, self.conversation))? else {
            return Ok(outcome);
        };
        overlay.store(key::imported_history(self.app, self.conversation), &self.history);
        self.remember_authors(overlay)?;
        if stored.head == self.head_before {
            return Ok(outcome);
        }
        if let (ConversationId::Private(first, second), 0) = (self.conversation, self.head_before) {
            // With the last event, so that clients do not take the earlier ones for new.
            outbox::push_list_change(overlay, &self.scope(first), first, stored.head, true)?;
            if first != second {
                outbox::push_list_change(overlay, &self.scope(first), second, stored.head, true)?;
            }
        }
        self.move_read_positions(overlay, &stored)?;
        let app = self.app.clone();
        let conversation = self.conversation.clone();
        overlay.emit(Committed::Imported { app, conversation, head: stored.head, changed: self.edited });
        Ok(outcome)
    }

    /// Authors need not be members. Their lists get an entry that is not shown, by which the copy of their data and
    /// their erasure find the conversation.
    fn remember_authors<V: View>(&self, overlay: &mut Overlay<'_, V>) -> ApplyResult<(), V> {
        for (user, added) in self.authors.iter().filter(|(user, _)| !is_reserved(user)) {
            let key = key::imported_author(self.app, self.conversation, user);
            let known: Option<ImportedAuthor> = overlay.load(&key)?;
            if known.is_none() {
                outbox::push_list_change(overlay, &self.scope(user), user, 0, false)?;
            }
            overlay.store(key, &ImportedAuthor { messages: known.map_or(0, |known| known.messages) + added });
        }
        Ok(())
    }

    /// Members who had read everything still have. Imported messages never count as unread, so this only saves readers
    /// from skipping them, and is left out in large groups.
    fn move_read_positions<V: View>(&self, overlay: &mut Overlay<'_, V>, stored: &Conversation) -> ApplyResult<(), V> {
        if !(1..=limits::RECEIPT_GROUP_MEMBERS).contains(&stored.members) {
            return Ok(());
        }
        let members = query::members(&*overlay, self.app, self.conversation, None, stored.members as usize);
        for (user, member) in members.map_err(ApplyError::View)?.items {
            if (self.head_before..stored.head).contains(&member.read) {
                let seq = stored.head;
                sequence::store_member(overlay, &self.scope(&user), &user, &Member { read: seq, ..member });
                let app = self.app.clone();
                let conversation = self.conversation.clone();
                overlay.emit(Committed::ReadMovedFor { app, conversation, user, seq, viewers: Vec::new() });
            }
        }
        Ok(())
    }
}
