//! Scheduled messages, reminders and saved messages of the session's user. The last two are references: their messages
//! are read each time, with the user's present rights.

use bytestring::ByteString;
use chat::command::ConversationAction;
use chat::errors::ErrorCode;
use chat::ids::{ClientMsgId, ConversationId, UserId};
use chat::limits;
use chat::state::query::Page;
use chat::wire::{
    DueTime, EventContent, LaterItem, ReadMode, Reminder, SavedMessage, ScheduledMessage, ServerFrame, WireEvent,
};
use node_base::net::frames::encode;
use serde::Serialize;

use super::reads::{SessionReader, internal, read_all};
use super::work::{Checked, PageRead, RequestRefusal, SessionTask, TaskResult, answer, page_limit};
use crate::people::deferred::WorkCredential;
use crate::people::later::{LaterDraft, LaterTask, explain, resolve_time};

/// A message in a conversation.
type MessageReference = (ConversationId, u64);

pub(super) fn schedule(
    id: ClientMsgId,
    when: DueTime,
    message: Box<ScheduledMessage>,
    replace: bool,
) -> Checked<SessionTask> {
    Ok(SessionTask { is_visible_to_others: true, ..set(id, when, LaterTask::Message(message), replace)? })
}

pub(super) fn remind(
    id: ClientMsgId,
    when: DueTime,
    conversation: ConversationId,
    seq: u64,
    note: String,
    replace: bool,
) -> Checked<SessionTask> {
    set(id, when, LaterTask::Reminder(Reminder { conversation, seq, note, event: None }), replace)
}

fn set(id: ClientMsgId, when: DueTime, task: LaterTask, replace: bool) -> Checked<SessionTask> {
    let when = resolve_time(when).map_err(RequestRefusal::invalid)?;
    let draft = LaterDraft { id, when, task, replace };
    let task = SessionTask::new(async move |task| Box::pin(task.reader.set_later(task.re, draft)).await);
    Ok(SessionTask { explain, ..task })
}

pub(super) fn withdraw(id: ClientMsgId) -> SessionTask {
    let task = SessionTask::new(async move |task| {
        task.reader.services.later.withdraw(&task.reader.caller, id, false).await?;
        Ok(None)
    });
    SessionTask { explain, ..task }
}

pub(super) fn list(after: Option<ClientMsgId>, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LATER_PAGE)?;
    Ok(PageRead::new(async move |reader, re| Box::pin(reader.later(re, after, limit)).await))
}

/// Sends a reference to the message to the user's notes.
pub(super) fn save(
    user: &UserId,
    id: ClientMsgId,
    conversation: ConversationId,
    seq: u64,
    note: &str,
) -> ConversationAction {
    let (body, relations) = SavedMessage::note(user, conversation, seq, note);
    ConversationAction::send(id, body, Some(Box::new(relations)))
}

pub(super) fn saved(before: Option<u64>, limit: Option<usize>) -> Checked<PageRead> {
    let limit = page_limit(limit, limits::LATER_PAGE)?;
    Ok(PageRead::new(async move |reader, re| Box::pin(reader.saved(re, before, limit)).await))
}

impl SessionReader {
    async fn set_later(self, re: u64, draft: LaterDraft) -> TaskResult {
        if let LaterTask::Reminder(reminder) = &draft.task {
            let found = self.referenced(vec![(reminder.conversation.clone(), reminder.seq)]).await?;
            found.into_iter().flatten().next().ok_or(ErrorCode::EventNotFound)?;
        }
        let by = WorkCredential::Login { device: (*self.device).clone(), token: self.token };
        let mut item = self.services.later.set(&self.caller, by, draft).await?;
        self.add_reminded(std::slice::from_mut(&mut item)).await?;
        answer(&ServerFrame::LaterItem { re, item: Box::new(item) })
    }

    async fn later(self, re: u64, after: Option<ClientMsgId>, limit: usize) -> Result<ByteString, ErrorCode> {
        let Page { mut items, more } = self.services.later.list(&self.caller, after, limit, false).await?;
        self.add_reminded(&mut items).await?;
        let more = cut_to_page(&mut items) || more;
        Ok(encode(&ServerFrame::Later { re, items, more }))
    }

    async fn add_reminded(&self, items: &mut [LaterItem]) -> Result<(), ErrorCode> {
        let reminders: Vec<_> = items.iter_mut().filter_map(|item| item.reminder.as_mut()).collect();
        let references = reminders.iter().map(|reminder| (reminder.conversation.clone(), reminder.seq)).collect();
        let events = self.referenced(references).await?;
        reminders.into_iter().zip(events).for_each(|(reminder, event)| reminder.event = event);
        Ok(())
    }

