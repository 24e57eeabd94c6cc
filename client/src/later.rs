//! What the user keeps for later: scheduled messages, reminders and saved messages.

use chat::ids::{ClientMsgId, ConversationId};
use chat::wire::{DueTime, LaterItem, Reminder, Request, SavedMessage, ScheduledMessage, ServerFrame};
use uuid::Uuid;

use crate::client::Client;
use crate::error::RequestError;

/// A page of saved messages, the newest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedPage {
    pub items: Vec<SavedMessage>,
    /// The argument for the next page. None on the last page.
    pub before: Option<u64>,
}

impl Client {
    /// Sends a message at a later time. The caller chooses `later_id`, a new UUIDv7, which becomes the message's id.
    /// Repeating the call schedules the message only once.
    pub async fn schedule(
        &self,
        later_id: ClientMsgId,
        when: DueTime,
        message: ScheduledMessage,
    ) -> Result<LaterItem, RequestError> {
        self.set_later(Request::Schedule { later_id, when, message: Box::new(message), replace: false }).await
    }

    /// Reminds the user of a message at a later time. `later_id` is as in [`Self::schedule`].
    pub async fn remind(
        &self,
        later_id: ClientMsgId,
        when: DueTime,
        conversation: ConversationId,
        seq: u64,
        note: impl Into<String>,
    ) -> Result<LaterItem, RequestError> {
        self.set_later(Request::Remind { later_id, when, conversation, seq, note: note.into(), replace: false }).await
    }

    /// Stores an item of [`Self::later`] after the caller has changed its time, message or note. The error is
    /// `too_late` if it no longer waits.
    pub async fn change_later(&self, item: LaterItem) -> Result<LaterItem, RequestError> {
        let LaterItem { later_id, when, message, reminder, .. } = item;
        let request = match (message, reminder) {
            (Some(message), _) => Request::Schedule { later_id, when, message: Box::new(message), replace: true },
            (None, Some(Reminder { conversation, seq, note, .. })) => {
                Request::Remind { later_id, when, conversation, seq, note, replace: true }
            }
            (None, None) => return Err(RequestError::NotSent { last: None }),
        };
        self.set_later(request).await
    }

    async fn set_later(&self, request: Request) -> Result<LaterItem, RequestError> {
        match *self.ask(&request).await? {
            ServerFrame::LaterItem { item, .. } => Ok(*item),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Removes a scheduled message or a reminder. The error is `too_late` if it is being sent or is gone. If that
    /// error says `repeated`, an earlier attempt may have removed it.
    pub async fn withdraw_later(&self, later_id: ClientMsgId) -> Result<(), RequestError> {
        self.done(Request::WithdrawLater { later_id }).await
    }

    /// Returns all scheduled messages and reminders of the user, the earliest first. Call it again after
    /// [`crate::ClientEvent::LaterChanged`] and after a reconnect.
    pub async fn later(&self) -> Result<Vec<LaterItem>, RequestError> {
        let mut all: Vec<LaterItem> = Vec::new();
        loop {
            let request = Request::Later { after: all.last().map(|item| item.later_id), limit: None };
            let ServerFrame::Later { items, more, .. } = *self.ask(&request).await? else {
                return Err(RequestError::UnexpectedAnswer);
            };
            let is_last = !more || items.is_empty();
            all.extend(items);
            if is_last {
                all.sort_by_key(|item| item.when.at_ms);
                return Ok(all);
            }
        }
    }

    /// Saves a reference to a message in the user's notes, and returns its seq there. [`Self::recall`] removes it.
    pub async fn save(
        &self,
        conversation: ConversationId,
        seq: u64,
        note: impl Into<String>,
    ) -> Result<u64, RequestError> {
        let request =
            Request::Save { client_msg_id: ClientMsgId(Uuid::now_v7()), conversation, seq, note: note.into() };
        match *self.ask(&request).await? {
            ServerFrame::Ack { seq, .. } => Ok(seq),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Returns a page of the user's saved messages. It may be empty although another one follows.
    pub async fn saved(&self, before: Option<u64>) -> Result<SavedPage, RequestError> {
        match *self.ask(&Request::Saved { before, limit: None }).await? {
            ServerFrame::Saved { items, before, .. } => Ok(SavedPage { items, before }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }
}
