//! The rate of a live room. A message above it is refused rather than dropped, so that its sender knows, and all viewers
//! see the same.

use std::sync::Arc;

use chat::app::is_system;
use chat::command::ConversationAction;
use chat::event::Role;
use chat::ids::{ConversationId, UserId};
use chat::state::query;
use cluster::Cluster;
use node_base::clock::now_ms;
use parking_lot::Mutex;

use super::checks::refusal_to_write;
use super::message::{ActionFailure, is_backend_session};
use super::{ConversationKey, RequestOrder};
use crate::messaging::rates::OneRate;

/// The rate is read again after this time, because a new leader may have read it before it had applied all entries.
const RATE_TTL_MS: u64 = 1_000;
/// The retries of refused messages are spread over at most this time.
const RETRY_SPREAD_MS: u64 = 5_000;

/// Remembers the rate, so that a message to an ordinary group costs no read.
#[derive(Clone, Default)]
pub(super) struct LiveRate(Arc<Mutex<KnownRate>>);

#[derive(Default)]
struct KnownRate {
    until_ms: u64,
    /// `None` if the group is not live.
    bucket: Option<(u32, OneRate)>,
    /// The first time that no refused message has been given.
    free_retry_ms: u64,
}

impl KnownRate {
    /// Gives each refused message another time. Otherwise all would return for the one that the rate allows next.
    fn retry_delay_ms(&mut self, now_ms: u64) -> u64 {
        let delay_ms = self.free_retry_ms.saturating_sub(now_ms) % RETRY_SPREAD_MS;
        let interval_ms = self.bucket.as_ref().map_or(0, |(rate, _)| 1_000 / u64::from(*rate).max(1));
        self.free_retry_ms = now_ms + delay_ms + interval_ms;
        delay_ms
    }
}

impl LiveRate {
    pub(super) fn expire(&self) {
        self.0.lock().until_ms = 0;
    }

    /// Returns `None` unless the conversation is a live room.
    pub(super) fn bucket(&self, cluster: &Cluster, key: &ConversationKey) -> Option<OneRate> {
        let ConversationKey { app, conversation: conversation @ ConversationId::Group(_) } = key else { return None };
        let mut known = self.0.lock();
        let now_ms = now_ms();
        if now_ms >= known.until_ms
            && let Some(view) = cluster.view_here(cluster.conversation_shard(app, conversation))
            && let Ok(room) = query::live_room(&view, app, conversation)
        {
            known.until_ms = now_ms + RATE_TTL_MS;
            let rate = room.map(|room| room.rate);
            if rate != known.bucket.as_ref().map(|(rate, _)| *rate) {
                known.bucket = rate.map(|rate| (rate, OneRate::of_one_second(rate)));
            }
        }
        known.bucket.as_ref().map(|(_, bucket)| bucket.clone())
    }

    /// Counts a message or an edit. Both reach every viewer.
    pub(super) fn check(
        &self,
        cluster: &Cluster,
        key: &ConversationKey,
        author: &UserId,
        action: &ConversationAction,
        order: RequestOrder,
    ) -> Result<(), ActionFailure> {
        let Some(id) = action.client_msg_id() else { return Ok(()) };
        let Some(bucket) = self.bucket(cluster, key) else { return Ok(()) };
        if is_system(author) || is_backend_session(order.session) {
            return Ok(());
        }
        let ConversationKey { app, conversation } = key;
        let view =
            cluster.view_here(cluster.conversation_shard(app, conversation)).ok_or(ActionFailure::Unavailable)?;
        let unreadable = |_| ActionFailure::Unavailable;
        // A repetition has to get the answer of its first copy.
        if query::role(&view, app, conversation, author).map_err(unreadable)? >= Some(Role::Admin)
            || query::was_sent(&view, app, conversation, author, id).map_err(unreadable)?
        {
            return Ok(());
        }
        // Otherwise a muted or banned user could use up the rate, and so silence the room.
        if let Some(code) = refusal_to_write(&view, key, author, action.original().is_some()).map_err(unreadable)? {
            return Err(ActionFailure::Rejected(code));
        }
        bucket.check().map_err(|early| ActionFailure::TooOften {
            retry_after_ms: early.retry_after_ms + self.0.lock().retry_delay_ms(now_ms()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_messages_return_one_by_one_and_within_a_limit() {
        let mut known = KnownRate { bucket: Some((20, OneRate::of_one_second(20))), ..KnownRate::default() };
        let delays: Vec<_> = (0..500).map(|_| known.retry_delay_ms(7_000)).collect();
        assert_eq!(delays[..3], [0, 50, 100]);
        assert_eq!(delays.iter().max(), Some(&4_950));
        assert_eq!(known.retry_delay_ms(7_000 + RETRY_SPREAD_MS), 0);
    }
}
