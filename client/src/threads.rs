//! Threads: answers to a message, apart from the main stream of their conversation.

use protocol::ids::{ClientMsgId, ConversationId};
use protocol::wire::{Body, ReadMode, Relations, Request, ServerFrame, Target, ThreadItem, WireEvent};
use uuid::Uuid;

use crate::client::{Client, HistoryPage, Range, Sent};
use crate::error::{RequestError, SendError};

/// A thread with one page of its answers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ThreadPage {
    pub item: ThreadItem,
    /// Oldest first.
    pub answers: Vec<WireEvent>,
    pub more: bool,
    /// The last event of the conversation that the page takes into account.
    pub as_of_seq: u64,
}

/// One page of the threads that the user follows, those with the newest answer first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ThreadList {
    pub items: Vec<ThreadItem>,
    /// The start of the next page. `None` after the last page.
    pub cursor: Option<String>,
    /// The number of threads with unread answers, on all pages.
    pub unread_threads: u64,
}

impl Client {
    /// Sends an answer in the thread of the message at `thread`, like [`Self::send`].
    pub async fn answer(&self, to: Target, thread: u64, body: Body) -> Result<Sent, SendError> {
        self.send_related(to, ClientMsgId(Uuid::now_v7()), body, Relations::in_thread(thread)).await
    }

    /// Like [`Self::history`], without the answers in threads and without the changes of those.
    pub async fn main_history(&self, conversation: ConversationId, range: Range) -> Result<HistoryPage, RequestError> {
        let (after, before) = range.bounds();
        let read = ReadMode::default();
        self.history_page(&Request::MainHistory { conversation, after, before, limit: None, read }).await
    }

    /// Reads one page of the answers to the message at `thread`.
    pub async fn thread(
        &self,
        conversation: ConversationId,
        thread: u64,
        range: Range,
    ) -> Result<ThreadPage, RequestError> {
        let (after, before) = range.bounds();
        let request = Request::Thread { conversation, thread, after, before, limit: None, read: ReadMode::default() };
        match *self.ask(&request).await? {
            ServerFrame::Thread { item, events, more, as_of_seq, .. } => {
                Ok(ThreadPage { item: *item, answers: events, more, as_of_seq })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Lists the threads that the user follows in one conversation, or in all.
    pub async fn threads(
        &self,
        conversation: Option<ConversationId>,
        cursor: Option<String>,
    ) -> Result<ThreadList, RequestError> {
        match *self.ask(&Request::Threads { conversation, cursor, limit: None }).await? {
            ServerFrame::Threads { items, cursor, unread_threads, .. } => {
                Ok(ThreadList { items, cursor, unread_threads })
            }
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Follows a thread, or leaves it.
    pub async fn follow_thread(&self, conversation: ConversationId, thread: u64, on: bool) -> Result<(), RequestError> {
        let request = Request::FollowThread { conversation: conversation.clone(), thread, on };
        self.change(request, conversation, None).await.map(drop)
    }

    /// Marks the answers of a followed thread as read, up to `seq`.
    pub async fn read_thread(&self, conversation: ConversationId, thread: u64, seq: u64) -> Result<(), RequestError> {
        let request = Request::ReadThread { conversation: conversation.clone(), thread, seq };
        self.change(request, conversation, None).await.map(drop)
    }
}
