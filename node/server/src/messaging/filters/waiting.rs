//! Ends reviews that have waited for too long.

use std::collections::HashMap;

use bytes::Bytes;
use chat::command::{Command, ConversationCommand};
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query::{self, ScannedReviews, StoredReview};
use cluster::Cluster;
use storage::StorageError;

/// Finds expired reviews. It goes round all reviews, one step in each run, because old ones may be in no index.
#[derive(Default)]
pub(crate) struct ReviewSweep {
    /// The last key that was read, for rounds that have not ended.
    positions: HashMap<(ShardId, AppId), Bytes>,
}

impl ReviewSweep {
    /// Reads the next reviews on the blocking pool, and returns the commands that end the expired ones.
    pub(crate) async fn step(
        &mut self,
        cluster: &Cluster,
        shard: ShardId,
        app: &AppId,
        now_ms: u64,
    ) -> Result<Vec<Command>, StorageError> {
        let place = (shard, app.clone());
        let after = self.positions.get(&place).cloned();
        let owned_app = app.clone();
        let read = move |cluster: &Cluster| {
            let view = cluster.view(shard)?;
            Some(query::scan_reviews(&view, &owned_app, after.as_deref(), limits::REVIEWS_SWEPT))
        };
        let Some(scanned) = cluster.reading_all(read).await.flatten() else { return Ok(Vec::new()) };
        Ok(self.advance(place, scanned?, now_ms))
    }

    /// Remembers where the next step begins, and returns the commands that end the expired reviews of this one.
    fn advance(&mut self, place: (ShardId, AppId), scanned: ScannedReviews, now_ms: u64) -> Vec<Command> {
        let ScannedReviews { reviews, next } = scanned;
        let app = place.1.clone();
        match next {
            Some(key) => self.positions.insert(place, key),
            None => self.positions.remove(&place),
        };
        let is_over = |review: &StoredReview| review.time_ms().saturating_add(limits::REVIEW_KEPT_MS) <= now_ms;
        reviews.into_iter().map(|(_, review)| review).filter(is_over).map(|review| end(&app, review)).collect()
    }
}

fn end(app: &AppId, review: StoredReview) -> Command {
    let (conversation, actor, command) = match review {
        StoredReview::Held((conversation, author, client_msg_id), _) => {
            (conversation, author, ConversationCommand::EndHold { client_msg_id })
        }
        StoredReview::Reported((conversation, by, seq), _) => {
            (conversation, by, ConversationCommand::EndReport { seq })
        }
    };
    Command::Conversation { app: app.clone(), conversation, actor, command }
}

#[cfg(test)]
mod tests {
    use chat::command::EntryBatch;
    use chat::event::{BodyKind, SealedBody};
    use chat::ids::{ClientMsgId, ConversationId, UserId};
    use chat::sealed::SealedText;
    use chat::state::memory::MemoryState;
    use uuid::Uuid;

    use super::*;

    #[test]
    fn a_round_ends_expired_reviews_that_lie_behind_newer_ones() {
        let app = AppId::new("main").unwrap();
        let alice = UserId::new("alice").unwrap();
        let bob = UserId::new("bob").unwrap();
        let by = |actor: &UserId, command| {
            let conversation = ConversationId::private(alice.clone(), bob.clone());
            Command::Conversation { app: app.clone(), conversation, actor: actor.clone(), command }
        };
        let id = |number: u128| ClientMsgId(Uuid::from_u128(number));
        let body = || SealedBody { key_id: 1, kind: BodyKind::Text, bytes: Bytes::from_static(b"hm") };
        let digest = [0; 16];
        let hold = |number: u128| {
            let filter = "words".to_owned();
            let client_msg_id = id(number);
            by(&alice, ConversationCommand::Hold { client_msg_id, digest, body: body(), relations: None, filter })
        };
        let send = ConversationCommand::Send { client_msg_id: id(9), digest, body: body(), relations: None };
        let report = ConversationCommand::Report { seq: 1, text: SealedText::default() };
        let mut state = MemoryState::default();
        state.apply(1, &EntryBatch { time_ms: 1_000, commands: vec![by(&alice, send), by(&bob, report), hold(3)] });
        state.apply(2, &EntryBatch { time_ms: 1_001, commands: vec![hold(1), hold(2)] });

        let now_ms = 1_000 + limits::REVIEW_KEPT_MS;
        let place = (ShardId(1), app.clone());
        let mut sweep = ReviewSweep::default();
        let mut ended = Vec::new();
        for index in 3..6 {
            let after = sweep.positions.get(&place).cloned();
            let scanned = query::scan_reviews(&state, &app, after.as_deref(), 2).unwrap();
            let commands = sweep.advance(place.clone(), scanned, now_ms);
            ended.push(commands.len());
            state.apply(index, &EntryBatch { time_ms: now_ms, commands });
        }
        assert_eq!(ended, [0, 2, 0]);
        assert!(sweep.positions.is_empty(), "the next round begins at the first review");
        let left = query::reviews(&state, &app, None, 10).unwrap();
        assert_eq!(left.iter().map(|position| position.time_ms).collect::<Vec<_>>(), [1_001, 1_001]);
    }
}
