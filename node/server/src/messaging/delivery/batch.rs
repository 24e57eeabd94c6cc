//! The events of one applied entry, by conversation. The first worker that needs an event encodes it for all workers.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::OnceLock;

use bytestring::ByteString;
use chat::event::{Committed, Event, SequencedEvent};
use chat::ids::{AppId, ConversationId, UserId};
use chat::limits;
use chat::sealed::SealedText;
use chat::user::Item;
use chat::wire::UserItem;
use cluster::AppliedEvents;

use super::recalls::{RecallPoint, RecalledSince};
use crate::messaging::delivery::live::LiveEvent;

/// Size of an event without its body.
const EVENT_OVERHEAD_BYTES: usize = 256;

/// Encodes events. `None` if a body cannot be decrypted: sessions then read the event from history, which reports the
/// error.
pub(super) trait Encode {
    /// `written` is the frame from when the event was applied, if it was encoded then. `is_recalled`: the message has
    /// no body any more.
    fn encode(&self, event: &SequencedEvent, written: Option<&ByteString>, is_recalled: bool) -> Option<ByteString>;
    /// An item that the user stores, as the user's clients see it.
    fn item(&self, app: &AppId, user: &UserId, item: &Item<SealedText>) -> UserItem;
    /// The text of a request to join a group.
    fn join_text(&self, app: &AppId, group: &ConversationId, user: &UserId, text: &SealedText) -> String;
}

/// The events of one conversation, in order.
#[derive(Debug)]
struct EventRun {
    /// Indexes in the batch.
    events: Vec<usize>,
    encoded: OnceLock<Encoded>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Encoded {
    pub(super) events: Vec<LiveEvent>,
    /// The newest seq whose body cannot be decrypted.
    pub(super) unreadable: Option<u64>,
}

/// Shared by all workers of the node.
#[derive(Debug)]
pub(super) struct EventBatch {
    applied: AppliedEvents,
    runs: Vec<EventRun>,
    pub(super) bytes: usize,
    /// The point in the shard's chain of recalls before these events.
    recalls: RecallPoint,
}

impl EventBatch {
    pub(super) fn new(applied: AppliedEvents, recalls: RecallPoint) -> Self {
        let AppliedEvents { events, frames } = &applied;
        let runs = runs_of(events);
        let written: usize = frames.iter().flatten().map(|frame| frame.len()).sum();
        let bytes = events.iter().map(size_of_event).sum::<usize>() + written;
        Self { applied, runs, bytes, recalls }
    }

    pub(super) fn events(&self) -> &[Committed] {
        &self.applied.events
    }

    /// Messages that were recalled in the batch, or since it was applied.
    pub(super) fn recalled(&self) -> RecalledSince<'_> {
        self.recalls.recalled_since()
    }

    /// Each conversation of the batch, with a function that encodes its events.
    pub(super) fn runs<'b>(
        &'b self,
        encoder: &'b dyn Encode,
        recalled: &'b RecalledSince<'b>,
    ) -> impl Iterator<Item = (&'b AppId, &'b ConversationId, impl FnOnce() -> Cow<'b, Encoded>)> {
        self.runs.iter().filter_map(move |run| {
            let first = sequenced(&self.applied.events, run.events[0])?;
            let encoded = move || match self.is_recalled(run, recalled) {
                // Another worker may have encoded the message before its recall.
                true => Cow::Owned(self.encode(run, encoder, recalled)),
                false => Cow::Borrowed(run.encoded.get_or_init(|| self.encode(run, encoder, recalled))),
            };
            Some((&first.app, &first.conversation, encoded))
        })
    }

    /// Returns true if a message of the run has been recalled, or may have been.
    fn is_recalled(&self, run: &EventRun, recalled: &RecalledSince<'_>) -> bool {
        let mut events = run.events.iter().filter_map(|place| sequenced(&self.applied.events, *place));
        !recalled.is_empty() && events.any(|event| recalled.has(event) != Some(false))
    }

    /// An event is left to history if its body cannot be decrypted, or if it is unknown whether it was recalled.
    fn encode(&self, run: &EventRun, encoder: &dyn Encode, recalled: &RecalledSince<'_>) -> Encoded {
        let mut encoded = Encoded { events: Vec::with_capacity(run.events.len()), unreadable: None };
        for index in &run.events {
            let Some(event) = sequenced(&self.applied.events, *index) else { continue };
            let written = self.applied.frames.get(*index).and_then(Option::as_ref);
            let audience = match self.applied.events[..*index].last() {
                Some(Committed::Restricted { audience, .. }) => Some(audience.clone()),
                _ => event.event.audience(),
            };
            let is_recalled = recalled.has(event);
            match is_recalled.and_then(|is_recalled| encoder.encode(event, written, is_recalled)) {
                Some(frame) => encoded.events.push(LiveEvent::new(event, frame, audience)),
                None => encoded.unreadable = Some(event.seq),
            }
        }
        encoded
    }
}

fn sequenced(events: &[Committed], index: usize) -> Option<&SequencedEvent> {
    match events.get(index) {
        Some(Committed::Sequenced(event)) => Some(event),
        _ => None,
    }
}

/// Groups the events by conversation. An entry can have a thousand private conversations.
fn runs_of(events: &[Committed]) -> Vec<EventRun> {
    let mut runs = Vec::new();
    let mut positions = HashMap::with_capacity(events.len());
    for (index, event) in events.iter().enumerate() {
        let Committed::Sequenced(event) = event else { continue };
        let position = *positions.entry((&event.app, &event.conversation)).or_insert_with(|| {
            runs.push(EventRun { events: Vec::new(), encoded: OnceLock::new() });
            runs.len() - 1
        });
        runs[position].events.push(index);
    }
    runs
}

fn size_of_event(event: &Committed) -> usize {
    match event {
        Committed::Sequenced(event) => match &event.event {
            Event::Message { body, .. } | Event::Edited { body, .. } => {
                EVENT_OVERHEAD_BYTES + body.as_ref().map_or(0, |body| body.bytes.len())
            }
            Event::GroupCreated { members: users, .. } | Event::Joined { users, .. } => {
                EVENT_OVERHEAD_BYTES + users.len() * limits::ID_BYTES
            }
            _ => EVENT_OVERHEAD_BYTES,
        },
        _ => EVENT_OVERHEAD_BYTES,
    }
}
