//! Adds the counts, and the reader's own vote, to messages that are polls.

use std::fmt;

use chat::errors::ErrorCode;
use chat::event::{Event, SequencedEvent};
use chat::ids::{AppId, ConversationId, UserId};
use chat::state::query;
use chat::state::record::{Ballot, StoredPoll};
use chat::wire::{EventContent, PollVote, ShownPoll};
use cluster::ShardView;
use storage::StorageError;

use super::{HistoryError, HistoryReader, ShownEvent, Viewer};

/// The current state of a poll.
pub(super) struct PollState {
    stored: StoredPoll,
    /// For the reader's own vote: events are read before their reader is known.
    view: ShardView,
}

impl fmt::Debug for PollState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.stored.fmt(f)
    }
}

/// Reads the state of the polls among these events. Other events cost no read.
pub(super) fn add_polls(view: &ShardView, events: &mut [ShownEvent]) -> Result<(), StorageError> {
    let mut missed = None;
    for shown in events {
        let SequencedEvent { app, conversation, seq, event, .. } = &shown.event;
        if matches!(event, Event::Message { body: Some(body), .. } if body.kind.is_poll()) {
            // The reading continues after missing data, so that all of it is requested at once.
            match query::poll(view, app, conversation, *seq) {
                Ok(stored) => shown.poll = stored.map(|stored| Box::new(PollState { stored, view: view.clone() })),
                Err(error) => missed = Some(error),
            }
        }
    }
    missed.map_or(Ok(()), Err)
}

impl PollState {
    /// Completes the poll of `event`. Only a member gets the own vote: other viewers read for the app or for staff.
    pub(super) fn show(
        &self,
        event: &SequencedEvent,
        viewer: &Viewer<'_>,
        poll: &mut ShownPoll,
    ) -> Result<(), StorageError> {
        poll.counts.clone_from(&self.stored.tally.counts);
        poll.voters = self.stored.tally.voters;
        poll.version = self.stored.tally.version;
        poll.closed = self.stored.is_closed(viewer.now_ms);
        if viewer.is_member() && poll.voters > 0 {
            let ballot = query::ballot(&self.view, &event.app, &event.conversation, event.seq, viewer.user)?;
            poll.mine = ballot.map(|ballot| ballot.choices).unwrap_or_default();
        }
        Ok(())
    }
}

/// A poll and the requested page of its votes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PollQuery {
    pub(crate) conversation: ConversationId,
    pub(crate) seq: u64,
    pub(crate) after: Option<UserId>,
    pub(crate) limit: usize,
}

pub(crate) struct PollPage {
    pub(crate) poll: Box<ShownPoll>,
    /// Empty if the poll is secret.
    pub(crate) votes: Vec<PollVote>,
    pub(crate) more: bool,
}

impl HistoryReader {
    /// Reads a poll. The inner error is the reason why the viewer finds none there.
    pub(crate) fn poll(
        &self,
        app: &AppId,
        PollQuery { conversation, seq, after, limit }: &PollQuery,
        viewer: &Viewer<'_>,
    ) -> Result<Result<PollPage, ErrorCode>, HistoryError> {
        let span = self.events(app, conversation, *seq, 1, usize::MAX)?;
        let found = span.events.first().filter(|shown| shown.seq() == *seq);
        let poll = match found.map(|shown| self.encoder.show(shown, viewer)).transpose()?.map(|event| event.content) {
            Some(EventContent::Message { poll: Some(poll), .. }) => poll,
            Some(EventContent::Message { body: None, .. }) => return Ok(Err(ErrorCode::MessageRecalled)),
            _ => return Ok(Err(ErrorCode::EventNotFound)),
        };
        let view =
            self.cluster.view(self.cluster.conversation_shard(app, conversation)).ok_or(HistoryError::NoShard)?;
        let page = query::open_ballots(&view, (app, conversation), *seq, after.as_ref(), *limit)?;
        let vote = |(user, Ballot { choices, time_ms }): (UserId, Ballot)| PollVote { user, choices, time_ms };
        Ok(Ok(PollPage { poll, votes: page.items.into_iter().map(vote).collect(), more: page.more }))
    }
}
