//! Ends reviews that have waited for too long.

use std::collections::HashMap;

use bytes::Bytes;
use chat::command::{Command, ConversationCommand};
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query::{self, ScannedReviews, StoredReview};
use cluster::Cluster;
use storage::StorageError;

/// Finds expired reviews. Keys are not in the order of time, so it goes round all reviews, one step in each run.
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
        let ScannedReviews { reviews, next } = scanned?;
        match next {
            Some(key) => self.positions.insert(place, key),
            None => self.positions.remove(&place),
        };
        let is_over = |review: &StoredReview| review.time_ms().saturating_add(limits::REVIEW_KEPT_MS) <= now_ms;
        Ok(reviews.into_iter().map(|(_, review)| review).filter(is_over).map(|review| end(app, review)).collect())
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