    async fn saved(self, re: u64, before: Option<u64>, limit: usize) -> Result<ByteString, ErrorCode> {
        let notes = ConversationId::private(self.caller.user.clone(), self.caller.user.clone());
        self.await_shards(std::slice::from_ref(&notes), ReadMode::Linearizable).await?;
        let (mut items, earlier) = self.gather(move |reader| reader.saved_in(&notes, before)).await?;
        let is_full = items.len() > limit;
        items.truncate(limit);
        let references = items.iter().map(|saved| (saved.conversation.clone(), saved.seq)).collect();
        let events = self.referenced(references).await?;
        items.iter_mut().zip(events).for_each(|(saved, event)| saved.event = event);
        let before = if cut_to_page(&mut items) || is_full { items.last().map(|last| last.note_seq) } else { earlier };
        Ok(encode(&ServerFrame::Saved { re, items, before }))
    }

    /// The saved messages in one page of the notes, the newest first, and the `before` of the next page.
    fn saved_in(
        &self,
        notes: &ConversationId,
        before: Option<u64>,
    ) -> Result<(Vec<SavedMessage>, Option<u64>), ErrorCode> {
        let (head, visible) = match self.readable_range(notes) {
            Err(ErrorCode::NotAMember) => return Ok((Vec::new(), None)),
            range => range?,
        };
        let end = before.unwrap_or(u64::MAX).min(head + 1);
        let from = end.saturating_sub(limits::HISTORY_PAGE as u64).max(visible);
        let count = end.saturating_sub(from) as usize;
        let span = self.history.events(&self.caller.app, notes, from, count, usize::MAX).map_err(internal)?;
        let viewer = self.viewer(notes)?;
        let newest_first = span.events.iter().rev().filter(|event| event.seq() < end);
        let shown = read_all(newest_first, |event| self.history.encoder().show(event, &viewer).map_err(internal))?;
        Ok((shown.iter().filter_map(SavedMessage::from_note).collect(), (from > visible).then_some(from)))
    }

    /// The messages as they are now. None for each one that is gone, or that the user may not read.
    async fn referenced(&self, references: Vec<MessageReference>) -> Result<Vec<Option<Box<WireEvent>>>, ErrorCode> {
        if references.is_empty() {
            return Ok(Vec::new());
        }
        let conversations: Vec<_> = references.iter().map(|(conversation, _)| conversation.clone()).collect();
        self.await_shards(&conversations, ReadMode::Linearizable).await?;
        let read = move |reader: &Self| read_all(&references, |reference| reader.readable_message(reference));
        let events = Box::pin(self.gather(read)).await?;
        self.report_reads(events.iter().flatten().count());
        Ok(events)
    }

    fn readable_message(&self, (conversation, seq): &MessageReference) -> Result<Option<Box<WireEvent>>, ErrorCode> {
        match self.readable_range(conversation) {
            Ok((head, visible)) if (visible..=head).contains(seq) => {}
            Ok(_) | Err(ErrorCode::NotAMember) => return Ok(None),
            Err(code) => return Err(code),
        }
        let span = self.history.events(&self.caller.app, conversation, *seq, 1, usize::MAX).map_err(internal)?;
        let Some(shown) = span.events.iter().find(|event| event.seq() == *seq) else { return Ok(None) };
        let event = self.history.encoder().show(shown, &self.viewer(conversation)?).map_err(internal)?;
        Ok(matches!(event.content, EventContent::Message { body: Some(_), .. }).then(|| Box::new(event)))
    }
}

/// Drops the items at the end that do not fit into a page. Returns true if there were any. One always stays.
fn cut_to_page(items: &mut Vec<impl Serialize>) -> bool {
    let mut bytes = 0;
    let fitting = items.iter().take_while(|item| {
        bytes += serde_json::to_vec(item).map_or(0, |json| json.len());
        bytes <= limits::HISTORY_PAGE_BYTES
    });
    let kept = fitting.count().max(1);
    let is_cut = kept < items.len();
    items.truncate(kept);
    is_cut
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_of_long_messages_fits_a_frame() {
        let mut items = vec!["x".repeat(limits::LATER_BYTES); limits::LATER_PAGE];
        assert!(cut_to_page(&mut items));
        assert_eq!(items.len(), limits::HISTORY_PAGE_BYTES / limits::LATER_BYTES);
        assert!(!cut_to_page(&mut items) && !cut_to_page(&mut Vec::<String>::new()));
    }
}
