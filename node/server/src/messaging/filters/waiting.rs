//! Ends reviews that have waited for too long.

use chat::command::{Command, ConversationCommand};
use chat::ids::{AppId, ShardId};
use chat::limits;
use chat::state::query::{self, StoredReview};
use cluster::{Cluster, ShardView};
use storage::StorageError;

/// Reviews that are ended in one run.
const BATCH: usize = 1_000;

/// Returns the commands that end expired reviews: of held messages and of reports. It reads on the blocking pool,
/// because the query decodes all reviews of the app.
pub(crate) async fn expired_review_commands(
    cluster: &Cluster,
    shard: ShardId,
    app: AppId,
    now_ms: u64,
) -> Result<Vec<Command>, StorageError> {
    let read = move |cluster: &Cluster| cluster.view(shard).map(|view| read_expired(&view, &app, now_ms));
    cluster.reading_all(read).await.flatten().unwrap_or(Ok(Vec::new()))
}

fn read_expired(view: &ShardView, app: &AppId, now_ms: u64) -> Result<Vec<Command>, StorageError> {
    let is_over = |time_ms: u64| time_ms.saturating_add(limits::REVIEW_KEPT_MS) <= now_ms;
    let oldest = query::reviews(view, app, None, BATCH)?.into_iter().map(|(_, review)| review);
    let end = |review: StoredReview| {
        let (conversation, actor, command) = match review {
            StoredReview::Held((conversation, author, client_msg_id), _) => {
                (conversation, author, ConversationCommand::EndHold { client_msg_id })
            }
            StoredReview::Reported((conversation, by, seq), _) => {
                (conversation, by, ConversationCommand::EndReport { seq })
            }
        };
        Command::Conversation { app: app.clone(), conversation, actor, command }
    };
    Ok(oldest.take_while(|review| is_over(review.time_ms())).map(end).collect())
}
