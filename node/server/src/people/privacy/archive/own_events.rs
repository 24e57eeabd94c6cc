//! Reads a user's events in a conversation, and skips the stretches that others wrote.

use std::collections::BTreeSet;

use chat::ids::{AppId, ConversationId};
use chat::limits;
use chat::state::query;
use node_auth::Identity;

use crate::messaging::history::{HistoryError, HistoryReader, ShownEvent};

/// Events that are at most this far apart are read together, because each read may be a request to another node.
const DISTANCE_MAX: u64 = 8;

/// The events that are still to be read.
pub(super) struct OwnEvents {
    conversation: ConversationId,
    seqs: BTreeSet<u64>,
}

impl OwnEvents {
    pub(super) fn find(
        history: &HistoryReader,
        Identity { app, user }: &Identity,
        conversation: ConversationId,
    ) -> Result<Self, HistoryError> {
        let cluster = history.cluster();
        let view = cluster.view(cluster.conversation_shard(app, &conversation)).ok_or(HistoryError::NoShard)?;
        Ok(Self { seqs: query::seqs_of_user(&view, app, &conversation, user)?, conversation })
    }

    /// Returns the next events in order, or `None` at the end. Some of them may be those of others.
    pub(super) fn next_page(
        &mut self,
        history: &HistoryReader,
        app: &AppId,
    ) -> Result<Option<Vec<ShownEvent>>, HistoryError> {
        let Some((first, count)) = next_span(&self.seqs) else { return Ok(None) };
        let span = history.events(app, &self.conversation, first, count, limits::ARCHIVE_PART_BYTES)?;
        let Some(last) = span.events.last().map(ShownEvent::seq) else { return Ok(None) };
        self.seqs = self.seqs.split_off(&(last + 1));
        Ok(Some(span.events))
    }
}

/// The first seq and the number of events of the next read.
fn next_span(seqs: &BTreeSet<u64>) -> Option<(u64, usize)> {
    let first = *seqs.first()?;
    let mut last = first;
    for &seq in seqs.range(..first + limits::HISTORY_PAGE as u64) {
        if seq - last > DISTANCE_MAX {
            break;
        }
        last = seq;
    }
    Some((first, (last - first + 1) as usize))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_ends_where_others_wrote_much() {
        for others in [20, 1_000_000] {
            assert_eq!(next_span(&BTreeSet::from([5, 7, 8 + others])), Some((5, 3)));
        }
        assert_eq!(next_span(&(1..1_000).collect()), Some((1, limits::HISTORY_PAGE)));
        assert_eq!(next_span(&BTreeSet::new()), None);
    }
}
