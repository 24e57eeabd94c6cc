//! Adds the present state to messages that are calls.

use chat::event::{Event, SequencedEvent};
use chat::state::query;
use cluster::ShardView;
use storage::StorageError;

use super::ShownEvent;

/// Events that are no calls cost no read.
pub(super) fn add_calls(view: &ShardView, events: &mut [ShownEvent]) -> Result<(), StorageError> {
    let mut missed = None;
    for shown in events {
        let SequencedEvent { app, conversation, seq, event, .. } = &shown.event;
        if matches!(event, Event::Message { body: Some(body), .. } if body.kind.is_call()) {
            // The reading continues after missing data, so that all of it is requested at once.
            match query::call(view, app, conversation, *seq) {
                Ok(stored) => shown.call = stored.map(|stored| Box::new(stored.progress.shown())),
                Err(error) => missed = Some(error),
            }
        }
    }
    missed.map_or(Ok(()), Err)
}
