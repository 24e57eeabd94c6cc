//! Polls. To make one, send [`protocol::wire::Body::Poll`] like any message.

use protocol::ids::{ConversationId, UserId};
use protocol::wire::{PollVote, Request, ServerFrame, ShownPoll};

use crate::client::{Changed, Client};
use crate::error::RequestError;

/// A poll, and one page of its votes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PollPage {
    pub poll: ShownPoll,
    /// Empty if the poll is secret.
    pub votes: Vec<PollVote>,
    pub more: bool,
}

impl Client {
    /// Replaces the user's vote in the poll at `seq`. `choices` are options, counted from 0. None take the vote back.
    pub async fn vote(
        &self,
        conversation: ConversationId,
        seq: u64,
        choices: Vec<u8>,
    ) -> Result<Changed, RequestError> {
        self.change(Request::Vote { conversation: conversation.clone(), seq, choices }, conversation, None).await
    }

    /// Returns the poll at `seq` with its counts, and the votes after that of the user `after`.
    pub async fn poll(
        &self,
        conversation: ConversationId,
        seq: u64,
        after: Option<UserId>,
    ) -> Result<PollPage, RequestError> {
        match *self.ask(&Request::GetPoll { conversation, seq, after, limit: None }).await? {
            ServerFrame::Poll { poll, votes, more, .. } => Ok(PollPage { poll: *poll, votes, more }),
            _ => Err(RequestError::UnexpectedAnswer),
        }
    }

    /// Ends the user's own poll, or as a moderator that of another member.
    pub async fn close_poll(&self, conversation: ConversationId, seq: u64) -> Result<Changed, RequestError> {
        self.change(Request::ClosePoll { conversation: conversation.clone(), seq }, conversation, None).await
    }
}
